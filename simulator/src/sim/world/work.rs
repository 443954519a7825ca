//! The hosts' work, and the checks of what a group with fixed voters promises about it.

use std::time::Duration;

use group::service::VotersError;

use super::World;
use crate::invariants::work::{self, Host, Truth};
use crate::sim::event::Input;
use crate::sim::ids::HostId;
use crate::sim::mutations::Mutation;
use crate::sim::processes::{Process, STOPPING};
use crate::sim::timing::TIMEOUT;
use crate::workload::Workload;

/// More than all phases of `voters N` together may take.
const VERDICT_TIMEOUT: Duration = Duration::from_secs(90);

impl World {
    /// Changes what a host has installed. A running member keeps its kinds of checks and of job until it restarts.
    pub fn change_workload(&mut self, host: HostId, change: impl FnOnce(&mut Workload)) {
        change(self.processes.workload_mut(host));
        self.log(format_args!("{host} has {:?}", self.workload(host)));
        self.drive(host, |driver| driver.input(Input::Rerun));
    }

    /// Returns what a host has installed.
    pub fn workload(&self, host: HostId) -> Workload {
        self.processes.workload(host)
    }

    /// Returns the host on which a job runs and succeeds.
    pub fn worker(&self) -> Option<HostId> {
        let works = |host: &HostId| self.application(*host).is_some_and(|(_, runs)| runs);
        self.running().into_iter().filter(works).find(|host| self.workload(*host).would_succeed())
    }

    /// Lets wall clocks skip this much, rightly.
    pub fn pass_quietly(&mut self, time: Duration) {
        self.log(format_args!("{time:?} pass without a claim"));
        self.scheduler.skip(time);
    }

    /// Sets a host's wall clock to the true time, plus an error.
    pub fn set_clock(&mut self, host: HostId, error_ms: i64) {
        self.log(format_args!("the clock of {host} is off by {error_ms} ms"));
        self.drive(host, |driver| driver.process.skew_ms = error_ms);
    }

    /// Runs `voters N`, and returns the number of the request. Returns `None` unless an unpaused member runs on that host.
    pub fn ask_for_voters(&mut self, host: HostId, count: usize) -> Option<u64> {
        // Every simulated member lists all founders.
        self.drive_all(|driver| driver.step(|group, now| group.handle_seeds(true, now)));
        self.command(host, |client| client.ask_for_voters(count))?
    }

    /// Runs until such a request has its verdict, and fails if it gets none.
    pub fn await_voters(&mut self, request: u64) -> Result<(), VotersError> {
        let verdict = |world: &Self| world.invariants().voters.verdict(request).cloned();
        self.run_until(VERDICT_TIMEOUT, Duration::from_millis(1), |world| verdict(world).is_some());
        verdict(self).unwrap_or_else(|| self.fail("true verdict: `voters` never ends"))
    }

    /// Does both.
    pub fn set_voters(&mut self, host: HostId, count: usize) -> Option<Result<(), VotersError>> {
        self.ask_for_voters(host, count).map(|request| self.await_voters(request))
    }

    /// Returns true if the process on a host would answer yes on `/ready`.
    pub fn is_ready(&self, host: HostId) -> bool {
        let Some(group) = self.group(host).filter(|group| group.is_member()) else { return false };
        let is_eager = self.mutations.has(&Mutation::EagerReadiness) && group.leader().is_some() && group.has_quorum();
        is_eager || group.readiness(self.scheduler.now()).is_ok()
    }

    /// Returns the longest time from the last fault until work must run: see [`work::time_to_work`].
    pub fn time_to_work(&self) -> Duration {
        work::time_to_work(self.processes.hosts().map(|host| self.workload(host)), TIMEOUT * 2 + STOPPING)
    }

    /// Fails unless `worker`, which was well, still works or had to give way: see [`work::check_move`].
    pub fn must_stay(&self, worker: HostId) {
        let host = |process: &Process| {
            let (host, rank) = (process.pid.host, process.group().rank()?);
            Some((host == worker, Host { rank, workload: self.workload(host) }))
        };
        let (was, others): (Vec<_>, Vec<_>) = self.processes.iter().filter_map(host).partition(|(was, _)| *was);
        let rank = was.first().map(|(_, host)| host.rank);
        if self.worker() != Some(worker) {
            self.check(work::check_move(rank, others.into_iter().map(|(_, host)| host)));
        }
    }

    /// Fails unless every member reports that work runs on this host, or else that it has stalled.
    pub fn must_report(&self, worker: Option<HostId>) {
        let truth = worker.map_or(Truth::Stalled, |host| Truth::At(host.to_string()));
        for process in self.processes.iter().filter(|process| process.group().is_member()) {
            let verdict = work::check_report(&process.member().work(self.scheduler.now()), &truth);
            self.check(verdict.map_err(|what| format!("{}: {what}", process.pid.host)));
        }
    }

    /// Fails unless a host that has just become ready could vote at once: see [`work::check_ready`].
    pub fn must_be_able_to_vote(&self, host: HostId, confirmed_before: u64) {
        let Some(group) = self.group(host) else { self.fail("safe rollout: no process is ready") };
        self.check(work::check_ready(group.history().log(), confirmed_before));
    }
}
