//! Private messages that have arrived: those that this member's reader has not seen yet, and who wrote the latest.
//!
//! Ben's member may receive a message at night, and restart before he looks. Its sender counts it as delivered, so the
//! inbox keeps it on disk until it is seen or expires. Messages from users, such as browser guests, have a limit apart
//! from those of members, and each user gets only a share of it, so that no one of them can fill the inbox.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use group::{Name, Now, Private, Record, Timestamp};
use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::id::Person;
use crate::private::retention::{MAX_UNSEEN, MAX_UNSEEN_PER_USER, UNREAD_LIFETIME, age};

/// The time between two looks for messages that are over. A timer of a week would miss the time of a suspension.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(60);

/// The number of latest messages, to this member or its users, that can be replied to by their ids.
const MAX_ANSWERABLE: usize = 4096;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Unseen {
    id: MessageId,
    from: (PeerId, Name),
    is_from_user: bool,
    to: Name,
    text: String,
    sent_at: Timestamp,
    arrived_at: Timestamp,
    /// On disk, the kind of the record says this.
    #[serde(skip)]
    awaits: Awaits,
    #[serde(skip)]
    is_from_earlier_run: bool,
}

/// Who must see a message before it is forgotten.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Awaits {
    /// A person, or a program that follows the member's events.
    #[default]
    AnyReader,
    Person,
}

impl Unseen {
    fn kind(&self) -> &'static str {
        match self.awaits {
            Awaits::AnyReader => Record::UNSEEN,
            Awaits::Person => Record::UNREAD,
        }
    }

    fn deletion(&self) -> Record {
        Record::delete(self.kind(), &self.id)
    }

    fn private(&self) -> Private {
        let Self { id, from: (from_id, from), to, text, sent_at, .. } = self.clone();
        Private { id, from, from_id, to, text, sent_at }
    }

    /// A sender that has restarted repeats a waiting message under an id of its new session.
    fn is_repeated_by(&self, private: &Private) -> bool {
        self.id.session != private.id.session
            && self.sent_at == private.sent_at
            && (Person::of(self.from.0) == Person::of(private.from_id) || self.from.1 == private.from)
            && self.text == private.text
    }
}

/// A message that has left the inbox, because its reader has seen it.
#[derive(Clone, Debug)]
pub struct Seen {
    /// The message.
    pub private: Private,
    /// True if a terminal had kept it for a person. A key press is only a guess that they have read it.
    pub was_for_person: bool,
}

/// The private messages to one member that its reader has yet to see.
#[derive(Clone, Debug, Default)]
pub struct Inbox {
    messages: Vec<Unseen>,
    due: Option<Instant>,
    /// The latest messages, each with its reader and its author.
    latest: VecDeque<(MessageId, Person, PeerId)>,
    /// The messages that were seen since the last poll.
    seen: VecDeque<Seen>,
}

impl Inbox {
    pub(crate) fn note_arrival(&mut self, private: &Private, reader: Person) {
        self.latest.push_back((private.id, reader, private.from_id));
        if self.latest.len() > MAX_ANSWERABLE {
            self.latest.pop_front();
        }
    }

    pub(crate) fn author(&self, id: MessageId, reader: Person) -> Option<PeerId> {
        self.latest.iter().rfind(|(other, to, _)| (*other, *to) == (id, reader)).map(|(.., author)| *author)
    }

    pub(crate) fn restore(&mut self, unseen: Unseen, awaits: Awaits, now: Instant) {
        self.messages.push(Unseen { awaits, is_from_earlier_run: true, ..unseen });
        self.due = Some(now);
    }

    /// Takes a message. Returns its record, or `None` if there is no room.
    pub(crate) fn add(&mut self, private: Private, is_from_user: bool, awaits: Awaits, now: Now) -> Option<Record> {
        let Private { id, from, from_id, to, text, sent_at } = private;
        let own = self.messages.iter().filter(|other| is_from_user && Person::of(other.from.0) == Person::of(from_id));
        let share = MAX_UNSEEN_PER_USER.used_by(own.map(|other| other.text.len()).chain([text.len()]));
        if share.max(MAX_UNSEEN.used_by(self.sizes(is_from_user).chain([text.len()]))) > 1.0 {
            return None;
        }
        let unseen = Unseen {
            id,
            from: (from_id, from),
            is_from_user,
            to,
            text,
            sent_at,
            arrived_at: now.wall,
            awaits,
            is_from_earlier_run: false,
        };
        let record = Record::put(unseen.kind(), &id, &unseen);
        self.messages.push(unseen);
        self.due.get_or_insert(now.instant + EXPIRY_INTERVAL);
        Some(record)
    }

    /// Forgets a message that its reader has seen. Returns the deletion of its record.
    pub(crate) fn remove(&mut self, id: MessageId) -> Option<Record> {
        let at = self.messages.iter().position(|unseen| unseen.id == id)?;
        let unseen = self.messages.remove(at);
        self.seen.push_back(Seen { private: unseen.private(), was_for_person: unseen.awaits == Awaits::Person });
        Some(unseen.deletion())
    }

    pub(crate) fn poll_seen(&mut self) -> Option<Seen> {
        self.seen.pop_front()
    }

    /// Forgets the messages that would be too old at the next look. Returns the deletions of their records.
    pub(crate) fn handle_timeout(&mut self, now: Now) -> Vec<Record> {
        if self.due.take_if(|due| *due <= now.instant).is_none() {
            return Vec::new();
        }
        let over = self.messages.extract_if(.., |it| age(it.arrived_at, now.wall) + EXPIRY_INTERVAL >= UNREAD_LIFETIME);
        let deletions = over.map(|unseen| unseen.deletion()).collect();
        self.due = (!self.messages.is_empty()).then(|| now.instant + EXPIRY_INTERVAL);
        deletions
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.due
    }

    /// Returns true if a message is kept already, perhaps under the id of an earlier attempt.
    pub fn has_copy_of(&self, private: &Private) -> bool {
        self.messages.iter().any(|unseen| unseen.id == private.id || unseen.is_repeated_by(private))
    }

    /// Returns true if a message is [kept for a person](crate::Chat::receive_for_person).
    pub fn awaits_person(&self, id: MessageId) -> bool {
        self.messages.iter().any(|unseen| unseen.id == id && unseen.awaits == Awaits::Person)
    }

    pub(crate) fn all(&self) -> Vec<Private> {
        self.messages.iter().map(Unseen::private).collect()
    }

    /// Returns the unseen private messages that arrived before this member last started.
    pub fn of_earlier_runs(&self) -> Vec<Private> {
        self.messages.iter().filter(|unseen| unseen.is_from_earlier_run).map(Unseen::private).collect()
    }

    /// Returns the ids of an unseen message and of all that arrived before it.
    pub fn through(&self, id: MessageId) -> Vec<MessageId> {
        self.messages.iter().rev().map(|unseen| unseen.id).skip_while(|later| *later != id).collect()
    }

    /// Returns the part of the room that is used.
    pub(crate) fn usage(&self) -> f64 {
        MAX_UNSEEN.used_by(self.sizes(true)).max(MAX_UNSEEN.used_by(self.sizes(false)))
    }

    fn sizes(&self, from_users: bool) -> impl Iterator<Item = usize> {
        self.messages.iter().filter(move |unseen| unseen.is_from_user == from_users).map(|unseen| unseen.text.len())
    }
}
