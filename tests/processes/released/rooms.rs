//! Checks of the rooms, reactions and edits that a release stored under `scripts/recording/rooms.py`.

#![cfg(test)]

use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use serde_json::{Value, json};

use super::recording::Recorded;
use super::stores::assert_has;

/// Each room has its topic, messages, reactions and edits. An archived one stays read-only, and a hook keeps its room.
pub(super) fn check_rooms(recorded: &Recorded) {
    let alice = recorded.alice();
    let expected = &recorded.expected;
    assert_has(&alice.ask(json!({"do": "room"}))["rooms"], &expected["rooms"]);
    let history = expected["history"].as_array().unwrap();
    for room in expected["rooms"].as_array().unwrap() {
        let entries: Value = history.iter().filter(|entry| entry["room"] == room["name"]).cloned().collect();
        assert_has(&alice.ask(json!({"do": "history", "room": room["name"], "last": 100}))["entries"], &entries);
    }
    let say_in = |room: &str| alice.ask(json!({"do": "say", "room": room, "text": "anybody here?"}));
    assert_eq!(say_in("archived")["code"], "archived_room");
    assert!(say_in("reopened").is("reply"));

    let route = format!("POST /hooks/{}", expected["room_hook"].as_str().unwrap());
    eventually("the room's hook posts", || Visitor::owner(alice).request(&route, &[], "another disk").status == 200);
    assert_eq!(alice.hears("[#db] another disk")["from"], "disks[hook]");
}

/// The author can still edit a message by its first id, which replaces all recorded versions.
pub(super) fn check_further_edit(recorded: &Recorded) {
    let alice = recorded.alice();
    let versions = &recorded.expected["versions"];
    assert!(alice.ask(json!({"do": "edit", "message": versions[0], "text": "failover at four"})).is("reply"));
    assert_eq!(alice.hears("[#db] failover at four")["replaces"], *versions);
}
