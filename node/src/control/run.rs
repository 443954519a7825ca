//! Keeps the run of a once-key for the client of the control socket that has won it.
//!
//! Suppose that cron starts `folkmoot run --once backup-1` on hosts a and b, and that the backup must run at most once.
//! Each asks its member to *claim* the key, and a wins. Its [`Turn`], the right to do that run, stays here until the
//! client reports an exit code, or *withdraws* because it could not begin.
//!
//! If the connection ends first, the turn is dropped, and what happens depends on what the client may know. If it
//! cannot have heard of its win, the key is freed for another host. Otherwise the backup may have begun, so the key
//! stays used, and the run counts as *lost*.

use std::cell::RefCell;
use std::rc::Rc;

use folkmoot::internal::RunDetails;
use folkmoot::{Claim, MessageId, Node, RunName, Turn};

use crate::command::wire::Claimed;
use crate::command::{CommandError, OnceRequest, Withdrawal};

/// The run of one connection, if it has any. Clones share it.
#[derive(Clone, Default)]
pub(super) struct RunSlot(Rc<RefCell<Option<Run>>>);

struct Run {
    name: RunName,
    turn: Turn,
    /// True if the client sends `alive` when its work has begun. Otherwise the winning answer counts as the beginning.
    handshake: bool,
}

impl RunSlot {
    /// Claims a key, and keeps the turn if the claim wins. Otherwise the answer says who has won. The caller has
    /// checked that the slot is empty, as it has for `resume`.
    pub(super) async fn claim(&self, request: OnceRequest, node: &Node) -> Result<Claimed, CommandError> {
        let OnceRequest { name, wait, handshake } = request;
        match node.jobs().claim_waiting(name.clone(), wait).await? {
            Claim::Won(turn) => {
                let claim = turn.id().to_string();
                self.0.replace(Some(Run { name, turn, handshake }));
                Ok(Claimed { claim: Some(claim), rival: None, won: true })
            }
            Claim::Taken(run) => Ok(Claimed { claim: None, rival: Some((&run).into()), won: false }),
            Claim::TakenLongAgo(run) => Ok(Claimed { claim: None, rival: Some(run.into()), won: false }),
            other => Err(CommandError::Invalid(format!("the claim has an unknown outcome: {other:?}"))),
        }
    }

    /// Continues a run that an earlier connection has won, so that it does not count as lost after the member's
    /// restart.
    pub(super) async fn resume(&self, name: RunName, claim: MessageId, node: &Node) -> Result<(), CommandError> {
        let turn = node.jobs().resume_run(name.clone(), claim).await?.ok_or(CommandError::NotRunning)?;
        // The work is already under way, so there is no handshake to wait for.
        self.0.replace(Some(Run { name, turn, handshake: false }));
        Ok(())
    }

    /// Notes that the client may have got its answer, because the connection has written some output. From then on the
    /// end of the connection must not free the key, or the command could run twice.
    pub(super) fn handle_written(&self) {
        match &mut *self.0.borrow_mut() {
            // This client reports the beginning itself. Until then the key is kept, but the run is not recorded as
            // begun.
            Some(Run { turn, handshake: true, .. }) => turn.mark_told(),
            Some(Run { turn, .. }) => turn.begin(),
            None => {}
        }
    }

    /// Records that the work has begun, which the callers that have lost the claim are waiting to hear.
    pub(super) fn handle_alive(&self) {
        if let Some(run) = &mut *self.0.borrow_mut() {
            run.turn.begin();
        }
    }

    /// Ends the run with an exit code. Returns true if the group has confirmed that.
    pub(super) async fn finish(&self, code: u8, details: RunDetails) -> Result<bool, CommandError> {
        let run = self.0.take().ok_or_else(no_run)?;
        Ok(run.turn.finish_with(code, details).await)
    }

    /// Records that a run could not begin, and frees its key. Returns true if the group has confirmed that a claim is
    /// withdrawn.
    pub(super) async fn withdraw(&self, withdrawal: Withdrawal, node: &Node) -> Result<bool, CommandError> {
        let Withdrawal { name, claim, reason } = withdrawal;
        // The client means this connection's run, unless it names another key.
        let own = self.0.borrow_mut().take_if(|run| name.as_ref().is_none_or(|name| *name == run.name));
        // Any other run belongs to an earlier connection, and `claim` is then the id of its winning claim, or it was
        // never claimed.
        let Some(run) = own else { return Ok(node.jobs().miss_run(name.ok_or_else(no_run)?, claim, reason).await?) };
        // A *missed run* is the group's record that a run could not start, and why. Withdrawing the turn records one
        // too. This comes first, so that the client's reason stands.
        let _ = node.jobs().miss_run(run.name, None, reason).await;
        Ok(run.turn.withdraw().await)
    }

    /// Returns true while the connection has a run.
    pub(super) fn is_taken(&self) -> bool {
        self.0.borrow().is_some()
    }
}

fn no_run() -> CommandError {
    CommandError::Invalid("this connection has won no run".into())
}
