//! The renewals that this member sends to the leader. They never enter the log.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use keyspace::{Fence, Session, SessionId};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use super::context::{Context, REQUEST_TIMEOUT};
use crate::envelope::{self, TAG_RENEWAL};
use crate::response::Response;

/// The pause before a renewal without an answer is sent again.
const RETRY: Duration = Duration::from_millis(200);

/// The order of variants and fields is part of the protocol.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) enum Message {
    Renew(Renewal),
    /// The leader's answer, with the session unless it has ended.
    Renewed(Renewal, Option<Session>),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Renewal {
    pub(super) id: SessionId,
    /// False for the session of a named lock, which no client may renew.
    pub(super) is_of_client: bool,
    number: u64,
    /// The time from the sender's start to the sending.
    sent: Duration,
}

/// The last attempt to renew a session: when it was sent, and who ran the timers then.
pub(super) type Attempt = Option<(Instant, Option<Fence>)>;

#[derive(Clone, Debug)]
pub(super) struct Renewals {
    started: Instant,
    /// The numbers used so far. They begin at random, so that no answer to an earlier run fits.
    numbers: std::ops::Range<u64>,
    received: VecDeque<(PeerId, Message)>,
    open: Vec<Open>,
}

/// A client's request.
#[derive(Clone, Debug)]
struct Open {
    request: u64,
    id: SessionId,
    /// The least number of a renewal that is sent after the request.
    first: u64,
    attempt: Attempt,
    deadline: Instant,
}

impl Renewals {
    pub(super) fn new(seed: u64, now: Instant) -> Self {
        Self { started: now, numbers: seed >> 1..seed >> 1, received: VecDeque::new(), open: Vec::new() }
    }

    pub(super) fn add(&mut self, request: u64, id: SessionId, now: Instant) {
        self.open.push(Open { request, id, first: self.numbers.end, attempt: None, deadline: now + REQUEST_TIMEOUT });
    }

    pub(super) fn receive(&mut self, from: PeerId, message: Message) {
        self.received.push_back((from, message));
    }

    pub(super) fn next_received(&mut self) -> Option<(PeerId, Message)> {
        self.received.pop_front()
    }

    /// Answers the clients that wait for a renewal. Returns when it was sent, if it is one of this run for a named lock.
    pub(super) fn handle_answer(
        &mut self,
        renewal: Renewal,
        session: Option<&Session>,
        cx: &mut Context<'_>,
    ) -> Option<Instant> {
        if !self.numbers.contains(&renewal.number) {
            return None;
        }
        if !renewal.is_of_client {
            return self.started.checked_add(renewal.sent).filter(|sent| *sent <= cx.now.instant);
        }
        for open in self.open.extract_if(.., |open| open.id == renewal.id && open.first <= renewal.number) {
            cx.answer(open.request, Ok(Response::Renewed(session.cloned())));
        }
        None
    }

    pub(super) fn poll(&mut self, cx: &mut Context<'_>) {
        for mut open in std::mem::take(&mut self.open) {
            if cx.is_due(open.deadline) {
                cx.answer(open.request, Err(cx.obstacle()));
            } else {
                self.renew(open.id, true, &mut open.attempt, cx);
                self.open.push(open);
            }
        }
    }

    /// Sends a renewal, unless the last attempt may still be answered.
    pub(super) fn renew(&mut self, id: SessionId, is_of_client: bool, attempt: &mut Attempt, cx: &mut Context<'_>) {
        let (watcher, now) = (cx.keyspace.watcher(), cx.now.instant);
        let Some(leader) = cx.group.leader().map(|leader| leader.id) else { return };
        if attempt.is_none_or(|(at, under)| under != watcher || cx.is_due(at + RETRY)) {
            let renewal = Renewal { id, is_of_client, number: self.numbers.end, sent: now - self.started };
            (self.numbers.end, *attempt) = (renewal.number + 1, Some((now, watcher)));
            self.send(leader, Message::Renew(renewal), cx);
        }
    }

    /// Sends a message to any member, even this one.
    pub(super) fn send(&mut self, to: PeerId, message: Message, cx: &mut Context<'_>) {
        if to == cx.group.me().id {
            self.receive(to, message);
            cx.note_work();
        } else {
            envelope::send(vec![to], TAG_RENEWAL, &message, cx.outbox);
        }
    }

    pub(super) fn count(&self) -> usize {
        self.open.len()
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
