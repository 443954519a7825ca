//! Tests of erasing: no file keeps a retracted text, and nothing else changes.

use std::time::Instant;

use chat::file::{Attachment, Manifest};
use chat::{Annotation, Chat, MessageKey, Person};
use group::Record;
use group::layer::annotation_body;
use history::Entries;

use super::writing::configured;
use super::*;

const SECRET: &str = "hunter2";

/// What an erased message says.
const ERASED: &str = "(retracted)";

#[test]
fn an_old_long_message_leaves_every_file_and_the_hashes_stay() {
    let directory = tempfile::tempdir().unwrap();
    let opened = with_secrets(directory.path(), &[3]);
    let before = entries(&opened.store, 0);

    erase(&opened, &retracting(&[3]), || ());
    until_clean(directory.path());
    let after = entries(&opened.store, 0);
    assert_eq!(hashes(&after), hashes(&before));
    assert_eq!((&after[..2], &after[3..]), (&before[..2], &before[3..]));
    assert_eq!(text_of(&opened.store, 3), ERASED);
    assert_eq!(texts(&search(&opened.store, "ordinary 150", 10).unwrap()), ["ordinary 150"]);
    assert!(search(&opened.store, SECRET, 10).unwrap().lines.is_empty());
    assert_sound(&opened.store);
}

#[test]
fn after_a_crash_at_any_step_the_store_is_sound_and_the_next_run_finishes() {
    let directory = tempfile::tempdir().unwrap();
    // They take two transactions.
    let secrets = Vec::from_iter((1..=70).map(|number| 2 * number));
    let opened = with_secrets(directory.path(), &secrets);
    let expected = hashes(&entries(&opened.store, 0));
    let mut images = Vec::new();
    erase(&opened, &retracting(&secrets), || {
        images.push(tempfile::tempdir().unwrap());
        copy(directory.path(), images.last().unwrap().path());
    });
    assert!(images.len() >= 5);

    // Each store waits a while before it cleans its files, so all begin before the first is checked.
    let mut stores = Vec::new();
    for image in &images {
        let opened = Store::open(image.path()).unwrap();
        assert_sound(&opened.store);
        erase(&opened, &retracting(&secrets), || ());
        stores.push(opened);
    }
    for (image, opened) in images.iter().zip(stores) {
        until_clean(image.path());
        assert_eq!(hashes(&entries(&opened.store, 0)), expected);
        assert_eq!(texts(&search(&opened.store, "ordinary 139", 10).unwrap()), ["ordinary 139"]);
        assert_sound(&opened.store);
    }
}

#[test]
fn entries_that_are_undecided_set_aside_or_displaced_are_erased_too() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let secret = long_secret();
    let after = |after, numbers: &[u64]| Op::Append {
        after,
        entries: numbers.iter().map(|number| said(*number, &secret)).collect(),
    };
    write(&opened, lines(0, 1, &["ordinary", &secret]));
    write(&opened, batch(1, vec![Op::Truncate(1), after(1, &[3, 4]), Op::KeepDivergentSuffix(2), after(2, &[5])]));
    wait(opened.store.close());

    let hashes_of = |durable: &history::Durable<PeerId>| {
        let (log, divergent_suffix) =
            (Vec::from_iter(durable.entries.iter()), Vec::from_iter(durable.divergent_suffix.iter()));
        (hashes(&log), hashes(&[&log[..2], &divergent_suffix].concat()))
    };
    let opened = Store::open(directory.path()).unwrap();
    erase(&opened, &retracting(&[2, 3, 4, 5]), || ());
    until_clean(directory.path());
    wait(opened.store.close());

    let reopened = Store::open(directory.path()).unwrap();
    assert_eq!(hashes_of(&reopened.found.durable), hashes_of(&opened.found.durable));
    assert_eq!(reopened.store.displaced().1.stranded, 1);
    assert_sound(&reopened.store);
}

#[test]
fn an_unconfirmed_message_is_erased_and_keeps_its_stamp() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let Entry::Record(line) = &*said(1, &long_secret()) else { unreachable!() };
    write(&opened, Batch { pool_add: vec![line.clone(), waiting(2)], ..Batch::default() });
    erase(&opened, &retracting(&[1]), || ());
    until_clean(directory.path());
    wait(opened.store.close());

    let pool = Store::open(directory.path()).unwrap().found.pool;
    assert!(history::is_tombstone(&pool[0].body));
    assert_eq!(pool, [LogRecord { body: pool[0].body.clone(), ..line.clone() }, waiting(2)]);
}

#[test]
fn a_repeat_that_only_its_key_shows_is_erased_and_so_is_the_name_of_its_file() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    let mut annotation = Annotation::default();
    annotation.key = Some((Person::of(peer()), MessageKey([1; 16])));
    annotation.file = Some(Attachment::new(&Manifest::default(), format!("{SECRET}.txt").into(), b""));
    let annotating = |number| {
        let body = annotation_body(Annotation::TAG, &annotation.encode());
        Arc::new(Entry::Record(LogRecord { body, heads: Vec::new(), ..waiting(number) }))
    };
    let log = vec![annotating(1), said(2, SECRET), annotating(3), said(4, SECRET), said(5, "ordinary")];
    write(&opened, batch(0, vec![Op::Append { after: 0, entries: log.clone().into() }, Op::Decided(5)]));

    let mut chat = retracting(&[]);
    chat.retract(message_id(2), &annotation, Instant::now()).unwrap();
    erase(&opened, &chat, || ());
    until_clean(directory.path());
    assert_eq!(hashes(&entries(&opened.store, 0)), hashes(&log));
    assert_eq!([4, 5].map(|number| text_of(&opened.store, number)), [ERASED, "ordinary"]);
    assert_sound(&opened.store);
}

#[test]
fn what_an_earlier_release_left_in_free_pages_is_gone_after_the_next_start() {
    let directory = tempfile::tempdir().unwrap();
    wait(with_secrets(directory.path(), &[]).store.close());
    let earlier = rusqlite::Connection::open(directory.path().join("history.db")).unwrap();
    earlier.execute_batch("PRAGMA secure_delete = OFF; DROP TABLE overwritten").unwrap();
    earlier.execute("INSERT INTO chat VALUES ('kept', x'00', ?)", [long_secret().as_bytes()]).unwrap();
    earlier.execute("DELETE FROM chat", []).unwrap();
    drop(earlier);
    assert!(has_secret(directory.path()));

    let opened = Store::open(directory.path()).unwrap();
    assert!(!has_secret(directory.path()));
    assert_eq!(entries(&opened.store, 0).len(), 200);
    assert_sound(&opened.store);
}

#[test]
fn a_backup_at_level_4_lacks_a_text_that_its_store_has_not_erased_yet() {
    let directory = tempfile::tempdir().unwrap();
    let opened = configured(directory.path());
    let retraction = Record::put(Record::MESSAGE, &(0_u32, message_id(2), None::<()>), &());
    drop(opened.store.save_records(vec![retraction]));
    write(&opened, lines(2, 2, &[&long_secret(), "ordinary"]));
    let back_up = || {
        let restored = tempfile::tempdir().unwrap();
        let path = restored.path().join("history.db");
        backup::write(directory.path(), &path, |_, _| ()).unwrap();
        backup::check(&path).unwrap();
        restored
    };
    assert!(has_secret(back_up().path()), "version 0.1.6 must be able to restore it");

    let level_4 = Arc::new(Entry::Note { tag: 8, body: Bytes::new() });
    write(&opened, batch(3, vec![Op::Append { after: 3, entries: vec![level_4].into() }, Op::Decided(4)]));
    let restored = back_up();
    assert!(has_secret(directory.path()) && !has_secret(restored.path()));
    let store = Store::open(restored.path()).unwrap().store;
    assert_eq!(hashes(&entries(&store, 0)), hashes(&entries(&opened.store, 0)));
    assert_eq!([2, 3].map(|number| text_of(&store, number)), [ERASED, "ordinary"]);
}

/// Returns a text of 20 KB, which takes several pages.
fn long_secret() -> String {
    format!("the password is {SECRET} ").repeat(850)
}

/// Opens a store with 200 messages that have passed through the pool and are in the search index.
fn with_secrets(directory: &Path, secrets: &[u64]) -> Opened {
    let opened = Store::open(directory).unwrap();
    for place in 1..=200 {
        let text = if secrets.contains(&place) { long_secret() } else { format!("ordinary {place}") };
        let Entry::Record(line) = &*said(place, &text) else { unreachable!() };
        write(&opened, Batch { pool_add: vec![line.clone()], ..Batch::default() });
        write(&opened, Batch { pool_remove: vec![line.id], ..lines(0, place, &[&text]) });
    }
    assert_eq!(search(&opened.store, SECRET, 1).unwrap().lines.is_empty(), secrets.is_empty());
    opened
}

/// Returns a chat in which the messages with these numbers are retracted.
fn retracting(numbers: &[u64]) -> Chat {
    let mut chat = Chat::new(peer(), Vec::new(), Instant::now());
    for number in numbers {
        chat.retract(message_id(*number), &Annotation::default(), Instant::now()).unwrap();
    }
    chat
}

/// Takes all steps of an erasure, and calls `after_step` after each.
fn erase(opened: &Opened, chat: &Chat, mut after_step: impl FnMut()) {
    let mut rest = Some(Erasure::new(chat.eraser()));
    while let Some(erasure) = rest {
        let needs_batch = erasure.needs_batch();
        let advanced = erasure.advance(opened.store.upkeep());
        if needs_batch {
            write(opened, batch(1, Vec::new()));
        }
        rest = wait(advanced).unwrap();
        after_step();
    }
}

fn has_secret(directory: &Path) -> bool {
    // A write-ahead log may vanish meanwhile.
    let mut files = fs::read_dir(directory).unwrap().filter_map(|file| fs::read(file.unwrap().path()).ok());
    files.any(|bytes| String::from_utf8_lossy(&bytes).contains(SECRET))
}

/// Waits until no file has the secret. The store has no event for that.
fn until_clean(directory: &Path) {
    let deadline = Instant::now() + PATIENCE;
    while has_secret(directory) {
        assert!(Instant::now() < deadline, "the text is still there");
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Returns the running hash after each entry.
fn hashes(log: &[Arc<Entry<PeerId>>]) -> Vec<RunningHash> {
    let entries = Entries::from(log.to_vec());
    let mut hash = RunningHash::default();
    let mut hashes = Vec::new();
    for start in 0..entries.len() {
        hash = entries.hash_after(hash, start..start + 1);
        hashes.push(hash);
    }
    hashes
}

fn text_of(store: &Store, number: u64) -> String {
    wait(store.find(message_id(number))).unwrap().unwrap().message.text
}

fn assert_sound(store: &Store) {
    wait(store.audit());
    let report = store.audit_report();
    assert!(store.damage().is_none() && report.obstacle.is_none() && report.repaired.is_empty(), "{report:?}");
}
