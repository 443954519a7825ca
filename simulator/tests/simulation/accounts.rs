//! Accounts through rotations, renewals, holidays and lost hosts: see [`simulator::invariants::accounts`].

use std::time::Duration;

use chat::Person;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Mutation, Rule, Verdict, World};

use crate::alerts::{disturb, pick};
use crate::people::{NAMES, crew};
use crate::schedules::{ms, secs};
use crate::services::{must_catch, play_all};

const DAY: Duration = Duration::from_secs(24 * 3600);

#[test]
fn people_outlive_their_links_and_messages_their_hosts() {
    let messages = play_all(&testkit::seeds("SIM", 200, 30), play);
    assert!(messages.iter().sum::<usize>() >= messages.len() / 2, "too few messages were sent to show anything");
}

#[test]
fn rare_schedules_keep_passing() {
    // A member hears of the old link's revocation, and of a new guest URL, before it hears of the renewal.
    play_all(&[1_798_770_000_179, 1_798_770_000_347], play);
    // A restarted member repeats the message of a renewed author, and only an author's own copy survives a power cut.
    play_all(&[1_798_772_004_222, 1_798_772_006_234], play);
}

#[test]
fn a_routine_rotation_signs_nobody_out_even_if_they_move_meanwhile() {
    let (mut world, hosts, laptop, [ana, ben]) = office(1, 3);
    rotate(&mut world);
    rotate(&mut world);
    world.rules(Rule::around(laptop, Duration::ZERO..secs(7), &Verdict::Drop));
    world.confirm_accounts(laptop);
    for host in &hosts {
        world.set_connected(*host, ana, true);
        world.run(secs(2));
        world.set_connected(*host, ana, false);
    }
    let is_anybody_out = |world: &World| !world.is_signed_in(ana) || !world.is_signed_in(ben);
    assert_eq!(world.run_until(secs(20), ms(10), is_anybody_out), None);
    rotate(&mut world);
    assert_eq!(world.run_until(secs(5), ms(10), is_anybody_out), None);
}

#[test]
fn a_member_that_has_yet_to_promote_the_secret_undoes_no_confirmation() {
    let (mut world, hosts, laptop, [ana, _]) = office(1, 3);
    rotate(&mut world);
    world.advance_rotation();
    world.reread_secrets(laptop);
    world.confirm_accounts(laptop);
    world.run(secs(1));
    world.confirm_accounts(hosts[0]);
    let ben = world.renew_account(hosts[0], "ben").unwrap();
    rotate(&mut world);
    assert!(world.is_signed_in(ana) && world.is_signed_in(ben));
}

#[test]
fn a_message_outlasts_a_holiday_and_does_not_return_with_its_senders_laptop() {
    let (mut world, hosts, laptop, [ana, _]) = office(1, 3);
    world.write_to(laptop, "ana");
    world.run(ms(500));
    world.restart_after_power_cut(laptop, Identity::Kept, secs(250));
    pass(&mut world, 30 * DAY);
    world.must_read_all(hosts[1], ana);
    world.read_calls(hosts[1], ana);
    for (days, expected) in [(6, 1), (2, 0), (0, 0), (0, 0)] {
        pass(&mut world, days * DAY);
        world.set_connected(hosts[1], ana, true);
        assert_eq!(world.received_texts(hosts[1], ana).len(), expected);
    }
    assert_eq!(world.invariants().people.delivered_to(ana).count(), 1, "its sender is told");
}

#[test]
fn a_renewal_neither_loses_an_open_call_nor_repeats_one() {
    let (mut world, hosts, laptop, [ana, _]) = office(1, 3);
    for wait in [15, 3] {
        world.mention(hosts[0], ana);
        world.write_to(laptop, "ana");
        world.run(secs(wait));
    }
    world.renew_account(hosts[1], "ana").unwrap();
    world.run(secs(1));
    hosts.iter().for_each(|host| world.restart(*host, Identity::Kept, secs(1)));
    world.must_page_once();
}

#[test]
fn a_pager_that_skips_lapsed_accounts_trips_paged_call() {
    trips("paged call", Mutation::SilentLapse, |world, hosts, _, ana| {
        (0..3).for_each(|_| rotate(world));
        assert!(!world.is_signed_in(ana));
        world.mention(hosts[0], ana);
        world.must_page();
    });
}

#[test]
fn a_confirmation_that_nobody_has_asked_for_trips_deliberate_revival() {
    trips("deliberate revival", Mutation::AutomaticConfirmation, |world, hosts, _, _| {
        world.replace_guest_url(hosts[0]);
        world.run(secs(3));
    });
}

#[test]
fn a_confirmation_that_outlasts_a_removal_trips_final_removal() {
    trips("final removal", Mutation::StickyAccounts, |world, hosts, laptop, ana| {
        world.rules(Rule::around(laptop, Duration::ZERO..secs(5), &Verdict::Drop));
        world.remove_person(hosts[0], ana);
        world.replace_guest_url(laptop);
        world.confirm_accounts(laptop);
        world.run(secs(20));
        world.must_keep_out();
    });
}

#[test]
fn a_record_that_is_not_copied_trips_two_disks() {
    trips("two disks", Mutation::Swallow("Devices"), |world, hosts, _, ana| {
        world.set_connected(hosts[0], ana, true);
        world.run(secs(2));
        world.write_to(hosts[0], "ana");
        world.run(secs(3));
        world.read_calls(hosts[0], ana);
        world.run(secs(130));
        world.power_off(hosts[0]);
        world.must_be_on_two_disks(ana);
    });
}

#[test]
fn a_deposit_with_another_laptop_trips_trusted_holders() {
    trips("trusted holders", Mutation::BroadcastDeposits, |world, hosts, laptop, _| {
        world.restart(hosts[2], Identity::Kept, secs(1));
        world.run(secs(8));
        world.use_as_laptop(hosts[2]);
        world.write_to(laptop, "ana");
        world.run(secs(3));
    });
}

#[test]
fn a_message_that_stays_on_a_closed_laptop_trips_readable_page() {
    trips("readable page", Mutation::Swallow("Deposits"), |world, hosts, laptop, ana| {
        // Nobody knows yet that her home is dead.
        world.power_off(hosts[0]);
        world.write_to(laptop, "ana");
        world.run(ms(500));
        world.power_off(laptop);
        world.run(secs(20));
        assert!(world.invariants().people.calls().values().any(|call| call.pages > 0));
        world.must_read_all(hosts[1], ana);
    });
}

/// Returns the number of private messages that had to survive.
fn play(seed: u64) -> usize {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, mut hosts, laptop, mut people) = office(seed, dice.random_range(2..=3));
    for _ in 0..dice.random_range(15..60) {
        act(&mut world, &hosts, laptop, &mut dice);
        world.run(ms(pick(&[0, 1, 5, 50, 500, 3_000], &mut dice)));
        world.note_stored_messages();
    }
    world.run(secs(4));
    world.peace();
    world.run(secs(12));
    // A member that has restarted while nobody answered may have given up.
    for member in hosts.iter().chain([&laptop]) {
        if world.group(*member).is_none() {
            world.open(*member);
        }
    }
    world.must_settle();
    hosts.iter().for_each(|host| world.serve_page(*host));
    world.running().into_iter().for_each(|host| world.reread_secrets(host));
    world.run(secs(1));
    world.must_page();
    world.confirm_accounts(laptop);
    world.run(secs(1));
    world.must_keep_out();

    // A partition may have left somebody with two links, which one more renewal joins.
    for (person, name) in people.iter_mut().zip(NAMES) {
        *person = world.renew_account(laptop, name).unwrap_or(*person);
    }
    let staying: Vec<_> = people.into_iter().filter(|person| !world.invariants().people.was_removed(*person)).collect();
    staying.iter().for_each(|person| world.must_be_on_two_disks(*person));
    world.power_off(laptop);
    world.power_off(hosts.swap_remove(dice.random_range(0..hosts.len())));
    staying.iter().for_each(|person| world.must_read_all(pick(&hosts, &mut dice), *person));
    staying.iter().map(|person| world.invariants().people.stored_for(*person).count()).sum()
}

fn act(world: &mut World, hosts: &[HostId], laptop: HostId, dice: &mut SmallRng) {
    let members = [hosts, &[laptop]].concat();
    let member = pick(&members, dice);
    let host = pick(hosts, dice);
    let name = pick(&NAMES, dice);
    hosts.iter().for_each(|host| world.serve_page(*host));
    world.reread_secrets(member);
    let Some(person) = world.account_named(member, name) else { return };
    match dice.random_range(0..80) {
        0..14 => world.set_connected(host, person, dice.random_bool(0.7)),
        14..34 => world.write_to(member, name),
        34..40 => world.mention(member, person),
        40..44 => world.read_calls(host, person),
        44..50 => world.advance_rotation(),
        50..58 => world.confirm_accounts(member),
        58..60 => world.replace_guest_url(member),
        60..64 => _ = world.renew_account(member, name),
        64 => world.remove_person(member, person),
        65..70 => world.restart_after_power_cut(member, Identity::Kept, ms(dice.random_range(0..4_000))),
        70..76 => disturb(world, &members, dice),
        _ => world.resume(member),
    }
}

fn trips(rule: &str, mutation: Mutation, play: impl Fn(&mut World, &[HostId], HostId, Person)) {
    must_catch(rule, mutation, |mutation| {
        let (mut world, hosts, laptop, [ana, _]) = office(1, 3);
        mutation.into_iter().for_each(|mutation| world.mutate(mutation));
        play(&mut world, &hosts, laptop, ana);
    });
}

/// Takes the next step of a rotation at every member.
fn rotate(world: &mut World) {
    world.advance_rotation();
    world.running().into_iter().for_each(|host| world.reread_secrets(host));
    world.run(secs(1));
}

/// Lets days go by, and gives the members the minute in which they notice that.
fn pass(world: &mut World, time: Duration) {
    world.pass_quietly(time);
    world.run(secs(65));
}

/// Starts hosts with pages, of which the first is everybody's home, and a laptop without one.
fn office(seed: u64, size: usize) -> (World, Vec<HostId>, HostId, [Person; 2]) {
    let (mut world, mut hosts, people) = crew(seed, size + 1);
    let laptop = hosts.remove(size);
    world.use_as_laptop(laptop);
    hosts.iter().for_each(|host| world.serve_page(*host));
    world.run(secs(1));
    (world, hosts, laptop, people)
}
