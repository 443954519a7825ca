//! Watches a run without influencing it: keeps the trace, feeds the invariants, and reports a failure.

mod digest;
mod survey;
mod trace;

use std::fmt;
use std::time::Instant;

use member::Output;
use services::state::Image;

use self::digest::Digest;
pub(super) use self::survey::Survey;
pub(super) use self::trace::Entry;
pub use self::trace::Trace;
use super::disks::Disks;
use super::mutations::{Mutation, Mutations};
use super::processes::{Application, Process, Processes};
use super::scheduler::Scheduler;
use super::timing::HEARTBEAT;
use crate::invariants::reunion::Reunion;
use crate::invariants::services::Services;
use crate::invariants::{Invariants, Look, Verdict, equivalence, salvaged};

/// The number of trace entries that a failure prints.
const REPORTED_ENTRIES: usize = 120;

pub(crate) struct Observer {
    trace: Trace,
    pub(super) digest: Option<Digest>,
    invariants: Invariants,
    reunion: Reunion,
    next_survey: Instant,
    /// True if a failure unwinds without being printed.
    is_quiet: bool,
}

impl Observer {
    pub(super) fn new(seed: u64, now: Instant) -> Self {
        let (invariants, reunion) = Default::default();
        Self {
            trace: Trace::new(),
            digest: Digest::from_env(seed, now),
            invariants,
            reunion,
            next_survey: now,
            is_quiet: false,
        }
    }

    pub(super) fn keep_trace(&mut self) {
        self.trace.keep_all();
    }

    pub(super) fn fail_quietly(&mut self) {
        self.is_quiet = true;
    }

    pub(super) fn record(&mut self, scheduler: &Scheduler, entry: Entry) {
        self.trace.record(scheduler.elapsed(), entry);
    }

    /// Records a fault or a command.
    pub(super) fn log(&mut self, scheduler: &Scheduler, what: fmt::Arguments<'_>) {
        self.record(scheduler, Entry::Act(what.to_string()));
    }

    pub(super) fn note_started(&mut self, scheduler: &Scheduler, process: &Process, label: String) {
        self.log(scheduler, format_args!("{label} is process {}", process.pid.run));
        self.trace.set_name(process.info.id, label);
        self.invariants.started(process.pid.run, process.info.id, scheduler.now());
        self.invariants.services.note_restored(process.group().history().log());
    }

    pub(super) fn invariants_mut(&mut self) -> &mut Invariants {
        &mut self.invariants
    }

    /// Checks an output against everything reported before.
    pub(super) fn check_output(&mut self, process: &Process, output: &Output, now: Instant) -> Verdict {
        self.invariants.look_for_snapshot_installs(process.pid.run, process.group(), now);
        self.invariants.hear(process.pid.run, process.group().history().log(), output, now)
    }

    /// Checks a process after a step.
    pub(super) fn check_step(&mut self, process: &Process, others: &Processes, disks: &Disks, now: Instant) -> Verdict {
        let (run, group) = (process.pid.run, process.group());
        for skip in self.invariants.salvaged.look(run, group.history().log()) {
            // A leader must not skip what a disk within its reach still holds.
            let reached = others.iter().map(|other| other.info.id).filter(|id| group.partners().contains(id));
            let disks = reached.chain([process.info.id]).filter_map(|id| disks.contents(id));
            salvaged::check_skip(&skip, disks.flat_map(|disk| disk.displaced()))?;
        }
        let Application { guests, job, wants_guard, .. } = &process.application;
        // A removal retires the guest URL only for newcomers. It must stay valid, because its guests depend on that.
        let may_be_retired = self.invariants.revocations.has_revoked_anybody();
        let is_valid = |token| guests.admit(token).is_some() || (may_be_retired && guests.is_link(token));
        self.invariants.revocations.note_judged(run, is_valid)?;
        if others.founders().is_some() && *wants_guard {
            Services::check_guard(
                job.map(|job| (job.ballot, job.until)),
                group.lease_for_guards(now).map(|(lease, _)| lease),
            )?;
        }
        let is_current = |image: &&Image| !image.progress.position().has_diverged(group.history().log());
        if let Some(image) = process.member().keyspace().filter(is_current) {
            let history = group.history().log().lineage().at(image.progress.position().index());
            self.invariants.locks.check_state(history, image, now)?;
        }
        self.invariants.look(&Look { run, group, overlay: &process.overlay }, now)
    }

    /// Checks a process's replicated state, unless its history has given way and the state is about to be reset.
    pub(super) fn check_state(&self, process: &Process) -> Verdict {
        let (state, log) = (&process.application.state, process.group().history().log());
        // A keyspace folds no entries of the application. The invariants of locks compare it instead.
        let is_keyspace = process.member().keyspace().is_some();
        if is_keyspace || state.progress.position().has_diverged(log) || log.decided() < state.index() {
            return Ok(());
        }
        self.invariants.services.check_state(log.lineage(), state.index(), state.hash)
    }

    /// Checks single foundation and fixed quorum after a step, if the voters are fixed.
    pub(super) fn check_voters(&mut self, process: &Process, others: &Processes, disks: &Disks) -> Verdict {
        let Some(fixed) = others.founders().map(<[_]>::len) else { return Ok(()) };
        let log = process.group().history().log();
        self.invariants.note_history(log.history_id());
        let services = &mut self.invariants.services;
        services.note_accepted(log.me(), log.accepted_history(), log.accepted_len());
        // A voter that sets a takeover aside has left it too, once it has saved a later state of the old history.
        let is_past_fork =
            disks.contents(log.me()).is_some_and(|disk| disk.log.fork.is_some_and(|fork| fork < disk.saved.index()));
        if is_past_fork && log.accepted_history() != log.history_id() {
            services.note_reverted(log.me(), log.accepted_len());
        }
        let Some((history_id, (_, config))) = log.history_id().zip(log.config()) else { return Ok(()) };
        // The first entry follows from the initial configuration alone, and a snapshot has none.
        if let Some(index) = history::Index::new(log.decided()).filter(|index| index.number() > 1)
            && let Some(entry) = log.get(index)
        {
            services.note_confirmed(log.history_id(), index.number(), entry, config.voters.len());
        }
        let origin = others.state_origin(process);
        let holders =
            |(index, entry)| disks.all().filter(|disk| disk.gives_state_at(log, index, entry, origin)).count();
        let holders = services.latest(log.history_id()).map(holders);
        services.note_history(history_id)?;
        services.check_floor(log.history_id(), fixed, config.voters.len(), holders)?;
        services.voters().map_or(Ok(()), |count| self.invariants.voters.note_confirmed(count))
    }

    /// Returns true once every two heartbeats.
    pub(super) fn is_survey_due(&mut self, now: Instant) -> bool {
        let is_due = self.next_survey <= now;
        if is_due {
            self.next_survey = now + HEARTBEAT * 2;
        }
        is_due
    }

    /// Checks that members who could dial each other do not stay apart.
    pub(super) fn check_reunion(&mut self, survey: Survey<'_>, now: Instant) -> Verdict {
        self.reunion.check(survey.apart(), now)
    }

    /// Checks the invariants about deadlines and about the whole mesh.
    pub(super) fn check_world(&mut self, survey: Survey<'_>, now: Instant) -> Verdict {
        self.invariants.spread.check(now)?;
        self.invariants.check_answers(now)?;
        if survey.is_topology_stable(now) { equivalence::check(&survey.reachability()) } else { Ok(()) }
    }

    pub(super) fn invariants(&self) -> &Invariants {
        &self.invariants
    }

    pub(super) fn trace(&self) -> &Trace {
        &self.trace
    }

    /// Ends the run with the tail of the trace, the state of each log, and the seed.
    pub(super) fn fail<'a>(
        &self,
        scheduler: &Scheduler,
        processes: impl Iterator<Item = &'a Process>,
        what: &str,
    ) -> ! {
        let logs: String = processes.map(Process::stand).map(|it| format!("{}: {:?}\n", it.id, it.log)).collect();
        let (tail, logs, what) =
            (self.trace.tail(REPORTED_ENTRIES), self.trace.readable(&logs), self.trace.readable(what));
        let (seed, seconds) = (scheduler.seed(), scheduler.elapsed().as_secs_f64());
        let report = format!("{tail}\n{logs}seed {seed} after {seconds:.4} s: {what}\n");
        if self.is_quiet {
            std::panic::resume_unwind(Box::new(report));
        }
        panic!("{report}");
    }
}

/// Returns true if a process would answer yes on `/leader`.
pub(super) fn holds_lease(process: &Process, mutations: &Mutations, now: Instant) -> bool {
    process.group().lease(now).is_some() || mutations.has(&Mutation::NoLease) && process.group().fence().is_some()
}

/// Checks that no other member of the same history, even a paused one, holds the lease while this one does.
pub(super) fn check_lease(process: &Process, others: &Processes, mutations: &Mutations, now: Instant) -> Verdict {
    let history = |process: &Process| process.group().history().log().history_id();
    let is_rival = |other: &&Process| holds_lease(other, mutations, now) && history(other) == history(process);
    if holds_lease(process, mutations, now)
        && let Some(rival) = others.iter().find(is_rival)
    {
        return Err(format!("it and {} both hold the lease", rival.pid.host));
    }
    Ok(())
}
