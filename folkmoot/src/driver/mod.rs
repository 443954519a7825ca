//! The loop that connects a [`Member`] to the mesh, the disk, the timers and the application. It decides nothing.
//!
//! Each turn handles the timers that are due, then a bounded batch from each source of input, and then the outputs.

mod audit;
mod backpressure;
mod bulk;
mod callers;
mod calls;
mod errands;
mod examination;
mod inputs;
mod layers;
mod monitor;
mod outputs;
mod readers;
mod replies;
mod unconfirmed;
mod users;

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::join;
use group::service::{Duty, Machine, Obstacle};
use group::{ByeReason, Event, Now};
use member::{Member, Output};
use store::Continuation;
use transport::runtime;

pub(crate) use self::audit::StateAudit;
use self::backpressure::Room;
pub(crate) use self::callers::{Caller, Kind, answer};
pub(crate) use self::calls::{Call, Context, Handle};
pub(crate) use self::examination::Examination;
pub(crate) use self::inputs::Inputs;
use self::inputs::{Input, Open, Source};
pub(crate) use self::layers::{Layers, Shared};
use self::monitor::Monitor;
pub(crate) use self::monitor::follow_secrets;
pub(crate) use self::outputs::Outputs;
pub(crate) use self::readers::{Reader, Readers};
pub(crate) use self::replies::Replies;
use crate::messaging::commands::UserCommand;
use crate::notice::Notice;
use crate::services::handlers::Handlers;
use crate::settings::config::Config;
use crate::settings::error::{BuildError, StartError};
use crate::status::reports::Report;
use crate::storage::{Done, Job, Storage};
use crate::time::clock::{alarm, now};

const LOG_TARGET: &str = "node::driver";

/// The longest time for a goodbye. With a leader's handover, it is well below the two seconds for leaving.
const GOODBYE: Duration = Duration::from_secs(1);

/// How long a removed member holds back its goodbye. If that overtook the leader's announcement, the others would report
/// that the member left of its own accord.
const REMOVAL_NOTICE: Duration = Duration::from_millis(250);

/// The task of a running member.
pub(crate) struct Driver {
    member: Member,
    inputs: Inputs,
    outputs: Outputs,
    handlers: Handlers,
    monitor: Monitor,
    config: Config,
    /// The reason why the loop ends after this turn, with the error if the member never started.
    exit: Option<(ByeReason, Option<BuildError>)>,
}

impl Driver {
    pub(crate) fn new(member: Member, inputs: Inputs, outputs: Outputs, config: Config) -> Self {
        let (handlers, monitor) = (Handlers::default(), Monitor::new(&config));
        Self { member, inputs, outputs, handlers, monitor, config, exit: None }
    }

    /// Runs until the member has left. `tasks` resolves when the gateway has ended and the tickets are saved.
    pub(crate) async fn run(mut self, tasks: impl Future) {
        let _guard = self.outputs.abort_on_panic();
        let (bye, failure) = loop {
            let now = self.catch_up();
            let is_busy = self.take_batch(now);
            self.carry_out();
            self.drive_storage(now);
            if let Some(exit) = self.exit.take() {
                break exit;
            }
            if is_busy {
                runtime::yield_now().await;
            } else {
                let input = self.wait().await;
                let now = self.catch_up();
                self.handle(input, now);
            }
        };
        self.finish(bye, failure, tasks).await;
    }

    /// Does what is due before any other input, and returns the time. A member that slept must notice that first.
    fn catch_up(&mut self) -> Now {
        let (now, Self { member, outputs, monitor, .. }) = (now(), self);
        if member.poll_timeout().is_some_and(|due| due <= now.instant) {
            let patience = outputs.mesh().health().into_iter().map(|(peer, link)| (peer, link.patience));
            member.group_mut().handle_patience(&patience.collect(), now);
            member.handle_timeout(now);
        }
        monitor.sample(member, outputs, now);
        member.group_mut().set_attended(outputs.readers.is_attended());
        if let Some(machine) = &mut outputs.layers.machine {
            machine.cancel_abandoned(member);
        }
        now
    }

    /// Handles the input that is there already, up to a bound for each source. Returns true if there was any.
    fn take_batch(&mut self, now: Now) -> bool {
        let mut is_busy = false;
        for source in Source::ALL {
            for _ in 0..source.most() {
                if !self.is_open(source, now.instant) {
                    break;
                }
                let Some(input) = self.inputs.ready(source) else { break };
                self.handle(input, now);
                is_busy = true;
                if source == Source::Mesh {
                    self.carry_out();
                }
            }
        }
        self.outputs.send_casts() || is_busy
    }

    /// Returns true if the driver takes input from a source at the moment.
    fn is_open(&mut self, source: Source, now: Instant) -> bool {
        match source {
            Source::Mesh => !self.outputs.readers.are_behind(now),
            Source::Messages | Source::UserMessages => {
                let (has_backlog, has_quorum) = (self.member.group().has_room(), self.member.group().has_quorum());
                Room { is_congested: self.outputs.mesh().is_congested(), has_backlog, has_quorum }.takes_messages()
            }
            Source::Storage | Source::Work | Source::Machine | Source::Calls | Source::Users => true,
        }
    }

    /// Waits for the first input, or until something is due or possible that was not before.
    async fn wait(&mut self) -> Input {
        let now = now().instant;
        let open = Open { mesh: self.is_open(Source::Mesh, now), messages: self.is_open(Source::Messages, now) };
        let storage = self.outputs.storage.as_ref().and_then(Storage::poll_timeout);
        let dues = [self.member.poll_timeout(), self.outputs.readers.poll_timeout(), self.monitor.poll_timeout()];
        let due = dues.into_iter().flatten().min().map(alarm).into_iter().chain(storage).min();
        self.inputs.next(open, due, self.outputs.change()).await
    }

    fn handle(&mut self, input: Input, now: Now) {
        let Self { member, inputs, outputs, handlers, monitor, .. } = self;
        match input {
            Input::Mesh(event) => self.handle_mesh(event, now),
            Input::Storage(event) => self.handle_storage(event, now),
            Input::Job(done) => self.handle_job(done, now),
            Input::Call(Call::Run(call)) => call(Context { member, outputs, handlers, monitor, now }),
            Input::Call(Call::AsUser(command)) | Input::User(command) => self.handle_user(command, now),
            Input::Submit(mut submit) => match submit.run(member, now) {
                Some(outcome) => outputs.replies.note_sent(submit, outcome),
                None => inputs.put_back(submit),
            },
            Input::Machine(input) => {
                if let Some(machine) = &mut outputs.layers.machine {
                    machine.handle(input, member, now);
                }
            }
            Input::Notice(Notice::Gone { id, why, caller }) => {
                if outputs.users.remove(id) {
                    member.group_mut().drop_user(id, why, now);
                }
                if let Some(caller) = caller {
                    let _ = caller.send(());
                }
            }
            Input::Notice(Notice::Handed { sender, id, taken }) => member.group_mut().handle_handed(sender, id, taken),
            Input::Notice(Notice::Seen(id)) => member.chat_mut().mark_seen(id),
            Input::Notice(Notice::Read(id)) => member.handle_read(id),
            Input::Notice(Notice::Report(person, report)) => member.handle_report(person, report, now),
            Input::Notice(Notice::Disconnected(person, device)) => member.disconnect_device(person, device),
            Input::Notice(Notice::Paged(call, has_succeeded)) => member.handle_paged(call, has_succeeded, now),
            Input::Notice(Notice::Uploaded(number, file)) => member.chat_mut().handle_uploaded(number, file),
            Input::Notice(Notice::UploadEnded(number, is_announced)) => {
                outputs.replies.forget_upload(number);
                member.end_upload(number, is_announced, now);
            }
            Input::Notice(Notice::GuardDropped(ballot, failure)) => member.handle_guard_dropped(ballot, failure, now),
            Input::Notice(Notice::Unlock { request, has_stopped, caller }) => {
                outputs.layers.locks.handle_dropped(request, caller);
                member.unlock(request, has_stopped, now);
            }
            Input::Notice(Notice::WaitEnded) => {
                if !outputs.layers.guards.is_awaited() {
                    member.cancel_guard();
                }
            }
            Input::Checked(run, result) => member.handle_check(run, result, now),
            Input::Notice(Notice::TurnBegun(claim)) => member.begin_run(claim),
            Input::Notice(Notice::TurnDropped { claim, state }) => member.end_run(claim, state, None),
            Input::Served(from, id, done) => member.group_mut().handle_done(from, id, done, now),
            Input::Author(request, author) => member.handle_author(request, author, now),
            Input::Found(id, message) => member.handle_found(id, message.as_ref()),
            Input::FileDescription(description) => member.file_copies().handle_description(description),
            Input::ExtraCopy(outcome) => member.file_copies().handle_extra_copy(outcome),
            Input::Audited(audit) => _ = audit.finish(member),
            Input::Examined(examination) => {
                let report = examination.report(monitor, member, outputs, now);
                member.reports().handle_host_report(report);
            }
            Input::Notice(Notice::Discarded(file, size)) => member.file_copies().handle_discarded(file, size, now),
            Input::HandleDropped => member.leave(now),
            Input::Wake => {}
        }
    }

    fn handle_user(&mut self, command: UserCommand, now: Now) {
        let (member, Outputs { replies, users, .. }) = (&mut self.member, &mut self.outputs);
        match command {
            UserCommand::Msg(msg) => {
                let sent = member.msg(msg.author, &msg.to, msg.text, now).map(|id| replies.await_delivery(id));
                self.answer_in_order(msg.reply, sent);
            }
            UserCommand::Rename { user, name, reply } => {
                member.rename(replies.add(Caller::Renamed(reply)), user, name, now)
            }
            UserCommand::Members(caller) => self.answer_in_order(caller, self.member.group().members()),
            UserCommand::Add { reply, .. } if reply.is_canceled() => {}
            UserCommand::Add { id, name, inbox, reply } => {
                users.add(id, inbox, reply);
                member.admit_user(id, name, now);
            }
        }
    }

    /// Answers a caller after all earlier events are out, so that a front end can show both in the right order.
    fn answer_in_order<T>(&mut self, caller: oneshot::Sender<T>, answer: T) {
        self.carry_out();
        let _ = caller.send(answer);
    }

    fn handle_mesh(&mut self, event: transport::Event, now: Now) {
        let group = self.member.group_mut();
        match event {
            transport::Event::Reachable { peer, direct } => {
                self.monitor.handle_reachable(&peer);
                group.handle_reachable(peer, direct, now);
            }
            transport::Event::Path { peer, direct } => group.handle_path(peer, direct, now),
            transport::Event::Unreachable { peer, reason } => {
                self.monitor.handle_unreachable(peer, group, self.outputs.mesh());
                group.handle_unreachable(peer, reason, now);
            }
            transport::Event::Frames { from, frames } => group.handle_frames(from, frames, now),
            transport::Event::IdInUse => self.give_way_to_later_run(),
            transport::Event::Barred { by } => group.handle_barred(by, now),
            transport::Event::SeedFailed { address, error } => {
                self.monitor.handle_seed_failed(&address, &error, group.is_member());
                group.handle_seed_failed(address, error, now);
            }
        }
    }

    /// Leaves, because the peers know a later run of this member. If that one has ended, a restart takes its place.
    fn give_way_to_later_run(&mut self) {
        let later = self.outputs.mesh().later_run();
        if let Some((storage, later)) = self.outputs.storage.as_mut().zip(later) {
            storage.save_run_elsewhere(later);
        }
        self.exit(ByeReason::IdInUse, Some(StartError::IdInUse.into()));
    }

    fn handle_storage(&mut self, event: store::Event, now: Now) {
        if let Some(storage) = &mut self.outputs.storage {
            storage.handle_event(&event);
        }
        match event {
            store::Event::Written { ticket } => self.member.handle_written(ticket, now),
            // These change the health of the disk, which `drive_storage` reports.
            store::Event::WriteFailed { .. } | store::Event::Recovered => {}
            store::Event::Damaged { what } => {
                tracing::error!(target: LOG_TARGET, what, "this member leaves, because of its data directory");
                self.outputs.readers.push(Event::Disk { trouble: Some(what) });
                self.exit(ByeReason::Fault, None);
            }
        }
    }

    fn handle_job(&mut self, done: Done, now: Now) {
        let (member, Outputs { storage: Some(storage), layers, .. }) = (&mut self.member, &mut self.outputs) else {
            return;
        };
        match done {
            Done::ReadForPeer(read, Continuation::Entries(entries)) => {
                member.group_mut().handle_read(read, entries, now)
            }
            Done::ReadForPeer(read, Continuation::Start(start)) => member.handle_trimmed(read, &start, now),
            Done::ReadDisplaced(read, page) => member.group_mut().handle_displaced(read, page, now),
            Done::ReadLog(stored) => member.handle_stored_log(stored, now),
            Done::CharterSaved => member.group_mut().handle_stored(now),
            Done::State(outcome) => member.handle_outcome(outcome, now),
            Done::Measured(used, expired) => {
                let may_delete = member.handle_usage(used, expired.as_ref().map(|it| (it.index, it.has_entries)), now);
                if let Some(expired) = expired.filter(|_| may_delete) {
                    storage.push(Job::Unindex(expired));
                }
            }
            Done::Unindexed(expired) => {
                expired.files.iter().for_each(|file| layers.shared.files.expire(*file));
                storage.push(Job::Delete(expired));
            }
            Done::Deleted(is_deleted) => member.handle_deleted(is_deleted, now),
            Done::Kept(sender, id, is_stored) => member.handle_kept(sender, id, is_stored),
            Done::RecordsSynced(is_on_disk) => member.handle_records_synced(is_on_disk, now),
            Done::MessagesSynced(ticket) => member.handle_synced(ticket),
            Done::Flushed(ticket, is_written) => member.changes().handle_flushed(ticket, is_written),
            Done::Nothing => {}
        }
    }

    /// Shows the member how the disk keeps up, and then gives the disk its remaining work.
    fn drive_storage(&mut self, now: Now) {
        let Some(storage) = &self.outputs.storage else { return };
        let is_newly_damaged = storage.damage().is_some_and(|what| self.member.handle_damage(what, now));
        if self.member.handle_disk(storage.sample(), now) || is_newly_damaged {
            self.carry_out();
        }
        let Some(storage) = &mut self.outputs.storage else { return };
        if let Some(event) = storage.poll_trouble(self.member.group()) {
            self.outputs.readers.push(event);
        }
        storage.write_behind(self.member.group(), Instant::now());
        self.outputs.layers.shared.delays_exit.store(storage.delays_exit(), Ordering::Relaxed);
        if let Some(deadline) = self.member.group().history().log().seat_deadline() {
            self.outputs.layers.shared.seat_deadline.get_or_init(|| deadline);
        }
        while let Some(job) = storage.start_job() {
            self.inputs.add(job.map(Input::Job));
        }
        if let Some(displaced) = storage.salvaged(self.member.group()) {
            self.outputs.readers.report(Report::Merged(displaced));
        }
        if let Some(damage) = storage.refusal() {
            self.handle_storage(damage, now);
        }
    }

    /// Carries out all outputs of the member.
    fn carry_out(&mut self) {
        let now = now();
        self.outputs.follow_partners(self.member.group());
        while let Some(output) = self.member.poll_output(now) {
            // A start that has failed must not succeed in the same turn.
            if self.exit.is_some() && matches!(output, Output::Group(group::Output::Admitted(_))) {
                continue;
            }
            if let Some(output) = self.outputs.carry_out(output) {
                self.carry_out_own(output, now);
            }
        }
        self.outputs.flush(&self.member);
    }

    /// Carries out an output that leads to another input, or ends the loop.
    fn carry_out_own(&mut self, output: Output, now: Now) {
        let group = self.member.group_mut();
        match output {
            Output::ExtendGuards(until) if !self.outputs.layers.guards.extend(until) => group.forfeit_lease(now),
            // A member without a disk has nowhere to put it.
            Output::Duty(Duty::Store(_)) => group.handle_stored(now),
            Output::Group(group::Output::Refused(reason)) => {
                let failure = StartError::NameRefused { name: self.config.name.clone(), reason };
                self.exit(ByeReason::Left, Some(failure.into()));
            }
            Output::Group(group::Output::NotJoined(attempts)) => {
                let failure = StartError::not_joined(self.config.join_timeout, attempts, group.me().id);
                let failure = match (group.obstacle(), self.config.data_dir.clone()) {
                    (Some(Obstacle::OwnVoters(count)), Some(path)) => BuildError::OtherVoters(path, count),
                    (obstacle, _) => obstacle.map_or(failure.into(), BuildError::Obstacle),
                };
                self.exit(ByeReason::Left, Some(failure));
            }
            Output::OtherMachine(theirs) => {
                let failure = if theirs == Machine::Keyspace { BuildError::HasLocks } else { BuildError::HasProgram };
                if self.outputs.replies.is_starting() {
                    self.exit(ByeReason::Left, Some(failure));
                } else {
                    tracing::error!(target: LOG_TARGET, "this member leaves: {failure}");
                    self.exit(ByeReason::Fault, None);
                }
            }
            Output::Group(group::Output::Expelled) => self.exit(ByeReason::Removed, Some(StartError::Removed.into())),
            Output::Group(group::Output::Depart) => self.exit(ByeReason::Left, None),
            errand => {
                let Self { member, inputs, outputs, handlers, monitor, .. } = self;
                errands::run(errand, Context { member, outputs, handlers, monitor, now }, inputs);
            }
        }
    }

    /// Ends the loop after this turn. The first reason stands.
    fn exit(&mut self, bye: ByeReason, failure: Option<BuildError>) {
        self.exit.get_or_insert((bye, failure));
    }

    /// Says goodbye to the other members and to users, and releases everything that the member has. A caller of the start
    /// gets the `failure` once the port is free again.
    async fn finish(self, bye: ByeReason, failure: Option<BuildError>, tasks: impl Future) {
        let Self { mut inputs, mut outputs, .. } = self;
        outputs.layers.close();
        inputs.close_users();
        if bye == ByeReason::Removed {
            runtime::sleep(REMOVAL_NOTICE).await;
        }
        join(outputs.say_goodbye(GOODBYE), runtime::timeout(GOODBYE, tasks)).await;
        let closing = GOODBYE + outputs.layers.shared.exit_delay();
        let Outputs { storage, mut readers, mut replies, .. } = outputs;
        if let Some(storage) = storage {
            // A disk that hangs holds up nobody. The directory stays locked until it answers.
            runtime::timeout(closing, storage.close()).await;
        }
        if let Some(failure) = failure {
            replies.handle_start(Err(failure));
        }
        readers.push(Event::Bye(bye));
        readers.flush();
        drop(readers);
        replies.handle_end();
        inputs.end();
    }
}

#[cfg(test)]
mod tests;
