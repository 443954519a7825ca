//! Starting and stopping processes, and the faults that a test can inject.

use std::time::Duration;

use overlay::{Incarnation, PeerId, Unreachable};
use uuid::Uuid;

use super::World;
use crate::sim::disks::Disk;
use crate::sim::event::Event;
use crate::sim::ids::HostId;
use crate::sim::mutations::Mutation;
use crate::sim::plan::{Act, Identity, Rule, Start};
use crate::sim::state::State;
use crate::sim::timing::{HEARTBEAT, TIMEOUT};

impl World {
    // Processes.

    /// Starts a process with a new identity, unless one runs on that host.
    pub fn start(&mut self, start: &Start) {
        let id = PeerId::new(Uuid::from_u128(self.scheduler.random()));
        self.start_as(start, id, Incarnation(1));
    }

    /// Starts a fixed voter as a service manager would, with the host's last disk or an empty one.
    pub fn serve(&mut self, host: HostId, identity: Identity, priority: u16) {
        let Some(founders) = self.processes.list(host) else { return };
        let founds = identity == Identity::Lost && self.mutations.has(&Mutation::FreeFounding);
        let start = Start { priority, ..Start::joining(host, if founds { &[] } else { founders }) };
        match self.processes.last_identity(host).filter(|_| identity == Identity::Kept) {
            Some((id, Incarnation(last))) => {
                // A returning member also dials those that it remembers.
                let start = Start { via: self.processes.hosts().collect(), ..start };
                self.start_as(&start, id, Incarnation(last + 1));
            }
            None => self.start(&start),
        }
    }

    pub(super) fn start_as(&mut self, start: &Start, id: PeerId, incarnation: Incarnation) {
        let host = start.host;
        if self.processes.get(host).is_some() {
            return;
        }
        self.log(format_args!("{start:?}"));
        if !self.processes.is_powered(host) {
            self.processes.set_powered(host, true);
            self.network.reset_stale(&mut self.scheduler, host);
        }
        let address = self.network.routes().socket_address(host).into();
        self.processes.spawn(&mut self.scheduler, &mut self.disks, &self.mutations, start, (id, incarnation), address);
        self.drive(host, |driver| {
            driver.observer.note_started(driver.scheduler, driver.process, driver.others.label(host));
            let (run, now) = (driver.process.pid.run, driver.scheduler.now());
            driver.invariants().healing.note_started(run, now);
            if let Some(earlier) = driver.disks.get(id).and_then(Disk::flushed_by) {
                driver.observer.invariants_mut().inherit(driver.process.pid.run, earlier);
            }
            driver.sample_disk(None);
            driver.resume_locks();
            driver.flush();
        });
    }

    /// Kills a process. Half of the time its connections are reset, which loses what is in flight.
    pub fn crash(&mut self, host: HostId) {
        self.log(format_args!("{host} crashes"));
        let resets = self.scheduler.chance(0.5);
        self.drive(host, |driver| {
            if resets {
                driver.process.connections.iter().for_each(|end| driver.network.drop_in_flight(end.other()));
            }
            driver.exit(true);
        });
    }

    /// Cuts a host's power, so that its connections just go silent.
    pub fn power_off(&mut self, host: HostId) {
        self.log(format_args!("{host} has no power"));
        self.processes.set_powered(host, false);
        self.drive(host, |driver| driver.exit(false));
    }

    /// Cuts the power of a majority of the fixed voters. Their disks must never come back.
    pub fn lose_majority(&mut self, lost: &[HostId]) {
        self.observer.invariants_mut().services.note_disaster();
        lost.iter().for_each(|host| self.power_off(*host));
    }

    /// Kills a process and starts it again after a while, with the other hosts as seeds.
    pub fn restart(&mut self, host: HostId, identity: Identity, after: Duration) {
        self.stop_and_restart(host, identity, after, Self::crash);
    }

    /// Like [`restart`](Self::restart), but the host loses power.
    pub fn restart_after_power_cut(&mut self, host: HostId, identity: Identity, after: Duration) {
        self.stop_and_restart(host, identity, after, Self::power_off);
    }

    fn stop_and_restart(&mut self, host: HostId, identity: Identity, after: Duration, stop: fn(&mut Self, HostId)) {
        let Some(process) = self.processes.get(host) else { return };
        let (info, has_users) = (process.info.clone(), process.group().own_users().next().is_some());
        let mut via = self.running();
        if via.len() == 1 || after >= TIMEOUT {
            via = self.processes.hosts().collect();
        }
        via.retain(|other| *other != host);
        // Without a disk it has forgotten its promises, so it must come back as somebody else.
        let is_kept = identity == Identity::Kept && self.has_disk(host);
        self.observer.invariants_mut().coverage.restarted_homes += u64::from(is_kept && has_users);
        stop(self, host);
        let start = Start { host, via, priority: info.priority, name: Some(info.name.clone()) };
        let next =
            Incarnation(info.incarnation.0 + u64::from(is_kept && !self.mutations.has(&Mutation::SameIncarnation)));
        let event = if is_kept { Event::Restart(start, info.id, next) } else { Event::Act(Act::Start(start)) };
        self.scheduler.after(after, event);
    }

    /// Suspends a process.
    pub fn pause(&mut self, host: HostId) {
        let Some(process) = self.processes.get_mut(host).filter(|process| !process.is_paused()) else { return };
        process.paused_at = Some(self.scheduler.now());
        self.observer.invariants_mut().paused(process.pid.run, true, self.scheduler.now());
        for end in process.connections.clone() {
            self.network.update_health(&mut self.scheduler, &self.processes, end);
        }
        self.log(format_args!("{host} is stopped"));
    }

    /// Resumes a suspended process.
    pub fn resume(&mut self, host: HostId) {
        let now = self.scheduler.now();
        let Some(process) = self.processes.get_mut(host) else { return };
        let Some(paused_at) = process.paused_at.take() else { return };
        self.observer.invariants_mut().paused(process.pid.run, false, now);
        for end in process.connections.clone() {
            self.network.update_health(&mut self.scheduler, &self.processes, end);
            // Silence during the pause proves nothing, so the link gets a grace period.
            self.network.schedule_timeout(&mut self.scheduler, end, HEARTBEAT * 2);
        }
        self.log(format_args!("{host} goes on"));
        self.drive(host, |driver| driver.catch_up(now - paused_at));
    }

    /// Moves a process's wall clock.
    pub fn jump_clock(&mut self, host: HostId, ms: i64) {
        self.log(format_args!("the clock of {host} is set by {ms} ms"));
        self.drive(host, |driver| driver.process.skew_ms += ms);
    }

    // The network.

    /// Adds a fault rule, whose times count from this moment.
    pub fn rule(&mut self, rule: Rule) {
        self.log(format_args!("{rule:?}"));
        let is_immediate = rule.during.start.is_zero();
        self.network.routes_mut().add_rule(&mut self.scheduler, rule);
        if is_immediate {
            self.apply_rules();
        }
    }

    /// Adds several fault rules.
    pub fn rules(&mut self, rules: impl IntoIterator<Item = Rule>) {
        rules.into_iter().for_each(|rule| self.rule(rule));
    }

    /// Removes all fault rules and limits of bandwidth.
    pub fn heal(&mut self) {
        self.log(format_args!("the network is well"));
        self.network.routes_mut().clear_rules();
        self.apply_rules();
        self.network.lift_limits(&mut self.scheduler);
    }

    /// Closes the link between two processes. Both notice.
    pub fn break_link(&mut self, a: HostId, b: HostId) {
        if let Some(end) = self.link(a, b) {
            self.log(format_args!("the link of {a} and {b} breaks"));
            self.close(end, Unreachable::Ended);
        }
    }

    /// Gives a host another IP address. Its connections are reset, and nothing answers at the old address.
    pub fn change_address(&mut self, host: HostId) {
        self.log(format_args!("{host} gets another address"));
        self.network.routes_mut().change_address(host);
        for end in self.processes.get(host).iter().flat_map(|process| &process.connections) {
            self.network.reset(&mut self.scheduler, *end);
        }
    }

    // Disks.

    /// Makes a process's disk do nothing for a while.
    pub fn hang_disk(&mut self, host: HostId, time: Duration) {
        if let Some(disk) = self.processes.get(host).and_then(|process| self.disks.get_mut(process.info.id)) {
            disk.hang(self.scheduler.now() + time);
            self.log(format_args!("the disk of {host} hangs for {time:?}"));
        }
    }

    /// Makes each further task of a process's state machine take this much longer.
    pub fn delay_tasks(&mut self, host: HostId, delay: Duration) {
        self.log(format_args!("the state machine of {host} is delayed by {delay:?}"));
        self.drive(host, |driver| driver.process.application.task_delay = delay);
    }

    /// Makes the saved state unreadable on the disk of a member that is not running.
    pub fn damage_state(&mut self, host: HostId) {
        let last = self.processes.last_identity(host).filter(|_| self.processes.get(host).is_none());
        if let Some(disk) = last.and_then(|(id, _)| self.disks.get_mut(id)) {
            disk.contents_mut().saved = State::default();
            self.log(format_args!("the saved state of {host} is damaged"));
        }
    }

    // Misbehaviour.

    /// Injects a bug.
    pub fn mutate(&mut self, mutation: Mutation) {
        self.log(format_args!("{mutation:?}"));
        self.mutations.add(mutation);
    }

    /// Removes all injected bugs.
    pub fn mend(&mut self) {
        self.log(format_args!("all rules hold again"));
        self.mutations.clear();
    }

    /// Makes a member hostile. From here on the others need only stay in the group and within their bounds.
    pub fn make_hostile(&mut self, host: HostId) {
        self.log(format_args!("{host} turns hostile"));
        self.mutations.make_hostile(host, self.scheduler.random());
    }

    /// Ends all faults: heals the network, resumes every process and frees every disk.
    pub fn peace(&mut self) {
        // Gives pending restarts time to happen.
        self.run(HEARTBEAT * 2);
        self.log(format_args!("peace"));
        self.heal();
        self.slow_clients = 0.0;
        for host in self.running() {
            self.resume(host);
            if let Some(process) = self.processes.get(host)
                && let Some(disk) = self.disks.get_mut(process.info.id)
            {
                disk.set_sync_time(Duration::ZERO);
                disk.unhang(&mut self.scheduler, process.pid);
            }
        }
        self.run(self.network.throttled_until().saturating_duration_since(self.scheduler.now()));
    }
}
