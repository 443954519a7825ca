//! Messages: how many arrive, how long they take, and what they cost.

use crate::contract::{Go, Kind};
use crate::fleet::{Fleet, MEMBERS, Missing};
use crate::report::Report;

/// The senders and the receivers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Pattern {
    /// The first, to the four others.
    OneToFour,
    /// Each, to all others.
    AllToAll,
}

/// A load.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Load {
    /// The kind of messages.
    pub(crate) kind: Kind,
    /// The length of each message, in bytes.
    pub(crate) size: usize,
    /// The senders and the receivers.
    pub(crate) pattern: Pattern,
}

/// The outcome of a flood.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Flood {
    /// Deliveries a second, all receivers together.
    pub(crate) rate: f64,
    /// The processor time of all members for one delivery, in nanoseconds.
    pub(crate) processor: f64,
}

/// The cost of messages at a rate.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Latency {
    /// Half were quicker, in microseconds: of the receivers the one in the middle.
    pub(crate) p50: f64,
    /// 99 of 100 were quicker.
    pub(crate) p99: f64,
    /// The processor time of all members for one delivery, in microseconds.
    pub(crate) processor: f64,
}

impl Pattern {
    fn senders(self) -> Vec<u16> {
        match self {
            Self::OneToFour => vec![0],
            Self::AllToAll => (0..MEMBERS).collect(),
        }
    }

    /// Returns the number of others from which each receiver hears.
    fn heard(self) -> u8 {
        match self {
            Self::OneToFour => 1,
            Self::AllToAll => MEMBERS as u8 - 1,
        }
    }

    fn receivers(self) -> Vec<u16> {
        match self {
            Self::OneToFour => (1..MEMBERS).collect(),
            Self::AllToAll => (0..MEMBERS).collect(),
        }
    }

    /// Returns the number of deliveries if each sender sends one message.
    fn deliveries(self) -> f64 {
        f64::from(self.heard()) * self.receivers().len() as f64
    }
}

/// Floods, `n` messages from each sender.
pub(crate) fn flood(fleet: &mut Fleet, load: Load, n: u32) -> Result<Flood, Missing> {
    let spent = fleet.processor_seconds();
    let phase = start(fleet, load, n, 0);
    let (began, _) = await_sent(fleet, load, phase)?;
    let finished: Result<Vec<_>, _> = load.pattern.receivers().into_iter().map(|id| done(fleet, id, phase)).collect();
    let finished = finished?.into_iter().max().unwrap_or(began);
    let deliveries = f64::from(n) * load.pattern.deliveries();
    Ok(Flood {
        rate: deliveries / (finished.saturating_sub(began).max(1) as f64 / 1e9),
        processor: (fleet.processor_seconds() - spent) * 1e9 / deliveries,
    })
}

/// Returns the number of messages that each sender sends in about `seconds`, found by trying.
pub(crate) fn calibrate(fleet: &mut Fleet, load: Load, seconds: f64) -> Result<u32, Missing> {
    // Enough to get going, and over in a moment even for the slowest.
    let trial = 20_000 / load.pattern.senders().len() as u32;
    let mut each = |n| flood(fleet, load, n).map(|flood| flood.rate / load.pattern.deliveries());
    each(trial / 4)?;
    let rate = each(trial)?;
    let longer = each(((rate * seconds / 4.0) as u32).max(trial))?;
    Ok(((longer * seconds) as u32).max(trial))
}

/// Sends at a rate for so many seconds.
pub(crate) fn paced(fleet: &mut Fleet, load: Load, rate: u32, seconds: f64) -> Result<Latency, Missing> {
    let spent = fleet.processor_seconds();
    let n = (f64::from(rate) * seconds) as u32;
    let phase = start(fleet, load, n, rate);
    await_sent(fleet, load, phase)?;
    let (mut p50, mut p99) = (Vec::new(), Vec::new());
    for id in load.pattern.receivers() {
        let (half, most) = fleet.await_report("LAT", id, |report| match report {
            Report::Latency { phase: of, p50, p99, .. } if *of == phase => Some((*p50, *p99)),
            _ => None,
        })?;
        p50.push(half);
        p99.push(most);
    }
    let middle = |times: &mut Vec<u64>| {
        times.sort_unstable();
        times[times.len() / 2] as f64 / 1e3
    };
    let deliveries = f64::from(n) * load.pattern.deliveries();
    let processor = (fleet.processor_seconds() - spent) * 1e6 / deliveries;
    Ok(Latency { p50: middle(&mut p50), p99: middle(&mut p99), processor })
}

/// Returns the time at which a member has received all of a flood.
pub(crate) fn done(fleet: &Fleet, id: u16, phase: u32) -> Result<u64, Missing> {
    fleet.await_report("DONE", id, |report| match report {
        Report::Done { phase: of, at } if *of == phase => Some(*at),
        _ => None,
    })
}

fn start(fleet: &mut Fleet, load: Load, n: u32, rate: u32) -> u32 {
    let Load { kind, size, pattern } = load;
    let phase = fleet.next_phase();
    for id in pattern.senders() {
        fleet.order(id, Go { phase, kind, n, size, rate, senders: pattern.heard() });
    }
    phase
}

/// Returns the time at which the first sender began, and the time at which the last had sent all.
fn await_sent(fleet: &Fleet, load: Load, phase: u32) -> Result<(u64, u64), Missing> {
    let mut span = (u64::MAX, 0);
    for id in load.pattern.senders() {
        let (began, ended) = fleet.await_report("SENT", id, |report| match report {
            Report::Sent { phase: of, began, ended } if *of == phase => Some((*began, *ended)),
            _ => None,
        })?;
        span = (span.0.min(began), span.1.max(ended));
    }
    Ok(span)
}
