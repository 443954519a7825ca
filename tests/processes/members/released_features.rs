//! What 0.1.1 stored under `scripts/record_features.py` still works: files, retractions, guests, waiting messages,
//! once-keys, backups and state snapshots.

#![cfg(test)]

use std::fs;
use std::path::PathBuf;

use mesh_tests::http::Visitor;
use mesh_tests::kv::Kv;
use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::{Cluster, Launch, Outcome, Peer, ports, program};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::released_stores::{assert_has, copy_of};

/// The recordings of a group without and with `--voters`.
const GROUPS: [&str; 2] = ["73ed25f/chat", "73ed25f/voters"];
const STATE: &str = "73ed25f/state";

/// A copy of a recording, and the members that run on it.
struct Recorded {
    mesh: Cluster,
    home: TempDir,
    expected: Value,
}

impl Recorded {
    fn copy(name: &str) -> Self {
        println!("opening {name}");
        let home = copy_of(&program::root().join("tests/stores").join(name)).unwrap();
        let expected = serde_json::from_slice(&fs::read(home.path().join("expected.json")).unwrap()).unwrap();
        Self { mesh: Cluster::empty(), home, expected }
    }

    /// Starts alice on a copy. It is her second start, which reads whatever the first has migrated.
    fn open(name: &str) -> Self {
        let mut recorded = Self::copy(name);
        let launch = recorded.launch("alice").with("--web", 0).with("--control", recorded.path("control").display());
        assert_eq!(launch.run().code, 0);
        recorded.mesh.start(launch).ready();
        eventually("alice holds the lease", || recorded.alice().ask(json!({"do": "leader"}))["lease"] == true);
        recorded
    }

    fn launch(&self, name: &str) -> Launch {
        Launch::new(name, "default").with("--data-dir", self.path(name).display())
    }

    fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    fn alice(&self) -> &Peer {
        self.mesh.peer("alice")
    }

    fn visitor(&self, token: &Value) -> Visitor {
        let port = Visitor::owner(self.alice()).port();
        Visitor::with_link(&format!("http://localhost:{port}/#{}", token.as_str().unwrap()))
    }

    fn run_once(&self, key: &str) -> Outcome {
        let mut command = program::clean(program::node());
        command.args(["run", "--once", key, "--control"]).arg(self.path("control")).args(["--", "echo", "ran"]);
        Outcome::of(key, &mut command)
    }
}

#[test]
fn the_history_is_whole_and_a_retracted_message_stays_hidden() {
    for name in GROUPS {
        let mut recorded = Recorded::open(name);
        let (alice, expected) = (recorded.alice(), recorded.expected.clone());
        assert_eq!(alice.id(), expected["id"]);
        assert_eq!(alice.ask(json!({"do": "status"}))["fixed_voters"] == 1, name.ends_with("voters"));
        assert_has(&json!(history(alice)), &expected["history"]);
        assert_has(&alice.ask(json!({"do": "proposals"}))["proposals"], &expected["proposals"]);
        assert_eq!(alice.ask(json!({"do": "search", "words": "hunter2"}))["entries"], json!([]));

        let newcomer = recorded.mesh.start(Launch::new("zoe", "default").leader(alice.address()));
        place_of(newcomer, &newcomer.say("after the upgrade"));
        eventually("a newcomer has the history without what was retracted", || {
            history(newcomer).len() == expected["history"].as_array().unwrap().len() + 1
        });
    }
}

#[test]
fn a_file_downloads_and_a_retracted_one_does_not() {
    let report: String = (0..2100).map(|number| format!("line {number:059}\n")).collect();
    for recorded in GROUPS.into_iter().map(Recorded::open) {
        let fetch = |file: &str| {
            recorded.alice().ask(json!({"do": "fetch", "file": recorded.expected[file], "output": recorded.path(file)}))
        };
        assert!(fetch("file").is("reply"));
        assert!(fs::read_to_string(recorded.path("file")).unwrap() == report);
        let route = format!("/files/{}", recorded.expected["file"].as_str().unwrap());
        assert!(Visitor::owner(recorded.alice()).get(&route).body == report);
        assert_eq!(fetch("retracted_file")["code"], "unknown_file");
    }
}

#[test]
fn a_guest_gets_in_and_revoked_ones_do_not() {
    for recorded in GROUPS.into_iter().map(Recorded::open) {
        let dora = recorded.visitor(&recorded.expected["tokens"]["dora"]);
        let _stream = dora.follow("");
        dora.act(r#"{"do":"say","text":"still here"}"#);
        assert_eq!(recorded.alice().hears("still here")["from"], "dora");
        recorded.visitor(&recorded.expected["tokens"]["url"]).join("gil");
        for revoked in ["url", "eve", "fay"] {
            let refusal = recorded.visitor(&recorded.expected["revoked_tokens"][revoked]).try_follow("").err();
            assert!(refusal.is_some_and(|status| status.contains(" 401 ")), "{revoked} is not refused");
        }
    }
}

#[test]
fn waiting_messages_are_delivered_when_their_recipients_return() {
    for mut recorded in GROUPS.into_iter().map(Recorded::open) {
        let waiting = recorded.expected["waiting"].clone();
        assert_has(&recorded.alice().ask(json!({"do": "waiting"}))["messages"], &waiting);
        // Bob is known by the identity in his data directory, and carol by her name.
        for launch in [recorded.launch("bob"), Launch::new("carol", "default")] {
            let recipient = recorded.mesh.start(launch.leader(recorded.alice().address()));
            let private = recipient.wait("the message", |event| event.is("private"));
            assert_eq!(private["text"], format!("welcome back, {}", recipient.name()));
            assert_eq!(private["from"], "alice");
        }
        for message in waiting.as_array().unwrap() {
            recorded.alice().wait("the receipt", |event| event["id"] == message["id"] && event["state"] == "delivered");
        }
    }
}

#[test]
fn a_key_does_not_run_again_whether_the_log_or_a_snapshot_holds_it() {
    for recorded in [GROUPS[1], STATE].into_iter().map(Recorded::open) {
        let again = recorded.run_once("nightly");
        assert!(again.code == 0 && again.stdout.is_empty(), "{again:?}");
        assert!(again.stderr.concat().contains("ended with 3"), "{again:?}");
        assert_eq!(recorded.run_once("weekly").stdout, ["ran"]);
    }
}

#[test]
fn a_backup_restores_the_history() {
    let mut recorded = Recorded::copy(GROUPS[0]);
    let restored = recorded.mesh.start(recorded.launch("backup"));
    restored.ready();
    assert_has(&json!(history(restored)), &recorded.expected["history"]);
}

#[test]
fn a_value_is_read_from_the_state_snapshot() {
    let (recorded, port) = (Recorded::copy(STATE), ports::free());
    let kv = Kv::start(program::example("kv"), recorded.home.path(), "alice", port, &[port], 1);
    // The recorder went on writing until the log had lost the entry of `first`.
    for key in ["first", "last"] {
        let value = recorded.expected["values"][key].as_str().unwrap();
        assert_eq!(kv.ask(&format!("get {key}")), format!("value {value}"));
    }
    assert_eq!(kv.ask("set later 1"), "ok");
}
