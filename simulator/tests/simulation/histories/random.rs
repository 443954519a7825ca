//! An operator answers one or two disasters with a takeover or a restore, or runs a drill, and may remove the lost
//! hosts before or afterwards. Clients keep using every member, and the lost hosts return whenever they like.

use std::collections::BTreeMap;
use std::time::Duration;

use group::Memory;
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{Backup, HostId, Identity, Program, World};

use super::clients::Clients;
use super::{PATIENCE, SMALL_MEMORY, add_like, add_site, found_in, isolate, must_merge, open_laptop};
use crate::erasure::Writers;
use crate::services::{SECOND, STEP, play_all};

#[test]
fn old_writes_never_come_back_whatever_the_operator_does() {
    let outcomes = play_all(&testkit::seeds("SIM", 1_500, 500), play_with_removals);
    let counts = [0, 1, 2, 3, 4, 5, 6].map(|kind| outcomes.iter().map(|counts| counts[kind]).sum::<u64>());
    println!(
        "{} seeds: takeovers, restores, rollbacks, skips, grants, removals and seconds: {counts:?}",
        outcomes.len()
    );
    assert!(outcomes.len() < 50 || counts.iter().all(|count| *count >= 10), "{counts:?}");
}

#[test]
fn rare_schedules_keep_passing() {
    // An empty leader that passes through an earlier takeover, an observer's chat, and a lock that a takeover inherits.
    play_all(&[1_798_744_000_233, 1_798_744_000_196, 1_798_744_000_716], play);
    // A voter that has set the takeover aside, and an observer that is offered the lead.
    play_all(&[1_798_746_000_672, 1_798_746_001_115], play);
    // The leader of a takeover crashes: its voter follows the old history, or completes the takeover.
    play_all(&[1_798_756_000_035, 1_798_756_000_524, 1_798_756_003_741, 1_798_756_004_954], play);
    play_all(&[1_798_757_002_603, 1_798_757_007_647], play);
    // Both histories grant a lock to a waiter from before the takeover, whose member then restarts.
    play_all(&[1_798_759_006_691], play);
    // The old history's leader is told to take over just as the leader of an earlier takeover returns.
    play_all(&[1_798_773_001_268], play);
    // A member that resumes passes on a status of the leader from before its takeover.
    play_all(&[1_798_774_001_023], play);
    // A voter acknowledges the new history's entries just before its switch to that history ends with a snapshot.
    play_all(&[1_798_781_001_310], play);
    // A restored leader trims its log while blank hosts catch up, and a salvage that outlasts the merge.
    play_all(&[1_798_756_003_318, 1_798_756_000_156], play);
    // A backup from before the locks began.
    play(1_798_759_000_586);
    // A removed host takes its disk away during a merge, and a blank server fetches the history that was given up.
    play_all(&[1_799_028_156_636, 1_799_028_155_294], play_with_removals);
    // A takeover's leader answers a renewal, and the old history elects a leader just before the answer arrives.
    play_with_removals(1_799_434_241_687);
}

fn play(seed: u64) -> [u64; 7] {
    carry_out(&mut Plan::new(seed, None))
}

/// In half of the seeds, the operator also removes hosts. Those choices have dice of their own, so that the other half
/// play as in [`play`].
fn play_with_removals(seed: u64) -> [u64; 7] {
    let mut dice = SmallRng::seed_from_u64(!seed);
    carry_out(&mut Plan::new(seed, dice.random::<bool>().then_some(dice)))
}

/// Plays with people who write secrets and take them back. Returns the number of erasures.
pub(crate) fn play_with_secrets(seed: u64) -> usize {
    let mut plan = Plan::new(seed, None);
    plan.clients.writers = Some(Writers::default());
    carry_out(&mut plan);
    plan.world.invariants().erasure.count()
}

fn carry_out(plan: &mut Plan) -> [u64; 7] {
    let mut restores = 0;
    for _ in 0..plan.pick(&[1, 1, 1, 1, 2]) {
        plan.work(6);
        plan.back_up();
        plan.work(4);
        if plan.backups.is_empty() || plan.dice.random_bool(0.7) {
            plan.lose_majority();
        } else {
            plan.restore();
            restores += 1;
        }
    }
    plan.work(16);
    plan.finish();
    let coverage = plan.world.coverage();
    let grants = plan.world.invariants().locks.grants;
    [
        coverage.takeovers,
        restores,
        coverage.given_up,
        coverage.skips,
        grants,
        plan.removals,
        plan.world.elapsed().as_secs(),
    ]
}

struct Plan {
    world: World,
    dice: SmallRng,
    clients: Clients,
    /// The servers on which the operator relies at present.
    site: Vec<HostId>,
    laptop: Option<HostId>,
    backups: Vec<Backup>,
    /// When each absent host returns.
    returns: BTreeMap<HostId, Duration>,
    /// How many more members may crash in the middle of a merge.
    crashes: u32,
    /// The dice of an operator who removes hosts.
    remover: Option<SmallRng>,
    /// The number of removals that the operator has asked for.
    removals: u64,
}

impl Plan {
    fn new(seed: u64, remover: Option<SmallRng>) -> Self {
        let mut dice = SmallRng::seed_from_u64(seed);
        let mut world = World::new(seed);
        world.fail_quietly();
        world.set_memory(if dice.random() { SMALL_MEMORY } else { Memory::default() });
        if dice.random() {
            world.keep_whole_logs();
        }
        let site = found_in(&mut world, dice.random_bool(0.6));
        let laptop = dice.random_bool(0.3).then(|| open_laptop(&mut world, site[0]));
        let crashes = dice.random_range(0..3);
        Self {
            world,
            dice,
            clients: Clients::default(),
            site,
            laptop,
            backups: Vec::new(),
            returns: BTreeMap::new(),
            crashes,
            remover,
            removals: 0,
        }
    }

    // The operator.

    fn back_up(&mut self) {
        self.site.shuffle(&mut self.dice);
        self.backups.extend(self.world.back_up(self.site[0]));
    }

    /// Loses all servers but one, and takes over there.
    fn lose_majority(&mut self) {
        let lost = self.site.split_off(1);
        self.lose(lost.clone());
        self.remove_some(&lost);
        self.site = self.rebuild(self.site[0]);
        self.remove_some(&lost);
    }

    /// Perhaps tries to remove lost hosts that are still out of reach, whether or not there is a quorum.
    fn remove_some(&mut self, lost: &[HostId]) {
        let Some(dice) = &mut self.remover else { return };
        let mut chosen = lost.to_vec();
        chosen.retain(|_| dice.random_bool(0.6));
        if chosen.is_empty() {
            return;
        }
        // The operator takes a moment to notice the outage.
        self.pass(SECOND * 2);
        let survivor = self.site[0];
        for host in chosen {
            if !self.world.reaches(survivor, host) {
                self.world.remove_host(survivor, host);
                self.removals += 1;
            }
        }
        self.pass(STEP * 4);
    }

    /// Restores any backup: as a drill beside the live group, or after the loss of all servers.
    fn restore(&mut self) {
        let backup = self.backups.choose(&mut self.dice).expect("there is a backup").clone();
        let is_drill = self.dice.random_bool(0.4);
        let reuses_address = !is_drill && self.dice.random();
        let host = if reuses_address { self.site.remove(0) } else { add_like(&mut self.world, self.site[0]) };
        if !is_drill {
            self.lose(self.site.clone());
        }
        self.world.restore(host, &backup);
        let site = self.rebuild(host);
        if !is_drill {
            self.site = site;
        }
    }

    /// Starts one or two blank servers beside `first`, and asks for takeovers until all have a quorum. Returns them.
    fn rebuild(&mut self, first: HostId) -> Vec<HostId> {
        let mut site = add_site(&mut self.world, first);
        site.truncate(self.pick(&[2, 2, 2, 3]));
        let program = self.pick(&[Program::Guard, Program::Guard, Program::None]);
        for host in &site {
            self.world.change_workload(*host, |workload| workload.program = program);
            self.start(*host);
        }
        self.pass(SECOND);
        for attempt in 0..2 * PATIENCE.as_secs() {
            self.pass(SECOND / 2);
            if attempt == PATIENCE.as_secs() {
                self.keep_new_history(&site);
            }
            if site.iter().all(|host| self.world.group(*host).is_some_and(|group| group.has_quorum())) {
                return site;
            }
            if let Some(leader) = self.world.leader_of(first) {
                self.world.takeover(leader);
            }
        }
        self.world.fail("the new site never gets a quorum")
    }

    /// Follows the advice of `doctor` if blank servers have fetched a history that an earlier takeover gave up.
    fn keep_new_history(&mut self, site: &[HostId]) {
        let Some(group) = self.world.group(site[0]) else { return };
        let Some(split) = group.history().log().split() else { return };
        if !split.new.contains(&group.me().id) {
            return;
        }
        let old: Vec<_> = split.old.iter().filter_map(|peer| self.world.host_of(*peer)).collect();
        old.iter().for_each(|host| self.world.power_off(*host));
        for host in old {
            if site.contains(&host) {
                self.world.serve(host, Identity::Lost, 0);
            } else {
                // For a minute, a leader waits for the messages on a disk that has vanished during a merge.
                self.returns.insert(host, self.world.elapsed() + SECOND * 60);
            }
        }
    }

    /// Waits for all hosts to return. Those of the operator's group must then be in one history.
    fn finish(&mut self) {
        while !self.returns.is_empty() {
            self.pass(STEP);
        }
        // A request for a removal is repeated for 5 s, so its target may still be about to exit.
        self.pass(if self.removals > 0 { SECOND * 6 } else { SECOND / 2 });
        self.crashes = 0;
        std::mem::take(&mut self.returns).into_keys().for_each(|host| self.start(host));
        self.complete_site();
        let initial_config = |host: HostId| self.world.group(host).and_then(|group| group.initial_config());
        let mut members = self.world.running();
        members.retain(|host| !self.site.contains(host) && initial_config(*host) == initial_config(self.site[0]));
        // A removed host may not have exited yet.
        members.retain(|host| !self.world.knows_removal(self.site[0], *host));
        members.extend(&self.site);
        must_merge(&mut self.world, &members);
        if self.clients.writers.is_some() {
            self.world.must_finish_erasing(&members);
        }
    }

    /// Adds the third server after the restore of a backup from before the locks began, which takes all voters.
    fn complete_site(&mut self) {
        let awaits_locks = |host: &HostId| {
            self.world.keyspace(*host).is_some() && self.world.application(*host).is_some_and(|(index, _)| index == 0)
        };
        if self.site.len() < 3 && self.site.iter().all(awaits_locks) {
            let third = add_site(&mut self.world, self.site[0])[1];
            self.start(third);
            self.site.push(third);
        }
    }

    // The hosts.

    /// Loses hosts in the middle of their writes: together behind a partition, or one by one.
    fn lose(&mut self, mut hosts: Vec<HostId>) {
        hosts.extend(self.laptop.filter(|_| self.dice.random_bool(0.7)));
        hosts.shuffle(&mut self.dice);
        let back_at = self.time_of_return();
        let is_partition = self.dice.random_bool(0.4);
        // Hosts that are about to die may first confirm what the survivor never hears of.
        let cut = if is_partition { back_at - self.world.elapsed() } else { self.pick(&[Duration::ZERO, SECOND]) };
        isolate(&mut self.world, &hosts, cut);
        for host in hosts {
            for _ in 0..self.dice.random_range(0..8) {
                self.world.run(STEP / 10);
                self.clients.act(&mut self.world, host, &mut self.dice);
            }
            if !is_partition {
                let stops = [World::crash, World::power_off, World::pause];
                let stop = self.pick(&stops);
                stop(&mut self.world, host);
            }
            let back_at = if is_partition || self.dice.random() { back_at } else { self.time_of_return() };
            self.returns.insert(host, back_at);
        }
    }

    fn time_of_return(&mut self) -> Duration {
        self.world.elapsed() + Duration::from_millis(self.dice.random_range(1_000..6_000))
    }

    fn start(&mut self, host: HostId) {
        let priority = self.pick(&[0, 0, 0, 1]);
        self.world.resume(host);
        self.world.serve(host, Identity::Kept, priority);
    }

    fn crash_if_merging(&mut self, host: HostId) {
        let is_merging = self.world.group(host).is_some_and(|group| group.history().log().meets_others());
        if is_merging && self.crashes > 0 {
            self.crashes -= 1;
            self.world.crash(host);
            self.returns.entry(host).or_insert(self.world.elapsed() + STEP * self.dice.random_range(0..20));
        }
    }

    // Time.

    /// Makes requests in quick succession.
    fn work(&mut self, requests: usize) {
        (0..requests).for_each(|_| self.step(STEP / 5, 1.0));
    }

    /// Lets time pass, with a few requests a second.
    fn pass(&mut self, time: Duration) {
        (0..time.as_millis() / STEP.as_millis()).for_each(|_| self.step(STEP, 0.2));
    }

    fn step(&mut self, time: Duration, chance_of_request: f64) {
        let now = self.world.elapsed();
        let due: Vec<_> = self.returns.iter().filter(|(_, at)| **at <= now).map(|(host, _)| *host).collect();
        for host in due {
            self.returns.remove(&host);
            self.start(host);
        }
        self.world.run(time);
        let Some(&host) = self.world.running().choose(&mut self.dice) else { return };
        if self.dice.random_bool(chance_of_request) {
            self.clients.act(&mut self.world, host, &mut self.dice);
        }
        self.crash_if_merging(host);
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *choices.choose(&mut self.dice).expect("there is a choice")
    }
}
