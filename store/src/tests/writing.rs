//! Tests of batches: their changes, their waiting, a disk that refuses them, and the schema that they need.

use std::sync::atomic::Ordering;
use std::time::Instant;

use group::service::{InitialConfig, Level, UpgradeRecord};
use history::Entries;
use rusqlite::Connection;

use super::*;

#[test]
fn entries_that_are_truncated_are_replaced_in_one_step() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, batch(1, vec![append(1, &["a", "b", "c"])]));
    write(&opened, batch(2, vec![Op::Truncate(1), append(2, &["B"])]));
    assert_eq!(entries(&opened.store, 0), [said(1, "a"), said(2, "B")]);
}

#[test]
fn a_log_begins_anew_after_a_snapshot_from_elsewhere() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, batch(1, vec![append(1, &["a", "undecided"]), Op::Decided(1)]));
    // The log may report an old decided length together with later changes.
    let ops = vec![restart(100, 0), append(101, &["z"]), Op::Decided(1)];
    write(&opened, batch(2, ops));
    assert_eq!(entries(&opened.store, 0), []);
    assert_eq!(entries(&opened.store, 100), [said(101, "z")]);
    wait(opened.store.close());
    let Opened { found, store, .. } = Store::open(directory.path()).unwrap();
    assert_eq!((found.first, found.durable.base, found.durable.len(), found.durable.decided), (100, 100, 101, 100));
    assert_eq!(found.durable.start, Some(snapshot(100)));
    assert_eq!(texts(&wait(store.lines(None, 9)).unwrap()), ["z"]);
}

#[test]
fn what_was_confirmed_and_leaves_the_log_stays_to_be_read_unless_it_has_a_place_again() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, batch(1, vec![append(1, &["a", "b", "c", "undecided"]), Op::Decided(3)]));
    write(
        &opened,
        batch(
            2,
            vec![
                Op::DropDivergentSuffix,
                Op::Truncate(1),
                Op::KeepDivergentSuffix(1),
                append(2, &["B"]),
                Op::Decided(2),
            ],
        ),
    );
    write(&opened, batch(3, vec![restart(100, 0), append(101, &["z"]), Op::Decided(101)]));
    let read = Connection::open(directory.path().join("history.db")).unwrap();
    let former = || -> Vec<(u64, String)> {
        let mut lines = read.prepare("SELECT idx, text FROM former_lines ORDER BY idx").unwrap();
        lines
            .query_map([], |row| Ok((row.get::<_, i64>(0)?.cast_unsigned(), row.get(1)?)))
            .unwrap()
            .map(Result::unwrap)
            .collect()
    };
    let all = [(1, "a".to_owned()), (2, "B".into()), (3, "c".into())];
    assert_eq!(former(), all);
    write(&opened, batch(4, vec![Op::DropDivergentSuffix, Op::Truncate(0), append(1, &["a"])]));
    assert_eq!(former()[0], all[1]);
}

#[test]
fn a_log_that_all_goes_begins_at_its_start_whatever_it_began_after() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, batch(1, vec![restart(100, 0), append(101, &["z"])]));
    write(
        &opened,
        batch(2, vec![Op::DropDivergentSuffix, Op::Truncate(0), Op::KeepDivergentSuffix(0), append(1, &["a"])]),
    );
    wait(opened.store.close());
    let found = Store::open(directory.path()).unwrap().found;
    assert_eq!((found.first, found.durable.entries, found.durable.start), (0, vec![said(1, "a")].into(), None));
}

#[test]
fn a_log_of_any_weight_is_taken_over_in_one_batch() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let large = note(&vec![7; 500_000]);
    let entries: Entries<PeerId> = (0..100).map(|_| Arc::clone(&large)).collect();
    write(&opened, batch(1, vec![Op::Append { after: 0, entries }]));
    wait(opened.store.close());
    assert_eq!(Store::open(directory.path()).unwrap().found.durable.len(), 100);
}

#[test]
fn a_batch_that_does_not_fit_the_log_comes_back() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let batch = lines(1, 5, &["e"]);
    let refused = opened.store.submit(batch.clone()).unwrap_err();
    assert_eq!((*refused.batch, refused.why), (batch, Refusal::Gap { given: 5, last: 0 }));
    write(&opened, lines(1, 1, &["a"]));
}

#[test]
fn truncating_beyond_every_place_changes_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, lines(1, 1, &["a"]));
    write(&opened, batch(2, vec![Op::Truncate(u64::MAX)]));
    assert_eq!(entries(&opened.store, 0), [said(1, "a")]);
}

#[test]
fn a_full_disk_is_told_loses_nothing_and_is_told_again_when_it_has_room() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, lines(1, 1, &["before"]));
    opened.store.max_pages.store(1, Ordering::SeqCst);
    let large = "x".repeat(50_000);
    opened.store.submit(lines(2, 2, &[&large])).unwrap();
    let Event::WriteFailed { reason } = next(&opened.events) else { panic!("nothing is wrong") };
    assert!(reason.contains("full") && reason.contains("make room"), "{reason}");
    assert!(opened.store.oldest_unwritten().is_some());
    // Later batches wait behind it in their order. Written entries stay readable.
    opened.store.submit(lines(3, 3, &["after"])).unwrap();
    assert_eq!(entries(&opened.store, 0), [said(1, "before")]);

    opened.store.max_pages.store(u32::MAX - 1, Ordering::SeqCst);
    assert_eq!(next(&opened.events), Event::Recovered);
    wait_written(&opened.events, 3);
    assert_eq!(opened.store.oldest_unwritten(), None);
    assert_eq!(entries(&opened.store, 0), [said(1, "before"), said(2, &large), said(3, "after")]);
}

#[test]
fn a_freed_disk_recovers_beside_an_open_query() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, lines(1, 1, &["before"]));
    let person = Connection::open(directory.path().join("history.db")).unwrap();
    person.execute_batch("BEGIN").unwrap();
    person.query_row("SELECT count(*) FROM entries", [], |_| Ok(())).unwrap();
    opened.store.max_pages.store(1, Ordering::SeqCst);
    opened.store.submit(lines(2, 2, &[&"x".repeat(50_000)])).unwrap();
    assert!(matches!(next(&opened.events), Event::WriteFailed { .. }));

    opened.store.max_pages.store(u32::MAX - 1, Ordering::SeqCst);
    assert_eq!(next(&opened.events), Event::Recovered);
    wait_written(&opened.events, 2);
}

#[test]
fn a_failure_is_told_again_when_its_reason_changes() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let person = Connection::open(directory.path().join("history.db")).unwrap();
    person.execute_batch("BEGIN IMMEDIATE").unwrap();
    opened.store.max_pages.store(1, Ordering::SeqCst);
    opened.store.submit(lines(1, 1, &[&"x".repeat(50_000)])).unwrap();
    assert!(matches!(next(&opened.events), Event::WriteFailed { reason } if reason.contains("sqlite3")));
    person.execute_batch("ROLLBACK").unwrap();
    assert!(matches!(next(&opened.events), Event::WriteFailed { reason } if reason.contains("make room")));
}

#[test]
fn the_write_ahead_log_stays_short() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let text = "x".repeat(60_000);
    for index in 1..=200 {
        write(&opened, lines(index, index, &[&text]));
        assert!(fs::metadata(directory.path().join("history.db-wal")).unwrap().len() < 5 << 20);
    }
}

#[test]
fn a_store_is_closed_although_the_disk_is_full() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, lines(1, 1, &["before"]));
    opened.store.max_pages.store(1, Ordering::SeqCst);
    opened.store.submit(lines(2, 2, &[&"x".repeat(50_000)])).unwrap();
    assert!(matches!(next(&opened.events), Event::WriteFailed { .. }));
    wait(opened.store.close());
    assert_eq!(Store::open(directory.path()).unwrap().found.durable.len(), 1);
}

#[test]
fn closing_right_after_room_is_made_loses_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    opened.store.max_pages.store(1, Ordering::SeqCst);
    opened.store.submit(lines(1, 1, &[&"x".repeat(50_000)])).unwrap();
    assert!(matches!(next(&opened.events), Event::WriteFailed { .. }));
    opened.store.submit(lines(2, 2, &["after"])).unwrap();
    opened.store.max_pages.store(u32::MAX - 1, Ordering::SeqCst);
    wait(opened.store.close());
    assert_eq!(Store::open(directory.path()).unwrap().found.durable.len(), 2);
}

#[test]
fn a_write_that_hangs_is_seen_and_ends_when_it_can() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let person = rusqlite::Connection::open(directory.path().join("history.db")).unwrap();
    person.execute_batch("BEGIN IMMEDIATE").unwrap();
    let before = Instant::now();
    opened.store.submit(lines(1, 1, &["a"])).unwrap();
    assert!(opened.store.oldest_unwritten().is_some_and(|since| since >= before));
    let Event::WriteFailed { reason } = next(&opened.events) else { panic!("nothing is wrong") };
    assert!(reason.contains("sqlite3"), "{reason}");
    person.execute_batch("ROLLBACK").unwrap();
    assert_eq!(next(&opened.events), Event::Recovered);
    wait_written(&opened.events, 1);
}

#[test]
fn what_was_handed_in_is_written_when_the_store_is_closed() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    for place in 1..=100 {
        opened.store.submit(lines(place, place, &["a"])).unwrap();
    }
    wait(opened.store.close());
    assert_eq!(Store::open(directory.path()).unwrap().found.durable.len(), 100);
    let left: Vec<_> = fs::read_dir(directory.path()).unwrap().map(|file| file.unwrap().file_name()).collect();
    assert!(left.iter().all(|name| !name.to_str().unwrap().contains("damaged")), "{left:?}");
}

/// Writes a sealed initial configuration, which goes with the next batch.
fn save_initial_config(opened: &Opened, next: Batch) {
    let initial_config: InitialConfig = overlay::decode(&overlay::encode(&(vec![peer()], true)).unwrap()).unwrap();
    let saved = opened.store.upkeep().save_initial_config(initial_config);
    write(opened, next);
    wait(saved).unwrap();
}

/// Opens the store of a group with fixed voters, with one decided message.
pub(super) fn configured(directory: &Path) -> Opened {
    let opened = Store::open(directory).unwrap();
    save_initial_config(&opened, lines(1, 1, &["a"]));
    assert_eq!(schema_of(directory), 5);
    opened
}

fn level_note() -> Arc<Entry<PeerId>> {
    Arc::new(Entry::Note { tag: 4, body: Bytes::new() })
}

fn append_level_note(after: u64) -> Op<PeerId> {
    Op::Append { after, entries: vec![level_note()].into() }
}

fn level_2_snapshot(index: u64) -> Box<Snapshot<PeerId>> {
    Box::new(Snapshot { state: Bytes::from_static(&[0xff; 8]), ..*snapshot(index) })
}

fn schema_of(directory: &Path) -> i64 {
    schema::version(&Connection::open(directory.join("history.db")).unwrap()).unwrap()
}

/// Returns the schema, the level and the length of the log that a crash at this moment would leave.
fn after_a_crash(directory: &Path) -> (i64, Level, u64) {
    let crashed = tempfile::tempdir().unwrap();
    copy(directory, crashed.path());
    let Opened { store, found, .. } = Store::open(crashed.path()).unwrap();
    (schema_of(crashed.path()), store.level(), found.durable.len())
}

#[test]
fn the_level_note_raises_the_schema_whether_it_is_decided_or_not() {
    for decided in [1, 3] {
        let directory = tempfile::tempdir().unwrap();
        let opened = configured(directory.path());
        let entries = vec![said(2, "b"), level_note()].into();
        write(&opened, batch(2, vec![Op::Append { after: 1, entries }, Op::Decided(decided)]));
        assert_eq!(after_a_crash(directory.path()), (6, Level::TWO, 3), "decided up to {decided}");
    }
}

#[test]
fn the_note_or_a_snapshot_of_level_3_raises_the_schema_further() {
    let note = Arc::new(Entry::Note { tag: 7, body: Bytes::new() });
    let state = Bytes::from_static(b"\xff\xff\xff\xff\xff\xff\xff\x03");
    for op in [
        Op::Append { after: 1, entries: vec![note].into() },
        Op::Restart { snapshot: Box::new(Snapshot { state, ..*snapshot(2) }), kept: 0 },
    ] {
        let directory = tempfile::tempdir().unwrap();
        let opened = configured(directory.path());
        write(&opened, batch(2, vec![op, append_level_note(2)]));
        assert_eq!(after_a_crash(directory.path()), (7, Level::THREE, 3));
    }
}

#[test]
fn a_snapshot_that_covers_the_level_note_raises_the_schema() {
    for (op, length) in
        [(Op::Snapshot(level_2_snapshot(1)), 1), (Op::Restart { snapshot: level_2_snapshot(100), kept: 0 }, 100)]
    {
        let directory = tempfile::tempdir().unwrap();
        let opened = configured(directory.path());
        write(&opened, batch(2, vec![op]));
        assert_eq!(after_a_crash(directory.path()), (6, Level::TWO, length));
    }
}

#[test]
fn other_notes_and_snapshots_leave_the_schema_as_it_is() {
    let directory = tempfile::tempdir().unwrap();
    let opened = configured(directory.path());
    let entries = [1, 2, 3, 5].map(|tag| Arc::new(Entry::Note { tag, body: Bytes::new() })).into_iter().collect();
    write(&opened, batch(2, vec![Op::Append { after: 1, entries }, Op::Decided(5), Op::Snapshot(snapshot(5))]));
    write(&opened, batch(3, vec![restart(100, 0)]));
    assert_eq!(after_a_crash(directory.path()), (5, Level::ONE, 100));
}

#[test]
fn the_schema_and_what_raises_it_are_written_together_or_not_at_all() {
    let large = "x".repeat(50_000);
    for (op, last) in [(append_level_note(1), 2), (Op::Restart { snapshot: level_2_snapshot(100), kept: 0 }, 100)] {
        let directory = tempfile::tempdir().unwrap();
        let opened = configured(directory.path());
        // The disk has room for the first change, so the transaction fails after it.
        opened.store.max_pages.store(1, Ordering::SeqCst);
        opened.store.submit(batch(2, vec![op, append(last + 1, &[&large])])).unwrap();
        assert!(matches!(next(&opened.events), Event::WriteFailed { .. }));
        assert_eq!((schema_of(directory.path()), entries(&opened.store, 0)), (5, vec![said(1, "a")]));

        opened.store.max_pages.store(u32::MAX - 1, Ordering::SeqCst);
        assert_eq!(next(&opened.events), Event::Recovered);
        wait_written(&opened.events, 2);
        assert_eq!(after_a_crash(directory.path()), (6, Level::TWO, last + 1));
    }
}

#[test]
fn the_schema_stays_raised_when_the_note_is_cut_off_or_the_initial_config_is_saved_again() {
    let directory = tempfile::tempdir().unwrap();
    let opened = configured(directory.path());
    write(&opened, batch(2, vec![append_level_note(1)]));
    save_initial_config(&opened, batch(3, vec![Op::Truncate(1)]));
    assert_eq!(after_a_crash(directory.path()), (6, Level::TWO, 1));
}

#[test]
fn a_backup_has_the_level_of_its_store() {
    let directory = tempfile::tempdir().unwrap();
    let opened = configured(directory.path());
    let restore = || {
        let restored = tempfile::tempdir().unwrap();
        backup::write(directory.path(), &restored.path().join("history.db"), |_, _| ()).unwrap();
        (schema_of(restored.path()), Store::open(restored.path()).unwrap().store.level())
    };
    assert_eq!(restore(), (5, Level::ONE));
    write(&opened, batch(2, vec![append_level_note(1), Op::Decided(2)]));
    assert_eq!(restore(), (6, Level::TWO));
}

#[test]
fn level_4_without_a_initial_config_has_a_schema_of_its_own_which_a_backup_keeps() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let mut ticket = 0;
    for (record, schema) in [(UpgradeRecord::default(), 4), (UpgradeRecord::at_level_4(), 9)] {
        opened.store.upkeep().save_upgrade(record.clone());
        let entries = vec![said(ticket + 1, "a")].into();
        write(&opened, batch(ticket + 1, vec![Op::Append { after: ticket, entries }, Op::Decided(ticket + 1)]));
        ticket += 1;
        assert_eq!(after_a_crash(directory.path()), (schema, record.level, ticket));

        let restored = tempfile::tempdir().unwrap();
        let path = restored.path().join("history.db");
        backup::write(directory.path(), &path, |_, _| ()).unwrap();
        backup::check(&path).unwrap();
        let store = Store::open(restored.path()).unwrap().store;
        assert_eq!((schema_of(restored.path()), &store.recovered().upgrade), (schema, &record));
        assert!(store.initial_config().is_none());
    }
}
