//! A newcomer that joins while the only disk with the older messages is away.

use std::time::Duration;

use group::Memory;
use simulator::sim::{Act, Chat, HostId, Identity, Start, Whom, World};

use super::{history_of, ms, must_confirm_all, secs, talk};

/// A leader without a disk, which remembers little, and two hosts with disks.
struct Hosts {
    leader: HostId,
    old: HostId,
    new: HostId,
}

fn small_world(seed: u64) -> World {
    let mut world = World::new(seed);
    world.set_memory(Memory { entries: 2, snapshot: 3 });
    world
}

fn start(world: &mut World, via: &[HostId], priority: u16, has_disk: bool) -> HostId {
    world.give_disks(if has_disk { 1.0 } else { 0.0 });
    let host = world.add_host();
    world.start(&Start { priority, ..Start::joining(host, via) });
    world.run(secs(5));
    host
}

/// Lets `old` store a long history and crash, and then lets `new` join. At the end, `old` starts again.
fn leave_a_gap(world: &mut World, meanwhile: impl FnOnce(&mut World, HostId)) -> Hosts {
    let leader = start(world, &[], 9, false);
    let old = start(world, &[leader], 0, true);
    talk(world, secs(60));
    world.crash(old);
    meanwhile(world, leader);
    talk(world, secs(16));
    let new = start(world, &[leader], 0, true);
    assert!(world.stored_base(new) > Some(60));
    world.start_again(&Start::joining(old, &[leader]));
    Hosts { leader, old, new }
}

/// Runs until the newcomer has stored its first page.
fn until_backfill_begins(world: &mut World, new: HostId) {
    let before = world.stored_messages(new).into_keys().next();
    let has_older = |world: &World| world.stored_messages(new).into_keys().next() != before;
    world.run_until(secs(30), ms(1), has_older).expect("a page arrives");
}

fn must_have_the_same_messages(world: &mut World, hosts: [HostId; 2]) {
    world.run(secs(40));
    world.must_settle();
    must_confirm_all(world);
    let [one, other] = hosts.map(|host| world.stored_messages(host));
    assert!(one.len() >= 60, "{}", one.len());
    assert_eq!(one, other);
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn the_gap_is_filled_whenever_either_side_loses_power() {
    for seed in 0..12 {
        let mut world = small_world(seed);
        let Hosts { old, new, .. } = leave_a_gap(&mut world, |_, _| {});
        until_backfill_begins(&mut world, new);
        world.run(Duration::from_micros(seed * 1500));
        world.restart_after_power_cut(if seed % 2 == 0 { new } else { old }, Identity::Kept, secs(1));
        must_have_the_same_messages(&mut world, [old, new]);
    }
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn a_text_that_was_retracted_while_its_host_was_away_is_not_fetched() {
    for seed in 0..4 {
        let mut world = small_world(seed);
        let Hosts { old, new, .. } = leave_a_gap(&mut world, |world, leader| {
            for number in 0..5 {
                world.perform(&Act::Chat(Whom::At(leader), Chat::Retract, number));
            }
            // The greeting has only the latest facts, so the returning host learns of those five later.
            world.perform(&Act::Chat(Whom::At(leader), Chat::RetractOld, 3_000));
        });
        world.run(secs(40));
        let all = world.stored_messages(old);
        assert!(all.values().any(|id| world.knows_as_retracted(new, *id)));
        for id in all.into_values() {
            assert_ne!(world.stores_text_of(new, id), world.knows_as_retracted(new, id), "{id}");
        }
    }
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn a_merge_in_the_middle_of_a_backfill_leaves_no_message_at_its_old_index() {
    for seed in 0..4 {
        let mut world = small_world(seed);
        // This group wins, because it has more members.
        let rival = start(&mut world, &[], 0, true);
        for _ in 0..4 {
            start(&mut world, &[rival], 0, false);
        }
        let winner = history_of(&world, rival);
        let Hosts { leader, old, new } = leave_a_gap(&mut world, |_, _| {});
        until_backfill_begins(&mut world, new);
        // The slow disk keeps a page on its way while the groups meet.
        world.hang_disk(if seed % 2 == 0 { new } else { old }, ms(seed * 300));
        start(&mut world, &[rival, leader], 0, false);

        world.run(secs(120));
        assert_eq!(history_of(&world, new), winner);
        must_have_the_same_messages(&mut world, [old, new]);
        must_have_the_same_messages(&mut world, [rival, new]);
    }
}
