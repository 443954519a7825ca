//! Groups of growing size, all members started at once.

use std::thread;
use std::time::Duration;

use rustix::process::Signal;

use crate::clock::now_ns;
use crate::compare::{Results, in_turn};
use crate::failover::milliseconds;
use crate::fleet::{Fleet, MEMBERS, Missing, TRIAL};
use crate::footprint::{self, Idle};
use crate::options::Options;
use crate::side::Side;
use crate::table::Row;

/// The sizes of the groups. The benchmark compares the others with the first.
const SIZES: [u16; 6] = [MEMBERS, 10, 30, 50, 100, 200];

/// The longest time for up to a hundred members to find each other on a small machine.
const PATIENCE: Duration = Duration::from_secs(120);

/// The pause before the benchmark watches idle members.
const REST: Duration = Duration::from_secs(3);

/// The outcome of one group.
struct Group {
    /// From the start until all are linked and agree on a leader, in milliseconds.
    started: f64,
    idle: Idle,
    /// The mean private memory of a member, in MiB.
    memory: f64,
    /// From the leader's end until all others agree on the next, in milliseconds.
    replaced: f64,
}

/// Measures groups of the sizes that the options name.
pub(crate) fn rows(options: &Options) -> Vec<Row> {
    let results: Vec<_> = sizes(options).into_iter().map(|size| (size, of_size(options, size))).collect();
    let five = results.iter().find(|(size, _)| *size == MEMBERS);
    let of_five: Vec<f64> = five.map(|(_, five)| five.of(&Side::Ours, replaced)).unwrap_or_default();
    results.iter().flat_map(|(size, results)| group(*size, results, &of_five)).collect()
}

fn sizes(options: &Options) -> Vec<u16> {
    match options.members {
        Some(size) => vec![size],
        None => SIZES.into_iter().filter(|size| *size <= options.largest).collect(),
    }
}

fn group(size: u16, results: &Results<Group>, of_five: &[f64]) -> [Row; 5] {
    let name = |what: &str| format!("{size} members: {what}");
    let killed = results.row(&name("leader killed, all others agree / what five take, a member"), "ms", replaced);
    let times = f64::from(size) / f64::from(MEMBERS);
    [
        results.row(&name("started at once, all agree"), "ms", |group| group.started),
        Row { floor: of_five.iter().map(|ms| ms * times).collect(), ..killed },
        results.row(&name("idle processor"), "% of a core", |group| group.idle.processor),
        results.row(&name("idle context switches"), "a second", |group| group.idle.switches),
        results.row(&name("private memory of a member"), "MiB", |group| group.memory),
    ]
}

fn replaced(group: &Group) -> f64 {
    group.replaced
}

fn of_size(options: &Options, size: u16) -> Results<Group> {
    let span = Duration::from_secs_f64(options.idle_seconds);
    in_turn(&options.sides([Side::Ours]), options.runs, |_, side| measure(side, size, span))
}

fn measure(side: &Side, size: u16, span: Duration) -> Result<Group, Missing> {
    // The number of links grows with the square of the size.
    let patience = PATIENCE * u32::from(size).div_ceil(100).pow(2);
    let began = now_ns();
    let fleet = Fleet::start_many(side, size, None, patience)?;
    fleet.leader(if side.is_other() { TRIAL } else { patience })?;
    let started = milliseconds((began, now_ns()));
    thread::sleep(REST);
    let pids = fleet.pids();
    let idle = footprint::idle(&pids, span);
    let memory = pids.iter().map(|pid| footprint::private_bytes(*pid)).sum::<f64>() / f64::from(size) / 1024.0 / 1024.0;
    let replaced = fleet.replace_leader(Signal::KILL, patience).map(milliseconds)?;
    Ok(Group { started, idle, memory, replaced })
}
