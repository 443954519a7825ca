//! Entries that are confirmed: how many, how soon, how a newcomer catches up, and what a long history takes.
//!
//! Beside those that are confirmed on disk stands the quorum floor, and beside those in memory a round trip through
//! four sockets: see [`crate::floor`].

use std::fs;
use std::path::PathBuf;
use std::thread;
use std::time::Duration;

use rustix::process::Signal;

use crate::compare::{Fleets, Results, in_turn};
use crate::contract::{Go, Kind};
use crate::fleet::{Fleet, Missing, TRIAL};
use crate::footprint;
use crate::options::Options;
use crate::report::Report;
use crate::side::Side;
use crate::table::Row;

/// The bytes of an entry.
const SIZE: usize = 64;

/// The time until all five members are voters: the fourth and the fifth are watched for three seconds each.
const SETTLED: Duration = Duration::from_secs(10);

/// The number of entries with which a newcomer catches up.
const CATCH_UP: u32 = 100_000;

/// The longest time for a phase.
const PATIENCE: Duration = Duration::from_secs(300);

/// The rows for entries on disk: the number in flight at once, and the number of all.
const ON_DISK: [(u32, u32); 3] = [(1, 1_000), (16, 10_000), (64, 20_000)];

/// The number of timed entries of the floor.
const FLOOR: u32 = 500;

/// A directory that is gone with this.
struct Scratch(PathBuf);

impl Scratch {
    fn new() -> Self {
        Self(std::env::temp_dir().join(format!("mesh-bench-{}", std::process::id())))
    }

    /// Makes a directory in it.
    fn folder(&self, name: &str) -> PathBuf {
        let path = self.0.join(name);
        fs::create_dir_all(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        path
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// The outcome of one phase of appending.
#[derive(Clone, Copy, Debug)]
struct Confirmed {
    /// Entries a second.
    rate: f64,
    /// From appended to confirmed, in microseconds.
    p50: f64,
    p99: f64,
    most: f64,
}

/// Every row.
pub(crate) fn rows(options: &Options) -> Vec<Row> {
    let scratch = Scratch::new();
    let sides = options.sides([Side::Ours, Side::Floor]);
    let mut on_disk = Fleets::start_with(sides.clone(), |side| {
        Fleet::start_in(side, Some(&scratch.folder(&side.name()))).and_then(knows_entries)
    });
    let mut in_memory = Fleets::start_with(sides, |side| Fleet::start(side).and_then(knows_entries));
    let builds: Vec<_> = options.sides([Side::Ours]).into_iter().filter(Side::has_leader).collect();
    let mut to_kill: Vec<Vec<_>> =
        builds.iter().map(|side| (0..options.runs).map(|_| Fleet::start(side)).collect()).collect();
    thread::sleep(SETTLED);
    let waits = in_turn(&builds, options.runs, |side, _| longest_wait(to_kill[side].remove(0)?));
    let killed = waits.row("leader killed, the longest wait for a confirmation", "ms", |wait| *wait);
    let mut rows = confirmed_on_disk(options, &mut on_disk);
    drop(on_disk);
    rows.extend(confirmed_in_memory(options, &mut in_memory));
    drop(in_memory);
    let name = format!("a newcomer catches up with {CATCH_UP} entries");
    rows.push(in_turn(&builds, options.runs, |_, side| catch_up(side)).row(&name, "a second", |rate| *rate));
    rows.push(killed);
    rows
}

/// Another program may know no entries, and is not waited for then. Ours and the floor do.
fn knows_entries(mut fleet: Fleet) -> Result<Fleet, Missing> {
    if fleet.side().is_other() {
        let id = fleet.leader_or_first();
        let phase = order(&mut fleet, id, 1, 1);
        latency(&fleet, id, phase, TRIAL)?;
    }
    Ok(fleet)
}

fn confirmed_on_disk(options: &Options, fleets: &mut Fleets) -> Vec<Row> {
    let results: Results<[Confirmed; 3]> = fleets.in_turn(options.runs, |fleet| {
        if *fleet.side() == Side::Floor {
            return append(fleet, FLOOR, 1).map(|confirmed| [confirmed; 3]);
        }
        let [one, some, many] = ON_DISK.map(|(window, n)| append(fleet, n, window));
        Ok([one?, some?, many?])
    });
    let rates = ON_DISK.iter().enumerate().map(|(place, (window, _))| {
        let name = format!("confirmed on disk, {window} in flight / quorum floor");
        results.row(&name, "a second", |confirmed| confirmed[place].rate)
    });
    let mut rows: Vec<_> = rates.collect();
    let name = |part| format!("confirmed on disk, 1 in flight, {part} / quorum floor");
    rows.push(results.row(&name("p50"), "us", |confirmed| confirmed[0].p50));
    let p99 = results.row(&name("p99"), "us", |confirmed| confirmed[0].p99);
    // The floor is one time, and not a worse one for the worst of ours.
    rows.push(Row { floor: results.of(&Side::Floor, |confirmed| confirmed[0].p50), ..p99 });
    let written: u32 = ON_DISK.iter().map(|(_, n)| n).sum::<u32>() * options.runs as u32;
    let memory = fleets.in_turn(1, |fleet| {
        thread::sleep(Duration::from_secs(1));
        Ok::<Vec<f64>, Missing>(fleet.pids().into_iter().map(footprint::private_bytes).collect())
    });
    let name = format!("private memory of a member with {written} entries on disk");
    rows.push(memory.flatten().row(&name, "MiB", |bytes| bytes / 1024.0 / 1024.0));
    rows
}

fn confirmed_in_memory(options: &Options, fleets: &mut Fleets) -> [Row; 3] {
    let results: Results<[Confirmed; 2]> = fleets.in_turn(options.runs, |fleet| {
        let single = append(fleet, 2_000, 1)?;
        let many = if *fleet.side() == Side::Floor { single } else { append(fleet, 100_000, 1_000)? };
        Ok([single, many])
    });
    let name = |part| format!("confirmed in memory, {part}");
    [
        results.row(&name("1,000 in flight"), "a second", |[_, many]| many.rate),
        results.row(&name("1 in flight, p50 / round trip"), "us", |[single, _]| single.p50),
        results.row(&name("1 in flight, p99 / round trip"), "us", |[single, _]| single.p99),
    ]
}

/// A newcomer is sent all entries that are in memory.
fn catch_up(side: &Side) -> Result<f64, Missing> {
    let mut fleet = Fleet::start(side)?;
    append(&mut fleet, CATCH_UP - 1_000, 1_000)?;
    let (began, id) = fleet.join()?;
    let done = applied(&mut fleet, id, CATCH_UP - 1_000)?;
    Ok(f64::from(CATCH_UP) / (done.saturating_sub(began) as f64 / 1e9))
}

/// The longest that an entry waits to be confirmed when the leader is killed, while another member appends one after
/// the other.
fn longest_wait(mut fleet: Fleet) -> Result<f64, Missing> {
    // They take half a second at the least.
    const ENTRIES: u32 = 2_000;
    let phase = order(&mut fleet, 1, ENTRIES, 1);
    thread::sleep(Duration::from_millis(100));
    fleet.signal(0, Signal::KILL)?;
    Ok(confirmed(&fleet, 1, phase, ENTRIES)?.most / 1e3)
}

/// The leader appends, whichever member that is: a follower's entries take two more hops.
fn append(fleet: &mut Fleet, n: u32, window: u32) -> Result<Confirmed, Missing> {
    let id = fleet.leader_or_first();
    let phase = order(fleet, id, n, window);
    confirmed(fleet, id, phase, n)
}

fn order(fleet: &mut Fleet, id: u16, n: u32, window: u32) -> u32 {
    let phase = fleet.next_phase();
    fleet.order(id, Go { phase, kind: Kind::Append, n, size: SIZE, rate: window, senders: 0 });
    phase
}

/// Waits until a member has appended all of a phase.
fn confirmed(fleet: &Fleet, id: u16, phase: u32, n: u32) -> Result<Confirmed, Missing> {
    let (began, ended) = fleet.await_long("SENT", PATIENCE, id, |report| match report {
        Report::Sent { phase: of, began, ended } if *of == phase => Some((*began, *ended)),
        _ => None,
    })?;
    let [p50, p99, most] = latency(fleet, id, phase, PATIENCE)?;
    let seconds = ended.saturating_sub(began).max(1) as f64 / 1e9;
    Ok(Confirmed { rate: f64::from(n) / seconds, p50, p99, most })
}

/// Returns the times that the entries of a phase took, in microseconds: the median, the 99th percentile, and the
/// longest.
fn latency(fleet: &Fleet, id: u16, phase: u32, limit: Duration) -> Result<[f64; 3], Missing> {
    let taken = fleet.await_long("LAT", limit, id, |report| match report {
        Report::Latency { phase: of, p50, p99, most, .. } if *of == phase => Some([*p50, *p99, *most]),
        _ => None,
    })?;
    Ok(taken.map(|ns| ns as f64 / 1e3))
}

/// Returns the time at which `n` entries are confirmed at a member.
fn applied(fleet: &mut Fleet, id: u16, n: u32) -> Result<u64, Missing> {
    let phase = fleet.next_phase();
    fleet.order(id, Go { phase, kind: Kind::Applied, n, size: 0, rate: 0, senders: 0 });
    fleet.await_long("DONE", PATIENCE, id, |report| match report {
        Report::Done { phase: of, at } if *of == phase => Some(*at),
        _ => None,
    })
}
