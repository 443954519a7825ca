//! `--announce` at every member posts each incident once.

use group::service::RunState;
use simulator::sim::{HostId, Identity, Probe, World};

use crate::services::{SECOND, loud_world, recover};

#[test]
fn each_failed_or_lost_run_is_posted_once_through_restarts() {
    let (mut world, hosts) = announcers();
    for key in 0..30 {
        world.claim(hosts[key % 3], &format!("backup-{key}"));
    }
    world.run(SECOND / 5);
    world.crash(hosts[0]);
    world.run(SECOND * 45);
    for host in &hosts {
        world.crash(*host);
        world.serve(*host, Identity::Kept, 0);
        world.run(SECOND * 45);
    }
    let failed = world.group(hosts[1]).unwrap().runs(|state| state != RunState::Finished(0));
    assert!(failed.len() > 10 && failed.iter().all(|it| it.has_ended), "{failed:?}");
    for recorded in failed {
        assert_eq!(posts(&world, &format!("the run `{}` ", recorded.title())), 1, "{recorded:?}");
    }
}

#[test]
fn a_sole_announcer_that_restarts_before_its_turn_still_posts() {
    let (mut world, hosts) = loud_world(1, 3);
    world.set_memory(Default::default());
    world.keep_whole_logs();
    recover(&mut world, &hosts);
    let last = *hosts.iter().min_by_key(|host| world.group(**host).unwrap().rank()).unwrap();
    let restart = |world: &mut World| {
        world.crash(last);
        world.serve(last, Identity::Kept, 0);
        world.run(SECOND * 20);
    };
    world.change_workload(last, |workload| workload.announces = true);
    restart(&mut world);
    (0..5).for_each(|key| world.claim(world.leader().unwrap(), &format!("backup-{key}")));
    world.run(SECOND * 2);
    assert_eq!(posts(&world, "the run"), 0);
    restart(&mut world);
    let failed = world.group(last).unwrap().runs(|state| state != RunState::Finished(0)).len();
    assert_eq!(posts(&world, "the run"), failed.max(1));
}

#[test]
fn each_stall_is_posted_once_and_so_is_its_end() {
    let (mut world, hosts) = announcers();
    let set_checks = |world: &mut World, probe| {
        hosts.iter().for_each(|host| world.change_workload(*host, |workload| workload.host_check = Some(probe)));
        world.run(SECOND * 40);
    };
    for (round, host) in hosts.iter().enumerate().skip(1) {
        set_checks(&mut world, Probe::Fails);
        world.crash(*host);
        world.serve(*host, Identity::Kept, 0);
        world.run(SECOND * 40);
        assert_eq!(["has stalled", "runs again"].map(|text| posts(&world, text)), [round, round - 1]);
        set_checks(&mut world, Probe::Passes);
    }
}

fn announcers() -> (World, Vec<HostId>) {
    let (mut world, hosts) = loud_world(1, 3);
    world.set_memory(Default::default());
    for host in &hosts {
        world.change_workload(*host, |workload| {
            workload.announces = true;
            workload.host_check = Some(Probe::Passes);
        });
    }
    world.keep_whole_logs();
    recover(&mut world, &hosts);
    (world, hosts)
}

/// Counts the messages with a text that were sent, even repeats that no reader would get.
fn posts(world: &World, text: &str) -> usize {
    world.invariants().authors.count(text)
}
