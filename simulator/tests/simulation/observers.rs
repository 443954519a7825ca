//! Laptops among fixed voters.

use simulator::sim::{Identity, Program};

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
