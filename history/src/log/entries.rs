//! Entries next to each other. Records in a row share one [`Batch`], in memory as on the wire.
//!
//! This is compression alone. Each record still has an index of its own, and entries can be cut anywhere.

use std::collections::VecDeque;
use std::hash::{Hash, Hasher};
use std::ops::Range;
use std::sync::Arc;

use serde::{Deserialize, Serialize, Serializer};

use super::entry::{Config, Entry, Peer, RunningHash};
use super::limits::MAX_MESSAGE_ENTRIES;
use super::piece::Piece;
use crate::{Batch, Eraser};

/// Entries next to each other, in their order.
///
/// Two sequences are equal if they have the same entries, however they are cut into pieces.
#[derive(Clone, Debug)]
pub struct Entries<P> {
    /// The pieces, each with the number of entries up to its end. That counts those in `gone` too.
    pieces: VecDeque<(u64, Piece<P>)>,
    /// The number of entries that have left at the front.
    gone: u64,
    len: u64,
    weight: usize,
}

impl<P> Default for Entries<P> {
    fn default() -> Self {
        Self { pieces: VecDeque::new(), gone: 0, len: 0, weight: 0 }
    }
}

impl<P: PartialEq> PartialEq for Entries<P> {
    fn eq(&self, other: &Self) -> bool {
        self.len() == other.len() && (self.pieces().eq(other.pieces()) || self.iter().eq(other.iter()))
    }
}

impl<P: Eq> Eq for Entries<P> {}

impl<P: Hash> Hash for Entries<P> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        for piece in self.pieces() {
            match piece {
                Piece::Records(records) => records.records().for_each(|record| record.hash(state)),
                Piece::Other(entry) => entry.hash(state),
            }
        }
    }
}

impl<P> FromIterator<Piece<P>> for Entries<P> {
    fn from_iter<I: IntoIterator<Item = Piece<P>>>(pieces: I) -> Self {
        let mut entries = Self::default();
        pieces.into_iter().for_each(|piece| entries.push(piece));
        entries
    }
}

/// Joins records in a row.
impl<P> FromIterator<Arc<Entry<P>>> for Entries<P> {
    fn from_iter<I: IntoIterator<Item = Arc<Entry<P>>>>(all: I) -> Self {
        let mut entries = Self::default();
        let mut records = Vec::new();
        let gather = |entries: &mut Self, records: &mut Vec<_>| {
            Batch::gather(records.drain(..)).into_iter().for_each(|records| entries.push(Piece::Records(records)));
        };
        for entry in all {
            if let Entry::Record(record) = &*entry {
                records.push(record.clone());
            } else {
                gather(&mut entries, &mut records);
                entries.push(Piece::Other(entry));
            }
        }
        gather(&mut entries, &mut records);
        entries
    }
}

impl<P> From<Vec<Arc<Entry<P>>>> for Entries<P> {
    fn from(entries: Vec<Arc<Entry<P>>>) -> Self {
        entries.into_iter().collect()
    }
}

impl<P: Serialize> Serialize for Entries<P> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.pieces())
    }
}

impl<'a, P: Deserialize<'a>> Deserialize<'a> for Entries<P> {
    fn deserialize<D: serde::Deserializer<'a>>(deserializer: D) -> Result<Self, D::Error> {
        let pieces = Vec::<Piece<P>>::deserialize(deserializer)?;
        let entries: Self = pieces.into_iter().map(Piece::normal).collect();
        if entries.len() > MAX_MESSAGE_ENTRIES as u64 {
            return Err(serde::de::Error::custom("more entries than a message may have"));
        }
        Ok(entries)
    }
}

impl<P> Entries<P> {
    /// Returns the number of entries.
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Returns true if there are no entries.
    pub fn is_empty(&self) -> bool {
        self.pieces.is_empty()
    }

    /// Returns the weight of all entries.
    pub fn weight(&self) -> usize {
        self.weight
    }

    /// Returns the entries, each by itself.
    pub fn iter(&self) -> impl Iterator<Item = Arc<Entry<P>>> {
        self.pieces().flat_map(Piece::entries)
    }

    /// Returns the entry at the offset `at`.
    pub fn get(&self, at: u64) -> Option<Arc<Entry<P>>> {
        self.range(at..at.saturating_add(1)).next()?.entries().next()
    }

    /// Returns the pieces.
    pub fn pieces(&self) -> impl DoubleEndedIterator<Item = &Piece<P>> {
        self.pieces.iter().map(|(_, piece)| piece)
    }

    /// Returns the records among the entries.
    pub(crate) fn batches(&self) -> impl Iterator<Item = &Batch> {
        self.pieces().filter_map(Piece::records)
    }

    /// Returns the pieces, each with the index of its first entry. `after` is the index before all of them.
    pub(crate) fn indexed(&self, after: u64) -> impl DoubleEndedIterator<Item = (u64, &Piece<P>)> {
        self.pieces.iter().map(move |(end, piece)| (after + 1 + end - self.gone - piece.count(), piece))
    }

    /// Returns the pieces.
    pub(crate) fn into_pieces(self) -> impl Iterator<Item = Piece<P>> {
        self.pieces.into_iter().map(|(_, piece)| piece)
    }

    /// Returns some of the entries, counted from 0, as far as they exist.
    pub(crate) fn range(&self, range: Range<u64>) -> impl Iterator<Item = Piece<P>> {
        let [from, to] = [range.start, range.end].map(|at| at.saturating_add(self.gone));
        let first = self.pieces.partition_point(|(end, _)| *end <= from);
        self.pieces.range(first..).map_while(move |(end, piece)| {
            let start = end - piece.count();
            piece.slice(from.saturating_sub(start)..to.saturating_sub(start))
        })
    }

    /// Adds entries at the end.
    pub fn push(&mut self, piece: Piece<P>) {
        self.weight += piece.weight();
        self.len += piece.count();
        self.pieces.push_back((self.gone + self.len, piece));
    }

    /// Adds entries at the end.
    pub(crate) fn extend(&mut self, other: Self) {
        other.into_pieces().for_each(|piece| self.push(piece));
    }

    /// Returns the greatest number of entries, `most` or fewer, after which the next piece begins.
    pub(crate) fn last_cut(&self, most: u64) -> u64 {
        let pieces = self.pieces.partition_point(|(end, _)| end - self.gone <= most);
        pieces.checked_sub(1).and_then(|last| self.pieces.get(last)).map_or(0, |(end, _)| end - self.gone)
    }

    /// Removes the first entries, `most` of them or fewer, and returns them. Returns `None` if there are none.
    pub(crate) fn pop_front(&mut self, most: u64) -> Option<Piece<P>> {
        let (end, first) = self.pieces.front()?;
        let end = *end;
        let taken = first.slice(0..most)?;
        let rest = first.slice(taken.count()..u64::MAX);
        self.weight -= first.weight();
        self.pieces.pop_front();
        if let Some(rest) = rest {
            self.weight += rest.weight();
            self.pieces.push_front((end, rest));
        }
        self.len -= taken.count();
        self.gone = if self.pieces.is_empty() { 0 } else { self.gone + taken.count() };
        Some(taken)
    }

    /// Removes the entries after the first `len`, and returns them.
    pub(crate) fn split_off(&mut self, len: u64) -> Self {
        let cut = self.range(len..u64::MAX).collect();
        self.truncate(len);
        cut
    }

    /// Removes the entries after the first `len`.
    pub fn truncate(&mut self, len: u64) {
        self.len = self.len.min(len);
        let len = len.saturating_add(self.gone);
        while self.pieces.back().is_some_and(|(end, _)| *end > len)
            && let Some((end, last)) = self.pieces.pop_back()
        {
            let start = end - last.count();
            self.weight -= last.weight();
            if let Some(kept) = last.slice(0..len.saturating_sub(start)) {
                self.weight += kept.weight();
                self.pieces.push_back((len, kept));
            }
        }
        if self.pieces.is_empty() {
            self.gone = 0;
        }
    }

    /// Replaces the piece that begins at the offset `at` by batches with as many records.
    pub(crate) fn replace(&mut self, at: u64, batches: Vec<Batch>) {
        let mut end = self.gone + at;
        let position = self.pieces.partition_point(|(other_end, _)| *other_end <= end);
        let Some((_, replaced)) = self.pieces.remove(position) else { return };
        self.weight -= replaced.weight();
        for (position, piece) in (position..).zip(batches.into_iter().map(Piece::Records)) {
            end += piece.count();
            self.weight += piece.weight();
            self.pieces.insert(position, (end, piece));
        }
    }

    /// Returns the offset of the first entry that must be erased.
    pub(crate) fn first_to_erase(&self, eraser: &dyn Eraser) -> Option<u64> {
        for (index, piece) in self.indexed(0) {
            if let Some(records) = piece.records()
                && let Some((number, _)) = eraser.remains(records).pop_first()
            {
                return Some(index - 1 + number - records.numbers().start);
            }
        }
        None
    }

    /// Returns the digest after some of the entries, counted from 0, from the one before them.
    pub fn hash_after(&self, before: RunningHash, range: Range<u64>) -> RunningHash
    where
        P: Peer,
    {
        self.range(range).fold(before, |hash, piece| piece.hash_after(hash))
    }

    /// Returns the configurations among the entries, each with its index. `after` is the index before the first entry.
    pub(crate) fn configs(&self, after: u64) -> impl DoubleEndedIterator<Item = (u64, &Config<P>)> {
        self.indexed(after).filter_map(|(index, piece)| Some((index, piece.config()?)))
    }
}

impl<P: Peer> Entries<P> {
    /// Replaces the records that must be erased by tombstones. `before` is the running hash before the first entry.
    pub fn erase(&mut self, eraser: &dyn Eraser, before: RunningHash) {
        if self.first_to_erase(eraser).is_none() {
            return;
        }
        let mut hash = before;
        for piece in std::mem::take(self).into_pieces() {
            let erased = piece.records().and_then(|records| records.erased(eraser, || Some(hash)));
            hash = piece.hash_after(hash);
            match erased {
                Some(batches) => batches.into_iter().for_each(|records| self.push(Piece::Records(records))),
                None => self.push(piece),
            }
        }
    }

    /// Returns the number of entries with which both this sequence and the piece begin. Both follow the hash `before`.
    pub(crate) fn common(&self, piece: &Piece<P>, before: RunningHash) -> u64 {
        let mine: Self = self.range(0..piece.count()).collect();
        if mine.pieces().eq([piece]) {
            return piece.count();
        }
        let mut count = 0;
        for (own, other) in mine.iter().zip(piece.entries()) {
            // Either may be erased, and only the hash shows whether it is then the same entry.
            if own != other {
                let hash = mine.hash_after(before, 0..count);
                if hash.then(&own) != hash.then(&other) {
                    break;
                }
            }
            count += 1;
        }
        count
    }

    /// Returns true if an honest log could have these entries after the index `after`.
    pub(crate) fn is_sound(&self, after: u64) -> bool {
        self.indexed(after).all(|(index, piece)| piece.is_sound(index))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use proptest::prelude::*;
    use uuid::Uuid;

    use super::*;
    use crate::{LogRecord, MessageId, Session};

    /// Returns records of two sessions and notes, in some order.
    fn any_entries() -> impl Strategy<Value = Vec<Arc<Entry<u8>>>> {
        prop::collection::vec(0..5_u8, 0..12).prop_map(|kinds| {
            let mut next = [0, 0];
            let mut entry = |kind: u8| {
                let Some(number) = next.get_mut(usize::from(kind / 2)) else {
                    return Arc::new(Entry::Note { tag: 1, body: Bytes::new() });
                };
                *number += 1;
                let id = MessageId { session: Session::new(Uuid::from_u128(kind.into())), number: *number };
                let body = Bytes::from(vec![kind; *number as usize]);
                Arc::new(Entry::Record(LogRecord {
                    id,
                    lamport: *number,
                    after: None,
                    heads: Vec::new(),
                    body,
                    author: None,
                }))
            };
            kinds.into_iter().map(|kind| entry(kind / 2 * 2)).collect()
        })
    }

    proptest! {
        /// The model is a vector.
        #[test]
        fn entries_can_be_cut_anywhere(all in any_entries(), more in any_entries(), cuts: [u8; 4]) {
            let mut entries = Entries::from(all.clone());
            let mut model = all;
            prop_assert!(entries.iter().eq(model.iter().cloned()));
            let at = |cut: u8, model: &[Arc<Entry<u8>>]| usize::from(cut) % (model.len() + 1);

            let front = at(cuts[0], &model);
            let mut left = front as u64;
            while let Some(piece) = entries.pop_front(left) {
                left -= piece.count();
                prop_assert!(piece.entries().eq(model.drain(..piece.count() as usize)));
            }
            prop_assert_eq!(left, 0);

            let end = at(cuts[1], &model);
            prop_assert!(entries.split_off(end as u64).iter().eq(model.split_off(end)));
            entries.extend(more.clone().into());
            model.extend(more);
            prop_assert_eq!(&entries, &Entries::from(model.clone()));
            prop_assert_eq!(entries.len(), model.len() as u64);

            let from = at(cuts[2], &model);
            let to = at(cuts[3], &model);
            let part: Entries<u8> = entries.range(from as u64..to as u64).collect();
            prop_assert!(part.iter().eq(model.get(from..to).unwrap_or_default().iter().cloned()));
            for (nth, entry) in model.iter().enumerate() {
                prop_assert_eq!(entries.get(nth as u64), Some(Arc::clone(entry)));
            }
        }
    }
}
