//! Runs one process, as the program's driver does: feeds it inputs and time, and carries out its outputs.
//!
//! A driver can change only its own process. It affects the others through the network and the scheduler.

mod alerts;
mod answers;
mod application;
mod cron;
mod erasure;
mod files;
mod healing;
mod job;
mod locks;
mod outputs;
mod people;
mod removals;
mod rooms;
mod transport;

use std::fmt;
use std::time::Duration;

use group::service::Listing;
use group::{Condition, Group, Now};
use history::MessageId;
use member::Member;
use overlay::{PeerId, Unreachable};
use services::state::Outcome;

use super::disks::Disks;
use super::event::{Event, Input};
use super::ids::HostId;
use super::mutations::{Mutation, Mutations};
use super::network::Network;
use super::observer::{self, Entry, Observer};
use super::processes::{Process, Processes};
use super::scheduler::Scheduler;
use super::timing::LATE;
use crate::invariants::authors::Said;
use crate::invariants::{History, Invariants, Verdict, bounds};

/// One process with its environment, for the length of one event.
pub(crate) struct Driver<'a> {
    pub(super) process: &'a mut Process,
    /// All processes but this one.
    pub(super) others: &'a Processes,
    pub(super) scheduler: &'a mut Scheduler,
    pub(super) network: &'a mut Network,
    pub(super) disks: &'a mut Disks,
    pub(super) mutations: &'a mut Mutations,
    pub(super) observer: &'a mut Observer,
    /// The share of private messages to gateway users that the user does not read.
    pub(super) slow_clients: f64,
    /// True once the process has exited, which can happen in any [`flush`](Self::flush). It has no effects after that.
    pub(super) has_exited: bool,
}

impl Driver<'_> {
    // Inputs.

    /// Handles an input, or holds it back while the process is paused.
    pub(super) fn input(&mut self, input: Input) {
        if self.has_exited {
            return self.discard(&input);
        }
        if self.process.is_paused() {
            return self.process.held.push_back(input);
        }
        match input {
            Input::Arrival(end, payload) => self.receive(end, payload),
            Input::Dialled(dial, outcome) => self.handle_dialled(dial, outcome),
            Input::DialExpired(dial) => self.handle_dial_expired(dial),
            Input::Written(ticket) => self.step_member(|member, now| member.handle_written(ticket, now)),
            Input::Read(read, entries) => self.step(|group, now| group.handle_read(read, entries, now)),
            Input::Trimmed(read, start) => self.step_member(|member, now| member.handle_trimmed(read, &start, now)),
            Input::Done(from, id, done) => self.step(|group, now| group.handle_done(from, id, done, now)),
            Input::Stored => self.step(Group::handle_stored),
            Input::GuardDropped(ballot) => {
                self.step_member(|member, now| member.handle_guard_dropped(ballot, None, now))
            }
            Input::JobFails(began) => self.fail_job(began),
            Input::Unlock(request) => self.unlock(request),
            Input::Rerun => self.follow_workload(),
            Input::Checked(run, has_passed) => {
                let result = if has_passed { Ok(()) } else { Err("simulated".into()) };
                self.step_member(|member, now| member.handle_check(run, result, now));
            }
            Input::RunBegun(claim) => self.step_member(|member, _| member.runs().begin_run(claim)),
            Input::RunEnded(claim, state) => {
                self.invariants().claims.note_ended(claim, state);
                self.step_member(|member, _| member.runs().end_run(claim, state, None));
            }
            Input::Task(_) | Input::Downloaded(..) if self.process.application.has_stopped => {}
            Input::Task(task) => {
                let outcome = self.finish_task(task);
                self.handle_outcome(outcome);
            }
            Input::Downloaded(peer, state) => {
                let outcome = self.finish_download(peer, state.map(|state| *state));
                self.handle_outcome(outcome);
            }
            Input::Outcome(outcome) => self.handle_outcome(outcome),
            Input::Measured => {
                self.finish_measuring();
                self.flush();
            }
            Input::Deleted => self.step_member(|member, now| member.handle_deleted(true, now)),
            Input::Erased => self.step_member(|member, now| member.handle_erased(true, now)),
            Input::Flushed(barrier) => self.step_member(|member, now| member.handle_flushed(barrier, true, now)),
            Input::Log(stored) => self.step_member(|member, now| member.handle_stored_log(stored, now)),
            Input::Archive(peer, page) => {
                self.step_member(|member, _| member.handle_archive_read(peer, page.map(|page| *page)))
            }
            Input::ArchiveStored => self.step_member(Member::handle_archive_stored),
            Input::Paged(call, is_done) => self.step_member(|member, now| member.handle_paged(call, is_done, now)),
            Input::Copied(file, size) => self.finish_copy(file, size),
            Input::CopiedExtra(file, size) => self.finish_extra_copy(file, size),
            Input::ReportCopy { to, request, file } => self.report_copy(to, request, file),
            Input::Presence(found) => self.step_member(|member, now| member.handle_presence(Some(found), now)),
            Input::AdaptiveTimeout(links) => self.step(|group, now| group.handle_adaptive_timeout(&links, now)),
            Input::DiskProgress(synced_in) => {
                if self.sample_disk(synced_in) {
                    self.flush();
                }
            }
            Input::Displaced(read, mut page) => {
                page.retain(|_| !self.mutations.has(&Mutation::NoSalvage));
                self.step(|group, now| group.handle_displaced(read, Some(page), now));
            }
        }
    }

    /// Calls the group, then carries out the resulting outputs.
    pub(super) fn step(&mut self, call: impl FnOnce(&mut Group, Now)) {
        self.call(call);
        self.flush();
    }

    /// Calls the member, then carries out the resulting outputs.
    pub(super) fn step_member(&mut self, call: impl FnOnce(&mut Member, Now)) {
        self.call_member(call);
        self.flush();
    }

    /// Calls the group and leaves its outputs for a later [`flush`](Self::flush).
    pub(super) fn call<T>(&mut self, call: impl FnOnce(&mut Group, Now) -> T) -> T {
        self.call_member(|member, now| call(member.group_mut(), now))
    }

    /// Calls the member and leaves its outputs for a later [`flush`](Self::flush).
    pub(super) fn call_member<T>(&mut self, call: impl FnOnce(&mut Member, Now) -> T) -> T {
        let now = self.now();
        call(self.process.member_mut(), now)
    }

    fn handle_outcome(&mut self, outcome: Outcome) {
        let verdict = self.observer.check_state(self.process);
        self.check(verdict);
        self.step_member(|member, now| member.handle_outcome(outcome, now));
    }

    pub(super) fn wake(&mut self) {
        // A wake-up that an earlier one has replaced must not schedule another, or their number would grow without end.
        let is_due = self.process.wake_at.take_if(|at| *at <= self.scheduler.now()).is_some();
        if is_due && !self.process.is_paused() {
            self.fire_timers();
        }
    }

    fn fire_timers(&mut self) {
        let now = self.scheduler.now();
        if self.process.member().poll_timeout().is_some_and(|due| due <= now) {
            self.call_member(Member::handle_timeout);
            self.record(Entry::Woke(self.host()));
            self.flush();
            if self.has_exited {
                return;
            }
            let (run, due) = (self.process.pid.run, self.process.member().poll_timeout());
            let verdict = self.invariants().rest.note_wake(run, now, due);
            self.check(verdict);
        }
        if self.process.overlay.poll_timeout().is_some_and(|due| due <= now) {
            self.process.overlay.handle_timeout(now);
        }
        self.process.peering.handle_timeout(now);
        self.flush();
    }

    /// Passes voters and addresses between group and dialler, as the program does every second.
    pub(super) fn monitor(&mut self) {
        if self.process.is_paused() {
            return;
        }
        self.tend_tabs();
        let voters = self.group().history().log().voters().into_iter().collect();
        self.process.peering.set_voters(voters);
        if let Some(list) = self.others.list(self.host()) {
            let listing = if list.contains(&self.host()) { Listing::Listed } else { Listing::Unlisted };
            self.call(|group, _| group.set_listing(listing));
        }
        let conditions = self.group().conditions().iter();
        for (peer, addresses) in conditions.map(|(peer, it)| (*peer, it.addresses.clone())).collect::<Vec<_>>() {
            self.process.peering.set_alternates(peer, &addresses, self.scheduler.now());
        }
        if self.network.routes().has_moved(self.host()) {
            let own = Condition {
                addresses: vec![self.network.routes().socket_address(self.host()).into()],
                ..Condition::default()
            };
            self.step(|group, now| group.handle_condition(own, now));
        }
    }

    pub(super) fn handle_disk_done(&mut self) {
        let Some(disk) = self.disks.get_mut(self.process.info.id) else { return };
        let Some(inputs) = disk.complete(self.scheduler, self.process.pid) else { return };
        let (id, log) = (self.process.info.id, &disk.contents().log);
        let verdict = self.observer.invariants_mut().logs.advance.note_written(id, log.promised, log.abandoned);
        let has_erased = inputs.iter().any(|input| matches!(input, Input::Erased));
        let verdict = verdict.and_then(|()| self.check_disk(has_erased));
        self.check(verdict);
        inputs.into_iter().for_each(|input| self.input(input));
    }

    /// Shows the member the state of its disk, if it has one. Returns true if that may have caused outputs.
    pub(super) fn sample_disk(&mut self, synced_in: Option<Duration>) -> bool {
        let Some(disk) = self.disks.get(self.process.info.id) else { return false };
        let mut sample = disk.sample(self.scheduler.now());
        sample.synced_in = synced_in;
        self.call_member(|member, now| member.handle_disk(sample, now))
    }

    // Outputs.

    /// Carries out all outputs, checks the invariants, and schedules the next wake-up.
    pub(super) fn flush(&mut self) {
        while !self.has_exited {
            self.send_gossip();
            // As in the program, the consequences of one event come before the next event.
            if let Some(event) = self.process.peering.poll_event().or_else(|| self.process.overlay.poll_event()) {
                self.forward(event);
            } else if let Some(action) = self.process.peering.poll_action() {
                self.dial(action);
            } else if let Some(output) = self.call_member(Member::poll_output) {
                self.carry_out(output);
            } else if !self.list_founders() {
                self.check_step();
                self.note_obsolete_secrets();
                return self.schedule_wake();
            }
        }
    }

    fn schedule_wake(&mut self) {
        let late = self.scheduler.between(LATE);
        if let Some(due) = self.process.deadline()
            && self.process.wake_at.is_none_or(|at| at > due)
        {
            self.process.wake_at = Some(due);
            self.scheduler.at(due.max(self.scheduler.now()) + late, Event::Wake(self.process.pid));
        }
    }

    /// Forwards an event of the overlay or the dialler to the group.
    fn forward(&mut self, event: overlay::Event) {
        let (host, run, now) = (self.host(), self.process.pid.run, self.scheduler.now());
        match event {
            overlay::Event::Reachable { peer, direct } => {
                let id = peer.id;
                self.call(|group, now| group.handle_reachable(peer, direct, now));
                self.record(Entry::Reached(host, id, direct));
                self.invariants().spread.note_reached(run, id, direct, now);
                if !self.group().partners().contains(&id) {
                    self.invariants().spread.note_stranger(run, id);
                }
            }
            overlay::Event::Path { peer, direct } => {
                self.call(|group, now| group.handle_path(peer, direct, now));
                self.record(Entry::Reached(host, peer, direct));
                // Messages in flight may be lost, so this counts as a short interruption.
                self.invariants().spread.note_reached(run, peer, direct, now);
            }
            overlay::Event::Unreachable { peer, reason } => {
                self.call(|group, now| group.handle_unreachable(peer, reason, now));
                self.process.peering.handle_unreachable(peer);
                if reason == Unreachable::Gone && self.mutations.has(&Mutation::RefusalIsProof) {
                    self.process.peering.forget_member(peer);
                }
                self.record(Entry::Lost(host, peer, reason));
                self.invariants().spread.note_lost(run, peer);
                self.invariants().privates.note_lost(run, peer, now);
            }
            overlay::Event::Barred { by, ban } => self.call(|group, now| group.handle_barred(by, ban, now)),
            overlay::Event::SeedFailed { address, error } => {
                self.call(|group, now| group.handle_seed_failed(address, error, now));
            }
            overlay::Event::IdInUse => {
                self.check_may_leave();
                self.log(format_args!("{host} leaves: its identity is in use"));
                self.shut_down();
            }
        }
    }

    pub(super) fn disconnect_user(&mut self, user: PeerId) {
        self.log(format_args!("somebody leaves the gateway of {}", self.host()));
        self.step(|group, now| group.drop_user(user, Unreachable::Left, now));
    }

    fn input_after(&mut self, delay: Duration, input: Input) {
        self.scheduler.after(delay, Event::Input(self.process.pid, input));
    }

    // Pauses and exits.

    /// Catches up after a pause: overdue timers first, then the inputs that were held back.
    pub(super) fn catch_up(&mut self, pause: Duration) {
        if self.mutations.has(&Mutation::Unsuspecting) {
            self.call_member(|member, Now { instant, wall }| {
                let mut at = instant.checked_sub(pause).unwrap_or(instant);
                while at < instant {
                    at += Duration::from_millis(10);
                    let now = Now { instant: at.min(instant), wall };
                    member.handle_timeout(now);
                    while member.poll_output(now).is_some() {}
                }
            });
        }
        self.fire_timers();
        std::mem::take(&mut self.process.held).into_iter().for_each(|input| self.input(input));
    }

    fn shut_down(&mut self) {
        self.log(format_args!("{} says goodbye", self.host()));
        self.say_goodbye();
        if let Some(disk) = self.disks.get_mut(self.process.info.id) {
            disk.close(self.scheduler.now());
        }
        self.exit(true);
    }

    /// Ends the process. Its kernel closes the connections if the host still has power.
    pub(super) fn exit(&mut self, has_power: bool) {
        self.has_exited = true;
        self.observer.invariants_mut().ended(self.process.pid.run, self.scheduler.now());
        if let Some(disk) = self.disks.get_mut(self.process.info.id) {
            disk.contents_mut().save_metadata(self.process.group());
            disk.unmount(self.scheduler, self.process.pid);
        }
        std::mem::take(&mut self.process.held).iter().for_each(|input| self.discard(input));
        self.abandon_connections(has_power);
    }

    fn discard(&mut self, input: &Input) {
        if let Input::Arrival(_, payload) = input {
            self.network.discard(payload);
        }
    }

    // Checks.

    /// Tells the invariants that this process has sent a message, before any output about it.
    pub(super) fn note_said(&mut self, id: MessageId, said: Said) {
        let is_fellow = |group: &Group| group.is_member() && group.initial_config() == self.group().initial_config();
        let members = self.everyone().filter(|process| is_fellow(process.group()));
        let members: Vec<_> = members.map(|process| process.pid.run).collect();
        let invariants = self.observer.invariants_mut();
        invariants.authors.note_said(id, said);
        invariants.spread.note_said(id, self.process.pid.run, &members, self.scheduler.now());
        invariants.once.note_said(id);
    }

    fn check_step(&mut self) {
        if self.call_member(Member::has_skipped_work) {
            self.fail("idle parts: one that was skipped has work or a timer");
        }
        let now = self.scheduler.now();
        let voters = self.observer.check_voters(self.process, self.others, self.disks);
        let verdict = match self.mutations.hostile() {
            None => voters
                .and_then(|()| self.observer.check_step(self.process, self.others, self.disks, now))
                .and_then(|()| observer::check_lease(self.process, self.others, self.mutations, now)),
            Some(hostile) if hostile == self.host() => Ok(()),
            Some(_) => bounds::check(&self.group().sizes(), self.process.overlay.known()),
        };
        verdict.unwrap_or_else(|what| self.fail(&what));
    }

    fn check_may_leave(&self) {
        if self.mutations.hostile().is_some_and(|hostile| hostile != self.host()) {
            self.fail("leaves because of a hostile member");
        }
    }

    /// Fails the run on a violation, unless a hostile member excuses it.
    pub(super) fn check(&self, verdict: Verdict) {
        if self.mutations.hostile().is_none() {
            verdict.unwrap_or_else(|what| self.fail(&what));
        }
    }

    fn fail(&self, what: &str) -> ! {
        self.observer.fail(self.scheduler, self.everyone(), &format!("{}: {what}", self.host()))
    }

    pub(super) fn invariants(&mut self) -> &mut Invariants {
        self.observer.invariants_mut()
    }

    pub(super) fn log(&mut self, what: fmt::Arguments<'_>) {
        self.observer.log(self.scheduler, what);
    }

    fn record(&mut self, entry: Entry) {
        self.observer.record(self.scheduler, entry);
    }

    pub(super) fn group(&self) -> &Group {
        self.process.group()
    }

    /// Returns the history of the process, which the invariants may not have heard of before this step.
    fn history(&mut self) -> History {
        let history = self.group().history().log().history_id();
        self.invariants().note_history(history);
        history
    }

    pub(super) fn host(&self) -> HostId {
        self.process.pid.host
    }

    /// Returns all processes, this one included, in the order of their hosts.
    pub(super) fn everyone(&self) -> impl Iterator<Item = &Process> {
        let own = |host| (host == self.host()).then_some(&*self.process);
        self.others.hosts().filter_map(move |host| self.others.get(host).or_else(|| own(host)))
    }

    fn now(&self) -> Now {
        self.scheduler.skewed(self.process.skew_ms)
    }
}
