//! Lets members witness each other's disks, so that a voter can learn that its own was replaced by an old copy.
//!
//! Paxos is safe only while its voters remember their promises and votes. Suppose that host a's virtual machine is
//! rolled back to yesterday's image. Its disk looks sound, but has forgotten a day of votes, and a cannot tell that by
//! itself.
//!
//! So each voter counts the *commits*, or transactions, that its disk has synced, and reports the count together with
//! the number of its process's present run. Its peers, the *witnesses*, store the report. Say that b has heard "run 7,
//! 500 commits". When a is back in another run, b reminds it of that in a [`Testimony`]. A disk's count never falls, so
//! if run 7 ended with only 400 commits on a's disk, that disk has lost some. Host a is then [in
//! doubt](history::Log::handle_doubt), and does not vote until it has *recovered* by storing a leader's log.
//!
//! A witness keeps the count of an earlier run until its subject has shown that it has those commits, or has recovered.
//! The evidence thus outlasts a lost message, and a crash before the doubt is stored.
//!
//! This file has the stored record, the message and the verdict. `group/witness.rs` runs the exchange.

use std::collections::BTreeMap;

use overlay::{Incarnation, PeerId};
use serde::{Deserialize, Serialize};

/// What a member keeps on disk about its own doubt and the disks of the voters. The order of the fields is stored.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct WitnessRecord {
    pub(crate) is_in_doubt: bool,
    /// The run in which the last doubt ended.
    pub(crate) recovered_in: Option<Incarnation>,
    /// The count that this member witnesses for each voter.
    pub(crate) seen: BTreeMap<PeerId, CommitCount>,
}

impl WitnessRecord {
    /// Notes that this disk may have lost commits.
    pub fn doubt(&mut self) {
        self.is_in_doubt = true;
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
    /// The sender's present run and count.
    pub(crate) own: CommitCount,
    /// In an answer to a witness, the count with which the witnessed run ended on the sender's disk, and otherwise 0.
    pub(crate) kept: u64,
    /// The run in which the sender's last doubt ended.
    pub(crate) recovered_in: Option<Incarnation>,
    /// The count that the sender witnesses for the receiver.
    pub(crate) yours: Option<CommitCount>,
}

impl Testimony {
    /// Returns true if the sender has not shown that it still has the commits which it reported `earlier`, and has not
    /// recovered since.
    pub(crate) fn is_behind(&self, earlier: CommitCount) -> bool {
        // A recovery makes up for the losses of all runs before it. Runs are numbered by the clock, which may be behind
        // on a machine that was rolled back, so a recovery in the present run covers even runs with greater numbers.
        let has_recovered = self.recovered_in.is_some_and(|run| run == self.own.run || earlier.run < run);
        // A disk can only have been exchanged between two runs.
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
