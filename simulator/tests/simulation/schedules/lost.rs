//! `remove NAME --lost`: giving up voters at a member that does not lead.

use member::takeovers::GiveUpError;
use simulator::sim::{HostId, World};

use super::{group_with_disks, has_quorum, history_of, ms, must_be_of, must_confirm_all, must_keep_all, secs, talk};

#[test]
fn the_last_lost_voter_that_is_given_up_brings_the_quorum_back() {
    for seed in 0..testkit::rounds(10) {
        let (mut world, hosts) = two_of_five(seed);
        let before = history_of(&world, hosts[3]);
        assert_eq!(world.remove_lost(hosts[4], &hosts[3].to_string()), None, "seed {seed}: it is present");
        for (lost, left) in [(0, 2), (0, 2), (1, 1)] {
            let verdict = give_up(&mut world, hosts[4], hosts[lost]);
            assert!(matches!(&verdict, Err(GiveUpError::Awaited(voters)) if voters.len() == left), "{verdict:?}");
        }
        talk(&mut world, secs(4));
        must_be_of(&world, before);

        // Two people have the same idea at once.
        let requests = [3, 4].map(|at| world.remove_lost(hosts[at], &hosts[2].to_string()).unwrap());
        for request in requests {
            assert_eq!(await_verdict(&mut world, request), Ok(()), "seed {seed}");
        }
        assert!(has_quorum(&world, hosts[4]), "seed {seed}");
        assert_eq!(give_up(&mut world, hosts[4], hosts[2]), Ok(()), "seed {seed}");
        must_confirm_all(&mut world);
        must_keep_all(&world, &hosts[3..]);
        assert_eq!(world.coverage().takeovers, 1, "seed {seed}");
    }
}

#[test]
fn a_request_that_has_waited_for_a_sleeping_leader_takes_nothing_over() {
    for seed in 0..testkit::rounds(5) {
        let (mut world, hosts) = two_of_five(seed);
        for lost in &hosts[..2] {
            give_up(&mut world, hosts[4], *lost).unwrap_err();
        }
        let before = history_of(&world, hosts[3]);
        world.remove_lost(hosts[4], &hosts[2].to_string()).unwrap();
        let has_removed = |world: &World| world.group(hosts[3]).unwrap().register().barred().count() == 3;
        world.run_until(secs(1), ms(1) / 50, has_removed).expect("the leader removes it");
        world.pause(hosts[3]);
        world.run(ms(100));
        world.pause(hosts[4]);
        world.run(secs(30));
        world.resume(hosts[3]);
        world.resume(hosts[4]);
        talk(&mut world, secs(10));
        must_be_of(&world, before);

        assert_eq!(give_up(&mut world, hosts[4], hosts[2]), Ok(()), "seed {seed}");
        must_confirm_all(&mut world);
    }
}

/// Returns five voters of which the first three have died at once, and the fourth leads.
fn two_of_five(seed: u64) -> (World, Vec<HostId>) {
    let (mut world, hosts) = group_with_disks(seed, 5);
    for host in &hosts[..3] {
        world.crash(*host);
    }
    talk(&mut world, secs(6));
    assert_eq!(world.leader_of(hosts[4]), Some(hosts[3]), "seed {seed}");
    (world, hosts)
}

fn give_up(world: &mut World, at: HostId, lost: HostId) -> Result<(), GiveUpError> {
    let request = world.remove_lost(at, &lost.to_string()).expect("it is absent");
    await_verdict(world, request)
}

fn await_verdict(world: &mut World, request: u64) -> Result<(), GiveUpError> {
    world.run_until(secs(16), ms(10), |world| world.lost_verdict(request).is_some()).expect("a verdict");
    world.lost_verdict(request).expect("a verdict").clone()
}
