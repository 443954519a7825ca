//! A terminal with a data directory keeps private messages until its owner has been at the keys.

#![cfg(test)]

use std::fs;
use std::path::Path;

use mesh_tests::http::Visitor;
use mesh_tests::{Cluster, Launch, Peer};
use rexpect::process::signal::{SIGKILL, SIGTERM};
use rexpect::session::PtySession;
use serde_json::{Value, json};

use super::attending::{expect, leave, open};

#[test]
fn only_a_key_or_the_page_ends_the_keeping_of_a_private_message() {
    let mut mesh = Cluster::of(["Alice"]);
    let home = tempfile::tempdir().unwrap();
    let launch = bob_at(home.path(), &mesh);
    let mut bob = open(&launch);
    deliver(mesh.peer("Alice"), "read at the keys");
    expect(&mut bob, &["read at the keys", "/r TEXT"]);
    bob.send_line("hello").unwrap();
    mesh.peer("Alice").hears("hello");
    let on_page = deliver(mesh.peer("Alice"), "read on the page");
    deliver(mesh.peer("Alice"), "under the mat");
    expect(&mut bob, &["under the mat"]);
    // The focus changes, and the terminal reports its cursor. The editor echoes the tail of the last report.
    press(&mut bob, "\x1b[I\x1b[12;1R\x1b[9;7R");
    expect(&mut bob, &[";7R"]);
    deliver(mesh.peer("Alice"), "by the door");
    bob.process.kill(SIGKILL).unwrap();

    let script = mesh.start(launch.clone().with("--web", 0));
    let receipt = json!({"do": "seen", "message": on_page});
    assert_eq!(Visitor::owner(script).act(&receipt.to_string())["event"], "reply");
    script.leave();
    assert_eq!(script.count(|event| event.is("private")), 0);

    let mut bob = open(&launch);
    expect(&mut bob, &["missed 2 private messages"]);
    bob.exp_regex(r"\d{4}-\d\d-\d\d \d\d:\d\d  \[Alice -> you\] under the mat").unwrap();
    bob.process.kill(SIGTERM).unwrap();

    let mut bob = open(&launch);
    expect(&mut bob, &["missed 2 private messages", "under the mat", "by the door", "/r TEXT answers Alice"]);
    bob.send_line("/r found it").unwrap();
    mesh.peer("Alice").wait("the answer", |event| event.is("private") && event["text"] == "found it");
    leave(bob);

    // A new message never overtakes the list.
    let mut bob = open(&launch);
    deliver(mesh.peer("Alice"), "good night");
    assert!(!bob.exp_string("good night").unwrap().contains("private message"));
}

#[test]
fn a_message_that_the_disk_does_not_take_is_delivered_only_by_a_key() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let home = tempfile::tempdir().unwrap();
    let mut bob = open(&bob_at(home.path(), &mesh));
    deliver(alice, "stored");
    fs::remove_file(home.path().join("bob/lock")).unwrap();
    let sent = alice.ask(json!({"do": "msg", "to": "Bob", "text": "not stored", "keep": true}));
    assert_eq!(sent["state"], "waiting");
    expect(&mut bob, &["[Alice -> you] not stored"]);
    press(&mut bob, "ok");
    alice.wait("the delivery", |event| event.is("kept") && event["state"] == "delivered");
}

fn bob_at(home: &Path, mesh: &Cluster) -> Launch {
    mesh.through_first("Bob").with("--data-dir", home.join("bob").display())
}

fn deliver(from: &Peer, text: &str) -> Value {
    let sent = from.ask(json!({"do": "msg", "to": "Bob", "text": text}));
    assert_eq!(sent["delivered"], true, "{sent:?}");
    sent["message"].clone()
}

fn press(terminal: &mut PtySession, keys: &str) {
    terminal.send(keys).unwrap();
    terminal.flush().unwrap();
}
