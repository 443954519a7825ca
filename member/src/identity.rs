//! Whom a name belongs to, and whom it means.

use chat::mention::EVERYONE;
use chat::{AmbiguousName, Chat, Hook, Person, Role};
use group::{Group, Name};
use overlay::PeerId;

/// Somebody whom a member wants to remove: see [`Member::whom_to_remove`](crate::Member::whom_to_remove).
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Removable {
    /// A guest, by their last id.
    Guest(PeerId),
    /// A member, with its last name.
    Member(PeerId, Name),
    /// Whoever has this name according to the leader.
    Named(Name),
    /// Nobody, because the name could mean several people.
    #[doc(hidden)]
    Several(AmbiguousName),
}

/// Returns the member with a data directory that may return to a name.
pub(crate) fn absent_owner(name: &Name, chat: &Chat, group: &Group) -> Option<PeerId> {
    let is_here = |id: &PeerId| chat.is_here(&id.to_string());
    let registered = group.register().last_holder(name.as_str());
    // The register keeps one member for each name, and a group that is founded anew may have none.
    let mut owners = registered.into_iter().chain(chat.owner(name.as_str()));
    let is_taken = || chat.is_here(name.as_str()) && chat.find(name.as_str()).is_some_and(|(_, role)| is_member(role));
    owners.find(|id| !is_here(id) && !group.register().is_barred(*id)).filter(|_| !is_taken())
}

/// Returns true for a guest who asks for the name of a member with a data directory. If that member is here, it may be
/// gone by the time that the leader decides. Nor may anybody ask for a name like that of a hook, or for
/// the name of somebody else's account. A guest called `all` would capture the word that calls everyone.
pub(crate) fn is_refused(user: PeerId, name: &Name, chat: &Chat, group: &Group) -> bool {
    if let Some(account) = chat.guests().reserved(name.as_str()) {
        return account.person() != Person::of(user);
    }
    let is_held = || chat.is_here(name.as_str()) && matches!(chat.find(name.as_str()), Some((_, Role::Member)));
    let is_protected =
        || EVERYONE.contains(&name.key().as_str()) || is_held() || absent_owner(name, chat, group).is_some();
    Hook::is_author(name) || chat.is_guest(Person::of(user)) && is_protected()
}

pub(crate) fn whom_to_remove(given: &str, chat: &Chat, group: &Group) -> Option<Removable> {
    let guest = chat.find_guest(given);
    if let Some(id) = Name::id_in(given) {
        let removed = || group.register().barred().find(|barred| barred.id == id).map(|barred| barred.name.clone());
        let registered = || Some(group.name_of(id)).filter(|name| *name != Name::of_stranger(id));
        return match chat.person(id) {
            _ if guest.is_some() || chat.is_guest(Person::of(id)) => Some(Removable::Guest(guest.unwrap_or(id))),
            Some((name, role)) if is_member(role) => Some(Removable::Member(id, name)),
            // The leader says why a gateway's client cannot be removed.
            Some((name, _)) => (chat.find(name.as_str()) == Some((id, Role::User)) && chat.is_here(given))
                .then_some(Removable::Named(name)),
            None => removed().or_else(registered).map(|name| Removable::Member(id, name)),
        };
    }
    let name: Name = given.parse().ok()?;
    // Nobody shields an absent member by having used its name, or by being slow to leave after their removal.
    let is_admitted = |guest: PeerId| chat.guests().get(Person::of(guest)).is_some();
    let is_held = chat.is_here(given) && guest.is_none_or(is_admitted);
    Some(match (absent_owner(&name, chat, group).filter(|_| !is_held), guest) {
        (Some(owner), _) => Removable::Member(owner, name),
        (None, Some(guest)) => Removable::Guest(guest),
        (None, None) if is_held => Removable::Named(name),
        (None, None) => removable_author(name, chat, group),
    })
}

/// After groups have met, the register may lack a member whose messages are in the history.
fn removable_author(name: Name, chat: &Chat, group: &Group) -> Removable {
    if let Err(ambiguous) = chat.directory().check_unambiguous(name.as_str()) {
        return Removable::Several(ambiguous);
    }
    let register = group.register();
    match chat.find(name.as_str()).filter(|_| register.last_holder(name.as_str()).is_none()) {
        Some((id, Role::Member)) if !register.is_barred(id) => Removable::Member(id, name),
        _ => Removable::Named(name),
    }
}

/// Returns the name of the member that a name or an id means, if this member knows of its removal.
pub(crate) fn removed_member(given: &str, chat: &Chat, group: &Group) -> Option<Name> {
    let id = chat.directory().recipient_id(given).or_else(|| chat.find(given).map(|(id, _)| id))?;
    group.register().barred().find(|barred| barred.id == id).map(|barred| barred.name.clone())
}

fn is_member(role: Role) -> bool {
    matches!(role, Role::Member | Role::Diskless)
}
