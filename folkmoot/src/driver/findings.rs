//! Collects the problems that a member can see without waiting for the disk or for another member.
//!
//! `folkmoot doctor` prints findings such as "the voter b is missing, and one more failure stops the group", each with
//! its remedy, and the monitor logs those that last. The rules for each subject are in `crate::status`. This module
//! gives them their facts, from the member, its links and the disk.
//!
//! The findings about this host alone are kept apart, in [`host_findings`], because a member also sends them to another
//! member's `doctor`, which sees the rest by itself.

use std::collections::{BTreeMap, BTreeSet};

use chat::Capacity;
use group::{Group, Listed, Now};
use member::Member;
use overlay::{Address, PeerId};
use transport::Mesh;

use super::outputs::Outputs;
use crate::status::diagnosis::{Host, blame_secrets, diagnose, missed_secret};
use crate::status::finding::Finding;
use crate::status::{
    accounts, bottlenecks, capacity, defects, disks, files, foreigners, hooks, locks, outage, roll, voters, work,
};

/// How this member was told to join its group, and what its dials have met.
pub(super) struct Joining<'a> {
    pub(super) group_name: &'a str,
    /// True if some configured address to join through may lead to another member than this one.
    pub(super) has_seed: bool,
    /// The addresses whose last dial met another secret or group.
    pub(super) other_secrets: &'a BTreeSet<Address>,
    /// True if the last dial of some address was refused because this member is not on the roll there.
    pub(super) is_off_roll: bool,
}

/// Diagnoses the part of the group that this member reaches, itself included. The most urgent finding comes first.
///
/// The order of the steps matters. Those that borrow the list may reword the findings so far, and findings of equal
/// urgency stay in the order in which they were added.
pub(super) fn group_findings(joining: &Joining<'_>, member: &Member, outputs: &Outputs, now: Now) -> Vec<Finding> {
    let group = member.group();
    let missing_for_quorum = if group.has_quorum() { None } else { Some(group.missing_voters()) };
    let mut findings = diagnose(&hosts(group, outputs.mesh()), missing_for_quorum);
    voters::blame_missing(&mut findings, group);
    disks::blame_failed(&mut findings, group);
    if !group.missing_voters().is_empty() {
        // The missing voters may be running, and only refuse this member's secret. A takeover would be wrong then.
        blame_secrets(&mut findings, joining.other_secrets);
    } else if group.voter_view().is_among_laptops() {
        // Whoever changes the secret of a group of laptops leaves first, so the laptop that stays misses no voter.
        findings.extend(missed_secret(joining.other_secrets));
    }
    if let Some(kept) = outputs.mesh().roll() {
        findings.extend(roll::diagnose_others(member, kept.roll.members()));
    }
    if joining.is_off_roll {
        findings.push(roll::diagnose_refused(member));
    }
    foreigners::diagnose(group, joining.group_name, &mut findings, now.instant);
    findings.extend(foreigners::diagnose_outdated(group));

    findings.extend(work::diagnose(&member.work(now.instant)));
    outage::explain(&mut findings, member);
    outage::explain_stall_after_takeover(&mut findings, group, now.wall);

    findings.extend(voters::diagnose(group, now.instant));
    findings.extend(voters::diagnose_level(group, now.instant));
    findings.extend(voters::diagnose_lone_founder(group, joining.has_seed));
    findings.extend(voters::diagnose_seated_observer(group));
    findings.extend(voters::diagnose_lag(group, now.instant));
    findings.extend(host_findings(member, outputs, now));
    bottlenecks::diagnose(group, &mut findings);
    defects::diagnose(group, &mut findings);

    // A member that is catching up may not have reached the entry at which locks begin, and would report them missing.
    if let Some(status) = member.lock_status()
        && (status.begun || group.readiness(now.instant).is_ok())
    {
        findings.extend(locks::diagnose(status));
    }
    let shared_limits = usage(member, outputs, now).into_iter().filter(|(limit, _)| !capacity::is_per_host(*limit));
    findings.extend(capacity::diagnose(member, shared_limits));
    if let Some(image) = member.keyspace() {
        findings.extend(locks::diagnose_queues(&image.keyspace));
    }
    findings.extend(accounts::diagnose(member.chat().guests()));
    findings.extend(hooks::diagnose(member, now));

    findings.sort_by_key(|finding| finding.kind.urgency());
    findings
}

/// Returns what is known about each member that is in reach, this one included.
fn hosts(group: &Group, mesh: &Mesh) -> BTreeMap<PeerId, Host> {
    let mut edges = mesh.edges();
    let indispensable = group.history().log().indispensable_voters();
    let mut secrets: BTreeMap<_, _> = mesh.links().into_iter().map(|link| (link.peer.id, link.accepts)).collect();
    secrets.insert(group.me().id, mesh.secrets().iter().map(|secret| secret.id()).collect());

    let mut hosts = BTreeMap::new();
    for Listed { rank, name, address, .. } in group.roster() {
        let peer = rank.peer;
        // The version and the links are known only for a member that is in reach.
        let Some(version) = group.version_of(peer) else { continue };
        let Some(neighbours) = edges.remove(&peer) else { continue };
        let host = Host {
            name: name.clone(),
            address: address.clone(),
            version: version.to_owned(),
            neighbours,
            secrets: secrets.remove(&peer).unwrap_or_default(),
            condition: group.conditions().get(&peer).cloned(),
            is_indispensable: indispensable.contains(&peer),
            // An observer never votes, and its troubles are findings only for itself.
            is_observer: peer != group.me().id && group.is_observer(peer),
        };
        hosts.insert(peer, host);
    }
    hosts
}

/// Diagnoses what only this member sees of its own host.
pub(super) fn host_findings(member: &Member, outputs: &Outputs, now: Now) -> Vec<Finding> {
    let group = member.group();
    let mut findings = match &outputs.storage {
        Some(storage) => defects::diagnose_own(group, storage.audit_report()),
        None => Vec::new(),
    };
    let own_limits = usage(member, outputs, now).into_iter().filter(|(limit, _)| capacity::is_per_host(*limit));
    findings.extend(capacity::diagnose(member, own_limits));
    findings.extend(defects::diagnose_withheld(group));
    findings.extend(hooks::diagnose_fallback(member));
    findings.extend(files::diagnose(group.name(), &outputs.layers.shared.files.damaged()));
    findings
}

/// Returns the used fraction of each lasting limit, where 1 means full.
pub(super) fn usage(member: &Member, outputs: &Outputs, now: Now) -> Vec<(Capacity, f64)> {
    let group = member.group();
    let files = &outputs.layers.shared.files;
    let (used, quota) = files.usage();
    // Extra copies take only spare room, and give way to any other file, so they do not count.
    let used = used.saturating_sub(files.extra_bytes());
    // With a quorum, a flood fills the room for unconfirmed messages only for a moment, which is no problem.
    let unconfirmed_percent = if group.has_quorum() { 0 } else { group.backlog().usage() };

    let mut usage = vec![
        // A member with a quota of zero is meant to hold no files, so it counts as empty.
        (Capacity::Files, used as f64 / quota.max(1) as f64),
        (Capacity::OnceKeys, group.run_key_usage(now)),
        (Capacity::Unread, member.people().unread_usage()),
        (Capacity::Unconfirmed, f64::from(unconfirmed_percent) / 100.0),
        (Capacity::Removals, group.register().usage()),
    ];
    usage.extend(member.chat().usage());
    if let Some(image) = member.keyspace() {
        usage.extend(locks::usage(&image.keyspace));
    }
    usage
}
