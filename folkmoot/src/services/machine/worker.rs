//! The thread that owns a program's state machine.
//!
//! The machine is the program's code, which may block or panic. On the member's event loop, a slow `save` would stop
//! the heartbeats and cost the member its lead. So the member only decides, and sends this thread a `Task`, such as
//! "apply these entries". The thread does it, and sends back an `Outcome`, such as "the state has reached index 40".
//!
//! Everything else that needs the state or its snapshots comes through the same queue of [`Work`], so the state needs
//! no lock: the program's reads, and peers' requests for pieces of a snapshot.

use std::any::Any;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::{Duration, Instant};

use async_channel::Sender;
use group::service::Progress;
use group::tags::TAG_STATE_REQUEST;
use history::MessageId;
use services::state::{Image, Outcome, Snapshot, Task};
use store::state::{StateFile, States};
use tracing::error;
use transport::runtime::{self, block_on};

use super::link::{Input, Link};
use super::snapshots::{self, Served};
use super::waiting::{Query, Reply, Waiting};
use super::{Replicated, StateMachine, Unavailable, builtin};
use crate::transfer::exchange::{Asked, Exchange};

const LOG_TARGET: &str = "node::services::machine::worker";

/// The longest time between two checks of the callers' deadlines.
const TICK: Duration = Duration::from_millis(250);

/// An entry of this member that is on its way, and the caller that waits for its output. These have a channel of their
/// own, so that they do not wake the thread.
pub(super) type Expected<M> = (MessageId, Reply<M>);

/// An input of the thread.
pub(super) enum Work<M: StateMachine> {
    /// A task, or `None` once the member has left.
    Task(Option<Task>),
    /// A read that may run once the state has reached this index.
    Read(u64, Query<M>),
    /// A peer's request for a piece of a snapshot.
    Asked(Asked),
    /// The end of the download of a peer's snapshot.
    Downloaded(io::Result<StateFile>),
}

/// What the driver and the member get from a state machine that has started.
pub(crate) struct Started {
    pub(crate) link: Link,
    /// The snapshot that was loaded, or the default if there was none.
    pub(crate) snapshot: Snapshot,
    /// Its content, if the machine is the built-in one of `--locks`.
    pub(crate) keyspace: Option<Image>,
}

struct Worker<M: StateMachine> {
    machine: M,
    /// How far in the log the machine's state reaches.
    progress: Progress,
    /// The state before the first entry, to which a takeover may lead back.
    initial: Vec<u8>,
    states: States,
    served: Served,
    waiting: Waiting<M>,
    /// True while the state waits for a snapshot that replaces deleted entries. Local reads then fail.
    refuses_reads: bool,
    exchange: Arc<Exchange>,
    inbox: mpsc::Sender<Work<M>>,
}

/// Loads the latest snapshot of a locked data directory, which waits for the disk, and starts the thread. Returns the
/// application's end of it, and the driver's.
pub(crate) fn start<M: StateMachine>(
    mut machine: M,
    data_dir: &Path,
    driver: Sender<Input>,
    exchange: Arc<Exchange>,
) -> io::Result<(Replicated<M>, Started)> {
    let states = States::of(data_dir);
    let mut initial = Vec::new();
    let mut served = Served::default();
    machine.save(&mut initial)?;
    let mut latest = states.recover()?;
    let mut progress = latest.as_mut().map(|state| load(&mut machine, state)).transpose()?.unwrap_or_default();
    let snapshot = latest.map(|state| served.replace(state)).unwrap_or_default();
    let keyspace = builtin::swap(&mut machine, &mut progress, Image::default());

    let (inbox, work) = mpsc::channel();
    let (expected, callers) = mpsc::channel();
    runtime::spawn_on_event_loop(forward_requests(exchange.clone(), inbox.clone()));
    let tasks = inbox.clone();
    let link = Link::new(states.clone(), move |task| drop(tasks.send(Work::Task(task))));
    let replicated = Replicated { driver: driver.clone(), inbox: inbox.clone(), expected };
    let waiting = Waiting::new();
    let worker = Worker { machine, progress, initial, states, served, waiting, refuses_reads: false, exchange, inbox };
    runtime::spawn_thread("state", move || worker.run(&work, &callers, &driver))?;
    Ok((replicated, Started { link, snapshot, keyspace }))
}

/// Passes peers' requests for pieces to the thread. Each first waits for room on its link, so that a snapshot leaves
/// room for the chat.
async fn forward_requests<M: StateMachine>(exchange: Arc<Exchange>, inbox: mpsc::Sender<Work<M>>) {
    let requests = exchange.requests(TAG_STATE_REQUEST);
    while let Ok(asked) = requests.recv().await {
        if exchange.has_room_for(asked.from).await && inbox.send(Work::Asked(asked)).is_err() {
            break;
        }
    }
}

/// Replaces a machine's state with that of a snapshot, and returns how far that reaches.
fn load(machine: &mut impl StateMachine, state: &mut StateFile) -> io::Result<Progress> {
    let position = state.position();
    let mut from = state.content()?;
    let progress = Progress::read(position, &mut from)?;
    machine.load(&mut from).map(|()| progress)
}

fn message_of(panic: &(dyn Any + Send)) -> &str {
    let formatted = panic.downcast_ref::<String>().map(String::as_str);
    formatted.or(panic.downcast_ref::<&str>().copied()).unwrap_or("no message")
}

impl<M: StateMachine> Worker<M> {
    /// Works until the member has left, or tells it why the machine has stopped before.
    fn run(mut self, work: &mpsc::Receiver<Work<M>>, callers: &mpsc::Receiver<Expected<M>>, driver: &Sender<Input>) {
        // The state is never used again after a panic.
        let reason = match catch_unwind(AssertUnwindSafe(|| self.serve(work, callers, driver))) {
            Ok(Ok(())) => return,
            Ok(Err(error)) => format!("it cannot load a snapshot: {error}"),
            Err(panic) => format!("it panicked: {}", message_of(&*panic)),
        };
        error!(target: LOG_TARGET, "the state machine has stopped, because {}", group::text::escape(&reason));
        let _ = block_on(driver.send(Input::Outcome(Outcome::Stopped(reason))));
    }

    /// Handles work until the member has left. An error means that a snapshot could not be loaded.
    fn serve(
        &mut self,
        work: &mpsc::Receiver<Work<M>>,
        callers: &mpsc::Receiver<Expected<M>>,
        driver: &Sender<Input>,
    ) -> io::Result<()> {
        loop {
            let next = work.recv_timeout(TICK);
            let now = Instant::now();
            // The callers are taken before the work, which may apply their entries.
            callers.try_iter().for_each(|(id, reply)| self.waiting.expect(id, reply, now));
            let outcome = match next {
                Ok(Work::Task(None)) | Err(RecvTimeoutError::Disconnected) => return Ok(()),
                Ok(work) => self.handle(work, now),
                Err(RecvTimeoutError::Timeout) => Ok(None),
            };
            // The keyspace of `--locks` lives in the member, which gets it before it hears that it is loaded.
            if let Ok(Some(Outcome::Loaded(_))) = outcome
                && let Some(image) = builtin::swap(&mut self.machine, &mut self.progress, Image::default())
            {
                let _ = block_on(driver.send(Input::Keyspace(image.into())));
            }
            if let Some(outcome) = outcome? {
                let _ = block_on(driver.send(Input::Outcome(outcome)));
            }
            let now = Instant::now();
            self.waiting.review((&self.machine, self.progress.position().index()), now);
            self.served.review(now);
        }
    }

    /// Returns the outcome of a task that is done. After an error, the state may be partly replaced.
    fn handle(&mut self, work: Work<M>, now: Instant) -> io::Result<Option<Outcome>> {
        let Self { machine, progress, states, served, waiting, .. } = self;
        let failed = |error: io::Error| Outcome::Failed(error.to_string());
        match work {
            Work::Task(Some(Task::Apply(excerpt))) => {
                progress.advance(&excerpt, |entry| waiting.handle_applied(entry.id, machine.apply(entry)));
                return Ok(Some(Outcome::Applied(progress.position())));
            }
            Work::Task(Some(Task::Save)) => {
                let draft = states.write(progress.position(), |to| progress.write(to).and_then(|()| machine.save(to)));
                let saved = draft.and_then(|draft| states.publish(draft));
                return Ok(Some(saved.map_or_else(failed, |state| Outcome::Saved(served.replace(state)))));
            }
            Work::Task(Some(Task::Reset)) => {
                states.set_aside().and_then(|()| machine.load(&mut &self.initial[..]))?;
                *progress = Progress::default();
                *served = Served::default();
                return Ok(Some(Outcome::Loaded(Snapshot::default())));
            }
            Work::Task(Some(Task::Install(peer, offer))) => {
                // Another thread downloads it, so that callers get their answers meanwhile.
                let exchange = self.exchange.clone();
                let states = states.clone();
                let inbox = self.inbox.clone();
                let download = move || {
                    let state = block_on(snapshots::download(peer, offer, &exchange, &states));
                    drop(inbox.send(Work::Downloaded(state)));
                };
                return Ok(runtime::spawn_thread("state-fetch", download).err().map(failed));
            }
            Work::Downloaded(Ok(mut state)) => {
                *progress = load(machine, &mut state)?;
                return Ok(Some(Outcome::Loaded(served.replace(state))));
            }
            Work::Downloaded(Err(error)) => return Ok(Some(failed(error))),
            Work::Task(Some(Task::RefuseReads(refuses))) => self.refuses_reads = refuses,
            Work::Task(Some(Task::Stage(image))) => _ = builtin::swap(machine, progress, *image),
            Work::Task(_) => {}
            // Index 0 is that of a local read. Any other waits for its index, and so cannot see an outdated state.
            Work::Read(0, query) if self.refuses_reads => query.fail(Unavailable::Behind),
            Work::Read(index, query) => waiting.read(index, query, (machine, progress.position().index()), now),
            Work::Asked(asked) => self.exchange.answer(&asked, &served.piece(&asked.content, now).unwrap_or_default()),
        }
        Ok(None)
    }
}
