//! Each error has its code, and leaves nothing behind.

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::places::until_confirmed;
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use super::{create, done, edit, react, say_in, start_with_rooms, texts};
use crate::chat::hosting::admit_guest;

#[test]
fn nothing_is_written_to_an_unknown_or_archived_room() {
    let mesh = start_with_rooms(&["alice"], &["old"]);
    let alice = mesh.peer("alice");
    let message = say_in(alice, "old", "over");
    done(alice, json!({"do": "room", "archive": "old"}));
    fs::write(mesh.path("notes"), "notes").unwrap();
    for (room, code) in [("nowhere", "unknown_room"), ("old", "archived_room")] {
        refused(alice, code, json!({"do": "say", "room": room, "text": "x"}));
        refused(alice, code, json!({"do": "send", "room": room, "path": mesh.path("notes")}));
        refused(alice, code, json!({"do": "topic", "room": room, "text": "x"}));
        refused(alice, code, json!({"do": "hook", "room": room, "new": "prom"}));
    }
    for command in ["history", "search", "files", "topic", "ack"] {
        refused(alice, "unknown_room", json!({"do": command, "room": "nowhere", "query": "x"}));
    }
    for action in ["name", "archive", "reopen"] {
        refused(alice, "unknown_room", json!({"do": "room", action: "nowhere"}));
    }
    refused(alice, "archived_room", json!({"do": "room", "new": "old"}));
    for command in ["reply", "react", "edit"] {
        refused(alice, "archived_room", json!({"do": command, "message": message, "text": "x", "with": "👍"}));
    }
    assert_eq!(done(alice, json!({"do": "hook"}))["hooks"], json!([]));
    assert_eq!(done(alice, json!({"do": "files"}))["used"], 0);
    assert_eq!(texts(alice, "main"), [""; 0]);
    assert_eq!(texts(alice, "old"), ["[#old] over"]);

    done(alice, json!({"do": "retract", "message": message}));
    done(alice, json!({"do": "room", "reopen": "old"}));
    say_in(alice, "old", "again");
    assert_eq!(texts(alice, "old"), ["[#old] again"]);
}

#[test]
fn names_topics_and_the_number_of_open_rooms_are_limited() {
    let mesh = Cluster::of(["alice"]);
    let alice = mesh.peer("alice");
    for name in ["", "2fast", "two words", "a]b", "a\nb", "MAIN", "new", "list", &"a".repeat(33), &"語".repeat(17)] {
        refused(alice, "bad_name", json!({"do": "room", "new": name}));
    }
    refused(alice, "too_long", json!({"do": "room", "new": "db", "topic": "x".repeat(257)}));
    done(alice, json!({"do": "room", "new": "語".repeat(16), "topic": "x".repeat(256)}));
    create(alice, "db");
    refused(alice, "name_in_use", json!({"do": "room", "new": "DB"}));
    refused(alice, "too_long", json!({"do": "topic", "room": "db", "text": "x".repeat(257)}));
    refused(alice, "empty", json!({"do": "say", "room": "db", "text": ""}));
    refused(alice, "too_long", json!({"do": "say", "room": "db", "text": "x".repeat(65_535)}));
    for number in 3..=100 {
        create(alice, &format!("room{number}"));
    }
    refused(alice, "quota", json!({"do": "room", "new": "more"}));
    done(alice, json!({"do": "room", "archive": "db"}));
    create(alice, "more");
    refused(alice, "quota", json!({"do": "room", "reopen": "db"}));
}

#[test]
fn only_ones_own_public_texts_can_be_edited() {
    let mesh = start_with_rooms(&["alice", "bob"], &["db"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let dora = admit_guest(&mesh, "alice", "dora");
    let own = alice.say("mine");
    until_confirmed(&mesh, &own);
    let change = |message: &str, text: &str| json!({"do": "edit", "message": message, "text": text});
    refused(bob, "not_author", change(&own, "x"));
    assert_eq!(dora.act(&change(&own, "x").to_string())["code"], "not_author");
    refused(alice, "not_author", change(&crate::chat::visiting::say(&dora, "hers"), "x"));
    refused(alice, "empty", change(&own, ""));
    refused(alice, "unknown_message", change("#9999", "x"));
    refused(alice, "not_editable", change(&own, "[#db] moved"));

    fs::write(mesh.path("notes"), "notes").unwrap();
    let file = done(alice, json!({"do": "send", "path": mesh.path("notes")})).text("message");
    let private = done(alice, json!({"do": "msg", "to": "bob", "text": "psst", "keep": true})).text("message");
    let unkept = done(alice, json!({"do": "msg", "to": "bob", "text": "psst"})).text("message");
    for message in [&file, &private, &unkept, &react(alice, &own, "👍")] {
        refused(alice, "not_editable", change(message, "x"));
    }
    assert_eq!(texts(alice, "main")[..2], ["mine", "hers"]);
    assert_eq!(alice.times_heard("x"), 0);
}

#[test]
fn a_message_takes_fifty_edits() {
    let mesh = Cluster::of(["alice"]);
    let alice = mesh.peer("alice");
    let original = alice.say("version 0");
    for number in 1..=50 {
        edit(alice, &original, &format!("version {number}"));
    }
    refused(alice, "not_editable", json!({"do": "edit", "message": original, "text": "one more"}));
    assert_eq!(texts(alice, "main"), ["version 50"]);
}

#[test]
fn a_guest_uses_rooms_and_a_moderator_also_manages_them() {
    let mesh = start_with_rooms(&["alice"], &["db"]);
    let alice = mesh.peer("alice");
    let dora = admit_guest(&mesh, "alice", "dora");
    let ben = Visitor::with_link(&done(alice, json!({"do": "person", "add": "ben", "moderator": true})).text("url"));
    assert_eq!(dora.act(r#"{"do":"room"}"#)["rooms"][0]["name"], "db");
    dora.act(r#"{"do":"say","room":"db","text":"hello"}"#);
    assert_eq!(alice.hears("[#db] hello")["from"], "dora");
    for command in [
        r#"{"do":"room","new":"web"}"#,
        r#"{"do":"topic","room":"db","text":"mine"}"#,
        r#"{"do":"type","room":"db","line":"/room archive db"}"#,
        r#"{"do":"room","reopen":"db"}"#,
    ] {
        assert_eq!(dora.act(command)["code"], "bad_command", "{command}");
        assert_eq!(ben.act(command)["event"], "reply", "{command}");
    }
    // A room in a command opens nothing that is closed without it.
    fs::write(mesh.path("notes"), "notes").unwrap();
    for command in [
        json!({"do": "hook", "new": "x", "room": "db"}),
        json!({"do": "send", "path": mesh.path("notes"), "room": "db"}),
    ] {
        assert_eq!(ben.act(&command.to_string())["code"], "bad_command", "{command}");
    }
}

#[track_caller]
fn refused(peer: &Peer, code: &str, command: Value) {
    let answer = peer.ask(command.clone());
    assert_eq!(answer["code"], code, "{:.100}: {answer:?}", command.to_string());
}
