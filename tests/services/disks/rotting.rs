//! Damage that appears while members run.

use std::fs;
use std::process::Command;

use mesh_tests::places::eventually;
use mesh_tests::{Process, doctor};
use serde_json::json;

use super::site::{ALL, Site, spoil};
use crate::hosts::Hosts;
use crate::trio::Trio;

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn two_rotten_voters_keep_the_quorum_and_start_over_one_after_the_other() {
    let site = with_a_stored_key(&[1, 2]);
    let ids = ALL.map(|at| site.trio.status(at)["id"].clone());
    site.kill(&[0]);
    spoil(&site.file(1, "history.db"), "precious");
    assert_eq!(site.finding(1, "damaged_store"), json!(["bob"]));
    site.until("carol knows", || site.finding(2, "damaged_store") == json!(["bob"]));
    spoil(&site.file(2, "history.db"), "precious");
    assert_eq!(site.trio.ask(2, &["doctor"]).code, 1);
    assert_eq!(site.metric(2, "damaged_members"), 2.0);
    site.put(1, "y", "meanwhile");

    site.start(&[0]);
    for at in [1, 2] {
        site.until("it has started over", || !site.finding(at, "quarantined").is_null());
        assert_ne!(site.trio.status(at)["id"], ids[at]);
    }
    site.until_all_read("x", "precious");
    site.until_all_read("y", "meanwhile");
    site.until("all is well", || doctor::passes(&site.trio.ask(1, &["doctor"])));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn rot_is_found_and_repaired_although_nobody_asks() {
    let site = with_a_stored_key(&[1]);
    let id = site.trio.status(1)["id"].clone();
    spoil(&site.file(1, "history.db"), "precious");
    site.until("bob has started over", || site.trio.status(1)["id"].as_str().is_some_and(|now| id != now));
    site.until_all_read("x", "precious");
    assert!(site.metric(0, "audit_passed_timestamp_seconds") > 0.0);
}

#[test]
fn a_lost_key_and_mark_are_written_again_so_that_the_next_start_is_an_ordinary_one() {
    let site = Site::found();
    let id = site.trio.status(1)["id"].clone();
    ["identity", "mark"].iter().for_each(|name| fs::remove_file(site.file(1, name)).unwrap());
    assert_eq!(site.finding(1, "damaged_store"), json!(["bob"]));
    site.kill(&[0, 1]);
    site.start(&[1]);
    site.put(1, "x", "without alice");
    assert_eq!(site.trio.status(1)["id"], id);
}

#[test]
fn a_read_that_meets_rot_does_not_end_a_voter_that_is_needed() {
    let site = Site::found();
    site.retract_one_of_two();
    (0..10).for_each(|_| site.put(0, "filler", &"f".repeat(2_000)));
    site.stop(1);
    site.start(&[1]);
    site.until_ready(&ALL);
    site.kill(&[0]);
    spoil(&site.file(1, "history.db"), "innocent");
    // A write empties the cache of the connection that reads.
    site.put(1, "y", "1");
    assert_ne!(site.trio.ask(1, &["history"]).code, 0);
    site.until("carol knows", || site.finding(2, "damaged_store") == json!(["bob"]));
    site.put(1, "x", "meanwhile");
    assert!(!site.file(1, "damaged").exists());
}

#[test]
fn a_sole_voter_that_has_lost_its_history_starts_empty_only_when_told_to() {
    let trio = Trio::new();
    let start = || Process::spawn("alice", &mut trio.solo(&["--headless", "--join-timeout", "1"]));
    let first = start();
    eventually("it takes a message", || trio.ask(0, &["say", "precious"]).code == 0);
    eventually("that is confirmed", || trio.status(0)["unconfirmed"] == 0);
    trio.home.query("alice", "leave");
    assert_eq!(first.exit_code(), 0);
    spoil(&trio.path("alice/history.db"), "precious");
    assert_eq!(start().exit_code(), 6);

    let restarted = start();
    assert_eq!(restarted.exit_code(), 6);
    assert!(restarted.stderr().last().unwrap().contains("no other member has a copy"), "{:?}", restarted.stderr());

    let mut entries = fs::read_dir(trio.path("alice")).unwrap().flatten();
    let folder = entries.find(|entry| entry.file_name().to_string_lossy().starts_with("damaged-")).unwrap();
    fs::rename(folder.path(), trio.path("kept")).unwrap();
    let _empty = start();
    eventually("it has founded a group", || trio.status(0)["quorum"] == true);
}

#[test]
fn a_sole_voter_that_its_spare_has_repaired_is_not_told_to_restore_a_backup() {
    let mut hosts = Hosts::backed_up("a");
    hosts.put('a', "precious");
    hosts.start("b", "a");
    assert_eq!(hosts.get('b'), "precious");
    hosts.finding('a', "outdated_voters");
    hosts.ask('a', "leave");
    assert_eq!(hosts.member('a').exit_code(), 0);
    spoil(&hosts.path("a/history.db"), "precious");
    hosts.start("a", "b");
    assert_eq!(hosts.member('a').exit_code(), 6);

    hosts.start("a", "b");
    assert_eq!(hosts.get('a'), "precious");
    hosts.finding('a', "quarantined");
}

#[test]
fn doctor_says_that_its_audit_has_not_finished() {
    let trio = Trio::new();
    let _alice = Process::spawn("alice", &mut trio.solo(&["--headless"]));
    eventually("it is up", || trio.status(0)["quorum"] == true);
    // The audit waits for ever to read this.
    let key = trio.path("alice/identity");
    fs::remove_file(&key).unwrap();
    assert!(Command::new("mkfifo").arg(key).status().unwrap().success());
    assert_eq!(trio.json(0, "doctor")["findings"][0]["kind"], "audit_pending");
}

#[test]
fn an_invitation_causes_no_audit() {
    let trio = Trio::new();
    let _alice = Process::spawn("alice", &mut trio.solo(&["--headless"]));
    eventually("it is up", || trio.status(0)["quorum"] == true);
    // An audit writes this again.
    let key = trio.path("alice/identity");
    fs::remove_file(&key).unwrap();
    assert_eq!(trio.ask(0, &["invite"]).code, 0);
    assert!(!key.exists());
    trio.ask(0, &["doctor"]);
    eventually("the key is back", || key.exists());
}

/// Returns a group in which these members have a key in the database proper, far from the pages that new entries rewrite.
fn with_a_stored_key(hosts: &[usize]) -> Site {
    let site = Site::found();
    site.put(0, "x", "precious");
    let filler = "f".repeat(2_000);
    (0..10).for_each(|_| site.put(0, "filler", &filler));
    site.until_all_read("filler", &filler);
    for &at in hosts {
        site.stop(at);
        site.start(&[at]);
        site.until_ready(&ALL);
    }
    site
}
