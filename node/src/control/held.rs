//! Holds the leader's lease, a named lock or a once-key on behalf of a client of the control socket.
//!
//! Each of these lets one program in the group work while the others must not. A Rust program holds them as values, the
//! guards and turns of the library. Another process cannot, so its connection to the member's Unix socket keeps them in
//! its [`Holdings`].
//!
//! Suppose that Ana's script sends `lock`. The answer grants the lock with a fencing token and a deadline, and *news*
//! of later deadlines follow for as long as the member renews it. The script stops working at its last deadline even if
//! it hears nothing, because the member may hang. So **the lock must not pass to Ben before that deadline**, unless
//! Ana's work is known not to run:
//!
//! - If she sends `release`, her work has stopped, and the lock is freed at once.
//! - If the connection just ends, her work may go on, so the lock is left to expire. With the lock's private *handle*
//!   she can *resume* it on a new connection, for example after the member has restarted.
//! - If she has promised a *handshake*, she begins only once her first `alive` is answered. Until then, the end of the
//!   connection frees the lock at once, so that a waiter that is interrupted does not hold everybody up.
//! - If she has promised *heartbeats* and falls silent, as after Ctrl-Z, the member stops renewing the lock.
//!
//! See `docs/reference/control.md` and `docs/decisions/033-resuming-locks.md`.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::{Duration, Instant};

use folkmoot::internal::Term;
use folkmoot::{Fence, Leading, Lock, LockError, LockRefusal, Node};
use futures::future::pending;
use services::keyspace::SessionId;
use services::work::Failure;
use transport::runtime::{UnixStream, sleep};

use super::run::RunSlot;
use crate::command::json::{Object, Wishes, answer, failure, line};
use crate::command::wire::{Concluded, Guard, Kind};
use crate::command::{CommandError, Held, LockRequest, Promises, failed_disks};
use crate::platform::socket::has_peer_exited;
use crate::session::client_limit::{ClientLimit, Permit, Purpose};

/// The most clients that hold something or wait for it. They stay for long, so each takes a [`Permit`] instead
/// of one of the places that short commands need.
const MAX_HOLDERS: usize = 256;

/// The higher limit for clients that return to running work after the member's restart. The waiters may be back first,
/// and must not take all the permits, because refusing a holder would stop its work.
const MAX_WITH_RETURNING: usize = 1_024;

/// How long to wait for a client's process to exit after its connection has ended. A failing program may close the
/// connection itself just before it exits, which would otherwise look like a clean end.
const EXIT_TIME: Duration = Duration::from_millis(50);

/// The line that answers a command, or the reason why the command has failed.
type Answered = Result<String, CommandError>;

/// The holdings of one client. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Holdings(Rc<RefCell<Inner>>);

#[derive(Default)]
struct Inner {
    /// The guard of the lease. It is kept even after the lease is lost, because the client may still be stopping its
    /// work, and a handover of the lead waits for that only while the guard exists.
    guard: Option<Leading>,
    /// The guard of a named lock. A connection never has both kinds of guard.
    lock: Option<Lock>,
    /// The handle by which another connection can resume or release the lock.
    handle: Option<SessionId>,
    /// The lease or the lock of which the client gets news, until it releases that or has been told of its loss.
    grant: Option<Grant>,
    /// Set if the client promised heartbeats when it last got a lock.
    heartbeat: Option<Heartbeat>,
    /// The turn of the once-key that the client has won, if any.
    run: RunSlot,
    permit: Option<Permit>,
}

/// What a client is told about its guard.
#[derive(Clone)]
struct Grant {
    fence: Fence,
    /// The guard's deadline, which moves with each renewal.
    term: Term,
}

#[derive(Clone, Copy)]
struct Heartbeat {
    last_at: Instant,
    /// The silence after which the lock is left to expire: its time to live, plus the time that its work has to stop.
    max_silence: Duration,
}

/// Returns the limit on the clients that hold something or wait for it.
pub(super) fn client_limit() -> ClientLimit {
    ClientLimit::new("the control socket", "holders and waiters", MAX_HOLDERS)
}

impl Holdings {
    /// Carries out a command, and returns the line with its answer. The connection runs one command at a time, so no
    /// other command changes the holdings while this one waits.
    pub(super) async fn answer(self, command: Held, wishes: Wishes, node: &Node, holders: &ClientLimit) -> String {
        let answered = self.carry_out(command, &wishes, node, holders).await;
        // A client that has released everything, or has got nothing, needs no permit.
        let mut inner = self.0.borrow_mut();
        if inner.guard.is_none() && inner.lock.is_none() && !inner.run.is_taken() {
            inner.permit = None;
        }
        answered.unwrap_or_else(|failed| failure(&wishes, &failed))
    }

    /// Waits for news of the guard, and returns the line that gives its present deadline or reports its end. Without a
    /// guard, this waits for ever. The connection calls it again and again, so each call is also the check for missing
    /// heartbeats.
    pub(super) async fn news(&self) -> String {
        let Some(grant) = self.0.borrow().grant.clone() else { return pending().await };
        let is_silent = self.0.borrow().heartbeat.is_some_and(|beat| beat.last_at.elapsed() > beat.max_silence);
        let is_abandoned = is_silent && self.abandon_lock();
        // The nap lasts only a part of the remaining time, so the client hears of a renewal before its deadline.
        let is_held = !is_abandoned && grant.term.nap().await;
        if !is_held {
            self.0.borrow_mut().grant = None;
        }
        line(Kind::Guard, Guard { held: is_held, ..grant.fields() })
    }

    /// Notes that output was written, so the client may have got its last answer.
    pub(super) fn handle_written(&self) {
        self.0.borrow().run.handle_written();
    }

    /// Drops everything at the end of the connection. If the client's process has ended under a valid guard of the
    /// lease, its work has failed. After repeated failures, the group lets another member lead. Without that verdict, a
    /// program in a crash loop would keep the work from healthy members.
    pub(super) async fn close(self, stream: &UnixStream) {
        // The lock, the run and the permit are dropped here already, and only the guard waits for the verdict.
        let Some(guard) = self.0.take().guard.filter(Leading::is_valid) else { return };
        if !has_peer_exited(stream) {
            sleep(EXIT_TIME).await;
        }
        if has_peer_exited(stream) {
            guard.end_with(Failure::Vanished);
        }
    }

    async fn carry_out(&self, command: Held, wishes: &Wishes, node: &Node, holders: &ClientLimit) -> Answered {
        self.check_free_for(&command)?;
        let is_permitted = self.take_permit(&command, holders, node);
        if !is_permitted {
            // A scheduled run must not be skipped without a trace.
            if let Held::Once(request) = command {
                let _ = node.jobs().miss_run(request.name, None, Some("its member had too many callers".into())).await;
            }
            return Err(CommandError::TooManyHolders(MAX_HOLDERS));
        }

        let done = || answer(Kind::Reply, wishes, Object([]));
        let confirmed = |confirmed| answer(Kind::Reply, wishes, Concluded { confirmed: Some(confirmed) });
        let run = self.0.borrow().run.clone();
        let answered = match command {
            Held::Lead => self.lead(wishes, node).await,
            Held::Lock(request) => self.lock(request, wishes, node).await,
            Held::Resume(handle, promises) => match node.sessions().resume_lock(handle).await {
                Ok(lock) => self.keep(lock, promises, wishes, node).await,
                Err(error) => Err(error.into()),
            },
            Held::Release(failure) => Ok(answer(Kind::Reply, wishes, self.release(failure).await?)),
            // A handle usually comes from an earlier connection, but it may also be that of this one's own lock.
            Held::ReleaseEarlier(handle) if self.0.borrow().handle == Some(handle) => {
                Ok(answer(Kind::Reply, wishes, self.release(None).await?))
            }
            Held::ReleaseEarlier(handle) => Ok(confirmed(node.sessions().release_earlier_lock(handle).await)),
            Held::Alive => {
                self.handle_alive();
                Ok(done())
            }
            Held::Once(request) => run.claim(request, node).await.map(|claimed| answer(Kind::Reply, wishes, claimed)),
            Held::ResumeRun(name, claim) => run.resume(name, claim, node).await.map(|()| done()),
            Held::Finish(code, details) => run.finish(code, details).await.map(confirmed),
            Held::Withdraw(withdrawal) => run.withdraw(withdrawal, node).await.map(confirmed),
            Held::FinishEarlier(key, claim, code, details) => {
                Ok(confirmed(node.jobs().finish_run(key, claim, code, details).await))
            }
        };
        failed_disks::explain(answered, node).await
    }

    /// Refuses a command that would give the connection a second guard or a second run. News and `release` do not say
    /// which guard they mean, so there can be only one. A second `lead` is allowed, because it replaces the first.
    fn check_free_for(&self, command: &Held) -> Result<(), CommandError> {
        const HAS_GUARD: &str = "this connection has a guard already: open another";
        let inner = self.0.borrow();
        let conflict = match command {
            Held::Lead if inner.lock.is_some() => HAS_GUARD,
            Held::Lock(_) | Held::Resume(..) if inner.lock.is_some() || inner.guard.is_some() => HAS_GUARD,
            Held::Once(_) | Held::ResumeRun(..) if inner.run.is_taken() => {
                "this connection has a run already: finish that first"
            }
            _ => return Ok(()),
        };
        Err(CommandError::Invalid(conflict.into()))
    }

    /// Takes a permit, unless the client has one or the command needs none. Returns false if all permits are taken.
    fn take_permit(&self, command: &Held, holders: &ClientLimit, node: &Node) -> bool {
        let permit = &mut self.0.borrow_mut().permit;
        // Each permit names its purpose, so that a crowd that waits for one lock cannot shut out all other purposes.
        *permit = match command {
            _ if permit.is_some() => return true,
            Held::Lead => holders.take(Purpose { kind: "the lease of", name: node.group().into() }),
            Held::Lock(request) => holders.take(Purpose { kind: "the lock", name: request.name.clone() }),
            Held::Once(request) => holders.take(Purpose { kind: "the family of once-keys", name: request.name.stem() }),
            Held::Resume(..) | Held::ResumeRun(..) | Held::ReleaseEarlier(_) => {
                let purpose = Purpose { kind: "work from before the restart of", name: node.name().to_string() };
                holders.take_below(MAX_WITH_RETURNING, purpose)
            }
            Held::Alive | Held::Release(_) | Held::Finish(..) | Held::FinishEarlier(..) | Held::Withdraw(_) => {
                return true;
            }
        };
        permit.is_some()
    }

    /// Takes the client's `alive`, which serves as both heartbeat and handshake.
    fn handle_alive(&self) {
        let mut inner = self.0.borrow_mut();
        inner.run.handle_alive();
        if let Some(heartbeat) = &mut inner.heartbeat {
            heartbeat.last_at = Instant::now();
        }
        // The client may begin its work as soon as it has the answer, so dropping the lock must not free it from here
        // on.
        if let Some(lock) = &mut inner.lock {
            lock.set_stopped(false);
        }
    }

    /// Stops renewing the lock of a client that has fallen silent. Returns false if the client has no lock.
    fn abandon_lock(&self) -> bool {
        let Some(mut lock) = self.0.borrow_mut().lock.take() else { return false };
        // The lock is left to expire even if no handshake has come. A late one may be on its way, so the last deadline
        // that the client was given must hold.
        lock.set_stopped(false);
        self.0.borrow_mut().handle = None;
        true
    }

    /// Gives up the lock or the lease, because the client's work has stopped. A `failure` counts only against the
    /// lease.
    async fn release(&self, failure: Option<String>) -> Result<Concluded, CommandError> {
        self.0.borrow_mut().grant = None;
        self.0.borrow_mut().handle = None;
        let guard = self.0.borrow_mut().guard.take();
        let lock = self.0.borrow_mut().lock.take();
        if let Some(lock) = lock {
            return Ok(Concluded { confirmed: Some(lock.release().await) });
        }
        let guard = guard.ok_or_else(|| CommandError::Invalid("this connection has no guard".into()))?;
        if let Some(reason) = failure {
            guard.fail(reason);
        }
        Ok(Concluded { confirmed: None })
    }

    /// Waits until this member holds the lease, and keeps a guard of it for the client.
    async fn lead(&self, wishes: &Wishes, node: &Node) -> Answered {
        // An observer does no work, so it never gets the lease.
        if node.is_observer() {
            return Err(CommandError::Observer);
        }
        // Asking again says that the earlier work has stopped, for which a handover may be waiting.
        let _ = self.release(None).await;
        let guard = node.leading().await?;
        let line = self.report(guard.fence(), guard.term(), wishes);
        self.0.borrow_mut().guard = Some(guard);
        Ok(line)
    }

    /// Waits for a named lock, and keeps it for the client.
    async fn lock(&self, request: LockRequest, wishes: &Wishes, node: &Node) -> Answered {
        let LockRequest { name, ttl, mut options, promises } = request;
        options.ttl = match ttl {
            Some(ttl) => ttl,
            // The member chooses a time to live that suits its group.
            None => node.lock_options().await?.ttl,
        };
        match node.lock_with(&name, options).await {
            Err(LockError::Refused(LockRefusal::Held(holder))) => Err(CommandError::Held { name, holder }),
            lock => self.keep(lock?, promises, wishes, node).await,
        }
    }

    /// Keeps a lock for the client, and returns the answer that grants it.
    async fn keep(&self, mut lock: Lock, promises: Promises, wishes: &Wishes, node: &Node) -> Answered {
        let (handle, terms) = node.sessions().lock_handle(&lock).await?;
        // Dropping a lock frees it only if its work counts as stopped. Without a handshake, the work may begin with
        // this answer, and then outlast the connection until its deadline. With one, nothing runs before the first
        // `alive`.
        lock.set_stopped(promises.handshake);
        let heartbeat = || Heartbeat { last_at: Instant::now(), max_silence: terms.ttl + terms.delay };
        self.0.borrow_mut().heartbeat = promises.heartbeat.then(heartbeat);
        self.0.borrow_mut().handle = Some(handle);
        let line = self.report(lock.fence(), lock.term(), wishes);
        self.0.borrow_mut().lock = Some(lock);
        Ok(line)
    }

    /// Returns the answer that grants a guard, and begins its [`news`](Self::news). Only this answer has a lock's
    /// handle.
    fn report(&self, fence: Fence, term: &Term, wishes: &Wishes) -> String {
        let mut inner = self.0.borrow_mut();
        let handle = inner.handle.map(|handle| handle.0.simple().to_string());
        let grant = inner.grant.insert(Grant { fence, term: term.clone() });
        answer(Kind::Reply, wishes, Guard { handle, ..grant.fields() })
    }
}

impl Grant {
    /// Returns the fields of a line which says that the guard is held, and until when.
    fn fields(&self) -> Guard {
        Guard { held: true, fence: self.fence.to_string(), until: self.term.deadline().as_secs_f64(), handle: None }
    }
}
