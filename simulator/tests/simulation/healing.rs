//! Groups on one machine with the README's settings, which go on by themselves after any kills.
//!
//! `HEALING_SEED`, `HEALING_SEEDS` and `HEALING_FRESH` choose the seeds, as [`testkit::seeds`] describes.

use std::panic::catch_unwind;
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom, SliceRandom};
use rand::{RngExt, SeedableRng};
use simulator::sim::{HostId, Mutation, Rule, Start, Verdict, World};

const SECOND: Duration = Duration::from_secs(1);
const STEP: Duration = Duration::from_millis(50);

/// Longer than any story.
const FOREVER: Duration = Duration::from_secs(3600);

#[test]
fn any_kills_leave_a_whole_group_and_an_unchanged_past() {
    must_pass(|seed| {
        let mut mesh = Mesh::random(seed, 0.0);
        let witness = pick(&mesh.hosts, &mut mesh.dice);
        for _ in 0..3 {
            mesh.kill_some_but(witness);
            mesh.must_be_whole();
        }
        if mesh.world.unconfirmed(witness) > 0 {
            mesh.world.fail(&format!("a confirmed message has moved at {witness}"));
        }
    });
}

/// The invariant *full roll call* is what this tests.
#[test]
fn no_leader_takes_over_without_a_running_member_whatever_happens() {
    must_pass(|seed| Mesh::random(seed, 0.15).play_rough_story());
}

#[test]
fn a_missing_roll_call_is_noticed() {
    let failure = failure_of(1, |seed| {
        let mut mesh = Mesh::new(seed, 3, 0.0);
        mesh.world.mutate(Mutation::NoRollCall);
        mesh.replace_all_behind(mesh.hosts[2], &Verdict::Drop);
    });
    assert!(failure.is_some_and(|what| what.contains("full roll call")));
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn random_stories_notice_a_missing_roll_call() {
    let seeds = testkit::seeds("HEALING", 300, 0);
    let failures = testkit::play(&seeds, |seed| {
        failure_of(seed, |seed| {
            let mut mesh = Mesh::random(seed, 0.15);
            mesh.world.mutate(Mutation::NoRollCall);
            mesh.play_rough_story();
        })
    });
    let noticed = failures.iter().flatten().filter(|what| what.contains("full roll call")).count();
    println!("{noticed} of {} seeds fail without the roll call", seeds.len());
    assert!(noticed > 0);
}

#[test]
fn a_member_that_missed_the_replacement_of_all_others_does_not_renumber_their_messages() {
    let mut mesh = Mesh::new(1, 3, 0.0);
    mesh.replace_all_behind(mesh.hosts[2], &Verdict::Reset);
    mesh.must_be_whole();
    assert_eq!(mesh.world.unconfirmed(mesh.hosts[0]) + mesh.world.unconfirmed(mesh.hosts[1]), 0);
}

#[test]
fn the_member_with_a_disk_founds_the_group_if_all_start_again_together() {
    for seed in 0..8 {
        let mut mesh = Mesh::new(seed, 1, 1.0);
        mesh.world.give_disks(0.0);
        for _ in 0..2 {
            let host = mesh.world.add_host();
            mesh.hosts.push(host);
            mesh.start(host);
            mesh.talk(SECOND * 3);
        }
        mesh.hosts.clone().into_iter().for_each(|host| mesh.world.crash(host));
        mesh.hosts.clone().into_iter().for_each(|host| mesh.start(host));
        mesh.must_be_whole();
        let server = mesh.world.group(mesh.hosts[0]).unwrap();
        assert_eq!(server.history().log().lineage().founder(), Some(server.me().id), "seed {seed}");
        // Another founder would lead, as the oldest. Its empty history could begin before it hears of the stored one.
        assert!(server.believes_to_lead(), "seed {seed}");
    }
}

/// A voter returns with its disk, and its log finds the quorum missing in the very step of its welcome.
#[test]
fn a_voter_that_returns_among_newcomers_knows_that_it_has_no_quorum() {
    assert_eq!(failure_of(1_799_369_842_366, |seed| Mesh::random(seed, 0.15).play_rough_story()), None);
}

/// The leader is in a rival history, has only the beginning of the history, or misses a voter that ended in a rival.
#[test]
fn two_histories_that_meet_without_a_quorum_heal() {
    for seed in [1_799_400_317_477, 1_799_405_274_134, 1_799_405_274_264] {
        assert_eq!(failure_of(seed, |seed| Mesh::random(seed, 0.15).play_rough_story()), None);
    }
}

#[test]
fn nothing_but_a_proven_end_without_a_disk_causes_a_takeover() {
    type Fault = fn(&mut World, HostId);
    let faults: [(&str, f64, Fault); 5] = [
        ("a pause", 0.0, World::pause),
        ("drops", 0.0, |world, host| world.rules(Rule::around(host, Duration::ZERO..FOREVER, &Verdict::Drop))),
        ("resets", 0.0, |world, host| world.rules(Rule::around(host, Duration::ZERO..FOREVER, &Verdict::Reset))),
        ("a disk", 1.0, World::crash),
        ("deleted files", 0.0, |world, host| {
            world.delete_presence_files();
            world.crash(host);
        }),
    ];
    for (what, share_of_disks, fault) in faults {
        let mut mesh = Mesh::new(1, 3, share_of_disks);
        fault(&mut mesh.world, mesh.hosts[0]);
        fault(&mut mesh.world, mesh.hosts[1]);
        mesh.talk(SECOND * 10);
        assert!(!mesh.world.group(mesh.hosts[2]).unwrap().has_quorum(), "{what}");
        assert_eq!(mesh.world.invariants().healing.takeovers, 0, "{what}");
    }
}

/// Members on one machine, of which the first has no `--leader`, and the others name the first.
struct Mesh {
    world: World,
    hosts: Vec<HostId>,
    dice: SmallRng,
}

impl Mesh {
    fn random(seed: u64, share_of_disks: f64) -> Self {
        Self::new(seed, SmallRng::seed_from_u64(!seed).random_range(2..=6), share_of_disks)
    }

    fn new(seed: u64, members: usize, share_of_disks: f64) -> Self {
        let mut world = World::new(seed);
        world.fail_quietly();
        world.share_machine();
        world.give_disks(share_of_disks);
        let hosts = world.group_of(members);
        let mut mesh = Self { world, hosts, dice: SmallRng::seed_from_u64(seed) };
        // That is time enough for everybody to get a vote.
        mesh.talk(SECOND * 8);
        mesh
    }

    /// Starts a member with its usual command line, unless it runs.
    fn start(&mut self, host: HostId) {
        let leader = if host == self.hosts[0] { &[] } else { &self.hosts[..1] };
        self.world.start_again(&Start::joining(host, leader));
    }

    /// Lets time pass, in which everybody sends a message each second.
    fn talk(&mut self, time: Duration) {
        let end = self.world.elapsed() + time;
        while self.world.elapsed() < end {
            for host in self.world.running() {
                self.world.say(host, 10);
            }
            self.world.run(SECOND.min(end - self.world.elapsed()));
        }
    }

    /// Lets no time pass, or a random time that often falls into an election, a change of voters or a takeover.
    fn wait_a_while(&mut self) {
        let longest = pick(&[0, 0, 20, 1500, 6000], &mut self.dice);
        let time = Duration::from_millis(self.dice.random_range(0..=longest));
        self.talk(time);
    }

    /// Kills any number of members, at once or in turn, and starts some or all of the dead again.
    fn kill_some_but(&mut self, witness: HostId) {
        let mut victims = self.hosts.clone();
        victims.retain(|host| *host != witness);
        victims.shuffle(&mut self.dice);
        let count = self.dice.random_range(1..=victims.len());
        let is_at_once = self.dice.random_bool(0.4);
        for victim in &victims[..count] {
            self.world.crash(*victim);
            if !is_at_once {
                self.wait_a_while();
            }
        }
        let share_of_restarts = pick(&[0.0, 0.5, 1.0, 1.0], &mut self.dice);
        for victim in victims {
            if self.dice.random_bool(share_of_restarts) {
                self.wait_a_while();
                self.start(victim);
            }
        }
    }

    /// Cuts a member off while the others are replaced one by one, so that all voters that it knows have ended.
    fn replace_all_behind(&mut self, absent: HostId, verdict: &Verdict) {
        self.world.rules(Rule::around(absent, Duration::ZERO..FOREVER, verdict));
        self.talk(SECOND * 8);
        for host in self.hosts.clone() {
            if host != absent {
                self.world.crash(host);
                self.talk(SECOND * 3);
                self.start(host);
                self.talk(SECOND * 6);
            }
        }
        self.world.heal();
    }

    /// Mixes kills with pauses, partitions and departures. Once everybody is back, the group must be whole.
    fn play_rough_story(&mut self) {
        for _ in 0..self.dice.random_range(4..16) {
            let host = pick(&self.hosts, &mut self.dice);
            let verdict = pick(&[Verdict::Drop, Verdict::Reset], &mut self.dice);
            match self.dice.random_range(0..12) {
                0 | 1 => self.kill_some_but(host),
                2 => self.world.crash(host),
                3 => self.world.leave(host),
                4 | 5 => self.start(host),
                6 => self.world.pause(host),
                7 => self.world.resume(host),
                8 | 9 => {
                    let time = SECOND * self.dice.random_range(1..20);
                    self.world.rules(Rule::around(host, Duration::ZERO..time, &verdict));
                }
                10 => self.world.heal(),
                _ => self.replace_all_behind(host, &verdict),
            }
            self.wait_a_while();
        }
        self.world.peace();
        // A member that could not get in gives up after the join timeout, and its person tries again.
        for _ in 0..2 {
            for host in self.hosts.clone() {
                self.start(host);
            }
            self.talk(SECOND * 12);
        }
        // A disk whose member was killed while it fetched the history may be all that is left. It then ends with voters
        // of long ago, of which no presence file is left, and only a person can accept that loss.
        if let Some(leader) = self.world.leader().filter(|leader| self.world.lacks_presence_file(*leader)) {
            assert!(self.hosts.iter().any(|host| self.world.has_disk(*host)), "a presence file was deleted too early");
            self.world.takeover(leader);
        }
        self.must_be_whole();
    }

    /// Fails unless all who run are one group that confirms a new message of each.
    fn must_be_whole(&mut self) {
        let running = self.world.running();
        let is_whole = |world: &World| {
            let mut groups = running.iter().map(|host| world.group(*host));
            groups.all(|group| group.is_some_and(|it| it.has_quorum() && it.members().len() == running.len()))
        };
        if self.world.run_until(SECOND * 30, STEP, is_whole).is_none() {
            self.world.fail("the group is not whole");
        }
        self.talk(STEP);
        let is_confirmed =
            |world: &World| running.iter().all(|host| world.group(*host).is_some_and(|it| it.unconfirmed() == 0));
        if self.world.run_until(SECOND * 15, STEP, is_confirmed).is_none() {
            self.world.fail("a message is not confirmed");
        }
    }
}

fn pick<T: Clone>(choices: &[T], dice: &mut SmallRng) -> T {
    choices.choose(dice).expect("there is a choice").clone()
}

fn must_pass(story: fn(u64)) {
    let seeds = testkit::seeds("HEALING", 300, 1000);
    let mut failures = Vec::new();
    for (seed, failure) in seeds.iter().zip(testkit::play(&seeds, |seed| failure_of(seed, story))) {
        failures.extend(failure.map(|what| format!("HEALING_SEED={seed}: {what}")));
    }
    assert!(failures.is_empty(), "{} of {} seeds failed:\n{}", failures.len(), seeds.len(), failures.join("\n"));
}

/// Plays a story, and returns the last line of its failure. `SIM_TRACE=1` shows what has led to it.
fn failure_of(seed: u64, story: fn(u64)) -> Option<String> {
    let panic = catch_unwind(|| story(seed)).err()?;
    let report = panic.downcast::<String>().map_or_else(|_| "it panicked as printed above".into(), |report| *report);
    Some(report.trim_end().lines().last().unwrap_or_default().to_owned())
}
