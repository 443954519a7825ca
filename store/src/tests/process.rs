//! Tests with a second process that holds the directory or is killed.
//!
//! The second process is this test program. An environment variable selects its role.

use std::io::{BufRead as _, BufReader};
use std::process::{Child, ChildStdout, Command, Stdio};

use super::*;

const DIRECTORY: &str = "STORE_TEST_DIRECTORY";

/// The role of the second process: it writes message after message, and prints the number of answered ones.
#[test]
#[ignore = "the other tests here run this as their second process"]
fn other_process() {
    let directory = std::env::var_os(DIRECTORY).expect("the parent test names the directory");
    let opened = Store::open(Path::new(&directory)).unwrap();
    println!("opened {}", opened.found.durable.len());
    for place in opened.found.durable.len() + 1.. {
        write(&opened, lines(place, place, &[&format!("line {place}")]));
        println!("answered {place}");
    }
}

/// The second process. It ends with the test, even if the test fails.
struct Other(Child, BufReader<ChildStdout>);

impl Other {
    fn start(directory: &Path) -> Self {
        let mut child = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "tests::process::other_process", "--ignored", "--nocapture"])
            .env(DIRECTORY, directory)
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let output = BufReader::new(child.stdout.take().unwrap());
        Self(child, output)
    }

    /// Returns the number in the next line that contains `word`.
    fn number(&mut self, word: &str) -> Option<u64> {
        loop {
            let mut line = String::new();
            if self.1.read_line(&mut line).unwrap() == 0 {
                return None;
            }
            // The test harness may print on the same line.
            if let Some((_, number)) = line.split_once(&format!("{word} ")) {
                // The end of the process may cut a line short.
                return line.ends_with('\n').then(|| number.trim().parse().ok()).flatten();
            }
        }
    }
}

impl Drop for Other {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn a_directory_that_another_process_has_is_refused_with_its_number() {
    let directory = tempfile::tempdir().unwrap();
    let mut other = Other::start(directory.path());
    other.number("opened").unwrap();
    let error = Store::open(directory.path()).unwrap_err();
    assert!(matches!(error.why, Unusable::Locked(Some(by)) if by == other.0.id()), "{error}");
    drop(other);
    Store::open(directory.path()).unwrap();
}

#[test]
fn a_process_that_is_killed_loses_nothing_that_was_answered() {
    let directory = tempfile::tempdir().unwrap();
    let mut last = 0;
    for round in 1..=5 {
        let mut other = Other::start(directory.path());
        assert!(other.number("opened").unwrap() >= last);
        while last % 100 != round * 7 {
            last = other.number("answered").unwrap();
        }
        other.0.kill().unwrap();
        while let Some(answered) = other.number("answered") {
            last = answered;
        }
    }
    let opened = Store::open(directory.path()).unwrap();
    assert!(opened.found.durable.len() >= last, "{} of {last}", opened.found.durable.len());
    let all = entries(&opened.store, 0);
    assert_eq!(all.len() as u64, opened.found.durable.len());
    assert!((1..).zip(&all).all(|(place, entry)| *entry == said(place, &format!("line {place}"))));
}
