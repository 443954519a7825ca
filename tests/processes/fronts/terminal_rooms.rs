//! Rooms in the console: where typed lines go, and what becomes of refused ones.

use std::fs;

use mesh_tests::places::place_of;
use mesh_tests::{Cluster, Process};
use serde_json::json;

use super::attending::{expect, open};

#[test]
fn lines_typed_right_after_choosing_a_room_go_there() {
    let mesh = Cluster::of(["Alice"]);
    let alice = mesh.peer("Alice");
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, "plan").unwrap();
    let mut bob = open(&mesh.through_first("Bob"));
    let path = file.path().display();
    bob.send_line(&format!("/room new db\n/room DB\none\n/topic disks\n/send {path}\n/room main\ntwo")).unwrap();
    expect(&mut bob, &["Bob #db> ", "Bob> two"]);
    alice.hears("[#db] one");
    alice.hears("two");
    assert_eq!(alice.wait("the file", |event| event["file"].is_object())["room"], "db");
    alice.wait("the topic", |event| event.is("room") && event["topic"] == "disks");
}

#[test]
fn a_terminal_shows_all_rooms_and_labels_neither_private_messages_nor_replies() {
    let mesh = with_room();
    let alice = mesh.peer("Alice");
    let mut bob = open(&mesh.through_first("Bob"));
    alice.say("[#db] inside");
    expect(&mut bob, &["#db [Alice] inside"]);
    bob.send_line("/room d\t").unwrap();
    expect(&mut bob, &["Bob #db> "]);
    let outside = alice.say("outside");
    place_of(alice, &outside);
    let private = alice.ask(json!({"do": "msg", "to": "Bob", "text": "the code?"})).text("message");
    expect(&mut bob, &["the code?"]);
    for (command, text) in [("@msg alice", "one"), ("/r", "two"), (&format!("/reply {private}"), "three")] {
        bob.send_line(&format!("{command} {text}")).unwrap();
        alice.wait(text, |event| event.is("private") && event["text"] == text);
    }
    bob.send_line(&format!("/reply {outside} four")).unwrap();
    alice.hears("four");
    bob.send_line("/history").unwrap();
    expect(&mut bob, &["  #db [Alice] inside", "  [Alice] outside"]);
    bob.send_line("/history #db 1").unwrap();
    expect(&mut bob, &["  #db [Alice] inside"]);
}

#[test]
fn a_refused_line_stays_at_the_prompt() {
    let mesh = with_room();
    let alice = mesh.peer("Alice");
    let mut bob = open(&mesh.through_first("Bob"));
    let index = place_of(alice, &alice.say("mine"));
    bob.send_line("/room db").unwrap();
    expect(&mut bob, &["Bob #db> "]);
    alice.ask(json!({"do": "room", "archive": "db"}));
    expect(&mut bob, &["Alice archived #db, where you are writing"]);
    for (line, error) in [
        ("/room web", "there is no room #web"),
        ("/room db", "is archived"),
        ("/room new 1st", "is not a room's name"),
        ("/edit the text", "is no message"),
        (&format!("/edit #{index} yours"), "author"),
        ("too late", "is archived"),
    ] {
        bob.send_line(&format!("\x15{line}")).unwrap();
        expect(&mut bob, &[error, &format!("Bob #db> {line}")]);
    }
    alice.ask(json!({"do": "room", "reopen": "db"}));
    expect(&mut bob, &["Alice reopened #db"]);
    bob.send_line("").unwrap();
    alice.hears("[#db] too late");
}

#[test]
fn lines_after_a_mistyped_room_do_not_go_to_the_previous_one() {
    let mesh = with_room();
    let alice = mesh.peer("Alice");
    let mut bob = open(&mesh.through_first("Bob"));
    bob.send_line("/room bd\nnot here\nnor this\n\x15/room db\ntyped").unwrap();
    let pipe = Process::spawn("Carol", &mut mesh.through_first("Carol").command());
    pipe.write(b"/room bd\nnot here\n/room db\npiped\n");
    for (from, text) in [("Bob", "[#db] typed"), ("Carol", "[#db] piped")] {
        assert_eq!(alice.wait(text, |event| event.is("message") && event["from"] == from)["text"], text);
    }
}

#[test]
fn the_last_message_is_the_one_before_the_command_however_soon_another_follows() {
    let mesh = with_room();
    let alice = mesh.peer("Alice");
    let pipe = Process::spawn("Carol", &mut mesh.through_first("Carol").command());
    pipe.write(b"one\n/edit last uno\ntwo\nthree\n/retract\nfour\n");
    alice.hears("four");
    let history = alice.ask(json!({"do": "history"}));
    let texts: Vec<_> = history["entries"].as_array().unwrap().iter().map(|entry| &entry["text"]).collect();
    assert_eq!(texts, ["uno", "two", "four"]);
}

fn with_room() -> Cluster {
    let mesh = Cluster::of(["Alice"]);
    mesh.peer("Alice").ask(json!({"do": "room", "new": "db"}));
    mesh
}
