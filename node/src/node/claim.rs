//! Work that one member does once for the whole group.

use futures::channel::oneshot;
use group::Ended;
use group::service::{Run, RunKey, RunState};
use member::{CONFIRM_TIMEOUT, ClaimError, Verdict};
use transport::runtime;

use super::Node;
use crate::driver::Context;
use crate::notice::Notice;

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
    /// The number of the claim's request, until its end is on its way.
    claim: Option<u64>,
    has_begun: bool,
}

impl Node {
    /// Claims a key. Of all callers at all members, the log names one. The group remembers a key for 30 days, or until
    /// 1,000 later ones push it out, which takes at least an hour.
    ///
    /// # Errors
    ///
    /// See [`ClaimError`].
    pub async fn claim(&self, key: RunKey) -> Result<Claim, ClaimError> {
        let (node, (reply, verdict)) = (self.clone(), oneshot::channel::<Result<Verdict, ClaimError>>());
        let claimed = self.call(move |cx| {
            let claim = cx.outputs.replies.add(reply);
            cx.member.claim(claim, key, cx.now);
            // Dropped before it has begun, the turn withdraws the claim.
            Turn { node, claim: Some(claim), has_begun: false }
        });
        let mut turn = claimed.await?;
        match verdict.await.map_err(|_| Ended)?? {
            Verdict::Taken(run) => return Ok(Claim::Taken(run)),
            Verdict::Won => turn.has_begun = true,
        }
        Ok(Claim::Won(turn))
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
        let end = move |cx: Context<'_>, reply| cx.member.end_run(claim, state, Some(cx.outputs.replies.add(reply)));
        runtime::timeout(CONFIRM_TIMEOUT, self.node.ask(end)).await == Some(Ok(()))
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        if let Some(claim) = self.claim {
            self.node
                .users
                .notices
                .send(Notice::TurnDropped { claim, state: self.has_begun.then_some(RunState::Lost) });
        }
    }
}
