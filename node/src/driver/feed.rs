//! The driver's side of a state machine: it feeds it the log, and holds writes and reads until they may go on.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use group::service::{Excerpt, Next, Position};
use group::{Group, HistoryError, Now};
use history::{Entries, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES, MessageId};
use overlay::PeerId;

use crate::storage::Storage;

/// The longest wait for a quorum, or for room in the backlog.
pub(crate) const QUORUM_TIMEOUT: Duration = Duration::from_secs(5);

/// What the driver gives the machine's thread.
pub(crate) enum Supply {
    Entries(Excerpt),
    /// A read of the disk. If it is empty, only a snapshot that reaches the index can fill the gap.
    Stored(Excerpt, BoxFuture<'static, Result<Entries<PeerId>, HistoryError>>, u64),
    Diverged,
    /// A request for a snapshot that reaches this index, so that the log can be cut there.
    Save(u64),
    /// The member has left.
    End,
}

/// A write that has not been sent yet.
pub(crate) trait Submission: Send {
    /// Returns the kind and the bytes of the entry, or `None` if the caller no longer waits.
    fn entry(&self) -> Option<(u16, Bytes)>;
    /// Takes the id of the entry, or `None` if it was not sent in time.
    fn finish(self: Box<Self>, id: Option<MessageId>);
}

/// A read that waits for its index. Dropping it tells the caller that there is no quorum.
pub(crate) type Reading = Box<dyn FnOnce(u64) + Send>;

pub(crate) struct Feed {
    sink: Box<dyn Fn(Supply) + Send + Sync>,
    /// The position after which the machine waits for entries.
    wanted: Option<Position>,
    /// The number of jumps that the log has made, and the ticket after which the disk has the last.
    leaps: (u64, u64),
    submissions: VecDeque<(Instant, Box<dyn Submission>)>,
    readings: VecDeque<(Instant, u64, Reading)>,
}

impl Feed {
    pub(crate) fn new(sink: impl Fn(Supply) + Send + Sync + 'static) -> Self {
        let (wanted, leaps, submissions, readings) = Default::default();
        Self { sink: Box::new(sink), wanted, leaps, submissions, readings }
    }

    pub(crate) fn want(&mut self, after: Position) {
        self.wanted = Some(after);
    }

    pub(crate) fn request_snapshot(&self, index: u64) {
        (self.sink)(Supply::Save(index));
    }

    pub(crate) fn submit(&mut self, submission: Box<dyn Submission>, now: Now) {
        self.submissions.push_back((now.instant + QUORUM_TIMEOUT, submission));
    }

    pub(crate) fn read(&mut self, reading: Reading, group: &mut Group, now: Now) {
        self.readings.push_back((now.instant + QUORUM_TIMEOUT, group.request_barrier(now), reading));
    }

    /// Passes on what may go on. Returns true if the group has had an input.
    pub(super) fn drive(&mut self, group: &mut Group, storage: &Storage, now: Now) -> bool {
        let log = group.history().log();
        if self.leaps.0 != log.leaps() {
            self.leaps = (log.leaps(), storage.ticket());
        }
        let supply = self.wanted.and_then(|after| match after.next(log)? {
            Next::Entries(excerpt) => Some(Supply::Entries(excerpt)),
            // Until it has the jump, the disk may hold entries that were never confirmed.
            Next::Stored(excerpt) => storage.has_written(self.leaps.1).then(|| {
                let read = storage.archive().0.entries_after(after.index(), MAX_MESSAGE_ENTRIES, MAX_MESSAGE_BYTES);
                Supply::Stored(excerpt, read.boxed(), log.first_in_memory() - 1)
            }),
            _ => Some(Supply::Diverged),
        });
        if let Some(supply) = supply {
            self.wanted = None;
            (self.sink)(supply);
        }
        while let Some((deadline, number, _)) = self.readings.front() {
            let index = group.barrier().filter(|(passed, _)| number <= passed).map(|(_, index)| index);
            if index.is_none() && now.instant < *deadline {
                break;
            }
            self.readings.pop_front().zip(index).into_iter().for_each(|((.., reading), index)| reading(index));
        }
        let mut has_appended = false;
        while let Some((deadline, first)) = self.submissions.front() {
            let may_append = group.has_quorum() && group.has_room();
            if !may_append && now.instant < *deadline {
                break;
            }
            let id = first.entry().filter(|_| may_append).and_then(|(kind, bytes)| group.append(kind, bytes, now).ok());
            self.submissions.pop_front().into_iter().for_each(|(_, submission)| submission.finish(id));
            has_appended |= id.is_some();
        }
        has_appended
    }
}

impl Drop for Feed {
    fn drop(&mut self) {
        (self.sink)(Supply::End);
    }
}
