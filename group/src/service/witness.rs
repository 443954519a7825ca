//! Members witness each other's commit counts, so that one whose disk was reverted to an old copy can be told.
//!
//! A disk's count of synced commits never falls. So a disk on which an earlier run ended below the count that it has
//! reported has lost commits, and is [in doubt](history::Log::handle_doubt).
//!
//! A witness keeps the count of an earlier run until its subject has accounted for it, or has recovered. The evidence thus
//! outlasts a lost message, and a crash before the doubt is stored.

use std::collections::BTreeMap;

use overlay::{Incarnation, PeerId};
use serde::{Deserialize, Serialize};

/// What a member keeps on disk about its own doubt and the disks of the voters. The order of the fields is stored.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WitnessRecord {
    pub(crate) is_in_doubt: bool,
    /// The run in which the last doubt ended.
    pub(crate) recovered_in: Option<Incarnation>,
    pub(crate) seen: BTreeMap<PeerId, CommitCount>,
}

impl WitnessRecord {
    /// Notes that this disk may have lost commits.
    pub fn doubt(&mut self) {
        self.is_in_doubt = true;
    }

    /// Returns true if this disk may have lost commits, and no leader has made up for that yet.
    pub fn is_in_doubt(&self) -> bool {
        self.is_in_doubt
    }
}

/// The number of commits that a disk had synced at some time during a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct CommitCount {
    pub(crate) run: Incarnation,
    pub(crate) synced: u64,
}

/// A member's account of its own disk and the receiver's. The order of the fields is part of the protocol.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Testimony {
    pub(crate) own: CommitCount,
    /// In an answer, the count with which the run that the receiver has witnessed ended on the sender's disk. Otherwise 0.
    /// Version 0.1.3 always sends the count with which its run began.
    pub(crate) kept: u64,
    pub(crate) recovered_in: Option<Incarnation>,
    pub(crate) yours: Option<CommitCount>,
}

impl Testimony {
    /// Returns true if the sender neither accounts for the count that it reported `earlier`, nor has recovered since.
    pub(crate) fn is_behind(&self, earlier: CommitCount) -> bool {
        // A reverted machine's clock may be behind, so a recovery in this run covers every other run.
        let has_recovered = self.recovered_in.is_some_and(|run| run == self.own.run || earlier.run < run);
        earlier.run != self.own.run && self.kept < earlier.synced && !has_recovered
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_record_keeps_its_bytes() {
        let voter = PeerId::new(uuid::Uuid::from_bytes([7; 16]));
        let seen = BTreeMap::from([(voter, CommitCount { run: Incarnation(3), synced: 4 })]);
        let seen_hex = format!("0000000000000001{}00000000000000030000000000000004", "07".repeat(16));
        for (record, hex) in [
            (
                WitnessRecord { is_in_doubt: false, recovered_in: Some(Incarnation(2)), seen },
                format!("00010000000000000002{seen_hex}"),
            ),
            (WitnessRecord { is_in_doubt: true, ..WitnessRecord::default() }, "01000000000000000000".into()),
        ] {
            let bytes = overlay::encode(&record).unwrap();
            assert_eq!(bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), hex);
            assert_eq!(overlay::decode::<WitnessRecord>(&bytes).unwrap(), record);
        }
    }
}
