//! Slowness that follows the job does not move it again, but a host that is slow by itself still loses the lead.

use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use simulator::sim::Load;

use super::seeds;
use super::site::{Site, job};
use crate::services::{SECOND, play_all};

#[test]
fn a_job_that_slows_its_own_disk_finishes_at_its_second_start() {
    play_all(&seeds(32), |seed| {
        let mut dice = SmallRng::seed_from_u64(seed);
        let mut site = busy(seed, [3, 3, 5][dice.random_range(0..3)]);
        site.world.fail_quietly();
        let from = SECOND * [0, 0, 5, 25][dice.random_range(0..4)];
        let heavy = from..from + SECOND * dice.random_range(20..35);
        let takes = heavy.end + SECOND * dice.random_range(0..20);
        site.world.must_finish_heavy_job(takes, &heavy, Duration::from_millis(dice.random_range(550..3_000)));
    });
}

#[test]
fn the_excuse_covers_neither_a_much_worse_disk_nor_later_slowness() {
    for (calm, sync_ms) in [(0, 3_000), (40, 700)] {
        let mut site = busy(1, 3);
        site.world.must_finish_heavy_job(SECOND * (30 + calm), &(Duration::ZERO..SECOND * 30), SECOND * 6 / 10);
        assert_eq!(site.world.worker(), Some(site.hosts[1]));
        site.slow_disk(1, sync_ms);
        site.must_work_on(0, SECOND * 20);
    }
}

#[test]
fn a_predecessor_that_stays_slow_without_the_job_is_no_excuse() {
    let mut site = busy(2, 5);
    for slow in 0..2 {
        site.slow_disk(slow, 1_000);
        site.must_work_on(slow + 1, SECOND * 20);
    }
}

/// Returns job hosts, one of which writes now and then.
fn busy(seed: u64, hosts: usize) -> Site {
    let mut site = Site::working(seed, &vec![job(); hosts]);
    site.world.start_load(Load { host: site.hosts[2], bytes: 10, every: SECOND * 3 });
    site
}
