//! Each process under `lock` or `run --once` gets each signal once, however they are nested.

use std::fs;

use mesh_tests::places::eventually;
use mesh_tests::{PATIENCE, Process, program, side_by_side};
use rustix::process::{Pid, Signal, kill_process_group};

use super::solo;
use crate::jobs::{is_gone, pids};
use crate::trio::{Trio, fails};

/// Prints a line for each SIGTERM, and ends a second after the last one.
const COUNTER: &str = r#"trap 'echo "term $1"; left=1' TERM
left=600
sleep 0.2 # A process that is younger than this passes for cleanup.
echo "ready $1"
until sleep $left & wait $! && [ $left = 1 ]; do kill $! 2>/dev/null; done
echo "done $1""#;

const FAMILY: &str = "sh counter child & setsid sh counter detached & exec sh counter head";

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn one_sigterm_reaches_every_process_once() {
    let a = "lock a --stop-after 9";
    let b = "lock b --stop-after 9";
    let nestings = [
        &["run --once 1"][..],
        &["run --once 2"],
        &["run --once 3 --signal all"],
        &[a, b],
        &[a, "run --once 4"],
        &["run --once 5", a],
    ];
    side_by_side(nestings.into_iter().enumerate(), |(nth, nesting)| {
        let trio = Trio::new();
        let _alice = solo(&trio, &[]);
        fs::write(trio.path("counter"), COUNTER).unwrap();
        let mut command = trio.home.command("setsid");
        for wrapper in nesting {
            command.arg(program::node()).args(wrapper.split(' ')).args(["--control", "alice.sock", "--"]);
        }
        let outer = Process::spawn("outer", command.args(["sh", "-c", FAMILY]));
        let count = |word| outer.stdout().iter().filter(|line| line.starts_with(word)).count();
        eventually("all are ready", || count("ready") == 3);
        if nth == 1 {
            kill_process_group(Pid::from_raw(outer.pid()).unwrap(), Signal::TERM).unwrap();
        } else {
            outer.signal(Signal::TERM);
        }
        eventually("all have ended", || count("done") == 3);
        assert_eq!(count("term"), 3, "{nesting:?}: {:?}", outer.stdout());
        outer.exit_code();
    });
}

#[test]
fn a_script_with_a_trap_finishes_its_current_step() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let script = "exec 3<&0; (read code <&3; exit $code) & trap 'echo asked; wait $!; exit $?' TERM; echo ready; wait";
    for words in [&["run", "--once", "a"][..], &["run", "--once", "b", "--signal", "first"]] {
        let run = Process::spawn("run", trio.shell(0, words).args(["--", "sh", "-c", script]));
        run.line("its start", |line| line == "ready");
        assert!(run.signal(Signal::TERM));
        run.line("the signal", |line| line == "asked");
        run.write(b"9\n");
        assert_eq!(run.exit_code(), 9);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_current_step_is_stopped_if_its_script_has_no_trap_or_with_signal_all() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let step = r#"sh -c 'echo "pids $$"; exec sleep 600'"#;
    for (words, script, code) in [
        (&["run", "--once", "a"][..], format!("{step}; exit 9"), 143),
        (&["run", "--once", "b", "--signal", "all"], format!("trap : TERM; {step}; exit 9"), 9),
    ] {
        let run = Process::spawn("run", trio.shell(0, words).args(["--", "sh", "-c", &script]));
        let ids = pids(&run);
        assert!(run.signal(Signal::TERM));
        assert_eq!(run.exit_code(), code);
        eventually("the step has ended", || ids.iter().all(is_gone));
    }
}

#[test]
fn signal_takes_only_its_three_values_and_needs_once() {
    let trio = Trio::new();
    for (options, why) in [("--once k --signal TERM", "all or first"), ("--on-leader --signal first", "needs --once")] {
        fails(&Process::spawn("run", trio.shell(0, &["run"]).args(options.split(' ')).args(["--", "true"])), 2, why);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_cleanup_after_a_signal_to_the_group_runs_to_its_end() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let script = "trap 'timeout 60 sleep 1 && exit 9' TERM; (echo ready; exec sleep 600) & wait";
    let mut command = trio.home.command("setsid");
    command.arg(program::node()).args(["run", "--once", "k", "--control", "alice.sock", "--", "sh", "-c", script]);
    let run = Process::spawn("run", &mut command);
    run.line("its start", |line| line == "ready");
    kill_process_group(Pid::from_raw(run.pid()).unwrap(), Signal::TERM).unwrap();
    assert_eq!(run.exit_code(), 9);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_run_keeps_the_terminal_and_leaves_its_daemon_running() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let script =
        "mkfifo in; setsid sh -c 'echo detached; read line <in; touch alive' & read word </dev/tty; echo got $word";
    let mut command = trio.shell(0, &["run", "--once", "k"]);
    command.args(["--", "sh", "-c", script]);
    let mut terminal = rexpect::session::spawn_command(command, Some(PATIENCE.as_millis() as u64)).unwrap();
    terminal.exp_string("detached").unwrap();
    terminal.send_line("password").unwrap();
    terminal.exp_string("got password").unwrap();
    eventually("the run has ended", || trio.json(0, "runs")["runs"][0]["code"] == 0);
    assert_eq!(Process::spawn("echo", trio.home.command("sh").args(["-c", "echo >in"])).exit_code(), 0);
    eventually("the daemon has lived", || trio.path("alive").exists());
}
