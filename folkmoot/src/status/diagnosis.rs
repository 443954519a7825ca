//! What is wrong with a group's network, or could be soon, and what to do about it (pure).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use group::{Condition, Name};
use overlay::{Address, PeerId};
use secure::SecretId;
use serde::{Deserialize, Serialize};

/// A fault or a risk, with its remedy.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Finding {
    /// The kind, for programs.
    pub kind: FindingKind,
    /// The members concerned. Where one of them is at fault, it comes first.
    pub members: Vec<Name>,
    /// What is wrong, for people.
    pub problem: String,
    /// What to do about it.
    pub remedy: &'static str,
}

/// The kinds of findings. Those up to `MixedTimeouts` stand in the order of their seriousness.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum FindingKind {
    /// Too many voters are missing to confirm anything.
    NoQuorum,
    /// A member's machine no longer has the address on which it listens.
    AddressLost,
    /// A link seems to drop large packets only.
    MtuBlackHole,
    /// A member's death would split the group.
    SinglePointOfFailure,
    /// A voter's death would cost the quorum.
    QuorumAtRisk,
    /// Nobody can dial a member.
    Undialable,
    /// Some members cannot dial another.
    CannotDial,
    /// A link often loses or delays packets.
    LossyLink,
    /// A link's round trip is too long to renew a lease in time.
    TimeoutTooShort,
    /// A member's disk is slow or has failed.
    SlowDisk,
    /// Members run different versions.
    MixedVersions,
    /// Members have different timeouts.
    MixedTimeouts,
    /// Work is expected, and has run nowhere for a while.
    WorkStalled,
    /// Work may be running, but has not passed its check for a while, or its leader is too old to report it.
    WorkUnproved,
    /// A member must not work: its host check fails, or its last job cannot be stopped.
    Barred,
    /// A member's work has failed, so that others go first.
    Resting,
    /// Members have different jobs.
    MixedCommands,
    /// The group could be raised to a higher level.
    OldLevel,
    /// This member has used most of a lasting limit.
    NearLimit,
    /// The certificate of this member's page has expired or soon will, or its files cannot be used.
    Certificate,
    /// This member's `--notify` command has failed, so that somebody may not have been paged.
    NotifyFailed,
    /// This member was started with an earlier number of voters.
    OutdatedVoters,
    /// A change of the number of voters has lost the spares that it needs.
    ResizeStalled,
    /// A member with a data directory lacks `--locks`, or the group lacks the level for them.
    LacksLocks,
    /// A member is far behind the log, or this one lacks the state that the log leads to.
    CatchingUp,
    /// This member's snapshot of the state is damaged or gone.
    DamagedSnapshot,
    /// Messages keep queueing up on a link.
    SlowLink,
    /// Members have confirmed different entries.
    HistoryDiverged,
    /// A member's data directory is damaged, or cannot be checked.
    DamagedStore,
    /// A voter's disk may have lost writes, so it waits for the other voters.
    VoterInDoubt,
    /// This sole voter has lost its guests and hooks to damage.
    LostFacts,
    /// This member has replaced a damaged store, which still takes up space.
    Quarantined,
    /// This member's copy of a shared file was damaged.
    DamagedFile,
    /// A restore has brought back hooks, which may have been revoked after the backup.
    RestoredHooks,
    /// Accounts can no longer sign in, because their guest URL has ended.
    LapsedAccounts,
    /// This member's `--notify-person` command has failed.
    PagingFailed,
    /// The first audit of this member's data directory has not finished, so damage there may still be unknown.
    AuditPending,
    /// This member lacks shared files that have too few copies, as a new host does at first.
    MissingFiles,
    /// A member has messages outside the log, which a host that replaces it would not get.
    StrandedMessages,
    /// The laptops of a saved group chat on while voters are away, and their messages are confirmed later.
    AwaitingVoters,
    /// This laptop lacks files of its saved group that few others hold.
    FilesElsewhere,
    /// This member had writes that a takeover gave up, and has kept them out of the group's history.
    WithheldWrites,
    /// A group that was restored from a backup answers, and none of this member's own voters does.
    LeftBehind,
    /// A restore has left two groups in reach of each other, and the other may have a quorum.
    SecondGroup,
    /// Members of another group are in reach and kept out, such as those from before a restore.
    ForeignMembers,
    /// The links of accounts belong to a secret that is still accepted, but no longer in use.
    UnconfirmedAccounts,
    /// An alert that nobody has taken, or `--notify-fallback`, names only people who do not exist.
    UnknownCallee,
    /// The list of open alerts has had no room for some.
    AlertsFull,
}

impl Finding {
    /// Creates a finding with the usual remedy for its kind.
    #[doc(hidden)]
    pub fn new(kind: FindingKind, members: Vec<Name>, problem: String) -> Self {
        Self { kind, members, problem, remedy: kind.remedy() }
    }
}

impl FindingKind {
    /// Returns true if nothing is wrong, and the finding only suggests a step.
    ///
    /// Advice does not make `folkmoot doctor` fail, or a script would press for a restart or an irreversible upgrade.
    pub fn is_advice(self) -> bool {
        matches!(
            self,
            Self::OldLevel
                | Self::OutdatedVoters
                | Self::Quarantined
                | Self::AuditPending
                | Self::StrandedMessages
                | Self::AwaitingVoters
                | Self::FilesElsewhere
                | Self::WithheldWrites
                | Self::ForeignMembers
                | Self::UnconfirmedAccounts
                | Self::UnknownCallee
        )
    }

    /// Returns a key that sorts the most serious kinds first.
    pub(crate) fn urgency(self) -> impl Ord {
        let is_about_work = (Self::WorkStalled..=Self::MixedCommands).contains(&self);
        let is_about_data = self == Self::DamagedSnapshot || (Self::DamagedStore..=Self::LostFacts).contains(&self);
        let is_split = matches!(self, Self::HistoryDiverged | Self::LeftBehind | Self::SecondGroup);
        (!is_split, self != Self::NoQuorum, !is_about_data, !is_about_work, self)
    }

    #[doc(hidden)]
    pub fn remedy(self) -> &'static str {
        match self {
            Self::NoQuorum => "bring the missing voters back, or type @takeover if they are gone for good",
            Self::AddressLost => "restart it with --bind 0.0.0.0, which follows changes of address",
            Self::MtuBlackHole => {
                "lower the tunnel's MTU, clamp the MSS, or set net.ipv4.tcp_mtu_probing=1 on both hosts"
            }
            Self::SinglePointOfFailure => "run a second member that everybody can dial, or connect the hosts by a VPN",
            Self::QuorumAtRisk => "run at least three members on separate hosts, and bring back any that are missing",
            Self::Undialable | Self::CannotDial => "open or forward its TCP port, and check its --bind and --advertise",
            Self::LossyLink => "check the Wi-Fi, VPN or load on both hosts, and raise --timeout if members drop out",
            Self::TimeoutTooShort => "raise --timeout to four round trips, or /leader may answer no everywhere",
            Self::SlowDisk => "check its free space and its load, or move its --data-dir to a local SSD",
            Self::MixedVersions => "upgrade the older members, one at a time",
            Self::MixedTimeouts => "restart the members one at a time with the same --timeout",
            Self::WorkStalled => "repair or restart a member that has the work; `status` shows the state of each",
            Self::WorkUnproved => "look at the job and its --job-check on the leader, or upgrade that member",
            Self::Barred => {
                "repair that host, or raise --check-interval if its check is only slow; it then takes its turn again"
            }
            Self::Resting => {
                "repair its work, then run `step-down` with its name; it displaces healthy work only a few times by itself"
            }
            Self::MixedCommands => "give all members the same command, or run each job in a --group of its own",
            Self::OldLevel => "run `folkmoot upgrade`, once you no longer need a way back to an earlier version",
            Self::OutdatedVoters => {
                "update --voters, and list all voters in --leader; that can wait for the next restart"
            }
            Self::ResizeStalled => "start them, or call the change off by `folkmoot voters` with the present number",
            Self::LacksLocks => "start or restart them with --locks, one at a time",
            Self::CatchingUp => "if this lasts, read its warnings, give it a faster link, or write less for a while",
            Self::DamagedSnapshot => "check its disk, and do not restart it until `doctor` no longer reports this",
            Self::SlowLink => "check the bandwidth and load of both hosts, or write less",
            Self::HistoryDiverged => {
                "either side may hold acknowledged writes, so back up each side, choose one, stop all members of the other, \
                 and start them with empty data directories"
            }
            Self::DamagedStore => {
                "check its disk, and do not restart it; it exits by itself once the other voters have a quorum without it, \
                 and its next start fetches a new copy"
            }
            Self::VoterInDoubt => {
                "bring back the missing voters; a takeover would give up the writes that only they have"
            }
            Self::LostFacts => "check its disk, set those up again, repeat any lost retraction, and delete that folder",
            Self::MissingFiles => {
                "wait for the copies before you retire another host, and check its file space if this lasts"
            }
            Self::WithheldWrites => {
                "check the keys and jobs that its clients used around the takeover; a restart clears this advice"
            }
            Self::StrandedMessages => {
                "before you retire that host, move its data directory to the new one, or back it up with --files"
            }
            Self::AwaitingVoters => "none is needed; if a laptop is gone for good, run `folkmoot remove NAME --lost`",
            Self::FilesElsewhere => "none is needed; they can be fetched whenever a laptop that holds them is here",
            Self::LeftBehind | Self::SecondGroup | Self::ForeignMembers => {
                "stop the members of the group that should not go on, and start them with empty data directories; if \
                 both should, give each its own secret"
            }
            Self::AuditPending => "run `folkmoot doctor` again in a minute",
            Self::Quarantined => "check its disk, and delete that folder once the group is healthy",
            Self::DamagedFile => {
                "check its disk, and bring back a member that holds the file, send it again, or run `folkmoot discard ID`"
            }
            Self::RestoredHooks => "run `folkmoot hook confirm NAME` or `folkmoot hook revoke NAME` for each",
            Self::NearLimit => "make room before it is full",
            Self::Certificate => "put a valid certificate and key at --web-cert and --web-key, which needs no restart",
            Self::LapsedAccounts => {
                "run `folkmoot person remove NAME` for those who have left, and then `folkmoot person confirm --all` to \
                 keep the others' links, or `folkmoot person renew NAME` for a new one"
            }
            Self::UnconfirmedAccounts => {
                "run `folkmoot web close` and `folkmoot person confirm --all` before `secret drop`"
            }
            Self::UnknownCallee => "correct the name where it is configured, or run `folkmoot person add NAME`",
            Self::AlertsFull => "have their senders resolve alerts, or run `folkmoot alerts close ID`",
            Self::NotifyFailed | Self::PagingFailed => {
                "check the command, and read the chat for the calls that it missed"
            }
        }
    }
}

impl Finding {
    /// Returns true if the member `me` should warn of this without being asked.
    pub(crate) fn is_warning_for(&self, me: &Name) -> bool {
        match self.kind {
            FindingKind::SinglePointOfFailure
            | FindingKind::WorkStalled
            | FindingKind::MixedCommands
            | FindingKind::OutdatedVoters
            | FindingKind::ResizeStalled
            | FindingKind::LacksLocks
            | FindingKind::HistoryDiverged
            | FindingKind::DamagedStore
            | FindingKind::VoterInDoubt
            | FindingKind::LostFacts
            | FindingKind::LeftBehind
            | FindingKind::SecondGroup
            | FindingKind::ForeignMembers
            | FindingKind::NearLimit => true,
            FindingKind::MtuBlackHole | FindingKind::TimeoutTooShort => self.members.contains(me),
            FindingKind::AddressLost | FindingKind::Undialable | FindingKind::Barred => {
                self.members.first() == Some(me)
            }
            _ => false,
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.problem, self.remedy)
    }
}

/// What one member knows about a reachable member, or about itself.
#[derive(Clone, Debug)]
pub(crate) struct Host {
    pub(crate) name: Name,
    pub(crate) address: Address,
    pub(crate) version: String,
    pub(crate) neighbours: BTreeSet<PeerId>,
    /// The secrets that it accepts, of which it dials with the first. Empty if they are unknown.
    pub(crate) secrets: Vec<SecretId>,
    /// `None` for version 0.1.0.
    pub(crate) condition: Option<Condition>,
    /// True if the quorum would not survive its death.
    pub(crate) is_indispensable: bool,
    /// True for somebody else's laptop among fixed voters. Its troubles are its own, and not the group's.
    pub(crate) is_observer: bool,
}

const DROPS_LARGE_PACKETS: &str = "seems to drop large packets (an MTU black hole)";

/// The most reports of one trouble with links that are shown singly. An overloaded group has one for every pair.
const MAX_LINK_REPORTS: usize = 200;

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
            all.extend(applies.then(|| finding(kind, vec![name.clone()], problem.replace("{}", name.as_str()))));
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
    all.sort_by(|a, b| (a.kind, &a.members).cmp(&(b.kind, &b.members)));
    all.dedup();
    all
}

fn no_quorum(voters: Vec<Name>, hosts: &Hosts) -> Finding {
    if voters.is_empty() {
        let remedy = "repair this member's disk if that has failed, or else wait for the election to end";
        return Finding { remedy, ..finding(FindingKind::NoQuorum, voters, "there is no quorum".into()) };
    }
    let mut problem = format!("there is no quorum without {}", list(&voters));
    let present = names(hosts.values().filter(|host| voters.contains(&host.name)));
    if !present.is_empty() {
        problem += &format!(
            " ({}: in reach, but with a new data directory, a failed disk or another history)",
            list(&present)
        );
    }
    finding(FindingKind::NoQuorum, voters, problem)
}

/// Adds the addresses that have another secret to a finding of missing voters, who may well be running there.
pub(crate) fn blame_secrets(findings: &mut [Finding], refusing: &BTreeSet<Address>) {
    let found = findings.iter_mut().find(|found| found.kind == FindingKind::NoQuorum && !found.members.is_empty());
    if let Some(found) = found.filter(|_| !refusing.is_empty()) {
        let addresses: Vec<_> = refusing.iter().map(Address::as_str).collect();
        found.problem += &format!("; another secret or group is in use at {}", addresses.join(", "));
        found.remedy =
            "check that every member has the group's current secret; never take over from voters that still run";
    }
}

/// Returns the finding of a newcomer whose link to its group drops large packets.
pub(crate) fn black_hole_to_group(me: &Name) -> Finding {
    finding(FindingKind::MtuBlackHole, vec![me.clone()], format!("the link to the group {DROPS_LARGE_PACKETS}"))
}

pub(super) fn finding(kind: FindingKind, members: Vec<Name>, problem: String) -> Finding {
    Finding { kind, members, problem, remedy: kind.remedy() }
}

fn names<'a>(hosts: impl IntoIterator<Item = &'a Host>) -> Vec<Name> {
    hosts.into_iter().map(|host| host.name.clone()).collect::<BTreeSet<_>>().into_iter().collect()
}

pub(super) fn list(names: &[Name]) -> String {
    names.iter().map(Name::as_str).collect::<Vec<_>>().join(", ")
}

fn cut_vertices(hosts: &Hosts) -> Vec<PeerId> {
    // A member with a link to every other leads around each of them, which spares a search for each.
    let is_hub = |id: &&PeerId| hosts.keys().all(|other| other == *id || hosts[*id].neighbours.contains(other));
    let hub = hosts.keys().find(is_hub);
    hosts.keys().copied().filter(|id| hub.is_none_or(|hub| hub == id) && is_cut_vertex(*id, hosts)).collect()
}

/// Returns true if some members other than observers reach each other only through this one.
fn is_cut_vertex(id: PeerId, hosts: &Hosts) -> bool {
    let mut unreached: Vec<_> = hosts.keys().filter(|other| **other != id).collect();
    let mut frontier: Vec<_> = unreached.extract_if(.., |other| !hosts[*other].is_observer).take(1).collect();
    while let Some(next) = frontier.pop() {
        frontier.extend(unreached.extract_if(.., |other| hosts[next].neighbours.contains(other)));
    }
    unreached.iter().any(|other| !hosts[*other].is_observer)
}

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
    let mut found = finding(kind, [vec![name.clone()], callers].concat(), problem);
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
        return vec![finding(kind, members, problem)];
    }
    let ordered = pairs.map(|(a, b)| (a.min(b), a.max(b)));
    ordered
        .map(|(a, b)| finding(kind, vec![a.clone(), b.clone()], format!("the link between {a} and {b} {trouble}")))
        .collect()
}

/// Returns a finding if the members differ in a setting.
fn mixed(hosts: &Hosts, setting: fn(&Host) -> Option<String>, kind: FindingKind, what: &str) -> Option<Finding> {
    let values: BTreeSet<_> = hosts.values().filter_map(setting).collect();
    let with = |value| list(&names(hosts.values().filter(|host| setting(host).as_ref() == Some(value))));
    let each: Vec<_> = values.iter().map(|value| format!("{value} ({})", with(value))).collect();
    (each.len() > 1).then(|| finding(kind, names(hosts.values()), format!("the {what} differ: {}", each.join("; "))))
}

#[cfg(test)]
mod tests;
