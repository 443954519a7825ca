//! The room for messages while the last voter is away.

use simulator::sim::{HostId, World};

use super::{arrive, crew, go_home, has_confirmed_all, must};
use crate::schedules::secs;

/// More than a sender may have on their way with a quorum, and more than its peers hold then.
const BACKLOG: usize = 2_200;

#[test]
fn a_long_backlog_survives_a_restart_reaches_a_latecomer_and_is_confirmed() {
    let (mut world, hosts) = crew(1, 3);
    let [ana, ben, cy] = hosts[..] else { panic!("there are three") };
    go_home(&mut world, &hosts);
    arrive(&mut world, ana);
    world.run(secs(3));
    for _ in 0..BACKLOG {
        world.say(ana, 1).expect("there is room");
    }
    assert_eq!(world.group(ana).unwrap().backlog().usage(), 22);
    must(&mut world, "store the backlog", |world| world.has_idle_disk(ana));
    go_home(&mut world, &[ana]);
    arrive(&mut world, ana);
    arrive(&mut world, ben);
    must(&mut world, "share the backlog", |world| unconfirmed(world, ben) == BACKLOG);

    arrive(&mut world, cy);
    must(&mut world, "confirm it", |world| has_confirmed_all(world, &hosts));
    assert_eq!(world.group(ana).unwrap().history().room().0, 1_000, "with a quorum, senders are paced again");
    must(&mut world, "show it to the voter", |world| world.messages(cy).len() == BACKLOG);
}

fn unconfirmed(world: &World, host: HostId) -> usize {
    world.group(host).expect("it runs").unconfirmed()
}
