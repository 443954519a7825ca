//! Tests with damaged records of the chat, which must never be read.

use group::Record;

use super::damage::{find, flip, moved};
use super::*;

#[test]
fn damage_to_a_key_its_index_or_a_value_costs_a_member_its_store() {
    for (text, is_in_index) in [("a retraction", false), ("a retraction", true), ("a waiting text", false)] {
        let directory = with_records(&[peer()]);
        let history = directory.path().join("history.db");
        let last = fs::read(&history).unwrap().windows(text.len()).rposition(|window| window == text.as_bytes());
        flip(&history, if is_in_index { last.unwrap() } else { find(&history, text.as_bytes()) }, 1);
        assert!(moved(&Store::open(directory.path()).unwrap_err()).join("history.db").exists());
    }
}

#[test]
fn a_deleted_private_text_leaves_the_files_of_a_store_that_stays_open() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let is_in_a_file = || {
        let files = ["history.db", "history.db-wal"].map(|name| fs::read(directory.path().join(name)).unwrap());
        files.concat().windows(7).any(|window| window == b"hunter2")
    };
    drop(opened.store.save_records(vec![Record::put(Record::PRIVATE, &1, &"hunter2")]));
    write(&opened, batch(1, Vec::new()));
    assert!(is_in_a_file());
    drop(opened.store.save_records(vec![Record::delete(Record::PRIVATE, &1)]));
    write(&opened, batch(2, Vec::new()));
    let deadline = std::time::Instant::now() + Duration::from_secs(60);
    while is_in_a_file() {
        assert!(std::time::Instant::now() < deadline, "the text is still there");
        std::thread::sleep(Duration::from_millis(100));
    }
}

#[test]
fn a_sole_voter_keeps_its_log_and_only_the_intact_records_that_grant_nothing() {
    for (text, kept) in [("a revocation", &[0, 1][..]), ("a retraction", &[1]), ("a waiting text", &[0])] {
        let directory = with_records(&[]);
        let history = directory.path().join("history.db");
        flip(&history, find(&history, text.as_bytes()), 1);
        for _ in 0..2 {
            let Opened { store, found, .. } = Store::open(directory.path()).unwrap();
            assert_eq!(found.durable.len(), 2);
            assert_eq!(
                wait(store.records()).unwrap(),
                kept.iter().map(|at| records()[*at].clone()).collect::<Vec<_>>()
            );
            wait(store.audit());
            assert_eq!(store.damage(), None);
            assert_eq!(store.audit_report().lost_facts.len(), 1);
            wait(store.close());
        }
    }
}

#[test]
fn a_value_that_an_earlier_version_has_replaced_is_no_damage_and_gets_a_new_checksum() {
    let directory = with_records(&[peer()]);
    let history = directory.path().join("history.db");
    let replace = "INSERT OR REPLACE INTO chat VALUES ('kept', ?, ?)";
    schema::connect(&history).unwrap().execute(replace, [&b"id"[..], b"a later text"]).unwrap();
    wait(Store::open(directory.path()).unwrap().store.close());
    flip(&history, find(&history, b"a later text"), 1);
    assert!(moved(&Store::open(directory.path()).unwrap_err()).exists());
}

#[test]
fn damaged_names_are_not_passed_on() {
    let directory = with_records(&[peer()]);
    let history = directory.path().join("history.db");
    for expected in [1, 0] {
        let store = Store::open(directory.path()).unwrap().store;
        assert_eq!(store.recovered().names.len(), expected);
        wait(store.close());
        flip(&history, find(&history, b"artholomew") - 1, 1);
    }
}

#[test]
fn a_write_that_meets_damage_is_not_retried() {
    let directory = with_records(&[peer()]);
    let opened = Store::open(directory.path()).unwrap();
    let other = schema::connect(&directory.path().join("history.db")).unwrap();
    let version: i64 = other.pragma_query_value(None, "schema_version", |row| row.get(0)).unwrap();
    let spoil = "PRAGMA writable_schema = ON; UPDATE sqlite_schema SET sql = 'CREATE TABLD' WHERE name = 'chat'";
    other.execute_batch(spoil).unwrap();
    other.pragma_update(None, "schema_version", version + 1).unwrap();
    opened.store.submit(lines(1, 3, &["more"])).unwrap();
    assert!(matches!(next(&opened.events), Event::Damaged { .. }));
    assert!(directory.path().join("damaged").exists());
}

fn records() -> [Record; 4] {
    let rows = [
        ("message", "a retraction", ""),
        ("kept", "id", "a waiting text"),
        ("later", "a hook", ""),
        ("access", "a revocation", ""),
    ];
    rows.map(|(kind, key, value)| Record { kind: kind.into(), key: key.into(), value: Some(value.into()) })
}

/// Creates the closed store of a voter that has these fellows.
fn with_records(others: &[PeerId]) -> tempfile::TempDir {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let me = opened.found.identity.id();
    let config = Arc::new(Entry::Config(Config { voters: [others, &[me]].concat(), tie_breaker: me, fork: None }));
    drop(opened.store.save_records(records().into()));
    opened.store.save_names(vec![(peer(), "bartholomew".parse().unwrap())]);
    write(&opened, batch(1, vec![Op::Append { after: 0, entries: [config, said(2, "hello")].into_iter().collect() }]));
    wait(opened.store.close());
    directory
}
