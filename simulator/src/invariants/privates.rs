//! Each run of the recipient's peer shows a private message at most once. The sender learns the outcome once, within
//! five seconds. "Delivered" means that a peer has shown the message. "Not delivered" needs a reason: a timeout, a lost
//! peer, or a user that did not take it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use history::MessageId;
use overlay::PeerId;

use super::Verdict;
use super::awaited::{Awaited, Wait};

/// The longest time for which a sender waits for an acknowledgement.
const LIMIT: Duration = Duration::from_secs(5);

/// Private messages, and what became of them.
#[derive(Debug, Default)]
pub struct Privates {
    /// The messages that still lack an outcome, each with its recipient and the recipient's peer.
    awaited: Awaited<MessageId, (PeerId, PeerId)>,
    /// The messages that were shown, each with the process that showed it.
    shown: BTreeSet<(MessageId, u32)>,
    outcomes: BTreeMap<MessageId, bool>,
    /// The time at which each process last lost each peer, or heard that a user of a gateway had left.
    lost: BTreeMap<(u32, PeerId), Instant>,
    /// The messages that the sender's own gateway could not hand over.
    untaken: BTreeSet<MessageId>,
    /// The number of messages that were not delivered.
    pub undelivered: u64,
}

impl Privates {
    /// A process sent one to somebody, who is at that peer.
    pub fn note_sent(&mut self, id: MessageId, by: u32, (to, host): (PeerId, PeerId), now: Instant) {
        self.awaited.begin(id, by, (to, host), now);
    }

    /// A process cannot reach a peer any longer, or is told that a member has left.
    pub fn note_lost(&mut self, run: u32, peer: PeerId, now: Instant) {
        self.lost.insert((run, peer), now);
    }

    /// A gateway's user did not take one.
    pub fn note_untaken(&mut self, id: MessageId) {
        self.untaken.insert(id);
    }

    /// A process shows it to its owner, or to a user of its gateway.
    ///
    /// # Errors
    ///
    /// It showed it before.
    pub fn note_shown(&mut self, id: MessageId, run: u32) -> Verdict {
        if self.shown.insert((id, run)) { Ok(()) } else { Err(format!("private message {id} is shown twice")) }
    }

    fn is_shown(&self, id: MessageId) -> bool {
        self.shown.range((id, 0)..=(id, u32::MAX)).next().is_some()
    }

    /// Its sender is told what became of it.
    ///
    /// # Errors
    ///
    /// It was told before; it is delivered and was not shown; or it is not delivered, and nothing was in the way.
    pub fn note_outcome(&mut self, id: MessageId, delivered: bool, now: Instant) -> Verdict {
        let awaited = self.awaited.end(id);
        if self.outcomes.insert(id, delivered).is_some() {
            return Err(format!("its owner is told twice of private message {id}"));
        }
        if delivered && !self.is_shown(id) {
            return Err(format!("private message {id} is delivered, and was not shown"));
        }
        self.undelivered += u64::from(!delivered);
        if let Some(Wait { by, since, what: (to, host) }) = awaited.filter(|_| !delivered) {
            let is_late = now.saturating_duration_since(since) >= LIMIT;
            let is_lost = [to, host].iter().any(|whom| self.lost.get(&(by, *whom)).is_some_and(|at| *at >= since));
            if !is_late && !is_lost && !self.untaken.contains(&id) {
                return Err(format!("private message {id} is said not to be delivered, and nothing was in the way"));
            }
        }
        Ok(())
    }

    /// A process has ended: nobody awaits its outcomes.
    pub fn ended(&mut self, run: u32) {
        self.awaited.ended(run);
        self.lost.retain(|(by, _), _| *by != run);
    }

    /// A process that is stopped tells nothing in time.
    pub fn paused(&mut self, run: u32, paused: bool) {
        self.awaited.paused(run, paused);
    }

    /// Looks whether any outcome is awaited for too long.
    ///
    /// # Errors
    ///
    /// One is.
    pub fn check(&self, now: Instant) -> Verdict {
        match self.awaited.late(now) {
            Some((id, by)) => Err(format!("process {by} is not told what became of private message {id}")),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::ANSWERED;
    use super::super::forged::{line, peer, start};
    use super::*;

    #[test]
    fn a_private_message_that_is_shown_twice_or_untruly_delivered_is_seen() {
        let (mut privates, now) = (Privates::default(), start());
        privates.note_shown(line(0), 2).unwrap();
        assert!(privates.note_shown(line(0), 2).is_err());
        privates.note_shown(line(0), 3).unwrap();
        privates.note_outcome(line(0), true, now).unwrap();
        assert!(privates.note_outcome(line(0), false, now).is_err());
        assert!(privates.note_outcome(line(1), true, now).is_err());
    }

    #[test]
    fn one_that_is_not_delivered_for_no_reason_is_seen() {
        let story = || {
            let (mut privates, now) = (Privates::default(), start());
            privates.note_lost(1, peer(2), now);
            let now = now + LIMIT;
            privates.note_sent(line(0), 1, (peer(3), peer(2)), now);
            (privates, now)
        };
        let (mut privates, now) = story();
        assert!(privates.note_outcome(line(0), false, now + LIMIT / 2).is_err(), "it was lost before");
        let (mut privates, now) = story();
        privates.note_outcome(line(0), false, now + LIMIT).unwrap();
        let (mut privates, now) = story();
        privates.note_lost(1, peer(2), now + LIMIT / 4);
        privates.note_outcome(line(0), false, now + LIMIT / 2).unwrap();
        let (mut privates, now) = story();
        privates.note_lost(1, peer(3), now);
        privates.note_outcome(line(0), false, now).unwrap();
        let (mut privates, now) = story();
        privates.note_untaken(line(0));
        privates.note_outcome(line(0), false, now).unwrap();
        assert_eq!(privates.undelivered, 1);
    }

    #[test]
    fn an_outcome_that_is_not_told_in_time_is_seen() {
        let (mut privates, now) = (Privates::default(), start());
        privates.note_sent(line(0), 1, (peer(3), peer(2)), now);
        privates.check(now + ANSWERED).unwrap();
        assert!(privates.check(now + ANSWERED * 2).is_err());
        privates.ended(1);
        privates.check(now + ANSWERED * 2).unwrap();
    }
}
