//! Three voters with keys, under a service manager, and the harm that a test can do to their files.

use std::cell::RefCell;
use std::fs::{self, File};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use mesh_tests::http::exchange;
use mesh_tests::places::eventually_within;
use mesh_tests::{Process, ports};
use serde_json::{Value, json};

use crate::locks::http::Api;
use crate::trio::{NAMES, Trio};

pub(super) const ALL: [usize; 3] = [0, 1, 2];

/// The longest wait, which allows for several replacements of voters.
const LIMIT: Duration = Duration::from_secs(90);

pub(super) struct Site {
    members: RefCell<[Option<Process>; 3]>,
    pub(super) trio: Trio,
    apis: [Api; 3],
    pages: [u16; 3],
}

impl Site {
    pub(super) fn found() -> Self {
        let apis = ALL.map(|_| Api(ports::free()));
        let site = Self { members: RefCell::default(), trio: Trio::new(), apis, pages: ALL.map(|_| ports::free()) };
        site.start(&ALL);
        site.until_ready(&ALL);
        site.put(0, "x", "old");
        site.until_all_read("x", "old");
        site
    }

    pub(super) fn start(&self, hosts: &[usize]) {
        for &at in hosts {
            self.members.borrow_mut()[at] = Some(Process::spawn(NAMES[at], &mut self.command(at)));
        }
    }

    pub(super) fn command(&self, at: usize) -> Command {
        let mut command = self.trio.command(at, &["--headless", "--voters", "3"]);
        command.args(["--consul", &self.apis[at].0.to_string(), "--web", &self.pages[at].to_string()]);
        command
    }

    pub(super) fn kill(&self, hosts: &[usize]) {
        hosts.iter().for_each(|at| drop(self.members.borrow_mut()[*at].take()));
    }

    /// Stops a member in good order, which moves its write-ahead log into the database.
    pub(super) fn stop(&self, at: usize) {
        self.ask(at, "leave");
        assert_eq!(self.members.borrow_mut()[at].take().unwrap().exit_code(), 0);
    }

    /// Returns the last words of a member that has exited because of its data directory.
    pub(super) fn complaint(&self, at: usize) -> Option<String> {
        let member = self.members.borrow_mut()[at].take_if(|member| !member.is_running())?;
        assert_eq!(member.exit_code(), 6, "{:?}", member.stderr());
        member.stderr().pop()
    }

    /// Waits for a condition, and restarts the members that give up their data directories meanwhile.
    pub(super) fn until(&self, what: &str, holds: impl Fn() -> bool) {
        eventually_within(LIMIT, what, || {
            ALL.into_iter().filter(|at| self.complaint(*at).is_some()).for_each(|at| self.start(&[at]));
            holds()
        });
    }

    pub(super) fn until_ready(&self, hosts: &[usize]) {
        self.until("the members are ready", || hosts.iter().all(|at| self.is_ready(*at)));
    }

    pub(super) fn until_all_read(&self, key: &str, value: &str) {
        for at in ALL {
            self.until("the key can be read", || self.get(at, key).inspect(|found| assert_eq!(found, value)).is_some());
        }
    }

    pub(super) fn ask(&self, at: usize, command: &str) -> Value {
        self.trio.home.query(NAMES[at], command)
    }

    pub(super) fn is_up(&self, at: usize) -> bool {
        self.trio.status(at)["id"].is_string()
    }

    pub(super) fn is_ready(&self, at: usize) -> bool {
        self.is_up(at) && self.metric(at, "ready") == 1.0
    }

    pub(super) fn metric(&self, at: usize, name: &str) -> f64 {
        let text = exchange(self.pages[at], b"GET /metrics HTTP/1.0\r\n\r\n").body;
        let line = text.lines().find(|line| line.starts_with(&format!("folkmoot_{name}{{")));
        line.map_or(f64::NAN, |line| line.rsplit(' ').next().unwrap().parse().unwrap())
    }

    /// Returns the members of the first finding of a kind, or null.
    pub(super) fn finding(&self, at: usize, kind: &str) -> Value {
        let diagnosis = self.ask(at, "doctor");
        let found = diagnosis["findings"].as_array().into_iter().flatten().find(|finding| finding["kind"] == kind);
        found.map_or(Value::Null, |finding| finding["members"].clone())
    }

    pub(super) fn put(&self, at: usize, key: &str, value: &str) {
        self.until("the key is set", || {
            self.is_up(at) && self.apis[at].call(&format!("PUT kv/{key}"), value).status == 200
        });
    }

    /// Returns `None` if the member refuses to answer, and an empty text for a key that it lacks.
    pub(super) fn get(&self, at: usize, key: &str) -> Option<String> {
        let answer = self.is_up(at).then(|| self.apis[at].call(&format!("GET kv/{key}?raw"), ""))?;
        [200, 404].contains(&answer.status).then_some(answer.body)
    }

    /// Says two things and retracts the first.
    pub(super) fn retract_one_of_two(&self) {
        let ask = |command| self.trio.connect(0).ask(&command).unwrap();
        let ids = ["regretted", "innocent"].map(|text| ask(json!({"do": "say", "text": text}))["message"].clone());
        ask(json!({"do": "retract", "message": ids[0]}));
        self.until("all hide the message", || ALL.iter().all(|at| self.texts(*at) == ["innocent"]));
    }

    pub(super) fn texts(&self, at: usize) -> Vec<Value> {
        self.ask(at, "history")["entries"].as_array().into_iter().flatten().map(|entry| entry["text"].clone()).collect()
    }

    pub(super) fn file(&self, at: usize, name: &str) -> PathBuf {
        self.trio.path(NAMES[at]).join(name)
    }

    /// Copies the directory of a member that does not run.
    pub(super) fn copy(&self, at: usize) {
        assert!(
            Command::new("cp").args(["-a", NAMES[at], "copy"]).current_dir(&self.trio.home).status().unwrap().success()
        );
    }

    pub(super) fn revert(&self, at: usize) {
        self.wipe(&[at]);
        fs::rename(self.trio.path("copy"), self.trio.path(NAMES[at])).unwrap();
    }

    pub(super) fn wipe(&self, hosts: &[usize]) {
        self.kill(hosts);
        hosts.iter().for_each(|at| fs::remove_dir_all(self.trio.path(NAMES[*at])).unwrap());
    }
}

/// Flips a bit of a file in place.
pub(super) fn flip(path: &Path, offset: u64, bit: u8) {
    let file = File::options().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset).unwrap();
    file.write_all_at(&[byte[0] ^ (1 << bit)], offset).unwrap();
}

/// Flips a bit wherever a file has this text.
pub(super) fn spoil(path: &Path, text: &str) {
    let bytes = fs::read(path).unwrap();
    let found = (0..).zip(bytes.windows(text.len())).filter(|(_, window)| *window == text.as_bytes());
    let offsets: Vec<_> = found.map(|(offset, _)| offset).collect();
    assert!(!offsets.is_empty(), "{text} is not in {path:?}");
    offsets.into_iter().for_each(|offset| flip(path, offset, 0));
}
