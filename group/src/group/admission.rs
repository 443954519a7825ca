//! The leader's decisions about newcomers and names.

use std::collections::BTreeSet;

use overlay::{Incarnation, PeerId, PeerInfo, Unreachable};
use tracing::info;

use super::context::Context;
use super::members::{Members, MembersEvent};
use crate::error::{NameRefusal, RemoveRefusal};
use crate::message::{Claim, Join, Message};
use crate::name::Name;
use crate::register::{Barred, Decision};
use crate::roster::{Edit, MAX_USERS, Roster, User, UserId};

/// A leader's answer to a peer that asks to join.
#[derive(Clone, Debug)]
pub(super) enum Verdict {
    /// Admit the peer under this name. The edit drops a former holder of the name that is gone, or renames a user.
    Admit(Name, Option<Edit>),
    Refuse(NameRefusal),
    /// Say nothing yet: it will soon show if the name is free.
    Wait,
}

/// Judges a request to join. `is_new_claim` is true if the newcomer has been reachable for less time than it takes to
/// notice the end of a member.
///
/// The name of a silent holder is neither free nor refused until the holder is back or dropped. The name of a dead
/// holder is free at once. The holder is dead if this peer dialled it in vain, or found somebody else at its address. A
/// newcomer that only says that it has this address proves nothing.
///
/// A peer that was a member before cannot wait, because nobody would hear it meanwhile. It gets its name if the
/// holder's connection has ended, and another name if the holder is here or silent.
///
/// A member with a lasting identity always gets its name back from a user.
pub(super) fn judge(members: &Members, newcomer: &PeerInfo, join: &Join, is_new_claim: bool) -> Verdict {
    let Some(roster) = members.roster() else { return Verdict::Wait };
    // The next run of a member replaces the former one, with all its users.
    let Some(holder) = roster.holder(join.name.as_str()).filter(|holder| holder.home != newcomer.id) else {
        return Verdict::Admit(join.name.clone(), None);
    };
    let address = roster.home(holder.home).map(|home| &home.address);
    let is_at_its_address = holder.is_member() && address == Some(&newcomer.address);
    let is_absent = members.presence().absence(holder.home).is_some();
    let is_free = if join.member { has_ended(members, holder.home) } else { is_gone(members, holder) };
    let returns = join.member || roster.register().last_holder(join.name.as_str()) == Some(newcomer.id);
    let outranks = !holder.is_member() && returns && newcomer.incarnation != Incarnation::only(newcomer.id);
    if is_free {
        Verdict::Admit(join.name.clone(), Some(drop_gone(members, holder)))
    } else if let Some(user) = roster.user(holder).filter(|_| outranks) {
        let mut names = roster.names();
        let mut numbered = std::iter::repeat_with(|| names.give(&user.name));
        let name = numbered.find(|name| roster.register().last_holder(name.as_str()).is_none());
        let renamed =
            User { name: name.expect("the register has a bounded number of names"), formerly: None, ..user.clone() };
        Verdict::Admit(join.name.clone(), Some(Edit::User(holder, renamed)))
    } else if is_absent && !join.member || is_at_its_address && is_new_claim {
        // If the newcomer claims the address of a holder that has ended, the link shows that within the timeout.
        Verdict::Wait
    } else if join.member {
        Verdict::Admit(roster.free_name(&join.name, newcomer.id), None)
    } else {
        Verdict::Refuse(NameRefusal::InUse)
    }
}

/// Returns true if the holder of a name is a member that has certainly ended, or the user of a home out of reach.
fn is_gone(members: &Members, holder: UserId) -> bool {
    match members.presence().absence(holder.home) {
        Some(Unreachable::Gone | Unreachable::Left) if holder.is_member() => !members.is_reached(holder.home),
        absence => absence.is_some() && !holder.is_member(),
    }
}

/// Returns true if a member has ended, or at least its connection did so by itself.
fn has_ended(members: &Members, peer: PeerId) -> bool {
    let absence = members.presence().absence(peer);
    matches!(absence, Some(Unreachable::Ended | Unreachable::Gone | Unreachable::Left)) && !members.is_reached(peer)
}

/// Returns the edit that drops the holder of a name, for the reason why its home is out of reach.
fn drop_gone(members: &Members, holder: UserId) -> Edit {
    Edit::Drop(holder, members.presence().absence(holder.home).unwrap_or(Unreachable::Gone))
}

/// Takes in the reachable members of another roster that this one lacks, in their old order. Two groups have met, and
/// nobody is thrown out: a member whose name clashes gets another. The members then claim places for their users. A
/// member whose name may soon be free asks for admission again. Returns true if anything changed.
pub(super) fn take_in(members: &mut Members, theirs: &Roster, cx: &Context) -> bool {
    let mut taken = false;
    for (id, home) in theirs.by_seniority() {
        let is_reached = members.peers().run(id) == Some(home.incarnation);
        let (Some(roster), Some(peer)) = (members.roster(), members.peers().info(id).cloned()) else { continue };
        if !is_reached || roster.run(id) >= Some(home.incarnation) || roster.register().is_barred(id) {
            continue;
        }
        let join = Join { name: home.own.name.clone(), member: true };
        if let Verdict::Admit(name, replaced) = judge(members, &peer, &join, true) {
            info!(peer = %id, %name, "taken in");
            admit(members, &peer, (name, replaced), &join.name, cx);
            taken = true;
        }
    }
    taken
}

/// Removes the member with this name, or who had it last, as the peer `by` asks. The name may [stand for an
/// id](Name::for_id). Returns `None` if this peer is not to decide, or if it is itself to go.
pub(super) fn remove(
    members: &mut Members,
    by: PeerId,
    name: &Name,
    cx: &mut Context,
) -> Option<Result<PeerId, RemoveRefusal>> {
    let roster = members.roster().filter(|_| members.leads())?;
    let Barred { id: peer, name } = match name.as_id() {
        Some(id) => {
            // A decision makes its peer the last holder of its name, which another member may be by now.
            let is_its_own = |name: &Name| roster.register().last_holder(name.as_str()).is_none_or(|last| last == id);
            Barred { id, name: members.peers().known_name(id).filter(is_its_own).unwrap_or(Name::of_stranger(id)) }
        }
        None => match roster.member_called(name) {
            Ok(id) => Barred { id, name: name.clone() },
            Err(refusal) => return Some(Err(refusal)),
        },
    };
    if peer == by {
        return Some(Err(RemoveRefusal::Oneself));
    }
    if peer == members.me().id {
        return give_way(members);
    }
    info!(%peer, %name, by = %members.peers().name_of(by), "removed");
    enforce(members, members.known_register().decide(Barred { id: peer, name }, true));
    members.refresh(&[], cx);
    Some(Ok(peer))
}

/// Returns true if a removal would leave no majority of the fixed voters allowed in.
///
/// A host that is cut off cannot tell the others from dead ones. If it removed them, they would all exit when the link
/// returns. The name may [stand for an id](Name::for_id).
pub(super) fn would_bar_majority(members: &Members, name: &Name, cx: &Context) -> bool {
    let log = cx.timeline.history().log();
    let Some(seats) = log.fixed_voters() else { return false };
    // A sole voter that is present leaves before it is barred, and passes its seat on.
    if seats == 1 && cx.timeline.has_quorum() {
        return false;
    }
    let Some(peer) = name.as_id().or_else(|| members.roster()?.member_called(name).ok()) else {
        return false;
    };
    let is_allowed = |voter| !members.known_register().is_barred(voter);
    let is_allowed_voter = log.voters().contains(&peer) && is_allowed(peer);
    is_allowed_voter && !log.has_majorities(|voter| voter != peer && is_allowed(voter))
}

/// Leaves, because somebody removes this leader. The next leader gets the request again, and finds this peer as the
/// last holder of its name. A peer that cannot come back needs no bar, and answers itself.
fn give_way(members: &mut Members) -> Option<Result<PeerId, RemoveRefusal>> {
    let me = members.me().id;
    let home = members.roster()?.home(me)?.clone();
    let comes_back = home.incarnation != Incarnation::only(me);
    members.edit(Edit::Member(me, home));
    members.report(MembersEvent::Unwanted);
    (!comes_back).then_some(Ok(me))
}

/// Adds a decision to the leader's roster. Drops a barred member.
fn enforce(members: &mut Members, decision: Decision) {
    let id = decision.peer.id;
    if decision.bars && members.is_listed(id) {
        members.edit(Edit::Drop(UserId::of_member(id), Unreachable::Barred));
    }
    members.edit(Edit::Decide(decision));
}

/// Learns decisions from the roster of a member, of this group or of another. Returns true if that roster lacks any that
/// this peer knows.
pub(super) fn compare_decisions(with: PeerId, theirs: &Roster, members: &mut Members) -> bool {
    if !theirs.contains(with) {
        return false;
    }
    let (known, theirs) = (members.known_register(), theirs.register());
    let (lacks_any, news) = (!known.news_for(theirs).is_empty(), theirs.news_for(known));
    members.learn_decisions(&news);
    lacks_any
}

/// Brings known decisions into force that the roster lacks. A member reminds the leader of them.
pub(super) fn recall_decisions(members: &mut Members, cx: &mut Context) {
    let Some(roster) = members.roster() else { return };
    // The leader may have died before it told the others, who may then follow the very peer that this member bars.
    // This member then has no leader, or still asks about one that it has heard is superseded.
    let [followed, heard] =
        [members.election().epoch(), members.election().last_epoch()].map(|epoch| epoch.map(|epoch| epoch.counter));
    let is_superseded = followed < heard && !members.election().is_leader();
    let (is_leaderless, nothing) = (members.election().leader().is_none() || is_superseded, Default::default());
    let mut lacked = members.known_register().news_for(if is_leaderless { &nothing } else { roster.register() });
    // Without a number it is from before members kept the later decision, to let the peer back in.
    lacked.retain(|decision| decision.number > 0);
    if lacked.is_empty() {
        return;
    }
    if is_leaderless {
        let partners = members.peers().reachable().filter(|peer| roster.contains(*peer));
        return cx.outbox.multicast(partners.collect(), Message::Decisions(lacked));
    }
    if !members.leads() {
        let leader = members.election().leader().filter(|leader| members.peers().reaches(*leader));
        return leader.into_iter().for_each(|leader| cx.outbox.send(leader, Message::Decisions(lacked.clone())));
    }
    for decision in lacked {
        info!(peer = %decision.peer.id, bars = decision.bars, "an earlier decision counts");
        if decision.bars && decision.peer.id == members.me().id {
            let _ = give_way(members);
        } else {
            enforce(members, decision);
        }
    }
    members.refresh(&[], cx);
}

/// Lets a barred peer back in. Returns false if it is not barred, and `None` if this peer is not to decide.
pub(super) fn allow(members: &mut Members, peer: PeerId, cx: &mut Context) -> Option<bool> {
    let register = members.roster().filter(|_| members.leads())?.register();
    let barred = register.barred().find(|barred| barred.id == peer).cloned();
    if let Some(barred) = &barred {
        info!(%peer, "may join again");
        enforce(members, members.known_register().decide(barred.clone(), false));
        members.refresh(&[], cx);
    }
    Some(barred.is_some())
}

/// Admits this peer itself, which leads a group that does not list it.
pub(super) fn admit_oneself(members: &mut Members, cx: &Context) {
    let (me, join) = (members.me().clone(), Join { name: members.name().clone(), member: true });
    let verdict = judge(members, &me, &join, false);
    let Some(roster) = members.roster() else { return };
    let given = match verdict {
        Verdict::Admit(name, replaced) => (name, replaced),
        // A leader cannot wait.
        Verdict::Wait | Verdict::Refuse(_) => (roster.free_name(&join.name, me.id), None),
    };
    admit(members, &me, given, &join.name, cx);
}

/// Admits a peer as the leader, after the edit that frees its name. It asked for the name `asked`.
pub(super) fn admit(
    members: &mut Members,
    peer: &PeerInfo,
    (name, replaced): (Name, Option<Edit>),
    asked: &Name,
    cx: &Context,
) {
    replaced.into_iter().for_each(|edit| members.edit(edit));
    members.admit(peer, name, asked, cx);
}

/// Drops the members that have been away for too long, if this peer leads.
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

/// Follows the claims of a home about its users, if this peer is to decide. Returns the users that it refuses, each
/// with the name and the reason.
pub(super) fn follow_claims(
    members: &mut Members,
    home: PeerId,
    claims: Vec<(PeerId, Claim)>,
    cx: &mut Context,
) -> Vec<(PeerId, Name, NameRefusal)> {
    let (mut returning, mut refused) = (Vec::new(), Vec::new());
    if !members.leads() || !members.lists_run_of(home) {
        return refused;
    }
    // An honest home has no more users.
    for (user, claim) in claims.into_iter().take(MAX_USERS) {
        let id = UserId { home, user };
        let is_listed = members.roster().is_some_and(|roster| roster.user(id).is_some());
        match claim {
            Claim::Gone(why) if is_listed && !id.is_member() => members.edit(Edit::Drop(id, why)),
            Claim::Here(Join { name, member: true }) if !is_listed => returning.push((id, name)),
            Claim::Here(Join { name, .. }) if !is_listed => match admit_user(members, id, &name, cx) {
                Ok(()) => info!(%user, %name, %home, "admitted to a gateway"),
                Err(refusal) => refused.push((user, name, refusal)),
            },
            Claim::Here(_) | Claim::Gone(_) => {}
        }
    }
    take_back(members, returning, cx);
    members.refresh(&[], cx);
    refused
}

/// Admits a user under a name that nobody else has.
fn admit_user(members: &mut Members, id: UserId, name: &Name, cx: &Context) -> Result<(), NameRefusal> {
    free(members, name, id)?;
    if members.roster().is_none_or(|roster| roster.room_for_users() == 0) {
        return Err(NameRefusal::TooManyUsers);
    }
    members.admit_user(id, name.clone(), name, cx);
    Ok(())
}

/// Takes in users that were in the chat before. Those whose names clash get others, unless the holder's home has ended.
fn take_back(members: &mut Members, users: Vec<(UserId, Name)>, cx: &Context) {
    if users.is_empty() {
        return;
    }
    let wanted: BTreeSet<_> = users.iter().map(|(_, name)| name.key()).collect();
    let all = members.roster().into_iter().flat_map(Roster::everybody);
    let holders = all.filter(|(holder, user)| wanted.contains(&user.name.key()) && has_ended(members, holder.home));
    for holder in holders.map(|(holder, _)| holder).collect::<Vec<_>>() {
        members.edit(drop_gone(members, holder));
    }
    let Some(roster) = members.roster() else { return };
    let (room, mut names) = (roster.room_for_users(), roster.names());
    for (id, name) in users.into_iter().take(room) {
        let given = names.give(&name);
        info!(user = %id.user, name = %given, "taken in");
        members.admit_user(id, given, &name, cx);
    }
}

/// Makes sure that nobody but this user has a name. Drops a holder that is gone.
fn free(members: &mut Members, name: &Name, of: UserId) -> Result<(), NameRefusal> {
    let holder = members.roster().and_then(|roster| roster.holder(name.as_str()));
    let Some(holder) = holder.filter(|holder| *holder != of) else { return Ok(()) };
    if !is_gone(members, holder) {
        return Err(NameRefusal::InUse);
    }
    members.edit(drop_gone(members, holder));
    Ok(())
}

/// Gives a user another name. Returns `None` if this peer is not to decide.
pub(super) fn rename(
    members: &mut Members,
    id: UserId,
    name: &Name,
    cx: &mut Context,
) -> Option<Result<(), NameRefusal>> {
    let user = members.roster().filter(|_| members.leads())?.user(id)?.clone();
    if user.name != *name {
        if let Err(refusal) = free(members, name, id) {
            return Some(Err(refusal));
        }
        info!(user = %id.user, from = %user.name, to = %name, "renamed");
        members.edit(Edit::User(id, User { name: name.clone(), formerly: None, ..user }));
        members.refresh(&[], cx);
    }
    Some(Ok(()))
}
