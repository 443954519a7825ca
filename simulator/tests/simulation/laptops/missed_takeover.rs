//! A laptop has missed a takeover, and then meets a member of the new history while neither has a quorum.

use history::MessageId;
use member::takeovers::GiveUpError;
use simulator::sim::{HostId, World};

use super::{arrive, crew, has_confirmed_all, must};
use crate::schedules::secs;

#[test]
fn it_keeps_the_messages_of_the_new_history_through_a_restart() {
    let Story { mut world, absent, follower, message, .. } = take_over_behind_its_back();
    arrive(&mut world, follower);
    arrive(&mut world, absent);
    world.run(secs(5));
    world.power_off(follower);
    world.power_off(absent);
    arrive(&mut world, absent);
    assert!(world.messages(absent).contains(&message));
}

#[test]
fn it_can_give_up_the_missing_voters_of_both_histories() {
    let Story { mut world, absent, leader, follower, lost, message } = take_over_behind_its_back();
    arrive(&mut world, absent);
    arrive(&mut world, follower);
    world.appoint(follower, absent);
    world.run(secs(3));
    assert_eq!(world.leader_of(follower), Some(absent));

    let verdict = give_up(&mut world, absent, lost[0]);
    assert!(matches!(verdict, Err(GiveUpError::Awaited(_))), "{verdict:?}");
    _ = give_up(&mut world, absent, lost[1]);
    assert_eq!(give_up(&mut world, absent, leader), Ok(()));
    must(&mut world, "confirm everything", |world| has_confirmed_all(world, &[absent, follower]));
    assert!(world.messages(absent).contains(&message));
}

struct Story {
    world: World,
    absent: HostId,
    /// The two voters of the new history.
    leader: HostId,
    follower: HostId,
    lost: [HostId; 2],
    /// A message that they have confirmed.
    message: MessageId,
}

/// Two of five voters take over, and then all laptops are off.
fn take_over_behind_its_back() -> Story {
    let (mut world, hosts) = crew(1, 5);
    let [leader, follower, absent, dee, eve] = hosts[..] else { panic!("there are five") };
    must(&mut world, "make all of them voters", |world| world.group(absent).is_some_and(|group| group.voters() == 5));
    world.run(secs(1));
    for host in [absent, dee, eve] {
        world.power_off(host);
    }
    world.run(secs(4));
    assert!(world.takeover(leader));
    let message = world.say(leader, 10).expect("it runs");
    must(&mut world, "take over", |world| has_confirmed_all(world, &[leader, follower]));
    world.say(leader, 10);
    world.run(secs(2));
    world.power_off(leader);
    world.power_off(follower);
    Story { world, absent, leader, follower, lost: [dee, eve], message }
}

fn give_up(world: &mut World, at: HostId, lost: HostId) -> Result<(), GiveUpError> {
    let request = world.remove_lost(at, &lost.to_string()).expect("it is absent");
    must(world, "get a verdict", |world| world.lost_verdict(request).is_some());
    world.lost_verdict(request).expect("there is a verdict").clone()
}
