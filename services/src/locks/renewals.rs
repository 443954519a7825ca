//! Sends the renewals of sessions to the leader, and matches its answers with them.
//!
//! A session holds a named lock, or the keys of a client of the Consul API. It ends unless it is renewed within its
//! time to live (TTL). Suppose that host b has a session and a leads:
//!
//! ```text
//! b                              a
//! | ------ Renew(renewal) -----> |  starts the session's timer again (see `timers`)
//! | <-- Renewed(renewal, ..) --- |
//! ```
//!
//! b repeats the renewal until it is answered. The answer echoes the renewal, so b knows when that one was *sent*, and
//! counts the TTL from then. Counting from the answer's arrival could outlast a's timer, and let two holders overlap.
//!
//! Renewals never enter the log, because every voter would then keep syncing its disk while nothing happens.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use group::layer;
use group::tags::TAG_RENEWAL;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use super::context::{Context, REQUEST_TIMEOUT};
use crate::keyspace::{Fence, Session, SessionId};
use crate::output::response::Response;

/// The pause before a renewal without an answer is sent again. It is a fifth of the shortest TTL, so a lost message
/// does not end a session.
const RETRY: Duration = Duration::from_millis(200);

/// A message between a session's member and the leader. The order of variants and fields is part of the protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Message {
    Renew(Renewal),
    /// The leader's answer, with the session unless it has ended.
    Renewed(Renewal, Option<Session>),
}

/// One attempt to renew a session.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Renewal {
    pub(super) id: SessionId,
    /// False for the session of a named lock, which no client may renew. The leader answers that a session has ended if
    /// it is not of the kind that this says.
    pub(super) is_of_client: bool,
    /// Its number among the sender's renewals.
    number: u64,
    /// The time from the sender's start to the sending.
    sent: Duration,
}

/// What a session is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum SessionKind {
    /// It holds keys for a client, which asks for each renewal.
    Client,
    /// It holds or waits for a named lock, and this member renews it by itself.
    Lock,
}

/// The last attempt to renew a session.
#[derive(Clone, Copy, Debug)]
pub(super) struct Attempt {
    sent_at: Instant,
    /// The ballot of the *watcher*, the leader that ran the timers then.
    watcher: Option<Fence>,
}

/// This member's end of the exchange.
#[derive(Clone, Debug)]
pub(super) struct Renewals {
    /// The start of this process of the member. An `Instant` cannot be sent, so renewals carry the time since this one.
    started: Instant,
    /// The numbers used so far. They begin at random, so that an answer to an earlier run, whose times have another
    /// origin, is not mistaken for one to this run.
    numbers: std::ops::Range<u64>,
    /// The messages that wait for the next poll.
    received: VecDeque<(PeerId, Message)>,
    requests: Vec<ClientRequest>,
}

/// A client's request to renew its session.
#[derive(Clone, Debug)]
struct ClientRequest {
    request: u64,
    id: SessionId,
    /// The least number of a renewal that is sent after the request. The client counts the TTL from its request, so an
    /// earlier renewal would promise it too much.
    first_number: u64,
    attempt: Option<Attempt>,
    deadline: Instant,
}

impl Renewals {
    pub(super) fn new(seed: u64, now: Instant) -> Self {
        // Halving the seed leaves room to count up without an overflow.
        let first = seed >> 1;
        Self { started: now, numbers: first..first, received: VecDeque::new(), requests: Vec::new() }
    }

    /// Takes a client's request to renew its session.
    pub(super) fn add(&mut self, request: u64, id: SessionId, now: Instant) {
        let deadline = now + REQUEST_TIMEOUT;
        self.requests.push(ClientRequest { request, id, first_number: self.numbers.end, attempt: None, deadline });
    }

    pub(super) fn receive(&mut self, from: PeerId, message: Message) {
        self.received.push_back((from, message));
    }

    pub(super) fn next_received(&mut self) -> Option<(PeerId, Message)> {
        self.received.pop_front()
    }

    /// Takes the leader's answer to a renewal. If the session is a client's, this answers the requests that wait for
    /// it. If it is a lock's, this returns when the renewal was sent, and the caller passes that on to the hold of that
    /// lock.
    pub(super) fn handle_answer(
        &mut self,
        renewal: Renewal,
        session: Option<&Session>,
        cx: &mut Context,
    ) -> Option<Instant> {
        if !self.numbers.contains(&renewal.number) {
            return None;
        }
        if !renewal.is_of_client {
            // The time has come back over the network. One in the future cannot be right, and would prolong the hold.
            return self.started.checked_add(renewal.sent).filter(|sent| *sent <= cx.now.instant);
        }
        let is_served = |client: &mut ClientRequest| client.id == renewal.id && client.first_number <= renewal.number;
        for client in self.requests.extract_if(.., is_served) {
            cx.answer(client.request, Ok(Response::Renewed(session.cloned())));
        }
        None
    }

    /// Sends or repeats the renewals of clients, and fails the requests that have run out of time.
    pub(super) fn poll(&mut self, cx: &mut Context) {
        for mut client in std::mem::take(&mut self.requests) {
            if cx.is_due_or_wake(client.deadline) {
                cx.answer(client.request, Err(cx.obstacle()));
            } else {
                self.renew(client.id, SessionKind::Client, &mut client.attempt, cx);
                self.requests.push(client);
            }
        }
    }

    /// Sends a renewal and records it in `last`, unless the attempt that is recorded there may still be answered.
    pub(super) fn renew(&mut self, id: SessionId, kind: SessionKind, last: &mut Option<Attempt>, cx: &mut Context) {
        let Some(leader) = cx.group.leader().map(|leader| leader.id) else { return };
        let watcher = cx.keyspace.watcher();
        let is_of_client = kind == SessionKind::Client;
        // If another leader has taken over the timers, the last attempt may have gone to its predecessor. The failover
        // has used up part of the TTL, so there is no pause then.
        if last.is_none_or(|last| last.watcher != watcher || cx.is_due_or_wake(last.sent_at + RETRY)) {
            let renewal = Renewal { id, is_of_client, number: self.numbers.end, sent: cx.now.instant - self.started };
            self.numbers.end += 1;
            *last = Some(Attempt { sent_at: cx.now.instant, watcher });
            self.send(leader, Message::Renew(renewal), cx);
        }
    }

    /// Sends a message to any member, even this one.
    pub(super) fn send(&mut self, to: PeerId, message: Message, cx: &mut Context) {
        if to == cx.group.me().id {
            self.receive(to, message);
            cx.note_work();
        } else {
            layer::send(vec![to], TAG_RENEWAL, &message, cx.outbox);
        }
    }

    /// Returns the number of clients' requests that are not answered yet.
    pub(super) fn count(&self) -> usize {
        self.requests.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_keep_their_bytes() {
        let id = SessionId(uuid::Uuid::from_u128(1));
        let renewal = Renewal { id, is_of_client: true, number: 2, sent: Duration::new(3, 4) };
        let fields = format!("{:016x}{:032x}01{:016x}{:016x}{:08x}", 16, 1, 2, 3, 4);
        for (message, hex) in [
            (Message::Renew(renewal), format!("00000000{fields}")),
            (Message::Renewed(renewal, None), format!("00000001{fields}00")),
        ] {
            let bytes = overlay::encode(&message).unwrap();
            assert_eq!(bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), hex);
        }
    }
}
