//! The *board*: the list of open alerts, and of who has taken each.
//!
//! Alerts are ordinary chat messages, which a monitoring system posts through a webhook. People answer them with
//! replies. For example, a hook posts `[FIRING] Disk full`, Ana replies `ack`, and the hook later posts
//! `[RESOLVED] Disk full`. The board lists that alert as open, then as taken by Ana, and then drops it.
//!
//! The board is not replicated. Each member applies those messages to its own table in the order of the log, so
//! members with the same history agree. An alert must not wait for a quorum, so a message also counts as soon as it
//! arrives, but only *tentatively*. Whenever the log confirms messages, the board undoes the tentative changes, applies
//! the confirmed messages, and then applies again those that are still unconfirmed.
//!
//! The confirmed rows are stored together with the position in the log that they cover. An alert therefore stays open
//! after `--keep` has deleted its messages, and a restart reads only the entries after that position.

mod action;
mod backfill;
mod choice;
mod extra;
mod fold;
mod open_alert;
mod post;
mod reader;
mod routes;
mod row;
mod scanner;
mod stored;
mod table;
#[cfg(test)]
mod tests;
mod view;

use std::ops::Range;
use std::time::Instant;

use group::{Group, Message, Now, Record, Restored, Timestamp};
use history::Session;
use tracing::{info, warn};

pub use self::action::{closing_text, taking_text};
use self::backfill::Backfill;
pub(crate) use self::backfill::Missed;
pub use self::choice::Choice;
use self::fold::Input;
pub use self::open_alert::OpenAlert;
pub(crate) use self::post::Post;
pub use self::reader::StoredLog;
use self::reader::{LogReader, Step};
pub use self::row::{Key, Row};
use self::scanner::{Scanned, Scanner, Wanted};
use self::stored::StoredBoard;
pub use self::table::MAX_ALERTS;
pub(crate) use self::table::Table;
pub use self::view::View;
use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::holdback::has_facts;
use crate::output::{Outbox, Output};

const LOG_TARGET: &str = "member::board";

/// The number of entries after which the position is stored even if no row has changed. A restart reads them again.
const SAVE_INTERVAL: u64 = 4_096;

/// The most unconfirmed messages that are applied tentatively. Any others count once they are confirmed.
const MAX_UNCONFIRMED: usize = 16_384;

/// Keeps the table of alerts in step with the log and with the messages that are on their way into it.
#[derive(Clone, Debug)]
pub struct Board {
    /// The rows of all alerts, including the tentative changes.
    pub table: Table,
    reader: LogReader,
    /// The messages whose changes are tentative, in the order of their arrival.
    unconfirmed: Vec<Input>,
    /// True if `unconfirmed` holds a message that the log had dealt with before it arrived here.
    needs_review: bool,
    /// True if the member has switched to another history, and the table still has the rows of the old one. They are
    /// dropped after the first read, which shows how much of this history is left to read.
    needs_rebuild: bool,
    /// The last index that this member has had in its log. The stored position can be earlier, but only if the entries
    /// between the two have changed no row.
    last_seen_index: u64,
    /// The index of the stored position, or `None` if the member has no disk.
    saved_index: Option<u64>,
    /// True if an alert's text was erased while the reader was behind, so that the row could not be stored at once.
    has_late_erasure: bool,
    /// `None` unless this member pages people.
    backfill: Option<Backfill>,
}

impl Board {
    /// Restores the board from its stored records. If those are damaged, it is built again from the log.
    pub fn new(records: &[Record], disk: Option<&Restored>, has_pager: bool, outbox: &mut Outbox) -> Self {
        let StoredBoard { checkpoint, losses, mut rows } = match StoredBoard::read(records) {
            Some(stored) => stored,
            None => {
                warn!(target: LOG_TARGET, "the stored list of alerts cannot be read, and is built again from the history");
                outbox.push_back(Output::Store(stored::delete_all(records)));
                StoredBoard::default()
            }
        };
        let deletions = extra::restore_all(records, &mut rows);
        if !deletions.is_empty() {
            outbox.push_back(Output::Store(deletions));
        }

        let reader = LogReader::new(checkpoint, disk.is_some());
        Self {
            table: Table::restore(rows, losses),
            last_seen_index: disk.map_or(0, |disk| disk.log.decided),
            saved_index: if disk.is_some() { Some(reader.index) } else { None },
            reader,
            unconfirmed: Vec::new(),
            needs_review: false,
            needs_rebuild: false,
            has_late_erasure: false,
            backfill: if has_pager { Some(Backfill::default()) } else { None },
        }
    }

    /// Applies a message tentatively as soon as it is delivered, so that no alert waits for a quorum.
    pub fn handle_message(&mut self, message: &Message, annotation: &Annotation, chat: &Chat, group: &Group) {
        if self.unconfirmed.len() >= MAX_UNCONFIRMED {
            return;
        }
        let is_by_user = || match group.find_recent(message.id, usize::MAX) {
            Some((_, is_by_user)) => is_by_user,
            // Users have fewer rights than members, so this is the safe guess. The confirmed entry tells the truth.
            None => true,
        };
        let Some(input) = Input::read(message, annotation, None, is_by_user, chat) else { return };
        input.apply(&mut self.table, chat);
        self.unconfirmed.push(input);
        // The reader may have passed this message already. No further entry would then end its tentative state.
        if group.backlog().has_settled(message.id) {
            self.needs_review = true;
        }
    }

    /// Notes that the member has stopped waiting for some messages of a session, and will not deliver them.
    pub fn handle_skipped(&mut self, session: Session, numbers: Range<u64>) {
        if let Some(backfill) = &mut self.backfill {
            backfill.handle_skipped(session, numbers);
        }
    }

    /// Takes the disk's answer to [`ChatDiskAction::ReadLog`](crate::output::ChatDiskAction::ReadLog).
    pub fn handle_stored(&mut self, stored: StoredLog, now: Instant) {
        self.reader.handle_stored(stored, now);
    }

    /// Returns true if [`poll`](Self::poll) has nothing to do. A pager's board is never idle.
    pub fn is_idle(&self, group: &Group) -> bool {
        self.backfill.is_none() && !self.needs_review && self.reader.is_idle(group.history().log())
    }

    /// Reads and applies the next confirmed entries. Returns true if there was work.
    pub fn poll(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        let has_diverged = self.reader.review(group.history().log(), now.instant);
        if has_diverged {
            info!(target: LOG_TARGET, "the list of alerts is built again for another history");
            self.needs_rebuild = true;
        }
        if let Some(backfill) = &mut self.backfill {
            backfill.review(self.reader.is_behind(), group);
        }

        if self.reader.is_behind() {
            // What a message means depends on the gossiped facts, which say which rooms exist and who may close an
            // alert. So reading waits until the member has them.
            let has_read = if has_facts(chat, group) { self.read_next(chat, group, outbox, now.wall) } else { false };
            // A request to the disk is work too.
            return has_read || !outbox.is_empty();
        }
        if self.needs_review {
            self.needs_review = false;
            self.confirm(&[], chat, group);
        }
        false
    }

    /// Erases the texts of the alerts that are retracted.
    pub fn erase(&mut self, chat: &Chat, outbox: &mut Outbox) {
        if !self.table.erase_all(chat) {
            return;
        }
        if self.reader.is_behind() || self.needs_rebuild {
            self.has_late_erasure = true;
        } else {
            self.save(chat, outbox);
        }
    }

    /// Returns true once, when the rows are stored that [`erase`](Self::erase) could not store.
    pub fn take_late_erasure(&mut self) -> bool {
        let is_stored = self.has_late_erasure && !self.table.has_unsaved();
        if is_stored {
            self.has_late_erasure = false;
        }
        is_stored
    }

    /// Returns the confirmed messages that the pager may not have seen, if there are any since the last call.
    pub fn take_missed(&mut self) -> Option<Missed> {
        self.backfill.as_mut()?.take()
    }

    /// Returns the time of the next attempt, if the disk has failed to read the log.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.reader.poll_timeout()
    }

    /// Returns true if the table covers all that the member knows to be confirmed.
    pub fn is_current(&self, group: &Group) -> bool {
        !self.reader.is_behind() && !group.is_catching_up()
    }

    /// Applies the next batch of confirmed entries. Returns false if that must wait for the disk.
    fn read_next(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Timestamp) -> bool {
        let log = group.history().log();
        let wanted = match &self.backfill {
            Some(backfill) => backfill.wanted(),
            None => Wanted::AlertsAndReplies,
        };
        let Some(step) = self.reader.advance(log, wanted, outbox) else { return false };
        let (last_deleted, messages) = match step {
            Step::Gap => (self.reader.index, Vec::new()),
            Step::Messages(messages) => (0, messages),
        };

        // Deleted entries are a loss only if this member has never had them.
        let has_lost_entries = self.last_seen_index < last_deleted;
        if has_lost_entries {
            self.table.losses.gap = Some((last_deleted, now));
        }
        self.last_seen_index = self.last_seen_index.max(self.reader.index);

        let inputs: Vec<_> = messages.iter().filter_map(|scanned| input_of(scanned, chat)).collect();
        if let Some(backfill) = &mut self.backfill {
            backfill.collect(messages, has_lost_entries);
        }
        if self.needs_rebuild {
            self.needs_rebuild = false;
            self.rebuild(last_deleted, chat, group);
        }
        self.confirm(&inputs, chat, group);

        // The reader's checkpoint is the end of the log, so it may be stored only once everything before it is read.
        if !self.reader.is_behind() {
            if let Some(backfill) = &mut self.backfill {
                backfill.forget_settled(log);
            }
            self.save(chat, outbox);
        }
        true
    }

    /// Prepares the table for reading another history, whose entries up to `last_deleted` cannot be read any more.
    fn rebuild(&mut self, last_deleted: u64, chat: &Chat, group: &Group) {
        // Whatever came from later entries is dropped, because the reader brings it back if this history has it.
        self.table.confirm(|table| table.truncate(last_deleted));

        // Messages that only the old history had confirmed are pending again, so they count tentatively.
        self.unconfirmed.clear();
        let mut scanner = Scanner::default();
        for entry in group.history().pool().records() {
            let Some(scanned) = scanner.read(&entry, None, Wanted::AlertsAndReplies) else { continue };
            let Some(input) = input_of(&scanned, chat) else { continue };
            self.unconfirmed.push(input);
            if self.unconfirmed.len() == MAX_UNCONFIRMED {
                break;
            }
        }
        apply_all(&self.unconfirmed, &mut self.table, chat);
    }

    /// Applies confirmed messages for good, and then repeats the tentative changes on top of them.
    fn confirm(&mut self, confirmed: &[Input], chat: &Chat, group: &Group) {
        let count_before = self.unconfirmed.len();
        // While the reader is behind, a confirmed message may still lie ahead of it, and must go on counting.
        if !self.reader.is_behind() {
            self.unconfirmed.retain(|input| !group.backlog().has_settled(input.stamp.id));
        }
        if confirmed.is_empty() && self.unconfirmed.len() == count_before {
            return;
        }
        self.table.confirm(|table| apply_all(confirmed, table, chat));
        apply_all(&self.unconfirmed, &mut self.table, chat);
    }

    /// Stores the changed rows and the position in one transaction, so that they agree after a crash.
    fn save(&mut self, chat: &Chat, outbox: &mut Outbox) {
        // A message may have been read from the disk before it was erased there.
        self.table.erase_unsaved(chat);
        // The changes are taken even without a disk, or they would pile up.
        let mut records = self.table.take_records();
        let Some(saved_index) = self.saved_index else { return };

        let index = self.reader.index;
        let has_unsaved_gap = match self.table.losses.gap {
            Some((last_deleted, _)) => saved_index < last_deleted.min(index),
            None => false,
        };
        // In another history, the reader can also be before the stored position.
        let has_moved_far = saved_index.abs_diff(index) >= SAVE_INTERVAL;
        if !records.is_empty() || has_unsaved_gap || has_moved_far {
            self.saved_index = Some(index);
            records.push(stored::header_record(&self.reader.checkpoint, self.table.losses));
            outbox.push_back(Output::Store(records));
        }
    }
}

fn input_of(scanned: &Scanned, chat: &Chat) -> Option<Input> {
    Input::read(&scanned.message, &scanned.annotation, scanned.index, || scanned.is_by_user, chat)
}

fn apply_all(inputs: &[Input], table: &mut Table, chat: &Chat) {
    for input in inputs {
        input.apply(table, chat);
    }
}
