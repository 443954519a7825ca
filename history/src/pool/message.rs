//! The messages between pools.
//!
//! Each member's pool holds the records, such as chat messages, that the replicated log has yet to confirm. An author
//! broadcasts each once, and gossip repairs the losses: if Ben was offline when Ana spoke, he sees the gap in anybody's
//! digest and pulls her record from there. Records are numbered within a session, one run of their author's program, so
//! a digest needs only one range for each.

use serde::{Deserialize, Serialize};

use crate::{Batch, Session};

/// A message from one pool to another.
///
/// ```text
/// author  ── Records ────────────────────▶ everyone reachable
///
/// A       ── Digest { reply: true } ───▶ B      on becoming reachable, and each second to one at random
/// A       ◀─ Digest { reply: false } ─── B
/// A       ── Pull ─────────────────────▶ B      if B has what A lacks (and B likewise)
/// A       ◀─ Records, Records, … ────────── B
/// A       ◀─ Rest ────────────────────── B      only if that was not all; A pulls again at once
/// ```
///
/// Messages may be lost, repeated or late. The next exchange repairs that.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Message {
    /// Records in a row. Their author sends them when it says them, and any peer sends them in answer to a
    /// [`Pull`](Message::Pull). The receiver takes each record that is the next of its session, and ignores those that
    /// it has. If records before them are missing, the receiver pulls them from the sender.
    Records(Batch),
    /// The ranges of records that the sender has. The receiver pulls the records that it lacks. If `reply` is set, it
    /// answers with its own digest.
    Digest {
        /// One range for each session that keeps records, and for all or some of the other known ones.
        ranges: Vec<Range>,
        /// True if the sender wants the receiver's digest in return.
        reply: bool,
    },
    /// A request for records that the sender lacks. The receiver answers with up to 256 KiB of records. It adds a
    /// [`Rest`](Message::Rest) if they do not reach the end of each session, or cannot begin at the wanted number.
    Pull {
        /// At most one request for each session.
        wants: Vec<Want>,
    },
    /// The end of an answer to a pull, with the ranges of the sessions that the sender did not finish. The receiver
    /// goes on pulling.
    Rest {
        /// One range for each unfinished session.
        ranges: Vec<Range>,
    },
}

/// The records that a pool has of a session: the numbers from `lo` up to, but not including, `hi`.
///
/// Empty (`lo == hi`) if the pool knows the session and keeps none of its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Range {
    /// The session.
    pub session: Session,
    /// The first kept number.
    pub lo: u64,
    /// The number after the last record.
    pub hi: u64,
    /// The Lamport time of the last known record, kept or not. At least `hi`, since every record raises it.
    pub lamport: u64,
}

impl Range {
    /// Returns true if an honest pool could have sent this range. `horizon` is the greatest Lamport time to believe.
    pub(super) fn is_sound(&self, horizon: u64) -> bool {
        self.lo <= self.hi && self.hi <= self.lamport && self.lamport <= horizon
    }
}

/// A request for the records of a session numbered `from` and above.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Want {
    /// The session.
    pub session: Session,
    /// The first missing number.
    pub from: u64,
}

/// The state of a pool at one moment, for a newcomer to start from: see [`Pool::adopt`](crate::Pool::adopt).
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Baseline {
    pub(super) ranges: Vec<Range>,
    /// The greatest last Lamport time of all forgotten sessions.
    pub(super) floor: u64,
}
