//! The subcommands, and `--room`.

use std::fs;

use mesh_tests::Cluster;
use mesh_tests::places::{eventually, until_confirmed};
use serde_json::{Value, json};

use super::{column, done, edit, heard, say_in, start_with_rooms, texts};
use crate::chat::hosting::start_hosts;

#[test]
fn each_subcommand_keeps_to_its_room() {
    let mesh = start_hosts(&["alice"]);
    let alice = mesh.peer("alice");
    output(&mesh, "room new db db1 is down");
    assert!(output(&mesh, "room").contains("db1 is down"));
    assert_eq!(output(&mesh, "room list"), output(&mesh, "room"));
    for room in ["db", "main"] {
        fs::write(mesh.path(&format!("{room}-notes")), room).unwrap();
        output(&mesh, &format!("send {room}-notes --room {room}"));
        output(&mesh, &format!("topic --room {room} {room}-notes"));
        until_confirmed(
            &mesh,
            reply(&mesh, &format!("say --room {room} see {room}-notes"))["message"].as_str().unwrap(),
        );
    }
    for command in ["history", "search notes", "files", "topic", "export", "export --json"] {
        for (room, other) in [("db", "main-notes"), ("main", "db-notes")] {
            let shown = output(&mesh, &format!("{command} --room {room}"));
            assert!(shown.contains(&format!("{room}-notes")) && !shown.contains(other), "{command}: {shown}");
        }
        let shown = output(&mesh, command);
        assert!(shown.contains("main-notes") && shown.contains("db-notes") == (command != "topic"), "{shown}");
    }
    output(&mesh, "hook new prom --room db");
    assert_eq!(reply(&mesh, "hook")["hooks"][0]["room"], "db");

    let id = say_in(alice, "db", "disk ful");
    for (line, text) in [
        (format!("react {id} -1"), "[#db] [+] 👎"),
        (format!("unreact {id} 👎"), "[#db] [-] 👎"),
        (format!("ack {id}"), "[#db] [+] ack"),
        (format!("edit {id} disk full"), "[#db] disk full"),
    ] {
        assert_eq!(heard(alice, reply(&mesh, &line)["message"].as_str().unwrap())["text"], text);
    }
}

#[test]
fn a_mistake_fails_with_a_reason_and_sends_nothing() {
    let mesh = start_with_rooms(&["alice"], &["db"]);
    fs::write(mesh.path("notes"), "notes").unwrap();
    for (line, code, reason) in [
        ("say --room web hello", 1, "web"),
        // This is what an unset variable leaves of `--room "$ROOM"`.
        ("say hello --room ", 1, "room"),
        ("send notes --room web", 1, "web"),
        ("export --room web", 1, "web"),
        ("room new 2fast", 1, "letter"),
        ("room new", 2, "NAME"),
        ("room list db", 2, "no name"),
        ("room archive db web", 2, "one room"),
        ("hook move prom", 2, "--room"),
        ("hook revoke prom --room db", 2, "--room"),
        ("msg alice psst --room db", 2, "--room"),
        ("react 1", 2, "EMOJI"),
        ("edit 1", 2, "TEXT"),
    ] {
        let outcome = mesh.run("alice", &line.split(' ').collect::<Vec<_>>());
        let is_explained = outcome.stdout.is_empty() && outcome.stderr.concat().contains(reason);
        assert!(outcome.code == code && is_explained, "{line}: {outcome:?}");
    }
    assert_eq!(texts(mesh.peer("alice"), "main"), [""; 0]);
}

#[test]
fn a_history_and_an_export_of_several_pages_stay_in_their_room() {
    let mesh = start_with_rooms(&["alice"], &["db"]);
    let alice = mesh.peer("alice");
    let mut ids = Vec::new();
    for _ in 0..24 {
        ids.push(say_in(alice, "db", &"x".repeat(60_000)));
        until_confirmed(&mesh, &alice.say("elsewhere"));
    }
    assert_eq!(column(reply(&mesh, "history 23 --room db")["entries"].as_array().unwrap(), "id"), ids[1..]);
    let export = output(&mesh, "export --json --room db");
    let entries: Vec<_> = export.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(column(&entries, "id"), ids);
}

#[test]
fn an_export_marks_rooms_and_edits_and_keeps_a_message_that_was_corrected_after_its_end() {
    let mesh = start_with_rooms(&["alice"], &["db"]);
    let alice = mesh.peer("alice");
    let original = say_in(alice, "db", "restart staging");
    let answer = done(alice, json!({"do": "reply", "message": original, "text": "done"})).text("message");
    let now = || done(alice, json!({"do": "leader"})).text("at");
    eventually("the clock has moved on", || now() > heard(alice, &answer).text("sent_at"));
    let end = now();
    until_confirmed(&mesh, &edit(alice, &original, "restart prod"));

    let mark = format!(" · in #db · edited, first sent {}", heard(alice, &original).text("sent_at"));
    for (format, body, anchor) in [
        ("markdown", "\n> restart prod", format!("replaces {original}")),
        ("html", "<div>restart prod", format!("id=\"{original}\"")),
    ] {
        let export = output(&mesh, &format!("export --format {format} --until {end}"));
        assert!([&mark, body, &anchor].iter().all(|part| export.contains(part)), "{export}");
        assert!(!export.contains("staging"), "{export}");
    }
}

fn output(mesh: &Cluster, line: &str) -> String {
    mesh.output("alice", &line.split(' ').collect::<Vec<_>>())
}

fn reply(mesh: &Cluster, line: &str) -> Value {
    serde_json::from_str(&output(mesh, &format!("{line} --json"))).unwrap()
}
