//! Programs that take guards at the control socket.

use std::process::Command;

use mesh_tests::Process;
use mesh_tests::places::eventually;
use rustix::process::Signal;
use serde_json::json;

use crate::trio::{Trio, event};

fn client(trio: &Trio) -> Process {
    Process::spawn("client", Command::new(env!("CARGO_BIN_EXE_lead_client")).arg(trio.path("alice.sock")))
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_client_that_crashes_in_a_loop_loses_the_work_to_another_member() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    let mut healthy = trio.connect(1);
    for count in 1..=3 {
        let crashing = client(&trio);
        assert_eq!(event(&crashing, "reply")["held"], true);
        if count == 1 {
            healthy.send(&json!({ "do": "lead" })).unwrap();
            trio.until_state(0, 1, "eligible", "");
        }
        crashing.signal(Signal::KILL);
        eventually("the crash is counted", || trio.candidate(0, 0)["restarts"] == count);
    }
    let restarted = client(&trio);
    assert_eq!(healthy.answer().unwrap()["held"], true);
    trio.until_state(2, 0, "resting", "its program ended while it held a guard");
    assert_eq!(restarted.stdout(), [""; 0]);
}

#[test]
fn a_release_counts_as_a_failure_only_if_it_says_so() {
    let trio = Trio::new();
    let _alice = Process::spawn("alice", &mut trio.solo(&["--json"]));
    trio.until_leads(0);
    let mut control = trio.connect(0);
    assert_eq!(control.ask(&json!({ "do": "release" })).unwrap()["event"], "error");
    let (success, failure) = (json!({ "do": "release" }), json!({ "do": "release", "failed": "no database" }));
    // A success begins the count of quick failures afresh.
    for release in [&success, &failure, &failure, &success, &failure, &failure, &failure] {
        assert_eq!(control.ask(&json!({ "do": "lead" })).unwrap()["held"], true);
        assert_eq!(control.ask(release).unwrap()["event"], "reply");
    }
    control.send(&json!({ "do": "lead" })).unwrap();
    trio.until_state(0, 0, "resting", "its work failed (no database)");
    assert_eq!(trio.candidate(0, 0)["restarts"], 5);
    assert_eq!(trio.ask(0, &["leader", "--check"]).code, 3, "a resting leader holds the lease");
}
