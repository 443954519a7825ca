//! The rows before the base of the log.

use std::ops::Range;
use std::time::SystemTime;

use chat::ArchivePage;
use group::Displaced;
use history::Gaps;
use rusqlite::Connection;

use super::*;

/// Returns a store that had three decided messages and one more when it got a snapshot at 100.
fn returned_by_snapshot(directory: &Path) -> Opened {
    let opened = Store::open(directory).unwrap();
    // The disk has not marked the third message as decided yet.
    write(&opened, batch(1, vec![append(1, &["red one", "red two", "red three", "undecided"]), Op::Decided(2)]));
    write(&opened, batch(2, vec![restart(100, 3), append(101, &["red later"]), Op::Decided(101)]));
    opened
}

fn history_of(store: &Store) -> Vec<String> {
    wait(store.lines(None, 10_000)).unwrap().lines.into_iter().map(|line| line.message.text).collect()
}

/// Returns the first and the last index of each gap.
fn gaps_of(store: &Store) -> Vec<(u64, u64)> {
    wait(store.gaps()).unwrap().ranges().iter().map(|gap| (gap.start, gap.end - 1)).collect()
}

fn passes_audit(store: &Store) -> bool {
    wait(store.audit());
    store.damage().is_none() && store.audit_report().passed_at.is_some()
}

fn connect(directory: &Path) -> Connection {
    Connection::open(directory.join("history.db")).unwrap()
}

/// Deletes the next part that has expired, and returns its last index.
fn expire(opened: &Opened, keep: Keep, ticket: u64) -> Option<u64> {
    let upkeep = opened.store.upkeep();
    let expired = wait(upkeep.review(keep)).unwrap().1?;
    let index = expired.index;
    wait(upkeep.unindex(&expired)).unwrap();
    drop(upkeep.delete(expired));
    write(opened, batch(ticket, Vec::new()));
    Some(index)
}

const KEPT: [&str; 4] = ["red one", "red two", "red three", "red later"];

#[test]
fn a_snapshot_leaves_the_decided_messages_in_the_history() {
    let directory = tempfile::tempdir().unwrap();
    wait(returned_by_snapshot(directory.path()).store.close());

    let Opened { store, found, .. } = Store::open(directory.path()).unwrap();
    assert_eq!(history_of(&store), KEPT);
    assert_eq!(texts(&search(&store, "red", 9).unwrap()), KEPT);
    assert_eq!(wait(store.find(message_id(2))).unwrap().unwrap().index, Some(index(2)));
    assert_eq!((found.first, found.gaps.last(), gaps_of(&store)), (100, 100, vec![(4, 100)]));
    assert_eq!(store.displaced().1, Displaced::default());
    assert!(passes_audit(&store));
}

#[test]
fn no_log_is_served_from_the_archive() {
    let directory = tempfile::tempdir().unwrap();
    let opened = returned_by_snapshot(directory.path());
    assert_eq!(entries(&opened.store, 0), []);
    let next = wait(opened.store.upkeep().continuation(1)).unwrap();
    assert!(matches!(&next, Continuation::Start(start) if start.index == 100), "{next:?}");
}

#[test]
fn a_merge_displaces_the_part_of_the_archive_that_the_other_history_lacks() {
    let directory = tempfile::tempdir().unwrap();
    let opened = returned_by_snapshot(directory.path());
    write(&opened, batch(3, vec![restart(100, 1)]));
    assert_eq!(history_of(&opened.store), ["red one"]);
    assert_eq!((gaps_of(&opened.store), opened.store.displaced().1.stranded), (vec![(2, 100)], 3));
    assert!(passes_audit(&opened.store));

    write(&opened, batch(4, vec![Op::Truncate(0), append(1, &["other"])]));
    assert_eq!((history_of(&opened.store), gaps_of(&opened.store)), (vec!["other".into()], vec![]));
}

#[test]
fn a_backup_has_the_archive_and_its_gaps() {
    let [directory, restored] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let _opened = returned_by_snapshot(directory.path());
    let path = restored.path().join("history.db");
    backup::write(directory.path(), &path, |_, _| {}).unwrap();
    let contents = backup::check(&path).unwrap();
    assert_eq!((contents.messages, contents.omitted), (4, 100));

    let store = Store::open(restored.path()).unwrap().store;
    assert_eq!(history_of(&store), KEPT);
    assert_eq!(gaps_of(&store), [(4, 100)]);
}

#[test]
fn the_audit_finds_damage_in_the_archive() {
    let changes = [
        "UPDATE entries SET text = 'red owe' WHERE idx = 1",
        "UPDATE archive SET checksum = 1",
        "UPDATE archive SET base = 99",
    ];
    for change in changes {
        let directory = tempfile::tempdir().unwrap();
        let opened = returned_by_snapshot(directory.path());
        connect(directory.path()).execute(change, []).unwrap();
        wait(opened.store.audit());
        assert!(opened.store.damage().is_some(), "{change}");
    }
}

#[test]
fn the_gaps_are_forgotten_when_an_earlier_version_replaces_the_log_at_the_same_base() {
    let directory = tempfile::tempdir().unwrap();
    wait(returned_by_snapshot(directory.path()).store.close());
    let replace = "CREATE TEMP TABLE same AS SELECT * FROM snapshot;
                   DELETE FROM entries WHERE idx <= 100; DELETE FROM snapshot; INSERT INTO snapshot SELECT * FROM same";
    connect(directory.path()).execute_batch(replace).unwrap();
    assert_eq!(Store::open(directory.path()).unwrap().found.gaps, Gaps::through(100));
}

#[test]
fn a_limit_of_bytes_deletes_the_archive_from_its_start() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let text = "word ".repeat(200);
    write(&opened, lines(1, 1, &[text.as_str(); 1000]));
    write(&opened, batch(2, vec![restart(2000, 1000)]));
    let used = wait(opened.store.upkeep().review(Keep::Bytes(u64::MAX))).unwrap().0;
    assert_eq!(expire(&opened, Keep::Bytes(used), 3), None);

    let through = expire(&opened, Keep::Bytes(used - 1), 3).unwrap();
    assert!((100..400).contains(&through), "{through}");
    assert_eq!(gaps_of(&opened.store), [(1, through), (1001, 2000)]);
    assert_eq!(search(&opened.store, "word", 1000).unwrap().lines.len() as u64, 1000 - through);
    assert_eq!(expire(&opened, Keep::Bytes(used - 1), 4), None);
    assert!(passes_audit(&opened.store));
}

#[test]
fn a_limit_of_age_deletes_the_archive_up_to_its_first_recent_message() {
    const HOUR: Duration = Duration::from_secs(3600);
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let sent = |number, hours, text| said_with(message_id(number), (SystemTime::now() - hours * HOUR).into(), text);
    let entries = vec![note(b""), sent(2, 30, "old"), note(b""), sent(4, 2, "recent"), sent(5, 99, "slow clock")];
    write(&opened, batch(1, vec![Op::Append { after: 0, entries: entries.into() }, restart(100, 5)]));

    assert_eq!(expire(&opened, Keep::Age(24 * HOUR), 2), Some(2));
    assert_eq!(expire(&opened, Keep::Age(24 * HOUR), 3), None);
    assert_eq!(history_of(&opened.store), ["recent", "slow clock"]);
    assert_eq!(expire(&opened, Keep::Age(HOUR), 3), Some(5));
    assert_eq!(gaps_of(&opened.store), [(1, 100)]);
}

#[test]
fn messages_that_an_earlier_version_stranded_expire_before_the_archive_and_leave_it_alone() {
    let directory = tempfile::tempdir().unwrap();
    wait(returned_by_snapshot(directory.path()).store.close());
    let strand = "INSERT INTO former SELECT session, 50, 50, 0, from_id, from_name, 'old' FROM entries WHERE idx = 1;
                  INSERT INTO replaced VALUES (50, 0)";
    connect(directory.path()).execute_batch(strand).unwrap();
    let opened = Store::open(directory.path()).unwrap();
    assert_eq!(opened.store.displaced().1.stranded, 1);

    assert_eq!(expire(&opened, Keep::Bytes(1), 1), Some(0));
    assert_eq!(opened.store.displaced().1.stranded, 0);
    assert_eq!(texts(&search(&opened.store, "red", 9).unwrap()), KEPT);
}

/// Returns a store with 100 decided entries, of which every tenth is no message. It takes several pages to copy them.
fn source(directory: &Path) -> Opened {
    let opened = Store::open(directory).unwrap();
    let text = |place| format!("red {place} {}", "x".repeat(3000));
    let entry = |place| if place % 10 == 0 { note(b"") } else { said(place, &text(place)) };
    write(&opened, batch(1, vec![Op::Append { after: 0, entries: (1..=100).map(entry).collect() }, Op::Decided(100)]));
    opened
}

fn page_of(source: &Opened, wanted: Range<u64>) -> Option<Box<ArchivePage>> {
    wait(source.store.archive_page(wanted)).unwrap().map(Box::new)
}

/// Returns the batch with the next page for a store, unless that has no gap left.
fn next_page(source: &Opened, store: &Store, ticket: u64) -> Option<Batch> {
    let newest_gap = wait(store.gaps()).unwrap().ranges().last()?.clone();
    Some(Batch { archive: page_of(source, newest_gap), ..batch(ticket, Vec::new()) })
}

#[test]
fn a_page_ends_at_a_gap_and_at_the_end_of_the_log() {
    let directory = tempfile::tempdir().unwrap();
    let opened = returned_by_snapshot(directory.path());
    let indexes = |wanted| page_of(&opened, wanted).map(|page| page.indexes());
    assert_eq!([indexes(1..102), indexes(2..4)], [Some(101..102), Some(2..4)]);
    assert_eq!([indexes(1..5), indexes(1..103), indexes(0..u64::MAX)], [None, None, None]);
}

#[test]
fn a_kill_at_any_point_of_a_backfill_leaves_a_sound_store_that_finishes_it() {
    let [theirs, own] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let source = source(theirs.path());
    let mut opened = returned_by_snapshot(own.path());
    assert_eq!(texts(&search(&opened.store, "red", 999).unwrap()), KEPT);

    let mut kills = 0;
    while let Some(page) = next_page(&source, &opened.store, 2) {
        opened.store.submit(page).unwrap();
        // Every other kill comes while the writer is at work, and the rest come just after it.
        if kills % 2 == 1 {
            wait_written(&opened.events, 2);
        }
        opened.store.queue.abandon();
        wait(opened.store.close());
        kills += 1;

        opened = Store::open(own.path()).unwrap();
        assert!(passes_audit(&opened.store));
        let filled = (4..=100).filter(|place| place % 10 != 0 && !opened.found.gaps.contains(*place)).count();
        assert_eq!(history_of(&opened.store).len(), KEPT.len() + filled);
        assert_eq!(search(&opened.store, "red", 999).unwrap().lines.len(), KEPT.len() + filled);
    }
    assert!(kills >= 4, "{kills}");
    assert_eq!(history_of(&opened.store)[3..90], history_of(&source.store)[3..]);
}

#[test]
fn a_write_ahead_log_that_is_cut_anywhere_in_a_backfill_has_whole_pages() {
    let [theirs, own] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let source = source(theirs.path());
    let opened = returned_by_snapshot(own.path());
    let log_size = || fs::metadata(own.path().join("history.db-wal")).unwrap().len();
    let before = log_size();
    while let Some(page) = next_page(&source, &opened.store, 2) {
        write(&opened, page);
    }

    let mut progress = std::collections::BTreeSet::new();
    for step in 0..=24 {
        let crashed = tempfile::tempdir().unwrap();
        copy(own.path(), crashed.path());
        let log = fs::File::options().write(true).open(crashed.path().join("history.db-wal")).unwrap();
        log.set_len(before + (log_size() - before) * step / 24).unwrap();
        let Opened { store, found, .. } = Store::open(crashed.path()).unwrap();
        assert!(passes_audit(&store));
        let filled = (4..=100).filter(|place| place % 10 != 0 && !found.gaps.contains(*place)).count();
        assert_eq!(history_of(&store).len(), KEPT.len() + filled);
        progress.insert(filled);
    }
    assert!(progress.len() >= 4, "{progress:?}");
}

#[test]
fn a_page_changes_no_row_outside_the_gaps() {
    let [theirs, own] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let opened = returned_by_snapshot(own.path());
    write(&opened, Batch { archive: page_of(&source(theirs.path()), 1..5), ..batch(3, Vec::new()) });
    assert_eq!(history_of(&opened.store)[..3], KEPT[..3]);
    assert_eq!(gaps_of(&opened.store), [(5, 100)]);
}

#[test]
fn a_stranded_message_that_a_page_brings_is_no_longer_stranded() {
    let [theirs, own] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let opened = Store::open(own.path()).unwrap();
    write(&opened, lines(1, 1, &["one", "two", "three"]));
    write(&opened, batch(2, vec![restart(100, 0)]));
    assert_eq!(opened.store.displaced().1.stranded, 3);
    write(&opened, Batch { archive: page_of(&source(theirs.path()), 2..5), ..batch(3, Vec::new()) });
    let Displaced { moved, stranded, withheld, .. } = opened.store.displaced().1;
    assert_eq!((moved, stranded, withheld), (0, 1, 0));
}

#[test]
fn a_deletion_that_a_page_has_overtaken_is_left_to_the_next_review() {
    let [theirs, own] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let source = source(theirs.path());
    let opened = Store::open(own.path()).unwrap();
    write(&opened, Batch { archive: page_of(&source, 99..101), ..batch(1, vec![restart(100, 0)]) });
    let upkeep = opened.store.upkeep();
    let expired = wait(upkeep.review(Keep::Bytes(1))).unwrap().1.unwrap();
    wait(upkeep.unindex(&expired)).unwrap();
    write(&opened, Batch { archive: page_of(&source, 98..99), ..batch(2, Vec::new()) });
    drop(upkeep.delete(expired));
    write(&opened, batch(3, Vec::new()));
    // Deleting them now would leave their words in the search index.
    assert_eq!(search(&opened.store, "red", 9).unwrap().lines.len(), 2);
}
