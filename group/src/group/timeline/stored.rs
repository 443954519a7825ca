//! Tracks the unconfirmed writes on the disk, so that a restart cannot carry them into another history.
//!
//! A member stores its unconfirmed records, and proposes them again after a restart. Suppose that host a has stored
//! `put x 1`, and then gives up its history, its branch of the replicated log, for one in which x has since become 2.
//! If a restarted, the old `put` would overwrite the newer value. So in a group whose voters were fixed with
//! `--voters`, every record but chat counts as a *write*, and when the log switches histories, each stored write is
//! replaced by a placeholder: its number without its body (`docs/decisions/036-placeholders.md`).
//!
//! That needs a list of the stored writes, which this module keeps in memory. The pool of unconfirmed records cannot
//! supply it, because the pool also drops records that only the leader knows to be confirmed, while they are still
//! stored.
//!
//! A record is identified by its session, which is one run of its author, and its number in that session. The numbers
//! have no gaps, and a record waits for those before it. That is why a write cannot simply be deleted.

use std::collections::BTreeMap;

use history::{Batch, DedupTable, History, Session};
use overlay::PeerId;

use crate::group::outbox::Outbox;
use crate::group::output::Output;
use crate::layer::is_chat;

/// A copy of the unconfirmed batches on the disk that have anything but chat.
#[derive(Clone, Debug, Default)]
pub(super) struct StoredWrites {
    /// The batches may overlap. They share their bytes with the pool, so the copy costs little.
    batches: BTreeMap<Span, Batch>,
    /// The number of switches of history after which the stored writes were replaced.
    handled_switches: u64,
}

/// The numbers `start..end` of a batch. `end` comes first, so that batches sort in the order in which the log finishes
/// with them, and the finished ones of a session form one range of keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Span {
    session: Session,
    end: u64,
    start: u64,
}

impl StoredWrites {
    /// Notes that the disk has these unconfirmed records.
    pub(super) fn note_kept(&mut self, lines: &Batch) {
        if !lines.bodies().all(is_chat) {
            let span = Span { session: lines.session(), end: lines.numbers().end, start: lines.numbers().start };
            self.batches.insert(span, lines.clone());
        }
    }

    /// Notes that these records are confirmed. The caller deletes them from the disk.
    pub(super) fn note_confirmed(&mut self, lines: &Batch) {
        self.remove_below(lines.session(), lines.numbers().end);
    }

    /// Deletes a session's records below `next` from the disk, as far as they are in tracked batches, because the log
    /// has skipped them. They will never be confirmed, which is what deletes other records.
    pub(super) fn forget_below(&mut self, session: Session, next: u64, outbox: &mut Outbox) {
        let spans = self.batches.range(Span { session, end: 0, start: 0 }..).map(|(span, _)| span);
        for span in spans.take_while(|span| span.session == session).filter(|span| span.start < next) {
            outbox.push(Output::Forget(session, span.start..span.end.min(next)));
        }
        self.remove_below(session, next);
    }

    /// Deletes the batches that a newly installed snapshot covers, since no confirmation will come for them. `applied`
    /// has the number of the next record that the log expects of each session.
    pub(super) fn forget_applied(&mut self, applied: &DedupTable, outbox: &mut Outbox) {
        self.batches.retain(|span, _| {
            let is_covered = span.end <= applied.next(span.session);
            if is_covered {
                outbox.push(Output::Forget(span.session, span.start..span.end));
            }
            !is_covered
        });
    }

    /// Replaces the stored writes by placeholders if the log has switched histories since the last call.
    ///
    /// Call it before taking the log's next write. Otherwise a crash could leave the old writes beside the new log.
    pub(super) fn withhold_after_switch(&mut self, history: &History<PeerId>, outbox: &mut Outbox) {
        let switches = history.withholding().changes();
        if self.handled_switches == switches {
            return;
        }
        self.handled_switches = switches;
        let filter = history.withholding().filter();
        let applied = history.log().applied();
        for batch in self.batches.values() {
            // A record that the new log has already passed cannot take effect again.
            let Some(waiting) = batch.numbered(applied.next(batch.session())..u64::MAX) else { continue };
            if filter.has_writes(&waiting) {
                // Storing a record replaces the one with the same id.
                for lines in filter.withhold(&waiting) {
                    // The chat beside the writes may have been erased on the disk since.
                    history.erase_unconfirmed(lines).for_each(|lines| outbox.push(Output::Keep(lines)));
                }
            }
        }
    }

    /// Stops tracking the batches of a session that lie wholly below `next`.
    fn remove_below(&mut self, session: Session, next: u64) {
        let finished = Span { session, end: 0, start: 0 }..=Span { session, end: next, start: u64::MAX };
        while let Some((&span, _)) = self.batches.range(finished.clone()).next() {
            self.batches.remove(&span);
        }
    }
}
