//! `examples/kv` is linearizable under random faults.

mod checker;
pub(crate) mod clients;

use std::net::TcpStream;
use std::process::Command;
use std::{io, thread};

use mesh_tests::places::eventually;
use mesh_tests::{Seed, program};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;

use self::clients::Clients;
use crate::faults::{self, Fleet, Service, Site, Start};

struct Store<'a> {
    site: &'a Site,
    clients: Clients<'a>,
}

/// Connects to a host's member, from that host.
pub(crate) fn connect(site: &Site, host: &str) -> io::Result<TcpStream> {
    let connect = || {
        site.network.enter(host)?;
        TcpStream::connect("127.0.0.1:7000")
    };
    thread::scope(|scope| scope.spawn(connect).join().unwrap())
}

impl Service for Store<'_> {
    fn complete(&self, command: &mut Command, &Start { host, priority, timeout_ms }: &Start, _: &mut SmallRng) {
        // The shell keeps the member's lines about its leader for `leader`.
        command.args(["sh", "-c", r#"exec "$0" "$@" >"$1.out""#]).arg(program::example("kv"));
        command.args([host, host, &self.site.address(host), "127.0.0.1:7000"]);
        command.args(self.site.hosts.iter().map(|host| self.site.address(host)));
        command.env("KV_SECRET_FILE", "secret").env("KV_KEEP_MIB", "1");
        command.env("KV_PRIORITY", priority.to_string()).env("KV_TIMEOUT_MS", timeout_ms.to_string());
    }

    fn leader(&self, spared: Option<&str>) -> Option<&'static str> {
        let says_so = |host: &&str| {
            let told = std::fs::read_to_string(self.site.path(&format!("{host}.out"))).unwrap_or_default();
            told.ends_with(&format!("{host} leads\n"))
                && self.clients.ask(host, "set probe 1").is_ok_and(|answer| answer == "ok")
        };
        self.site.hosts.iter().copied().filter(|host| spared != Some(host)).find(says_so)
    }

    fn misses_nobody(&self, host: &str) -> bool {
        ["set probe 1", "missing"].map(|line| self.clients.ask(host, line).unwrap_or_default()) == ["ok", "0"]
    }
}

/// Runs a client at each member while `story` is told, and returns the first key that is not linearizable.
fn objection(site: &Site, read: &str, story: impl FnOnce(&mut Fleet<'_, Store<'_>>, &Store<'_>)) -> Option<String> {
    let seed = Seed::from_env("SERVICE_SEED");
    println!("SERVICE_SEED={}", seed.number());
    let (store, mut dice) = (&Store { site, clients: Clients::new(|host| connect(site, host)) }, seed.generator());
    let mut fleet = Fleet::start(site, store, SmallRng::from_rng(&mut dice));
    store.clients.run(site.hosts, read, dice, || story(&mut fleet, store));
    for key in store.clients.keys() {
        site.hosts.iter().for_each(|host| drop(store.clients.record(host, &format!("get {key}"))));
    }
    store.clients.objection()
}

fn suffer(fleet: &mut Fleet<'_, Store<'_>>, store: &Store<'_>) {
    (0..faults::count(4)).for_each(|_| fleet.suffer());
    read_at_a_deposed_leader(fleet, store, "get");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn three_members_are_linearizable() {
    let Some(site) = Site::of(3) else { return };
    assert_eq!(objection(&site, "get", suffer), None);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn five_members_are_linearizable() {
    let Some(site) = Site::of(5) else { return };
    assert_eq!(objection(&site, "get", suffer), None);
}

/// Cuts the leader off, and reads a key there after its successor has changed it.
fn read_at_a_deposed_leader(fleet: &Fleet<'_, Store<'_>>, store: &Store<'_>, read: &str) {
    let write = |host, line| eventually(line, || store.clients.record(host, line).is_some());
    let deposed = fleet.leader(None);
    write(deposed, "set cut 1");
    fleet.cut_off(deposed);
    write(fleet.leader(Some(deposed)), "set cut 2");
    store.clients.record(deposed, &format!("{read} cut"));
    store.site.network.mend();
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_checker_objects_to_local_reads() {
    let Some(site) = Site::of(3) else { return };
    assert!(objection(&site, "peek", |fleet, store| read_at_a_deposed_leader(fleet, store, "peek")).is_some());
}
