//! The rise to level 4 of a group without fixed voters, through crashes, takeovers and merges.

use simulator::sim::{Act, Chat, HostId, Identity, Rule, Whom, World};

use super::{for_, group_with_disks, has_quorum, ms, must_end_well, secs};

fn retract(world: &mut World, host: HostId) {
    world.say(host, 10);
    world.run(ms(100));
    world.perform(&Act::Chat(Whom::At(host), Chat::Retract, 0));
}

fn levels(world: &World) -> Vec<u16> {
    world.running().into_iter().filter_map(|host| world.group(host)).map(|group| group.level().get()).collect()
}

#[test]
fn a_retraction_raises_the_level_without_a_quorum_and_the_absent_follow() {
    for seed in 0..testkit::rounds(5) {
        let (mut world, hosts) = group_with_disks(seed, 3);
        assert_eq!(levels(&world), [1, 1, 1]);
        world.restart(hosts[0], Identity::Kept, secs(10));
        world.restart(hosts[1], Identity::Kept, secs(10));
        world.run(secs(3));
        assert!(!has_quorum(&world, hosts[2]));
        retract(&mut world, hosts[2]);
        assert_eq!(levels(&world), [4]);
        world.run(secs(10));
        must_end_well(&mut world);
        assert_eq!(levels(&world), [4, 4, 4]);
    }
}

#[test]
fn the_level_outlasts_a_loss_of_power_at_every_member() {
    for seed in 0..testkit::rounds(5) {
        let (mut world, hosts) = group_with_disks(seed, 3);
        retract(&mut world, hosts[1]);
        world.run(secs(2));
        for host in &hosts {
            world.restart_after_power_cut(*host, Identity::Kept, secs(1));
        }
        world.run(secs(2));
        assert_eq!(levels(&world), [4, 4, 4]);
        must_end_well(&mut world);
    }
}

#[test]
fn after_a_takeover_the_merged_group_is_at_level_4_whichever_history_had_it() {
    for seed in 0..testkit::rounds(5) {
        for raiser in [0, 2] {
            let (mut world, hosts) = group_with_disks(seed, 3);
            world.rules(Rule::split(&hosts[..2], &hosts[2..], for_(secs(600))));
            world.run(secs(5));
            assert!(world.takeover(hosts[2]));
            world.run(secs(3));
            retract(&mut world, hosts[raiser]);
            world.run(secs(1));
            assert_eq!(levels(&world), if raiser == 0 { [4, 4, 1] } else { [1, 1, 4] });
            world.heal();
            must_end_well(&mut world);
            assert_eq!(levels(&world), [4, 4, 4]);
        }
    }
}
