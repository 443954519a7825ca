//! The bugs that can be injected. Some invariant must catch each.

use crate::sim::ids::HostId;

/// An injected bug.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Mutation {
    /// Nobody sends messages of this kind.
    Swallow(&'static str),
    /// Everybody sends messages of this kind twice.
    Double(&'static str),
    /// The overlay of a host believes in links of which it has heard once, and compares no tables.
    OneSidedEdges(HostId),
    /// A member that knows of a removal assumes that its peers have the same roster as itself.
    AssumedRosters,
    /// A process that starts again as the same peer is taken for the same run.
    SameIncarnation,
    /// A process that was stopped does not notice it: its timers are looked at as if they were not late.
    Unsuspecting,
    /// A private message goes to whoever has its recipient's name at present.
    IgnoredReservation,
    /// Each member with a device keeps taking its guest.
    GreedyDevices,
    /// A page serves a guest's record from a cache of its own.
    CachedRecord,
    /// A member is told that its disk has the guests' records, which were only handed to it.
    UnsyncedRecords,
    /// A page that has failed is reported as a success.
    FalsePage,
    /// A pager skips the accounts that cannot sign in.
    SilentLapse,
    /// A member confirms every lapsed account by itself.
    AutomaticConfirmation,
    /// A page goes on admitting an account that was removed elsewhere.
    StickyAccounts,
    /// A deposit goes to every member in reach.
    BroadcastDeposits,
    /// A member says in its own name what users of its gateway say.
    HostSpeaks,
    /// A group is not told that a user of its gateway took what was said to it alone.
    Unacknowledged,
    /// A process is told that its disk has what was only handed to it.
    NoFsync,
    /// Disks do not offer the lines that they saved when a history gave way.
    NoSalvage,
    /// A member whose address refuses is forgotten.
    RefusalIsProof,
    /// A leader reads only the presence files of its voters and of the members that it reaches.
    NoRollCall,
    /// A leader that has a fencing token says that it leads, without a lease.
    NoLease,
    /// A member with an empty disk founds a group by itself, although the voters are fixed.
    FreeFounding,
    /// A member that starts again has forgotten that the voters are fixed.
    ForgottenInitialConfig,
    /// A restored member keeps the initial configuration or the origin of its backup.
    KeptInitialConfig,
    /// A successor does not wait for the time that a job takes to stop.
    NoStopping,
    /// Fencing tokens come from the wall clock.
    ClockFence,
    /// A member is not told that its work has failed.
    UnreportedFailure,
    /// A member counts as ready as soon as it has a leader and a quorum.
    EagerReadiness,
    /// A state machine goes on behind a gap in the log.
    SkippedGap,
    /// The log is cut whether or not the state is saved.
    UnsavedState,
    /// A member sends all renewals of sessions to the first leader that it knew.
    StickyRenewals,
    /// A member acknowledges the renewal of a session by itself.
    LocalRenewals,
    /// A member that has restarted resumes a lock without asking the leader.
    LocalResumption,
    /// A write whose outcome is unknown is submitted again.
    RepeatedWrites,
    /// A member is told that its unconfirmed messages are on the disk as soon as it asks.
    UnsyncedAlerts,
    /// `voters N` succeeds as soon as the member has taken the request.
    EagerVerdict,
    /// A repair finds no files.
    UnlistedFiles,
    /// A member says that it has stored a file while it is still copying.
    EagerCopies,
    /// The history does not say who wrote a message.
    UnknownAuthors,
    /// No page of the history says that it is incomplete, as in version 0.1.5.
    SilentHole,
    /// The main room leaves out every message with a label, even one of no known room.
    StrictMainRoom,
    /// A member passes on only the latest fact about each room.
    DroppedRoomFacts,
    /// An edit retracts the original as soon as the correction is sent.
    EagerRetraction,
    /// A disk answers that it has erased what it was asked to, and keeps it.
    UnerasedDisk,
    /// A member erases the entries that it has, but not those that arrive later.
    UnerasedArrivals,
    /// A disk also erases the message after each retracted one.
    ErasedNeighbour,
    /// A snapshot takes the place of all entries on the disk, as in version 0.1.6.
    DroppedArchive,
    /// A run counts as begun as soon as its claim has won.
    EagerBeginning,
    /// A member leaves without a word about its claims.
    AbruptDeparture,
    /// No record reaches the disk, so a member forgets its withdrawals and missed runs.
    UnstoredRecords,
    /// The disk gets the position of the table of alerts, but not its rows.
    UnstoredAlerts,
    /// An acknowledgement goes to the latest alert, whichever message its author has seen.
    MisdirectedAck,
    /// The command keeps a page that has failed, and sends it after the next one.
    ReplayedPage,
}
