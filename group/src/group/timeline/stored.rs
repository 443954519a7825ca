//! The unconfirmed writes on the disk, which a restart would put back into the pool.
//!
//! They must become placeholders before the disk has the log of another history. The pool cannot say which they are,
//! because it also lets go of lines that only the leader knows to be confirmed.

use std::collections::BTreeMap;

use history::{Applied, Batch, History, Session};
use overlay::PeerId;

use crate::extension::is_chat;
use crate::group::outbox::Outbox;
use crate::group::output::Output;

#[derive(Clone, Debug, Default)]
pub(super) struct StoredWrites {
    /// The batches with writes or placeholders. They may overlap, and share their bytes with the pool.
    batches: BTreeMap<Span, Batch>,
    /// The number of changes of history that the disk knows of.
    changes: u64,
}

/// The numbers of a batch, in the order in which the log passes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Span {
    session: Session,
    end: u64,
    start: u64,
}

impl StoredWrites {
    pub(super) fn note_kept(&mut self, lines: &Batch) {
        if !lines.bodies().all(is_chat) {
            let span = Span { session: lines.session(), end: lines.numbers().end, start: lines.numbers().start };
            self.batches.insert(span, lines.clone());
        }
    }

    /// Notes that the disk has been told to forget these lines.
    pub(super) fn note_confirmed(&mut self, lines: &Batch) {
        self.remove_below(lines.session(), lines.numbers().end);
    }

    /// Deletes the lines that a skip has passed.
    pub(super) fn forget_below(&mut self, session: Session, next: u64, outbox: &mut Outbox) {
        let spans = self.batches.range(Span { session, end: 0, start: 0 }..).map(|(span, _)| span);
        for span in spans.take_while(|span| span.session == session).filter(|span| span.start < next) {
            outbox.push(Output::Forget(session, span.start..span.end.min(next)));
        }
        self.remove_below(session, next);
    }

    /// Deletes the batches that a snapshot covers.
    pub(super) fn forget_applied(&mut self, applied: &Applied, outbox: &mut Outbox) {
        self.batches.retain(|span, _| {
            let is_waiting = applied.next(span.session) < span.end;
            if !is_waiting {
                outbox.push(Output::Forget(span.session, span.start..span.end));
            }
            is_waiting
        });
    }

    /// Replaces the writes by placeholders if the log has left their history. Call it before the log's next write.
    pub(super) fn review(&mut self, history: &History<PeerId>, outbox: &mut Outbox) {
        let withholding = history.withholding();
        if self.changes == withholding.changes() {
            return;
        }
        self.changes = withholding.changes();
        let applied = history.log().applied();
        let waiting = self.batches.values().filter_map(|lines| lines.numbered(applied.next(lines.session())..u64::MAX));
        for lines in waiting.filter(|lines| withholding.filter().has_writes(lines)) {
            withholding.filter().withhold(&lines).into_iter().for_each(|lines| outbox.push(Output::Keep(lines)));
        }
    }

    fn remove_below(&mut self, session: Session, next: u64) {
        let passed = Span { session, end: 0, start: 0 }..=Span { session, end: next, start: u64::MAX };
        while let Some((&span, _)) = self.batches.range(passed.clone()).next() {
            self.batches.remove(&span);
        }
    }
}
