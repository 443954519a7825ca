//! The seldom things happen in the suite: what never happens is not tested.

use std::ops::AddAssign;

use group::{Event, ProposalState};

use super::Verdict;

/// The events that random plans make too seldom. Other tests require them: `session_half_in_the_loser` a skip, and the
/// random faults of `history/tests/log/faults.rs` a truncating sync.
const BY_OTHERS: [&str; 2] = ["decided skip", "truncating sync"];

/// Defines the counters, each with the name of its event.
macro_rules! coverage {
    ($($(#[$doc:meta])* $field:ident: $what:literal,)*) => {
        /// The number of times that each of the rare events happened.
        #[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
        pub struct Coverage {
            $($(#[$doc])* pub $field: u64,)*
        }

        impl Coverage {
            fn all(&self) -> [(&'static str, u64); [$($what),*].len()] {
                [$(($what, self.$field)),*]
            }

            fn all_mut(&mut self) -> [&mut u64; [$($what),*].len()] {
                [$(&mut self.$field),*]
            }
        }
    };
}

coverage! {
    /// A frame was passed on by a neighbour.
    relayed: "relayed frame",
    /// A leader named lines instead of sending them again.
    compact: "message of the log with named lines",
    /// Two groups met.
    merges: "merge of two groups",
    /// A leader handed over.
    yields: "yield",
    /// A process that was stopped suspected itself.
    suspicions: "self-suspicion",
    /// A member was renamed.
    renames: "rename",
    /// A gateway's user was renamed, because another one has its name.
    user_renames: "rename of one of two guests of one name",
    /// Somebody asked for another name, and got it.
    wishes: "granted wish for another name",
    /// Somebody removed a member.
    removals: "removal of a member",
    /// Somebody let a removed member back in.
    allowed: "member let back in",
    /// A process with a disk and users of its gateway was started anew.
    restarted_homes: "restart of a host with guests",
    /// A line of a gateway's user was confirmed.
    user_lines: "confirmed line of a guest",
    /// A private message from a gateway's user was delivered.
    private_by_user: "delivered private message of a guest",
    /// A private message to a gateway's user was delivered.
    private_to_user: "delivered private message to a guest",
    /// A gateway's user did not read what was said to it alone, and is gone.
    unread: "private message that a guest did not take",
    /// A message arrived after its retraction, or was a repeat.
    hidden: "hidden message",
    /// A member left out older messages, because it lacked its peers' facts.
    omitted: "omission of older messages",
    /// A guest's token was presented to a member, which served the guest.
    seated: "guest with a token",
    /// A guest who had been served lost their token.
    revoked: "revoked guest",
    /// A guest left, and was expected back through another member.
    moving: "moving guest",
    /// A message waited for somebody who was away.
    waited: "message for somebody who is away",
    /// A message that might wait was delivered.
    mail: "delivered waiting message",
    /// A line came again, and was ignored.
    duplicates: "ignored duplicate",
    /// Half of the voters went on without the other half.
    tie_broken: "tie-broken shrink",
    /// A sync took entries away.
    truncations: "truncating sync",
    /// A log was established in which a configuration was undecided.
    two_configurations: "establishment in two configurations",
    /// A member left a lesser history for a greater.
    switches: "switch of regimes",
    /// A leader whose history was not to stand handed the lead over.
    hand_overs: "leader of another history that handed over",
    /// A member took back what was confirmed in its history, for another.
    given_up: "history given up",
    /// A person's takeover began a history.
    takeovers: "takeover",
    /// A leader took a ballot above a takeover that came to nothing.
    dead_takeovers: "lead above a dead takeover",
    /// The lines of a session that nobody has were passed over.
    skips: "decided skip",
    /// A member was given a snapshot in place of a log.
    snapshots: "snapshot in place of a log",
    /// And with it a proposal that was decided.
    snapshots_with_proposals: "snapshot with a decided proposal",
    /// And with it a proposal that was open.
    snapshots_with_open: "snapshot with an open proposal",
    /// A process began with a snapshot that was on its disk.
    restarts: "restart from a snapshot on a disk",
    /// A proposal was accepted.
    accepted: "accepted proposal",
    /// One was rejected.
    rejected: "rejected proposal",
    /// One failed.
    failed: "failed proposal",
}

impl Coverage {
    /// An owner is told this.
    pub fn note(&mut self, event: &Event) {
        match event {
            Event::Proposal(proposal) => match proposal.state {
                ProposalState::Open => {}
                ProposalState::Accepted => self.accepted += 1,
                ProposalState::Rejected => self.rejected += 1,
                ProposalState::Failed => self.failed += 1,
            },
            Event::Renamed { .. } => self.renames += 1,
            Event::Leader(Some(leader)) => {
                let reason = &leader.reason;
                self.merges += u64::from(reason.starts_with("two parts met"));
                self.yields += u64::from(reason.contains(" handed over") || reason.contains(" was outranked"));
                self.suspicions += u64::from(reason.starts_with("its process was stopped"));
            }
            _ => {}
        }
    }

    /// Checks that all of it happened.
    ///
    /// # Errors
    ///
    /// Something did not happen.
    pub fn check(&self) -> Verdict {
        match self.all().iter().find(|(what, count)| *count == 0 && !BY_OTHERS.contains(what)) {
            Some((what, _)) => Err(format!("not one {what} happened in the whole suite: {self:?}")),
            None => Ok(()),
        }
    }
}

impl AddAssign for Coverage {
    fn add_assign(&mut self, other: Self) {
        for (mine, (_, theirs)) in self.all_mut().into_iter().zip(other.all()) {
            *mine += theirs;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_never_happened_is_seen() {
        let mut all = Coverage::default();
        all.all_mut().into_iter().for_each(|count| *count = 1);
        all.check().unwrap();
        for at in 0..all.all().len() {
            let mut lacking = all;
            *lacking.all_mut()[at] = 0;
            let by_others = BY_OTHERS.contains(&all.all()[at].0);
            assert_eq!(lacking.check().is_ok(), by_others, "{lacking:?}");
        }
    }

    #[test]
    fn what_happened_here_and_there_is_added_up() {
        let mut all = Coverage { relayed: 1, ..Coverage::default() };
        all += Coverage { relayed: 2, failed: 3, ..Coverage::default() };
        assert_eq!(all, Coverage { relayed: 3, failed: 3, ..Coverage::default() });
    }
}
