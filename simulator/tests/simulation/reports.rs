//! A member's verdicts are true, and come in time.

use chat::output::Storage;
use member::reports::{HostAnswer, PassedOver};
use member::{Answer, Member};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Act, Chat, HostId, Identity, Mutation, Start, Whom, World};

use crate::alerts::{disturb, pick};
use crate::schedules::{ms, secs};
use crate::services::{must_catch, play_all};

/// The questions that a member cannot answer without the others.
const QUESTIONS: [fn(&mut Member, u64, group::Now); 3] = [
    |member, request, now| member.reports().explain_lead(request, now),
    |member, request, now| member.reports().catch_up(request, now),
    |member, request, now| member.file_copies().check_readiness(request, now),
];

#[test]
fn verdicts_are_true_and_prompt_whatever_happens() {
    play_all(&testkit::seeds("SIM", 300, 100), play);
}

#[test]
fn a_revocation_is_stored_as_long_as_any_disk_works() {
    must_catch("lasting revocation", Mutation::UnsyncedRecords, |mutation| {
        let (mut world, hosts) = group(1, 3, 1.0);
        if let Some(mutation) = mutation {
            world.mutate(mutation);
        }
        world.hang_disk(hosts[0], secs(60));
        let asked_at = world.elapsed();
        assert_eq!(world.revoke_durably(hosts[0]), Some(Storage::Disk));
        assert!(world.elapsed() - asked_at < secs(3), "the peers are asked before the disk counts as hung");
        // Nobody knows yet that these hang too.
        hosts.iter().for_each(|host| world.hang_disk(*host, secs(60)));
        assert_eq!(world.revoke_durably(hosts[0]), Some(Storage::Failed));
    });
}

/// A disk hangs while a peer dies: first as the only disk, and then beside one that works.
#[test]
fn rare_schedules_get_their_verdicts() {
    play_all(&[1_798_797_000_871, 1_798_797_001_077], play);
}

#[test]
fn a_hung_spare_is_silent_until_it_returns_and_one_that_leaves_is_forgotten() {
    let (mut world, hosts) = group(1, 7, 1.0);
    world.leave(hosts[5]);
    world.run(secs(3));
    assert_eq!(count_answers(&mut world, hosts[1]), Some((5, 0)));
    world.pause(hosts[6]);
    assert_eq!(count_answers(&mut world, hosts[1]), Some((4, 1)));
    world.run(secs(60));
    assert_eq!(count_answers(&mut world, hosts[1]), Some((4, 1)));
    world.resume(hosts[6]);
    world.run(secs(30));
    assert_eq!(count_answers(&mut world, hosts[1]), Some((5, 0)));
}

#[test]
fn every_member_knows_how_long_a_crashing_one_waits_for_the_lead() {
    let (mut world, hosts) = group(1, 3, 1.0);
    let first = world.add_host();
    world.start(&Start { host: first, via: hosts.clone(), priority: 9, name: None });
    for _ in 0..4 {
        world.run(secs(1));
        world.restart(first, Identity::Kept, ms(100));
    }
    world.run(secs(3));
    let reasons: Vec<_> = world.running().into_iter().map(|host| passed_over(&mut world, host).unwrap()).collect();
    assert!(reasons.iter().all(|why| why.reason.contains("crashed") && why.until.is_some()), "{reasons:?}");
    // Four crashes cost 16 s.
    world.run(secs(12));
    assert_ne!(world.leader(), Some(first));
    world.run(secs(4));
    assert_eq!((world.leader(), passed_over(&mut world, hosts[1])), (Some(first), None));
}

fn play(seed: u64) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, hosts) = group(seed, dice.random_range(2..=5), pick(&[0.5, 1.0], &mut dice));
    for _ in 0..dice.random_range(4..14) {
        let any = pick(&hosts, &mut dice);
        match dice.random_range(0..10) {
            // One member lives throughout, so that the others have a group to return to.
            0 => world.restart_after_power_cut(pick(&hosts[1..], &mut dice), Identity::Kept, secs(2)),
            1 | 2 => disturb(&mut world, &hosts, &mut dice),
            3 | 4 => world.hang_disk(any, ms(dice.random_range(100..15_000))),
            5 => _ = count_answers(&mut world, any),
            6 => _ = world.inquire(any, pick(&QUESTIONS, &mut dice)),
            _ => _ = world.revoke_durably(any),
        }
        world.run(ms(pick(&[0, 100, 2000], &mut dice)));
    }
    world.peace();
    world.run(secs(3));
    world.must_settle();
    let others = world.running().len() - 1;
    assert_eq!(count_answers(&mut world, hosts[0]).map(|(answered, _)| answered), Some(others), "seed {seed}");
}

/// Returns how many of the other hosts have answered, and how many were silent.
fn count_answers(world: &mut World, host: HostId) -> Option<(usize, usize)> {
    let Answer::HostsAnswered(answers) =
        world.inquire(host, |member, request, now| member.reports().ask_hosts(request, now))?
    else {
        unreachable!()
    };
    let answered = answers.values().filter(|answer| matches!(answer, HostAnswer::Report(_))).count();
    Some((answered, answers.len() - answered))
}

fn passed_over(world: &mut World, host: HostId) -> Option<PassedOver> {
    let Some(Answer::LeadExplained(why)) =
        world.inquire(host, |member, request, now| member.reports().explain_lead(request, now))
    else {
        unreachable!()
    };
    why
}

/// Starts a group with some guests.
fn group(seed: u64, size: usize, share_with_disks: f64) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.fail_quietly();
    world.give_disks(share_with_disks);
    let hosts = world.group_of(size);
    for _ in 0..6 {
        world.perform(&Act::Chat(Whom::At(hosts[0]), Chat::Enrol, 0));
    }
    world.run(secs(1));
    (world, hosts)
}
