//! The runs that a disk has been through, and the count of commits with which each ended.
//!
//! An old copy goes on counting from where it was made, so a few restarts take it past the count that a
//! [witness](super::witness) has seen. They do not change what it knows of the witnessed run: in the copy, that run ended
//! early or never took place.

use overlay::Incarnation;
use serde::{Deserialize, Serialize};

/// The most runs that are told apart, at 24 bytes each. Beyond that the oldest are merged, which causes no false doubt.
const MAX_RUNS: usize = 1_024;

/// What a disk knows about the runs of its member. The order of the fields is stored.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Lineage {
    /// The runs that have ended, the oldest first.
    ended: Vec<Span>,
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
    /// Records that `run` begins on a disk which the run `last` has left with this many commits.
    pub fn begin(&mut self, run: Incarnation, last: Incarnation, commits: u64) {
        // Releases up to 0.1.3 record nothing here, so any number since the recorded run may have been one of theirs.
        let first = self.current.replace(run).unwrap_or(Incarnation(0));
        self.ended.push(Span { first, last, commits });
        if self.ended.len() > MAX_RUNS {
            let oldest = self.ended.remove(0);
            self.ended[0].first = oldest.first;
        }
    }

    /// Records a run on another copy of this disk. Peers that have met it ignore all earlier ones.
    pub fn note_elsewhere(&mut self, run: Incarnation) {
        self.elsewhere = self.elsewhere.max(Some(run));
    }

    /// Returns the number that the run after `last` must exceed, whatever the clock says.
    pub fn latest_known(&self, last: Incarnation) -> Incarnation {
        self.elsewhere.map_or(last, |elsewhere| elsewhere.max(last))
    }

    /// Returns the highest count that an ended run can have reached on this disk, or 0 if it did not take place here.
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
