//! Compares the members that this one knows with the roll, on which a removal among laptops has left some (pure).
//!
//! Ana removes Cy, and has not heard that Eve has joined at Ben's laptop. Nothing tells Eve from Cy under another name.
//! So she stays out until a member confirms her, and both sides must learn that. See decision 48 in `docs/decisions`.

use std::collections::BTreeSet;

use group::Name;
use member::Member;
use overlay::PeerId;

use super::finding::{Finding, FindingKind};

const ASK_A_MEMBER: &str = "ask a member to run `folkmoot allow` with this id, or to give you a new invitation for \
    `folkmoot open GROUP --rejoin`";

/// Returns the members that this one knows of, here or away, except the removed ones.
pub(crate) fn known_members(member: &Member) -> BTreeSet<PeerId> {
    let mut known = member.group().voter_view().known_members();
    // The group remembers only the last holder of a name, but one person may have two laptops under theirs.
    known.extend(member.chat().directory().members_with_disks().into_iter().map(|(peer, _)| peer));
    known.retain(|peer| !member.group().register().is_barred(*peer));
    known
}

/// Returns the name of a member, which may be away.
pub(crate) fn name_of(peer: PeerId, member: &Member) -> Name {
    member.chat().directory().last_name(peer).unwrap_or_else(|| member.group().name_of(peer))
}

/// Names the known members that are not on the roll.
pub(crate) fn diagnose_others(member: &Member, roll: &BTreeSet<PeerId>) -> Option<Finding> {
    let mut names = Vec::new();
    let mut described = Vec::new();
    for &peer in known_members(member).difference(roll).filter(|peer| **peer != member.group().me().id) {
        let name = name_of(peer, member);
        described.push(format!("{name} ({peer})"));
        names.push(name);
    }
    let problem = format!("whoever made a removal did not know {}, who cannot get in now", described.join(", "));
    (!names.is_empty()).then(|| Finding::new(FindingKind::UnconfirmedMembers, names, problem))
}

/// Returns the finding of a member that the others refuse, because it is not on their roll.
pub(crate) fn diagnose_refused(member: &Member) -> Finding {
    let group = member.group();
    let problem =
        format!("whoever made a removal did not know this member ({}), so the others refuse it", group.me().id);
    Finding {
        remedy: ASK_A_MEMBER,
        ..Finding::new(FindingKind::UnconfirmedMembers, vec![group.name().clone()], problem)
    }
}
