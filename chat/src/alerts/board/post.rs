//! One message in the row of an alert, and the rule that orders such messages.
//!
//! Whether an alert is open depends on which of its messages was sent last. The log cannot tell, because after a
//! partition it may confirm them in any order. So each message has a [`Stamp`]. Two messages of one session, which is
//! one author during one run of a member, are ordered by their numbers. Any others are ordered by their members'
//! clocks.
//!
//! Clocks differ. For example, a member whose clock is a minute fast posts `[FIRING] Disk`, and ten seconds later
//! another member posts `[RESOLVED] Disk`. By the clocks, the resolution came first, and the alert would stay open. But
//! the second member knows the firing, so it marks its own message as *skewed*, and such a message never counts as
//! late.
//!
//! These types are stored, so the order of their fields and variants must not change.

use group::Timestamp;
use history::MessageId;
use serde::{Deserialize, Serialize};

use crate::alerting::Source;
use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::id::{MessageKey, Person};

/// A message, and what it does to one alert.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Post {
    pub(crate) stamp: Stamp,
    pub(super) effect: Effect,
    /// When the outage that it reports or ends was first posted. All posts about one outage share this time, so it also
    /// serves as the outage's id.
    pub(crate) episode: Timestamp,
    /// When the outage began by the clock of the monitoring system, if the message says. It must never be compared with
    /// a member's time. It is stored [apart](super::extra).
    #[serde(skip)]
    pub(super) started_at: Option<Timestamp>,
    /// The sender, which is named only in a group. It is stored apart too, so the posts that 0.1.6 has stored name
    /// none.
    #[serde(skip)]
    pub(super) source: Source,
    /// True if it ends an outage that somebody had taken, or closes it by hand. This is not stored, so a restart may
    /// cost a needless page.
    #[serde(skip)]
    pub(crate) was_attended: bool,
}

/// What a message does to the alert in whose row it is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum Effect {
    /// It opens the alert, or keeps it open.
    Fires,
    /// It ends this alert and every other whose identity overlaps, including one whose firing arrives later.
    Resolves,
    /// It ends only this alert.
    Ends,
}

/// What identifies a message, and orders it among others.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Stamp {
    pub(crate) id: MessageId,
    /// The key by which copies of the message are recognised, if it has one.
    pub(crate) key: Option<(Person, MessageKey)>,
    /// The time by the clock of the member that posted it.
    pub(crate) sent_at: Timestamp,
    /// Its index in the log, or `None` until it is confirmed.
    pub(crate) index: Option<u64>,
    /// True if its poster knew a message with a later time, so that its own time says nothing about their order.
    pub(super) is_skewed: bool,
}

impl Post {
    pub(crate) fn fires(&self) -> bool {
        self.effect == Effect::Fires
    }

    /// Returns true if it is the sender's own word that the alert is over, as opposed to an omission or a closing.
    pub(crate) fn resolves(&self) -> bool {
        self.effect == Effect::Resolves
    }
}

impl Stamp {
    /// Returns an annotation that has only the message's key, which suffices to look up a retraction.
    pub(crate) fn annotation(&self) -> Annotation {
        Annotation { key: self.key, ..Annotation::default() }
    }

    /// Returns true if this message was sent before another, as far as anybody can tell.
    pub(super) fn precedes(&self, other: &Self) -> bool {
        if self.id.session == other.id.session {
            self.id.number < other.id.number
        } else {
            self.sent_at < other.sent_at && !self.is_skewed
        }
    }

    pub(super) fn is_retracted(&self, chat: &Chat) -> bool {
        chat.is_retracted(self.id, &self.annotation())
    }
}
