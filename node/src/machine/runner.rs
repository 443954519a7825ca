//! The thread of a state machine: it applies the log, answers reads, and saves and fetches snapshots.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use chat::TAG_STATE_REQUEST;
use group::Ended;
use group::service::{Excerpt, Progress};
use history::MessageId;
use store::state::{StateFile, States};
use tracing::{error, info, warn};
use transport::runtime::{self, block_on};

use super::transfer::{self, Offers, Request};
use super::waiting::{Query, Reply, Waiting};
use super::{Replicated, StateMachine, Unavailable};
use crate::driver::{Feed, Handle, Supply};
use crate::exchange::{Asked, Exchange};

/// The longest time between two looks at the callers' deadlines.
const TICK: Duration = Duration::from_millis(250);

/// The pause after a snapshot could not be saved or fetched, or the log could not be read.
const RETRY: Duration = Duration::from_secs(1);

/// The time after which a snapshot is dropped if the log on disk has not reached it, as after a takeover.
const SAVE_TIMEOUT: Duration = Duration::from_secs(2);

/// The least bytes of entries between two snapshots that nobody asked for. They only shorten a restart.
const SNAPSHOT_BYTES: u64 = 128 << 20;

/// Saving for the sake of `--keep` leaves the machine this many times as long for applying.
const SAVING_PAUSE: u32 = 2;

/// An entry of this member that is on its way, and the caller that waits for its output. These have a channel of their
/// own, so that they do not wake the thread.
pub(super) type Expected<M> = (MessageId, Reply<M>);

pub(super) enum Work<M: StateMachine> {
    Supply(Supply),
    /// A read that may run once the state has reached this index.
    Read(u64, Query<M>),
    Asked(Asked),
    /// The outcome of a search for the entries after the position: a snapshot, or a reason to look again.
    Fetched(io::Result<StateFile>),
}

/// A state machine with the state that its disk has kept.
pub(crate) struct Restored<M> {
    machine: M,
    /// The state before the first entry, to which a takeover may lead back.
    initial: Vec<u8>,
    progress: Progress,
    states: States,
    latest: Option<StateFile>,
}

impl<M: StateMachine> Restored<M> {
    /// Loads the latest snapshot of a data directory that this process has locked. It waits for the disk.
    pub(crate) fn open(mut machine: M, data_dir: &Path) -> io::Result<Self> {
        let (states, mut initial) = (States::of(data_dir), Vec::new());
        machine.save(&mut initial)?;
        let mut latest = states.recover()?;
        let progress = latest.as_mut().map(|state| load(&mut machine, state)).transpose()?.unwrap_or_default();
        Ok(Self { machine, initial, progress, states, latest })
    }

    pub(crate) fn index(&self) -> u64 {
        self.latest.as_ref().map_or(0, |state| state.position().index())
    }

    /// Starts the thread. Returns the application's end of it, and the driver's.
    pub(crate) fn start(self, driver: Handle, exchange: Arc<Exchange>) -> io::Result<(Replicated<M>, Feed)> {
        let Self { machine, initial, progress, states, latest } = self;
        let ((inbox, work), (expected, callers)) = (mpsc::channel(), mpsc::channel());
        let (requests, forward, sink) = (exchange.requests(TAG_STATE_REQUEST), inbox.clone(), inbox.clone());
        runtime::spawn(async move {
            while let Ok(asked) = requests.recv().await
                && forward.send(Work::Asked(asked)).is_ok()
            {}
        });
        let mut offers = Offers::default();
        offers.replace(latest);
        let mut feed = Feed::new(move |supply| drop(sink.send(Work::Supply(supply))));
        feed.want(progress.position());
        let replicated = Replicated { driver: driver.clone(), inbox: inbox.clone(), expected };
        let (waiting, unsaved, may_save_at, trouble) = (Waiting::new(), 0, Instant::now(), None);
        let runner = Runner {
            machine,
            progress,
            initial,
            states,
            offers,
            waiting,
            unsaved,
            may_save_at,
            is_restoring: false,
            trouble,
            driver,
            exchange,
            inbox,
        };
        thread::Builder::new().name("state".into()).spawn(move || runner.run(&work, &callers))?;
        Ok((replicated, feed))
    }
}

/// Replaces a machine's state with that of a snapshot, and returns how far that reaches.
fn load(machine: &mut impl StateMachine, state: &mut StateFile) -> io::Result<Progress> {
    let (position, mut from) = (state.position(), state.content()?);
    let progress = Progress::read(position, &mut from)?;
    machine.load(&mut from).map(|()| progress)
}

struct Runner<M: StateMachine> {
    machine: M,
    progress: Progress,
    initial: Vec<u8>,
    states: States,
    offers: Offers,
    waiting: Waiting<M>,
    /// The bytes of the entries since the last snapshot.
    unsaved: u64,
    may_save_at: Instant,
    /// True while the log has a gap behind the state, and no snapshot has filled it.
    is_restoring: bool,
    /// The last warning, which is not repeated.
    trouble: Option<String>,
    driver: Handle,
    exchange: Arc<Exchange>,
    inbox: mpsc::Sender<Work<M>>,
}

/// The reasons why the thread ends.
enum Stop {
    Ended,
    /// The state may be partly replaced.
    Failed(io::Error),
}

impl From<Ended> for Stop {
    fn from(_: Ended) -> Self {
        Self::Ended
    }
}

impl<M: StateMachine> Runner<M> {
    fn run(mut self, work: &mpsc::Receiver<Work<M>>, callers: &mpsc::Receiver<Expected<M>>) {
        let stop = loop {
            let (next, now) = (work.recv_timeout(TICK), Instant::now());
            callers.try_iter().for_each(|(id, reply)| self.waiting.expect(id, reply, now));
            let done = match next {
                Ok(work) => self.handle(work),
                Err(RecvTimeoutError::Timeout) => Ok(()),
                Err(RecvTimeoutError::Disconnected) => Err(Stop::Ended),
            };
            if let Err(stop) = done {
                break stop;
            }
            let now = Instant::now();
            self.waiting.review((&self.machine, self.progress.position().index()), now);
            self.offers.review(now);
        };
        if let Stop::Failed(error) = stop {
            error!(%error, "the state machine has stopped, because it cannot load a snapshot");
        }
    }

    fn handle(&mut self, work: Work<M>) -> Result<(), Stop> {
        match work {
            // A local read may be stale, but a state that has been lost is no answer.
            Work::Read(0, query) if self.is_restoring => query.fail(Unavailable::Behind),
            Work::Read(index, query) => {
                self.waiting.read(index, query, (&self.machine, self.progress.position().index()), Instant::now());
            }
            Work::Supply(Supply::Entries(excerpt)) => self.apply(&excerpt)?,
            Work::Supply(Supply::Stored(excerpt, read, needed)) => {
                match block_on(read).map(|read| excerpt.clone().fill(read)) {
                    Ok(Some(excerpt)) => self.apply(&excerpt)?,
                    Ok(None) => self.fetch(needed, excerpt)?,
                    Err(error) => self.retry(&format!("cannot read the log: {error}"))?,
                }
            }
            Work::Supply(Supply::Diverged) => self.rebuild()?,
            Work::Supply(Supply::Save(index)) if self.may_save_at <= Instant::now() => self.save_to_reach(index)?,
            Work::Supply(Supply::Save(_)) => {}
            Work::Supply(Supply::End) => return Err(Stop::Ended),
            Work::Asked(asked) => self.answer(&asked)?,
            Work::Fetched(Ok(state)) => self.load(state)?,
            Work::Fetched(Err(error)) => {
                let index = self.progress.position().index();
                self.warn(format!(
                    "the log lacks the entries after #{index}, and a snapshot must replace them before this member can vote: {error}"
                ));
                self.ask_for_more()?;
            }
        }
        Ok(())
    }

    fn apply(&mut self, excerpt: &Excerpt) -> Result<(), Ended> {
        if self.is_restoring {
            self.report(true)?;
        }
        let Self { machine, progress, waiting, .. } = self;
        progress.advance(excerpt, |entry| waiting.handle_applied(entry.id, machine.apply(entry)));
        self.unsaved += excerpt.bytes() as u64;
        self.ask_for_more()?;
        let size = self.offers.latest.as_ref().map_or(0, StateFile::size);
        if self.unsaved >= SNAPSHOT_BYTES.max(2 * size) && self.may_save_at <= Instant::now() {
            self.save_to_reach(self.progress.position().index())?;
        }
        Ok(())
    }

    fn ask_for_more(&self) -> Result<(), Ended> {
        let position = self.progress.position();
        block_on(self.driver.send(move |cx| cx.services.feed.iter_mut().for_each(|feed| feed.want(position))))
    }

    /// Tells the group what the saved state covers, and whether the log goes on from there.
    fn report(&mut self, is_complete: bool) -> Result<(), Ended> {
        self.is_restoring = !is_complete;
        let saved = self.offers.index();
        block_on(self.driver.send(move |cx| cx.group.handle_state(saved, is_complete, cx.now)))
    }

    /// Saves the state if the last snapshot does not reach an index, and the state does.
    fn save_to_reach(&mut self, index: u64) -> Result<(), Ended> {
        if index <= self.offers.index() || self.progress.position().index() < index {
            return Ok(());
        }
        let began = Instant::now();
        let draft = self
            .states
            .write(self.progress.position(), |to| self.progress.write(to).and_then(|()| self.machine.save(to)));
        // State that is ahead of the disk's log could turn out to be of a history that a takeover leaves.
        let sync = || block_on(self.driver.with_storage(|storage| storage.upkeep(|store| store.sync())))?.ok_or(Ended);
        let written = Instant::now();
        while draft.is_ok() && sync()? < self.progress.position().index() {
            if written.elapsed() > SAVE_TIMEOUT {
                return Ok(());
            }
            thread::sleep(Duration::from_millis(10));
        }
        match draft.and_then(|draft| self.states.publish(draft)) {
            Ok(state) => {
                self.offers.replace(Some(state));
                (self.unsaved, self.may_save_at) = (0, Instant::now() + began.elapsed() * SAVING_PAUSE);
                self.report(true)
            }
            Err(error) => {
                self.warn(format!("cannot save the state, so the log keeps growing: {error}"));
                self.may_save_at = Instant::now() + RETRY + began.elapsed() * SAVING_PAUSE;
                Ok(())
            }
        }
    }

    fn answer(&mut self, asked: &Asked) -> Result<(), Ended> {
        let request = overlay::decode(&asked.content).ok();
        if let Some(Request::Offer(index)) = request {
            self.save_to_reach(index)?;
        }
        let answer = request.and_then(|request| self.offers.answer(&request, Instant::now()));
        self.exchange.answer(asked, &answer.unwrap_or_default());
        Ok(())
    }

    /// Looks for a snapshot on another thread, so that callers get their answers meanwhile.
    fn fetch(&mut self, index: u64, gap: Excerpt) -> Result<(), Ended> {
        self.report(false)?;
        let (exchange, states, inbox) = (self.exchange.clone(), self.states.clone(), self.inbox.clone());
        let fetching = move || {
            let fetched =
                block_on(transfer::fetch(index, &gap, &exchange, &states)).and_then(|draft| states.publish(draft));
            let _ = inbox.send(Work::Fetched(fetched.inspect_err(|_| thread::sleep(RETRY))));
        };
        match thread::Builder::new().name("state-fetch".into()).spawn(fetching) {
            Ok(_) => Ok(()),
            Err(error) => self.retry(&format!("cannot fetch the state: {error}")),
        }
    }

    fn load(&mut self, mut state: StateFile) -> Result<(), Stop> {
        let progress = load(&mut self.machine, &mut state).map_err(Stop::Failed)?;
        info!(index = state.position().index(), bytes = state.size(), "took the state of another member");
        (self.progress, self.unsaved, self.trouble) = (progress, 0, None);
        self.offers.replace(Some(state));
        self.report(true)?;
        Ok(self.ask_for_more()?)
    }

    /// Starts again from the first entry, because the history of the state has given way to another.
    fn rebuild(&mut self) -> Result<(), Stop> {
        warn!("the state followed a history that has given way to another, and is built again");
        self.states.set_aside().and_then(|()| self.machine.load(&mut &self.initial[..])).map_err(Stop::Failed)?;
        (self.progress, self.unsaved, self.offers) = Default::default();
        self.report(true)?;
        Ok(self.ask_for_more()?)
    }

    fn retry(&mut self, trouble: &str) -> Result<(), Ended> {
        self.warn(trouble.into());
        thread::sleep(RETRY);
        self.ask_for_more()
    }

    fn warn(&mut self, trouble: String) {
        if self.trouble.as_ref() != Some(&trouble) {
            warn!("{trouble}");
            self.trouble = Some(trouble);
        }
    }
}
