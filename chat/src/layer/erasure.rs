//! Erases retracted text wherever this member keeps it.
//!
//! When Ana retracts a message, each member that hears of it first erases the text in memory, so that it sends it to
//! nobody and never stores it again. It then asks its disk to erase the copies there, with [`ChatDiskAction::Erase`].
//! The disk gets one such request at a time, and later retractions gather for the next.
//!
//! None of this happens below level 4. On reaching that level, and at each start, the member erases all that was ever
//! retracted. That also finishes whatever an earlier run had left undone.

use std::sync::Arc;
use std::time::{Duration, Instant};

use group::service::Level;
use group::{Group, Now};

use crate::chat::Chat;
use crate::messages::erasure::Eraser;
use crate::output::{ChatDiskAction, Outbox, Output};

/// The pause after the disk could not be read.
const RETRY: Duration = Duration::from_secs(2);

/// Erases retracted texts in memory, and has the disk erase its copies, one request at a time.
#[derive(Clone, Debug)]
pub struct Erasure {
    has_disk: bool,
    /// What the disk has not been asked to erase yet.
    waiting: Option<Eraser>,
    /// What it is erasing.
    under_way: Option<Eraser>,
    retry_at: Option<Instant>,
}

impl Erasure {
    /// Creates the part, with nothing to erase yet.
    pub fn new(has_disk: bool) -> Self {
        Self { has_disk, waiting: None, under_way: None, retry_at: None }
    }

    /// Returns true if there is nothing further to erase, or the disk must first finish its current request.
    pub fn is_idle(&self, chat: &Chat, group: &Group) -> bool {
        let has_request = self.waiting.is_some() && self.under_way.is_none();
        !must_begin(chat, group) && !chat.has_erasure() && !has_request
    }

    /// Erases the messages in the group's memory that have become due. Returns true if there was work.
    pub fn erase_in_memory(&mut self, chat: &mut Chat, group: &mut Group, now: Now) -> bool {
        let begins = must_begin(chat, group);
        if begins {
            chat.begin_level_4();
        }
        let Some(news) = chat.poll_erasure() else { return begins };
        group.erase(&news, Arc::new(chat.eraser()), now);
        self.add(news);
        true
    }

    /// Has the disk clear its files of the records that were replaced, even if it has no message to erase.
    pub fn clear_files(&mut self, chat: &Chat) {
        self.add(chat.eraser().without_messages());
    }

    /// Gives the disk its next request, if it is ready for one. Returns true if it did.
    ///
    /// The group's outputs so far must be in the outbox or beyond, because the disk erases only what it has got by
    /// then.
    pub fn ask_disk(&mut self, outbox: &mut Outbox, now: Instant) -> bool {
        if self.under_way.is_some() || self.retry_at.is_some_and(|at| now < at) {
            return false;
        }
        self.retry_at = None;
        let Some(eraser) = self.waiting.take() else { return false };
        outbox.push_back(Output::Disk(ChatDiskAction::Erase(eraser.clone())));
        self.under_way = Some(eraser);
        true
    }

    /// Takes the disk's answer.
    pub fn handle_erased(&mut self, is_done: bool, now: Instant) {
        let Some(eraser) = self.under_way.take() else { return };
        if !is_done {
            let later = self.waiting.replace(eraser);
            later.into_iter().for_each(|later| self.add(later));
            self.retry_at = Some(now + RETRY);
        }
    }

    /// Returns true until the disk has erased all that is due.
    pub fn is_unfinished(&self) -> bool {
        self.under_way.is_some() || self.waiting.is_some()
    }

    /// Returns the time of the next attempt, if the disk has failed to erase.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.retry_at
    }

    fn add(&mut self, news: Eraser) {
        match &mut self.waiting {
            Some(waiting) => waiting.absorb(news),
            None if self.has_disk => self.waiting = Some(news),
            None => {}
        }
    }
}

fn must_begin(chat: &Chat, group: &Group) -> bool {
    !chat.is_erasing() && group.level() >= Level::FOUR
}
