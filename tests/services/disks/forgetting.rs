//! Alice and bob acknowledge a write while carol is down. Bob loses it, and comes back with carol alone.

use mesh_tests::{Process, doctor};
use serde_json::json;

use super::site::{ALL, Site, flip, spoil};
use crate::preload;

#[test]
fn a_voter_with_a_damaged_log_and_mark_waits_for_the_one_that_has_the_write() {
    let site = Site::found();
    acknowledge_without_carol(&site);
    spoil(&site.file(1, "history.db-wal"), "acknowledged");
    flip(&site.file(1, "mark"), 50, 0);
    must_wait_for_alice(&site);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_old_copy_that_a_witness_has_seen_move_on_waits_too_however_often_it_restarts() {
    let site = Site::found();
    site.kill(&[1]);
    site.copy(1);
    // A member reports its count as it connects, so the second start shows carol the commits of the first.
    for key in ["y", "z"] {
        site.kill(&[1]);
        site.start(&[1]);
        site.put(1, key, "1");
        site.until_ready(&ALL);
    }
    site.stop(2);
    acknowledge_without_carol(&site);
    let lost = commits_of_bob(&site);
    site.revert(1);
    // The copy goes on counting, until its count alone no longer gives it away.
    while commits_of_bob(&site) < lost {
        let before = commits_of_bob(&site);
        site.start(&[1]);
        site.until("bob commits", || {
            site.trio.ask(1, &["topic", &format!("after {before} commits")]);
            commits_of_bob(&site) > before
        });
        site.kill(&[1]);
    }
    must_wait_for_alice(&site);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn an_old_copy_whose_clock_stays_behind_exits_once_and_then_votes_again() {
    let site = Site::found();
    site.kill(&[1]);
    site.copy(1);
    site.start(&[1]);
    site.put(1, "x", "new");
    site.revert(1);
    site.until("bob is missed", || [0, 2].iter().all(|at| site.trio.status(*at)["missing"] == json!(["bob"])));

    let start = || Process::spawn("bob", site.command(1).env("LD_PRELOAD", &*preload::SLOW_CLOCK));
    let outdated = start();
    assert_eq!(outdated.exit_code(), 1);
    assert!(outdated.stderr().concat().contains("this data directory is an old copy"), "{:?}", outdated.stderr());

    let _bob = start();
    site.until_all_read("x", "new");
    site.until_ready(&ALL);
    site.kill(&[0]);
    site.put(1, "x", "without alice");
}

#[test]
fn without_a_witness_the_divergence_is_reported_everywhere_until_one_side_starts_over() {
    let site = diverge(0, 10);
    site.put(2, "x", "later");
    site.until_ready(&[1, 2]);
    assert!(!site.is_ready(0));
    assert_eq!(site.get(0, "x"), None);

    site.wipe(&[0]);
    site.start(&[0]);
    site.until("the finding ends", || ALL.iter().all(|at| doctor::passes(&site.trio.ask(*at, &["doctor"]))));
    site.until_all_read("x", "later");
}

#[test]
fn a_diverged_minority_replays_no_write_and_can_be_chosen_instead() {
    let site = diverge(20, 2);
    let confirmed = || site.trio.status(2)["confirmed"].as_u64().unwrap();
    let before = confirmed();
    for _ in 0..3 {
        site.kill(&[0]);
        site.start(&[0]);
        site.until("alice is back", || !site.finding(0, "history_diverged").is_null());
    }
    site.put(2, "y", "1");
    assert_eq!(site.get(2, "x").unwrap(), "other");
    assert!(confirmed() < before + 20);

    site.wipe(&[1, 2]);
    site.start(&[1, 2]);
    site.until("the takeover succeeds", || site.trio.ask(0, &["takeover", "bob", "carol"]).code == 0);
    site.until_all_read("x", "acknowledged");
}

/// Lets alice's side and the other each confirm so many further writes, and waits until all know that they differ.
fn diverge(of_alice: usize, of_others: usize) -> Site {
    let site = Site::found();
    site.kill(&[2, 1]);
    site.copy(1);
    site.start(&[1]);
    (0..of_alice).for_each(|_| site.put(0, "x", "early"));
    acknowledge_without_carol(&site);
    site.revert(1);
    site.start(&[1, 2]);
    (0..of_others).for_each(|_| site.put(2, "x", "other"));
    site.start(&[0]);
    for at in ALL {
        site.until("the divergence is known", || {
            site.finding(at, "history_diverged") == json!(["alice", "bob", "carol"])
        });
        assert_eq!(site.metric(at, "history_diverged"), 1.0);
    }
    site
}

fn commits_of_bob(site: &Site) -> u64 {
    let mark = std::fs::read_to_string(site.file(1, "mark")).unwrap();
    mark.split(' ').nth(1).unwrap().parse().unwrap()
}

fn acknowledge_without_carol(site: &Site) {
    site.kill(&[2]);
    site.put(0, "x", "acknowledged");
    site.kill(&[1]);
    site.stop(0);
}

fn must_wait_for_alice(site: &Site) {
    site.start(&[2]);
    // The doubt outlasts a restart, although the first start has written a new mark.
    for _ in 0..2 {
        site.kill(&[1]);
        site.start(&[1]);
        site.until("bob is in doubt", || [1, 2].iter().all(|at| site.finding(*at, "voter_in_doubt") == json!(["bob"])));
    }
    assert_eq!(site.get(2, "x"), None);
    assert_eq!(site.metric(2, "voters_in_doubt"), 1.0);
    assert!(!site.is_ready(1));
    site.start(&[0]);
    site.until_all_read("x", "acknowledged");
    site.until_ready(&ALL);
    site.kill(&[0]);
    site.put(2, "x", "without alice");
}
