//! Checks and begins a *takeover*: a person's decision that the group goes on without its missing voters.
//!
//! Suppose that a, b and c are the voters, and the hosts a and b are destroyed. Then c has no quorum, and confirms
//! nothing. It cannot tell this from a partition, behind which a and b might still be working, so Ana has to declare
//! them dead. The log then begins a new history, a branch of itself, with the reachable members, and whatever only a
//! and b had is lost.

use history::TakeoverRefusal;

use super::context::Context;
use super::members::Members;
use crate::error::TakeoverError;
use crate::name::Name;

/// Goes on without the named voters, which must be exactly the missing ones.
pub(super) fn take_over(lost: &[String], members: &Members, cx: &mut Context) -> Result<(), TakeoverError> {
    if cx.timeline.has_quorum() {
        return Err(TakeoverError::Held);
    }
    // Only the elected leader can collect the Paxos promises for the new history. The election needs no quorum.
    if !members.election().is_leader() {
        return Err(TakeoverError::NotLeader(members.leader().map(|leader| leader.name.clone())));
    }

    // The person has to name every missing voter. Otherwise one could be given up that they believe to be present, and
    // that is alive behind a partition.
    let missing = cx.timeline.missing_voters();
    let missing_names: Vec<_> = missing.into_iter().map(|voter| members.peers().name_of(voter)).collect();
    if sorted_keys(lost.iter().map(String::as_str)) != sorted_keys(missing_names.iter().map(Name::as_str)) {
        return Err(TakeoverError::Others(missing_names));
    }

    // The log wants its own list. That may be longer than the one for people, which leaves out this member itself, and
    // voters that are back under another id.
    let given_up = cx.timeline.history().log().missing_voters();
    match cx.timeline.history_mut().takeover(&given_up, cx.now.instant) {
        Ok(()) => Ok(()),
        Err(TakeoverRefusal::OtherVoters) => Err(TakeoverError::Others(missing_names)),
        Err(refusal) => Err(TakeoverError::Unable(refusal)),
    }
}

/// Returns names in a form that compares equal whatever their order and their case.
fn sorted_keys<'a>(names: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut keys: Vec<_> = names.map(Name::key_of).collect();
    keys.sort_unstable();
    keys
}
