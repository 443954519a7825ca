use proptest::prelude::*;
use uuid::Uuid;

use super::*;
use crate::{Entries, Entry, MessageId, Piece, Session, is_tombstone, readable};

/// Erases the records with these numbers.
#[derive(Debug)]
struct Numbers(Vec<u64>);

impl Eraser for Numbers {
    fn remains(&self, records: &Batch) -> BTreeMap<u64, Bytes> {
        let chosen =
            records.records().filter(|record| self.0.contains(&record.id.number) && !is_tombstone(&record.body));
        chosen.map(|record| (record.id.number, Bytes::from_static(b"gone"))).collect()
    }
}

fn record(number: u64, body: Vec<u8>) -> LogRecord {
    let id = MessageId { session: Session::new(Uuid::from_u128(1)), number };
    LogRecord { id, lamport: number + 1, after: None, heads: Vec::new(), body: body.into(), author: None }
}

fn log_of(sizes: &[usize]) -> Entries<u8> {
    let records = (0..).zip(sizes).map(|(number, size)| record(number, vec![b'x'; *size]));
    Batch::gather(records).into_iter().map(Piece::Records).collect()
}

fn hash_of(tag: u16) -> RunningHash {
    RunningHash::default().then(&Entry::<u8>::Note { tag, body: Bytes::new() })
}

proptest! {
    #[test]
    fn erasing_changes_no_hash_and_no_other_record(
        sizes in prop::collection::vec(prop::sample::select(vec![0, 9, 20_000, 65_510]), 1..9),
        chosen in prop::collection::vec(0..9_u64, 0..4),
    ) {
        let original = log_of(&sizes);
        let mut erased = original.clone();
        erased.erase(&Numbers(chosen.clone()), hash_of(1));
        prop_assert_eq!(erased.len(), original.len());
        prop_assert_eq!(erased.weight(), erased.pieces().map(Piece::weight).sum::<usize>());
        for at in 0..original.len() {
            prop_assert_eq!(erased.hash_after(hash_of(1), 0..at + 1), original.hash_after(hash_of(1), 0..at + 1));
            let Some(Entry::Record(record)) = erased.get(at).as_deref().cloned() else { panic!("entry {at} is lost") };
            if chosen.contains(&at) {
                prop_assert_eq!(readable(&record.body), b"gone");
            } else {
                prop_assert_eq!(erased.get(at), original.get(at));
            }
        }
    }
}

#[test]
fn a_tombstone_hides_no_earlier_divergence() {
    let tombstone =
        Entry::<u8>::Record(record(0, b"secret".into()).erased(&Numbers(vec![0]), Some(hash_of(1))).unwrap());
    assert_ne!(hash_of(2).then(&tombstone), hash_of(1).then(&tombstone));
    assert_ne!(hash_of(2).then(&tombstone), hash_of(3).then(&tombstone));
}

#[test]
fn a_record_and_its_tombstone_are_the_same_entry_only_where_it_was_erased() {
    let original = log_of(&[9, 9, 9]);
    let mut erased = original.clone();
    erased.erase(&Numbers(vec![1]), hash_of(1));
    let piece = erased.pieces().next().unwrap();
    assert_eq!(original.common(piece, hash_of(1)), 3);
    assert_eq!(original.common(piece, hash_of(2)), 1);
}

#[test]
fn a_body_that_is_too_short_for_a_tombstone_is_an_ordinary_one() {
    let body = [&b"\x7ferased"[..], &[0; 63]].concat();
    assert!(!is_tombstone(&body));
    assert_eq!(readable(&body), body);
}
