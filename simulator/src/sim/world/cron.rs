//! The callers of `folkmoot run --once`.

use std::time::Duration;

use group::service::{RunName, RunState};
use member::RunCounts;
use services::once::MissedRun;

use super::World;
use crate::sim::ids::HostId;

impl World {
    /// Runs a command once for a key, with this `--wait`. Nothing happens unless the host has an unpaused member.
    ///
    /// # Panics
    ///
    /// If the key is not valid.
    pub fn run_once(&mut self, host: HostId, key: &str, wait: Duration) {
        self.command(host, |client| client.run_once(key.parse().expect("a valid key"), wait));
    }

    /// Kills a member, which may lose the runs that have been asked for so far.
    pub fn kill_during_runs(&mut self, host: HostId) {
        self.observer.invariants_mut().cron.note_kill();
        self.crash(host);
    }

    /// Returns the missed runs that a member lists.
    pub fn missed_runs(&self, host: HostId) -> Vec<MissedRun> {
        let listed = self.processes.get(host).map(|it| it.member().missed_runs(self.scheduler.skewed(it.skew_ms)));
        listed.unwrap_or_default()
    }

    /// Returns a member's metrics about runs.
    pub fn run_counts(&self, host: HostId) -> RunCounts {
        self.processes.get(host).map(|process| process.member().run_counts()).unwrap_or_default()
    }

    /// Fails unless every member shows each key as run, or as free and missed.
    pub fn must_account_for_runs(&self) {
        for process in self.processes.iter() {
            self.check(self.invariants().cron.check_at_rest(process.group(), &self.missed_runs(process.pid.host)));
        }
    }

    /// Plays a caller that has outlived its member, and now says that its run goes on or how it has ended.
    ///
    /// # Panics
    ///
    /// If the member has no run of that key on record.
    pub fn report_run(&mut self, host: HostId, key: &str, code: Option<u8>) {
        let name: RunName = key.parse().expect("a valid key");
        let claim = self.group(host).and_then(|group| group.run(name.key())).expect("a run on record").claim;
        self.drive(host, |driver| {
            driver.step_member(|member, now| match code.map(RunState::Finished) {
                Some(state) => member.runs().end_earlier_run((name.key(), claim), state, 0),
                None => _ = member.runs().resume_run(0, &name, claim, now),
            });
        });
    }
}
