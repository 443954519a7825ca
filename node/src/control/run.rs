//! The run of a once-key that a client of the control socket has won.

use std::cell::RefCell;
use std::rc::Rc;

use folkmoot::{Claim, MessageId, Node, RunName, Turn};

use crate::command::wire::Claimed;
use crate::command::{CommandError, OnceRequest, Withdrawal};

/// Room for one run. Clones share it.
#[derive(Clone, Default)]
pub(super) struct RunSlot(Rc<RefCell<Option<Run>>>);

struct Run {
    name: RunName,
    turn: Turn,
    /// True if the client says when its work has begun.
    handshake: bool,
}

impl RunSlot {
    pub(super) async fn claim(&self, request: OnceRequest, node: &Node) -> Result<Claimed, CommandError> {
        let OnceRequest { name, wait, handshake } = request;
        match node.jobs().claim_waiting(name.clone(), wait).await? {
            Claim::Won(turn) => {
                let claim = turn.id().to_string();
                self.0.replace(Some(Run { name, turn, handshake }));
                Ok(Claimed { claim: Some(claim), rival: None, won: true })
            }
            Claim::Taken(run) => Ok(Claimed { claim: None, rival: Some((&run).into()), won: false }),
            other => Err(CommandError::Invalid(format!("the claim has an unknown outcome: {other:?}"))),
        }
    }

    pub(super) async fn resume(&self, name: RunName, claim: MessageId, node: &Node) -> Result<(), CommandError> {
        let turn = node.jobs().resume_run(name.clone(), claim).await?.ok_or(CommandError::NotRunning)?;
        self.0.replace(Some(Run { name, turn, handshake: false }));
        Ok(())
    }

    /// Notes that the client may have got its answer. A turn of which it never hears is withdrawn.
    pub(super) fn handle_written(&self) {
        match &mut *self.0.borrow_mut() {
            Some(Run { turn, handshake: true, .. }) => turn.mark_told(),
            Some(Run { turn, .. }) => turn.begin(),
            None => {}
        }
    }

    pub(super) fn handle_alive(&self) {
        if let Some(run) = &mut *self.0.borrow_mut() {
            run.turn.begin();
        }
    }

    /// Returns true if the group has confirmed the end.
    pub(super) async fn finish(&self, code: u8) -> Result<bool, CommandError> {
        Ok(self.0.take().ok_or_else(no_run)?.turn.finish(code).await)
    }

    /// Returns true if the group has confirmed that a claim is withdrawn.
    pub(super) async fn withdraw(&self, withdrawal: Withdrawal, node: &Node) -> Result<bool, CommandError> {
        let Withdrawal { name, claim, reason } = withdrawal;
        let own = self.0.borrow_mut().take_if(|run| name.as_ref().is_none_or(|name| *name == run.name));
        let Some(run) = own else { return Ok(node.jobs().miss_run(name.ok_or_else(no_run)?, claim, reason).await?) };
        // This comes first, so that the client's reason stands.
        let _ = node.jobs().miss_run(run.name, None, reason).await;
        Ok(run.turn.withdraw().await)
    }

    pub(super) fn is_taken(&self) -> bool {
        self.0.borrow().is_some()
    }
}

fn no_run() -> CommandError {
    CommandError::Invalid("this connection has won no run".into())
}
