//! Faults one after the other, while load balancers ask every member if it leads.
//!
//! The simulator's `schedules::networks` bounds the time without a leader. `CHAOS_SEED` replays a run, and
//! `CHAOS_SECONDS` makes it longer.

use std::env;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, until_nobody_misses, until_voters};
use mesh_tests::watch::{Watch, contradictions};
use mesh_tests::{Cluster, Launch, Seed, ports};
use rand::RngExt as _;

/// The duration of a run by default, in seconds.
const SECONDS: u64 = 15;

const NAMES: [&str; 5] = ["alice", "bob", "carol", "dave", "erin"];

fn now() -> Duration {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later than 1970")
}

#[test]
fn whatever_fails_one_member_says_that_it_leads_and_never_two() {
    let seconds = env::var("CHAOS_SECONDS").map_or(SECONDS, |text| text.parse().expect("CHAOS_SECONDS is a number"));
    let seed = Seed::from_env("CHAOS_SEED");
    eprintln!("CHAOS_SEED={} CHAOS_SECONDS={seconds}", seed.number());
    let (mut random, began) = (seed.generator(), Instant::now());
    let mut mesh = Cluster::empty();
    let launches: Vec<_> = NAMES.iter().map(|name| mesh.launch(name).with("--web", ports::free())).collect();
    launches.iter().for_each(|launch| start(&mut mesh, launch));
    until_voters(&mesh, 5);
    let watch = |name: &&str| Watch::start(name, &[], Visitor::owner(mesh.peer(name)).port(), "/leader");
    let watches: Vec<_> = NAMES.iter().map(watch).collect();
    let mut faults = 0;
    while began.elapsed() < Duration::from_secs(seconds) {
        // Most faults are the leader's.
        let leader = mesh.agree().name;
        let name = if random.random_bool(0.7) { leader } else { NAMES[random.random_range(0..5)].to_owned() };
        let (peer, dies) = (mesh.peer(&name), random.random_bool(0.5));
        if dies {
            peer.kill();
        } else {
            peer.stop();
        }
        let successor = mesh.agree().name;
        let agreed_at = now();
        let watch = watches.iter().find(|watch| watch.name() == successor).expect("each member is watched");
        eventually(&format!("{successor} says that it leads without {name}"), || watch.says_yes_after(agreed_at));
        if dies {
            let launch = launches.iter().find(|launch| launch.name() == name).expect("it was started before");
            start(&mut mesh, launch);
        } else {
            peer.resume();
        }
        mesh.agree();
        until_voters(&mesh, 5);
        until_nobody_misses(&mesh);
        faults += 1;
    }
    let answers: usize = watches.iter().map(Watch::count).sum();
    eprintln!("{faults} faults, {answers} answers");
    assert_eq!(contradictions(&watches), Vec::<String>::new());
}

/// Starts a member that joins through any that lives.
fn start(mesh: &mut Cluster, launch: &Launch) {
    let others: Vec<_> = mesh.live().iter().map(|peer| peer.address()).collect();
    let launch = others.into_iter().fold(launch.clone(), Launch::leader);
    mesh.start(launch).ready();
}
