//! Runs a program's handlers for the requests that reach this member while it leads.
//!
//! Suppose that every replica has called `Node::handle_requests("next-id", handler)`, and one of them asks for an id.
//! The leader's member emits a task, and [`Handlers::run`] finds the handler by its name. The outcome goes back to the
//! member, which answers the asker.
//!
//! A handler is the program's code. If it blocked the member's event loop, heartbeats would stop and the member would
//! lose the lead. So handlers run on a thread of their own, where a panic fails only its request. A program that
//! prefers its own runtime takes the requests as a stream, [`Requests`].

use std::collections::BTreeMap;
use std::fmt;
use std::panic::AssertUnwindSafe;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use futures::channel::{mpsc, oneshot};
use futures::future::{BoxFuture, Either, select};
use futures::{FutureExt, Stream, StreamExt};
use group::{Done, Fence, MAX_REQUEST_NAMES, ServeError, Task};
use overlay::PeerId;
use transport::runtime;

const LOG_TARGET: &str = "node::services::handlers";

/// A program's own request to the leader.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Job {
    /// The member that asks.
    pub from: PeerId,
    /// The content of the request.
    pub bytes: Bytes,
    /// The fence of the leader: see [`Fence`].
    pub fence: Fence,
}

/// The identity of one call of [`Node::request`](crate::Node::request).
///
/// If the leader dies before it has answered, its successor gets the request with the same id. Store the id along with
/// the request's effect, and you can tell a repetition from a new request. As a text, it is 48 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct RequestId {
    from: PeerId,
    /// Each run of a member counts on from a random number.
    number: u64,
}

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{:016x}", self.from.uuid().simple(), self.number)
    }
}

/// The longest time for one request. No caller waits for so long.
const REPLY_TIMEOUT: Duration = Duration::from_secs(60);

/// The most requests that wait in a stream of [`Requests`]. Further ones fail.
const MAX_UNREAD: usize = 1024;

const NO_ANSWER: &str = "it ended without an answer";

type PendingAnswer = BoxFuture<'static, Result<Bytes, String>>;

/// A function that carries out requests.
#[derive(Clone)]
pub(crate) struct Handler {
    does: Arc<dyn Fn(RequestId, Job) -> PendingAnswer + Send + Sync>,
    /// True if it is the program's code, which must not run on the thread that sends the heartbeats.
    may_block: bool,
}

/// The requests of one name, for the program to serve on its own runtime: see
/// [`Node::requests`](crate::Node::requests).
#[derive(Debug)]
pub struct Requests(mpsc::Receiver<Request>);

/// A request that waits for its answer. Dropping it fails the request.
#[derive(Debug)]
pub struct Request {
    id: RequestId,
    job: Job,
    reply: oneshot::Sender<Result<Bytes, String>>,
}

impl Request {
    /// Returns the id, which stays the same if the request is repeated at another leader.
    pub fn id(&self) -> RequestId {
        self.id
    }

    /// Returns what is asked.
    pub fn job(&self) -> &Job {
        &self.job
    }

    /// Answers with bytes, or with the text of an error.
    pub fn respond(self, answer: Result<Bytes, String>) {
        let _ = self.reply.send(answer);
    }
}

impl Stream for Requests {
    type Item = Request;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Request>> {
        self.0.poll_next_unpin(cx)
    }
}

/// The requests that this member can carry out.
#[derive(Default)]
pub(crate) struct Handlers {
    by_name: BTreeMap<String, Handler>,
    /// The queue of the handlers' thread, which starts with the first request for it.
    thread: Option<mpsc::UnboundedSender<BoxFuture<'static, ()>>>,
}

impl Handler {
    pub(crate) fn new<A: Future<Output = Result<Bytes, String>> + Send + 'static>(
        does: impl Fn(RequestId, Job) -> A + Send + Sync + 'static,
    ) -> Self {
        Self { does: Arc::new(move |id, job| does(id, job).boxed()), may_block: true }
    }

    /// Creates a handler that passes its requests to a stream.
    pub(crate) fn with_stream() -> (Self, Requests) {
        let (sender, requests) = mpsc::channel(MAX_UNREAD);
        let sender = std::sync::Mutex::new(sender);
        let pass_on = Self::new(move |id, job| {
            let (reply, answer) = oneshot::channel();
            // If the stream is full or gone, the request is dropped, and so fails.
            if let Ok(mut sender) = sender.lock() {
                let _ = sender.try_send(Request { id, job, reply });
            }
            answer.map(|answer| answer.unwrap_or_else(|_| Err(NO_ANSWER.into())))
        });
        (Self { may_block: false, ..pass_on }, Requests(requests))
    }
}

impl fmt::Debug for Handler {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Handler")
    }
}

impl Handlers {
    /// Serves requests of a name from now on, in place of the handler before.
    pub(crate) fn serve(&mut self, name: String, handler: Handler) -> Result<(), ServeError> {
        if self.by_name.len() >= MAX_REQUEST_NAMES && !self.by_name.contains_key(&name) {
            return Err(ServeError::TooMany);
        }
        self.by_name.insert(name, handler);
        Ok(())
    }

    /// Begins a request. Returns its outcome, with the member that asks and the number of the request. The request
    /// stops when the outcome is dropped.
    pub(crate) fn run(&mut self, task: Task) -> impl Future<Output = (PeerId, u64, Done)> + Send + use<> {
        let Task { from, id, name, bytes, ballot } = task;
        let handler = self.by_name.get(&name).cloned();
        let job = Job { from, bytes, fence: Fence(ballot) };
        let outcome = handler.map(|handler| self.begin(handler, RequestId { from, number: id }, job));
        async move {
            let done = match outcome {
                None => Done::Unknown,
                // A handler that panics never answers.
                Some(outcome) => outcome.await.unwrap_or_else(|_| Done::Failed(NO_ANSWER.into())),
            };
            (from, id, done)
        }
    }

    /// Starts a handler. Its channel closes without an outcome if it panics, or if there is no thread for it.
    fn begin(&mut self, Handler { does, may_block }: Handler, id: RequestId, job: Job) -> oneshot::Receiver<Done> {
        let (mut done, outcome) = oneshot::channel();
        let work = async move {
            let doing = async { runtime::timeout(REPLY_TIMEOUT, does(id, job)).await };
            let ended = match select(pin!(doing), done.cancellation()).await {
                Either::Left((ended, _)) => ended,
                Either::Right(_) => return,
            };
            let _ = done.send(match ended {
                Some(Ok(bytes)) => Done::Answer(bytes),
                Some(Err(why)) => Done::Failed(why),
                None => Done::Failed(format!("it took longer than {} s", REPLY_TIMEOUT.as_secs())),
            });
        };
        if may_block {
            if self.thread.is_none() {
                self.thread = start_thread();
            }
            if let Some(thread) = &self.thread {
                let _ = thread.unbounded_send(work.boxed());
            }
        } else {
            runtime::spawn_on_event_loop(work);
        }
        outcome
    }
}

/// Starts the thread on which handlers run side by side. It ends with the member.
fn start_thread() -> Option<mpsc::UnboundedSender<BoxFuture<'static, ()>>> {
    let (sender, work) = mpsc::unbounded();
    let serving =
        work.for_each_concurrent(None, |work: BoxFuture<'static, ()>| AssertUnwindSafe(work).catch_unwind().map(drop));
    let started = runtime::spawn_thread("handlers", || runtime::block_on(serving));
    started
        .inspect_err(|error| tracing::warn!(target: LOG_TARGET, %error, "a request cannot be served"))
        .ok()
        .map(|_| sender)
}
