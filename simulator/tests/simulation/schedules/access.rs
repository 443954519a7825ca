//! Names, revocations, retractions and the space that guests take.

use simulator::sim::{Act, Chat, HostId, Identity, Mutation, Rule, Start, Verdict, Whom, World};

use super::{for_, group_with_disks, ms, must_end_well, secs};

fn chat(world: &mut World, host: HostId, what: Chat, number: usize) {
    world.perform(&Act::Chat(Whom::At(host), what, number));
}

fn names(world: &World, host: HostId) -> Vec<String> {
    world.group(host).expect("it runs").members().iter().map(|member| member.name.to_string()).collect()
}

/// Says three messages, retracts them, and pushes those retractions out of the greeting.
fn leak_and_retract(world: &mut World, host: HostId) {
    (0..3).for_each(|_| _ = world.say(host, 10));
    world.run(ms(100));
    (0..3).for_each(|number| chat(world, host, Chat::Retract, number));
    chat(world, host, Chat::RetractOld, 12_000);
    world.run(secs(4));
}

#[test]
fn a_member_gets_its_name_back_from_a_gateway_client() {
    let (mut world, hosts) = group_with_disks(1, 3);
    world.restart(hosts[2], Identity::Kept, secs(4));
    world.run(secs(2));
    world.admit_user_as(hosts[1], "p2");
    world.run(secs(1));
    assert_eq!(names(&world, hosts[0]), ["p0", "p1", "p2"]);
    world.run(secs(3));
    must_end_well(&mut world);
    assert_eq!(world.group(hosts[2]).expect("it is back").name().as_str(), "p2");
    assert_eq!(names(&world, hosts[0]), ["p0", "p1", "p2-2", "p2"]);
}

#[test]
fn a_guest_is_refused_the_name_of_a_member_that_is_away() {
    let (mut world, hosts) = group_with_disks(2, 3);
    world.crash(hosts[2]);
    world.run(secs(2));
    chat(&mut world, hosts[1], Chat::Squat, 0);
    chat(&mut world, hosts[1], Chat::Enrol, 0);
    world.run(secs(2));
    let names = names(&world, hosts[0]);
    assert!(names.len() == 3 && names[2].starts_with("visitor"), "{names:?}");
}

#[test]
fn a_replacement_voids_what_the_other_side_of_a_partition_has_issued() {
    for theirs in 0..4 {
        let (mut world, hosts) = group_with_disks(3, 3);
        chat(&mut world, hosts[0], Chat::Enrol, 0);
        world.run(secs(1));
        world.rules(Rule::split(&hosts[..2], &hosts[2..], for_(secs(60))));
        world.run(secs(3));
        (0..theirs).for_each(|_| chat(&mut world, hosts[0], Chat::ReplaceLink, 0));
        chat(&mut world, hosts[0], Chat::Enrol, 0);
        chat(&mut world, hosts[2], Chat::ReplaceLink, 0);
        must_end_well(&mut world);
        world.must_settle_layers();
        assert_eq!(world.users(), []);
        // Fresh URLs that two members issue at the same moment revoke nothing.
        [hosts[0], hosts[2]].into_iter().for_each(|host| chat(&mut world, host, Chat::Enrol, 0));
        world.run(secs(15));
        assert_eq!(world.guests(hosts[1]), 2, "{theirs} replacements on the other side");
    }
}

#[test]
fn a_newcomer_has_the_retractions_before_it_shows_earlier_messages() {
    let mut world = World::new(4);
    let host = world.group_of(1)[0];
    world.say(host, 10);
    leak_and_retract(&mut world, host);
    let (newcomer, before) = (world.add_host(), world.coverage());
    world.start(&Start::joining(newcomer, &[host]));
    must_end_well(&mut world);
    assert_eq!((world.coverage().hidden - before.hidden, world.coverage().omitted), (3, 0));
}

#[test]
fn a_member_that_returns_from_a_partition_has_the_retractions_before_it_catches_up() {
    let (mut world, hosts) = group_with_disks(5, 3);
    world.rules(Rule::split(&hosts[..2], &hosts[2..], for_(secs(60))));
    world.run(secs(3));
    leak_and_retract(&mut world, hosts[0]);
    must_end_well(&mut world);
    assert_eq!((world.coverage().hidden, world.coverage().omitted), (3, 0));
}

#[test]
fn earlier_messages_are_omitted_if_the_retractions_are_late_or_a_live_message_comes() {
    for has_live_chat in [false, true] {
        let mut world = World::new(6);
        let host = world.group_of(1)[0];
        world.say(host, 10);
        leak_and_retract(&mut world, host);
        let newcomer = world.add_host();
        world.rules(Rule::around(newcomer, for_(secs(60)), &Verdict::Far(ms(220))));
        world.start(&Start::joining(newcomer, &[host]));
        world.run_until(secs(9), ms(10), |world| world.group(newcomer).is_some_and(|group| group.is_member()));
        if has_live_chat {
            world.say(host, 10);
        }
        world.run(if has_live_chat { ms(400) } else { secs(4) });
        assert_eq!(world.coverage().omitted, 1, "live chat: {has_live_chat}");
        must_end_well(&mut world);
    }
}

#[test]
fn facts_spread_over_a_link_whose_hellos_were_lost() {
    let mut world = World::new(9);
    let host = world.group_of(1)[0];
    world.say(host, 10);
    chat(&mut world, host, Chat::Enrol, 0);
    world.mutate(Mutation::Swallow("Envelope"));
    let newcomer = world.add_host();
    world.start(&Start::joining(newcomer, &[host]));
    world.run(secs(1));
    assert_eq!(world.guests(newcomer), 0);
    world.mend();
    world.run(secs(4));
    assert_eq!(world.guests(newcomer), 1);
}

#[test]
fn guests_cannot_fill_the_mailbox() {
    let (mut world, hosts) = group_with_disks(7, 2);
    world.leave(hosts[1]);
    (0..16).for_each(|_| chat(&mut world, hosts[0], Chat::Enrol, 0));
    world.run(secs(2));
    // The number picks the guest and the size. One that is divisible by 7 picks the member that is away.
    for number in [1022, 1015, 1008, 1001, 28, 21, 14, 7].repeat(60) {
        chat(&mut world, hosts[0], Chat::KeepAsGuest, number);
    }
    (0..80).for_each(|_| chat(&mut world, hosts[0], Chat::Keep, 0));
    assert!(world.coverage().waited >= 80 + 4 * 16);
}

#[test]
fn a_removal_frees_what_the_guest_took_on_the_other_side_of_a_partition() {
    let (mut world, hosts) = group_with_disks(8, 4);
    world.leave(hosts[3]);
    chat(&mut world, hosts[2], Chat::Enrol, 0);
    world.run(secs(2));
    chat(&mut world, hosts[2], Chat::Upload, 0);
    world.rules(Rule::split(&hosts[..2], &hosts[2..3], for_(secs(60))));
    chat(&mut world, hosts[0], Chat::RemoveGuest, 0);
    chat(&mut world, hosts[2], Chat::Upload, 0);
    chat(&mut world, hosts[2], Chat::KeepAsGuest, 0);
    assert_eq!(world.coverage().waited, 1);
    world.run(secs(3));
    must_end_well(&mut world);
    world.must_settle_layers();
}

#[test]
fn a_removal_finds_in_the_history_the_files_that_have_no_recorded_owner() {
    crate::services::must_catch("freed space", Mutation::UnknownAuthors, |mutation| {
        let (mut world, hosts) = group_with_disks(8, 3);
        world.fail_quietly();
        if let Some(mutation) = mutation {
            world.mutate(mutation);
        }
        // The files of the second guest must stay.
        while world.users().len() < 2 {
            chat(&mut world, hosts[2], Chat::Enrol, 0);
            world.run(secs(1));
        }
        (0..4).for_each(|guest| chat(&mut world, hosts[2], Chat::UploadUnowned, guest));
        world.run(secs(1));
        chat(&mut world, hosts[0], Chat::RemoveGuest, 0);
        world.must_settle_layers();
    });
}
