//! Rooms, reactions and edits without a quorum, and through merges, restarts and restores.

use mesh_tests::http::Hook;
use mesh_tests::places::{eventually, place_of, until_merged};
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use super::{column, create, done, edit, entries, react, say_in, start_with_rooms, texts};
use crate::chat::hosting::start_host;

#[test]
fn nothing_needs_a_quorum_and_a_returning_member_learns_everything() {
    let mut mesh = Cluster::durable(&["alice", "bob", "carol"]);
    // Stopping both first leaves no moment in which the other two could drop one from the voters.
    ["bob", "carol"].iter().for_each(|name| mesh.peer(name).stop());
    ["bob", "carol"].iter().for_each(|name| mesh.peer(name).kill());
    let alice = mesh.peer("alice");
    alice.wait("the loss of the quorum", |event| event.is("quorum") && event["held"] == false);
    let original = discuss(alice, "db");
    alice.say("lunch?");
    assert_discussed(alice, "db", &original);
    assert!(entries(alice, "db").iter().all(|entry| entry["index"].is_null()));
    assert_eq!(texts(alice, "main"), ["lunch?"]);

    mesh.join("bob");
    until_merged(&mesh, 3);
    assert_discussed(mesh.peer("bob"), "db", &original);
}

#[test]
fn a_merge_keeps_both_sides_rooms_and_joins_those_of_one_name() {
    let mut mesh = Cluster::durable(&[]);
    let originals = [("alice", "db", "Ärger"), ("bob", "web", "ärger")].map(|(name, own, shared)| {
        let peer = mesh.start(mesh.launch(name).with("--data-dir", mesh.path(name).display()));
        let original = discuss(peer, own);
        create(peer, shared);
        place_of(peer, &say_in(peer, shared, name));
        (own, original)
    });
    mesh.join("carol");
    until_merged(&mesh, 6);
    for peer in mesh.live() {
        for (room, original) in &originals {
            assert_discussed(peer, room, original);
        }
        eventually("all agree on the rooms", || rooms(peer) == rooms(mesh.peer("carol")));
        assert_eq!(column(&rooms(peer), "name"), ["db", "web", "ärger"]);
        assert_eq!(texts(peer, "ÄRGER").len(), 2);
        assert_eq!(texts(peer, "main"), [""; 0]);
    }
}

#[test]
fn a_kill_and_a_restore_keep_rooms_edits_and_the_room_of_a_hook() {
    let mut mesh = start_with_rooms(&["alice"], &["old"]);
    let alice = mesh.peer("alice");
    let original = discuss(alice, "db");
    done(alice, json!({"do": "room", "new": "alerts", "topic": "from Prometheus"}));
    done(alice, json!({"do": "room", "archive": "old"}));
    let hook = Hook::create(alice, "prom");
    done(alice, json!({"do": "hook", "move": "prom", "room": "alerts"}));
    let before = rooms(alice);
    mesh.output("alice", &["backup", "backup.db"]);
    alice.kill();
    mesh.home().output("restore backup.db --data-dir restored");

    for name in ["alice", "restored"] {
        let peer = start_host(&mut mesh, name, &[]);
        assert_eq!(rooms(peer), before, "{name}");
        assert_discussed(peer, "db", &original);
        assert_eq!(hook.post(peer, name).status, 200);
        assert_eq!(peer.hears(&format!("[#alerts] {name}"))["room"], "alerts");
        peer.kill();
    }
}

/// Creates a room, and in it a message that gets a reaction and an edit. Returns that message's first id.
fn discuss(peer: &Peer, room: &str) -> String {
    create(peer, room);
    let original = say_in(peer, room, "disk ful");
    react(peer, &original, "ack");
    edit(peer, &original, "disk full");
    original
}

fn assert_discussed(peer: &Peer, room: &str, original: &str) {
    eventually(&format!("{} has the reaction and the correction in {room}", peer.name()), || {
        let [reaction, correction] = &entries(peer, room)[..] else { return false };
        reaction["reaction"] == json!({"with": "ack", "on": true})
            && reaction["reply_to"] == original
            && correction["text"] == format!("[#{room}] disk full")
            && correction["replaces"] == json!([original])
    });
}

fn rooms(peer: &Peer) -> Vec<Value> {
    done(peer, json!({"do": "room"}))["rooms"].as_array().unwrap().clone()
}
