//! Ties Lamport times to the wall clock, so that concurrent records are ordered by when they were written.
//!
//! Suppose that two pairs talk without a quorum, on different days. With plain counters their records would have the
//! same Lamport times, and the log would interleave the two conversations. So a record's time is at least its author's
//! wall clock. It is still above every time that the author has heard of, so an answer never precedes its question,
//! however wrong a clock is. This is a hybrid logical clock (Kulkarni and others, *Logical Physical Clocks*, 2014).

use super::limits::LAMPORT_JUMP;

/// The milliseconds in one tick of the wall clock.
///
/// Released pools start at 0, and ignore a record that is more than [`LAMPORT_JUMP`] ahead. Unix time in milliseconds
/// is beyond that already.
const TICK_MILLIS: u64 = 10;

/// The greatest time that a wall clock can give, which a right one reaches in the year 2144. A wrong one must not carry
/// a group's times beyond what a fresh pool believes.
const MAX_TICKS: u64 = LAMPORT_JUMP / 2;

/// Returns the earliest Lamport time for a record that is written at this Unix time.
pub(crate) fn lamport_at(unix_millis: u64) -> u64 {
    (unix_millis / TICK_MILLIS).min(MAX_TICKS)
}

/// Returns a Unix time in milliseconds that is no earlier than the writing of a record with this Lamport time.
///
/// It may be much later, and even in the future: each record adds a tick, so a burst of records outruns the wall clock.
/// Members before 0.1.5 only count their records, so a time from before the year 2001 says nothing.
pub(crate) fn written_by_millis(lamport: u64) -> Option<u64> {
    const EARLIEST_MILLIS: u64 = 1_000_000_000_000;
    // The record may have been written at the very end of its tick.
    let millis = lamport.saturating_add(1).saturating_mul(TICK_MILLIS);
    (millis >= EARLIEST_MILLIS).then_some(millis)
}
