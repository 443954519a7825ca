//! Builds the log and the pool with which a member starts: empty ones, or those on its disk.
//!
//! Suppose that Ana's member restarts. Its disk has the log of confirmed entries from the last snapshot on, the pool of
//! unconfirmed ones, and a list of the last confirmed records, such as chat messages. A restored log reports its
//! entries again, as if they had just been decided. Ana must not get those events a second time, so they are consumed
//! here. They only rebuild the fold, the state that the entries add up to, such as the open proposals.

use std::time::Instant;

use history::{History, HistoryEvent, Limits, Lineage, LogConfig, LogEvent, Session};
use overlay::PeerId;

use super::listing::indexed;
use super::recent::{Prefix, Recent};
use crate::fold::Fold;
use crate::group::settings::{Restored, Settings};

/// Returns the history with which a run starts and its last confirmed records, and applies the stored entries to
/// `fold`. `session` is the one in which the new run numbers its own records.
pub(super) fn load(settings: Settings, session: Session, fold: &mut Fold, now: Instant) -> (History<PeerId>, Recent) {
    let Settings { me, heartbeat, seed, memory, disk, .. } = settings;
    let config = LogConfig { heartbeat, ..memory.log(disk.is_some()) };
    let Some(Restored { log, pool, mut recent, .. }) = disk else {
        let history = History::join(me.id, session, Limits::default(), config, seed, now);
        return (history, Recent::new(Prefix { lineage: Lineage::default(), len: 0 }, Vec::new()));
    };
    let mut history = History::restore((me.id, session), Limits::default(), config, log, seed, now);
    // A pool has extra room while there is no quorum, and the last run may have used that. With the usual limits, some
    // of its stored records would not fit.
    history.handle_quorum(false);
    history.resume(pool, now);

    while let Some(event) = history.poll_event() {
        match event {
            HistoryEvent::Decided { index, piece, applies, .. } => {
                fold.decide(index, &piece, applies);
                // `applies` is false for records without effect, such as those that are in the log a second time.
                if applies && let Some(lines) = piece.records() {
                    // The disk's list of the last records may end before the entries that the log finds to be decided.
                    let last_listed = recent.last().map(|(last, _)| *last);
                    recent.extend(indexed(index, lines).filter(|(index, _)| last_listed < Some(*index)));
                }
            }
            // The log starts from a snapshot, whose `state` is the fold up to that index.
            HistoryEvent::Log(LogEvent::Skipped { index, state }) => _ = fold.restore(index.number(), &state),
            // The replay has reached an index at which the log makes a snapshot, and needs the fold for it.
            HistoryEvent::Log(LogEvent::SnapshotDue { index }) => _ = history.keep_state(index, fold.kept()),
            // The pool's records are not lost by this: the application gets them when the member has joined.
            _ => {}
        }
    }
    let confirmed = Prefix { lineage: history.log().lineage().clone(), len: history.log().decided() };
    (history, Recent::new(confirmed, recent))
}
