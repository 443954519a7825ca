//! Work that one member does once for the whole group.

use std::time::Duration;

use futures::channel::oneshot;
use group::service::{Run, RunKey, RunState};
use group::{BacklogFull, Ended};
use history::MessageId;
use thiserror::Error;
use transport::runtime;

use super::Node;
use crate::inbox::Notice;

/// The longest wait for the confirmation of a claim, or of the end of a run.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// The outcome of [`Node::claim`].
#[derive(Debug)]
#[non_exhaustive]
pub enum Claim {
    /// The caller is the only runner.
    Won(Turn),
    /// Another caller was first, at this or another member.
    Taken(Run),
}

/// The right to do the work of a key. If it is dropped unfinished, the run counts as lost, and nobody repeats it.
#[derive(Debug)]
#[must_use = "a dropped turn is reported as a lost run"]
pub struct Turn {
    node: Node,
    /// The claim, until its end is on its way.
    claim: Option<(RunKey, MessageId)>,
    has_begun: bool,
}

/// The reasons why nobody was named. The caller must not do the work.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum ClaimError {
    /// The group has no fixed voters, so two parts of it could each name a runner.
    #[error("running once needs a group with fixed voters: start every member with --voters N and --data-dir")]
    NeedsVoters,
    /// The claim was not confirmed in time.
    #[error("no quorum confirmed the claim within {} s, so nothing was run", CONFIRM_TIMEOUT.as_secs())]
    NoQuorum,
    /// The group remembers as many keys as it can, and all are recent.
    #[error("the group has had too many keys within the last hour, so nothing was run")]
    Full,
    /// Too much waits for confirmation.
    #[error(transparent)]
    BacklogFull(#[from] BacklogFull),
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] Ended),
}

impl Node {
    /// Claims a key. Of all callers at all members, the log names one. The group remembers a key for 30 days, or until
    /// 1,000 later ones push it out, which takes at least an hour.
    ///
    /// # Errors
    ///
    /// See [`ClaimError`].
    pub async fn claim(&self, key: RunKey) -> Result<Claim, ClaimError> {
        let (node, (reply, confirmed)) = (self.clone(), oneshot::channel());
        let claimed = self.call(move |cx| {
            cx.group.charter().ok_or(ClaimError::NeedsVoters)?;
            let id = cx.group.claim(key, cx.now)?;
            cx.services.await_confirmation(id, reply);
            // Dropped before it has begun, the turn withdraws the claim.
            Ok::<_, ClaimError>(Turn { node, claim: Some((key, id)), has_begun: false })
        });
        let mut turn = claimed.await??;
        runtime::timeout(CONFIRM_TIMEOUT, confirmed).await.ok_or(ClaimError::NoQuorum)?.map_err(|_| Ended)?;
        let run = self.call(move |cx| cx.group.run(key)).await?;
        turn.claim = turn.claim.filter(|(_, id)| run.as_ref().is_some_and(|run| run.claim == *id));
        turn.has_begun = true;
        if turn.claim.is_some() { Ok(Claim::Won(turn)) } else { run.map(Claim::Taken).ok_or(ClaimError::Full) }
    }
}

impl Turn {
    /// Records that the work has ended with an exit code. Returns true if the group has confirmed that within 5 s.
    pub async fn finish(self, code: u8) -> bool {
        self.end(Some(RunState::Finished(code))).await
    }

    /// Frees the key, because the work could not begin. Returns true if the group has confirmed that within 5 s.
    pub async fn withdraw(self) -> bool {
        self.end(None).await
    }

    async fn end(mut self, state: Option<RunState>) -> bool {
        let Some(claim) = self.claim.take() else { return false };
        let end = move |cx: crate::driver::Context<'_>, reply| cx.services.end_run((claim, state, Some(reply)));
        runtime::timeout(CONFIRM_TIMEOUT, self.node.ask(end)).await == Some(Ok(()))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        if let Some(claim) = self.claim {
            self.node.users.notices.send(Notice::Abandoned { claim, state: self.has_begun.then_some(RunState::Lost) });
        }
    }
}
