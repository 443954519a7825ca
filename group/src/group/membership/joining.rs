//! The way into a group (pure).
//!
//! A new peer with an address to join through never founds a group before it has reached somebody. It learns of the
//! group from the peers that it reaches. Then it asks the leader for admission, each heartbeat, until it is a member.
//! Peers that reach only each other for [`GO_ALONE_AFTER`] make a group: the one that ranks highest founds it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use overlay::{Address, DialError, PeerId, Refusal};
use tracing::{info, warn};

use crate::group::settings::Settings;
use crate::name::Name;
use crate::roster::{Change, Roster, RosterVersion, UserId};

/// The time for which peers that reach only each other wait for a group to show itself.
const GO_ALONE_AFTER: Duration = Duration::from_secs(2);

/// The size of a group from which a newcomer asks no less often, so that it still has several tries.
const MAX_STRETCH_SIZE: usize = 100;

/// The longest wait for an answer from a member whose link is alive. The largest welcome needs that long at 8 kbit/s.
const MAX_WELCOME_TIME: Duration = Duration::from_secs(300);

/// The next step of a newcomer.
#[derive(Clone, Debug)]
pub(super) enum Step {
    /// Found a group.
    Found,
    GiveUp,
    /// Ask this leader for admission, as a former member if true, and the others for theirs.
    Ask(Option<PeerId>, bool),
}

/// The state of a peer on its way into a group.
#[derive(Clone, Debug)]
pub(super) struct Joining {
    me: PeerId,
    priority: u16,
    heartbeat: Duration,
    /// The deadline for becoming a member; a founder is one at once.
    deadline: Instant,
    began: Instant,
    /// The most members that it has seen on a roster, plus those that it reached then.
    progress: usize,
    /// True while it may not join, and so does not give up either.
    is_waiting: bool,
    /// True if it was a member before. Then it goes on alone rather than not at all.
    returns: bool,
    /// True if it never founds a group, and has no deadline.
    joins_only: bool,
    /// The last error of each address, if there was one.
    attempts: BTreeMap<Address, Option<DialError>>,
    /// The reached peers that are in no group either, with their priorities.
    newcomers: BTreeMap<PeerId, u16>,
    /// The reached peers that are in a group, each with the time of its last answer.
    members: BTreeMap<PeerId, Instant>,
    /// The time since which it has reached newcomers only.
    alone_since: Option<Instant>,
    /// The newest roster that it has heard of. It names the leader to ask.
    roster: Option<Roster>,
    /// The next time at which it asks the leader.
    ask_at: Instant,
    /// The leader that it asked last. The roster changes many times while others join: only another leader is a reason
    /// to ask at once.
    asked: Option<PeerId>,
    /// The last leader that refused it because a user has its name, and whether that leader can rename the user.
    refused_by: Option<(Option<PeerId>, bool)>,
}

impl Joining {
    pub(super) fn new(settings: &Settings, joins_only: bool, now: Instant) -> Self {
        Self {
            me: settings.me.id,
            priority: settings.me.priority,
            heartbeat: settings.heartbeat,
            deadline: now + settings.join_timeout,
            began: now,
            progress: 0,
            is_waiting: false,
            returns: settings.disk.as_ref().is_some_and(|disk| !disk.log.is_empty()),
            joins_only,
            attempts: settings.seeds.iter().map(|address| (address.clone(), None)).collect(),
            newcomers: BTreeMap::new(),
            members: BTreeMap::new(),
            alone_since: None,
            roster: None,
            ask_at: now,
            asked: None,
            refused_by: None,
        }
    }

    pub(super) fn roster(&self) -> Option<&Roster> {
        self.roster.as_ref()
    }

    pub(super) fn reaches_a_member(&self) -> bool {
        !self.members.is_empty()
    }

    pub(super) fn version(&self) -> Option<RosterVersion> {
        self.roster.as_ref().map(|roster| roster.version)
    }

    /// Notes that a reached peer is in a group, or in none.
    pub(super) fn handle_peer(&mut self, peer: PeerId, priority: u16, in_group: bool, now: Instant) {
        if in_group {
            self.newcomers.remove(&peer);
            self.members.insert(peer, now);
            self.alone_since = None;
        } else if !self.members.contains_key(&peer) {
            self.newcomers.insert(peer, priority);
            if self.members.is_empty() {
                self.alone_since.get_or_insert(now);
            }
        }
    }

    /// Notes that a peer is reachable. If it is the leader, this newcomer asks it at once.
    pub(super) fn handle_reachable(&mut self, peer: PeerId, now: Instant) {
        if self.roster.as_ref().is_some_and(|roster| roster.leader() == peer) {
            self.ask_at = now;
        }
    }

    /// Forgets a lost peer, and the roster. Perhaps only that peer knew the group of this roster. The newcomer asks the
    /// remaining peers anew.
    pub(super) fn handle_lost(&mut self, peer: PeerId, now: Instant) {
        self.newcomers.remove(&peer);
        self.members.remove(&peer);
        self.alone_since = match (self.members.is_empty(), self.newcomers.is_empty()) {
            (true, false) => Some(self.alone_since.unwrap_or(now)),
            _ => None,
        };
        self.roster = None;
    }

    /// Notes the error of an address.
    pub(super) fn handle_failure(&mut self, address: Address, error: DialError) {
        self.attempts.insert(address, Some(error));
    }

    /// Takes a roster, if it is newer. Returns false otherwise.
    pub(super) fn handle_roster(&mut self, roster: Roster, now: Instant) -> bool {
        let is_newer = self.version().is_none_or(|mine| roster.version > mine);
        if is_newer {
            self.roster = Some(roster);
            self.hurry_to_another_leader(now);
        }
        is_newer
    }

    /// Follows a change of the roster. Returns false if it starts from another version.
    pub(super) fn handle_change(&mut self, change: &Change, now: Instant) -> bool {
        let follows = self.roster.as_mut().is_some_and(|roster| roster.follow(change));
        if follows {
            self.hurry_to_another_leader(now);
        }
        follows
    }

    fn hurry_to_another_leader(&mut self, now: Instant) {
        if self.asked != self.roster.as_ref().map(Roster::leader) {
            self.ask_at = now;
        }
    }

    /// Handles a refusal of its name. Returns true if it goes on asking, which a returning member does unless another
    /// member has the name. A leader that does not remember it renames the user once it asks as a former member. Under an
    /// older leader it waits, however long that takes.
    pub(super) fn insists_on(&mut self, name: &Name, can_rename: bool, now: Instant) -> bool {
        let is_owner = |roster: &Roster| roster.register().last_holder(name.as_str()) == Some(self.me);
        let holder = self.roster.as_ref().and_then(|roster| roster.holder(name.as_str()));
        if !(self.returns || self.roster.as_ref().is_some_and(is_owner)) || holder.is_some_and(UserId::is_member) {
            return false;
        }
        // Without a holder, this peer's roster is behind the leader's, and the next refusal decides.
        if holder.is_some() {
            if self.refused_by.replace((self.asked, can_rename)) != Some((self.asked, can_rename)) && !can_rename {
                warn!(
                    "a guest or gateway client has the name {name}, and the leader is too old to rename them: this member \
                     waits until they leave or take another name"
                );
            }
            (self.deadline, self.began) = (now + (self.deadline - self.began), now);
        }
        true
    }

    /// Returns the last error of each address.
    pub(super) fn attempts(&self) -> Vec<(Address, Option<DialError>)> {
        self.attempts.clone().into_iter().collect()
    }

    pub(super) fn is_overdue(&self, now: Instant) -> bool {
        self.deadline <= now
    }

    pub(super) fn wait(&mut self, now: Instant) {
        self.is_waiting = true;
        if self.ask_at <= now {
            self.ask_at = now + self.heartbeat;
        }
    }

    /// Starts the time to join again. Returns true if there is no address to join through.
    pub(super) fn begin_anew(&mut self, returns: bool, now: Instant) -> bool {
        (self.deadline, self.began, self.ask_at) = (now + (self.deadline - self.began), now, now);
        (self.returns, self.is_waiting) = (returns, false);
        // The others were not up yet, which says nothing about them now.
        self.attempts.values_mut().for_each(|error| _ = error.take_if(|error| !error.is_final()));
        self.attempts.is_empty()
    }

    /// Returns the step that is due.
    pub(super) fn next_step(&mut self, now: Instant) -> Option<Step> {
        // The time for which the process was suspended does not count.
        let pause = now.saturating_duration_since(self.ask_at + self.heartbeat);
        (self.deadline, self.began) = (self.deadline + pause, self.began + pause);
        self.ask_at += pause;
        // Nor does the time in which the group is busy with others. That ends, because the group's size is limited.
        let progress = self.roster.as_ref().map_or(0, |roster| roster.members().count() + self.members.len());
        let needs_longer = self.is_overdue(now) && (self.joins_only || self.may_be_receiving(now));
        if self.progress < progress || needs_longer {
            self.progress = self.progress.max(progress);
            self.deadline = now + (self.deadline - self.began);
            self.began = now;
        }
        if self.goes_on_alone(now) {
            info!("nobody answers: this member goes on alone");
            for (address, error) in &self.attempts {
                if let Some(error) =
                    error.as_ref().filter(|error| error.is_final() || matches!(error, DialError::NoPeer(_)))
                    && *error != DialError::Refused(Refusal::Oneself)
                {
                    warn!("going on without the member at {address}: {error}");
                }
            }
            Some(Step::Found)
        } else if self.has_failed(now) {
            Some(Step::GiveUp)
        } else if self.founds_at().is_some_and(|due| due <= now) {
            info!("no group answers: this member starts one");
            Some(Step::Found)
        } else if self.ask_at <= now {
            let size = self.roster.as_ref().map_or(0, |roster| roster.members().count());
            self.ask_at = now + overlay::stretch(self.heartbeat, size.min(MAX_STRETCH_SIZE));
            self.asked = self.roster.as_ref().map(Roster::leader);
            Some(Step::Ask(self.asked, self.refused_by == Some((self.asked, true))))
        } else {
            None
        }
    }

    /// Returns true if a long message, such as the welcome, seems to be on its way over a thin link. A member answers
    /// every heartbeat, so if one is silent although its link is alive, its answers are queued behind something.
    fn may_be_receiving(&self, now: Instant) -> bool {
        self.members.values().any(|answered_at| (self.heartbeat * 2..MAX_WELCOME_TIME).contains(&(now - *answered_at)))
    }

    /// Returns the moment at which this peer founds the group, if nothing changes. For a while it has reached only
    /// newcomers, and none ranks higher.
    fn founds_at(&self) -> Option<Instant> {
        if self.joins_only {
            return None;
        }
        let outranks =
            |(peer, priority): (&PeerId, &u16)| (self.priority, Reverse(self.me)) > (*priority, Reverse(*peer));
        let since = self.alone_since.filter(|_| self.newcomers.iter().all(outranks))?;
        Some(since + GO_ALONE_AFTER)
    }

    /// Returns true if a returning member has reached no group in time, and goes on alone with what it has.
    fn goes_on_alone(&self, now: Instant) -> bool {
        let has_tried_all = self.newcomers.is_empty() && self.attempts.values().all(Option::is_some);
        let is_due = self.deadline <= now || has_tried_all && self.began + GO_ALONE_AFTER <= now;
        self.returns && self.members.is_empty() && is_due && !self.is_turned_away()
    }

    /// Returns true if a member of the group refuses this very peer.
    fn is_turned_away(&self) -> bool {
        let refuses = |error: &DialError| matches!(error, DialError::Refused(Refusal::Barred | Refusal::NotAllowed));
        self.attempts.values().flatten().any(refuses)
    }

    /// Returns true once there is no more hope: time is up, or every address refused for good.
    fn has_failed(&self, now: Instant) -> bool {
        let nobody = self.newcomers.is_empty() && self.members.is_empty();
        let is_final = |error: &Option<DialError>| error.as_ref().is_some_and(DialError::is_final);
        let is_tried = self.attempts.values().all(Option::is_some);
        let is_hopeless = is_tried && self.is_turned_away() || !self.returns && self.attempts.values().all(is_final);
        nobody && is_hopeless || self.deadline <= now
    }

    pub(super) fn poll_timeout(&self) -> Instant {
        if self.is_waiting {
            return self.ask_at;
        }
        self.founds_at().into_iter().fold(self.deadline.min(self.ask_at), Instant::min)
    }
}

#[cfg(test)]
mod tests {
    use overlay::{Incarnation, PeerInfo};
    use uuid::Uuid;

    use super::*;
    use crate::timestamp::Timestamp;

    #[test]
    fn the_time_to_join_counts_from_the_last_sign_of_progress() {
        let (start, second, peer) = (testkit::start(), Duration::from_secs(1), |n| PeerId::new(Uuid::from_u128(n)));
        let address: Address = "localhost:1".parse().unwrap();
        let settings = Settings {
            seeds: vec![address.clone()],
            me: PeerInfo {
                id: peer(99),
                incarnation: Incarnation::only(peer(99)),
                name: "a".into(),
                address,
                priority: 0,
            },
            name: "a".parse().unwrap(),
            join_timeout: second * 10,
            heartbeat: second,
            timeout: second,
            seed: 0,
            memory: Default::default(),
            disk: None,
        };
        let mut joining = Joining::new(&settings, false, start);
        let epoch = election::Epoch { counter: 1, leader: peer(0) };
        joining.handle_roster(Roster::new(epoch, Timestamp::from_millis(0), Default::default()), start);
        let gives_up = |at: &u32| {
            // It reaches a further member each second, up to the thirtieth.
            (1..=(*at).min(30)).for_each(|nth| joining.handle_peer(peer(nth.into()), 0, true, start + second * *at));
            matches!(joining.next_step(start + second * *at), Some(Step::GiveUp))
        };
        assert_eq!((1..100).find(gives_up), Some(40));
    }
}
