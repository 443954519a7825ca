//! The layer that makes a guest one person: it serves their [`devices`], and does the [`paging`] when none is in use.
//!
//! It watches the member's outputs on their way to the driver, so it sees exactly the messages that readers do.

mod context;
mod devices;
mod paging;

use std::collections::BTreeMap;
use std::time::Instant;

use chat::{Annotation, KeptState, Notice, Person};
use group::extension::Extension;
use group::{Event, Message, Now, Private, Timestamp};
use history::MessageId;
use overlay::PeerId;

pub(crate) use self::context::Context;
use self::devices::Devices;
use self::paging::Paging;
use crate::call::{Call, CallId};
use crate::output::Output;
use crate::personal::{Entry, EntryState, Report};
use crate::setup::Setup;

#[derive(Clone, Debug)]
pub(crate) struct People {
    pub(crate) devices: Devices,
    paging: Paging,
    serves_devices: bool,
    /// The authors of the private messages whose only attempt is under way.
    attempts: BTreeMap<MessageId, Person>,
    /// The latest private message of the member itself, which has no record.
    pub(crate) last_own: Option<(MessageId, Timestamp)>,
}

impl People {
    pub(crate) fn new(setup: &Setup, has_disk: bool, seed: u64, now: Now) -> Self {
        Self {
            devices: Devices::new(&setup.records, has_disk, seed, now.instant),
            paging: Paging::new(&setup.records, setup.is_pager, now),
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
        self.devices.handle_envelope(extension, cx) || self.paging.handle_envelope(extension, cx)
    }

    /// Looks at an output. Returns true if the driver must not get it.
    pub(crate) fn intercept(&mut self, output: &Output, cx: &mut Context<'_>) -> bool {
        match output {
            Output::Group(group::Output::Direct(direct)) if self.has_record(direct.user, cx) => {
                self.devices.receive(direct.clone(), cx);
                return true;
            }
            Output::Group(group::Output::Delivered(id, is_delivered)) => {
                if let Some(author) = self.attempts.remove(id) {
                    let state = if *is_delivered { EntryState::Delivered } else { EntryState::Unknown };
                    self.devices.note_outcome(author, *id, state);
                }
            }
            Output::Notice(Notice::Kept(kept)) if kept.state != KeptState::Waiting => {
                let state =
                    if kept.state == KeptState::Delivered { EntryState::Delivered } else { EntryState::Expired };
                self.devices.note_outcome(kept.author, kept.id, state);
            }
            Output::Guests(_) | Output::Notice(Notice::Pages) => self.devices.review_all(),
            Output::Annotated(message, annotation) => self.paging.handle_message(message, annotation, cx),
            Output::Omitted(_) if self.paging.is_pager() => cx.outbox.push_back(Output::CallsMissed),
            Output::Group(group::Output::News(news)) if self.paging.is_pager() => {
                for event in news.clone() {
                    match event {
                        Event::Message(message) => self.paging.handle_message(&message, &Annotation::default(), cx),
                        Event::Skipped { .. } => cx.outbox.push_back(Output::CallsMissed),
                        _ => {}
                    }
                }
            }
            _ => {}
        }
        false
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
        if may_wait && self.has_record(to_id, cx) {
            self.devices.deposit(Entry::new(private.clone(), to_id, false, cx.now.wall), cx);
        }
        if self.has_record(private.from_id, cx) {
            self.attempts.extend((!may_wait).then_some((private.id, author)));
            self.devices.note_sent(Entry::new(private, to_id, true, cx.now.wall), cx.now.wall);
        }
    }

    pub(crate) fn handle_earlier(&mut self, message: Message, annotation: &Annotation, cx: &mut Context<'_>) {
        self.paging.handle_message(&Message { earlier: true, ..message }, annotation, cx);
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
        self.devices.poll(cx) || self.paging.poll(cx)
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.devices.poll_timeout().into_iter().chain(self.paging.poll_timeout()).min()
    }

    fn has_record(&self, user: PeerId, cx: &Context<'_>) -> bool {
        self.serves_devices && cx.chat.is_guest(Person::of(user))
    }
}
