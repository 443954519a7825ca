//! Keys with compare-and-set, and ten locks with jobs, under random faults.

use std::process::Command;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;
use std::{fs, io, thread};

use mesh_tests::places::eventually_within;
use mesh_tests::{Control, Process, Seed, program};
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::json;

use super::http::{HOST, receive, send};
use crate::faults::{self, Fleet, RECOVERY, Service, Site, Start};
use crate::linearizable::clients::Clients;
use crate::linearizable::connect;
use crate::one_at_a_time::journal::{self, JOB};

const LOCKS: usize = 10;

/// The pause before contenders that have ended are replaced.
const RESPAWN: Duration = Duration::from_millis(200);

struct Members<'a>(&'a Site);

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn keys_are_linearizable_and_locked_jobs_never_overlap() {
    let (Some(site), seed) = (&Site::of(3), Seed::from_env("SERVICE_SEED")) else { return };
    println!("SERVICE_SEED={}", seed.number());
    let (members, mut dice) = (Members(site), seed.generator());
    let [for_fleet, for_clients] = [(); 2].map(|()| SmallRng::from_rng(&mut dice));
    let (mut fleet, mut clients) =
        (Fleet::start(site, &members, for_fleet), Clients::asking(|host, line| translate(site, host, line)));
    clients.thinking *= 3;
    let homes: Vec<_> = (0..LOCKS).map(|lock| site.path(&format!("lock{lock}"))).collect();
    homes.iter().for_each(|home| fs::create_dir(home).unwrap());
    thread::scope(|scope| {
        let (_contending, end) = mpsc::channel();
        scope.spawn(move || contend(site, scope, dice, &end));
        clients.run(site.hosts, "get", for_clients, || {
            (0..faults::count(4)).for_each(|_| fleet.suffer());
            let before: Vec<_> = homes.iter().map(|home| journal::latest(home)).collect();
            eventually_within(RECOVERY, "each lock has another job", || {
                homes.iter().zip(&before).all(|(home, before)| journal::latest(home) != *before)
            });
        });
    });
    homes.iter().for_each(|home| journal::check(home, &[]));
    println!(
        "jobs: {}",
        homes.iter().map(|home| fs::read_to_string(home.join("journal")).unwrap().lines().count()).sum::<usize>()
    );
    for key in clients.keys() {
        site.hosts.iter().for_each(|host| drop(clients.record(host, &format!("get {key}"))));
    }
    assert_eq!(clients.objection(), None);
}

/// Keeps two contenders for each lock at random hosts, until the sender of `end` is gone. Some jobs outlast an expiry,
/// and some are revoked.
fn contend<'a>(site: &'a Site, scope: &'a thread::Scope<'a, '_>, mut dice: SmallRng, end: &Receiver<()>) {
    let mut contenders: [Option<Process>; 2 * LOCKS] = Default::default();
    let mut ends = Vec::new();
    while end.recv_timeout(RESPAWN) == Err(RecvTimeoutError::Timeout) {
        if dice.random_bool(0.2) {
            let socket = site.path(&format!("{}.sock", site.hosts.choose(&mut dice).unwrap()));
            let unlock = json!({ "do": "unlock", "name": format!("lock{}", dice.random_range(0..LOCKS)) });
            // The member may be down or paused, so nobody waits for its answer.
            let _ = Control::connect(&socket).and_then(|mut member| member.send(&unlock));
        }
        for (nth, slot) in
            contenders.iter_mut().enumerate().filter(|(_, it)| !it.as_ref().is_some_and(Process::is_running))
        {
            if let Some(ended) = slot {
                ends.push((ended.ended().and_then(|status| status.code()), freed_token(ended)));
            }
            let (name, host) = (format!("lock{}", nth % LOCKS), site.hosts.choose(&mut dice).unwrap());
            let mut command = program::clean(program::node());
            command.current_dir(site.path(&name)).env("FOLKMOOT_NAME", host);
            command.args([
                "lock",
                &name,
                "--ttl",
                ["1", "3", "5"][dice.random_range(0..3)],
                "--control",
                &format!("../{host}.sock"),
            ]);
            command.args([
                "--",
                "sh",
                "-c",
                &format!("echo $FOLKMOOT_FENCE{JOB}"),
                "obeys",
                &dice.random_range(0..8).to_string(),
            ]);
            *slot = Some(Process::spawn(&name, &mut command));
        }
        if let Some(host) = site.hosts.choose(&mut dice).filter(|_| dice.random_bool(0.3)) {
            let freed: Vec<_> = ends.iter().filter_map(|(_, token)| token.clone()).collect();
            scope.spawn(move || assert_free(site, host, &freed));
        }
    }
    let count = |code| ends.iter().filter(|(ended, _)| *ended == Some(code)).count();
    let freed = ends.iter().filter(|(_, token)| token.is_some()).count();
    println!("completed: {}, of which released: {freed}; lost or revoked: {}", count(0), count(76));
}

/// Returns the token of a contender whose command has ended, unless it says that it could not release the lock.
fn freed_token(ended: &Process) -> Option<String> {
    ended.stdout().pop().filter(|_| ended.exit_code() == 0 && !ended.stderr().concat().contains("not confirmed"))
}

/// Checks that none of these tokens holds a lock, if the host answers.
fn assert_free(site: &Site, host: &str, tokens: &[String]) {
    let listed = site.home.query(host, "locks");
    for lock in listed["locks"].as_array().into_iter().flatten() {
        assert!(!tokens.iter().any(|token| lock["fence"] == *token), "{lock} is held for a command that has ended");
    }
}

/// Carries out a request of `examples/kv` through the Consul API.
fn translate(site: &Site, host: &str, line: &str) -> io::Result<String> {
    let call = |request: &str, body: &str| receive(send(connect(site, host)?, request, HOST, body)?);
    let words: Vec<_> = line.split(' ').collect();
    let put =
        |query: &str| call(&format!("PUT kv/{}{query}", words[1]), words[words.len() - 1]).map(|answer| answer.body);
    loop {
        let written = if words[0] == "set" {
            put("")?
        } else {
            let (index, value) = match call(&format!("GET kv/{}?raw", words[1]), "") {
                Ok(answer) if answer.status == 200 => (answer.index, answer.body),
                Ok(answer) if answer.status == 404 => (0, "-".into()),
                _ => return Ok("error: not applied".into()),
            };
            match words.get(2) {
                None => return Ok(format!("value {value}")),
                Some(old) if *old != value => return Ok(format!("mismatch {value}")),
                Some(_) => put(&format!("?cas={index}"))?,
            }
        };
        if written != "false" {
            return Ok(if written == "true" { "ok" } else { "error" }.into());
        }
    }
}

impl Service for Members<'_> {
    fn complete(&self, command: &mut Command, &Start { host, priority, timeout_ms }: &Start, _: &mut SmallRng) {
        let options = format!(
            "--headless --voters 3 --name {host} --data-dir {host} --control {host}.sock --secret-file secret --bind {} \
             --port 8000 --priority {priority} --timeout {timeout_ms} --consul 7000 --keep 5s",
            self.0.network.address(host)
        );
        command.arg(program::node()).args(options.split(' '));
        command.args(self.0.hosts.iter().map(|host| format!("--leader={}", self.0.address(host))));
    }

    fn leader(&self, spared: Option<&str>) -> Option<&'static str> {
        let leads = |host: &&str| self.0.home.query(host, "leader")["lease"] == true;
        self.0.hosts.iter().copied().filter(|host| spared != Some(host)).find(leads)
    }

    fn misses_nobody(&self, host: &str) -> bool {
        translate(self.0, host, "set probe 1").is_ok_and(|answer| answer == "ok")
            && self.0.home.query(host, "status")["missing"] == json!([])
    }
}
