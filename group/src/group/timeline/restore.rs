//! The state that a returning member restores from its disk.

use std::time::Instant;

use history::{Batch, History, HistoryEvent, Index, Limits, Lineage, LogConfig, LogEvent, Session};
use overlay::PeerId;

use super::recent::Recent;
use crate::fold::Fold;
use crate::group::settings::Restored;

/// Returns the history that a member begins with, its last confirmed lines, and its proposals.
pub(super) fn restore(
    (me, session): (PeerId, Session),
    config: LogConfig,
    (disk, has_fixed_voters): (Option<Restored>, bool),
    seed: u64,
    now: Instant,
) -> (History<PeerId>, Recent, Fold) {
    let limits = Limits::default();
    let Some(Restored { log, pool, mut recent, .. }) = disk else {
        let history = History::join(me, session, limits, config, seed, now);
        return (history, Recent::new((Lineage::default(), 0), Vec::new()), Fold::default());
    };
    let mut history = History::restore((me, session), limits, config, log, seed, now);
    // The last run may have had no quorum, and everything that it stored has to fit.
    history.handle_quorum(false);
    history.resume(pool, now);
    // The application got all of this before, or will get it as earlier lines.
    let mut fold = Fold::default();
    fold.has_fixed_voters = has_fixed_voters;
    while let Some(event) = history.poll_event() {
        match event {
            HistoryEvent::Decided { index, piece, applies, .. } => {
                fold.decide(index, &piece, applies);
                // Perhaps only the last run knew that these entries were decided.
                let known = recent.last().map(|(last, _)| *last);
                let lines = piece.lines().filter(|_| applies).into_iter().flat_map(Batch::lines);
                let placed = (index.number()..).filter_map(Index::new).zip(lines);
                recent.extend(placed.filter(|(index, _)| known < Some(*index)));
            }
            HistoryEvent::Log(LogEvent::Skipped { index, state }) => _ = fold.restore(index.number(), &state),
            HistoryEvent::Log(LogEvent::SnapshotDue { index }) => _ = history.keep_state(index, fold.kept()),
            _ => {}
        }
    }
    let recent = Recent::new((history.log().lineage().clone(), history.log().decided()), recent);
    (history, recent, fold)
}
