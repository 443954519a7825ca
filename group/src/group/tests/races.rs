//! Tests races that random schedules seldom meet, such as a leader that is replaced before it has published a change.
//!
//! Each test starts from the simulated network of the parent module, and forces one order of events by hand. For that
//! it may pause a peer, move the clock, pass in frames of its own making, or call a part of the engine directly. It
//! then checks the roster, the events, or that the peers do not keep sending each other messages.

use super::*;
use crate::roster::{Edit, UserId};

/// Returns the message from which peers learn that `heir` leads.
fn coordinator(heir: &Group, counter: u64) -> Message {
    let epoch = election::Epoch { counter, leader: heir.me().id };
    let rank = heir.rank().unwrap();
    Message::Election(election::Message::Coordinator { epoch, rank })
}

#[test]
fn what_a_leader_decided_and_has_not_told_is_no_part_of_the_next_leaders_roster() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.minds.get_mut(&ids[2]).unwrap().paused = true;
    net.unreachable(ids[0], ids[2], Unreachable::Ended);
    net.now.instant += Duration::from_secs(1);
    net.unreachable(ids[0], ids[2], Unreachable::Gone);
    net.now.instant += Duration::from_millis(400);
    let now = net.now;
    let bob = &net.minds[&ids[1]].group;
    let epoch = election::Epoch { counter: 2, leader: ids[1] };
    let mut theirs = roster(bob);
    theirs.begin_epoch(epoch, now.wall);
    let frames = [coordinator(bob, 2), Message::Roster(theirs.clone())].map(|message| frame(&message));
    // In one turn alice drops carol, and reads that bob leads before she has published that.
    let alice = &mut net.minds.get_mut(&ids[0]).unwrap().group;
    let version = alice.roster_version();
    let Engine { members, cx, .. } = alice.at(now);
    members.election_mut().handle_timeout(now.instant);
    admission::drop_overdue(members, cx);
    assert!(!roster(alice).contains(ids[2]) && alice.roster_version() == version);
    alice.handle_frames(ids[1], frames.to_vec(), now);
    while alice.poll_output().is_some() {}
    assert_eq!(roster(alice), theirs);
}

#[test]
fn who_restarts_at_its_address_has_its_name_as_soon_as_its_end_is_noticed() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob"]);
    // The machine lost its power: no peer sees the end of the link.
    let before = net.minds.remove(&ids[1]).unwrap();
    let again = net.start_at("bob", before.group.me().address.clone(), &ids[..1]);
    net.run(500);
    assert!(net.minds[&again].outputs.is_empty(), "neither admitted nor refused");
    net.unreachable(ids[0], ids[1], Unreachable::Silent);
    net.run(300);
    assert!(net.minds[&again].outputs.is_empty(), "a claim of an address proves nothing");
    // The leader dialled it, and found the newcomer there.
    net.unreachable(ids[0], ids[1], Unreachable::Gone);
    net.run(300);
    assert_eq!(net.names(again), ["alice", "bob"]);
    assert!(net.told(ids[0], |event| matches!(event, Event::Joined { id, .. } if *id == again)) == 1);
}

#[test]
fn a_newcomer_forgets_a_group_that_vanishes_before_it_is_admitted() {
    let mut net = Net::new();
    let ours = net.start("alice", 0, &[]);
    let (far, near) = (net.start("dave", 0, &[]), net.start("erin", 0, &[PeerId::new(Uuid::from_u128(2))]));
    net.run(500);
    // This group has a greater epoch, and the newcomer never reaches its leader.
    net.kill(far, Unreachable::Ended);
    net.run(500);
    let bob = net.start("bob", 0, &[near]);
    net.cut.insert(pair(bob, near));
    let now = net.now;
    let theirs = roster(&net.minds[&near].group);
    let info = net.minds[&near].group.me().clone();
    let mind = &mut net.minds.get_mut(&bob).unwrap().group;
    let mut of_another = theirs;
    of_another.begin_epoch(election::Epoch { counter: 9, leader: far }, now.wall);
    mind.handle_reachable(info, true, now);
    mind.handle_frames(near, vec![frame(&Message::Roster(of_another))], now);
    net.kill(near, Unreachable::Ended);
    net.unreachable(bob, near, Unreachable::Ended);
    net.minds.get_mut(&bob).unwrap().dials.insert(ours);
    net.run(1000);
    assert_eq!(net.names(bob), ["alice", "bob"]);
}

#[test]
fn one_of_several_newcomers_that_does_not_found_waits_quietly() {
    let mut net = Net::new();
    let ids: Vec<_> = (1..=2).map(|n| PeerId::new(Uuid::from_u128(n))).collect();
    let first = net.start("alice", 0, &ids[1..]);
    let second = net.start("bob", 0, &ids[..1]);
    net.run(1000);
    // The peer that would found the group is stopped. The other waits for it, and does not wake up all the time.
    net.minds.get_mut(&first).unwrap().paused = true;
    net.run(1500);
    let mind = &net.minds[&second].group;
    assert!(!mind.is_member() && mind.poll_timeout().is_some_and(|due| due > net.now.instant));
}

#[test]
fn a_member_that_is_away_is_renamed_without_a_word() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    net.kill(ids[2], Unreachable::Ended);
    let now = net.now;
    let mind = &mut net.minds.get_mut(&ids[1]).unwrap().group;
    let mut roster = roster(mind);
    let mut user = roster.home(ids[2]).unwrap().own.clone();
    user.name = "carol-2".parse().unwrap();
    let edits = vec![Edit::User(UserId::of_member(ids[2]), user)];
    edits.iter().for_each(|edit| roster.make(edit));
    let change = roster.commit(edits);
    mind.handle_frames(ids[0], vec![frame(&Message::Change(change))], now);
    net.run_outputs(ids[1]);
    assert_eq!(net.told(ids[1], |event| matches!(event, Event::Renamed { .. })), 0);
}

#[test]
fn an_unlisted_member_that_leaves_and_is_taken_in_later_joins_anew() {
    let mut net = Net::new();
    let ids = net.founder_and(&["bob", "carol"]);
    let now = net.now;
    let info = net.minds[&ids[2]].group.me().clone();
    let mind = &mut net.minds.get_mut(&ids[1]).unwrap().group;
    let mut roster = roster(mind);
    let home = roster.home(ids[2]).unwrap().clone();
    let mut change = |edit: Edit| {
        roster.make(&edit);
        vec![frame(&Message::Change(roster.commit(vec![edit])))]
    };
    let (drop, admit) =
        (change(Edit::Drop(UserId::of_member(ids[2]), Unreachable::Silent)), change(Edit::Member(ids[2], home)));
    mind.handle_frames(ids[0], drop, now);
    mind.handle_unreachable(ids[2], Unreachable::Ended, now);
    mind.handle_reachable(info, true, now);
    mind.handle_frames(ids[0], admit, now);
    net.run_outputs(ids[1]);
    let of_carol = |event: &Event| match event {
        Event::Joined { id, .. } | Event::Left { id, .. } => *id == ids[2],
        _ => false,
    };
    // Carol joined, left and joined again.
    assert_eq!(net.told(ids[1], of_carol), 3);
}

#[test]
fn a_newcomer_between_two_groups_and_a_member_of_the_lesser_do_not_answer_each_other_for_ever() {
    let mut net = Net::new();
    let ours = net.start("alice", 0, &[]);
    let bob = net.start("bob", 0, &[ours]);
    let mut newer = roster(&net.minds[&ours].group);
    let mine = Message::Have(Some(newer.version));
    newer.begin_epoch(election::Epoch { counter: 9, leader: PeerId::new(Uuid::from_u128(99)) }, net.now.wall);
    let (info, now) = (net.minds[&ours].group.me().clone(), net.now);
    let mind = &mut net.minds.get_mut(&bob).unwrap().group;
    mind.handle_reachable(info, true, now);
    let hello = Envelope::Hello(Hello { version: "0.1.6".into(), features: 0 });
    mind.handle_frames(ours, vec![frame(&Message::Envelope(hello)), frame(&Message::Roster(newer))], now);
    while mind.poll_output().is_some() {}
    mind.handle_frames(ours, vec![frame(&mine)], now);
    assert!(!std::iter::from_fn(|| mind.poll_output()).any(|output| matches!(output, Output::Send(..))));
}

#[test]
fn a_newcomer_asks_for_one_roster_and_once_to_be_admitted_however_often_the_roster_changes_meanwhile() {
    let mut net = Net::new();
    let ours = net.start("alice", 0, &[]);
    let bob = net.start("bob", 0, &[PeerId::new(Uuid::from_u128(99))]);
    let (info, now) = (net.minds[&ours].group.me().clone(), net.now);
    let mut theirs = roster(&net.minds[&ours].group);
    let mind = &mut net.minds.get_mut(&bob).unwrap().group;
    mind.handle_reachable(info, true, now);
    let hello = Envelope::Hello(Hello { version: "0.1.6".into(), features: 0 });
    mind.handle_frames(ours, vec![frame(&Message::Envelope(hello))], now);
    let mut sent = Vec::new();
    let mut poll = |mind: &mut Group| {
        sent.extend(std::iter::from_fn(|| mind.poll_output()).filter_map(|output| match output {
            Output::Send(_, message) => Some(message.kind()),
            _ => None,
        }));
    };
    let change = |theirs: &mut Roster| vec![frame(&Message::Change(theirs.commit(Vec::new())))];
    for _ in 0..3 {
        mind.handle_frames(ours, change(&mut theirs), now);
        poll(mind);
    }
    mind.handle_frames(ours, vec![frame(&Message::Roster(theirs.clone()))], now);
    for _ in 0..3 {
        mind.handle_frames(ours, change(&mut theirs), now);
        poll(mind);
    }
    let count = |kind| sent.iter().filter(|sent| **sent == kind).count();
    assert_eq!((count("Pull"), count("Join")), (1, 1), "{sent:?}");
}
