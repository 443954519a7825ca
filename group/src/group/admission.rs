//! Decides, at the leader, who is in the group and under which name.
//!
//! Only the leader edits the roster of members, so it alone can keep names unique. Suppose that a peer asks to join as
//! `ana`, and the roster already has somebody of that name, its *holder*. The holder may be another Ana, and then the
//! newcomer must be refused. But it may also be the same Ana, whose host has just lost its power and come back.
//! [`judge`] tells these cases apart, and waits while it cannot.
//!
//! A member with a data directory keeps its id from one run of its process to the next. The roster's register remembers
//! which such member last had each name, and which peers are removed.
//!
//! This file admits and drops members. `users` deals with the users who chat through a member's gateway and with
//! renaming, and `removal` with removing a member for good. All three edit the roster through [`Members`], and the
//! edits are published later.

mod removal;
mod users;

use overlay::{Incarnation, PeerId, PeerInfo, Unreachable};
use tracing::info;

pub(super) use self::removal::{allow, compare_decisions, recall_decisions, remove};
pub(super) use self::users::{RefusedUser, follow_claims, rename};
use super::context::Context;
use super::members::Members;
use crate::error::NameRefusal;
use crate::message::Join;
use crate::name::Name;
use crate::roster::{Edit, Roster, User, UserId};

/// The child modules log under this module's path, so that one filter selects all of the leader's decisions.
const LOG_TARGET: &str = module_path!();

/// A leader's answer to a peer that asks to join.
#[derive(Clone, Debug)]
pub(super) enum Verdict {
    Admit(Grant),
    Refuse(NameRefusal),
    /// Say nothing yet, because it will soon be known whether the name is free. The peer repeats its request.
    Wait,
}

/// The name that an admitted peer gets.
#[derive(Clone, Debug)]
pub(super) struct Grant {
    pub(super) name: Name,
    /// The edit that first takes the name from its holder, by dropping or renaming them.
    freeing_edit: Option<Edit>,
}

/// How long the leader has been able to reach a peer that asks to join.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Arrival {
    /// For so short a time that the death of a member that the peer replaces may not have been noticed yet.
    Recent,
    /// For long enough that such a death would have been noticed.
    Earlier,
}

/// Judges a request to join, without changing anything. `join.member` says that the peer has been in the chat before.
/// Such a former member is never refused, but may get another name.
pub(super) fn judge(members: &Members, newcomer: &PeerInfo, join: &Join, arrival: Arrival) -> Verdict {
    let Some(roster) = members.roster() else { return Verdict::Wait };
    let admit_as_asked = |freeing_edit| Verdict::Admit(Grant { name: join.name.clone(), freeing_edit });
    // The next run of a member replaces the former one with all its users, which frees their names.
    let holder = roster.holder(join.name.as_str()).filter(|holder| holder.home != newcomer.id);
    let Some(holder) = holder else { return admit_as_asked(None) };

    // Nobody would hear a former member while it waited for proof that the holder is dead. So for a former member it
    // is enough that the holder's connection has ended.
    let is_free = if join.member { has_ended(members, holder.home) } else { is_gone(members, holder) };
    if is_free {
        return admit_as_asked(Some(drop_holder(members, holder)));
    }

    // A returning member with a lasting identity takes its name back from a gateway's user, who is renamed, but never
    // from another member. Otherwise a user who took Ana's name while her host was down would keep that host out of the
    // group.
    let returns = join.member || roster.register().last_holder(join.name.as_str()) == Some(newcomer.id);
    // An incarnation numbers a run. A peer whose id ends with its process has just one, which derives from that id.
    let has_lasting_identity = newcomer.incarnation != Incarnation::only(newcomer.id);
    let takes_name_back = returns && has_lasting_identity && !holder.is_member();
    if takes_name_back && let Some(user) = roster.user(holder) {
        return admit_as_asked(Some(Edit::User(holder, with_numbered_name(user, roster))));
    }

    // A holder that is out of reach either comes back or is dropped, and that decides whether its name is free. Only a
    // new peer waits for that, since a former member can go on under another name.
    let is_absent = members.presence().absence(holder.home).is_some();
    // A newcomer at the holder's address is probably its replacement, but anybody can claim an address. If the holder
    // really is dead, its link times out soon.
    let holders_address = roster.home(holder.home).map(|home| &home.address);
    let claims_its_address = holder.is_member() && holders_address == Some(&newcomer.address);
    if (is_absent && !join.member) || (claims_its_address && arrival == Arrival::Recent) {
        Verdict::Wait
    } else if join.member {
        Verdict::Admit(Grant { name: roster.free_name(&join.name, newcomer.id), freeing_edit: None })
    } else {
        Verdict::Refuse(NameRefusal::InUse)
    }
}

/// Enters a peer into the roster. `asked` is the name that it asked for, which may differ from the granted one.
pub(super) fn admit(members: &mut Members, peer: &PeerInfo, grant: Grant, asked: &Name, cx: &Context) {
    if let Some(edit) = grant.freeing_edit {
        members.edit(edit);
    }
    members.admit(peer, grant.name, asked, cx);
}

/// Admits this peer itself, which leads although the roster does not list it, as a founder does.
pub(super) fn admit_oneself(members: &mut Members, cx: &Context) {
    let me = members.me().clone();
    let join = Join { name: members.name().clone(), member: true };
    let verdict = judge(members, &me, &join, Arrival::Earlier);
    let Some(roster) = members.roster() else { return };
    let grant = match verdict {
        Verdict::Admit(grant) => grant,
        // A leader has nobody whom it could ask again later, so it takes any free name.
        Verdict::Wait | Verdict::Refuse(_) => Grant { name: roster.free_name(&join.name, me.id), freeing_edit: None },
    };
    admit(members, &me, grant, &join.name, cx);
}

/// Admits the reachable members of another group's roster, when two groups have met. Returns true if there were any.
///
/// Nobody is refused: a member whose name clashes gets another. Those who are left out here ask for admission
/// themselves, and each member then asks for the admission of its gateway's users.
pub(super) fn take_in(members: &mut Members, theirs: &Roster, cx: &Context) -> bool {
    let mut has_admitted = false;
    // The order of joining decides who leads among members of equal priority, so they keep their order.
    for (id, home) in theirs.by_seniority() {
        let Some(roster) = members.roster() else { continue };
        let Some(peer) = members.peers().info(id).cloned() else { continue };
        // The other roster may be outdated. It must not bring back an earlier run of a member, or a removed one.
        let is_present_run = peer.incarnation == home.incarnation;
        let is_listed_already = roster.run(id) >= Some(home.incarnation);
        if !is_present_run || is_listed_already || roster.register().is_barred(id) {
            continue;
        }
        let join = Join { name: home.own.name.clone(), member: true };
        if let Verdict::Admit(grant) = judge(members, &peer, &join, Arrival::Recent) {
            info!(peer = %id, name = %grant.name, "taken in");
            admit(members, &peer, grant, &join.name, cx);
            has_admitted = true;
        }
    }
    has_admitted
}

/// Drops the members that have been away for too long, if this peer leads. Unlike removed ones, they may join again.
pub(super) fn drop_overdue(members: &mut Members, cx: &mut Context) {
    if !members.leads() {
        return;
    }
    let overdue = members.presence().overdue(cx.now.instant);
    for (peer, why) in &overdue {
        info!(%peer, name = %members.peers().name_of(*peer), %why, "dropped");
        members.edit(Edit::Drop(UserId::of_member(*peer), *why));
    }
    if !overdue.is_empty() {
        members.refresh(&[], cx);
    }
}

/// Returns true if a name's holder has lost it to anybody who asks.
fn is_gone(members: &Members, holder: UserId) -> bool {
    let absence = members.presence().absence(holder.home);
    if !holder.is_member() {
        // The clients of a lost gateway connect to another one at once, and need their names there.
        return absence.is_some();
    }
    // A member must be known to be dead: it said goodbye, or a dial found nobody or somebody else at its address.
    matches!(absence, Some(Unreachable::Gone | Unreachable::Left)) && !members.is_reached(holder.home)
}

/// Returns true if a member is dead, or has closed its connection and so most likely is. Silence does not count.
fn has_ended(members: &Members, peer: PeerId) -> bool {
    let absence = members.presence().absence(peer);
    matches!(absence, Some(Unreachable::Ended | Unreachable::Gone | Unreachable::Left)) && !members.is_reached(peer)
}

/// Returns the edit that drops the holder of a name. It tells everybody why the holder's home is out of reach.
fn drop_holder(members: &Members, holder: UserId) -> Edit {
    Edit::Drop(holder, members.presence().absence(holder.home).unwrap_or(Unreachable::Gone))
}

/// Returns a user who must give up their name, renamed to the first free one of `ana-2`, `ana-3` and so on.
fn with_numbered_name(user: &User, roster: &Roster) -> User {
    let mut names = roster.names();
    let mut numbered = std::iter::repeat_with(|| names.give(&user.name));
    // A name with a last holder is skipped, because that member would take it back too when it returns.
    let name = numbered.find(|name| roster.register().last_holder(name.as_str()).is_none());
    User { name: name.expect("the register has a bounded number of names"), formerly: None, ..user.clone() }
}
