//! Finds the messages that an incoming one replies to or corrects, since they decide who is paged about it.
//!
//! If Ben replies to a message of Ana's, she is paged although he does not mention her. But his reply has only the id
//! of her message, which may be so old that it is only on the disk. This crate does no I/O, so it asks the driver with
//! [`ChatAction::FindMessage`], and the reply waits here until the answer comes or five seconds have passed. Waiting
//! messages leave in the order in which they came. A message that needs nothing from the disk does not wait at all.

use std::collections::{BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use group::Message;
use history::MessageId;

use crate::annotation::Annotation;
use crate::output::{ChatAction, Output};
use crate::people::context::Context;

/// How long a message waits for the disk. After that, the people whom it mentions are paged in any case.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The most messages that wait. Any more end the wait of the oldest.
const MAX_WAITING: usize = 256;

/// The messages that wait for the disk, the oldest first.
#[derive(Clone, Debug, Default)]
pub(super) struct Lookups {
    waiting: VecDeque<Lookup>,
}

#[derive(Clone, Debug)]
struct Lookup {
    thread: Thread,
    deadline: Instant,
}

/// A message, together with the one that it replies to and its own earlier versions.
#[derive(Clone, Debug)]
pub(super) struct Thread {
    pub(super) message: Message,
    pub(super) annotation: Annotation,
    /// The messages that it refers to, as far as they were found.
    found: Vec<Message>,
    /// The ids about which the driver has not answered yet.
    missing: BTreeSet<MessageId>,
}

impl Lookups {
    /// Returns a message's thread if all of it is in memory. Otherwise, [`poll`](Self::poll) returns it later.
    pub(super) fn begin(&mut self, message: Message, annotation: Annotation, cx: &mut Context<'_>) -> Option<Thread> {
        let mut found = Vec::new();
        let mut missing = BTreeSet::new();
        for &id in annotation.reply_to.iter().chain(&annotation.replaces) {
            if let Some(in_memory) = cx.group.find(id) {
                found.push(in_memory.message);
            } else {
                missing.insert(id);
            }
        }
        let thread = Thread { message, annotation, found, missing };
        if thread.is_complete() {
            return Some(thread);
        }
        for &id in &thread.missing {
            cx.outbox.push_back(Output::App(ChatAction::FindMessage(id)));
        }
        self.waiting.push_back(Lookup { thread, deadline: cx.now.instant + TIMEOUT });
        None
    }

    /// Takes the driver's answer about one id. `message` is `None` if the disk does not have it either.
    pub(super) fn handle_found(&mut self, id: MessageId, message: Option<&Message>) {
        for Lookup { thread, .. } in &mut self.waiting {
            let was_missing = thread.missing.remove(&id);
            if was_missing && let Some(message) = message {
                thread.found.push(message.clone());
            }
        }
    }

    /// Returns the oldest thread, if its wait is over. It may be incomplete.
    pub(super) fn poll(&mut self, now: Instant) -> Option<Thread> {
        let oldest = self.waiting.front()?;
        let is_over = oldest.thread.is_complete() || oldest.deadline <= now || self.waiting.len() > MAX_WAITING;
        if !is_over {
            return None;
        }
        self.waiting.pop_front().map(|lookup| lookup.thread)
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.waiting.front().map(|lookup| lookup.deadline)
    }
}

impl Thread {
    /// Returns true if no answer from the driver is outstanding.
    pub(super) fn is_complete(&self) -> bool {
        self.missing.is_empty()
    }

    /// Returns the message that this one replies to, if it was found.
    pub(super) fn replied_to(&self) -> Option<&Message> {
        self.found.iter().find(|found| Some(found.id) == self.annotation.reply_to)
    }

    /// Returns the versions that this message replaces, as far as they were found.
    pub(super) fn earlier_versions(&self) -> impl Iterator<Item = &Message> {
        self.found.iter().filter(|found| self.annotation.replaces.contains(&found.id))
    }
}
