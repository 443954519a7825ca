//! `--observer`, for the hosts of applications.

use std::process::Command;

use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Outcome, Process, doctor};
use rustix::process::Signal;
use serde_json::json;

use crate::preload::SLOW_CLOCK;
use crate::trio::{Trio, event, fails};

#[test]
fn an_observer_takes_locks_and_keys_but_no_seat_and_no_guard() {
    let trio = Trio::new();
    let [_alice, _bob, carol] = trio.found(&["--locks"]);
    // The settings of `init` have `--voters`, and an observer works with or without that.
    let apps = [("app1", &["--voters", "3"][..]), ("app2", &[])].map(|(name, options)| {
        let app =
            Process::spawn(name, newcomer(&trio, name).env("FOLKMOOT_OBSERVER", "1").arg("--locks").args(options));
        event(&app, "ready");
        app
    });
    stop(&carol);
    eventually("carol's seat stays hers", || trio.status(0)["missing"] == json!(["carol"]));

    for name in ["app1", "app2"] {
        assert_eq!(ask(&trio, name, &["lock", "mail"], &["--", "echo", "held"]).stdout, ["held"]);
        assert_eq!(ask(&trio, name, &["run", "--once", name], &["--", "echo", "ran"]).stdout, ["ran"]);
        let status = trio.home.query(name, "status");
        assert_eq!((&status["observer"], &status["voter_names"]), (&json!(true), &json!(["alice", "bob", "carol"])));
    }
    let refusal = trio.home.ask("app1", &json!({"do": "lead"}));
    assert_eq!(refusal["code"], "observer");
    drop(apps);
}

#[test]
fn a_voter_that_restarts_as_an_observer_is_told_how_to_give_up_its_seat() {
    let trio = Trio::new();
    let [_alice, _bob, carol] = trio.found(&[]);
    stop(&carol);
    let carol = trio.start(2, &["--observer"]);
    event(&carol, "ready");
    assert!(trio.ask(2, &["status"]).stdout.concat().contains("observer, but still a voter"));
    let doctor = || trio.ask(0, &["doctor"]).stdout.concat();
    eventually("doctor says so too", || doctor().contains("carol runs as an observer, but is still a voter"));

    let spare = Process::spawn("dave", &mut newcomer(&trio, "dave"));
    event(&spare, "ready");
    eventually("dave has caught up", || trio.home.query("dave", "status")["confirmed"] == trio.status(0)["confirmed"]);
    stop(&carol);
    let carol = trio.start(2, &["--observer"]);
    event(&carol, "ready");
    eventually("dave has the seat", || trio.status(2)["voter_names"] == json!(["alice", "bob", "dave"]));
    eventually("all is well", || doctor::finds_nothing(&trio.ask(0, &["doctor"])));
}

#[test]
fn an_observer_needs_a_group_with_fixed_voters_and_runs_no_job() {
    let trio = Trio::new();
    fails(&trio.start_job(0, &["--observer"], &["true"]), 2, "an observer never runs the job");
    fails(
        &Process::spawn("alone", &mut trio.solo(&["--headless", "--observer"])),
        2,
        "--observer never founds a group",
    );

    let chat = Cluster::of(["ana"]);
    for launch in [chat.on_disk("app1"), chat.diskless("app2")] {
        let refused = launch.switch("--observer").run();
        let why = "--observer needs a group with fixed voters";
        assert!(refused.code == 2 && refused.stderr.concat().contains(why), "{refused:?}");
    }
    // With `--voters`, it does not even join.
    let refused = chat.on_disk("app3").switch("--observer").with("--voters", 3).with("--join-timeout", 1).run();
    assert!(refused.code == 4 && refused.stderr.concat().contains("runs without --voters"), "{refused:?}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn doctor_checks_the_clock_of_a_headless_observer() {
    let trio = Trio::new();
    let _voters = trio.found(&[]);
    let mut command = newcomer(&trio, "app");
    let app = Process::spawn("app", command.args(["--observer", "--headless"]).env("LD_PRELOAD", &*SLOW_CLOCK));
    event(&app, "ready");
    eventually("its clock is reported", || {
        let report = trio.json(0, "doctor");
        let mut findings = report["findings"].as_array().into_iter().flatten();
        findings.any(|finding| finding["kind"] == "clock_skew" && finding["members"][0] == "app")
    });
}

#[test]
fn an_observer_that_reaches_no_voter_is_not_told_to_take_over() {
    let trio = Trio::new();
    let voters = trio.found(&[]);
    let app = Process::spawn("app", newcomer(&trio, "app").arg("--observer"));
    event(&app, "ready");
    eventually("it knows the voters", || trio.home.query("app", "status")["voters"] == 3);
    assert!(voters.iter().all(|voter| voter.signal(Signal::KILL)));

    let doctor = || ask(&trio, "app", &["doctor"], &[]).stdout.concat();
    eventually("it advises a backup", || doctor().contains("make a backup here with --stale"));
    assert!(!doctor().contains("run `folkmoot takeover`"), "{}", doctor());
    assert_eq!(ask(&trio, "app", &["backup", "rescue.db", "--stale"], &[]).code, 0);
}

#[test]
fn a_lock_that_cannot_be_granted_yet_points_to_no_holder() {
    let trio = Trio::new();
    let [alice, _bob, _carol] = trio.found(&[]);
    stop(&alice);
    let alice = trio.start(0, &["--locks"]);
    event(&alice, "ready");
    eventually("alice has a quorum", || trio.status(0)["quorum"] == true);
    let late = ask(&trio, "alice", &["lock", "mail", "--wait", "1s"], &["--", "true"]);
    assert!(late.code == 75 && late.stderr.concat().contains("locks do not work in this group yet"), "{late:?}");
}

#[test]
fn an_absent_observer_is_removed_without_a_quorum_even_after_a_restart() {
    let trio = Trio::new();
    let [alice, bob, carol] = trio.found(&[]);
    let app = Process::spawn("app", newcomer(&trio, "app").arg("--observer"));
    let id = event(&app, "ready")["id"].clone();
    stop(&app);
    drop([bob, carol]);
    stop(&alice);
    let alice = trio.start(0, &[]);
    event(&alice, "ready");
    eventually("alice misses both", || trio.status(0)["missing"].as_array().is_some_and(|it| it.len() == 2));

    let reply = trio.ask(0, &["remove", "app"]).expect_success("the removal");
    assert!(reply.contains("do not know of this yet"), "{reply}");
    assert_eq!(trio.status(0)["barred"], json!([{"id": id, "name": "app"}]));
}

#[test]
fn an_answer_names_a_voter_that_has_left_but_no_such_observer() {
    let trio = Trio::new();
    let [_alice, _bob, carol] = trio.found(&[]);
    let app = Process::spawn("app", newcomer(&trio, "app").arg("--observer"));
    event(&app, "ready");
    let members = || trio.json(0, "members")["members"].as_array().map(Vec::len);
    eventually("alice has met it", || members() == Some(4));
    stop(&app);
    stop(&carol);
    eventually("both have left", || members() == Some(2));

    let reply = trio.home.ask("alice", &json!({"do": "room", "new": "db"}));
    let unreached = reply["unreached"].as_array().expect("the room is open");
    assert!(unreached.contains(&json!("carol")) && !unreached.contains(&json!("app")), "{reply}");
}

/// Returns the command of a further member with a data directory.
pub(crate) fn newcomer(trio: &Trio, name: &str) -> Command {
    let mut command = trio.home.node(["--json", "--name", name, "--data-dir", name, "--group", &trio.group]);
    command.args(["--port", "0", "--control", &format!("{name}.sock")]);
    command.args(trio.ports.map(|port| format!("--leader=127.0.0.1:{port}")));
    command
}

/// Runs a subcommand at a member, with the command that it is to run behind the options.
fn ask(trio: &Trio, member: &str, words: &[&str], command: &[&str]) -> Outcome {
    Outcome::of(words[0], trio.home.shell(member, words).args(command))
}

fn stop(member: &Process) {
    assert!(member.signal(Signal::TERM));
    assert_eq!(member.exit_code(), 0);
}
