//! The decisions of healing, case by case. The simulator tests how they work together.

use std::cmp::Reverse;

use group::Timestamp;
use history::{HistoryId, Lineage};
use overlay::{Address, Incarnation, PeerId, PeerInfo};
use uuid::Uuid;

use super::roll_call::{Decision, Roll, RollCallReply, View, better_leader, check_answers, check_files};
use super::{ConfigPosition, Family, Found, PresenceFile, fallbacks, is_port_reserved, unneeded};

const ADA: u16 = 1;
const BOB: u16 = 2;
const CY: u16 = 3;
const DEE: u16 = 4;

fn id(member: u16) -> PeerId {
    PeerId::new(Uuid::from_u128(member.into()))
}

fn address(member: u16) -> Address {
    format!("127.0.0.1:{member}").parse().unwrap()
}

fn family(founder: u16) -> Option<Family> {
    Some(Family { founder: id(founder), restored_at: None })
}

/// Returns the file of a running member of Ada's group, which has no disk. Its port is its number.
fn running(member: u16) -> Found {
    let (id, name) = (id(member), format!("m{member}"));
    let info = PeerInfo { id, incarnation: Incarnation::only(id), name, address: address(member), priority: 0 };
    let file = PresenceFile::new(&info, "default", member, &[], false, Timestamp::from_millis(member.into()));
    Found { file: PresenceFile { family: family(ADA), ..file }, is_running: true }
}

fn ended(member: u16) -> Found {
    Found { is_running: false, ..running(member) }
}

fn with(mut found: Found, change: impl FnOnce(&mut PresenceFile)) -> Found {
    change(&mut found.file);
    found
}

/// Returns what Cy, who misses the votes of Ada and Bob, makes of the others' files.
fn roll(others: &[Found], reachable: &[u16]) -> Roll {
    let own = running(CY);
    let view = View {
        own: &own.file,
        missing_voters: vec![id(ADA), id(BOB)],
        reachable: reachable.iter().copied().map(id).collect(),
        removed: Default::default(),
    };
    check_files(&view, &[others, std::slice::from_ref(&own)].concat())
}

fn complete(present: &[u16]) -> Roll {
    Roll::Complete { gone: vec![id(ADA), id(BOB)], present: present.iter().copied().map(id).collect() }
}

#[test]
fn only_an_unlocked_file_without_a_disk_proves_that_a_voter_is_gone() {
    assert_eq!(roll(&[ended(ADA), ended(BOB)], &[]), complete(&[]));
    let waits_for_bob = Roll::Incomplete { absent: vec![id(BOB)], to_dial: Vec::new() };
    assert_eq!(roll(&[ended(ADA), running(BOB)], &[]), waits_for_bob);
    assert_eq!(roll(&[ended(ADA), with(ended(BOB), |file| file.has_disk = true)], &[]), waits_for_bob);
    assert_eq!(roll(&[ended(ADA)], &[]), Roll::Unprovable);
    assert_eq!(roll(&[ended(ADA), with(ended(BOB), |file| file.is_networked = true)], &[]), Roll::Unprovable);
}

#[test]
fn a_voter_that_has_ended_in_a_rival_history_is_gone_but_not_one_beside_a_restored_backup() {
    let in_rival = |found| with(found, |file| file.family = family(DEE));
    assert_eq!(roll(&[ended(ADA), in_rival(ended(BOB))], &[]), complete(&[]));
    assert_eq!(roll(&[ended(ADA), in_rival(running(BOB))], &[]), Roll::Unprovable);
    let restored = Some(Family { founder: id(ADA), restored_at: Some(Timestamp::from_millis(5)) });
    assert_eq!(roll(&[ended(ADA), with(ended(BOB), |file| file.family = restored)], &[]), Roll::Unprovable);
}

#[test]
fn a_leader_without_proof_yields_only_to_a_longer_history_that_it_cannot_learn() {
    let founded_by = |founder| Lineage::known_from(1, HistoryId::founded(id(founder)));
    let taken_over_at = |index| founded_by(ADA).then(&[(index, HistoryId { number: 1, by: Reverse(id(DEE)) })]);
    let own = RollCallReply { leader: None, lineage: founded_by(ADA), decided: 10 };
    for (lineage, decided, yields) in [
        (founded_by(DEE), 11, true),
        (founded_by(DEE), 10, false),
        (taken_over_at(15), 20, true),
        (taken_over_at(5), 20, false),
        (founded_by(ADA), 20, false),
    ] {
        let theirs = RollCallReply { leader: None, lineage, decided };
        assert_eq!(better_leader(&own, &[(id(DEE), theirs.clone())]).is_some(), yields, "{theirs:?}");
    }
}

#[test]
fn a_leader_whose_own_file_is_deleted_trusts_no_other() {
    let own = running(CY).file;
    let view =
        View { own: &own, missing_voters: vec![id(ADA)], reachable: Default::default(), removed: Default::default() };
    assert_eq!(check_files(&view, &[ended(ADA)]), Roll::Unprovable);
}

#[test]
fn the_roll_call_waits_for_everybody_who_may_know_more() {
    let beside = |dee: Found, reachable: &[u16]| roll(&[ended(ADA), ended(BOB), dee], reachable);
    let waits_for_dee = |to_dial| Roll::Incomplete { absent: vec![id(DEE)], to_dial };
    assert_eq!(beside(running(DEE), &[DEE]), complete(&[DEE]));
    assert_eq!(beside(running(DEE), &[]), waits_for_dee(vec![(id(DEE), address(DEE))]));
    assert_eq!(beside(with(running(DEE), |file| file.family = None), &[]), waits_for_dee(Vec::new()));

    let visitor = with(ended(DEE), |file| file.has_disk = true);
    assert_eq!(beside(visitor.clone(), &[]), complete(&[]));
    let knew_later_voters = with(visitor, |file| file.config = ConfigPosition { takeovers: 0, index: 9 });
    assert_eq!(beside(knew_later_voters, &[]), waits_for_dee(Vec::new()));

    let restored = Some(Family { founder: id(ADA), restored_at: Some(Timestamp::from_millis(5)) });
    for other in [family(DEE), restored] {
        assert_eq!(beside(with(running(DEE), |file| file.family = other), &[]), complete(&[]));
    }
}

#[test]
fn the_leader_takes_over_only_if_its_log_has_all_that_the_others_have_decided() {
    let history_id = |founder| HistoryId::founded(id(founder));
    let answer = |leader, founder, decided| RollCallReply {
        leader: Some(id(leader)),
        lineage: Lineage::known_from(1, history_id(founder)),
        decided,
    };
    for (theirs, expected) in [
        (answer(CY, ADA, 10), Decision::TakeOver),
        (answer(CY, ADA, 9), Decision::TakeOver),
        (answer(DEE, DEE, 0), Decision::TakeOver),
        (answer(CY, ADA, 11), Decision::Wait),
        (answer(CY, DEE, 3), Decision::Wait),
        (answer(DEE, ADA, 10), Decision::Wait),
    ] {
        assert_eq!(check_answers(&answer(CY, ADA, 10), &[(id(DEE), theirs.clone())]), expected, "{theirs:?}");
    }
}

#[test]
fn a_port_leads_to_the_running_members_of_its_last_group() {
    let stranger = with(running(DEE), |file| file.family = family(DEE));
    let found = [ended(ADA), running(BOB), ended(CY), stranger];
    let bob = vec![(id(BOB), address(BOB))];
    let newcomer = running(9).file;
    assert_eq!(fallbacks(&newcomer, &["localhost:1".parse().unwrap()], &found), bob);
    assert_eq!(fallbacks(&newcomer, &["10.0.0.1:1".parse().unwrap()], &found), []);
    assert_eq!(fallbacks(&newcomer, &[address(8)], &found), []);

    // Without a seed, the name must fit too.
    let on_first_port = PresenceFile { port: ADA, address: address(ADA), ..newcomer };
    assert_eq!(fallbacks(&on_first_port, &[], &found), []);
    assert_eq!(fallbacks(&PresenceFile { name: "M1".into(), ..on_first_port }, &[], &found), bob);
}

#[test]
fn a_port_that_is_still_dialled_belongs_to_the_group_that_dials_it() {
    let found = [ended(ADA), with(running(BOB), |file| file.seed_ports = vec![ADA])];
    let founder = PresenceFile { port: ADA, address: address(ADA), ..running(9).file };
    assert_eq!(fallbacks(&founder, &[], &found), [(id(BOB), address(BOB))]);
    assert!(is_port_reserved(ADA, "default", "m9", &found));
    assert!(!is_port_reserved(ADA, "default", "m1", &found));
    assert!(!is_port_reserved(ADA, "other", "m9", &found));
    assert!(!is_port_reserved(ADA, "default", "m9", &[ended(ADA), running(BOB)]));
}

#[test]
fn files_stay_while_a_voter_is_awaited_or_a_port_leads_to_a_group() {
    assert_eq!(unneeded(&[ended(ADA), ended(BOB)]), [0, 1]);
    let earlier_on_same_port = || with(ended(ADA), |file| file.port = BOB);
    assert_eq!(unneeded(&[earlier_on_same_port(), ended(BOB), running(CY)]), [0]);
    let stopped_server = with(ended(CY), |file| (file.has_disk, file.voters) = (true, vec![id(ADA)]));
    assert!(unneeded(&[earlier_on_same_port(), ended(BOB), stopped_server]).is_empty());

    let many: Vec<_> = (1..=300).map(|member| with(ended(member), |file| file.has_disk = true)).collect();
    assert_eq!(unneeded(&many), (0..44).rev().collect::<Vec<_>>(), "the oldest go");
}
