//! Remembers which private messages have arrived, so that each is shown only once.
//!
//! Ana's member repeats her message to Ben every second until it is acknowledged. So Ben's member may get several
//! copies, and it recognises them by the message's id, in two stages:
//!
//! 1. While it is *handing* the first copy to Ben's client and does not know the outcome, it drops further copies.
//! 2. Once the client has taken the message, the id stays in a deduplication table for at least a minute, unless the
//!    table overflows. Further copies are only acknowledged.
//!
//! If the client does not take the message, the id is forgotten, and the next copy is another attempt.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use history::MessageId;
use overlay::PeerId;

/// How long the id of a shown message is remembered. This is far longer than the five seconds for which a sender
/// repeats a message.
const DEDUP_WINDOW: Duration = Duration::from_secs(60);

/// The most ids in the deduplication table, which bounds its memory in a flood. When it is full, the oldest id goes.
const MAX_DEDUP_IDS: usize = 16_384;

/// The private messages that the users of this member have taken, or are being handed.
#[derive(Clone, Debug, Default)]
pub(super) struct Received {
    /// The deduplication table.
    ids: BTreeSet<MessageId>,
    /// The same ids with their times, the oldest first.
    arrivals: VecDeque<Arrival>,
    /// The recipient of each message that is being handed over.
    handing: BTreeMap<MessageId, PeerId>,
}

#[derive(Clone, Debug)]
struct Arrival {
    id: MessageId,
    at: Instant,
}

impl Received {
    /// Enters a message that its recipient has taken into the deduplication table. Returns false if it was there.
    pub(super) fn handle_arrival(&mut self, id: MessageId, now: Instant) -> bool {
        // Each arrival clears out the table, so no timer is needed for that.
        while let Some(oldest) = self.arrivals.front()
            && (self.arrivals.len() >= MAX_DEDUP_IDS || oldest.at + DEDUP_WINDOW <= now)
        {
            self.ids.remove(&oldest.id);
            self.arrivals.pop_front();
        }
        let is_new = self.ids.insert(id);
        if is_new {
            self.arrivals.push_back(Arrival { id, at: now });
        }
        is_new
    }

    /// Notes that a message is being handed to a user. Returns false if another copy of it already is.
    pub(super) fn handle_handing(&mut self, id: MessageId, user: PeerId) -> bool {
        self.handing.insert(id, user).is_none()
    }

    /// Notes that the handing of a message has ended, whether or not the user took it.
    pub(super) fn handle_handed(&mut self, id: MessageId) {
        self.handing.remove(&id);
    }

    /// Forgets the messages that were being handed to a user who has left, since their outcomes may never come.
    pub(super) fn handle_left(&mut self, user: PeerId) {
        self.handing.retain(|_, recipient| *recipient != user);
    }

    /// Returns true if the recipient is known to have taken this message.
    pub(super) fn has(&self, id: MessageId) -> bool {
        self.ids.contains(&id)
    }

    /// Returns the size of the deduplication table.
    pub(super) fn len(&self) -> usize {
        self.arrivals.len()
    }
}

#[cfg(test)]
mod tests {
    use history::Session;
    use uuid::Uuid;

    use super::*;
    use crate::clock;

    fn id(number: u64) -> MessageId {
        MessageId { session: Session::new(Uuid::nil()), number }
    }

    fn secs(secs: u64) -> Duration {
        Duration::from_secs(secs)
    }

    #[test]
    fn a_message_that_arrives_twice_is_shown_once() {
        let now = clock::start();
        let mut received = Received::default();
        assert!(received.handle_arrival(id(1), now) && received.handle_arrival(id(3), now));
        assert!(!received.handle_arrival(id(1), now + secs(5)));
        assert!(received.handle_arrival(id(2), now + DEDUP_WINDOW));
        assert_eq!(received.len(), 1, "the others are forgotten");
        assert!(
            (0..2 * MAX_DEDUP_IDS as u64)
                .filter(|number| received.handle_arrival(id(*number), now + DEDUP_WINDOW))
                .count()
                > MAX_DEDUP_IDS
        );
        assert_eq!(received.len(), MAX_DEDUP_IDS);
    }
}
