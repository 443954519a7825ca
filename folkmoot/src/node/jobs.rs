//! What the program needs to run jobs in other processes, which may start late, fail to start, or outlive the member.
//!
//! A program that embeds the library does its work itself, so [`Node::claim`] is enough for it. `folkmoot run --once`
//! works in steps instead. It wins the key with [`Jobs::claim_waiting`], and the run begins only when the command has
//! started. So a command that cannot start does not use up the key. If the member is restarted meanwhile,
//! [`Jobs::resume_run`] picks the run up again.
//!
//! The other methods serve `folkmoot run --on-leader`, whose job must have stopped before the lead moves on.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::channel::oneshot;
use group::Ended;
use group::service::{FamilyName, FamilyRecord, OldRun, RunKey, RunName, Stoppability};
use history::MessageId;
use member::Answer;
use services::once::{ClaimError, RunDetails, confirm_timeout};
use services::output::ServiceAnswer;
use transport::runtime;

use super::{Claim, Node, Turn};
use crate::answer::wrong_answer;
use crate::driver::Context;
use crate::services::leading::Leading;
use crate::time::clock::now;

/// The jobs that run beside one member.
#[derive(Clone, Copy, Debug)]
pub struct Jobs<'a> {
    node: &'a Node,
}

impl Node {
    /// Returns the commands for jobs that run in other processes.
    #[doc(hidden)]
    pub fn jobs(&self) -> Jobs<'_> {
        Jobs { node: self }
    }
}

impl Jobs<'_> {
    /// Like [`Node::claim_named`], but the turn is withdrawn if it is dropped before [`Turn::begin`].
    pub async fn claim_without_beginning(self, name: RunName) -> Result<Claim, ClaimError> {
        self.claim_waiting(name, Duration::ZERO).await
    }

    /// Like [`claim_without_beginning`](Self::claim_without_beginning), and waits this long for a verdict, up to an
    /// hour.
    pub async fn claim_waiting(self, name: RunName, wait: Duration) -> Result<Claim, ClaimError> {
        self.node.await_verdict(move |member, request, now| member.runs().claim_named(request, name, wait, now)).await
    }

    /// Like [`Node::finish_run`], and also records the details of the run.
    pub async fn finish_run(self, key: RunKey, claim: MessageId, code: u8, details: RunDetails) -> bool {
        let node = self.node;
        // Only a group with fixed voters has an initial configuration, and only such a group has once-keys.
        if node.call(|cx| cx.member.group().initial_config().is_none()).await != Ok(false) {
            return false;
        }
        let is_confirmed = node
            .confirm_end(move |member, request| member.runs().finish_earlier_run((key, claim), code, details, request));
        is_confirmed.await
            && node.call(move |cx| cx.member.group().run(key).map(|run| run.claim)).await == Ok(Some(claim))
    }

    /// Returns what is left of a run that is too old for [`Node::runs`] to list.
    pub async fn old_run(self, key: RunKey) -> Result<Option<(OldRun, RunDetails)>, Ended> {
        let look_up = move |cx: Context<'_>| {
            let group = cx.member.group();
            let output = group.run_output(key).unwrap_or_default().into();
            Some((group.old_run(key)?, RunDetails { duration: group.run_duration(key), output }))
        };
        self.node.call(look_up).await
    }

    /// Returns when each recurring job last succeeded and failed, as far as this member knows.
    pub async fn families(self) -> Result<BTreeMap<FamilyName, FamilyRecord>, Ended> {
        self.node.call(|cx| cx.member.group().run_families().clone()).await
    }

    /// Records that a run could not start, and withdraws a `claim` whose [`Turn`] is gone. Returns true if the group
    /// has confirmed that withdrawal in time.
    pub async fn miss_run(
        self,
        name: RunName,
        claim: Option<MessageId>,
        reason: Option<String>,
    ) -> Result<bool, ClaimError> {
        let (reply, confirmed) = oneshot::channel();
        let begin = move |cx: Context<'_>| {
            let replies = &mut cx.outputs.replies;
            // Without a claim there is no withdrawal to confirm. `reply` is then dropped, which ends the wait below.
            let request = if claim.is_some() { replies.add(reply) } else { replies.next_number() };
            cx.member.runs().miss_run(request, name, claim, reason.as_deref(), cx.now)?;
            Ok::<_, ClaimError>(confirm_timeout(cx.member.group()))
        };
        let limit = self.node.call(begin).await??;
        Ok(matches!(runtime::timeout(limit, confirmed).await, Some(Ok(Answer::Service(ServiceAnswer::RunEnded)))))
    }

    /// Returns a new turn for a run that has outlived this member's last process, unless it is unknown or has ended.
    pub async fn resume_run(self, name: RunName, claim: MessageId) -> Result<Option<Turn>, Ended> {
        let node = self.node.clone();
        let resume = move |cx: Context<'_>| {
            let request = cx.outputs.replies.next_number();
            let is_resumed = cx.member.runs().resume_run(request, &name, claim, cx.now);
            if is_resumed { Some(Turn::resumed(node, request, claim)) } else { None }
        };
        self.node.call(resume).await
    }

    /// Returns how much longer than usual [`Node::leave`] may take, because the disk has yet to store a
    /// withdrawal or a missed run, or to erase a text.
    pub fn exit_delay(self) -> Duration {
        self.node.shared.exit_delay()
    }

    /// Bars this member from work for a reason that no check shows, or lifts that.
    pub async fn set_obstruction(self, reason: Option<String>) -> Result<(), Ended> {
        self.node.call(|cx| cx.member.set_obstruction(reason)).await
    }

    /// Says whether this member is permitted to stop its job. While it is not, it keeps the lead, unless it leaves.
    pub async fn set_stoppability(self, stoppability: Stoppability) -> Result<(), Ended> {
        self.node.call(move |cx| cx.member.set_stoppability(stoppability, cx.now)).await
    }

    /// Returns true if no other member is present, and no other voter is missing.
    pub async fn is_only_member(self) -> Result<bool, Ended> {
        let is_only = |cx: Context<'_>| {
            let group = cx.member.group();
            group.roster().count() <= 1 && group.history().log().voters().len() <= 1
        };
        self.node.call(is_only).await
    }

    /// Leaves this member without work, because its job has ended with success. Returns once a person names the member
    /// in a [step-down](Node::step_down), so that the job should run again.
    pub async fn finish_and_await_rerun(self) -> Result<(), Ended> {
        let asked = self.node.ask_member(|member, request, _| member.finish_job(request));
        let Answer::Service(ServiceAnswer::RerunJob) = asked.await? else { return Err(wrong_answer()) };
        Ok(())
    }

    /// Ends the lease of a guard that is still valid, so that the next one has a greater token.
    pub async fn forfeit(self, guard: Leading) -> Result<(), Ended> {
        self.node
            .call(move |cx| {
                if guard.is_valid() {
                    cx.member.group_mut().forfeit_lease(cx.now);
                }
            })
            .await
    }

    /// Lets a spare take this member's seat while its work is still stopping. [`Node::leave`] must follow.
    pub async fn give_up_seat(self) -> Result<(), Ended> {
        self.node.call(|cx| cx.member.give_up_seat(cx.now)).await
    }

    /// Returns how much longer this leaving member may wait for a spare to take its seat, if it has found one.
    pub fn seat_delay(self) -> Option<Duration> {
        let deadline = self.node.shared.seat_deadline.get()?;
        Some(deadline.saturating_duration_since(now().instant))
    }
}
