//! Jobs that cannot start, misbehave, or lose the processes that keep them.

use std::fs;
use std::os::unix::fs::symlink;
use std::time::Duration;

use mesh_tests::places::eventually;
use mesh_tests::{PATIENCE, Process};
use rustix::process::{Signal, kill_process};
use serde_json::json;
use transport::clock::uptime;

use super::STAYS;
use crate::jobs::{Paused, is_gone, pids};
use crate::trio::{Trio, fails};

fn solo(trio: &Trio, options: &[&str], job: &[&str]) -> Process {
    Process::spawn("alice", trio.solo(&["run", "--on-leader"]).args(options).arg("--").args(job))
}

#[test]
fn a_missing_interpreter_is_named_at_the_start() {
    let trio = Trio::new();
    for (line, name) in [("#!/no/such/shell", "/no/such/shell"), ("#!/usr/bin/env no-such-shell", "no-such-shell")] {
        trio.write_program("job", &format!("{line}\n"));
        // The other founders never come, so only a check at the start can end this member.
        let alice = trio.start_job(0, &[], &["./job"]);
        fails(&alice, 127, &format!("its interpreter {name}"));
    }
}

#[test]
fn a_standby_that_has_lost_its_interpreter_passes_the_job_on_and_keeps_voting() {
    let trio = Trio::new();
    symlink("/bin/sh", trio.path("shell")).unwrap();
    trio.write_program("job", "#!./shell\nexec sleep 600\n");
    let start = |at, job: &[&str]| trio.start_job(at, &["--stop-after", "0.2"], job);
    let [alice, bob, carol] = [start(0, &STAYS), start(1, &["./job"]), start(2, &STAYS)];
    trio.until_works(0);
    fs::remove_file(trio.path("shell")).unwrap();
    alice.signal(Signal::KILL);
    bob.complaint("why its job cannot start", |line| line.contains("its interpreter"));
    // Carol's lease needs bob's vote.
    pids(&carol);
    trio.until_state(2, 1, "resting", "its job cannot start");
    assert!(bob.is_running());
}

#[test]
fn a_script_without_an_interpreter_line_is_run_by_the_shell() {
    let trio = Trio::new();
    trio.write_program("job", "echo \"got $1\"; exit 9\n");
    let alice = solo(&trio, &["--restart", "never"], &["./job", "two words"]);
    assert_eq!((alice.exit_code(), alice.stdout()), (9, vec!["got two words".to_owned()]));

    let _alice = Process::spawn("alice", &mut trio.solo(&["--json"]));
    trio.until_leads(0);
    let once = Process::spawn("once", trio.shell(0, &["run", "--once", "key"]).args(["--", "./job", "a key"]));
    assert_eq!((once.exit_code(), once.stdout()), (9, vec!["got a key".to_owned()]));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_job_and_all_its_children_die_when_member_and_supervisor_are_killed_together() {
    let trio = Trio::new();
    let script =
        r#"trap '' TERM HUP; sleep 60 & child=$!; setsid sh -c "echo pids $PPID $$ $child \$\$; exec sleep 60" & wait"#;
    let alice = Process::spawn(
        "alice",
        trio.solo(&["run", "--on-leader"]).args(["--", "sh", "-c", script]).env("RUST_LOG", "info"),
    );
    let ids = pids(&alice);
    alice.complaint("that the supervisor has the job", |line| line.contains("the command runs"));
    // Neither gets the time to act on the other's death.
    alice.stop();
    kill_process(ids[0], Signal::KILL).unwrap();
    alice.signal(Signal::KILL);
    eventually("all have ended", || ids.iter().all(is_gone));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_job_whose_supervisor_is_paused_ends_before_the_next_begins() {
    let trio = Trio::new();
    let script = r#"exec 9>>lock; flock --nonblock 9 || echo overlap; echo "pids $PPID $$"; exec sleep 600"#;
    let [alice, bob, _carol] = [0, 1, 2].map(|at| trio.start_job(at, &["--stop-after", "0.5"], &["sh", "-c", script]));
    trio.until_works(0);
    let [supervisor, job] = pids(&alice)[..] else { panic!("two ids") };
    let paused = Paused::new(supervisor);
    let _asking = Process::spawn("step-down", &mut trio.shell(0, &["step-down", "bob"]));
    pids(&bob);
    assert!(is_gone(&job) && !bob.stdout().contains(&"overlap".into()));
    drop(paused);
    trio.until_state(1, 0, "eligible", "");
}

#[test]
fn a_job_outlasts_a_pause_of_its_supervisor_while_the_lease_goes_on() {
    let trio = Trio::new();
    let script = r#"trap 'echo stopped; exit' TERM; echo "pids $PPID"; sleep 600 & wait"#;
    let alice = solo(&trio, &["--timeout", "3s", "--stop-after", "2"], &["sh", "-c", script]);
    let paused = Paused::new(pids(&alice)[0]);
    let guard = trio.connect(0).ask(&json!({ "do": "lead" })).unwrap();
    let overdue = Duration::from_secs_f64(guard["until"].as_f64().unwrap() + 3.0);
    eventually("the old deadline and the stopping time are long past", || overdue < uptime());
    drop(paused);
    alice.signal(Signal::TERM);
    alice.exit_code();
    assert_eq!(alice.stdout()[1..], ["stopped"], "the first run lasts until its SIGTERM");
}

#[test]
fn a_job_that_reads_the_terminal_is_stopped_with_the_remedy() {
    let trio = Trio::new();
    let member = trio.solo(&["run", "--on-leader", "--restart", "never"]);
    let mut shell = trio.home.command("sh");
    shell.args(["-c", r#""$@"; echo "exit code $?""#, "sh"]);
    shell.arg(member.get_program()).args(member.get_args()).args(["--", "sh", "-c", "read -r password </dev/tty"]);
    let mut terminal = rexpect::session::spawn_command(shell, Some(PATIENCE.as_millis() as u64)).unwrap();
    for text in ["it used the terminal", "in a file or a variable", "exit code 149"] {
        terminal.exp_string(text).unwrap();
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_job_that_becomes_a_daemon_is_stopped_with_the_remedy_and_its_member_stays() {
    let trio = Trio::new();
    let script = r#"setsid sh -c 'echo "pids $$"; echo >detached; exec sleep 60' & read -r _ <detached"#;
    let script = format!("[ -p detached ] || mkfifo detached; {script}");
    let alice = solo(&trio, &[], &["sh", "-c", &script]);
    alice.complaint("with the remedy", |line| line.contains("keep it in the foreground"));
    assert!(pids(&alice).iter().all(is_gone));
    trio.until_state(0, 0, "resting", "its job put itself in the background");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn commands_end_with_their_codes_although_sigchld_was_blocked_or_ignored() {
    for inherited in ["--block-signal=CHLD", "--ignore-signal=CHLD"] {
        let trio = Trio::new();
        let code = |command: std::process::Command| {
            let mut env = trio.home.command("env");
            env.arg(inherited).arg(command.get_program()).args(command.get_args());
            Process::spawn(inherited, env.args(["--", "sh", "-c", "sleep 0.1; exit 9"])).exit_code()
        };
        assert_eq!(code(trio.solo(&["run", "--on-leader", "--restart", "never", "--host-check", "true"])), 9);
        let _alice = Process::spawn("alice", &mut trio.solo(&["--json"]));
        trio.until_leads(0);
        assert_eq!(code(trio.shell(0, &["run", "--once", "key"])), 9);
    }
}
