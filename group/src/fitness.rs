//! How well a member could lead, as its disk, its links, its lag and its state machine allow.
//!
//! Each member judges itself, and tells the others while something is wrong. A healthy group sends nothing for this.
//! Fitness only steers the lead and explains delays. Safety never depends on it.

mod disk;
mod links;
mod probation;

use std::time::Duration;

use overlay::PeerId;
use serde::{Deserialize, Serialize};

pub(crate) use self::disk::Disk;
pub use self::disk::DiskSample;
pub(crate) use self::links::{Links, Probe};
pub(crate) use self::probation::Probation;

/// The most slow links that one member reports.
pub(crate) const MAX_SLOW_LINKS: usize = 32;

/// The most peers from which one member reports that it has diverged.
pub(crate) const MAX_DIVERGED: usize = 32;

/// A member's fitness to lead, the worst first. The order is part of the protocol.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub enum Fitness {
    /// Its disk or its state machine hangs or fails, or most voters have another log. It gives up the lead.
    Broken,
    /// Its disk or its link stays slow, or it is far behind. It leads only while nobody is better.
    Slow,
    /// It has yet to show that it keeps up. It fills a vacancy, but displaces no leader.
    Unproven,
    /// Nothing speaks against it, so its rank decides.
    #[default]
    Fit,
}

/// Something that keeps slowing a member down.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Bottleneck {
    /// The member that is most likely at fault. A link is listed for both its ends if that is open.
    pub member: PeerId,
    /// What is slow.
    pub kind: BottleneckKind,
    /// The time that a sync or a message takes, or by which the member trails the log.
    pub delay: Duration,
}

/// The kinds of bottlenecks.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum BottleneckKind {
    /// The member's disk.
    Disk,
    /// Its link with this other member, on which messages queue up.
    Link(PeerId),
    /// It has not received entries that were confirmed a while ago.
    Lag,
}

impl BottleneckKind {
    /// Returns its name, as in metrics.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Disk => "disk",
            Self::Link(_) => "link",
            Self::Lag => "lag",
        }
    }
}

/// A member's report about itself. The order of the fields is part of the protocol.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Vitals {
    pub(crate) fitness: Fitness,
    /// Its longest recent sync, or zero if none was slow.
    pub(crate) sync_time: Duration,
    /// True if that was no exception.
    pub(crate) has_slow_disk: bool,
    /// The peers that its messages keep reaching late, and by how much.
    pub(crate) slow_links: Vec<(PeerId, Duration)>,
    /// True if it reaches no quorum promptly, or a voter that does cannot reach it promptly.
    pub(crate) is_congested: bool,
    /// True if it has just passed a trial of its bandwidth.
    pub(crate) has_bandwidth: bool,
    /// How far it trails the log, if that is far.
    pub(crate) lag: Option<Duration>,
    /// True if it has found damage on its disk.
    pub(crate) is_damaged: bool,
    /// The peers that have [confirmed other entries](history::Log::diverged).
    pub(crate) diverged: Vec<PeerId>,
    /// The number of messages that are on its disk but not in its log.
    pub(crate) stranded: u64,
}

impl Vitals {
    /// Returns true if everybody should know.
    pub(crate) fn is_notable(&self) -> bool {
        let is_slow = self.fitness <= Fitness::Slow || self.has_slow_disk || !self.slow_links.is_empty();
        is_slow || self.is_damaged || !self.diverged.is_empty() || self.stranded > 0
    }

    /// Returns the delay of its link to a peer, if that is slow.
    pub(crate) fn delay_to(&self, peer: PeerId) -> Option<Duration> {
        self.slow_links.iter().find(|(to, _)| *to == peer).map(|(_, delay)| *delay)
    }
}
