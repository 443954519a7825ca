//! Runs members on a copy of what a release stored under `scripts/record_features.py`.

#![cfg(test)]

use std::fs;
use std::path::PathBuf;

use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Launch, Outcome, Peer, ports, program};
use serde_json::{Value, json};

use super::stores::copy_of;

/// A copy of a recording, and the members that run on it.
pub(super) struct Recorded {
    pub(super) mesh: Cluster,
    pub(super) expected: Value,
    pub(super) consul_port: u16,
}

impl Recorded {
    pub(super) fn copy(name: &str) -> Self {
        println!("opening {name}");
        let home = copy_of(&program::root().join("tests/stores").join(name)).unwrap();
        let expected = serde_json::from_slice(&fs::read(home.path().join("expected.json")).unwrap()).unwrap();
        Self { mesh: Cluster::in_home(home.into()), expected, consul_port: ports::free() }
    }

    /// Starts alice on a copy. It is her second start, which reads whatever the first has migrated.
    pub(super) fn open(name: &str, level: Option<u64>) -> Self {
        let mut recorded = Self::copy(name);
        let launch = recorded.launch_alice("alice");
        assert_eq!(launch.run().code, 0);
        recorded.mesh.start(launch).ready();
        recorded.until_alice_leads(level);
        recorded
    }

    /// Starts a new alice on a copy of the backup, and has her take over from the recorded one.
    pub(super) fn restore_by_hand(name: &str, level: Option<u64>) -> Self {
        Self::copy(name).take_over("backup", level)
    }

    /// Does the same through `folkmoot restore`, with the shared files if the backup has any.
    pub(super) fn restore(name: &str, level: Option<u64>) -> Self {
        let recorded = Self::copy(name);
        recorded.run_restore();
        recorded.take_over("restored", level)
    }

    /// Restores the backup into the directory `restored`.
    pub(super) fn run_restore(&self) {
        let mut command = self.mesh.home().node(["restore", "backup/history.db", "--data-dir", "restored"]);
        if self.path("backup/files").exists() {
            command.args(["--files", "backup/files"]);
        }
        let outcome = Outcome::of("restore", &mut command);
        assert_eq!(outcome.code, 0, "{outcome:?}");
    }

    fn take_over(mut self, directory: &str, level: Option<u64>) -> Self {
        let alice = self.mesh.start(self.launch_alice(directory));
        eventually("the takeover begins", || alice.ask(json!({"do": "takeover", "lost": ["alice"]})).is("reply"));
        self.until_alice_leads(level);
        self
    }

    /// Also checks that a group with a recorded level rises to 3, and that any other has none.
    fn until_alice_leads(&self, level: Option<u64>) {
        eventually("alice holds the lease", || self.alice().ask(json!({"do": "leader"}))["lease"] == true);
        let status = || self.alice().ask(json!({"do": "status"}));
        eventually("the group has its level", || status()["level"].as_u64() == level.map(|_| 3));
        assert_eq!(status()["fixed_voters"] == 1, level.is_some());
    }

    pub(super) fn launch_alice(&self, directory: &str) -> Launch {
        let launch = Launch::new("alice", "default").with("--data-dir", self.path(directory).display());
        let launch = launch.with("--web", 0).with("--control", self.path("control").display());
        match self.expected.get("keys") {
            Some(_) => launch.with("--voters", 1).with("--consul", self.consul_port),
            None => launch,
        }
    }

    pub(super) fn launch(&self, name: &str) -> Launch {
        Launch::new(name, "default").with("--data-dir", self.path(name).display())
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.mesh.path(name)
    }

    pub(super) fn alice(&self) -> &Peer {
        self.mesh.peer("alice")
    }

    pub(super) fn visitor(&self, token: &Value) -> Visitor {
        let port = Visitor::owner(self.alice()).port();
        Visitor::with_link(&format!("http://localhost:{port}/#{}", token.as_str().unwrap()))
    }

    /// Returns true if alice's page does not admit the bearer of a token.
    pub(super) fn refuses(&self, token: &Value) -> bool {
        self.visitor(token).try_follow("").is_err_and(|status| status.contains(" 401 "))
    }

    pub(super) fn run_once(&self, key: &str) -> Outcome {
        let mut command = program::command(["run", "--once", key, "--control"]);
        command.arg(self.path("control")).args(["--", "echo", "ran"]);
        Outcome::of(key, &mut command)
    }
}
