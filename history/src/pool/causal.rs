//! Holds records back until those that they follow have been shown, so that an answer does not precede its question.
//!
//! If Ben's answer arrives before Ana's question, his session waits for her record, which the answer names as a *head*.
//! The wait ends when her record is shown, or at a deadline, because it may never come. The holds are indexed by both,
//! so that neither event needs a scan.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use uuid::Uuid;

use crate::{MessageId, Session};

/// The holds, at most one for each session. The session's first unshown record waits for the first of its missing
/// heads.
#[derive(Clone, Debug, Default)]
pub(super) struct Causal {
    held: BTreeMap<Session, Hold>,
    /// The same holds, by the record that the session waits for.
    waiting: BTreeSet<(MessageId, Session)>,
    /// The same holds, by the end of the wait.
    ending: BTreeSet<(Instant, Session)>,
}

#[derive(Clone, Copy, Debug)]
struct Hold {
    head: MessageId,
    until: Instant,
}

impl Causal {
    /// Makes `session`, which is not held, wait for `head` until `until`.
    pub(super) fn hold(&mut self, session: Session, head: MessageId, until: Instant) {
        debug_assert!(!self.contains(session));
        self.held.insert(session, Hold { head, until });
        self.waiting.insert((head, session));
        self.ending.insert((until, session));
    }

    /// Ends the hold of `session`, if it has one.
    pub(super) fn release(&mut self, session: Session) {
        if let Some(hold) = self.held.remove(&session) {
            self.waiting.remove(&(hold.head, session));
            self.ending.remove(&(hold.until, session));
        }
    }

    /// Releases one session that waited for a record of `delivered` numbered below `below`.
    pub(super) fn pop_woken(&mut self, delivered: Session, below: u64) -> Option<Session> {
        if self.waiting.is_empty() {
            return None;
        }
        let id = |number| MessageId { session: delivered, number };
        let least = Session::new(Uuid::nil());
        let mut woken = self.waiting.range((id(0), least)..(id(below), least));
        let (_, session) = *woken.next()?;
        self.release(session);
        Some(session)
    }

    /// Releases one session whose wait is over.
    pub(super) fn pop_due(&mut self, now: Instant) -> Option<Session> {
        let (until, session) = *self.ending.first()?;
        if now < until {
            return None;
        }
        self.release(session);
        Some(session)
    }

    /// Returns the time at which the first wait ends.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.ending.first().map(|(until, _)| *until)
    }

    pub(super) fn contains(&self, session: Session) -> bool {
        self.held.contains_key(&session)
    }
}
