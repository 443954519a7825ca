//! Finds the messages that a new one replies to or corrects, which may be only on the disk.

use std::collections::{BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use chat::Annotation;
use group::Message;
use history::MessageId;

use crate::output::Output;
use crate::people::context::Context;

/// How long a message waits for the disk. After that, its mentions are paged in any case.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The most messages that wait. Any more end the wait of the oldest.
const MAX_WAITING: usize = 256;

#[derive(Clone, Debug, Default)]
pub(super) struct Lookups(VecDeque<(Instant, Thread)>);

/// A message with those that it refers to.
#[derive(Clone, Debug)]
pub(super) struct Thread {
    pub(super) message: Message,
    pub(super) annotation: Annotation,
    found: Vec<Message>,
    missing: BTreeSet<MessageId>,
}

impl Lookups {
    /// Returns a message's thread, unless it has to wait.
    pub(super) fn begin(&mut self, message: Message, annotation: Annotation, cx: &mut Context<'_>) -> Option<Thread> {
        let mut found = Vec::new();
        let mut missing = BTreeSet::new();
        for &id in annotation.reply_to.iter().chain(&annotation.replaces) {
            match cx.group.find(id) {
                Some(line) => found.push(line.message),
                None => _ = missing.insert(id),
            }
        }
        cx.outbox.extend(missing.iter().copied().map(Output::FindMessage));
        let thread = Thread { message, annotation, found, missing };
        if thread.missing.is_empty() {
            return Some(thread);
        }
        self.0.push_back((cx.now.instant + TIMEOUT, thread));
        None
    }

    pub(super) fn handle_found(&mut self, id: MessageId, message: Option<&Message>) {
        for (_, thread) in &mut self.0 {
            if thread.missing.remove(&id) {
                thread.found.extend(message.cloned());
            }
        }
    }

    /// Returns the next thread whose wait is over.
    pub(super) fn poll(&mut self, now: Instant) -> Option<Thread> {
        let (deadline, thread) = self.0.front()?;
        let is_over = thread.is_complete() || *deadline <= now || self.0.len() > MAX_WAITING;
        is_over.then(|| self.0.pop_front())?.map(|(_, thread)| thread)
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.0.front().map(|(deadline, _)| *deadline)
    }
}

impl Thread {
    pub(super) fn is_complete(&self) -> bool {
        self.missing.is_empty()
    }

    pub(super) fn replied_to(&self) -> Option<&Message> {
        self.found.iter().find(|found| Some(found.id) == self.annotation.reply_to)
    }

    pub(super) fn earlier_versions(&self) -> impl Iterator<Item = &Message> {
        self.found.iter().filter(|found| self.annotation.replaces.contains(&found.id))
    }
}
