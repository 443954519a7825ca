//! What the releases stored under `scripts/record_features.py` still works, from a data directory and from a backup.
//!
//! Starting a member takes longer than checking it, so each test makes all checks on one copy.

#![cfg(test)]

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::kv::Kv;
use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::{Launch, ports, program, side_by_side};
use serde_json::json;

use super::keyspace::{check_keys_and_sessions, check_locks};
use super::people::{check_accounts, check_lapsed_accounts, check_private_messages};
use super::recording::Recorded;
use super::rooms::{check_further_edit, check_rooms};
use super::stores::assert_has;

#[test]
fn a_chat_of_0_1_1_opens_whole() {
    check_group(&mut Recorded::open("0.1.1/chat", None));
}

#[test]
fn fixed_voters_of_0_1_1_open_whole() {
    let mut recorded = Recorded::open("0.1.1/voters", Some(1));
    check_group(&mut recorded);
    check_once_key(&recorded);
}

#[test]
fn a_backup_of_0_1_1_restores_the_history() {
    check_history(&mut Recorded::restore("0.1.1/chat", None));
}

/// `folkmoot restore` only checks and copies a backup, so one recording is enough for the other way.
#[test]
fn a_backup_that_is_copied_by_hand_opens_whole_too() {
    let mut restored = Recorded::restore_by_hand("0.1.4/voters-3", Some(3));
    check_lapsed_accounts(&restored);
    check_files(&restored);
    check_history(&mut restored);
    check_runs(&restored);
    check_keyspace(&restored);
}

#[test]
fn a_state_snapshot_of_0_1_1_opens_whole() {
    check_state("0.1.1/state", "alice");
    check_once_key(&Recorded::open("0.1.1/state", Some(1)));
}

#[test]
fn a_chat_of_0_1_2_and_its_backup_open_whole() {
    check_directory_and_backup("0.1.2/chat", None, check_hooks_and_topic);
}

#[test]
fn fixed_voters_of_0_1_2_at_level_1_and_their_backup_open_whole() {
    check_directory_and_backup("0.1.2/voters-1", Some(1), |recorded| {
        check_hooks_and_topic(recorded);
        check_once_key(recorded);
    });
}

#[test]
fn fixed_voters_of_0_1_2_at_level_2_and_their_backup_open_whole() {
    check_directory_and_backup("0.1.2/voters-2", Some(2), |recorded| {
        check_hooks_and_topic(recorded);
        check_once_key(recorded);
        check_keyspace(recorded);
    });
}

#[test]
fn a_keyspace_snapshot_of_0_1_2_and_its_backup_open_whole() {
    check_keyspace(&Recorded::open("0.1.2/keyspace", Some(2)));
    check_keyspace(&Recorded::restore("0.1.2/keyspace", Some(2)));
}

#[test]
fn state_snapshots_of_0_1_2_and_their_backups_open_whole_at_both_levels() {
    side_by_side([1, 2], |level| check_state_recording("0.1.2", level));
}

#[test]
fn a_chat_of_0_1_3_and_its_backup_open_whole() {
    check_recording_with_rooms("0.1.3/chat", None);
}

#[test]
fn fixed_voters_of_0_1_3_at_level_1_and_their_backup_open_whole() {
    check_recording_with_rooms("0.1.3/voters-1", Some(1));
}

#[test]
fn fixed_voters_of_0_1_3_at_level_2_and_their_backup_open_whole() {
    check_recording_with_rooms("0.1.3/voters-2", Some(2));
}

#[test]
fn fixed_voters_of_0_1_3_at_level_3_and_their_backup_open_whole() {
    check_recording_with_rooms("0.1.3/voters-3", Some(3));
}

#[test]
fn a_keyspace_snapshot_of_0_1_3_and_its_backup_open_whole() {
    check_keyspace_recording("0.1.3/keyspace");
}

#[test]
fn state_snapshots_of_0_1_3_and_their_backups_open_whole_at_every_level() {
    side_by_side([1, 2, 3], |level| check_state_recording("0.1.3", level));
}

#[test]
fn a_chat_of_0_1_4_and_its_backup_open_whole() {
    check_recording_with_rooms("0.1.4/chat", None);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn fixed_voters_of_0_1_4_at_the_lower_levels_and_their_backups_open_whole() {
    side_by_side([1, 2], |level| check_recording_with_rooms(&format!("0.1.4/voters-{level}"), Some(level)));
}

#[test]
fn fixed_voters_of_0_1_4_at_level_3_and_their_backup_open_whole() {
    check_recording_with_rooms("0.1.4/voters-3", Some(3));
}

#[test]
fn a_keyspace_snapshot_of_0_1_4_and_its_backup_open_whole() {
    check_keyspace_recording("0.1.4/keyspace");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn state_snapshots_of_0_1_4_and_their_backups_open_whole_at_every_level() {
    side_by_side([1, 2, 3], |level| check_state_recording("0.1.4", level));
}

/// Checks a keyspace at level 3, half of whose keys and runs are only in a snapshot.
fn check_keyspace_recording(name: &str) {
    for start in [Recorded::open, Recorded::restore] {
        let recorded = start(name, Some(3));
        check_runs(&recorded);
        check_keyspace(&recorded);
    }
}

/// Checks a data directory that also has accounts, rooms and runs, and a backup that has the shared files.
fn check_recording_with_rooms(name: &str, level: Option<u64>) {
    let check_common = |recorded: &Recorded| {
        check_hooks_and_topic(recorded);
        check_rooms(recorded);
        if level.is_some() {
            check_runs(recorded);
            check_once_key(recorded);
        }
        if level >= Some(2) {
            check_keyspace(recorded);
        }
    };
    let mut recorded = Recorded::open(name, level);
    check_accounts(&recorded);
    check_private_messages(&recorded);
    check_group(&mut recorded);
    check_common(&recorded);
    check_further_edit(&recorded);
    drop(recorded);

    let mut restored = Recorded::restore(name, level);
    check_lapsed_accounts(&restored);
    check_files(&restored);
    check_history(&mut restored);
    check_common(&restored);
}

/// Checks a group's data directory and its backup, and makes `further` checks on both.
fn check_directory_and_backup(name: &str, level: Option<u64>, further: fn(&Recorded)) {
    let mut recorded = Recorded::open(name, level);
    check_group(&mut recorded);
    further(&recorded);
    drop(recorded);

    // A backup has no identity, files, guests or private messages.
    let mut restored = Recorded::restore(name, level);
    check_history(&mut restored);
    further(&restored);
}

/// Checks what every release since 0.1.1 keeps in a data directory.
fn check_group(recorded: &mut Recorded) {
    assert_eq!(recorded.alice().id(), recorded.expected["id"]);
    check_files(recorded);
    check_history(recorded);
    check_guests(recorded);
    check_waiting_messages(recorded);
}

/// The history is whole, and retracted messages stay hidden, also from a newcomer.
fn check_history(recorded: &mut Recorded) {
    let alice = recorded.alice();
    let expected = &recorded.expected;
    assert_has(&json!(history(alice)), &expected["history"]);
    assert_has(&alice.ask(json!({"do": "proposals"}))["proposals"], &expected["proposals"]);
    assert_eq!(alice.ask(json!({"do": "search", "words": "hunter2"}))["entries"], json!([]));

    let newcomer = recorded.mesh.start(Launch::new("zoe", "default").leader(alice.address()));
    place_of(newcomer, &newcomer.say("after the upgrade"));
    eventually("a newcomer has the history without what was retracted", || {
        history(newcomer).len() == expected["history"].as_array().unwrap().len() + 1
    });
}

/// A file downloads, and a retracted one does not.
fn check_files(recorded: &Recorded) {
    let report: String = (0..2100).map(|number| format!("line {number:059}\n")).collect();
    let fetch = |file: &str| {
        recorded.alice().ask(json!({"do": "fetch", "file": recorded.expected[file], "output": recorded.path(file)}))
    };
    assert!(fetch("file").is("reply"));
    assert!(fs::read_to_string(recorded.path("file")).unwrap() == report);
    let route = format!("/files/{}", recorded.expected["file"].as_str().unwrap());
    assert!(Visitor::owner(recorded.alice()).get(&route).body == report);
    assert_eq!(fetch("retracted_file")["code"], "unknown_file");
}

/// A guest gets in, and revoked ones do not.
fn check_guests(recorded: &Recorded) {
    let dora = recorded.visitor(&recorded.expected["tokens"]["dora"]);
    let _stream = dora.follow("");
    for (visitor, text) in [(&dora, "still here"), (&dora.sign_in(), "from a browser")] {
        visitor.act(&json!({"do": "say", "text": text}).to_string());
        assert_eq!(recorded.alice().hears(text)["from"], "dora");
    }
    recorded.visitor(&recorded.expected["tokens"]["url"]).join("gil");
    for revoked in ["url", "eve", "fay"] {
        assert!(recorded.refuses(&recorded.expected["revoked_tokens"][revoked]), "{revoked} is not refused");
    }
}

/// Waiting messages are delivered when their recipients return.
fn check_waiting_messages(recorded: &mut Recorded) {
    let waiting = &recorded.expected["waiting"];
    assert_has(&recorded.alice().ask(json!({"do": "waiting"}))["messages"], waiting);
    // Bob is known by the identity in his data directory. Up to 0.1.6, a message also waited for the name of carol.
    let mut launches = vec![recorded.launch("bob")];
    if waiting.as_array().unwrap().iter().any(|message| message["to"] == "carol") {
        launches.push(Launch::new("carol", "default"));
    }
    for launch in launches {
        let recipient = recorded.mesh.start(launch.leader(recorded.alice().address()));
        let private = recipient.wait("the message", |event| event.is("private"));
        assert_eq!(private["text"], format!("welcome back, {}", recipient.name()));
        assert_eq!(private["from"], "alice");
    }
    for message in waiting.as_array().unwrap() {
        recorded.alice().wait("the receipt", |event| event["id"] == message["id"] && event["state"] == "delivered");
    }
}

/// The topic is kept, a hook posts, and a revoked one does not.
fn check_hooks_and_topic(recorded: &Recorded) {
    let alice = recorded.alice();
    assert_has(&json!([alice.ask(json!({"do": "topic"})).fields()]), &json!([recorded.expected["topic"]]));
    assert_has(&alice.ask(json!({"do": "hook"}))["hooks"], &recorded.expected["hooks"]);
    for (hook, status) in [("former", 404), ("prom", 200)] {
        let route = format!("POST /hooks/{}", recorded.expected["hook_tokens"][hook].as_str().unwrap());
        eventually(&format!("the hook {hook} answers {status}"), || {
            Visitor::owner(alice).request(&route, &[], "a later alert").status == status
        });
    }
    assert_eq!(alice.hears("a later alert")["from"], "prom[hook]");
}

/// A key that has run does not run again, and a new one does.
fn check_once_key(recorded: &Recorded) {
    let again = recorded.run_once("nightly");
    assert!(again.code == 1 && again.stdout.is_empty(), "{again:?}");
    assert!(again.stderr.concat().contains("ended with 3"), "{again:?}");
    assert_eq!(recorded.run_once("weekly").stdout, ["ran"]);
}

/// Each run has its outcome and does not run again, whereas a withdrawn key is free.
fn check_runs(recorded: &Recorded) {
    let runs = &recorded.expected["runs"];
    assert_has(&recorded.alice().ask(json!({"do": "runs"}))["runs"], runs);
    for run in runs.as_array().unwrap() {
        let key = run["key"].as_str().unwrap();
        // A key that 0.1.2 claimed is listed only by its hash.
        if key.starts_with('#') {
            continue;
        }
        let has_failed = run["code"].as_u64().is_some_and(|code| code != 0);
        let again = recorded.run_once(key);
        assert!(again.code == i32::from(has_failed) && again.stdout.is_empty(), "{again:?}");
    }
    assert_eq!(recorded.run_once("withdrawn").stdout, ["ran"]);
}

fn check_keyspace(recorded: &Recorded) {
    check_keys_and_sessions(recorded.consul_port, &recorded.expected);
    check_locks(&recorded.path("control"), &recorded.expected);
}

fn check_state_recording(release: &str, level: u64) {
    let name = format!("{release}/state-{level}");
    check_state(&name, "alice");
    check_state(&name, "restored");
    check_once_key(&Recorded::open(&name, Some(level)));
}

/// `examples/kv` reads one value from the snapshot and one from the log, in `alice` or `restored`.
fn check_state(name: &str, directory: &str) {
    let recorded = Recorded::copy(name);
    if directory == "restored" {
        recorded.run_restore();
    }
    let port = ports::free();
    let kv = Kv::start(program::example("kv"), recorded.mesh.home().dir(), directory, port, &[port], 1);
    if directory != "alice" {
        eventually("the takeover begins", || kv.ask("takeover alice") == "ok");
    }
    // The recorder went on writing until the log had lost the entry of `first`.
    for key in ["first", "last"] {
        let value = recorded.expected["values"][key].as_str().unwrap();
        assert_eq!(kv.ask(&format!("get {key}")), format!("value {value}"));
    }
    assert_eq!(kv.ask("set later 1"), "ok");
}
