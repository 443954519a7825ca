//! A person's word that others are dead, when they are not; and takeovers that come to nothing.

use group::Memory;
use simulator::sim::{HostId, Mutation, Rule, Start, World};

use super::{
    confirmed, for_, has_quorum, history_of, ms, must_be_of, must_confirm_all, must_end_well, must_keep_all, secs, talk,
};

type Ballot = Option<history::Ballot<overlay::PeerId>>;

fn promised(world: &World, host: HostId) -> Ballot {
    world.group(host).and_then(|group| group.history().log().promised())
}

fn established(world: &World, host: HostId) -> Ballot {
    world.group(host).and_then(|group| group.history().log().established())
}

/// A group of so many that all vote.
fn voters(seed: u64, count: usize) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    let hosts = world.group_of(count);
    talk(&mut world, secs(4) * u32::try_from(count).expect("a few"));
    (world, hosts)
}

/// Two are apart from the others. The one takes over, and ends as soon as the other has promised.
fn dead_takeover(world: &mut World, others: &[HostId], [taker, promiser]: [HostId; 2]) -> Ballot {
    world.rules(Rule::split(others, &[taker, promiser], for_(secs(60))));
    let is_alone = |world: &World| {
        let led = [taker, promiser].iter().all(|host| world.leader_of(*host) == Some(taker));
        led && !has_quorum(world, taker)
    };
    world.run_until(secs(4), ms(10), is_alone).expect("they are apart");
    world.run(ms(300));
    let before = promised(world, promiser);
    assert!(world.takeover(taker));
    let step = ms(1) / 10;
    world.run_until(ms(100), step, |world| promised(world, promiser) > before).expect("it promises");
    world.crash(taker);
    let dead = promised(world, promiser);
    world.heal();
    dead
}

#[test]
fn raise_leader_cut_after_promises() {
    type Moment = fn(&World, HostId) -> Ballot;
    for (seed, moment) in (0..testkit::rounds(5)).flat_map(|seed| [(seed, promised as Moment), (seed, established)]) {
        let (mut world, hosts) = voters(seed, 5);
        let stands = history_of(&world, hosts[0]);
        let dead = dead_takeover(&mut world, &hosts[..3], [hosts[3], hosts[4]]);
        let step = ms(1) / 10;
        let above = |world: &World| moment(world, hosts[0]) > dead;
        world.run_until(secs(4), step, above).expect("it takes a ballot above that of the takeover");
        world.rules(Rule::split(&hosts[..1], &[hosts[1], hosts[2], hosts[4]], for_(secs(12))));
        let before = confirmed(&world, hosts[0]);
        talk(&mut world, secs(10));
        assert!(confirmed(&world, hosts[1]) > before + 3, "seed {seed}: three of five confirm");
        assert!(confirmed(&world, hosts[0]) <= before + 3, "seed {seed}: one alone does not");
        world.run(secs(3));
        must_end_well(&mut world);
        must_confirm_all(&mut world);
        must_be_of(&world, stands);
        must_keep_all(&world, &world.running());
    }
}

#[test]
fn sync_lost_status_arrives() {
    for seed in 0..testkit::rounds(5) {
        let (mut world, hosts) = voters(seed, 4);
        let stands = history_of(&world, hosts[0]);
        let dead = dead_takeover(&mut world, &hosts[..2], [hosts[2], hosts[3]]);
        world.mutate(Mutation::Swallow("Sync"));
        talk(&mut world, secs(3));
        assert!(established(&world, hosts[0]) > dead, "seed {seed}: it leads above the takeover");
        let waits = world.group(hosts[0]).map_or(0, |group| group.unconfirmed());
        assert!(waits > 0, "seed {seed}: nobody has its log");
        world.mend();
        world.rules(Rule::split(&hosts[..1], &hosts[3..], for_(secs(4))));
        talk(&mut world, secs(5));
        must_end_well(&mut world);
        must_confirm_all(&mut world);
        must_be_of(&world, stands);
        must_keep_all(&world, &world.running());
    }
}

#[test]
fn takeover_then_old_quorum() {
    for (seed, dies) in (0..testkit::rounds(5)).flat_map(|seed| [(seed, false), (seed, true)]) {
        let (mut world, hosts) = voters(seed, 5);
        let (old, taken) = hosts.split_at(3);
        let before = history_of(&world, hosts[0]);
        world.rules(Rule::split(old, taken, for_(secs(20))));
        world.run(secs(3));
        assert!(world.takeover(taken[0]));
        talk(&mut world, secs(10));
        let after = history_of(&world, taken[1]);
        assert_ne!(after, before, "seed {seed}");
        if dies {
            // Its tie-breaker is gone, and the other alone is no quorum.
            world.crash(taken[0]);
        }
        world.heal();
        talk(&mut world, secs(8));
        must_end_well(&mut world);
        must_confirm_all(&mut world);
        let (stands, keeps, loses) = if dies { (before, old, &taken[1..]) } else { (after, taken, old) };
        must_be_of(&world, stands);
        must_keep_all(&world, keeps);
        assert!(loses.iter().all(|host| world.unconfirmed(*host) > 0), "seed {seed}");
    }
}

#[test]
fn two_leaders_raise_at_once() {
    for seed in 0..testkit::rounds(10) {
        let (mut world, hosts) = voters(seed, 4);
        let sides = [&hosts[..2], &hosts[2..]];
        let before = history_of(&world, hosts[0]);
        world.rules(Rule::split(sides[0], sides[1], for_(secs(14))));
        world.run(secs(3));
        assert!(sides.iter().all(|side| world.takeover(side[0])), "seed {seed}");
        world.run(secs(1));
        let histories = sides.map(|side| history_of(&world, side[0]));
        assert!(histories[0] != histories[1] && !histories.contains(&before), "seed {seed}");
        talk(&mut world, secs(10));
        must_end_well(&mut world);
        must_confirm_all(&mut world);
        let stood = histories.iter().position(|history| *history == history_of(&world, hosts[0]));
        let stood = stood.expect("one of the two stands");
        must_keep_all(&world, sides[stood]);
        assert!(sides[1 - stood].iter().all(|host| world.unconfirmed(*host) > 0), "seed {seed}");
    }
}

#[test]
fn snapshot_older_than_the_fork() {
    let mut snapshots = 0;
    for (seed, long) in (0..testkit::rounds(5)).flat_map(|seed| [(seed, 1), (seed, 12)]) {
        let mut world = World::new(seed);
        world.set_memory(Memory { entries: 2, snapshot: 8 });
        let hosts = world.group_of(4);
        talk(&mut world, secs(16));
        world.rules(Rule::split(&hosts[..2], &hosts[2..], for_(secs(40))));
        world.run(secs(3));
        talk(&mut world, secs(long));
        assert!(world.takeover(hosts[2]));
        world.run(secs(1));
        let stands = history_of(&world, hosts[2]);
        let before = world.coverage().snapshots;
        world.heal();
        talk(&mut world, secs(6));
        must_end_well(&mut world);
        must_confirm_all(&mut world);
        must_be_of(&world, stands);
        must_keep_all(&world, &hosts[2..]);
        let tables = |host: &HostId| world.group(*host).map(|group| group.history().log().applied().clone());
        assert!(hosts.iter().all(|host| tables(host) == tables(&hosts[2])), "seed {seed}");
        snapshots += world.coverage().snapshots - before;
    }
    assert!(snapshots > 0, "nobody needed a snapshot");
}

#[test]
fn welcome_just_before_a_raise() {
    for (seed, before) in (0..testkit::rounds(5)).flat_map(|seed| [0, 2, 5, 20, 100].map(|before| (seed, before))) {
        let (mut world, hosts) = voters(seed, 4);
        let next = world.add_host();
        world.rules(Rule::split(&hosts[..2], &[hosts[2], hosts[3], next], for_(secs(20))));
        world.run(secs(3));
        world.start(&Start::joining(next, &hosts[2..3]));
        let is_member = |world: &World| world.group(next).is_some_and(|group| group.is_member());
        world.run_until(secs(4), ms(1), is_member).expect("it is welcomed");
        world.run(ms(before));
        assert!(world.takeover(hosts[2]));
        talk(&mut world, secs(8));
        assert_eq!(history_of(&world, next), history_of(&world, hosts[2]));
        must_keep_all(&world, &[next, hosts[2], hosts[3]]);
        assert_eq!(confirmed(&world, next), confirmed(&world, hosts[2]), "seed {seed}");
        world.run(secs(12));
        must_end_well(&mut world);
        must_confirm_all(&mut world);
        must_keep_all(&world, &[next, hosts[2], hosts[3]]);
    }
}
