//! Rooms and edits through crashes, partitions and merges.

use chat::RoomChange::{Archive, Create, Reopen, SetTopic};
use history::MessageId;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Mutation, Rule, World};

use crate::alerts::{disturb, pick};
use crate::schedules::{for_, ms, secs};
use crate::services::{must_catch, play_all};

#[test]
fn rooms_and_edits_keep_their_promises_whatever_happens() {
    let edits = play_all(&testkit::seeds("SIM", 60, 20), play);
    assert!(edits.iter().sum::<usize>() >= edits.len(), "too few messages were edited to show anything");
}

#[test]
fn an_edit_does_not_become_safe_by_the_loss_of_its_only_witness() {
    play(1_799_000_000_634);
}

#[test]
fn a_message_is_in_the_main_room_until_its_own_is_known() {
    must_catch("partitioned history", Mutation::StrictMainRoom, |mutation| {
        let (mut world, hosts) = crew(1, 3, 1.0, mutation);
        world.say_in(hosts[0], "DB").unwrap();
        world.must_partition_history();
        world.change_room(hosts[1], "db", Create(String::new())).unwrap();
        world.must_agree_on_rooms();
        world.must_partition_history();
    });
}

#[test]
fn a_room_that_both_sides_have_changed_comes_to_rest() {
    must_catch("silent facts", Mutation::DroppedRoomFacts, |mutation| {
        let (mut world, hosts) = crew(1, 3, 1.0, mutation);
        isolate_first(&mut world, &hosts);
        for host in [hosts[0], hosts[1]] {
            world.change_room(host, "db", Create(host.to_string())).unwrap();
            world.change_room(host, "db", Archive).unwrap();
        }
        world.heal();
        world.run(secs(20));
        world.must_agree_on_rooms();
    });
}

#[test]
fn the_original_stays_if_the_correction_dies_with_its_author() {
    must_catch("surviving text", Mutation::EagerRetraction, |mutation| {
        let (mut world, hosts) = crew(1, 3, 0.0, mutation);
        let author = *hosts.iter().find(|host| !world.group(**host).unwrap().leader().unwrap().me).unwrap();
        let original = world.say_in(author, "main").unwrap();
        world.run(secs(1));
        for kind in ["Lines", "Compact"] {
            world.mutate(Mutation::Swallow(kind));
        }
        world.edit(author, original).unwrap();
        world.run(ms(20));
        world.power_off(author);
        world.mend();
        world.must_agree_on_rooms();
    });
}

#[test]
fn an_edit_needs_no_quorum_with_a_disk_and_is_finished_later_without_one() {
    for has_disk in [true, false] {
        let (mut world, hosts) = crew(1, 3, has_disk.into(), None);
        let original = world.say_in(hosts[0], "main").unwrap();
        isolate_first(&mut world, &hosts);
        let correction = world.edit(hosts[0], original).unwrap();
        world.run(secs(6));
        assert_eq!(world.shows(hosts[0], original), Some(!has_disk));
        world.heal();
        world.must_settle();
        world.must_agree_on_rooms();
        for host in hosts {
            assert_eq!([original, correction].map(|id| world.shows(host, id)), [Some(false), Some(true)]);
        }
    }
}

/// Writes and edits amid faults, and cuts an author's power during an edit. Returns the number of edits.
fn play(seed: u64) -> usize {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, hosts) = crew(seed, dice.random_range(2..=5), pick(&[0.0, 0.5, 1.0, 1.0], &mut dice), None);
    let mut written = Vec::<(HostId, MessageId)>::new();
    let mut edits = 0;
    for _ in 0..2 {
        for _ in 0..30 {
            let host = pick(&hosts, &mut dice);
            let room = pick(&["main", "db", "DB", "störung"], &mut dice);
            match dice.random_range(0..14) {
                0 => disturb(&mut world, &hosts, &mut dice),
                1 => _ = world.takeover(host),
                2 | 3 => _ = world.change_room(host, room, Create(String::new())),
                4 => _ = world.change_room(host, room, SetTopic(host.to_string())),
                5 => _ = world.change_room(host, room, if dice.random() { Archive } else { Reopen }),
                6..=8 if !written.is_empty() => {
                    let (author, id) = pick(&written, &mut dice);
                    edits += usize::from(world.edit(author, id).is_some());
                }
                _ => written.extend(world.say_in(host, room).map(|id| (host, id))),
            }
            world.run(ms(pick(&[0, 0, 2, 20, 1500], &mut dice)));
            world.must_partition_history();
        }
        if let Some(&(author, id)) = written.last() {
            world.edit(author, id);
            world.run(ms(dice.random_range(0..10)));
            world.restart_after_power_cut(author, Identity::Kept, secs(4));
        }
        world.run(secs(3));
        world.peace();
        world.run(secs(2));
        world.must_settle();
        world.must_agree_on_rooms();
        world.must_partition_history();
    }
    edits
}

fn isolate_first(world: &mut World, hosts: &[HostId]) {
    world.rules(Rule::split(&hosts[..1], &hosts[1..], for_(secs(60))));
    world.run(secs(5));
}

fn crew(seed: u64, size: usize, share_with_disks: f64, mutation: Option<Mutation>) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.fail_quietly();
    world.keep_whole_logs();
    world.give_disks(share_with_disks);
    let hosts = world.group_of(size);
    world.run(secs(4 * size as u64));
    if let Some(mutation) = mutation {
        world.mutate(mutation);
    }
    (world, hosts)
}
