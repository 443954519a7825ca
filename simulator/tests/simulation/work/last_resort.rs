//! When every disk has failed, somebody still leads, but nobody works.

use simulator::sim::{HostId, Identity, Program, Workload, World};

use super::site::{Site, job, witness};
use crate::services::{SECOND, STEP, recover};

#[test]
fn the_last_resort_holds_no_lease_and_admits_a_healthy_host() {
    for seed in 0..6 {
        // A member without work is never held back for the sake of a job, so only the last resort keeps its lease away.
        let workload = if seed % 2 == 0 { job() } else { witness() };
        // The first disk to fail passes the lead on. If it is the last, its member never stops leading.
        let order = if seed % 3 == 0 { [2, 1, 0] } else { [0, 1, 2] };
        let mut site = with_failed_disks(seed, workload, order);
        let (world, hosts) = (&mut site.world, &site.hosts);
        must_keep_a_leader_without_a_lease(world, hosts);

        let newcomer = world.add_host();
        world.change_workload(newcomer, |it| *it = workload);
        world.serve(newcomer, Identity::Kept, 0);
        must_come_to_lead(world, newcomer);
        must_keep_a_leader_without_a_lease(world, hosts);
    }
}

#[test]
fn an_observer_with_a_working_disk_gets_in_and_keeps_the_lead() {
    let mut site = with_failed_disks(1, job(), [0, 1, 2]);
    let (world, hosts) = (&mut site.world, &site.hosts);
    let observer = world.add_host();
    world.change_workload(observer, |it| {
        it.is_observer = true;
        it.program = Program::None;
    });
    // The second time it is on the list of members, but cannot lead before it is admitted again.
    for _ in 0..2 {
        world.crash(observer);
        world.serve(observer, Identity::Kept, 0);
        must_come_to_lead(world, observer);
        must_keep_a_leader_without_a_lease(world, hosts);
    }
}

#[test]
fn the_job_resumes_when_the_disks_work_again() {
    for seed in 0..4 {
        let mut site = with_failed_disks(seed, job(), if seed % 2 == 0 { [2, 1, 0] } else { [0, 1, 2] });
        recover(&mut site.world, &site.hosts);
    }
}

/// Returns three voters whose disks have begun to hang in this order, and count as failed.
fn with_failed_disks(seed: u64, workload: Workload, order: [usize; 3]) -> Site {
    let mut site = Site::new(seed, &[workload; 3]);
    let first = site.hosts[0];
    assert!(site.run_until(SECOND * 20, |world| world.holds_lease(first)));
    site.write_steadily(0, 10);
    for at in order {
        site.world.hang_disk(site.hosts[at], SECOND * 600);
        site.run(SECOND);
    }
    site.run(SECOND * 15);
    site.world.stop_loads();
    assert!(site.hosts.iter().all(|host| site.world.group(*host).expect("it runs").disk_trouble().is_some()));
    site
}

fn must_come_to_lead(world: &mut World, host: HostId) {
    if world.run_until(SECOND * 10, STEP, |world| world.leader() == Some(host)).is_none() {
        world.fail("the host with the working disk does not get the lead");
    }
}

fn must_keep_a_leader_without_a_lease(world: &mut World, hosts: &[HostId]) {
    let epoch = world.epoch(hosts[0]);
    let is_wrong = |world: &World| {
        let works = hosts.iter().any(|host| world.holds_lease(*host)) || world.worker().is_some();
        works || world.leader().is_none() || world.epoch(hosts[0]) != epoch
    };
    if world.run_until(SECOND * 20, STEP, is_wrong).is_some() {
        world.fail("the lead does not rest, or a member with a failed disk works");
    }
}
