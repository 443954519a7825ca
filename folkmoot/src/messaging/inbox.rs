//! Passes private messages to the users of this member, and reports whether each has arrived.
//!
//! When Ana writes to Dora, who chats through a member's gateway, the message has not arrived just because Dora's
//! member has it: Dora's connection may break first. So the program gets a [`PrivateLine`], and accepts it once it has
//! passed it on. Only then is Ana told that it was delivered.
//!
//! The report is sent when the `PrivateLine` is dropped, so every message has exactly one, however it ends.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures::channel::mpsc;
use futures::{Stream, StreamExt};
use group::{Direct, Private};
use overlay::PeerId;

use crate::notice::{Notice, Notices};

/// The most private messages that wait for one user. All clients of a gateway may write to one of them at the same
/// moment.
const MAX_PRIVATE_LINES: usize = 1024;

/// A private message to a user of this member.
///
/// The author hears that it was delivered when the program calls [`accept`](Self::accept). If the program drops the
/// message instead, the author hears after a while that nobody knows.
#[derive(Debug)]
pub struct PrivateLine {
    private: Private,
    /// The member that has sent the message, and waits for the report.
    sender: PeerId,
    /// True once the program has accepted it.
    taken: bool,
    notices: Notices,
}

impl PrivateLine {
    /// Returns the message.
    pub fn private(&self) -> &Private {
        &self.private
    }

    /// Acknowledges the message: the user has it, or will certainly get it.
    pub fn accept(mut self) {
        self.taken = true;
    }
}

impl Drop for PrivateLine {
    fn drop(&mut self) {
        self.notices.send(Notice::Handed { sender: self.sender, id: self.private.id, taken: self.taken });
    }
}

/// The private messages to one user, in order. The stream ends when the user or its member has left. At most 1,024
/// messages wait in it; more count as not delivered.
#[derive(Debug)]
pub struct PrivateLines(mpsc::Receiver<PrivateLine>);

impl Stream for PrivateLines {
    type Item = PrivateLine;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<PrivateLine>> {
        self.0.poll_next_unpin(cx)
    }
}

/// The driver's end of the private messages to one user.
#[derive(Debug)]
pub(crate) struct Inbox {
    lines: mpsc::Sender<PrivateLine>,
    notices: Notices,
}

impl Inbox {
    /// Creates both ends.
    pub(crate) fn new(notices: Notices) -> (Self, PrivateLines) {
        let (sender, lines) = mpsc::channel(MAX_PRIVATE_LINES);
        (Self { lines: sender, notices }, PrivateLines(lines))
    }

    /// Delivers a message. Its outcome follows as a [`Notice`].
    pub(crate) fn push(&mut self, direct: Direct) {
        let Direct { private, sender, .. } = direct;
        // A message that finds no room is dropped, and its drop reports that.
        let _ = self.lines.try_send(PrivateLine { private, sender, taken: false, notices: self.notices.clone() });
    }
}
