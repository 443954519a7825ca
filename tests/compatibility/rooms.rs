//! Rooms, reactions and edits beside a member of 0.1.2, to which they are plain text.

use std::fs;

use mesh_tests::client::{Client, MESSAGE};
use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, Event, Launch, Outcome, Peer, program};
use serde_json::{Value, json};

use crate::access::texts;
use crate::release::{V0_1_0, V0_1_1, V0_1_2};
use crate::visiting::{say, upload};

/// Prints the code with which the current client refuses each use of a room.
const PYTHON: &str = r#"
import asyncio, sys, folkmoot
async def main():
    async with folkmoot.attach(sys.argv[1]) as node:
        for command in (node.say("x", room="db"), node.history(room="db"), node.ask("topic", text="x", room="db")):
            try:
                await command
            except folkmoot.CommandError as error:
                print(error.code)
        print(await node.history())
asyncio.run(main())
"#;

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn the_release_and_gateway_clients_read_everything_as_text_and_can_answer() {
    let mesh = mixed();
    let [old, alice] = ["old", "alice"].map(|name| mesh.peer(name));
    let mut clients = [Client::join(old, "gus"), Client::join(alice, "gil")];
    let typo = done(alice, json!({"do": "say", "room": "db", "text": "disk ful"})).text("message");
    for client in &mut clients {
        client.hears(MESSAGE, "[alice] [#db] disk ful");
    }
    done(alice, json!({"do": "react", "message": typo, "with": "👍"}));
    let correction = done(alice, json!({"do": "edit", "message": typo, "text": "disk full"})).text("message");
    eventually("the release has only the correction", || texts(old) == ["[#db] [+] 👍", "[#db] disk full"]);
    for (number, client) in clients.iter_mut().enumerate() {
        client.hears(MESSAGE, "[alice] [#db] [+] 👍");
        client.hears(MESSAGE, "[alice] [#db] disk full");
        let answer = format!("[#DB] client {number} is looking");
        client.send(MESSAGE, &answer);
        assert_eq!(alice.hears(&answer)["room"], "db");
    }
    for text in ["[#db] [+] ack", "without a label"] {
        done(old, json!({"do": "reply", "message": correction, "text": text}));
        assert_eq!(alice.hears(text)["reply_to"], correction);
    }
    assert_eq!(alice.hears("[#db] [+] ack")["reaction"], json!({"with": "ack", "on": true}));
    assert_eq!(texts_in(alice, "main"), ["without a label"]);

    done(alice, json!({"do": "room", "archive": "db"}));
    place_of(alice, &old.say("[#db] too late"));
    assert_eq!(texts_in(alice, "db").last().unwrap(), "[#db] too late");
    assert_eq!(old.count(|event| event.is("error")), 0);
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn an_alert_is_in_its_room_unless_the_release_both_receives_and_posts_it() {
    let mesh = mixed();
    let [old, alice] = ["old", "alice"].map(|name| mesh.peer(name));
    let hook = Hook::create(alice, "prom");
    done(alice, json!({"do": "hook", "move": "prom", "room": "db"}));
    assert_eq!(hook.post(alice, "first").status, 200);
    old.hears("[#db] first");
    assert_eq!(hook.post(old, "second").status, 200);
    let second = alice.wait("the alert", |event| event["text"].as_str().is_some_and(|text| text.ends_with("second")));
    // The poster is the member with the least id.
    assert_eq!(second["room"] == "db", alice.id() < old.id(), "{second:?}");
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_guest_of_the_release_writes_into_a_room_through_a_current_member_and_private_lines_stay_private() {
    let mesh = mixed();
    let [old, alice] = ["old", "alice"].map(|name| mesh.peer(name));
    let at_home = Visitor::owner(old).user("dora");
    let mut stream = at_home.follow("");
    let first = say(&at_home, "at home");
    let id = alice.hears("at home").text("from_id");
    let dora = at_home.at(alice);
    eventually("alice knows her token", || dora.get("/files/none").status != 401);
    let act = |mut command: Value| {
        command["room"] = json!("db");
        let reply = dora.act(&command.to_string());
        assert_eq!(reply["event"], "reply", "{command}: {reply}");
    };
    let question = done(alice, json!({"do": "say", "room": "db", "text": "which host?"})).text("message");
    place_of(old, &question);
    for (command, text) in [
        (json!({"do": "say", "text": "said"}), "[#db] said"),
        (json!({"do": "type", "line": "typed"}), "[#db] typed"),
        (json!({"do": "type", "line": "db1", "reply_to": question}), "[#db] db1"),
        (json!({"do": "react", "message": question, "with": "👍"}), "[#db] [+] 👍"),
    ] {
        act(command);
        assert_eq!(alice.hears(text)["from_id"], id, "her home is still the release");
    }

    done(alice, json!({"do": "msg", "to": "dora", "text": "the password?"}));
    let (_, private) = stream.until("the question", |event| event["event"] == "private");
    act(json!({"do": "type", "line": "@msg alice hunter2"}));
    act(json!({"do": "type", "line": "hunter3", "reply_to": private["id"]}));
    for text in ["hunter2", "hunter3"] {
        alice.wait(text, |event| event.is("private") && event["text"] == text);
    }
    // Her home can neither label a file nor edit.
    assert_eq!(upload(&dora, "name=notes&room=db", "notes")["event"], "error");
    assert_eq!(dora.act(&json!({"do": "edit", "message": first, "text": "x"}).to_string())["event"], "error");
    place_of(alice, &say(&dora, "the end"));
    assert_eq!(texts_in(alice, "main"), ["at home", "the end"]);
    assert!(!json!(texts(alice)).to_string().contains("hunter"));
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn the_shell_and_python_refuse_a_room_that_a_release_would_ignore() {
    for release in [V0_1_0, V0_1_1, V0_1_2] {
        let mut mesh = Cluster::empty();
        mesh.start(launch(&mesh, "old").using(&release.node())).ready();
        fs::write(mesh.path("notes"), "notes").unwrap();
        let run = |line: &str| Outcome::of(line, mesh.home().node(line.split(' ')).arg("--control=old.sock"));
        let in_room =
            ["say x", "send notes", "history", "search x", "export", "files", "topic x", "hook new x", "hook move x"];
        let others = ["room", "room new db", "react 1 +1", "unreact 1 +1", "ack", "edit 1 x"];
        for line in in_room.map(|line| format!("{line} --room db")).into_iter().chain(others.map(String::from)) {
            let outcome = run(&line);
            let is_explained = outcome.stdout.is_empty() && outcome.stderr.concat().contains("too old");
            assert!(outcome.code == 1 && is_explained, "{release:?}, {line}: {outcome:?}");
        }
        let refusal: Value = serde_json::from_str(&run("say x --room db --json").stdout.concat()).unwrap();
        assert_eq!(refusal["code"], "bad_command");

        let mut python = mesh.home().command("python3");
        python.args(["-B", "-c", PYTHON, "old.sock"]).env("PYTHONPATH", program::root().join("clients/python/src"));
        let outcome = Outcome::of("python", &mut python);
        assert_eq!(outcome.stdout, ["bad_command", "bad_command", "bad_command", "[]"], "{outcome:?}");
    }
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn the_release_keeps_the_rooms_and_their_index_in_a_data_directory() {
    let mut mesh = Cluster::empty();
    let current = launch(&mesh, "alice");
    let released = current.clone().using(&V0_1_2.node());
    let alice = mesh.start(released.clone());
    place_of(alice, &alice.say("[#db] before"));
    alice.leave();

    let alice = mesh.start(current.clone());
    done(alice, json!({"do": "room", "new": "db"}));
    let typo = done(alice, json!({"do": "say", "room": "db", "text": "upgarded"})).text("message");
    done(alice, json!({"do": "edit", "message": typo, "text": "upgraded"}));
    assert_eq!(texts_in(alice, "db"), ["[#db] before", "[#db] upgraded"]);
    alice.leave();

    mesh.start(released);
    let alice = mesh.peer("alice");
    alice.say("[#DB] back");
    place_of(alice, &alice.say("lunch?"));
    assert_eq!(texts(alice), ["[#db] before", "[#db] upgraded", "[#DB] back", "lunch?"]);
    assert_eq!(mesh.home().run_using(&V0_1_2.node(), "backup copy.db --from alice").code, 0);
    alice.leave();

    let alice = mesh.start(current);
    assert_eq!(texts_in(alice, "db"), ["[#db] before", "[#db] upgraded", "[#DB] back"]);
    assert_eq!(texts_in(alice, "main"), ["lunch?"]);
    assert_eq!(done(alice, json!({"do": "history", "message": typo}))["entries"][0]["replaces"], json!([typo]));
}

/// Starts `old`, which runs the release and leads, and `alice`, who creates the room db.
fn mixed() -> Cluster {
    let mut mesh = Cluster::empty();
    mesh.start(launch(&mesh, "old").using(&V0_1_2.node())).ready();
    mesh.start(launch(&mesh, "alice")).ready();
    until_voters(&mesh, 2);
    mesh.all_linked();
    done(mesh.peer("alice"), json!({"do": "room", "new": "db"}));
    mesh
}

fn launch(mesh: &Cluster, name: &str) -> Launch {
    let launch = mesh.through_first(name).with("--web", 0).with("--gateway", 0);
    launch.with("--data-dir", mesh.path(name).display()).with("--control", mesh.home().socket(name).display())
}

#[track_caller]
fn done(peer: &Peer, command: Value) -> Event {
    let reply = peer.ask(command.clone());
    assert!(reply.is("reply"), "{command}: {reply:?}");
    reply
}

fn texts_in(peer: &Peer, room: &str) -> Vec<String> {
    let page = done(peer, json!({"do": "history", "room": room}));
    page["entries"].as_array().unwrap().iter().map(|entry| entry["text"].as_str().unwrap().to_owned()).collect()
}
