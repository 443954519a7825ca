//! Backups and exports say when they may be out of date.

use mesh_tests::Outcome;
use mesh_tests::places::eventually;
use rustix::process::Signal;
use serde_json::Value;

use crate::trio::Trio;

#[test]
fn a_copy_is_current_only_if_a_quorum_vouches_for_it() {
    let trio = Trio::new();
    let [alice, bob, carol] = trio.found(&[]);
    let at_carol = |line: &str| trio.ask(2, &line.split(' ').collect::<Vec<_>>());
    assert_eq!(trio.ask(0, &["say", "precious"]).code, 0);
    eventually("a current member exports without a warning", || {
        let export = at_carol("export");
        export.stdout.concat().contains("precious") && export.stderr.is_empty()
    });
    let confirmed = trio.status(0)["confirmed"].as_u64();
    let fresh = reply(&at_carol("backup fresh.db --json"), 0);
    assert!(fresh["current"] == true && fresh["confirmed"].as_u64() >= confirmed, "{fresh}");
    assert_eq!(reply(&check(&trio, "fresh.db"), 0)["current"], true);

    assert!(alice.signal(Signal::KILL) && bob.signal(Signal::KILL));
    eventually("the quorum is lost", || trio.status(2)["quorum"] == false);
    assert_doubts(&at_carol("backup plain.db --json"), 1, "add --stale");
    assert_doubts(&check(&trio, "plain.db"), 0, "could not be shown to be current");
    assert_doubts(&at_carol("backup rescue.db --stale --json"), 0, "may lack the latest changes");
    assert_doubts(&at_carol("backup strict.db --files saved --require-current --json"), 1, "is written, but");
    assert_doubts(&check(&trio, "strict.db"), 0, "could not be shown to be current");
    let export = at_carol("export");
    assert!(export.code == 0 && export.stdout.concat().contains("precious"), "{export:?}");
    assert!(export.stderr.concat().contains("may lack the latest messages"), "{export:?}");

    assert!(carol.signal(Signal::KILL));
    assert_doubts(&at_carol("backup unproven.db --from carol --json"), 0, "--from");
    assert_doubts(&at_carol("backup stopped.db --from carol --require-current --json"), 1, "--from");
    assert_doubts(&check(&trio, "stopped.db"), 0, "could not be shown to be current");
}

#[test]
fn a_leader_that_has_not_noticed_its_isolation_does_not_vouch_for_itself() {
    let trio = Trio::new();
    let [_alice, others @ ..] = trio.found(&[]);
    assert!(others.iter().all(|member| member.signal(Signal::STOP)));
    let backup = trio.ask(0, &["backup", "copy.db", "--json"]);
    assert!(others.iter().all(|member| member.signal(Signal::CONT)));
    assert_doubts(&backup, 1, "may lack the latest changes");
}

fn check(trio: &Trio, file: &str) -> Outcome {
    Outcome::of("restore", &mut trio.home.node(["restore", file, "--check", "--json"]))
}

#[track_caller]
fn reply(outcome: &Outcome, code: i32) -> Value {
    assert_eq!(outcome.code, code, "{outcome:?}");
    serde_json::from_str(&outcome.stdout.concat()).unwrap()
}

#[track_caller]
fn assert_doubts(outcome: &Outcome, code: i32, why: &str) {
    assert!(reply(outcome, code)["current"] == false && outcome.stderr.concat().contains(why), "{outcome:?}");
}
