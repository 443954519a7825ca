//! The rooms' pages partition the history.

use mesh_tests::places::{eventually, place_of, until_confirmed};
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use super::{column, create, done, react, say_in, start_with_rooms, texts};

const ROOMS: [&str; 5] = ["main", "db", "db-2", "ärger", "late"];

/// Beginnings of texts, each with its room. The parser, the index on the disk and the search must agree on them.
const LABELS: [(&str, &str); 15] = [
    ("", "main"),
    ("[#db] ", "db"),
    ("[#DB] ", "db"),
    ("[#db-2] ", "db-2"),
    ("[#ärger] ", "ärger"),
    ("[#ÄRGER] ", "ärger"),
    ("[#late] ", "late"),
    ("[#db] [#db-2] ", "db"),
    ("[#nowhere] ", "main"),
    ("[#main] ", "main"),
    ("[#812] ", "main"),
    ("[#] ", "main"),
    ("[##db] ", "main"),
    ("[#db ", "main"),
    ("see [#db] ", "main"),
];

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn every_message_is_in_one_rooms_pages_with_and_without_a_disk() {
    let mut mesh = start_with_rooms(&["alice"], &["db", "db-2", "ärger"]);
    mesh.join("diskless");
    let alice = mesh.peer("alice");
    let mut wanted = Vec::new();
    for (number, (label, room)) in LABELS.into_iter().cycle().take(12 * LABELS.len()).enumerate() {
        let id = alice.say(&format!("{label}note {number}"));
        if number % 7 == 0 {
            done(alice, json!({"do": "retract", "message": id}));
        } else {
            wanted.push((id, room));
        }
    }
    until_confirmed(&mesh, &wanted.last().unwrap().0);
    assert!(texts(alice, "main").contains(&"[#late] note 6".into()), "an unknown label hides nothing");
    create(alice, "late");
    eventually("both know the room", || !texts(mesh.peer("diskless"), "late").is_empty());
    for peer in mesh.live() {
        assert_partition(peer, &wanted);
    }
    mesh.leave("diskless");
    mesh.leave("alice");
    assert_partition(mesh.join("alice"), &wanted);
}

#[test]
fn replies_and_reactions_go_to_the_room_of_their_target_unless_a_reply_names_another() {
    let mesh = Cluster::of(["alice"]);
    let alice = mesh.peer("alice");
    create(alice, "db");
    let disk = say_in(alice, "#DB", "disk full");
    alice.say("lunch?");
    done(alice, json!({"do": "reply", "message": disk, "text": "which?"}));
    done(alice, json!({"do": "say", "reply_to": disk, "room": "main", "text": "later"}));
    place_of(alice, &react(alice, &disk, "+1"));
    assert_eq!(texts(alice, "db"), ["[#db] disk full", "[#db] which?", "[#db] [+] 👍"]);
    assert_eq!(texts(alice, "main"), ["lunch?", "later"]);
    assert_eq!(alice.hears("[#db] which?")["label"], "[#db] ");
    assert_eq!(alice.hears("later").fields().get("room"), None);
}

/// `wanted` has the id and the room of every message, in order.
fn assert_partition(peer: &Peer, wanted: &[(String, &str)]) {
    let all = forwards(peer, json!({"do": "history"}));
    let rooms = all.iter().map(|entry| entry["room"].as_str().unwrap_or("main"));
    assert_eq!(column(&all, "id").into_iter().zip(rooms).collect::<Vec<_>>(), wanted);
    for room in ROOMS {
        let own: Vec<_> =
            all.iter().filter(|entry| entry["room"].as_str().unwrap_or("main") == room).cloned().collect();
        for (how, found) in [
            ("forwards", forwards(peer, json!({"do": "history", "room": room}))),
            ("backwards", backwards(peer, json!({"do": "history", "room": room}))),
            ("by search", backwards(peer, json!({"do": "search", "query": "note", "room": room}))),
        ] {
            assert_eq!(column(&found, "text"), column(&own, "text"), "{room} at {}, {how}", peer.name());
        }
    }
}

fn forwards(peer: &Peer, mut question: Value) -> Vec<Value> {
    let mut found = Vec::<Value>::new();
    question["limit"] = json!(7);
    loop {
        question["from"] = json!(found.last().map_or(1, |entry| entry["index"].as_u64().unwrap() + 1));
        let (entries, more) = page(peer, &question);
        found.extend(entries);
        if !more {
            return found;
        }
    }
}

fn backwards(peer: &Peer, mut question: Value) -> Vec<Value> {
    let mut found = Vec::new();
    question["last"] = json!(7);
    loop {
        let (entries, more) = page(peer, &question);
        found.splice(..0, entries);
        if !more {
            return found;
        }
        question["before"] = found[0]["index"].clone();
    }
}

/// Returns a page's messages, and whether there are more.
fn page(peer: &Peer, question: &Value) -> (Vec<Value>, bool) {
    let page = done(peer, question.clone());
    let entries = page["entries"].as_array().unwrap().clone();
    assert!(page["more"] == false || !entries.is_empty(), "{question} leaves no index to go on from");
    (entries, page["more"] == true)
}
