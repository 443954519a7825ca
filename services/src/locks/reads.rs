//! Answers reads of the keyspace, the replicated keys and sessions, from this member's own copy.
//!
//! That copy may lag. If Ana's write was confirmed at host a, and Ben then reads at b, he must see it: reads are
//! linearizable. So each read first waits for a [`Barrier`], which passes once the copy has all that was confirmed
//! anywhere when the read began.
//!
//! A read may also *block*, as in Consul's API. Ben then gives the log index of the result that he has, and is answered
//! when the result may have changed or his wait is over. A plain read gives the index 0, which is older than any
//! result.

use std::time::{Duration, Instant};

use group::service::Level;
use group::{Group, Now};

use super::context::{Barrier, Context, REQUEST_TIMEOUT};
use crate::keyspace::{Command, Query, Refusal};
use crate::output::response::{LockError, Response};

/// The longest time for which a read waits for a change. The caller then asks again, and so learns soon if this member
/// has lost its quorum. That is the only way in which a client of Consul hears that it may have lost a lock.
pub const MAX_BLOCK: Duration = Duration::from_secs(1);

/// The reads that have not been answered yet.
#[derive(Clone, Debug, Default)]
pub(super) struct Reads(Vec<Read>);

#[derive(Clone, Debug)]
struct Read {
    request: u64,
    query: Query,
    /// The log index of the result that the caller already has.
    known: u64,
    barrier: Barrier,
    /// When the caller is told that nothing has changed.
    blocks_until: Instant,
    /// When the read fails if its barrier has not passed.
    deadline: Instant,
    /// False if no command has touched the result since the last check. Checking a prefix visits all its keys, which
    /// is too costly for every poll.
    may_have_changed: bool,
    /// True once the read has seen the keyspace after its barrier.
    has_looked: bool,
}

impl Read {
    /// Returns the answer, or `None` while the read has to wait.
    fn advance(&mut self, cx: &mut Context) -> Option<Result<Response, LockError>> {
        if !cx.has_passed(&mut self.barrier) {
            return if cx.is_due_or_wake(self.deadline) { Some(Err(cx.obstacle())) } else { None };
        }
        if self.may_have_changed {
            self.may_have_changed = false;
            // Only the first look can refuse. A read that blocks on a stored key must hear of its deletion.
            if !self.has_looked && cx.group.level() >= Level::FOUR && cx.keyspace.is_misspelt(&self.query) {
                return Some(Err(Refusal::DoubledSlash.into()));
            }
            self.has_looked = true;
            if self.is_outdated(cx) {
                return Some(Ok(Response::Found(cx.keyspace.read(&self.query))));
            }
        }
        if cx.is_due_or_wake(self.blocks_until) { Some(Ok(Response::Unchanged)) } else { None }
    }

    /// Returns true if the caller may lack the current result.
    fn is_outdated(&self, cx: &Context) -> bool {
        // Once the barrier has passed, an index beyond the log can only come from before the log was cut back, by a
        // restore from a backup or by a takeover. New writes get lower indexes than that, so the caller would miss them
        // all.
        cx.keyspace.may_have_changed(&self.query, self.known) || cx.applied < Some(self.known)
    }
}

impl Reads {
    /// Begins a read that blocks for up to `wait` while the result is the same as at the index `known`.
    pub(super) fn add(&mut self, request: u64, query: Query, known: u64, wait: Duration, group: &mut Group, now: Now) {
        let barrier = Barrier::Requested(group.request_barrier(now));
        let blocks_until = now.instant + wait.min(MAX_BLOCK);
        let deadline = now.instant + REQUEST_TIMEOUT;
        self.0.push(Read {
            request,
            query,
            known,
            barrier,
            blocks_until,
            deadline,
            may_have_changed: true,
            has_looked: false,
        });
    }

    /// Marks the reads whose results a command may have changed. The caller reports every command that it applies, or
    /// else calls `handle_snapshot`.
    pub(super) fn handle_applied(&mut self, command: &Command) {
        self.0.iter_mut().for_each(|read| read.may_have_changed |= read.query.may_change_with(command));
    }

    /// Marks all reads, because a snapshot has replaced the keyspace and the commands in between are unknown.
    pub(super) fn handle_snapshot(&mut self) {
        self.0.iter_mut().for_each(|read| read.may_have_changed = true);
    }

    /// Answers the reads that are ready or have run out of time.
    pub(super) fn poll(&mut self, cx: &mut Context) {
        self.0.retain_mut(|read| {
            let Some(answer) = read.advance(cx) else { return true };
            cx.answer(read.request, answer);
            false
        });
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }
}
