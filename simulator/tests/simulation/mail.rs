//! Private messages to members, which the group's servers keep while those are away.

use overlay::PeerId;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Program, World};

use crate::alerts::pick;
use crate::schedules::{ms, secs};
use crate::services::{loud_world, play_all, recover};

#[test]
fn a_message_for_an_absent_member_outlives_its_sender_and_any_server() {
    play_all(&testkit::seeds("SIM", 100, 12), |seed| {
        let mut dice = SmallRng::seed_from_u64(seed);
        let (mut world, mut servers, [ana, ben, cy]) = office(seed);
        let recipient = id_of(&world, ben);
        world.crash(ben);
        world.run(secs(3));
        let text = world.write_to_member(ana, recipient).unwrap();
        world.run(secs(1));
        world.power_off(ana);

        let holders = holders_among(&world, &servers, &text);
        assert_eq!(holders.len(), 2, "seed {seed}");
        let lost = pick(&holders, &mut dice);
        world.power_off(lost);
        servers.retain(|server| *server != lost);
        world.run(secs(10));
        assert_eq!(holders_among(&world, &servers, &text), servers, "seed {seed}");
        assert!(!world.keeps_private_text(cy, &text), "seed {seed}: a colleague's laptop has it");

        world.serve(ben, Identity::Kept, 0);
        world.run(secs(15));
        assert_eq!(world.invariants().mailbox.times_shown(&text), 1, "seed {seed}");
        assert_eq!(holders_among(&world, &servers, &text), [], "seed {seed}: the text is not erased");
    });
}

#[test]
fn a_message_is_shown_once_whoever_returns_first() {
    // In these two, Ben reads the sender's first repeat before the keepers' copies of the others arrive.
    let seeds = [testkit::seeds("SIM", 200, 24), vec![149, 164]].concat();
    play_all(&seeds, |seed| {
        let mut dice = SmallRng::seed_from_u64(seed);
        let (mut world, servers, [ana, ben, _]) = office(seed);
        let recipient = id_of(&world, ben);
        world.crash(ben);
        world.run(secs(3));
        let texts = [(); 3].map(|()| world.write_to_member(ana, recipient).unwrap());
        world.run(secs(2));
        // After its restart, the sender repeats the messages under other ids.
        for host in servers.iter().chain([&ana]) {
            world.restart(*host, Identity::Kept, ms(dice.random_range(0..6_000)));
        }
        world.run(ms(dice.random_range(0..6_000)));
        world.serve(ben, Identity::Kept, 0);
        world.run(secs(30));
        assert_eq!(texts.map(|text| world.invariants().mailbox.times_shown(&text)), [1; 3], "seed {seed}");
    });
}

#[test]
fn laptops_without_a_server_keep_nothing_for_each_other() {
    let mut world = World::new(1);
    world.give_disks(1.0);
    let [ana, ben, cy] = world.group_of(3)[..] else { panic!("there are three hosts") };
    let recipient = id_of(&world, ben);
    world.restart(ben, Identity::Kept, secs(20));
    world.run(secs(3));
    let text = world.write_to_member(ana, recipient).unwrap();
    world.run(secs(10));
    assert!(!world.keeps_private_text(cy, &text));
    world.run(secs(20));
    assert_eq!(world.invariants().mailbox.times_shown(&text), 1);
}

/// Returns three fixed voters, and three laptops that observe.
fn office(seed: u64) -> (World, Vec<HostId>, [HostId; 3]) {
    let (mut world, servers) = loud_world(seed, 3);
    recover(&mut world, &servers);
    let laptops = [(); 3].map(|()| world.add_host());
    for laptop in laptops {
        world.change_workload(laptop, |workload| {
            workload.is_observer = true;
            workload.program = Program::None;
        });
        world.serve(laptop, Identity::Kept, 0);
    }
    world.run(secs(5));
    (world, servers, laptops)
}

fn id_of(world: &World, host: HostId) -> PeerId {
    world.group(host).expect("the member runs").me().id
}

fn holders_among(world: &World, hosts: &[HostId], text: &str) -> Vec<HostId> {
    hosts.iter().copied().filter(|host| world.keeps_private_text(*host, text)).collect()
}
