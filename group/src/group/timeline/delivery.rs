//! Tells the application of each record once, and of every change of its index.
//!
//! A chat message, a vote or a program's own data first arrives in the pool as an unconfirmed record, and then the log
//! gives it an index. When Ana writes to the group, Ben gets:
//!
//! 1. [`Event::Message`], as soon as the pool or the log has the message, whichever is first.
//! 2. [`Event::Confirmed`] with the index, when the log has decided it.
//! 3. Rarely, [`Event::Unconfirmed`]: two histories have met, and Ben's member has given up its own. The message
//!    returns to the pool, and gets another `Confirmed` with its new index, but no second `Message`.
//!
//! When Ben joins, the leader's welcome brings him the last confirmed records. He is shown these and the pool as
//! *earlier* records. His log then catches up to that point without showing any chat. `recent.rs` keeps track of this,
//! by the log's lineage, which says to which history each index belongs.
//!
//! A second history, or branch of the log, arises if members found a group apart, or go on without lost voters. An
//! author's records are numbered within its session, which ends with its process. `Body::is_line` is true only for
//! chat.
//!
//! This module also has the disk keep each record for as long as it is unconfirmed, so that it survives a restart.

use std::collections::BTreeSet;
use std::time::Instant;

use history::{Batch, Entry, History, Index, Lineage, LogRecord, MessageId, Piece};
use overlay::PeerId;
use tracing::{info, warn};

use super::event::Decided;
use super::listing::{indexed, message_of};
use super::query::Lookup;
use super::recent::Recent;
use super::stored::StoredWrites;
use crate::body::{Body, own_entry};
use crate::event::{Event, Message};
use crate::fold::is_step;
use crate::group::outbox::Outbox;
use crate::group::output::Output;
use crate::layer::{self, LayerInput};
use crate::news::News;
use crate::service::machine;

/// What the application has been told of the records.
#[derive(Clone, Debug)]
pub(super) struct Delivery {
    recent: Recent,
    /// The records that are owed a `Confirmed` even if they turn up in the earlier part of the log: those that were
    /// shown as earlier ones without an index, and those that have lost their index.
    awaiting_index: BTreeSet<MessageId>,
    has_disk: bool,
    /// The unconfirmed records on the disk that must not survive a switch of history.
    pub(super) stored: StoredWrites,
}

/// Whether a record is from before this member joined or restarted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Age {
    Earlier,
    New,
}

impl Delivery {
    pub(super) fn new(recent: Recent, has_disk: bool) -> Self {
        Self { recent, awaiting_index: BTreeSet::new(), has_disk, stored: StoredWrites::default() }
    }

    pub(super) fn recent(&self) -> &Recent {
        &self.recent
    }

    pub(super) fn recent_mut(&mut self) -> &mut Recent {
        &mut self.recent
    }

    pub(super) fn has_disk(&self) -> bool {
        self.has_disk
    }

    /// Takes the records that the last run left on the disk as unconfirmed, and reconciles them with the restored log.
    pub(super) fn resume(&mut self, stored_lines: Vec<LogRecord>, history: &History<PeerId>, outbox: &mut Outbox) {
        let applied = history.log().applied();
        for record in stored_lines {
            let MessageId { session, number } = record.id;
            if number < applied.next(session) {
                // The last run ended after the record was confirmed, but before it was deleted.
                outbox.push(Output::Forget(session, number..number + 1));
            } else {
                self.stored.note_kept(&record.into());
            }
        }
        // Records that the log has accepted but not decided need a copy outside it, since a leader may still cut them
        // off.
        history.log().undecided_records().for_each(|lines| self.store(lines.clone(), outbox));
    }

    /// Shows the earlier records: first the last confirmed ones, and then those in the pool.
    pub(super) fn deliver_earlier(&mut self, history: &History<PeerId>, outbox: &mut Outbox) {
        self.replay_annotations(history, outbox);
        let confirmed = self.recent.deliver();
        for (index, record) in confirmed.iter().filter(|(_, record)| Body::is_line(&record.body)) {
            show(record, Age::Earlier, outbox);
            outbox.emit(Event::Confirmed { id: record.id, index: *index });
        }
        // The group may have confirmed the pool's records long ago, while this member was away. Its log will then bring
        // their indexes among the earlier entries, which are otherwise not reported.
        let confirmed_ids: BTreeSet<_> = confirmed.iter().map(|(_, record)| record.id).collect();
        for record in history.pool().records().filter(|record| !confirmed_ids.contains(&record.id)) {
            self.awaiting_index.insert(record.id);
            show(&record, Age::Earlier, outbox);
        }
    }

    /// Passes the annotations among the earlier records to the layers above the group. Each has the metadata of the
    /// next record, such as what it replies to.
    pub(super) fn replay_annotations(&self, history: &History<PeerId>, outbox: &mut Outbox) {
        let confirmed = self.recent.lines().into_iter().map(|(_, record)| record);
        confirmed.chain(history.pool().records()).for_each(|record| outbox.annotate(record.id, &record.body));
    }

    /// Shows and stores the records that have arrived in the pool, or reports those that never will.
    pub(super) fn handle_pool_event(&mut self, event: history::Event, outbox: &mut Outbox) {
        match event {
            history::Event::Delivered(lines) => {
                self.show_new(&lines, outbox);
                self.store(lines, outbox);
            }
            history::Event::Skipped { session, from, to } => {
                info!(%session, from, to, "lines that nobody has any longer");
                outbox.extend(LayerInput::Skipped(session, from..to));
                outbox.emit(Event::Skipped { lines: to.saturating_sub(from) });
            }
        }
    }

    /// Reports the indexes of decided records, and first shows those that did not come through the pool.
    pub(super) fn confirm(&mut self, decided: &Decided, lineage: &Lineage<PeerId>, outbox: &mut Outbox) {
        // A skip passes over a session's records below `next`. They will never be confirmed, so their copies can go.
        if let Piece::Other(entry) = &decided.piece
            && let Entry::Skip { session, next } = **entry
        {
            self.stored.forget_below(session, next, outbox);
        }
        let Some(lines) = decided.piece.records() else { return };
        // A record can be in the log twice, and only its first index counts.
        if !decided.applies {
            return;
        }
        if self.has_disk {
            self.stored.note_confirmed(lines);
            outbox.push(Output::Forget(lines.session(), lines.numbers()));
        }
        self.recent.remember(decided.index, lines);
        if self.recent.is_earlier(decided.index, lineage) {
            return self.confirm_by_kind(decided.index, lines, Age::Earlier, outbox);
        }
        if let Some(unseen) = &decided.unseen {
            self.show_new(unseen, outbox);
        }
        // In the usual case, one output confirms the whole batch, and no record needs to be looked at by itself. That
        // will not do if a record may have to be struck off `awaiting_index`, or is of a kind with other events.
        let is_plain_chat = self.awaiting_index.is_empty() && lines.bodies().all(Body::is_line);
        if !is_plain_chat {
            self.confirm_by_kind(decided.index, lines, Age::New, outbox);
        } else if let Some(confirmations) = News::confirmed(decided.index, lines) {
            outbox.emit_all(confirmations);
        }
    }

    /// Takes back the index of an entry, because the log is giving up its history for another.
    pub(super) fn handle_undecided(
        &mut self,
        index: Index,
        entry: &Entry<PeerId>,
        history: &mut History<PeerId>,
        outbox: &mut Outbox,
        now: Instant,
    ) {
        // The log may already hold the new history. Of that, the application knows only what the former one shares.
        let shared = self.recent.shared_with(history.log().lineage());
        self.retract_welcome(shared.min(index.number() - 1), history, outbox, now);
        self.recent.handle_undecided(index);
        let Entry::Record(record) = entry else { return };

        // The application must not hear of the loss of an index that it was never told. It is told none for internal
        // records, such as votes and the commands for locks, or for annotations. After a restart it is told only some
        // of those on the disk.
        let is_internal = is_step(&record.body) || record.body.starts_with(&machine::COMMAND);
        let has_events = !is_internal && layer::annotation(&record.body).is_none();
        if self.recent.was_shown(index) && has_events {
            self.unconfirm(record.id, index, outbox);
        }
        // The record waits again. With fixed voters, anything but chat is stored as a placeholder without its body,
        // because replaying an old write in the new history could overwrite a later one.
        let waiting = history.withholding().filter().withhold_record(record.clone());
        self.store(waiting.into(), outbox);
    }

    /// Stores records that the log had accepted and has now dropped. The disk may have had them only as part of the
    /// log, and this member may be the last to have them.
    pub(super) fn handle_dropped(&mut self, batches: Vec<Batch>, history: &History<PeerId>, outbox: &mut Outbox) {
        let applied = history.log().applied();
        for batch in batches {
            if let Some(unconfirmed) = batch.numbered(applied.next(batch.session())..u64::MAX) {
                self.store(unconfirmed, outbox);
            }
        }
    }

    /// Takes back the indexes that have become void without an event of the log for each. The application has been told
    /// of the present log up to the index `reported`.
    pub(super) fn retract(&mut self, reported: u64, history: &mut History<PeerId>, outbox: &mut Outbox, now: Instant) {
        // Indexes are taken back from the last to the first, and those of the welcome lie beyond those of the log.
        self.retract_welcome(reported, history, outbox, now);
        self.retract_after_install(history, outbox, now);
    }

    /// Reports each of the decided records from the index `first` on according to its kind.
    fn confirm_by_kind(&mut self, first: Index, lines: &Batch, age: Age, outbox: &mut Outbox) {
        // A batch of a program's entries travels to the application as one output, as a batch of messages does.
        if let Some(entries) = News::of_entries(first, lines) {
            for id in lines.ids() {
                self.awaiting_index.remove(&id);
            }
            return outbox.emit_all(entries);
        }
        for (index, record) in indexed(first, lines) {
            let was_awaited = self.awaiting_index.remove(&record.id);
            outbox.annotate(record.id, &record.body);
            if !Body::is_line(&record.body) {
                if let Some(entry) = own_entry(index, &record) {
                    outbox.emit(Event::Entry(entry));
                }
            } else if was_awaited || age == Age::New {
                // Any other earlier message was either shown together with its index, or is too old to be shown.
                outbox.emit(Event::Confirmed { id: record.id, index });
            }
        }
    }

    /// Shows the chat messages in a batch, except those that the application has seen as earlier ones.
    fn show_new(&self, lines: &Batch, outbox: &mut Outbox) {
        lines.ids().zip(lines.bodies()).for_each(|(id, body)| outbox.annotate(id, body));
        // Any other record has an event only when it is confirmed, and the readers need not wake before that.
        if !lines.bodies().any(Body::is_line) {
            return;
        }
        // Usually the whole batch is new, and becomes a single output.
        let are_all_new = !lines.ids().any(|id| self.recent.was_delivered(id));
        if are_all_new && let Some(messages) = News::messages(lines) {
            return outbox.emit_all(messages);
        }
        for record in lines.records().filter(|record| !self.recent.was_delivered(record.id)) {
            show(&record, Age::New, outbox);
        }
    }

    /// Keeps records on the disk, if there is one, until they are confirmed.
    fn store(&mut self, lines: Batch, outbox: &mut Outbox) {
        if self.has_disk {
            self.stored.note_kept(&lines);
            outbox.push(Output::Keep(lines));
        }
    }

    /// Reports that a record has lost its index, and makes sure that its next one is reported too.
    fn unconfirm(&mut self, id: MessageId, was: Index, outbox: &mut Outbox) {
        self.awaiting_index.insert(id);
        outbox.emit(Event::Unconfirmed { id, was });
    }

    /// Takes back the indexes of the welcome if the log turns out to have another history there. The application has
    /// been told of the present log up to the index `reported`.
    fn retract_welcome(&mut self, reported: u64, history: &mut History<PeerId>, outbox: &mut Outbox, now: Instant) {
        let log = history.log();
        if !self.recent.is_refuted(log.lineage(), log.decided()) {
            return;
        }
        let refuted = self.recent.forget_welcome(log.lineage());
        for (was, record) in refuted.iter().filter(|(_, record)| Body::is_line(&record.body)) {
            self.unconfirm(record.id, *was, outbox);
        }
        // The log may have passed such a record already, at another index. It will not report that again, so do it
        // here.
        let confirmed = Lookup::new(history, &self.recent).confirmed_from(Index::FIRST);
        let passed = confirmed.take_while(|(index, _)| index.number() <= reported);
        for (index, record) in passed.filter(|(_, record)| refuted.iter().any(|(_, line)| line.id == record.id)) {
            let was_awaited = self.awaiting_index.remove(&record.id);
            if was_awaited {
                outbox.emit(Event::Confirmed { id: record.id, index });
            }
        }
        self.reoffer(refuted, history, outbox, now);
    }

    /// Takes back the indexes of a history that the log has left in one step, by installing a snapshot or beginning
    /// anew. The log did not have those records in memory any more, and so could not report them.
    fn retract_after_install(&mut self, history: &mut History<PeerId>, outbox: &mut Outbox, now: Instant) {
        let log = history.log();
        let lost = self.recent.follow_log(log.lineage(), log.snapshot_installs(), log.first_in_memory() - 1);
        for (was, record) in &lost {
            if Body::is_line(&record.body) && self.recent.was_shown(*was) {
                self.unconfirm(record.id, *was, outbox);
            }
        }
        self.reoffer(lost, history, outbox, now);
    }

    /// Returns records that have lost their indexes to the pool and the disk, so that they are confirmed again. These
    /// are only the last ones. A member with a disk offers the older ones from there, through `history::Salvage`.
    fn reoffer(
        &mut self,
        lost: Vec<(Index, LogRecord)>,
        history: &mut History<PeerId>,
        outbox: &mut Outbox,
        now: Instant,
    ) {
        // With fixed voters, only chat may move to another history.
        let lines: Vec<LogRecord> =
            lost.into_iter().map(|(_, record)| record).filter(|record| history.repeats(record)).collect();
        history.take_back(lines.clone(), now);
        Batch::gather(lines).into_iter().for_each(|batch| self.store(batch, outbox));
    }
}

/// Shows a record to the application if it is a chat message. Other records have no event before they are confirmed.
fn show(record: &LogRecord, age: Age, outbox: &mut Outbox) {
    if !Body::is_line(&record.body) {
        return;
    }
    match message_of(record) {
        Some(message) => outbox.emit(Event::Message(Message { earlier: age == Age::Earlier, ..message })),
        None => warn!(id = %record.id, "an invalid line"),
    }
}
