//! At level 4, what was retracted under a release leaves the data directory that the release has written.

#![cfg(test)]

use std::fs;

use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::traces::{long_secret, until_erased, with_secret, with_text};
use mesh_tests::{Cluster, program, side_by_side};
use serde_json::{Value, json};

use super::recording::Recorded;
use super::stores::{assert_has, copy_of};

#[test]
fn chats_keep_all_other_messages() {
    side_by_side(["0.1.1", "0.1.2", "0.1.3", "0.1.4"], |release| check(&format!("{release}/chat"), None));
}

#[test]
fn fixed_voters_keep_all_other_messages() {
    let recordings = [("0.1.1/voters", 1), ("0.1.2/voters-2", 2), ("0.1.3/voters-3", 3), ("0.1.4/voters-3", 3)];
    side_by_side(recordings, |(name, level)| check(name, Some(level)));
}

/// These recordings have no retraction, so the test makes one.
#[test]
fn the_first_message_of_the_latest_releases_can_be_erased() {
    side_by_side(["0.1.5/on-call", "0.1.6/senders"], |name| {
        let recorded = Recorded::open(name, Some(3));
        let alice = recorded.alice();
        let alerts = || alice.ask(json!({"do": "alerts"}))["alerts"].as_array().unwrap().len();
        let (expected, open) = (recorded.expected["history"].as_array().unwrap(), alerts());
        assert!(alice.ask(json!({"do": "retract", "message": expected[0]["id"]})).is("reply"));
        let is_stored = || !with_text(&recorded.path("alice"), "it has failed").is_empty();
        assert!(is_stored());
        raise_level(&recorded, true);

        eventually("its text is erased", || !is_stored());
        assert_has(&json!(history(alice)), &json!(expected[1..]));
        assert_eq!(alerts(), open);
    });
}

/// These releases could not retract, so the test writes and retracts a message after theirs.
#[test]
fn the_first_releases_keep_all_their_messages() {
    side_by_side(["687c3bb", "0.1.0"], |release| {
        let recorded = program::root().join("tests/stores").join(release);
        let expected: Value = serde_json::from_slice(&fs::read(recorded.join("expected.json")).unwrap()).unwrap();
        let directory = copy_of(&recorded.join("data")).unwrap();
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").with("--data-dir", directory.path().display());
        let alice = mesh.start(launch.clone());
        let password = alice.say(&long_secret());
        place_of(alice, &password);
        assert!(alice.ask(json!({"do": "retract", "message": password})).is("reply"));
        until_erased(directory.path());

        alice.kill();
        let alice = mesh.start(launch);
        place_of(alice, &alice.say("after the upgrade"));
        let mut messages = history(alice);
        messages.pop();
        assert_has(&json!(messages), &expected["history"]);
    });
}

fn check(name: &str, level: Option<u64>) {
    let mut recorded = Recorded::open(name, level);
    assert!(!with_secret(&recorded.path("alice")).is_empty(), "{name}: the way back is still open");
    raise_level(&recorded, level.is_some());
    until_erased(&recorded.path("alice"));

    recorded.alice().kill();
    let alice = recorded.mesh.start(recorded.launch_alice("alice"));
    place_of(alice, &alice.say("after the upgrade"));
    let mut messages = history(alice);
    messages.pop();
    assert_has(&json!(messages), &recorded.expected["history"]);
}

fn raise_level(recorded: &Recorded, has_fixed_voters: bool) {
    let alice = recorded.alice();
    // Without fixed voters, a removal asks for the level. It also gets bob out of the way, who has run the release.
    let command =
        if has_fixed_voters { json!({"do": "upgrade", "to": 4}) } else { json!({"do": "remove", "name": "bob"}) };
    let reply = alice.ask(command);
    assert!(reply.is("reply"), "{reply:?}");
    eventually("the group is at level 4", || alice.ask(json!({"do": "status"}))["level"] == 4);
}
