//! Removes members from the group, and lets them back in.
//!
//! A removal bans an id. But if Ana removes Cy, he still has the group's secret, and can make a new id in a second. So
//! in a group of laptops, [`Removals::end_invitations`] also writes down the ids that Ana's member knows, without his.
//! The secret then admits only those on that list, the roll, and anybody else needs a new invitation.
//!
//! A peer can thus be kept out by a ban or by the roll, and [`Node::allow`] lifts both. Decision 48 in `docs/decisions`
//! has the design.

use chat::identity::Removable;
use group::{AllowError, Ended, LeaderError, Name, RemoveError};
use member::Answer;
use overlay::PeerId;

use super::Node;
use crate::answer::wrong_answer;
use crate::status::roll;

impl Node {
    /// Removes a member for good: everybody ends its links, and refuses its id from now on. If nobody has the name,
    /// this concerns who had it last, with a data directory. Returns the id.
    ///
    /// A removed member that still has the group's secret can join under another id.
    ///
    /// # Errors
    ///
    /// The leader refuses, no leader answered within 5 s, or this member has left. With fixed voters, the removal of a
    /// voter or a spare also fails unless the group has a quorum, and keeps it without that member.
    pub async fn remove(&self, name: Name) -> Result<PeerId, RemoveError> {
        let asked = self.ask_group(move |group, id, now| group.remove(id, name, now));
        let Answer::Removed(removed) = asked.await.map_err(LeaderError::from)? else {
            return Err(LeaderError::from(wrong_answer()).into());
        };
        removed
    }

    /// Lets a removed peer join again, or a laptop that the removal of another has shut out.
    ///
    /// # Errors
    ///
    /// The peer is not kept out, no leader answered within 5 s, or this member has left.
    pub async fn allow(&self, peer: PeerId) -> Result<(), AllowError> {
        // A laptop that a remover did not know has no ban, and lacks only its place on the roll.
        let is_known = self.call(move |cx| roll::known_members(cx.member).contains(&peer)).await;
        let lacks_only_place = is_known.map_err(LeaderError::from)? && self.mesh.is_off_roll(peer);
        if !lacks_only_place {
            let asked = self.ask_group(move |group, id, now| group.allow(id, peer, now));
            let Answer::Allowed(outcome) = asked.await.map_err(LeaderError::from)? else {
                return Err(LeaderError::from(wrong_answer()).into());
            };
            outcome?;
        }
        self.mesh.add_to_roll(peer);
        self.mesh.settle_roll().await;
        Ok(())
    }
}

/// The steps of the command `remove`, which must tell apart people who share a name.
#[derive(Clone, Copy, Debug)]
pub struct Removals<'a> {
    node: &'a Node,
}

impl Node {
    /// Returns the questions and commands that the program needs to remove somebody.
    #[doc(hidden)]
    pub fn removals(&self) -> Removals<'_> {
        Removals { node: self }
    }
}

impl Removals<'_> {
    /// Returns whom a name or an id means in a removal.
    pub async fn whom_to_remove(self, given: &str) -> Result<Option<Removable>, Ended> {
        let given = given.to_owned();
        // A member that a restore has locked out may have joined after the backup, and then the group's lists of names
        // lack it.
        self.node
            .call(move |cx| cx.member.locked_out_member(&given, cx.now).or_else(|| cx.member.whom_to_remove(&given)))
            .await
    }

    /// Returns the other members, the accounts and the guests with a name who can still get in.
    pub async fn namesakes(self, name: &str) -> Result<Vec<PeerId>, Ended> {
        let name = name.to_owned();
        self.node.call(move |cx| cx.member.chat().directory().namesakes(&name)).await
    }

    /// Makes the earlier invitations of a group of laptops admit nobody new, because a removed member has them. Returns
    /// the laptops that have not heard of that, or `None` if the invitations go on working.
    ///
    /// A removal that `is_repeated` spares the invitations that were made since the first one.
    pub async fn end_invitations(self, removed: PeerId, is_repeated: bool) -> Result<Option<Vec<Name>>, Ended> {
        let Node { mesh, .. } = self.node;
        if !self.node.call(move |cx| cx.member.group().voter_view().has_only_laptops(removed)).await? {
            return Ok(None);
        }
        let is_done = is_repeated && mesh.is_off_roll(removed);
        let known = self.node.call(|cx| roll::known_members(cx.member)).await?;
        if !is_done {
            let is_removed = mesh.remove_from_roll(removed, known);
            if !is_removed {
                return Ok(None);
            }
        }
        let Some(mut unaware) = mesh.settle_roll().await else { return Ok(None) };
        let mut names: Vec<Name> = self
            .node
            .call(move |cx| {
                unaware.retain(|peer| !cx.member.group().register().is_barred(*peer));
                unaware.into_iter().map(|peer| roll::name_of(peer, cx.member)).collect()
            })
            .await?;
        names.sort();
        Ok(Some(names))
    }

    /// Removes the member with this id, whoever has its name now.
    pub async fn remove_member(self, peer: PeerId, name: Name) -> Result<PeerId, RemoveError> {
        let asked = self.node.ask_group(move |group, id, now| group.remove_peer(id, peer, name, now));
        let Answer::Removed(removed) = asked.await.map_err(LeaderError::from)? else {
            return Err(LeaderError::from(wrong_answer()).into());
        };
        removed
    }
}
