//! Linearizable reads of the keyspace, which may wait for a change.

use std::time::{Duration, Instant};

use group::{Group, Now};
use keyspace::{Command, Query};

use super::context::{Barrier, Context, REQUEST_TIMEOUT};
use crate::response::Response;

/// The longest wait for a change. The caller then asks again, and so learns soon if this member has lost its quorum. That is
/// the only way in which a client of Consul hears that it may have lost a lock.
pub const MAX_BLOCK: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Default)]
pub(super) struct Reads(Vec<Read>);

#[derive(Clone, Debug)]
struct Read {
    request: u64,
    query: Query,
    /// The index that the caller knows.
    known: u64,
    barrier: Barrier,
    blocks_until: Instant,
    deadline: Instant,
    may_have_changed: bool,
}

impl Read {
    /// Returns true if the caller lacks the current result. Once the barrier has passed, an index beyond the log can only
    /// come from before a restore or a takeover.
    fn is_outdated(&self, cx: &Context<'_>) -> bool {
        cx.keyspace.may_have_changed(&self.query, self.known) || cx.applied < Some(self.known)
    }
}

impl Reads {
    pub(super) fn add(
        &mut self,
        request: u64,
        query: Query,
        (known, wait): (u64, Duration),
        group: &mut Group,
        now: Now,
    ) {
        let barrier = Barrier::Requested(group.request_barrier(now));
        let (blocks_until, deadline) = (now.instant + wait.min(MAX_BLOCK), now.instant + REQUEST_TIMEOUT);
        self.0.push(Read { request, query, known, barrier, blocks_until, deadline, may_have_changed: true });
    }

    pub(super) fn handle_applied(&mut self, command: &Command) {
        self.0.iter_mut().for_each(|read| read.may_have_changed |= read.query.may_change_with(command));
    }

    pub(super) fn handle_jump(&mut self) {
        self.0.iter_mut().for_each(|read| read.may_have_changed = true);
    }

    pub(super) fn poll(&mut self, cx: &mut Context<'_>) {
        self.0.retain_mut(|read| {
            let answer = if !cx.has_passed(&mut read.barrier) {
                cx.is_due(read.deadline).then(|| Err(cx.obstacle()))
            } else if std::mem::take(&mut read.may_have_changed) && read.is_outdated(cx) {
                Some(Ok(Response::Found(cx.keyspace.read(&read.query))))
            } else {
                cx.is_due(read.blocks_until).then_some(Ok(Response::Unchanged))
            };
            answer.map(|answer| cx.answer(read.request, answer)).is_none()
        });
    }

    pub(super) fn count(&self) -> usize {
        self.0.len()
    }
}
