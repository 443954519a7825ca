//! The deploys that `docs/guide/deploying.md` calls safe, and its way out of one that is not.

use std::fs;

use folkmoot::Name;
use mesh_tests::places::eventually;
use mesh_tests::{Outcome, Process, Seed, doctor, ports, program};
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, rngs::SmallRng};
use rustix::process::Signal;

use super::platform::Platform;
use crate::load::Kind;
use crate::trio::{NAMES, Trio};

/// The safe rows of the guide's table.
const ROWS: [fn(&mut Platform, &mut SmallRng); 4] = [restart_each, roll, blue_green, scale];

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_new_set_works_after_the_old_set_has_stopped_at_once() {
    let _turn = Kind::Heavy.wait();
    let mut platform = Platform::found();
    let old = platform.names();
    platform.add(3);
    platform.set_sync_time(150);
    platform.stop(&old);
    platform.await_work();
}

/// `DEPLOYS` sets the number of deploys of each kind, and `DEPLOY_SEED` repeats a run.
#[test]
#[ignore = "takes a minute: scripts/check endurance"]
fn random_deploys_never_have_two_workers_or_need_a_takeover() {
    let _turn = Kind::Heavy.wait();
    let seed = Seed::from_env("DEPLOY_SEED");
    println!("to repeat: DEPLOY_SEED={}", seed.number());
    let rounds = std::env::var("DEPLOYS").map_or(2, |count| count.parse().unwrap());
    std::thread::scope(|threads| {
        for deploy in ROWS {
            threads.spawn(move || {
                let mut dice = seed.generator();
                let mut platform = Platform::found();
                for _ in 0..rounds {
                    platform.set_sync_time(*[0, 50, 150, 250].choose(&mut dice).unwrap());
                    deploy(&mut platform, &mut dice);
                    platform.await_work();
                }
                println!("{rounds} deploys passed, with work under {} leases", platform.leases());
            });
        }
    });
}

#[test]
fn a_leader_gives_its_seat_away_while_its_job_is_still_stopping() {
    let trio = Trio::new();
    let job = ["sh", "-c", "trap 'until test -e done; do sleep 0.05; done; exit' TERM; touch runs; sleep 600 & wait"];
    let members = [0, 1, 2].map(|at| trio.start_job(at, &["--stop-after", "60"], &job));
    trio.until_leads(0);
    eventually("the job runs", || trio.path("runs").exists());
    let mut spare = trio.home.node(["--headless", "--name=dora", "--port=0", "--data-dir=dora", "--control=none"]);
    let _spare =
        Process::spawn("dora", spare.args(["--group", &trio.group, &format!("--leader=127.0.0.1:{}", trio.ports[1])]));
    eventually("dora has joined", || trio.status(1)["members"] == 4);

    assert!(members[0].signal(Signal::TERM));
    eventually("dora has the seat", || {
        let status = trio.ask(1, &["status"]).stdout;
        status.iter().any(|line| line.starts_with("voters") && line.contains("dora") && !line.contains(NAMES[0]))
    });
    assert!(members[0].is_running());
    fs::write(trio.path("done"), "").unwrap();
    members[0].exit_code();
    trio.until_leads(1);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_visiting_member_shows_the_status_of_an_embedded_group_and_takes_over() {
    let _turn = Kind::Heavy.wait();
    let mut platform = Platform::found();
    let mut visitor = program::clean(program::node());
    let socket = platform.path("admin.sock");
    visitor.args(["--headless", "--name=admin", &format!("--port={}", ports::free()), "--control"]).arg(&socket);
    let _visitor = Process::spawn("admin", visitor.arg(format!("--leader=127.0.0.1:{}", platform.replicas[0].port)));
    let ask = |words: &[&str]| Outcome::of(words[0], program::command(words).arg("--control").arg(&socket));
    let quorum_is = |answer: &str| {
        let says_so = |line: &String| line.strip_prefix("quorum").is_some_and(|rest| rest.trim().starts_with(answer));
        eventually(&format!("the quorum is {answer}"), || ask(&["status"]).stdout.iter().any(says_so));
    };
    quorum_is("yes");
    eventually("doctor passes", || doctor::passes(&ask(&["doctor", "--cluster"])));

    // Two of the three are scaled away although there is no spare, and their disks go with them.
    let lost = platform.names().split_off(1);
    platform.stop(&lost);
    quorum_is("no");
    assert_eq!(ask(&["doctor", "--cluster"]).code, 1);
    platform.add_unready(2);
    let lost: Vec<_> = lost.iter().map(|name| Name::from_host_name(name).unwrap().to_string()).collect();
    eventually("the takeover succeeds", || ask(&["takeover", &lost[0], &lost[1]]).code == 0);
    platform.await_work();
}

/// Fixed hosts, or a StatefulSet: each replica restarts with its disk.
fn restart_each(platform: &mut Platform, dice: &mut SmallRng) {
    let mut names = platform.names();
    names.shuffle(dice);
    names.iter().for_each(|name| platform.restart(name));
}

/// A rolling update: a new replica becomes ready before each old one stops.
fn roll(platform: &mut Platform, dice: &mut SmallRng) {
    let mut old = platform.names();
    old.shuffle(dice);
    for name in old {
        platform.add(1);
        platform.stop(&[name]);
    }
}

fn blue_green(platform: &mut Platform, _: &mut SmallRng) {
    let old = platform.names();
    platform.add(3);
    platform.stop(&old);
}

/// Scales out, and then stops any of the replicas at once, except for three.
fn scale(platform: &mut Platform, dice: &mut SmallRng) {
    platform.add(dice.random_range(1..=4));
    let mut names = platform.names();
    names.shuffle(dice);
    platform.stop(&names[3..]);
}
