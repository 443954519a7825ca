//! What the store keeps through merges, failed migrations and outside readers.

use rusqlite::Connection;

use super::*;

#[test]
fn messages_that_an_earlier_version_stranded_are_counted_and_found() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, lines(1, 1, &["kept", "lost needle", "lost"]));
    write(&opened, batch(2, vec![Op::DropDivergentSuffix, Op::Truncate(1)]));
    wait(opened.store.close());
    Connection::open(directory.path().join("history.db")).unwrap().execute("DROP TABLE displaced", []).unwrap();
    let store = Store::open(directory.path()).unwrap().store;
    assert_eq!(store.displaced().1.stranded, 2);
    assert_eq!(texts(&wait(store.search_stranded("Needle".into(), 9)).unwrap()), ["lost needle"]);
}

#[test]
fn a_migration_whose_checks_fail_changes_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let mut database = Connection::open(directory.path().join("history.db")).unwrap();
    let fill = |tables: &Connection| tables.execute_batch(include_str!("fixture_2.sql"));
    schema::migrate(&mut database, &schema::STEPS[..2], fill).unwrap();
    database.execute("UPDATE entries SET checksum = 0", []).unwrap();
    drop(database);
    Store::open(directory.path()).unwrap_err();
    assert_eq!(schema::version(&Connection::open(directory.path().join("history.db")).unwrap()).unwrap(), 2);
}

#[test]
fn the_write_ahead_log_shrinks_once_an_outside_reader_has_gone() {
    let directory = tempfile::tempdir().unwrap();
    let (opened, long) = (Store::open(directory.path()).unwrap(), "x".repeat(60_000));
    let size_after = |indexes: std::ops::Range<u64>| {
        indexes.for_each(|index| write(&opened, lines(index, index, &[&long])));
        fs::metadata(directory.path().join("history.db-wal")).unwrap().len()
    };
    let reader = Connection::open(directory.path().join("history.db")).unwrap();
    reader.execute_batch("BEGIN").unwrap();
    reader.query_row("SELECT count(*) FROM entries", [], |_| Ok(())).unwrap();
    let held = size_after(1..200);
    drop(reader);
    assert!(size_after(200..300) < held / 2);
}

#[test]
fn a_backup_does_not_replace_a_file_that_appears_meanwhile() {
    let directory = tempfile::tempdir().unwrap();
    let (opened, path) = (Store::open(directory.path()).unwrap(), directory.path().join("backup"));
    write(&opened, lines(1, 1, &["one"]));
    wait(opened.store.close());
    backup::write(directory.path(), &path, |_, _| fs::write(&path, "other").unwrap()).unwrap_err();
    assert_eq!(fs::read(&path).unwrap(), b"other");
}
