//! The commands, replies, errors and events of `--json`.

use mesh_tests::places::{place_of, until_voters};
use mesh_tests::{Cluster, Peer};
use node::{Secret, SecretFile, Secrets};
use serde_json::{Value, json};

use crate::recording::{Recording, assert_compatible};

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
            mesh.start(launch.with("--web", 0).with("--gateway", 0)).ready();
        }
        until_voters(&mesh, 3);
        mesh.all_linked();
        let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
        let said = ask(recording, alice, "say", json!({"do": "say", "text": "hi"}));
        place_of(alice, said["message"].as_str().unwrap());
        let proposal = &ask(recording, alice, "propose", json!({"do": "propose", "text": "tea?"}))["proposal"];
        for (voter, vote) in [(bob, "consent"), (carol, "reject")] {
            voter.wait("the proposal", |event| event.is("proposal"));
            ask(recording, voter, vote, json!({"do": vote, "proposal": proposal}));
        }
        alice.wait("the outcome", |event| event["state"] == "rejected");
        for command in serde_json::Deserializer::from_str(COMMANDS).into_iter::<Value>().map(Result::unwrap) {
            ask(recording, alice, &command.to_string(), command);
        }
        ask(recording, alice, "too long", json!({"do": "say", "text": "x".repeat(65_536)}));
        ask(recording, alice, "remove", json!({"do": "remove", "name": "carol"}));
        recording.note(format!("removed: {}", carol.wait("bye", |event| event.is("bye"))["reason"]));
        carol.process().exit_code();
        ask(recording, alice, "allow", json!({"do": "allow", "id": carol.id()}));
        until_voters(&mesh, 2);
        alice.kill();
        let lost = bob.wait("the crash", |event| event.is("left") && event["name"] == "zoe");
        let quorum = bob.wait("the lost quorum", |event| event.is("quorum") && event["missing"] == json!(["zoe"]));
        let leader = bob.wait("the failover", |event| event.is("leader") && event["me"] == true);
        recording.note(format!("killed: {}", lost["reason"]));
        ask(recording, bob, "wrong takeover", json!({"do": "takeover", "lost": ["nobody"]}));
        ask(recording, bob, "takeover", json!({"do": "takeover", "lost": ["zoe"]}));
        bob.tell(json!({"do": "leave"}));
        let kinds = ["ready", "joined", "message", "confirmed", "proposal", "private", "renamed", "bye"];
        for event in kinds.map(|kind| bob.wait(kind, |event| event.is(kind))).iter().chain([&lost, &quorum, &leader]) {
            recording.shape(&event.text("event"), event.fields());
        }
    });
}

fn ask(recording: &mut Recording, peer: &Peer, label: &str, command: Value) -> Value {
    let mut answer = peer.ask(command).fields().clone();
    // The harness has matched the reference, whose value depends on how often it polled.
    answer["ref"].take();
    recording.shape(label, &answer);
    answer
}
