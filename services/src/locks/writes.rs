//! Appends clients' writes to the log, and answers them once the replicated keyspace has applied them.
//!
//! An entry can be confirmed long after its caller has got an error, and must not then overwrite a newer value. So each
//! write carries the log index that its member had applied. If another member has changed the key since, the write is
//! *stale* and has no effect. It is then submitted again, but only while its caller still waits.
//!
//! That alone would be unfair. Suppose that hosts a and b both keep writing one key, and that a leads. a sees each
//! change first, so b's writes could be stale every time, and starve. Each entry therefore also says how long its
//! caller has waited. When a sees a stale write of b that is older than all of its own, it holds those back until b's
//! has gone through. See decision 28 in `docs/decisions`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::MessageId;

use super::context::{Context, REQUEST_TIMEOUT};
use crate::group_commit::{GroupCommit, Waiting};
use crate::keyspace::{Command, Operation, Outcome, Refusal};
use crate::output::response::{LockError, Response};
use crate::output::{Outbox, Output, ServiceAnswer};

/// The age from which a stale write counts as starved, and goes first. Most conflicts are over after one more attempt.
const MIN_STARVED: Duration = Duration::from_millis(10);

/// The longest wait for another member's next attempt, which may never come.
const MAX_YIELD: Duration = Duration::from_millis(250);

/// The writes of this member's clients, and what it knows of the starved writes of others.
#[derive(Clone, Debug, Default)]
pub(super) struct Writes {
    /// The unanswered writes, the oldest first.
    open: Vec<Write>,
    /// The starved writes by their author, which is one run of a member, from the start of its process to the end.
    starved: BTreeMap<history::Session, Starved>,
    /// It lets concurrent writes gather for a moment, so that they share one commit at each voter.
    batch: GroupCommit,
}

#[derive(Clone, Debug)]
struct Write {
    request: u64,
    operation: Operation,
    began: Instant,
    /// The id of its entry, from when that is appended until it is applied.
    sent: Option<MessageId>,
}

/// Another member's oldest stale write.
#[derive(Clone, Copy, Debug)]
struct Starved {
    /// How long its caller had waited when the entry was appended.
    waited: Duration,
    /// When this member applied it.
    at: Instant,
}

impl Writes {
    /// Takes a write, unless it is beyond a limit. It is appended in a later poll.
    pub(super) fn add(&mut self, request: u64, operation: Operation, now: Instant) -> Result<(), Refusal> {
        operation.check()?;
        self.open.push(Write { request, operation, began: now, sent: None });
        Ok(())
    }

    /// Takes the outcome of any member's write, when this member applies its entry.
    pub(super) fn handle_applied(
        &mut self,
        id: MessageId,
        waited_ms: u16,
        outcome: Outcome,
        own_session: history::Session,
        outbox: &mut Outbox,
        now: Instant,
    ) {
        if id.session != own_session {
            return self.track_starvation(id.session, Duration::from_millis(waited_ms.into()), &outcome, now);
        }
        // A write whose caller has timed out is never submitted again, so there is nothing to make way for.
        let Some(at) = self.open.iter().position(|write| write.sent == Some(id)) else { return };
        let answer = match outcome {
            Outcome::Done(has_changed) => Ok(Response::Written(has_changed)),
            Outcome::Refused(refusal) => Err(refusal.into()),
            _ => {
                // It was stale, so a later poll submits it again.
                self.open[at].sent = None;
                return;
            }
        };
        outbox.push_back(Output::Answer(self.open.remove(at).request, ServiceAnswer::Keyspace(answer)));
    }

    /// Appends the writes whose turn has come, and fails those that have run out of time.
    pub(super) fn poll(&mut self, cx: &mut Context) {
        self.starved.retain(|_, starved| !cx.is_due_or_wake(starved.at + MAX_YIELD));
        let Some(oldest) = self.open.first().map(|write| write.began) else { return };
        // This member has its turn if its oldest write began before every starved one. Their ages leave out the way
        // through the log, so each member takes the other's write for younger than it is, and two never wait for each
        // other.
        let has_turn = self.starved.values().all(|starved| oldest + starved.waited <= starved.at);
        let may_send = has_turn && self.is_batch_due(cx);
        self.open.retain_mut(|Write { request, operation, began, sent }| {
            if cx.is_due_or_wake(*began + REQUEST_TIMEOUT) {
                // An entry that is on its way may still take effect, so the caller cannot be told that nothing has
                // changed.
                let error = if sent.is_some() { LockError::Unknown } else { cx.obstacle() };
                cx.answer(*request, Err(error));
                return false;
            }
            // Nothing is sent while this member has no valid copy of the keyspace (`applied` is `None`). `submit`
            // declines too without a quorum or room for the entry, and the write then waits for a later poll.
            let should_send = may_send && sent.is_none();
            if should_send && let Some(seen) = cx.applied {
                let waited_ms = (cx.now.instant - *began).as_millis().try_into().unwrap_or(u16::MAX);
                *sent = cx.submit(|| Command::Write { seen, waited_ms, operation: operation.clone() });
                if let Some(id) = *sent {
                    self.batch.handle_sent(id);
                }
            }
            true
        });
    }

    pub(super) fn count(&self) -> usize {
        self.open.len()
    }

    /// Notes whether another member is starved, given the outcome of one of its writes.
    fn track_starvation(&mut self, author: history::Session, waited: Duration, outcome: &Outcome, now: Instant) {
        // A younger write of the same author says nothing about the one that is starved. One that is at least as old
        // renews the record if it is stale, and ends it otherwise.
        let threshold = self.starved.get(&author).map_or(MIN_STARVED, |starved| starved.waited);
        if threshold <= waited && *outcome == Outcome::Stale {
            self.starved.insert(author, Starved { waited, at: now });
        } else if threshold <= waited {
            self.starved.remove(&author);
        }
    }

    /// Returns true if there are unsent writes that should not wait for more. If they should, the member is woken at
    /// the end of that wait.
    fn is_batch_due(&mut self, cx: &mut Context) -> bool {
        let mut unsent = self.open.iter().filter(|write| write.sent.is_none());
        let Some(oldest) = unsent.next() else { return false };
        let waiting = Waiting { count: 1 + unsent.count(), since: oldest.began };
        let is_due = self.batch.is_due(waiting, |id| cx.group.backlog().has_settled(id), cx.now.instant);
        is_due || self.batch.poll_timeout().is_some_and(|due| cx.is_due_or_wake(due))
    }
}
