//! Carries out a member's outputs on the simulated network, disk and application, and shows them to the observer.

use std::ops::Range;
use std::time::Duration;

use group::extension::Extension;
use group::service::Duty;
use group::{Direct, Done};
use member::{Barrier, Output};

use super::Driver;
use crate::sim::disks::Job;
use crate::sim::event::Input;
use crate::sim::mutations::Mutation;
use crate::sim::observer::Entry;

/// How long a leader takes to serve a program's request.
const REQUEST_TIME: Range<Duration> = Duration::ZERO..Duration::from_millis(400);

impl Driver<'_> {
    pub(super) fn carry_out(&mut self, output: Output) {
        let has_disk = self.disks.get(self.process.info.id).is_some();
        match output {
            Output::Group(output) => return self.carry_out_for_group(output),
            Output::Send(to, member::TAG_RENEWAL, content) => return self.send_renewal(to[0], &content),
            Output::Send(to, chat::TAG_LATER_FACTS, content) => return self.send_later_facts(&to, content),
            Output::Send(to, tag @ (member::TAG_DEVICES | group::tags::TAG_DEPOSITS), content) => {
                return self.send_copy(to, tag, &content);
            }
            Output::Send(to, tag, content) => return self.send_envelope(&to, tag, &content),
            Output::Duty(duty) => return self.carry_out_duty(duty),
            Output::Check(run) => return self.begin_check(run),
            Output::ReadDisplaced(read) => return self.submit(Job::ReadDisplaced(read)),
            Output::Store(_) if self.mutations.has(&Mutation::UnstoredRecords) => return,
            Output::Store(mut records) if self.mutations.has(&Mutation::UnstoredAlerts) => {
                records.retain(|record| record.kind != chat::Record::ALERT || record.key.len() == 1);
                return self.submit(Job::Records(records));
            }
            Output::Store(records) if has_disk => return self.submit(Job::Records(records)),
            Output::Extension(Extension::Envelope(from, chat::TAG_FILE_REQUEST, content)) => {
                self.check_passing("a file", from);
                return self.serve_files(from, content);
            }
            Output::Store(_) | Output::Extension(_) => return,
            Output::Erase(eraser) => return self.erase(eraser),
            Output::ProbeDisk => return self.submit(Job::Probe),
            Output::WritePresence(file) => return self.process.presence = Some(*file),
            Output::ReadPresence => return self.read_presence(),
            Output::HealingBegun => self.check_healing(),
            Output::ListFiles => return self.list_files(),
            Output::CheckFile(file) => return self.check_file(file),
            Output::DescribeFile(message) => return self.describe_file(message),
            Output::CopyFile(file, description) => return self.begin_extra_copy(file, description.size),
            Output::DeleteFile(file) => self.delete_file(file),
            Output::FindAuthor(request, message) => return self.find_author(request, message),
            Output::Flush(barrier) => self.pass_barrier(barrier),
            Output::AlertPosted(message, ref alert) => self.note_alert(message, alert),
            Output::AlertAnswered(request, answer) => self.check_alert_answer(request, answer),
            Output::Edited(_, Ok((correction, _))) => self.check_edit(correction),
            Output::VotersChanged(..) => {
                // This very step may have confirmed the change, which the observer has not seen yet.
                let verdict = self.observer.check_voters(self.process, self.others, self.disks);
                self.check(verdict);
            }
            Output::Guests(guests) => return self.follow_guests(guests),
            Output::Update(chat::Update::Record(person)) => return self.refresh_tab(person),
            Output::Page(ref call) => self.page(call),
            // Other plans never ask for the open alerts, so these reads would only slow them down.
            Output::ReadLog(_) if self.others.paging.is_none() => return,
            Output::ReadLog(after) => return self.submit(Job::ReadLog(after)),
            Output::ReadArchive(peer, wanted) => return self.submit(Job::ReadArchive(peer, wanted)),
            Output::StoreArchive(page) => return self.submit(Job::StoreArchive(page)),
            Output::FindMessage(id) => return self.call_member(|member, _| member.handle_found(id, None)),
            Output::ExtendGuards(until) => return self.extend_guards(until),
            Output::MeasureLog => return self.begin_measuring(),
            Output::State(task) => {
                self.record(Entry::Told(self.host(), Box::new(Output::State(task.clone()))));
                return self.begin_task(task);
            }
            Output::Lock(request, ref event) => self.handle_lock(request, event),
            Output::Answered(request, ref answer) if !self.handle_response(request, answer) => return,
            Output::Guard(lease) => self.handle_guard(lease),
            Output::Claimed(claim, verdict) if self.observer.invariants_mut().cron.is_caller(claim) => {
                return self.handle_cron_verdict(claim, &verdict);
            }
            Output::Claimed(claim, ref verdict) => self.handle_verdict(claim, verdict),
            _ => self.serve_reports(&output),
        }
        self.report_output(output);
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

    fn carry_out_duty(&mut self, duty: Duty) {
        match duty {
            Duty::Store(charter) => self.submit(Job::Charter(charter)),
            Duty::StoreOrigin(origin) if self.disks.get(self.process.info.id).is_some() => {
                self.submit(Job::Origin(origin))
            }
            Duty::StoreOrigin(_) => self.input_after(Duration::ZERO, Input::Stored),
            Duty::Refuse(peers) => self.refuse(peers),
            Duty::Disconnect(peer) => self.disconnect(peer),
            Duty::StoreWitness { record, is_urgent } => {
                self.submit(Job::Witness(record));
                if is_urgent {
                    self.submit(Job::Probe);
                }
            }
            Duty::StoreUpgrade(record) if self.disks.get(self.process.info.id).is_some() => {
                self.submit(Job::Upgrade(record))
            }
            Duty::Quarantine => self.shut_down(),
            _ => {}
        }
    }

    fn carry_out_for_group(&mut self, output: group::Output) {
        use group::Output;
        match output {
            Output::Send(to, outgoing) => return self.send(&to, &outgoing),
            Output::Dial { peer, address, eager } => {
                self.process.known.insert(peer, address.clone());
                return self.process.peering.add_member(peer, address, eager, self.scheduler.now());
            }
            Output::Seek(peer, address) => return self.process.peering.remember(peer, address, self.scheduler.now()),
            Output::Write(write) => return self.write_log(write),
            Output::Read(read) => return self.submit(Job::Read(read)),
            Output::Keep(lines) => return self.submit(Job::Keep(lines)),
            Output::Forget(session, numbers) => return self.submit(Job::Forget(session, numbers)),
            Output::Direct(direct) => return self.deliver_to_user(&direct),
            Output::Execute(ref task) => {
                let takes = self.scheduler.between(REQUEST_TIME);
                self.input_after(takes, Input::Done(task.from, task.id, Done::Answer(task.bytes.clone())));
            }
            Output::Admitted(_) if self.disks.get(self.process.info.id).is_some() => {
                let id = self.process.info.id;
                self.invariants().names.note_admitted(id);
            }
            Output::User(user, Err(_)) if self.others.serves_devices => {
                _ = self.process.application.seated.remove(&user)
            }
            Output::Bar(ref peers) => self.bar(peers.iter().copied().collect()),
            _ => {}
        }
        if !self.has_exited {
            self.report_output(member::Output::Group(output));
        }
    }

    /// Shows an output to the observer, and shuts down if the output says so.
    fn report_output(&mut self, output: Output) {
        // Any member may remove another, even a hostile one.
        let is_expelled = matches!(output, Output::Group(group::Output::Expelled) | Output::OtherMachine(_));
        let leaves = matches!(
            output,
            Output::Group(group::Output::Depart | group::Output::Refused(_) | group::Output::NotJoined(_))
        );
        let verdict = match self.mutations.hostile() {
            None => self.observer.check_output(self.process, &output, self.scheduler.now()),
            Some(_) => Ok(()),
        };
        self.record(Entry::Told(self.host(), Box::new(output)));
        self.check(verdict);
        if leaves {
            self.check_may_leave();
        }
        if leaves || is_expelled {
            self.shut_down();
        }
    }

    pub(super) fn submit(&mut self, job: Job) {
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
        self.record(Entry::Told(self.host(), Box::new(Output::Group(group::Output::Direct(direct.clone())))));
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
