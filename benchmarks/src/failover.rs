//! A leader dies, or hangs.

use rustix::process::Signal;

use crate::compare::in_turn;
use crate::fleet::{Fleet, MEMBERS, Missing, PATIENCE};
use crate::options::Options;
use crate::report::Report;
use crate::side::Side;
use crate::table::Row;

/// The default time for which members bear the silence of their leader, in milliseconds.
const TIMEOUT: f64 = 1000.0;

/// Measures how long four members take to agree on the next leader, of a fresh mesh in each run.
pub(crate) fn rows(options: &Options) -> [Row; 2] {
    let killed = in_turn(&options.sides([Side::Ours, Side::Floor]), options.runs, |_, side| {
        let fleet = Fleet::start(side)?;
        if *side == Side::Floor { closed(&fleet) } else { replaced(&fleet, Signal::KILL) }
    });
    let stopped =
        in_turn(&options.sides([Side::Ours]), options.runs, |_, side| replaced(&Fleet::start(side)?, Signal::STOP));
    let stopped = stopped.row("leader stopped, four agree on the next / timeout", "ms", |ms| *ms);
    [
        killed.row("leader killed, four agree on the next / see it close", "ms", |ms| *ms),
        Row { floor: vec![TIMEOUT; options.runs], ..stopped },
    ]
}

fn replaced(fleet: &Fleet, signal: Signal) -> Result<f64, Missing> {
    fleet.replace_leader(signal, PATIENCE).map(milliseconds)
}

/// Kills the first member. How long it takes until all others have seen its socket close.
fn closed(fleet: &Fleet) -> Result<f64, Missing> {
    let killed = fleet.signal(0, Signal::KILL)?;
    let mut last = killed;
    for id in 1..MEMBERS {
        let at = fleet.await_report("CLOSED", id, |report| match report {
            Report::Closed { at, member: 0 } => Some(*at),
            _ => None,
        })?;
        last = last.max(at);
    }
    Ok(milliseconds((killed, last)))
}

/// The milliseconds between two times in ns.
pub(crate) fn milliseconds((from, to): (u64, u64)) -> f64 {
    to.saturating_sub(from) as f64 / 1e6
}
