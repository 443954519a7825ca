//! A member's regular look at its own [fitness](crate::fitness): how well it could lead.
//!
//! Suppose that host a leads, and a backup slows its disk. Host b should lead instead, but only if its own disk is
//! faster, or the lead would go round for ever. So each member sums itself up in [`Vitals`], which others can compare.
//! Their main part is one of four verdicts:
//!
//! | fitness | reason | effect |
//! | --- | --- | --- |
//! | broken | its disk or state machine fails or hangs, or most voters have another log | it gives up the lead |
//! | slow | its disk or its links stay slow, or it is far behind | it yields to a member that lacks its trouble |
//! | unproven | it has yet to show that it keeps up | it fills a vacancy, but displaces no leader |
//! | fit | none of these | it takes the lead by its rank |
//!
//! If every disk in reach has failed, one of the broken members leads as a [last resort](last_resort).
//!
//! An idle member always looks healthy, so fitness has to be *proved* by measurements. And a member that was unfit is
//! on probation: it stays unproven for a while, and for longer each time that its trouble has cost it the lead.
//!
//! This module gives the verdict. The evidence comes from [`disk`], [`links`], [`Lag`] and [`Integrity`], and
//! [`Reports`] tells the others. The checkup needs no timer, because heartbeats wake every member often enough.
//! `docs/decisions/031-fitness.md` has the alternatives that were rejected.
//!
//! The state machine in the table is the application's. A member counts as congested if slow links are its own fault,
//! and proves its bandwidth by a trial, a burst of data.

mod disk;
mod last_resort;
mod links;

use std::time::{Duration, Instant};

use overlay::PeerId;
use tracing::info;

use self::last_resort::{LastResort, Situation};
use self::links::Backlog;
use super::integrity::Integrity;
use super::lag::Lag;
use super::reports::Reports;
use crate::delay::Delay;
use crate::fitness::{Disk, Fitness, Links, MAX_DIVERGED, Probation, Vitals};
use crate::group::context::Context;
use crate::group::members::Members;

/// The least time between two reviews. One is offered after every input, which would burden each message.
const INTERVAL: Duration = Duration::from_millis(100);

/// How many times faster a disk must be to be worth a change of leader, which restarts the job.
const BETTER_DISK: u32 = 4;

/// The evidence about this member's fitness, the verdict, and what the others report about theirs.
#[derive(Clone, Debug)]
pub(crate) struct Checkup {
    /// The group's configured timeout, which is the unit of the waits here.
    timeout: Duration,
    next_review: Instant,
    /// The outcome of the last review.
    pub(crate) own: Vitals,
    /// The time since which this member's fitness has been the same.
    fitness_since: Instant,
    pub(crate) reports: Reports,
    /// `None` unless the driver has a disk and samples it.
    disk: Option<Disk>,
    /// The reason why nothing is written, as of the last review.
    pub(crate) disk_trouble: Option<String>,
    /// True if the driver should sync its disk, only to time that. It takes the flag when it does.
    pub(crate) wants_disk_probe: bool,
    pub(crate) links: Links,
    /// True if slow links kept this member from a quorum at the last review.
    was_held_up: bool,
    /// Tells whether messages are confirmed late, which is a reason to measure the links.
    backlog: Backlog,
    /// The reason why the application's state machine has stopped.
    pub(crate) fault: Option<String>,
    /// True while the state machine is stuck in one task.
    pub(crate) is_machine_blocked: bool,
    pub(crate) integrity: Integrity,
    probation: Probation,
    last_resort: LastResort,
}

impl Checkup {
    pub(super) fn new(timeout: Duration, now: Instant) -> Self {
        Self {
            timeout,
            next_review: now,
            own: Vitals::default(),
            fitness_since: now,
            reports: Reports::default(),
            disk: None,
            disk_trouble: None,
            wants_disk_probe: false,
            links: Links::new(now),
            was_held_up: false,
            backlog: Backlog::default(),
            fault: None,
            is_machine_blocked: false,
            integrity: Integrity::default(),
            probation: Probation::default(),
            last_resort: LastResort::default(),
        }
    }

    /// Notes that the state machine has stopped for good, and makes a review due.
    pub(crate) fn handle_fault(&mut self, reason: String, now: Instant) {
        self.fault = Some(reason);
        self.next_review = now;
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.reports.forget(peer);
        self.links.forget(peer);
    }

    /// Gathers the evidence, gives the verdict and publishes it, unless the last review is too recent.
    pub(super) fn review(&mut self, lag: &Lag, members: &mut Members, cx: &mut Context) {
        let now = cx.now.instant;
        if now < self.next_review {
            return;
        }
        self.next_review = now + INTERVAL;
        let is_leader = members.election().is_leader();
        if is_leader {
            self.probation.handle_leading(now);
        }
        // This comes before the evidence is renewed, because the old trouble has held until this moment, and may have
        // cost the lead. Lag earns no probation, since every member that was away has some.
        if self.has_stalling_disk() || self.own.is_congested || self.disk_trouble.is_some() || self.is_machine_blocked {
            self.probation.handle_unfit(self.own.is_congested, now);
        }

        let was_eligible = self.is_eligible();
        let is_disk_proven = self.review_disk(members, cx);
        self.review_integrity(members, cx);
        self.review_last_resort(members, cx);
        if was_eligible != self.is_eligible() {
            members.election_mut().handle_fit(self.is_eligible(), now);
        }

        self.ping_suspects(members, cx);
        let are_links_proven = self.review_congestion(members, cx);
        self.review_trial(members, cx);

        let log = cx.timeline.history().log();
        // A leader has nobody to trail. And nobody is to blame for trailing a leader whose links are too congested to
        // feed it.
        let is_excused = is_leader || self.reports.of_slow_leader(members).is_some_and(|leader| leader.is_congested);
        let keeps_up = is_excused || !lag.is_trailing(log, now);
        self.own.lag = if is_excused { None } else { lag.far_behind_by(log, now) };

        let fitness = self.judge(is_disk_proven && are_links_proven && keeps_up, now);
        let before = std::mem::replace(&mut self.own.fitness, fitness);
        if before != fitness {
            self.fitness_since = now;
            // Changes between unproven and fit are routine, for example after a start, and are not logged.
            if before.min(fitness) <= Fitness::Slow {
                info!(vitals = ?self.own, "this member's fitness has changed");
            }
        }
        self.reports.publish(&self.own, members, cx);
    }

    /// Returns true if this member has been slow without a break for so many timeouts.
    pub(crate) fn has_been_slow_for(&self, timeouts: u32, now: Instant) -> bool {
        self.own.fitness == Fitness::Slow && self.fitness_since + self.timeout * timeouts <= now
    }

    /// Returns true if another member has shown that it lacks what makes this one slow. It must also be fit: one that
    /// is unproven may merely look better because it is idle. `has_bandwidth` says that it has passed a trial with a
    /// quorum.
    pub(crate) fn is_outdone_by(&self, theirs: &Vitals) -> bool {
        let has_better_disk = self.has_stalling_disk() && theirs.sync_time <= self.own.sync_time / BETTER_DISK;
        let has_better_links = self.own.is_congested && theirs.has_bandwidth;
        theirs.fitness == Fitness::Fit && (has_better_disk || has_better_links)
    }

    /// Returns the rest of this member's probation, if it is on one.
    pub(crate) fn probation(&self, now: Instant) -> Option<Delay> {
        self.probation.delay(self.timeout, now)
    }

    /// Returns true if this member stands for election although its disk has failed. It must then hold no lease.
    pub(crate) fn is_last_resort(&self) -> bool {
        self.last_resort.is_needed()
    }

    /// Returns true if the election may choose this member.
    fn is_eligible(&self) -> bool {
        self.can_lead() || self.is_last_resort()
    }

    /// Returns false if this member could not even lead the log, because it cannot store entries, or is *outvoted*: too
    /// many voters have confirmed other entries than it has. A member whose state machine has stopped still can, and
    /// does so if all are broken, because one bad entry should not stop the chat.
    fn can_lead(&self) -> bool {
        self.disk_trouble.is_none() && !self.integrity.is_outvoted
    }

    /// Returns the verdict. `is_proven` is true if the measurements show that this member keeps up.
    fn judge(&mut self, is_proven: bool, now: Instant) -> Fitness {
        if !self.can_lead() || self.fault.is_some() || self.is_machine_blocked {
            Fitness::Broken
        } else if self.has_stalling_disk() || self.own.is_congested || self.own.lag.is_some() {
            Fitness::Slow
        } else if !is_proven || self.probation(now).is_some() {
            Fitness::Unproven
        } else {
            // The episode of slowness is over, so the next loss of the lead counts as a relapse.
            self.probation.handle_fit();
            Fitness::Fit
        }
    }

    fn review_last_resort(&mut self, members: &Members, cx: &Context) {
        let log = cx.timeline.history().log();
        // A member whose log has halted or is outvoted has no history to give to a newcomer.
        let lacks_only_a_disk = self.disk_trouble.is_some() && log.breach().is_none() && !self.integrity.is_outvoted;
        if !lacks_only_a_disk {
            self.last_resort = LastResort::default();
            return;
        }
        // A member that has restarted cannot lead until a leader has admitted it again.
        let is_able = |peer: &PeerId| members.lists_run_of(*peer) && !log.has_failed_disk(*peer);
        let situation = Situation {
            has_leader: members.election().leader().is_some(),
            leads_alone: members.election().is_leader() && members.partners().is_empty(),
            has_able_peer: members.partners().iter().any(is_able),
        };
        self.last_resort.review(situation, self.timeout, cx.now.instant);
    }

    fn review_integrity(&mut self, members: &Members, cx: &Context) {
        self.integrity.review(&self.reports, self.timeout, members, cx);
        self.own.is_damaged = self.integrity.damage.is_some();
        self.own.diverged = cx.timeline.history().log().diverged().take(MAX_DIVERGED).collect();
    }
}
