//! Switches between pairs of logs, with the answers that a peer would give.

use bytes::Bytes;

use super::*;
use crate::DedupTable;
use crate::log::entries::Entries;
use crate::log::entry::{Config, Entry, Fork};
use crate::log::piece::Piece;
use crate::log::replica::histories::Anchor;

/// Returns the history to adopt.
fn other_history() -> HistoryId<u8> {
    HistoryId { number: 1, by: std::cmp::Reverse(2) }
}

fn source(history: HistoryId<u8>) -> HistorySource<u8> {
    HistorySource { history, peer: 2 }
}

fn note(tag: u16) -> Piece<u8> {
    Entry::Note { tag, body: Bytes::new() }.into()
}

fn prefix(tags: &[u16]) -> Prefix<u8> {
    let mut prefix = Prefix::new();
    prefix.push(Entry::Config(Config { voters: vec![1], tie_breaker: 1, fork: None }).into());
    tags.iter().for_each(|tag| _ = prefix.push(note(*tag)));
    prefix
}

/// Returns a log with the entries `tags`, then the start of the other history, then the entries `later`.
fn parted(tags: &[u16], later: &[u16]) -> Prefix<u8> {
    let mut prefix = prefix(tags);
    let fork = Fork { history_id: other_history(), index: prefix.decided(), hash: prefix.hash() };
    prefix.push(Entry::Config(Config { voters: vec![2], tie_breaker: 2, fork: Some(fork) }).into());
    later.iter().for_each(|tag| _ = prefix.push(note(*tag)));
    prefix
}

fn snapshot(prefix: &Prefix<u8>, index: u64) -> Snapshot<u8> {
    let mut lineage = prefix.lineage().clone();
    lineage.cut(index);
    Snapshot {
        index,
        hash: prefix.hash_at(index).unwrap(),
        lineage,
        config: prefix.config_at(index).unwrap().config.clone(),
        config_index: 1,
        applied: DedupTable::default(),
        state: Bytes::new(),
    }
}

fn answer(other: &Prefix<u8>, asked: u64, hash: RunningHash, most: usize) -> CatchUpBatch<u8> {
    let from = asked.min(other.decided());
    let mine = other.hash_at(from);
    let agrees = from == asked && mine == Some(hash) || mine.is_none();
    let entries = if agrees { other.after(from).take(most).collect() } else { Entries::default() };
    CatchUpBatch { history_id: other_history(), from, hash: mine, entries, decided: other.decided() }
}

/// Returns an answer from the other's disk, which has no hashes.
fn from_store(other: &Prefix<u8>, from: u64) -> CatchUpBatch<u8> {
    let entries = other.after(from).collect();
    let decided = other.decided();
    CatchUpBatch { history_id: other_history(), from, hash: None, entries, decided }
}

struct Found {
    common: u64,
    /// The other log's entries after `common`.
    entries: Entries<u8>,
    /// The number of requests.
    asked: usize,
}

/// Runs a switch to its end, with at most `most` entries in each answer.
fn found(mine: &Prefix<u8>, other: &Prefix<u8>, most: usize) -> Found {
    let mut switch = HistorySwitch::new(source(other_history()), u64::MAX, mine);
    let mut asked = 0;
    while !switch.is_ready() {
        let Request { from, hash } = switch.request(mine);
        assert_eq!(switch.on_batch(&answer(other, from, hash, most), mine), Progress::Advanced, "asked for {from}");
        asked += 1;
        assert!(asked < 1_000, "it never ends");
    }
    let Replacement { anchor, entries } = switch.replacement().unwrap();
    Found { common: anchor.index(), entries, asked }
}

#[test]
fn the_last_common_place_is_found_wherever_two_logs_part() {
    let mine: Vec<u16> = (0..40).collect();
    for (parts, most) in (0..=40).flat_map(|parts| [(parts, 1), (parts, 7), (parts, 100)]) {
        for longer in [0, 3, 60] {
            let later: Vec<u16> = (0..longer).map(|n| 100 + n).collect();
            let other = parted(&mine[..parts], &later);
            let mine = prefix(&mine);
            let Found { common: same, entries, .. } = found(&mine, &other, most);
            assert_eq!(same, 1 + parts as u64);
            assert_eq!(other.after(same).collect::<Entries<u8>>(), entries);
        }
    }
}

#[test]
fn a_takeover_gives_way_to_the_history_that_it_left() {
    let all: Vec<u16> = (0..40).collect();
    let mine = parted(&all[..30], &[100, 101]);
    let other = prefix(&all);
    for most in [1, 7, 100] {
        let mut switch = HistorySwitch::new(source(other.history_id().unwrap()), 31, &mine);
        for _ in 0..100 {
            if switch.is_ready() {
                break;
            }
            let Request { from, hash } = switch.request(&mine);
            assert_eq!(
                switch.on_batch(&answer(&other, from, hash, most), &mine),
                Progress::Advanced,
                "asked for {from}"
            );
        }
        assert!(switch.is_ready(), "it never ends");
        let Replacement { anchor, entries } = switch.replacement().unwrap();
        assert_eq!(anchor, Anchor::Common(31));
        assert_eq!(other.after(31).collect::<Entries<u8>>(), entries);
    }
}

#[test]
fn what_was_decided_before_a_takeover_stays_where_the_other_does_not_know_of_it_yet() {
    let all: Vec<u16> = (0..40).collect();
    let mine = parted(&all[..30], &[100, 101]);
    let other = prefix(&all[..20]);
    let mut switch = HistorySwitch::new(source(other.history_id().unwrap()), 31, &mine);
    let Request { from, hash } = switch.request(&mine);
    assert_eq!(switch.on_batch(&answer(&other, from, hash, 100), &mine), Progress::Advanced);
    assert!(switch.is_ready());
    let Replacement { anchor, entries } = switch.replacement().unwrap();
    assert_eq!((anchor, entries.len()), (Anchor::Common(31), 0));
}

#[test]
fn halving_takes_few_questions() {
    let mine: Vec<u16> = (0..10_000).collect();
    let Found { common: same, asked, .. } = found(&prefix(&mine), &parted(&mine[..10], &[20_000]), 100);
    assert_eq!(same, 11);
    assert!(asked < 12, "{asked}");
}

#[test]
fn a_log_whose_beginning_is_not_in_memory_goes_over_from_where_it_is_or_from_the_start() {
    let all: Vec<u16> = (0..40).collect();
    for (parts, same) in [(30, 31), (9, 10), (8, 0), (0, 0)] {
        let mut mine = prefix(&all);
        mine.trim(10);
        let other = parted(&all[..parts], &[100, 101]);
        let found = found(&mine, &other, 5);
        assert_eq!(found.common, same, "they part after {parts}");
        assert_eq!(other.after(same).collect::<Entries<u8>>(), found.entries);
    }
}

#[test]
fn entries_from_the_others_store_follow_the_last_place_that_both_lineages_share() {
    let all: Vec<u16> = (0..40).collect();
    let mine = prefix(&all[..20]);
    let whole = parted(&all[..20], &all[20..]);
    let mut switch = HistorySwitch::new(source(other_history()), 21, &mine);
    let from = switch.request(&mine).from;
    assert_eq!(switch.on_batch(&from_store(&whole, from), &mine), Progress::Advanced);
    assert!(switch.is_ready());
    let Replacement { anchor, entries } = switch.replacement().unwrap();
    assert_eq!((anchor, entries.len()), (Anchor::Common(21), 21));
}

#[test]
fn where_no_place_is_known_to_be_the_same_the_others_store_is_read_from_its_start() {
    let all: Vec<u16> = (0..40).collect();
    let mine = prefix(&all[..20]);
    let whole = parted(&all[..20], &all[20..]);
    let mut switch = HistorySwitch::new(source(other_history()), 21, &mine);
    let differs =
        CatchUpBatch { hash: Some(RunningHash::default()), entries: Entries::default(), ..from_store(&whole, 21) };
    assert_eq!(switch.on_batch(&differs, &mine), Progress::Advanced);
    let from = switch.request(&mine).from;
    assert!(from < 21);
    assert_eq!(switch.on_batch(&from_store(&whole, from), &mine), Progress::Advanced);
    assert_eq!(switch.request(&mine), Request { from: 0, hash: RunningHash::default() });
    assert_eq!(switch.on_batch(&from_store(&whole, 0), &mine), Progress::Advanced);
    let Replacement { anchor, entries } = switch.replacement().unwrap();
    assert_eq!((anchor, entries.len()), (Anchor::Common(21), 21));
}

#[test]
fn a_snapshot_from_before_the_other_history_began_is_not_given_way_to_without_what_follows_it() {
    let all: Vec<u16> = (0..40).collect();
    let mut mine = prefix(&all);
    let whole = parted(&all[..30], &[100, 101, 102]);
    mine.trim(25);
    let start = || snapshot(&whole, 20);
    for most in [1, 4, 100] {
        let mut switch = HistorySwitch::new(source(other_history()), 10, &mine);
        switch.on_snapshot(start(), &mine);
        while !switch.is_ready() {
            let Request { from, hash } = switch.request(&mine);
            assert_eq!(switch.on_batch(&answer(&whole, from, hash, most), &mine), Progress::Advanced);
        }
        let Replacement { anchor, entries } = switch.replacement().unwrap();
        assert_eq!(anchor, Anchor::Common(31), "what follows leads to what is here too");
        assert_eq!(whole.after(31).collect::<Entries<u8>>(), entries);
    }
    // Memory has nothing left that both logs have in common.
    mine.trim(35);
    let mut switch = HistorySwitch::new(source(other_history()), 10, &mine);
    switch.on_snapshot(start(), &mine);
    while !switch.is_ready() {
        let Request { from, hash } = switch.request(&mine);
        assert_eq!(switch.on_batch(&answer(&whole, from, hash, 4), &mine), Progress::Advanced);
    }
    let Replacement { anchor, entries } = switch.replacement().unwrap();
    assert_eq!((anchor, entries.len()), (Anchor::Snapshot(Box::new(start())), 15));
}

#[test]
fn an_answer_to_something_else_changes_nothing() {
    let mine = prefix(&[1, 2, 3]);
    let mut switch = HistorySwitch::new(source(other_history()), u64::MAX, &mine);
    let before = switch.clone();
    let entries = Entries::default();
    let batch =
        CatchUpBatch { history_id: other_history(), from: 9, hash: Some(RunningHash::default()), entries, decided: 9 };
    assert_eq!(switch.on_batch(&batch, &mine), Progress::Stalled);
    assert_eq!(switch, before);
}

#[test]
fn a_switch_starts_over_if_the_common_index_leaves_memory() {
    let all: Vec<u16> = (0..40).collect();
    let mut mine = prefix(&all);
    let whole = parted(&all[..30], &[100, 101, 102]);
    let mut switch = HistorySwitch::new(source(other_history()), 31, &mine);
    while !switch.is_ready() {
        let Request { from, hash } = switch.request(&mine);
        assert_eq!(switch.on_batch(&answer(&whole, from, hash, 2), &mine), Progress::Advanced);
        mine.trim(35);
    }
    let Replacement { anchor, entries } = switch.replacement().unwrap();
    assert_eq!(anchor, Anchor::Common(0));
    assert_eq!(entries, whole.after(0).collect::<Entries<u8>>());
}

#[test]
fn a_late_snapshot_from_before_the_other_history_is_not_enough_for_a_switch_that_was_ready() {
    let all: Vec<u16> = (0..40).collect();
    let mine = prefix(&all);
    let whole = parted(&all[..30], &[100, 101, 102]);
    let mut switch = HistorySwitch::new(source(other_history()), 31, &mine);
    let Request { from, hash } = switch.request(&mine);
    switch.on_batch(&answer(&whole, from, hash, 100), &mine);
    assert!(switch.is_ready());
    switch.on_snapshot(snapshot(&whole, 20), &mine);
    assert!(switch.replacement().is_none());
}
