//! How a group gains locks and keeps its keys under `--keep`.

use std::fs;
use std::path::Path;

use mesh_tests::places::{eventually, eventually_within};
use mesh_tests::{Process, ports};
use rustix::process::Signal;
use serde_json::json;

use super::http::Api;
use super::{locked, solo};
use crate::faults::RECOVERY;
use crate::trio::{Trio, event, fails};

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_group_that_has_deleted_history_gains_locks_and_a_blank_member_gets_the_keys() {
    let (trio, apis) = (Trio::new(), [(); 3].map(|()| Api(ports::free())));
    let mut members = trio.found(&["--keep", "1s"]);
    let restart = |members: &mut [Process], at: usize, is_wiped| {
        members[at].signal(Signal::TERM);
        assert_eq!(members[at].exit_code(), 0);
        if is_wiped {
            fs::remove_dir_all(trio.path("carol")).unwrap();
        }
        members[at] = trio.start(at, &["--voters", "3", "--keep", "1s", "--consul", &apis[at].0.to_string()]);
        event(&members[at], "ready");
    };
    until_deleted(&trio, 3);
    restart(&mut members, 2, false);
    fails(&Process::spawn("early", &mut locked(&trio, 2, &[], "true")), 1, "restart alice, bob");
    fails(&Process::spawn("plain", &mut locked(&trio, 0, &[], "true")), 1, "without --locks");
    eventually("doctor names them", || {
        let findings = trio.json(0, "doctor")["findings"].as_array().cloned().unwrap();
        findings.iter().any(|it| it["kind"] == "lacks_locks" && it["members"] == json!(["alice", "bob"]))
    });
    [1, 0].into_iter().for_each(|at| restart(&mut members, at, false));
    eventually("a key is written", || apis[0].call("PUT kv/k", "kept").body == "true");
    until_deleted(&trio, 3);
    restart(&mut members, 2, true);
    restart(&mut members, 1, false);
    for api in apis {
        eventually_within(RECOVERY, "the key is there", || api.call("GET kv/k?raw", "").body == "kept");
    }
    assert_eq!(Process::spawn("late", &mut locked(&trio, 2, &[], "exit 9")).exit_code(), 9);
}

#[test]
fn doctor_reports_a_member_until_it_has_fetched_the_keys() {
    let trio = Trio::new();
    let [_alice, _bob, carol] = found_with_snapshots(&trio);
    carol.signal(Signal::TERM);
    assert_eq!(carol.exit_code(), 0);
    // The dangling link keeps her from storing a snapshot.
    let state = trio.path("carol/state");
    fs::remove_dir_all(&state).unwrap();
    std::os::unix::fs::symlink("nowhere", &state).unwrap();
    let carol = trio.start(2, &["--voters", "3", "--keep", "1s", "--locks"]);
    carol.complaint("the lack of a snapshot", |line| line.contains("a snapshot must replace them"));
    let is_reported = || trio.json(2, "doctor").to_string().contains("catching_up");
    eventually("doctor reports her", is_reported);
    fs::remove_file(&state).unwrap();
    eventually_within(RECOVERY, "she has caught up", || !is_reported());
}

#[test]
fn a_directory_that_lacks_the_keys_yields_no_backup() {
    let trio = Trio::new();
    let [_alice, _bob, carol] = found_with_snapshots(&trio);
    carol.signal(Signal::TERM);
    assert_eq!(carol.exit_code(), 0);
    let back_up = |name: &str| folkmoot::backup::write(&trio.path("carol"), &trio.path(name), |_, _| ());
    back_up("whole.db").unwrap();
    fs::remove_dir_all(trio.path("carol/state")).unwrap();
    let error = back_up("keyless.db").unwrap_err().to_string();
    assert!(error.contains("lacks the group's keys") && !trio.path("keyless.db").exists(), "{error}");
}

#[test]
fn doctor_reports_a_damaged_or_missing_snapshot_and_the_keys_then_survive_a_restart() {
    let damages: [fn(&Path); 2] = [|file| fs::write(file, "rot").unwrap(), |file| fs::remove_file(file).unwrap()];
    for damage in damages {
        let trio = Trio::new();
        let (alice, api) = solo(&trio, &["--keep", "1s"]);
        assert_eq!(api.call("PUT kv/k", "kept").body, "true");
        until_deleted(&trio, 1);
        assert!(alice.signal(Signal::TERM) && alice.exit_code() == 0);
        // Without `--keep`, nothing else makes her save the state.
        let (alice, _) = solo(&trio, &[]);
        let is_reported = || trio.json(0, "doctor").to_string().contains("damaged_snapshot");
        assert!(!is_reported());
        fs::read_dir(trio.path("alice/state")).unwrap().for_each(|file| damage(&file.unwrap().path()));
        assert!(is_reported());
        eventually("it is repaired", || !is_reported());
        assert!(alice.signal(Signal::TERM) && alice.exit_code() == 0);
        let (_alice, api) = solo(&trio, &[]);
        eventually("the key is there", || api.call("GET kv/k?raw", "").body == "kept");
    }
}

/// Founds a group whose keyspace has been used, and is now only in snapshots.
fn found_with_snapshots(trio: &Trio) -> [Process; 3] {
    let members = trio.found(&["--keep", "1s", "--locks"]);
    assert_eq!(Process::spawn("holder", &mut locked(trio, 0, &[], "true")).exit_code(), 0);
    until_deleted(trio, 3);
    members
}

/// Chats until every member has deleted all that is confirmed now.
fn until_deleted(trio: &Trio, members: usize) {
    let confirmed = trio.status(0)["confirmed"].as_u64().unwrap();
    eventually_within(RECOVERY, "the history is deleted", || {
        trio.ask(0, &["say", "tick"]);
        let first =
            |at| trio.connect(at).ask(&json!({ "do": "history", "from": 1, "limit": 1 })).unwrap()["first"].as_u64();
        (0..members).all(|at| first(at) > Some(confirmed))
    });
}
