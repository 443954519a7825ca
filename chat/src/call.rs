//! The calls for which people are paged.
//!
//! When Ana writes `@ben the disk is full`, Ben should hear of it on his phone. That need is a `Call`, and a member
//! that runs a notification command for it is a pager. A group may have several pagers, so each derives the same
//! `CallId` from the message and the person, by which they can tell each other that a call is dealt with.

use std::time::Duration;

use group::{Message, Name, Private, Timestamp};
use history::{MessageId, Session};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use crate::alerting::AlertId;
use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::id::Person;

/// The text in a page to somebody who cannot sign in.
const LINK_ENDED: &str =
    "You were called in the chat, but your sign-in link has ended: ask a member to confirm or renew it.";

/// The number from which ids stand for the rounds of an alert. No session has so many messages.
const FIRST_DERIVED: u64 = 1 << 63;

/// The options on which all pagers should agree. The order of the fields is part of the protocol.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct PagerOptions {
    /// The value of `--notify-repeat`.
    pub repeat: Option<Duration>,
    /// The value of `--notify-fallback`.
    pub fallback: Option<Name>,
}

/// How a member pages, beyond `Setup::is_pager`.
#[derive(Clone, Debug, Default)]
pub struct PagingSetup {
    /// Makes it page the person who runs it.
    pub owner: Option<OwnerRecord>,
    /// A name from an earlier run that still calls that person.
    pub original_name: Option<Name>,
    /// The time between two pages for an alert that nobody takes.
    pub repeat: Option<Duration>,
    /// The account that gets the repeats too, and the alerts for nobody who exists.
    pub fallback: Option<Name>,
}

/// What the driver has noted about its owner's calls, perhaps under an earlier version.
#[derive(Clone, Debug)]
pub struct OwnerRecord {
    /// When the record began. The absence of an older call means nothing.
    pub since: Timestamp,
    /// The messages that were paged.
    pub paged: Vec<MessageId>,
    /// Those that still had to be.
    pub unfinished: Vec<MessageId>,
}

/// What has become of a call for the owner.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OwnCall {
    /// It awaits its page. A public one has the time of its message.
    Opened(MessageId, Option<Timestamp>),
    /// It needs no further page.
    Closed(MessageId),
    /// It was retracted before its page.
    Cancelled(MessageId),
    /// Calls were given up, or may not have been seen.
    Missed,
}

/// What a pager adds to a call. Other members never see it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PageDetails {
    /// True if it is for the person who runs this member.
    pub is_for_owner: bool,
    /// The owner's private message.
    pub private: Option<Private>,
    /// A line for each alert that it is about.
    pub summary: Option<String>,
    /// The same for a phone, with the meaning of each alert first. It is absent if no alert has a header.
    pub brief: Option<String>,
    /// Its most urgent alert and the message of that, to which its link leads.
    pub opens: Option<(MessageId, AlertId)>,
    /// True if it has only the recoveries of alerts, and so need not wake anybody.
    pub is_resolved: bool,
    /// True if a later call was paged first.
    pub is_late: bool,
    /// The round, if it only repeats alerts.
    pub repeat: Option<u64>,
    /// The message that a repeat is about.
    pub(crate) message: Option<MessageId>,
}

/// Names a call, in the same way at every member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct CallId {
    /// The message that calls.
    pub message: MessageId,
    /// The account that it calls.
    pub person: Person,
}

/// A message that mentions an account, replies to it, or is for it alone.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Call {
    /// Its id.
    pub id: CallId,
    /// The name of its author.
    pub from: Name,
    /// The account's reserved name.
    pub to: Name,
    /// Of a private message, pagers learn only the two names.
    content: Option<Content>,
    /// What the pager adds.
    #[serde(skip)]
    pub details: PageDetails,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Content {
    from_id: PeerId,
    text: String,
    sent_at: Timestamp,
    annotation: Annotation,
}

impl CallId {
    /// Returns the id of a repeat, on which all pagers agree without a message.
    pub(crate) fn of_round(alert: AlertId, episode: Timestamp, round: u64, person: Person) -> Self {
        let session = Session::new(Uuid::from_u64_pair(alert.0, episode.as_millis()));
        Self { message: MessageId { session, number: FIRST_DERIVED | round }, person }
    }

    /// Returns the id that is closed once a person has been paged about an outage.
    pub(crate) fn receipt(alert: AlertId, episode: Timestamp, person: Person) -> Self {
        Self::of_round(alert, episode, u64::MAX, person)
    }

    /// Returns the receipt that is closed once a person has been told that an outage is over.
    pub(crate) fn recovery_receipt(alert: AlertId, episode: Timestamp, person: Person) -> Self {
        // No outage begins at such a time.
        Self::receipt(alert, Timestamp::from_millis(!episode.as_millis()), person)
    }

    pub(crate) fn is_derived(self) -> bool {
        self.message.number >= FIRST_DERIVED
    }

    pub(crate) fn is_receipt(self) -> bool {
        self.message.number == u64::MAX
    }
}

impl Call {
    pub(crate) fn private(id: CallId, from: Name, to: Name) -> Self {
        Self { id, from, to, content: None, details: PageDetails::default() }
    }

    pub(crate) fn public(message: Message, annotation: Annotation, person: Person, to: Name) -> Self {
        let Message { id, from, from_id, text, sent_at, .. } = message;
        Self {
            id: CallId { message: id, person },
            from,
            to,
            content: Some(Content { from_id, text, sent_at, annotation }),
            details: PageDetails::default(),
        }
    }

    /// Leaves only the id, the time and the sender. After a restore, a lapsed account may be one that was removed.
    pub(crate) fn redact(&mut self) {
        self.details.summary = None;
        self.details.brief = None;
        if let Some(content) = &mut self.content {
            content.text = LINK_ENDED.into();
            content.annotation = Annotation::default();
        }
    }

    /// Erases the message's text if it is retracted. Returns true if that has changed the call.
    pub(crate) fn erase(&mut self, chat: &Chat) -> bool {
        let Some((mut message, mut annotation)) = self.message() else { return false };
        let is_erased = chat.erase(&mut message, &mut annotation);
        if is_erased && let Some(content) = &mut self.content {
            content.text = message.text;
            content.annotation = annotation;
        }
        is_erased
    }

    /// Returns the message, unless it is private.
    pub fn message(&self) -> Option<(Message, Annotation)> {
        let Content { from_id, text, sent_at, annotation } = self.content.clone()?;
        let id = self.details.message.unwrap_or(self.id.message);
        Some((Message { id, from: self.from.clone(), from_id, text, sent_at, earlier: false }, annotation))
    }

    pub(crate) fn annotation(&self) -> Annotation {
        self.content.as_ref().map(|content| content.annotation.clone()).unwrap_or_default()
    }

    pub(crate) fn is_retracted(&self, chat: &Chat) -> bool {
        chat.is_retracted(self.id.message, &self.annotation())
    }

    pub(crate) fn sent_at(&self) -> Option<Timestamp> {
        self.content.as_ref().map(|content| content.sent_at)
    }

    pub(crate) fn is_alert(&self) -> bool {
        self.content.as_ref().is_some_and(|content| Person::of(content.from_id) == Person::HOOK)
    }

    pub(crate) fn text_bytes(&self) -> usize {
        let private = self.details.private.as_ref().map_or(0, |private| private.text.len());
        self.content.as_ref().map_or(private, |content| content.text.len())
    }
}
