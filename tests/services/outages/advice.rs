//! `doctor` mentions a set-up that will fail, without failing itself.

use mesh_tests::places::eventually;
use mesh_tests::{Outcome, Process, doctor};

use crate::preload;
use crate::trio::Trio;

#[test]
fn a_job_that_only_one_host_has_is_mentioned_until_a_second_has_it() {
    let trio = Trio::new();
    let job = ["sleep", "600"];
    let _alice = trio.start_job(0, &[], &job);
    let [bob, _carol] = [1, 2].map(|at| trio.start(at, &["--voters", "3"]));
    until_advised(&trio, "only alice has the job");

    drop(bob);
    let _bob = trio.start_job(1, &[], &job);
    until_all_report(&trio, "nothing", doctor::finds_nothing);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_wrong_clock_is_mentioned_on_every_host() {
    let trio = Trio::new();
    let _others = [0, 1].map(|at| trio.start(at, &["--voters", "3"]));
    let mut carol = trio.command(2, &["--json", "--voters", "3"]);
    let _carol = Process::spawn("carol", carol.env("LD_PRELOAD", &*preload::SLOW_CLOCK));
    until_advised(&trio, "the clock of carol is about 60 min behind");
}

#[test]
fn a_failed_run_is_mentioned_and_a_key_with_a_carriage_return_gets_a_warning() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    let run = |key: &str, program: &str| {
        Outcome::of(key, trio.shell(1, &["run", "--once", key, "--wait", "10s"]).args(["--", program]))
    };
    assert!(run("backup-1", "true").stderr.is_empty());
    assert!(run("backup-1\r", "true").stderr.concat().contains(r#"is not the key "backup-1""#));
    until_all_report(&trio, "nothing", doctor::finds_nothing);

    assert_eq!(run("backup-2", "false").code, 1);
    until_advised(&trio, "the run `backup-2` has failed at bob");
}

/// Waits until `doctor --cluster` passes on every host, and prints this text.
fn until_advised(trio: &Trio, text: &str) {
    until_all_report(trio, text, |report| doctor::advises(report, text));
}

fn until_all_report(trio: &Trio, what: &str, is_so: impl Fn(&Outcome) -> bool) {
    for at in 0..3 {
        eventually(what, || {
            let outcome = trio.ask(at, &["doctor", "--cluster"]);
            // The harness shows this only if the test fails.
            println!("doctor at host {at} exits with {}: {:?}", outcome.code, outcome.stdout);
            is_so(&outcome)
        });
    }
}
