//! Named schedules in which the history before a takeover meets the one after it.

use group::Memory;
use history::MessageId;
use simulator::sim::{HostId, Program, World};

use super::{
    FOREVER, SMALL_MEMORY, add_site, found, isolate, must, must_merge, open_laptop, serve, store, take_over, value_of,
    write,
};
use crate::services::{SECOND, STEP};

#[test]
fn a_repaired_host_brings_back_its_chat_but_not_its_keys() {
    for memory in [Memory::default(), SMALL_MEMORY] {
        let Fork { mut world, old, new } = fork(memory);
        for value in 0..12 {
            store(&mut world, old[0], "shared", value);
            world.say(old[0], 1);
        }
        store(&mut world, old[0], "old", 50);
        old.iter().for_each(|host| world.power_off(*host));
        store(&mut world, new[0], "shared", 100);
        world.heal();
        serve(&mut world, &old[..1]);
        must_merge(&mut world, &[&new, &old[..1]].concat());
        assert_eq!(value_of(&world, old[0], "shared"), Some(100));
        assert_eq!(value_of(&world, old[0], "old"), None);
    }
}

#[test]
fn a_pending_write_fails_and_does_not_hold_up_the_next() {
    let Fork { mut world, old, new } = fork(Memory::default());
    store(&mut world, old[0], "confirmed", 1);
    world.power_off(old[1]);
    write(&mut world, old[0], "pending", 2);
    world.run(STEP);
    world.heal();
    must(&mut world, "the old voter changes over", |world| world.history(old[0]) == world.history(new[0]));
    write(&mut world, old[0], "next", 3);
    world.run(SECOND);
    assert_eq!(value_of(&world, new[0], "next"), Some(3));
    must(&mut world, "the caller gets an error", |world| world.invariants().locks.errors == 1);
    assert_eq!(value_of(&world, new[0], "pending"), None);
}

#[test]
fn a_read_during_the_merge_never_gets_an_index_of_the_other_history() {
    let (mut world, voters) = found(1, Memory::default(), false);
    isolate(&mut world, &voters[1..], FOREVER);
    let new = add_site(&mut world, voters[0]);
    take_over(&mut world, &new);
    crate::services::write(&mut world, voters[1], 20);
    world.power_off(voters[2]);
    world.heal();
    for _ in 0..100 {
        world.read(voters[1]);
        world.run(STEP);
    }
    must_merge(&mut world, &[&new, &voters[1..2]].concat());
}

#[test]
fn one_voter_of_the_new_history_stops_the_old_majority_until_its_own_is_back() {
    let Fork { mut world, old, new } = fork(Memory::default());
    store(&mut world, new[0], "shared", 1);
    new[1..].iter().for_each(|host| world.power_off(*host));
    store(&mut world, old[0], "shared", 2);
    world.heal();
    world.run(SECOND * 20);
    assert_eq!(world.worker(), None);
    assert!(old.iter().all(|host| !world.is_ready(*host)));
    serve(&mut world, &new[1..2]);
    must_merge(&mut world, &[&new[..2], &old].concat());
    assert_eq!(value_of(&world, old[0], "shared"), Some(1));
}

#[test]
fn a_laptop_that_is_all_that_remains_of_a_takeover_goes_back_without_its_keys() {
    let Fork { mut world, old, new } = fork(Memory::default());
    let laptop = open_laptop(&mut world, new[0]);
    (0..30).for_each(|value| store(&mut world, laptop, "shared", value));
    new.iter().for_each(|host| world.power_off(*host));
    store(&mut world, old[0], "shared", 100);
    world.crash(laptop);
    world.heal();
    serve(&mut world, &[laptop]);
    must(&mut world, "the laptop goes back", |world| world.history(laptop) == world.history(old[0]));
    world.run(SECOND);
    assert_eq!(value_of(&world, laptop, "shared"), Some(100));
}

#[test]
fn the_lead_comes_to_rest_although_only_the_old_history_can_run_the_job() {
    let (mut world, voters) = found(1, Memory::default(), false);
    world.change_workload(voters[0], |workload| workload.program = Program::None);
    isolate(&mut world, &voters[1..], FOREVER);
    let new = add_site(&mut world, voters[0]);
    take_over(&mut world, &new);
    world.say(voters[1], 1);
    world.run(SECOND * 15);
    world.heal();
    must_merge(&mut world, &[&new, &voters[1..]].concat());
    // The old voters rebuild their states one after the other, and the one with the higher rank may finish last.
    let best = voters[1..].iter().copied().max_by_key(|host| world.group(*host).unwrap().rank());
    must(&mut world, "the best candidate runs the job", |world| world.worker() == best);
    let epoch = world.epoch(new[0]);
    world.run(SECOND * 10);
    assert_eq!(world.epoch(new[0]), epoch);
}

#[test]
fn chat_crosses_both_ways_between_histories_without_a_quorum() {
    for memory in [Memory::default(), SMALL_MEMORY] {
        let Fork { mut world, old, new } = fork(memory);
        let pair = [old[0], new[0]];
        store(&mut world, old[0], "old", 1);
        store(&mut world, new[0], "new", 2);
        let mut said = chat(&mut world, &pair);
        old[1..].iter().chain(&new[1..]).for_each(|host| world.power_off(*host));
        write(&mut world, old[0], "old", 3);
        write(&mut world, new[0], "new", 4);
        said.extend(chat(&mut world, &pair));
        world.run(SECOND * 2);
        world.heal();
        must(&mut world, "the two meet", |world| world.leader().is_some());
        said.extend(chat(&mut world, &pair));
        world.run(SECOND * 3);
        assert_ne!(world.history(old[0]), world.history(new[0]));
        for host in pair {
            let me = world.group(host).unwrap().me().id;
            if let Some(id) = said.iter().find(|id| !world.invariants().spread.was_shown(**id, me)) {
                world.fail(&format!("{host} does not show {id}"));
            }
        }
        serve(&mut world, &new);
        must_merge(&mut world, &[&new, &old[..1]].concat());
        assert_eq!(value_of(&world, old[0], "old"), None);
    }
}

/// Two sites with `--locks` and a quorum each, on either side of a partition.
struct Fork {
    world: World,
    old: Vec<HostId>,
    new: Vec<HostId>,
}

fn fork(memory: Memory) -> Fork {
    let (mut world, mut old) = found(1, memory, true);
    let survivor = old.remove(0);
    store(&mut world, survivor, "shared", 99);
    isolate(&mut world, &old, FOREVER);
    let new = add_site(&mut world, survivor);
    take_over(&mut world, &new);
    Fork { world, old, new }
}

fn chat(world: &mut World, hosts: &[HostId]) -> Vec<MessageId> {
    let said = hosts.iter().map(|host| world.say(*host, 1).expect("it is a member")).collect();
    world.run(STEP * 2);
    said
}
