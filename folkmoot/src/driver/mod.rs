//! The loop that connects a [`Member`] to the network, the disk, the timers and the application.
//!
//! `Member` is a state machine that holds all protocols, and does no I/O, so that a simulator can run it. The *driver*
//! is the one task that owns it in a real process. It gives the member each input together with the time, and carries
//! out the outputs that follow. It decides nothing about the group, because the simulator would never test that code.
//!
//! Each *turn* of the loop handles the timers that are due, then a bounded batch from each source of input, then the
//! outputs, and then the disk's work. After a turn without input, the driver sleeps until there is some.
//!
//! # The path of a chat message
//!
//! Ana's program calls `Node::say("hi")`, and Ben's is to see the message.
//!
//! 1. `Node::say` puts a `Submit` into a channel. [`Driver::take_batch`] gets it from `inputs` as an `Input::Submit`.
//! 2. [`Driver::handle`] has `Submit::run` pass the text to `Member::say`, which gives it an id.
//! 3. [`Driver::carry_out`] polls the member's outputs. One of them is `NetAction::Send`, addressed to Ben.
//! 4. `Outputs::send`, in `outputs`, encodes it. `bulk` collects it with the other messages of this turn.
//! 5. `Outputs::flush` passes these to `transport::Mesh::multicast`. The *mesh* is this member's set of encrypted
//!    connections (*links*) to the others. It writes a short batch to Ben's socket at once if nothing else waits, and
//!    otherwise queues it on his link. Then `replies` gives the id to Ana's program.
//! 6. At Ben's member, [`Driver::handle_mesh`] gets `transport::Event::Frames`, and passes them to the group. That
//!    yields `Output::News`, which `readers` puts into his program's stream of events.
//!
//! # Where to read
//!
//! - **In:** `inputs` merges all sources, and `backpressure` says when one has to wait. `calls` lets the API run a
//!   closure on the driver.
//! - **Out:** [`Driver::carry_out`] takes each output to its destination. `outputs` serves the mesh (with `bulk`), the
//!   streams of events (`readers`) and waiting callers (`replies`). `files` serves the shared files, and `app` the
//!   `users` and the parts that run beside the driver (`layers`). The disk is in `crate::storage`.
//! - **Questions:** `status` describes the member, and `lookups` and `unconfirmed` read the history.
//! - **Health:** `monitor` samples the links and logs warnings. `findings`, `examination` and `audit` find the
//!   problems that `folkmoot doctor` reports.

mod app;
mod audit;
mod backpressure;
mod bulk;
mod calls;
mod examination;
mod files;
mod findings;
mod inputs;
mod layers;
mod lookups;
mod monitor;
mod outputs;
mod readers;
mod replies;
mod status;
mod unconfirmed;
mod users;

use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::join;
use group::service::{Machine, Obstacle};
use group::{ByeReason, Event, Now, Report};
use member::{DiskAction, Member, Membership, Output};
use store::Continuation;
use transport::runtime;

pub(crate) use self::audit::StateAudit;
use self::backpressure::Pressure;
pub(crate) use self::calls::{Call, Context, Handle};
pub(crate) use self::examination::{Examination, FreeSpace};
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
use crate::settings::error::StartError;
use crate::storage::{Done, Job, Storage};
use crate::time::clock::{alarm, now};

const LOG_TARGET: &str = "node::driver";

/// The longest time for saying goodbye to the other members. Even together with a leader's handover, it is well below
/// the two seconds that leaving may take.
const GOODBYE: Duration = Duration::from_secs(1);

/// How long a removed member holds back its goodbye. If the goodbye overtook the leader's announcement of the removal,
/// the others would report that the member had left of its own accord.
const REMOVAL_NOTICE: Duration = Duration::from_millis(250);

/// The task of a running member.
pub(crate) struct Driver {
    member: Member,
    inputs: Inputs,
    outputs: Outputs,
    handlers: Handlers,
    monitor: Monitor,
    config: Config,
    /// Why the loop ends after this turn, if it does.
    exit: Option<Exit>,
}

/// The reason why the driver ends.
struct Exit {
    /// What the application is told in its last event.
    bye: ByeReason,
    /// The error for the caller of the start, in case that caller is still waiting.
    failure: Option<StartError>,
}

impl Driver {
    pub(crate) fn new(member: Member, inputs: Inputs, outputs: Outputs, config: Config) -> Self {
        let monitor = Monitor::new(&config);
        Self { member, inputs, outputs, handlers: Handlers::default(), monitor, config, exit: None }
    }

    /// Runs until the member has left. `tasks` resolves when the gateway has ended and the one-time invitations are
    /// saved.
    pub(crate) async fn run(mut self, tasks: impl Future) {
        let _guard = self.outputs.abort_on_panic();
        let mut due = self.member.poll_timeout();
        let mut woken_by = None;
        let Exit { bye, failure } = loop {
            let now = self.begin_turn(due);
            if let Some(input) = woken_by.take() {
                self.handle(input, now);
            }
            let is_busy = self.take_batch(now);
            self.carry_out();
            self.drive_storage(now);
            if let Some(exit) = self.exit.take() {
                break exit;
            }
            // Only this task can change the member, so its deadline holds until the next turn.
            due = self.member.poll_timeout();
            if is_busy {
                // More input may be waiting, but other tasks share this thread, and must run during a flood too.
                runtime::yield_now().await;
            } else {
                woken_by = Some(self.wait(due, now).await);
            }
        };
        self.finish(bye, failure, tasks).await;
    }

    /// Does what is due before any input, and returns the time. `due` is the member's deadline.
    ///
    /// Timers come first because the process may have been paused, or its machine asleep. A leader must notice that
    /// before it handles anything, since another member may lead by then.
    fn begin_turn(&mut self, due: Option<Instant>) -> Now {
        let now = now();
        let Self { member, outputs, monitor, .. } = self;
        if due.is_some_and(|due| due <= now.instant) {
            // A link's adaptive timeout is how long it may be silent. It grows on a slow link, and the group's timeouts
            // follow.
            let adaptive_timeout =
                outputs.mesh().health().into_iter().map(|(peer, link)| (peer, link.adaptive_timeout)).collect();
            member.group_mut().handle_adaptive_timeout(&adaptive_timeout, now);
            member.handle_timeout(now);
        }
        monitor.sample(member, outputs, now);
        member.group_mut().set_attended(outputs.readers.is_attended());
        if let Some(machine) = &mut outputs.layers.machine {
            machine.cancel_abandoned(member);
        }
        now
    }

    /// Handles the input that is there already, and sends the waiting casts (a program's broadcasts, which bypass the
    /// member). Returns true if there was anything to do.
    ///
    /// Each source has a bound, so that a flood from one of them holds up neither the others nor the timers.
    fn take_batch(&mut self, now: Now) -> bool {
        let mut has_handled_input = false;
        for source in Source::ALL {
            for _ in 0..source.max_per_turn() {
                if !self.is_open(source, now.instant) {
                    break;
                }
                let Some(input) = self.inputs.ready(source) else { break };
                self.handle(input, now);
                has_handled_input = true;
                // One read of a link may hold a thousand messages. Their events go to the readers at once, so that
                // `is_open` sees whether a reader has fallen behind before the next read.
                if source == Source::Mesh {
                    self.carry_out();
                }
            }
        }
        let has_sent_casts = self.outputs.send_casts();
        has_handled_input || has_sent_casts
    }

    /// Returns true if the driver takes input from a source at the moment. `backpressure` explains the exceptions.
    fn is_open(&mut self, source: Source, now: Instant) -> bool {
        match source {
            Source::Mesh => !self.outputs.readers.are_behind(now),
            Source::Messages | Source::UserMessages => {
                let pressure = Pressure {
                    backlog_has_room: self.member.group().has_room(),
                    has_quorum: self.member.group().has_quorum(),
                    is_congested: self.outputs.mesh().is_congested(),
                };
                pressure.takes_messages()
            }
            Source::Storage | Source::Work | Source::Machine | Source::Calls | Source::Users => true,
        }
    }

    /// Waits for the first input, for the next deadline, or until a source that was closed may have opened. `due` is
    /// the member's deadline.
    async fn wait(&mut self, due: Option<Instant>, Now { instant: now, .. }: Now) -> Input {
        let open = Open { mesh: self.is_open(Source::Mesh, now), messages: self.is_open(Source::Messages, now) };
        // The disk's deadline is on the timer's own clock. The others are on a clock that also counts the time for
        // which the machine slept, so `alarm` converts them.
        let disk_due = self.outputs.storage.as_ref().and_then(Storage::poll_timeout);
        let deadlines = [due, self.outputs.readers.poll_timeout(), self.monitor.poll_timeout()];
        let member_due = deadlines.into_iter().flatten().min().map(alarm);
        let due = member_due.into_iter().chain(disk_due).min();
        self.inputs.next(open, due, self.outputs.change()).await
    }

    /// Passes one input to the part that it is for. The resulting outputs wait in the member for `carry_out`.
    fn handle(&mut self, input: Input, now: Now) {
        let Self { member, inputs, outputs, handlers, monitor, .. } = self;
        match input {
            Input::Mesh(event) => self.handle_mesh(event, now),
            Input::Storage(event) => self.handle_storage(event, now),
            Input::Job(done) => self.handle_job(done, now),
            Input::Notice(notice) => self.handle_notice(notice, now),
            Input::Call(Call::Run(call)) => call(Context { member, outputs, handlers, monitor, now }),
            Input::Call(Call::AsUser(command)) | Input::User(command) => self.handle_user(command, now),
            Input::Submit(mut submit) => match submit.run(member, now) {
                Some(outcome) => outputs.replies.note_sent(submit, outcome),
                // The backlog of unconfirmed messages is full, so the remaining texts wait for room.
                None => inputs.put_back(submit),
            },
            Input::Machine(input) => {
                if let Some(machine) = &mut outputs.layers.machine {
                    machine.handle(input, member, now);
                }
            }
            Input::Checked(run, result) => member.handle_check(run, result, now),
            Input::Served { from, request, done } => member.group_mut().handle_done(from, request, done, now),
            Input::Author { request, author } => member.handle_author(request, author, now),
            Input::Found(id, message) => member.handle_found(id, message.as_ref()),
            Input::FileDescription(description) => member.file_copies().handle_description(description),
            Input::ExtraCopy(outcome) => member.file_copies().handle_extra_copy(outcome),
            // Only `doctor` needs the finding. Here it is enough that the damage is logged and repaired.
            Input::Audited(audit) => _ = audit.finish(member),
            Input::Examined(examination) => {
                let report = examination.report(monitor, member, outputs, now);
                member.reports().handle_host_report(report);
            }
            Input::Presence(found) => member.handle_presence(found, now),
            Input::HandleDropped => member.leave(now),
            Input::Wake => {}
        }
    }

    /// Handles a notice from code that cannot wait for the driver, such as the `Drop` of a user or a guard.
    fn handle_notice(&mut self, notice: Notice, now: Now) {
        let Self { member, outputs, .. } = self;
        match notice {
            Notice::Gone { id, why, caller } => {
                let was_known = outputs.users.remove(id);
                if was_known {
                    member.group_mut().drop_user(id, why, now);
                }
                if let Some(caller) = caller {
                    let _ = caller.send(());
                }
            }
            Notice::Handed { sender, id, taken } => member.group_mut().handle_handed(sender, id, taken),
            Notice::Seen(id) => member.chat_mut().mark_seen(id),
            Notice::Read(id) => member.handle_read(id),
            Notice::Report(person, report) => member.handle_report(person, report, now),
            Notice::Disconnected(person, device) => member.devices().disconnect(person, device),
            Notice::Paged(call, has_succeeded) => member.handle_paged(call, has_succeeded, now),
            Notice::Uploaded(number, file) => member.chat_mut().handle_uploaded(number, file),
            Notice::UploadEnded(number, is_announced) => {
                outputs.replies.forget_upload(number);
                member.end_upload(number, is_announced, now);
            }
            Notice::Discarded(file, size) => member.file_copies().handle_discarded(file, size, now),
            Notice::GuardDropped(ballot, failure) => member.handle_guard_dropped(ballot, failure, now),
            Notice::Unlock { request, has_stopped, caller } => {
                outputs.layers.locks.handle_dropped(request, caller);
                member.locks().unlock(request, has_stopped, now);
            }
            Notice::WaitEnded => {
                // All callers that wait for the lease share one request, which stands while any of them is left.
                if !outputs.layers.guards.is_awaited() {
                    member.cancel_guard();
                }
            }
            Notice::TurnBegun(claim) => member.runs().begin_run(claim),
            Notice::TurnDropped { claim, state } => member.runs().end_run(claim, state, None),
        }
    }

    /// Handles a command of a user: somebody who chats through this member, or the member itself.
    fn handle_user(&mut self, command: UserCommand, now: Now) {
        let member = &mut self.member;
        let Outputs { replies, users, .. } = &mut self.outputs;
        match command {
            UserCommand::Msg(msg) => {
                let sent = member
                    .private_messages(now)
                    .msg(msg.author, &msg.to, msg.text)
                    .map(|id| replies.await_delivery(id));
                self.answer_in_order(msg.reply, sent);
            }
            UserCommand::Rename { user, name, reply } => {
                let request = replies.add(reply);
                member.rename(request, user, name, now);
            }
            UserCommand::Members(caller) => self.answer_in_order(caller, self.member.group().members()),
            // The caller has given up, so nobody would ever use this user.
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

    /// Tells the group what has happened to the links, or what has arrived on them.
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
            transport::Event::Barred { by, ban } => group.handle_barred(by, ban, now),
            transport::Event::SeedFailed { address, error } => {
                self.monitor.handle_seed_failed(&address, &error, group.is_member());
                group.handle_seed_failed(address, error, now);
            }
        }
    }

    /// Leaves, because another process has this member's identity, for example on a copy of its data directory.
    fn give_way_to_later_run(&mut self) {
        // Peers ignore a run (one start of a member) whose number is lower than one that they know. Saving the greater
        // number lets the next start be accepted, in case that other process has ended.
        let later = self.outputs.mesh().later_run();
        if let Some(storage) = &mut self.outputs.storage
            && let Some(later) = later
        {
            storage.save_run_elsewhere(later);
        }
        self.exit(ByeReason::IdInUse, Some(StartError::IdInUse));
    }

    /// Handles a report of the thread that writes to the data directory.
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

    /// Handles the result of a job that the disk has done in the background, such as a read or a sync.
    fn handle_job(&mut self, done: Done, now: Now) {
        let member = &mut self.member;
        let Outputs { storage: Some(storage), layers, .. } = &mut self.outputs else { return };
        match done {
            Done::ReadForPeer(read, Continuation::Entries(entries)) => {
                member.group_mut().handle_read(read, entries, now)
            }
            Done::ReadForPeer(read, Continuation::Start(start)) => member.handle_trimmed(read, &start, now),
            Done::ReadDisplaced(read, page) => member.group_mut().handle_displaced(read, page, now),
            Done::ReadLog(stored) => member.handle_stored_log(stored, now),
            Done::ReadArchive(peer, page) => member.handle_archive_read(peer, page),
            Done::ArchiveStored => member.handle_archive_stored(now),
            Done::BootstrapStateSaved => member.group_mut().handle_stored(now),
            Done::State(outcome) => member.handle_outcome(outcome, now),
            // Trimming the log takes three jobs: measure what has expired, take it out of the search index, delete it.
            Done::Measured(used, expired) => {
                let extent = expired.as_ref().map(|expired| (expired.index, expired.has_entries));
                let may_delete = member.handle_usage(used, extent, now);
                if may_delete && let Some(expired) = expired {
                    storage.push(Job::Unindex(expired));
                }
            }
            Done::Unindexed(expired) => {
                for file in &expired.files {
                    layers.shared.files.expire(*file);
                }
                storage.push(Job::Delete(expired));
            }
            Done::Deleted(is_deleted) => member.handle_deleted(is_deleted, now),
            // The store times its writes on a clock that stands still while the host sleeps, unlike `now`.
            Done::Erasing(erasure) => storage.push(Job::Erase { erasure, flushed: Instant::now() }),
            Done::Erased(is_done) => member.handle_erased(is_done, now),
            Done::Flushed { barrier, is_stored } => member.handle_flushed(barrier, is_stored, now),
            Done::Nothing => {}
        }
    }

    /// Shows the member how the disk keeps up, and then gives the disk its remaining work.
    fn drive_storage(&mut self, now: Now) {
        let Some(storage) = &self.outputs.storage else { return };
        let is_newly_damaged = match storage.damage() {
            Some(what) => self.member.handle_damage(what, now),
            None => false,
        };
        let may_have_outputs = self.member.handle_disk(storage.sample(), now);
        if may_have_outputs || is_newly_damaged {
            self.carry_out();
        }

        let Some(storage) = &mut self.outputs.storage else { return };
        if let Some(event) = storage.poll_trouble(self.member.group()) {
            self.outputs.readers.push(event);
        }
        storage.write_behind(self.member.group(), Instant::now());

        // Whoever waits for this member to leave reads these two, to know how long that may take.
        let delays_exit = storage.delays_exit(self.member.is_erasing());
        self.outputs.layers.shared.delays_exit.store(delays_exit, Ordering::Relaxed);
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

    /// Carries out all outputs of the member, and then sends the messages, events and answers that have gathered.
    fn carry_out(&mut self) {
        let now = now();
        self.outputs.update_cast_receivers(self.member.group());
        while let Some(output) = self.member.poll_output(now) {
            match output {
                Output::Net(action) => self.outputs.carry_out_net(action),
                Output::Disk(action) => self.carry_out_disk(action, now),
                Output::File(action) => {
                    let Self { member, inputs, outputs, handlers, monitor, .. } = self;
                    files::carry_out(action, Context { member, outputs, handlers, monitor, now }, inputs);
                }
                Output::Presence(action) => files::carry_out_presence(action, &self.outputs.layers, &self.inputs),
                Output::App(action) => {
                    let Self { member, inputs, outputs, handlers, monitor, .. } = self;
                    app::carry_out(action, Context { member, outputs, handlers, monitor, now }, inputs);
                }
                Output::News(news) => self.outputs.tell_news(news),
                Output::Update(update) => self.outputs.tell_update(update),
                Output::Answer(request, answer) => self.outputs.answer(request, answer),
                Output::Membership(change) => self.handle_membership(change),
                Output::Observation(_) => {}
            }
        }
        self.outputs.flush(&self.member);
    }

    fn carry_out_disk(&mut self, action: DiskAction, now: Now) {
        if let Some(storage) = &mut self.outputs.storage {
            storage.carry_out(action);
        } else if matches!(action, DiskAction::StoreInitialConfig(_) | DiskAction::StoreOrigin(_)) {
            // The group asks for these two even without a disk, and then there is nothing to wait for.
            self.member.group_mut().handle_stored(now);
        }
    }

    /// Answers the caller of the start, or ends the loop.
    fn handle_membership(&mut self, change: Membership) {
        let group = self.member.group();
        match change {
            // A start that has failed must not succeed in the same turn.
            Membership::Admitted(_) if self.exit.is_some() => {}
            Membership::Admitted(members) => self.outputs.replies.handle_start(Ok(members)),
            Membership::Refused(reason) => {
                let failure = StartError::NameRefused { name: self.config.name.clone(), reason };
                self.exit(ByeReason::Left, Some(failure));
            }
            Membership::NotJoined(attempts) => {
                let not_joined = StartError::not_joined(self.config.join_timeout, attempts, group.me().id);
                // If the group knows what stood in the way, that says more than the list of attempts.
                let failure = match (group.obstacle(), self.config.data_dir.clone()) {
                    (Some(Obstacle::OwnVoters(count)), Some(path)) => StartError::OtherVoters(path, count),
                    (Some(obstacle), _) => StartError::Obstacle(obstacle),
                    (None, _) => not_joined,
                };
                self.exit(ByeReason::Left, Some(failure));
            }
            // The group replicates locks where this member has a program's state machine, or the other way round.
            Membership::OtherMachine(theirs) => {
                let failure = if theirs == Machine::Keyspace { StartError::HasLocks } else { StartError::HasProgram };
                if self.outputs.replies.is_starting() {
                    self.exit(ByeReason::Left, Some(failure));
                } else {
                    // No caller is left to take the error, so it goes to the log.
                    tracing::error!(target: LOG_TARGET, "this member leaves: {failure}");
                    self.exit(ByeReason::Fault, None);
                }
            }
            Membership::Expelled => self.exit(ByeReason::Removed, Some(StartError::Removed)),
            Membership::Departed => self.exit(ByeReason::Left, None),
        }
    }

    /// Ends the loop after this turn. The first reason stands.
    fn exit(&mut self, bye: ByeReason, failure: Option<StartError>) {
        self.exit.get_or_insert(Exit { bye, failure });
    }

    /// Says goodbye to the other members and to users, and releases everything that the member has.
    ///
    /// Callers get their answers last, when the port and the data directory are free. So a program can start another
    /// member as soon as it hears that this one has left, or has failed to start.
    async fn finish(self, bye: ByeReason, failure: Option<StartError>, tasks: impl Future) {
        let Self { member, mut inputs, mut outputs, .. } = self;
        outputs.layers.close();
        inputs.close_users();
        if bye == ByeReason::Removed {
            runtime::sleep(REMOVAL_NOTICE).await;
        }
        join(outputs.say_goodbye(GOODBYE), runtime::timeout(GOODBYE, tasks)).await;

        let disk_timeout = GOODBYE + outputs.layers.shared.exit_delay();
        let Outputs { storage, mut readers, mut replies, .. } = outputs;
        if let Some(mut storage) = storage {
            let closing = async {
                // The text would otherwise stay on the disk for as long as the member is off.
                if member.is_erasing() {
                    storage.erase_at_once(member.chat().eraser()).await;
                }
                storage.close().await;
            };
            // Without a limit, a disk that hangs would hold up every caller. Its directory stays locked until it
            // answers.
            runtime::timeout(disk_timeout, closing).await;
        }

        if let Some(failure) = failure {
            replies.handle_start(Err(failure));
        }
        readers.push(Event::Bye(bye));
        readers.flush();
        // This ends the streams of events, before the callers that wait for the end are woken.
        drop(readers);
        replies.handle_end();
        inputs.end();
    }
}

#[cfg(test)]
mod tests;
