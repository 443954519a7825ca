//! Tells the application when the group loses or regains its quorum, and which voters are missing.
//!
//! If the voters are a, b and c, and b and c go down, a's application gets an [`Event::Quorum`] that names them, and
//! another one when the quorum is back. The log decides whether there is a quorum. This module drops needless reports,
//! and turns ids into names.
//!
//! People can go on chatting without a quorum, and their messages wait in the pool of unconfirmed ones. A search should
//! find those, so this module also remembers which messages have had to wait.

use history::Pool;
use overlay::PeerId;

use crate::event::Event;
use crate::group::outbox::Outbox;
use crate::group::peers::Peers;

/// The quorum as the application knows it.
#[derive(Clone, Debug)]
pub(super) struct Quorum {
    is_held: bool,
    /// All missing voters of the last report, if it could not name some of them. Otherwise it is empty.
    awaiting_names: Vec<PeerId>,
    /// The Lamport time of the last message that was waiting when the quorum returned. The pool orders its messages by
    /// this logical clock.
    backlog_end: u64,
}

/// What the application is to be told about the quorum.
#[derive(Debug)]
pub(super) struct QuorumNews {
    pub(super) is_held: bool,
    /// The voters that are to be named as missing.
    pub(super) missing: Vec<PeerId>,
}

impl Default for Quorum {
    /// A member assumes a quorum until its log reports otherwise, so a normal start causes no event.
    fn default() -> Self {
        Self { is_held: true, awaiting_names: Vec::new(), backlog_end: 0 }
    }
}

impl Quorum {
    pub(super) fn is_held(&self) -> bool {
        self.is_held
    }

    /// Returns the Lamport time up to which unconfirmed messages have had to wait for a quorum. A backlog takes a while
    /// to be confirmed, so it still counts after the quorum is back.
    pub(super) fn delayed_through(&self) -> u64 {
        if self.is_held { self.backlog_end } else { u64::MAX }
    }

    /// Notes the messages that have waited so far. Call it before `report`, which may record that the wait is over.
    pub(super) fn note_backlog(&mut self, pool: &Pool<PeerId>) {
        if !self.is_held {
            self.backlog_end = pool.records().last().map_or(0, |record| record.lamport);
        }
    }

    /// Reports whether the quorum is held and who is missing, unless that only says that the quorum is still there.
    pub(super) fn report(&mut self, report: QuorumNews, peers: &Peers, outbox: &mut Outbox) {
        let QuorumNews { is_held, missing } = report;
        if is_held && self.is_held {
            return;
        }
        self.is_held = is_held;
        let mut names: Vec<_> = missing.iter().filter_map(|voter| peers.known_name(*voter)).collect();
        // `Group::missing_voters` has the same order.
        names.sort();
        // When two groups meet, the other group's log may arrive before its list of members. Then some voters have no
        // name yet, and `name_missing` completes the report later.
        self.awaiting_names = if names.len() < missing.len() { missing } else { Vec::new() };
        outbox.emit(Event::Quorum { held: is_held, missing: names });
    }

    /// Repeats a report that lacked names, once all its voters have one.
    pub(super) fn name_missing(&mut self, peers: &Peers, outbox: &mut Outbox) {
        let are_all_named = self.awaiting_names.iter().all(|voter| peers.known_name(*voter).is_some());
        if !self.awaiting_names.is_empty() && are_all_named {
            let missing = std::mem::take(&mut self.awaiting_names);
            self.report(QuorumNews { is_held: self.is_held, missing }, peers, outbox);
        }
    }
}
