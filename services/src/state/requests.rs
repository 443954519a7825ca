//! The application's writes and linearizable reads, while they wait for a quorum.
//!
//! A write is appended only while the group has a quorum and the backlog has room. If that does not come about in time,
//! the program learns that its entry was never sent. A read waits for a read barrier, and gets the index that the state
//! machine must reach before it answers.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bytes::Bytes;
use group::{Group, Now};

use crate::group_commit::{GroupCommit, Waiting};
use crate::output::{Outbox, Output, ServiceAction};

/// The longest wait for a quorum, or for room in the backlog.
pub const QUORUM_TIMEOUT: Duration = Duration::from_secs(5);

/// The application's waiting writes and reads. Each request has its deadline and number, and the oldest is first.
#[derive(Clone, Debug, Default)]
pub struct Requests {
    /// The writes, with the kind and bytes of their entries.
    writes: VecDeque<(Instant, u64, u16, Bytes)>,
    /// The reads, with the barriers that they wait for.
    reads: VecDeque<(Instant, u64, u64)>,
    batch: GroupCommit,
}

impl Requests {
    /// Queues an entry for the state machine. [`ServiceAction::Submitted`] follows within the [`QUORUM_TIMEOUT`].
    pub fn submit(&mut self, request: u64, kind: u16, bytes: Bytes, now: Instant) {
        self.writes.push_back((now + QUORUM_TIMEOUT, request, kind, bytes));
    }

    /// Drops the unsent writes whose number `is_wanted` rejects, without an answer.
    pub fn retain_writes(&mut self, is_wanted: impl Fn(u64) -> bool) {
        self.writes.retain(|(_, request, ..)| is_wanted(*request));
    }

    /// Begins a linearizable read. [`ServiceAction::ReadIndex`] follows within the [`QUORUM_TIMEOUT`].
    pub fn read(&mut self, request: u64, group: &mut Group, now: Now) {
        self.reads.push_back((now.instant + QUORUM_TIMEOUT, request, group.request_barrier(now)));
    }

    /// Returns when the next batch of writes is due, or the oldest request times out.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let write = self.writes.front().map(|write| self.batch.poll_timeout().unwrap_or(write.0));
        write.into_iter().chain(self.reads.front().map(|read| read.0)).min()
    }

    /// Returns true if no request waits.
    pub fn is_idle(&self) -> bool {
        self.writes.is_empty() && self.reads.is_empty()
    }

    /// Answers every request that can go on or has timed out. Writes are appended in a row, so that they form one batch.
    /// Returns true if there was any.
    pub fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        let before = outbox.len();
        while let Some(&(deadline, request, barrier)) = self.reads.front() {
            let index = group.barrier().filter(|(passed, _)| barrier <= *passed).map(|(_, index)| index);
            if index.is_none() && now.instant < deadline {
                break;
            }
            self.reads.pop_front();
            outbox.push_back(Output::App(ServiceAction::ReadIndex(request, index)));
        }
        let waiting =
            self.writes.front().map(|oldest| Waiting { count: self.writes.len(), since: oldest.0 - QUORUM_TIMEOUT });
        let is_due = waiting
            .is_some_and(|waiting| self.batch.is_due(waiting, |id| group.backlog().has_settled(id), now.instant));
        while is_due && let Some((deadline, request, kind, bytes)) = self.writes.front() {
            let may_append = group.has_quorum() && group.has_room();
            if !may_append && now.instant < *deadline {
                break;
            }
            let id = may_append.then(|| group.append(*kind, bytes.clone(), now).ok()).flatten();
            id.into_iter().for_each(|id| self.batch.handle_sent(id));
            outbox.push_back(Output::App(ServiceAction::Submitted(*request, id)));
            self.writes.pop_front();
        }
        before < outbox.len()
    }
}
