//! Which of its gaps a member wants to fill, given its `--keep`.
//!
//! A member must not fetch what it would delete again. So it has a *floor*, an index up to which it wants nothing. The
//! floor rises when the member deletes old entries, when it meets messages that are too old, and when it is nearly
//! full. It is not stored, so a member that restarts with a larger limit fetches more.

use std::time::Duration;

use group::Timestamp;
use group::body::Body;
use history::{Gaps, Op};
use overlay::PeerId;

use crate::archive::ArchivePage;

/// How much of the log a member keeps.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Limit {
    /// The latest entries, up to this many bytes.
    Bytes(u64),
    /// The entries up to this age.
    Age(Duration),
}

/// The part of a limit in bytes that a member fills with messages from before its oldest one. Its size normally moves
/// between 7/8 and the whole, so a full member does not fetch some again after each restart.
const FILLED_SHARE: f64 = 0.75;

/// Whether the disk has room for another page.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Room {
    Free,
    /// The size has changed, and the next measurement will tell.
    Unknown,
    /// The member is beyond its limit, and can delete nothing.
    Exhausted,
}

#[derive(Clone, Debug)]
pub(super) struct Wanted {
    /// The disk's gaps, once it has done all that it was given.
    gaps: Gaps,
    floor: u64,
    limit: Option<Limit>,
    room: Room,
}

impl Wanted {
    pub(super) fn new(gaps: Gaps, limit: Option<Limit>) -> Self {
        let room = if matches!(limit, Some(Limit::Bytes(_))) { Room::Unknown } else { Room::Free };
        Self { gaps, floor: 0, limit, room }
    }

    /// Follows a change of the stored log.
    pub(super) fn handle_op(&mut self, op: &Op<PeerId>) {
        self.gaps.apply(op);
        // The indexes behind the common part of two histories mean other messages from now on.
        match op {
            Op::Truncate(0) => self.floor = 0,
            Op::Restart { kept, .. } => self.floor = self.floor.min(*kept),
            _ => {}
        }
    }

    /// Notes that the disk is about to delete everything up to an index.
    pub(super) fn handle_expiry(&mut self, index: u64) {
        self.gaps.insert_through(index);
        self.floor = self.floor.max(index);
        self.forget_size();
    }

    /// Takes the size of the database, when nothing is about to be deleted.
    pub(super) fn handle_size(&mut self, used: u64) {
        let Some(Limit::Bytes(most)) = self.limit else { return };
        self.room = if used <= most { Room::Free } else { Room::Exhausted };
        // A later gap is still filled, because its messages are newer than some that the member can delete for them.
        if used as f64 >= most as f64 * FILLED_SHARE
            && let Some(oldest) = self.gaps.ranges().first()
            && oldest.start == 1
        {
            self.floor = self.floor.max(oldest.end - 1);
        }
    }

    /// Cuts a page down to what the member keeps, and notes that the rest goes to the disk.
    pub(super) fn take(&mut self, page: &mut ArchivePage, now: Timestamp) {
        if let Some(Limit::Age(age)) = self.limit {
            let is_expired = |sent_at| crate::private::retention::age(sent_at, now) > age;
            self.cut_expired(page, is_expired);
        }
        page.cut_through(self.floor);
        self.gaps.remove(page.indexes());
        self.forget_size();
    }

    /// Cuts the expired messages from the start of a page, as the disk would.
    fn cut_expired(&mut self, page: &mut ArchivePage, is_expired: impl Fn(Timestamp) -> bool) {
        let mut last_expired = 0;
        for (index, record) in page.lines().iter().rev() {
            let Some((_, Body::Line(line))) = Body::read(record) else { continue };
            if !is_expired(line.sent_at) {
                // One author's clock may have been slow, so the messages before these still get their turn.
                return page.cut_through(last_expired);
            }
            last_expired = index.number();
        }
        self.floor = self.floor.max(last_expired);
    }

    fn forget_size(&mut self) {
        if matches!(self.limit, Some(Limit::Bytes(_))) {
            self.room = Room::Unknown;
        }
    }

    /// Returns all gaps, wanted or not.
    pub(super) fn gaps(&self) -> &Gaps {
        &self.gaps
    }

    /// Returns the indexes that the member wants.
    pub(super) fn indexes(&self) -> Gaps {
        let mut wanted = self.gaps.clone();
        wanted.remove(0..self.floor.saturating_add(1));
        wanted
    }

    /// Returns true if it wants none.
    pub(super) fn is_empty(&self) -> bool {
        self.gaps.last() <= self.floor
    }

    pub(super) fn room(&self) -> Room {
        self.room
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use history::{Index, LogRecord, MessageId, Session};
    use uuid::Uuid;

    use super::*;
    use crate::archive::PageDraft;

    const NOW: u64 = 1_000_000;

    /// Returns the page that ends at `last`, with a message of each age in milliseconds, the newest first.
    fn page(last: u64, ages: &[u64]) -> ArchivePage {
        let mut draft = PageDraft::begin(last + 1 - ages.len() as u64..last + 1, &Gaps::default()).unwrap();
        for (number, age) in (1..=last).rev().zip(ages) {
            let author = PeerId::new(Uuid::from_u128(9));
            let body =
                overlay::encode(&(0_u32, author, "ann", Timestamp::from_millis(NOW - age), "Hi")).unwrap().into();
            let id = MessageId { session: Session::new(Uuid::nil()), number };
            let record = LogRecord { id, lamport: number, after: None, heads: Vec::new(), body, author: None };
            draft.add(Index::new(number).unwrap(), &record);
        }
        draft.finish_among([].into_iter())
    }

    /// Returns the indexes of the messages that go to the disk.
    fn take(wanted: &mut Wanted, mut page: ArchivePage) -> Vec<u64> {
        wanted.take(&mut page, Timestamp::from_millis(NOW));
        page.lines().iter().map(|(index, _)| index.number()).collect()
    }

    #[test]
    fn a_limit_of_age_ends_the_backfill_at_a_page_of_expired_messages_but_not_at_one_slow_clock() {
        let mut wanted = Wanted::new(Gaps::through(90), Some(Limit::Age(Duration::from_millis(100))));
        assert_eq!(take(&mut wanted, page(90, &[10, 20, 9999])), [90, 89]);
        assert_eq!(wanted.indexes(), Gaps::through(88));
        assert_eq!(take(&mut wanted, page(88, &[9999, 30, 101])), [88, 87]);
        assert!(take(&mut wanted, page(86, &[101, 102])).is_empty());
        assert!(wanted.is_empty());
        assert_eq!(*wanted.gaps(), Gaps::through(86));
    }

    #[test]
    fn a_limit_of_bytes_asks_for_the_size_after_each_page() {
        let mut wanted = Wanted::new(Gaps::through(90), Some(Limit::Bytes(100)));
        assert_eq!(wanted.room(), Room::Unknown);
        wanted.handle_size(74);
        assert_eq!(wanted.room(), Room::Free);
        take(&mut wanted, page(90, &[0]));
        assert!(wanted.room() == Room::Unknown && !wanted.is_empty());
        wanted.handle_size(75);
        assert!(wanted.is_empty());
    }

    #[test]
    fn a_full_member_fills_a_gap_until_it_has_deleted_everything_before_it() {
        let mut wanted = Wanted::new(vec![1..11, 51..91].into(), Some(Limit::Bytes(100)));
        wanted.handle_size(99);
        assert_eq!((wanted.indexes().ranges().first(), wanted.room()), (Some(&(51..91)), Room::Free));
        wanted.handle_size(101);
        assert_eq!(wanted.room(), Room::Exhausted);
        wanted.handle_expiry(50);
        wanted.handle_size(80);
        assert!(wanted.is_empty());
    }

    #[test]
    fn a_page_that_was_on_its_way_brings_nothing_back_that_has_expired() {
        let mut wanted = Wanted::new(Gaps::through(90), Some(Limit::Bytes(100)));
        wanted.handle_expiry(89);
        assert_eq!(take(&mut wanted, page(90, &[0, 0, 0])), [90]);
        assert_eq!(*wanted.gaps(), Gaps::through(89));
    }
}
