//! `--join-only`.

use mesh_tests::places::eventually;
use mesh_tests::{Launch, Process, ports};
use rustix::process::Signal;

use crate::trio::{Trio, event, fails};

#[test]
fn replicas_that_only_join_say_for_whom_they_wait_and_found_nothing() {
    let trio = Trio::new();
    let start = |at| {
        let mut command = trio.command(at, &["--json", "--voters=3", "--join-timeout=0.1"]);
        Process::spawn("replica", command.env("FOLKMOOT_JOIN_ONLY", "1"))
    };
    let replicas = [0, 1, 2].map(start);
    // Once the other two have answered, the reason no longer has an error for them. Founders would begin at that point.
    let [_, bob, carol] = trio.ports;
    let reason = format!(
        "waiting for a member of the group at 127.0.0.1:{bob}, 127.0.0.1:{carol}, because --join-only forbids founding one"
    );
    eventually("alice says for whom she waits", || trio.ask(0, &["status"]).stderr.concat().contains(&reason));
    assert!(replicas.iter().all(|replica| replica.is_running() && replica.stdout().is_empty()));
}

#[test]
fn a_member_that_only_joins_outlasts_its_timeout_and_later_opens_its_stored_group_alone() {
    let (trio, port) = (Trio::new(), ports::free());
    let member = |name: &str| {
        let mut command = trio.home.node(["--json", "--name", name, "--data-dir", name, "--group", &trio.group]);
        command.arg("--control=none");
        command
    };
    let joiner = ["--port=0", "--join-only", "--join-timeout=0.1"];
    let bob = Process::spawn("bob", member("bob").args(joiner).arg(format!("--leader=127.0.0.1:{port}")));
    bob.complaint("for whom he waits", |line| line.contains("waiting for a member") && line.contains("nobody listens"));
    let alice = Process::spawn("alice", member("alice").arg(format!("--port={port}")));
    event(&bob, "ready");
    bob.write(b"{\"do\":\"say\",\"text\":\"hello\"}\n");
    event(&bob, "confirmed");
    for member in [alice, bob] {
        assert!(member.signal(Signal::TERM));
        assert_eq!(member.exit_code(), 0);
    }

    event(&Process::spawn("bob", member("bob").args(joiner)), "ready");
}

#[test]
fn a_member_that_only_joins_needs_an_address_or_a_stored_group() {
    let trio = Trio::new();
    let advice = "--join-only needs a group to join, and this member knows none";
    fails(&Process::spawn("voter", &mut trio.solo(&["--headless", "--join-only"])), 2, advice);
    fails(&Process::spawn("chat", &mut Launch::new("alice", &trio.group).switch("--join-only").json()), 2, advice);
}
