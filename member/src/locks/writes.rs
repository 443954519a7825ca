//! Writes to the keyspace. One that turns out stale is submitted again, but only while its caller still waits.
//!
//! The leader sees each change first, so on a busy key its writes could keep those of the others stale for ever. Every member
//! sees that in the log, and holds its own writes back while an older one of another member is stale.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::MessageId;
use keyspace::{Command, Operation, Outcome, Refusal};

use super::context::{Context, REQUEST_TIMEOUT};
use crate::group_commit::GroupCommit;
use crate::output::{Outbox, Output};
use crate::response::{LockError, Response};

/// The age from which a stale write goes first. Most conflicts are over after one more attempt.
const MIN_STARVED: Duration = Duration::from_millis(10);

/// The longest wait for another member's next attempt, which may never come.
const MAX_YIELD: Duration = Duration::from_millis(250);

#[derive(Clone, Debug, Default)]
pub(super) struct Writes {
    open: Vec<Write>,
    starved: BTreeMap<history::Session, Starved>,
    batch: GroupCommit,
}

#[derive(Clone, Debug)]
struct Write {
    request: u64,
    operation: Operation,
    began: Instant,
    /// Its entry, while that is on its way.
    sent: Option<MessageId>,
}

/// Another member's oldest stale write.
#[derive(Clone, Copy, Debug)]
struct Starved {
    waited: Duration,
    /// When this member applied it.
    at: Instant,
}

impl Writes {
    pub(super) fn add(&mut self, request: u64, operation: Operation, now: Instant) -> Result<(), Refusal> {
        operation.check()?;
        self.open.push(Write { request, operation, began: now, sent: None });
        Ok(())
    }

    /// Takes the outcome of any member's write.
    pub(super) fn handle_applied(
        &mut self,
        id: MessageId,
        waited_ms: u16,
        outcome: Outcome,
        outbox: &mut Outbox,
        now: Instant,
    ) {
        let Some(at) = self.open.iter().position(|write| write.sent == Some(id)) else {
            let waited = Duration::from_millis(waited_ms.into());
            if self.starved.get(&id.session).map_or(MIN_STARVED, |starved| starved.waited) <= waited {
                self.starved.remove(&id.session);
                self.starved.extend((outcome == Outcome::Stale).then_some((id.session, Starved { waited, at: now })));
            }
            return;
        };
        let answer = match outcome {
            Outcome::Done(has_changed) => Ok(Response::Written(has_changed)),
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => return self.open[at].sent = None,
        };
        outbox.push_back(Output::Answered(self.open.remove(at).request, answer));
    }

    pub(super) fn poll(&mut self, cx: &mut Context<'_>) {
        self.starved.retain(|_, starved| !cx.is_due(starved.at + MAX_YIELD));
        let Some(oldest) = self.open.first().map(|write| write.began) else { return };
        // The other's age leaves out the way through the log, so two members never wait for each other.
        let has_turn = self.starved.values().all(|starved| oldest + starved.waited <= starved.at);
        let may_send = has_turn && self.is_batch_due(cx);
        self.open.retain_mut(|Write { request, operation, began, sent }| {
            if cx.is_due(*began + REQUEST_TIMEOUT) {
                cx.answer(*request, Err(if sent.is_some() { LockError::Unknown } else { cx.obstacle() }));
                return false;
            }
            if let Some(seen) = cx.applied.filter(|_| sent.is_none() && may_send) {
                let waited_ms = (cx.now.instant - *began).as_millis().try_into().unwrap_or(u16::MAX);
                *sent = cx.submit(|| Command::Write { seen, waited_ms, operation: operation.clone() });
                sent.iter().for_each(|id| self.batch.handle_sent(*id));
            }
            true
        });
    }

    pub(super) fn count(&self) -> usize {
        self.open.len()
    }

    fn is_batch_due(&mut self, cx: &mut Context<'_>) -> bool {
        let mut unsent = self.open.iter().filter(|write| write.sent.is_none());
        let Some(oldest) = unsent.next() else { return false };
        self.batch.is_due((1 + unsent.count(), oldest.began), |id| cx.group.backlog().has_settled(id), cx.now.instant)
            || self.batch.poll_timeout().is_some_and(|due| cx.is_due(due))
    }
}
