//! People write and take back secrets, while members crash, stay away, are cut off, join, and are restored.

use group::Memory;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Backup, HostId, Identity, Start, World};

use super::{SMALL_MEMORY, Voters, Writers, crew, must, open};
use crate::alerts::{disturb, pick};
use crate::histories::play_with_secrets;
use crate::schedules::{ms, secs};
use crate::services::play_all;

#[test]
fn only_what_is_taken_back_is_erased_without_fixed_voters() {
    must_have_erased(&play_all(&testkit::seeds("SIM", 200, 100), |seed| play(seed, Voters::Open)));
}

#[test]
fn only_what_is_taken_back_is_erased_with_fixed_voters() {
    must_have_erased(&play_all(&testkit::seeds("SIM", 100, 50), |seed| play(seed, Voters::Fixed)));
}

#[test]
fn only_what_is_taken_back_is_erased_whatever_the_operator_does() {
    must_have_erased(&play_all(&testkit::seeds("SIM", 200, 100), play_with_secrets));
}

fn must_have_erased(counts: &[usize]) {
    let erasures: usize = counts.iter().sum();
    println!("{} seeds: {erasures} erasures", counts.len());
    assert!(erasures >= counts.len(), "too few secrets were erased to show anything");
}

/// Returns the number of erasures.
fn play(seed: u64, voters: Voters) -> usize {
    let mut plan = Plan::new(seed, voters);
    for _ in 0..2 {
        for _ in 0..40 {
            plan.step();
        }
        plan.rest();
    }
    plan.drill();
    plan.world.invariants().erasure.count()
}

struct Plan {
    world: World,
    dice: SmallRng,
    voters: Voters,
    hosts: Vec<HostId>,
    writers: Writers,
    backup: Option<Backup>,
}

impl Plan {
    fn new(seed: u64, voters: Voters) -> Self {
        let mut dice = SmallRng::seed_from_u64(seed);
        let mut world = World::new(seed);
        world.set_memory(if dice.random_bool(0.7) { SMALL_MEMORY } else { Memory::default() });
        if dice.random_bool(0.7) {
            world.keep_whole_logs();
        }
        let size = if voters == Voters::Fixed { 3 } else { dice.random_range(2..=4) };
        let hosts = crew(&mut world, voters, size);
        Self { world, dice, voters, hosts, writers: Writers::default(), backup: None }
    }

    fn step(&mut self) {
        let host = pick(&self.hosts, &mut self.dice);
        match self.dice.random_range(0..30) {
            0 | 1 => disturb(&mut self.world, &self.hosts, &mut self.dice),
            2 => self.world.crash(host),
            3 => self.world.power_off(host),
            4..=6 => open(&mut self.world, self.voters, host),
            7 => self.welcome(),
            8 => self.backup = self.world.back_up(host).or(self.backup.take()),
            // With fixed voters, a takeover is the operator's business, which has a plan of its own.
            9 | 10 if self.voters == Voters::Open => _ = self.world.takeover(host),
            _ => self.writers.act(&mut self.world, host, &mut self.dice),
        }
        self.world.run(ms(pick(&[0, 0, 2, 2, 20, 20, 300, 2000], &mut self.dice)));
    }

    /// Adds a member with an empty disk.
    fn welcome(&mut self) {
        if self.hosts.len() == 5 {
            return;
        }
        let host = self.world.add_host();
        match self.voters {
            Voters::Fixed => self.world.serve(host, Identity::Lost, 0),
            Voters::Open => self.world.start(&Start::joining(host, &self.hosts)),
        }
        self.hosts.push(host);
    }

    /// Ends the faults, and checks the disks once all members are in one history.
    fn rest(&mut self) {
        self.world.peace();
        self.hosts.iter().for_each(|host| open(&mut self.world, self.voters, *host));
        self.world.run(secs(2));
        self.world.must_settle();
        self.world.must_finish_erasing(&self.hosts);
    }

    /// Restores a backup beside the group. It may have been taken between a retraction and its erasure.
    fn drill(&mut self) {
        let Some(backup) = self.backup.take().filter(|_| self.voters == Voters::Open) else { return };
        let host = self.world.add_host();
        self.world.restore(host, &backup);
        self.world.open(host);
        must(&mut self.world, "the restored member leads", |world| world.leader_of(host) == Some(host));
        self.world.takeover(host);
        self.world.must_confirm_within(host, secs(10));
        for _ in 0..6 {
            self.writers.act(&mut self.world, host, &mut self.dice);
            self.world.run(ms(20));
        }
        self.world.must_finish_erasing(&[host]);
        self.world.must_finish_erasing(&self.hosts);
    }
}
