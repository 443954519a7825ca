//! The methods of [`Node`] for a service that works only while it leads, and for changing its group.
//!
//! Being elected is not enough to work safely, because a leader that is cut off does not know that it has been
//! replaced. So the work needs the lease, which expires unless a majority keeps renewing it. If three replicas call
//! [`Node::leading`], one gets a guard of the lease, and the others wait until it dies or [steps
//! down](Node::step_down).
//!
//! The other methods raise the level, or version, of the group's rules, and change the number of its voters.

use std::collections::BTreeMap;

use group::service::{Level, LevelObstacles, StepDownError, Tags, UpgradeError, VotersError};
use group::{Ended, Leader};
use member::Answer;
use overlay::PeerId;

use overlay::wording::OBSERVER;

use super::Node;
use crate::answer::wrong_answer;
use crate::services::leading::{Leading, Wait};

const LOG_TARGET: &str = "node::node::lead";

impl Node {
    /// Waits until this member holds the leader's lease, and returns a guard of it. Callers that wait during one lease
    /// all get a guard, with the same fencing token.
    ///
    /// In a group with [fixed voters](crate::Builder::voters), no two members have a valid guard at once, provided that
    /// their clocks drift by less than 2 %. Any other group can found a second history, which has a leader of its own.
    ///
    /// A member that holds or waits for a guard has *work*. With fixed voters the lead goes to the highest-ranked
    /// member that has work and can do it: see [`Leading::fail`] and
    /// [`Builder::host_check`](crate::Builder::host_check).
    ///
    /// ```no_run
    /// # async fn serve(node: folkmoot::Node) -> Result<(), folkmoot::Ended> {
    /// loop {
    ///     let guard = node.leading().await?;
    ///     println!("leading with the token {}", guard.fence());
    ///     guard.lost().await;
    /// }
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// This member has left. An [observer](crate::Builder::observer) would wait for ever, so it logs an error and fails
    /// in the same way, although it goes on running.
    pub async fn leading(&self) -> Result<Leading, Ended> {
        if self.is_observer() {
            tracing::error!(target: LOG_TARGET,
                "this member is an observer, and never gets a guard: leave out {OBSERVER}, or ask at a voter"
            );
            return Err(Ended);
        }
        // A member that waits for a guard counts as having work, and so attracts the lead. Dropping this tells it that
        // the wait is over, even if the caller cancels the future.
        let _wait = Wait(self.users.notices.clone());
        self.ask(|cx, reply| {
            cx.outputs.layers.guards.await_next(reply);
            // The caller may have given up before this closure runs.
            if cx.outputs.layers.guards.is_awaited() {
                cx.member.request_guard();
            }
        })
        .await
    }

    /// Returns true if this member was started as an [observer](crate::Builder::observer).
    #[doc(hidden)]
    pub fn is_observer(&self) -> bool {
        self.about.is_observer
    }

    /// Hands the lead over to the member called `heir`, or to the best other one, and returns the new leader.
    /// It first waits until the [guards](Self::leading) are dropped or have expired.
    ///
    /// This member leads again only when the lead falls vacant. A named heir keeps the lead against all present
    /// members, as long as it can do the work. With fixed voters any member can name the heir, whose rest then ends.
    ///
    /// # Errors
    ///
    /// This member does not lead, there is no such successor or it must not work, or nobody took over.
    pub async fn step_down(&self, heir: Option<&str>) -> Result<Leader, StepDownError> {
        let heir = heir.map(str::to_owned);
        let asked = self.ask_member(move |member, request, now| member.hand_over(request, heir.as_deref(), now));
        let Answer::HandedOver(verdict) = asked.await? else { return Err(wrong_answer().into()) };
        verdict
    }

    /// Returns the tags of this member and of those in reach, as far as they have any.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn tags(&self) -> Result<BTreeMap<PeerId, Tags>, Ended> {
        self.call(|cx| cx.member.group().tags().clone()).await
    }

    /// Waits until a group with fixed voters has reached [`Level`] 3, which it does by itself. Returns its level.
    ///
    /// # Errors
    ///
    /// See [`UpgradeError`].
    pub async fn upgrade(&self) -> Result<Level, UpgradeError> {
        self.upgrade_to(Level::THREE).await
    }

    /// Raises a group with fixed voters to `goal` and no further, which keeps the way back to the versions that
    /// understand it. Returns the group's level, which is higher if it had passed `goal` before.
    ///
    /// # Errors
    ///
    /// See [`UpgradeError`].
    pub async fn upgrade_to(&self, goal: Level) -> Result<Level, UpgradeError> {
        let asked = self.ask_member(move |member, request, now| member.upgrade_to(request, goal, now));
        let Answer::Upgraded(verdict) = asked.await? else { return Err(wrong_answer().into()) };
        verdict
    }

    /// Returns what keeps the group below [`Level`] 4, or `None` once it is there. Until then, a text that is
    /// [retracted](crate::Speaker::retract) or [edited](crate::Speaker::edit) is only hidden.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn level_obstacles(&self) -> Result<Option<LevelObstacles>, Ended> {
        self.call(|cx| cx.member.group().level_obstacles(cx.now.instant)).await
    }

    /// Moves a group with fixed voters to 1, 3, 5 or 7 of them, and returns once the new voters have confirmed that.
    /// Any member may call it, from level 2 on. Repeating a call is harmless.
    ///
    /// Growing takes a spare for each new seat. When the group shrinks, the other voters stay members, as spares.
    ///
    /// # Errors
    ///
    /// See [`VotersError`].
    pub async fn set_voters(&self, count: usize) -> Result<(), VotersError> {
        let count = count.try_into()?;
        let asked = self.ask_member(move |member, request, now| member.set_voters(request, count, now));
        let Answer::VotersChanged(verdict) = asked.await? else { return Err(wrong_answer().into()) };
        verdict
    }

    /// Returns how many more members with a data directory must join before a [takeover](Self::takeover) is possible.
    /// With fixed voters it needs a majority of their number; other groups need none.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn disks_lacking(&self) -> Result<usize, Ended> {
        self.call(|cx| cx.member.group().history().log().disks_lacking()).await
    }
}
