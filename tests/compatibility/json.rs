//! The commands, replies, errors and events of `--json`.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::iter;
use std::os::unix::net::UnixStream;
use std::path::Path;

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, PATIENCE};
use serde_json::{Value, json};

use crate::recording::{Recording, assert_compatible};
use crate::routes::metrics;

/// Commands whose outcome depends on no id, valid ones first.
const COMMANDS: &str = r#"
    {"do":"members"} {"do":"leader","shown":true} {"do":"leaders"} {"do":"status"} {"do":"proposals"} {"do":"web"}
    {"do":"history"} {"do":"history","last":1} {"do":"history","from":1} {"do":"search","words":"HI","last":5}
    {"do":"calc","expression":"2*(3+4)"} {"do":"calc","expression":"1/4"} {"do":"invite","seconds":600}
    {"do":"msg","to":"bob","text":"psst"} {"do":"nick","name":"zoe"} {"do":"leader","unknown":1}
    {"do":"nonsense"} {"do":"say"} {"do":"say","text":""} {"do":"msg","to":"nobody","text":"psst"}
    {"do":"nick","name":"bob"} {"do":"nick","name":"b b"} {"do":"calc","expression":"1/"} {"do":"search","words":"?"}
    {"do":"takeover","lost":["bob"]} {"do":"remove","name":"zoe"} {"do":"events"}
    {"do":"allow","id":"00000000-0000-8000-8000-000000000001"}
    {"do":"consent","proposal":"00000000-0000-8000-8000-000000000001:0"}
"#;

#[test]
fn replies_and_events_keep_their_fields_and_codes() {
    assert_compatible(|version, recording| {
        let directory = tempfile::tempdir().unwrap();
        let secret = SecretFile::create(directory.path().join("secret"), Secrets::new(Secret::random())).unwrap();
        let mut mesh = Cluster::empty();
        for name in ["alice", "bob", "carol"] {
            let launch = mesh.through_first(name).using(version).with("--secret-file", secret.path().display());
            let launch = launch.with("--control", directory.path().join(name).display());
            mesh.start(launch.with("--web", 0).with("--gateway", 0).switch("--gateway-no-token")).ready();
        }
        until_voters(&mesh, 3);
        mesh.all_linked();
        let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
        let said = recording.ask(alice, "say", json!({"do": "say", "text": "hi"}));
        place_of(alice, said["message"].as_str().unwrap());
        let proposal = &recording.ask(alice, "propose", json!({"do": "propose", "text": "tea?"}))["proposal"];
        for (voter, vote) in [(bob, "consent"), (carol, "reject")] {
            voter.wait("the proposal", |event| event.is("proposal"));
            recording.ask(voter, vote, json!({"do": vote, "proposal": proposal}));
        }
        alice.wait("the outcome", |event| event["state"] == "rejected");
        for command in serde_json::Deserializer::from_str(COMMANDS).into_iter::<Value>().map(Result::unwrap) {
            recording.ask(alice, &command.to_string(), command);
        }
        recording.ask(alice, "too long", json!({"do": "say", "text": "x".repeat(65_536)}));
        recording.ask(alice, "remove", json!({"do": "remove", "name": "carol"}));
        recording.note(format!("removed: {}", carol.wait("bye", |event| event.is("bye"))["reason"]));
        carol.process().exit_code();
        recording.ask(alice, "allow", json!({"do": "allow", "id": carol.id()}));
        until_voters(&mesh, 2);
        alice.kill();
        let lost = bob.wait("the crash", |event| event.is("left") && event["name"] == "zoe");
        let quorum = bob.wait("the lost quorum", |event| event.is("quorum") && event["missing"] == json!(["zoe"]));
        let leader = bob.wait("the failover", |event| event.is("leader") && event["me"] == true);
        recording.note(format!("killed: {}", lost["reason"]));
        recording.ask(bob, "wrong takeover", json!({"do": "takeover", "lost": ["nobody"]}));
        recording.ask(bob, "takeover", json!({"do": "takeover", "lost": ["zoe"]}));
        bob.tell(json!({"do": "leave"}));
        let kinds = ["ready", "joined", "message", "confirmed", "proposal", "private", "renamed", "bye"];
        for event in kinds.map(|kind| bob.wait(kind, |event| event.is(kind))).iter().chain([&lost, &quorum, &leader]) {
            recording.shape(&event.text("event"), event.fields());
        }
    });
}

/// Like [`COMMANDS`], for what 0.1.1 added.
const LATER_COMMANDS: &str = r##"
    {"do":"waiting"} {"do":"web","new":true} {"do":"history"} {"do":"history","from":1,"limit":1}
    {"do":"history","before":1000,"last":1} {"do":"search","words":"hi","before":1000}
    {"do":"reply","message":"#1000","text":"hi"} {"do":"retract","message":"#1000"} {"do":"say","text":"hi","to":"bob"}
    {"do":"say","text":"hi","key":"short"} {"do":"msg","to":"nobody","text":"psst","keep":true}
    {"do":"send","path":"/dev/null/missing"} {"do":"step-down","name":"alice"} {"do":"step-down","name":"nobody"}
    {"do":"lead"} {"do":"once","key":"backup"} {"do":"finish","code":0}
"##;

#[test]
fn replies_files_and_waiting_messages_keep_their_fields_and_codes() {
    assert_compatible(|version, recording| {
        let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
        let (file, copy) = (home.path().join("notes.txt"), home.path().join("copy"));
        fs::write(&file, "notes").unwrap();
        for name in ["alice", "bob"] {
            mesh.start(mesh.through_first(name).using(version).with("--web", 0)).ready();
        }
        // A message waits only for a member that has a data directory.
        let carols_disk = home.path().join("carol");
        let start_carol = |mesh: &mut Cluster| {
            let launch = mesh.through_first("carol").using(version).with("--data-dir", carols_disk.display());
            mesh.start(launch.with("--web", 0)).ready();
        };
        start_carol(&mut mesh);
        until_voters(&mesh, 3);
        mesh.all_linked();
        let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
        let (question, password) = (alice.say("hi @bob"), alice.say("hunter2"));
        place_of(bob, &password);
        recording.shape("mention", bob.hears("hi @bob").fields());
        recording.ask(bob, "reply", json!({"do": "reply", "message": question, "text": "yes"}));
        recording.shape("replied", alice.hears("yes").fields());
        recording.ask(alice, "keyed", json!({"do": "say", "text": "once", "key": "ab".repeat(16)}));
        recording.shape("keyed message", bob.hears("once").fields());
        recording.ask(bob, "foreign retraction", json!({"do": "retract", "message": password}));
        recording.ask(alice, "retract", json!({"do": "retract", "message": password}));
        recording.shape("retracted", bob.wait("the retraction", |event| event.is("retracted")).fields());
        recording.ask(alice, "one message", json!({"do": "history", "message": question}));

        let sent = recording.ask(alice, "send", json!({"do": "send", "path": file}));
        place_of(alice, sent["message"].as_str().unwrap());
        recording.shape("file", bob.hears("file: notes.txt (5 B)").fields());
        recording.ask(bob, "fetch", json!({"do": "fetch", "file": sent["file"]["id"], "output": copy}));
        recording.ask(
            bob,
            "unknown file",
            json!({"do": "fetch", "file": "0".repeat(64), "output": home.path().join("no")}),
        );
        recording.ask(bob, "follower steps down", json!({"do": "step-down"}));

        carol.tell(json!({"do": "leave"}));
        alice.wait("carol leaves", |event| event.is("left"));
        carol.process().exit_code();
        recording.ask(alice, "keep", json!({"do": "msg", "to": "carol", "text": "psst", "keep": true}));
        for command in serde_json::Deserializer::from_str(LATER_COMMANDS).into_iter::<Value>().map(Result::unwrap) {
            recording.ask(alice, &command.to_string(), command);
        }
        recording.note(format!("findings: {}", alice.ask(json!({"do": "doctor"}))["findings"].is_array()));
        start_carol(&mut mesh);
        let alice = mesh.peer("alice");
        recording.shape("kept", alice.wait("the delivery", |event| event["state"] == "delivered").fields());
        // A handover may be declined while the group is still taking carol back.
        until_voters(&mesh, 3);
        mesh.all_linked();
        recording.ask(alice, "step-down", json!({"do": "step-down", "name": "bob"}));
    });
}

#[test]
fn leases_claims_and_tags_keep_their_fields_and_codes() {
    assert_compatible(|version, recording| {
        let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
        let socket = home.path().join("control");
        let launch = mesh.launch("alice").using(version).with("--voters", 1).with("--tag", "role=test");
        let alice = mesh
            .start(launch.with("--data-dir", home.path().join("data").display()).with("--control", socket.display()));
        recording.shape("lease", alice.wait("the lease", |event| event.is("lease") && event["held"] == true).fields());
        for command in ["status", "members", "leader"] {
            recording.ask(alice, command, json!({"do": command}));
        }
        let mut guard = Control::connect(&socket);
        recording.shape("lead", &guard.ask(json!({"do": "lead"})));
        recording.shape("guard", &guard.read());

        let claim = |key: &str| json!({"do": "once", "key": key});
        let (mut runner, mut rival) = (Control::connect(&socket), Control::connect(&socket));
        recording.shape("won", &runner.ask(claim("backup")));
        recording.shape("running", &rival.ask(claim("backup")));
        recording.shape("finish", &runner.ask(json!({"do": "finish", "code": 3})));
        recording.shape("finished", &rival.ask(claim("backup")));
        recording.shape("finish without a claim", &rival.ask(json!({"do": "finish", "code": 0})));
        recording.shape("empty key", &rival.ask(claim("")));
        runner.ask(claim("report"));
        recording.shape("withdraw", &runner.ask(json!({"do": "finish", "withdraw": true})));
        recording.shape("won again", &runner.ask(claim("report")));
        drop(runner);
        eventually("the run is lost", || Control::connect(&socket).ask(claim("report"))["state"] == "lost");
        recording.shape("lost", &rival.ask(claim("report")));
    });
}

/// Like [`COMMANDS`], for what 0.1.2 added. The group has no fixed voters.
const COMMANDS_OF_0_1_2: &str = r#"
    {"do":"topic"} {"do":"topic","text":"db1 is down"} {"do":"topic","shown":true} {"do":"topic","text":""}
    {"do":"hook","new":"ci"} {"do":"hook","new":"prom"} {"do":"hook","new":"b b"} {"do":"hook"}
    {"do":"hook","revoke":"ci"} {"do":"hook","revoke":"nobody"} {"do":"nick","name":"x[hook]"} {"do":"files"}
    {"do":"search","query":"insul* from:dora"} {"do":"search","query":"\"disk full\""} {"do":"search","query":"?"}
    {"do":"history","from":1,"since_ms":0,"limit":1} {"do":"locks"} {"do":"upgrade"} {"do":"voters","count":3}
"#;

#[test]
fn hooks_topics_takedowns_and_streams_keep_their_fields_and_codes() {
    assert_compatible(|version, recording| {
        let home = tempfile::tempdir().unwrap();
        let socket = home.path().join("control");
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").using(version).with("--data-dir", home.path().join("data").display());
        let alice = mesh.start(launch.with("--web", 0).with("--control", socket.display()));
        assert_eq!(Hook::create(alice, "prom").post(alice, "disk full @all").status, 200);
        recording.shape("alert", alice.hears("disk full @all").fields());
        let insult = Visitor::owner(alice).user("dora").act(r#"{"do":"say","text":"an insult"}"#);

        let mut control = Control::connect(&socket);
        recording.shape("continue", &control.ask(json!({"do": "upload", "name": "notes", "size": 5, "ref": "up"})));
        control.0.get_mut().write_all(b"notes").unwrap();
        let sent = control.read();
        recording.shape("upload", &sent);
        place_of(alice, sent["message"].as_str().unwrap());
        let file = &sent["file"]["id"];
        assert_eq!(control.receive(recording, json!({"do": "download", "file": file, "offset": 2})), b"tes");
        assert!(control.receive(recording, json!({"do": "backup"})).starts_with(b"SQLite format 3"));

        for command in serde_json::Deserializer::from_str(COMMANDS_OF_0_1_2).into_iter::<Value>().map(Result::unwrap) {
            recording.ask(alice, &command.to_string(), command);
        }
        recording.ask(alice, "discard", json!({"do": "discard", "file": file}));
        recording.ask(alice, "takedown", json!({"do": "retract", "message": insult["message"]}));
        recording.ask(alice, "remove a guest", json!({"do": "remove", "name": "dora"}));
        for kind in ["topic", "retracted"] {
            recording.shape(kind, alice.wait(kind, |event| event.is(kind)).fields());
        }
    });
}

#[test]
fn locks_and_work_keep_their_fields_codes_and_metrics() {
    assert_compatible(|version, recording| {
        let home = tempfile::tempdir().unwrap();
        let socket = home.path().join("control");
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").using(version).with("--voters", 1).switch("--locks").with("--web", 0);
        let launch = launch.with("--data-dir", home.path().join("data").display());
        let alice = mesh.start(launch.with("--control", socket.display()));
        let status = || alice.ask(json!({"do": "status"}));
        eventually("locks have begun", || status()["locks"]["begun"] == true);

        let mut holder = Control::connect(&socket);
        let mut rival = Control::connect(&socket);
        let mut worker = Control::connect(&socket);
        let lock = json!({"do": "lock", "name": "a", "stop_after_ms": 60_000, "heartbeat": true, "handshake": true});
        recording.shape("lock", &holder.ask(lock));
        recording.shape("alive", &holder.ask(json!({"do": "alive"})));
        recording.shape("guard", &holder.read());
        recording.shape("held", &rival.ask(json!({"do": "lock", "name": "a", "no_wait": true})));
        recording.shape("no name", &rival.ask(json!({"do": "lock", "name": ""})));
        recording.shape("short TTL", &rival.ask(json!({"do": "lock", "name": "b", "ttl_ms": 1})));
        rival.send(&json!({"do": "lock", "name": "a"}));
        worker.ask(json!({"do": "lead"}));
        eventually("the rival waits", || status()["locks"]["waiting"] == 1);
        eventually("the work runs", || status()["work"]["at"] == "alice");
        eventually("the lock's age is known, if this version reports ages", || {
            let locks = alice.ask(json!({"do": "locks"}));
            locks["since"].is_null() || locks["since"]["a"].is_string()
        });
        for command in ["status", "locks", "upgrade"] {
            recording.ask(alice, command, json!({"do": command}));
        }
        metrics(recording, &Visitor::owner(alice).get("/metrics").body);
        recording.shape("release", &holder.ask(json!({"do": "release"})));
        recording.shape("next holder", &rival.read());
        for count in 1..=3 {
            recording.ask(alice, &format!("{count} voters"), json!({"do": "voters", "count": count}));
        }

        let claim = &holder.ask(json!({"do": "once", "key": "backup"}))["claim"];
        let finish = json!({"do": "finish", "key": "backup", "claim": claim, "code": 0});
        recording.shape("finish elsewhere", &Control::connect(&socket).ask(finish));
        recording.shape("failure", &worker.ask(json!({"do": "release", "failed": "no disk"})));
        eventually("the failure is counted", || status()["work"]["members"][0]["restarts"] == 1);
    });
}

/// A connection to a control socket.
struct Control(BufReader<UnixStream>);

impl Control {
    fn connect(socket: &Path) -> Self {
        let stream = UnixStream::connect(socket).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        Self(BufReader::new(stream))
    }

    fn send(&mut self, command: &Value) {
        writeln!(self.0.get_mut(), "{command}").unwrap();
    }

    /// Sends a command, and returns the next line that is not the renewal of a guard.
    fn ask(&mut self, command: Value) -> Value {
        self.send(&command);
        iter::repeat_with(|| self.read()).find(|line| line["event"] != "guard").unwrap()
    }

    /// Sends a command that streams a file. Notes the lines of its answer, and returns the content.
    fn receive(&mut self, recording: &mut Recording, command: Value) -> Vec<u8> {
        self.send(&command);
        let mut content = Vec::new();
        loop {
            let line = self.read();
            // Whether progress is reported depends on the machine's speed.
            if line["event"] == "progress" {
                continue;
            }
            recording.shape(&format!("{} {}", command["do"], line["event"]), &line);
            if line["event"] != "chunk" {
                return content;
            }
            (&mut self.0).take(line["size"].as_u64().unwrap()).read_to_end(&mut content).unwrap();
        }
    }

    fn read(&mut self) -> Value {
        let mut line = String::new();
        self.0.read_line(&mut line).unwrap();
        serde_json::from_str(&line).unwrap()
    }
}
