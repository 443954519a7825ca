//! How much a pool still takes, with and without a quorum.
//!
//! The pool keeps each message until the replicated log confirms it. With a quorum that is soon, and a small limit for
//! each session (one run of an author's program) slows a fast writer down. Without a quorum nothing is confirmed, yet
//! Ana and Ben should be able to chat on for days while the voters are away. So the limits are extended for that time.

use super::Pool;
use super::limits::Limits;
use super::stream::Stream;
use crate::Session;

impl<P> Pool<P> {
    /// Gives every session extra room while there is no quorum. With one, the extra room lasts until this peer's own
    /// backlog fits the usual limits, so that the return of a voter makes no command fail.
    pub(crate) fn handle_quorum(&mut self, is_held: bool) {
        if !is_held {
            self.is_extended = true;
        } else if self.is_extended {
            let (records, bytes) = self.window();
            self.is_extended = records == 0 || bytes == 0;
        }
    }

    /// Returns the number of messages that this peer can write before the log confirms any of them, and their bytes.
    pub(crate) fn room(&self) -> (u64, usize) {
        self.streams.room(self.session, &self.in_force(self.limits.of_author()))
    }

    /// Returns the same without any extra room.
    pub(crate) fn window(&self) -> (u64, usize) {
        self.streams.room(self.session, &self.limits.of_author())
    }

    /// Returns how close this peer is to being unable to write without a quorum, in percent of the nearest limit.
    pub fn usage(&self) -> u8 {
        let limits = self.limits.of_author().extended();
        let own = self.streams.get(self.session);
        let records = percent(own.map_or(0, Stream::len), limits.session_records);
        let bytes = percent(own.map_or(0, Stream::weight) as u64, limits.session_bytes as u64);
        let total = percent(self.streams.weight() as u64, limits.total_bytes as u64);
        records.max(bytes).max(total)
    }

    /// Returns the number of another author's messages that the pool still takes, and their bytes.
    pub(super) fn room_for(&self, session: Session) -> (u64, usize) {
        self.streams.room(session, &self.in_force(self.limits))
    }

    fn in_force(&self, limits: Limits) -> Limits {
        if self.is_extended { limits.extended() } else { limits }
    }
}

fn percent(used: u64, limit: u64) -> u8 {
    (used * 100 / limit.max(1)).min(100) as u8
}
