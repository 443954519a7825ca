//! Finds what is wrong with a group's network, or could be soon, for `folkmoot doctor` (pure).
//!
//! Members relay for each other, so a group can work and still be one failure away from a split. Suppose that hosts a
//! and c cannot dial each other, and both have a link to b:
//!
//! ```text
//! a --- b --- c
//! ```
//!
//! Nobody notices anything until b stops. But each member reports its links and its troubles to the others, so any of
//! them can see that b is a *cut vertex*, and say so beforehand. The same reports show lossy links, and settings that
//! differ.

use std::collections::{BTreeMap, BTreeSet};

use group::{Condition, Name};
use overlay::{Address, PeerId};
use secure::SecretId;

use super::finding::{Finding, FindingKind, list};

/// What one member knows about a reachable member, or about itself.
#[derive(Clone, Debug)]
pub(crate) struct Host {
    pub(crate) name: Name,
    pub(crate) address: Address,
    pub(crate) version: String,
    pub(crate) neighbours: BTreeSet<PeerId>,
    /// The secrets that it accepts, of which it dials with the first. Empty if they are unknown.
    pub(crate) secrets: Vec<SecretId>,
    /// `None` until it has reported one.
    pub(crate) condition: Option<Condition>,
    /// True if the quorum would not survive its death.
    pub(crate) is_indispensable: bool,
    /// True for somebody else's laptop among fixed voters. Its troubles are its own, and not the group's.
    pub(crate) is_observer: bool,
}

const DROPS_LARGE_PACKETS: &str = "seems to drop large packets (an MTU black hole)";

/// The most reports of one trouble with links that are shown singly. An overloaded group has one for every pair.
const MAX_LINK_REPORTS: usize = 200;

/// The members in reach, this one included.
type Hosts = BTreeMap<PeerId, Host>;

/// Returns all findings, the most serious first. `missing` has the missing voters if there is no quorum.
pub(crate) fn diagnose(reachable: &Hosts, missing: Option<Vec<Name>>) -> Vec<Finding> {
    let cut_vertices = cut_vertices(reachable);
    let mut hosts = reachable.clone();
    // An observer matters after all if the others reach each other only through it.
    hosts.retain(|id, host| !host.is_observer || cut_vertices.contains(id));
    let hosts = &hosts;
    let mut all = Vec::new();
    for (id, Host { name, condition, is_indispensable, .. }) in hosts {
        let mut note = |applies: bool, kind, problem: &str| {
            all.extend(applies.then(|| Finding::new(kind, vec![name.clone()], problem.replace("{}", name.as_str()))));
        };
        let has = |trouble: fn(&Condition) -> bool| condition.as_ref().is_some_and(trouble);
        let is_at_risk = *is_indispensable && hosts.len() > 1 && missing.is_none();
        note(is_at_risk, FindingKind::QuorumAtRisk, "the group would lose its quorum without {}");
        note(
            cut_vertices.contains(id),
            FindingKind::SinglePointOfFailure,
            "the group depends on {}, and would split without it",
        );
        note(
            has(|own| own.has_lost_address),
            FindingKind::AddressLost,
            "the address that {} listens on has disappeared",
        );
        note(has(|own| own.has_slow_disk), FindingKind::SlowDisk, "the disk of {} is slow or has failed");
        all.extend(dial_failures(*id, hosts));
    }
    all.extend(missing.map(|voters| no_quorum(voters, hosts)));
    all.extend(links(hosts, |own| &own.lossy, FindingKind::LossyLink, "loses or delays packets"));
    all.extend(links(hosts, |own| &own.black_holes, FindingKind::MtuBlackHole, DROPS_LARGE_PACKETS));
    all.extend(links(
        hosts,
        |own| &own.distant,
        FindingKind::TimeoutTooShort,
        "has a round trip of over half the timeout",
    ));
    all.extend(mixed(hosts, |host| Some(host.version.clone()), FindingKind::MixedVersions, "versions"));
    let timeout = |host: &Host| Some(format!("{:?}", host.condition.as_ref()?.timeout));
    all.extend(mixed(hosts, timeout, FindingKind::MixedTimeouts, "timeouts"));
    all.extend(unfinished_rotation(reachable));
    all.sort_by(|a, b| (a.kind, &a.members).cmp(&(b.kind, &b.members)));
    all.dedup();
    all
}

/// Returns the finding about a lost quorum, given the missing `voters`.
fn no_quorum(voters: Vec<Name>, hosts: &Hosts) -> Finding {
    if voters.is_empty() {
        let remedy = "repair this member's disk if that has failed, or else wait for the election to end";
        return Finding { remedy, ..Finding::new(FindingKind::NoQuorum, voters, "there is no quorum".into()) };
    }
    let mut problem = format!("there is no quorum without {}", list(&voters));
    // A voter can be missing although a member of its name is here, which would puzzle the reader.
    let present = names(hosts.values().filter(|host| voters.contains(&host.name)));
    if !present.is_empty() {
        problem += &format!(
            " ({}: in reach, but with a new data directory or none, a failed disk or another history)",
            list(&present)
        );
    }
    Finding::new(FindingKind::NoQuorum, voters, problem)
}

/// Reports the members that accept several secrets. One that still accepts the old secret lets its holders in, even if
/// it is only an observer.
fn unfinished_rotation(hosts: &Hosts) -> Option<Finding> {
    let members = names(hosts.values().filter(|host| host.secrets.len() > 1));
    let problem =
        format!("more than one secret is accepted at {}, so the old one still lets people in", list(&members));
    (!members.is_empty()).then(|| Finding::new(FindingKind::UnfinishedRotation, members, problem))
}

/// Adds the addresses that have another secret to a finding of missing voters, who may well be running there.
pub(crate) fn blame_secrets(findings: &mut [Finding], refusing: &BTreeSet<Address>) {
    let is_about_voters = |kind| matches!(kind, FindingKind::NoQuorum | FindingKind::QuorumAtRisk);
    let found = findings.iter_mut().find(|found| is_about_voters(found.kind) && !found.members.is_empty());
    if let Some(found) = found
        && !refusing.is_empty()
    {
        found.problem += &format!("; {}", describe_refusing(refusing));
        found.remedy = "check that every member has the group's current secret, which a laptop gets by `folkmoot open \
                        GROUP --rejoin`; never take over from voters that still run";
    }
}

/// Tells a laptop that misses no voter that the others may have gone on with a new secret.
pub(crate) fn missed_secret(refusing: &BTreeSet<Address>) -> Option<Finding> {
    (!refusing.is_empty()).then(|| Finding {
        kind: FindingKind::ForeignMembers,
        members: Vec::new(),
        problem: format!("{}, where a member used to be", describe_refusing(refusing)),
        remedy: "if the people at that address have changed the secret, run `folkmoot open GROUP --rejoin` with their \
                 invitation; if they have missed a change and still belong to the group, they must rejoin with your \
                 invitation",
    })
}

fn describe_refusing(refusing: &BTreeSet<Address>) -> String {
    let addresses: Vec<_> = refusing.iter().map(Address::as_str).collect();
    format!("another secret or group is in use at {}", addresses.join(", "))
}

/// Returns the finding of a newcomer whose link to its group drops large packets.
pub(crate) fn black_hole_to_group(me: &Name) -> Finding {
    Finding::new(FindingKind::MtuBlackHole, vec![me.clone()], format!("the link to the group {DROPS_LARGE_PACKETS}"))
}

fn names<'a>(hosts: impl IntoIterator<Item = &'a Host>) -> Vec<Name> {
    hosts.into_iter().map(|host| host.name.clone()).collect::<BTreeSet<_>>().into_iter().collect()
}

/// Returns the members without which the group would split.
fn cut_vertices(hosts: &Hosts) -> Vec<PeerId> {
    // A member with a link to every other leads around each of them, which spares a search for each.
    let is_hub = |id: &&PeerId| hosts.keys().all(|other| other == *id || hosts[*id].neighbours.contains(other));
    let hub = hosts.keys().find(is_hub);
    hosts.keys().copied().filter(|id| hub.is_none_or(|hub| hub == id) && is_cut_vertex(*id, hosts)).collect()
}

/// Returns true if some members other than observers reach each other only through this one.
fn is_cut_vertex(id: PeerId, hosts: &Hosts) -> bool {
    // This searches the graph without `id`, from any one member that is no observer.
    let mut unreached: Vec<_> = hosts.keys().filter(|other| **other != id).collect();
    let mut frontier: Vec<_> = unreached.extract_if(.., |other| !hosts[*other].is_observer).take(1).collect();
    while let Some(next) = frontier.pop() {
        frontier.extend(unreached.extract_if(.., |other| hosts[next].neighbours.contains(other)));
    }
    unreached.iter().any(|other| !hosts[*other].is_observer)
}

/// Returns the finding about a member that others fail to dial, if any do.
fn dial_failures(id: PeerId, hosts: &Hosts) -> Option<Finding> {
    let Host { name, address, secrets, .. } = &hosts[&id];
    let failing: Vec<_> =
        hosts.values().filter(|host| host.condition.iter().any(|own| own.undialable.contains(&id))).collect();
    let callers = names(failing.iter().copied());
    let (kind, problem) = match callers.len() {
        0 => return None,
        count if count + 1 == hosts.len() => (FindingKind::Undialable, format!("nobody can dial {name} at {address}")),
        _ => (FindingKind::CannotDial, format!("{} cannot dial {name} at {address}", list(&callers))),
    };
    let mut found = Finding::new(kind, [vec![name.clone()], callers].concat(), problem);
    if !secrets.is_empty() && failing.iter().filter_map(|host| host.secrets.first()).any(|used| !secrets.contains(used))
    {
        found.problem += ", which lacks a secret that is in use";
        found.remedy = "give every member the group's current secret file, or a new invitation";
    }
    Some(found)
}

/// Returns a finding for each link that one of its ends lists, or one for all if there are many.
fn links(hosts: &Hosts, listed: fn(&Condition) -> &Vec<PeerId>, kind: FindingKind, trouble: &str) -> Vec<Finding> {
    let pairs = hosts.values().flat_map(|host| {
        host.condition.iter().flat_map(listed).filter_map(|other| Some((&host.name, &hosts.get(other)?.name)))
    });
    if pairs.clone().nth(MAX_LINK_REPORTS).is_some() {
        let members = names(hosts.values().filter(|host| host.condition.iter().any(|own| !listed(own).is_empty())));
        let problem = format!("each of many links {trouble}, according to {}", list(&members));
        return vec![Finding::new(kind, members, problem)];
    }
    let ordered = pairs.map(|(a, b)| (a.min(b), a.max(b)));
    ordered
        .map(|(a, b)| Finding::new(kind, vec![a.clone(), b.clone()], format!("the link between {a} and {b} {trouble}")))
        .collect()
}

/// Returns a finding if the members differ in a setting.
fn mixed(hosts: &Hosts, setting: fn(&Host) -> Option<String>, kind: FindingKind, what: &str) -> Option<Finding> {
    let values: BTreeSet<_> = hosts.values().filter_map(setting).collect();
    let with = |value| list(&names(hosts.values().filter(|host| setting(host).as_ref() == Some(value))));
    let each: Vec<_> = values.iter().map(|value| format!("{value} ({})", with(value))).collect();
    (each.len() > 1)
        .then(|| Finding::new(kind, names(hosts.values()), format!("the {what} differ: {}", each.join("; "))))
}

#[cfg(test)]
mod tests;
