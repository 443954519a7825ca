//! How a group gains locks, and what becomes of members without them.

use group::service::Machine;
use simulator::sim::{HostId, Identity, Program, World};

use super::{hold, must, put, trio, with_locks};
use crate::services::{SECOND, STEP, loud_world, recover};

#[test]
fn a_rolling_restart_begins_locks_whatever_was_deleted_before() {
    let (mut world, hosts) = with_locks(loud_world(1, 3));
    world.change_workload(hosts[0], |workload| workload.has_state_machine = false);
    hosts.iter().for_each(|host| world.serve(*host, Identity::Kept, 0));
    must(&mut world, "the job runs", |world| world.worker().is_some());
    world.crash(hosts[0]);
    for _ in 0..100 {
        world.say(hosts[1], 10);
        world.run(STEP);
    }
    assert!(world.invariants().services.trims > 0 && world.group(hosts[1]).unwrap().machine().is_none());
    world.change_workload(hosts[0], |workload| workload.has_state_machine = true);
    recover(&mut world, &hosts);
    world.ask_keyspace(hosts[0], put("k", 1));
    must(&mut world, "the key is written", |world| world.invariants().locks.writes == 1);
    // Nobody has saved the keyspace yet.
    hosts.iter().for_each(|host| world.power_off(*host));
    recover(&mut world, &hosts);
    assert!(hosts.iter().all(|host| world.keyspace(*host).unwrap().usage().keys == 1));
    assert_eq!(world.invariants().services.transfers, 0);
}

#[test]
fn a_member_without_locks_does_not_lead_even_if_only_it_has_work() {
    for program in [Program::None, Program::Job] {
        let (mut world, hosts) = trio(1);
        hosts.iter().for_each(|host| world.change_workload(*host, |workload| workload.program = Program::None));
        hold(&mut world, hosts[2], "a");
        world.must_keep_locks();
        world.change_workload(hosts[0], |workload| (workload.has_state_machine, workload.program) = (false, program));
        restart(&mut world, hosts[0], Identity::Kept);
        assert_eq!(world.leader(), Some(hosts[1]));
        world.crash(hosts[1]);
        world.run(SECOND * 10);
        assert_eq!(world.leader(), Some(hosts[2]));
    }
}

#[test]
fn a_returning_favourite_takes_the_lead_only_once_it_has_the_keyspace() {
    for (identity, writes) in [(Identity::Lost, 60), (Identity::Kept, 60), (Identity::Kept, 12)] {
        let (mut world, hosts) = trio(1);
        hosts.iter().for_each(|host| world.change_workload(*host, |workload| workload.program = Program::None));
        hold(&mut world, hosts[2], "a");
        world.must_keep_locks();
        world.crash(hosts[0]);
        for value in 0..writes {
            world.ask_keyspace(hosts[1], put("k", value));
            world.run(STEP);
        }
        world.serve(hosts[0], identity, 9);
        world.delay_tasks(hosts[0], SECOND * 6);
        must(&mut world, "it leads", |world| world.leader() == Some(hosts[0]));
        world.run(SECOND * 20);
    }
}

#[test]
fn locks_outlast_a_new_leader_that_is_slow_to_save_the_keyspace() {
    let (mut world, hosts) = trio(1);
    hold(&mut world, hosts[2], "a");
    world.must_keep_locks();
    hosts.iter().for_each(|host| world.delay_tasks(*host, SECOND * 15));
    for value in 0..60 {
        world.ask_keyspace(hosts[1], put("k", value));
        world.run(STEP);
    }
    let saves = world.invariants().services.saves;
    world.step_down(world.leader().unwrap());
    world.run(SECOND * 16);
    assert!(saves < world.invariants().services.saves);
}

#[test]
fn a_member_with_the_other_kind_of_machine_leaves() {
    for (machine, (mut world, hosts)) in [(Machine::Keyspace, trio(1)), (Machine::Program, loud_world(1, 3))] {
        recover(&mut world, &hosts);
        world.change_workload(hosts[2], |workload| workload.has_keyspace ^= true);
        for identity in [Identity::Kept, Identity::Lost] {
            restart(&mut world, hosts[2], identity);
            assert_eq!((world.running().len(), world.group(hosts[0]).unwrap().machine()), (2, Some(machine)));
            assert!(world.group(hosts[2]).is_none());
        }
    }
}

fn restart(world: &mut World, host: HostId, identity: Identity) {
    world.crash(host);
    world.run(SECOND);
    world.serve(host, identity, 9);
    world.run(SECOND * 10);
}
