//! [`Context`], the three things that nearly every part of a member needs: the time, the history and the queue of
//! outputs.
//!
//! A member is a state machine without I/O, whose engine holds parts such as membership and voting. The engine lends
//! the context to the parts as the argument `cx`. To put a proposal to the group, for example, a part reads `cx.now`,
//! adds an entry through `cx.timeline`, and may report an error in `cx.outbox`. It is a struct apart from the engine,
//! so that a part can change it while that part is itself borrowed from the engine.

use super::now::Now;
use super::outbox::Outbox;
use super::peers::Peers;
use super::timeline::{Timeline, TimelineEvent};

/// The present moment, the history, and the outputs.
#[derive(Clone, Debug)]
pub(super) struct Context {
    /// The moment of the last input. The group reads no clock, so this is the present for every part.
    pub(super) now: Now,
    /// The unconfirmed messages and the replicated log, with what the application has been told of them.
    pub(super) timeline: Timeline,
    /// The outputs that the driver has yet to take.
    pub(super) outbox: Outbox,
}

impl Context {
    /// Queues the log's writes, reads and messages as outputs. Returns true if there was anything to write or to send,
    /// after which the log may have more.
    pub(super) fn flush_log(&mut self) -> bool {
        self.timeline.flush(&mut self.outbox, self.now.instant)
    }

    /// Handles the events of the history, and returns the next one that concerns other parts.
    pub(super) fn poll_timeline(&mut self, peers: &Peers) -> Option<TimelineEvent> {
        self.timeline.poll_event(peers, &mut self.outbox, self.now.instant)
    }
}
