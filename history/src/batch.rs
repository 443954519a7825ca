//! Packs consecutive records of one author, so that they share one stamp and one buffer, on the wire and in memory.
//!
//! Each record, such as a chat message, has a stamp: its id, its author, its Lamport time and the records that it
//! follows. That can be larger than a short text. If a program says a thousand messages in a row, all their stamps
//! follow from the first one. So a [`Batch`] stores only that, and the pool and the log handle the thousand as one
//! value.
//!
//! This is compression alone. Each record keeps an id of its own, and [`Batch::records`] gives them back one by one.

use std::fmt;
use std::ops::Range;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::bodies::{Bodies, LENGTH_BYTES, push_body, split_body};
use crate::{Author, Index, LogRecord, MessageId, Session};

/// The most bytes of a batch with more than one record, so that it never delays an urgent message for long.
const MAX_BATCH_BYTES: usize = 64 * 1024;

/// The most records of a batch.
const MAX_BATCH_RECORDS: u32 = 1024;

/// The approximate memory that a batch takes besides its bodies and heads.
const BATCH_OVERHEAD: usize = 200;

/// Records that an author said one after the other, with nothing new between them. There is at least one.
///
/// Only the first record has a stamp. Each other one has the next number, the next Lamport time and the same last
/// confirmed index. It has no heads, because it follows only the record before it. So a batch can be cut between any
/// two records, and its parts share the bodies.
#[derive(Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(try_from = "Unchecked")]
pub struct Batch {
    stamp: Stamp,
    len: u32,
    /// The bodies in order, each behind its length.
    bodies: Bytes,
}

/// A record without its body.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Stamp {
    pub(crate) id: MessageId,
    lamport: u64,
    after: Option<Index>,
    heads: Vec<MessageId>,
    author: Option<Author>,
}

/// A record of a batch, without a copy of its body.
pub(crate) struct BorrowedRecord<'a> {
    pub(crate) id: MessageId,
    pub(crate) lamport: u64,
    pub(crate) after: Option<Index>,
    pub(crate) heads: &'a [MessageId],
    pub(crate) body: &'a [u8],
    pub(crate) author: Option<Author>,
}

impl<'a> From<&'a LogRecord> for BorrowedRecord<'a> {
    fn from(LogRecord { id, lamport, after, heads, body, author }: &'a LogRecord) -> Self {
        Self { id: *id, lamport: *lamport, after: *after, heads, body, author: *author }
    }
}

/// Checks that batches are [authentic](Batch::is_authentic). That takes a hash, so it remembers the last that was.
#[derive(Clone, Debug, Default)]
pub(crate) struct AuthorCheck(Option<(Option<Author>, Session)>);

impl AuthorCheck {
    pub(crate) fn accept(&mut self, records: &Batch) -> bool {
        let claim = Some((records.author(), records.session()));
        if self.0 != claim && records.is_authentic() {
            self.0 = claim;
        }
        self.0 == claim
    }
}

/// A batch as another peer sends it.
#[derive(Deserialize)]
struct Unchecked {
    stamp: Stamp,
    len: u32,
    bodies: Bytes,
}

impl TryFrom<Unchecked> for Batch {
    type Error = &'static str;

    fn try_from(Unchecked { stamp, len, bodies }: Unchecked) -> Result<Self, Self::Error> {
        let mut rest = &bodies[..];
        let mut found = 0;
        while let Some((_, after)) = split_body(rest) {
            rest = after;
            found += 1;
        }
        if !rest.is_empty() || found != len || !(1..=MAX_BATCH_RECORDS).contains(&len) {
            return Err("the lengths of the lines do not fit their bodies");
        }
        if len > 1 && bodies.len() > MAX_BATCH_BYTES {
            return Err("several lines are longer together than a batch may be");
        }
        if [stamp.id.number, stamp.lamport].iter().any(|first| first.checked_add(len.into()).is_none()) {
            return Err("the numbers of the lines are too great");
        }
        Ok(Self { stamp, len, bodies })
    }
}

impl From<LogRecord> for Batch {
    fn from(record: LogRecord) -> Self {
        GrowingBatch::new(record).finish()
    }
}

impl fmt::Debug for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.records()).finish()
    }
}

impl Batch {
    /// Gathers records into as few batches as possible, in their order.
    pub fn gather(records: impl IntoIterator<Item = LogRecord>) -> Vec<Self> {
        let mut batches = Vec::new();
        let mut growing: Option<GrowingBatch> = None;
        for record in records {
            if !growing.as_mut().is_some_and(|growing| growing.push(&record)) {
                batches.extend(growing.replace(GrowingBatch::new(record)).map(GrowingBatch::finish));
            }
        }
        batches.extend(growing.map(GrowingBatch::finish));
        batches
    }

    /// Returns a batch from its parts, if they fit together.
    pub(crate) fn from_parts(stamp: Stamp, len: u32, bodies: Bytes) -> Option<Self> {
        Unchecked { stamp, len, bodies }.try_into().ok()
    }

    /// Returns the first record without its body.
    pub(crate) fn stamp(&self) -> &Stamp {
        &self.stamp
    }

    /// Returns the bodies in order, each behind its length.
    pub(crate) fn framed_bodies(&self) -> &Bytes {
        &self.bodies
    }

    /// Returns the bodies of several batches in one buffer, each body behind its length. Returns `None` without a
    /// batch, or if they are too long for one.
    pub(crate) fn join_bodies(batches: &[Self]) -> Option<Bytes> {
        if let [batch] = batches {
            return Some(batch.bodies.clone());
        }
        let parts: Vec<&[u8]> = batches.iter().map(|batch| &batch.bodies[..]).collect();
        let bytes: usize = parts.iter().map(|part| part.len()).sum();
        (1..=MAX_BATCH_BYTES).contains(&bytes).then(|| parts.concat().into())
    }

    /// Returns the session of the records.
    pub fn session(&self) -> Session {
        self.stamp.id.session
    }

    /// Returns the numbers of the records in their session. There is at least one.
    pub fn numbers(&self) -> Range<u64> {
        self.stamp.numbers(self.len)
    }

    /// Returns the number of records, at least 1.
    pub fn count(&self) -> u64 {
        self.len.into()
    }

    /// Returns the size of all bodies, with a few bytes for each.
    pub fn bytes(&self) -> usize {
        self.bodies.len()
    }

    /// Returns the id of the last record.
    pub(crate) fn last_id(&self) -> MessageId {
        self.stamp.nth(self.count() - 1).id
    }

    /// Returns the author of the records: see [`LogRecord::author`].
    pub fn author(&self) -> Option<Author> {
        self.stamp.author
    }

    /// Returns the Lamport times of the first record and of the last.
    pub(crate) fn lamports(&self) -> (u64, u64) {
        (self.stamp.lamport, self.stamp.lamport.saturating_add(self.count() - 1))
    }

    /// Returns the records that the first one follows: see [`LogRecord::heads`].
    pub(crate) fn heads(&self) -> &[MessageId] {
        &self.stamp.heads
    }

    /// Returns true if the records stand in a session of their author: see [`LogRecord::is_authentic`].
    pub(crate) fn is_authentic(&self) -> bool {
        Author::may_speak_in(self.stamp.author, self.session())
    }

    /// Returns the records, in the order said. Their bodies share one buffer.
    pub fn records(&self) -> impl Iterator<Item = LogRecord> {
        self.borrowed().map(|BorrowedRecord { id, lamport, after, heads, body, author }| {
            let heads = heads.to_vec();
            let body = self.bodies.slice_ref(body);
            LogRecord { id, lamport, after, heads, body, author }
        })
    }

    /// Returns the records without copies of their bodies.
    pub(crate) fn borrowed(&self) -> impl Iterator<Item = BorrowedRecord<'_>> {
        let Stamp { lamport, after, ref heads, author, .. } = self.stamp;
        self.ids().zip(self.bodies()).zip(0..).map(move |((id, body), nth)| {
            let heads = if nth == 0 { &heads[..] } else { &[] };
            BorrowedRecord { id, lamport: lamport.saturating_add(nth), after, heads, body, author }
        })
    }

    /// Returns the ids of the records, in the order said.
    pub fn ids(&self) -> impl Iterator<Item = MessageId> {
        let MessageId { session, number } = self.stamp.id;
        (0..self.count()).map(move |nth| MessageId { session, number: number.saturating_add(nth) })
    }

    /// Returns the bodies of the records, in the order said.
    pub fn bodies(&self) -> impl Iterator<Item = &[u8]> {
        let mut rest = &self.bodies[..];
        std::iter::from_fn(move || {
            let (body, after) = split_body(rest)?;
            rest = after;
            Some(body)
        })
    }

    /// Returns the bodies alone, without building the records.
    pub fn into_bodies(self) -> Bodies {
        Bodies(self.bodies)
    }

    /// Returns some of the records, counted from 0, or `None` if there are none at these positions.
    pub(crate) fn slice(&self, records: Range<u64>) -> Option<Self> {
        let Range { start, end } = records.start..records.end.min(self.count());
        if start >= end {
            return None;
        }
        if end - start == self.count() {
            return Some(self.clone());
        }
        let mut lengths = self.bodies().map(|body| LENGTH_BYTES + body.len());
        let from: usize = lengths.by_ref().take(start as usize).sum();
        let bytes: usize = lengths.take((end - start) as usize).sum();
        let stamp = self.stamp.nth(start);
        let bodies = self.bodies.slice(from..from + bytes);
        Some(Self { stamp, len: (end - start) as u32, bodies })
    }

    /// Returns the records with these numbers, or `None` if there are none.
    pub fn numbered(&self, numbers: Range<u64>) -> Option<Self> {
        let at = |number: u64| number.saturating_sub(self.stamp.id.number);
        self.slice(at(numbers.start)..at(numbers.end))
    }

    /// Returns the approximate number of bytes that it takes to keep or send the records.
    pub(crate) fn weight(&self) -> usize {
        BATCH_OVERHEAD + size_of_val(self.heads()) + self.bodies.len()
    }
}

impl Stamp {
    /// Returns true if this peer or one of its users wrote the record.
    pub(crate) fn is_from(&self, peer: impl Into<u128>) -> bool {
        self.author.is_some_and(|author| author.peer().as_u128() == peer.into())
    }

    /// Returns the numbers of this record and the next ones, `len` in all.
    pub(crate) fn numbers(&self, len: u32) -> Range<u64> {
        self.id.number..self.id.number.saturating_add(len.into())
    }

    /// Returns the stamp of the record that comes `nth` after this one.
    fn nth(&self, nth: u64) -> Self {
        Self {
            id: MessageId { number: self.id.number.saturating_add(nth), ..self.id },
            lamport: self.lamport.saturating_add(nth),
            after: self.after,
            heads: if nth == 0 { self.heads.clone() } else { Vec::new() },
            author: self.author,
        }
    }
}

/// A batch that takes more records.
#[derive(Clone, Debug)]
pub(crate) struct GrowingBatch {
    stamp: Stamp,
    len: u32,
    bodies: Vec<u8>,
}

impl GrowingBatch {
    /// Begins a batch with a record of any length.
    pub(crate) fn new(record: LogRecord) -> Self {
        let LogRecord { id, lamport, after, heads, body, author } = record;
        let mut bodies = Vec::with_capacity(LENGTH_BYTES + body.len());
        push_body(&mut bodies, &body);
        Self { stamp: Stamp { id, lamport, after, heads, author }, len: 1, bodies }
    }

    /// Adds a record if it continues the batch and there is room. Returns false otherwise.
    fn push(&mut self, record: &LogRecord) -> bool {
        let next = self.stamp.nth(self.len.into());
        let continues = record.heads.is_empty()
            && (record.id, record.lamport, record.after, record.author)
                == (next.id, next.lamport, next.after, next.author);
        continues && self.say(record.author, &record.body)
    }

    /// Adds the next record. Returns false if it has another author or there is no room.
    pub(crate) fn say(&mut self, author: Option<Author>, body: &[u8]) -> bool {
        let has_room = self.len < MAX_BATCH_RECORDS && self.bytes() + LENGTH_BYTES + body.len() <= MAX_BATCH_BYTES;
        let fits = author == self.stamp.author && has_room;
        if fits {
            push_body(&mut self.bodies, body);
            self.len += 1;
        }
        fits
    }

    /// Returns the id of the last record.
    pub(crate) fn last_id(&self) -> MessageId {
        self.stamp.nth(u64::from(self.len) - 1).id
    }

    /// Returns the number of records.
    pub(crate) fn count(&self) -> u64 {
        self.len.into()
    }

    /// Returns the bytes of the bodies.
    pub(crate) fn bytes(&self) -> usize {
        self.bodies.len()
    }

    /// Returns the batch, which takes no more memory than it needs.
    pub(crate) fn finish(self) -> Batch {
        let Self { stamp, len, bodies } = self;
        Batch { stamp, len, bodies: bodies.into_boxed_slice().into() }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use uuid::Uuid;

    use super::*;

    fn record(number: u64, body: &'static str) -> LogRecord {
        let id = MessageId { session: Session::new(Uuid::from_u128(1)), number };
        LogRecord { id, lamport: number + 7, after: Index::new(3), heads: Vec::new(), body: body.into(), author: None }
    }

    #[test]
    fn records_in_a_row_are_one_batch_and_come_out_as_they_were() {
        let first = LogRecord { heads: vec![record(9, "").id], ..record(4, "one") };
        let records = [first, record(5, ""), record(6, "three")];
        let batches = Batch::gather(records.clone());
        assert_eq!(batches.len(), 1);
        assert!(batches[0].records().eq(records));
    }

    #[test]
    fn a_record_that_does_not_follow_from_the_first_begins_another_batch() {
        let (first, next) = (record(4, "one"), record(5, "two"));
        let others = [
            record(4, "two"),
            record(6, "two"),
            LogRecord { lamport: 40, ..next.clone() },
            LogRecord { after: None, ..next.clone() },
            LogRecord { heads: vec![next.id], ..next.clone() },
            LogRecord { author: Some(Author::new(Uuid::nil(), 1)), ..next.clone() },
        ];
        for other in others {
            assert_eq!(Batch::gather([first.clone(), other]).len(), 2);
        }
        assert_eq!(Batch::gather([first, next]).len(), 1);
    }

    #[test]
    fn a_batch_has_bounds() {
        let most = u64::from(MAX_BATCH_RECORDS);
        assert_eq!(Batch::gather((0..most).map(|number| record(number, ""))).len(), 1);
        assert_eq!(Batch::gather((0..=most).map(|number| record(number, ""))).len(), 2);
        let long = |number| LogRecord { body: vec![0; MAX_BATCH_BYTES / 2].into(), ..record(number, "") };
        assert_eq!(Batch::gather([long(0), record(1, "short"), long(2)]).len(), 2);
    }

    #[test]
    fn lengths_that_do_not_fit_the_bodies_are_refused() {
        let whole = Batch::gather([record(0, "ab"), record(1, "")]).remove(0);
        let with = |len, bodies: &[u8]| {
            let bodies = Bytes::copy_from_slice(bodies);
            Batch::try_from(Unchecked { stamp: whole.stamp.clone(), len, bodies })
        };
        let bodies = &whole.bodies[..];
        assert_eq!(with(2, bodies), Ok(whole.clone()));
        for (len, bodies) in [(1, bodies), (3, bodies), (2, &bodies[..9]), (0, &[])] {
            assert!(with(len, bodies).is_err(), "{len} in {bodies:?}");
        }
        assert!(with(MAX_BATCH_RECORDS + 1, &vec![0; 4 * (MAX_BATCH_RECORDS as usize + 1)]).is_err());
    }

    #[test]
    fn batches_that_no_honest_member_sends_are_refused() {
        let encoded = |stamp: &Stamp, bodies: &[usize]| {
            let (mut bytes, len) = (Vec::new(), bodies.len() as u32);
            bodies.iter().for_each(|length| push_body(&mut bytes, &vec![0; *length]));
            Batch::try_from(Unchecked { stamp: stamp.clone(), len, bodies: bytes.into() })
        };
        let stamp = Batch::from(record(0, "")).stamp;
        assert!(encoded(&stamp, &[MAX_BATCH_BYTES + 1]).is_ok(), "a line alone may be longer");
        assert!(encoded(&stamp, &[MAX_BATCH_BYTES, 1]).is_err());
        let last = |number, lamport| Stamp { id: MessageId { number, ..stamp.id }, lamport, ..stamp.clone() };
        assert!(encoded(&last(u64::MAX - 2, u64::MAX - 2), &[0, 0]).is_ok());
        assert!(encoded(&last(u64::MAX - 1, 0), &[0, 0]).is_err());
        assert!(encoded(&last(0, u64::MAX - 1), &[0, 0]).is_err());
    }

    proptest! {
        #[test]
        fn a_part_of_a_batch_has_the_same_records(count in 1..9_u64, start in 0..10_u64, len in 0..10_u64) {
            let records: Vec<LogRecord> = (0..count).map(|number| record(number, ["", "b", "cd"][number as usize % 3])).collect();
            let batch = Batch::gather(records.clone()).remove(0);
            let part: Vec<LogRecord> = batch.slice(start..start + len).iter().flat_map(Batch::records).collect();
            let expected: Vec<LogRecord> = records.into_iter().skip(start as usize).take(len as usize).collect();
            prop_assert_eq!(part, expected);
        }
    }
}
