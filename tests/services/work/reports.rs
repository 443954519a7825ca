//! What `status`, `doctor` and the log say about the work and the voters.

use mesh_tests::places::eventually;
use mesh_tests::{Launch, Process};
use serde_json::json;

use super::STAYS;
use crate::trio::{Trio, event};

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn every_member_says_that_a_job_runs_nowhere_and_why() {
    let trio = Trio::new();
    let _workers = [0, 1].map(|at| trio.start_job(at, &["--restart", "on-failure"], &["sh", "-c", "exit 3"]));
    let carol = trio.start(2, &["--voters", "3"]);
    trio.until_state(2, 0, "resting", "its job ended with 3");
    assert_eq!(trio.status(2)["work"]["stalled"], false);
    eventually("all see the stall", || (0..3).all(|at| trio.status(at)["work"]["stalled"] == true));
    for at in 0..3 {
        let (status, finding) = (trio.json(at, "status"), trio.finding(at, "work_stalled"));
        assert!(status["work"]["at"].is_null() && status["work"]["down_s"].as_u64() >= Some(15), "{status}");
        for text in [&status["work"]["why"], &finding["problem"]] {
            assert!(text.as_str().is_some_and(|text| text.contains("its job ended with 3")), "{status} {finding}");
        }
    }
    let status = trio.ask(2, &["status"]).stdout;
    assert!(status.iter().any(|row| row.starts_with("work") && row.contains("nowhere for")), "{status:#?}");
    assert_eq!(trio.ask(2, &["doctor"]).code, 1);
    carol.complaint("of the stall", |line| line.contains("no job or other work has run"));
}

#[test]
fn differing_commands_are_reported_without_their_arguments() {
    let trio = Trio::new();
    let _members = [
        trio.start_job(0, &[], &STAYS),
        trio.start_job(1, &[], &["/bin/sh", "-c", "exec sleep 600", "hunter2"]),
        trio.start_job(2, &[], &["sleep", "600"]),
    ];
    trio.until_works(0);
    eventually("all commands are known", || (0..3).all(|of| trio.candidate(0, of)["program"].is_string()));
    let finding = trio.finding(0, "mixed_commands");
    let problem = finding["problem"].as_str().unwrap_or_default();
    assert!(problem.ends_with("sh (alice, bob); sleep (carol)"), "{finding}");
    let status = trio.ask(0, &["status"]).stdout.join("\n");
    assert!(status.contains("on alice since") && status.contains("eligible, command sleep"), "{status}");
    assert!(!trio.status(0).to_string().contains("hunter2"));
}

#[test]
fn status_names_the_voters_and_no_spare() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    let spare = Launch::new("dave", &trio.group).leader(format!("127.0.0.1:{}", trio.ports[0]));
    let dave = Process::spawn("dave", &mut spare.with("--data-dir", trio.path("dave").display()).json());
    event(&dave, "ready");
    let status = trio.json(0, "status");
    assert_eq!((&status["voter_names"], &status["level"]), (&json!(["alice", "bob", "carol"]), &json!(4)));
    let rows = trio.ask(0, &["status"]).stdout;
    assert!(rows.iter().any(|row| row.starts_with("voters") && row.ends_with(": alice, bob, carol")), "{rows:#?}");
}

#[test]
fn a_waiting_founder_says_where_a_name_leads_and_why_nobody_answers_there() {
    let trio = Trio::new();
    let [own, second, third] = trio.ports;
    let launch = Launch::new("alice", &trio.group).port(own).with("--voters", 3);
    let launch = launch.leader(format!("127.0.0.1:{own}")).leader(format!("127.0.0.1:{second}"));
    let launch = launch.leader(format!("localhost:{third}")).with("--data-dir", trio.path("alice").display());
    let alice = Process::spawn("alice", &mut launch.json());
    alice.complaint("with the causes of its wait", |line| {
        let cause = |start: String| line.split("; ").find(|part| part.starts_with(&start)).unwrap_or_default();
        let (address, name) = (cause(format!("127.0.0.1:{second}: ")), cause(format!("localhost:{third}, which is ")));
        address.contains("nobody listens there") && name.contains(&format!("127.0.0.1:{third}"))
    });
}
