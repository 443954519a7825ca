//! The chat of one member: its parts, and the ways between them.
//!
//! [`Chat`] owns the facts, the feed of public messages, the known people and the waiting private messages. It passes
//! each input to the part that it concerns, and carries the consequences to the others. For example, a peer's fact says
//! that a message is retracted, and the application then gets an [`Update::Retracted`]. The commands are in the folder
//! `chat`, by subject.

mod accounts;
mod commands;
mod edits;
mod erasure;
pub(crate) mod feed;
mod hooks;
mod inspect;
pub(crate) mod links;
mod look_alikes;
mod names;
mod sending;
mod signing_in;
mod unseen;
pub(crate) mod uploads;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use group::tags::TAG_CHAT;
use group::{Event, LeftReason, Name, Now, Private, Record, Timestamp};
use history::{Earliest as _, MessageId};
use overlay::{PeerId, decode};
use tracing::{debug, warn};

use self::erasure::Erasing;
use crate::action::{Action, Actions};
use crate::alert::Alerts;
use crate::annotation::Annotation;
use crate::chat::feed::{Feed, Verdict};
use crate::chat::uploads::Uploads;
use crate::fact::{ExtendedFact, Fact, Receipt};
use crate::facts::message::Message;
use crate::facts::{Change, Facts};
use crate::id::{FileId, Person};
use crate::names::authors::Authors;
use crate::names::directory::{Known, People, Role};
use crate::private::inbox::{Awaits, Inbox};
use crate::private::mailbox::{Letter, Mailbox};
use crate::private::repeats::Repeats;
use crate::update::Update;

/// The longest URL of a page, in bytes.
const MAX_URL_BYTES: usize = 2048;

/// The chat of one member. After each input, the driver takes all of [`poll_action`](Self::poll_action) and
/// [`poll_deliveries`](Self::poll_deliveries), and waits until [`poll_timeout`](Self::poll_timeout) at most.
#[derive(Clone, Debug)]
pub struct Chat {
    me: PeerId,
    facts: Facts,
    feed: Feed,
    people: People,
    authors: Authors,
    mailbox: Mailbox,
    repeats: Repeats,
    inbox: Inbox,
    uploads: Uploads,
    alerts: Alerts,
    /// `None` until the group is at level 4.
    erasing: Option<Erasing>,
    /// True if a waiting message may have become due.
    has_mail: bool,
    /// True if somebody has taken a text or an access back through this member since the last poll.
    needs_level_4: bool,
    pages: BTreeMap<PeerId, String>,
    actions: Actions,
}

impl Chat {
    /// Creates the chat of a member from the records of its earlier runs, in the order in which they were stored.
    pub fn new(me: PeerId, mut records: Vec<Record>, now: Instant) -> Self {
        let mut chat = Self {
            me,
            facts: Facts::new(),
            feed: Feed::default(),
            people: People::default(),
            authors: Authors::default(),
            mailbox: Mailbox::default(),
            repeats: Repeats::default(),
            inbox: Inbox::default(),
            uploads: Uploads::default(),
            alerts: Alerts::default(),
            erasing: None,
            has_mail: false,
            needs_level_4: false,
            pages: BTreeMap::new(),
            actions: Actions::default(),
        };
        let mut interrupted = Vec::new();
        // A backup has only these kinds, whether `restore` or a person has put it in place.
        let is_restored =
            records.iter().all(|record| [Record::MESSAGE, Record::EXTENDED_FACT].contains(&&*record.kind));
        // Version 0.1.1 may have stored a generation of guests before the revocations that it follows from.
        records.sort_by_key(|record| record.kind == Record::ACCESS);
        for Record { kind, key, value } in records {
            let value = value.unwrap_or_default();
            // What a record implies was done when it was stored.
            let done = &mut Actions::default();
            let restored = match &*kind {
                Record::MESSAGE | Record::ACCESS => decode(&key).map(|fact| _ = chat.facts.learn(&fact, done, now)),
                Record::EXTENDED_FACT => decode(&key).map(|fact| _ = chat.facts.learn_extended(&fact, done, now)),
                Record::PERSON => decode(&value).map(|known| chat.actions.store(chat.people.restore(key, known))),
                Record::KEPT => decode(&value).map(|letter| chat.mailbox.add(letter, now)),
                Record::KEPT_FOR_VISIT => {
                    decode(&value).map(|letter| chat.mailbox.add(Letter { is_for_one_visit: true, ..letter }, now))
                }
                Record::UNSEEN => decode(&value).map(|unseen| chat.inbox.restore(unseen, Awaits::AnyReader, now)),
                Record::UNREAD => decode(&value).map(|unseen| chat.inbox.restore(unseen, Awaits::Person, now)),
                Record::SENT => decode(&[key, value].concat()).map(|(print, first)| chat.repeats.restore(print, first)),
                Record::UPLOAD => decode(&[key, value].concat()).map(|upload| interrupted.push(upload)),
                _ => Ok(()),
            };
            restored.unwrap_or_else(|error| warn!(kind, %error, "a stored record of the chat is damaged"));
            chat.facts.forget_changes();
        }
        chat.facts.end_replay();
        chat.unseen().iter().for_each(|private| chat.handle_private(private, me));
        interrupted.into_iter().for_each(|(number, file)| chat.close_upload(number, file, false, now));
        if is_restored {
            chat.mark_accounts_as_restored(now);
        }
        chat.settle(now);
        chat
    }

    // Inputs from the group.

    /// Greets a peer that has the chat's features. Call it again whenever messages to the peer may have been lost.
    pub fn handle_contact(&mut self, peer: PeerId, now: Instant) {
        // The extended facts go first, because they say who has taken a message down.
        self.facts.handle_extended_contact(peer, &mut self.actions, now);
        self.announce_page(peer);
        self.facts.handle_contact(peer, &mut self.actions, now);
    }

    /// Notes that a peer is unreachable.
    pub fn handle_lost(&mut self, peer: PeerId) {
        self.facts.handle_lost(peer);
        if self.pages.remove(&peer).is_some() {
            self.actions.notify(Update::Pages);
        }
    }

    /// Handles the content of an envelope from a reachable peer.
    pub fn handle_message(&mut self, from: PeerId, content: &[u8], now: Instant) {
        match decode(content) {
            Ok(Message::Page(url)) if is_page(&url) => self.note_page(from, url),
            Ok(message) => {
                // A peer's facts can overtake its hello, so the answer to them can overtake this member's greeting.
                let is_new = self.facts.peers().all(|peer| peer != from);
                if is_new || matches!(message, Message::Digest { asks: true, .. }) {
                    self.announce_page(from);
                }
                self.with_facts(now, |facts, actions| facts.handle_message(from, message, actions, now));
            }
            Err(error) => debug!(%from, %error, "not a message of the chat"),
        }
    }

    /// Handles the content of an envelope with [`TAG_EXTENDED_FACTS`](group::tags::TAG_EXTENDED_FACTS).
    pub fn handle_extended_message(&mut self, from: PeerId, content: &[u8], now: Instant) {
        self.with_facts(now, |facts, actions| facts.handle_extended_message(from, content, actions, now));
    }

    /// Takes the annotation of a message, before any event about that message.
    pub fn handle_annotation(&mut self, message: MessageId, annotation: &Annotation) {
        self.note_repeat((message, annotation.key));
        self.feed.handle_annotation(message, annotation);
    }

    /// Notes that somebody is in the chat. A user who is a guest gets that role here, or when the facts say so.
    pub fn handle_joined(&mut self, id: PeerId, name: Name, role: Role, now: Timestamp) {
        let mut known = Known { id, name, role, seen: now, said_goodbye: false };
        known.review_role(|id| self.is_guest(Person::of(id)));
        self.actions.store(self.people.handle_joined(known));
        self.mailbox.retry();
        self.has_mail = true;
    }

    /// Takes all members that the group has removed.
    pub fn handle_removed(&mut self, members: impl IntoIterator<Item = PeerId>) {
        self.people.set_removed(members.into_iter().collect());
    }

    /// Follows an event on its way to the readers. Events about messages need this only where
    /// [`concerns`](Self::concerns) says so.
    pub fn handle_event(&mut self, event: &Event, now: Now) -> Verdict {
        let records = match event {
            Event::Message(message) => {
                let mut verdict = self.feed.handle_message(message.id, self.facts.hidden());
                if let Verdict::Annotate(annotation) = &mut verdict {
                    annotation.replaces = self.replaced_by(message.id);
                }
                if let Verdict::Annotate(Annotation { key: Some((Person::HOOK, key)), .. }) = verdict {
                    self.alerts.handle_message(message, key, now);
                }
                return verdict;
            }
            Event::Confirmed { id, .. } | Event::Unconfirmed { id, .. } => {
                let is_confirmed = matches!(event, Event::Confirmed { .. });
                if let Some(repeat) = is_confirmed.then(|| self.feed.handle_confirmed(*id)).flatten() {
                    self.publish(repeat, now.instant);
                }
                return if self.feed.was_dropped(*id) { Verdict::Drop } else { Verdict::Pass };
            }
            Event::Renamed { id, to, .. } => self.people.handle_renamed(*id, to.clone()),
            Event::Private(private) => {
                self.handle_private(private, self.me);
                Vec::new()
            }
            Event::Left { id, reason, .. } => {
                // A message may have waited only for this visit.
                self.has_mail = true;
                self.people.handle_left(*id, *reason == LeftReason::Left, now.wall)
            }
            _ => Vec::new(),
        };
        self.actions.store(records);
        Verdict::Pass
    }

    /// Notes a private message to a user of this member, who may want to reply to it.
    pub fn handle_private(&mut self, private: &Private, reader: PeerId) {
        self.inbox.note_arrival(private, Person::of(reader));
    }

    /// Does the work that is due. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Now) {
        self.facts.handle_timeout(&mut self.actions, now.instant);
        self.actions.store(self.inbox.handle_timeout(now));
        if self.mailbox.handle_timeout(now) {
            self.mailbox.retry();
            self.has_mail = true;
        }
    }

    /// Returns the next moment at which work is due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.facts.poll_timeout().earliest(self.mailbox.poll_timeout()).earliest(self.inbox.poll_timeout())
    }

    /// Returns the next thing to do.
    pub fn poll_action(&mut self) -> Option<Action> {
        self.actions.pop()
    }

    // The ways between the parts.

    fn publish(&mut self, fact: Fact, now: Instant) -> Receipt {
        self.with_facts(now, |facts, actions| facts.publish(fact, actions, now))
    }

    fn publish_extended(&mut self, extended: &ExtendedFact, now: Instant) -> Receipt {
        self.with_facts(now, |facts, actions| facts.publish_extended(extended, actions, now))
    }

    fn with_facts<T>(&mut self, now: Instant, change: impl FnOnce(&mut Facts, &mut Actions) -> T) -> T {
        let result = change(&mut self.facts, &mut self.actions);
        self.settle(now);
        result
    }

    /// Lets the other parts follow what new facts have changed.
    fn settle(&mut self, now: Instant) {
        let changes = self.facts.settle(&mut self.actions, now);
        if changes.contains(&Change::Guests) {
            let guests = self.facts.guests();
            let is_guest = |id| guests.registration(Person::of(id)).is_some();
            self.actions.store([self.people.review_roles(is_guest), self.mailbox.review_roles(is_guest)].concat());
            self.actions.store(self.mailbox.readdress(|id| guests.current_id(id, self.me)));
            self.actions.notify(Update::Guests);
        }
        for change in changes {
            match change {
                Change::Retracted((id, key), by) => {
                    if let Some(erasing) = &mut self.erasing {
                        erasing.handle_retraction((id, key));
                    }
                    let ids: BTreeSet<_> = key.into_iter().flat_map(|key| self.feed.aliases(key)).chain([id]).collect();
                    for id in ids {
                        self.note_repeat((id, key));
                        by.iter().for_each(|by| self.actions.notify(Update::TakenDown(id, by.clone())));
                        self.actions.notify(Update::Retracted(id));
                    }
                }
                Change::File(file) => self.review_file(file),
                Change::GuestRemoved(guest) => {
                    let retracted = self.mailbox.retract(guest);
                    self.report(retracted);
                }
                Change::Topic => {
                    self.facts.topic().into_iter().for_each(|topic| self.actions.notify(Update::Topic(topic.clone())));
                }
                Change::Room(room) => self.actions.notify(Update::Room(room)),
                Change::Edited(id) => self.actions.notify(Update::Edited(id, self.replaced_by(id))),
                Change::Guests => {}
            }
        }
    }

    fn review_file(&mut self, file: FileId) {
        if self.is_unneeded(file) {
            self.actions.delete_file(file);
        }
    }

    /// Ends an upload that was stored. If it has failed, its copies go, unless a message or another upload needs them.
    fn close_upload(&mut self, number: u64, file: FileId, is_announced: bool, now: Instant) {
        self.actions.store([Record::delete(Record::UPLOAD, &number)]);
        if !is_announced && !self.uploads.holds(file) && self.bringers(file).is_empty() {
            self.publish_extended(&ExtendedFact::Abandoned(file, number), now);
        }
        self.review_file(file);
    }

    /// Call this before sending a digest, so that a peer which has the facts knows whether this member takes alerts.
    fn announce_page(&mut self, peer: PeerId) {
        if let Some(url) = self.pages.get(&self.me) {
            self.actions.send(vec![peer], TAG_CHAT, &Message::<Fact>::Page(url.clone()));
        }
    }

    fn note_page(&mut self, peer: PeerId, url: String) {
        if self.pages.insert(peer, url.clone()) != Some(url) {
            self.actions.notify(Update::Pages);
        }
    }
}

/// Returns true if a browser may be sent to a URL.
fn is_page(url: &str) -> bool {
    let is_plain = url.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#\\".contains(&byte));
    (url.starts_with("http://") || url.starts_with("https://"))
        && url.ends_with('/')
        && is_plain
        && url.len() <= MAX_URL_BYTES
}
