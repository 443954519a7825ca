//! A laptop is lost in the middle of a change of the voters.

use simulator::sim::{Mutation, World};

use super::{arrive, crew, go_home, has_confirmed_all, must};
use crate::schedules::secs;

#[test]
fn a_majority_that_cannot_finish_the_change_says_whom_it_awaits_and_can_give_them_up() {
    let (mut world, hosts) = crew(1, 3);
    let [ana, ben, cy] = hosts[..] else { panic!("there are three") };
    must(&mut world, "make all of them voters", |world| world.group(cy).unwrap().voters() == 3);
    // Cy alone accepts a configuration of Ana and Ben, in which Ana breaks the tie, and never hears its outcome.
    world.power_off(ben);
    world.mutate(Mutation::Swallow("Accepted"));
    go_home(&mut world, &[cy]);
    world.power_off(ana);
    world.mend();

    arrive(&mut world, ben);
    arrive(&mut world, cy);
    world.say(ben, 10).unwrap();
    world.run(secs(3));
    for host in [ben, cy] {
        let group = world.group(host).unwrap();
        assert_eq!((group.has_quorum(), group.unconfirmed()), (false, 1));
        assert_eq!(group.missing_voters(), [ana.to_string().parse::<group::Name>().unwrap()]);
    }
    let request = world.remove_lost(cy, &ana.to_string()).unwrap();
    let is_done = |world: &World| world.lost_verdict(request) == Some(&Ok(())) && has_confirmed_all(world, &[ben, cy]);
    must(&mut world, "give ana up", is_done);
}
