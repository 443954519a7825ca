//! Decides whether a group may go on without its missing voters, although no person has declared them dead.
//!
//! That the missing voters are gone is not enough. Suppose that Cy is paused while Ada and Bob are replaced by Dee and
//! Eve, who confirm more messages. When Cy wakes, the voters that she knows are gone. If she took over, her history
//! would win, and the messages of Dee and Eve would get other numbers.
//!
//! So the leader calls the roll. [`check_files`] finds everybody who may know more than the leader does, and
//! [`check_answers`] compares their logs with its own.

use std::collections::BTreeSet;

use history::Lineage;
use overlay::{Address, PeerId};
use serde::{Deserialize, Serialize};

use crate::presence::{Found, PresenceFile};

/// What a member without a quorum knows, beside the presence files.
#[derive(Clone, Debug)]
pub(super) struct View<'a> {
    pub(super) own: &'a PresenceFile,
    pub(super) missing_voters: Vec<PeerId>,
    pub(super) reachable: BTreeSet<PeerId>,
    pub(super) removed: BTreeSet<PeerId>,
}

/// What the presence files say about a takeover.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Roll {
    /// They cannot show that it is safe, so it takes a person.
    Unprovable,
    /// It has to wait for these members.
    Incomplete {
        absent: Vec<PeerId>,
        /// Those of them that run, and that this member may never have heard of.
        to_dial: Vec<(PeerId, Address)>,
    },
    /// It may begin once the `present` members have answered.
    Complete { gone: Vec<PeerId>, present: Vec<PeerId> },
}

/// A member's answer to the roll call.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct RollCallReply {
    pub(super) leader: Option<PeerId>,
    pub(super) lineage: Lineage<PeerId>,
    /// The number of entries that it knows to be decided.
    pub(super) decided: u64,
}

/// What the leader does once everybody has answered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Decision {
    TakeOver,
    /// This member has all that the leader has, and has entered a later history. It should take over instead.
    YieldTo(PeerId),
    Wait,
}

pub(super) fn check_files(view: &View<'_>, found: &[Found]) -> Roll {
    let own = view.own;
    // If this member's file has been deleted, so have those of others, who may still run.
    let has_own_file = found.iter().any(|it| it.file.id == own.id && it.is_running);
    if own.is_networked || own.family.is_none() || !has_own_file {
        return Roll::Unprovable;
    }
    // A member that names no family may have got this one's history a moment ago.
    let may_be_kin = |it: &&Found| it.file.id != own.id && (it.file.family == own.family || it.file.family.is_none());
    let kin: Vec<&Found> = found.iter().filter(may_be_kin).collect();
    if kin.iter().any(|it| it.file.is_networked && it.file.family.is_some()) {
        return Roll::Unprovable;
    }

    let mut gone = Vec::new();
    let mut absent_voters = Vec::new();
    for voter in &view.missing_voters {
        // A voter may have gone over to a rival history before it ended. Its vote is lost all the same.
        let has_ended_in_rival = |it: &&Found| it.is_gone() && is_rival(&it.file, own);
        let mut files = kin.iter().copied().chain(found.iter().filter(has_ended_in_rival));
        let Some(it) = files.find(|it| it.file.id == *voter) else { return Roll::Unprovable };
        if it.is_gone() {
            gone.push(*voter);
        } else if !view.reachable.contains(voter) {
            absent_voters.push(*voter);
        } else if it.file.has_disk {
            // Its disk has failed, or has another history. What is on it may be saved, so a person has to decide.
            return Roll::Unprovable;
        }
    }

    let mut absent = Vec::new();
    let mut to_dial = Vec::new();
    let mut present = Vec::new();
    for Found { file, is_running } in kin {
        // A stopped member that knew later voters than this one has a later part of the history on its disk.
        let has_stored_more = file.has_disk && own.config < file.config && !view.removed.contains(&file.id);
        if *is_running && view.reachable.contains(&file.id) {
            present.push(file.id);
        } else if *is_running || has_stored_more || absent_voters.contains(&file.id) {
            absent.push(file.id);
            // A member without a family may be on its way into another group, which must not meet this one.
            if *is_running && file.family.is_some() && absent_voters.is_empty() {
                to_dial.push((file.id, file.address.clone()));
            }
        }
    }
    if !absent.is_empty() {
        Roll::Incomplete { absent, to_dial }
    } else if gone.is_empty() {
        Roll::Unprovable
    } else {
        Roll::Complete { gone, present }
    }
}

/// Returns true if two members are in histories that were founded apart. A restored backup is no rival of its original.
fn is_rival(one: &PresenceFile, other: &PresenceFile) -> bool {
    one.family.map(|family| family.founder) != other.family.map(|family| family.founder)
}

/// Compares the answers of all present members with the leader's `own`.
pub(super) fn check_answers(own: &RollCallReply, answers: &[(PeerId, RollCallReply)]) -> Decision {
    let mut decision = Decision::TakeOver;
    for (peer, theirs) in answers {
        // A newcomer has nothing that could be lost.
        if theirs.decided == 0 {
            continue;
        }
        // Two leaders that have only just met must not both take over.
        if theirs.leader != own.leader {
            return Decision::Wait;
        }
        if continues(own, theirs) {
            continue;
        }
        // The leader catches up by itself within its own history. But it enters a later one only behind a leader with a
        // quorum, as when the last leader was killed in the middle of its takeover.
        if continues(theirs, own) && theirs.lineage.history_id() != own.lineage.history_id() {
            decision = Decision::YieldTo(*peer);
        } else {
            return Decision::Wait;
        }
    }
    decision
}

/// Returns the member that should lead in place of one whose files prove nothing.
///
/// Only a leader takes over, and only in its own history. Its disk may end with voters of long ago, or it may be in a
/// rival history that lasted a moment. The members with the longer history could then heal it, but never get to.
pub(super) fn better_leader(own: &RollCallReply, others: &[(PeerId, RollCallReply)]) -> Option<PeerId> {
    let is_better = |theirs: &RollCallReply| {
        let is_rival = theirs.lineage.founder() != own.lineage.founder();
        // Within its own history, the leader catches up by itself.
        let is_elsewhere = theirs.lineage.history_id() != own.lineage.history_id();
        own.decided < theirs.decided && is_elsewhere && (is_rival || continues(theirs, own))
    };
    let better = others.iter().filter(|(_, theirs)| is_better(theirs));
    better.max_by_key(|(_, theirs)| theirs.decided).map(|(peer, _)| *peer)
}

/// Returns true if the `longer` log has every decided entry of the `shorter` one.
fn continues(longer: &RollCallReply, shorter: &RollCallReply) -> bool {
    shorter.decided <= longer.decided && longer.lineage.agrees(&shorter.lineage, shorter.decided)
}
