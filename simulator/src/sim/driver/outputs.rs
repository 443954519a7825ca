//! Carries out a member's outputs on the simulated network, disk and application, and shows them to the observer.

use std::ops::Range;
use std::time::Duration;

use chat::Update;
use chat::output::{Barrier, ChatAction, ChatDiskAction, ChatObservation, FileAction, Lack};
use group::layer::OutgoingEnvelope;
use group::{Direct, Done};
use member::reports::HostReport;
use member::{AppAction, DiskAction, Membership, NetAction, Observation, Output, PresenceAction};
use services::output::ServiceAction;

use super::Driver;
use crate::sim::disks::Job;
use crate::sim::event::Input;
use crate::sim::mutations::Mutation;
use crate::sim::observer::Entry;

/// How long a leader takes to serve a program's request.
const REQUEST_TIME: Range<Duration> = Duration::ZERO..Duration::from_millis(400);

impl Driver<'_> {
    pub(super) fn carry_out(&mut self, output: Output) {
        match output {
            Output::Net(action) => self.carry_out_net(action),
            Output::Disk(action) => self.carry_out_disk(action),
            Output::File(action) => self.carry_out_file(action),
            Output::Presence(PresenceAction::Write(file)) => self.process.presence = Some(*file),
            Output::Presence(PresenceAction::ReadAll) => self.read_presence(),
            Output::App(action) => self.carry_out_app(action),
            Output::Update(Update::Record(person)) => self.refresh_tab(person),
            Output::News(_) | Output::Update(_) => self.report(output),
            Output::Answer(request, answer) => self.handle_answer_to(request, answer),
            Output::Membership(change) => self.handle_membership(change),
            Output::Observation(observation) => self.observe(observation),
        }
    }

    fn carry_out_net(&mut self, action: NetAction) {
        match action {
            NetAction::Send(to, outgoing) => self.send(&to, &outgoing),
            NetAction::SendEnvelope(OutgoingEnvelope { to, tag, content }) => match tag {
                group::tags::TAG_RENEWAL => self.send_renewal(to[0], &content),
                group::tags::TAG_EXTENDED_FACTS => self.send_later_facts(&to, content),
                group::tags::TAG_DEVICES | group::tags::TAG_DEPOSITS => self.send_copy(to, tag, &content),
                _ => self.send_envelope(&to, tag, &content),
            },
            NetAction::TakeEnvelope { from, tag: group::tags::TAG_FILE_REQUEST, content } => {
                self.check_passing("a file", from);
                self.serve_files(from, content);
            }
            NetAction::Dial { peer, address, eager } => {
                self.process.known.insert(peer, address.clone());
                self.process.peering.add_member(peer, address, eager, self.scheduler.now());
            }
            NetAction::Seek(peer, address) => self.process.peering.remember(peer, address, self.scheduler.now()),
            NetAction::Bar(ref peers) => {
                self.bar(peers.clone());
                // Closing a link carries out further outputs, one of which may have ended the process.
                if !self.has_exited {
                    self.report(Output::Net(action));
                }
            }
            NetAction::Refuse(peers) => self.refuse(peers),
            NetAction::Disconnect(peer) => self.disconnect(peer),
            // Simulated transfers send no pieces, and simulated handshakes have no versions.
            NetAction::TakeEnvelope { .. } | NetAction::Contact(_) | NetAction::Lost(_) | NetAction::Require(_) => {}
        }
    }

    fn carry_out_disk(&mut self, action: DiskAction) {
        let has_disk = self.disks.get(self.process.info.id).is_some();
        match action {
            DiskAction::Chat(action) => self.carry_out_disk_for_chat(action),
            DiskAction::Write(write) => self.write_log(write),
            DiskAction::Keep(lines) => self.submit(Job::Keep(lines)),
            DiskAction::Forget(session, numbers) => self.submit(Job::Forget(session, numbers)),
            DiskAction::Store(_) if self.mutations.has(&Mutation::UnstoredRecords) => {}
            DiskAction::Store(mut records) if self.mutations.has(&Mutation::UnstoredAlerts) => {
                records.retain(|record| record.kind != group::Record::ALERT || record.key.len() == 1);
                self.submit(Job::Records(records));
            }
            DiskAction::Store(_) | DiskAction::StoreUpgrade(_) if !has_disk => {}
            DiskAction::Store(records) => self.submit(Job::Records(records)),
            DiskAction::StoreInitialConfig(initial_config) => self.submit(Job::InitialConfig(initial_config)),
            DiskAction::StoreOrigin(_) if !has_disk => self.input_after(Duration::ZERO, Input::Stored),
            DiskAction::StoreOrigin(origin) => self.submit(Job::Origin(origin)),
            DiskAction::StoreWitness { record, is_urgent } => {
                self.submit(Job::Witness(record));
                if is_urgent {
                    self.submit(Job::Probe);
                }
            }
            // The simulated disk has no such list.
            DiskAction::StoreObservers(_) => {}
            DiskAction::StoreUpgrade(record) => self.submit(Job::Upgrade(record)),
            DiskAction::Read(read) => self.submit(Job::Read(read)),
            DiskAction::ReadDisplaced(read) => self.submit(Job::ReadDisplaced(read)),
            DiskAction::MeasureLog => self.begin_measuring(),
            DiskAction::Probe => self.submit(Job::Probe),
            DiskAction::Quarantine => self.shut_down(),
        }
    }

    fn carry_out_disk_for_chat(&mut self, action: ChatDiskAction) {
        match action {
            ChatDiskAction::Flush(barrier) => {
                self.pass_barrier(barrier);
                self.report(Output::Disk(DiskAction::Chat(action)));
            }
            ChatDiskAction::StoreArchive(page) => self.submit(Job::StoreArchive(page)),
            ChatDiskAction::Erase(eraser) => self.erase(eraser),
            // Other plans never ask for the open alerts, so these reads would only slow them down.
            ChatDiskAction::ReadLog { .. } if self.others.paging.is_none() => {}
            ChatDiskAction::ReadLog { after } => self.submit(Job::ReadLog(after)),
            ChatDiskAction::ReadArchive(peer, wanted) => self.submit(Job::ReadArchive(peer, wanted)),
        }
    }

    /// Has the disk pass a barrier, unless a mutation reports that before it is true.
    fn pass_barrier(&mut self, barrier: Barrier) {
        let mutation = match barrier {
            Barrier::Message { .. } => Mutation::UnsyncedAlerts,
            Barrier::Change { .. } | Barrier::Receipt { .. } | Barrier::Devices => Mutation::UnsyncedRecords,
        };
        if self.mutations.has(&mutation) {
            self.call_member(|member, now| member.handle_flushed(barrier, true, now));
        } else {
            self.submit(Job::Flush(barrier));
        }
    }

    /// The arms that return early keep their action out of the observer's trace.
    fn carry_out_file(&mut self, action: FileAction) {
        match action {
            FileAction::List => return self.list_files(),
            FileAction::Check(file) => return self.check_file(file),
            FileAction::FindLacking(request, ref shared) => {
                let lacking = shared.iter().filter(|file| !self.process.application.files.contains_key(file));
                let lacking: Vec<_> = lacking.map(|&file| Lack { file, was_refused: false }).collect();
                self.call_member(|member, _| member.file_copies().handle_lacking(request, &lacking, false));
            }
            FileAction::Describe(message) => return self.describe_file(message),
            FileAction::Copy(file, description) => return self.begin_extra_copy(file, description.size),
            FileAction::Pin(_) | FileAction::Audit(_) => {}
            FileAction::Delete(file) => self.delete_file(file),
        }
        self.report(Output::File(action));
    }

    /// The arms that return early do not show their action to the observer's checks.
    fn carry_out_app(&mut self, action: AppAction) {
        match action {
            AppAction::Chat(action) => return self.carry_out_for_chat(action),
            AppAction::Service(action) => return self.carry_out_for_services(action),
            AppAction::User(user, Err(_)) if self.others.serves_devices => {
                self.process.application.seated.remove(&user);
            }
            AppAction::Direct(direct) => return self.deliver_to_user(&direct),
            AppAction::Execute(ref task) => {
                let takes = self.scheduler.between(REQUEST_TIME);
                self.input_after(takes, Input::Done(task.from, task.id, Done::Answer(task.bytes.clone())));
            }
            AppAction::ExamineHost => {
                self.call_member(|member, _| member.reports().handle_host_report(HostReport::default()));
            }
            // Only the observer has a use for these.
            AppAction::User(..) | AppAction::Delivery { .. } | AppAction::AuditState => {}
        }
        self.report(Output::App(action));
    }

    fn carry_out_for_chat(&mut self, action: ChatAction) {
        match action {
            ChatAction::Guests(guests) => return self.follow_guests(guests),
            ChatAction::FindAuthor(request, message) => return self.find_author(request, message),
            ChatAction::FindMessage(id) => return self.call_member(|member, _| member.handle_found(id, None)),
            ChatAction::Page(ref call) => self.page(call),
            ChatAction::Rooms(_)
            | ChatAction::Replicating { .. }
            | ChatAction::Replicated { .. }
            | ChatAction::CallsMissed
            | ChatAction::OwnCall(_) => {}
        }
        self.report(Output::App(AppAction::Chat(action)));
    }

    fn carry_out_for_services(&mut self, action: ServiceAction) {
        match action {
            ServiceAction::Guard(lease) => self.handle_guard(lease),
            ServiceAction::ExtendGuards(until) => return self.extend_guards(until),
            ServiceAction::Lock(request, ref event) => self.handle_lock(request, event),
            ServiceAction::Check(run) => return self.begin_check(run),
            ServiceAction::State(task) => {
                self.record(Entry::Told(
                    self.host(),
                    Box::new(Output::App(AppAction::Service(ServiceAction::State(task.clone())))),
                ));
                return self.begin_task(task);
            }
            ServiceAction::Submitted(..) | ServiceAction::ReadIndex(..) => {}
        }
        self.report(Output::App(AppAction::Service(action)));
    }

    /// Notes an admission, or shuts down.
    fn handle_membership(&mut self, change: Membership) {
        let id = self.process.info.id;
        if matches!(change, Membership::Admitted(_)) && self.disks.get(id).is_some() {
            self.invariants().names.note_admitted(id);
        }
        self.report(Output::Membership(change.clone()));
        match change {
            Membership::Admitted(_) => {}
            Membership::Refused(_) | Membership::NotJoined(_) | Membership::Departed => {
                self.check_may_leave();
                self.shut_down();
            }
            // Any member may remove another, even a hostile one.
            Membership::Expelled | Membership::OtherMachine(_) => self.shut_down(),
        }
    }

    fn observe(&mut self, observation: Observation) {
        match &observation {
            Observation::Chat(ChatObservation::AlertPosted(message, alert)) => self.note_alert(*message, alert),
            Observation::HealingBegun => self.check_healing(),
            Observation::Chat(ChatObservation::Hidden(_) | ChatObservation::Held(_)) | Observation::TakeoverBegun => {}
        }
        self.report(Output::Observation(observation));
    }

    /// Shows an output to the observer, which checks and records it.
    pub(super) fn report(&mut self, output: Output) {
        let verdict = match self.mutations.hostile() {
            None => self.observer.check_output(self.process, &output, self.scheduler.now()),
            Some(_) => Ok(()),
        };
        self.record(Entry::Told(self.host(), Box::new(output)));
        self.check(verdict);
    }

    pub(super) fn submit(&mut self, job: Job) {
        if let Some(digest) = &mut self.observer.digest {
            digest.add_job(self.process.info.id, &job, self.scheduler.now());
        }
        if let Job::Write(write) = &job
            && self.mutations.has(&Mutation::NoFsync)
        {
            self.input_after(Duration::ZERO, Input::Written(write.ticket));
        }
        match self.disks.get_mut(self.process.info.id) {
            Some(disk) => disk.submit(self.scheduler, self.process.pid, job),
            None => self.fail(&format!("has no disk for {job:?}")),
        }
        self.sample_disk(None);
    }

    /// Delivers a private message to a gateway user. A user that does not read is disconnected.
    fn deliver_to_user(&mut self, direct: &Direct) {
        self.record(Entry::Told(self.host(), Box::new(Output::App(AppAction::Direct(direct.clone())))));
        let is_here = self.group().user_name(direct.user).is_some();
        let reads = self.slow_clients == 0.0 || !self.scheduler.chance(self.slow_clients);
        let verdict = self.observer.invariants_mut().hear_direct(self.process.pid.run, direct, is_here && reads);
        self.check(verdict);
        let is_acknowledged = is_here && reads && !self.mutations.has(&Mutation::Unacknowledged);
        self.call(|group, _| group.handle_handed(direct.sender, direct.private.id, is_acknowledged));
        if is_here && !reads {
            self.disconnect_user(direct.user);
        }
    }
}
