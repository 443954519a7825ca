//! What the files hold after old messages have been deleted.

use std::time::Instant;

use super::*;

const SECRET: &str = "hunter2";

#[test]
fn expired_messages_leave_all_files_of_a_store_that_stays_open() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let upkeep = opened.store.upkeep();
    drop(upkeep.note_limit());
    let text = format!("{SECRET} ").repeat(40);
    let pool_add = (1..=400).map(|number| LogRecord { body: text.clone().into(), ..waiting(number) }).collect();
    write(&opened, Batch { pool_add, ..batch(1, Vec::new()) });
    let pool_remove = (1..=400).map(message_id).collect();
    write(&opened, Batch { pool_remove, ..lines(2, 1, &[text.as_str(); 400]) });
    write(&opened, batch(3, vec![Op::Snapshot(snapshot(400)), append(401, &["recent"]), Op::Decided(401)]));
    assert_eq!(search(&opened.store, SECRET, 1).unwrap().lines.len(), 1);
    assert!(files_with_secret(directory.path()).contains(&"search.db-wal"));

    let expired = wait(upkeep.review(Keep::Bytes(1))).unwrap().1.unwrap();
    wait(upkeep.unindex(&expired)).unwrap();
    drop(upkeep.delete(expired));
    write(&opened, batch(4, Vec::new()));

    // No event reports a scrub.
    let deadline = Instant::now() + PATIENCE;
    while let Some(name) = files_with_secret(directory.path()).pop() {
        assert!(Instant::now() < deadline, "the text is still in {name}");
        std::thread::sleep(Duration::from_millis(100));
    }
    assert!(directory.path().join("search.db").exists(), "the index was given up");
    assert_eq!(texts(&search(&opened.store, "recent", 9).unwrap()), ["recent"]);
}

fn files_with_secret(directory: &Path) -> Vec<&'static str> {
    let has_secret = |name: &&str| {
        let bytes = fs::read(directory.join(name)).unwrap_or_default();
        bytes.windows(SECRET.len()).any(|window| window == SECRET.as_bytes())
    };
    ["history.db", "history.db-wal", "search.db", "search.db-wal"].into_iter().filter(has_secret).collect()
}
