//! Floods, messages at a rate, and what members take: the rows of these.

use std::collections::BTreeMap;
use std::thread;
use std::time::Duration;

use history::LogConfig;

use crate::compare::{Fleets, Results};
use crate::contract::Kind;
use crate::fleet::Missing;
use crate::footprint::{self, Idle};
use crate::hash;
use crate::options::Options;
use crate::side::Side;
use crate::table::{Row, median};
use crate::traffic::{self, Flood, Load, Pattern};

/// The number of messages a second at which the benchmark measures latencies.
const RATE: u32 = 1000;

/// The pause before the benchmark measures the memory of the members. Memory that a flood took is back by then, or
/// never.
const REST: Duration = Duration::from_secs(3);

/// The messages of a flood before the memory is looked at: more than a member keeps of lines.
const FLOOD: u32 = 200_000;

/// The length of these lines, in bytes.
const LINE: usize = 64;

const MIB: f64 = 1024.0 * 1024.0;

/// Bytes, as people call them.
fn bytes(size: usize) -> String {
    if size.is_multiple_of(1024) { format!("{} KiB", size / 1024) } else { format!("{size} B") }
}

/// Messages at a rate, from one to four.
pub(crate) fn latency(options: &Options) -> Vec<Row> {
    let mut fleets = Fleets::start(options.sides([Side::Ours, Side::Floor]));
    let kinds = [(Kind::CastPaced, "cast"), (Kind::SayPaced, "say")];
    let rows = kinds.map(|(kind, verb)| {
        let load = Load { kind, size: 64, pattern: Pattern::OneToFour };
        let results = fleets.in_turn(options.runs, |fleet| traffic::paced(fleet, load, RATE, options.paced_seconds));
        let name = |part| format!("{verb} 64 B at {RATE}/s, {part}");
        [
            results.row(&name("p50"), "us", |latency| latency.p50),
            results.row(&name("p99"), "us", |latency| latency.p99),
            results.row(&name("processor a delivery"), "us", |latency| latency.processor),
        ]
    });
    rows.into_iter().flatten().collect()
}

/// Floods: cast, then said.
pub(crate) fn traffic(options: &Options) -> Vec<Row> {
    let ciphers: Vec<_> = options.clear.iter().cloned().chain([Side::SealedFloor]).collect();
    let mut fleets = Fleets::start([options.sides([Side::Ours, Side::Floor]), ciphers.clone()].concat());
    let mut rows = Vec::new();
    for size in [64, 1024] {
        let name = format!("cast {}, 1 to 4", bytes(size));
        let results = flood(&mut fleets, options, Load { kind: Kind::CastFlood, size, pattern: Pattern::OneToFour });
        rows.push(deliveries(&results, &name));
        let rate = |side: &Side| results.of(side, |flood| flood.rate / 1e3);
        let beside = |name: String, sides: [&Side; 2]| Row::new(name, DELIVERIES).with(rate(sides[0]), rate(sides[1]));
        rows.push(beside(format!("{name} / encrypted floor"), [&Side::Ours, &Side::SealedFloor]));
        rows.push(results.row(&format!("{name}, processor a delivery"), "ns", |flood| flood.processor));
        if let Some(clear) = &options.clear {
            rows.push(beside(format!("{name} / ours in the clear"), [&Side::Ours, clear]));
            rows.push(beside(format!("{name}, ours in the clear"), [clear, &Side::Floor]));
            let processor = |side: &Side| results.of(side, |flood| flood.processor);
            let row = Row::new(format!("{name}, ours in the clear, processor a delivery"), "ns");
            rows.push(row.with(processor(clear), processor(&Side::Floor)));
        }
    }
    fleets.end(&ciphers);
    for size in [64, 1024] {
        let load = Load { kind: Kind::CastFlood, size, pattern: Pattern::AllToAll };
        rows.push(deliveries(&flood(&mut fleets, options, load), &format!("cast {}, all to all", bytes(size))));
    }
    for size in [64, 1024] {
        let load = Load { kind: Kind::SayFlood, size, pattern: Pattern::OneToFour };
        let results = flood(&mut fleets, options, load);
        let name = format!("say {}, 1 to 4", bytes(size));
        rows.push(deliveries(&results, &name));
        // Each line is delivered four times.
        rows.push(results.row(&format!("{name}, processor a line"), "us", |flood| 4.0 * flood.processor / 1e3));
    }
    rows
}

const DELIVERIES: &str = "thousand deliveries/s";

fn deliveries(results: &Results<Flood>, name: &str) -> Row {
    results.row(name, DELIVERIES, |flood| flood.rate / 1e3)
}

/// Floods each fleet with as many messages as it takes for some time. For ordered messages, the floor's rate is that
/// of the bare hash, which thus takes its turn in each run.
fn flood(fleets: &mut Fleets, options: &Options, load: Load) -> Results<Flood> {
    let mut lengths = BTreeMap::new();
    fleets.in_turn(options.runs, |fleet| {
        let name = fleet.side().name();
        let n = match lengths.get(&name) {
            Some(n) => *n,
            None => *lengths.entry(name).or_insert(traffic::calibrate(fleet, load, options.flood_seconds)?),
        };
        let mut flood = traffic::flood(fleet, load, n)?;
        if load.kind.is_said() && *fleet.side() == Side::Floor {
            flood.rate = hash::deliveries_per_second(load.size, Duration::from_secs_f64(options.flood_seconds));
        }
        Ok(flood)
    })
}

/// Memory and processor of members that do nothing, before and after floods.
pub(crate) fn footprint(options: &Options) -> Vec<Row> {
    let mut fleets = Fleets::start(options.sides([Side::Ours, Side::Floor]));
    let at_rest = private_memory(&mut fleets, None);
    let span = Duration::from_secs_f64(options.idle_seconds);
    let idle = fleets.in_turn(options.runs, |fleet| Ok::<Idle, Missing>(footprint::idle(&fleet.pids(), span)));
    let casts = private_memory(&mut fleets, Some((Kind::CastFlood, 1024)));
    let lines = private_memory(&mut fleets, Some((Kind::SayFlood, LINE)));
    let memory = |results: &Results<f64>, when: &str| {
        results.row(&format!("private memory of a member {when}"), "MiB", |bytes| bytes / MIB)
    };
    // Members keep the last lines only.
    let kept = LogConfig::default().keep_entries.min(FLOOD as usize) as f64;
    let before = median(&casts.of(&Side::Ours, |bytes| *bytes)).unwrap_or_default();
    let line = Row::new(format!("memory for each kept line of {LINE} B"), "B");
    vec![
        memory(&at_rest, "at rest"),
        memory(&casts, &format!("after {FLOOD} casts of 1 KiB")),
        memory(&lines, &format!("after {FLOOD} lines of {LINE} B")),
        line.with(lines.of(&Side::Ours, |bytes| (bytes - before) / kept), Vec::new()),
        idle.row("processor of five idle members", "% of a core", |idle| idle.processor),
        idle.row("context switches of five idle members", "a second", |idle| idle.switches),
    ]
}

/// The private memory of each member in bytes, at rest after a flood.
fn private_memory(fleets: &mut Fleets, flood: Option<(Kind, usize)>) -> Results<f64> {
    let results = fleets.in_turn(1, |fleet| {
        if let Some((kind, size)) = flood {
            traffic::flood(fleet, Load { kind, size, pattern: Pattern::OneToFour }, FLOOD)?;
        }
        thread::sleep(REST);
        Ok(fleet.pids().into_iter().map(footprint::private_bytes).collect())
    });
    results.flatten()
}
