//! What a client of the control socket holds until its connection ends: a guard of the lease or of a named lock, and
//! the turn of a key.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::{Duration, Instant};

use folkmoot::internal::Term;
use folkmoot::{Fence, Leading, Lock, LockError, LockRefusal, Node};
use futures::future::pending;
use keyspace::SessionId;
use member::work::Failure;
use transport::runtime::{UnixStream, sleep};

use super::run::RunSlot;
use crate::command::json::{Object, Wishes, answer, failure, line};
use crate::command::wire::{Concluded, Guard, Kind};
use crate::command::{CommandError, Held, LockRequest, Promises};
use crate::platform::socket::has_peer_exited;
use crate::session::seats::{Seat, Seats};

/// The most clients that hold something or wait for it. They stay for long, so they have room of their own.
const MAX_HOLDERS: usize = 256;

/// The same for those that return after a restart. The waiters may be back first, and must not take their places.
const MAX_WITH_RETURNING: usize = 1_024;

/// The time for a failing program to exit after it has closed its connection itself.
const EXIT_TIME: Duration = Duration::from_millis(50);

/// The holdings of one client. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Holdings(Rc<RefCell<Inner>>);

#[derive(Default)]
struct Inner {
    /// A lost guard is kept, because the client may still be stopping its work.
    guard: Option<Leading>,
    lock: Option<Lock>,
    /// The handle of that lock.
    handle: Option<SessionId>,
    /// Either of them, until the client has been told of its loss.
    reported: Option<(Fence, Term)>,
    /// The last heartbeat of the lock's holder, and the silence after which the lock is left to expire.
    heartbeat: Option<(Instant, Duration)>,
    run: RunSlot,
    seat: Option<Seat>,
}

/// Returns the room for the clients that hold something.
pub(super) fn seats() -> Seats {
    Seats::new("the control socket", "holders and waiters", MAX_HOLDERS)
}

impl Holdings {
    /// Carries out a command, and returns the line with its answer.
    pub(super) async fn answer(self, command: Held, wishes: Wishes, node: &Node, holders: &Seats) -> String {
        let confirmed = |confirmed| answer(Kind::Reply, &wishes, Concluded { confirmed: Some(confirmed) });
        let occupied = || Err(CommandError::Invalid("this connection has a guard already: open another".into()));
        let run = self.0.borrow().run.clone();
        let answered = match command {
            Held::Lead | Held::Lock(_) | Held::Resume(..) if self.0.borrow().lock.is_some() => occupied(),
            Held::Lock(_) | Held::Resume(..) if self.0.borrow().guard.is_some() => occupied(),
            Held::Once(_) | Held::ResumeRun(..) if run.is_taken() => {
                Err(CommandError::Invalid("this connection has a run already: finish that first".into()))
            }
            _ if !self.take_seat(&command, holders, node) => {
                if let Held::Once(request) = command {
                    let _ =
                        node.jobs().miss_run(request.name, None, Some("its member had too many callers".into())).await;
                }
                Err(CommandError::TooManyHolders(MAX_HOLDERS))
            }
            Held::Lead => self.lead(&wishes, node).await,
            Held::Lock(request) => self.lock(request, &wishes, node).await,
            Held::Resume(handle, promises) => self.resume(handle, promises, &wishes, node).await,
            Held::ReleaseEarlier(handle) if self.0.borrow().handle != Some(handle) => {
                Ok(confirmed(node.sessions().release_earlier_lock(handle).await))
            }
            Held::ReleaseEarlier(_) => self.release(None).await.map(|fields| answer(Kind::Reply, &wishes, fields)),
            Held::ResumeRun(name, claim) => {
                run.resume(name, claim, node).await.map(|()| answer(Kind::Reply, &wishes, Object([])))
            }
            Held::Alive => {
                run.handle_alive();
                let Inner { heartbeat, lock, .. } = &mut *self.0.borrow_mut();
                heartbeat.iter_mut().for_each(|(at, _)| *at = Instant::now());
                lock.iter_mut().for_each(|lock| lock.set_stopped(false));
                Ok(answer(Kind::Reply, &wishes, Object([])))
            }
            Held::Release(failure) => self.release(failure).await.map(|fields| answer(Kind::Reply, &wishes, fields)),
            Held::Once(request) => run.claim(request, node).await.map(|fields| answer(Kind::Reply, &wishes, fields)),
            Held::Finish(code) => run.finish(code).await.map(confirmed),
            Held::Withdraw(withdrawal) => run.withdraw(withdrawal, node).await.map(confirmed),
            Held::FinishEarlier(key, claim, code) => Ok(confirmed(node.finish_run(key, claim, code).await)),
        };
        let mut inner = self.0.borrow_mut();
        if inner.guard.is_none() && inner.lock.is_none() && !run.is_taken() {
            inner.seat = None;
        }
        answered.unwrap_or_else(|failed| failure(&wishes, &failed))
    }

    /// Waits until there is news of the guard: a later deadline, or its end.
    pub(super) async fn news(&self) -> String {
        let Some((fence, term)) = self.0.borrow().reported.clone() else { return pending().await };
        let is_silent = self.0.borrow().heartbeat.is_some_and(|(at, limit)| at.elapsed() > limit);
        // A late handshake may be on its way, so the last deadline must hold.
        let expire = |mut lock: Lock| lock.set_stopped(false);
        let is_abandoned = self.0.borrow_mut().lock.take_if(|_| is_silent).map(expire).is_some();
        self.0.borrow_mut().handle.take_if(|_| is_abandoned);
        let is_held = !is_abandoned && term.nap().await;
        self.0.borrow_mut().reported.take_if(|_| !is_held);
        line(Kind::Guard, fields(fence, &term, is_held))
    }

    /// Notes that the client may have got its last answer.
    pub(super) fn handle_written(&self) {
        self.0.borrow().run.handle_written();
    }

    /// Drops everything at the end of the connection. The work has failed if its process has ended under a valid guard.
    pub(super) async fn close(self, stream: &UnixStream) {
        let Some(guard) = self.0.take().guard.filter(Leading::is_valid) else { return };
        if !has_peer_exited(stream) {
            sleep(EXIT_TIME).await;
        }
        if has_peer_exited(stream) {
            guard.end_with(Failure::Vanished);
        }
    }

    /// Returns false if a command needs a seat, and there is none.
    fn take_seat(&self, command: &Held, seats: &Seats, node: &Node) -> bool {
        let seat = &mut self.0.borrow_mut().seat;
        *seat = match command {
            _ if seat.is_some() => return true,
            Held::Lead => seats.take(("the lease of", node.group().into())),
            Held::Lock(request) => seats.take(("the lock", request.name.clone())),
            Held::Once(request) => seats.take(("the family of once-keys", request.name.stem())),
            Held::Resume(..) | Held::ResumeRun(..) | Held::ReleaseEarlier(_) => {
                seats.take_below(MAX_WITH_RETURNING, ("work from before the restart of", node.name().to_string()))
            }
            Held::Alive | Held::Release(_) | Held::Finish(_) | Held::FinishEarlier(..) | Held::Withdraw(_) => {
                return true;
            }
        };
        seat.is_some()
    }

    async fn release(&self, failure: Option<String>) -> Result<Concluded, CommandError> {
        let (guard, lock) = {
            let mut inner = self.0.borrow_mut();
            inner.reported = None;
            inner.handle = None;
            (inner.guard.take(), inner.lock.take())
        };
        if let Some(lock) = lock {
            return Ok(Concluded { confirmed: Some(lock.release().await) });
        }
        let guard = guard.ok_or_else(|| CommandError::Invalid("this connection has no guard".into()))?;
        if let Some(reason) = failure {
            guard.fail(reason);
        }
        Ok(Concluded { confirmed: None })
    }

    async fn lead(&self, wishes: &Wishes, node: &Node) -> Result<String, CommandError> {
        if node.is_observer() {
            return Err(CommandError::Observer);
        }
        let _ = self.release(None).await;
        let guard = node.leading().await?;
        let line = self.report(guard.fence(), guard.term(), wishes);
        self.0.borrow_mut().guard = Some(guard);
        Ok(line)
    }

    async fn lock(&self, request: LockRequest, wishes: &Wishes, node: &Node) -> Result<String, CommandError> {
        let LockRequest { name, ttl, mut options, promises } = request;
        options.ttl = match ttl {
            Some(ttl) => ttl,
            None => node.lock_options().await?.ttl,
        };
        match node.lock_with(&name, options).await {
            Err(LockError::Refused(LockRefusal::Held(holder))) => Err(CommandError::Held { name, holder }),
            lock => self.keep(lock?, promises, wishes, node).await,
        }
    }

    async fn resume(
        &self,
        handle: SessionId,
        promises: Promises,
        wishes: &Wishes,
        node: &Node,
    ) -> Result<String, CommandError> {
        self.keep(node.sessions().resume_lock(handle).await?, promises, wishes, node).await
    }

    /// Keeps a lock for the client, and returns the answer that grants it.
    async fn keep(
        &self,
        mut lock: Lock,
        promises: Promises,
        wishes: &Wishes,
        node: &Node,
    ) -> Result<String, CommandError> {
        let (handle, terms) = node.sessions().lock_handle(&lock).await?;
        // Once the client's work has begun, it may outlast the connection, until the deadline that it was given.
        lock.set_stopped(promises.handshake);
        self.0.borrow_mut().handle = Some(handle);
        self.0.borrow_mut().heartbeat = promises.heartbeat.then(|| (Instant::now(), terms.ttl + terms.delay));
        let line = self.report(lock.fence(), lock.term(), wishes);
        self.0.borrow_mut().lock = Some(lock);
        Ok(line)
    }

    /// Returns the answer that grants a guard. Its [`news`](Self::news) follow.
    fn report(&self, fence: Fence, term: &Term, wishes: &Wishes) -> String {
        self.0.borrow_mut().reported = Some((fence, term.clone()));
        let handle = self.0.borrow().handle.map(|handle| handle.0.simple().to_string());
        answer(Kind::Reply, wishes, Guard { handle, ..fields(fence, term, true) })
    }
}

fn fields(fence: Fence, term: &Term, is_held: bool) -> Guard {
    Guard { held: is_held, fence: fence.to_string(), until: term.deadline().as_secs_f64(), handle: None }
}
