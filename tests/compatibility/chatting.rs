//! The chat's features in a group that a member of 0.1.0 leads, which knows none of them.

use std::fs;

use bytes::Bytes;
use folkmoot::{Config, Node};
use futures::{StreamExt as _, stream};
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, eventually_within, history, place_of, until_voters};
use mesh_tests::{Cluster, PATIENCE};
use serde_json::json;
use transport::runtime;

use crate::release::V0_1_0;

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn the_release_reads_plain_text_and_current_members_get_the_rest_from_each_other() {
    let (released, home, mut mesh) = (V0_1_0.node(), tempfile::tempdir().unwrap(), Cluster::empty());
    mesh.start(mesh.launch("old").using(&released).with("--priority", 9)).ready();
    for name in ["alice", "bob"] {
        mesh.start(mesh.through_first(name).with("--web", 0)).ready();
    }
    until_voters(&mesh, 3);
    assert_eq!(mesh.agree().name, "old");
    let (old, alice, file) = (mesh.peer("old"), mesh.peer("alice"), home.path().join("notes.txt"));
    fs::write(&file, "notes").unwrap();
    let (question, password) = (old.say("who is on call?"), alice.say("hunter2"));
    place_of(alice, &question);
    let dora = Visitor::owner(alice).user("dora");
    dora.act(&json!({"do": "say", "text": "me", "reply_to": question}).to_string());
    let sent = alice.ask(json!({"do": "send", "path": file}));
    alice.ask(json!({"do": "retract", "message": password}));
    assert_eq!(old.hears("me")["from"], "dora");
    old.hears("file: notes.txt (5 B)");
    place_of(old, &sent.text("message"));
    assert_eq!(mesh.peer("bob").hears("me")["reply_to"], question);
    alice.kill();

    let carol = mesh.start(mesh.through_first("carol").with("--web", 0));
    carol.ready();
    eventually("carol has the history without the password", || {
        let entries = history(carol);
        entries.len() == 3 && entries[1]["reply_to"] == question && entries[2]["file"] == sent["file"]
    });
    let copy = home.path().join("copy");
    carol.ask(json!({"do": "fetch", "file": sent["file"]["id"], "output": copy}));
    assert_eq!(fs::read_to_string(copy).unwrap(), "notes");
    let dora = dora.at(carol);
    let _stream = dora.follow("");
    dora.act(r#"{"do":"say","text":"still here"}"#);
    assert_eq!(mesh.peer("old").hears("still here")["from"], "dora");
    assert_eq!(mesh.peer("old").count(|event| event.is("error")), 0);
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_retraction_reaches_a_member_that_gets_its_snapshot_from_the_release() {
    let (released, mut mesh) = (V0_1_0.node(), Cluster::empty());
    mesh.start(mesh.launch("old").using(&released).with("--priority", 9)).ready();
    mesh.start(mesh.through_first("alice")).ready();
    until_voters(&mesh, 2);
    let alice = mesh.peer("alice");
    overflow_the_memory(&mesh);
    place_of(alice, &alice.say("hello"));
    let password = alice.say("hunter2");
    place_of(alice, &alice.say("oops"));
    alice.ask(json!({"do": "retract", "message": password}));
    let bob = mesh.join("bob");
    // The leader's welcome shows bob the latest messages before his snapshot arrives, so wait for the snapshot first.
    eventually_within(6 * PATIENCE, "bob gets a snapshot", || {
        let reply = bob.ask(json!({"do": "history", "from": 1, "limit": 1}));
        reply["first"].as_u64() > Some(2)
    });
    eventually_within(6 * PATIENCE, "bob lacks the password", || {
        let entries = &bob.ask(json!({"do": "history", "last": 2}))["entries"];
        entries[0]["text"] == "hello" && entries[1]["text"] == "oops"
    });
}

/// Appends more entries than a member keeps in memory. They are a program's own, which nobody has to print or parse.
fn overflow_the_memory(mesh: &Cluster) {
    let mut config = Config::new("filler".parse().unwrap());
    (config.port, config.group) = (0, mesh.group().into());
    config.leaders = vec![format!("127.0.0.1:{}", mesh.peer("old").port()).parse().unwrap()];
    let fill = async {
        let (filler, events) = Node::start(config).await.unwrap();
        drop(events);
        // A snapshot is due every 10,000 entries. Pausing there keeps the last from drifting onto the test's messages.
        for count in [10_000; 10].into_iter().chain([1_000]) {
            let appends = stream::iter(0..count).map(|_| filler.append(0, Bytes::new()));
            appends.buffer_unordered(1_000).map(Result::unwrap).count().await;
        }
        filler.leave().await;
    };
    runtime::block_on(runtime::timeout(12 * PATIENCE, fill)).expect("the entries are confirmed");
}
