//! The world: it owns the parts of a simulation, and routes events between them.

mod accounts;
mod answers;
mod cron;
pub(super) mod damage;
mod erasure;
mod faults;
mod files;
pub(super) mod histories;
mod hooks;
mod laptops;
mod load;
mod locks;
mod machine;
mod paging;
mod people;
mod reports;
mod rooms;
mod slowness;
mod views;
mod work;
mod workload;

use std::fmt;
use std::time::Duration;

use group::Memory;
use overlay::{Connection, Unreachable};

use super::client::{Client, Serials};
use super::disks::Disks;
use super::driver::Driver;
use super::event::{Event, Input};
use super::ids::{HostId, LinkEnd, Pid};
use super::mutations::{Mutation, Mutations};
use super::network::{Latency, Network};
use super::observer::{Observer, Survey};
use super::payload::Payload;
use super::processes::Processes;
use super::scheduler::Scheduler;
use super::timing::{HEARTBEAT, LATE};
use crate::invariants::Verdict;

/// One simulation.
pub struct World {
    scheduler: Scheduler,
    network: Network,
    disks: Disks,
    processes: Processes,
    mutations: Mutations,
    observer: Observer,
    serials: Serials,
    /// The share of private messages to gateway users that the user does not read.
    slow_clients: f64,
    /// Counts how often the loads were stopped.
    load_generation: u32,
}

impl fmt::Debug for World {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("World")
            .field("seed", &self.scheduler.seed())
            .field("at", &self.elapsed())
            .finish_non_exhaustive()
    }
}

impl World {
    /// Creates an empty world. All randomness in it follows from the seed.
    pub fn new(seed: u64) -> Self {
        let mut scheduler = Scheduler::new(seed);
        scheduler.after(HEARTBEAT, Event::Heartbeat);
        Self {
            network: Network::new(scheduler.now()),
            observer: Observer::new(seed, scheduler.now()),
            scheduler,
            disks: Disks::default(),
            processes: Processes::default(),
            mutations: Mutations::default(),
            serials: Serials::default(),
            slow_clients: 0.0,
            load_generation: 0,
        }
    }

    /// Adds a host on which nothing runs yet.
    pub fn add_host(&mut self) -> HostId {
        self.processes.add_host()
    }

    /// Adds the hosts of a group with this many fixed voters. Every process that starts later lists them.
    pub fn fix_voters(&mut self, voters: usize) -> Vec<HostId> {
        let founders: Vec<_> = (0..voters).map(|_| self.add_host()).collect();
        self.give_disks(1.0);
        self.processes.set_founders(founders.clone());
        founders
    }

    /// Sets the share of new peers that get a disk.
    pub fn give_disks(&mut self, share: f64) {
        self.disks.set_share(share);
    }

    /// Sets how much of the log new processes keep in memory.
    pub fn set_memory(&mut self, memory: Memory) {
        self.processes.set_memory(memory);
    }

    /// Sets how long messages are in flight.
    pub fn set_latency(&mut self, latency: Latency) {
        self.network.routes_mut().set_latency(latency);
    }

    /// Keeps the whole trace from here on, instead of only its tail.
    pub fn keep_trace(&mut self) {
        self.observer.keep_trace();
    }

    /// Makes a failure unwind with its report as a `String`, without printing it.
    pub fn fail_quietly(&mut self) {
        self.observer.fail_quietly();
    }

    /// Lets time pass.
    pub fn run(&mut self, time: Duration) {
        let end = self.scheduler.now() + time;
        while let Some(event) = self.scheduler.advance(end) {
            self.route(event);
        }
        self.check_world();
    }

    /// Lets time pass in steps until a condition holds. Returns how long that took, or `None` at the limit.
    pub fn run_until(&mut self, limit: Duration, step: Duration, holds: impl Fn(&Self) -> bool) -> Option<Duration> {
        let begin = self.elapsed();
        loop {
            let passed = self.elapsed() - begin;
            if holds(self) {
                return Some(passed);
            }
            if passed >= limit {
                return None;
            }
            self.run(step.min(limit - passed));
        }
    }

    /// Ends the run as failed.
    ///
    /// # Panics
    ///
    /// Always, with the seed and the tail of the trace.
    pub fn fail(&self, what: &str) -> ! {
        self.observer.fail(&self.scheduler, self.processes.iter(), what)
    }

    fn route(&mut self, event: Event) {
        let now = self.scheduler.now();
        match event {
            Event::Wake(pid) => self.drive_pid(pid, |driver| driver.wake()),
            Event::Input(pid, input) => self.drive_pid(pid, |driver| driver.input(input)),
            Event::DiskDone(pid) => self.drive_pid(pid, |driver| driver.handle_disk_done()),
            Event::Heartbeat => self.heartbeat(),
            Event::Hashes(hashes) => {
                hashes.into_iter().for_each(|(from, hash)| self.deliver_hash(from, hash));
                self.survey_if_due();
            }
            Event::Connect(dialler, connection) => self.connect(dialler, &connection),
            Event::Arrive(to, class, payload) => {
                if let Some(payload) = self.network.arrive(to, class, payload) {
                    self.deliver(to, payload);
                }
            }
            Event::LinkTimeout(end, generation) => {
                if self.processes.is_awake(self.network.pid(end)) && self.network.has_timed_out(end, generation) {
                    self.close(end, Unreachable::Silent);
                }
            }
            Event::Backlog(to, rate) => {
                if self.network.check_backlog(to, rate, now) {
                    self.close(to.other(), Unreachable::Slow);
                }
            }
            Event::Transmit(access) => self.network.transmit(&mut self.scheduler, access),
            Event::Load(load, generation) => self.continue_load(load, generation),
            Event::RulesChange => self.apply_rules(),
            Event::Act(act) => self.perform(&act),
            Event::Restart(start, id, incarnation) => self.start_as(&start, id, incarnation),
        }
    }

    fn connect(&mut self, dialler: Pid, connection: &Connection) {
        let Some(accepted) = self.network.connect(&mut self.scheduler, &self.processes, dialler, connection) else {
            return;
        };
        for end in accepted.both() {
            self.drive_pid(self.network.pid(end), |driver| _ = driver.process.connections.insert(end));
        }
        self.deliver(accepted, Payload::Hello(connection.expected));
    }

    fn deliver(&mut self, to: LinkEnd, payload: Payload) {
        match self.processes.find(self.network.pid(to)) {
            Some(process) => self.drive_pid(process.pid, |driver| driver.input(Input::Arrival(to, payload))),
            None => self.network.discard(&payload),
        }
    }

    fn close(&mut self, end: LinkEnd, why: Unreachable) {
        self.drive_pid(self.network.pid(end), |driver| driver.close(end, why));
    }

    fn apply_rules(&mut self) {
        self.network.apply_rules(&mut self.scheduler, &self.processes);
        self.note_loss();
    }

    /// Sends the heartbeats of all processes at once, since the members of a real mesh also keep one rhythm.
    fn heartbeat(&mut self) {
        self.scheduler.after(HEARTBEAT, Event::Heartbeat);
        if self.network.begin_measuring() {
            self.drive_all(|driver| {
                let adaptive_timeout = driver.network.measure_links(driver.process, driver.scheduler.now());
                driver.input(Input::AdaptiveTimeout(adaptive_timeout));
            });
        }
        self.note_loss();
        let awake = self.processes.iter_mut().filter(|process| !process.is_paused());
        let senders = awake.filter(|process| !self.mutations.has(&Mutation::OneSidedEdges(process.pid.host)));
        let hashes = senders.map(|process| (process.pid, process.overlay.table_hash())).collect();
        let delay = self.scheduler.between(LATE);
        self.scheduler.after(delay, Event::Hashes(hashes));
    }

    /// Tells a process's neighbours the hash of its link-state table.
    fn deliver_hash(&mut self, from: Pid, hash: u64) {
        let Some(sender) = self.processes.find(from) else { return };
        let (id, ends): (_, Vec<_>) = (sender.info.id, sender.links.values().map(|end| end.other()).collect());
        for end in ends {
            let to = self.network.pid(end);
            if self.network.routes().passes(from.host, to.host)
                && !self.mutations.has(&Mutation::OneSidedEdges(to.host))
            {
                self.drive_pid(to, |driver| {
                    if !driver.process.is_paused() && driver.process.links.get(&id) == Some(&end) {
                        driver.process.overlay.handle_hash(id, hash, driver.scheduler.now());
                        driver.send_gossip();
                    }
                });
            }
        }
    }

    /// Runs the process on a host, if there is one, and drops it if it exits.
    fn drive<T>(&mut self, host: HostId, step: impl FnOnce(&mut Driver<'_>) -> T) -> Option<T> {
        let mut process = self.processes.take(host)?;
        let mut driver = Driver {
            process: &mut process,
            others: &self.processes,
            scheduler: &mut self.scheduler,
            network: &mut self.network,
            disks: &mut self.disks,
            mutations: &mut self.mutations,
            observer: &mut self.observer,
            slow_clients: self.slow_clients,
            has_exited: false,
        };
        let result = step(&mut driver);
        if driver.has_exited {
            self.processes.bury(process);
        } else {
            self.processes.put_back(process);
        }
        Some(result)
    }

    /// Runs one particular process, unless it has exited.
    fn drive_pid(&mut self, pid: Pid, step: impl FnOnce(&mut Driver<'_>)) {
        if self.processes.find(pid).is_some() {
            self.drive(pid.host, step);
        }
    }

    fn drive_all(&mut self, step: impl Fn(&mut Driver<'_>)) {
        self.processes.hosts().for_each(|host| _ = self.drive(host, &step));
    }

    /// Gives a command to the process on a host, if there is one.
    fn command<T>(&mut self, host: HostId, command: impl FnOnce(&mut Client<'_, '_>) -> T) -> Option<T> {
        let mut serials = std::mem::take(&mut self.serials);
        let result = self.drive(host, |driver| command(&mut Client::new(driver, &mut serials)));
        self.serials = serials;
        result
    }

    fn survey_if_due(&mut self) {
        let now = self.scheduler.now();
        if self.observer.is_survey_due(now) {
            self.drive_all(|driver| driver.monitor());
            self.drive_all(|driver| driver.check_erasure_deadline());
            let verdict = self.observer.check_reunion(Survey::new(&self.processes, &self.network, &self.disks), now);
            self.check(verdict);
            self.check_answers_of_newcomers();
            self.check_world();
        }
    }

    fn check_world(&mut self) {
        let survey = Survey::new(&self.processes, &self.network, &self.disks);
        let verdict = self.observer.check_world(survey, self.scheduler.now());
        self.check(verdict);
    }

    /// Fails the run on a violation, unless a hostile member excuses it.
    fn check(&self, verdict: Verdict) {
        if self.mutations.hostile().is_none() {
            verdict.unwrap_or_else(|what| self.fail(&what));
        }
    }

    fn note_loss(&mut self) {
        let now = self.scheduler.now();
        self.observer.invariants_mut().spread.note_loss(self.network.is_lossy(now), now);
    }

    fn log(&mut self, what: fmt::Arguments<'_>) {
        self.observer.log(&self.scheduler, what);
    }
}
