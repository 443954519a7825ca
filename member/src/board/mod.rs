//! The open alerts, and who has them.
//!
//! Nothing here is replicated. Each member folds the hooks' messages and the replies to them into its own table, so members
//! with the same history agree. The table is stored with the position that it covers, and thus outlives `--keep`.

mod choice;
mod extra;
mod fold;
mod follower;
mod row;
mod table;
#[cfg(test)]
mod tests;
mod view;

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Instant;

use chat::{Annotation, Chat, Record};
use group::{Group, Message, Now, Restored, Timestamp};
use history::{MessageId, Session};
use overlay::decode;
use tracing::{info, warn};

pub use self::choice::Choice;
use self::extra::Extra;
use self::fold::Input;
pub use self::fold::{closing_text, taking_text};
pub use self::follower::StoredLog;
use self::follower::{Bookmark, Follower, Scanned, Scanner, Step, Wanted};
pub(crate) use self::row::{Key, Row};
use self::table::Losses;
pub use self::table::MAX_ALERTS;
pub(crate) use self::table::Table;
pub use self::view::{OpenAlert, View};
use crate::holdback::has_facts;
use crate::output::{Outbox, Output};

/// The most entries after the stored position, which a restart reads again.
const SAVE_INTERVAL: u64 = 4_096;

/// The most unconfirmed messages that count. Any others do once they are confirmed.
const MAX_UNCONFIRMED: usize = 16_384;

/// The most ranges of skipped messages that a pager still looks for. It has reported each as a loss.
const MAX_SKIPPED: usize = 256;

#[derive(Clone, Debug)]
pub(crate) struct Board {
    pub(crate) table: Table,
    follower: Follower,
    /// The messages whose changes are tentative, in the order of their arrival.
    unconfirmed: Vec<Input>,
    /// True if some of those may have been confirmed.
    needs_review: bool,
    /// True if the table has rows of another history, which go once it is known how much of this one can be read.
    is_foreign: bool,
    /// The last index that this member has had. The stored position lags behind it only over entries without alerts.
    known: u64,
    /// The stored position, if there is a disk.
    saved: Option<u64>,
    /// What a pager has not seen yet, if there is one.
    missed: Option<Missed>,
    /// The messages that the member has stopped waiting for. A pager needs them if the log brings them after all.
    skipped: VecDeque<(Session, Range<u64>)>,
}

/// The messages that have reached the log while the member started or returned. Events show only the last of them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Missed {
    pub(crate) messages: Vec<(Message, Annotation)>,
    /// Those that were skipped, and confirmed later.
    pub(crate) late: Vec<(Message, Annotation)>,
    /// True if some were no longer to be had.
    pub(crate) has_gap: bool,
    is_over: bool,
}

impl Board {
    pub(crate) fn new(records: &[Record], disk: Option<&Restored>, has_pager: bool, outbox: &mut Outbox) -> Self {
        let own = || records.iter().filter(|record| record.kind == Record::ALERT);
        let ((bookmark, losses), mut rows) = restore(own()).unwrap_or_else(|| {
            warn!("the stored list of alerts cannot be read, and is built again from the history");
            outbox.push_back(Output::Store(own().map(|record| Record { value: None, ..record.clone() }).collect()));
            Default::default()
        });
        restore_extras(records, &mut rows, outbox);
        let follower = Follower::new(bookmark, disk.is_some());
        Self {
            table: Table::restore(rows, losses),
            known: disk.map_or(0, |disk| disk.log.decided),
            saved: disk.map(|_| follower.index),
            follower,
            unconfirmed: Vec::new(),
            needs_review: false,
            is_foreign: false,
            missed: has_pager.then(Missed::default),
            skipped: VecDeque::new(),
        }
    }

    /// Takes a message on its way to the readers, so that no alert waits for a quorum.
    pub(crate) fn handle_message(&mut self, message: &Message, annotation: &Annotation, chat: &Chat, group: &Group) {
        let is_by_user = || group.find_recent(message.id, usize::MAX).is_none_or(|(_, is_by_user)| is_by_user);
        if self.unconfirmed.len() < MAX_UNCONFIRMED
            && let Some(input) = Input::read(message, annotation, None, is_by_user, chat)
        {
            input.apply(&mut self.table, chat);
            self.unconfirmed.push(input);
            self.needs_review |= group.has_settled(message.id);
        }
    }

    pub(crate) fn handle_skipped(&mut self, session: Session, numbers: Range<u64>) {
        if self.missed.is_some() {
            self.skipped.push_front((session, numbers));
            self.skipped.truncate(MAX_SKIPPED);
        }
    }

    pub(crate) fn handle_stored(&mut self, stored: StoredLog, now: Instant) {
        self.follower.handle_stored(stored, now);
    }

    pub(crate) fn is_idle(&self, group: &Group) -> bool {
        self.missed.is_none() && !self.needs_review && self.follower.is_idle(group.history().log())
    }

    /// Follows the log. Returns true if there was work.
    pub(crate) fn poll(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        if self.follower.review(group.history().log(), now.instant) {
            info!("the list of alerts is built again for another history");
            self.is_foreign = true;
        }
        if let Some(missed) = &mut self.missed {
            let is_done = missed.is_over || !self.follower.is_behind();
            missed.is_over = is_done && group.is_member() && !group.is_catching_up();
        }
        if self.follower.is_behind() {
            // The facts say which rooms exist, and who may close an alert.
            return has_facts(chat, group) && self.advance(chat, group, outbox, now.wall) || !outbox.is_empty();
        }
        if std::mem::take(&mut self.needs_review) {
            self.confirm(&[], chat, group);
        }
        false
    }

    pub(crate) fn take_missed(&mut self) -> Option<Missed> {
        let missed = self.missed.as_mut().filter(|it| !it.messages.is_empty() || !it.late.is_empty() || it.has_gap)?;
        Some(std::mem::replace(missed, Missed { is_over: missed.is_over, ..Missed::default() }))
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.follower.poll_timeout()
    }

    /// Returns true if the table covers all that the member knows to be confirmed.
    pub(crate) fn is_current(&self, group: &Group) -> bool {
        !self.follower.is_behind() && !group.is_catching_up()
    }

    fn advance(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Timestamp) -> bool {
        let is_returning = self.missed.as_ref().is_some_and(|missed| !missed.is_over);
        let wanted = if is_returning || !self.skipped.is_empty() { Wanted::All } else { Wanted::AlertsAndReplies };
        let (gap, messages) = match self.follower.advance(group.history().log(), wanted, outbox) {
            None => return false,
            Some(Step::Gap) => (Some(self.follower.index), Vec::new()),
            Some(Step::Messages(messages)) => (None, messages),
        };
        let is_lost = gap.is_some_and(|gap| self.known < gap);
        if is_lost {
            self.table.losses.gap = Some((self.follower.index, now));
        }
        self.known = self.known.max(self.follower.index);
        let inputs: Vec<_> = messages.iter().filter_map(|scanned| input_of(scanned, chat)).collect();
        self.note_missed(messages, is_lost);
        if std::mem::take(&mut self.is_foreign) {
            self.start_over(gap.unwrap_or_default(), chat, group);
        }
        self.confirm(&inputs, chat, group);
        if !self.follower.is_behind() {
            self.skipped.retain(|(session, numbers)| group.history().log().applied().next(*session) < numbers.end);
            self.save(outbox);
        }
        true
    }

    /// Keeps for the pager those messages that no event may have shown.
    fn note_missed(&mut self, messages: Vec<Scanned>, is_lost: bool) {
        let Some(missed) = &mut self.missed else { return };
        let was_skipped = |id: MessageId| {
            self.skipped.iter().any(|(session, numbers)| *session == id.session && numbers.contains(&id.number))
        };
        missed.has_gap = is_lost && !missed.is_over;
        for Scanned { message, annotation, .. } in messages {
            if was_skipped(message.id) {
                missed.late.push((message, annotation));
            } else if !missed.is_over {
                missed.messages.push((message, annotation));
            }
        }
    }

    /// Keeps only what came from the entries that are gone. The messages that have lost their places wait again.
    fn start_over(&mut self, last_gone: u64, chat: &Chat, group: &Group) {
        self.table.confirm(|table| table.truncate(last_gone));
        let mut scanner = Scanner::default();
        let waiting =
            group.history().pool().lines().filter_map(|say| scanner.read(&say, None, Wanted::AlertsAndReplies));
        self.unconfirmed = waiting.filter_map(|scanned| input_of(&scanned, chat)).take(MAX_UNCONFIRMED).collect();
        self.unconfirmed.iter().for_each(|input| input.apply(&mut self.table, chat));
    }

    /// Applies confirmed messages beneath those that are still unconfirmed.
    fn confirm(&mut self, inputs: &[Input], chat: &Chat, group: &Group) {
        let before = self.unconfirmed.len();
        if !self.follower.is_behind() {
            self.unconfirmed.retain(|input| !group.has_settled(input.stamp.id));
        }
        if !inputs.is_empty() || self.unconfirmed.len() < before {
            self.table.confirm(|table| inputs.iter().for_each(|input| input.apply(table, chat)));
            self.unconfirmed.iter().for_each(|input| input.apply(&mut self.table, chat));
        }
    }

    /// The rows and their position go into one transaction.
    fn save(&mut self, outbox: &mut Outbox) {
        let mut records = self.table.take_records();
        let gap = self.table.losses.gap.map_or(0, |(index, _)| index.min(self.follower.index));
        if let Some(saved) = &mut self.saved
            && (!records.is_empty() || *saved < gap || saved.abs_diff(self.follower.index) >= SAVE_INTERVAL)
        {
            *saved = self.follower.index;
            records.push(Record::put(Record::ALERT, &None::<Key>, &(&self.follower.bookmark, self.table.losses)));
            outbox.push_back(Output::Store(records));
        }
    }
}

fn input_of(scanned: &Scanned, chat: &Chat) -> Option<Input> {
    Input::read(&scanned.message, &scanned.annotation, scanned.index, || scanned.is_by_user, chat)
}

fn restore<'a>(records: impl Iterator<Item = &'a Record>) -> Option<((Bookmark, Losses), Vec<Row>)> {
    let mut head = Default::default();
    let mut rows = Vec::new();
    for Record { key, value, .. } in records {
        match decode::<Option<Key>>(key).ok()? {
            None => head = decode(value.as_ref()?).ok()?,
            Some(_) => rows.push(decode(value.as_ref()?).ok().filter(|row: &Row| !row.posts.is_empty())?),
        }
    }
    Some((head, rows))
}

/// Completes the rows with their newer parts. Deletes those whose rows version 0.1.4 has dropped after a rollback.
fn restore_extras(records: &[Record], rows: &mut [Row], outbox: &mut Outbox) {
    let mut rows: BTreeMap<Key, &mut Row> = rows.iter_mut().map(|row| (row.key(), row)).collect();
    let mut orphans = Vec::new();
    for record in records.iter().filter(|record| record.kind == Record::ALERT_EXTRA) {
        let row = decode::<Key>(&record.key).ok().and_then(|key| rows.get_mut(&key));
        let extra = record.value.as_ref().and_then(|value| decode::<Extra>(value).ok());
        match row.zip(extra) {
            Some((row, extra)) => extra.restore(row),
            None => orphans.push(Record { value: None, ..record.clone() }),
        }
    }
    if !orphans.is_empty() {
        outbox.push_back(Output::Store(orphans));
    }
}
