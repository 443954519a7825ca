//! `folkmoot run --once` while members hang, restart or are busy.

use std::fs;

use mesh_tests::places::eventually;
use mesh_tests::{Process, http, ports, program};
use rustix::process::Signal;
use serde_json::json;

use crate::trio::{Trio, fails};

pub(super) fn once(trio: &Trio, at: usize, key: &str, script: &str) -> Process {
    Process::spawn(key, trio.shell(at, &["run", "--once", key]).args(["--", "sh", "-c", script]))
}

pub(super) fn solo(trio: &Trio) -> Process {
    let alice = Process::spawn("alice", &mut trio.solo(&["--json"]));
    trio.until_leads(0);
    alice
}

/// Returns true if a caller has opened its connection and sleeps, as it does only while it waits for an answer.
pub(super) fn is_waiting(caller: &Process) -> bool {
    let mut files = fs::read_dir(format!("/proc/{}/fd", caller.pid())).unwrap().flatten();
    files.any(|file| fs::read_link(file.path()).is_ok_and(|target| target.to_string_lossy().starts_with("socket:")))
        && fs::read_to_string(format!("/proc/{}/stat", caller.pid())).unwrap().contains(") S ")
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_claim_outlasts_the_long_timeout_of_a_hung_leader() {
    let trio = Trio::new();
    let [alice, _bob, _carol] = trio.found(&["--timeout", "8s"]);
    alice.stop();
    let callers = [1, 2].map(|at| once(&trio, at, "backup", "echo ran"));
    assert_eq!(callers.each_ref().map(|caller| caller.exit_code()), [0, 0]);
    assert_eq!(callers.each_ref().map(Process::stdout).concat(), ["ran"]);
}

#[test]
fn the_end_of_a_run_is_recorded_although_its_member_has_restarted() {
    let trio = Trio::new();
    let [_alice, bob, _carol] = trio.found(&[]);
    let runner = once(&trio, 1, "backup", "echo began; read -r _; echo ends; exit 4");
    runner.line("its beginning", |line| line == "began");
    bob.signal(Signal::TERM);
    bob.exit_code();
    runner.write(b"\n");
    runner.line("its end", |line| line == "ends");
    let _bob = trio.start(1, &[]);
    assert_eq!((runner.exit_code(), runner.stderr()), (4, vec![]));
    fails(&once(&trio, 2, "backup", "exit 9"), 1, "it ended with 4");
}

#[test]
fn a_run_is_not_lost_in_a_restart_but_is_once_its_caller_dies() {
    let trio = Trio::new();
    let [alice, bob, _carol] = trio.found(&[]);
    let runner = once(&trio, 1, "backup", "echo began; cat");
    runner.line("its beginning", |line| line == "began");
    let until = |state: &str| eventually(state, || trio.json(2, "runs")["runs"][0]["state"] == state);
    bob.signal(Signal::TERM);
    bob.exit_code();
    until("lost");
    let _bob = trio.start(1, &[]);
    until("running");
    assert!(!alice.stderr().concat().contains("is lost"));
    runner.signal(Signal::KILL);
    runner.close_stdin();
    until("lost");
    alice.complaint("of the loss", |line| line.contains("the run `backup` at bob is lost"));
}

#[test]
fn a_failed_run_shows_in_every_members_list_log_and_metrics_and_once_in_the_chat() {
    let trio = Trio::new();
    let pages = [(); 3].map(|()| ports::free());
    let members = [0, 1, 2].map(|at| trio.start(at, &["--voters", "3", "--announce", "--web", &pages[at].to_string()]));
    eventually("all are ready", || (0..3).all(|at| trio.json(at, "runs")["current"] == true));
    assert_eq!(once(&trio, 1, "mail-1", "true").exit_code(), 0);
    assert_eq!(once(&trio, 2, "backup-1", "exit 3").exit_code(), 3);
    let text = "the run `backup-1` at carol has failed with 3";
    for (at, member) in members.iter().enumerate() {
        let runs = trio.json(at, "runs")["runs"].take();
        let fields = |nth: usize| json!(["key", "runner", "state", "code"].map(|field| &runs[nth][field]));
        assert_eq!(
            [0, 1].map(fields),
            [json!(["mail-1", "bob", "finished", 0]), json!(["backup-1", "carol", "finished", 3])]
        );
        member.complaint("of the failure", |line| line.contains(text));
        let metrics = http::exchange(pages[at], b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n").body;
        assert!(metrics.lines().any(|line| line.starts_with("folkmoot_runs_failed_total") && line.ends_with(" 1")));
        member.line("with the announcement", |line| line.contains(text));
    }
    assert_eq!(trio.ask(0, &["history"]).stdout.concat().matches("the run").count(), 1);
    assert!(trio.ask(0, &["runs"]).stdout[2].ends_with("failed    3"));
}

#[test]
fn a_barred_host_leaves_the_key_to_the_others_and_fails_if_nobody_takes_it() {
    let trio = Trio::new();
    let _members = trio.found(&["--host-check", "test $FOLKMOOT_NAME != bob"]);
    fails(&once(&trio, 1, "backup", "exit 5"), 1, "its host check fails");
    let barred = once(&trio, 1, "backup", "exit 5");
    assert_eq!(once(&trio, 2, "backup", "true").exit_code(), 0);
    fails(&barred, 0, "carol began it");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_caller_that_is_interrupted_without_a_quorum_leaves_the_key_free() {
    let trio = Trio::new();
    let [_alice, others @ ..] = trio.found(&[]);
    assert!(others.iter().all(Process::stop));
    let impatient = once(&trio, 0, "backup", "echo ran");
    eventually("the caller waits", || is_waiting(&impatient));
    // A shell makes a test run in the background ignore SIGINT, and the caller would inherit that.
    impatient.signal(Signal::TERM);
    assert_eq!((impatient.exit_code(), impatient.stdout()), (128 + Signal::TERM.as_raw(), vec![]));
    eventually("the quorum is lost", || trio.status(0)["quorum"] == false);
    assert!(others.iter().all(|member| member.signal(Signal::CONT)));
    eventually("the quorum is back", || (0..3).all(|at| trio.status(at)["quorum"] == true));
    assert_eq!(once(&trio, 1, "backup", "exit 5").exit_code(), 5);
}

#[test]
fn a_run_under_nohup_survives_a_hangup() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    let mut command = trio.home.command("nohup");
    command.arg(program::node()).args(["run", "--once", "key", "--control", "alice.sock"]);
    assert_eq!(Process::spawn("runner", command.args(["--", "sh", "-c", "kill -HUP $PPID $$; exit 5"])).exit_code(), 5);
}

#[test]
fn many_running_jobs_leave_room_for_questions() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    let start = |number| {
        let runner = once(&trio, 0, &format!("key{number}"), "echo began; exec cat");
        runner.line("its beginning", |line| line == "began");
        runner
    };
    let runners: Vec<_> = (0..40).map(start).collect();
    let check = trio.ask(0, &["leader", "--check"]);
    assert_eq!(check.code, 0, "{check:?}");
    runners.iter().for_each(Process::close_stdin);
    assert!(runners.iter().all(|runner| runner.exit_code() == 0));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn doctor_warns_before_new_keys_are_refused() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    let warns = || trio.ask(0, &["doctor"]).stdout.concat().contains("once-keys");
    assert!(!warns());
    // Claims that run side by side share their writes to disk.
    let mut callers = [(); 16].map(|()| trio.connect(0));
    // These are 80 % of the keys that one family may have within an hour.
    for round in 0..125 {
        for (at, caller) in callers.iter_mut().enumerate() {
            caller.send(&json!({"do": "once", "key": format!("{round}-{at}")})).unwrap();
        }
        for caller in &mut callers {
            assert_eq!(caller.answer().unwrap()["won"], true);
            caller.send(&json!({"do": "finish", "code": 0})).unwrap();
        }
        assert!(callers.iter_mut().all(|caller| caller.answer().is_ok()));
    }
    assert!(warns());
}
