//! Lets a reader who wants the messages of a period skip the rest of the history.
//!
//! Suppose that Ana exports Tuesday, and has read up to #812. The next message that she needs is the earliest of:
//!
//! - the next one that was sent on Tuesday, on the disk or in memory. It may stand anywhere, since clocks differ;
//! - the next correction of one that she has passed. An edit on Friday must not take a message out of Tuesday's record;
//! - the next one that the member has yet to fetch or to confirm, which may be of any time.

use std::collections::BTreeSet;
use std::ops::Range;

use futures::future::OptionFuture;
use group::{HistoryError, Line, Searchable, Timestamp};
use history::{Index, MessageId};
use store::{Shortage, Skip};
use transport::runtime;

use super::archive::Archive;
use crate::driver::Context;

/// The messages whose corrections are looked up at once. The member does its other work in between.
const CHUNK: usize = 4096;

impl Archive<'_> {
    /// Returns an index from `from` on, up to which no message was sent at or after a time. Reading from there spares a
    /// reader the older history.
    ///
    /// # Errors
    ///
    /// The disk cannot be read, or the member has left.
    pub async fn skip_to(self, time: Timestamp, from: Index) -> Result<Index, HistoryError> {
        self.skip_to_period(time..Timestamp::from_millis(u64::MAX), from).await
    }

    /// Returns an index from `from` on, up to which no message was sent in a period or corrects one that was.
    #[doc(hidden)]
    pub async fn skip_to_period(self, period: Range<Timestamp>, from: Index) -> Result<Index, HistoryError> {
        let Skip { mut to, passed } = self.skip_by_time(period, from).await?;
        for chunk in passed.chunks(CHUNK) {
            let corrections = self.find_all_as_sent(self.corrections(chunk.to_vec()).await?).await?;
            let ahead = corrections.values().filter_map(|line| line.index).filter(|index| from <= *index);
            to = ahead.fold(to, Index::min);
        }
        Ok(to)
    }

    /// Finds the next message that was sent in a period, or whose time the member does not know yet.
    async fn skip_by_time(self, period: Range<Timestamp>, from: Index) -> Result<Skip, HistoryError> {
        let asked = period.clone();
        let look = move |cx: Context<'_>| {
            let group = cx.member.group();
            let stored = cx.outputs.storage.as_ref().map(|storage| storage.archive().0.messages().skip_to(asked, from));
            // What lies beyond the log does not count, because a wanted message may be in the hole before it.
            let beyond_log = group.history().log().decided() + 1;
            let expected = cx.member.holes().backfill();
            let next_gap = expected.ranges().iter().find(|gap| from.number() < gap.end);
            let unknown = next_gap.map_or(beyond_log, |gap| gap.start.min(beyond_log));
            (stored, group.searchable(), unknown)
        };
        let (stored, recent, unknown) = self.0.call(look).await?;
        let mut skip = Skip { to: Index::new(unknown).map_or(from, |unknown| unknown.max(from)), passed: Vec::new() };
        if let Some(stored) = OptionFuture::from(stored).await.transpose()? {
            skip = Skip { to: skip.to.min(stored.to), passed: stored.passed };
        }
        // From its first index on, the disk may have entries that the group has overruled, so memory is asked too.
        if from < skip.to && recent.first() < skip.to.number() {
            let searched = runtime::spawn_blocking(move || shorten(skip, &recent, &period, from));
            skip = searched.await.map_err(|_| HistoryError::Short(Shortage::Threads.to_string()))?;
        }
        Ok(skip)
    }

    /// Returns the later versions of those messages that are the first version of an edited one.
    async fn corrections(self, ids: Vec<MessageId>) -> Result<BTreeSet<MessageId>, HistoryError> {
        let look = move |cx: Context<'_>| {
            let mut corrections = BTreeSet::new();
            for id in ids {
                if let Some((original, later)) = cx.member.chat().versions(id).split_first()
                    && *original == id
                {
                    corrections.extend(later);
                }
            }
            corrections
        };
        Ok(self.0.call(look).await?)
    }
}

/// Ends a skip at the next message in memory that was sent in a period, and adds those that the reader has passed.
fn shorten(mut skip: Skip, recent: &Searchable, period: &Range<Timestamp>, from: Index) -> Skip {
    let is_within = |line: &Line| period.contains(&line.message.sent_at);
    let mut ahead = recent.messages_from(from).peekable();
    let skips_message = ahead.peek().is_some_and(|line| !is_within(line));
    if let Some(next) = ahead.find(is_within).and_then(|line| line.index) {
        skip.to = skip.to.min(next);
    }
    // Within a long export there is nothing to skip, and each page would otherwise pass over all of memory.
    if skips_message {
        let behind = recent.messages_from(Index::FIRST).take_while(|line| line.index < Some(from));
        skip.passed.extend(behind.filter(is_within).map(|line| line.message.id));
    }
    skip
}
