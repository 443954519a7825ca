//! Removes members for good, lets them back in, and makes sure that no leader forgets either.
//!
//! Suppose that Ana's laptop is stolen, and Ben runs `@remove ana`. The leader drops the laptop from its roster of
//! members, and bars its id: every member then refuses links to it. Barring a peer and allowing it back are both
//! *decisions*. They are kept in the roster's register, which also remembers who last had each name, so that a member
//! can be removed by name while it is away.
//!
//! The next leader may have been off during the removal. So decisions are numbered, and the greatest one about each
//! peer counts. That makes the register a last-writer-wins set (Shapiro et al., 2011), whose copies agree in whatever
//! order they meet. Each member collects all decisions that it hears of in its *known register*, and reminds the leader
//! of those that the roster lacks. Only the leader's copy is enforced, because members that each enforced their own
//! would disagree about who is reachable, and elections depend on that.
//!
//! See `docs/decisions/018-removals-that-members-missed.md`.

use overlay::{Incarnation, PeerId, Unreachable};
use tracing::info;

use super::LOG_TARGET;
use crate::error::RemoveRefusal;
use crate::group::context::Context;
use crate::group::members::{Members, MembersEvent};
use crate::message::Message;
use crate::name::Name;
use crate::register::{Barred, Decision, Register};
use crate::roster::{Edit, Roster, UserId};

/// Removes the member that has this name, or had it last, at the request of the peer `by`. The name may also be an
/// encoded id (see `Name::for_id`).
///
/// Returns `None` if the next leader must answer instead: this peer does not lead, or is itself the one to go.
pub(crate) fn remove(
    members: &mut Members,
    by: PeerId,
    name: &Name,
    cx: &mut Context,
) -> Option<Result<PeerId, RemoveRefusal>> {
    let roster = members.roster_as_leader()?;
    let target = match name.as_id() {
        Some(id) => Barred { id, name: name_to_record(id, roster, members) },
        None => match roster.member_called(name) {
            Ok(id) => Barred { id, name: name.clone() },
            Err(refusal) => return Some(Err(refusal)),
        },
    };
    let peer = target.id;
    if peer == by {
        return Some(Err(RemoveRefusal::Oneself));
    }
    if peer == members.me().id {
        return give_way(members);
    }
    info!(target: LOG_TARGET, %peer, name = %target.name, by = %members.peers().name_of(by), "removed");
    // The number comes from the known register, which may be ahead of the roster's. A lower one could lose to an
    // earlier decision about the same peer.
    enforce(members, members.known_register().decide(target, true));
    members.refresh(&[], cx);
    Some(Ok(peer))
}

/// Lets a barred peer back in. Returns whether it was barred, or `None` if this peer does not lead.
pub(crate) fn allow(members: &mut Members, peer: PeerId, cx: &mut Context) -> Option<bool> {
    let register = members.roster_as_leader()?.register();
    let Some(barred) = register.barred().find(|barred| barred.id == peer).cloned() else { return Some(false) };
    info!(target: LOG_TARGET, %peer, "may join again");
    enforce(members, members.known_register().decide(barred, false));
    members.refresh(&[], cx);
    Some(true)
}

/// Learns the decisions in a roster that a member of this or another group has sent. Returns true if that roster lacks
/// any that this peer knows.
pub(crate) fn compare_decisions(sender: PeerId, theirs: &Roster, members: &mut Members) -> bool {
    // Only members are believed about removals. A newcomer also sends rosters, which it has merely heard of.
    if !theirs.contains(sender) {
        return false;
    }
    let known = members.known_register();
    let lacks_any = !known.news_for(theirs.register()).is_empty();
    members.learn_decisions(&theirs.register().news_for(known));
    lacks_any
}

/// Acts on the known decisions that the roster lacks. The leader enforces them, and a follower sends them to the
/// leader. A member without a leader sends all its decisions to the other members.
pub(crate) fn recall_decisions(members: &mut Members, cx: &mut Context) {
    let Some(roster) = members.roster() else { return };
    // The leader may have died after telling only this member of a removal, and the others may have elected the removed
    // peer. This member refuses that peer and cannot follow it. Its own roster then says nothing about what they know.
    let is_leaderless = has_no_current_leader(members);
    let nothing = Register::default();
    let in_force = if is_leaderless { &nothing } else { roster.register() };
    let mut missing = members.known_register().news_for(in_force);
    // A ban with the number 0 was stored by an older version, which kept no record of letting a peer back in. So it
    // may have been lifted long ago.
    missing.retain(|decision| decision.number > 0);
    if missing.is_empty() {
        return;
    }

    if is_leaderless {
        let others = members.peers().reachable().filter(|peer| roster.contains(*peer));
        cx.outbox.multicast(others.collect(), Message::Decisions(missing));
    } else if members.leads() {
        for decision in missing {
            info!(target: LOG_TARGET, peer = %decision.peer.id, bars = decision.bars, "an earlier decision counts");
            if decision.bars && decision.peer.id == members.me().id {
                // No request waits for the answer.
                let _ = give_way(members);
            } else {
                enforce(members, decision);
            }
        }
        members.refresh(&[], cx);
    } else if let Some(leader) = members.election().leader().filter(|leader| members.peers().reaches(*leader)) {
        cx.outbox.send(leader, Message::Decisions(missing));
    }
}

/// Returns true if this member has no leader, or has heard of a later epoch than that of the leader that it follows.
/// The epoch grows with each election. A member that leads follows nobody, so it always has a current leader.
fn has_no_current_leader(members: &Members) -> bool {
    let election = members.election();
    let followed = election.epoch().map(|epoch| epoch.counter);
    let heard_of = election.last_epoch().map(|epoch| epoch.counter);
    let is_superseded = followed < heard_of && !election.is_leader();
    election.leader().is_none() || is_superseded
}

/// Returns the name under which to record the removal of an id.
fn name_to_record(id: PeerId, roster: &Roster, members: &Members) -> Name {
    // A ban makes its peer the last holder of the recorded name. If another member has held that name since, the ban
    // would take it from them, so a name is made up from the id.
    let is_its_own = |name: &Name| roster.register().last_holder(name.as_str()).is_none_or(|last| last == id);
    members.peers().known_name(id).filter(is_its_own).unwrap_or(Name::of_stranger(id))
}

/// Makes this leader leave, because it is the one to be removed. Returns the answer to the request, if it gives one.
///
/// It does not bar itself, because the others would cut it off before it had handed over its log and its vote. Without
/// an answer, the request is repeated to the next leader, which bars it.
fn give_way(members: &mut Members) -> Option<Result<PeerId, RemoveRefusal>> {
    let me = members.me().id;
    let home = members.roster()?.home(me)?.clone();
    // An incarnation numbers one start of a process. A peer without a data directory has just one, which derives from
    // its id.
    let can_come_back = home.incarnation != Incarnation::only(me);
    // Entering this member again makes it the last holder of its name, by which the next leader will look it up.
    members.edit(Edit::Member(me, home));
    members.report(MembersEvent::Unwanted);
    // Without a data directory, this id ends with the process. It needs no ban, and the register does not record it.
    if can_come_back { None } else { Some(Ok(me)) }
}

/// Adds a decision to the leader's roster, and drops the member if the decision bars it.
fn enforce(members: &mut Members, decision: Decision) {
    let id = decision.peer.id;
    if decision.bars && members.is_listed(id) {
        members.edit(Edit::Drop(UserId::of_member(id), Unreachable::Barred));
    }
    members.edit(Edit::Decide(decision));
}
