//! A follower's short wait for messages that the leader has named, and that are still on their way from their author.
//!
//! The leader's later entries and heartbeats wait too, or the log would take them for signs of a loss. To the log, all
//! of this is only a delay on the network.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use super::{CompactAccept, CompactCatchUpBatch, Received};
use crate::{Log, LogMessage, Peer};

/// The longest wait while the leader may need this member's vote, so that a slow author cannot hold up the others.
const VOTE_WAIT: Duration = Duration::from_millis(50);

/// The greatest weight of what waits, and the weight of each message beside its entries. At the limit the wait ends.
const MAX_BYTES: usize = 4 << 20;
const MESSAGE_OVERHEAD: usize = 512;

#[derive(Clone, Debug)]
pub(crate) struct Inbox<P> {
    queue: VecDeque<Held<P>>,
    weight: usize,
    /// The number of decided entries, according to the last message in the queue.
    decided: u64,
}

#[derive(Clone, Debug)]
struct Held<P> {
    from: P,
    content: Content<P>,
    weight: usize,
    came: Instant,
}

#[derive(Clone, Debug)]
enum Content<P> {
    Compact(CompactAccept<P>),
    CatchUpBatch(CompactCatchUpBatch<P>),
    Whole(Box<LogMessage<P>>),
}

impl<P: Peer> Inbox<P> {
    pub(crate) fn new() -> Self {
        Self { queue: VecDeque::new(), weight: 0, decided: 0 }
    }

    pub(crate) fn push_compact(&mut self, from: P, accept: CompactAccept<P>, now: Instant) {
        self.decided = accept.decided;
        self.push(from, accept.pieces.weight(), Content::Compact(accept), now);
    }

    pub(crate) fn push_catch_up_batch(&mut self, from: P, catch_up_batch: CompactCatchUpBatch<P>, now: Instant) {
        self.push(from, catch_up_batch.weight(), Content::CatchUpBatch(catch_up_batch), now);
    }

    /// Returns a message for the log, unless it has to wait behind an earlier one.
    pub(crate) fn pass(&mut self, from: P, message: LogMessage<P>, now: Instant) -> Option<LogMessage<P>> {
        if self.queue.back().is_none_or(|last| last.from != from) {
            return Some(message);
        }
        let weight = match &message {
            LogMessage::Accept { entries, decided, .. } => {
                self.decided = *decided;
                entries.weight()
            }
            LogMessage::Beat(beat) => {
                self.decided = beat.decided;
                0
            }
            // Either would show a gap, and the log would fetch the very entries that wait here.
            LogMessage::Learn(catch_up_batch) if self.is_catch_up_batch_first() => catch_up_batch.entries.weight(),
            LogMessage::Status { .. } if self.is_catch_up_batch_first() => 0,
            _ => return Some(message),
        };
        self.push(from, weight, Content::Whole(Box::new(message)), now);
        None
    }

    /// Returns the next message whose wait is over, with its sender.
    pub(crate) fn pop(
        &mut self,
        received: Received<'_, P>,
        log: &mut Log<P>,
        now: Instant,
    ) -> Option<(P, LogMessage<P>)> {
        loop {
            let may_wait = now < self.deadline(log)? && self.weight < MAX_BYTES;
            if may_wait && self.queue.front()?.awaits_author(received, log) {
                return None;
            }
            let Held { from, content, weight, .. } = self.queue.pop_front()?;
            self.weight -= weight;
            let message = match content {
                Content::Whole(message) => Some(*message),
                Content::CatchUpBatch(catch_up_batch) => catch_up_batch.complete(from, received, log),
                Content::Compact(accept) => {
                    // The log would not take the entries of another leader, so they are not worth the work.
                    let is_followed = accept.ballot.peer == from && log.follows(accept.ballot);
                    Some(accept.complete(is_followed.then_some(received), log))
                }
            };
            if let Some(message) = message {
                return Some((from, message));
            }
        }
    }

    /// Returns the time at which the first message stops waiting.
    pub(crate) fn deadline(&self, log: &Log<P>) -> Option<Instant> {
        let came = self.queue.front()?.came;
        let is_decided_by_others = self.is_catch_up_batch_first() || log.accepted_len() < self.decided;
        Some(came + if is_decided_by_others { log.timeout() } else { VOTE_WAIT })
    }

    fn is_catch_up_batch_first(&self) -> bool {
        self.queue.front().is_some_and(|first| matches!(first.content, Content::CatchUpBatch(_)))
    }

    fn push(&mut self, from: P, weight: usize, content: Content<P>, now: Instant) {
        let weight = weight + MESSAGE_OVERHEAD;
        self.weight += weight;
        self.queue.push_back(Held { from, content, weight, came: now });
    }
}

impl<P: Peer> Held<P> {
    fn awaits_author(&self, received: Received<'_, P>, log: &Log<P>) -> bool {
        match &self.content {
            Content::Compact(accept) => accept.awaits_author(received, log),
            Content::CatchUpBatch(catch_up_batch) => catch_up_batch.awaits_author(self.from, received, log),
            Content::Whole(_) => false,
        }
    }
}
