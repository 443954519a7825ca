//! Retracted text is erased for good, and the rest of the history stays whole.

mod broken;
mod random;
mod writers;

use group::Memory;
use simulator::sim::{HostId, Identity, World};

pub(crate) use self::writers::Writers;
use crate::schedules::{ms, secs};
use crate::services::recover;

/// So little that a member which misses a few messages needs a snapshot or a disk.
const SMALL_MEMORY: Memory = Memory { entries: 8, snapshot: 8 };

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Voters {
    Fixed,
    Open,
}

/// Starts a group in which everybody has a disk. Without fixed voters, its first retraction takes it to level 4.
fn crew(world: &mut World, voters: Voters, size: usize) -> Vec<HostId> {
    world.fail_quietly();
    if voters == Voters::Fixed {
        let hosts = world.fix_voters(size);
        recover(world, &hosts);
        return hosts;
    }
    world.give_disks(1.0);
    let hosts = world.group_of(size);
    world.run(secs(4));
    hosts
}

/// Wakes a host's member, or starts it from its disk.
fn open(world: &mut World, voters: Voters, host: HostId) {
    world.resume(host);
    match voters {
        Voters::Fixed => world.serve(host, Identity::Kept, 0),
        Voters::Open => world.open(host),
    }
}

fn must(world: &mut World, what: &str, holds: impl Fn(&World) -> bool) {
    if world.run_until(secs(60), ms(100), holds).is_none() {
        world.fail(&format!("it never happens that {what}"));
    }
}
