//! Keeps the private messages that count as read, so that `/unread` can show them again.
//!
//! A message counts as read when a key is pressed while it is on the screen, and that is only a guess. Suppose that Ana
//! sends Ben a checklist of sixty lines, of which his terminal shows the last twenty, and that he types something and
//! exits. He has never seen its start. So his member keeps the text for a week, and the next run begins with it in here.

use std::collections::VecDeque;

use folkmoot::Private;

use super::digest::{counted, private_line};
use super::{MAX_PRIVATE_BYTES, MAX_PRIVATES};
use crate::command::text::shown::Shown;
use crate::display::clock::Clock;

/// The number of messages that plain `/unread` shows again. It is that of `/history`.
const LATEST: usize = 20;

/// Which of the read messages to show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Extent {
    Latest,
    All,
}

/// The private messages that count as read, the oldest first.
pub(crate) struct ReadMessages {
    messages: VecDeque<Private>,
}

impl ReadMessages {
    /// Begins with the messages that the member has kept from earlier runs.
    pub(crate) fn new(earlier: Vec<Private>) -> Self {
        Self { messages: earlier.into() }
    }

    pub(crate) fn add(&mut self, private: Private) {
        self.messages.push_back(private);
        while self.messages.len() > MAX_PRIVATES || self.bytes() > MAX_PRIVATE_BYTES {
            self.messages.pop_front();
        }
    }

    /// Returns the messages under a heading, or nothing if there are none.
    pub(crate) fn lines(&self, extent: Extent) -> Vec<Shown> {
        let total = self.messages.len();
        if total == 0 {
            return Vec::new();
        }
        let left_out = if extent == Extent::All { 0 } else { total.saturating_sub(LATEST) };
        let subject = counted(total, "private message");
        let heading = if left_out == 0 {
            format!("**you have lately read {subject}:**")
        } else {
            format!("**you have lately read {subject}, of which these are the last: /unread all shows all**")
        };
        let clock = Clock::local();
        let mut lines = vec![Shown::Answer(heading)];
        for private in self.messages.iter().skip(left_out) {
            lines.push(private_line(private, &clock));
        }
        lines
    }

    fn bytes(&self) -> usize {
        self.messages.iter().map(|private| private.text.len()).sum()
    }
}
