//! `folkmoot lock` and `folkmoot locks`.

use std::fs;
use std::os::unix::process::ExitStatusExt as _;
use std::process::Command;

use mesh_tests::places::eventually;
use mesh_tests::{Outcome, Process, side_by_side};
use rustix::process::Signal;
use serde_json::json;

use super::{locked, solo};
use crate::trio::{Trio, fails};

#[test]
fn commands_take_turns_through_a_killed_leader() {
    let trio = Trio::new();
    let [alice, _bob, _carol] = trio.found(&["--locks"]);
    let first = Process::spawn(
        "first",
        &mut locked(&trio, 1, &["--ttl", "10m"], "echo $FOLKMOOT_FENCE; read code; exit $code"),
    );
    let token = first.line("its token", |line| line.len() == 96);
    fails(
        &Process::spawn("impatient", &mut locked(&trio, 2, &["--no-wait"], "true")),
        75,
        "the lock `a` is held by bob",
    );
    let waiting =
        |names: &[&str]| eventually("they wait", || trio.json(1, "locks")["locks"][0]["waiting"] == json!(names));
    let quitter = Process::spawn("quitter", &mut locked(&trio, 1, &["--ttl", "10m"], "true"));
    waiting(&["bob"]);
    let second = Process::spawn("second", &mut locked(&trio, 2, &["--ttl", "10m"], "echo $FOLKMOOT_FENCE"));
    waiting(&["bob", "carol"]);
    assert!(quitter.signal(Signal::TERM) && alice.signal(Signal::KILL));
    waiting(&["carol"]);
    eventually("its age is known", || trio.json(2, "locks")["since"]["a"].is_string());
    let table = trio.ask(2, &["locks"]).stdout;
    assert_eq!(table[0], "lock  holder  waiting  age");
    assert!(table[1].starts_with("a     bob     carol    ") && table[1].ends_with(" s"), "{table:?}");
    assert!(second.stdout().is_empty());
    first.write(b"3\n");
    assert_eq!((first.exit_code(), second.exit_code()), (3, 0));
    assert!(token < second.stdout()[0]);
    assert_eq!(trio.ask(1, &["locks"]).stdout, ["no lock is held"]);
}

#[test]
fn the_next_holder_waits_until_the_command_of_a_killed_one_has_stopped() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let slow_to_stop = "trap 'sleep 1; touch stopped; exit' TERM; echo running; sleep 600 & wait";
    let first = Process::spawn("first", &mut locked(&trio, 0, &["--ttl", "3", "--stop-after", "3"], slow_to_stop));
    first.line("its start", |line| line == "running");
    assert!(first.signal(Signal::KILL));
    assert_eq!(Process::spawn("second", &mut locked(&trio, 0, &[], "test -e stopped")).exit_code(), 0);
}

#[test]
fn a_command_that_loses_its_lock_is_stopped_and_does_not_count_as_a_success() {
    side_by_side([Signal::KILL, Signal::TERM, Signal::STOP], |signal| {
        let trio = Trio::new();
        let (alice, _) = solo(&trio, &[]);
        let script = "trap 'touch stopped; exit 0' TERM; echo running; sleep 600 & wait";
        let holder = Process::spawn("holder", &mut locked(&trio, 0, &["--ttl", "3"], script));
        holder.line("its start", |line| line == "running");
        assert!(alice.signal(signal));
        fails(&holder, 76, "the lock `a` was lost");
        assert!(fs::exists(trio.path("stopped")).unwrap(), "{signal:?}");
    });
}

#[test]
fn a_suspended_waiter_is_passed_over_and_runs_later() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let holder = Process::spawn("holder", &mut locked(&trio, 0, &[], "echo running; read line"));
    holder.line("its start", |line| line == "running");
    let suspended = Process::spawn("suspended", &mut locked(&trio, 0, &["--ttl", "2", "--stop-after", "0"], "exit 7"));
    eventually("it waits", || trio.status(0)["locks"]["waiting"] == 1);
    assert!(suspended.stop());
    holder.close_stdin();
    assert_eq!(Process::spawn("next", &mut locked(&trio, 0, &[], "exit 8")).exit_code(), 8);
    assert!(suspended.signal(Signal::CONT));
    assert_eq!(suspended.exit_code(), 7);
}

#[test]
fn a_waiter_that_dies_as_it_gets_the_lock_holds_nobody_up() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let holder = Process::spawn("holder", &mut locked(&trio, 0, &[], "echo running; cat"));
    holder.line("its start", |line| line == "running");
    let waiter = Process::spawn("waiter", &mut locked(&trio, 0, &["--ttl", "1h"], "true"));
    eventually("it waits", || trio.status(0)["locks"]["waiting"] == 1);
    assert!(waiter.stop());
    holder.close_stdin();
    assert_eq!(holder.exit_code(), 0);
    // This takes several rounds of the log, by which time the grant is on the waiter's connection.
    assert_eq!(Outcome::of("other", trio.shell(0, &["lock", "b"]).args(["--", "true"])).code, 0);
    assert!(waiter.signal(Signal::KILL));
    assert_eq!(Process::spawn("next", &mut locked(&trio, 0, &[], "exit 8")).exit_code(), 8);
}

#[test]
fn a_waiter_outlasts_the_restart_of_its_member_and_an_interrupt_ends_it_as_a_shell_expects() {
    let trio = Trio::new();
    let (alice, _) = solo(&trio, &[]);
    let mut holder = trio.connect(0);
    assert_eq!(
        holder.ask(&json!({ "do": "lock", "name": "a", "ttl_ms": 3_000, "stop_after_ms": 0 })).unwrap()["held"],
        true
    );
    let waiter = Process::spawn("waiter", &mut locked(&trio, 0, &[], "echo running; sleep 600"));
    eventually("it waits", || trio.status(0)["locks"]["waiting"] == 1);
    assert!(alice.signal(Signal::TERM) && alice.exit_code() == 0);
    let _alice = solo(&trio, &[]);
    eventually("it runs", || waiter.stdout() == ["running"]);
    assert!(waiter.signal(Signal::INT));
    eventually("it ends", || waiter.ended().is_some());
    assert_eq!(
        (waiter.ended().unwrap().signal(), &trio.status(0)["locks"]["held"]),
        (Some(Signal::INT.as_raw()), &json!(0))
    );
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn processes_that_a_command_leaves_may_finish_and_are_not_cut_short_in_silence() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let code = |options: &[&str], script| Process::spawn("lock", &mut locked(&trio, 0, options, script)).exit_code();
    // This outlasts the TTL, so the lock must be renewed meanwhile.
    assert_eq!(code(&["--ttl", "2", "--stop-after", "1m"], "(sleep 3; touch whole) &"), 0);
    assert!(trio.path("whole").exists());
    assert_eq!(code(&["--stop-after", "0.2"], "setsid sleep 600 &"), 77);
    assert_eq!(code(&["--stop-after", "0.2"], "sleep 600 & exit 3"), 3);
    assert_eq!(code(&["--leave-running"], "mkfifo in; (read line <in; touch alive) >/dev/null 2>&1 &"), 0);
    assert_eq!(code(&["--no-wait"], "echo >in"), 0);
    eventually("the daemon has lived", || trio.path("alive").exists());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_helpers_of_ssh_gpg_and_git_are_stopped_at_once_and_excuse_no_other_process() {
    if ["ssh-agent", "gpg-agent", "git"].iter().any(|tool| Command::new(tool).arg("--version").output().is_err()) {
        return testkit::skip("ssh-agent, gpg-agent or git is missing");
    }
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let helpers = r#"set -e; cd "$(mktemp -d -p .)"; ssh-agent -a "$PWD/../agent"; gpg-agent --homedir . --daemon
        printf 'url=https://example.org\nusername=a\npassword=b\n' | git credential-cache --socket "$PWD/cache" store"#;
    let code =
        |time, script: &str| Process::spawn("lock", &mut locked(&trio, 0, &["--stop-after", time], script)).exit_code();
    assert_eq!(code("1m", helpers), 0);
    assert!(!trio.path("agent").exists(), "the agent removes its socket when it is stopped");
    assert_eq!(code("0.5", &format!("{helpers}; setsid sleep 600 &")), 77);
}

#[test]
fn the_wait_and_the_command_can_be_limited() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let holder = Process::spawn("holder", &mut locked(&trio, 0, &[], "echo running; cat"));
    holder.line("its start", |line| line == "running");
    fails(
        &Process::spawn("waiter", &mut locked(&trio, 0, &["--wait", "300ms", "--ttl", "1h"], "true")),
        75,
        "within --wait",
    );
    let options = ["--wait", "1h", "--max-time", "300ms", "--ttl", "1h"];
    let limited = Process::spawn("limited", &mut locked(&trio, 0, &options, "trap 'exit 0' TERM; sleep 600 & wait"));
    holder.close_stdin();
    fails(&limited, 124, "--max-time");
    assert_eq!(trio.json(0, "locks")["locks"], json!([]));
}

#[test]
fn bad_arguments_are_refused_before_any_member_is_asked() {
    let trio = Trio::new();
    for (words, program, code, why) in [
        (&["lock"][..], "true", 2, "name of the lock is missing"),
        (&["lock", "a\r"], "true", 2, "control characters"),
        (&["lock", "a", "--ttl", "0.5"], "true", 2, "from 1s to 24h"),
        (&["lock", "a", "--stop-after", "61"], "true", 2, "0 to 60"),
        (&["lock", "a", "--wait", "soon"], "true", 2, "`soon` is not a time"),
        (&["lock", "a", "--wait", "1", "--no-wait"], "true", 2, "cannot be used with"),
        (&["lock", "a", "--max-time", "0"], "true", 2, "more than 0"),
        (&["lock", "a"], "./missing", 127, "cannot run"),
        (&["lock", "a"], "true", 4, "no member listens"),
    ] {
        let outcome = Outcome::of("lock", trio.shell(0, words).args(["--", program]));
        assert!(outcome.code == code && outcome.stderr.concat().contains(why), "{words:?}: {:?}", outcome.stderr);
    }
}
