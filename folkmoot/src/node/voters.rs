//! What the program needs to give up lost voters, and to say who is missing.
//!
//! For example, `remove --lost bob` first asks [`Voters::find_lost`] whom the name means. [`Voters::remove_lost`] then
//! removes that member, has the leader take over without its vote, and returns once messages are confirmed again.

use group::{Awaited, AwaitedVoter, Ended, Name};
use member::Answer;
use member::takeovers::{GiveUpError, LostMember, NotLost, TakenOver};
use overlay::PeerId;

use super::Node;
use crate::answer::wrong_answer;

/// The voters of a group, through one member.
#[derive(Clone, Copy, Debug)]
pub struct Voters<'a> {
    node: &'a Node,
}

impl Node {
    /// Returns the questions and commands about voters.
    #[doc(hidden)]
    pub fn voters(&self) -> Voters<'_> {
        Voters { node: self }
    }
}

impl Voters<'_> {
    /// Returns the voters that the group lacks for a quorum, or `None` if its voters are fixed.
    pub async fn awaited(self) -> Result<Option<Awaited>, Ended> {
        self.node
            .call(|cx| cx.member.group().initial_config().is_none().then(|| cx.member.group().voter_view().awaited()))
            .await
    }

    /// Returns the voters whose votes are missing, even if the others are a quorum.
    pub async fn missing(self) -> Result<Vec<AwaitedVoter>, Ended> {
        self.node.call(|cx| cx.member.group().voter_view().missing()).await
    }

    /// Returns the members that have to answer before a group without a quorum goes on by itself. Returns `None` if it
    /// cannot do that.
    pub async fn healing_awaits(self) -> Result<Option<Vec<Name>>, Ended> {
        self.node.call(|cx| cx.member.healing_awaits().map(<[Name]>::to_vec)).await
    }

    /// Returns true if the group has given up the voters of all these names by itself, and has a quorum.
    pub async fn has_healed_without(self, names: Vec<String>) -> Result<bool, Ended> {
        self.node.call(move |cx| cx.member.has_healed_without(&names)).await
    }

    /// Returns true for the member of `folkmoot open` in a group without fixed voters.
    pub async fn is_among_laptops(self) -> Result<bool, Ended> {
        self.node.call(|cx| cx.member.group().voter_view().is_among_laptops()).await
    }

    /// Returns true for a member that is no person: a fixed voter, a spare or a headless observer.
    pub async fn is_server(self, peer: PeerId) -> Result<bool, Ended> {
        self.node.call(move |cx| cx.member.group().voter_view().is_server(peer)).await
    }

    /// Returns true if a peer has a vote in a group without fixed voters.
    pub async fn is_unfixed_voter(self, peer: PeerId) -> Result<bool, Ended> {
        self.node
            .call(move |cx| {
                let group = cx.member.group();
                group.initial_config().is_none() && group.history().log().voters().contains(&peer)
            })
            .await
    }

    /// Has the leader take over without the named voters, and waits a while for a quorum.
    pub async fn request_takeover(self, lost: Vec<String>) -> Result<Result<TakenOver, GiveUpError>, Ended> {
        let asked =
            self.node.ask_member(move |member, request, now| member.lost_voters().request_takeover(request, lost, now));
        let Answer::TakenOver(verdict) = asked.await? else { return Err(wrong_answer()) };
        Ok(verdict)
    }

    /// Returns whom a name or an id means in `remove --lost`.
    pub async fn find_lost(self, given: &str) -> Result<Result<LostMember, NotLost>, Ended> {
        let given = given.to_owned();
        self.node.call(move |cx| cx.member.find_lost(&given)).await
    }

    /// Removes an absent member, gives up its vote, and waits until messages are confirmed.
    pub async fn remove_lost(self, lost: LostMember) -> Result<Result<(), GiveUpError>, Ended> {
        let asked =
            self.node.ask_member(move |member, request, now| member.lost_voters().remove_lost(request, lost, now));
        let Answer::GivenUp(verdict) = asked.await? else { return Err(wrong_answer()) };
        Ok(verdict)
    }

    /// Gives up votes without removing anybody, and waits until messages are confirmed.
    pub async fn give_up(self, voters: Vec<PeerId>) -> Result<Result<(), GiveUpError>, Ended> {
        let asked =
            self.node.ask_member(move |member, request, now| member.lost_voters().give_up(request, voters, now));
        let Answer::GivenUp(verdict) = asked.await? else { return Err(wrong_answer()) };
        Ok(verdict)
    }
}
