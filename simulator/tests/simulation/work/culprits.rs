//! Every member names the disk or link that slows the group down, for as long as it does.

use simulator::sim::{Access, Mutation, World};

use super::site::Site;
use super::some_seed_trips;
use crate::services::SECOND;

fn must_blame_until_repaired(mut site: Site, at: usize, kinds: &[&str]) {
    site.run(SECOND * 20);
    for _ in 0..10 {
        site.world.must_blame(site.hosts[at], kinds);
        site.run(SECOND);
    }
    site.world.peace();
    let hosts = site.hosts.clone();
    let is_clear = |world: &World| hosts.iter().filter_map(|it| world.group(*it)).all(|it| it.bottlenecks().is_empty());
    assert!(site.run_until(SECOND * 20, is_clear));
}

fn play_slow_disk(seed: u64, mutation: Option<Mutation>) {
    let mut site = Site::roomy(seed);
    if let Some(mutation) = mutation {
        site.world.fail_quietly();
        site.world.mutate(mutation);
    }
    let at = seed as usize % 3;
    site.slow_disk(at, [3_000, 700, 100][at]);
    site.write_steadily(1, 10);
    must_blame_until_repaired(site, at, &["disk"]);
}

#[test]
fn a_slow_disk_is_named() {
    (0..3).for_each(|seed| play_slow_disk(seed, None));
}

#[test]
fn members_that_keep_their_vitals_to_themselves_trip_named_culprit() {
    some_seed_trips("named culprit", &Mutation::Swallow("Fitness"), play_slow_disk);
}

#[test]
fn a_thin_link_is_named_at_its_own_end() {
    let uplink = Access::Uplink as fn(_) -> _;
    for (access, thin, author) in [(uplink, 0, 0), (uplink, 2, 2), (Access::Downlink, 0, 1), (Access::Downlink, 2, 1)] {
        let mut site = Site::roomy(1);
        site.world.limit(access(site.hosts[thin]), 32_000);
        site.write_steadily(author, 20_000);
        must_blame_until_repaired(site, thin, &["link", "lag"]);
    }
}

#[test]
fn a_healthy_group_spends_nothing_on_its_fitness() {
    let mut site = Site::roomy(2);
    site.write_steadily(1, 20_000);
    site.run(SECOND * 10);
    assert_eq!(site.world.sent(&["Fitness"]), 0);
}
