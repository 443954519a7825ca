//! Tests in which the directory is deleted, moved or replaced while in use. The store must not confirm writes to lost
//! files.

use std::path::PathBuf;

use super::*;

/// An accident that happens to a directory. The second path is free for use beside it.
type Loss = fn(&Path, &Path);

/// Creates a store with one line, in a directory that a test may destroy. Also returns an unused path beside it.
fn opened() -> (tempfile::TempDir, PathBuf, PathBuf, Opened) {
    let top = tempfile::tempdir().unwrap();
    let (path, beside) = (top.path().join("store"), top.path().join("beside"));
    let opened = Store::open(&path).unwrap();
    write(&opened, lines(1, 1, &["before"]));
    (top, path, beside, opened)
}

/// Hands in one more message, which the store must not confirm. Returns the reason.
fn trouble(opened: &Opened) -> String {
    opened.store.submit(lines(2, 2, &["after"])).unwrap();
    match next(&opened.events) {
        Event::WriteFailed { reason } => reason,
        event => panic!("{event:?} although the directory is lost"),
    }
}

#[test]
fn what_is_written_to_files_that_are_gone_is_not_promised() {
    let losses: [(&str, Loss); 5] = [
        ("all of it deleted", |path, _| fs::remove_dir_all(path).unwrap()),
        ("the database deleted", |path, _| fs::remove_file(path.join("history.db")).unwrap()),
        ("the write-ahead log deleted", |path, _| fs::remove_file(path.join("history.db-wal")).unwrap()),
        ("the lock deleted", |path, _| fs::remove_file(path.join("lock")).unwrap()),
        ("replaced by a copy", |path, beside| {
            copy(path, beside);
            fs::remove_dir_all(path).unwrap();
            fs::rename(beside, path).unwrap();
        }),
    ];
    for (what, lose) in losses {
        let (_top, path, beside, opened) = opened();
        lose(&path, &beside);
        let reason = trouble(&opened);
        assert!(reason.contains(&*path.to_string_lossy()) && reason.contains("start this member again"), "{reason}");
        let Opened { store, events, .. } = opened;
        wait(store.close());
        assert!(events.try_recv().is_err(), "{what}: something more was said");
    }
}

#[test]
fn a_directory_that_is_put_back_goes_on_where_it_was() {
    let (_top, path, beside, opened) = opened();
    fs::rename(&path, &beside).unwrap();
    trouble(&opened);
    fs::rename(&beside, &path).unwrap();
    assert_eq!(next(&opened.events), Event::Recovered);
    wait_written(&opened.events, 2);
    wait(opened.store.close());
    assert_eq!(
        Store::open(&path).unwrap().found.durable.entries.iter().collect::<Vec<_>>(),
        [said(1, "before"), said(2, "after")]
    );
}

#[test]
fn a_copy_in_the_place_of_a_directory_in_use_stays_as_it_is() {
    let (_top, path, beside, opened) = opened();
    fs::rename(&path, &beside).unwrap();
    copy(&beside, &path);
    let files = || {
        let files = fs::read_dir(&path).unwrap().map(|file| file.unwrap().path());
        let mut files: Vec<_> = files.map(|file| (fs::read(&file).unwrap(), file)).collect();
        files.sort();
        files
    };
    let before = files();
    trouble(&opened);
    assert_eq!(texts(&search(&opened.store, "before", 9).unwrap()), ["before"]);
    wait(opened.store.close());
    assert!(files() == before, "the copy was changed");
}
