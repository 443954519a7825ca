//! Private messages on their way (pure). The sender repeats each until the receiver acknowledges it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::{MessageId, Session};
use overlay::PeerId;

use crate::message::PrivateLine;
use crate::name::Name;

/// The longest wait for an acknowledgement.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(5);

/// The most messages on their way. A person never gets there; a program that does hears that they weren't delivered.
const MAX_PENDING: usize = 4096;

/// The pause before a peer repeats an unacknowledged message. A link that broke, or a peer on the way, may have lost
/// it.
const RESEND_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Clone, Debug)]
struct Pending {
    /// The home of the recipient.
    to: PeerId,
    line: PrivateLine,
    /// The name of an author who has left.
    name: Option<Name>,
    send_at: Instant,
    deadline: Instant,
}

/// The private messages of this peer's users that are not acknowledged.
#[derive(Clone, Debug)]
pub(super) struct Sent {
    session: Session,
    next: u64,
    pending: BTreeMap<MessageId, Pending>,
}

impl Sent {
    /// Creates an empty set. `session` is for private messages only: the numbers of lines to everybody have no gaps.
    pub(super) fn new(session: Session) -> Self {
        Self { session, next: 0, pending: BTreeMap::new() }
    }

    pub(super) fn next_id(&mut self) -> MessageId {
        let id = MessageId { session: self.session, number: self.next };
        self.next += 1;
        id
    }

    /// Takes a message to a user of a member. Returns false if too many are on their way.
    pub(super) fn add(&mut self, to: PeerId, line: PrivateLine, name: Option<Name>, now: Instant) -> bool {
        if self.pending.len() >= MAX_PENDING {
            return false;
        }
        self.pending.insert(line.id, Pending { to, line, name, send_at: now, deadline: now + DELIVERY_TIMEOUT });
        true
    }

    /// Makes the messages to a peer due at once, because they may be lost.
    pub(super) fn handle_path(&mut self, to: PeerId, now: Instant) {
        self.pending.values_mut().filter(|pending| pending.to == to).for_each(|pending| pending.send_at = now);
    }

    /// Returns the messages that are due. One whose receiver is out of reach waits for the next time.
    pub(super) fn take_due(&mut self, now: Instant) -> Vec<(PeerId, PrivateLine, Option<Name>)> {
        let due = self.pending.values_mut().filter(|pending| pending.send_at <= now);
        due.map(|pending| {
            pending.send_at = now + RESEND_INTERVAL;
            (pending.to, pending.line.clone(), pending.name.clone())
        })
        .collect()
    }

    /// Handles an acknowledgement. Returns true if this peer waited for it.
    pub(super) fn handle_ack(&mut self, from: PeerId, id: MessageId) -> bool {
        let awaited = self.pending.get(&id).is_some_and(|pending| pending.to == from);
        if awaited {
            self.pending.remove(&id);
        }
        awaited
    }

    /// Gives up the messages to a user that is gone, and returns their ids.
    pub(super) fn handle_left(&mut self, user: PeerId) -> Vec<MessageId> {
        self.give_up(|pending| pending.line.to == user)
    }

    /// Gives up the messages that nobody acknowledged in time, and returns their ids.
    pub(super) fn handle_timeout(&mut self, now: Instant) -> Vec<MessageId> {
        self.give_up(|pending| pending.deadline <= now)
    }

    pub(super) fn len(&self) -> usize {
        self.pending.len()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.pending.values().map(|pending| pending.send_at.min(pending.deadline)).min()
    }

    fn give_up(&mut self, which: impl Fn(&Pending) -> bool) -> Vec<MessageId> {
        let given_up: Vec<_> = self.pending.iter().filter(|(_, pending)| which(pending)).map(|(id, _)| *id).collect();
        for id in &given_up {
            self.pending.remove(id);
        }
        given_up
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
