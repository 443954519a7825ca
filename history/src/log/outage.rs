//! What a log can tell an operator about takeovers: who holds which history, and what was saved.
//!
//! Suppose that hosts a and b are cut off, and the operator declares them lost so that the others go on. That is a
//! takeover, and it begins a new history, a branch of the log. If a and b come back, they still hold the old one, and
//! may confirm nothing although every voter is running. These read-only views let a diagnosis name the two sides, and
//! say when the takeover happened.

use std::time::Duration;

use super::Log;
use super::entry::Peer;
use crate::pool::clock::written_by_millis;

/// The members in reach on the two sides of a takeover among fixed voters. This peer may be on either side.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Split<P> {
    /// Those whose history the takeover has given up. They confirm nothing while they reach a voter of the other side.
    pub old: Vec<P>,
    /// Those that hold the history that the takeover began.
    pub new: Vec<P>,
}

impl<P: Peer> Log<P> {
    /// Returns both sides of a takeover, if they are in reach of each other and have not merged.
    pub fn split(&self) -> Option<Split<P>> {
        let mut histories = vec![(self.me(), self.replica.history())];
        for peer in self.reachable() {
            if let Some(log_status) = self.log_status_of(peer) {
                histories.push((peer, log_status.history_id()));
            }
        }
        let successor_of = |history| self.peers.successor(history, &self.replica);
        let newest = histories.iter().filter_map(|(_, history)| successor_of(*history)).max()?;

        let mut split = Split { old: Vec::new(), new: Vec::new() };
        for (peer, history) in histories {
            if history == Some(newest) {
                split.new.push(peer);
            } else if successor_of(history).is_some() {
                split.old.push(peer);
            }
        }
        Some(split)
    }

    /// Returns the Unix time of the last takeover or restore, by the clock of its leader.
    pub fn last_takeover_time(&self) -> Option<Duration> {
        // The id of the history still has the stamp from before its takeover. The ballots after it have a new one.
        let is_taken_over = self.history_id()?.unstamped().number > 0;
        if is_taken_over { Some(self.seen()?.history_id.stamp_time()) } else { None }
    }

    /// Returns a Unix time in milliseconds by which every message, key and run up to an index had been written, if one is
    /// known. It is only an upper bound, and may be in the future.
    pub fn last_write_millis(&self, through: u64) -> Option<u64> {
        // The table of sessions reaches back beyond the entries in memory, but has only the last record of each
        // session.
        let mut latest = 0;
        for session in self.applied().rows() {
            if session.last <= through {
                latest = latest.max(session.lamport);
            }
        }
        if let Some((_, records)) = self.records().rfind(|(index, _)| index.number() <= through) {
            latest = latest.max(records.lamports().0);
        }
        written_by_millis(latest)
    }
}
