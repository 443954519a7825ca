//! Members that are slow or half dead, and the checks of what a group promises in spite of them.

use std::ops::Range;
use std::time::Duration;

use group::fitness::Bottleneck;

use super::World;
use crate::sim::ids::HostId;

/// The time between two looks at the group.
const STEP: Duration = Duration::from_millis(100);

impl World {
    /// Makes each further sync of a host's disk take this long, across restarts too. Zero ends that.
    pub fn slow_disk(&mut self, host: HostId, sync_time: Duration) {
        if let Some(disk) = self.processes.last_identity(host).and_then(|(id, _)| self.disks.get_mut(id)) {
            disk.set_sync_time(sync_time);
            self.log(format_args!("the disk of {host} takes {sync_time:?} to sync"));
        }
    }

    /// Ends the thread of a process's state machine, as a panic would.
    pub fn stop_state_machine(&mut self, host: HostId) {
        self.log(format_args!("the state machine of {host} stops"));
        self.drive(host, |driver| driver.stop_state_machine());
    }

    /// Lets time pass, and fails unless one run of the job lasts through all of it.
    pub fn must_work_undisturbed(&mut self, time: Duration) {
        let run = |world: &Self| Some(world.processes.get(world.worker()?)?.application.job?.began);
        let Some(first) = run(self) else { self.fail("slow is not stopped: no job runs") };
        if self.run_until(time, STEP, |world| run(world) != Some(first)).is_some() {
            self.fail("undisturbed work: a healthy job was stopped");
        }
    }

    /// Plays a job that `takes` some time, and slows the disk of its host during the `heavy` part of that. Fails unless it
    /// finishes at its second start.
    pub fn must_finish_heavy_job(&mut self, takes: Duration, heavy: &Range<Duration>, sync_time: Duration) {
        for _ in 0..2 {
            self.run_until(takes, STEP, |world| world.worker().is_some());
            let Some(host) = self.worker() else { self.fail("slow is not stopped: no job runs") };
            let phases = [
                (heavy.start, Duration::ZERO),
                (heavy.end - heavy.start, sync_time),
                (takes - heavy.end, Duration::ZERO),
            ];
            let has_finished = phases.into_iter().all(|(time, sync_time)| {
                self.slow_disk(host, sync_time);
                self.run_until(time, STEP, |world| world.worker() != Some(host)).is_none()
            });
            self.slow_disk(host, Duration::ZERO);
            if has_finished {
                return;
            }
        }
        self.fail("settled work: slowness that follows the job has moved it again");
    }

    /// Fails unless every member blames this host alone, each time for one of these kinds of bottleneck.
    pub fn must_blame(&self, culprit: HostId, kinds: &[&str]) {
        let is_right = |it: &Bottleneck| self.host_of(it.member) == Some(culprit) && kinds.contains(&it.kind.as_str());
        for process in self.processes.iter() {
            let found = process.group().bottlenecks();
            if found.is_empty() || !found.iter().all(is_right) {
                self.fail(&format!("named culprit: it is {culprit}, and {} reports {found:?}", process.pid.host));
            }
        }
    }

    /// Sends a message, and fails unless its author sees it confirmed in time.
    pub fn must_confirm_within(&mut self, host: HostId, limit: Duration) {
        let Some(id) = self.say(host, 10) else { self.fail("slow is not stopped: a message is refused") };
        if self.run_until(limit, STEP, |world| world.group(host).is_some_and(|it| it.has_confirmed(id))).is_none() {
            self.fail(&format!("slow is not stopped: a message of {host} is not confirmed within {limit:?}"));
        }
    }
}
