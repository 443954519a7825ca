//! Sets up this peer's part in the leader election, and explains its outcome to people.
//!
//! The election prefers the member of the highest rank: the highest `--priority`, and among equals the one that joined
//! first. When Ben's member takes over, people read why, for example "it was the oldest of 3 members".

use std::time::Instant;

use election::{Bully, Config};
use overlay::PeerId;

use crate::event::{Member, Via};
use crate::group::settings::Settings;

/// The most bytes of an explanation for a handover. Every snapshot of the log has the reasons of the last leaders.
const MAX_EXPLANATION_BYTES: usize = 120;

/// Creates this peer's state in the election.
pub(super) fn election(settings: &Settings, now: Instant) -> Bully<PeerId> {
    let Settings { me, heartbeat, timeout, disk, .. } = settings;
    let config = Config { heartbeat: *heartbeat, timeout: *timeout, ..Config::default() };
    let mut election = Bully::new(me.id, config, now);
    // Epochs number the leaders' terms. A restarted peer that forgot them could claim one of its old ones again.
    if let Some(epoch) = disk.as_ref().and_then(|disk| disk.epoch) {
        election.handle_restored(epoch);
    }
    election
}

/// Returns a clause that says why `leader` was elected and not another of the `members`, which begin with the oldest.
///
/// The clause is written once and shown for the whole term. It is in the past tense, so that it stays true while
/// members come and go.
pub(super) fn merit(leader: PeerId, mut members: Vec<Member>) -> String {
    // The list includes people who only chat through a member as its clients, and who cannot be elected.
    members.retain(|member| member.via == Via::Peer);
    let Some(chosen) = members.iter().find(|member| member.id == leader) else {
        return "it claimed the lead".into();
    };
    if members.len() == 1 {
        return "it was alone at the time".into();
    }
    let equals: Vec<_> = members.iter().filter(|member| member.priority == chosen.priority).collect();
    // `equals` is in the order of joining, and is never empty, because it has the leader itself.
    if equals[0].id != leader || members.iter().any(|member| member.priority > chosen.priority) {
        // A member can lead without the highest rank, for example after a handover. Its rank is then not the reason.
        "no member of higher rank took the lead".into()
    } else if equals.len() == 1 {
        format!("its priority, {}, was the highest of {} members", chosen.priority, members.len())
    } else if equals.len() == members.len() {
        format!("it was the oldest of {} members", members.len())
    } else {
        format!("it was the oldest of {} members with the highest priority", equals.len())
    }
}

/// Takes a leader's `reason`, which is a cause followed by its [`merit`], and replaces the cause with the news that the
/// `former` leader has handed over, and `why`.
pub(super) fn explained(reason: &str, former: &str, why: &str) -> String {
    let merit = reason.rsplit("; ").next().unwrap_or_default();
    let mut end = why.len().min(MAX_EXPLANATION_BYTES);
    while !why.is_char_boundary(end) {
        end -= 1;
    }
    format!("{former} handed over, because {}; {merit}", &why[..end])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_explanation_of_a_handover_replaces_its_cause_and_is_bounded() {
        let reason = "a; was outranked; it was the oldest of 3 members";
        assert_eq!(
            explained(reason, "a;", "it is ill"),
            "a; handed over, because it is ill; it was the oldest of 3 members"
        );
        assert_eq!(explained(reason, "a;", &format!("a{}", "€".repeat(200))).matches('€').count(), 39);
    }

    #[test]
    fn only_the_highest_ranked_member_is_said_to_lead_by_rank() {
        let id = |at: usize| PeerId::new(uuid::Uuid::from_u128(at as u128));
        let member = |(at, priority): (usize, &u16)| Member {
            id: id(at),
            name: "a".parse().unwrap(),
            address: "127.0.0.1:1".parse().unwrap(),
            priority: *priority,
            leader: false,
            joined_at: crate::Timestamp::default(),
            via: Via::Peer,
        };
        let of = |leader, priorities: &[u16]| merit(id(leader), priorities.iter().enumerate().map(member).collect());
        assert_eq!(of(1, &[0, 0, 0]), "no member of higher rank took the lead");
        assert_eq!(of(0, &[0, 1]), "no member of higher rank took the lead");
        assert_eq!(of(0, &[0]), "it was alone at the time");
        assert_eq!(of(0, &[0, 0, 0]), "it was the oldest of 3 members");
        assert_eq!(of(1, &[0, 1, 1]), "it was the oldest of 2 members with the highest priority");
        assert_eq!(of(1, &[0, 1]), "its priority, 1, was the highest of 2 members");
    }
}
