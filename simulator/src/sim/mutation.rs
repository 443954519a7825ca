//! Rules of the protocol that can be switched off: each must be noticed by some invariant.

use super::Place;

/// A rule that does not hold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Mutation {
    /// Nobody sends messages of this kind.
    Swallow(&'static str),
    /// Everybody sends messages of this kind twice.
    Double(&'static str),
    /// The overlay of a place believes in links of which it has heard once, and compares no tables.
    OneSidedEdges(Place),
    /// A process that starts again as the same peer is taken for the same run.
    SameIncarnation,
    /// A process that was stopped does not notice it: its timers are looked at as if they were not late.
    Unsuspecting,
    /// A host says in its own name what users of its gateway say.
    HostSpeaks,
    /// A mind is not told that a user of its gateway took what was said to it alone.
    Unacknowledged,
    /// A process is told that its disk has what was only handed to it.
    NoFsync,
    /// Disks do not offer the lines that they saved when a history gave way.
    NoSalvage,
    /// A member whose address refuses is forgotten.
    RefusalIsProof,
    /// A leader that has a fencing token says that it leads, without a lease.
    NoLease,
}
