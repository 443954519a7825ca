//! The layer of a member that makes a guest one person, whichever of their devices is on, or even if none is.
//!
//! Suppose that Ben sends a private message to the account Ana while her laptop and her phone are both off. Three parts
//! work together:
//!
//! - `deposits` leaves the message with other members, so that it arrives even if Ben's member is off by then.
//! - `devices` keeps it in her record of private messages and read marks, which all her devices share.
//! - `paging` runs a command that rings her phone, unless she reads the message within ten seconds.
//!
//! This file routes the member's inputs to those parts. It also watches the member's outputs on their way to the
//! driver, which does the I/O, so it sees exactly the messages that readers do.

mod context;
mod deposits;
mod devices;
mod outgoing;
pub mod own_mail;
mod paging;
mod removals;
mod sending;
mod view;

use std::time::Instant;

use group::layer::LayerInput;
use group::{Direct, Event, Message, Name, News, Now, Private, Settings};
use history::{Earliest as _, MessageId};
use overlay::PeerId;

pub use self::context::Context;
use self::deposits::Deposits;
pub use self::devices::Devices;
use self::outgoing::{Attempt, Outgoing};
use self::paging::Paging;
pub use self::removals::Removals;
pub use self::sending::Sending;
pub use self::view::PeopleView;
use crate::alerts::board::{Missed, Row};
use crate::annotation::Annotation;
use crate::call::{Call, CallId, PagerOptions};
use crate::chat::Chat;
use crate::id::Person;
use crate::output::Outbox;
use crate::personal::{Entry, EntryState, Report};
use crate::private::mailbox::{Kept, KeptState};
use crate::setup::Setup;
use crate::update::Update;

/// The parts that reach a person wherever they are: their devices, the deposits of waiting messages, and paging.
#[derive(Clone, Debug)]
pub struct People {
    /// This member's copies of people's private messages and read marks.
    pub devices: Devices,
    deposits: Deposits,
    paging: Paging,
    /// The options of `--notify-person`, if this member has it.
    pub(crate) pager_options: Option<PagerOptions>,
    pub(crate) outgoing: Outgoing,
}

impl People {
    /// Creates the parts, and restores what earlier runs have stored for them.
    pub fn new(settings: &Settings, setup: &Setup, chat: &Chat, outbox: &mut Outbox, now: Now) -> Self {
        let pager_options = if setup.is_pager {
            Some(PagerOptions { repeat: setup.paging.repeat, fallback: setup.paging.fallback.clone() })
        } else {
            None
        };
        Self {
            devices: Devices::new(setup, settings.disk.is_some(), settings.seed, now.instant),
            deposits: Deposits::default(),
            paging: Paging::new(settings, setup, chat, outbox, now),
            pager_options,
            outgoing: Outgoing::default(),
        }
    }

    /// Takes the news that a peer is reachable or lost, or a message from one. Returns true if no other layer needs it.
    pub fn handle_input(&mut self, input: &LayerInput, cx: &mut Context<'_>) -> bool {
        match *input {
            LayerInput::Contact(peer) => {
                cx.peers.insert(peer);
                self.devices.handle_contact(peer);
                // The peer may be a keeper.
                self.deposits.handle_keepers(&self.devices, cx);
                self.paging.handle_contact(peer, cx);
            }
            LayerInput::Lost(peer) => {
                cx.peers.remove(&peer);
                self.devices.review_all();
            }
            _ => {}
        }
        // A message is for at most one part, and the others ignore it.
        let is_for_devices = self.devices.handle_envelope(input, cx);
        let is_for_deposits = self.deposits.handle_envelope(input, &mut self.devices, &mut self.outgoing, cx);
        let is_for_paging = self.paging.handle_envelope(input, cx);
        is_for_devices || is_for_deposits || is_for_paging
    }

    /// Takes the outcome of an attempt to deliver a private message.
    pub fn handle_delivered(&mut self, id: MessageId, is_delivered: bool, cx: &mut Context<'_>) {
        let Some(Attempt { private, to_id }) = self.outgoing.end(id) else { return };
        let state = if is_delivered { EntryState::Delivered } else { EntryState::Unknown };
        self.devices.note_outcome(Person::of(private.from_id), private.id, state);
        // An account is paged about the message even if it did not arrive, and must then be able to read it.
        if !is_delivered && cx.chat.guests().has_had_account(Person::of(to_id)) {
            Deposits::deposit(private, to_id, &mut self.devices, cx);
        }
    }

    /// Looks at an update on its way to the application.
    pub fn handle_update(&mut self, update: &Update, cx: &mut Context<'_>) {
        match update {
            Update::Kept(kept) => self.handle_kept(kept, cx),
            // The members that serve a web page are those that can hold records.
            Update::Pages => self.review_records(cx),
            Update::Annotated(message, annotation) => self.paging.handle_message(message, annotation, cx),
            // Messages were left out, and any calls in them too.
            Update::Omitted(_) => self.paging.report_loss(cx),
            _ => {}
        }
    }

    /// Looks at events on their way to the application.
    pub fn handle_news(&mut self, news: &News, cx: &mut Context<'_>) {
        // Without a paging command, the events are not worth cloning.
        if !self.paging.is_active() {
            return;
        }
        for event in news.clone() {
            match event {
                Event::Message(message) => self.paging.handle_message(&message, &Annotation::default(), cx),
                Event::Private(private) => self.paging.handle_private(private, cx),
                Event::Skipped { .. } => self.paging.report_loss(cx),
                _ => {}
            }
        }
    }

    /// Decides anew who holds each record, because the guests or the possible holders have changed.
    pub fn review_records(&mut self, cx: &mut Context<'_>) {
        self.devices.review_all();
        self.deposits.handle_keepers(&self.devices, cx);
    }

    /// Notes a private message that this member has accepted from its author. `may_wait` is true if the message
    /// stays in this member's mailbox until its recipient has it, and false if it gets only one attempt.
    pub(crate) fn handle_sent(&mut self, private: Private, to_id: PeerId, may_wait: bool, cx: &mut Context<'_>) {
        let author = Person::of(private.from_id);
        let recipient = Person::of(to_id);
        // Only accounts are paged, and not about their notes to themselves.
        if recipient != author
            && let Some(account) = cx.chat.guests().account(recipient)
        {
            let id = CallId { message: private.id, person: recipient };
            self.paging.request(Call::private(id, private.from.clone(), account.name.clone()), cx);
        }
        if private.from_id == cx.me() {
            self.outgoing.note_own(&private);
        }
        // The author's other devices show the message too.
        if self.devices.serves(private.from_id, cx.chat) {
            let is_own = true;
            self.devices.note_sent(Entry::new(private.clone(), to_id, is_own, cx.now.wall), cx.now.wall);
        }
        if !may_wait {
            self.handle_attempt(private.id, private, to_id, cx.chat);
        } else if self.devices.is_recipient(to_id, cx.chat, cx.group) {
            // A member that is here stores the message itself. If it does not answer, a later round makes the deposit.
            if !cx.group.is_in_reach(to_id) {
                Deposits::deposit(private, to_id, &mut self.devices, cx);
            }
            self.deposits.hurry(cx.now.instant);
        }
    }

    /// Notes an attempt to deliver a message that does not wait.
    pub(crate) fn handle_attempt(&mut self, attempt: MessageId, private: Private, to_id: PeerId, chat: &Chat) {
        let involves_guest = self.devices.serves(private.from_id, chat) || self.devices.serves(to_id, chat);
        let copy = if involves_guest { Some(Attempt { private, to_id }) } else { None };
        self.outgoing.begin(attempt, copy);
    }

    /// Takes a private message for a guest whom this member serves.
    pub fn receive(&mut self, direct: Direct, cx: &mut Context<'_>) {
        self.devices.receive(direct, &mut self.outgoing, cx);
    }

    /// Erases the retracted text in the calls that await their pages.
    pub fn erase(&mut self, cx: &mut Context<'_>) {
        self.paging.erase(cx);
    }

    /// Looks for calls in the messages that reached the log while the member started or returned.
    pub fn handle_missed(&mut self, missed: Missed, cx: &mut Context<'_>) {
        self.paging.handle_missed(missed, cx);
    }

    /// Takes the driver's answer to `ChatAction::FindMessage`.
    pub fn handle_found(&mut self, id: MessageId, message: Option<&Message>) {
        self.paging.handle_found(id, message);
    }

    /// Takes what a guest's device has received, read or muted.
    pub fn handle_report(&mut self, person: Person, report: Report, cx: &mut Context<'_>) {
        // Only reading cancels a page, because a hidden tab receives messages too.
        if let Report::Read(messages) = &report
            && cx.chat.guests().account(person).is_some()
        {
            self.paging.close(messages.iter().map(|&message| CallId { message, person }).collect(), cx);
        }
        self.devices.report(person, report, cx.now.wall);
    }

    /// Takes the outcome of a [`Barrier::Devices`](crate::output::Barrier::Devices).
    pub fn handle_synced(&mut self, is_on_disk: bool, cx: &mut Context<'_>) {
        self.devices.handle_synced(is_on_disk, cx);
    }

    /// Takes the outcome of a `ChatAction::Page`.
    pub fn handle_paged(&mut self, id: CallId, has_succeeded: bool, cx: &mut Context<'_>) {
        self.paging.handle_paged(id, has_succeeded, cx);
    }

    /// Polls the parts in turn, up to the first that has work. Returns true if one had, and must then be called again.
    pub fn poll(&mut self, cx: &mut Context<'_>) -> bool {
        let devices_had_work = self.devices.poll(cx);
        if devices_had_work {
            return true;
        }
        let deposits_had_work = self.deposits.poll(&mut self.devices, cx);
        if deposits_had_work {
            return true;
        }
        self.paging.poll(cx)
    }

    /// Returns the earliest time at which one of the parts must be polled again.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.devices.poll_timeout().earliest(self.deposits.poll_timeout()).earliest(self.paging.poll_timeout())
    }

    /// Returns true if any member is known to have paged an account about the latest outage of an alert.
    pub fn has_paged(&self, person: Person, alert: &Row) -> bool {
        self.paging.has_paged(person, alert)
    }

    /// Returns the name given with `--notify-fallback`.
    pub(crate) fn fallback(&self) -> Option<&Name> {
        self.paging.fallback()
    }

    /// Copies the outcome of a message that has waited in this member's mailbox to its author's record.
    fn handle_kept(&mut self, kept: &Kept, cx: &mut Context<'_>) {
        let state = match kept.state {
            KeptState::Waiting => return,
            KeptState::Delivered => EntryState::Delivered,
            // A record has only one state for all the ways in which a message can fail to arrive.
            _ => EntryState::Expired,
        };
        self.devices.note_outcome(kept.author, kept.id, state);
        if kept.state == KeptState::Delivered {
            Deposits::handle_delivered(kept, &mut self.devices, cx);
        }
        // Nobody is paged about a message that its author has withdrawn.
        if kept.state == KeptState::Retracted {
            self.paging.close(vec![CallId { message: kept.id, person: Person::of(kept.to_id) }], cx);
        }
    }
}
