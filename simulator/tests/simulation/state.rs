//! A program's state survives takeovers, however far its state machine is from the log.

use std::time::Duration;

use simulator::sim::{HostId, Identity, Rule, Verdict, World};

use crate::services::{RECOVERY, SECOND, STEP, play_all, recover, take_over, world, write};

/// Returns three voters, the one with the job first.
fn founded(seed: u64) -> (World, Vec<HostId>) {
    let (mut world, mut hosts) = world(seed, 3);
    recover(&mut world, &hosts);
    hosts.sort_by_key(|host| world.worker() != Some(*host));
    (world, hosts)
}

/// A state ahead of the stored log would be discarded when a takeover forks before it, and nothing could replace it.
#[test]
fn a_sole_survivor_that_has_just_fetched_the_state_keeps_it_in_a_takeover() {
    play_all(&[1, 2, 3, 4], |seed| {
        let (mut world, hosts) = founded(seed);
        let (lost, survivor) = (&hosts[..2], hosts[2]);
        world.crash(survivor);
        write(&mut world, lost[0], 100);
        world.serve(survivor, Identity::Kept, 0);
        world.delay_tasks(survivor, SECOND * 2);
        let has_installed = |world: &World| world.group(survivor).unwrap().history().log().snapshot_installs() > 0;
        world.run_until(RECOVERY, STEP, |world| has_installed(world) && world.has_idle_disk(survivor)).unwrap();
        let transfers = world.invariants().services.transfers;
        world.hang_disk(survivor, SECOND * 10);
        write(&mut world, lost[0], 100);
        world.run_until(RECOVERY, STEP, |world| world.invariants().services.transfers > transfers).unwrap();

        world.lose_majority(lost);
        world.power_off(survivor);
        world.run(SECOND * 10);
        world.serve(survivor, Identity::Kept, 0);
        lost.iter().for_each(|host| world.serve(*host, Identity::Lost, 0));
        take_over(&mut world, &hosts);
        recover(&mut world, &hosts);
    });
}

#[test]
fn a_member_whose_history_loses_has_no_vote_until_it_has_rebuilt_its_state() {
    play_all(&[1, 2, 3, 4], |seed| {
        let (mut world, hosts) = founded(seed);
        let [lost, late, survivor] = hosts[..] else { unreachable!() };
        write(&mut world, lost, 50);
        world.crash(survivor);
        write(&mut world, lost, 100);
        world.run(SECOND);
        world.delay_tasks(late, SECOND * 100);
        write(&mut world, lost, 1);
        world.run(SECOND);
        world.delay_tasks(late, Duration::ZERO);
        world.rules(Rule::around(late, Duration::ZERO..RECOVERY, &Verdict::Reset));

        world.lose_majority(&[lost]);
        world.run(SECOND * 5);
        world.serve(survivor, Identity::Kept, 0);
        world.serve(lost, Identity::Lost, 0);
        take_over(&mut world, &[survivor, lost]);
        world.heal();
        let log = |world: &World| world.group(late).unwrap().history().log().clone();
        world
            .run_until(RECOVERY, STEP, |world| log(world).history_id().is_some_and(|history| history.number > 0))
            .unwrap();
        if log(&world).disk_state().has_history {
            world.fail("it offers its vote while its state is that of the lost history");
        }
        recover(&mut world, &hosts);
    });
}
