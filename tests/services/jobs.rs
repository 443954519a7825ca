//! `folkmoot run`: what its command gets, and what follows from its end.

use std::fs;
use std::path::Path;

use mesh_tests::places::eventually;
use mesh_tests::{Launch, Process, program};
use rustix::process::{Pid, Signal, kill_process};

use crate::trio::{Trio, event, fails};

/// A stopped supervisor, which goes on when this is dropped, so that it can end its job.
pub(crate) struct Paused(Pid);

impl Paused {
    pub(crate) fn new(supervisor: Pid) -> Self {
        kill_process(supervisor, Signal::STOP).map(|()| Self(supervisor)).unwrap()
    }
}

impl Drop for Paused {
    fn drop(&mut self) {
        let _ = kill_process(self.0, Signal::CONT);
    }
}

/// Starts a group of one whose job is a shell script.
fn alone(trio: &Trio, options: &str, script: &str) -> Process {
    let mut command = trio.home.command("sh");
    command.args(["-c", r#"umask 027; exec "$@""#, "sh"]).arg(program::node());
    command.args("run --on-leader --name solo --port 0 --voters 1 --data-dir solo".split(' '));
    Process::spawn(
        "solo",
        command.args(options.split_whitespace()).args(["--", "sh", "-c", script]).arg(program::node()),
    )
}

/// Waits for a line `pids A B ...` of a job.
pub(crate) fn pids(member: &Process) -> Vec<Pid> {
    let line = member.line("its process ids", |line| line.starts_with("pids "));
    line.split(' ').skip(1).map(|id| Pid::from_raw(id.parse().unwrap()).unwrap()).collect()
}

pub(crate) fn is_gone(id: &Pid) -> bool {
    !Path::new(&format!("/proc/{}/exe", id.as_raw_nonzero())).exists()
}

#[test]
fn a_job_gets_its_variables_and_the_callers_umask_and_gives_its_exit_code() {
    let trio = Trio::new();
    let script =
        r#"cat; echo "${#FOLKMOOT_FENCE} $FOLKMOOT_NAME $FOLKMOOT_GROUP $(umask)"; "$0" leader --check && exit 42"#;
    let member = alone(&trio, "--restart never", script);
    assert_eq!((member.exit_code(), member.stdout()), (42, vec!["96 solo default 0027".to_owned()]));
    assert_eq!(alone(&trio, "--restart never", "kill -USR1 $$").exit_code(), 128 + Signal::USR1.as_raw());
    let retried = alone(&trio, "", "echo run; test -e failed || { touch failed; exit 1; }");
    assert_eq!((retried.exit_code(), retried.stdout().len()), (0, 2));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn nothing_of_a_job_outlives_its_member_or_its_supervisor() {
    let script = r#"trap '' TERM; setsid sleep 600 & echo "pids $PPID $$ $!"; wait"#;
    for (target, signal, code) in
        [("member", Signal::TERM, 137), ("member", Signal::KILL, 137), ("supervisor", Signal::KILL, 1)]
    {
        let trio = Trio::new();
        let member = alone(&trio, "--stop-after 0.2", script);
        let ids = pids(&member);
        assert!(if target == "member" { member.signal(signal) } else { kill_process(ids[0], signal).is_ok() });
        assert_eq!(member.exit_code(), code, "{signal:?} to the {target}");
        eventually("all have ended", || ids.iter().all(is_gone));
    }
}

/// The supervisor may die before it has told the member which process it started.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_job_is_stopped_even_if_its_supervisor_dies_at_its_start() {
    let trio = Trio::new();
    for _ in 0..5 {
        let member =
            alone(&trio, "--stop-after 0.2", r#"trap '' TERM; echo "pids $$"; kill -KILL $PPID; exec sleep 60"#);
        fails(&member, 1, "the supervisor of the command has ended");
        assert!(pids(&member).iter().all(is_gone));
    }
}

#[test]
fn a_signal_ends_a_member_that_waits_and_a_job_that_keeps_failing_moves_on() {
    let trio = Trio::new();
    let early = trio.start_job(0, &[], &["true"]);
    early.complaint("that it waits", |line| line.contains("waiting for"));
    early.signal(Signal::TERM);
    assert_eq!(early.exit_code(), 0);

    let script = r#"echo "runs at $FOLKMOOT_NAME"; test "$FOLKMOOT_NAME" != alice && exec sleep 600"#;
    let [alice, bob, carol] = [0, 1, 2].map(|at| trio.start_job(at, &["--restart", "always"], &["sh", "-c", script]));
    alice.complaint("that its job has failed", |line| line.contains("the command ended with 1"));
    trio.until_leads(1);
    bob.line("its job", |line| line == "runs at bob");
    assert_eq!(alice.stdout().len(), 3);
    alice.complaint("that it rests", |line| line.contains("alice is resting: its job ended with 1"));
    carol.signal(Signal::INT);
    assert_eq!(carol.exit_code(), 0);
}

#[test]
fn a_job_that_always_restarts_and_succeeds_at_once_gets_a_warning() {
    let trio = Trio::new();
    let alice = Process::spawn("alice", trio.solo(&["run", "--on-leader", "--restart", "always"]).args(["--", "true"]));
    alice.complaint("about the brief run", |line| line.contains("ended at once with 0"));
}

#[test]
fn one_of_many_callers_runs_a_key_and_the_others_say_who() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    let once = |at, key, script: &str| {
        Process::spawn(key, trio.shell(at, &["run", "--once", key]).args(["--", "sh", "-c", script]))
    };
    let callers = [0, 1, 2, 0, 1, 2].map(|at| once(at, "backup", "echo ran >>journal; exit 3"));
    // The others exit with 0 if they find the command running, and with 1 if it has failed by then.
    let mut codes = callers.each_ref().map(Process::exit_code);
    codes.sort_unstable();
    assert!(matches!(codes, [.., 0 | 1, 3]), "{codes:?}");
    assert_eq!(fs::read_to_string(trio.path("journal")).unwrap(), "ran\n");
    fails(&once(2, "backup", "exit 9"), 1, "it ended with 3");

    let doomed = once(1, "report", r#"echo "pids $$"; exec sleep 600"#);
    let ids = pids(&doomed);
    fails(&once(2, "report", "exit 1"), 0, "is still running it");
    doomed.signal(Signal::KILL);
    kill_process(ids[0], Signal::KILL).unwrap();
    eventually("the run is reported as lost", || {
        let late = once(0, "report", "exit 1");
        late.exit_code() == 0 && late.stderr()[0].contains("bob began it") && late.stderr()[0].contains("vanished")
    });

    fails(
        &Process::spawn("missing", trio.shell(0, &["run", "--once", "later"]).args(["--", "no-such-program"])),
        127,
        "cannot run",
    );
    for (script, code, why) in [("#!/bin/sh\r\n", 126, "Windows line ends"), ("#!/no/such/shell\n", 127, "cannot run")]
    {
        assert_eq!(once(0, why, &format!("printf '{script}' >script; chmod +x script")).exit_code(), 0);
        fails(
            &Process::spawn("script", trio.shell(0, &["run", "--once", "later"]).args(["--", "./script"])),
            code,
            why,
        );
    }
    assert_eq!(once(0, "later", "exit 5").exit_code(), 5);
}

#[test]
fn members_with_a_job_say_when_they_are_removed_and_keep_the_lead_from_an_outsider() {
    let trio = Trio::new();
    let [_alice, _bob, carol] = [0, 1, 2].map(|at| trio.start_job(at, &[], &["sleep", "600"]));
    trio.until_leads(0);
    eventually("carol is removed", || trio.ask(0, &["remove", "carol"]).code == 0);
    fails(&carol, 7, "removed");
    let refused = trio.ask(0, &["remove", "bob"]);
    assert!(refused.code == 1 && refused.stderr[0].contains("would lose its quorum"), "{refused:?}");
    eventually("doctor names the missing voter", || {
        trio.ask(0, &["doctor"]).stdout.concat().contains("without bob, because it already lacks carol")
    });

    let chat = Launch::new("dave", &trio.group).leader(format!("127.0.0.1:{}", trio.ports[0])).with("--priority", 9);
    let dave = Process::spawn("dave", &mut chat.json());
    event(&dave, "ready");
    // Dave outranks both, but has no job.
    assert_eq!(trio.ask(0, &["step-down"]).stdout, ["bob leads now"]);
    trio.until_leads(1);
    let leaders: Vec<_> = dave.stdout().into_iter().filter(|line| line.starts_with(r#"{"event":"leader""#)).collect();
    assert!(!leaders.is_empty() && leaders.iter().all(|line| !line.contains("dave")), "{leaders:#?}");
}

#[test]
fn running_once_needs_fixed_voters() {
    let trio = Trio::new();
    let alice = Process::spawn(
        "alice",
        &mut Launch::new("alice", &trio.group).with("--control", trio.path("alice.sock").display()).json(),
    );
    event(&alice, "ready");
    fails(&Process::spawn("once", trio.shell(0, &["run", "--once", "key"]).args(["--", "true"])), 1, "--voters");
}
