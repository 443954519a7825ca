//! A random month of three to six laptops, with closed lids, meetings in pairs, a loss, a newcomer and a removal.
//!
//! In every third month, some of the clocks are wrong by years. That may spoil the order of the messages, and nothing else.

use std::collections::{BTreeMap, BTreeSet};

use group::HistoryQuery;
use history::MessageId;
use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::{HostId, World};

use super::{arrive, crew, has_confirmed_all, is_member, must};
use crate::alerts::pick;
use crate::schedules::ms;
use crate::services::play_all;

/// The working days of a month. Each has one meeting, and the nights take no time.
const DAYS: u32 = 20;

const YEAR_MS: i64 = 365 * 24 * 3600 * 1000;

/// The errors of a clock in a month with wrong ones. The last is beyond the greatest time that a clock can give a message.
const CLOCK_ERRORS: [i64; 5] = [0, 0, -10 * YEAR_MS, 3 * YEAR_MS, 300 * YEAR_MS];

#[test]
fn whoever_meets_has_the_same_messages_all_month() {
    let months = play_all(&testkit::seeds("SIM", 100, 50), play);
    let without_quorum: u32 = months.iter().map(|tally| tally.without_quorum).sum();
    let ordered: u32 = months.iter().map(|tally| tally.ordered).sum();
    println!("{} months: {without_quorum} meetings had no quorum, and {ordered} ordered several others", months.len());
    assert!(months.len() < 100 || ordered > 0, "no leader held several meetings, which shows nothing");
    assert!(months.len() < 4 || without_quorum > 0, "every meeting had a quorum, which shows nothing");
}

#[test]
fn a_laptop_that_has_removed_the_leader_gets_the_others_to_drop_it() {
    play_all(&[1_799_096_955_545, 1_799_031_928_844], play);
}

/// The numbers of meetings in a month that put the checks to the test.
struct Tally {
    without_quorum: u32,
    /// Those whose leader confirmed the messages of several earlier meetings that it held.
    ordered: u32,
}

fn play(seed: u64) -> Tally {
    let mut month = Month::new(seed);
    let [newcomer_day, removal_day, loss_day] = [(); 3].map(|()| month.dice.random_range(0..DAYS));
    let patience = month.dice.random_range(1..6);
    let mut without_quorum = 0;
    for day in 0..DAYS {
        month.day = day;
        month.gather();
        if day == newcomer_day {
            month.welcome();
        }
        if day == removal_day {
            month.remove();
        }
        if day == loss_day + patience {
            month.give_up();
        }
        month.talk();
        without_quorum += u32::from(!month.world.group(month.present[0]).expect("it runs").has_quorum());
        month.part();
        if day == loss_day {
            month.lose();
        }
    }
    month.reunite();
    Tally { without_quorum, ordered: month.ordered }
}

struct Month {
    world: World,
    dice: SmallRng,
    /// The laptops that are neither lost nor removed.
    crew: Vec<HostId>,
    /// Those of them that are open.
    present: Vec<HostId>,
    /// The removed laptop, whose owner keeps coming to meetings.
    removed: Option<HostId>,
    lost: Option<HostId>,
    /// True once somebody has given up the lost laptop, which may renumber messages.
    has_given_up: bool,
    /// The messages that each laptop had at the end of its last meeting.
    seen: BTreeMap<HostId, BTreeSet<MessageId>>,
    /// The messages whose authors knew of the removal.
    secrets: BTreeSet<MessageId>,
    day: u32,
    /// The day of each message. It is empty if any clock is wrong.
    days: BTreeMap<MessageId, u32>,
    /// The error of each laptop's clock in milliseconds, in a month with wrong clocks.
    clock_errors: BTreeMap<HostId, i64>,
    /// The messages that waited for a quorum at each laptop at the end of its last meeting.
    waiting: BTreeMap<HostId, BTreeSet<MessageId>>,
    /// The messages that some leader had put into its log by the end of the last meeting, confirmed or not.
    logged: BTreeSet<MessageId>,
    ordered: u32,
}

impl Month {
    fn new(seed: u64) -> Self {
        let mut dice = SmallRng::seed_from_u64(seed);
        let (mut world, crew) = crew(seed, dice.random_range(3..=6));
        world.fail_quietly();
        let mut clock_errors = BTreeMap::new();
        if seed.is_multiple_of(3) {
            clock_errors.extend(crew.iter().map(|host| (*host, pick(&CLOCK_ERRORS, &mut dice))));
        }
        let mut month = Self {
            world,
            dice,
            present: crew.clone(),
            crew,
            removed: None,
            lost: None,
            has_given_up: false,
            seen: BTreeMap::new(),
            secrets: BTreeSet::new(),
            day: 0,
            days: BTreeMap::new(),
            clock_errors,
            waiting: BTreeMap::new(),
            logged: BTreeSet::new(),
            ordered: 0,
        };
        month.part();
        month
    }

    fn gather(&mut self) {
        let size = if self.dice.random_bool(0.5) { 2 } else { self.dice.random_range(1..=self.crew.len()) };
        self.crew.shuffle(&mut self.dice);
        self.present = self.crew.iter().copied().take(size).collect();
        self.open_present();
    }

    /// Opens the laptops in any order. Their owners write as soon as they can.
    fn open_present(&mut self) {
        let mut arrivals = self.present.clone();
        arrivals.extend(self.removed.filter(|_| self.dice.random_bool(0.6)));
        arrivals.shuffle(&mut self.dice);
        for host in arrivals {
            self.world.resume(host);
            self.world.open(host);
            if let Some(error) = self.clock_errors.get(&host) {
                self.world.set_clock(host, *error);
            }
            let longest = pick(&[300, 300, 4_000], &mut self.dice);
            self.wait(longest);
            self.write(host);
        }
        must(&mut self.world, "meet", |world| have_met(world, &self.present));
    }

    fn welcome(&mut self) {
        let newcomer = self.world.add_host();
        arrive(&mut self.world, newcomer);
        self.crew.push(newcomer);
        self.present.push(newcomer);
    }

    fn remove(&mut self) {
        let by = self.present[0];
        let others: Vec<_> = self.crew.iter().copied().filter(|host| *host != by).collect();
        let removed = pick(&others, &mut self.dice);
        self.world.remove_host(by, removed);
        must(&mut self.world, "remove somebody", |world| world.knows_removal(by, removed));
        self.crew.retain(|host| *host != removed);
        self.present.retain(|host| *host != removed);
        self.removed = Some(removed);
    }

    fn lose(&mut self) {
        let lost = pick(&self.crew, &mut self.dice);
        self.world.power_off(lost);
        self.crew.retain(|host| *host != lost);
        self.lost = Some(lost);
    }

    /// Somebody types `remove --lost` for the laptops that will not return. It may find that others are still awaited.
    fn give_up(&mut self) {
        self.has_given_up = true;
        let by = pick(&self.present, &mut self.dice);
        for gone in self.lost.into_iter().chain(self.removed) {
            if let Some(request) = self.world.remove_lost(by, &gone.to_string()) {
                must(&mut self.world, "get a verdict", |world| world.lost_verdict(request).is_some());
            }
        }
    }

    /// Lets everybody write, and checks that they all end up with everything that any of them has ever had.
    fn talk(&mut self) {
        let mut expected = BTreeSet::new();
        for host in self.present.clone() {
            expected.insert(self.write(host).unwrap_or_else(|| self.world.fail(&format!("{host} cannot write"))));
            expected.extend(self.seen.get(&host).into_iter().flatten());
        }
        must(&mut self.world, "share their messages", |world| {
            let first = world.messages(self.present[0]);
            let agrees = |host: &HostId| world.has_idle_disk(*host) && world.messages(*host) == first;
            first.is_superset(&expected) && self.present.iter().all(agrees)
        });
        must(&mut self.world, "confirm anything, although they report a quorum", |world| {
            let mut groups = self.present.iter().filter_map(|host| world.group(*host));
            groups.all(|group| !group.has_quorum() || group.unconfirmed() == 0)
        });
        for &host in &self.present {
            self.seen.insert(host, self.world.messages(host));
            if !self.has_given_up && self.world.unconfirmed(host) > 0 {
                self.world.fail(&format!("a confirmed message has moved at {host}, although nobody took over"));
            }
        }
        self.check_order();
        // A latecomer gets a vote after some seconds.
        let longest = pick(&[500, 500, 6_000], &mut self.dice);
        self.wait(longest);
    }

    /// Checks that the messages of different meetings are not interleaved: neither those that still wait, nor those that
    /// waited at the leader before it confirmed them.
    fn check_order(&mut self) {
        let host = self.present[0];
        let held = self.held_by_leaders();
        let confirmed = self.messages_at(host, true).into_iter().filter(|id| held.contains(id));
        let mut days: Vec<_> = confirmed.filter_map(|id| self.days.get(&id)).collect();
        days.dedup();
        if !days.is_sorted() {
            self.world.fail(&format!("{host} has confirmed the meetings of these days in turn: {days:?}"));
        }
        self.ordered += u32::from(days.len() > 1);

        for host in self.present.clone() {
            let waiting = self.messages_at(host, false);
            let days: Vec<_> = waiting.iter().filter_map(|id| self.days.get(id)).collect();
            if !days.is_sorted() {
                self.world.fail(&format!("the messages that wait at {host} are of these days: {days:?}"));
            }
            self.waiting.insert(host, waiting.into_iter().collect());
            // The last meeting is checked twice, and nobody departs in between.
            self.note_logged(host);
        }
    }

    /// Returns the messages that were in no log yet, and that every leader of this meeting has brought along.
    ///
    /// A leader that lacks an older message does not wait for it, so the order is promised only for these.
    fn held_by_leaders(&self) -> BTreeSet<MessageId> {
        let group = self.world.group(self.present[0]).expect("it runs");
        let mut held: Option<BTreeSet<MessageId>> = None;
        // The lead may have moved as the laptops arrived. The record of leaders ends with all that have led today.
        for leader in group.leaders().iter().rev() {
            // A removed laptop may have led, and exited since.
            let mut attendees = self.present.iter().chain(&self.removed);
            let Some(&host) = attendees.find(|host| host.to_string() == leader.name.as_str()) else { break };
            let waiting = self.waiting.get(&host).cloned().unwrap_or_default();
            held.get_or_insert_with(|| waiting.clone()).retain(|id| waiting.contains(id));
        }
        &held.unwrap_or_default() - &self.logged
    }

    fn note_logged(&mut self, host: HostId) {
        let Some(group) = self.world.group(host) else { return };
        let log = group.history().log();
        for lines in log.records().map(|(_, lines)| lines).chain(log.undecided_records()) {
            self.logged.extend(lines.ids());
        }
    }

    /// Returns a laptop's confirmed or unconfirmed messages, in its order.
    fn messages_at(&self, host: HostId, is_confirmed: bool) -> Vec<MessageId> {
        let page = self.world.group(host).expect("it runs").lines(&HistoryQuery::Last(10_000)).unwrap_or_default();
        page.lines.iter().filter(|line| line.index.is_some() == is_confirmed).map(|line| line.message.id).collect()
    }

    /// Ends a meeting. People quit, close their lids, or run out of battery.
    fn part(&mut self) {
        let mut departures = std::mem::take(&mut self.present);
        departures.extend(self.removed);
        departures.shuffle(&mut self.dice);
        for host in departures {
            self.note_logged(host);
            match self.dice.random_range(0..10) {
                0 => self.world.power_off(host),
                5.. if self.world.is_active(host) => {
                    self.world.leave(host);
                    must(&mut self.world, "leave", |world| world.group(host).is_none());
                }
                _ => self.world.pause(host),
            }
            // After some seconds the others take a silent laptop's vote away.
            let longest = pick(&[300, 300, 300, 300, 300, 300, 2_000, 14_000], &mut self.dice);
            self.wait(longest);
        }
        self.world.run(ms(1_500));
    }

    /// Brings everybody who is left together, after which every message must get its number.
    fn reunite(&mut self) {
        self.day = DAYS;
        self.present = self.crew.clone();
        self.open_present();
        if let Some(removed) = self.removed {
            self.world.power_off(removed);
        }
        self.talk();
        self.world.must_settle();
        self.give_up();
        must(&mut self.world, "confirm everything", |world| has_confirmed_all(world, &self.present));
        self.talk();
    }

    fn write(&mut self, host: HostId) -> Option<MessageId> {
        let is_informed =
            self.removed.is_some_and(|removed| removed != host && self.world.knows_removal(host, removed));
        let message = self.world.say(host, 10)?;
        if is_informed {
            self.secrets.insert(message);
        }
        if self.clock_errors.is_empty() {
            self.days.insert(message, self.day);
        }
        Some(message)
    }

    /// Lets a random time pass, and then looks at the removed laptop.
    fn wait(&mut self, longest_ms: u64) {
        self.world.run(ms(self.dice.random_range(0..longest_ms)));
        if self.removed.is_some_and(|removed| !self.world.messages(removed).is_disjoint(&self.secrets)) {
            self.world.fail("the removed laptop has a message whose author knew of the removal");
        }
    }
}

/// Returns true if these members reach each other, and follow the same open laptop.
fn have_met(world: &World, hosts: &[HostId]) -> bool {
    let leader = world.leader_of(hosts[0]).filter(|leader| world.is_active(*leader));
    let takes_part = |host: &HostId| is_member(world, *host) && world.leader_of(*host) == leader;
    leader.is_some() && hosts.iter().all(takes_part)
}
