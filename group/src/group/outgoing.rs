//! [`Outgoing`], a message to other members as the driver sees it.
//!
//! The messages between members are private to this crate, but the driver has to send them. So `Output::Send` wraps
//! each in this type, which shows only what a driver or a simulator needs: the bytes, the priority, and a few facts
//! about the content. For example, a heartbeat must not wait behind a long queue of chat, and [`Outgoing::class`] tells
//! the driver so.

use std::fmt;

use overlay::{Class, DecodeError, PeerId};

use crate::envelope::Envelope;
use crate::error::NameRefusal;
use crate::message::Message;

/// A message to other members. Only they need to understand it: the driver encodes it once, for all of them.
#[derive(Clone, PartialEq)]
pub struct Outgoing(Box<Message>);

impl Outgoing {
    /// Returns the class of the message, which decides which other messages it overtakes.
    pub fn class(&self) -> Class {
        self.0.class()
    }

    /// Returns the bytes of the message, as [`Group::handle_frames`](super::Group::handle_frames) takes them.
    ///
    /// # Errors
    ///
    /// The message is too long.
    pub fn to_frame(&self) -> Result<Vec<u8>, DecodeError> {
        self.0.to_frame()
    }

    /// Returns the message of the replicated log that this is, if it is one.
    pub fn log(&self) -> Option<&history::LogMessage<PeerId>> {
        match &*self.0 {
            Message::Log(message) => Some(message),
            _ => None,
        }
    }

    /// Returns the refused newcomer and the reason, if the message refuses a name.
    pub fn refusal(&self) -> Option<(PeerId, &NameRefusal)> {
        match &*self.0 {
            Message::Refused { user, refusal, .. } => Some((*user, refusal)),
            _ => None,
        }
    }

    /// Returns true if the message may carry what users have written, or must keep its order with messages that do.
    ///
    /// Such a message is held back until its receiver knows of every removal, or the receiver could pass the content on
    /// to a removed peer. The leader's welcome to a newcomer does not count, because it brings the removals along.
    /// `Pool` and `Offers` carry unconfirmed chat, and `Compact` and `CompactLearn` are short forms of the log's
    /// messages.
    pub fn is_content(&self) -> bool {
        matches!(
            &*self.0,
            Message::Pool(_)
                | Message::Log(_)
                | Message::Compact(_)
                | Message::Private(_)
                | Message::Envelope(Envelope::Offers(_) | Envelope::Private(..) | Envelope::CompactLearn(_))
        )
    }

    /// Returns the kind of message in a word, for counts and traces.
    pub fn kind(&self) -> &'static str {
        self.0.kind()
    }
}

impl From<Message> for Outgoing {
    fn from(message: Message) -> Self {
        Self(Box::new(message))
    }
}

impl fmt::Debug for Outgoing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
