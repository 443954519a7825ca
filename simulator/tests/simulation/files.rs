//! A file gets three copies, and regains them after its holders have died.

use chat::FileId;
use chat::output::{ChatAnswer, FileCount};
use group::service::Unready;
use member::Answer;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, Identity, Mutation, Start, World};

use crate::alerts::{disturb, pick};
use crate::schedules::{ms, secs};
use crate::services::{loud_world, must_catch, play_all};
use crate::voters::{voters, with_spares};

/// A copy of this size takes a second.
const MEGABYTE: u64 = 1_000_000;

#[test]
fn files_regain_their_copies_whatever_happens() {
    play_all(&testkit::seeds("SIM", 300, 100), play);
}

#[test]
fn a_dead_holder_is_replaced_by_exactly_one_member_for_each_file() {
    must_catch("regained copies", Mutation::UnlistedFiles, |mutation| {
        let (mut world, hosts) = group(1, 5, 1.0, mutation);
        // Each survivor holds more than one survey covers.
        let files: Vec<_> = (0..600).map(|_| world.send_file(hosts[0], 1).unwrap()).collect();
        world.run(secs(1));
        world.power_off(hosts[0]);
        world.must_regain_copies(secs(60));
        assert!(files.iter().all(|file| world.holders(*file).len() == 3));
    });
}

#[test]
fn a_sender_passes_over_full_members_and_is_told_the_true_number() {
    must_catch("regained copies", Mutation::EagerCopies, |mutation| {
        let (mut world, hosts) = group(1, 5, 1.0, mutation);
        for host in &hosts[2..] {
            world.set_room_for_files(*host, false);
        }
        let files = [(); 8].map(|()| world.send_file(hosts[0], MEGABYTE).unwrap());
        world.run(secs(3));
        assert_eq!(files.map(|file| world.invariants().copies.reported(file)), [Some(2); 8]);
    });
}

#[test]
fn a_new_host_is_ready_only_once_it_has_its_copies() {
    let (mut world, hosts) = group(1, 2, 1.0, None);
    let file = world.send_file(hosts[0], 1).unwrap();
    world.announce_file(hosts[0], file).unwrap();
    world.run(secs(1));
    let host = world.add_host();
    world.start(&Start { host, via: hosts, priority: 0, name: None });
    for (wait, wanted) in [(3, Err(Unready::MissingFiles)), (12, Ok(()))] {
        world.run(secs(wait));
        let answer = world.inquire(host, |member, request, now| member.file_copies().check_readiness(request, now));
        assert!(
            matches!(&answer, Some(Answer::Chat(ChatAnswer::Readiness(verdict))) if *verdict == wanted),
            "{answer:?}"
        );
    }
}

#[test]
fn a_discarded_copy_is_replaced_at_once() {
    let (mut world, hosts) = group(1, 5, 1.0, None);
    let file = world.send_file(hosts[0], 1).unwrap();
    world.run(secs(1));
    world.discard_file(hosts[0], file);
    world.run(secs(1));
    assert!(world.holders(file).len() == 3 && !world.holders(file).contains(&hosts[0]));
}

#[test]
fn a_quick_restart_causes_no_copy() {
    let (mut world, hosts) = group(1, 5, 1.0, None);
    let file = world.send_file(hosts[0], 1).unwrap();
    world.run(secs(1));
    let holders = world.holders(file);
    world.restart(hosts[0], Identity::Kept, secs(5));
    world.run(secs(30));
    assert_eq!(world.holders(file), holders);
}

#[test]
fn a_member_whose_disk_hung_gets_its_copy_although_nobody_comes_or_goes() {
    let (mut world, hosts) = group(1, 3, 1.0, None);
    world.hang_disk(hosts[2], secs(70));
    let file = world.send_file(hosts[0], 1).unwrap();
    world.run(secs(70));
    assert_eq!(world.invariants().copies.reported(file), Some(2));
    world.must_regain_copies(secs(90));
}

#[test]
fn a_full_member_is_asked_ever_less_often_and_gets_its_copy_once_it_has_room() {
    let (mut world, hosts) = group(1, 2, 1.0, None);
    world.set_room_for_files(hosts[1], false);
    world.send_file(hosts[0], 1).unwrap();
    world.run(secs(250));
    // The upload and four passes, each with a survey and one request to keep the file.
    assert_eq!(world.sent(&["FileRequest"]), 10);
    world.set_room_for_files(hosts[1], true);
    world.must_regain_copies(secs(240));
    world.run(secs(1));
    world.forget_counts();
    world.run(secs(600));
    assert_eq!(world.sent(&["FileRequest"]), 0);
}

#[test]
fn one_of_the_three_copies_of_a_new_file_is_on_a_voter_with_room() {
    let (mut world, hosts) = service(3, 7);
    world.set_room_for_files(hosts[0], false);
    let files = [(); 40].map(|()| world.send_file(hosts[6], 1).unwrap());
    world.run(secs(2));
    for holders in files.map(|file| world.holders(file)) {
        assert!(holders.len() == 3 && hosts[1..3].iter().any(|voter| holders.contains(voter)), "{holders:?}");
    }
}

#[test]
fn the_voter_that_remains_gets_every_file() {
    let (mut world, hosts) = service(5, 5);
    let files: Vec<_> = hosts.iter().cycle().take(20).map(|host| world.send_file(*host, 1).unwrap()).collect();
    world.run(secs(1));
    assert_eq!(world.set_voters(hosts[0], 1), Some(Ok(())));
    world.run(secs(1));
    world.must_regain_copies(secs(15));
    let voter = voters(&world, hosts[0])[0];
    assert!(files.iter().all(|file| world.holders(*file).contains(&voter)));
}

#[test]
fn a_voter_counts_a_file_that_only_spares_hold_until_it_has_a_copy() {
    let (mut world, hosts) = service(1, 4);
    world.set_room_for_files(hosts[0], false);
    let file = world.send_file(hosts[1], 1).unwrap();
    world.announce_file(hosts[1], file).unwrap();
    world.run(secs(2));
    world.set_room_for_files(hosts[0], true);
    for at_risk in [1, 0] {
        let wanted = FileCount { at_risk, ..FileCount::default() };
        let answer = world.inquire(hosts[0], |member, request, now| member.file_copies().count_missing(request, now));
        assert!(
            matches!(&answer, Some(Answer::Chat(ChatAnswer::FilesCounted(Some(count)))) if *count == wanted),
            "{answer:?}"
        );
        world.must_regain_copies(secs(60));
    }
}

#[test]
fn a_search_finds_the_last_of_many_files_and_proves_no_loss_while_a_disk_is_away() {
    /// Returns files that nobody holds. They take three questions.
    fn unknown() -> Vec<FileId> {
        (0..2_500_u16).map(|number| FileId([number.to_be_bytes(); 16].concat().try_into().unwrap())).collect()
    }
    fn search(member: &mut member::Member, request: u64, now: group::Now) {
        let shared = member.chat().shared_files();
        assert_eq!(shared.len(), 1);
        member.file_copies().search(request, [unknown(), shared].concat(), now);
    }
    let (mut world, hosts) = service(3, 3);
    let held = world.send_file(hosts[1], 1).unwrap();
    world.announce_file(hosts[1], held).unwrap();
    world.run(secs(2));
    let Some(Answer::Chat(ChatAnswer::FilesSearched(found))) = world.inquire(hosts[0], search) else {
        panic!("no answer")
    };
    assert!(found.lost() == unknown());

    world.crash(hosts[2]);
    world.run(secs(3));
    let Some(Answer::Chat(ChatAnswer::FilesSearched(found))) = world.inquire(hosts[0], search) else {
        panic!("no answer")
    };
    assert!(found.lost().is_empty() && found.unaccounted() == unknown());
}

#[test]
fn a_removed_holder_is_replaced_at_once() {
    for is_running in [true, false] {
        let (mut world, hosts) = service(3, 5);
        let file = world.send_file(hosts[4], 1).unwrap();
        world.run(secs(1));
        if !is_running {
            world.crash(hosts[4]);
            world.run(secs(3));
        }
        world.remove_host(hosts[0], hosts[4]);
        world.run(secs(2));
        assert_eq!(world.holders(file).iter().filter(|host| **host != hosts[4]).count(), 3);
    }
}

/// A partition or a death leaves a repair with one new copy instead of two. Its holder is first in line, but has no
/// pass due, so the other must not leave the rest to it.
#[test]
fn rare_schedules_regain_their_copies() {
    play_all(&[1231, 1235], play);
}

fn play(seed: u64) {
    let mut dice = SmallRng::seed_from_u64(seed);
    let (mut world, hosts) = group(seed, dice.random_range(3..=6), pick(&[0.5, 1.0], &mut dice), None);
    world.fail_quietly();
    for host in hosts.iter().filter(|_| dice.random_bool(0.15)) {
        world.set_room_for_files(*host, false);
    }
    for _ in 0..dice.random_range(3..12) {
        let any = pick(&hosts, &mut dice);
        // One member lives throughout, so that the others have a group to return to.
        let mortal = pick(&hosts[1..], &mut dice);
        match dice.random_range(0..8) {
            0 => world.power_off(mortal),
            1 => world.restart(mortal, pick(&[Identity::Kept, Identity::Lost], &mut dice), secs(2)),
            2..=4 => disturb(&mut world, &hosts, &mut dice),
            _ => _ = world.send_file(any, pick(&[1, MEGABYTE, 15 * MEGABYTE], &mut dice)),
        }
        world.run(ms(pick(&[0, 100, 2000, 11_000], &mut dice)));
    }
    world.peace();
    world.run(secs(2));
    world.must_settle();
    world.must_regain_copies(secs(240));
}

/// Starts a group whose first hosts are its fixed voters, and waits until no repair is due.
fn service(seats: usize, size: usize) -> (World, Vec<HostId>) {
    let (mut world, founders) = loud_world(1, seats);
    world.repair_files();
    let (mut world, hosts) = with_spares((world, founders), size);
    world.run(secs(12));
    (world, hosts)
}

/// Starts a group, and waits until the repairs that its start has caused are over.
fn group(seed: u64, size: usize, share_with_disks: f64, mutation: Option<Mutation>) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.give_disks(share_with_disks);
    world.repair_files();
    let hosts = world.group_of(size);
    world.run(secs(12));
    if let Some(mutation) = mutation {
        world.fail_quietly();
        world.mutate(mutation);
    }
    (world, hosts)
}
