//! Giving up lost voters at any member.

use group::{Awaited, Ended, Name};
use member::takeovers::{GiveUpError, LostMember, NotLost, TakenOver};
use overlay::PeerId;

use super::Node;
use crate::driver::Caller;

impl Node {
    /// Returns the voters that the group lacks for a quorum, or `None` if its voters are fixed.
    #[doc(hidden)]
    pub async fn awaited(&self) -> Result<Option<Awaited>, Ended> {
        self.call(|cx| cx.member.group().charter().is_none().then(|| cx.member.group().awaited())).await
    }

    /// Returns true for the member of `folkmoot open` in a group without fixed voters.
    #[doc(hidden)]
    pub async fn is_among_laptops(&self) -> Result<bool, Ended> {
        self.call(|cx| cx.member.group().is_among_laptops()).await
    }

    /// Returns true if a peer has a vote in a group without fixed voters.
    #[doc(hidden)]
    pub async fn is_unfixed_voter(&self, peer: PeerId) -> Result<bool, Ended> {
        self.call(move |cx| {
            let group = cx.member.group();
            group.charter().is_none() && group.history().log().voters().contains(&peer)
        })
        .await
    }

    /// Returns true if a removal would leave no majority of the fixed voters allowed in.
    #[doc(hidden)]
    pub async fn would_bar_majority(&self, name: Name) -> Result<bool, Ended> {
        self.call(move |cx| cx.member.group().would_bar_majority(&name)).await
    }

    /// Has the leader take over without the named voters, and waits a while for a quorum.
    #[doc(hidden)]
    pub async fn request_takeover(&self, lost: Vec<String>) -> Result<Result<TakenOver, GiveUpError>, Ended> {
        self.ask_member(Caller::TakenOver, move |member, request, now| member.request_takeover(request, lost, now))
            .await
    }

    /// Returns whom a name or an id means in `remove --lost`.
    #[doc(hidden)]
    pub async fn find_lost(&self, given: &str) -> Result<Result<LostMember, NotLost>, Ended> {
        let given = given.to_owned();
        self.call(move |cx| cx.member.find_lost(&given)).await
    }

    /// Removes an absent member, gives up its vote, and waits until messages are confirmed.
    #[doc(hidden)]
    pub async fn remove_lost(&self, lost: LostMember) -> Result<Result<(), GiveUpError>, Ended> {
        self.ask_member(Caller::GivenUp, move |member, request, now| member.remove_lost(request, lost, now)).await
    }

    /// Gives up votes without removing anybody, and waits until messages are confirmed.
    #[doc(hidden)]
    pub async fn give_up_voters(&self, voters: Vec<PeerId>) -> Result<Result<(), GiveUpError>, Ended> {
        self.ask_member(Caller::GivenUp, move |member, request, now| member.give_up_voters(request, voters, now)).await
    }
}
