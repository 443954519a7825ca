//! The reasons why a rollout may not go on to the next host yet.
//!
//! Suppose that Ana restarts the three voters a, b and c one after another. If she stops b as soon as a's process is
//! up, while a is still catching up or cannot vote, the group stops. So her script waits until a is *ready*, and these
//! are the answers that it gets until then.
//!
//! A new host that replaces a lost voter is ready only once it has that voter's seat among the fixed number of voters.
//! Otherwise the next replacement would cost the quorum.

use overlay::wording::LOCKS;
use thiserror::Error;

/// The reasons why a member is not ready. Once all members are, any one of three voters can stop without costing the
/// quorum.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum Unready {
    /// It knows no leader.
    #[error("there is no leader")]
    NoLeader,
    /// Too many voters are missing.
    #[error("there is no quorum")]
    NoQuorum,
    /// Its disk has failed or hangs.
    #[error("this member's disk does not work")]
    Disk,
    /// It lacks confirmed entries, or has been out of touch and has not yet heard how many there are.
    #[error("this member is catching up")]
    Behind,
    /// Its state machine, the state that it builds from the log, waits for another member's snapshot.
    #[error("this member is fetching the state")]
    Restoring,
    /// A voter has been missing since this member came, and this member has not taken its seat yet.
    #[error("this member is about to replace a missing voter")]
    Unseated,
    /// It is leaving, although it may still wait for the job that it runs as the leader to stop, or for its seat to
    /// pass on.
    #[error("this member is leaving")]
    Leaving,
    /// Its state machine has panicked, or could not load a snapshot.
    #[error("this member's state machine has stopped, so it must be restarted")]
    Stopped,
    /// Its disk may have lost votes, so it does not vote until it has stored a leader's log.
    #[error("this member's disk may have lost writes, so it waits for the other voters")]
    InDoubt,
    /// It has confirmed other entries than its leader.
    #[error("this member's history has diverged from the leader's")]
    Diverged,
    /// It is new, and may lack shared files that have too few copies. The driver, which does a member's I/O, holds the
    /// files, so only it reports this.
    #[error("this member is waiting for its copies of the shared files")]
    MissingFiles,
    /// Its state machine has been busy with one task for too long.
    #[error("this member's state machine is blocked")]
    Blocked,
    /// A voter has been missing since this member came, and this member lacks the state machine to take its seat.
    #[error("this member cannot replace the missing voter, because it lacks {LOCKS} or the group's state machine")]
    Stateless,
}
