//! Groups with `--locks`.

mod beginning;
mod maintenance;
mod outages;
mod promises;
mod random;
mod waiters;

use std::time::Duration;

use services::keyspace::{Condition, Operation, SessionId, SessionSpec, Terms};
use services::locks::{LockOptions, Request};
use simulator::sim::{HostId, World};

use crate::services::{RECOVERY, STEP, loud_world, recover};

const FOREVER: Duration = Duration::from_secs(3_600);

fn with_locks((mut world, hosts): (World, Vec<HostId>)) -> (World, Vec<HostId>) {
    hosts.iter().for_each(|host| world.change_workload(*host, |workload| workload.has_keyspace = true));
    (world, hosts)
}

/// Returns three running voters in the order of their ranks, the leader first.
fn trio(seed: u64) -> (World, Vec<HostId>) {
    let (mut world, mut hosts) = with_locks(loud_world(seed, 3));
    recover(&mut world, &hosts);
    hosts.sort_by_key(|host| std::cmp::Reverse(world.group(*host).and_then(|group| group.rank())));
    (world, hosts)
}

fn must(world: &mut World, what: &str, holds: impl Fn(&World) -> bool) -> Duration {
    world.run_until(RECOVERY, STEP, holds).unwrap_or_else(|| world.fail(&format!("it never happens that {what}")))
}

/// Waits until a host holds a lock, which it keeps.
fn hold(world: &mut World, host: HostId, name: &str) {
    let grants = world.invariants().locks.grants;
    world.lock(host, name, LockOptions::default(), FOREVER);
    must(world, "the lock is granted", |world| grants < world.invariants().locks.grants);
}

pub(crate) fn put(key: &str, value: u64) -> Request {
    let value = value.to_string().into();
    Request::Write(Operation::Put { key: key.into(), value, flags: 0, condition: Condition::Always })
}

pub(crate) fn session(number: u64) -> SessionId {
    SessionId(uuid::Uuid::from_u64_pair(0, number))
}

pub(crate) fn create(number: u64, ttl: Duration) -> Request {
    let terms = Terms { name: String::new(), member: String::new(), ttl, delay: ttl.min(Duration::from_secs(2)) };
    Request::Write(Operation::Create(session(number), SessionSpec { terms, deletes: number.is_multiple_of(2) }))
}
