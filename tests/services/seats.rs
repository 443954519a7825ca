//! The seats and the lead stay with the servers, whatever the hosts of applications do.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;

use mesh_tests::places::{eventually, eventually_within};
use mesh_tests::{Process, program};
use rustix::process::Signal;
use serde_json::json;

use crate::faults::{HOSTS, RECOVERY, Site};
use crate::trio::{Trio, event};

#[test]
fn a_server_takes_its_seat_back_from_an_application_host() {
    let trio = Trio::new();
    let [_alice, _bob, carol] = trio.found(&[]);
    let app = Process::spawn("app", &mut application_host(&trio));
    event(&app, "ready");
    stop(&carol);
    let seated = |names| eventually_within(RECOVERY, "the seat moves", || trio.status(0)["voter_names"] == names);
    seated(json!(["alice", "app", "bob"]));

    let _carol = trio.start(2, &["--voters", "3"]);
    seated(json!(["alice", "bob", "carol"]));
}

#[test]
fn a_member_that_never_founds_does_not_delay_the_founding() {
    for option in ["--observer", "--join-only"] {
        let trio = Trio::new();
        // The priority puts it first among the newcomers, as a low id would by chance.
        let app = Process::spawn("app", application_host(&trio).args([option, "--priority", "9"]));
        app.complaint("it waits", |line| line.contains("waiting for a member of the group"));
        // At the end of their time to join, the founders would go on in any case.
        let founders = [0, 1, 2].map(|at| trio.start(at, &["--voters", "3", "--join-timeout", "600"]));
        eventually_within(RECOVERY, "the group forms", || trio.status(0)["members"] == 4);
        assert!(founders.iter().all(Process::is_running));
    }
}

#[test]
fn an_emptied_sole_voter_joins_its_spare_instead_of_founding_again() {
    let trio = Trio::new();
    let own_address = format!("127.0.0.1:{}", trio.ports[0]);
    let first = Process::spawn("alice", &mut sole_founder(&trio));
    trio.until_leads(0);
    let bob = trio.start(1, &["--voters", "1"]);
    event(&bob, "ready");
    eventually("alice knows of the spare", || {
        trio.ask(0, &["doctor"]).stdout.concat().contains("lists no other member")
    });
    stop(&first);
    trio.until_leads(1);
    fs::remove_dir_all(trio.path("alice")).unwrap();

    // This stands for a long pause between two of the spare's dials.
    assert!(bob.stop());
    let second = Process::spawn("alice", sole_founder(&trio).args(["--leader", &own_address]));
    second.complaint("it listens", |line| line.contains("listening for a few seconds"));
    assert!(bob.signal(Signal::CONT));
    eventually_within(RECOVERY, "they are one group", || trio.status(0)["members"] == 2);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_sole_founder_that_hears_no_spare_founds_its_group_however_short_its_join_timeout() {
    let trio = Trio::new();
    let own_address = format!("127.0.0.1:{}", trio.ports[0]);
    let alice = Process::spawn("alice", sole_founder(&trio).args(["--leader", &own_address, "--join-timeout", "1"]));
    alice.complaint("it listens", |line| line.contains("listening for a few seconds"));
    eventually_within(RECOVERY, "it leads", || trio.ask(0, &["leader", "--check"]).code == 0);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn observers_that_return_from_a_partition_leave_the_job_alone() {
    let Some(site) = Site::of(HOSTS.len()) else { return };
    let (servers, observers) = HOSTS.split_at(3);
    let start = |host: &str, mode: &str, job: &[&str]| {
        let [launcher, within @ ..] = site.network.within(host);
        let mut command = site.home.command(launcher);
        let line = format!(
            "{mode} --name {host} --bind {} --secret-file secret --voters 3 --data-dir {host} --control {host}.sock \
             --timeout 4s",
            site.network.address(host)
        );
        command.args(within).arg(program::node()).args(line.split(' '));
        command.args(servers.iter().map(|server| format!("--leader={}", site.address(server))));
        Process::spawn(host, command.args(job))
    };
    let all = |what: &str, hosts: &[&str], holds: &dyn Fn(&str) -> bool| {
        eventually_within(RECOVERY, what, || hosts.iter().all(|host| holds(host)));
    };
    let has_members = |host: &str, count: usize| site.home.query(host, "status")["members"] == count;
    let leader_of = |host: &str| site.home.query(host, "leader")["name"].as_str().unwrap_or_default().to_owned();
    let journal = || fs::read_to_string(site.path("journal")).unwrap_or_default();

    let job = "trap 'echo stopped >>journal; exit' TERM; echo $FOLKMOOT_NAME >>journal; sleep 600 & wait";
    let job = ["--", "sh", "-c", job];
    let mut members = BTreeMap::from_iter(servers.iter().map(|host| (*host, start(host, "run --on-leader", &job))));
    all("the servers found the group", servers, &|host| has_members(host, 3) && journal().ends_with('\n'));
    let before = journal();
    let worker = before.lines().last().unwrap();
    // With one server off, both sides have two members, and the observers would win by their priority.
    members.remove(servers.iter().find(|server| **server != worker).unwrap());
    let servers: Vec<_> = members.keys().copied().collect();
    members.extend(observers.iter().map(|host| (*host, start(host, "--headless --observer --priority 9", &[]))));
    let everybody: Vec<_> = members.keys().copied().collect();
    all("the observers join", &everybody, &|host| has_members(host, 4));

    site.network.split(&servers, observers);
    all("the observers elect one of themselves", observers, &|host| observers.contains(&&*leader_of(host)));
    all("each side has lost the other", &everybody, &|host| has_members(host, 2));
    site.network.mend();
    all("the sides are one", &everybody, &|host| has_members(host, 4) && servers.contains(&&*leader_of(host)));
    assert_eq!((leader_of(worker).as_str(), journal()), (worker, before.clone()));
}

/// Returns the command of a member with a data directory that lists the three servers, and not itself.
fn application_host(trio: &Trio) -> Command {
    let mut command = trio.home.node(["--json", "--name", "app", "--data-dir", "app", "--group", &trio.group]);
    command.args(["--voters", "3", "--port", "0", "--control", "app.sock"]);
    command.args(trio.ports.map(|port| format!("--leader=127.0.0.1:{port}")));
    command
}

/// Returns the command of alice as the only voter, without any `--leader`.
fn sole_founder(trio: &Trio) -> Command {
    let mut command = trio.home.node(["--headless", "--name", "alice", "--data-dir", "alice", "--group", &trio.group]);
    command.args(["--voters", "1", "--port", &trio.ports[0].to_string(), "--control", "alice.sock"]);
    command.args(["--priority", "3"]);
    command
}

fn stop(member: &Process) {
    assert!(member.signal(Signal::TERM));
    assert_eq!(member.exit_code(), 0);
}
