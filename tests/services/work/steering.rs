//! When a job moves, and when it stays.

use std::time::Duration;
use std::{fs, thread};

use mesh_tests::Process;
use mesh_tests::places::eventually;
use rustix::process::Signal;
use serde_json::json;
use transport::clock::uptime;

use super::STAYS;
use crate::jobs::{is_gone, pids};
use crate::trio::Trio;

#[test]
fn a_follower_names_the_heir_which_ends_its_rest_but_not_its_bar() {
    let trio = Trio::new();
    fs::write(trio.path("broken"), "").unwrap();
    let _members = [
        trio.start_job(0, &["--restart", "on-failure"], &["sh", "-c", "[ ! -e broken ] && exec sleep 600"]),
        trio.start_job(1, &[], &STAYS),
        trio.start_job(2, &["--host-check", "exit 3"], &STAYS),
    ];
    trio.until_state(2, 0, "resting", "its job ended with 1");
    trio.until_works(1);
    let refused = trio.ask(0, &["step-down", "carol"]);
    assert!(refused.code == 1 && refused.stderr[0].contains("its host check fails (exit code 3)"), "{refused:?}");
    fs::remove_file(trio.path("broken")).unwrap();
    assert_eq!(trio.candidate(2, 0)["state"], "resting");
    assert_eq!(trio.ask(2, &["step-down", "alice"]).stdout, ["alice leads now"]);
    assert_eq!(trio.candidate(0, 0)["state"], "eligible");
    trio.until_works(0);
}

#[test]
fn the_record_of_leaders_names_the_failure_with_which_a_member_has_left() {
    let trio = Trio::new();
    let job = ["sh", "-c", r#"until test -e "$FOLKMOOT_NAME.broken"; do sleep 0.05; done; exit 3"#];
    let start = |at| trio.start_job(at, &["--restart", "never"], &job);
    let [alice, _bob, _carol] = [0, 1, 2].map(start);
    trio.until_works(0);
    fs::write(trio.path("alice.broken"), "").unwrap();
    assert_eq!(alice.exit_code(), 3);
    trio.until_recorded("alice handed over, because its job ended with 3;");
}

#[test]
fn a_founder_that_restarts_does_not_claim_to_have_founded_the_group_again() {
    let trio = Trio::new();
    for founds in [true, false] {
        let alice = Process::spawn("alice", &mut trio.solo(&["--json"]));
        trio.until_leads(0);
        let reason = trio.json(0, "leader")["reason"].to_string();
        assert_eq!(reason.contains("founded"), founds, "{reason}");
        alice.close_stdin();
        assert_eq!(alice.exit_code(), 0);
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_job_with_a_long_timeout_outlasts_a_silence_of_more_than_five_seconds() {
    let (trio, silence) = (Trio::new(), Duration::from_millis(6_500));
    let [alice, others @ ..] = [0, 1, 2].map(|at| trio.start_job(at, &["--timeout", "30s"], &STAYS));
    let job = pids(&alice)[1];
    eventually("the long lease is in force", || {
        let guard = trio.connect(0).ask(&json!({ "do": "lead" })).unwrap();
        guard["until"].as_f64() > Some((uptime() + silence * 2).as_secs_f64())
    });
    assert!(others.iter().all(Process::stop));
    thread::sleep(silence);
    assert!(others.iter().all(|member| member.signal(Signal::CONT)));
    trio.until_works(0);
    assert!(!is_gone(&job) && alice.stdout().len() == 1);
}
