//! A store and a job whose voters grow and shrink, amid kills and losses of power.
//!
//! `POWER_LOSSES` sets the least number of losses for each, and `SERVICE_SEED` repeats the choice of faults.

use std::collections::BTreeMap;
use std::net::TcpStream;
use std::process::Command;
use std::thread;

use mesh_tests::Seed;
use mesh_tests::places::eventually_within;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rustix::process::Signal;
use serde_json::json;

use super::rack::Rack;
use crate::faults::{HOSTS, RECOVERY};
use crate::linearizable::clients::Clients;
use crate::one_at_a_time::journal::{self, JOB};

/// The numbers of voters that follow a sole founder. A power loss follows each.
const ROUND: [usize; 4] = [3, 5, 3, 1];

/// The most syncs that a victim may begin once a change is requested. After more, the change would often be over.
const MAX_SYNCS: usize = 3;

trait Service {
    fn command(rack: &Rack, host: &str) -> Command;

    /// Asks a member for a number of voters, and returns true if the change is complete.
    fn change(rack: &Rack, host: &str, voters: usize) -> bool;

    /// Waits until the service works with all its members, and with this many voters if that is settled.
    fn until_works(&self, rack: &Rack, voters: Option<usize>);
}

impl Service for Clients<'_> {
    fn command(rack: &Rack, host: &str) -> Command {
        rack.kv(host)
    }

    fn change(rack: &Rack, host: &str, voters: usize) -> bool {
        rack.ask_kv(host, &format!("voters {voters}")) == "ok"
    }

    fn until_works(&self, rack: &Rack, voters: Option<usize>) {
        for host in rack.hosts {
            rack.until("each member writes", || self.write_a_new_key(host) && rack.ask_kv(host, "missing") == "0");
        }
        if let Some(voters) = voters {
            rack.until("the change has lasted", || rack.ask_kv("a", "voters") == voters.to_string());
            rack.add_ballast(150);
        }
    }
}

struct Job;

impl Service for Job {
    fn command(rack: &Rack, host: &str) -> Command {
        let mut command = rack.node(host, "run --on-leader --voters 1 --stop-after 0.3");
        command.args(["--", "sh", "-c", JOB, "obeys"]);
        command
    }

    fn change(rack: &Rack, host: &str, voters: usize) -> bool {
        rack.try_ask(host, &json!({ "do": "voters", "count": voters }))["event"] == "reply"
    }

    fn until_works(&self, rack: &Rack, voters: Option<usize>) {
        rack.until_whole();
        rack.until("a job runs", || journal::latest(rack.home()).is_some_and(|run| run.works()));
        journal::check(rack.home(), &[]);
        if let Some(voters) = voters {
            rack.until("the change has lasted", || rack.ask("a", &json!({ "do": "status" }))["voters"] == voters);
        }
    }
}

fn dice() -> SmallRng {
    let seed = Seed::from_env("SERVICE_SEED");
    println!("SERVICE_SEED={}", seed.number());
    seed.generator()
}

/// Returns some hosts, and more often than not all, in a random order.
fn victims(dice: &mut SmallRng) -> Vec<&'static str> {
    let mut hosts = HOSTS.to_vec();
    hosts.shuffle(dice);
    hosts.truncate(dice.random_range(1..=2 * HOSTS.len()));
    hosts
}

/// Cuts the power. Half of the time, some unsynced files and directories have reached the disk all the same.
fn cut_power(rack: &mut Rack, hosts: &[&str], dice: &mut SmallRng) {
    let (share, mut luck) = ([0.0, 0.5][dice.random_range(0..2)], SmallRng::from_rng(dice));
    println!("{hosts:?} lose power, with a share of {share} flushed");
    rack.cut_power(hosts, |_| luck.random_bool(share));
}

/// Asks the first victim for a change, and kills each at one of its next syncs, or else soon after another has died.
fn interrupt_change<S: Service>(rack: &mut Rack, voters: usize, victims: &[&str], dice: &mut SmallRng) {
    victims.iter().for_each(|host| rack.disk(host).kill_at(dice.random_range(1..=MAX_SYNCS), "*-wal"));
    let has_struck = || victims.iter().any(|host| !rack.member(host).is_running());
    thread::scope(|scope| {
        let is_over = || has_struck() || S::change(rack, victims[0], voters);
        let asker = scope.spawn(move || eventually_within(RECOVERY, "the change begins", is_over));
        eventually_within(RECOVERY, "a victim dies", || has_struck() || asker.is_finished());
        println!("{victims:?} are killed on the way to {voters} voters, at a sync: {}", has_struck());
        victims.iter().for_each(|host| _ = rack.member(host).signal(Signal::KILL));
    });
    rack.kill(victims);
}

fn resume<S: Service>(rack: &mut Rack, service: &S, voters: Option<usize>) {
    rack.start(S::command);
    service.until_works(rack, voters);
}

fn grow_and_shrink<S: Service>(rack: &mut Rack, service: &S, dice: &mut SmallRng) {
    let losses = std::env::var("POWER_LOSSES").map_or(ROUND.len(), |count| count.parse().unwrap());
    resume(rack, service, Some(1));
    rack.black_out();
    // The founder returns with the addresses of four spares.
    rack.hosts = &HOSTS;
    resume(rack, service, Some(1));
    for voters in ROUND.repeat(losses.div_ceil(ROUND.len())) {
        let killed = victims(dice);
        interrupt_change::<S>(rack, voters, &killed, dice);
        if dice.random_bool(0.5) {
            cut_power(rack, &killed, dice);
        }
        resume(rack, service, None);
        let asked = HOSTS[dice.random_range(0..HOSTS.len())];
        rack.until(&format!("{asked} reports {voters} voters"), || S::change(rack, asked, voters));
        cut_power(rack, &victims(dice), dice);
        resume(rack, service, Some(voters));
    }
}

/// Runs clients while `story` is told about a sole founder, and returns the first key that is not linearizable.
fn objection(story: impl FnOnce(&mut Rack, &Clients<'_>, &mut SmallRng)) -> Option<String> {
    let (mut rack, mut dice) = (Rack::of(1), dice());
    let addresses = BTreeMap::from(HOSTS.map(|host| (host, rack.client_address(host))));
    let mut clients = Clients::new(|host| TcpStream::connect(&addresses[host]));
    // Most of the time goes by in restarts, so eager clients would cost much and show little more.
    clients.thinking *= 5;
    clients.run(&["a", "c", "e"], "get", SmallRng::from_rng(&mut dice), || story(&mut rack, &clients, &mut dice));
    for (key, host) in clients.keys().iter().zip(rack.hosts.iter().cycle()) {
        rack.until("each key is read", || clients.record(host, &format!("get {key}")).is_some());
    }
    clients.objection()
}

#[test]
#[ignore = "long: run by `scripts/check campaigns`"]
fn a_store_stays_linearizable_while_its_voters_change_and_lose_power() {
    assert_eq!(objection(|rack, clients, dice| grow_and_shrink(rack, clients, dice)), None);
}

#[test]
#[ignore = "long: run by `scripts/check campaigns`"]
fn jobs_stay_apart_and_their_tokens_grow_while_the_voters_change_and_lose_power() {
    grow_and_shrink(&mut Rack::of(1), &Job, &mut dice());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn without_syncs_a_store_is_linearizable_after_a_kill_but_not_after_a_loss_of_power() {
    for loses_power in [false, true] {
        let objection = objection(|rack, clients, _| {
            rack.disk("a").ignore("*");
            resume(rack, clients, None);
            rack.kill(&["a"]);
            if loses_power {
                rack.black_out();
            }
            resume(rack, clients, None);
        });
        assert_eq!(objection.is_some(), loses_power);
    }
}
