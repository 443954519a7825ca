//! Tests with worn disks. The store never uses, deletes or misreads damaged data.

use std::path::PathBuf;

use history::Entries;
use proptest::prelude::*;

use super::*;

/// Creates a closed store with entries, a snapshot and unconfirmed messages. Returns its id.
pub(super) fn filled(directory: &Path) -> PeerId {
    let opened = Store::open(directory).unwrap();
    let text = "a line of some length ".repeat(20);
    let texts: Vec<&str> = std::iter::once("the first").chain((1..40).map(|_| text.as_str())).collect();
    let ops = vec![
        Op::Promised(ballot(u64::from_be_bytes(*b"ballot 7"))),
        append(1, &texts),
        Op::KeepDivergentSuffix(38),
        append(39, &["the last"]),
        Op::Snapshot(snapshot(20)),
        Op::Decided(39),
    ];
    let roster = Some(Bytes::from_static(b"roster"));
    write(&opened, Batch { pool_add: vec![waiting(1)], roster, ..batch(1, ops) });
    let id = opened.found.identity.id();
    wait(opened.store.close());
    id
}

pub(super) fn flip(path: &Path, at: usize, with: u8) {
    let mut bytes = fs::read(path).unwrap();
    let at = at % bytes.len();
    bytes[at] ^= with;
    fs::write(path, bytes).unwrap();
}

pub(super) fn find(path: &Path, needle: &[u8]) -> usize {
    let bytes = fs::read(path).unwrap();
    bytes.windows(needle.len()).position(|window| window == needle).unwrap()
}

/// Returns the directory to which a damaged store was moved.
pub(super) fn moved(error: &OpenError) -> PathBuf {
    match &error.why {
        Unusable::Damaged { aside: Aside::Moved(to), .. } => to.clone(),
        _ => panic!("{error}"),
    }
}

#[test]
fn a_damaged_store_is_moved_aside_and_the_next_start_is_a_new_peer() {
    let directory = tempfile::tempdir().unwrap();
    let id = filled(directory.path());
    let history = directory.path().join("history.db");
    flip(&history, find(&history, b"ballot 7"), 1);
    let damaged = fs::read(&history).unwrap();

    let error = Store::open(directory.path()).unwrap_err();
    let aside = moved(&error);
    assert_eq!(fs::read(aside.join("history.db")).unwrap(), damaged);
    assert!(error.to_string().contains(aside.to_str().unwrap()), "{error}");

    let opened = Store::open(directory.path()).unwrap();
    assert_ne!(opened.found.identity.id(), id);
    assert_eq!((opened.found.durable.len(), opened.found.durable.promised), (0, None));
}

#[test]
fn a_history_that_is_cut_off_emptied_or_overwritten_is_damaged() {
    for (what, change) in [
        ("cut off", (|bytes| bytes.truncate(bytes.len() / 2)) as fn(&mut Vec<u8>)),
        ("overwritten", |bytes| bytes.fill(b'x')),
        ("tables that are not known", |bytes| {
            // Free space in the file may hold an outdated copy of the schema.
            while let Some(at) = bytes.windows(8).position(|window| window == b"promised") {
                bytes[at] = b'q';
            }
        }),
        ("a page of zeros", |bytes| bytes[4096..8192].fill(0)),
    ] {
        let directory = tempfile::tempdir().unwrap();
        filled(directory.path());
        let history = directory.path().join("history.db");
        let mut bytes = fs::read(&history).unwrap();
        change(&mut bytes);
        fs::write(&history, bytes).unwrap();
        let error = Store::open(directory.path()).expect_err(what);
        assert!(moved(&error).join("history.db").exists(), "{what}");
    }
}

#[test]
fn a_damaged_backup_never_becomes_an_empty_history() {
    let (directory, restored) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    filled(directory.path());
    let history = restored.path().join("history.db");
    backup::write(directory.path(), &history, |_, _| ()).unwrap();
    let whole = fs::read(&history).unwrap();
    fs::write(&history, &whole[..whole.len() / 2]).unwrap();
    let errors = [(); 2].map(|()| Store::open(restored.path()).unwrap_err().to_string());
    assert!(errors.iter().all(|error| error.contains("restore a sound backup")), "{errors:?}");
}

#[test]
fn a_backup_among_the_files_of_an_earlier_member_is_refused_and_stays_usable() {
    let directory = tempfile::tempdir().unwrap();
    filled(directory.path());
    for leftover in ["history.db-wal", "damaged"] {
        let restored = tempfile::tempdir().unwrap();
        backup::write(directory.path(), &restored.path().join("history.db"), |_, _| ()).unwrap();
        fs::copy(directory.path().join("mark"), restored.path().join("mark")).unwrap();
        fs::write(restored.path().join(leftover), "old").unwrap();
        let errors = [(); 2].map(|()| Store::open(restored.path()).unwrap_err().to_string());
        assert!(errors.iter().all(|error| error.contains("an earlier member's")), "{errors:?}");
        fs::remove_file(restored.path().join(leftover)).unwrap();
        assert_eq!(Store::open(restored.path()).unwrap().found.durable.decided, 39);
    }
}

#[test]
fn a_history_that_is_lost_makes_a_new_peer() {
    for emptied in [false, true] {
        let directory = tempfile::tempdir().unwrap();
        let id = filled(directory.path());
        let (history, key) =
            (directory.path().join("history.db"), fs::read(directory.path().join("identity")).unwrap());
        if emptied {
            fs::write(history, "").unwrap()
        } else {
            fs::remove_file(history).unwrap()
        }
        let opened = Store::open(directory.path()).unwrap();
        assert_ne!(opened.found.identity.id(), id);
        let files = fs::read_dir(directory.path()).unwrap().map(|entry| entry.unwrap().path());
        let kept: Vec<_> = files.filter_map(|path| fs::read(path.join("identity")).ok()).collect();
        assert_eq!(kept, [key], "nobody else has a copy of the former key");
    }
}

#[test]
fn a_history_older_than_what_was_synced_is_damaged() {
    let directory = tempfile::tempdir().unwrap();
    filled(directory.path());
    let history = directory.path().join("history.db");
    let older = fs::read(&history).unwrap();
    let opened = Store::open(directory.path()).unwrap();
    write(&opened, lines(1, 40, &["later"]));
    wait(opened.store.close());
    fs::write(&history, older).unwrap();
    let error = Store::open(directory.path()).unwrap_err();
    assert!(error.to_string().contains("lost"), "{error}");
    moved(&error);
}

#[test]
fn damage_to_the_write_ahead_log_below_the_last_sync_is_found_and_a_torn_tail_is_cut() {
    let directory = tempfile::tempdir().unwrap();
    let opened = Store::open(directory.path()).unwrap();
    for place in 1..=3 {
        write(&opened, lines(place, place, &[&format!("number {place}")]));
    }
    let crashed = |change: &dyn Fn(&Path)| {
        let elsewhere = tempfile::tempdir().unwrap();
        copy(directory.path(), elsewhere.path());
        change(&elsewhere.path().join("history.db-wal"));
        Store::open(elsewhere.path()).map(|opened| opened.found.durable.len()).map_err(|error| {
            assert!(moved(&error).join("history.db-wal").exists());
            error.to_string()
        })
    };
    assert_eq!(crashed(&|_| ()), Ok(3));
    let lost = crashed(&|wal| flip(wal, find(wal, b"number 2"), 1)).unwrap_err();
    assert!(lost.contains("the last 2 commits"), "{lost}");
    // Bytes after the last sync contain no promise.
    let torn = |wal: &Path| fs::write(wal, [fs::read(wal).unwrap(), vec![7; 5000]].concat()).unwrap();
    assert_eq!(crashed(&torn), Ok(3));
}

#[test]
fn damage_found_while_running_is_told_and_the_next_start_is_a_new_peer() {
    let directory = tempfile::tempdir().unwrap();
    let id = filled(directory.path());
    let history = directory.path().join("history.db");
    // The damage is below the snapshot, where a start does not look, and in all old copies of that page.
    let mut bytes = fs::read(&history).unwrap();
    for at in 0..bytes.len() - 5 {
        if &bytes[at..at + 5] == b"first" {
            bytes[at] = b'F';
        }
    }
    fs::write(&history, bytes).unwrap();
    let opened = Store::open(directory.path()).unwrap();
    assert_eq!(opened.found.identity.id(), id);
    let error = wait(opened.store.entries_after(0, usize::MAX, usize::MAX)).unwrap_err();
    assert!(error.to_string().contains("damaged"), "{error}");
    assert!(matches!(next(&opened.events), Event::Damaged { .. }));
    wait(opened.store.close());
    moved(&Store::open(directory.path()).unwrap_err());
    assert_ne!(Store::open(directory.path()).unwrap().found.identity.id(), id);
}

/// A flipped byte may hit an unused place, or cause an error. It never changes a value that the store returns.
#[test]
fn no_flipped_byte_comes_back_as_something_that_was_written() {
    let original = tempfile::tempdir().unwrap();
    filled(original.path());
    let sound = contents(original.path()).unwrap();
    let fresh_copy = || {
        let directory = tempfile::tempdir().unwrap();
        copy(original.path(), directory.path());
        directory
    };
    assert_eq!(contents(fresh_copy().path()).unwrap(), sound, "only the flip may make a copy fail");

    proptest!(ProptestConfig::with_cases(128), |(at in any::<usize>(), with in 1..=u8::MAX)| {
        let directory = fresh_copy();
        flip(&directory.path().join("history.db"), at, with);
        if let Ok(found) = contents(directory.path()) {
            prop_assert_eq!(&found, &sound);
        }
    });
}

/// Returns the whole content of a store without the number of the run, or the error.
fn contents(directory: &Path) -> Result<(Found, Entries<PeerId>, Page), String> {
    let mut opened = Store::open(directory).map_err(|error| error.to_string())?;
    opened.found.incarnation = overlay::Incarnation(0);
    let entries = wait(opened.store.entries_after(0, usize::MAX, usize::MAX)).map_err(|error| error.to_string());
    let lines = wait(opened.store.lines(None, usize::MAX)).map_err(|error| error.to_string());
    wait(opened.store.close());
    Ok((opened.found, entries?, lines?))
}
