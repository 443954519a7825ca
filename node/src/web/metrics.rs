//! Metrics for Prometheus. This is the only file that names prometheus_client.
//!
//! An operator scrapes `GET /metrics` at each member, to be alerted when the group has no leader, loses its quorum or
//! stops running its job. The numbers have two sources. What happens between scrapes, such as the length of an
//! election, would be missed by looking only then, so [`Metrics`] counts it from the member's events. Everything else
//! is read from the member for each request, as a [`Scrape`], and goes into a fresh registry. So the series of a member
//! that has left disappear with it.
//!
//! A scrape needs no token. Therefore the labels have ids in place of names, unless the caller may know the names.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::AtomicU64;
use std::time::Instant;

use folkmoot::internal::capacity;
use folkmoot::{
    AuditReport, Bottleneck, Capacity, Defects, Event, FindingKind, Link, LockStatus, Member, MessageId, Name, Node,
    PeerId, Status, Syncs, Timestamp, Traffic, Via, WorkState, WorkStatus,
};
use group::service::{FamilyName, FamilyRecord};
use prometheus_client::encoding::prometheus_text::{CONTENT_TYPE, encode};
use prometheus_client::encoding::{EncodeMetric, MetricEncoder, NoLabelSet};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

use super::process;
use crate::display::concerns;

/// The most of this member's messages whose confirmation is timed at once. One more replaces the oldest: that may
/// have been confirmed in an event that came too fast, or in a snapshot.
const MAX_TIMED: usize = 1_000;

/// The upper bounds of the histograms, in seconds.
const SECONDS: [f64; 12] = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0];

type Labels = Vec<(&'static str, String)>;
type Number = Gauge<f64, AtomicU64>;

/// The sums over the run of a member. All other values come from its status.
#[derive(Debug)]
pub(super) struct Metrics {
    sums: Registry,
    me: PeerId,
    leader: Option<PeerId>,
    /// The beginning of the time without a leader, and the moment up to which the sum has it.
    leaderless_since: Option<(Instant, Instant)>,
    leader_changes: Counter,
    leaderless: Counter<f64, AtomicU64>,
    elections: Histogram,
    confirmations: Histogram,
    lines: Family<Labels, Counter>,
    lagged: Counter,
    disk_fits: bool,
    /// The unconfirmed messages of this member, and when they were said.
    said: BTreeMap<MessageId, Instant>,
}

/// The times of the disk, which the store has counted already.
#[derive(Debug)]
struct DiskTimes(Syncs);

impl EncodeMetric for DiskTimes {
    fn encode(&self, mut encoder: MetricEncoder<'_>) -> fmt::Result {
        let bounds = Syncs::BOUNDS.iter().map(|ms| *ms as f64 / 1000.0).chain([f64::INFINITY]);
        let buckets: Vec<_> = bounds.zip(self.0.counts).collect();
        encoder.encode_histogram::<NoLabelSet>(self.0.sum.as_secs_f64(), self.0.counts.iter().sum(), &buckets, None)
    }

    fn metric_type(&self) -> MetricType {
        MetricType::Histogram
    }
}

/// The values at the moment of a scrape.
pub(super) struct Scrape<'a> {
    pub(super) node: &'a Node,
    pub(super) status: &'a Status,
    pub(super) members: &'a [Member],
    pub(super) work: &'a WorkStatus,
    pub(super) usage: &'a [(Capacity, f64)],
    pub(super) bottlenecks: &'a [Bottleneck],
    pub(super) defects: &'a Defects,
    pub(super) audit: Option<AuditReport>,
    pub(super) locks: Option<LockStatus>,
    pub(super) runs: folkmoot::RunCounts,
    pub(super) missed_runs: usize,
    pub(super) families: &'a BTreeMap<FamilyName, FamilyRecord>,
    pub(super) is_ready: bool,
    pub(super) streams: usize,
    /// True if the caller may know names. Otherwise ids take their place.
    pub(super) names: bool,
}

impl Metrics {
    pub(super) const KIND: &'static str = CONTENT_TYPE;

    /// Begins with the present leader.
    pub(super) fn new(group: &str, me: PeerId, leader: Option<PeerId>, now: Instant) -> Self {
        let metrics = Self {
            sums: registry(group),
            me,
            leader,
            leaderless_since: leader.is_none().then_some((now, now)),
            leader_changes: Counter::default(),
            leaderless: Counter::default(),
            elections: Histogram::new(SECONDS),
            confirmations: Histogram::new(SECONDS),
            lines: Family::default(),
            lagged: Counter::default(),
            disk_fits: true,
            said: BTreeMap::new(),
        };
        metrics.registered()
    }

    fn registered(mut self) -> Self {
        let sums = &mut self.sums;
        sums.register("leader_changes", "Changes of the leader that this member saw", self.leader_changes.clone());
        let leaderless = self.leaderless.clone();
        sums.register_with_unit("leaderless", "Time without a leader", Unit::Seconds, leaderless);
        let elections = self.elections.clone();
        sums.register_with_unit("election_duration", "Time from a leader's end to the next", Unit::Seconds, elections);
        let confirmations = self.confirmations.clone();
        let what = "Time from a message of this member to its number in the history";
        sums.register_with_unit("confirm_duration", what, Unit::Seconds, confirmations);
        sums.register("lines", "Chat messages that this member said or heard", self.lines.clone());
        sums.register("events_lagged", "Events that the page missed, because they came too fast", self.lagged.clone());
        self
    }

    /// Counts an event.
    pub(super) fn handle_event(&mut self, event: &Event, now: Instant) {
        match event {
            Event::Leader(leader) => self.handle_leader(leader.as_ref().map(|leader| leader.id), now),
            Event::Message(message) if !message.earlier => {
                let is_own = message.from_id == self.me;
                let way = if is_own { "said" } else { "heard" };
                self.lines.get_or_create(&vec![("way", way.to_owned())]).inc();
                if is_own {
                    self.said.insert(message.id, now);
                    if self.said.len() > MAX_TIMED {
                        self.said.pop_first();
                    }
                }
            }
            Event::Confirmed { id, .. } => {
                if let Some(said) = self.said.remove(id) {
                    self.confirmations.observe((now - said).as_secs_f64());
                }
            }
            Event::Lagged { events } => _ = self.lagged.inc_by(*events),
            Event::Disk { trouble } => self.disk_fits = trouble.is_none(),
            _ => {}
        }
    }

    fn handle_leader(&mut self, leader: Option<PeerId>, now: Instant) {
        self.count_leaderless(now);
        match (self.leaderless_since, leader) {
            (Some((since, _)), Some(_)) => {
                self.elections.observe((now - since).as_secs_f64());
                self.leaderless_since = None;
            }
            (None, None) => self.leaderless_since = Some((now, now)),
            _ => {}
        }
        if leader.is_some() && leader != self.leader {
            self.leader_changes.inc();
            self.leader = leader;
        }
    }

    fn count_leaderless(&mut self, now: Instant) {
        if let Some((_, counted)) = &mut self.leaderless_since {
            self.leaderless.inc_by((now - *counted).as_secs_f64());
            *counted = now;
        }
    }

    /// Returns all metrics in the text format of Prometheus.
    pub(super) fn text(&mut self, scrape: &Scrape<'_>, now: Instant) -> String {
        self.count_leaderless(now);
        let mut process = Registry::default();
        process::numbers().for_each(|(name, help, value)| number(&mut process, name, help, value));
        let mut present = registry(scrape.node.group());
        scrape.fill(&mut present);
        number(&mut present, "disk_fit", "1 if the data directory takes what it gets", f64::from(self.disk_fits));
        let mut text = String::new();
        for registry in [&present, &self.sums, &process] {
            encode(&mut text, registry).expect("a text takes every character");
        }
        text
    }
}

impl Scrape<'_> {
    fn fill(&self, registry: &mut Registry) {
        let Self { status, members, .. } = self;
        let mut one = |name, help, value| number(registry, name, help, value);
        let leads = status.quorum && status.fence.is_some();
        one("is_leader", "1 if this member leads with a quorum", f64::from(leads));
        one("has_leader", "1 if this member knows a leader", f64::from(status.leader.is_some()));
        one("epoch", "The greatest epoch that this member knows", status.epoch as f64);
        one("quorum_held", "1 if the group can confirm messages", f64::from(status.quorum));
        one("voters", "Members that vote on confirmations, lost ones included", status.voters as f64);
        one("voters_missing", "Voters that this member cannot reach", status.missing.len() as f64);
        one("confirmed_index", "The last confirmed number in the history", status.confirmed as f64);
        one("unconfirmed_lines", "Messages that wait to be confirmed", status.unconfirmed as f64);
        let member = self.label(&status.name, status.id);
        let info =
            vec![("version", env!("CARGO_PKG_VERSION").to_owned()), ("member", member), ("id", status.id.to_string())];
        several(registry, "info", "This member", [(info, 1.0)]);
        let usage =
            self.usage.iter().map(|(limit, used)| (vec![("limit", capacity::describe(*limit).0.to_owned())], *used));
        several(registry, "limit_used_ratio", "The used part of each lasting limit", usage);
        let of_kind = |via: &str| members.iter().filter(|member| member.via.as_str() == via).count() as f64;
        let kinds = ["peer", "gateway"].map(|via| (vec![("via", via.to_owned())], of_kind(via)));
        several(registry, "members", "Members in reach, by the way in which they take part", kinds);
        let links = |relayed| status.links.iter().filter(|link| link.through.is_some() == relayed).count() as f64;
        let states = [("direct", links(false)), ("relayed", links(true))];
        let states = states.map(|(state, count)| (vec![("state", state.to_owned())], count));
        several(registry, "links", "Links to other members: relayed ones are the first sign of trouble", states);
        let trip =
            |link: &Link| Some((vec![("peer", self.label(&link.name, link.id))], link.round_trip?.as_secs_f64()));
        let trips = status.links.iter().filter_map(trip);
        several(registry, "link_rtt_seconds", "The last round trip over a link", trips);
        let pagers = [("notify", FindingKind::NotifyFailed), ("notify-person", FindingKind::PagingFailed)];
        let failing = pagers.map(|(option, kind)| (vec![("option", option.to_owned())], concerns::has(kind).into()));
        several(registry, "pager_failing", "1 while a paging command fails or may have missed calls", failing);
        let lapsed = self.node.lobby().guests().lapsed_accounts().count() as f64;
        number(registry, "lapsed_accounts", "Accounts that cannot sign in until confirmed or renewed", lapsed);
        self.fill_links(registry);
        self.fill_work(registry);
        self.fill_families(registry);
        self.fill_bottlenecks(registry);
        self.fill_defects(registry);
        self.fill_locks(registry);
        if let Some(syncs) = &status.syncs {
            let help = "Time until the data directory has a write on disk";
            registry.register_with_unit("disk_sync_duration", help, Unit::Seconds, DiskTimes(syncs.clone()));
        }
        let streams = [(vec![("kind", "web".to_owned())], self.streams as f64)];
        several(registry, "clients", "Open streams of events", streams);
    }

    fn fill_links(&self, registry: &mut Registry) {
        let Traffic { sent, received, ended, queued } = &self.status.traffic;
        let ways = [("sent", sent), ("received", received)];
        let ways = ways.map(|(way, bytes)| (vec![("way", way.to_owned())], *bytes));
        sums(registry, "link_bytes", "Bytes on all links", ways);
        let ended = ended.iter().map(|(reason, count)| (vec![("reason", reason.to_string())], *count));
        sums(registry, "link_ended", "Links that ended, by the reason in connections.log", ended);
        let queued = self.status.links.iter().filter_map(|link| {
            let (_, bytes) = queued.iter().find(|(id, _)| *id == link.id)?;
            Some((vec![("peer", self.label(&link.name, link.id))], *bytes as f64))
        });
        several(registry, "queue_bytes", "Bytes that wait for a member", queued);
    }

    fn fill_bottlenecks(&self, registry: &mut Registry) {
        let mut delays = Vec::new();
        for member in self.members.iter().filter(|member| member.via == Via::Peer) {
            for kind in ["disk", "link", "lag"] {
                let found = self.bottlenecks.iter().filter(|it| it.member == member.id && it.kind.as_str() == kind);
                let delay = found.map(|it| it.delay).max().unwrap_or_default();
                let labels = vec![("peer", self.label(&member.name, member.id)), ("kind", kind.to_owned())];
                delays.push((labels, delay.as_secs_f64()));
            }
        }
        several(
            registry,
            "bottleneck_seconds",
            "The delay by a member's disk, link or lag, or 0 unless it lasts",
            delays,
        );
    }

    fn fill_defects(&self, registry: &mut Registry) {
        let mut one = |name, help, value: usize| number(registry, name, help, value as f64);
        let has_diverged = !self.defects.diverged.is_empty();
        one("history_diverged", "1 while members have confirmed different entries", has_diverged.into());
        one("damaged_members", "Members that have found damage in their data directories", self.defects.damaged.len());
        one("voters_in_doubt", "Voters whose disks may have lost writes", self.defects.in_doubt.len());
        let Some(audit) = &self.audit else { return };
        one(
            "quarantined_folders",
            "Folders of damaged data in the data directory",
            audit.quarantined.len() + audit.lost_facts.len(),
        );
        let passed_at =
            audit.passed_at.and_then(|at| at.duration_since(std::time::UNIX_EPOCH).ok()).unwrap_or_default();
        let help = "The end of the last audit that found the database whole, or 0";
        number(registry, "audit_passed_timestamp_seconds", help, passed_at.as_secs_f64());
    }

    fn fill_locks(&self, registry: &mut Registry) {
        let Some(locks) = &self.locks else { return };
        let mut one = |name, help, value: usize| number(registry, name, help, value as f64);
        one("locks_begun", "1 once the group has locks", locks.begun.into());
        one("locks_lacking_members", "Members that need --locks", locks.lacking.len());
        let Some(usage) = locks.usage else { return };
        one("locks_held", "Named locks that are not free", usage.held);
        one("locks_waiting", "Callers that wait for a named lock", usage.waiting);
        one("sessions", "Sessions of Consul's clients and of named locks", usage.sessions);
        one("keys", "Keys of Consul's clients", usage.keys);
        one("keys_bytes", "The size of those keys with their values", usage.bytes);
    }

    fn fill_work(&self, registry: &mut Registry) {
        let Self { work, status, .. } = self;
        let mut one = |name, help, value| number(registry, name, help, value);
        one("ready", "1 if /ready answers yes", f64::from(self.is_ready));
        one("work_expected", "1 if some member has work, or had some until it failed", f64::from(work.expected));
        one("work_running", "1 if work runs on some member", f64::from(work.at.is_some()));
        one("work_here", "1 if work runs on this member", f64::from(work.at.as_ref() == Some(&status.name)));
        one("work_stalled", "1 if expected work has run nowhere for 15 s", f64::from(work.stalled));
        one("work_down_seconds", "The time for which expected work has run nowhere", work.down_s as f64);
        let programs: BTreeSet<_> = work.members.iter().filter_map(|member| member.program.as_ref()).collect();
        one("work_commands", "Different commands among the members' jobs", programs.len() as f64);
        let since = work.since.map(|since| (Vec::new(), since.as_millis() as f64 / 1000.0));
        several(registry, "work_start_time_seconds", "When the running work began, since 1970", since);
        let id = |name: &Name| self.members.iter().find(|member| member.name == *name).map(|member| member.id);
        let labelled = work.members.iter().filter_map(|it| Some((("peer", self.label(&it.name, id(&it.name)?)), it)));
        let states = labelled.clone().flat_map(|(peer, member)| {
            let each = move |state: &WorkState| {
                (vec![peer.clone(), ("state", state.as_str().to_owned())], f64::from(member.state == *state))
            };
            WorkState::ALL.iter().map(each)
        });
        several(registry, "work_member_state", "1 for the state of each member in reach", states);
        let restarts = labelled.map(|(peer, member)| (vec![peer], member.restarts.into()));
        sums(registry, "work_restarts", "Failures of each member's work", restarts);
        let failed = [(Vec::new(), self.runs.failed)];
        sums(registry, "runs_failed", "The group's runs of once-keys that ended with another code than 0", failed);
        let lost = [(Vec::new(), self.runs.lost)];
        sums(registry, "runs_lost", "The group's runs of once-keys whose end nobody reported", lost);
        let missed = [(Vec::new(), self.runs.missed)];
        sums(registry, "runs_missed", "The group's runs of once-keys that no host could start", missed);
        number(
            registry,
            "missed_runs",
            "The missed runs on record, whose keys are still free",
            self.missed_runs as f64,
        );
    }

    fn fill_families(&self, registry: &mut Registry) {
        // A job that has never succeeded needs its series too, or no rule could alert on it.
        let seconds = |time: Option<Timestamp>| time.unwrap_or_default().as_millis() as f64 / 1000.0;
        let mut successes = Vec::new();
        let mut failures = Vec::new();
        for (name, record) in self.families {
            let labels = vec![("family", if self.names { name.as_str().to_owned() } else { name.alias() })];
            successes.push((labels.clone(), seconds(record.last_success)));
            failures.push((labels, seconds(record.last_failure)));
        }
        let help = "The start of the last successful run of each family of once-keys, or 0";
        several(registry, "run_last_success_timestamp_seconds", help, successes);
        let help = "The start of the last failed or lost run of each family of once-keys, or 0";
        several(registry, "run_last_failure_timestamp_seconds", help, failures);
    }

    fn label(&self, name: &Name, id: PeerId) -> String {
        if self.names { name.to_string() } else { id.to_string() }
    }
}

/// Returns a registry whose metrics have the group as a label, so that one server can watch several groups.
fn registry(group: &str) -> Registry {
    Registry::with_prefix_and_labels("folkmoot", [("group".into(), group.to_owned().into())].into_iter())
}

fn number(registry: &mut Registry, name: &str, help: &str, value: f64) {
    if let Some(name) = name.strip_suffix("_total") {
        let counter = Counter::<f64, AtomicU64>::default();
        counter.inc_by(value);
        registry.register(name, help, counter);
    } else {
        let gauge = Number::default();
        gauge.set(value);
        registry.register(name, help, gauge);
    }
}

fn sums(registry: &mut Registry, name: &str, help: &str, values: impl IntoIterator<Item = (Labels, u64)>) {
    let family = Family::<Labels, Counter>::default();
    values.into_iter().for_each(|(labels, value)| _ = family.get_or_create(&labels).inc_by(value));
    registry.register(name, help, family);
}

fn several(registry: &mut Registry, name: &str, help: &str, values: impl IntoIterator<Item = (Labels, f64)>) {
    let family = Family::<Labels, Number>::default();
    values.into_iter().for_each(|(labels, value)| _ = family.get_or_create(&labels).set(value));
    registry.register(name, help, family);
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use folkmoot::{Index, Leader, Message};

    use super::*;

    #[track_caller]
    fn has(metrics: &Metrics, lines: [&str; 3]) {
        let mut text = String::new();
        encode(&mut text, &metrics.sums).unwrap();
        for line in lines {
            let line = format!("\nfolkmoot_{}\n", line.replace('{', "{group=\"x\""));
            assert!(text.contains(&line), "{line}: {text}");
        }
    }

    #[test]
    fn the_time_without_a_leader_counts_once() {
        let (start, [alice, bob]) = (Instant::now(), [PeerId::random(), PeerId::random()]);
        let leader = |id| {
            let (name, since) = ("x".parse().unwrap(), Timestamp::from_millis(0));
            Event::Leader(Some(Leader { id, name, epoch: 1, me: false, reason: String::new(), since }))
        };
        let mut metrics = Metrics::new("x", alice, Some(alice), start);
        for (second, event) in [(0, leader(alice)), (1, Event::Leader(None)), (3, leader(bob)), (9, leader(alice))] {
            metrics.handle_event(&event, start + Duration::from_secs(second));
        }
        has(
            &metrics,
            ["leader_changes_total{} 2", "leaderless_seconds_total{} 2.0", "election_duration_seconds_count{} 1"],
        );
    }

    #[test]
    fn a_members_own_lines_are_timed_until_they_have_their_places() {
        let (start, me) = (Instant::now(), PeerId::random());
        let mut metrics = Metrics::new("x", me, Some(me), start);
        // Nobody hears that the first messages are confirmed.
        let lost = vec![me; MAX_TIMED];
        for (number, from_id) in lost.into_iter().chain([me, PeerId::random()]).enumerate() {
            let id: MessageId = format!("{me}:{number}").parse().unwrap();
            let (from, text, sent_at) = ("x".parse().unwrap(), "Hi".into(), Timestamp::from_millis(0));
            metrics.handle_event(&Event::Message(Message { id, from, from_id, text, sent_at, earlier: false }), start);
            if number >= MAX_TIMED {
                let index = Index::new(1 + number as u64).unwrap();
                metrics.handle_event(&Event::Confirmed { id, index }, start + Duration::from_millis(4));
            }
        }
        has(
            &metrics,
            ["lines_total{,way=\"said\"} 1001", "lines_total{,way=\"heard\"} 1", "confirm_duration_seconds_count{} 1"],
        );
    }
}
