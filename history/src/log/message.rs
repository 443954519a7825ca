//! The messages with which members replicate their log, by Paxos over whole logs. [`LogMessage`] shows who sends which.
//!
//! A ballot covers a whole log instead of one index, so a promise and a leader's sync can be long, and come in pieces.
//! Many messages also name a history, because groups that were founded apart or have forked can meet, and Paxos holds
//! only among logs of one origin. A running hash covers all entries up to an index, and lets the receiver check that it
//! continues the same log.
//!
//! A peer may send any numbers, so [`LogMessage::is_sound`] checks each message before the log acts on it.

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use tracing::trace;

use super::entries::Entries;
use super::entry::{Config, Peer, RunningHash};
use super::limits::{MAX_MESSAGE_ENTRIES, MAX_NUMBER, MAX_PROPOSED};
use super::lineage::Lineage;
use crate::log::dedup::SessionRow;
use crate::{Ballot, HistoryId};

/// A message from one log to another. Lengths and indexes count entries from the start of the log.
///
/// A history id in a message names the history of the sender's log; the one inside a ballot need not.
///
/// ```text
/// leader    ── Prepare ─────────────▶ voters of every live configuration, each heartbeat until answered
///           ◀─ Promise ──────────────  a promise, and the log where it is ahead of the leader's (or Nack, or Stale)
///           ── More ────────────────▶ request for the next piece of a long Promise
///           ── Sync ────────────────▶ the leader's log, to adopt as a whole
///           ── Accept, Accept, … ───▶ more entries
///           ◀─ Accepted ─────────────  the log is on disk up to this length               (or Nack, or Ask)
///           ── Beat ────────────────▶ state of the log; each heartbeat, and after each decision
///           ◀─ Ask ──────────────────  request for a Sync: the sender's log is at another state
///           ── Learn ───────────────▶ everybody else: decided entries
///
/// anybody   ── Fetch ───────────────▶ anybody: request for decided entries
///           ◀─ Learn, Snapshot ──────
/// anybody   ── Status ──────────────▶ each new peer: the sender's decided length and its voters
/// voter     ── Leaving ─────────────▶ leader: request for a configuration without the sender
/// ```
///
/// Every message may be lost, repeated or late; the next heartbeat reveals the gap.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum LogMessage<P> {
    /// An elected leader's request for a promise. The receiver promises if it follows the sender and has promised no
    /// greater ballot.
    Prepare(Prepare<P>),
    /// The answer to a `Prepare`: the sender will accept nothing under a lower ballot.
    Promise(Promise<P>),
    /// A request for the next piece of a promiser's log.
    More {
        /// The promised ballot.
        ballot: Ballot<P>,
        /// The index after which the next piece begins.
        from: u64,
    },
    /// A piece of the log of an established leader. The receiver adopts all pieces at once when it has the last.
    Sync(SyncPiece<P>),
    /// New entries. The receiver appends them if it is synced to `ballot` and its log is exactly `prev_len` long.
    Accept {
        /// The leader's ballot.
        ballot: Ballot<P>,
        /// The length of the leader's log before these entries.
        prev_len: u64,
        /// The entries. A receiver that could not complete a [`CompactAccept`](crate::CompactAccept) gets none.
        entries: Entries<P>,
        /// The number of decided entries.
        decided: u64,
    },
    /// An acknowledgement: the sender has the leader's log up to `len` on disk.
    Accepted {
        /// The leader's ballot.
        ballot: Ballot<P>,
        /// The acknowledged length.
        len: u64,
    },
    /// A heartbeat, with the state of the leader's log.
    Beat(Beat<P>),
    /// A request for a [`Sync`](Self::Sync): the sender's log is not at the state that the leader named.
    Ask {
        /// The leader's ballot.
        ballot: Ballot<P>,
        /// The ballot under which the sender accepted its log.
        accepted: Option<Ballot<P>>,
        /// The length of the sender's accepted log.
        len: u64,
        /// The number of entries that the sender knows to be decided.
        decided: u64,
        /// The running hash after the decided entries.
        hash: RunningHash,
    },
    /// A refusal: the sender knows a greater ballot than the receiver's.
    Nack {
        /// The greatest ballot that the sender has promised or seen.
        promised: Ballot<P>,
    },
    /// A refusal of a `Prepare`: the receiver lacks decided entries and has to fetch them from the sender first.
    Stale {
        /// The history of the sender's decided entries.
        decided_history: HistoryId<P>,
        /// The number of entries that the sender knows to be decided.
        decided: u64,
    },
    /// A request for the decided entries after `from`.
    Fetch {
        /// The history of those entries.
        history_id: HistoryId<P>,
        /// The index after which the wanted entries begin.
        from: u64,
        /// The running hash of the sender's log at that index.
        hash: RunningHash,
    },
    /// A piece of the decided entries.
    Learn(CatchUpBatch<P>),
    /// A piece of a snapshot, for entries that the sender no longer has.
    Snapshot(SnapshotPiece<P>),
    /// The status of the sender's log. The receiver compares it with its own, and fetches if it has less of the same
    /// history.
    Status {
        /// The status.
        log_status: LogStatus<P>,
        /// True if the receiver is to answer with its own log status.
        reply: bool,
    },
    /// A voter's wish to leave.
    Leaving,
}

/// The content of [`LogMessage::Prepare`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Prepare<P> {
    /// A ballot above every one that the sender has seen.
    pub ballot: Ballot<P>,
    /// True if a person has said that the unreachable voters are dead. Then peers that do not follow the sender
    /// promise too.
    pub is_takeover: bool,
    /// The history of the sender's decided entries.
    pub decided_history: Option<HistoryId<P>>,
    /// The history of the sender's accepted log.
    pub history_id: Option<HistoryId<P>>,
    /// The index of the last configuration that the sender knows to be decided.
    pub config_index: u64,
    /// The number of entries that the sender knows to be decided.
    pub decided: u64,
    /// The length of the sender's accepted log.
    pub len: u64,
    /// The ballot under which the sender accepted that log.
    pub accepted: Option<Ballot<P>>,
}

/// The content of [`LogMessage::Promise`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Promise<P> {
    /// The promised ballot.
    pub ballot: Ballot<P>,
    /// The history of the sender's decided entries.
    pub decided_history: Option<HistoryId<P>>,
    /// The history of the sender's accepted log.
    pub history_id: Option<HistoryId<P>>,
    /// True if the sender withholds its log, because the leader's log is of another history.
    pub withheld: bool,
    /// The greatest ballot under which the sender may have acknowledged entries of a history that it left.
    pub abandoned: Option<Ballot<P>>,
    /// The ballot under which the sender accepted its log.
    pub accepted: Option<Ballot<P>>,
    /// The number of entries that the sender knows to be decided.
    pub decided: u64,
    /// The length of the sender's accepted log.
    pub len: u64,
    /// The index after which `entries` begin.
    pub from: u64,
    /// A piece of the sender's log. It is empty if the log is withheld, or no greater than the leader's.
    pub entries: Entries<P>,
}

/// The content of [`LogMessage::Sync`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SyncPiece<P> {
    /// The leader's ballot.
    pub ballot: Ballot<P>,
    /// The history of the leader's decided entries.
    pub history_id: Option<HistoryId<P>>,
    /// The ballot that vouches for `start`: any log accepted under it agrees with the leader's up to there.
    pub prior: Option<Ballot<P>>,
    /// The index after which the receiver replaces its log.
    pub start: u64,
    /// The running hash at `start`, if that index is decided at the leader.
    pub hash: Option<RunningHash>,
    /// The index after which `entries` begin.
    pub from: u64,
    /// The entries of this piece.
    pub entries: Entries<P>,
    /// The length of the log with all its pieces.
    pub len: u64,
}

/// The content of [`LogMessage::Beat`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Beat<P> {
    /// The leader's ballot.
    pub ballot: Ballot<P>,
    /// The history of the leader's decided entries.
    pub history_id: Option<HistoryId<P>>,
    /// The length of the leader's log.
    pub len: u64,
    /// The number of decided entries.
    pub decided: u64,
    /// True if the receiver should hold the undecided entries too.
    pub sync: bool,
    /// True if members of other histories should give theirs up for this one. A quorum has answered since the last
    /// peer became reachable or was lost, and the group prefers no other reachable history.
    pub sure: bool,
}

/// The content of [`LogMessage::Learn`].
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CatchUpBatch<P> {
    /// The history of the sender's decided entries.
    pub history_id: HistoryId<P>,
    /// The index after which `entries` begin.
    pub from: u64,
    /// The running hash at `from`, if the sender still has it.
    pub hash: Option<RunningHash>,
    /// The entries.
    pub entries: Entries<P>,
    /// The number of entries that the sender knows to be decided.
    pub decided: u64,
}

/// The status of a log: its history, its decided length and its voters.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct LogStatus<P> {
    /// The history of the log, and the histories that led to it. Empty while the log knows of none.
    pub lineage: Lineage<P>,
    /// The number of decided entries.
    pub decided: u64,
    /// The running hash after the decided entries.
    pub hash: RunningHash,
    /// The configuration in force. Its voters decide the next entries.
    pub config: Option<Config<P>>,
    /// The ballot under which the member accepted its log, if that log is of this history.
    pub accepted: Option<Ballot<P>>,
    /// The greatest ballot under which the member may have acknowledged entries that it gave up since.
    pub abandoned: Option<Ballot<P>>,
    /// The configurations that the member accepted and does not know to be decided, each with its index. Their voters
    /// must agree too.
    pub proposed: Vec<(u64, Config<P>)>,
    /// The greatest ballot that the member has seen.
    pub seen: Option<Ballot<P>>,
}

/// A summary of the log up to some index.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Snapshot<P> {
    /// The index of the last entry that the snapshot covers.
    pub index: u64,
    /// The running hash at that index.
    pub hash: RunningHash,
    /// The histories that led to that index.
    pub lineage: Lineage<P>,
    /// The configuration in force at that index.
    pub config: Config<P>,
    /// The index of the configuration.
    pub config_index: u64,
    /// The deduplication table at that index.
    pub applied: crate::DedupTable,
    /// The application's state, folded from the same entries. Opaque here, at most
    /// [`MAX_STATE_BYTES`](crate::MAX_STATE_BYTES) long.
    pub state: Bytes,
}

/// A part of a [`Snapshot`], which may be too long for one message.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct SnapshotPiece<P> {
    /// The history of the sender's log, which may have begun after the snapshot.
    pub history_id: HistoryId<P>,
    /// The index of the last entry that the snapshot covers.
    pub index: u64,
    /// The running hash at that index.
    pub hash: RunningHash,
    /// The histories that led to that index.
    pub lineage: Lineage<P>,
    /// The configuration in force at that index.
    pub config: Config<P>,
    /// The index of the configuration.
    pub config_index: u64,
    /// The floor of the deduplication table.
    pub floor: u64,
    /// The number of rows of that table in earlier pieces.
    pub at: u64,
    /// The next rows of the table.
    pub rows: Vec<SessionRow>,
    /// The number of rows in all pieces.
    pub of: u64,
    /// The application's state: in the first piece, and empty in the others.
    pub state: Bytes,
}

impl<P: Peer> Promise<P> {
    /// Returns the key by which accepted logs are ordered: the ballot, then the length.
    pub(crate) fn rank(&self) -> (Option<Ballot<P>>, u64) {
        (self.accepted, self.len)
    }

    /// Returns the index up to which the promised entries are here.
    pub(crate) fn reaches(&self) -> u64 {
        self.from + self.entries.len()
    }

    /// Returns true if all promised entries are here.
    pub(crate) fn is_complete(&self) -> bool {
        self.reaches() >= self.len
    }
}

impl<P: Peer> LogStatus<P> {
    /// Returns the history of the log.
    pub fn history_id(&self) -> Option<HistoryId<P>> {
        self.lineage.history_id()
    }

    /// Returns true if the member's promise counts for this history. `greatest` is the greatest ballot under which a
    /// reachable peer accepted entries of it. A member does not count if it may have acknowledged later entries and
    /// given them up.
    pub(crate) fn counts(&self, greatest: Option<Ballot<P>>) -> bool {
        self.accepted.is_some() || self.abandoned.is_none() || self.abandoned < greatest
    }

    /// Returns the key for the comparison of accepted logs. A leader goes on with the greatest log.
    pub(crate) fn greatness(&self) -> (Option<Ballot<P>>, u64) {
        (self.accepted, self.proposed.last().map_or(0, |(at, _)| *at))
    }

    fn is_sound(&self) -> bool {
        let plausible = |ballot: &Ballot<P>| ballot.round < MAX_NUMBER && ballot.history_id.number < MAX_NUMBER;
        self.lineage.is_sound()
            && self.config.iter().chain(self.proposed.iter().map(|(_, config)| config)).all(Config::is_sound)
            && self.proposed.len() <= MAX_PROPOSED
            && self.seen.iter().chain(&self.accepted).chain(&self.abandoned).all(plausible)
    }
}

impl<P: Peer> LogMessage<P> {
    /// Returns the name of the message in one word.
    pub fn kind(&self) -> &'static str {
        match self {
            Self::Prepare(_) => "Prepare",
            Self::Promise(_) => "Promise",
            Self::More { .. } => "More",
            Self::Sync(_) => "Sync",
            Self::Accept { .. } => "Accept",
            Self::Accepted { .. } => "Accepted",
            Self::Beat(_) => "Beat",
            Self::Ask { .. } => "Ask",
            Self::Nack { .. } => "Nack",
            Self::Stale { .. } => "Stale",
            Self::Fetch { .. } => "Fetch",
            Self::Learn(_) => "Learn",
            Self::Snapshot(_) => "Snapshot",
            Self::Status { .. } => "LogStatus",
            Self::Leaving => "Leaving",
        }
    }

    /// Returns true if an honest log could have sent the message. Then no number is too great, no list is too long, and
    /// only the leader of a ballot speaks for it.
    pub(crate) fn is_sound(&self, from: P) -> bool {
        let fit = |numbers: &[u64]| numbers.iter().all(|number| *number < MAX_NUMBER);
        let (is_in_range, entries) = match self {
            Self::Prepare(Prepare { ballot, config_index, decided, len, .. }) => {
                (fit(&[ballot.round, *config_index, *decided, *len]), 0)
            }
            Self::Promise(Promise { ballot, decided, len, from, entries, abandoned, .. }) => (
                fit(&[ballot.round, *decided, *len, *from, abandoned.map_or(0, |abandoned| abandoned.round)]),
                entries.len(),
            ),
            Self::More { ballot, from } => (fit(&[ballot.round, *from]), 0),
            Self::Sync(SyncPiece { ballot, start, from, entries, len, .. }) => {
                (fit(&[ballot.round, *start, *from, *len]), entries.len())
            }
            Self::Accept { ballot, prev_len, entries, decided } => {
                (fit(&[ballot.round, *prev_len, *decided]), entries.len())
            }
            Self::Accepted { ballot, len } => (fit(&[ballot.round, *len]), 0),
            Self::Beat(Beat { ballot, len, decided, .. }) => (fit(&[ballot.round, *len, *decided]), 0),
            Self::Ask { ballot, len, decided, .. } => (fit(&[ballot.round, *len, *decided]), 0),
            Self::Nack { promised } => (fit(&[promised.round, promised.history_id.number]), 0),
            Self::Stale { decided_history, decided } => (fit(&[decided_history.number, *decided]), 0),
            Self::Fetch { history_id, from, .. } => (fit(&[history_id.number, *from]), 0),
            Self::Learn(CatchUpBatch { history_id, from, entries, decided, .. }) => {
                (fit(&[history_id.number, *from, *decided]), entries.len())
            }
            Self::Snapshot(piece) if !piece.lineage.is_sound() => return false,
            Self::Snapshot(piece) => {
                (fit(&[piece.index, piece.at, piece.of]), piece.rows.len().min(MAX_MESSAGE_ENTRIES) as u64)
            }
            Self::Status { log_status, .. } if !log_status.is_sound() => return false,
            Self::Status { log_status, .. } => (fit(&[log_status.decided]), 0),
            Self::Leaving => (true, 0),
        };
        // Invariant 3: only the peer that a ballot names may lead under it.
        let is_plausible = match self {
            Self::Sync(SyncPiece { ballot, start, len, .. }) => ballot.peer == from && start <= len,
            Self::Prepare(Prepare { ballot, .. })
            | Self::More { ballot, .. }
            | Self::Accept { ballot, .. }
            | Self::Beat(Beat { ballot, .. }) => ballot.peer == from,
            _ => true,
        };
        is_plausible && is_in_range && entries <= MAX_MESSAGE_ENTRIES as u64
    }
}

/// Traces a message that has no effect.
pub(crate) fn dropped<P: Peer>(kind: &str, from: P, why: &str) {
    trace!(kind, ?from, why, "dropped a message");
}
