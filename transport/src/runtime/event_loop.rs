//! One thread that runs tasks, fires timers and waits for sockets, so that a message costs a single wake-up.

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

/// How long tasks may follow each other before the loop looks at its sockets and timers again.
const TIME_SLICE: Duration = Duration::from_micros(250);

/// The most socket events that one look returns. The next look returns the others.
const MAX_EVENTS: usize = 256;

/// The token with which other threads interrupt the wait.
const INTERRUPT: Token = Token(0);

/// A deadline, and a number that tells timers with the same deadline apart.
pub(super) type TimerId = (Instant, usize);

/// The state of the loop. Any thread may add tasks, timers and sockets.
#[derive(Debug)]
pub(super) struct EventLoop {
    tasks: Mutex<VecDeque<Runnable>>,
    timers: Mutex<BTreeMap<TimerId, Waker>>,
    sockets: Mutex<BTreeMap<Token, Arc<Readiness>>>,
    next_id: AtomicUsize,
    /// Set before the loop decides how long to wait. Whoever adds work afterwards interrupts that wait.
    is_waiting: AtomicBool,
    interrupt: mio::Waker,
    registry: Registry,
}

impl EventLoop {
    /// Returns a loop, and the poller to [`run`](Self::run) it with.
    pub(super) fn new() -> io::Result<(Self, Poll)> {
        let poller = Poll::new()?;
        let (interrupt, registry) = (mio::Waker::new(poller.registry(), INTERRUPT)?, poller.registry().try_clone()?);
        let ((tasks, timers, sockets, is_waiting), next_id) = (Default::default(), AtomicUsize::new(INTERRUPT.0 + 1));
        Ok((Self { tasks, timers, sockets, next_id, is_waiting, interrupt, registry }, poller))
    }

    /// Takes over the calling thread. Sockets come before timers, so what has arrived is read before it counts as late.
    pub(super) fn run(&self, mut poller: Poll) -> ! {
        let mut events = Events::with_capacity(MAX_EVENTS);
        loop {
            self.wait(&mut poller, &mut events);
            for event in &events {
                let socket = lock(&self.sockets).get(&event.token()).cloned();
                socket.inspect(|socket| socket.handle(event));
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
        let (token, mut sockets) = (Token(self.new_id()), lock(&self.sockets));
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
            self.is_waiting.store(true, Ordering::SeqCst);
            let next = lock(&self.timers).keys().next().map(|(due, _)| due.saturating_duration_since(Instant::now()));
            let limit = if lock(&self.tasks).is_empty() { next } else { Some(Duration::ZERO) };
            match poller.poll(events, limit) {
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                polled => break polled.expect("only a signal can fail the wait on an open poller"),
            }
        }
        self.is_waiting.store(false, Ordering::SeqCst);
    }

    fn end_wait(&self) {
        if self.is_waiting.swap(false, Ordering::SeqCst) {
            self.interrupt.wake().expect("the poller stays open");
        }
    }

    fn pop_task(&self) -> Option<Runnable> {
        lock(&self.tasks).pop_front()
    }

    fn pop_timer(&self, now: Instant) -> Option<Waker> {
        lock(&self.timers).first_entry().filter(|timer| timer.key().0 <= now).map(|timer| timer.remove())
    }
}
