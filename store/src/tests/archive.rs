//! The rows before the base of the log.

use std::time::SystemTime;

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
