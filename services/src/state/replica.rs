//! The next task of a state machine: to apply the log, save a snapshot, or recover from a gap or a lost history.
//!
//! Usually the machine just applies each confirmed entry. But suppose that host b was away while the others deleted the
//! start of their logs. The entries after b's state are then neither in its memory nor on its disk. So b asks its peers
//! for a snapshot that covers the gap (`offers`), loads it, and goes on from there. It does not vote meanwhile. If its
//! state has followed a history that has given way to another, it resets the machine and builds the state again.
//!
//! The log is synced before a snapshot is saved or loaded. A takeover forks the history where the stored log ends, so a
//! state that is ahead of the disk could turn out to belong to the abandoned branch.

use std::time::{Duration, Instant};

use group::layer::LayerInput;
use group::service::{Excerpt, Next, Position};
use group::{Group, Now};
use overlay::PeerId;
use tracing::{info, warn};

use super::offers::Offers;
use super::watchdog::Watchdog;
use crate::output::task::{Outcome, Snapshot, Task};
use crate::output::{Outbox, Output, ServiceAction};

const LOG_TARGET: &str = "member::state::replica";

/// The pause after a snapshot could not be saved or fetched, or the log could not be read.
const RETRY: Duration = Duration::from_secs(1);

/// The longest wait for an offer. A member that is still saving its state has one when it is asked again.
const OFFER_TIMEOUT: Duration = Duration::from_secs(3);

/// The least bytes of entries between two snapshots that nobody asked for. They only shorten a restart.
const SNAPSHOT_BYTES: u64 = 128 << 20;

/// The same for the keyspace, whose clients wait only 3 s for a member that has restarted.
const KEYSPACE_SNAPSHOT_BYTES: u64 = 8 << 20;

/// After a save, the machine gets this many times as long for applying, unless a peer needs a snapshot.
const SAVING_PAUSE: u32 = 2;

/// Keeps one member's state machine in step with the log, by giving it one [`Task`] at a time.
#[derive(Clone, Debug)]
pub struct Replica {
    phase: Phase,
    /// True for the keyspace, which is empty until the log names it.
    is_keyspace: bool,
    /// The position of the live state.
    applied: Position,
    saved: Snapshot,
    /// True if the file of that snapshot is unusable, and must be written again.
    is_damaged: bool,
    /// False while the disk lacks entries after the snapshot. The member does not vote then.
    is_complete: bool,
    /// The bytes of the entries since the snapshot.
    unsaved: u64,
    /// The index that retention wants a snapshot to reach, or 0.
    wanted: u64,
    may_save_at: Instant,
    /// The time before which a read or a recovery that has failed is not tried again.
    retry_at: Option<Instant>,
    tickets: Tickets,
    offers: Offers,
    watchdog: Watchdog,
    /// The last warning, which is not repeated.
    warning: String,
}

/// What the replica waits for.
#[derive(Clone, Debug)]
enum Phase {
    Idle,
    Applying,
    /// The latest snapshot of the log at which the keyspace is still empty. The fields are for the next phase.
    Seeking(Excerpt, u64),
    /// The stored entries that follow the state. Without them, a snapshot must reach the index.
    Reading(Excerpt, u64),
    /// Offers of a snapshot that fills this gap, until the deadline.
    Searching(Excerpt, Instant),
    /// The sync of the log up to this offer.
    Syncing(PeerId, Snapshot),
    /// A peer's snapshot, or the initial state.
    Loading,
    /// The sync before a save, which began at this time.
    Saving(Instant),
    /// That save. The keyspace goes on meanwhile, because the driver writes a copy of it.
    Writing(Instant),
}

/// The progress of the log's writes. Until the disk has the last snapshot that the log installed, it may hold entries that
/// were never confirmed.
#[derive(Clone, Copy, Debug, Default)]
struct Tickets {
    issued: u64,
    written: u64,
    /// The number of those installs, and the ticket of the last.
    installs: u64,
    installed: u64,
}

impl Replica {
    /// Starts from the `saved` snapshot, and tells the group whether the stored log, which begins after `log_base`,
    /// goes on from there. `seed` must differ between the runs of a member.
    pub fn new(saved: Snapshot, is_keyspace: bool, log_base: u64, seed: u64, group: &mut Group, now: Now) -> Self {
        let has_all_commands = is_keyspace && group.keyspace_origin().is_none_or(|origin| log_base < origin);
        let is_complete = has_all_commands || log_base <= saved.position.index();
        group.handle_state(saved.position.index(), is_complete, now);
        Self {
            phase: Phase::Idle,
            is_keyspace,
            applied: saved.position,
            saved,
            is_damaged: false,
            is_complete,
            unsaved: 0,
            wanted: 0,
            may_save_at: now.instant,
            retry_at: None,
            tickets: Tickets::default(),
            offers: Offers::new(seed),
            watchdog: Watchdog::default(),
            warning: String::new(),
        }
    }

    /// Returns true if the input concerns nobody else.
    pub fn handle_input(&mut self, input: &LayerInput) -> bool {
        self.offers.handle_input(input)
    }

    /// Notes that the group has asked the disk for the write of the log with this ticket.
    pub fn handle_write(&mut self, ticket: u64) {
        self.tickets.issued = ticket;
    }

    /// Notes that all writes of the log up to this ticket would survive a crash.
    pub fn handle_written(&mut self, ticket: u64) {
        self.tickets.written = ticket;
    }

    /// Returns the snapshot that the disk should have.
    pub fn saved(&self) -> Snapshot {
        self.saved
    }

    /// Returns false if the snapshot on disk is as it should be, or is no longer the one that was `expected`.
    pub fn handle_audit(&mut self, expected: Snapshot, found: Option<Position>) -> bool {
        let is_due = expected == self.saved && expected != Snapshot::default() && !matches!(self.phase, Phase::Loading);
        let is_damaged = is_due && found.is_none_or(|found| found.index() < expected.position.index());
        self.is_damaged |= is_damaged;
        is_damaged
    }

    /// Asks for a snapshot that reaches this index, so that the log up to there can be deleted. The request lapses if
    /// it cannot be met when the replica is next idle.
    pub fn request_save(&mut self, index: u64) {
        self.wanted = index;
    }

    /// Takes the outcome of the last task, and begins the next step if that task was one of several.
    pub fn handle_outcome(&mut self, outcome: Outcome, group: &mut Group, outbox: &mut Outbox, now: Now) {
        self.watchdog.handle_outcome();
        match (std::mem::replace(&mut self.phase, Phase::Idle), outcome) {
            (Phase::Applying, Outcome::Applied(position)) => self.applied = position,
            (Phase::Seeking(gap, index), Outcome::Start(start)) => match start {
                Some(start) => self.applied = start.position(),
                None => self.begin(Phase::Reading(gap, index), Task::Read(self.applied.index()), outbox),
            },
            (Phase::Reading(gap, index), Outcome::Read(entries)) => match gap.clone().fill(entries) {
                Some(excerpt) => self.apply(excerpt, group, outbox, now),
                None => {
                    self.report(false, group, outbox, now);
                    self.offers.ask(index, outbox);
                    self.phase = Phase::Searching(gap, now.instant + OFFER_TIMEOUT);
                }
            },
            (Phase::Seeking(..) | Phase::Reading(..), Outcome::Failed(why)) => {
                self.retry(format!("cannot read the log: {why}"), now)
            }
            // A takeover forks where the stored log ends, and would discard a state that is ahead of that.
            (Phase::Syncing(peer, offer), Outcome::Synced(confirmed)) => {
                if offer.position.index() <= confirmed && !offer.position.has_diverged(group.history().log()) {
                    self.begin(Phase::Loading, Task::Install(peer, offer), outbox);
                } else {
                    self.retry_at = Some(now.instant + RETRY);
                }
            }
            (Phase::Loading, Outcome::Loaded(snapshot)) => {
                self.applied = snapshot.position;
                self.saved = snapshot;
                self.unsaved = 0;
                self.is_damaged = false;
                // After a reset, only the first entries show whether the disk has them all.
                if snapshot != Snapshot::default() {
                    info!(target: LOG_TARGET, index = self.applied.index(), bytes = snapshot.size, "took the state of another member");
                    self.warning.clear();
                    self.report(true, group, outbox, now);
                }
            }
            (Phase::Loading, Outcome::Failed(why)) => self.retry_recovery(&why, now),
            // State that is ahead of the stored log could turn out to be of a history that a takeover leaves.
            (Phase::Saving(began), Outcome::Synced(confirmed)) if self.applied.index() <= confirmed => {
                self.begin(Phase::Writing(began), Task::Save, outbox);
            }
            (writing @ Phase::Writing(_), Outcome::Applied(position)) => {
                self.applied = position;
                self.phase = writing;
            }
            (Phase::Saving(began) | Phase::Writing(began), outcome) => {
                self.may_save_at = now.instant + (now.instant - began) * SAVING_PAUSE;
                if let Outcome::Saved(snapshot) = outcome {
                    self.saved = snapshot;
                    self.unsaved = 0;
                    self.is_damaged = false;
                    self.report(self.is_complete, group, outbox, now);
                } else if let Outcome::Failed(why) = outcome {
                    self.may_save_at += RETRY;
                    self.warn(format!("cannot save the state, so the log keeps growing: {why}"));
                }
                self.offers.answer(self.saved, outbox);
            }
            (phase, _) => self.phase = phase,
        }
    }

    /// Returns when the wait for offers ends, or when a failed read or recovery is tried again.
    pub fn poll_timeout(&self) -> Option<Instant> {
        if let Phase::Searching(_, deadline) = self.phase { Some(deadline) } else { self.retry_at }
    }

    /// Begins the next task, if there is one and the last is done. Returns true if there was work.
    pub fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        self.watchdog.review(group, now.instant);
        let installs = group.history().log().snapshot_installs();
        if self.tickets.installs != installs {
            self.tickets.installs = installs;
            self.tickets.installed = self.tickets.issued;
        }
        self.retry_at.take_if(|due| *due <= now.instant);
        match &self.phase {
            // The vote ends at once, however long the current task takes.
            _ if self.is_complete && self.applied.has_diverged(group.history().log()) => {
                self.report(false, group, outbox, now)
            }
            Phase::Idle if self.is_save_due(now.instant) => self.begin(Phase::Saving(now.instant), Task::Sync, outbox),
            Phase::Idle => {
                self.wanted = 0;
                self.offers.answer(self.saved, outbox);
                return self.retry_at.is_none() && self.follow_log(group, outbox, now);
            }
            Phase::Searching(gap, deadline) => {
                // Peers get their answers meanwhile, or two members with gaps would wait for each other.
                self.offers.answer(self.saved, outbox);
                match self.offers.choose(gap) {
                    Some((peer, offer)) if offer.position.index() <= group.confirmed() => {
                        self.begin(Phase::Syncing(peer, offer), Task::Sync, outbox);
                    }
                    Some(_) if *deadline <= now.instant => self.retry_recovery("the log must catch up first", now),
                    None if self.offers.have_all_answered() || *deadline <= now.instant => {
                        self.retry_recovery("no member in reach has one", now);
                    }
                    _ => return false,
                }
            }
            Phase::Syncing(..) | Phase::Loading => {
                self.offers.answer(self.saved, outbox);
                return false;
            }
            // Locks would expire while a slow disk writes a snapshot.
            Phase::Writing(_) if self.is_keyspace && self.is_complete => match self.applied.next(group.history().log())
            {
                Some(Next::Entries(excerpt)) => {
                    outbox.push_back(Output::App(ServiceAction::State(Task::Apply(excerpt))))
                }
                _ => return false,
            },
            Phase::Applying | Phase::Seeking(..) | Phase::Reading(..) | Phase::Saving(_) | Phase::Writing(_) => {
                return false;
            }
        }
        true
    }

    /// Takes what follows the state in the log. Returns false if there is nothing to do yet.
    fn follow_log(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        let log = group.history().log();
        let origin = group.keyspace_origin();
        let is_unused = self.is_keyspace && origin.is_none() && !self.applied.has_diverged(log);
        match (!is_unused).then(|| self.applied.next(log)).flatten() {
            None if self.is_complete => return false,
            None => self.report(true, group, outbox, now),
            Some(Next::Entries(excerpt)) => self.apply(excerpt, group, outbox, now),
            Some(Next::Stored(_)) if self.tickets.written < self.tickets.installed => return false,
            Some(Next::Stored(gap)) => {
                let index = self.applied.index();
                let gap_end = log.first_in_memory() - 1;
                match origin.filter(|origin| index < *origin) {
                    Some(origin) => self.begin(Phase::Seeking(gap, gap_end), Task::FindStart(origin), outbox),
                    None => self.begin(Phase::Reading(gap, gap_end), Task::Read(index), outbox),
                }
            }
            Some(_) => {
                warn!(target: LOG_TARGET, "the state followed a history that has given way to another, and is built again");
                self.saved = Snapshot::default();
                self.report(false, group, outbox, now);
                self.begin(Phase::Loading, Task::Reset, outbox);
            }
        }
        true
    }

    /// Returns true if a snapshot of the live state would cover an index that somebody wants and the last one lacks.
    fn is_save_due(&self, now: Instant) -> bool {
        let would_cover = |index| self.saved.position.index() < index && index <= self.applied.index();
        let least = if self.is_keyspace { KEYSPACE_SNAPSHOT_BYTES } else { SNAPSHOT_BYTES };
        let is_old = self.is_damaged && self.is_complete || self.unsaved >= least.max(2 * self.saved.size);
        self.offers.wanted().any(would_cover) || self.may_save_at <= now && (is_old || would_cover(self.wanted))
    }

    fn apply(&mut self, excerpt: Excerpt, group: &mut Group, outbox: &mut Outbox, now: Now) {
        if !self.is_complete {
            self.report(true, group, outbox, now);
        }
        self.unsaved += excerpt.bytes() as u64;
        self.begin(Phase::Applying, Task::Apply(excerpt), outbox);
    }

    fn begin(&mut self, phase: Phase, task: Task, outbox: &mut Outbox) {
        self.phase = phase;
        self.watchdog.handle_task(&task);
        outbox.push_back(Output::App(ServiceAction::State(task)));
    }

    /// Tells the group what the snapshot covers, and whether the stored log goes on from there.
    fn report(&mut self, is_complete: bool, group: &mut Group, outbox: &mut Outbox, now: Now) {
        let is_complete = is_complete && !self.applied.has_diverged(group.history().log());
        self.is_complete = is_complete;
        outbox.push_back(Output::App(ServiceAction::State(Task::RefuseReads(!is_complete))));
        group.handle_state(self.saved.position.index(), is_complete, now);
    }

    fn retry_recovery(&mut self, why: &str, now: Now) {
        let index = self.applied.index();
        let warning = format!(
            "the log lacks the entries after #{index}, and a snapshot must replace them before this member can vote: {why}"
        );
        self.retry(warning, now);
    }

    fn retry(&mut self, warning: String, now: Now) {
        self.phase = Phase::Idle;
        self.retry_at = Some(now.instant + RETRY);
        self.warn(warning);
    }

    fn warn(&mut self, warning: String) {
        if self.warning != warning {
            warn!(target: LOG_TARGET, "{warning}");
            self.warning = warning;
        }
    }
}
