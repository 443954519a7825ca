//! The regular sample of this member's addresses, links and disk, and the warnings that follow from it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use chat::Capacity;
use group::{Condition, Group, Listed, Now};
use member::Member;
use overlay::{Address, DialError, LinkHealth, PeerId, PeerInfo, Refusal};
use tracing::warn;
use transport::Mesh;

use super::outputs::Outputs;
use crate::settings::config::Config;
use crate::status::diagnosis::{Host, black_hole_to_group, blame_secrets, diagnose, missed_secret};
use crate::status::finding::Finding;
use crate::status::{accounts, bottlenecks, capacity, defects, files, foreigners, hooks, locks, outage, voters, work};

const LOG_TARGET: &str = "node::driver::monitor";

/// The least time between two samples. They happen when the driver wakes anyway.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(900);

/// The time between two diagnoses. A warning needs two in a row, so that links which are coming up cause none.
const WARN_INTERVAL: Duration = Duration::from_secs(3);

/// How long a diagnosis waits for the driver to wake anyway: a little more than the default heartbeat.
const SLACK: Duration = Duration::from_millis(300);

#[derive(Debug, Default)]
pub(crate) struct Monitor {
    group_name: String,
    timeout: Duration,
    /// The configured addresses to join through.
    seeds: Vec<Address>,
    next_sample: Option<Instant>,
    next_diagnosis: Option<Instant>,
    /// The current warnings, each with the number of diagnoses that have found it.
    warnings: BTreeMap<String, u8>,
    other_versions: BTreeSet<Address>,
    /// The seed addresses that lead to this member itself.
    own_addresses: BTreeSet<Address>,
    /// The last error of each seed address, from before this peer was a member.
    seed_errors: BTreeMap<Address, DialError>,
    /// The addresses of seeds and remembered members whose last dial met another secret or group.
    other_secrets: BTreeSet<Address>,
    /// The address of each reachable peer.
    reachable: BTreeMap<PeerId, Address>,
}

impl Monitor {
    pub(super) fn new(config: &Config) -> Self {
        Self {
            group_name: config.group.clone(),
            timeout: config.timeout,
            seeds: config.leaders.clone(),
            ..Self::default()
        }
    }

    /// Passes what the mesh has measured to the member, and what the member has heard to the mesh, if it is time for that.
    pub(super) fn sample(&mut self, member: &mut Member, outputs: &Outputs, now: Now) {
        if self.next_sample > Some(now.instant) {
            return;
        }
        let mesh = outputs.mesh();
        follow_secrets(member, mesh, now);
        let group = member.group_mut();
        self.next_sample = Some(now.instant + SAMPLE_INTERVAL);
        let mut own = condition(group, mesh, self.timeout);
        own.has_slow_disk = group.has_slow_disk();
        group.handle_condition(own, now);
        // During a merge, most displaced messages are about to be confirmed again.
        if let Some(storage) = outputs.storage.as_ref().filter(|_| !group.is_salvaging()) {
            group.handle_stranded(storage.details().displaced.stranded);
        }
        group.handle_seeds(group.is_member() && self.has_seed(), now);
        mesh.set_voters(group.history().log().voters().into_iter().collect());
        for (peer, theirs) in group.conditions().iter().filter(|(_, theirs)| !theirs.addresses.is_empty()) {
            mesh.set_alternates(*peer, &theirs.addresses);
        }
        if self.next_diagnosis <= Some(now.instant) {
            self.next_diagnosis = Some(now.instant + overlay::stretch(WARN_INTERVAL, group.roster().count()));
            let (mut findings, me) = (findings(self, member, outputs, now), member.group().name());
            // A newcomer has no roster, and so no links to diagnose.
            if !member.group().is_member() && mesh.health().values().any(|link| link.has_black_hole) {
                findings.push(black_hole_to_group(me));
            }
            self.warn(findings.iter().filter(|finding| finding.is_warning_for(me)));
        }
    }

    /// Returns the latest time for the next diagnosis. Nothing else may wake a member that is alone.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.next_diagnosis.max(self.next_sample).map(|due| due + SLACK)
    }

    /// Notes the seeds that lead to this member, and warns once about each at which another protocol answers.
    pub(super) fn handle_seed_failed(&mut self, address: &Address, error: &DialError, is_member: bool) {
        if !is_member {
            self.seed_errors.insert(address.clone(), error.clone());
        }
        if *error == DialError::NotLetIn {
            self.other_secrets.insert(address.clone());
        } else {
            self.other_secrets.remove(address);
        }
        match error {
            DialError::Refused(Refusal::Oneself) | DialError::OnlyOneself => {
                _ = self.own_addresses.insert(address.clone())
            }
            DialError::Version { .. } if is_member && self.other_versions.insert(address.clone()) => {
                warn!(target: LOG_TARGET, "going on without the member at {address}: {error}");
            }
            _ => {}
        }
    }

    /// Forgets who had another secret, because it may have been this peer. The others refuse again within seconds.
    pub(super) fn handle_reachable(&mut self, peer: &PeerInfo) {
        self.other_secrets.clear();
        self.reachable.insert(peer.id, peer.address.clone());
    }

    /// Has a laptop watch the address of a peer that has gone, as it would after a restart. If the peer comes back with
    /// a new secret, only these dials reveal that.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId, group: &Group, mesh: &Mesh) {
        if let Some(address) = self.reachable.remove(&peer).filter(|_| group.voter_view().is_among_laptops()) {
            mesh.remember(peer, address);
        }
    }

    pub(crate) fn is_own(&self, address: &Address) -> bool {
        self.own_addresses.contains(address)
    }

    /// Returns true if some address to join through is not known to lead to this member itself.
    pub(super) fn has_seed(&self) -> bool {
        self.seeds.iter().any(|seed| !self.is_own(seed))
    }

    pub(crate) fn seed_error(&self, address: &Address) -> Option<&DialError> {
        self.seed_errors.get(address)
    }

    fn warn<'a>(&mut self, findings: impl Iterator<Item = &'a Finding>) {
        let before = std::mem::take(&mut self.warnings);
        for text in findings.map(Finding::to_string) {
            let count = before.get(&text).map_or(1, |count| count.saturating_add(1));
            if count == 2 {
                warn!(target: LOG_TARGET, "{}", group::text::escape(&text));
            }
            self.warnings.insert(text, count);
        }
    }
}

pub(crate) fn follow_secrets(member: &mut Member, mesh: &Mesh, now: Now) {
    member.handle_secrets(mesh.secrets().iter().map(|secret| secret.id().0).collect(), now);
}

fn condition(group: &Group, mesh: &Mesh, timeout: Duration) -> Condition {
    let (mut own, health) = (Condition::default(), mesh.health());
    let with =
        |trouble: &dyn Fn(&LinkHealth) -> bool| health.keys().copied().filter(|peer| trouble(&health[peer])).collect();
    (own.lossy, own.black_holes) = (with(&|link| link.is_lossy), with(&|link| link.has_black_hole));
    (own.timeout, own.distant) = (timeout, with(&|link| link.base_round_trip > timeout / 2));
    (own.undialable, own.has_lost_address) = (mesh.undialable(), mesh.has_lost_address());
    let observe = |(peer, theirs): (&PeerId, &Condition)| {
        let (best, ip) = (theirs.addresses.first()?, mesh.observed_address(*peer)?);
        (!ip.is_loopback() && best.host_and_port().0.parse() != Ok(ip)).then_some((*peer, ip))
    };
    own.observed = group.conditions().iter().filter_map(observe).collect();
    if mesh.learns_addresses() {
        own.addresses = mesh.addresses();
        // Behind NAT, the address that peers see works if the port is forwarded.
        let seen =
            group.conditions().values().flat_map(|theirs| &theirs.observed).filter(|(peer, _)| *peer == group.me().id);
        let mut seen = seen.map(|(_, ip)| Address::from(SocketAddr::new(*ip, mesh.port())));
        let outer = seen.find(|address| !own.addresses.contains(address));
        own.addresses.extend(outer);
    }
    own
}

/// Diagnoses the part of the group that this member reaches.
pub(super) fn findings(monitor: &Monitor, member: &Member, outputs: &Outputs, now: Now) -> Vec<Finding> {
    let (group, mesh) = (member.group(), outputs.mesh());
    let (mut edges, indispensable) = (mesh.edges(), group.history().log().indispensable_voters());
    let mut secrets: BTreeMap<_, _> = mesh.links().into_iter().map(|link| (link.peer.id, link.accepts)).collect();
    secrets.insert(group.me().id, mesh.secrets().iter().map(|secret| secret.id()).collect());
    let host = |Listed { rank, name, address, .. }: Listed<'_>| {
        let host = Host {
            name: name.clone(),
            address: address.clone(),
            version: group.version_of(rank.peer)?.to_owned(),
            neighbours: edges.remove(&rank.peer)?,
            secrets: secrets.remove(&rank.peer).unwrap_or_default(),
            condition: group.conditions().get(&rank.peer).cloned(),
            is_indispensable: indispensable.contains(&rank.peer),
            is_observer: rank.peer != group.me().id && group.is_observer(rank.peer),
        };
        Some((rank.peer, host))
    };
    let missing = (!group.has_quorum()).then(|| group.missing_voters());
    let can_upgrade = group.level() < group.attainable_level() && group.check_upgrade(now.instant).is_ok();
    let mut findings = diagnose(&group.roster().filter_map(host).collect(), missing);
    voters::blame_missing(&mut findings, group);
    if !group.missing_voters().is_empty() {
        blame_secrets(&mut findings, &monitor.other_secrets);
    } else if group.voter_view().is_among_laptops() {
        findings.extend(missed_secret(&monitor.other_secrets));
    }
    foreigners::diagnose(group, &monitor.group_name, &mut findings, now.instant);
    findings.extend(work::diagnose(&member.work(now.instant), can_upgrade.then(|| group.level())));
    outage::explain(&mut findings, group);
    outage::explain_stall_after_takeover(&mut findings, group, now.wall);
    findings.extend(voters::diagnose(group, now.instant));
    findings.extend(voters::diagnose_lone_founder(group, monitor.has_seed()));
    findings.extend(voters::diagnose_seated_observer(group));
    findings.extend(voters::diagnose_lag(group, now.instant));
    findings.extend(host_findings(member, outputs, now));
    bottlenecks::diagnose(group, &mut findings);
    defects::diagnose(group, &mut findings);
    // A member that is catching up may not have come to the beginning of the locks.
    let status = member.lock_status().filter(|status| status.begun || group.readiness(now.instant).is_ok());
    findings.extend(status.and_then(|status| locks::diagnose(status, group.level())));
    let shared = usage(member, outputs, now).into_iter().filter(|(limit, _)| !capacity::is_per_host(*limit));
    findings.extend(capacity::diagnose(member, shared));
    findings.extend(member.keyspace().into_iter().flat_map(|image| locks::diagnose_queues(&image.keyspace)));
    findings.extend(accounts::diagnose(member.chat().guests()));
    findings.extend(hooks::diagnose(member, now));
    findings.sort_by_key(|finding| finding.kind.urgency());
    findings
}

/// Diagnoses what only this member sees of its own host.
pub(super) fn host_findings(member: &Member, outputs: &Outputs, now: Now) -> Vec<Finding> {
    let group = member.group();
    let audited = outputs.storage.as_ref().map(|storage| defects::diagnose_own(group, storage.audit_report()));
    let mut findings = audited.unwrap_or_default();
    let own = usage(member, outputs, now).into_iter().filter(|(limit, _)| capacity::is_per_host(*limit));
    findings.extend(capacity::diagnose(member, own));
    findings.extend(defects::diagnose_withheld(group));
    findings.extend(hooks::diagnose_fallback(member));
    findings.extend(files::diagnose(group.name(), &outputs.layers.shared.files.damaged()));
    findings
}

/// Returns the used part of each lasting limit.
pub(super) fn usage(member: &Member, outputs: &Outputs, now: Now) -> Vec<(Capacity, f64)> {
    let (used, quota) = outputs.layers.shared.files.usage();
    let used = used.saturating_sub(outputs.layers.shared.files.extra_bytes());
    // A member with a quota of nothing is meant to hold no files.
    let files = (Capacity::Files, used as f64 / quota.max(1) as f64);
    let of_locks = member.keyspace().into_iter().flat_map(|image| locks::usage(&image.keyspace)).collect();
    let once_keys = (Capacity::OnceKeys, member.group().run_key_usage(now));
    let unread = (Capacity::Unread, member.unread_usage());
    // With a quorum, a flood fills the pool only for a moment.
    let percent = if member.group().has_quorum() { 0 } else { member.group().backlog().usage() };
    let unconfirmed = (Capacity::Unconfirmed, f64::from(percent) / 100.0);
    [
        vec![files, once_keys, unread, unconfirmed, (Capacity::Removals, member.group().register().usage())],
        member.chat().usage(),
        of_locks,
    ]
    .concat()
}
