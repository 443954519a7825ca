//! Lets other tasks use the member, which belongs to the driver alone.
//!
//! There is no lock around the member. A method of the API sends the driver a closure, a *call*, and the driver runs it
//! between two other inputs. When Ana's program asks for `Node::status`, for example, the closure gets a [`Context`],
//! reads the status from it, and sends that back through a channel. So each call sees one consistent state.
//!
//! A call holds up the whole member while it runs. One that needs the disk returns a future, which its caller awaits.

use std::time::Instant;

use async_channel::WeakSender;
use chat::output::FileDescription;
use chat::{Capacity, Scope};
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{BoxFuture, ready};
use group::{Ended, Entry, Fence, HistoryError, Lease, Line, Now};
use history::{Index, MessageId};
use member::Member;
use transport::runtime;

use super::monitor::Monitor;
use super::outputs::Outputs;
use super::unconfirmed::{self, Lookup};
use super::{findings, lookups, status};
use crate::messaging::commands::UserCommand;
use crate::messaging::query::Query;
use crate::services::handlers::Handlers;
use crate::status::Status;
use crate::status::finding::Finding;

/// A call of the application.
pub(crate) enum Call {
    /// A closure to run on the driver's task. It must not block.
    Run(Box<dyn FnOnce(Context<'_>) + Send>),
    /// A command that users have too, such as a private message. It travels as a call, to stay in order with the
    /// others.
    AsUser(UserCommand),
}

/// The way to the driver for the member's own background tasks.
///
/// A member leaves when the application drops its last `Node`, which closes the channel of calls. This handle is weak,
/// so that a background task does not keep the channel open.
#[derive(Clone, Debug)]
pub(crate) struct Handle(pub(crate) WeakSender<Call>);

impl Handle {
    /// Returns true if the program has dropped every clone of its `Node`.
    pub(crate) fn is_abandoned(&self) -> bool {
        self.0.upgrade().is_none()
    }

    /// Runs a closure on the driver, and returns its result.
    pub(crate) async fn call<T: Send + 'static>(
        &self,
        call: impl FnOnce(Context<'_>) -> T + Send + 'static,
    ) -> Result<T, Ended> {
        let (reply, answer) = oneshot::channel();
        let call = Call::Run(Box::new(|cx| {
            let result = call(cx);
            drop(reply.send(result));
        }));
        // The strong sender lives only for this statement, so waiting for the answer does not keep the channel open.
        self.0.upgrade().ok_or(Ended)?.send(call).await.map_err(|_| Ended)?;
        answer.await.map_err(|_| Ended)
    }
}

/// The parts of a member that a call works on.
pub(crate) struct Context<'a> {
    pub(crate) member: &'a mut Member,
    pub(crate) outputs: &'a mut Outputs,
    pub(crate) handlers: &'a mut Handlers,
    pub(crate) monitor: &'a Monitor,
    pub(crate) now: Now,
}

impl Context<'_> {
    pub(crate) fn status(&self) -> Status {
        let mut status = status::status(self.member, self.outputs.mesh(), self.outputs.storage.as_ref(), self.now);
        // If the links do not prove that this member leads, a lease that it holds still gives it a fencing token.
        let lease_fence = self.lease().map(|(lease, _)| Fence(lease.ballot));
        status.fence = status.fence.or(lease_fence);
        status
    }

    /// Returns the lease (the leader's permission to work) under which this member may issue guards, and the time from
    /// which it counts for every purpose. After a clean handover, guards may begin a little before that time.
    pub(crate) fn lease(&self) -> Option<(Lease, Instant)> {
        self.member.group().lease_for_guards(self.now.instant)
    }

    /// Returns the problems that this member sees in its group, the most urgent first.
    pub(crate) fn findings(&self) -> Vec<Finding> {
        self.monitor.findings(self.member, self.outputs, self.now)
    }

    /// Returns the used fraction of each lasting limit.
    pub(crate) fn usage(&self) -> Vec<(Capacity, f64)> {
        findings::usage(self.member, self.outputs, self.now)
    }

    /// Looks up a message, even one that is hidden, for example by a retraction. The flag is true if a user wrote it
    /// rather than a member.
    pub(crate) fn find(&self, id: MessageId) -> BoxFuture<'static, Result<Option<(Line, bool)>, HistoryError>> {
        match &self.outputs.storage {
            Some(storage) => storage.archive().find(id, self.member.group()),
            None => ready(Ok(self.member.group().find_recent(id, usize::MAX))).boxed(),
        }
    }

    /// Looks up what a message says about its file.
    pub(super) fn describe_file(&self, id: MessageId) -> BoxFuture<'static, Option<FileDescription>> {
        let found = self.find(id);
        // A file is described in the annotation of its message, which is in memory only while the message is recent.
        let recent = self.member.chat().annotation(id);
        let stored = self.outputs.storage.as_ref().map(|storage| storage.archive().0.annotations(vec![id]));
        Box::pin(async move {
            let (line, _) = found.await.ok()??;
            let annotation = match recent {
                Some(annotation) => annotation,
                None => stored?.await.ok()?.remove(&id)?,
            };
            Some(FileDescription { size: annotation.file?.size, sent_at: line.message.sent_at })
        })
    }

    /// Looks up a page of messages, hidden ones included. The caller waits for the disk or the search, and the driver
    /// does not.
    pub(crate) fn lines(&self, query: Query, scope: &Scope) -> Lookup {
        let group = self.member.group();
        let by_index = |query| lookups::by_index(query, scope.clone(), self.outputs.storage.as_ref(), group);
        unconfirmed::page(query, scope.clone(), by_index, group, self.now.wall)
    }

    /// Sends the caller up to `most` of the application's own entries in the history, beginning at the index `from`.
    pub(crate) fn entries(&self, from: Index, most: usize, reply: oneshot::Sender<Result<Vec<Entry>, HistoryError>>) {
        let group = self.member.group();
        let Some(storage) = &self.outputs.storage else {
            let _ = reply.send(group.entries(from, most).map_err(HistoryError::Gone));
            return;
        };
        // The latest confirmed entries may not be on the disk yet, so they come from memory.
        let (memory, last) = group.entries_in_memory(from, most);
        let entries = storage.archive().own_entries(from, most, memory, last);
        // Another task answers, because the driver must not wait for the disk.
        runtime::spawn_on_event_loop(async move { drop(reply.send(entries.await)) });
    }
}
