//! Laptops and the hosts of applications among fixed voters.

use simulator::sim::{Identity, Program, World};

use crate::services::{RECOVERY, SECOND, STEP, loud_world, recover};

#[test]
fn an_observer_follows_the_log_but_leaves_a_lost_seat_to_a_spare() {
    for (seed, has_keyspace) in [(1, false), (2, true)] {
        let (mut world, voters) = loud_world(seed, 3);
        let laptop = world.add_host();
        let spare = world.add_host();
        for host in voters.iter().chain([&laptop, &spare]) {
            world.change_workload(*host, |workload| workload.has_keyspace = has_keyspace);
        }
        world.change_workload(laptop, |workload| {
            workload.is_observer = true;
            workload.program = Program::None;
        });
        recover(&mut world, &voters);
        world.power_off(voters[2]);
        // The second time, it starts with the whole history on its disk.
        for _ in 0..2 {
            world.crash(laptop);
            world.serve(laptop, Identity::Kept, 0);
            world.run(SECOND * 20);
            let log = world.group(voters[0]).unwrap().history().log();
            assert_eq!((log.missing_voters().len(), log.spares().len()), (1, 0));
            assert!(world.is_ready(laptop) && world.worker().is_some());
        }
        world.serve(spare, Identity::Kept, 0);
        let id = world.group(spare).unwrap().me().id;
        let seated = world
            .run_until(RECOVERY, STEP, |world| world.group(laptop).unwrap().history().log().voters().contains(&id));
        assert!(seated.is_some());
    }
}

#[test]
fn the_lease_stays_with_the_voters_although_an_observer_outranks_them() {
    for seed in 0..2 {
        let (mut world, voters) = loud_world(seed, 3);
        recover(&mut world, &voters);
        let laptop = world.add_host();
        for host in voters.iter().chain([&laptop]) {
            world.change_workload(*host, |workload| {
                workload.is_observer = *host == laptop;
                workload.program = Program::None;
            });
        }
        world.serve(laptop, Identity::Kept, 9);
        world.run(SECOND * 5);
        // The voters restart one by one, and then together, which leaves the laptop to lead itself meanwhile.
        for restarting in voters.chunks(1).chain([&voters[..]]) {
            restarting.iter().for_each(|host| if seed % 2 == 0 { world.leave(*host) } else { world.crash(*host) });
            world.run(SECOND * 8);
            restarting.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
            assert_eq!(world.run_until(SECOND * 10, STEP, |world| world.holds_lease(laptop)), None);
            if !voters.iter().any(|host| world.holds_lease(*host)) {
                world.fail("no voter holds the lease");
            }
        }
    }
}

#[test]
fn a_voter_that_restarts_as_an_observer_keeps_its_vote_until_it_leaves_beside_a_spare() {
    let (mut world, voters) = loud_world(1, 3);
    recover(&mut world, &voters);
    world.change_workload(voters[2], |workload| {
        workload.is_observer = true;
        workload.program = Program::None;
    });
    world.crash(voters[2]);
    world.serve(voters[2], Identity::Kept, 0);
    world.run(SECOND * 5);
    assert!(world.group(voters[2]).unwrap().voter_view().is_seated_observer());
    // The group depends on its vote now.
    world.crash(voters[1]);
    world.run(SECOND * 5);
    world.must_confirm_within(voters[0], SECOND);

    let spare = world.add_host();
    world.serve(voters[1], Identity::Kept, 0);
    world.serve(spare, Identity::Lost, 0);
    world.run(SECOND * 5);
    world.leave(voters[2]);
    world.run(SECOND * 8);
    world.serve(voters[2], Identity::Kept, 0);
    world.run(SECOND * 5);
    let observer = world.group(voters[2]).unwrap();
    assert!(observer.is_observer(observer.me().id) && observer.history().log().missing_voters().is_empty());
}

#[test]
fn an_observer_that_leads_admits_a_voter_that_has_restarted() {
    for seed in 0..8 {
        let (mut world, voters) = loud_world(seed, 1);
        recover(&mut world, &voters);
        let laptop = world.add_host();
        world.change_workload(laptop, |workload| {
            workload.is_observer = true;
            workload.program = Program::None;
        });
        world.serve(laptop, Identity::Kept, 0);
        world.run(SECOND * 5);
        world.power_off(voters[0]);
        world.run_until(SECOND * 5, STEP, |world| world.leader_of(laptop) == Some(laptop)).expect("the laptop leads");
        world.serve(voters[0], Identity::Kept, 0);
        let is_admitted = |world: &World| world.group(voters[0]).is_some_and(|group| group.is_member());
        assert!(world.run_until(SECOND, STEP, is_admitted).is_some(), "seed {seed}");
    }
}
