//! Whom `remove NAME --lost` means.
//!
//! A name may have had several holders. Suppose that Ben loses his laptop and joins with a new one, again as `ben`. The
//! command must give up the old laptop, whose vote the group waits for, and not the new one. Where it cannot tell them
//! apart, it asks for an id.

use chat::Chat;
use chat::identity::{self, Removable};
use group::{AwaitedVoter, Group, Name, Timestamp, Via};
use overlay::PeerId;

use crate::lost::NotLost;

/// An absent member that may be given up.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LostMember {
    /// Its identity.
    pub id: PeerId,
    /// Its last known name.
    pub name: Name,
}

/// Finds the absent member with a name or an id. An awaited voter goes before whoever has its name by now.
pub(crate) fn find_lost(given: &str, chat: &Chat, group: &Group) -> Result<LostMember, NotLost> {
    if group.initial_config().is_some() {
        return Err(NotLost::FixedVoters);
    }
    let is_meant = |id: PeerId, name: &Name| Name::id_in(given) == Some(id) || Name::key_of(given) == name.key();
    let mut awaited = group.voter_view().awaited().voters;
    awaited.retain(|voter| !voter.is_reachable && is_meant(voter.id, &voter.name));
    check_namesakes(given, &awaited, chat, group)?;
    // If several voters had that name, each repetition gives up one more.
    if let Some(voter) = awaited.into_iter().min_by_key(|voter| voter.is_removed) {
        return Ok(LostMember { id: voter.id, name: voter.name });
    }
    if let Some(present) = group.members().into_iter().find(|member| is_meant(member.id, &member.name)) {
        return Err(match present.via {
            Via::Gateway => NotLost::Guest,
            Via::Peer if present.id == group.me().id => NotLost::Oneself,
            Via::Peer => NotLost::Present(present.name),
        });
    }
    let lost = match identity::whom_to_remove(given, chat, group) {
        Some(Removable::Member(id, name)) => LostMember { id, name },
        Some(Removable::Guest(_)) => return Err(NotLost::Guest),
        Some(Removable::Several(several)) => return Err(NotLost::Ambiguous(several)),
        Some(Removable::Named(_)) | None => {
            let removed = group.register().barred().rfind(|barred| is_meant(barred.id, &barred.name));
            let removed = removed.ok_or(NotLost::Unknown)?;
            LostMember { id: removed.id, name: removed.name.clone() }
        }
    };
    // It may be on its way back in.
    if group.reachable().any(|peer| peer == lost.id) { Err(NotLost::Present(lost.name)) } else { Ok(lost) }
}

/// Refuses a name that could mean the lost laptop as well as the one that has replaced it. If the group waits for the
/// earliest laptop with that name, there is no doubt.
fn check_namesakes(name: &str, awaited: &[AwaitedVoter], chat: &Chat, group: &Group) -> Result<(), NotLost> {
    let mut members = holders_of(name, chat, group);
    let [(earliest, _), _, ..] = members[..] else { return Ok(()) };
    members.retain(|(id, _)| !group.register().is_barred(*id) && !chat.is_here(&id.to_string()));
    let is_clear = members.is_empty() || awaited.iter().any(|voter| voter.id == earliest);
    if is_clear { Ok(()) } else { Err(NotLost::Several(members)) }
}

/// Returns the members that have had a name, the earliest first. Those known only from the register have no time: the
/// removed ones count as the earliest, and the last holder as the latest.
fn holders_of(name: &str, chat: &Chat, group: &Group) -> Vec<(PeerId, Option<Timestamp>)> {
    let register = group.register();
    let key = Name::key_of(name);
    let seen = chat.directory().members_called(name);
    let is_unseen = |id: PeerId| seen.iter().all(|(other, _)| *other != id);
    // A ban lacks the name if another member had taken it by then.
    let had_name = |id: PeerId, recorded: &Name| recorded.key() == key || group.name_of(id).key() == key;
    let removed = register.barred().filter(|barred| had_name(barred.id, &barred.name) && is_unseen(barred.id));
    let mut holders: Vec<(PeerId, Option<Timestamp>)> = removed.map(|barred| (barred.id, None)).collect();
    holders.extend(seen.iter().map(|(id, at)| (*id, Some(*at))));
    if let Some(last) = register.last_holder(name)
        && holders.iter().all(|(id, _)| *id != last)
    {
        holders.push((last, None));
    }
    holders
}
