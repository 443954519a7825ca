//! Runs tasks, fires timers and waits for sockets, all on one thread, so that a message costs a single wake-up.
//!
//! When a ping arrives, the system wakes this thread, which runs the link's reader and then its writer, and waits
//! again. If one thread waited for sockets and another ran the tasks, each message would wake both (decision 14 in
//! `docs/decisions`). All members of a process share the loop, so a task that blocks stops them all.
//!
//! Each turn of [`EventLoop::run`] waits for the sockets until the next timer is due, wakes the tasks of ready sockets
//! and of due timers, and runs tasks for a short time. Other threads may add work, and then interrupt the wait.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::task::Waker;
use std::time::{Duration, Instant};

use async_task::Runnable;
use futures::future::BoxFuture;
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Registry, Token};

use super::readiness::Readiness;
use crate::lock::lock;

/// How long tasks may follow each other before the loop looks at its sockets and timers again. Without a limit, tasks
/// that keep waking each other would keep pings from being read.
const TIME_SLICE: Duration = Duration::from_micros(250);

/// The most socket events that one look returns. The next look returns the others.
const MAX_EVENTS: usize = 256;

/// The token with which other threads interrupt the wait.
const INTERRUPT: Token = Token(0);

/// Identifies a timer. The order of the fields sorts timers by their deadlines.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct TimerId {
    pub(super) due: Instant,
    /// Tells timers with the same deadline apart.
    pub(super) number: usize,
}

/// The state of the loop. Any thread may add tasks, timers and sockets.
#[derive(Debug)]
pub(super) struct EventLoop {
    /// The tasks that are ready to run.
    tasks: Mutex<VecDeque<Runnable>>,
    timers: Mutex<BTreeMap<TimerId, Waker>>,
    sockets: Mutex<BTreeMap<Token, Arc<Readiness>>>,
    /// The next number for a timer or a socket's token.
    next_id: AtomicUsize,
    /// True while the loop waits or is about to. Whoever adds work then must interrupt it, and otherwise saves that
    /// system call.
    is_waiting: AtomicBool,
    interrupt: mio::Waker,
    registry: Registry,
}

impl EventLoop {
    /// Returns a loop, and the poller to [`run`](Self::run) it with.
    pub(super) fn new() -> io::Result<(Self, Poll)> {
        let poller = Poll::new()?;
        let event_loop = Self {
            tasks: Mutex::default(),
            timers: Mutex::default(),
            sockets: Mutex::default(),
            next_id: AtomicUsize::new(INTERRUPT.0 + 1),
            is_waiting: AtomicBool::new(false),
            interrupt: mio::Waker::new(poller.registry(), INTERRUPT)?,
            registry: poller.registry().try_clone()?,
        };
        Ok((event_loop, poller))
    }

    /// Takes over the calling thread. Sockets come before timers, so what has arrived is read before it counts as late.
    pub(super) fn run(&self, mut poller: Poll) -> ! {
        let mut events = Events::with_capacity(MAX_EVENTS);
        loop {
            self.wait(&mut poller, &mut events);
            for event in &events {
                let socket = lock(&self.sockets).get(&event.token()).cloned();
                if let Some(socket) = socket {
                    socket.handle(event);
                }
            }
            let now = Instant::now();
            while let Some(waker) = self.pop_timer(now) {
                waker.wake();
            }
            while let Some(task) = self.pop_task() {
                task.run();
                if now.elapsed() >= TIME_SLICE {
                    break;
                }
            }
        }
    }

    /// Runs a future until it ends. Tasks run in the order in which they were woken, and a panic ends only its own.
    pub(super) fn spawn(&'static self, future: BoxFuture<'static, ()>) {
        let schedule = |task| {
            lock(&self.tasks).push_back(task);
            self.end_wait();
        };
        // A panic is kept for the task's handle, and nobody reads that. So it does not unwind through the loop.
        let (task, handle) = async_task::Builder::new().propagate_panic(true).spawn(|()| future, schedule);
        handle.detach();
        task.schedule();
    }

    pub(super) fn new_id(&self) -> usize {
        self.next_id.fetch_add(1, Ordering::Relaxed)
    }

    /// Starts a timer, or replaces its waker.
    pub(super) fn set_timer(&self, id: TimerId, waker: &Waker) {
        let mut timers = lock(&self.timers);
        let replaced = timers.insert(id, waker.clone());
        let is_earliest = timers.keys().next() == Some(&id);
        drop(timers);
        // Only a new earliest timer makes the present wait too long.
        if replaced.is_none() && is_earliest {
            self.end_wait();
        }
    }

    pub(super) fn cancel_timer(&self, id: TimerId) {
        // Dropping a waker can run any code, so that happens outside the lock.
        let _waker = lock(&self.timers).remove(&id);
    }

    /// Keeps `readiness` up to date until the socket is deregistered.
    pub(super) fn register(&self, socket: &mut TcpStream, readiness: Arc<Readiness>) -> io::Result<Token> {
        let token = Token(self.new_id());
        // The lock is taken first. Otherwise the loop could get the socket's first event, find no entry, and lose it.
        let mut sockets = lock(&self.sockets);
        self.registry.register(socket, token, Interest::READABLE | Interest::WRITABLE)?;
        sockets.insert(token, readiness);
        Ok(token)
    }

    pub(super) fn deregister(&self, socket: &mut TcpStream, token: Token) {
        // If this fails, closing the socket has the same effect.
        let _ = self.registry.deregister(socket);
        lock(&self.sockets).remove(&token);
    }

    /// Collects the events of the sockets. If no task is ready, it waits for one of those, a timer or another thread.
    fn wait(&self, poller: &mut Poll, events: &mut Events) {
        loop {
            // The flag is set before the look at timers and tasks. So new work is either seen here, or its sender sees
            // the flag and interrupts the wait.
            self.is_waiting.store(true, Ordering::SeqCst);
            let until_timer =
                lock(&self.timers).keys().next().map(|timer| timer.due.saturating_duration_since(Instant::now()));
            let limit = if lock(&self.tasks).is_empty() { until_timer } else { Some(Duration::ZERO) };
            match poller.poll(events, limit) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                polled => break polled.expect("only a signal can fail the wait on an open poller"),
            }
        }
        self.is_waiting.store(false, Ordering::SeqCst);
    }

    /// Interrupts the loop's wait, if it waits and nobody else has done so.
    fn end_wait(&self) {
        let was_waiting = self.is_waiting.swap(false, Ordering::SeqCst);
        if was_waiting {
            self.interrupt.wake().expect("the poller stays open");
        }
    }

    /// Takes the next task. The lock is released before that runs, because it may wake other tasks.
    fn pop_task(&self) -> Option<Runnable> {
        lock(&self.tasks).pop_front()
    }

    /// Removes the earliest timer if it is due, and returns its waker.
    fn pop_timer(&self, now: Instant) -> Option<Waker> {
        let mut timers = lock(&self.timers);
        let earliest = timers.first_entry()?;
        if earliest.key().due <= now { Some(earliest.remove()) } else { None }
    }
}
