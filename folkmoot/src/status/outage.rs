//! Explains why a member has no quorum, and what each way out costs, for `folkmoot doctor` (pure).
//!
//! Suppose that host a reaches neither b nor c. They may be dead, and then a takeover is the way on. But a may also be
//! the one that is cut off, while they work on. A takeover would then lose writes, and run the job twice. The member
//! cannot tell the two apart, so its remedy says how to find out first.
//!
//! An operator will do what these findings say, so none of them may offer a step that stops the rest of the group.

use std::time::Duration;

use group::{Group, Name, Timestamp};
use history::Split;
use member::Member;
use overlay::PeerId;

use super::finding::{Finding, FindingKind, list};

const MAYBE_CUT_OFF: &str = "to find out, run `folkmoot status` on the missing hosts: if they run, repair the network, \
    and if they are down, start them; only if they are gone for good, run `folkmoot takeover` with their names, which \
    loses the writes that only they had, and can run a job or a once-key twice";

const MAYBE_CUT_OFF_AND_TOO_FEW: &str = "to find out, run `folkmoot status` on the missing hosts: if they run, repair \
    the network, and if they are down, start them; only if they are gone for good, start new members with empty data \
    directories and run `folkmoot takeover` with the missing names, which loses the writes that only they had, and can \
    run a job or a once-key twice";

/// A group without fixed voters has no jobs, and its missing members may have no data directories to come back with.
const MAYBE_ENDED: &str = "if the missing members still run, resume them or repair the network, and start those again \
    that have data directories; only if they are gone for good, run `folkmoot takeover` with their names, which loses \
    the messages that only they had";

const RESTARTED: &str = "if the earlier members of these names are gone for good, run `folkmoot takeover` with their \
    names, which loses the messages that only they had";

const HEALING: &str = "the group goes on by itself once every member that still runs has answered, so resume or end \
    any that is paused, and start those again that have data directories";

const REPLACED: &str = "if the old data directories of the missing voters are gone for good, run `folkmoot takeover` \
    with these names, which loses the writes that only they had, and can run a job or a once-key twice";

/// An empty member fetches the first history that it meets, so the hosts of the old one have to stop first.
const CHOOSE_A_HISTORY: &str = "to keep the old history, stop the hosts of the new one, and start them again only with \
    empty data directories; to keep the new history, start its missing voters; if those are gone, stop all hosts of \
    the old one, start them with empty data directories and a host of the new one in --leader, and repeat `folkmoot \
    takeover` with the voters that `folkmoot status` then lists as missing";

const REMOVED: &str = "if the group has gone on without this host, stop it, and start it again only with an empty data \
    directory, which loses the writes that only it had; if the removal was a mistake, run `folkmoot allow` with this \
    member's id on the host that refuses it";

const AT_OBSERVER: &str = "run `folkmoot doctor` on the voters' hosts, and repair the network or start them; an \
    observer's disk cannot serve a takeover, so if every voter has lost its disk, make a backup here with --stale, \
    and restore that on a server";

/// The time that a job has to start after a takeover. The new leader first waits until the lease of the lost one has
/// ended.
const JOB_START_AFTER_TAKEOVER: Duration = Duration::from_secs(30);

/// Makes the findings of a member without a quorum say why it has none, and what to do.
pub(crate) fn explain(findings: &mut Vec<Finding>, member: &Member) {
    let group = member.group();
    // Laptops are often closed, and have advice of their own.
    if group.has_quorum() || group.voter_view().is_among_laptops() {
        return;
    }
    if let Some(halt) = halt(group) {
        findings.retain(|found| found.kind != FindingKind::NoQuorum);
        findings.push(halt);
    }
    for found in findings {
        match found.kind {
            // Another remedy means that a cause is known, such as a changed secret.
            FindingKind::NoQuorum if found.remedy == found.kind.remedy() => explain_absence(found, member),
            FindingKind::WorkStalled => found.remedy = "get the quorum back first",
            _ => {}
        }
    }
}

/// Takes back the advice to repair a stalled job, if a takeover has only just ended the outage that stalled it.
pub(crate) fn explain_stall_after_takeover(findings: &mut [Finding], group: &Group, now: Timestamp) {
    let Some(takeover_at) = group.history().log().last_takeover_time() else { return };
    // The takeover has the time of its leader's clock, which may be a little ahead of this one.
    let age = Duration::from_millis(now.as_millis()).abs_diff(takeover_at);
    if age > JOB_START_AFTER_TAKEOVER || !group.has_quorum() {
        return;
    }
    for found in findings {
        if found.kind == FindingKind::WorkStalled {
            found.remedy = "wait, because the job takes a few seconds to start after a takeover, and then run `folkmoot \
                            doctor` again";
        }
    }
}

/// Chooses the remedy for a quorum that lacks voters which are out of reach.
fn explain_absence(found: &mut Finding, member: &Member) {
    let group = member.group();
    let mut absent = group.voter_view().awaited().voters;
    absent.retain(|voter| !voter.is_reachable);
    if absent.is_empty() {
        return;
    }
    // New members would not find the group's data here, and would found an empty group instead.
    if group.is_observer(group.me().id) && !group.voter_view().reaches_one() {
        found.remedy = AT_OBSERVER;
        return;
    }
    if let Some(awaited) = member.healing_awaits().filter(|_| !absent.iter().any(|voter| voter.has_disk)) {
        if !awaited.is_empty() {
            found.problem += &format!(", and the group waits for an answer from {}", list(awaited));
        }
        found.remedy = HEALING;
        return;
    }
    let has_fixed_voters = group.initial_config().is_some();
    // If new members have all their names, the hosts are in reach, and only their old data directories are missing.
    if absent.iter().all(|voter| voter.has_namesake) {
        found.remedy = if has_fixed_voters { REPLACED } else { RESTARTED };
        return;
    }
    found.problem += ", but this host may be the one that is cut off";
    found.problem += &removed_voters(group);
    found.remedy = if !has_fixed_voters {
        MAYBE_ENDED
    } else if group.history().log().disks_lacking() > 0 {
        MAYBE_CUT_OFF_AND_TOO_FEW
    } else {
        MAYBE_CUT_OFF
    };
}

/// Returns the addition to a finding about missing voters if some were removed. Starting those would not help.
pub(super) fn removed_voters(group: &Group) -> String {
    let mut removed = group.history().log().missing_voters();
    removed.retain(|voter| group.register().is_barred(*voter));
    if removed.is_empty() {
        return String::new();
    }
    format!("; the removal of {} stands until you run `folkmoot allow`", list(&sorted_names(&removed, group)))
}

/// Returns why this member has no quorum, if that is a takeover or its own removal. All its voters may be running then.
pub(crate) fn halt(group: &Group) -> Option<Finding> {
    if group.has_quorum() {
        return None;
    }
    if let Some(split) = group.history().log().split() {
        return Some(two_histories(&split, group));
    }
    let voter = group.name_of(group.voter_view().refused_by()?);
    let name = group.name().clone();
    let problem = format!("{voter} has removed {name}, which does no work as long as {voter} refuses it");
    Some(Finding { kind: FindingKind::NoQuorum, members: vec![name, voter], problem, remedy: REMOVED })
}

/// Returns the finding about a group that has halted between the history before a takeover and the one after it.
fn two_histories(split: &Split<PeerId>, group: &Group) -> Finding {
    let old_hosts = sorted_names(&split.old, group);
    let new_hosts = sorted_names(&split.new, group);
    let old = list(&old_hosts);
    let new = list(&new_hosts);
    let problem = format!(
        "a takeover has given up the history of {old}, and the group waits for a quorum of the new history at {new}; \
         keeping the old one loses the writes of {new} since the takeover, and keeping the new one loses those of {old}"
    );
    Finding { kind: FindingKind::NoQuorum, members: [new_hosts, old_hosts].concat(), problem, remedy: CHOOSE_A_HISTORY }
}

pub(super) fn sorted_names(peers: &[PeerId], group: &Group) -> Vec<Name> {
    let mut names: Vec<_> = peers.iter().map(|peer| group.name_of(*peer)).collect();
    names.sort();
    names
}
