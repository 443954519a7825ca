//! A removal travels before the history does.

use std::collections::BTreeSet;

use history::MessageId;
use simulator::sim::{Act, Chat, HEARTBEAT, HostId, Mutation, Whom, World};

use super::{arrive, crew, go_home, has_confirmed_all, must};
use crate::schedules::{ms, secs};
use crate::services::must_catch;

#[test]
fn a_removed_laptop_gets_nothing_through_a_member_that_missed_the_removal() {
    for max_leads in [false, true] {
        let (mut world, [ana, cy, max], later) = missed_removal(max_leads);
        world.open(ana);
        must(&mut world, "expel max", |world| {
            assert!(world.messages(max).is_disjoint(&later));
            world.group(max).is_none()
        });
        must(&mut world, "bring cy up to date", |world| world.messages(cy).is_superset(&later));
    }
}

#[test]
fn nothing_flows_for_as_long_as_the_news_of_a_removal_is_lost() {
    let (mut world, [ana, cy, max], later) = missed_removal(false);
    world.mutate(Mutation::Swallow("Decisions"));
    arrive(&mut world, ana);
    world.run(secs(2));
    assert!(world.messages(cy).is_disjoint(&later) && world.messages(max).is_disjoint(&later));
    world.mend();
    must(&mut world, "bring cy up to date", |world| world.messages(cy).is_superset(&later));
}

#[test]
fn a_member_that_takes_the_rosters_of_others_for_granted_is_caught() {
    must_catch("removals first", Mutation::AssumedRosters, |mutation| {
        let (mut world, [ana, cy, max], later) = missed_removal(false);
        world.fail_quietly();
        world.pause(cy);
        world.crash(max);
        arrive(&mut world, ana);
        if let Some(mutation) = mutation {
            world.mutate(mutation);
        }
        world.resume(cy);
        must(&mut world, "bring cy up to date", |world| world.messages(cy).is_superset(&later));
    });
}

#[test]
fn a_removal_delays_the_chat_by_less_than_a_heartbeat_and_a_later_failover_not_at_all() {
    let (mut world, hosts) = crew(2, 5);
    world.run(secs(15));
    world.remove_host(hosts[0], hosts[4]);
    world.say(hosts[0], 10).unwrap();
    let is_confirmed = |world: &World| has_confirmed_all(world, &hosts[..4]) && world.messages(hosts[3]).len() == 1;
    assert!(world.run_until(HEARTBEAT, ms(5), is_confirmed).is_some());
    world.must_settle();
    world.crash(hosts[0]);
    let id = |host| world.group(host).unwrap().me().id;
    let others = [id(hosts[2]), id(hosts[3])];
    let is_held_up =
        |world: &World| !others.iter().all(|peer| world.group(hosts[1]).unwrap().peer_view().is_cleared(*peer));
    assert_eq!(world.run_until(secs(2), ms(1), is_held_up), None);
    assert_eq!(world.leader(), Some(hosts[1]));
}

#[test]
fn a_removed_leader_hands_its_vote_over_although_the_disks_are_slow() {
    let (mut world, hosts) = crew(1, 2);
    world.run(secs(15));
    hosts.iter().for_each(|host| world.slow_disk(*host, ms(600)));
    world.remove_host(hosts[1], hosts[0]);
    must(&mut world, "expel the leader", |world| world.group(hosts[0]).is_none());
    world.must_confirm_within(hosts[1], secs(5));
}

#[test]
fn members_that_do_not_announce_their_rosters_are_asked_for_them() {
    let (mut world, hosts) = crew(3, 4);
    world.mutate(Mutation::Swallow("Have"));
    world.remove_host(hosts[0], hosts[3]);
    let message = world.say(hosts[0], 10).unwrap();
    world.run(HEARTBEAT * 2);
    assert!(world.messages(hosts[2]).contains(&message));
}

#[test]
fn a_newcomer_that_writes_at_once_still_sees_the_earlier_messages() {
    let (mut world, hosts) = crew(5, 2);
    world.remove_host(hosts[0], hosts[1]);
    world.say(hosts[0], 10).unwrap();
    world.run(secs(3));
    let newcomer = world.add_host();
    world.open(newcomer);
    world.run_until(secs(3), ms(1) / 20, |world| world.is_active(newcomer)).unwrap();
    world.say(newcomer, 10).unwrap();
    world.run(secs(3));
    assert_eq!((world.coverage().omitted, world.messages(newcomer).len()), (0, 2));
}

#[test]
fn a_member_that_missed_a_readmission_talks_to_everybody_again() {
    let (mut world, hosts) = crew(4, 3);
    let [ana, cy, max] = hosts[..] else { panic!("there are three") };
    world.remove_host(ana, max);
    must(&mut world, "expel max", |world| world.group(max).is_none());
    go_home(&mut world, &[cy]);
    world.perform(&Act::Allow(Whom::At(ana)));
    arrive(&mut world, max);
    arrive(&mut world, cy);
    let message = world.say(cy, 10).unwrap();
    must(&mut world, "reach max", |world| world.messages(max).contains(&message));
}

/// Ana removes Max while he and Cy are away, and writes on. The next morning those two meet first. Returns the hosts
/// of Ana, Cy and Max, and what Ana has written since the removal.
fn missed_removal(max_leads: bool) -> (World, [HostId; 3], BTreeSet<MessageId>) {
    let (mut world, hosts) = crew(1, 3);
    let [ana, cy, max] = hosts[..] else { panic!("there are three") };
    go_home(&mut world, &[max, cy]);
    world.remove_host(ana, max);
    let later = (0..5).map(|_| world.say(ana, 10).expect("there is room")).collect();
    world.perform(&Act::Chat(Whom::At(ana), Chat::RetractOld, 1));
    world.run(secs(1));
    go_home(&mut world, &[ana]);
    for host in if max_leads { [max, cy] } else { [cy, max] } {
        arrive(&mut world, host);
    }
    world.run(secs(2));
    (world, [ana, cy, max], later)
}
