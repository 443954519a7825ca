//! Members that end, by themselves or not, and groups that fall apart.

use simulator::invariants::cost;
use simulator::sim::{Rule, World};

use super::{for_, ms, must_end_well, secs, talk};

#[test]
fn kill_leader_until_one() {
    for seed in 0..testkit::rounds(20) {
        let mut world = World::new(seed);
        let mut hosts = world.group_of(9);
        while hosts.len() > 1 {
            world.run(secs(2));
            world.forget_counts();
            world.crash(hosts.remove(0));
            world.say(hosts[hosts.len() - 1], 10);
            let led = |world: &World| world.leader() == Some(hosts[0]);
            let took = world.run_until(secs(1), ms(10), led).expect("somebody leads");
            assert!(took < ms(500), "with {} left it took {took:?}", hosts.len());
            world.settle().expect("what was said is confirmed, where it can be");
            assert_eq!(world.leader(), Some(hosts[0]), "of those that are left the oldest");
            if let Err(what) = cost::check(&world.counters().messages, hosts.len()) {
                world.fail(&what);
            }
        }
        must_end_well(&mut world);
    }
}

#[test]
fn a_member_that_dies_while_others_join_is_reported_gone_only_once() {
    // With the last seed, a handshake ends after its peer has been reported gone.
    for seed in testkit::seeds("SIM", 1200, 100).into_iter().chain([1_798_899_228_565]) {
        let mut world = World::new(seed);
        let mut hosts = world.group_of(2);
        for _ in 0..3 {
            let host = world.add_host();
            world.start(&simulator::sim::Start::joining(host, &hosts[..2]));
            hosts.push(host);
        }
        world.run(ms(20 + seed * 7 % 83));
        let victim = hosts[seed as usize % hosts.len()];
        let id = world.group(victim).expect("it runs").me().id;
        world.crash(victim);
        world.run(secs(1));
        if world.invariants().owners.most_departures(id) > 1 {
            world.fail(&format!("{victim} was reported gone, back and gone"));
        }
    }
}

#[test]
fn kill_two_of_three_at_once() {
    // They must keep chatting; that they stop confirming waits for the log.
    let mut world = World::new(1);
    let hosts = world.group_of(3);
    world.crash(hosts[0]);
    world.crash(hosts[1]);
    world.run(ms(100));
    assert_eq!(world.leader(), Some(hosts[2]));
    assert!(world.say(hosts[2], 10).is_some());
    let again = [0; 2].map(|_| world.add_host());
    for host in again {
        world.start(&simulator::sim::Start::joining(host, &[hosts[2]]));
    }
    talk(&mut world, secs(4));
    must_end_well(&mut world);
    assert_eq!(world.leader(), Some(hosts[2]));
}

#[test]
fn a_leader_that_leaves_hands_over_first() {
    for seed in 0..testkit::rounds(20) {
        let mut world = World::new(seed);
        let hosts = world.group_of(5);
        // The founder alone votes at first, and later all five.
        world.run(secs(seed % 4 * 6));
        let before = world.commotion();
        world.leave(hosts[0]);
        let took = world.run_until(ms(200), ms(1), |world| world.group(hosts[0]).is_none()).expect("it leaves at once");
        assert!(took < ms(150), "{took:?}");
        world.run(ms(150));
        for (host, (left, leaders)) in world.commotion() {
            assert_eq!(world.leader_of(host), Some(hosts[1]));
            let told = before[&host];
            assert_eq!((left - told.0, leaders - told.1), (1, 1), "{host} is told of one departure and one leader");
        }
        must_end_well(&mut world);
    }
}

#[test]
fn redis_sentinel_minority_primary() {
    for seed in 0..testkit::rounds(5) {
        let mut world = World::new(seed);
        let hosts = world.group_of(5);
        world.rules(Rule::split(&hosts[..2], &hosts[2..], for_(secs(20))));
        talk(&mut world, secs(19));
        assert!(hosts[..2].iter().all(|host| world.leader_of(*host) == Some(hosts[0])));
        assert!(hosts[2..].iter().all(|host| world.leader_of(*host) == Some(hosts[2])));
        world.run(secs(1));
        let met = world.run_until(secs(10), ms(10), |world| world.leader().is_some()).expect("they become one");
        assert!(met < secs(7), "{met:?}");
        must_end_well(&mut world);
        assert_eq!(world.leader(), Some(hosts[2]), "the minority was away for too long to keep its place in the order");
    }
}

#[test]
fn a_power_cut_of_the_leader_is_noticed_by_its_silence() {
    let mut world = World::new(1);
    let hosts = world.group_of(5);
    world.power_off(hosts[0]);
    let took = world.settle().expect("somebody leads");
    assert_eq!(world.leader(), Some(hosts[1]));
    assert!(took < secs(8), "{took:?}: its silence is borne, and then its host kept for a while");
    must_end_well(&mut world);
}
