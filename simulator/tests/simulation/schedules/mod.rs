//! Faults on which other systems failed. The name of each schedule says where it comes from.
//!
//! On top of what each expects, all [invariants](simulator::invariants) are looked at after every step.

mod access;
mod alerts;
mod backfill;
mod bounds;
mod deaths;
mod history;
mod joining;
mod levels;
mod lost;
mod meetings;
mod networks;
mod partial;
mod quorums;
mod recovery;
mod snapshots;
mod takeovers;
mod time;

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use ::history::HistoryId;
use overlay::PeerId;
use simulator::sim::{HostId, World};

pub(crate) fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

pub(crate) fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

/// From this moment on.
pub(crate) fn for_(time: Duration) -> Range<Duration> {
    Duration::ZERO..time
}

/// Lets time pass, while everybody says a line every other second.
fn talk(world: &mut World, time: Duration) {
    let mut left = time;
    while !left.is_zero() {
        for host in world.running() {
            world.say(host, 10);
        }
        let pause = left.min(secs(2));
        world.run(pause);
        left -= pause;
    }
}

/// A group of which all have disks, and which has had the time to make voters of all.
fn group_with_disks(seed: u64, count: usize) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.give_disks(1.0);
    let hosts = world.group_of(count);
    world.run(secs(4) * u32::try_from(count).expect("a few"));
    (world, hosts)
}

fn confirmed(world: &World, host: HostId) -> u64 {
    world.group(host).map_or(0, |group| group.confirmed())
}

fn has_quorum(world: &World, host: HostId) -> bool {
    world.group(host).is_some_and(|group| group.has_quorum())
}

/// Returns the history of somebody's log.
fn history_of(world: &World, host: HostId) -> Option<HistoryId<PeerId>> {
    world.group(host).and_then(|group| group.history().log().history_id())
}

/// Everybody's log is of this history.
fn must_be_of(world: &World, history: Option<HistoryId<PeerId>>) {
    for host in world.running() {
        if history_of(world, host) != history {
            world.fail(&format!("{host} is not of {history:?}"));
        }
    }
}

/// None of these was told that a line lost its place.
fn must_keep_all(world: &World, hosts: &[HostId]) {
    for host in hosts {
        if world.unconfirmed(*host) > 0 {
            world.fail(&format!("{host} was told of lines that lost their places"));
        }
    }
}

/// Nothing waits to be confirmed, and everybody has confirmed as much.
fn must_confirm_all(world: &mut World) {
    let all = |world: &World| {
        let hosts = world.running();
        hosts.iter().all(|host| {
            let waiting = world.group(*host).map_or(0, |group| group.unconfirmed());
            waiting == 0 && confirmed(world, *host) == confirmed(world, hosts[0])
        })
    };
    if world.run_until(secs(20), ms(50), all).is_none() {
        world.fail("something is not confirmed everywhere");
    }
}

/// The numbers of departures and of new leaders that each owner has heard of. They must not change, whatever goes on in
/// the network.
struct Calm(BTreeMap<HostId, (u32, u32)>);

impl Calm {
    fn of(world: &World) -> Self {
        Self(world.commotion())
    }

    fn must_last(&self, world: &World) {
        let after = world.commotion();
        for (host, told) in &self.0 {
            if after.get(host) != Some(told) {
                world.fail(&format!(
                    "{host} was told of {told:?} departures and leaders, then of {:?}",
                    after.get(host)
                ));
            }
        }
    }
}

/// At the end of all: one group, which has heard everything.
fn must_end_well(world: &mut World) {
    world.heal();
    world.must_settle();
    if let Err(what) = world.all_heard() {
        world.fail(&what);
    }
}
