//! Health for load balancers and supervisors (pure).

use std::time::{Duration, Instant};

use serde_json::json;

use crate::{Event, Status};

/// The time for which a member leads with a quorum before it says so. A program that asks all members within a few
/// milliseconds therefore never hears yes from a leader that has just died, and from the next one.
const SETTLED_AFTER: Duration = Duration::from_millis(50);

/// A question about this member, with a yes or a no.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Question {
    /// Is it a member of a group?
    Health,
    /// Can it confirm lines: is there a leader and a quorum?
    Ready,
    /// Does it lead?
    Leader,
    /// Does it follow another leader?
    Follower,
}

impl Question {
    /// Returns the question that a path asks.
    pub(super) fn of(path: &str) -> Option<Self> {
        Some(match path {
            "/health" => Self::Health,
            "/ready" => Self::Ready,
            "/leader" => Self::Leader,
            "/follower" => Self::Follower,
            _ => return None,
        })
    }

    /// Returns the answer of a member that takes part in its group.
    pub(super) fn answer(self, status: &Status) -> bool {
        let leads = status.leader.as_ref().map(|leader| leader.me);
        match self {
            Self::Health => true,
            Self::Ready => status.quorum && leads.is_some(),
            // Without a fence the lead is not established: another member may still act as the leader.
            Self::Leader => status.quorum && leads == Some(true) && status.fence.is_some(),
            Self::Follower => status.quorum && leads == Some(false),
        }
    }
}

/// Returns the facts behind the answers. They have names if the caller may know these.
pub(super) fn facts(status: &Status, names: bool) -> String {
    let Status { name, leader, epoch, fence, quorum, .. } = status;
    let mut facts = json!({ "epoch": epoch, "fence": fence, "quorum": quorum });
    if names {
        facts["name"] = json!(name);
        facts["leader"] = json!(leader.as_ref().map(|leader| &leader.name));
    }
    facts.to_string()
}

/// The time since which this member leads with a quorum, as its events tell.
#[derive(Debug)]
pub(super) struct Reign {
    /// The epoch that it leads, and the time since when.
    leads: Option<(u64, Instant)>,
    quorum_since: Option<Instant>,
}

impl Reign {
    /// Begins with the present state.
    pub(super) fn new(status: &Status, now: Instant) -> Self {
        let leads = status.leader.as_ref().filter(|leader| leader.me).map(|leader| (leader.epoch, now));
        Self { leads, quorum_since: status.quorum.then_some(now) }
    }

    /// Notes an event.
    pub(super) fn handle_event(&mut self, event: &Event, now: Instant) {
        match event {
            Event::Leader(leader) => {
                let epoch = leader.as_ref().filter(|leader| leader.me).map(|leader| leader.epoch);
                self.leads = epoch.map(|epoch| (epoch, now));
            }
            Event::Quorum { held: true, .. } => _ = self.quorum_since.get_or_insert(now),
            Event::Quorum { held: false, .. } => self.quorum_since = None,
            _ => {}
        }
    }

    /// Returns true if the leader of this status may say that it leads. The status may be ahead of the events.
    pub(super) fn is_settled(&self, status: &Status, now: Instant) -> bool {
        self.is_settled_in(status.leader.as_ref().map(|leader| leader.epoch), now)
    }

    fn is_settled_in(&self, epoch: Option<u64>, now: Instant) -> bool {
        let led_since = self.leads.filter(|(led, _)| Some(*led) == epoch).map(|(_, since)| since);
        [led_since, self.quorum_since].iter().all(|since| since.is_some_and(|since| since + SETTLED_AFTER <= now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Leader, PeerId, Timestamp};

    #[test]
    fn a_new_leader_waits_a_moment_before_it_says_so() {
        let start = Instant::now();
        let at = |ms| start + Duration::from_millis(ms);
        let leader = |epoch, me| {
            let (id, name, since) = (PeerId::random(), "al".parse().unwrap(), Timestamp::from_millis(0));
            Event::Leader(Some(Leader { id, name, epoch, me, reason: "x".into(), since }))
        };
        let quorum = |held| Event::Quorum { held, missing: Vec::new() };
        let mut reign = Reign { leads: None, quorum_since: Some(start) };
        let mut settled = |event: Option<Event>, ms, epoch| {
            event.iter().for_each(|event| reign.handle_event(event, at(ms)));
            reign.is_settled_in(Some(epoch), at(ms))
        };
        assert!(!settled(Some(leader(3, true)), 100, 3));
        assert!(!settled(None, 149, 3) && settled(None, 150, 3));
        assert!(!settled(None, 200, 4), "the status is ahead of the events");
        assert!(!settled(Some(quorum(false)), 300, 3) && !settled(Some(quorum(true)), 400, 3) && settled(None, 450, 3));
        assert!(!settled(Some(leader(4, false)), 500, 4) && !settled(None, 900, 4));
    }
}
