//! The lead as services use it: the guard of the lease, stepping down, and the tags by which clients find the leader.

use std::collections::BTreeMap;
use std::time::Duration;

use group::service::{StepDownError, Tags};
use group::{Ended, Leader};
use overlay::PeerId;
use transport::runtime;

use super::Node;
use crate::services::leading::Leading;

/// The pause between two looks at a handover.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

/// The longest wait for a successor, once the lease is released.
const SUCCESSION_TIMEOUT: Duration = Duration::from_secs(5);

impl Node {
    /// Waits until this member holds the leader's lease, and returns a guard of it. Callers that wait during one lease
    /// all get a guard, with the same fencing token.
    ///
    /// In a group with [fixed voters](crate::Builder::voters), no two members have a valid guard at once, provided that
    /// their clocks drift by less than 2 %. Any other group can found a second history, which has a leader of its own.
    ///
    /// ```no_run
    /// # async fn serve(node: node::Node) -> Result<(), node::Ended> {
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
    /// This member has left.
    pub async fn leading(&self) -> Result<Leading, Ended> {
        self.ask(|cx, reply| {
            cx.outputs.layers.guards.await_next(reply);
            cx.member.request_guard();
        })
        .await
    }

    /// Hands the lead over to the member called `heir`, or to the highest-ranked other one, and returns the new leader.
    /// It first waits until the [guards](Self::leading) are dropped or have expired.
    ///
    /// This member leads again only when the lead falls vacant. A named heir keeps the lead against all present members.
    ///
    /// # Errors
    ///
    /// This member does not lead, there is no such successor, or nobody took over.
    pub async fn step_down(&self, heir: Option<&str>) -> Result<Leader, StepDownError> {
        let heir = heir.map(str::to_owned);
        self.call(move |cx| cx.member.group_mut().step_down(heir.as_deref(), cx.now)).await??;
        while self.call(|cx| cx.member.group().is_releasing()).await? {
            runtime::sleep(LOOK_INTERVAL).await;
        }
        let elected = async {
            loop {
                match self.leader().await? {
                    Some(leader) => return Ok::<_, Ended>(leader),
                    None => runtime::sleep(LOOK_INTERVAL).await,
                }
            }
        };
        let leader = runtime::timeout(SUCCESSION_TIMEOUT, elected).await.transpose()?;
        leader.filter(|leader| !leader.me).ok_or(StepDownError::Declined)
    }

    /// Returns the tags of this member and of those in reach, as far as they have any.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn tags(&self) -> Result<BTreeMap<PeerId, Tags>, Ended> {
        self.call(|cx| cx.member.group().tags().clone()).await
    }

    /// Returns the name of another member that leads without being a voter.
    #[cfg(feature = "cli")]
    pub(crate) async fn leading_outsider(&self) -> Result<Option<group::Name>, Ended> {
        self.call(|cx| {
            let is_outsider =
                |leader: &&Leader| !leader.me && !cx.member.group().history().log().voters().contains(&leader.id);
            cx.member.group().leader().filter(is_outsider).map(|leader| leader.name.clone())
        })
        .await
    }

    /// Returns true if the voters are fixed, and those in reach are a majority only with the member of this name.
    #[cfg(feature = "cli")]
    pub(crate) async fn needs_vote_of(&self, name: group::Name) -> Result<bool, Ended> {
        self.call(move |cx| {
            let (log, members) = (cx.member.group().history().log(), cx.member.group().members());
            let stays = |voter| members.iter().any(|member| member.id == voter && member.name.key() != name.key());
            log.fixed_voters().is_some() && cx.member.group().has_quorum() && !log.has_majorities(stays)
        })
        .await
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
