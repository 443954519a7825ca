//! A monitoring system, a crew and its pagers: see [`simulator::invariants::paging`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::Token;
use chat::call::{OwnerRecord, PagingSetup};
use group::{Memory, Timestamp};
use history::MessageId;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use simulator::invariants::paging::{GroupPost, Page};
use simulator::sim::{HostId, Identity, Mutation, Probe, Rule, World};

use crate::alerts::{disturb, pick};
use crate::people::crew_in;
use crate::schedules::{for_, ms, secs};
use crate::services::{must_catch, play_all};

/// An account, the owner of a member, the fallback, and somebody who has left.
const CALLEES: [&str; 4] = ["ana", "p0", "ben", "eli"];

#[test]
fn members_agree_on_the_alerts_and_page_them_whatever_happens() {
    let pages = play_all(&testkit::seeds("SIM", 300, 100), play);
    assert!(pages.iter().sum::<usize>() >= pages.len(), "too few pages went out to show anything");
}

#[test]
fn a_position_without_its_rows_trips_same_alerts() {
    trips("same alerts", Mutation::UnstoredAlerts, |crew| {
        crew.toggle(0, 0);
        // A restarted member shows only the latest messages again.
        (0..120).for_each(|_| _ = crew.world.say(crew.hosts[0], 10));
        crew.world.run(secs(2));
        crew.world.restart(crew.hosts[1], Identity::Kept, ms(10));
        crew.world.run(secs(3));
        crew.world.must_list_alerts();
    });
}

#[test]
fn an_ack_for_the_next_outage_trips_exact_acknowledgement() {
    trips("exact acknowledgement", Mutation::MisdirectedAck, |crew| {
        let [first, ..] = [(); 3].map(|()| crew.toggle(0, 0));
        crew.world.acknowledge(crew.hosts[0], first);
        crew.world.run(secs(1));
        crew.world.must_list_alerts();
    });
}

#[test]
fn a_failure_that_passes_for_a_page_trips_paged_alert() {
    trips("paged alert", Mutation::FalsePage, |crew| {
        crew.set_commands(Probe::Fails);
        crew.toggle(0, 0);
        crew.toggle(0, 1);
        crew.world.run(secs(90));
        crew.set_commands(Probe::Passes);
        crew.world.must_page_alerts(&CALLEES);
    });
}

#[test]
fn a_retry_behind_a_later_page_trips_ordered_pages() {
    trips("ordered pages", Mutation::ReplayedPage, |crew| {
        crew.set_commands(Probe::Fails);
        crew.toggle(0, 1);
        crew.world.run(secs(20));
        crew.set_commands(Probe::Passes);
        crew.toggle(0, 1);
        crew.world.run(secs(10));
        assert_eq!(Vec::from_iter(crew.pages("p0").map(|page| page.alerts["g0-1"])), [true, false]);
    });
}

#[test]
fn without_the_options_each_call_is_paged_once_and_in_order_even_if_it_is_taken() {
    let mut crew = Crew::new(World::new(1), 3, None);
    let messages = [(); 5].map(|()| crew.toggle(0, 0));
    crew.world.acknowledge(crew.hosts[0], messages[4]);
    crew.world.run(secs(60));
    assert_eq!(Vec::from_iter(crew.pages("ana").map(|page| page.message)), messages);
}

#[test]
fn a_storm_is_bundled_and_repeats_once_a_round_until_it_is_taken() {
    let mut crew = Crew::new(World::new(1), 3, Some(secs(120)));
    let mut messages = Vec::new();
    for group in 10..50 {
        messages.push(crew.toggle(group, 0));
        crew.world.run(ms(250));
    }
    crew.world.run(secs(55));
    assert_eq!(crew.pages("ana").count(), 1);
    crew.world.power_off(crew.hosts[0]);
    crew.world.run(secs(50));
    assert_eq!([crew.pages("ana").count(), crew.named("ana"), crew.named("ben")], [2, 40, 0]);
    crew.world.run(secs(120));
    assert_eq!([crew.named("ana"), crew.named("ben")], [80, 40]);
    messages[1..].iter().for_each(|message| crew.world.acknowledge(crew.hosts[1], *message));
    crew.world.run(secs(120));
    assert_eq!([crew.named("ana"), crew.named("ben")], [81, 41]);
}

#[test]
fn with_repeats_only_new_callees_hear_of_a_firing_and_only_those_who_were_paged_of_its_end() {
    let mut crew = Crew::new(World::new(1), 2, Some(secs(3600)));
    // The first outage ends before its page, and the last alert calls only somebody who has left.
    for (alert, wait) in [(0, 1), (0, 15), (0, 65), (3, 65), (0, 15)] {
        crew.toggle(0, alert);
        crew.world.run(secs(wait));
    }
    assert_eq!(Vec::from_iter(crew.pages("ana").map(|page| page.alerts["g0-0"])), [true, false]);
    assert_eq!(Vec::from_iter(crew.pages("ben").flat_map(|page| page.alerts.keys())), ["g0-3"]);
}

#[test]
fn a_pager_that_repeats_pages_the_end_of_an_outage_that_one_without_repeats_has_paged() {
    let mut crew = Crew::new(World::new(1), 3, None);
    crew.world.page_alerts(PagingSetup { repeat: Some(secs(3600)), ..PagingSetup::default() });
    for host in &crew.hosts[1..] {
        crew.world.restart(*host, Identity::Kept, ms(10));
        crew.world.run(secs(4));
    }
    crew.world.must_settle();
    crew.world.serve_pages();
    crew.world.run(secs(1));
    // The first host has the lowest id, so it pages the firing.
    crew.toggle(0, 0);
    crew.world.run(secs(20));
    crew.world.crash(crew.hosts.remove(0));
    crew.world.run(secs(3));
    crew.toggle(0, 0);
    crew.world.run(secs(90));
    assert_eq!(Vec::from_iter(crew.pages("ana").map(|page| page.alerts["g0-0"])), [true, false]);
}

#[test]
fn an_outage_that_ends_while_it_waits_for_a_bundle_is_reported_once_and_aloud() {
    // It may end before its page is due, long before the bundle leaves, or so late that its resolution is not due yet.
    for (seconds, is_taken, pages) in [(5, false, 0), (15, false, 1), (52, false, 1), (15, true, 0)] {
        let mut crew = Crew::new(World::new(1), 3, Some(secs(3600)));
        crew.toggle(0, 0);
        crew.world.run(secs(12));
        let firing = crew.toggle(1, 0);
        if is_taken {
            crew.world.acknowledge(crew.hosts[1], firing);
        }
        crew.world.run(secs(seconds));
        crew.toggle(1, 0);
        crew.world.run(secs(300));
        assert_eq!(crew.told("ana", "g1-0"), vec![Told::Missed; pages], "after {seconds} s");
    }
}

#[test]
fn the_fallback_hears_of_an_outage_that_ends_while_its_reminder_fails() {
    let mut crew = Crew::new(World::new(1), 2, Some(secs(30)));
    crew.toggle(0, 0);
    crew.world.run(secs(20));
    crew.set_commands(Probe::Fails);
    crew.world.run(secs(30));
    crew.toggle(0, 0);
    crew.set_commands(Probe::Passes);
    crew.world.run(secs(200));
    assert_eq!(crew.told("ben", "g0-0"), [Told::Missed]);
    assert_eq!(crew.told("ana", "g0-0"), [Told::Firing, Told::Recovered]);
}

#[test]
fn a_flapping_alert_pages_its_outage_and_then_its_recovery() {
    // The second outage is too short for a page of its own, and goes on just as the bundle leaves.
    for is_first in [false, true] {
        let mut crew = Crew::new(World::new(1), 2, Some(secs(3600)));
        crew.toggle(if is_first { 1 } else { 0 }, 0);
        crew.world.run(secs(12));
        if !is_first {
            crew.toggle(1, 0);
        }
        for seconds in [20, 34, 8] {
            crew.world.run(secs(seconds));
            crew.toggle(1, 0);
        }
        crew.world.run(secs(300));
        assert_eq!(crew.told("ana", "g1-0"), [Told::Firing, Told::Recovered], "{is_first}");
    }
}

#[test]
fn whoever_was_paged_hears_of_a_recovery_that_does_not_mention_them() {
    for repeat in [None, Some(secs(3600))] {
        let mut crew = Crew::new(World::new(1), 2, repeat);
        crew.toggle(0, 0);
        crew.world.run(secs(20));
        let resolved = [("g0-0".into(), "p0".into())].into();
        let post = GroupPost { series: "g0-".into(), firing: BTreeMap::new(), resolved };
        for _repeat in 0..2 {
            crew.world.post_group(crew.hosts[0], crew.hook, &post);
            crew.world.run(secs(90));
        }
        assert_eq!(crew.told("ana", "g0-0"), [Told::Firing, Told::Recovered], "{repeat:?}");
    }
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn a_failing_page_is_tried_beyond_an_hour_while_its_alert_needs_somebody() {
    let mut crew = Crew::new(World::new(1), 2, None);
    crew.set_commands(Probe::Fails);
    let [_open, taken, _ended] = [0, 1, 2].map(|group| crew.toggle(group, 0));
    crew.world.acknowledge(crew.hosts[1], taken);
    crew.toggle(2, 0);
    crew.world.run(secs(3700));
    crew.set_commands(Probe::Passes);
    crew.world.run(secs(120));
    assert_eq!(Vec::from_iter(crew.pages("ana").flat_map(|page| page.alerts.keys())), ["g0-0"]);
}

#[test]
fn a_text_that_is_always_refused_blocks_no_other_alert_and_no_repeat() {
    for repeat in [None, Some(secs(30))] {
        for refused in [&[10][..], &[14], &[10, 11, 13]] {
            let mut crew = Crew::new(World::new(1), 2, repeat);
            crew.world.refuse_texts(refused.iter().map(|group| format!("g{group}-")).collect());
            (10..15).for_each(|group| _ = crew.toggle(group, 0));
            crew.world.run(secs(120));
            let named: BTreeSet<_> = crew.pages("ana").flat_map(|page| page.alerts.keys()).collect();
            assert_eq!(named.len(), 5 - refused.len(), "{repeat:?} {refused:?}");
            let before = crew.named("ana");
            crew.world.run(secs(65));
            assert!(repeat.is_none() || crew.named("ana") >= before + 5 - refused.len(), "{refused:?}");
        }
    }
}

#[test]
fn a_poster_whose_clock_is_behind_still_opens_and_ends_alerts() {
    for earlier_posts in [1, 2] {
        let mut crew = Crew::new(World::new(1), 3, None);
        crew.world.jump_clock(crew.hosts[0], 600_000);
        (0..earlier_posts).for_each(|_| _ = crew.toggle(0, 0));
        crew.world.crash(crew.hosts.remove(0));
        crew.world.run(secs(3));
        crew.toggle(0, 0);
        crew.world.must_list_alerts();
        assert_eq!(crew.world.open_alerts(crew.hosts[1]).len(), earlier_posts - 1);
    }
}

#[test]
fn rare_schedules_keep_passing() {
    // A merge brings back an old firing, and rounds begin just before a page goes out.
    play_all(&[111, 124, 169, 75, 168, 197], play);
    // Two pagers each hold a part of a bundle, and calls arrive while the table lacks their messages.
    play_all(&[71, 74, 467, 506, 607, 644], play);
    // A call for a copy, one that was set aside, one for a taken alert, and an ack for a firing that came late.
    play_all(&[1_798_784_005_382, 1_798_784_005_050, 1_798_784_005_782, 1_798_784_006_128], play);
    // A call that a slow merge skips, a command that hangs into the rounds, and a post that two hung disks lose.
    play_all(&[1_798_802_001_011, 1_798_802_004_074, 1_798_802_006_670], play);
    // A poster wakes up and pages its stale copy of a resolution, although the alert has fired again.
    play_all(&[1_798_812_001_628, 1_798_812_007_773], play);
    // A returning member fetches the alerts from one whose disk hangs.
    play_all(&[1_798_812_000_134], play);
    // The call for an outage that is over comes up after the page about the next one.
    play_all(&[1_799_410_000_447, 1_799_410_001_807, 1_799_410_001_826], play);
    // A resumed member posts an old list, which ends an alert until the log shows that it is a copy.
    play_all(&[1_799_420_591_147], play);
}

/// Returns the number of pages.
fn play(seed: u64) -> usize {
    let mut dice = SmallRng::seed_from_u64(seed);
    let mut world = World::new(seed);
    if dice.random() {
        world.set_memory(Memory { entries: 8, snapshot: 8 });
    }
    let mut crew = Crew::new(world, dice.random_range(2..=4), dice.random_bool(0.5).then_some(secs(8)));
    for _ in 0..dice.random_range(10..50) {
        crew.act(&mut dice);
        crew.world.run(ms(pick(&[2, 5, 50, 500, 3_000], &mut dice)));
    }
    crew.set_commands(Probe::Passes);
    let Crew { mut world, .. } = crew;
    world.run(secs(4));
    world.peace();
    world.must_settle();
    world.must_list_alerts();
    // A member that could not join in time has given up, and nobody else pages its owner.
    let has_owner = world.running().into_iter().any(|host| host.to_string() == "p0");
    world.must_page_alerts(if has_owner { &CALLEES[..3] } else { &["ana", "ben"] });
    world.must_list_alerts();
    world.invariants().paging.pages.len()
}

fn trips(rule: &str, mutation: Mutation, play: impl Fn(&mut Crew)) {
    must_catch(rule, mutation, |mutation| {
        let mut crew = Crew::new(World::new(1), 2, None);
        mutation.into_iter().for_each(|mutation| crew.world.mutate(mutation));
        play(&mut crew);
    });
}

/// What a page says about an alert.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Told {
    Firing,
    /// It is over, and the page wakes the person.
    Missed,
    /// It is over, and the page is silent.
    Recovered,
}

struct Crew {
    world: World,
    hosts: Vec<HostId>,
    hook: Token,
    /// The firing alerts of each group, with their callees.
    firing: BTreeMap<usize, BTreeMap<String, String>>,
    /// The messages that each member has listed, which its owner may acknowledge much later.
    seen: Vec<(HostId, MessageId)>,
    may_take_over: bool,
}

impl Crew {
    fn new(mut world: World, size: usize, repeat: Option<Duration>) -> Self {
        let owner = OwnerRecord { since: Timestamp::from_millis(0), paged: Vec::new(), unfinished: Vec::new() };
        world.page_alerts(PagingSetup {
            owner: Some(owner),
            original_name: None,
            repeat,
            fallback: repeat.and("ben".parse().ok()),
        });
        let (mut world, hosts, _) = crew_in(world, size);
        let hook = world.create_hook(hosts[0], "prom");
        world.serve_pages();
        world.run(secs(1));
        Self { world, hosts, hook, firing: BTreeMap::new(), seen: Vec::new(), may_take_over: true }
    }

    fn act(&mut self, dice: &mut SmallRng) {
        let host = pick(&self.hosts, dice);
        self.world.serve_pages();
        match dice.random_range(0..40) {
            0..18 => _ = self.post(host, dice.random_range(0..2), dice.random_range(0..4), dice.random_bool(0.8)),
            18..24 => {
                self.seen.extend(self.world.open_alerts(host).choose(dice).map(|alert| (host, alert.message)));
                if let Some(&(taker, message)) = self.seen.choose(dice) {
                    self.world.acknowledge(taker, message);
                }
            }
            24..28 => {
                let pager = pick(&[Probe::Passes, Probe::Fails, Probe::Fails, Probe::Hangs], dice);
                self.world.change_workload(host, |workload| workload.pager = Some(pager));
            }
            28..32 if self.world.group(host).is_some() => {
                self.world.restart_after_power_cut(host, Identity::Kept, ms(dice.random_range(0..4_000)));
            }
            32..35 => disturb(&mut self.world, &self.hosts, dice),
            35 if std::mem::take(&mut self.may_take_over) => {
                let others: Vec<_> = self.hosts.iter().copied().filter(|other| *other != host).collect();
                self.world.rules(Rule::split(&[host], &others, for_(secs(12))));
                self.world.run(secs(5));
                self.world.takeover(host);
            }
            _ => self.world.resume(host),
        }
    }

    /// Fires an alert, or resolves it if it fires.
    fn toggle(&mut self, group: usize, alert: usize) -> MessageId {
        self.post(self.hosts[0], group, alert, true).expect("the post is accepted")
    }

    /// An alert that is silenced just goes missing from its group.
    fn post(&mut self, host: HostId, group: usize, alert: usize, reports_end: bool) -> Option<MessageId> {
        let firing = self.firing.entry(group).or_default();
        let name = format!("g{group}-{alert}");
        let ended = firing.remove_entry(&name);
        if ended.is_none() {
            firing.insert(name, CALLEES[alert].into());
        }
        let resolved = ended.filter(|_| reports_end || firing.is_empty()).into_iter().collect();
        self.world.post_group(
            host,
            self.hook,
            &GroupPost { series: format!("g{group}-"), firing: firing.clone(), resolved },
        )
    }

    fn set_commands(&mut self, outcome: Probe) {
        self.hosts.iter().for_each(|host| self.world.change_workload(*host, |workload| workload.pager = Some(outcome)));
    }

    fn pages(&self, person: &str) -> impl Iterator<Item = &Page> {
        self.world.invariants().paging.pages.iter().filter(move |page| page.to == person)
    }

    fn told(&self, person: &str, alert: &str) -> Vec<Told> {
        let told = |page: &Page| match page.alerts.get(alert)? {
            true => Some(Told::Firing),
            false if page.is_silent => Some(Told::Recovered),
            false => Some(Told::Missed),
        };
        self.pages(person).filter_map(told).collect()
    }

    /// Counts the alerts in all pages of a person.
    fn named(&self, person: &str) -> usize {
        self.pages(person).map(|page| page.alerts.len()).sum()
    }
}
