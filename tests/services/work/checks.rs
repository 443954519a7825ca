//! `--host-check` and `--job-check`, and commands that make bad checks.

use std::fs;
use std::path::Path;

use mesh_tests::Process;
use mesh_tests::places::eventually;
use rustix::process::Signal;
use serde_json::json;

use super::STAYS;
use crate::jobs::{is_gone, pids};
use crate::trio::{Trio, fails};

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_check_that_hangs_floods_or_is_missing_bars_its_member_which_keeps_voting() {
    for (check, why) in [
        ("sleep 600", "took longer than 1s"),
        ("yes hunter2 | head -c 200000; yes hunter2 | head -c 200000 >&2; exit 3", "exit code 3"),
        ("no-such-check", "command not found"),
    ] {
        let trio = Trio::new();
        let alice = trio.start_job(0, &["--host-check", check, "--check-interval", "1"], &STAYS);
        let [_bob, carol] = [1, 2].map(|at| trio.start_job(at, &[], &STAYS));
        trio.until_works(1);
        trio.until_state(1, 0, "barred", why);
        assert_eq!(trio.finding(1, "barred")["members"], json!(["alice"]));
        assert!(!trio.status(1).to_string().contains("hunter2"), "the group has learnt a check's output");

        drop(carol);
        let confirmed =
            Process::spawn("once", trio.shell(1, &["run", "--once", "key"]).args(["--", "sh", "-c", "exit 5"]));
        assert_eq!(confirmed.exit_code(), 5, "alice does not vote");
        assert_eq!(alice.stdout(), [""; 0]);
        let log = alice.stderr().concat();
        assert!(log.len() < 3_000 && log.contains("hunter2") == check.contains("hunter2"), "{log}");
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_children_of_a_check_leave_neither_a_process_nor_a_zombie() {
    for check in ["sleep 60 & echo $! >>children", "setsid sleep 60 & echo $! >>children; wait"] {
        let trio = Trio::new();
        // A member with a job adopts orphans, so nobody else would collect them.
        // On a busy machine, a shorter interval can end each check before its shell has started.
        let options = ["run", "--on-leader", "--check-interval", "1", "--host-check", check];
        let alice = Process::spawn("alice", trio.solo(&options).arg("--").args(STAYS));
        let children = || fs::read_to_string(trio.path("children")).unwrap_or_default();
        eventually("the check has run four times", || children().lines().count() >= 4);
        for id in children().lines().take(3) {
            assert!(!Path::new("/proc").join(id).exists(), "{id} is left of `{check}`");
        }
        alice.signal(Signal::TERM);
        alice.exit_code();
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_check_that_is_still_starting_processes_at_its_deadline_leaves_none() {
    let trio = Trio::new();
    let check = "[ ! -e children ] || { : >again; exit; }; while :; do setsid sleep 60 & echo $! >>children; done";
    let options = ["run", "--on-leader", "--check-interval", "0.2", "--host-check", check];
    let alice = Process::spawn("alice", trio.solo(&options).arg("--").args(STAYS));
    // On a busy host, many runs reach their deadline before the shell has started.
    eventually("the check has run again", || trio.path("again").exists());
    let children = fs::read_to_string(trio.path("children")).unwrap();
    let left: Vec<_> = children.lines().filter(|id| Path::new("/proc").join(id).exists()).collect();
    assert_eq!(left, [""; 0]);
    alice.signal(Signal::TERM);
    alice.exit_code();
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_failing_host_check_moves_the_job_and_one_success_brings_it_back() {
    let trio = Trio::new();
    let check = r#"[ -n "$FOLKMOOT_GROUP" ] && [ -S "$FOLKMOOT_CONTROL" ] && [ ! -e "$FOLKMOOT_NAME.sick" ]"#;
    let options = ["--host-check", check, "--check-interval", "0.5"];
    let [alice, _bob, _carol] = [0, 1, 2].map(|at| trio.start_job(at, &options, &STAYS));
    trio.until_works(0);
    let job = pids(&alice)[1];
    fs::write(trio.path("alice.sick"), "").unwrap();
    trio.until_works(1);
    assert!(is_gone(&job));
    alice.complaint("why its job is stopped", |line| line.contains("its host check fails (exit code 1), so"));
    trio.until_recorded("alice handed over, because its host check fails (exit code 1);");
    fs::remove_file(trio.path("alice.sick")).unwrap();
    trio.until_works(0);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_failing_job_check_stops_the_job_and_its_member_rests_at_once() {
    let trio = Trio::new();
    let check = r#": >"$FOLKMOOT_NAME.checked"; [ ! -e "$FOLKMOOT_NAME.hung" ] || sleep 600"#;
    let options = ["--job-check", check, "--check-interval", "0.5", "--restart", "on-failure"];
    let [alice, _bob, _carol] = [0, 1, 2].map(|at| trio.start_job(at, &options, &STAYS));
    trio.until_works(0);
    let job = pids(&alice)[1];
    fs::write(trio.path("alice.hung"), "").unwrap();
    trio.until_works(1);
    trio.until_state(2, 0, "resting", "its job check fails");
    assert!(is_gone(&job) && alice.stdout().len() == 1);
    assert!(!trio.path("carol.checked").exists(), "a job check has run without a job");
}

#[test]
fn unusable_checks_are_refused_with_their_remedy() {
    let trio = Trio::new();
    let needs_voters = "needs a group with fixed voters";
    for (option, value, has_voters, why) in [
        ("--host-check", "true", false, needs_voters),
        ("--job-check", "true", false, needs_voters),
        ("--check-interval", "1", false, needs_voters),
        ("--host-check", "", true, "the command of a check is empty"),
        ("--job-check", " ", true, "the command of a check is empty"),
        ("--check-interval", "0.001", true, "from 10ms to 1h"),
        ("--check-interval", "3601", true, "from 10ms to 1h"),
    ] {
        let mut command = trio.home.node(["--name", "alice", "--port", "0", option, value]);
        let alice = Process::spawn(
            "alice",
            command.args(has_voters.then_some(["--voters=1", "--data-dir=alice"]).iter().flatten()),
        );
        fails(&alice, 2, why);
        fails(&alice, 2, option);
    }
}
