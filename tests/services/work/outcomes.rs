//! What an operator can see of a run of `folkmoot run --once`, and what its callers are told.

use std::fs;

use mesh_tests::places::eventually;
use mesh_tests::{Process, http, ports, program};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use super::once::{once, solo};
use crate::jobs::{is_gone, pids};
use crate::trio::{Trio, fails};

/// Runs a script at alice. The `options` begin with the key.
fn once_with(trio: &Trio, options: &str, script: &str) -> Process {
    let mut words = vec!["run", "--once"];
    words.extend(options.split(' '));
    Process::spawn(options, trio.shell(0, &words).args(["--", "sh", "-c", script]))
}

/// Returns the runs of a key or a family, as a member lists them.
fn runs(trio: &Trio, at: usize, filter: &str) -> Vec<Value> {
    let reply: Value = serde_json::from_str(&trio.ask(at, &["runs", filter, "--json"]).stdout[0]).unwrap();
    reply["runs"].as_array().unwrap().clone()
}

/// Returns the start of the last `success` or `failure` of a family, whose name is written as in the metrics.
fn last(page: u16, what: &str, family: &str) -> Option<f64> {
    let metrics = http::attempt(page, b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n").ok()?.body;
    let name = format!("folkmoot_run_last_{what}_timestamp_seconds{{");
    let label = format!("family=\"{family}\"");
    let line = metrics.lines().find(|line| line.starts_with(&name) && line.contains(&label))?;
    line.rsplit(' ').next()?.parse().ok()
}

#[test]
fn a_caller_that_skips_fails_only_if_the_run_has_failed_and_is_otherwise_quiet_on_request() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    assert_eq!(once(&trio, 0, "migrate-41", "true").exit_code(), 0);
    assert_eq!(once(&trio, 0, "migrate-42", "exit 3").exit_code(), 3);
    fails(&once(&trio, 0, "migrate-41", "exit 9"), 0, "it ended with 0");
    fails(&once(&trio, 0, "migrate-42", "exit 9"), 1, "it ended with 3");
    fails(&once_with(&trio, "migrate-42 --quiet", "exit 9"), 1, "it ended with 3");

    let runner = once_with(&trio, "migrate-43 --quiet", "echo began >&2; read -r _");
    runner.complaint("of its beginning", |line| line == "began");
    for options in ["migrate-41 --quiet", "migrate-43 --quiet"] {
        let skipper = once_with(&trio, options, "exit 9");
        assert_eq!((skipper.exit_code(), skipper.stderr()), (0, vec![]));
    }
    runner.write(b"\n");
    assert_eq!(runner.exit_code(), 0);
}

#[test]
fn runs_shows_durations_and_selects_a_key_or_a_family() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    for (key, script) in [("backup-1-9", "sleep 1"), ("backup-1-10", "true"), ("backup-db-1", "true")] {
        assert_eq!(once(&trio, 0, key, script).exit_code(), 0);
    }
    let keys = |filter| runs(&trio, 0, filter).iter().map(|run| run["key"].clone()).collect::<Vec<_>>();
    assert_eq!(keys("backup"), ["backup-1-9", "backup-1-10"]);
    assert_eq!(keys("backup--"), ["backup-1-9", "backup-1-10"]);
    assert_eq!(keys("backup-1-10"), ["backup-1-10"]);
    assert_eq!(keys("backup-1-1"), [""; 0]);
    assert!(runs(&trio, 0, "backup-1-9")[0]["duration_ms"].as_u64().unwrap() >= 1_000);
    let shown = trio.ask(0, &["runs", "backup-1-9"]).stdout;
    assert!(shown.len() == 2 && shown[0].contains("duration") && shown[1].contains(" s  "), "{shown:?}");

    // A program need not measure the time itself.
    let mut caller = trio.connect(0);
    for (key, finish) in
        [("a", json!({"do": "finish", "code": 0})), ("b", json!({"do": "finish", "code": 0, "duration_ms": 7}))]
    {
        assert_eq!(caller.ask(&json!({"do": "once", "key": key})).unwrap()["won"], true);
        assert_eq!(caller.ask(&finish).unwrap()["confirmed"], true);
    }
    assert!(runs(&trio, 0, "a")[0]["duration_ms"].is_u64());
    assert_eq!(runs(&trio, 0, "b")[0]["duration_ms"], 7);
}

#[test]
fn every_host_shows_the_end_of_stderr_but_only_of_a_failed_run_that_asked_for_it() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    let lines: Vec<_> = (1..=30_000).map(|number| number.to_string()).chain(["\x1b[2Jno space".into()]).collect();
    let script = r"echo out; seq 30000 >&2; printf '\033[2Jno space\n' >&2; exit 3";
    let runner = once_with(&trio, "backup-1 --record-output", script);
    assert_eq!(runner.exit_code(), 3);
    assert!(runner.stderr() == lines && runner.stdout() == ["out"]);
    let whole = lines.join("\n") + "\n";
    assert_eq!(runs(&trio, 2, "backup-1")[0]["output"], whole[whole.len() - 2_048..]);
    assert_eq!(trio.ask(1, &["runs", "backup-1"]).stdout.last().unwrap(), r"\u{1b}[2Jno space");

    assert_eq!(once_with(&trio, "backup-2", "echo private >&2; exit 3").exit_code(), 3);
    assert_eq!(once_with(&trio, "backup-3 --record-output", "echo private >&2").exit_code(), 0);
    for key in ["backup-2", "backup-3"] {
        assert_eq!(runs(&trio, 2, key)[0]["output"], Value::Null);
    }
}

#[test]
fn recording_neither_waits_for_a_daemon_nor_ends_it() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    // The daemon writes without a pause until the run has ended, and gives up if the test's folder is gone.
    let script = "(while [ -e go ]; do echo busy >&2; done; echo later >&2 && touch alive) >/dev/null & exit 3";
    fs::write(trio.path("go"), "").unwrap();
    let mut command = trio.home.command("sh");
    command.args(["-c", r#"exec "$@" 2>log"#, "sh"]).arg(program::node());
    command.args("run --once k --record-output --control alice.sock -- sh -c".split(' ')).arg(script);
    assert_eq!(Process::spawn("run", &mut command).exit_code(), 3);
    fs::remove_file(trio.path("go")).unwrap();
    eventually("the daemon has lived", || trio.path("alive").exists());
    eventually("its stderr still arrives", || trio.home.read("log").ends_with("later\n"));
}

#[test]
fn the_last_words_of_a_script_are_recorded_although_they_pass_through_another_process() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    // This stands for a `tee` that gets its turn only after the script has ended. A busy machine may keep it waiting
    // for longer than any recording can, so several runs get the chance.
    let script = "(while kill -0 $$ 2>/dev/null; do :; done; sleep 0.05; echo why >&2) & exit 3";
    let is_recorded = (0..10).any(|attempt| {
        let key = format!("k-{attempt}");
        assert_eq!(once_with(&trio, &format!("{key} --record-output"), script).exit_code(), 3);
        runs(&trio, 0, &key)[0]["output"] == "why\n"
    });
    assert!(is_recorded);
}

#[test]
fn the_duration_and_the_output_reach_a_member_that_has_restarted() {
    let trio = Trio::new();
    let [alice, _bob, _carol] = trio.found(&[]);
    let runner = once_with(&trio, "k --record-output --wait 5m", "echo began; read -r _; echo why >&2; exit 4");
    runner.line("its beginning", |line| line == "began");
    alice.signal(Signal::TERM);
    alice.exit_code();
    runner.write(b"\n");
    runner.complaint("of its end", |line| line == "why");
    let _alice = trio.start(0, &[]);
    assert_eq!(runner.exit_code(), 4);
    eventually("bob has its end", || runs(&trio, 1, "k").first().is_some_and(|run| run["code"] == 4));
    let run = &runs(&trio, 1, "k")[0];
    assert!(run["output"] == "why\n" && run["duration_ms"].is_u64(), "{run}");
}

#[test]
fn the_last_success_and_failure_of_each_family_survive_a_restart() {
    let trio = Trio::new();
    let page = ports::free();
    let start = || Process::spawn("alice", &mut trio.solo(&["--json", "--web", &page.to_string()]));
    let alice = start();
    trio.until_leads(0);
    for (key, code) in [("backup-1", 0), ("backup-2", 3), ("\"odd\"-1", 3)] {
        let script = format!("echo why >&2; exit {code}");
        assert_eq!(once_with(&trio, &format!("{key} --record-output"), &script).exit_code(), code);
    }
    let times = || ["backup-", r#"\"odd\"-"#].map(|family| ["success", "failure"].map(|what| last(page, what, family)));
    let before = times();
    let [[Some(success), Some(failure)], [Some(never), Some(odd)]] = before else { panic!("{before:?}") };
    assert!(never == 0.0 && 1e9 < success && success <= failure && failure <= odd, "{before:?}");
    let runs_before = runs(&trio, 0, "backup-2");

    alice.signal(Signal::TERM);
    alice.exit_code();
    let _alice = start();
    trio.until_leads(0);
    eventually("the metrics are back", || times() == before);
    assert_eq!(runs(&trio, 0, "backup-2"), runs_before);

    // A stranger learns no key, but an operator can look up what stands for it.
    let metrics = http::exchange(page, b"GET /metrics HTTP/1.0\r\nHost: elsewhere\r\n\r\n").body;
    assert!(!metrics.contains("backup-"), "{metrics}");
    let mut aliases = metrics.split("family=\"").skip(1).map(|rest| rest.split('"').next().unwrap());
    assert!(aliases.any(|alias| alias.ends_with('-') && runs(&trio, 0, alias).len() == 2), "{metrics}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn max_time_stops_all_processes_of_the_command_and_fails_the_run() {
    let trio = Trio::new();
    let _alice = solo(&trio);
    assert_eq!(once_with(&trio, "brief --max-time 1h", "exit 5").exit_code(), 5);

    // The script answers SIGTERM with a success, and its daemon ignores it.
    let script = r#"trap 'echo asked >&2; exit 0' TERM
        setsid sh -c "trap '' TERM; echo pids $$ \$\$; exec sleep 600" & wait"#;
    let mut command = trio.home.command("sh");
    // This leaves `folkmoot` a child that is no part of the command.
    command.args(["-c", r#"sleep 600 >/dev/null 2>&1 & echo $! >bystander; exec "$@""#, "sh"]).arg(program::node());
    command.args("run --once k --max-time 3s --stop-after 2 --record-output --control alice.sock --".split(' '));
    let runner = Process::spawn("run", command.args(["sh", "-c", script]));
    let ids = pids(&runner);
    let code = runner.exit_code();
    let bystander = Pid::from_raw(trio.home.read("bystander").trim().parse().unwrap()).unwrap();
    let was_spared = !is_gone(&bystander);
    let _ = kill_process(bystander, Signal::KILL);
    assert!(code == 124 && was_spared && ids.iter().all(is_gone), "{code}");
    fails(&runner, 124, "--max-time");
    let run = &runs(&trio, 0, "k")[0];
    assert!(run["code"] == 124 && run["output"] == "asked\n", "{run}");
}

#[test]
fn the_options_of_a_run_need_once_and_a_time_above_zero() {
    let trio = Trio::new();
    for (options, why) in [
        ("--once k --max-time 0", "more than 0"),
        ("--on-leader --max-time 1h", "--max-time needs --once"),
        ("--on-leader --quiet", "--quiet needs --once"),
        ("--on-leader --record-output", "--record-output needs --once"),
    ] {
        fails(&Process::spawn("run", trio.shell(0, &["run"]).args(options.split(' ')).args(["--", "true"])), 2, why);
    }
}
