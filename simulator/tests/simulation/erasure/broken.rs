//! Each promise holds in a short story, and is broken there by an injected bug.

use simulator::sim::{HostId, Mutation, Start, World};

use super::{SMALL_MEMORY, Voters, crew, must};
use crate::schedules::{ms, secs};
use crate::services::must_catch;

#[test]
fn a_retracted_text_and_a_replaced_topic_leave_every_disk() {
    must_catch("timely erasure", Mutation::UnerasedDisk, |mutation| {
        let (mut world, [leader, ana, _]) = three(mutation);
        let id = world.say_secret(ana).unwrap();
        for room in [None, Some("db"), None, Some("db")] {
            world.set_secret_topic(ana, room).unwrap();
            world.run(secs(1));
        }
        assert_eq!(world.secrets_on_disk(leader), 3, "the message and the two present topics");
        world.retract_secret(ana, id).unwrap();
        world.run(secs(11));
        assert_eq!(world.secrets_on_disk(leader), 2);
    });
}

#[test]
fn a_leader_that_has_not_heard_of_a_retraction_brings_the_text_back_to_no_disk() {
    must_catch("final erasure", Mutation::UnerasedArrivals, |mutation| {
        let (mut world, [leader, ana, ben]) = three(mutation);
        world.mutate(Mutation::Swallow("Chat"));
        world.pause(leader);
        let id = world.say_secret(ana).unwrap();
        must(&mut world, "ben stores the text", |world| world.secrets_on_disk(ben) == 1);
        world.retract_secret(ben, id).unwrap();
        must(&mut world, "ben erases it", |world| world.secrets_on_disk(ben) == 0);
        world.resume(leader);
        must(&mut world, "it is confirmed", |world| world.group(ben).unwrap().has_confirmed(id));
        world.run(secs(1));
        assert_eq!([leader, ben].map(|host| world.secrets_on_disk(host)), [1, 0]);
    });
}

#[test]
fn a_text_whose_retraction_has_overtaken_it_is_not_passed_on() {
    must_catch("unsent secret", Mutation::UnerasedArrivals, |mutation| {
        let (mut world, [leader, ana, _]) = three(mutation);
        let id = world.say_secret(ana).unwrap();
        world.retract_secret(leader, id).unwrap();
        world.run(secs(1));
        let newcomer = welcome(&mut world, leader);
        assert_eq!(world.secrets_on_disk(newcomer), 0);
    });
}

#[test]
fn the_message_after_a_retracted_one_stays_as_it_is() {
    must_catch("unchanged lines", Mutation::ErasedNeighbour, |mutation| {
        let (mut world, hosts @ [leader, ana, _]) = three(mutation);
        let [id, _] = [(); 2].map(|()| world.say_secret(ana).unwrap());
        world.run(secs(1));
        world.retract_secret(ana, id).unwrap();
        world.must_finish_erasing(&hosts);
        assert_eq!(world.secrets_on_disk(leader), 1);
    });
}

#[test]
fn a_snapshot_removes_no_message_from_a_disk() {
    must_catch("kept lines", Mutation::DroppedArchive, return_to_a_snapshot);
}

#[test]
fn the_hole_behind_a_snapshot_is_filled() {
    must_catch("filled holes", Mutation::Swallow("Backfill"), return_to_a_snapshot);
}

/// Ana returns while the only other disk is away, so she gets a snapshot. Then that disk returns too.
fn return_to_a_snapshot(mutation: Option<Mutation>) {
    let (mut world, hosts @ [leader, ana, _]) = three(mutation);
    world.say_secret(ana).expect("she runs");
    world.run(secs(1));
    world.give_disks(0.0);
    let forgetful = welcome(&mut world, leader);
    for host in hosts.into_iter().rev() {
        for _ in 0..30 {
            world.say_secret(forgetful).expect("it runs");
            world.run(ms(100));
        }
        world.leave(host);
        world.run(secs(5));
    }
    world.open(ana);
    must(&mut world, "ana gets a snapshot", |world| world.stored_base(ana) > Some(0));
    world.run(secs(1));
    world.open(leader);
    world.must_settle();
    world.must_finish_erasing(&[leader, ana]);
    assert_eq!(world.secrets_on_disk(ana), 91);
}

/// Returns the leader and two other members of a group at level 4.
fn three(mutation: Option<Mutation>) -> (World, [HostId; 3]) {
    let mut world = World::new(1);
    world.set_memory(SMALL_MEMORY);
    let hosts = crew(&mut world, Voters::Open, 3);
    let first = world.say_secret(hosts[0]).expect("it runs");
    world.retract_secret(hosts[0], first).expect("it has the message");
    world.run(secs(8));
    if let Some(mutation) = mutation {
        world.mutate(mutation);
    }
    (world, hosts.try_into().expect("there are as many"))
}

fn welcome(world: &mut World, via: HostId) -> HostId {
    let newcomer = world.add_host();
    world.start(&Start::joining(newcomer, &[via]));
    world.must_settle();
    newcomer
}
