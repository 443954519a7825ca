//! Removes the text of retracted messages from the disk, without holding up the chat.
//!
//! Suppose that Ana pastes a password, and retracts it. Her entry cannot simply be deleted, because the log is a hash
//! chain. It is replaced by a tombstone, which carries the running hashes before and after it. A [`chat::Eraser`]
//! decides which messages are erased, and what remains of each.
//!
//! For an old entry, computing those hashes can mean reading the whole log. The writer must not pause for so long, so
//! an [`Erasure`] takes several steps:
//!
//! 1. The thread that searches makes a [`Plan`]: it finds the rows, computes the hashes, and takes the words out of the
//!    search index.
//! 2. The writer replaces the rows, a few in each transaction.
//! 3. The log may have changed between those two, and moved a row to another table. So the steps are repeated until a
//!    plan finds nothing.
//! 4. The writer [scrubs](crate::scrub) the files of the rows' old versions.
//!
//! Each step leaves a sound store, and none records its progress. After a crash, the member simply asks again.

use std::sync::Arc;

use chat::Eraser;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use group::HistoryError;

use crate::commit::Chore;
use crate::erasure::Plan;
use crate::error::closed;
use crate::upkeep::Upkeep;

/// The most rows that one transaction replaces. That takes some milliseconds, for which new messages wait.
const ROWS_AT_ONCE: usize = 64;

/// An erasure that is under way.
#[derive(Debug)]
pub struct Erasure(Step);

#[derive(Debug)]
enum Step {
    Plan(Arc<Eraser>),
    Write(Plan),
}

impl Erasure {
    /// Begins to erase messages. The store must have written all batches that may have their text.
    pub fn new(eraser: Eraser) -> Self {
        Self(Step::Plan(Arc::new(eraser)))
    }

    /// Returns true if the next step is a write, which goes with the next batch.
    pub fn needs_batch(&self) -> bool {
        matches!(self.0, Step::Write(_))
    }

    /// Takes the next step, and resolves to what is left. When nothing is, the files are clean within seconds.
    ///
    /// # Errors
    ///
    /// The log cannot be read, too many requests wait, or the store is closed.
    pub fn advance(self, upkeep: Upkeep<'_>) -> BoxFuture<'static, Result<Option<Self>, HistoryError>> {
        let mut plan = match self.0 {
            Step::Plan(eraser) => {
                let plan = upkeep.searcher.ask(move |searcher| searcher.plan_erasure(Arc::unwrap_or_clone(eraser)));
                return plan.map(|plan| Ok(Some(Self(Step::Write(plan?))))).boxed();
            }
            Step::Write(plan) => plan,
        };
        // Even an empty plan goes to the writer, where it schedules the scrub.
        let is_last = plan.is_empty();
        let written = upkeep.write(Chore::Erase(plan.take(ROWS_AT_ONCE)));
        let rest = if is_last {
            None
        } else if plan.is_empty() {
            Some(Self(Step::Plan(plan.eraser)))
        } else {
            Some(Self(Step::Write(plan)))
        };
        written.map(|written| if written.is_some() { Ok(rest) } else { Err(closed()) }).boxed()
    }
}
