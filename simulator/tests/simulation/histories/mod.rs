//! Groups with fixed voters go through takeovers and restores, and their old members come back.

mod clients;
mod outages;
mod random;
mod restores;
mod takeovers;

use std::time::Duration;

use group::Memory;
use simulator::sim::{HostId, Identity, Program, Rule, Verdict, Who, Workload, World};

pub(crate) use self::random::play_with_secrets;
use crate::locks::put;
use crate::services::{SECOND, STEP, recover};

const VOTERS: usize = 3;

const SMALL_MEMORY: Memory = Memory { entries: 8, snapshot: 8 };

/// The longest time for a takeover or a merge, including the transfer of a state.
const PATIENCE: Duration = Duration::from_secs(40);

const FOREVER: Duration = Duration::from_secs(3_600);

/// Returns three running voters with a job, and with either `--locks` or a program's state machine.
fn found(seed: u64, memory: Memory, has_keyspace: bool) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.set_memory(memory);
    world.keep_whole_logs();
    let voters = found_in(&mut world, has_keyspace);
    (world, voters)
}

fn found_in(world: &mut World, has_keyspace: bool) -> Vec<HostId> {
    let voters = world.fix_voters(VOTERS);
    voters.iter().for_each(|host| world.change_workload(*host, |workload| workload.has_keyspace = has_keyspace));
    recover(world, &voters);
    voters
}

/// Adds a host that is set up like another.
fn add_like(world: &mut World, model: HostId) -> HostId {
    let host = world.add_host();
    let installed = world.workload(model);
    world.change_workload(host, |workload| *workload = installed);
    host
}

/// Starts an observer beside a voter.
fn open_laptop(world: &mut World, voter: HostId) -> HostId {
    let laptop = add_like(world, voter);
    world.change_workload(laptop, |it| *it = Workload { is_observer: true, program: Program::None, ..*it });
    world.serve(laptop, Identity::Kept, 0);
    must(world, "the laptop joins", |world| world.is_ready(laptop));
    laptop
}

/// Returns `first` and two new hosts, which all list each other.
fn add_site(world: &mut World, first: HostId) -> Vec<HostId> {
    let site = vec![first, add_like(world, first), add_like(world, first)];
    site.iter().for_each(|host| world.set_list(*host, &site));
    site
}

fn serve(world: &mut World, hosts: &[HostId]) {
    hosts.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
}

/// Cuts hosts off from all others, including those that are added later.
fn isolate(world: &mut World, hosts: &[HostId], time: Duration) {
    let inside = Who::Of(hosts.to_vec());
    let outside = Who::But(hosts.to_vec());
    world.rule(Rule::new(inside.clone(), outside.clone(), Duration::ZERO..time, Verdict::Drop));
    world.rule(Rule::new(outside, inside, Duration::ZERO..time, Verdict::Drop));
}

/// Starts a site, and takes over there.
fn take_over(world: &mut World, site: &[HostId]) {
    serve(world, site);
    let old = world.history(site[0]);
    must(world, "the site is together", |world| site.iter().all(|host| world.history(*host) == old));
    for _ in 0..PATIENCE.as_secs() {
        world.run(SECOND);
        if world.history(site[0]) != old {
            return must(world, "the takeover ends", |world| is_merged(world, site));
        }
        _ = site.iter().any(|host| world.takeover(*host));
    }
    world.fail("no takeover is confirmed");
}

/// Puts a value under a key, or appends an entry if the host has a program's state machine.
fn write(world: &mut World, host: HostId, key: &str, value: u64) {
    if world.workload(host).has_keyspace {
        world.ask_keyspace(host, put(key, value));
    } else {
        world.append(host);
    }
}

fn value_of(world: &World, host: HostId, key: &str) -> Option<u64> {
    let item = world.keyspace(host)?.read(&services::keyspace::Query::Key(key.into())).items.pop()?;
    str::from_utf8(&item.value).ok()?.parse().ok()
}

/// Puts a value, and waits until the host has applied it.
fn store(world: &mut World, host: HostId, key: &str, value: u64) {
    write(world, host, key, value);
    must(world, "the value is stored", |world| value_of(world, host, key) == Some(value));
}

fn must(world: &mut World, what: &str, holds: impl Fn(&World) -> bool) {
    if world.run_until(PATIENCE, STEP, holds).is_none() {
        world.fail(&format!("it never happens that {what}"));
    }
}

/// Returns true if these members have one leader, a quorum, the same log and state, and nothing left to confirm.
fn is_merged(world: &World, hosts: &[HostId]) -> bool {
    let view = |host: HostId| {
        let group = world.group(host)?;
        let (applied, _) = world.application(host)?;
        let is_done = group.has_quorum() && group.unconfirmed() == 0 && applied == group.confirmed();
        is_done.then_some((world.leader_of(host)?, group.history().log().hash()))
    };
    view(hosts[0]).is_some_and(|first| hosts.iter().all(|host| view(*host) == Some(first)))
}

/// Waits until these members are in one history and run their job. All their chat must be there, and each one's next
/// write must be confirmed at once.
fn must_merge(world: &mut World, hosts: &[HostId]) {
    must(world, "the histories merge", |world| is_merged(world, hosts));
    if hosts.iter().any(|host| world.workload(*host).would_start()) {
        let works = |world: &World| hosts.iter().any(|host| world.application(*host).is_some_and(|(_, runs)| runs));
        must(world, "the job runs", |world| works(world) && is_merged(world, hosts));
    }
    let stamp = world.elapsed().as_micros() as u64;
    for host in hosts {
        write(world, *host, &host.to_string(), stamp);
        world.say(*host, 1);
    }
    let is_written = |world: &World, host: HostId| {
        world.has_idle_disk(host)
            && (world.keyspace(host).is_none() || value_of(world, host, &host.to_string()) == Some(stamp))
    };
    let is_done = |world: &World| is_merged(world, hosts) && hosts.iter().all(|host| is_written(world, *host));
    // If `--keep` has deleted the lines of a lost history, the leader looks for them for three seconds before it skips them.
    let limit = if world.invariants().services.trims > 0 { SECOND * 5 } else { SECOND * 2 };
    if world.run_until(limit, STEP, is_done).is_none() {
        world.fail("a write after the merge has to wait");
    }
    let is_salvaging = |world: &World, host: HostId| world.group(host).is_some_and(|group| group.is_salvaging());
    must(world, "the salvage ends", |world| is_done(world) && !hosts.iter().any(|host| is_salvaging(world, *host)));
    world.must_have_merged_chat(hosts);
}
