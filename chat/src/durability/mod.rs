//! The wait until something would survive the death of this member: a message, or a change beside the log.
//!
//! Both take effect at once, because neither an alert nor locking somebody out can wait for a repair. But whoever asked
//! for them hears of success only once they are stored. For example, a script runs `folkmoot say` at a host that is cut
//! off. The member shows the message, asks its disk for a sync, and answers when that is done.
//!
//! Every wait asks this member's disk first. If that is slow, broken or absent, it asks the peers that
//! can vouch for a copy of their own. `wait` has those steps, and `message` and `change` say when each kind takes them.

mod change;
mod message;
mod wait;

use std::collections::BTreeMap;
use std::time::Instant;

use group::layer::LayerInput;
use group::rpc::{Requester, Rpc};
use group::tags::{TAG_ALERT, TAG_FLUSH};
use group::{Group, Now};
use history::MessageId;

pub(crate) use self::change::Change;
pub(crate) use self::message::{Goal, Message};
use self::wait::{Context, Progress};
use crate::chat::Chat;
use crate::fact::Receipt;
use crate::output::{ChatAnswer, NotStored, Outbox, Output, Storage};

/// The most requests of peers that wait here. Further ones are dropped.
const MAX_PEER_WAITS: usize = 1_024;

/// The number of a wait, which also identifies its write and its questions.
pub(crate) type Ticket = u64;

/// The waits for messages and changes to be stored, at this member or at a peer.
#[derive(Clone, Debug)]
pub struct Durability {
    has_disk: bool,
    waits: BTreeMap<Ticket, Wait>,
    last_ticket: Ticket,
    /// The changes whose verdict was a failure. Receipts name buckets of facts, so there are only so many.
    unstored: Vec<Receipt>,
    /// The questions whether a peer's disk has something.
    disk_questions: Rpc<Ticket>,
    /// The questions whether a peer has a message at all.
    memory_questions: Rpc<Ticket>,
}

#[derive(Clone, Debug)]
struct Wait {
    subject: Subject,
    progress: Progress,
}

/// What has to be stored, and who waits for that.
#[derive(Clone, Debug)]
enum Subject {
    /// A change, with the number of the driver's request.
    Change(Change, u64),
    /// A message, with the same.
    Said(Message, u64),
    /// A message that another part of this member has posted.
    Posted(Message),
    /// The records so far, for a peer that needs a copy here.
    PeerChange(Requester),
    /// A message, for the same.
    PeerMessage(Message, Requester),
}

/// The end of the wait for a message that another part has posted.
#[derive(Clone, Copy, Debug)]
pub struct Verdict {
    pub(crate) ticket: Ticket,
    pub(crate) message: MessageId,
    pub(crate) outcome: Result<(), NotStored>,
}

impl Durability {
    /// Creates the part without any wait. `seed` is for its requests to other members.
    pub fn new(has_disk: bool, seed: u64) -> Self {
        Self {
            has_disk,
            waits: BTreeMap::new(),
            last_ticket: 0,
            unstored: Vec::new(),
            disk_questions: Rpc::new(TAG_FLUSH, seed),
            // The alerts send requests with the same tag, so these numbers start as far from theirs as they can.
            memory_questions: Rpc::new(TAG_ALERT, seed ^ (1 << 63)),
        }
    }

    /// Waits for changes of the chat to be stored, and a moment for them to spread. Without receipts, it judges all
    /// changes so far. [`ChatAnswer::Settled`] follows.
    pub fn settle(&mut self, request: u64, receipts: Vec<Receipt>, now: Instant) {
        self.watch(Subject::Change(Change::Shared(receipts), request), Progress::until(now + change::SPREAD_TIMEOUT));
    }

    /// Does the same for the records that no other member gets.
    pub fn settle_locally(&mut self, request: u64, now: Instant) {
        self.watch(Subject::Change(Change::Local, request), Progress::until(now + change::SPREAD_TIMEOUT));
    }

    /// Waits until a message would survive the death of this member. [`ChatAnswer::MessageSettled`] follows.
    pub fn settle_message(&mut self, request: u64, id: MessageId, now: Instant) {
        let message = Message { id, goal: Goal::Stored, deadline: now + message::SAY_TIMEOUT };
        self.watch(Subject::Said(message, request), Progress::new());
    }

    /// Waits for a message on behalf of another part. [`poll`](Self::poll) returns a verdict with this ticket.
    pub(crate) fn watch_posted(&mut self, message: Message) -> Ticket {
        self.watch(Subject::Posted(message), Progress::new())
    }

    /// Returns true if the input concerns nobody else.
    pub fn handle_input(&mut self, input: &LayerInput, now: Instant) -> bool {
        let LayerInput::Envelope(from, TAG_FLUSH, content) = input else {
            return self.disk_questions.handle_input(input) || self.memory_questions.handle_input(input);
        };
        let is_for_peer = |wait: &&Wait| matches!(wait.subject, Subject::PeerChange(_) | Subject::PeerMessage(..));
        if self.waits.values().filter(is_for_peer).count() >= MAX_PEER_WAITS {
            return true;
        }
        if let Some((requester, ())) = Requester::read(*from, content) {
            self.watch(Subject::PeerChange(requester), Progress::new());
        } else if let Some((requester, id)) = Requester::read(*from, content) {
            let message = Message { id, goal: Goal::Stored, deadline: now + message::SAY_TIMEOUT };
            self.watch(Subject::PeerMessage(message, requester), Progress::new());
        }
        true
    }

    /// Takes the outcome of the [barrier](crate::output::Barrier) with this ticket.
    pub fn handle_written(&mut self, ticket: Ticket, is_written: bool) {
        if let Some(wait) = self.waits.get_mut(&ticket) {
            wait.progress.handle_written(is_written);
        }
    }

    /// Returns true if nothing is waited for, and no question to a peer is under way.
    pub fn is_idle(&self) -> bool {
        self.waits.is_empty() && self.disk_questions.is_idle() && self.memory_questions.is_idle()
    }

    /// Advances every wait, and returns the verdicts for other parts. Call it only after all records and messages so
    /// far have gone out to the disk, or a write would not cover them.
    pub fn poll(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) -> Vec<Verdict> {
        self.take_answers(now.instant);
        let Self { has_disk, waits, unstored, disk_questions, memory_questions, .. } = self;
        let mut verdicts = Vec::new();
        waits.retain(|&ticket, Wait { subject, progress }| {
            let has_disk = *has_disk;
            let cx = &mut Context { ticket, has_disk, chat, group, disk_questions, memory_questions, outbox, now };
            match subject {
                Subject::Change(change, request) => {
                    let Some(settlement) = change.advance(progress, unstored, cx) else { return true };
                    outbox.push_back(Output::Answer(*request, ChatAnswer::Settled(settlement)));
                }
                Subject::Said(message, request) => {
                    let Some(outcome) = message.advance(progress, cx) else { return true };
                    outbox.push_back(Output::Answer(*request, ChatAnswer::MessageSettled(outcome)));
                }
                Subject::Posted(message) => {
                    let Some(outcome) = message.advance(progress, cx) else { return true };
                    verdicts.push(Verdict { ticket, message: message.id, outcome });
                }
                Subject::PeerChange(requester) => {
                    let Some(settlement) = Change::Local.advance(progress, unstored, cx) else { return true };
                    requester.answer(&(settlement.storage == Storage::Disk), outbox);
                }
                Subject::PeerMessage(message, requester) => {
                    let Some(is_stored) = message.vouch(progress, cx) else { return true };
                    requester.answer(&is_stored, outbox);
                }
            }
            false
        });
        verdicts
    }

    /// Returns the earliest time at which a wait has its deadline, ends a pause, or must deal with a silent peer.
    pub fn poll_timeout(&self) -> Option<Instant> {
        let pauses = self.waits.values().filter_map(|wait| wait.progress.poll_timeout());
        let deadlines = self.waits.values().filter_map(|wait| wait.subject.deadline());
        let questions = [self.disk_questions.poll_timeout(), self.memory_questions.poll_timeout()];
        pauses.chain(deadlines).chain(questions.into_iter().flatten()).min()
    }

    fn watch(&mut self, subject: Subject, progress: Progress) -> Ticket {
        self.last_ticket += 1;
        self.waits.insert(self.last_ticket, Wait { subject, progress });
        self.last_ticket
    }

    fn take_answers(&mut self, now: Instant) {
        while let Some(question) = self.disk_questions.poll(now) {
            if let Some(wait) = self.waits.get_mut(&question.purpose) {
                wait.progress.handle_answer(question.answer() == Some(true));
            }
        }
        while let Some(question) = self.memory_questions.poll(now) {
            if let Some(wait) = self.waits.get_mut(&question.purpose) {
                wait.progress.handle_answer(question.answer::<Result<(), crate::alert::AlertError>>() == Some(Ok(())));
            }
        }
    }
}

impl Subject {
    /// A change needs no deadline, because a disk that hangs comes to count as failed.
    fn deadline(&self) -> Option<Instant> {
        match self {
            Self::Said(message, _) | Self::Posted(message) | Self::PeerMessage(message, _) => Some(message.deadline),
            Self::Change(..) | Self::PeerChange(_) => None,
        }
    }
}
