//! Groups of laptops, which are seldom all open at once.

mod backlog;
mod interrupted;
mod missed_takeover;
mod month;
mod old_copies;
mod removals;

use simulator::sim::{HostId, World};

use crate::schedules::{ms, secs};

/// Starts a group in which everybody has a disk.
fn crew(seed: u64, size: usize) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.give_disks(1.0);
    let hosts = world.group_of(size);
    world.run(secs(4));
    (world, hosts)
}

/// Lets members leave one after the other, so that the last takes the only vote home.
fn go_home(world: &mut World, hosts: &[HostId]) {
    for &host in hosts {
        world.leave(host);
        must(world, "leave", |world| world.group(host).is_none());
        world.run(ms(500));
    }
}

fn arrive(world: &mut World, host: HostId) {
    world.open(host);
    must(world, "be admitted", |world| is_member(world, host));
}

fn is_member(world: &World, host: HostId) -> bool {
    world.group(host).is_some_and(|group| group.is_member())
}

fn has_confirmed_all(world: &World, hosts: &[HostId]) -> bool {
    hosts.iter().all(|host| world.group(*host).is_some_and(|group| group.has_quorum() && group.unconfirmed() == 0))
}

/// Runs until a condition holds, and fails if that takes a minute.
fn must(world: &mut World, what: &str, holds: impl Fn(&World) -> bool) {
    if world.run_until(secs(60), ms(250), holds).is_none() {
        world.fail(&format!("the laptops fail to {what}"));
    }
}
