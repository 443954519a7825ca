//! Lets one of many callers do a piece of work for the whole group, at most once.
//!
//! Suppose that cron starts a backup on three hosts, and each calls [`Node::claim`] with the key `backup-2026-12-30`.
//! The claims go into the log, and the first one there wins. That caller gets a [`Turn`], and reports its exit code
//! through it. The others learn who has won.
//!
//! If a turn is dropped unfinished, what follows depends on its [`Progress`]. Only proof that the work never began
//! frees the key. Otherwise the run counts as lost, because repeating it could do the work twice.

use futures::channel::oneshot;
use group::service::{OldRun, Run, RunKey, RunName, RunState};
use group::{Ended, Now};
use history::MessageId;
use member::{Answer, Member};
use services::once::{ClaimError, RunDetails, RunList, Verdict, confirm_timeout};
use services::output::ServiceAnswer;
use transport::runtime;

use super::Node;
use crate::answer::wrong_answer;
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
    /// Another caller was first, so many runs ago that the group no longer knows who.
    TakenLongAgo(OldRun),
}

/// The right to do the work of a key. If it is dropped unfinished, the run counts as lost, and nobody repeats it.
#[derive(Debug)]
#[must_use = "a dropped turn is reported as a lost run"]
pub struct Turn {
    node: Node,
    /// The number of the claim's request, until its end is on its way.
    claim: Option<u64>,
    /// The id of the claim in the log, once it has won.
    id: Option<MessageId>,
    progress: Progress,
}

/// How far the winner of a claim may have got.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Progress {
    /// The runner cannot know that it has won, so a drop frees the key.
    Untold,
    /// The runner may know, and so may have begun. A drop counts as a lost run.
    Told,
    /// The runner has begun, and the group is told so.
    Begun,
}

impl Node {
    /// Claims a key. Of all callers at all members, the log names one. The group remembers 10,000 keys, and each
    /// for at least an hour. Below [level](crate::Level) 4 it remembers 1,000, and none for over 30 days.
    ///
    /// # Errors
    ///
    /// See [`ClaimError`].
    pub async fn claim(&self, key: RunKey) -> Result<Claim, ClaimError> {
        self.await_verdict(move |member, request, now| member.runs().claim(request, key, now)).await.map(Claim::begun)
    }

    /// Like [`claim`](Self::claim), but [`runs`](Self::runs) shows the key's text. The keys of a frequent job, whose
    /// texts differ only in their digits, then also push out each other before those of a rare one.
    ///
    /// # Errors
    ///
    /// See [`ClaimError`].
    pub async fn claim_named(&self, name: RunName) -> Result<Claim, ClaimError> {
        self.jobs().claim_without_beginning(name).await.map(Claim::begun)
    }

    /// Returns the keys on record with their runs. It waits up to 3 s for a quorum.
    ///
    /// # Errors
    ///
    /// The group has no fixed voters, or the member has left.
    pub async fn runs(&self) -> Result<RunList, ClaimError> {
        let asked = self.ask_member(|member, request, now| member.runs().list_runs(request, now));
        let Answer::Service(ServiceAnswer::Runs(listed)) = asked.await? else { return Err(wrong_answer().into()) };
        let mut list = listed?;
        // A snapshot below level 3 has no texts, so after a restart they are only in the stored log.
        let runs = list.runs.clone();
        let lookup = self.call(|cx| Some(cx.outputs.storage.as_ref()?.archive().0.messages().name_runs(runs))).await?;
        if let Some(lookup) = lookup
            && let Ok(named) = lookup.await
        {
            list.runs = named;
        }
        Ok(list)
    }

    /// Makes a claim by calling `begin` with the number of a request, and waits until the log has decided it.
    pub(super) async fn await_verdict(
        &self,
        begin: impl FnOnce(&mut Member, u64, Now) + Send + 'static,
    ) -> Result<Claim, ClaimError> {
        let node = self.clone();
        let (reply, answer) = oneshot::channel();
        let claimed = self.call(move |cx| {
            let claim = cx.outputs.replies.add(reply);
            begin(cx.member, claim, cx.now);
            // The turn exists from the moment of the claim. If the caller stops waiting, its drop withdraws the claim,
            // which would otherwise use up the key.
            Turn { node, claim: Some(claim), id: None, progress: Progress::Untold }
        });
        let mut turn = claimed.await?;
        let Answer::Service(ServiceAnswer::Claimed(verdict)) = answer.await.map_err(|_| Ended)? else {
            return Err(wrong_answer().into());
        };
        match verdict? {
            Verdict::Taken(run) => return Ok(Claim::Taken(run)),
            Verdict::TakenLongAgo(run) => return Ok(Claim::TakenLongAgo(run)),
            Verdict::Won(id) => turn.id = Some(id),
        }
        Ok(Claim::Won(turn))
    }

    /// Records the exit code of a run whose [`Turn`] is gone, because its member has restarted meanwhile. `claim` is
    /// the turn's [id](Turn::id). Returns true if the group has confirmed that in time, and the key still belongs to
    /// that claim.
    pub async fn finish_run(&self, key: RunKey, claim: MessageId, code: u8) -> bool {
        self.jobs().finish_run(key, claim, code, RunDetails::default()).await
    }

    /// Gives the member the end of a run with the number of a request. Returns true if that is confirmed in time.
    pub(super) async fn confirm_end(&self, end: impl FnOnce(&mut Member, u64) + Send + 'static) -> bool {
        let (reply, confirmed) = oneshot::channel();
        let begin = move |cx: Context<'_>| {
            end(cx.member, cx.outputs.replies.add(reply));
            confirm_timeout(cx.member.group())
        };
        let Ok(limit) = self.call(begin).await else { return false };
        matches!(runtime::timeout(limit, confirmed).await, Some(Ok(Answer::Service(ServiceAnswer::RunEnded))))
    }
}

impl Claim {
    /// Records that the work of a winning claim has begun, for a caller that does the work itself.
    fn begun(mut self) -> Self {
        if let Self::Won(turn) = &mut self {
            turn.begin();
        }
        self
    }
}

impl Turn {
    /// Returns the turn for a run that began before this member was restarted.
    pub(super) fn resumed(node: Node, request: u64, claim: MessageId) -> Self {
        Self { node, claim: Some(request), id: Some(claim), progress: Progress::Begun }
    }

    /// Returns the id of the claim that won, for [`Node::finish_run`].
    pub fn id(&self) -> MessageId {
        self.id.expect("a caller gets only turns that have won")
    }

    /// Notes that the runner may know that it has won, so only the runner can free the key.
    #[doc(hidden)]
    pub fn mark_told(&mut self) {
        self.progress = self.progress.max(Progress::Told);
    }

    /// Records that the work has begun, for which the other callers are waiting.
    #[doc(hidden)]
    pub fn begin(&mut self) {
        let Some(claim) = self.claim else { return };
        let is_news = self.progress < Progress::Begun;
        self.progress = Progress::Begun;
        if is_news {
            self.node.users.notices.send(Notice::TurnBegun(claim));
        }
    }

    /// Records that the work has ended with an exit code. Returns true if the group has confirmed that within 5 s, or
    /// three timeouts if that is longer.
    pub async fn finish(self, code: u8) -> bool {
        self.finish_with(code, RunDetails::default()).await
    }

    /// Like [`finish`](Self::finish), and also records the details of the run.
    #[doc(hidden)]
    pub async fn finish_with(mut self, code: u8, details: RunDetails) -> bool {
        let Some(claim) = self.claim.take() else { return false };
        self.node.confirm_end(move |member, request| member.runs().finish_run(claim, code, details, request)).await
    }

    /// Frees the key, because the work could not begin. Returns true if the group has confirmed that in the same time.
    /// The run counts as [missed](RunList::missed) until somebody claims the key again.
    pub async fn withdraw(mut self) -> bool {
        let Some(claim) = self.claim.take() else { return false };
        self.node.confirm_end(move |member, request| member.runs().end_run(claim, None, Some(request))).await
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        if let Some(claim) = self.claim {
            // Without a state, the member withdraws the claim.
            let state = (self.progress >= Progress::Told).then_some(RunState::Lost);
            self.node.users.notices.send(Notice::TurnDropped { claim, state });
        }
    }
}
