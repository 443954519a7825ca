//! Every command of the table, at a member that has loaded its unconfirmed messages from disk.

use std::collections::BTreeSet;
use std::fs;

use mesh_tests::http::Hook;
use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Control, Peer};
use serde_json::{Value, json};

use super::{minority, must, until_no_quorum};

/// Subcommands, each with the command that it sends.
const STREAMED: [(&str, &str); 3] =
    [("upload", "send notes"), ("download", "fetch FILE --output copy"), ("backup", "backup copy.db")];

#[test]
fn only_proposals_and_services_need_a_quorum() {
    let mut mesh = minority();
    fs::write(mesh.path("notes"), "some notes").unwrap();
    let message = mesh.peer("ana").say("a tpyo");
    let sent = must(mesh.peer("ana"), json!({"do": "send", "path": mesh.path("notes")}));
    let file = sent["file"]["id"].as_str().unwrap();
    mesh.peer("ana").leave();
    let launch = mesh.on_disk("ana");
    mesh.start(launch.with("--web", 0)).ready();
    mesh.join("dee").hears("a tpyo");
    let [ana, dee] = ["ana", "dee"].map(|name| mesh.peer(name));
    until_no_quorum(ana);
    assert_eq!(Hook::create(ana, "cron").post(ana, "[FIRING] Disk").status, 200);

    let mut untested = table(ana);
    for (name, words) in STREAMED {
        mesh.output("ana", &words.replace("FILE", file).split(' ').collect::<Vec<_>>());
        untested.remove(name);
    }
    for command in for_anybody(&mesh, &message, file) {
        must(dee, command.clone());
        untested.remove(command["do"].as_str().unwrap());
        must(ana, command);
    }
    for command in for_the_author(&message, file, &mesh.peer("cy").id()) {
        untested.remove(command["do"].as_str().unwrap());
        must(ana, command);
    }
    // These may wait or be refused, but must not hold up the chat.
    for command in proposals_and_services(&message) {
        let mut client = Control::connect(&mesh.path("ana.sock")).unwrap();
        client.send(&command).unwrap();
        mesh.say_to_all("ana", &format!("after {command}"));
        untested.remove(command["do"].as_str().unwrap());
    }
    assert_eq!(must(ana, json!({"do": "status"}))["quorum"], false);
    dee.leave();
    eventually("the takeover begins", || ana.ask(json!({"do": "takeover", "lost": ["ben", "cy"]})).is("reply"));
    place_of(ana, &ana.say("on we go"));
    untested.remove("leave");
    untested.remove("takeover");
    assert!(untested.is_empty(), "these commands have not run without a quorum: {untested:?}");
}

/// Returns the names of all commands, which the error for an unknown one lists.
fn table(peer: &Peer) -> BTreeSet<String> {
    let error = peer.ask(json!({"do": "?"})).text("message");
    let names = error.split_once(": ").unwrap().1.strip_suffix(" are known").unwrap();
    names.replace(" and ", ", ").split(", ").map(str::to_owned).collect()
}

fn for_anybody(mesh: &Cluster, message: &str, file: &str) -> Vec<Value> {
    let questions = "waiting files members leader leaders history proposals status doctor events";
    let mut commands = vec![
        json!({"do": "say", "text": "hello"}),
        json!({"do": "reply", "message": message, "text": "a what?"}),
        json!({"do": "react", "message": message, "with": "+1"}),
        json!({"do": "unreact", "message": message, "with": "+1"}),
        json!({"do": "alerts"}),
        json!({"do": "ack", "message": message}),
        json!({"do": "ack"}),
        json!({"do": "history", "message": message}),
        json!({"do": "search", "query": "tpyo"}),
        json!({"do": "topic", "text": "holidays"}),
        json!({"do": "calc", "expression": "1+1"}),
        json!({"do": "fetch", "file": file, "output": mesh.path("fetched")}),
        json!({"do": "send", "path": mesh.path("notes")}),
        json!({"do": "invite", "reusable": true}),
    ];
    commands.extend(questions.split(' ').map(|name| json!({"do": name})));
    commands
}

fn for_the_author(message: &str, file: &str, absent: &str) -> Vec<Value> {
    vec![
        json!({"do": "edit", "message": message, "text": "a typo"}),
        json!({"do": "retract", "message": message}),
        json!({"do": "msg", "to": "dee", "text": "psst"}),
        json!({"do": "msg", "to": "ben", "text": "psst", "keep": true}),
        json!({"do": "room", "new": "db"}),
        json!({"do": "hook", "move": "cron", "room": "db"}),
        json!({"do": "room", "archive": "db"}),
        json!({"do": "hook", "revoke": "cron"}),
        json!({"do": "discard", "file": file}),
        json!({"do": "web", "new": true}),
        json!({"do": "person", "add": "gil"}),
        json!({"do": "person", "remove": "gil"}),
        json!({"do": "remove", "name": "cy"}),
        json!({"do": "allow", "id": absent}),
        json!({"do": "nick", "name": "anna"}),
        json!({"do": "step-down", "name": "dee"}),
    ]
}

fn proposals_and_services(id: &str) -> Vec<Value> {
    let mut commands = vec![
        json!({"do": "propose", "text": "tea?"}),
        json!({"do": "consent", "proposal": id}),
        json!({"do": "reject", "proposal": id}),
        json!({"do": "voters", "count": 3}),
        json!({"do": "lock", "name": "mail"}),
        json!({"do": "unlock", "name": "mail"}),
        json!({"do": "once", "key": "nightly"}),
        json!({"do": "finish", "code": 0}),
    ];
    commands.extend("upgrade locks runs lead resume alive release".split(' ').map(|name| json!({"do": name})));
    commands
}
