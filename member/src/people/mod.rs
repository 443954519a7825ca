//! The layer that makes a guest one person: it serves their [`devices`], and does the [`paging`] when none is in use.
//!
//! It watches the member's outputs on their way to the driver, so it sees exactly the messages that readers do.

mod context;
mod deposits;
mod devices;
mod paging;

use std::collections::BTreeMap;
use std::time::Instant;

use chat::{Annotation, Chat, KeptState, Notice, Person};
use group::extension::Extension;
use group::{Event, Message, Name, Now, Private, Settings, Timestamp};
use history::{Earliest as _, MessageId};
use overlay::PeerId;

pub(crate) use self::context::Context;
use self::deposits::Deposits;
use self::devices::Devices;
pub(crate) use self::devices::keepers;
use self::paging::Paging;
use crate::board::Missed;
use crate::board::Row;
use crate::call::{Call, CallId};
use crate::output::{Outbox, Output};
use crate::personal::{Entry, EntryState, Report};
use crate::reports::PagerOptions;
use crate::setup::Setup;

#[derive(Clone, Debug)]
pub(crate) struct People {
    pub(crate) devices: Devices,
    deposits: Deposits,
    paging: Paging,
    pub(crate) pager_options: Option<PagerOptions>,
    serves_devices: bool,
    /// The messages from or to guests whose only attempt is under way, each with its recipient.
    attempts: BTreeMap<MessageId, (Private, PeerId)>,
    /// The latest private message of the member itself, which has no record.
    pub(crate) last_own: Option<(MessageId, Timestamp)>,
}

impl People {
    pub(crate) fn new(settings: &Settings, setup: &Setup, chat: &Chat, outbox: &mut Outbox, now: Now) -> Self {
        Self {
            devices: Devices::new(&setup.records, settings.disk.is_some(), settings.seed, now.instant),
            deposits: Deposits::default(),
            paging: Paging::new(settings, setup, chat, outbox, now),
            pager_options: setup
                .is_pager
                .then(|| PagerOptions { repeat: setup.paging.repeat, fallback: setup.paging.fallback.clone() }),
            serves_devices: setup.serves_devices,
            attempts: BTreeMap::new(),
            last_own: None,
        }
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_extension(&mut self, extension: &Extension, cx: &mut Context<'_>) -> bool {
        match *extension {
            Extension::Contact(peer) if !cx.group.predates_accounts(peer) => {
                cx.peers.insert(peer);
                self.devices.handle_contact(peer);
                self.paging.handle_contact(peer, cx);
            }
            Extension::Contact(peer) | Extension::Lost(peer) => {
                cx.peers.remove(&peer);
                self.devices.review_all();
            }
            _ => {}
        }
        self.devices.handle_envelope(extension, cx)
            || self.deposits.handle_envelope(extension, &mut self.devices, cx)
            || self.paging.handle_envelope(extension, cx)
    }

    /// Takes the outcome of an attempt to deliver a private message.
    pub(crate) fn handle_delivered(&mut self, id: MessageId, is_delivered: bool, cx: &mut Context<'_>) {
        let Some((private, to_id)) = self.attempts.remove(&id) else { return };
        let state = if is_delivered { EntryState::Delivered } else { EntryState::Unknown };
        self.devices.note_outcome(Person::of(private.from_id), private.id, state);
        // The account is paged about it, and must then be able to read it.
        if !is_delivered && cx.chat.guests().has_had_account(Person::of(to_id)) {
            Deposits::deposit(private, to_id, &mut self.devices, cx);
        }
    }

    /// Looks at an output on its way to the driver.
    pub(crate) fn observe(&mut self, output: &Output, cx: &mut Context<'_>) {
        match output {
            Output::Notice(Notice::Kept(kept)) if kept.state != KeptState::Waiting => {
                let state =
                    if kept.state == KeptState::Delivered { EntryState::Delivered } else { EntryState::Expired };
                self.devices.note_outcome(kept.author, kept.id, state);
                if kept.state == KeptState::Retracted {
                    self.paging.close(vec![CallId { message: kept.id, person: Person::of(kept.to_id) }], cx);
                }
            }
            Output::Guests(_) | Output::Notice(Notice::Pages) => {
                self.devices.review_all();
                if self.serves_devices {
                    self.deposits.hurry(cx.now.instant);
                }
            }
            Output::Annotated(message, annotation) => self.paging.handle_message(message, annotation, cx),
            Output::Omitted(_) => self.paging.report_loss(cx),
            Output::Group(group::Output::News(news)) if self.paging.is_active() => {
                for event in news.clone() {
                    match event {
                        Event::Message(message) => self.paging.handle_message(&message, &Annotation::default(), cx),
                        Event::Private(private) => self.paging.handle_private(private, cx),
                        Event::Skipped { .. } => self.paging.report_loss(cx),
                        _ => {}
                    }
                }
            }
            _ => {}
        }
    }

    /// Notes a private message that this member has accepted from its author.
    pub(crate) fn handle_sent(&mut self, private: Private, to_id: PeerId, may_wait: bool, cx: &mut Context<'_>) {
        let author = Person::of(private.from_id);
        let id = CallId { message: private.id, person: Person::of(to_id) };
        if let Some(account) = cx.chat.guests().account(id.person).filter(|_| id.person != author) {
            self.paging.request(Call::private(id, private.from.clone(), account.name.clone()), cx);
        }
        if private.from_id == cx.me() {
            self.last_own = Some((private.id, private.sent_at));
        }
        if self.has_record(private.from_id, cx.chat) {
            self.devices.note_sent(Entry::new(private.clone(), to_id, true, cx.now.wall), cx.now.wall);
        }
        if !may_wait {
            self.handle_attempt(private.id, private, to_id, cx.chat);
        } else if self.has_record(to_id, cx.chat) {
            Deposits::deposit(private, to_id, &mut self.devices, cx);
            self.deposits.hurry(cx.now.instant);
        }
    }

    /// Notes an attempt to deliver a message that does not wait.
    pub(crate) fn handle_attempt(&mut self, attempt: MessageId, private: Private, to_id: PeerId, chat: &Chat) {
        self.devices.refusals.remove(attempt);
        if self.has_record(private.from_id, chat) || self.has_record(to_id, chat) {
            self.attempts.insert(attempt, (private, to_id));
        }
    }

    pub(crate) fn handle_earlier(&mut self, message: Message, annotation: &Annotation, cx: &mut Context<'_>) {
        self.paging.handle_message(&Message { earlier: true, ..message }, annotation, cx);
    }

    pub(crate) fn handle_missed(&mut self, missed: Missed, cx: &mut Context<'_>) {
        self.paging.handle_missed(missed, cx);
    }

    pub(crate) fn handle_found(&mut self, id: MessageId, message: Option<&Message>) {
        self.paging.handle_found(id, message);
    }

    pub(crate) fn handle_report(&mut self, person: Person, report: Report, cx: &mut Context<'_>) {
        if let Report::Read(messages) = &report
            && cx.chat.guests().account(person).is_some()
        {
            self.paging.close(messages.iter().map(|&message| CallId { message, person }).collect(), cx);
        }
        self.devices.report(person, report, cx.now.wall);
    }

    pub(crate) fn handle_synced(&mut self, is_on_disk: bool, cx: &mut Context<'_>) {
        self.devices.handle_synced(is_on_disk, cx);
    }

    pub(crate) fn handle_paged(&mut self, id: CallId, has_succeeded: bool, cx: &mut Context<'_>) {
        self.paging.handle_paged(id, has_succeeded, cx);
    }

    /// Returns true if there was work.
    pub(crate) fn poll(&mut self, cx: &mut Context<'_>) -> bool {
        self.devices.poll(cx) || self.deposits.poll(&mut self.devices, cx) || self.paging.poll(cx)
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.devices.poll_timeout().earliest(self.deposits.poll_timeout()).earliest(self.paging.poll_timeout())
    }

    /// Returns true if any member is known to have paged an account about the latest outage of an alert.
    pub(crate) fn has_paged(&self, person: Person, alert: &Row) -> bool {
        self.paging.has_paged(person, alert)
    }

    pub(crate) fn fallback(&self) -> Option<&Name> {
        self.paging.fallback()
    }

    /// Returns true if a user's private messages go to a record, and not to the driver.
    pub(crate) fn has_record(&self, user: PeerId, chat: &Chat) -> bool {
        self.serves_devices && chat.is_guest(Person::of(user))
    }
}
