//! Records the runs that a disk has been through, so that an old copy of the disk is noticed however often it restarts.
//!
//! Each run of a member's process is numbered by an [`Incarnation`]. A Paxos voter reports its run and its disk's count
//! of synced transactions, or *commits*, to its peers, the [witnesses](super::witness). They remind it after a restart,
//! and if its disk lacks those commits, it may have forgotten votes and must not vote until it has recovered by storing
//! a leader's log.
//!
//! Suppose that b has witnessed "run 7, 500 commits" of host a, and that a is rolled back to a copy with 490. The copy
//! goes on counting, so a few restarts take it past 500, and its present count proves nothing. But restarts do not
//! change what it knows of run 7: on the copy, that run ended early or never took place. So each start records the
//! count with which the previous run ended.

use overlay::Incarnation;
use serde::{Deserialize, Serialize};

/// The most runs that are told apart, at 24 bytes each. Beyond that the oldest are merged. A merged run gets the count
/// of a later one, which is no lower, so a sound disk is never suspected because of that.
const MAX_RUNS: usize = 1_024;

/// What a disk knows about the runs of its member. The order of the fields is stored.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Lineage {
    /// The runs that have ended, the oldest first.
    ended: Vec<Span>,
    /// The last run whose beginning was recorded here.
    current: Option<Incarnation>,
    /// The latest run that peers have proved to have taken place on another copy of this disk.
    elsewhere: Option<Incarnation>,
}

/// One run, or several that were not recorded one by one.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Span {
    first: Incarnation,
    last: Incarnation,
    /// The count with which the last of them ended.
    commits: u64,
}

impl Lineage {
    /// Records that `run` begins on a disk which the run `last` has left with this many commits. The store calls this
    /// at each start, with a `run` that exceeds `latest_known`.
    pub fn begin(&mut self, run: Incarnation, last: Incarnation, commits: u64) {
        // Normally `current` is `last`, and the span has just that run. But releases up to 0.1.3 record nothing here,
        // so any number between the two may have been a run of theirs, and must not look like a run that this disk has
        // lost.
        let first = self.current.unwrap_or(Incarnation(0));
        self.current = Some(run);
        self.ended.push(Span { first, last, commits });
        if self.ended.len() > MAX_RUNS {
            let oldest = self.ended.remove(0);
            self.ended[0].first = oldest.first;
        }
    }

    /// Records a run on another copy of this disk. Peers that have met that run ignore all with lower numbers, so the
    /// next run here needs a higher one, even if this machine's clock is behind.
    pub fn note_elsewhere(&mut self, run: Incarnation) {
        self.elsewhere = self.elsewhere.max(Some(run));
    }

    /// Returns the number that the run after `last` must exceed, whatever the clock says.
    pub fn latest_known(&self, last: Incarnation) -> Incarnation {
        self.elsewhere.map_or(last, |elsewhere| elsewhere.max(last))
    }

    /// Returns the highest count that an ended run can have reached on this disk, or 0 if it did not take place here.
    /// With 0, any commit that a witness has seen in that run counts as lost.
    pub(crate) fn final_count(&self, run: Incarnation) -> u64 {
        self.ended.iter().rfind(|span| (span.first..=span.last).contains(&run)).map_or(0, |span| span.commits)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts<const N: usize>(lineage: &Lineage, runs: [u64; N]) -> [u64; N] {
        runs.map(|run| lineage.final_count(Incarnation(run)))
    }

    #[test]
    fn an_unrecorded_run_counts_only_where_an_older_release_has_used_the_disk() {
        let mut lineage = Lineage::default();
        lineage.begin(Incarnation(20), Incarnation(10), 1);
        lineage.begin(Incarnation(30), Incarnation(20), 2);
        lineage.begin(Incarnation(60), Incarnation(50), 3);
        assert_eq!(counts(&lineage, [5, 10, 20, 30, 40, 50]), [1, 1, 2, 3, 3, 3]);
        assert_eq!(counts(&lineage, [15, 25, 55, 65]), [0; 4]);
    }

    #[test]
    fn the_oldest_runs_are_merged_and_still_accounted_for() {
        let mut lineage = Lineage::default();
        for last in 0..MAX_RUNS as u64 + 5 {
            lineage.begin(Incarnation(last + 1), Incarnation(last), last * 10);
        }
        assert_eq!(lineage.ended.len(), MAX_RUNS);
        assert_eq!(counts(&lineage, [1, 5, 6]), [50, 50, 60]);
    }

    #[test]
    fn a_stored_lineage_keeps_its_bytes() {
        let mut lineage = Lineage::default();
        lineage.begin(Incarnation(4), Incarnation(2), 3);
        lineage.note_elsewhere(Incarnation(5));
        let hex: String = overlay::encode(&lineage).unwrap().iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex, format!("{:016x}{:016x}{:016x}{:016x}01{:016x}01{:016x}", 1, 0, 2, 3, 4, 5));
    }
}
