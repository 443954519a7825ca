//! What a client of the control socket holds until its connection ends: a guard of the lease or of a named lock, and
//! the turn of a key.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::{Duration, Instant};

use folkmoot::internal::Term;
use folkmoot::{Claim, Fence, Leading, Lock, LockError, LockOptions, LockRefusal, Node, Run, RunKey, RunState, Turn};
use futures::future::pending;
use member::work::Failure;
use transport::runtime::{UnixStream, sleep};

use crate::command::json::{Object, Wishes, answer, failure, line};
use crate::command::wire::{self, Claimed, Concluded, Guard, Kind};
use crate::command::{CommandError, Held, Promises};
use crate::platform::socket::has_peer_exited;

/// The most clients that hold something or wait for it. They stay for long, so they have room of their own.
const MAX_HOLDERS: usize = 256;

/// The time from the end of a process's connections to its exit.
const EXIT_TIME: Duration = Duration::from_millis(50);

/// Counts the clients that hold something, each of which has a clone.
#[derive(Clone, Default)]
pub(super) struct Holders(Rc<()>);

/// The holdings of one client. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Holdings(Rc<RefCell<Inner>>);

#[derive(Default)]
struct Inner {
    /// A lost guard is kept, because the client may still be stopping its work.
    guard: Option<Leading>,
    lock: Option<Lock>,
    /// Either of them, until the client has been told of its loss.
    reported: Option<(Fence, Term)>,
    /// The last heartbeat of the lock's holder, and the silence after which the lock is left to expire.
    heartbeat: Option<(Instant, Duration)>,
    turn: Option<Turn>,
    counted: Option<Holders>,
}

impl Holders {
    pub(super) fn count(&self) -> usize {
        Rc::strong_count(&self.0) - 1
    }
}

impl Holdings {
    /// Carries out a command, and returns the line with its answer.
    pub(super) async fn answer(self, command: Held, wishes: Wishes, node: &Node, holders: &Holders) -> String {
        let confirmed = |confirmed| answer(Kind::Reply, &wishes, Concluded { confirmed: Some(confirmed) });
        let occupied = || Err(CommandError::Invalid("this connection has a guard already: open another".into()));
        let answered = match command {
            Held::Lead | Held::Lock(..) if self.0.borrow().lock.is_some() => occupied(),
            Held::Lock(..) if self.0.borrow().guard.is_some() => occupied(),
            Held::Lead | Held::Lock(..) | Held::Once(_) if !self.count_among(holders) => {
                Err(CommandError::TooManyHolders(MAX_HOLDERS))
            }
            Held::Lead => self.lead(&wishes, node).await,
            Held::Lock(name, options, promises) => self.lock(name, options, promises, &wishes, node).await,
            Held::Alive => {
                let Inner { heartbeat, lock, .. } = &mut *self.0.borrow_mut();
                heartbeat.iter_mut().for_each(|(at, _)| *at = Instant::now());
                lock.iter_mut().for_each(|lock| lock.set_stopped(false));
                Ok(answer(Kind::Reply, &wishes, Object([])))
            }
            Held::Release(failure) => self.release(failure).await.map(|fields| answer(Kind::Reply, &wishes, fields)),
            Held::Once(key) => self.claim(key, &wishes, node).await,
            Held::Finish(code) => self.finish(code).await.map(confirmed),
            Held::FinishEarlier(key, claim, code) => Ok(confirmed(node.finish_run(key, claim, code).await)),
        };
        let mut inner = self.0.borrow_mut();
        if inner.guard.is_none() && inner.lock.is_none() && inner.turn.is_none() {
            inner.counted = None;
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
        let is_held = !is_abandoned && term.nap().await;
        self.0.borrow_mut().reported.take_if(|_| !is_held);
        line(Kind::Guard, fields(fence, &term, is_held))
    }

    /// Notes that the client has got all its answers. A turn of which it never hears is withdrawn.
    pub(super) fn handle_written(&self) {
        self.0.borrow_mut().turn.iter_mut().for_each(Turn::begin);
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

    /// Returns false if there is no room for another holder.
    fn count_among(&self, holders: &Holders) -> bool {
        let counted = &mut self.0.borrow_mut().counted;
        if holders.count() < MAX_HOLDERS {
            counted.get_or_insert_with(|| holders.clone());
        }
        counted.is_some()
    }

    async fn release(&self, failure: Option<String>) -> Result<Concluded, CommandError> {
        let (guard, lock) = {
            let mut inner = self.0.borrow_mut();
            inner.reported = None;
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
        let _ = self.release(None).await;
        let guard = node.leading().await?;
        let line = self.report(guard.fence(), guard.term(), wishes);
        self.0.borrow_mut().guard = Some(guard);
        Ok(line)
    }

    async fn lock(
        &self,
        name: String,
        options: LockOptions,
        promises: Promises,
        wishes: &Wishes,
        node: &Node,
    ) -> Result<String, CommandError> {
        let mut lock = match node.lock_with(&name, options).await {
            Err(LockError::Refused(LockRefusal::Held(holder))) => return Err(CommandError::Held { name, holder }),
            lock => lock?,
        };
        // Once the client's work has begun, it may outlast the connection, until the deadline that it was given.
        lock.set_stopped(promises.handshake);
        self.0.borrow_mut().heartbeat = promises.heartbeat.then(|| (Instant::now(), options.ttl + options.stop_after));
        let line = self.report(lock.fence(), lock.term(), wishes);
        self.0.borrow_mut().lock = Some(lock);
        Ok(line)
    }

    /// Returns the answer that grants a guard. Its [`news`](Self::news) follow.
    fn report(&self, fence: Fence, term: &Term, wishes: &Wishes) -> String {
        self.0.borrow_mut().reported = Some((fence, term.clone()));
        answer(Kind::Reply, wishes, fields(fence, term, true))
    }

    async fn claim(&self, key: RunKey, wishes: &Wishes, node: &Node) -> Result<String, CommandError> {
        if self.0.borrow().turn.is_some() {
            return Err(CommandError::Invalid("this connection has a run already: finish that first".into()));
        }
        Ok(match node.claim_without_beginning(key).await? {
            Claim::Won(turn) => {
                let claim = self.0.borrow_mut().turn.insert(turn).id().to_string();
                answer(Kind::Reply, wishes, Claimed { claim: Some(claim), rival: None, won: true })
            }
            Claim::Taken(Run { runner, since, state, .. }) => {
                let code = if let RunState::Finished(code) = state { Some(code) } else { None };
                let state = match state {
                    RunState::Running => wire::RunState::Running,
                    RunState::Finished(_) => wire::RunState::Finished,
                    _ => wire::RunState::Lost,
                };
                let rival = wire::Run { code, runner: runner.to_string(), since: since.to_string(), state };
                answer(Kind::Reply, wishes, Claimed { claim: None, rival: Some(rival), won: false })
            }
            other => return Err(CommandError::Invalid(format!("the claim has an unknown outcome: {other:?}"))),
        })
    }

    async fn finish(&self, code: Option<u8>) -> Result<bool, CommandError> {
        let turn = self.0.borrow_mut().turn.take();
        let turn = turn.ok_or_else(|| CommandError::Invalid("this connection has won no run".into()))?;
        Ok(match code {
            Some(code) => turn.finish(code).await,
            None => turn.withdraw().await,
        })
    }
}

fn fields(fence: Fence, term: &Term, is_held: bool) -> Guard {
    Guard { held: is_held, fence: fence.to_string(), until: term.deadline().as_secs_f64() }
}
