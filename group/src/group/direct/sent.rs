//! Keeps the private messages that this member has sent until they are acknowledged, and says when to repeat them.
//!
//! Suppose that Ana writes to Ben. The message goes to his home, the member through which he is connected. A link may
//! break under it, or a member that relays it may die, and nothing else would bring it there: private messages are not
//! in the replicated log. So it stays *pending* here, and is due again every second. That ends in one of three ways:
//! Ben's home acknowledges it, Ben leaves, or five seconds pass. Each of these removes it, so Ana hears one outcome.
//!
//! This module only keeps the table and its timers. The caller sends the messages, and reports their outcomes.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::{MessageId, Session};
use overlay::PeerId;

use crate::message::PrivateLine;
use crate::name::Name;

/// The longest wait for an acknowledgement. It leaves time for four repeats.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(5);

/// The most pending messages. A person never gets near this. A program that does hears that further messages were not
/// delivered.
const MAX_PENDING: usize = 4096;

/// The pause before an unacknowledged message is repeated.
const RESEND_INTERVAL: Duration = Duration::from_secs(1);

/// A private message with all that is needed to send it.
#[derive(Clone, Debug)]
pub(super) struct Transmit {
    /// The recipient's home.
    pub(super) home: PeerId,
    pub(super) line: PrivateLine,
    /// The author's name, if they have left the group, so that the receiver cannot look it up.
    pub(super) author_name: Option<Name>,
}

#[derive(Clone, Debug)]
struct Pending {
    transmit: Transmit,
    /// The time of the next attempt.
    send_at: Instant,
    /// The time at which the message is given up.
    deadline: Instant,
}

/// The pending private messages of this member's users.
#[derive(Clone, Debug)]
pub(super) struct Sent {
    /// The part that the ids of all private messages from this process share.
    session: Session,
    next_number: u64,
    pending: BTreeMap<MessageId, Pending>,
}

impl Sent {
    /// Creates an empty table. `session` must serve private messages alone, because public messages take effect in the
    /// order of their numbers, which may therefore have no gaps.
    pub(super) fn new(session: Session) -> Self {
        Self { session, next_number: 0, pending: BTreeMap::new() }
    }

    /// Returns an unused id for a private message.
    pub(super) fn next_id(&mut self) -> MessageId {
        let id = MessageId { session: self.session, number: self.next_number };
        self.next_number += 1;
        id
    }

    /// Adds a message to a user of `home`, which is due at once. Returns false, and adds nothing, if the table is full.
    pub(super) fn add(&mut self, home: PeerId, line: PrivateLine, author_name: Option<Name>, now: Instant) -> bool {
        if self.pending.len() >= MAX_PENDING {
            return false;
        }
        let transmit = Transmit { home, line, author_name };
        self.pending.insert(transmit.line.id, Pending { transmit, send_at: now, deadline: now + DELIVERY_TIMEOUT });
        true
    }

    /// Makes the messages to a home due at once when the route to it changes, since they may be lost on the old one.
    pub(super) fn handle_path(&mut self, home: PeerId, now: Instant) {
        for pending in self.pending.values_mut().filter(|pending| pending.transmit.home == home) {
            pending.send_at = now;
        }
    }

    /// Returns the messages that are due, and schedules the next attempt for each.
    pub(super) fn take_due(&mut self, now: Instant) -> Vec<Transmit> {
        let mut due = Vec::new();
        for pending in self.pending.values_mut().filter(|pending| pending.send_at <= now) {
            pending.send_at = now + RESEND_INTERVAL;
            due.push(pending.transmit.clone());
        }
        due
    }

    /// Handles an acknowledgement. Returns true if it ends a pending message.
    pub(super) fn handle_ack(&mut self, from: PeerId, id: MessageId) -> bool {
        // Only the home to which the message went can know that it has arrived.
        let is_awaited = self.pending.get(&id).is_some_and(|pending| pending.transmit.home == from);
        if is_awaited {
            self.pending.remove(&id);
        }
        is_awaited
    }

    /// Gives up the messages to a user who has left, and returns their ids.
    pub(super) fn handle_left(&mut self, user: PeerId) -> Vec<MessageId> {
        self.give_up(|pending| pending.transmit.line.to == user)
    }

    /// Gives up the messages that nobody acknowledged in time, and returns their ids.
    pub(super) fn handle_timeout(&mut self, now: Instant) -> Vec<MessageId> {
        self.give_up(|pending| pending.deadline <= now)
    }

    pub(super) fn len(&self) -> usize {
        self.pending.len()
    }

    /// Returns the next time at which a message is to be repeated or given up.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.pending.values().map(|pending| pending.send_at.min(pending.deadline)).min()
    }

    fn give_up(&mut self, is_over: impl Fn(&Pending) -> bool) -> Vec<MessageId> {
        let ids: Vec<_> = self.pending.iter().filter(|(_, pending)| is_over(pending)).map(|(id, _)| *id).collect();
        for id in &ids {
            self.pending.remove(id);
        }
        ids
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::clock;

    #[test]
    fn what_is_not_acknowledged_is_sent_again_each_second_and_at_once_when_the_way_changes() {
        let (now, bob) = (clock::start(), PeerId::new(Uuid::from_u128(2)));
        let mut sent = Sent::new(Session::new(Uuid::nil()));
        let sent_at = crate::Timestamp::default();
        let line = PrivateLine { id: sent.next_id(), from: bob, to: bob, sent_at, text: "psst".into() };
        assert!(sent.add(bob, line.clone(), None, now));
        let due = |sent: &mut Sent, at| sent.take_due(at).len();
        assert_eq!((due(&mut sent, now), due(&mut sent, now)), (1, 0));
        assert_eq!(sent.poll_timeout(), Some(now + RESEND_INTERVAL));
        sent.handle_path(bob, now + RESEND_INTERVAL / 2);
        assert_eq!((due(&mut sent, now + RESEND_INTERVAL / 2), due(&mut sent, now + RESEND_INTERVAL)), (1, 0));
        assert_eq!(due(&mut sent, now + RESEND_INTERVAL * 2), 1);
        assert!(sent.handle_ack(bob, line.id) && !sent.handle_ack(bob, line.id));
        assert_eq!(sent.poll_timeout(), None);
    }
}
