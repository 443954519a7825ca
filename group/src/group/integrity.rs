//! The methods of [`Group`] that report which members' copies of the log cannot be trusted.
//!
//! A member with a bad disk may go on running, and nobody would notice until its copy is needed. So members tell each
//! other of their troubles, and `folkmoot doctor` on host a can name a problem on host c. A member's copy can be:
//!
//! - *damaged*: the member has found corrupt data on its disk;
//! - *in doubt*: the disk looks whole but may have lost votes, for example because it was reverted to an old copy;
//! - *diverged*: two members have confirmed different entries at the same index, which Paxos rules out on sound disks.
//!
//! A *stranded* message is on a member's disk but no longer in the history, the log that the group agrees on. That can
//! happen when two parts of a group have each kept a log of their own, and one of those gives way to the other. No new
//! host can fetch such a message, so the operator should know of it before retiring that member.
//!
//! The others report neither the damage nor the stranded messages of an observer, such as a laptop. It never votes, so
//! the group does not depend on its disk.

use std::collections::BTreeSet;

use history::Ballot;
use overlay::PeerId;

use super::{Group, Now};

/// The members whose copies of the log cannot be trusted, among this one and those that it hears of.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct Defects {
    /// The members that have found damage on their disks.
    pub damaged: Vec<PeerId>,
    /// The voters whose disks may have lost votes.
    pub in_doubt: Vec<PeerId>,
    /// The pairs that have confirmed different entries. A member is paired with itself if it does not know the other.
    pub diverged: BTreeSet<[PeerId; 2]>,
}

impl Group {
    /// Notes damage on a disk that still takes writes.
    /// [`DriverAction::Quarantine`](crate::service::DriverAction::Quarantine) follows once the quorum no longer needs
    /// this member. That tells the caller to set the data aside, and to start over as a new member.
    pub fn handle_damage(&mut self, what: String, now: Now) {
        self.step(now, |engine| engine.layers.checkup.integrity.damage = Some(what));
    }

    /// Notes how many messages are on this member's disk but not in its log.
    pub fn handle_stranded(&mut self, count: u64) {
        self.engine.layers.checkup.own.stranded = count;
    }

    /// Returns the members that have messages on their disks but not in their logs, with the number of those. Observers
    /// other than this member are left out.
    pub fn stranded(&self) -> impl Iterator<Item = (PeerId, u64)> {
        let checkup = &self.engine.layers.checkup;
        let others = checkup.reports.iter().filter(|(peer, _)| !self.is_observer(*peer));
        let all = others.chain([(self.me().id, &checkup.own)]);
        all.map(|(peer, vitals)| (peer, vitals.stranded)).filter(|(_, count)| *count > 0)
    }

    /// Makes a leader take a fencing token, which is its Paxos ballot, above one that restored state has recorded.
    /// Whatever has seen that token would refuse work under a lower one.
    pub fn outbid(&mut self, token: Ballot<PeerId>, now: Now) {
        self.step_history(now, |history| history.log_mut().outbid(token, now.instant));
    }

    /// Returns the damage on this member's disk.
    pub fn damage(&self) -> Option<&str> {
        self.engine.layers.checkup.integrity.damage.as_deref()
    }

    /// Returns true if this member has confirmed other entries than its leader. It then serves no reads.
    pub fn has_diverged(&self) -> bool {
        let Some(leader) = self.engine.members.election().leader() else { return false };
        self.engine.layers.checkup.reports.has_diverged_from(leader, self.history().log())
    }

    /// Returns what is wrong with the members' copies of the log.
    pub fn defects(&self) -> Defects {
        let log = self.history().log();
        let me = log.me();
        // Both members of a pair may report it. Sorting the two makes that one entry.
        let pair = |one: PeerId, other: PeerId| [one.min(other), one.max(other)];
        let mut defects = Defects::default();
        if self.damage().is_some() {
            defects.damaged.push(me);
        }
        // Only a voter's doubt is a defect, because no quorum counts on the others.
        defects.in_doubt.extend(log.doubted().filter(|peer| log.voters().contains(peer)));
        defects.diverged.extend(log.diverged().map(|other| pair(me, other)));
        for (peer, theirs) in self.engine.layers.checkup.reports.iter() {
            if theirs.is_damaged && !self.is_observer(peer) {
                defects.damaged.push(peer);
            }
            defects.diverged.extend(theirs.diverged.iter().map(|other| pair(peer, *other)));
        }
        defects
    }
}
