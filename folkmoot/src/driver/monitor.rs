//! Measures this member's addresses, links and disk about once a second, and logs a warning for a lasting problem.
//!
//! The mesh of this member's links and the member's state machine do not know each other, but each needs facts that the
//! other has. If the link from host a to host b loses packets, only the mesh sees it. A *sample* passes that to the
//! member as its `Condition`, which the other members hear too. In the other direction, the mesh learns who the voters
//! are, and at which further addresses it can dial each peer.
//!
//! Every few seconds a *diagnosis* looks for the same problems as `folkmoot doctor`, so that an operator who never runs
//! that command still reads of them in the log. For this, the monitor also remembers why dials of seeds have failed.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use group::service::Listing;
use group::{Condition, Group, Now};
use member::Member;
use overlay::{Address, DialError, LinkHealth, PeerId, PeerInfo, Refusal};
use tracing::warn;
use transport::Mesh;

use super::findings::{Joining, group_findings};
use super::outputs::Outputs;
use crate::settings::config::Config;
use crate::status::diagnosis::black_hole_to_group;
use crate::status::finding::Finding;

const LOG_TARGET: &str = "node::driver::monitor";

/// The least time between two samples. They have no timer of their own, and happen when the driver wakes anyway.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(900);

/// The number of diagnoses in a row that must find a problem before it is logged. Links that are just coming up look
/// like a problem for a moment, and must cause no warning.
const DIAGNOSES_BEFORE_WARNING: u8 = 2;

/// The time between two diagnoses in a small group. It grows with the number of members.
const DIAGNOSIS_INTERVAL: Duration = Duration::from_secs(3);

/// How long a diagnosis waits for the driver to wake anyway: a little more than the default heartbeat.
const SLACK: Duration = Duration::from_millis(300);

/// The times of the next sample and diagnosis, and what the dials so far have shown.
#[derive(Debug, Default)]
pub(crate) struct Monitor {
    group_name: String,
    /// The configured time after which a silent link counts as lost.
    timeout: Duration,
    /// The configured addresses to join through.
    seeds: Vec<Address>,
    next_sample: Option<Instant>,
    next_diagnosis: Option<Instant>,
    /// The current warnings, each with the number of diagnoses that have found it.
    warnings: BTreeMap<String, u8>,
    /// The seeds at which another version of the protocol answers, and about which a warning has been logged.
    other_versions: BTreeSet<Address>,
    /// The seed addresses that lead to this member itself.
    own_addresses: BTreeSet<Address>,
    /// The last error of each seed address, from before this peer was a member.
    seed_errors: BTreeMap<Address, DialError>,
    /// The addresses of seeds and remembered members whose last dial met another secret or group.
    other_secrets: BTreeSet<Address>,
    /// Those whose last dial was refused because this member is not on the roll.
    other_rolls: BTreeSet<Address>,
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

    /// Takes a sample if one is due, and then makes a diagnosis if that is due too.
    pub(super) fn sample(&mut self, member: &mut Member, outputs: &Outputs, now: Now) {
        if self.next_sample.is_some_and(|due| now.instant < due) {
            return;
        }
        self.next_sample = Some(now.instant + SAMPLE_INTERVAL);

        // The member learns what the mesh and the disk have measured.
        let mesh = outputs.mesh();
        follow_secrets(member, mesh, now);
        let group = member.group_mut();
        let own = condition(group, mesh, self.timeout);
        group.handle_condition(own, now);
        // A message is stranded if it is on the disk, but a merge of two histories has left it out of the log. While
        // the merge is under way, most of these are about to be confirmed again, so the count would mislead.
        if let Some(storage) = &outputs.storage
            && !group.is_salvaging()
        {
            group.handle_stranded(storage.details().displaced.stranded);
        }
        group.handle_seeds(group.is_member() && self.has_seed(), now);
        group.set_listing(self.listing(mesh));

        // The mesh learns whom it must keep dialling, and where.
        mesh.set_voters(group.history().log().voters().into_iter().collect());
        for (peer, theirs) in group.conditions() {
            if !theirs.addresses.is_empty() {
                mesh.set_alternates(*peer, &theirs.addresses);
            }
        }

        if self.next_diagnosis.is_none_or(|due| due <= now.instant) {
            self.diagnose(member, outputs, now);
        }
    }

    /// Looks for problems, and logs those that last and that this member is the one to warn of.
    fn diagnose(&mut self, member: &Member, outputs: &Outputs, now: Now) {
        let group = member.group();
        self.next_diagnosis = Some(now.instant + overlay::stretch(DIAGNOSIS_INTERVAL, group.roster().count()));
        let mut findings = self.findings(member, outputs, now);
        let me = group.name();
        // A black hole is a path that drops large packets. The diagnosis covers only the links between members, so a
        // newcomer that cannot join because of one must look at its own links.
        if !group.is_member() && outputs.mesh().health().values().any(|link| link.has_black_hole) {
            findings.push(black_hole_to_group(me));
        }
        self.warn(findings.iter().filter(|finding| finding.is_warning_for(me)));
    }

    /// Returns the problems in the part of the group that this member reaches, the most urgent first.
    pub(super) fn findings(&self, member: &Member, outputs: &Outputs, now: Now) -> Vec<Finding> {
        let joining = Joining {
            group_name: &self.group_name,
            has_seed: self.has_seed(),
            other_secrets: &self.other_secrets,
            is_off_roll: !self.other_rolls.is_empty(),
        };
        group_findings(&joining, member, outputs, now)
    }

    /// Returns the latest time for the next diagnosis. It needs a timer, since nothing else may wake a member that is
    /// alone.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        // A diagnosis happens only as a part of a sample, so both must be due.
        let due = self.next_diagnosis.max(self.next_sample)?;
        Some(due + SLACK)
    }

    /// Notes why the dial of a seed or a remembered member has failed. `is_member` is true once this peer has joined.
    pub(super) fn handle_seed_failed(&mut self, address: &Address, error: &DialError, is_member: bool) {
        if !is_member {
            self.seed_errors.insert(address.clone(), error.clone());
        }
        self.other_secrets.remove(address);
        self.other_rolls.remove(address);
        match error {
            DialError::NotLetIn => {
                self.other_secrets.insert(address.clone());
            }
            DialError::Refused(Refusal::NotOnRoll) => {
                self.other_rolls.insert(address.clone());
            }
            // All hosts may have the same list of seeds, which then has each one's own address.
            DialError::Refused(Refusal::Oneself) | DialError::OnlyOneself => {
                self.own_addresses.insert(address.clone());
            }
            // The dial is repeated, but one warning for each address is enough.
            DialError::Version { .. } if is_member => {
                let is_first = self.other_versions.insert(address.clone());
                if is_first {
                    warn!(target: LOG_TARGET, "going on without the member at {address}: {error}");
                }
            }
            _ => {}
        }
    }

    /// Notes the address of a peer that has come into reach.
    pub(super) fn handle_reachable(&mut self, peer: &PeerInfo) {
        // This peer may be one of those that had another secret. The others refuse again within seconds.
        self.other_secrets.clear();
        self.other_rolls.clear();
        self.reachable.insert(peer.id, peer.address.clone());
    }

    /// Notes that a peer is out of reach.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId, group: &Group, mesh: &Mesh) {
        let Some(address) = self.reachable.remove(&peer) else { return };
        // In a group of laptops, which come and go, this member keeps dialling the address, as it would after a
        // restart. If the peer comes back with a new secret, only these dials reveal that.
        if group.voter_view().is_among_laptops() {
            mesh.remember(peer, address);
        }
    }

    /// Returns true if a seed is known to lead to this member itself.
    pub(crate) fn is_own(&self, address: &Address) -> bool {
        self.own_addresses.contains(address)
    }

    /// Returns true if some address to join through is not known to lead to this member itself.
    pub(super) fn has_seed(&self) -> bool {
        self.seeds.iter().any(|seed| !self.is_own(seed))
    }

    /// Returns whether this member has found itself among its addresses to join through.
    fn listing(&self, mesh: &Mesh) -> Listing {
        if self.seeds.is_empty() {
            Listing::NoList
        } else if self.seeds.iter().any(|seed| mesh.is_own_seed(seed)) {
            Listing::Listed
        } else {
            Listing::Unlisted
        }
    }

    /// Returns why the last dial of a seed failed before this peer had joined.
    pub(crate) fn seed_error(&self, address: &Address) -> Option<&DialError> {
        self.seed_errors.get(address)
    }

    /// Logs each finding once, when it has lasted. One that goes away is forgotten, and logged again if it returns.
    fn warn<'a>(&mut self, findings: impl Iterator<Item = &'a Finding>) {
        let before = std::mem::take(&mut self.warnings);
        for text in findings.map(Finding::to_string) {
            let count = before.get(&text).map_or(1, |count| count.saturating_add(1));
            if count == DIAGNOSES_BEFORE_WARNING {
                warn!(target: LOG_TARGET, "{}", group::text::escape(&text));
            }
            self.warnings.insert(text, count);
        }
    }
}

/// Tells the member which secrets the mesh accepts. Call it whenever they may have changed.
pub(crate) fn follow_secrets(member: &mut Member, mesh: &Mesh, now: Now) {
    member.handle_secrets(mesh.secrets().iter().map(|secret| secret.id().0).collect(), now);
}

/// Returns what this member tells the others about its own addresses, links and disk.
fn condition(group: &Group, mesh: &Mesh, timeout: Duration) -> Condition {
    let health = mesh.health();
    let peers_whose_link = |has_trouble: &dyn Fn(&LinkHealth) -> bool| {
        health.iter().filter(|(_, link)| has_trouble(link)).map(|(peer, _)| *peer).collect()
    };
    let mut own = Condition {
        lossy: peers_whose_link(&|link| link.is_lossy),
        black_holes: peers_whose_link(&|link| link.has_black_hole),
        timeout,
        distant: peers_whose_link(&|link| link.base_round_trip > timeout / 2),
        undialable: mesh.undialable(),
        has_lost_address: mesh.has_lost_address(),
        observed: observed_addresses(group, mesh),
        ..Condition::default()
    };
    // A member that was given its address announces no others.
    if mesh.learns_addresses() {
        own.addresses = own_addresses(group, mesh);
    }
    own.has_slow_disk = group.has_slow_disk();
    own
}

/// Returns the neighbours that this member sees at another IP address than the best one that they announce, each with
/// that address. A peer behind NAT can learn its outer address only in this way.
fn observed_addresses(group: &Group, mesh: &Mesh) -> Vec<(PeerId, IpAddr)> {
    let mut observed = Vec::new();
    for (peer, theirs) in group.conditions() {
        let Some(best) = theirs.addresses.first() else { continue };
        let Some(ip) = mesh.observed_address(*peer) else { continue };
        let (host, _) = best.host_and_port();
        // A loopback address is of no use to anybody on another machine.
        if !ip.is_loopback() && host.parse() != Ok(ip) {
            observed.push((*peer, ip));
        }
    }
    observed
}

/// Returns the addresses of this machine, followed by at most one other at which a peer sees this member.
fn own_addresses(group: &Group, mesh: &Mesh) -> Vec<Address> {
    let mut addresses = mesh.addresses();
    // Behind NAT, the address that peers see works if the port is forwarded.
    let observations = group.conditions().values().flat_map(|theirs| &theirs.observed);
    let outer = observations
        .filter(|(peer, _)| *peer == group.me().id)
        .map(|(_, ip)| Address::from(SocketAddr::new(*ip, mesh.port())))
        .find(|address| !addresses.contains(address));
    addresses.extend(outer);
    addresses
}
