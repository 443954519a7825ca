//! A once-key is used up only if its command may have begun, and a run that no host could start is on record.

use std::fs::File;

use mesh_tests::places::eventually;
use mesh_tests::{Process, http, ports};
use rustix::process::Signal;
use serde_json::{Value, json};

use super::once::{is_waiting, once, solo};
use crate::preload::SLOW_DISK;
use crate::trio::{Trio, fails};

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_outage_delays_a_caller_that_waits_and_leaves_the_others_run_on_record() {
    let trio = Trio::new();
    let page = ports::free();
    let others = [1, 2].map(|at| trio.start(at, &["--voters", "3", "--announce"]));
    let alice = trio.start(0, &["--voters", "3", "--web", &page.to_string()]);
    trio.until_leads(0);
    assert!(others.iter().all(Process::stop));
    let patient = waiting(&trio, "mail-1");
    fails(&once(&trio, 0, "backup-1", "true"), 1, "no quorum");
    assert!(others.iter().all(|member| member.signal(Signal::CONT)));
    assert_eq!(patient.exit_code(), 9);

    let missed = until_missed(&trio, 2, "no quorum");
    assert_eq!([&missed["key"], &missed["host"]], ["backup-1", "alice"]);
    assert!(trio.ask(1, &["runs"]).stdout.last().unwrap().starts_with("backup-1  alice"));
    let is_metric = |name: &str, value: &str| {
        let metrics = http::exchange(page, b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n").body;
        metrics.lines().any(|line| line.starts_with(name) && line.ends_with(value))
    };
    eventually("it is counted", || is_metric("folkmoot_runs_missed_total", " 1"));
    alice.line("with the announcement", |line| line.contains("the run `backup-1` was missed"));
    assert!(is_metric("folkmoot_missed_runs", " 1.0"));

    assert_eq!(once(&trio, 1, "backup-1", "exit 5").exit_code(), 5);
    assert_eq!(trio.json(0, "runs")["missed"], json!([]));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_clean_stop_during_a_claim_frees_the_key_even_on_a_slow_disk() {
    let trio = Trio::new();
    let alice = Process::spawn("alice", trio.solo(&["--json"]).env("LD_PRELOAD", &*SLOW_DISK).env("SYNC_TIME", "sync"));
    trio.until_leads(0);
    assert_eq!(once(&trio, 0, "first", "true").exit_code(), 0);
    File::create(trio.path("sync")).unwrap().set_len(3_000).unwrap();
    let mut caller = trio.connect(0);
    caller.send(&json!({ "do": "once", "key": "backup-1" })).unwrap();
    eventually("the claim is on its way", || trio.status(0)["unconfirmed"] != 0);
    alice.signal(Signal::TERM);
    assert_eq!(caller.answer().unwrap()["code"], "left");
    assert_eq!(alice.exit_code(), 0);
    let _alice = solo(&trio);
    until_missed(&trio, 0, "its member was stopping");
    assert_eq!(once(&trio, 0, "backup-1", "exit 5").exit_code(), 5);
}

#[test]
fn a_rival_waits_until_the_winner_has_begun_and_runs_if_that_withdraws() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    let mut winner = trio.connect(0);
    assert_eq!(winner.ask(&json!({ "do": "once", "key": "k", "handshake": true })).unwrap()["won"], true);
    fails(&once(&trio, 0, "k", "exit 5"), 1, "has not said whether it runs it");
    let rival = waiting(&trio, "k");
    assert_eq!(winner.ask(&json!({ "do": "finish", "withdraw": true })).unwrap()["confirmed"], true);
    assert_eq!(rival.exit_code(), 9);
}

#[test]
fn after_a_kill_only_its_caller_can_free_a_key() {
    let trio = Trio::new();
    let alice = solo(&trio);
    let mut winner = trio.connect(0);
    let won = winner.ask(&json!({ "do": "once", "key": "k", "handshake": true })).unwrap();
    let withdraw = json!({ "do": "finish", "withdraw": true, "key": "k", "claim": won["claim"] });
    assert_eq!(trio.connect(0).ask(&withdraw).unwrap()["confirmed"], false, "its connection is still open");
    alice.signal(Signal::KILL);
    alice.exit_code();
    let _alice = solo(&trio);
    assert_eq!(trio.json(0, "runs")["runs"][0]["state"], "lost");
    assert_eq!(trio.connect(0).ask(&withdraw).unwrap()["confirmed"], true);
    assert_eq!(once(&trio, 0, "k", "exit 5").exit_code(), 5);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_command_that_cannot_start_is_on_record() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    // The interpreter's own interpreter is missing, which shows only after the claim.
    trio.write_program("inner", "#!/no/such/shell\n");
    trio.write_program("outer", "#!./inner\n");
    for program in ["./absent", "./outer"] {
        let caller = Process::spawn(program, trio.shell(0, &["run", "--once", program]).args(["--", program]));
        assert_eq!(caller.exit_code(), 127);
        assert_eq!(until_missed(&trio, 0, "its command cannot start")["key"], program);
        assert_eq!(once(&trio, 0, program, "exit 5").exit_code(), 5);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_wait_covers_a_member_that_has_yet_to_start_and_ends_with_its_caller() {
    let trio = Trio::new();
    let early = waiting(&trio, "early");
    let [_alice, others @ ..] = trio.found(&[]);
    assert_eq!(early.exit_code(), 9);
    drop(others);
    let interrupted = waiting(&trio, "late");
    eventually("the caller waits", || is_waiting(&interrupted));
    interrupted.signal(Signal::TERM);
    assert_eq!(until_missed(&trio, 0, "its caller gave up")["key"], "late");
}

#[test]
fn a_wait_needs_once_and_is_at_most_an_hour() {
    let trio = Trio::new();
    for (options, why) in [("--once k --wait 2h", "at most 1h"), ("--on-leader --wait 1m", "needs --once")] {
        fails(&Process::spawn("run", trio.shell(0, &["run"]).args(options.split(' ')).args(["--", "true"])), 2, why);
    }
    let _alice = solo(&trio);
    let mut command = trio.shell(0, &["run", "--once", "k"]);
    assert_eq!(Process::spawn("run", command.env("FOLKMOOT_WAIT", "2h").args(["--", "true"])).exit_code(), 0);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_exit_code_reaches_a_member_that_returns_after_the_caller_has_gone() {
    let trio = Trio::new();
    let alice = solo(&trio);
    let runner = once(&trio, 0, "backup", "echo began; read -r _; exit 4");
    runner.line("its beginning", |line| line == "began");
    alice.signal(Signal::TERM);
    alice.exit_code();
    runner.write(b"\n");
    assert_eq!(runner.exit_code(), 4);
    let _alice = solo(&trio);
    eventually("the code is on record", || trio.json(0, "runs")["runs"][0]["code"] == 4);
}

/// Starts a patient caller at alice, whose command exits with 9.
fn waiting(trio: &Trio, key: &str) -> Process {
    Process::spawn(key, trio.shell(0, &["run", "--once", key, "--wait", "10m"]).args(["--", "sh", "-c", "exit 9"]))
}

/// Waits until a member lists a missed run with this reason, and returns that.
fn until_missed(trio: &Trio, at: usize, reason: &str) -> Value {
    let first = || trio.json(at, "runs")["missed"][0].take();
    eventually(reason, || first()["reason"].as_str().is_some_and(|given| given.contains(reason)));
    first()
}
