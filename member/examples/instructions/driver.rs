//! Calls one member in the same pattern as `folkmoot/src/driver`, with a disk that answers at once and keeps nothing.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use chat::output::{ChatDiskAction, FileAction};
use group::fitness::DiskSample;
use group::layer::{OutgoingEnvelope, header};
use group::{Event, Group, Now, Settings};
use member::{Answer, AppAction, DiskAction, Member, NetAction, Output, Setup};
use overlay::PeerId;
use services::locks::{Request, Response};
use services::output::{ServiceAction, ServiceAnswer};

use crate::inboxes::{Inboxes, Input};

/// The numbers of messages and writes that a member's application has heard of.
#[derive(Clone, Copy, Default)]
pub(crate) struct Tally {
    pub(crate) delivered: u64,
    pub(crate) confirmed: u64,
    pub(crate) written: u64,
}

pub(crate) struct Driver {
    index: usize,
    id: PeerId,
    member: Member,
    due: Option<Instant>,
    timeout: Duration,
    adaptive_timeout: BTreeMap<PeerId, Duration>,
    disk: DiskSample,
    tally: Tally,
}

impl Driver {
    pub(crate) fn new(index: usize, settings: Settings, setup: Setup, now: Now) -> Self {
        let id = settings.me.id;
        let timeout = settings.timeout;
        let mut member = Member::new(settings, setup, now);
        member.handle_secrets(vec![chat::SecretTag::default()], now);
        Self {
            index,
            id,
            member,
            due: Some(now.instant),
            timeout,
            adaptive_timeout: BTreeMap::new(),
            disk: DiskSample::default(),
            tally: Tally::default(),
        }
    }

    /// Runs the member until it would wait again. Returns false if it had no reason to wake.
    pub(crate) fn wake(&mut self, inboxes: &mut Inboxes, now: Now) -> bool {
        let mut first = inboxes.pop(self.index);
        if first.is_none() && self.due.is_none_or(|due| now.instant < due) {
            return false;
        }
        while self.turn(first.take(), inboxes, now) {}
        true
    }

    pub(crate) fn due(&self) -> Option<Instant> {
        self.due
    }

    pub(crate) fn group(&self) -> &Group {
        self.member.group()
    }

    pub(crate) fn tally(&self) -> Tally {
        self.tally
    }

    /// Returns true if there was any input besides the one that has woken the driver.
    fn turn(&mut self, woken_by: Option<Input>, inboxes: &mut Inboxes, now: Now) -> bool {
        self.catch_up(now);
        if let Some(input) = woken_by {
            self.handle(input, now);
        }
        let mut is_busy = false;
        while let Some(input) = inboxes.pop(self.index) {
            let is_from_network = matches!(input, Input::Reachable(_) | Input::Frames(..));
            self.handle(input, now);
            is_busy = true;
            if is_from_network {
                self.carry_out(inboxes, now);
            }
        }
        self.carry_out(inboxes, now);
        let sample = self.disk.clone();
        self.disk.synced_in = None;
        if self.member.handle_disk(sample, now) {
            self.carry_out(inboxes, now);
        }
        self.due = self.member.poll_timeout();
        is_busy
    }

    fn catch_up(&mut self, now: Now) {
        if self.due.is_some_and(|due| due <= now.instant) {
            self.member.group_mut().handle_adaptive_timeout(&self.adaptive_timeout, now);
            self.member.handle_timeout(now);
        }
        self.member.group_mut().set_attended(true);
    }

    fn handle(&mut self, input: Input, now: Now) {
        match input {
            Input::Reachable(peer) => {
                self.adaptive_timeout.insert(peer.id, self.timeout);
                self.member.group_mut().handle_reachable(*peer, true, now);
            }
            Input::Listed(founders) => self.member.group_mut().handle_listed(founders, now),
            Input::Frames(from, frames) => self.member.group_mut().handle_frames(from, frames, now),
            Input::Written(ticket) => {
                self.note_sync();
                self.member.handle_written(ticket, now);
            }
            Input::InitialConfigStored => self.member.group_mut().handle_stored(now),
            Input::Probed => self.note_sync(),
            Input::Say(text) => {
                self.member.say(self.id, text, None, now).expect("a settled group takes a lone message");
            }
            Input::Write(number, operation) => {
                self.member.locks().ask_keyspace(number, Request::Write(*operation), now)
            }
        }
    }

    fn carry_out(&mut self, inboxes: &mut Inboxes, now: Now) {
        while let Some(output) = self.member.poll_output(now) {
            match output {
                Output::Net(action) => self.carry_out_net(action, inboxes),
                Output::Disk(action) => self.carry_out_disk(action, inboxes, now),
                Output::File(action) => self.carry_out_file(&action),
                Output::App(action) => carry_out_app(&action),
                Output::News(news) => news.for_each(|event| self.note_event(&event)),
                Output::Answer(_, answer) => {
                    let is_written =
                        matches!(answer, Answer::Service(ServiceAnswer::Keyspace(Ok(Response::Written(true)))));
                    assert!(is_written, "a write has failed: {answer:?}");
                    self.tally.written += 1;
                }
                Output::Presence(_) | Output::Update(_) | Output::Membership(_) | Output::Observation(_) => {}
            }
        }
    }

    fn carry_out_net(&self, action: NetAction, inboxes: &mut Inboxes) {
        match action {
            NetAction::Send(to, message) => {
                inboxes.send(self.id, &to, message.to_frame().expect("a small message fits a frame"));
            }
            NetAction::SendEnvelope(OutgoingEnvelope { to, tag, content }) => {
                inboxes.send(self.id, &to, [&header(tag)[..], &content].concat());
            }
            // All members are linked from the start, and transfer nothing.
            NetAction::TakeEnvelope { .. }
            | NetAction::Contact(_)
            | NetAction::Lost(_)
            | NetAction::Dial { .. }
            | NetAction::Seek(..)
            | NetAction::Bar(_)
            | NetAction::Refuse(_)
            | NetAction::Disconnect(_)
            | NetAction::Require(_) => {}
        }
    }

    fn carry_out_disk(&mut self, action: DiskAction, inboxes: &mut Inboxes, now: Now) {
        match action {
            DiskAction::Write(write) => inboxes.push(self.index, Input::Written(write.ticket)),
            DiskAction::StoreInitialConfig(_) => inboxes.push(self.index, Input::InitialConfigStored),
            DiskAction::Probe | DiskAction::StoreWitness { is_urgent: true, .. } => {
                inboxes.push(self.index, Input::Probed)
            }
            DiskAction::Chat(ChatDiskAction::Flush(barrier)) => self.member.handle_flushed(barrier, true, now),
            DiskAction::Read(_) => panic!("a disk that keeps nothing cannot serve {action:?}"),
            // No workload waits for these.
            DiskAction::Chat(_)
            | DiskAction::Keep(_)
            | DiskAction::Forget(..)
            | DiskAction::Store(_)
            | DiskAction::StoreOrigin(_)
            | DiskAction::StoreWitness { is_urgent: false, .. }
            | DiskAction::StoreObservers(_)
            | DiskAction::StoreUpgrade(_)
            | DiskAction::ReadDisplaced(_)
            | DiskAction::MeasureLog
            | DiskAction::Quarantine => {}
        }
    }

    fn carry_out_file(&mut self, action: &FileAction) {
        match action {
            FileAction::List => self.member.handle_files(Vec::new()),
            // No workload has files.
            FileAction::Check(_)
            | FileAction::FindLacking(..)
            | FileAction::Describe(_)
            | FileAction::Copy(..)
            | FileAction::Pin(_)
            | FileAction::Audit(_)
            | FileAction::Delete(_) => {}
        }
    }

    fn note_sync(&mut self) {
        self.disk.commits += 1;
        self.disk.synced_in = Some(Duration::ZERO);
    }

    fn note_event(&mut self, event: &Event) {
        match event {
            Event::Message(_) => self.tally.delivered += 1,
            Event::Confirmed { .. } => self.tally.confirmed += 1,
            _ => {}
        }
    }
}

fn carry_out_app(action: &AppAction) {
    match action {
        AppAction::Service(ServiceAction::State(task)) => panic!("a disk that keeps nothing cannot serve {task:?}"),
        // No workload has users, pagers, guards or checks.
        AppAction::Chat(_)
        | AppAction::Service(_)
        | AppAction::User(..)
        | AppAction::Direct(_)
        | AppAction::Delivery { .. }
        | AppAction::Execute(_)
        | AppAction::ExamineHost
        | AppAction::AuditState => {}
    }
}
