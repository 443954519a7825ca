//! The news about the quorum for the application.

use history::Pool;
use overlay::PeerId;

use crate::event::Event;
use crate::group::outbox::Outbox;
use crate::group::peers::Peers;

/// The quorum as the application knows it.
#[derive(Clone, Debug)]
pub(super) struct Quorum {
    /// True if lines can be confirmed.
    is_held: bool,
    /// The missing voters of the last event, if some of them had no known name.
    unnamed: Vec<PeerId>,
    /// The Lamport time of the last line that was waiting when the quorum returned.
    backlog_end: u64,
}

impl Default for Quorum {
    fn default() -> Self {
        Self { is_held: true, unnamed: Vec::new(), backlog_end: 0 }
    }
}

impl Quorum {
    pub(super) fn is_held(&self) -> bool {
        self.is_held
    }

    /// Returns the Lamport time up to which lines have had to wait for a quorum.
    pub(super) fn delayed_through(&self) -> u64 {
        if self.is_held { self.backlog_end } else { u64::MAX }
    }

    /// Notes the lines that have waited so far. Call it before the news that may end their wait.
    pub(super) fn note_backlog(&mut self, pool: &Pool<PeerId>) {
        if !self.is_held {
            self.backlog_end = pool.lines().last().map_or(0, |say| say.lamport);
        }
    }

    /// Reports a change of the quorum, or of the missing voters.
    pub(super) fn handle_news(&mut self, held: bool, missing: Vec<PeerId>, peers: &Peers, outbox: &mut Outbox) {
        if held && self.is_held {
            return;
        }
        self.is_held = held;
        let named: Vec<_> = missing.iter().filter_map(|voter| peers.known_name(*voter)).collect();
        // Where two groups meet, the surviving log may arrive before its roster. Then the other names follow later.
        self.unnamed = if named.len() < missing.len() { missing } else { Vec::new() };
        outbox.emit(Event::Quorum { held, missing: named });
    }

    /// Reports the quorum again once all missing voters have names.
    pub(super) fn name_missing(&mut self, peers: &Peers, outbox: &mut Outbox) {
        if !self.unnamed.is_empty() && self.unnamed.iter().all(|voter| peers.known_name(*voter).is_some()) {
            let missing = std::mem::take(&mut self.unnamed);
            self.handle_news(self.is_held, missing, peers, outbox);
        }
    }
}
