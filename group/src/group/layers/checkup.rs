//! A member's regular look at its own [fitness](crate::fitness).
//!
//! It needs no timer of its own, because heartbeats wake every member often enough.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use overlay::PeerId;
use tracing::info;

use super::integrity::Integrity;
use super::lag::Lag;
use super::reports::Reports;
use super::versions::Versions;
use crate::delay::Delay;
use crate::envelope::{Envelope, FITNESS};
use crate::fitness::{Disk, DiskSample, Fitness, Links, MAX_DIVERGED, MAX_SLOW_LINKS, Probation, Vitals};
use crate::group::context::Context;
use crate::group::members::Members;
use crate::message::Message;

/// The least time between two reviews.
const INTERVAL: Duration = Duration::from_millis(100);

/// The time after which unconfirmed messages make a member measure its links.
const SLOW_CONFIRMATION: Duration = Duration::from_secs(1);

/// How many times faster a disk must be to be worth a change of leader.
const BETTER_DISK: u32 = 4;

#[derive(Clone, Debug)]
pub(crate) struct Checkup {
    timeout: Duration,
    next_review: Instant,
    /// The outcome of the last review.
    pub(crate) own: Vitals,
    /// The time since which its fitness has been the same.
    since: Instant,
    pub(crate) reports: Reports,
    /// `None` unless the driver has a disk and samples it.
    disk: Option<Disk>,
    pub(crate) disk_trouble: Option<String>,
    pub(crate) wants_disk_probe: bool,
    pub(crate) links: Links,
    /// True if slow links kept this member from a quorum at the last review.
    was_held_up: bool,
    backlog: Backlog,
    /// The reason why the state machine has stopped.
    pub(crate) fault: Option<String>,
    /// True while the state machine is stuck in one task.
    pub(crate) is_machine_blocked: bool,
    pub(crate) integrity: Integrity,
    probation: Probation,
}

/// Whether the messages that were unconfirmed at one look have been confirmed by the next.
#[derive(Clone, Copy, Debug)]
struct Backlog {
    /// The length of the log with those messages.
    target: u64,
    due: Instant,
    is_late: bool,
}

impl Checkup {
    pub(super) fn new(timeout: Duration, now: Instant) -> Self {
        Self {
            timeout,
            next_review: now,
            own: Vitals::default(),
            since: now,
            reports: Reports::default(),
            disk: None,
            disk_trouble: None,
            wants_disk_probe: false,
            links: Links::new(now),
            backlog: Backlog { target: 0, due: now, is_late: false },
            was_held_up: false,
            fault: None,
            is_machine_blocked: false,
            integrity: Integrity::default(),
            probation: Probation::default(),
        }
    }

    /// Returns true if a review is due at once.
    pub(crate) fn handle_disk(&mut self, sample: DiskSample, now: Instant) -> bool {
        let is_news = self.disk.get_or_insert_with(|| Disk::new(self.timeout, now)).handle_sample(sample, now);
        if is_news {
            self.next_review = now;
        }
        is_news
    }

    pub(crate) fn handle_fault(&mut self, reason: String, now: Instant) {
        self.fault = Some(reason);
        self.next_review = now;
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.reports.forget(peer);
        self.links.forget(peer);
    }

    pub(super) fn handle_resumed(&mut self, now: Instant) {
        if let Some(disk) = &mut self.disk {
            disk.handle_resumed(now);
        }
    }

    pub(super) fn review(&mut self, lag: &Lag, versions: &Versions, members: &mut Members, cx: &mut Context) {
        let now = cx.now.instant;
        if now < self.next_review {
            return;
        }
        self.next_review = now + INTERVAL;
        let is_leader = members.election().is_leader();
        if is_leader {
            self.probation.handle_leading(now);
        }
        // The last verdict has held until now, and may have cost the lead. Lag earns no probation, since every member
        // that was away has some.
        if self.has_stalling_disk() || self.own.is_congested || self.disk_trouble.is_some() || self.is_machine_blocked {
            self.probation.handle_unfit(self.own.is_congested, now);
        }
        let could_lead = self.can_lead();
        let is_disk_proven = self.review_disk(members, cx);
        self.review_integrity(members, cx);
        if could_lead != self.can_lead() {
            members.election_mut().handle_fit(self.can_lead(), now);
        }
        self.ping_suspects(versions, members, cx);
        let are_links_proven = self.review_links(members, cx);
        self.review_trial(versions, members, cx);

        let log = cx.timeline.history().log();
        // Nobody is to blame for trailing a leader that cannot feed it.
        let is_excused = is_leader || self.reports.of_slow_leader(members).is_some_and(|leader| leader.is_congested);
        let keeps_up = is_excused || !lag.is_trailing(log, now);
        self.own.lag = lag.far(log, now).filter(|_| !is_excused);
        let fitness = self.judge(is_disk_proven && are_links_proven && keeps_up, now);
        let before = std::mem::replace(&mut self.own.fitness, fitness);
        if before != fitness {
            self.since = now;
            if before.min(fitness) <= Fitness::Slow {
                info!(vitals = ?self.own, "this member's fitness has changed");
            }
        }
        self.reports.publish(&self.own, versions, members, cx);
    }

    pub(crate) fn has_been_slow_for(&self, timeouts: u32, now: Instant) -> bool {
        self.own.fitness == Fitness::Slow && self.since + self.timeout * timeouts <= now
    }

    /// Returns true if a member has shown that it lacks what makes this one slow.
    pub(crate) fn is_outdone_by(&self, theirs: &Vitals) -> bool {
        let has_better_disk = self.has_stalling_disk() && theirs.sync_time <= self.own.sync_time / BETTER_DISK;
        let has_better_links = self.own.is_congested && theirs.has_bandwidth;
        theirs.fitness == Fitness::Fit && (has_better_disk || has_better_links)
    }

    pub(crate) fn has_stalling_disk(&self) -> bool {
        self.disk.as_ref().is_some_and(Disk::is_slow)
    }

    pub(crate) fn has_overwhelmed_disk(&self) -> bool {
        self.disk.as_ref().is_some_and(Disk::is_overwhelmed)
    }

    pub(crate) fn probation(&self, now: Instant) -> Option<Delay> {
        self.probation.delay(self.timeout, now)
    }

    fn can_lead(&self) -> bool {
        self.disk_trouble.is_none() && !self.integrity.is_outvoted
    }

    fn review_integrity(&mut self, members: &Members, cx: &Context) {
        let log = cx.timeline.history().log();
        self.integrity.review(&self.reports, members, log, self.timeout, cx.now.instant);
        self.own.is_damaged = self.integrity.damage.is_some();
        self.own.diverged = log.diverged().take(MAX_DIVERGED).collect();
    }

    fn judge(&mut self, is_proven: bool, now: Instant) -> Fitness {
        let is_slow = self.has_stalling_disk() || self.own.is_congested;
        if !self.can_lead() || self.fault.is_some() || self.is_machine_blocked {
            Fitness::Broken
        } else if is_slow || self.own.lag.is_some() {
            Fitness::Slow
        } else if !is_proven || self.probation(now).is_some() {
            Fitness::Unproven
        } else {
            self.probation.handle_fit();
            Fitness::Fit
        }
    }

    /// Returns true if the disk is known to be fast, or there is none.
    fn review_disk(&mut self, members: &Members, cx: &mut Context) -> bool {
        let breach = cx.timeline.history().log().breach();
        let halt = breach.map(|what| format!("this member has stopped voting, because {what}: restart it"));
        let Some(disk) = &mut self.disk else {
            self.disk_trouble = halt;
            return true;
        };
        let now = cx.now.instant;
        disk.review(now);
        let trouble = halt.or_else(|| disk.trouble(now));
        if trouble.is_some() != self.disk_trouble.is_some() {
            cx.timeline.history_mut().handle_disk_failure(trouble.is_some(), now);
        }
        self.own.sync_time = disk.sync_time(now);
        self.own.has_slow_disk = disk.is_notable(now) || disk.is_overwhelmed() || trouble.is_some();
        self.disk_trouble = trouble;

        // The disks may share their storage with a slow leader's, so only a recent sync counts then.
        let may_inherit = self.reports.of_slow_leader(members).is_some();
        let is_measured = disk.has_synced_within(if may_inherit { self.timeout * 2 } else { Duration::MAX }, now);
        let is_new = !is_measured && members.election().leader().is_some();
        let is_asked = may_inherit || is_new || self.probation.is_running(self.timeout, now);
        self.wants_disk_probe |= disk.poll_probe(is_asked, now);
        is_measured && !disk.is_stalling(now)
    }

    /// Measures the links that could explain slow confirmations here, or another member's lag or complaint.
    fn ping_suspects(&mut self, versions: &Versions, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        let history = cx.timeline.history();
        if self.backlog.due <= now {
            let decided = history.log().decided();
            let is_late = decided < self.backlog.target && cx.timeline.has_quorum();
            let target = decided + history.pool().len() as u64;
            self.backlog = Backlog { target, due: now + SLOW_CONFIRMATION, is_late };
        }
        let mut suspects = BTreeSet::new();
        // One slow link does not show which end is at fault, so the others are measured too.
        if self.backlog.is_late || self.was_held_up || !self.own.slow_links.is_empty() {
            let voters = history.log().voters();
            suspects.extend(members.election().leader());
            if voters.contains(&members.me().id) || members.election().is_leader() {
                suspects.extend(voters);
            }
        }
        for (peer, theirs) in self.reports.iter() {
            if theirs.delay_to(members.me().id).is_some() || theirs.lag.is_some() && members.election().is_leader() {
                suspects.insert(peer);
            }
        }
        suspects.retain(|peer| versions.supports(*peer, FITNESS) && members.partners().contains(peer));
        let (due, ping) = self.links.review(&suspects, now);
        cx.outbox.multicast(due, Message::Envelope(Envelope::Probe(ping)));
    }

    /// Returns false if slow links keep this member from a quorum at the moment.
    fn review_links(&mut self, members: &Members, cx: &Context) -> bool {
        let log = cx.timeline.history().log();
        let is_here = |voter| members.partners().contains(&voter);
        let is_prompt = log.has_quorum_of(|voter| is_here(voter) && self.links.is_prompt(voter));
        let is_held_up = !is_prompt && log.has_quorum_of(is_here);
        if std::mem::replace(&mut self.was_held_up, is_held_up) && !is_held_up {
            // The other queues are about to drain too, and must not be blamed on their far ends.
            self.links.start_over();
        }
        self.own.slow_links = self.links.slow(cx.now.instant).take(MAX_SLOW_LINKS).collect();
        let is_lasting = is_held_up && !log.has_quorum_of(|voter| is_here(voter) && self.own.delay_to(voter).is_none());
        if is_held_up && !is_lasting {
            // It is still open which end is at fault.
            self.own.slow_links.clear();
        }
        // A thin downlink shows only at the senders. The answers to this member's own pings wait there too, but less.
        let is_blamed = self.reports.iter().any(|(peer, theirs)| {
            let is_inbound = self.links.delay(peer).is_some_and(|outbound| theirs.delay_to(log.me()) > Some(outbound));
            is_inbound && !theirs.is_congested && log.voters().contains(&peer)
        });
        self.own.is_congested = is_lasting || is_blamed;
        !is_held_up
    }

    /// Tries the links to the voters, to succeed a congested leader or to return after having been one.
    fn review_trial(&mut self, versions: &Versions, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        let log = cx.timeline.history().log();
        if self.own.is_congested && self.own.has_bandwidth {
            self.links.forget_trial();
        }
        self.own.has_bandwidth = log.has_quorum_of(|voter| self.links.has_passed_trial(voter, now));
        // No trial can reach a quorum that is absent, so the link to the leader has to do.
        let has_quorum = || log.has_quorum_of(|voter| members.partners().contains(&voter));
        let leader = members.election().leader();
        if self.own.has_bandwidth
            || leader.is_some_and(|leader| self.links.has_passed_trial(leader, now) && !has_quorum())
        {
            self.probation.handle_trial_passed();
        }
        let is_congested = |peer| self.reports.get(peer).is_some_and(|theirs| theirs.is_congested);
        let may_inherit = members.election().leader().is_some_and(is_congested) && log.voters().contains(&log.me());
        if (may_inherit || self.probation.owes_trial(now))
            && self.own.fitness > Fitness::Slow
            && let Some(burst) = self.links.begin_trial(now)
        {
            let mut voters = log.voters();
            voters.extend(leader.filter(|leader| !voters.contains(leader) && !has_quorum()));
            voters.retain(|voter| versions.supports(*voter, FITNESS) && !is_congested(*voter));
            cx.outbox.multicast(voters, Message::Envelope(Envelope::Probe(burst)));
        }
    }
}
