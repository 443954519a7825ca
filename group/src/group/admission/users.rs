//! Admits, drops and renames users at the leader, so that no two of them have the same name.
//!
//! Suppose that Ben runs no member, and chats through the gateway port of host b, his home. Only the leader edits the
//! roster, which lists such users beside each member's own, so b sends it a claim: "Ben is here", and later "Ben is
//! gone". A home repeats each claim until the roster agrees or the leader refuses it, so a claim that is ignored here
//! is not lost.
//!
//! A new user is refused if somebody else holds the name. A user who was in the chat before, as when two groups meet,
//! is in the middle of a conversation, and gets a numbered name such as `ben-2` instead.

use std::collections::BTreeSet;

use overlay::PeerId;
use tracing::info;

use super::{LOG_TARGET, drop_holder, has_ended, is_gone};
use crate::error::NameRefusal;
use crate::group::context::Context;
use crate::group::members::Members;
use crate::message::{Claim, Join};
use crate::name::Name;
use crate::roster::{Edit, MAX_USERS, Roster, User, UserId};

/// A user who was in the chat before, and whom the roster lacks.
struct Returning {
    id: UserId,
    name: Name,
}

/// A user whom the leader does not admit.
pub(crate) struct RefusedUser {
    pub(crate) user: PeerId,
    /// The name that they asked for.
    pub(crate) name: Name,
    pub(crate) refusal: NameRefusal,
}

/// Applies the claims of a home about its users, if this peer leads. Returns the users who are refused.
pub(crate) fn follow_claims(
    members: &mut Members,
    home: PeerId,
    claims: Vec<(PeerId, Claim)>,
    cx: &mut Context,
) -> Vec<RefusedUser> {
    let mut refused = Vec::new();
    // Users belong to one run of their home's process, from its start to its end. So a home that has restarted must be
    // admitted again first.
    if !members.leads() || !members.lists_run_of(home) {
        return refused;
    }
    let mut returning = Vec::new();
    // No honest home has more users than the whole group may have. The limit bounds the work for one message.
    for (user, claim) in claims.into_iter().take(MAX_USERS) {
        let id = UserId { home, user };
        let is_listed = members.roster().is_some_and(|roster| roster.user(id).is_some());
        match claim {
            // Dropping a member's own user would drop the whole member, which is not for a claim to decide.
            Claim::Gone(why) if is_listed && !id.is_member() => members.edit(Edit::Drop(id, why)),
            // Here `member` means that the user was in the chat before.
            Claim::Here(Join { name, member: true }) if !is_listed => returning.push(Returning { id, name }),
            Claim::Here(Join { name, .. }) if !is_listed => match admit_new(members, id, &name, cx) {
                Ok(()) => info!(target: LOG_TARGET, %user, %name, %home, "admitted to a gateway"),
                Err(refusal) => refused.push(RefusedUser { user, name, refusal }),
            },
            // The roster agrees already, or the claim is that the member's own user is gone.
            Claim::Here(_) | Claim::Gone(_) => {}
        }
    }
    admit_returning(members, returning, cx);
    members.refresh(&[], cx);
    refused
}

/// Gives a user, who may be a member's own, another name. Returns `None` if this peer does not lead, or if its roster
/// lacks the user.
pub(crate) fn rename(
    members: &mut Members,
    id: UserId,
    name: &Name,
    cx: &mut Context,
) -> Option<Result<(), NameRefusal>> {
    let user = members.roster_as_leader()?.user(id)?.clone();
    // A request may be repeated, and then gets the same answer without another edit.
    if user.name == *name {
        return Some(Ok(()));
    }
    if let Err(refusal) = free_name_for(id, name, members) {
        return Some(Err(refusal));
    }
    info!(target: LOG_TARGET, user = %id.user, from = %user.name, to = %name, "renamed");
    members.edit(Edit::User(id, User { name: name.clone(), formerly: None, ..user }));
    members.refresh(&[], cx);
    Some(Ok(()))
}

/// Admits a new user under exactly the name that they ask for, or not at all.
fn admit_new(members: &mut Members, id: UserId, name: &Name, cx: &Context) -> Result<(), NameRefusal> {
    free_name_for(id, name, members)?;
    if members.roster().is_none_or(|roster| roster.room_for_users() == 0) {
        return Err(NameRefusal::TooManyUsers);
    }
    members.admit_user(id, name.clone(), name, cx);
    Ok(())
}

/// Admits users who were in the chat before, as far as there is room. Those whose names clash get numbered ones.
///
/// Two groups may meet with a thousand users each, so the roster is searched once for all of them.
fn admit_returning(members: &mut Members, users: Vec<Returning>, cx: &Context) {
    if users.is_empty() {
        return;
    }
    // A holder whose home has ended (it is dead, or has closed its connection) is dropped first, so that nobody is
    // renamed because of a dead entry.
    let wanted: BTreeSet<_> = users.iter().map(|user| user.name.key()).collect();
    let everybody = members.roster().into_iter().flat_map(Roster::everybody);
    let dead = everybody.filter(|(holder, user)| wanted.contains(&user.name.key()) && has_ended(members, holder.home));
    for holder in dead.map(|(holder, _)| holder).collect::<Vec<_>>() {
        members.edit(drop_holder(members, holder));
    }

    let Some(roster) = members.roster() else { return };
    let room = roster.room_for_users();
    let mut names = roster.names();
    for Returning { id, name } in users.into_iter().take(room) {
        let given = names.give(&name);
        info!(target: LOG_TARGET, user = %id.user, name = %given, "taken in");
        members.admit_user(id, given, &name, cx);
    }
}

/// Makes sure that nobody but `user` has a name, by dropping a holder who is gone. Fails if the holder is not gone. A
/// gateway's user is gone as soon as their home is out of reach, and a member only once it is known to be dead.
fn free_name_for(user: UserId, name: &Name, members: &mut Members) -> Result<(), NameRefusal> {
    let holder = members.roster().and_then(|roster| roster.holder(name.as_str()));
    // Names are compared regardless of case, so a user who goes from `ben` to `Ben` is the holder of both.
    let Some(holder) = holder.filter(|holder| *holder != user) else { return Ok(()) };
    if !is_gone(members, holder) {
        return Err(NameRefusal::InUse);
    }
    members.edit(drop_holder(members, holder));
    Ok(())
}
