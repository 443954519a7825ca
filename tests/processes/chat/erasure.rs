//! What is retracted, edited out or replaced leaves every disk, and reaches no backup and no newcomer.

#![cfg(test)]

use std::time::Duration;

use mesh_tests::places::{eventually, history, place_of, say_confirmed, until_confirmed};
use mesh_tests::traces::{SECRET, long_secret, until_erased, until_stored, with_secret};
use mesh_tests::{Cluster, Event, Peer};
use serde_json::{Value, json};

#[test]
fn a_retracted_text_leaves_every_disk_and_all_other_messages_keep_their_places() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol"]);
    say_confirmed(&mesh, "alice", "before");
    let passwords = [SECRET.into(), long_secret()].map(|text: String| mesh.peer("alice").say(&text));
    say_confirmed(&mesh, "alice", "after");
    for peer in mesh.live() {
        // This puts the words into the search index.
        assert_eq!(search(peer, SECRET).len(), 2);
    }
    let mut expected = places(mesh.peer("alice"));
    expected.drain(1..3);
    mesh.leave("carol");

    for password in passwords {
        done(mesh.peer("alice"), json!({"do": "retract", "message": password}));
    }
    until_erased(&mesh.path("alice"));
    until_erased(&mesh.path("bob"));
    mesh.join("carol");
    until_erased(&mesh.path("carol"));
    check_newcomer_and_backup(&mut mesh);
    for peer in mesh.live() {
        assert_eq!(places(peer)[..2], expected);
        assert_eq!((search(peer, SECRET).len(), search(peer, "before").len()), (0, 1));
    }
}

#[test]
fn a_member_that_leaves_right_after_a_retraction_erases_the_text_first() {
    let mut mesh = Cluster::durable(&["alice"]);
    for _ in 0..3 {
        let alice = mesh.peer("alice");
        let password = alice.say(&long_secret());
        until_confirmed(&mesh, &password);
        assert_eq!(search(alice, SECRET).len(), 1);
        done(alice, json!({"do": "retract", "message": password}));
        mesh.leave("alice");
        assert_eq!(with_secret(&mesh.path("alice")), [] as [std::path::PathBuf; 0]);
        mesh.start(mesh.on_disk("alice")).ready();
    }
}

#[test]
fn an_edit_erases_the_earlier_wording() {
    let mut mesh = Cluster::durable(&["alice", "bob"]);
    let alice = mesh.peer("alice");
    let original = alice.say(&long_secret());
    until_confirmed(&mesh, &original);
    for text in [&format!("it is {SECRET}"), "it is in the vault"] {
        until_confirmed(&mesh, &done(alice, json!({"do": "edit", "message": original, "text": text})).text("message"));
    }
    // The backup does not wait for the disk to be erased.
    mesh.output("alice", &["backup", "at-once.db"]);
    assert!(with_secret(&mesh.path("at-once.db")).is_empty());
    until_erased(mesh.home().dir());
    check_newcomer_and_backup(&mut mesh);
    assert!(history(mesh.peer("zoe"))[0]["text"].as_str().unwrap().ends_with("it is in the vault"));
}

#[test]
fn a_new_topic_erases_the_one_before() {
    let mut mesh = Cluster::durable(&["alice", "bob"]);
    let alice = mesh.peer("alice");
    done(alice, json!({"do": "room", "new": "db", "topic": SECRET}));
    for text in [&format!("still {SECRET}"), "see the vault"] {
        until_stored(&mesh.path("bob"));
        done(alice, json!({"do": "topic", "room": "db", "text": text}));
        done(alice, json!({"do": "topic", "text": text}));
        say_confirmed(&mesh, "alice", "noted");
    }
    until_erased(mesh.home().dir());
    check_newcomer_and_backup(&mut mesh);
    let zoe = mesh.peer("zoe");
    for room in [json!("db"), Value::Null] {
        eventually("zoe has the topic", || zoe.ask(json!({"do": "topic", "room": room}))["text"] == "see the vault");
    }
}

#[test]
fn a_retracted_file_loses_its_name() {
    let mesh = Cluster::durable(&["alice", "bob"]);
    let path = mesh.path(&format!("{SECRET}.txt"));
    std::fs::write(&path, "some notes").unwrap();
    let message = done(mesh.peer("alice"), json!({"do": "send", "path": path})).text("message");
    until_confirmed(&mesh, &message);
    until_stored(&mesh.path("bob"));
    done(mesh.peer("alice"), json!({"do": "retract", "message": message}));
    until_erased(mesh.home().dir());
}

#[test]
fn a_text_that_was_never_confirmed_is_erased_too_and_holds_up_no_later_message() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol", "dave", "erin"]);
    for name in ["carol", "dave", "erin"] {
        mesh.peer(name).kill();
    }
    let alice = mesh.peer("alice");
    eventually("the quorum is lost", || alice.ask(json!({"do": "status"}))["quorum"] == false);
    let password = alice.say(&long_secret());
    let later = alice.say("never mind");
    until_stored(&mesh.path("alice"));
    until_stored(&mesh.path("bob"));
    done(alice, json!({"do": "retract", "message": password}));
    mesh.output("alice", &["backup", "at-once.db"]);
    assert!(with_secret(&mesh.path("at-once.db")).is_empty());
    until_erased(mesh.home().dir());

    mesh.peer("bob").kill();
    mesh.join("bob");
    mesh.join("carol");
    place_of(mesh.peer("alice"), &later);
    eventually("carol has the later message", || search(mesh.peer("carol"), "never mind").len() == 1);
    check_newcomer_and_backup(&mut mesh);
}

#[test]
fn a_member_that_is_killed_while_it_erases_passes_its_audit_and_finishes() {
    let mut mesh = Cluster::durable(&["alice"]);
    // The tests of the store stop an erasure after each of its steps. These kills fall wherever they happen to.
    for delay in [0, 5, 20, 1000].map(Duration::from_millis) {
        let alice = mesh.peer("alice");
        let password = alice.say(&long_secret());
        place_of(alice, &alice.say("ordinary"));
        assert_eq!(search(alice, SECRET).len(), 1);
        done(alice, json!({"do": "retract", "message": password}));
        std::thread::sleep(delay);
        alice.kill();

        let alice = mesh.join("alice");
        let audited = || alice.ask(json!({"do": "doctor"})).fields().to_string();
        eventually("the audit has ended", || !audited().contains("audit_pending"));
        assert!(!audited().contains("damage"), "{}", audited());
        until_erased(&mesh.path("alice"));
    }
    place_of(mesh.peer("alice"), &mesh.peer("alice").say("ordinary"));
    assert_eq!(search(mesh.peer("alice"), "ordinary").len(), 5);
}

/// Checks that neither a backup nor the newcomer zoe gets the secret, and that all logs still agree.
pub(super) fn check_newcomer_and_backup(mesh: &mut Cluster) {
    mesh.output("alice", &["backup", "copy.db"]);
    mesh.join("zoe");
    say_confirmed(mesh, "zoe", "I am new");
    assert_eq!(with_secret(mesh.home().dir()), [] as [std::path::PathBuf; 0]);
    let expected = places(mesh.peer("alice"));
    for peer in mesh.live() {
        eventually("all have the same history", || places(peer) == expected);
        assert_eq!(peer.count(|event| event["code"] == "history_diverged"), 0);
    }
}

#[track_caller]
fn done(peer: &Peer, command: Value) -> Event {
    let reply = peer.ask(command);
    assert!(reply.is("reply"), "{reply:?}");
    reply
}

/// Returns the index and the id of each message.
fn places(peer: &Peer) -> Vec<(Value, Value)> {
    history(peer).into_iter().map(|entry| (entry["index"].clone(), entry["id"].clone())).collect()
}

fn search(peer: &Peer, words: &str) -> Vec<Value> {
    done(peer, json!({"do": "search", "words": words}))["entries"].as_array().unwrap().clone()
}
