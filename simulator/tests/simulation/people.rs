//! Accounts with several devices, and their pages: see [`simulator::invariants::people`].

use chat::Person;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Mutation, Probe, Program, World};

use crate::alerts::{disturb, pick};
use crate::schedules::{ms, secs};
use crate::services::{loud_world, must_catch, play_all};
use crate::voters::{voters, with_spares};

pub(crate) const NAMES: [&str; 2] = ["ana", "ben"];

#[test]
fn people_keep_their_messages_and_are_paged_whatever_happens() {
    let delivered = play_all(&testkit::seeds("SIM", 300, 40), play);
    assert!(delivered.iter().sum::<usize>() >= delivered.len(), "too few messages were delivered to show anything");
}

#[test]
fn a_message_to_whoever_has_the_name_trips_reserved_name() {
    trips("reserved name", Mutation::IgnoredReservation, |world, hosts, ana| {
        world.set_connected(hosts[0], ana, true);
        world.run(secs(1));
        world.change_nick(hosts[0]);
        world.run(secs(1));
        let squatter = world.add_person(hosts[1], "ana", false).unwrap();
        world.set_connected(hosts[1], squatter, true);
        world.run(secs(1));
        deliver(world, hosts[2], ana);
    });
}

#[test]
fn devices_that_each_take_their_guest_trip_settled_home() {
    trips("settled home", Mutation::GreedyDevices, |world, hosts, ana| {
        hosts.iter().for_each(|host| world.set_connected(*host, ana, true));
        world.write_to(hosts[2], "ana");
        world.must_share();
    });
}

#[test]
fn a_record_that_outlasts_a_revocation_trips_private_record() {
    trips("private record", Mutation::CachedRecord, |world, hosts, ana| {
        world.set_connected(hosts[0], ana, true);
        deliver(world, hosts[2], ana);
        world.remove_person(hosts[1], ana);
        world.run(secs(3));
    });
}

#[test]
fn a_receipt_before_the_disk_has_the_message_trips_lasting_message() {
    trips("lasting message", Mutation::UnsyncedRecords, |world, hosts, ana| {
        world.set_connected(hosts[1], ana, true);
        world.run(secs(2));
        world.hang_disk(hosts[1], secs(3));
        world.mention(hosts[2], ana);
        world.run(ms(100));
        world.write_to(hosts[2], "ana");
        world.run(ms(500));
        world.restart_after_power_cut(hosts[1], Identity::Kept, secs(4));
        world.run(secs(10));
        world.set_connected(hosts[0], ana, true);
        world.must_share();
    });
}

#[test]
fn a_former_home_hands_its_record_over_after_a_crash_and_then_deletes_it() {
    let (mut world, hosts, [ana, _]) = crew(1, 3);
    world.set_connected(hosts[1], ana, true);
    deliver(&mut world, hosts[2], ana);
    world.restart_after_power_cut(hosts[1], Identity::Kept, secs(10));
    world.set_connected(hosts[0], ana, true);
    world.run(secs(15));
    world.must_share();
    assert_eq!(world.record_holders(ana), [hosts[0]]);
}

#[test]
fn a_message_has_two_copies_while_hosts_are_lost_one_by_one_and_after_it_is_read() {
    play_all(&testkit::seeds("SIM", 100, 12), |seed| {
        let mut dice = SmallRng::seed_from_u64(seed);
        let (mut world, mut hosts, [ana, _]) = crew(seed, 5);
        world.serve_pages();
        // At her own host, ana would be the author.
        hosts.rotate_left(dice.random_range(0..5));
        world.set_connected(hosts[0], ana, dice.random_bool(0.5));
        world.run(secs(2));
        world.write_to(pick(&hosts[1..], &mut dice), "ana");
        for _ in 0..2 {
            world.run(secs(10));
            let holders = world.record_holders(ana);
            assert_eq!(holders.len(), 2, "seed {seed}");
            let lost = pick(&holders, &mut dice);
            world.power_off(lost);
            hosts.retain(|host| *host != lost);
        }
        world.run(secs(10));
        hosts.iter().for_each(|host| world.set_connected(*host, ana, *host == hosts[0]));
        world.must_share();
        world.read_calls(hosts[0], ana);
        assert!(world.invariants().people.calls().values().any(|call| call.is_read), "seed {seed}: it is lost");
        world.run(secs(125));
        assert_eq!(world.record_holders(ana).len(), 2, "seed {seed}");
    });
}

#[test]
fn the_voter_that_remains_gets_every_record_and_none_is_down_to_one_copy_meanwhile() {
    for seed in 0..6 {
        let (mut world, founders) = loud_world(seed, 3);
        world.serve_devices();
        let (mut world, hosts) = with_spares((world, founders), 4);
        world.run(secs(12));
        world.serve_pages();
        let people = NAMES.map(|name| world.add_person(hosts[3], name, true).unwrap());
        world.run(secs(2));
        // Ben never signs in, so his message is a deposit.
        world.set_connected(hosts[2], people[0], true);
        world.run(secs(2));
        NAMES.iter().for_each(|name| world.write_to(hosts[1], name));
        world.run(secs(5));
        world.ask_for_voters(hosts[0], 1).unwrap();
        for _ in 0..10_000 {
            world.run(ms(1));
            assert!(people.iter().all(|person| world.record_holders(*person).len() >= 2), "seed {seed}");
        }
        let [voter] = voters(&world, hosts[0])[..] else { panic!("seed {seed}: the group has not shrunk") };
        assert!(people.iter().all(|person| world.record_holders(*person).contains(&voter)), "seed {seed}");
        assert_eq!(world.record_holders(people[0]).len(), 2, "seed {seed}: the former standby keeps its copy");
    }
}

#[test]
fn pagers_that_do_not_hear_each_other_trip_paged_call() {
    trips("paged call", Mutation::Swallow("Paging"), |world, hosts, ana| {
        world.mention(hosts[0], ana);
        world.write_to(hosts[1], "ana");
        world.run(secs(9));
        world.read_calls(hosts[2], ana);
        (0..100).for_each(|nth| world.mention(hosts[nth % 3], ana));
        world.write_to(hosts[1], "ana");
        world.must_page_once();
    });
}

#[test]
fn a_failure_that_passes_for_a_page_trips_paged_call() {
    for broken in [Probe::Fails, Probe::Hangs] {
        trips("paged call", Mutation::FalsePage, |world, hosts, ana| {
            world.change_workload(hosts[1], |workload| workload.pager = Some(broken));
            (0..100).for_each(|_| world.mention(hosts[2], ana));
            world.run(secs(15));
            world.power_off(hosts[0]);
            world.must_page();
        });
    }
}

#[test]
fn a_storm_for_one_person_does_not_delay_the_page_of_another() {
    let (mut world, hosts, [ana, ben]) = crew(1, 3);
    (0..100).for_each(|_| world.mention(hosts[0], ana));
    world.mention(hosts[0], ben);
    world.run(secs(14));
    assert!(world.invariants().people.calls().values().any(|call| call.person == ben && call.pages == 1));
}

#[test]
fn a_pager_that_was_suspended_repeats_no_page() {
    let (mut world, hosts, [ana, _]) = crew(1, 3);
    world.mention(hosts[1], ana);
    world.run(secs(2));
    world.pause(hosts[0]);
    world.run(secs(20));
    world.resume(hosts[0]);
    world.must_page_once();
}

#[test]
fn a_restart_of_all_pagers_neither_loses_a_call_nor_repeats_one() {
    let (mut world, hosts, [ana, _]) = crew(1, 3);
    for wait in [15, 3] {
        world.mention(hosts[0], ana);
        world.write_to(hosts[1], "ana");
        world.run(secs(wait));
    }
    hosts.iter().for_each(|host| world.restart(*host, Identity::Kept, secs(1)));
    world.must_page_once();
}

/// Returns the number of private messages that were delivered.
fn play(seed: u64) -> usize {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, hosts, first) = crew(seed, dice.random_range(2..=4));
    let mut people = first.to_vec();
    let has_standbys = !seed.is_multiple_of(4);
    for host in &hosts {
        let pager = pick(&[Probe::Passes, Probe::Passes, Probe::Fails, Probe::Hangs], &mut dice);
        world.change_workload(*host, |workload| workload.pager = Some(pager));
    }
    for _ in 0..dice.random_range(20..80) {
        let host = pick(&hosts, &mut dice);
        let person = pick(&people, &mut dice);
        let name = pick(&NAMES, &mut dice);
        if has_standbys {
            world.serve_pages();
        }
        match dice.random_range(0..60) {
            0..18 => world.set_connected(host, person, dice.random_bool(0.7)),
            18..36 => world.write_to(host, name),
            36..40 => world.mention(host, pick(&first, &mut dice)),
            40..42 => world.read_calls(host, person),
            42..44 => world.change_nick(host),
            44..47 => people.extend(world.add_person(host, name, dice.random_bool(0.7))),
            47 => world.remove_person(host, person),
            48..53 if world.group(host).is_some() => {
                world.restart_after_power_cut(host, Identity::Kept, ms(dice.random_range(0..4_000)));
            }
            53..57 => disturb(&mut world, &hosts, &mut dice),
            _ => world.resume(host),
        }
        world.run(ms(pick(&[0, 1, 5, 50, 500, 3_000], &mut dice)));
    }
    world.run(secs(4));
    world.peace();
    // An admission that began during the faults may have to time out, and be tried again.
    world.run(secs(12));
    world.must_settle();
    world.must_share();
    people.iter().for_each(|person| world.set_connected(pick(&hosts, &mut dice), *person, true));
    world.must_share();
    world.must_page();
    people.iter().map(|person| world.invariants().people.delivered_to(*person).count()).sum()
}

fn trips(rule: &str, mutation: Mutation, play: impl Fn(&mut World, &[HostId], Person)) {
    must_catch(rule, mutation, |mutation| {
        let (mut world, hosts, [ana, _]) = crew(1, 3);
        mutation.into_iter().for_each(|mutation| world.mutate(mutation));
        play(&mut world, &hosts, ana);
    });
}

fn deliver(world: &mut World, from: HostId, ana: Person) {
    world.write_to(from, "ana");
    world.run(secs(2));
    assert_eq!(world.invariants().people.delivered_to(ana).count(), 1);
}

/// Starts pagers with disks and two accounts. The hosts come in the order of their turns.
pub(crate) fn crew(seed: u64, size: usize) -> (World, Vec<HostId>, [Person; 2]) {
    crew_in(World::new(seed), size)
}

pub(crate) fn crew_in(mut world: World, size: usize) -> (World, Vec<HostId>, [Person; 2]) {
    world.give_disks(1.0);
    world.serve_devices();
    let mut hosts = world.group_of(size);
    hosts.sort_by_key(|host| world.group(*host).map(|group| group.me().id));
    let people = NAMES.map(|name| world.add_person(hosts[0], name, true).expect("the name is free"));
    for host in &hosts {
        world.run(secs(2));
        world.change_workload(*host, |workload| {
            workload.program = Program::None;
            workload.pager = Some(Probe::Passes);
        });
        world.restart(*host, Identity::Kept, ms(10));
    }
    world.run(secs(4));
    world.must_settle();
    (world, hosts, people)
}
