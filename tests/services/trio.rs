//! Three founders on loopback that share one command line.

use std::path::PathBuf;
use std::process::Command;

use mesh_tests::places::eventually;
use mesh_tests::{Control, Home, Outcome, Process, ports, unique_group};
use serde_json::Value;

pub(crate) const NAMES: [&str; 3] = ["alice", "bob", "carol"];

pub(crate) struct Trio {
    pub(crate) home: Home,
    pub(crate) group: String,
    pub(crate) ports: [u16; 3],
}

impl Trio {
    pub(crate) fn new() -> Self {
        Self { home: Home::new(), group: unique_group(), ports: [(); 3].map(|()| ports::free()) }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.home.path(name)
    }

    /// Returns the command of a member, with `words` before its options. Alice has the highest priority.
    pub(crate) fn command(&self, at: usize, words: &[&str]) -> Command {
        let name = NAMES[at];
        let mut command = self.home.node(words);
        command.args(["--name", name, "--group", &self.group, "--data-dir", name]);
        command.args(["--port", &self.ports[at].to_string(), "--priority", &(3 - at).to_string()]);
        command.args(["--control", &format!("{name}.sock")]);
        command.args(self.ports.map(|port| format!("--leader=127.0.0.1:{port}")));
        command
    }

    /// Returns the command of alice as the only voter, with `words` before her options.
    pub(crate) fn solo(&self, words: &[&str]) -> Command {
        let mut command = self.home.node(words);
        command.args("--name alice --port 0 --voters 1 --data-dir alice --control alice.sock".split(' '));
        command
    }

    pub(crate) fn start(&self, at: usize, options: &[&str]) -> Process {
        Process::spawn(NAMES[at], self.command(at, &["--json"]).args(options))
    }

    /// Starts all three, and waits until alice holds the lease.
    pub(crate) fn found(&self, options: &[&str]) -> [Process; 3] {
        let members = [0, 1, 2].map(|at| self.start(at, &[&["--voters", "3"], options].concat()));
        self.until_leads(0);
        members.iter().for_each(|member| drop(event(member, "ready")));
        members
    }

    pub(crate) fn start_job(&self, at: usize, options: &[&str], job: &[&str]) -> Process {
        Process::spawn(
            NAMES[at],
            self.command(at, &["run", "--on-leader", "--voters", "3"]).args(options).arg("--").args(job),
        )
    }

    /// Returns a shell command for a member, with `words` before the option that chooses it.
    pub(crate) fn shell(&self, at: usize, words: &[&str]) -> Command {
        self.home.shell(NAMES[at], words)
    }

    pub(crate) fn ask(&self, at: usize, words: &[&str]) -> Outcome {
        Outcome::of(words[0], &mut self.shell(at, words))
    }

    pub(crate) fn json(&self, at: usize, command: &str) -> Value {
        let answer = self.ask(at, &[command, "--json"]).stdout;
        answer.first().map_or(Value::Null, |line| serde_json::from_str(line).unwrap())
    }

    pub(crate) fn connect(&self, at: usize) -> Control {
        self.home.connect(NAMES[at])
    }

    /// Returns a member's status, or null while it does not listen. That starts no process, so it is cheap to repeat.
    pub(crate) fn status(&self, at: usize) -> Value {
        self.home.query(NAMES[at], "status")
    }

    pub(crate) fn until_leads(&self, at: usize) {
        eventually(&format!("{} holds the lease", NAMES[at]), || self.ask(at, &["leader", "--check"]).code == 0);
    }
}

/// Waits for the first event of a kind.
pub(crate) fn event(member: &Process, kind: &str) -> Value {
    serde_json::from_str(&member.line(kind, |line| line.starts_with(&format!(r#"{{"event":"{kind}""#)))).unwrap()
}

/// Checks that a process ends with this code, and that its last line on stderr says `why`.
pub(crate) fn fails(process: &Process, code: i32, why: &str) {
    let (ended, stderr) = (process.exit_code(), process.stderr());
    assert!(ended == code && stderr.last().is_some_and(|line| line.contains(why)), "{ended} {stderr:?}, not {why}");
}
