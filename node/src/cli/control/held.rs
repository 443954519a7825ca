//! What a client of the control socket holds until its connection ends: a guard of the lease, or the turn of a key.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use futures::future::pending;
use member::work::Failure;
use serde_json::json;
use transport::runtime::{UnixStream, sleep};

use crate::cli::command::json::{Object, Wishes, answer, error, line};
use crate::cli::command::{CommandError, Held};
use crate::platform::socket::has_peer_exited;
use crate::{Claim, Leading, Node, Run, RunKey, RunState, Turn};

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
    has_told_loss: bool,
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
        let confirmed = |confirmed| answer("reply", &wishes, json!({ "confirmed": confirmed }));
        let answered = match command {
            Held::Lead | Held::Once(_) if !self.count_among(holders) => Err(CommandError::TooManyHolders(MAX_HOLDERS)),
            Held::Lead => self.lead(&wishes, node).await,
            Held::Release(failure) => self.release(failure).map(|()| answer("reply", &wishes, json!({}))),
            Held::Once(key) => self.claim(key, &wishes, node).await,
            Held::Finish(code) => self.finish(code).await.map(confirmed),
            Held::FinishEarlier(key, claim, code) => Ok(confirmed(node.finish_run(key, claim, code).await)),
        };
        let mut inner = self.0.borrow_mut();
        if inner.guard.is_none() && inner.turn.is_none() {
            inner.counted = None;
        }
        answered.unwrap_or_else(|failed| error(&wishes, failed.code(), &failed))
    }

    /// Waits until there is news of the guard: a later deadline, or its end.
    pub(super) async fn news(&self) -> String {
        let guard = self.0.borrow().guard.clone().filter(|_| !self.0.borrow().has_told_loss);
        let Some(guard) = guard else { return pending().await };
        self.0.borrow_mut().has_told_loss = !guard.nap().await;
        line("guard", fields(&guard, !self.0.borrow().has_told_loss))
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

    fn release(&self, failure: Option<String>) -> Result<(), CommandError> {
        let guard = self.0.borrow_mut().guard.take();
        let guard = guard.ok_or_else(|| CommandError::Invalid("this connection has no guard".into()))?;
        if let Some(reason) = failure {
            guard.fail(reason);
        }
        Ok(())
    }

    async fn lead(&self, wishes: &Wishes, node: &Node) -> Result<String, CommandError> {
        self.0.borrow_mut().guard = None;
        let guard = node.leading().await?;
        let line = answer("reply", wishes, fields(&guard, true));
        let mut inner = self.0.borrow_mut();
        (inner.guard, inner.has_told_loss) = (Some(guard), false);
        Ok(line)
    }

    async fn claim(&self, key: RunKey, wishes: &Wishes, node: &Node) -> Result<String, CommandError> {
        if self.0.borrow().turn.is_some() {
            return Err(CommandError::Invalid("this connection has a run already: finish that first".into()));
        }
        Ok(match node.claim_without_beginning(key).await? {
            Claim::Won(turn) => {
                let claim = self.0.borrow_mut().turn.insert(turn).id().to_string();
                answer("reply", wishes, json!({ "won": true, "claim": claim }))
            }
            Claim::Taken(Run { runner, since, state, .. }) => {
                let (state, code) = match state {
                    RunState::Running => ("running", None),
                    RunState::Finished(code) => ("finished", Some(code)),
                    _ => ("lost", None),
                };
                let since = since.to_string();
                answer(
                    "reply",
                    wishes,
                    json!({ "won": false, "runner": runner, "since": since, "state": state, "code": code }),
                )
            }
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

fn fields(guard: &Leading, is_held: bool) -> Object<3> {
    Object([
        ("held", json!(is_held)),
        ("fence", json!(guard.fence())),
        ("until", json!(guard.deadline().as_secs_f64())),
    ])
}
