//! Decides who may take a name, and whom a name means when somebody is to be removed.
//!
//! The group's leader only makes sure that no two who are present share a name. Suppose that Ana's laptop, a member
//! called `ana`, is closed. A guest in a browser could then call himself `ana`, and pass for her. Or he could use the
//! name and leave, so that `remove ana` would hit him and leave the stolen laptop in the group.
//!
//! So a member with a data directory, which returns with the same id, is the *owner* of its name even while it is away.
//! Two sources say who that is. The group's register lists the last member to join under each name, and the removed
//! members. The chat remembers the people that this member has met, and the authors in its history.

use std::time::Instant;

use group::{Group, Name};
use overlay::PeerId;

use crate::access::hooks::Hook;
use crate::chat::Chat;
use crate::id::Person;
use crate::mention::EVERYONE;
use crate::names::ambiguity::AmbiguousName;
use crate::names::directory::Role;

/// Somebody whom a member wants to remove: see `Member::whom_to_remove`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Removable {
    /// A guest, by their last id.
    Guest(PeerId),
    /// A member, with its last name.
    Member(PeerId, Name),
    /// Whoever has this name according to the leader.
    Named(Name),
    /// Nobody, because the name could mean several people.
    Several(AmbiguousName),
}

/// Returns the member with a data directory that may return to a name, unless another member has that name at present.
/// One that is here under another name, or was removed, has no claim to it.
pub fn absent_owner(name: &Name, chat: &Chat, group: &Group) -> Option<PeerId> {
    let register = group.register();
    // The register keeps one member for each name, and a group that is founded anew may have none. So the chat's memory
    // is asked too.
    let mut owners = register.last_holder(name.as_str()).into_iter().chain(chat.owner(name.as_str()));
    let owner = owners.find(|id| !chat.is_here(&id.to_string()) && !register.is_barred(*id))?;
    if present_role(name.as_str(), chat).is_some_and(is_member) { None } else { Some(owner) }
}

/// Returns true if a user must not even ask the leader for a name.
pub fn is_refused(user: PeerId, name: &Name, chat: &Chat, group: &Group) -> bool {
    // The name of an account is reserved for its person, whether they are here or not.
    if let Some(account) = chat.guests().reserved(name.as_str()) {
        return account.person() != Person::of(user);
    }
    // A guest called `all` would capture the word that calls everyone.
    let is_special = || EVERYONE.contains(&name.key().as_str());
    // The leader would refuse the name of an owner that is here, but that owner may be gone by the time the leader
    // decides. `Role::Member` means a member with a data directory.
    let is_owned =
        || present_role(name.as_str(), chat) == Some(Role::Member) || absent_owner(name, chat, group).is_some();
    let is_imitation = || chat.look_alike(name, Some(Person::of(user))).is_some();
    // Those three rules bind guests only, but no user at all may pass for a webhook. The names under which webhooks
    // post end in a special mark.
    Hook::is_author(name) || (chat.is_guest(Person::of(user)) && (is_special() || is_owned() || is_imitation()))
}

/// Returns whom a name or an id means in a removal. A name means its present holder, or else its absent owner, or else
/// the guest who had it last.
pub fn whom_to_remove(given: &str, chat: &Chat, group: &Group) -> Option<Removable> {
    let guest = chat.find_guest(given);
    if let Some(id) = Name::id_in(given) {
        if guest.is_some() || chat.is_guest(Person::of(id)) {
            return Some(Removable::Guest(guest.unwrap_or(id)));
        }
        return removable_by_id(id, given, chat, group);
    }
    let name: Name = given.parse().ok()?;
    // A guest must not shield an absent member by having used its name, or by being slow to leave after their own
    // removal. So they count as its holder only while they are here with a valid token.
    let is_admitted = |guest: PeerId| chat.guests().get(Person::of(guest)).is_some();
    let is_held = chat.is_here(given) && guest.is_none_or(is_admitted);
    if !is_held && let Some(owner) = absent_owner(&name, chat, group) {
        return Some(Removable::Member(owner, name));
    }
    Some(match guest {
        Some(guest) => Removable::Guest(guest),
        None if is_held => Removable::Named(name),
        None => removable_author(name, chat, group),
    })
}

/// Returns the name of the member that a name or an id means, if this member knows of its removal.
pub(crate) fn removed_member(given: &str, chat: &Chat, group: &Group) -> Option<Name> {
    // This decides whether a private message is refused, so it looks first at whoever would get that message.
    let id = chat.directory().recipient_id(given).or_else(|| chat.find(given).map(|(id, _)| id))?;
    barred_name(id, group)
}

/// Returns the member that a name or an id means, if a restore has locked it out. It may have joined after the backup,
/// and then neither the register nor the history knows it.
pub fn locked_out_member(given: &str, chat: &Chat, group: &Group, now: Instant) -> Option<Removable> {
    for (id, member) in group.peer_view().locked_out(now) {
        let has_name = Name::key_of(&member.name) == Name::key_of(given) && !chat.is_here(given);
        if has_name || Name::id_in(given) == Some(id) {
            return Some(Removable::Member(id, member.name.parse().unwrap_or(Name::of_stranger(id))));
        }
    }
    None
}

/// Returns whom an id means, if it is not that of a guest. `given` is the id as it was typed.
fn removable_by_id(id: PeerId, given: &str, chat: &Chat, group: &Group) -> Option<Removable> {
    let Some((name, role)) = chat.person(id) else {
        // The chat has not met it, but the group may know it. For an id that it does not know, it makes up a name.
        // That will do for one that holds the level back, or nothing could get it out of the way.
        let is_known = |name: &Name| *name != Name::of_stranger(id) || group.holds_level_back(id);
        let registered = || Some(group.name_of(id)).filter(is_known);
        return barred_name(id, group).or_else(registered).map(|name| Removable::Member(id, name));
    };
    if is_member(role) {
        return Some(Removable::Member(id, name));
    }
    // A gateway's client cannot be removed, and the leader says why. The leader is asked by name, so that name must
    // still mean this client, or somebody else could be removed.
    let has_name = chat.find(name.as_str()) == Some((id, Role::User)) && chat.is_here(given);
    if has_name { Some(Removable::Named(name)) } else { None }
}

/// Returns whom a name means that has no holder, no absent owner and no guest. After two groups have merged, the
/// register may lack a member whose messages are in the history, and the leader could not find that one by name.
fn removable_author(name: Name, chat: &Chat, group: &Group) -> Removable {
    // The history records no renames, so a guess could ban somebody who had only borrowed the name.
    if let Err(ambiguous) = chat.directory().check_unambiguous(name.as_str()) {
        return Removable::Several(ambiguous);
    }
    // The leader is asked by name, except for a member whose name the register lacks and that is not removed yet.
    let is_registered = group.register().last_holder(name.as_str()).is_some();
    match chat.find(name.as_str()) {
        Some((id, Role::Member)) if !is_registered && !group.register().is_barred(id) => Removable::Member(id, name),
        _ => Removable::Named(name),
    }
}

/// Returns the role of whoever a name means, if they are here.
fn present_role(name: &str, chat: &Chat) -> Option<Role> {
    if chat.is_here(name) { chat.find(name).map(|(_, role)| role) } else { None }
}

/// Returns the name of a member, if the register lists it as removed.
fn barred_name(id: PeerId, group: &Group) -> Option<Name> {
    group.register().barred().find(|barred| barred.id == id).map(|barred| barred.name.clone())
}

/// Returns true for a member, with or without a data directory.
fn is_member(role: Role) -> bool {
    matches!(role, Role::Member | Role::Diskless)
}
