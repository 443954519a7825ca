//! Disks that take no writes are noticed and named, and keep no healthy host out.

use std::fs;

use mesh_tests::http::exchange;
use mesh_tests::places::eventually;
use mesh_tests::{Outcome, Process, ports};
use serde_json::json;

use crate::preload;
use crate::trio::{NAMES, Trio, event};

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_failed_checkpoint_is_reported_like_a_failed_write_and_repeated() {
    let trio = Trio::new();
    let mut command = trio.solo(&["--json"]);
    command.env("LD_PRELOAD", preload::compile("disks/failing.c")).env("FAILING", "failing");
    let alice = Process::spawn("alice", &mut command);
    trio.until_leads(0);

    fs::write(trio.path("failing"), "").unwrap();
    // The database is synced only at a checkpoint, which takes a few megabytes of messages.
    let mut control = trio.connect(0);
    for _ in 0..100 {
        let confirmed = trio.status(0)["confirmed"].as_u64();
        control.ask(&json!({"do": "say", "text": "x".repeat(50_000)})).unwrap();
        eventually("the write has ended", || trio.status(0)["confirmed"].as_u64() > confirmed || has_failed(&trio, 0));
        if has_failed(&trio, 0) {
            break;
        }
    }
    assert!(event(&alice, "disk")["trouble"].as_str().unwrap().contains("I/O error"));
    assert!(first_finding(&trio, 0).contains("the disk of alice is full or has failed"));

    fs::remove_file(trio.path("failing")).unwrap();
    eventually("the disk works again", || !has_failed(&trio, 0));
    trio.until_leads(0);
}

#[test]
fn a_healthy_host_joins_and_stores_the_messages_when_all_disks_have_failed() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    fail_disks(&trio, &[0, 1, 2]);
    eventually("all three are named first", || {
        first_finding(&trio, 1).starts_with("the disks of alice, bob, carol are full or have failed")
    });
    let mut once = trio.shell(1, &["run", "--once", "key", "--wait", "1s"]);
    assert_names(&Outcome::of("once", once.args(["--", "true"])), "the disks of alice, bob, carol are full");

    let _dave = join(&trio, "dave", 1);
    let has_message = |outcome: Outcome| outcome.stdout.concat().contains("only in memory");
    eventually("it has the message", || has_message(trio.home.run("history --control dave.sock")));
    for at in 0..3 {
        assert_ne!(trio.ask(at, &["leader", "--check"]).code, 0);
    }

    // With a second new host, the group can go on without the failed disks.
    let _erin = join(&trio, "erin", 1);
    eventually("the takeover works", || trio.home.run("takeover alice bob carol --control dave.sock").code == 0);
    eventually("the message is confirmed", || {
        let status = trio.home.query("dave", "status");
        status["quorum"] == true && status["unconfirmed"] == 0
    });
    assert!(has_message(trio.home.run("history --control erin.sock")));
}

#[test]
fn a_takeover_waits_for_its_own_disk_without_fixed_voters() {
    let trio = Trio::new();
    let [alice, bob, _carol] = [0, 1, 2].map(|at| trio.start(at, &[]));
    eventually("all three vote", || trio.status(2)["voters"] == 3);
    fail_disks(&trio, &[2]);
    drop((alice, bob));
    eventually("it leads", || trio.status(2)["leader"] == trio.status(2)["id"]);
    assert_names(&trio.ask(2, &["takeover", "alice", "bob"]), "the disk of carol is full or has failed");

    repair_disk(&trio, 2);
    eventually("the takeover works", || trio.ask(2, &["takeover", "alice", "bob"]).code == 0);
}

#[test]
fn a_sole_survivor_with_a_failed_disk_admits_a_member_and_its_takeover_names_the_disk() {
    let trio = Trio::new();
    let [alice, bob, _carol] = trio.found(&[]);
    fail_disks(&trio, &[2]);
    eventually("the leader names the disk first", || first_finding(&trio, 0).contains("the disk of carol is full"));
    drop((alice, bob));
    eventually("the survivor names the disk first", || {
        let finding = first_finding(&trio, 2);
        finding.starts_with("the disk of carol is full or has failed") && finding.contains("lacks alice, bob")
    });

    let _dave = join(&trio, "dave", 2);
    // The right names are refused for lack of members with disks, and the wrong ones in any case.
    for takeover in [&["takeover", "alice", "bob"][..], &["takeover", "alice", "bob", "carol"]] {
        assert_names(&trio.ask(2, takeover), "the disk of carol is full or has failed");
    }

    repair_disk(&trio, 2);
    eventually("the takeover works", || trio.ask(2, &["takeover", "alice", "bob"]).code == 0);
    eventually("there is a quorum again", || trio.status(2)["quorum"] == true);
}

#[test]
fn a_member_with_a_failed_disk_is_not_ready_without_fixed_voters() {
    let trio = Trio::new();
    let page = ports::free();
    let _members = [trio.start(0, &[]), trio.start(1, &[]), trio.start(2, &["--web", &page.to_string()])];
    eventually("all three vote", || trio.status(2)["voters"] == 3);
    let ready = || exchange(page, b"GET /ready HTTP/1.0\r\n\r\n");
    eventually("it is ready", || ready().status == 200);

    fail_disks(&trio, &[2]);
    let answer = ready();
    assert!(answer.status == 503 && answer.body.contains("disk does not work"), "{}", answer.body);
    repair_disk(&trio, 2);
    eventually("it is ready again", || ready().status == 200);
}

/// Lets the writes of these members fail, by taking a file out of their data directories.
fn fail_disks(trio: &Trio, hosts: &[usize]) {
    for at in hosts {
        fs::rename(trio.path(NAMES[*at]).join("lock"), trio.path(&format!("{at}.lock"))).unwrap();
    }
    trio.connect(hosts[0]).ask(&json!({"do": "say", "text": "only in memory"})).unwrap();
    eventually("the writes fail", || hosts.iter().all(|at| has_failed(trio, *at)));
}

fn repair_disk(trio: &Trio, at: usize) {
    fs::rename(trio.path(&format!("{at}.lock")), trio.path(NAMES[at]).join("lock")).unwrap();
}

fn has_failed(trio: &Trio, at: usize) -> bool {
    trio.status(at)["disk"]["fit"] == false
}

/// Starts a member with an empty data directory, and waits until the group has admitted it.
fn join(trio: &Trio, name: &str, through: usize) -> Process {
    let mut command = trio.home.node(["--json", "--voters", "3", "--port", "0", "--group", &trio.group]);
    command.args(["--name", name, "--data-dir", name, "--control", &format!("{name}.sock")]);
    let member = Process::spawn(name, command.arg(format!("--leader=127.0.0.1:{}", trio.ports[through])));
    event(&member, "ready");
    member
}

fn first_finding(trio: &Trio, at: usize) -> String {
    trio.json(at, "doctor")["findings"][0]["problem"].as_str().unwrap_or_default().to_owned()
}

fn assert_names(outcome: &Outcome, disks: &str) {
    assert!(outcome.code != 0 && outcome.stderr.concat().contains(disks), "{outcome:?}");
}
