//! What a client of the control socket holds until its connection ends: a guard of the lease, or the turn of a key.

use std::cell::RefCell;
use std::rc::Rc;

use futures::future::pending;
use serde_json::json;

use crate::cli::command::json::{Object, Wishes, answer, error, line};
use crate::cli::command::{CommandError, Held};
use crate::{Claim, Leading, Node, Run, RunKey, RunState, Turn};

/// The holdings of one client. Clones share them.
#[derive(Clone, Default)]
pub(super) struct Holdings(Rc<RefCell<Inner>>);

#[derive(Default)]
struct Inner {
    /// A lost guard is kept, because the client may still be stopping its work.
    guard: Option<Leading>,
    has_told_loss: bool,
    turn: Option<Turn>,
}

impl Holdings {
    /// Carries out a command, and returns the line with its answer.
    pub(super) async fn answer(self, command: Held, wishes: Wishes, node: &Node) -> String {
        let answered = match command {
            Held::Lead => self.lead(&wishes, node).await,
            Held::Once(key) => self.claim(key, &wishes, node).await,
            Held::Finish(code) => self.finish(code, &wishes).await,
        };
        answered.unwrap_or_else(|failed| error(&wishes, failed.code(), &failed))
    }

    /// Waits until there is news of the guard: a later deadline, or its end.
    pub(super) async fn news(&self) -> String {
        let guard = self.0.borrow().guard.clone().filter(|_| !self.0.borrow().has_told_loss);
        let Some(guard) = guard else { return pending().await };
        self.0.borrow_mut().has_told_loss = !guard.nap().await;
        line("guard", fields(&guard, !self.0.borrow().has_told_loss))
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
        Ok(match node.claim(key).await? {
            Claim::Won(turn) => {
                self.0.borrow_mut().turn = Some(turn);
                answer("reply", wishes, json!({ "won": true }))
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

    async fn finish(&self, code: Option<u8>, wishes: &Wishes) -> Result<String, CommandError> {
        let turn = self.0.borrow_mut().turn.take();
        let turn = turn.ok_or_else(|| CommandError::Invalid("this connection has won no run".into()))?;
        let confirmed = match code {
            Some(code) => turn.finish(code).await,
            None => turn.withdraw().await,
        };
        Ok(answer("reply", wishes, json!({ "confirmed": confirmed })))
    }
}

fn fields(guard: &Leading, is_held: bool) -> Object<3> {
    Object([
        ("held", json!(is_held)),
        ("fence", json!(guard.fence())),
        ("until", json!(guard.deadline().as_secs_f64())),
    ])
}
