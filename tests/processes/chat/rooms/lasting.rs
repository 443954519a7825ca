//! Rooms, reactions and edits without a quorum, and through merges, restarts and restores.

use mesh_tests::http::Hook;
use mesh_tests::places::{eventually, place_of, until_merged};
use mesh_tests::{Outcome, Peer, program};
use serde_json::{Value, json};

use super::{Crew, column, create, done, edit, entries, react, say_in, texts};

#[test]
fn nothing_needs_a_quorum_and_a_returning_member_learns_everything() {
    let mut crew = Crew::of(&["alice", "bob", "carol"]);
    // Stopping both first leaves no moment in which the other two could drop one from the voters.
    ["bob", "carol"].iter().for_each(|name| crew.mesh.peer(name).stop());
    ["bob", "carol"].iter().for_each(|name| crew.mesh.peer(name).kill());
    let alice = crew.mesh.peer("alice");
    alice.wait("the loss of the quorum", |event| event.is("quorum") && event["held"] == false);
    let original = discuss(alice, "db");
    alice.say("lunch?");
    assert_discussed(alice, "db", &original);
    assert!(entries(alice, "db").iter().all(|entry| entry["index"].is_null()));
    assert_eq!(texts(alice, "main"), ["lunch?"]);

    crew.start("bob");
    until_merged(&crew.mesh, 3);
    assert_discussed(crew.mesh.peer("bob"), "db", &original);
}

#[test]
fn a_merge_keeps_both_sides_rooms_and_joins_those_of_one_name() {
    let mut crew = Crew::of(&[]);
    let originals = [("alice", "db", "Ärger"), ("bob", "web", "ärger")].map(|(name, own, shared)| {
        let peer = crew.mesh.start(crew.mesh.launch(name).with("--data-dir", crew.path(name).display()));
        let original = discuss(peer, own);
        create(peer, shared);
        place_of(peer, &say_in(peer, shared, name));
        (own, original)
    });
    crew.start("carol");
    until_merged(&crew.mesh, 6);
    for peer in crew.mesh.live() {
        for (room, original) in &originals {
            assert_discussed(peer, room, original);
        }
        eventually("all agree on the rooms", || rooms(peer) == rooms(crew.mesh.peer("carol")));
        assert_eq!(column(&rooms(peer), "name"), ["db", "web", "ärger"]);
        assert_eq!(texts(peer, "ÄRGER").len(), 2);
        assert_eq!(texts(peer, "main"), [""; 0]);
    }
}

#[test]
fn a_kill_and_a_restore_keep_rooms_edits_and_the_room_of_a_hook() {
    let mut crew = Crew::with_rooms(&["alice"], &["old"]);
    let alice = crew.mesh.peer("alice");
    let original = discuss(alice, "db");
    done(alice, json!({"do": "room", "new": "alerts", "topic": "from Prometheus"}));
    done(alice, json!({"do": "room", "archive": "old"}));
    let hook = Hook::create(alice, "prom");
    done(alice, json!({"do": "hook", "move": "prom", "room": "alerts"}));
    let before = rooms(alice);
    crew.output("alice", &["backup", "backup.db"]);
    alice.kill();
    let mut restore = program::clean(program::node());
    restore.args(["restore", "backup.db", "--data-dir", "restored"]).current_dir(&crew.home);
    assert_eq!(Outcome::of("restore", &mut restore).code, 0);

    for name in ["alice", "restored"] {
        let peer = crew.start_with(name, &[]);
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
