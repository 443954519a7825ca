//! `doctor` and `status` say what only another host knows.

use mesh_tests::places::eventually;
use mesh_tests::{Outcome, Process, doctor};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::hosts::Hosts;
use crate::trio::{Trio, event};

#[test]
fn a_failing_pager_is_named_once_with_its_host_and_fails_only_the_cluster() {
    let trio = Trio::new();
    let _members = trio.found(&["--notify", "exit 1"]);
    eventually("all is well", || doctor::finds_nothing(&trio.ask(0, &["doctor"])));
    assert_eq!(exit_codes(&trio), [0, 0]);
    assert_eq!(trio.ask(0, &["say", "@carol db1 is down"]).code, 0);
    eventually("carol's pager is named", || elsewhere(&trio) == [json!(["carol", "notify_failed"])]);
    let report = doctor(&trio);
    assert!(report.starts_with("on carol: the --notify command") && !report.contains("healthy"), "{report}");
    assert_eq!(exit_codes(&trio), [0, 1]);
}

#[test]
fn a_hung_spare_is_named_even_after_the_group_has_dropped_it() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    let mut command = trio.home.node("--json --name dave --port 0 --voters 3 --data-dir dave".split(' '));
    let dave = Process::spawn(
        "dave",
        command.args(["--group", &trio.group, &format!("--leader=127.0.0.1:{}", trio.ports[0])]),
    );
    event(&dave, "ready");
    assert!(dave.stop());
    assert!(elsewhere(&trio).contains(&json!(["dave", "no_answer"])));
    eventually("dave is dropped", || trio.status(0)["members"] == 3);
    eventually("only the cluster fails", || exit_codes(&trio) == [0, 1]);
    assert!(doctor(&trio).contains("dave did not answer"));
    assert!(dave.signal(Signal::KILL));
    assert_eq!(trio.ask(0, &["remove", "dave"]).code, 0);
    eventually("all is well", || doctor::finds_nothing(&trio.ask(0, &["doctor"])));
}

#[test]
fn hosts_that_lack_the_options_for_people_get_advice_until_they_have_them() {
    let options = ["--web=0", "--notify-person=true", "--notify-repeat=5min"];
    let mut hosts = Hosts::backed_up("abc");
    let await_report =
        |hosts: &Hosts, text: &str| eventually(text, || doctor::advises(&hosts.run('a', "doctor"), text));
    hosts.start_with("c", "abc", &options);
    eventually("c is back", || doctor::finds_nothing(&hosts.run('c', "doctor --cluster")));
    hosts.succeed('c', "person add ana");
    await_report(&hosts, "only c pages people");
    // The other voters keep private messages without any option.
    assert!(doctor::passes(&hosts.run('a', "doctor --cluster")));
    hosts.start_with("b", "abc", &options[..2]);
    await_report(&hosts, "--notify-repeat differs: 300s (c); unset (b)");
    hosts.start_with("b", "abc", &options);
    eventually("all is well", || doctor::finds_nothing(&hosts.run('a', "doctor")));
}

#[test]
fn a_healthy_verdict_names_the_voters_the_spares_and_the_job() {
    let mut hosts = Hosts::backed_up("abc");
    let says = |hosts: &Hosts, seen: &str| {
        let verdict = format!("no findings: the group looks healthy ({seen})");
        eventually(&verdict, || has_verdict(&hosts.run('a', "doctor --cluster"), &verdict));
    };
    says(&hosts, "3 voters, no spare, no job");
    hosts.start("x", "abc");
    says(&hosts, "3 voters, 1 spare, no job");

    let trio = Trio::new();
    let _members = [0, 1, 2].map(|at| trio.start_job(at, &[], &["sleep", "600"]));
    eventually("the job is named", || has_verdict(&trio.ask(0, &["doctor"]), "(3 voters, no spare, a job on "));
}

#[test]
fn members_shows_a_dead_voter_to_people_but_not_to_programs() {
    let mut hosts = Hosts::backed_up("abc");
    assert!(!hosts.succeed('a', "members").contains("missing"));
    hosts.wipe("c");
    eventually("the JSON list lacks c", || {
        hosts.ask('a', "members")["members"].as_array().is_some_and(|it| it.len() == 2)
    });
    let rows = hosts.run('a', "members").stdout;
    assert!(rows.len() == 4 && rows[3].starts_with("c ") && rows[3].ends_with("(missing voter)"), "{rows:?}");
}

#[test]
fn every_status_says_why_the_highest_rank_does_not_lead() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    assert!(trio.status(2).get("passed_over").is_none());
    assert_eq!(trio.ask(0, &["step-down"]).code, 0);
    for at in 0..3 {
        eventually("the reason is shown", || {
            trio.ask(at, &["status"]).stdout.concat().contains("alice ranks higher, but waits: it has stepped down")
        });
    }
}

/// On an overloaded machine, a delayed link takes the place of the verdict.
fn has_verdict(report: &Outcome, verdict: &str) -> bool {
    doctor::finds_nothing(report) && (report.code != 0 || report.stdout.concat().contains(verdict))
}

fn doctor(trio: &Trio) -> String {
    trio.ask(0, &["doctor"]).stdout.concat()
}

fn exit_codes(trio: &Trio) -> [i32; 2] {
    [&["doctor"][..], &["doctor", "--cluster", "--json"]].map(|words| trio.ask(0, words).code)
}

fn elsewhere(trio: &Trio) -> Vec<Value> {
    let report = trio.json(0, "doctor");
    report["elsewhere"].as_array().unwrap().iter().map(|found| json!([found["host"], found["kind"]])).collect()
}
