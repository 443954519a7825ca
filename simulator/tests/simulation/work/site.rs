//! Hosts with workloads, under a service manager.

use std::time::Duration;

use group::Memory;
use simulator::sim::{HostId, Identity, Load, Program, Workload, World};

use crate::services::{SECOND, STEP, loud_world};

/// A world whose service manager restarts each member within two seconds.
pub(super) struct Site {
    pub(super) world: World,
    pub(super) hosts: Vec<HostId>,
    pub(super) priorities: Vec<u16>,
    /// The host that stays down.
    pub(super) retired: Option<HostId>,
}

impl Site {
    /// Starts one host for each workload. The first has the highest priority.
    pub(super) fn new(seed: u64, workloads: &[Workload]) -> Self {
        let (mut world, hosts) = loud_world(seed, workloads.len());
        hosts.iter().zip(workloads).for_each(|(host, workload)| world.change_workload(*host, |it| *it = *workload));
        Self { priorities: (0..hosts.len() as u16).rev().collect(), world, hosts, retired: None }
    }

    /// Starts such hosts, and lets the first work until the group has settled.
    pub(super) fn working(seed: u64, workloads: &[Workload]) -> Self {
        let mut site = Self::new(seed, workloads);
        site.must_work_on(0, SECOND * 20);
        site.run(SECOND * 4);
        site
    }

    /// Returns three settled job hosts that keep their whole log, for loads that are heavy.
    pub(super) fn roomy(seed: u64) -> Self {
        let mut site = Self::new(seed, &[Workload { has_state_machine: false, ..job() }; 3]);
        site.world.set_memory(Memory::default());
        site.must_work_on(0, SECOND * 20);
        site.run(SECOND * 4);
        site
    }

    /// Lets a host write three messages a second from now on.
    pub(super) fn write_steadily(&mut self, at: usize, bytes: usize) {
        self.world.start_load(Load { host: self.hosts[at], bytes, every: SECOND / 3 });
    }

    pub(super) fn slow_disk(&mut self, at: usize, sync_ms: u64) {
        self.world.slow_disk(self.hosts[at], Duration::from_millis(sync_ms));
    }

    /// Runs for at most `limit`, until `holds`. Returns true if it does.
    pub(super) fn run_until(&mut self, limit: Duration, holds: impl Fn(&World) -> bool) -> bool {
        let end = self.world.elapsed() + limit;
        while self.world.elapsed() < end {
            for (host, priority) in
                self.hosts.iter().zip(&self.priorities).filter(|(host, _)| Some(**host) != self.retired)
            {
                self.world.serve(*host, Identity::Kept, *priority);
            }
            if self.world.run_until((SECOND * 2).min(end - self.world.elapsed()), STEP * 2, &holds).is_some() {
                return true;
            }
        }
        false
    }

    pub(super) fn run(&mut self, time: Duration) {
        self.run_until(time, |_| false);
    }

    pub(super) fn must_work_on(&mut self, at: usize, limit: Duration) {
        let host = self.hosts[at];
        if !self.run_until(limit, |world| world.worker() == Some(host)) {
            self.world.fail(&format!("the work does not get to {host} within {limit:?}"));
        }
    }

    pub(super) fn change(&mut self, at: usize, change: impl FnOnce(&mut Workload)) {
        self.world.change_workload(self.hosts[at], change);
    }

    /// Returns the number of times that the work starts on a healthy host.
    pub(super) fn healthy_starts(&mut self, time: Duration) -> usize {
        let end = self.world.elapsed() + time;
        let mut starts = 0;
        loop {
            let worker = self.world.worker();
            let left = end.saturating_sub(self.world.elapsed());
            if !self.run_until(left, |world| world.worker() != worker) {
                return starts;
            }
            starts += usize::from(self.world.worker().is_some());
        }
    }
}

pub(super) fn job() -> Workload {
    Workload { program: Program::Job, ..Workload::default() }
}

pub(super) fn witness() -> Workload {
    Workload { program: Program::None, ..Workload::default() }
}
