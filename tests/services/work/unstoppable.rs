//! Jobs that have switched to another user, so that their member is not permitted to signal them.

use std::fs;

use mesh_tests::Process;
use rustix::process::{Pid, Signal, getuid, kill_process};
use serde_json::json;

use super::STAYS;
use crate::jobs::{is_gone, pids};
use crate::trio::{Trio, fails};

const AS_NOBODY: [&str; 4] = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];

/// Three members, of which alice runs a job with a process that she cannot signal.
struct Hosts {
    survivor: Survivor,
    members: [Process; 3],
    trio: Trio,
}

/// That process, which is killed when this is dropped.
struct Survivor(Pid);

impl Drop for Survivor {
    fn drop(&mut self) {
        let _ = kill_process(self.0, Signal::KILL);
    }
}

impl Hosts {
    /// Alice gets the `options`, and a `job` that prints the ids of a parent and of the survivor.
    fn start(options: &[&str], job: &[&str]) -> Option<Self> {
        if !getuid().is_root() {
            testkit::skip("only root can run a job as another user");
            return None;
        }
        let trio = Trio::new();
        let member = trio.command(0, &["run", "--on-leader", "--voters", "3"]);
        // Without this capability even root cannot signal another user's processes.
        let mut command = trio.home.command("setpriv");
        command.args(["--bounding-set=-kill", "--inh-caps=-kill"]);
        command.arg(member.get_program()).args(member.get_args()).args(options).arg("--").args(job);
        let alice = Process::spawn("alice", &mut command);
        // If another founder leads first, its job must not run beside alice's before the test has begun.
        let options = ["--host-check", "test -e begun", "--check-interval", "1"];
        let [bob, carol] = [1, 2].map(|at| trio.start_job(at, &options, &STAYS));
        let survivor = Survivor(pids(&alice)[1]);
        fs::write(trio.path("begun"), "").unwrap();
        trio.until_works(0);
        for at in 0..3 {
            trio.until_state(at, 1, "eligible", "");
        }
        Some(Self { survivor, members: [alice, bob, carol], trio })
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_leader_that_may_not_stop_its_job_keeps_the_lease_until_that_ends() {
    let Some(Hosts { survivor, members, trio }) = Hosts::start(&[], &[&AS_NOBODY[..], &STAYS].concat()) else { return };
    let [alice, bob, _carol] = &members;
    // The first request finds the trouble out, at a follower. The others are refused at once.
    for (at, words) in [(2, &["step-down", "bob"][..]), (0, &["step-down", "bob"]), (0, &["step-down"])] {
        let refused = trio.ask(at, words);
        assert!(refused.code == 1 && refused.stderr[0].contains("alice is not permitted to stop"), "{refused:?}");
    }
    alice.complaint("that its job survives", |line| line.contains("killing it is not permitted"));
    trio.until_leads(0);
    assert_eq!(trio.finding(2, "barred")["members"], json!(["alice"]));
    assert_eq!(bob.stdout(), [""; 0]);

    drop(survivor);
    trio.until_state(2, 0, "eligible", "");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_failing_host_check_does_not_move_such_a_job_but_sigterm_ends_its_member() {
    let options = ["--host-check", "test ! -e sick", "--check-interval", "1"];
    let job = [&AS_NOBODY[..], &STAYS].concat();
    let Some(Hosts { survivor, members, trio }) = Hosts::start(&options, &job) else { return };
    let [alice, bob, _carol] = &members;
    fs::write(trio.path("sick"), "").unwrap();
    trio.until_state(1, 0, "barred", "not permitted to stop its job");
    trio.until_leads(0);
    assert_eq!(bob.stdout(), [""; 0]);

    alice.signal(Signal::TERM);
    pids(bob);
    // The job keeps its member's output open.
    drop(survivor);
    fails(alice, 1, "cannot stop the command");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_job_whose_unreachable_process_ends_with_the_others_is_handed_over() {
    // The other user's process ends with its input, which comes from one that the member may signal.
    let child = format!(r#"{} sh -c 'echo "pids $PPID $$"; exec cat'"#, AS_NOBODY.join(" "));
    let Some(hosts) = Hosts::start(&["--stop-after", "30"], &["sh", "-c", &format!("sleep 600 | {child}")]) else {
        return;
    };
    assert_eq!(hosts.trio.ask(0, &["step-down", "bob"]).stdout, ["bob leads now"]);
    assert!(is_gone(&hosts.survivor.0));
    pids(&hosts.members[1]);
}
