//! Removing members from the group, and letting them back in.

use std::collections::BTreeSet;

use group::{AllowError, Ended, LeaderError, Name, RemoveError};
use member::{Member, Removable};
use overlay::PeerId;

use super::Node;
use crate::driver::Caller;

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
        self.ask_group(Caller::Removed, move |group, id, now| group.remove(id, name, now))
            .await
            .map_err(LeaderError::from)?
    }

    /// Lets a removed peer join again.
    ///
    /// # Errors
    ///
    /// The peer is not barred, no leader answered within 5 s, or this member has left.
    pub async fn allow(&self, peer: PeerId) -> Result<(), AllowError> {
        self.ask_group(Caller::Allowed, move |group, id, now| group.allow(id, peer, now))
            .await
            .map_err(LeaderError::from)??;
        self.mesh.add_to_roll(peer);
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
    pub async fn end_invitations(self, removed: PeerId) -> Result<Option<Vec<Name>>, Ended> {
        let Some(laptops) = self.node.call(move |cx| known_laptops(cx.member, removed)).await? else { return Ok(None) };
        let Some(unaware) = self.node.mesh.remove_from_roll(removed, laptops).await else { return Ok(None) };
        Ok(Some(self.node.call(move |cx| names_of_staying(cx.member, unaware)).await?))
    }

    /// Removes the member with this id, whoever has its name now.
    pub async fn remove_member(self, peer: PeerId, name: Name) -> Result<PeerId, RemoveError> {
        let asked = self.node.ask_group(Caller::Removed, move |group, id, now| group.remove_peer(id, peer, name, now));
        asked.await.map_err(LeaderError::from)?
    }
}

/// Returns the identities for a first roll, or `None` if the group cannot have one.
fn known_laptops(member: &Member, removed: PeerId) -> Option<BTreeSet<PeerId>> {
    let mut laptops = member.group().voter_view().laptops(removed)?;
    // The group remembers only the last holder of a name, but one person may have two laptops under theirs.
    laptops.extend(member.chat().directory().members_with_disks().into_iter().map(|(peer, _)| peer));
    laptops.retain(|peer| *peer != removed && !member.group().register().is_barred(*peer));
    Some(laptops)
}

/// Returns the names of those peers that are not removed, in order.
fn names_of_staying(member: &Member, peers: Vec<PeerId>) -> Vec<Name> {
    let mut names = Vec::new();
    for peer in peers.into_iter().filter(|peer| !member.group().register().is_barred(*peer)) {
        names.push(member.chat().directory().last_name(peer).unwrap_or_else(|| member.group().name_of(peer)));
    }
    names.sort();
    names
}
