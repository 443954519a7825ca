//! Random schedules, drawn as data before anything runs.

use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use group::Memory;
use rand::rngs::SmallRng;
use rand::{RngExt, SeedableRng};

use super::act::{Act, Chat, Identity, Start, Whom};
use super::rules::{Rule, Verdict, Who};
use super::stories;
use crate::sim::ids::HostId;

/// For longer than any run lasts.
const ALWAYS: Duration = Duration::from_secs(3600);

/// A schedule: what happens, and how long after the step before.
#[derive(Clone, PartialEq, Debug)]
pub struct Plan {
    /// The number of hosts.
    pub hosts: usize,
    /// The share of the peers that have disks.
    pub disks: f64,
    /// The part of the log that each peer keeps in memory.
    pub memory: Memory,
    /// The share of what is said to users of gateways alone that finds one who does not read.
    pub slow_clients: f64,
    /// The acts, each with the time since the step before.
    pub steps: Vec<(Duration, Act)>,
}

/// The dice that draw a schedule.
struct Dice {
    random: SmallRng,
    peers: usize,
    /// The probability that an act follows right after another.
    haste: f64,
    steps: Vec<(Duration, Act)>,
}

impl Plan {
    /// Three to nine peers, and twenty seconds in which anything happens to them.
    pub fn random(seed: u64) -> Self {
        Self::random_among(3..=9, seed)
    }

    /// A random schedule for a number of peers in this range.
    #[doc(hidden)]
    pub fn random_among(peers: RangeInclusive<usize>, seed: u64) -> Self {
        let mut random = SmallRng::seed_from_u64(seed ^ 0x5eed);
        let peers = random.random_range(peers);
        let haste = [0.2, 0.5, 0.9][random.random_range(0..3)];
        let mut dice = Dice { random, peers, haste, steps: Vec::new() };
        dice.begin();
        for _ in 0..dice.number(5..40) {
            dice.fault();
            for _ in 0..dice.number(0..3) {
                let talk = dice.talk();
                dice.add(0..20, talk);
            }
        }
        dice.users(seed);
        dice.renames(seed);
        dice.removals(seed);
        dice.story(seed);
        dice.chat(seed);
        dice.moderation(seed);
        // One host is for a newcomer, when all is over.
        let disks = [0.0, 0.5, 1.0][dice.random.random_range(0..3)];
        Self { hosts: peers + 1, disks, memory: memory(seed), slow_clients: 0.1, steps: dice.steps }
    }
}

/// In one group of three so little that a newcomer, or whoever was away, needs a snapshot.
fn memory(seed: u64) -> Memory {
    let mut random = SmallRng::seed_from_u64(seed ^ 27);
    match random.random_range(0..3) {
        0 => Memory { entries: random.random_range(1..20), snapshot: random.random_range(1..20) },
        _ => Memory::default(),
    }
}

impl Dice {
    fn number(&mut self, range: Range<u64>) -> u64 {
        self.random.random_range(range)
    }

    fn chance(&mut self, share: f64) -> bool {
        self.random.random_bool(share)
    }

    fn host(&mut self) -> HostId {
        HostId::at(self.random.random_range(0..self.peers))
    }

    /// Within so many milliseconds of the step before.
    fn add(&mut self, after_ms: Range<u64>, act: Act) {
        let after = Duration::from_millis(self.number(after_ms));
        self.steps.push((after, act));
    }

    /// Soon after the step before, or at leisure.
    fn then(&mut self, act: Act) {
        let soon = self.chance(self.haste);
        self.add(if soon { 0..20 } else { 0..1500 }, act);
    }

    fn begin(&mut self) {
        let loss = [0.0, 0.0, 0.03, 0.3][self.random.random_range(0..4)];
        if loss > 0.0 {
            let rule = Rule::new(Who::All, Who::All, Duration::ZERO..ALWAYS, Verdict::Lose(loss));
            self.add(0..1, Act::Rule(rule));
        }
        if self.chance(0.85) {
            self.add(0..1, Act::Start(Start::joining(HostId::at(0), &[])));
        }
        for host in 1..self.peers {
            let start = self.start(HostId::at(host));
            let at_once = self.chance(0.5);
            self.add(if at_once { 0..1 } else { 0..400 }, start);
        }
        self.add(0..3000, Act::ResumeAny);
    }

    /// A process that joins through some of the others.
    fn start(&mut self, host: HostId) -> Act {
        let all = self.chance(0.6);
        let others = (0..self.peers).map(HostId::at).filter(|other| *other != host).collect::<Vec<_>>();
        let mut via: Vec<_> = others.iter().copied().filter(|_| all || self.random.random_bool(0.3)).collect();
        if via.is_empty() {
            via.push(others[self.random.random_range(0..others.len())]);
        }
        let priority = if self.chance(0.7) { 0 } else { self.random.random_range(0..3) };
        Act::Start(Start { host, via, priority, name: None })
    }

    /// Users of gateways come and go among all the rest, in one group of two. They have dice of their own.
    fn users(&mut self, seed: u64) {
        let mut random = SmallRng::seed_from_u64(seed ^ 25);
        if random.random_bool(0.5) {
            return;
        }
        for _ in 0..random.random_range(1..15) {
            let at = random.random_range(0..=self.steps.len());
            let whom = Whom::Any(random.random_range(0..self.peers));
            let comes = random.random_bool(0.7);
            let act = if comes { Act::AdmitUser(whom, random.random_range(0..6)) } else { Act::DropUser(whom) };
            self.steps.insert(at, (Duration::from_millis(random.random_range(0..20)), act));
        }
        self.users_talk(seed);
    }

    /// Some ask for other names, in one group of two.
    fn renames(&mut self, seed: u64) {
        let mut random = SmallRng::seed_from_u64(seed ^ 33);
        for _ in 0..random.random_range(0..2) * random.random_range(1..8) {
            let at = random.random_range(self.peers..=self.steps.len());
            let act = Act::Rename(Whom::Any(random.random_range(0..self.peers)), random.random_range(0..1024));
            self.steps.insert(at, (Duration::from_millis(random.random_range(0..20)), act));
        }
    }

    /// Members remove others and let some back in, in one group of four.
    fn removals(&mut self, seed: u64) {
        let mut random = SmallRng::seed_from_u64(seed ^ 35);
        if random.random_bool(0.75) {
            return;
        }
        for _ in 0..random.random_range(1..5) {
            let at = random.random_range(self.peers..=self.steps.len());
            let by = Whom::Any(random.random_range(0..self.peers));
            let removes = random.random_bool(0.6);
            let act = if removes { Act::Remove(by, random.random_range(0..1024)) } else { Act::Allow(by) };
            self.steps.insert(at, (Duration::from_millis(random.random_range(0..500)), act));
        }
    }

    /// Adds guests, retractions, revocations and waiting messages to two plans of three.
    fn chat(&mut self, seed: u64) {
        use Chat::{Enrol, Keep, ReplaceLink, Retract, Return, Revoke, SayWithKey};
        const MIX: [Chat; 14] = [
            SayWithKey,
            SayWithKey,
            Retract,
            Retract,
            Retract,
            Keep,
            Keep,
            Keep,
            Enrol,
            Enrol,
            Return,
            Return,
            Revoke,
            ReplaceLink,
        ];
        let mut random = SmallRng::seed_from_u64(seed ^ 37);
        for _ in 0..random.random_range(0..3) * random.random_range(5..20) {
            let at = random.random_range(self.peers..=self.steps.len());
            let (whom, what) = (Whom::Any(random.random_range(0..self.peers)), MIX[random.random_range(0..MIX.len())]);
            let act = Act::Chat(whom, what, random.random_range(0..1024));
            self.steps.insert(at, (Duration::from_millis(random.random_range(0..20)), act));
        }
    }

    /// Adds guests who take names and space, and members who clean up, to one plan of three.
    fn moderation(&mut self, seed: u64) {
        use Chat::{Enrol, KeepAsGuest, RemoveGuest, ReplaceLink, Retract, RetractOld, Squat, Upload};
        const MIX: [Chat; 11] =
            [Enrol, Enrol, Squat, Upload, Upload, KeepAsGuest, RemoveGuest, ReplaceLink, Retract, Retract, RetractOld];
        let mut random = SmallRng::seed_from_u64(seed ^ 41);
        // Few members take part, so that a guest is often there for the next step.
        for _ in 0..random.random_range(0..3) / 2 * random.random_range(10..30) {
            let at = random.random_range(self.peers..=self.steps.len());
            let (whom, what) = (Whom::Any(random.random_range(0..2)), MIX[random.random_range(0..MIX.len())]);
            self.steps.insert(at, (Duration::ZERO, Act::Chat(whom, what, random.random_range(0..400))));
        }
    }

    /// A story comes in between, in three plans of four.
    fn story(&mut self, seed: u64) {
        let Some(story) = stories::story(seed, self.peers) else { return };
        let at = SmallRng::seed_from_u64(seed ^ 29).random_range(self.peers..=self.steps.len());
        self.steps.splice(at..at, story);
    }

    /// Lets users of gateways talk, and others talk to them.
    fn users_talk(&mut self, seed: u64) {
        let mut random = SmallRng::seed_from_u64(seed ^ 26);
        for _ in 0..random.random_range(5..25) {
            let at = random.random_range(self.peers..=self.steps.len());
            let user = random.random_range(0..1024);
            let act = match random.random_range(0..4) {
                0..2 => Act::SayAs(user, random.random_range(0..40)),
                2 => Act::MsgAs(user, random.random_range(0..1024)),
                _ => Act::MsgUser(Whom::Any(random.random_range(0..self.peers)), user),
            };
            self.steps.insert(at, (Duration::from_millis(random.random_range(0..20)), act));
        }
    }

    fn anybody(&mut self) -> Whom {
        Whom::Any(self.random.random_range(0..self.peers))
    }

    fn victim(&mut self) -> Whom {
        if self.chance(0.5) { Whom::Leader } else { self.anybody() }
    }

    fn fault(&mut self) {
        let host = self.host();
        match self.number(0..100) {
            0..20 => {
                let start = self.start(host);
                self.then(start);
            }
            20..23 => {
                for host in 0..self.peers {
                    let start = self.start(HostId::at(host));
                    self.add(0..5, start);
                }
            }
            23..27 => self.stranger(host),
            27..38 => {
                let victim = self.victim();
                self.then(Act::Crash(victim));
            }
            38..42 => {
                let victim = self.victim();
                self.then(Act::PowerOff(victim));
            }
            42..52 => {
                let (victim, soon) = (self.victim(), self.chance(0.5));
                let identity = if self.chance(0.4) { Identity::Kept } else { Identity::Lost };
                let after = Duration::from_millis(if soon { 0 } else { self.number(0..400) });
                self.then(Act::Restart(victim, identity, after));
            }
            52..62 => {
                let victim = self.victim();
                self.then(Act::Pause(victim));
            }
            62..72 => self.then(Act::ResumeAny),
            72..76 => {
                let victim = self.victim();
                self.then(Act::Leave(victim));
            }
            76..78 => {
                let (victim, by) = (self.anybody(), self.number(0..7_200_000));
                self.then(Act::JumpClock(victim, i64::try_from(by).unwrap_or(0) - 3_600_000));
            }
            78..83 => {
                let (a, b) = (self.anybody(), self.victim());
                self.then(Act::Break(a, b));
            }
            83..94 => self.network_fault(),
            94..96 => {
                let (victim, time) = (self.victim(), self.number(100..6000));
                self.then(Act::HangDisk(victim, Duration::from_millis(time)));
            }
            96..98 => {
                let victim = self.victim();
                self.then(Act::Takeover(victim));
            }
            _ => self.then(Act::Heal),
        }
    }

    /// Under a name that may be in use, or as the founder of a group of its own, which others may find.
    fn stranger(&mut self, host: HostId) {
        let name = self.host().to_string();
        let founds = self.chance(0.4);
        let via =
            if founds { Vec::new() } else { (0..self.peers).map(HostId::at).filter(|via| *via != host).collect() };
        self.then(Act::Start(Start { host, via, priority: 0, name: Some(name) }));
    }

    fn network_fault(&mut self) {
        let length = [300, 900, 2500, 10_000][self.random.random_range(0..4)];
        let during = Duration::ZERO..Duration::from_millis(self.number(1..length));
        let (a, b) = (self.host(), self.host());
        let rules: Vec<Rule> = match self.number(0..6) {
            0 => {
                let side: Vec<bool> = (0..self.peers).map(|_| self.random.random_bool(0.5)).collect();
                let on = |wanted| (0..side.len()).filter(|at| side[*at] == wanted).map(HostId::at).collect::<Vec<_>>();
                Rule::split(&on(true), &on(false), during).into()
            }
            1 => vec![Rule::new(Who::One(a), Who::One(b), during, Verdict::Drop)],
            2 => Rule::cut(a, b, during).into(),
            3 => vec![Rule::new(Who::One(a), Who::But(vec![a]), during, Verdict::Drop)],
            4 => {
                let late = Duration::from_millis(self.number(5..200))..Duration::from_millis(self.number(200..600));
                vec![Rule::new(Who::One(a), Who::All, during, Verdict::Delay(late))]
            }
            _ => {
                // Every pair by itself: the graph that is left is anything.
                let pairs = (0..self.peers).flat_map(|a| (0..a).map(move |b| (HostId::at(a), HostId::at(b))));
                let cut: Vec<_> = pairs.filter(|_| self.random.random_bool(0.4)).collect();
                cut.into_iter().flat_map(|(a, b)| Rule::cut(a, b, during.clone())).collect()
            }
        };
        for rule in rules {
            self.add(0..1, Act::Rule(rule));
        }
        self.then(Act::ResumeAny);
    }

    fn talk(&mut self) -> Act {
        let who = self.anybody();
        match self.number(0..10) {
            0..3 => Act::Say(who, usize::try_from(self.number(0..40)).unwrap_or(0)),
            3 => Act::Msg(who, self.host()),
            4 => Act::Ask(who),
            5 => Act::Calc(who),
            6 => Act::Request(who),
            7 => Act::Propose(who),
            _ => Act::Vote(who, usize::try_from(self.number(0..1024)).unwrap_or(0)),
        }
    }
}
