//! The loop that connects the group state machine to the mesh, the timers and the application.
//!
//! Each turn first handles the timers that are due, before any message. A process that was stopped must suspect itself
//! before it believes what others sent meanwhile. Then the turn handles a bounded batch of each source. Last, it
//! carries out everything that the group wants done.

mod backpressure;
mod calls;
mod commands;
mod feed;
mod inputs;
mod layers;
mod lease;
mod monitor;
mod outputs;
mod readers;
mod replies;
mod services;
mod users;

use std::sync::Arc;
use std::time::{Duration, Instant};

use async_channel::Receiver;
use futures::FutureExt;
use futures::channel::oneshot;
use futures::future::{OptionFuture, join};
use group::service::Duty;
use group::{ByeReason, Event, Group, Name, Now, Output};
use transport::{Mesh, runtime};

use self::backpressure::Room;
pub(crate) use self::calls::{Call, Context, Handle};
pub(crate) use self::commands::{Msg, Submit, UserCommand, take_together};
pub(crate) use self::feed::{Feed, QUORUM_TIMEOUT, Submission, Supply};
pub(crate) use self::inputs::UserInputs;
use self::inputs::{Input, Inputs, Open, Source};
pub(crate) use self::layers::{Layers, Shared};
use self::monitor::Monitor;
use self::outputs::Outputs;
pub(crate) use self::readers::Reader;
use self::readers::Readers;
use self::replies::Replies;
pub(crate) use self::replies::Started;
pub(crate) use self::services::Services;
use crate::cast::Casts;
use crate::clock::{alarm, now};
use crate::config::Config;
use crate::error::{BuildError, StartError};
use crate::handlers::Handlers;
use crate::inbox::Notice;
use crate::reports::Report;
use crate::storage::{SavedMembers, Storage};

/// The longest time for a goodbye. With a leader's handover, it is well below the two seconds for leaving.
const GOODBYE: Duration = Duration::from_secs(1);

/// How long a removed member holds back its goodbye. If that overtook the leader's announcement, the others would report
/// that the member left of its own accord.
const REMOVAL_NOTICE: Duration = Duration::from_millis(250);

/// The driver's ends of everything that it connects to the group.
pub(crate) struct Channels {
    pub(crate) mesh: Mesh,
    pub(crate) links: transport::Events,
    pub(crate) casts: Arc<Casts>,
    pub(crate) storage: Option<(Storage, Receiver<store::Event>)>,
    pub(crate) calls: Receiver<Call>,
    pub(crate) lines: Receiver<Submit>,
    pub(crate) users: UserInputs,
    pub(crate) layers: Layers,
    pub(crate) services: Services,
    /// True if the application's own stream of events has no reader who would see a private message.
    pub(crate) is_unattended: bool,
    /// The readers of events: the gateway, if there is one, and the application.
    pub(crate) readers: Vec<Reader>,
    /// The caller that waits for the start.
    pub(crate) started: Started,
    /// The end of the gateway, which drops the other end of this channel.
    pub(crate) gateway: oneshot::Receiver<()>,
}

/// The reason why the member is out of its group.
struct Exit {
    bye: ByeReason,
    /// The reason why the member did not start. The application gets it once the port is free again.
    failure: Option<BuildError>,
}

/// The task of a running member.
pub(crate) struct Driver {
    group: Group,
    inputs: Inputs,
    outputs: Outputs,
    handlers: Handlers,
    layers: Layers,
    services: Services,
    is_unattended: bool,
    monitor: Monitor,
    name: Name,
    join_timeout: Duration,
    gateway: oneshot::Receiver<()>,
    exit: Option<Exit>,
}

impl Driver {
    pub(crate) fn new(channels: Channels, group: Group, config: &Config) -> Self {
        let Channels {
            mesh,
            links,
            casts,
            storage,
            calls,
            lines,
            users,
            layers,
            services,
            is_unattended,
            readers,
            started,
            gateway,
        } = channels;
        let (storage, storage_events) = storage.unzip();
        let readers = Readers::new(readers, config.timeout / 5);
        Self {
            group,
            inputs: Inputs::new(storage_events, links, (calls, lines), users),
            outputs: Outputs::new((mesh, casts), storage, readers, Replies::new(started)),
            handlers: Handlers::default(),
            layers,
            services,
            is_unattended,
            monitor: Monitor::new(config.timeout),
            name: config.name.clone(),
            join_timeout: config.join_timeout,
            gateway,
            exit: None,
        }
    }

    /// Runs until the member has left.
    pub(crate) async fn run(mut self) {
        let _guard = self.outputs.abort_on_panic();
        let exit = loop {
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
        self.finish(exit).await;
    }

    /// Does what is due before any other input, and returns the time. A member that slept must notice that first.
    fn catch_up(&mut self) -> Now {
        let now = now();
        if self.group.poll_timeout().is_some_and(|due| due <= now.instant) {
            let patience = self.outputs.mesh().health().into_iter().map(|(peer, link)| (peer, link.patience));
            self.group.handle_patience(&patience.collect(), now);
            self.group.handle_timeout(now);
        }
        self.layers.chat.handle_timeout(now);
        if self.monitor.look(&mut self.group, self.outputs.mesh(), self.outputs.storage.as_ref(), now) {
            self.layers.follow_secrets(self.outputs.mesh());
        }
        if self.is_unattended {
            self.group.set_attended(self.outputs.readers.has_subscriber());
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
            Source::Lines | Source::UserLines => {
                let (has_backlog, has_quorum) = (self.group.has_room(), self.group.has_quorum());
                Room { is_congested: self.outputs.mesh().is_congested(), has_backlog, has_quorum }.takes_lines()
            }
            Source::Storage | Source::Work | Source::Calls | Source::Users => true,
        }
    }

    /// Waits for the first input, or until something is due or possible that was not before.
    async fn wait(&mut self) -> Input {
        let now = now().instant;
        let open = Open { mesh: self.is_open(Source::Mesh, now), lines: self.is_open(Source::Lines, now) };
        let storage = self.outputs.storage.as_ref().and_then(Storage::poll_timeout);
        let dues = [self.group.poll_timeout(), self.layers.chat.poll_timeout(), self.outputs.readers.poll_timeout()];
        let due = dues.into_iter().flatten().map(alarm).chain(storage).min();
        self.inputs.next(open, due, self.outputs.change()).await
    }

    fn handle(&mut self, input: Input, now: Now) {
        match input {
            Input::Storage(event) => self.handle_storage(event, now),
            Input::Mesh(event) => self.handle_mesh(event, now),
            Input::Call(Call::Run(call)) => {
                let Self { group, outputs, handlers, layers, services, .. } = self;
                call(Context { group, outputs, handlers, layers, services, now });
            }
            Input::Call(Call::AsUser(command)) => self.handle(Input::User(command), now),
            Input::User(UserCommand::Msg(msg)) => {
                let (caller, sent) = msg.run(&mut self.group, &mut self.outputs.replies, now);
                self.answer_in_order(caller, sent);
            }
            Input::User(UserCommand::Rename { user, name, reply }) => {
                self.group.rename(self.outputs.replies.add(reply), user, name, now);
            }
            Input::User(UserCommand::Members(caller)) => self.answer_in_order(caller, self.group.members()),
            // If the reply is cancelled, nobody waits for the user any longer.
            Input::User(UserCommand::Add { id, name, inbox, reply }) if !reply.is_canceled() => {
                self.outputs.users.add(id, inbox, reply);
                self.group.admit_user(id, name, now);
            }
            Input::User(UserCommand::Add { .. }) | Input::Wake => {}
            Input::Submit(submit) => {
                if let Some(rest) = submit.run(&mut self.group, &self.layers.chat, &mut self.outputs.replies, now) {
                    self.inputs.put_back(rest);
                }
            }
            Input::Notice(Notice::Gone { id, why, caller }) => {
                if self.outputs.users.remove(id) {
                    self.group.drop_user(id, why, now);
                }
                caller.into_iter().for_each(|caller| _ = caller.send(()));
            }
            Input::Notice(Notice::Handed { sender, id, taken }) => self.group.handle_handed(sender, id, taken),
            Input::Notice(Notice::Unguarded(ballot)) => self.services.lease.handle_unguarded(ballot, &mut self.group),
            Input::Notice(Notice::Abandoned { claim, state }) => self.services.end_run((claim, state, None)),
            Input::Stored => self.group.handle_stored(now),
            Input::Read(read, entries) => self.group.handle_read(read, entries, now),
            Input::Displaced(read, page) => self.group.handle_displaced(read, page, now),
            Input::Done(from, id, done) => self.group.handle_done(from, id, done, now),
            Input::HandleDropped => self.group.leave(now),
        }
    }

    /// Answers a caller after all events from before the answer are out. So a front end can show both in the right
    /// order.
    fn answer_in_order<T>(&mut self, caller: oneshot::Sender<T>, answer: T) {
        self.carry_out();
        let _ = caller.send(answer);
    }

    fn handle_mesh(&mut self, event: transport::Event, now: Now) {
        match event {
            transport::Event::Reachable { peer, direct } => self.group.handle_reachable(peer, direct, now),
            transport::Event::Path { peer, direct } => self.group.handle_path(peer, direct, now),
            transport::Event::Unreachable { peer, reason } => self.group.handle_unreachable(peer, reason, now),
            transport::Event::Frames { from, frames } => self.group.handle_frames(from, frames, now),
            // Another process runs as the same peer. Of the two, this one leaves.
            transport::Event::IdInUse => self.exit(ByeReason::IdInUse, Some(StartError::IdInUse)),
            transport::Event::Barred { by } => self.group.handle_barred(by, now),
            transport::Event::SeedFailed { address, error } => {
                if self.group.is_member() {
                    self.monitor.handle_dial_failed(&address, &error);
                }
                self.services.handle_seed_failed(&address, &error);
                self.group.handle_seed_failed(address, error, now);
            }
        }
    }

    fn handle_storage(&mut self, event: store::Event, now: Now) {
        if let Some(storage) = &mut self.outputs.storage {
            storage.handle_event(&event);
        }
        match event {
            store::Event::Written { ticket } => self.group.handle_written(ticket, now),
            // These change the health of the disk, which `drive_storage` reports.
            store::Event::WriteFailed { .. } | store::Event::Recovered => {}
            store::Event::Damaged { what } => {
                tracing::error!(what, "this member leaves, because of its data directory");
                self.outputs.readers.push(Event::Disk { trouble: Some(what) });
                self.exit(ByeReason::Fault, None);
            }
        }
    }

    /// Lets the storage do its work, and notifies the group if the disk falls behind or catches up.
    fn drive_storage(&mut self, now: Now) {
        let Some(storage) = &mut self.outputs.storage else { return };
        while let Some(read) = storage.next_read() {
            self.inputs.add(read.map(|(read, entries)| Input::Read(read, entries)));
        }
        if let Some(read) = storage.next_displaced(self.group.poll_displaced()) {
            self.inputs.add(read.map(|(read, page)| Input::Displaced(read, page)));
        }
        if let Some(displaced) = storage.salvaged(&self.group) {
            self.outputs.readers.report(Report::Merged(displaced));
        }
        let version = self.group.roster_version();
        if self.group.is_member() && version != storage.members_version() {
            let addresses = self.group.roster().map(|member| (member.rank.peer, member.address.clone())).collect();
            let register = self.group.register().clone();
            storage.save_members(
                SavedMembers { version, epoch: self.group.newest_epoch(), register, addresses },
                self.group.names(),
            );
        }
        let (change, refusal) = (storage.drive(self.group.confirmed(), Instant::now()), storage.refusal());
        if let Some([before, health]) = change {
            self.group.handle_disk(!health.is_behind, now);
            if health.trouble != before.trouble {
                self.group.handle_disk_failure(health.trouble.is_some(), now);
                self.outputs.readers.push(Event::Disk { trouble: health.trouble });
            }
            self.carry_out();
        }
        if let Some(damage) = refusal {
            self.handle_storage(damage, now);
        }
    }

    /// Carries out everything that the group wants done.
    fn carry_out(&mut self) {
        self.outputs.follow_partners(&self.group);
        loop {
            let output = self.group.poll_output();
            self.layers.drive(&mut self.group, &mut self.outputs);
            match output {
                Some(output) => self.carry_out_one(output),
                None if self.layers.finish_turn(&mut self.group, &mut self.outputs) => {}
                None if self.services.drive(&mut self.group, &mut self.outputs) => {}
                None => break,
            }
        }
        while let Some(duty) = self.group.poll_duty() {
            self.do_duty(duty);
        }
        if let Some(index) = self.group.missed_through() {
            self.outputs.readers.report(Report::Missed(index));
        }
        // What has a place of its own has been answered by now.
        self.outputs.replies.handle_covered(|id| self.group.has_confirmed(id));
        self.outputs.flush(self.group.confirmed());
    }

    fn carry_out_one(&mut self, output: Output) {
        match &output {
            Output::Admitted(members) => self.layers.handle_admitted(members, &self.group),
            Output::Delivered(id, delivered) => self.layers.chat.handle_delivered(*id, *delivered),
            _ => {}
        }
        match output {
            Output::News(news) => {
                news.event().into_iter().for_each(|event| self.outputs.replies.handle_event(event));
                self.layers.handle_news(news, &self.group, &mut self.outputs.readers);
            }
            Output::Execute(task) => {
                self.inputs.add(self.handlers.run(task).map(|(from, id, done)| Input::Done(from, id, done)));
            }
            Output::Refused(reason) => {
                let failure = StartError::NameRefused { name: self.name.clone(), reason };
                self.exit(ByeReason::Left, Some(failure));
            }
            Output::NotJoined(attempts) => {
                let failure = StartError::not_joined(self.join_timeout, attempts, self.group.me().id);
                let failure = self.group.obstacle().map_or(failure.into(), BuildError::Obstacle);
                self.exit.get_or_insert(Exit { bye: ByeReason::Left, failure: Some(failure) });
            }
            Output::Expelled => self.exit(ByeReason::Removed, Some(StartError::Removed)),
            Output::Depart => self.exit(ByeReason::Left, None),
            output => self.outputs.carry_out(output),
        }
    }

    fn do_duty(&mut self, duty: Duty) {
        match duty {
            Duty::Store(charter) => {
                let stored =
                    self.outputs.storage.as_mut().map(|storage| storage.upkeep(|store| store.save_charter(charter)));
                self.inputs.add(
                    OptionFuture::from(stored)
                        .map(|stored| if stored == Some(None) { Input::Wake } else { Input::Stored }),
                );
            }
            Duty::Refuse(peers) => self.outputs.mesh().set_foreign(peers),
            _ => {}
        }
    }

    /// Ends the loop after this turn. The first reason stands.
    fn exit(&mut self, bye: ByeReason, failure: Option<StartError>) {
        self.exit.get_or_insert(Exit { bye, failure: failure.map(BuildError::from) });
    }

    /// Says goodbye to the other members and to users, and releases everything that the member has.
    async fn finish(self, Exit { bye, failure }: Exit) {
        let Self { mut inputs, outputs, gateway, layers, services, .. } = self;
        drop((layers, services));
        inputs.close_users();
        if bye == ByeReason::Removed {
            runtime::sleep(REMOVAL_NOTICE).await;
        }
        join(outputs.say_goodbye(GOODBYE), runtime::timeout(GOODBYE, gateway)).await;
        let Outputs { storage, mut readers, mut replies, .. } = outputs;
        if let Some(storage) = storage {
            // A disk that hangs holds up nobody. The directory stays locked until it answers.
            runtime::timeout(GOODBYE, storage.close()).await;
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
