//! The confirmed log: Paxos over the whole log. The election only names the leader; safety never rests on it.
//!
//! # Overview
//!
//! A [`Log`] is one sequence of [`Entry`] that all members share. The elected leader *prepares*: it takes a ballot
//! above every one it has seen. It asks the voters to promise that they accept nothing lower. Each promise brings the
//! entries that the voter's log has beyond the leader's, so any member can lead.
//!
//! The leader needs promises from a quorum of each configuration that may be in force. It then takes the greatest log
//! among them, by (ballot, length): it has *established* that log. It *syncs* the voters, and each adopts the whole log
//! at once. From then on it appends: *accept* and *accepted*. An entry is *decided* once a quorum has it on disk. No
//! log established later can lack a decided entry. Any two quorums share a voter, and that voter's promise brings the
//! entry.
//!
//! The set of voters is an entry itself, a [`Config`], in force for the entries after it. Exactly half of the previous
//! voters can decide it, if their tie-breaker is among them. So a group can shrink with its members, down to one. The
//! leader needs a quorum of *each* live configuration, or two halves might not meet.
//!
//! # Data flow
//!
//! ```text
//!            handle_message ─▶ acceptor ── Op ──▶ disk ── poll_write ─▶
//!   leader: propose ─────────▶   │ tail           │ handle_written
//!                                ▼ decided        ▼
//!            Learn ───────────▶ prefix        gated output: Promise, Accepted, own vote ── poll_transmit ─▶
//!                                │
//!                                ▼ poll_event: Decided, in order
//! ```
//!
//! The *tail* holds the entries that this peer accepted and does not know to be decided. The *prefix* holds the decided
//! ones. Output that depends on a write leaves only when the write is durable. A `Learn` fills the prefix. It never
//! changes what the acceptor accepted, except when the peer leaves its history.
//!
//! The accepted log is *aligned* while its tail continues the prefix. If the prefix goes on without it, it is *set
//! aside* until a leader replaces it. Memory holds only the decided entries after the *base* of the prefix. The last
//! decided configuration and all later ones are *live*, because any of them may be in force.
//!
//! # Parts
//!
//! Read `replica` and `paxos` first. Each folder imports only from those above it in this table.
//!
//! | folder | contents |
//! | --- | --- |
//! | `replica` | this peer's copy: the acceptor, the decided prefix, its snapshots, and their executable invariants |
//! | `peers` | who is reachable, who is elected, and what their logs and disks report |
//! | `merge` | takeovers and competing histories |
//! | `paxos` | prepare, the choice of log, accept and decide |
//! | `catch_up` | fetching and serving decided entries and snapshots |
//! | `reconfiguration` | the choice of voters |
//!
//! `step` routes each input to them, and whatever leaves the log goes through `effects`.
//!
//! # Invariants
//!
//! Comments cite these by number where the code enforces them or relies on them.
//!
//! 1. Any two members of a history agree on every index that both have decided.
//! 2. A promise never goes back, not even across a crash. Within one history, neither does the accepted log, by ballot
//!    and then length, whatever snapshots are taken or installed. The prefix only grows within a history and a run.
//! 3. A ballot has one leader, and logs accepted under the same ballot are prefixes of each other.
//! 4. Every log established later in a history has all entries that a quorum acknowledged there under one ballot.
//! 5. A `Prepare` leaves only when its ballot is on disk, and a promise or an acknowledgement when its content is.
//! 6. A leader proposes no configuration while another is undecided.
//! 7. A snapshot covers only decided entries, and a voter that lacks the state behind one acknowledges nothing.
//! 8. A voter that may have forgotten takes part only in ballots that were taken in that knowledge, and its promise counts
//!    only beside those of all other voters.
//! 9. A member that knows a configuration to be decided has promised at least the ballot that decided it. So ballots
//!    keep growing from one set of voters to the next, even if their quorums share nobody.
//!
//! | invariant | enforced by |
//! | --- | --- |
//! | 1 | `Replica::{decide, adopt}`, `Follower::on_beat` |
//! | 1, across histories | `Learner::on_learn` |
//! | 2 | `Follower::{on_prepare, on_sync}`, `Replica::{adopt, learn}`, `Acceptor::{new, install}` |
//! | 2, across histories | `promises::is_eligible`, `Suffix::suffices`, `Replica::return_to_accepted` |
//! | 3 | `next_ballot`, `Proposer::{prepare, append}`, `Follower::on_accept`, `LogMessage::is_sound`, `Log::on_learn` |
//! | 4 | `choose_log`, `Proposer::establish`, `Follower::{on_prepare, needed_after, on_accept}` |
//! | 4, across histories | `promises::counted`, `Acceptor::abandon_history`, `Replica::accept` |
//! | 5 | `Log::{step, release_acknowledgement}`, `Preparing::ask`, `Follower::{send_promise, acknowledge}` |
//! | 6 | `Voters::choose`, `fixed::resized`, `succession::hand_over`, `Replica::take_over` |
//! | 7 | `Snapshots::review`, `Log::release_acknowledgement` |
//! | 8 | `Log::{receive, end_doubt}`, `Proposer::review_ballot`, `Promises::are_quorum` |
//! | 9 | `Server::show_ballot`, `Replica::remember_ballot` |

mod catch_up;
mod clock;
pub(crate) mod dedup;
mod durable;
mod effects;
mod entries;
mod entry;
#[cfg(test)]
mod letters;
mod limits;
mod lineage;
mod machine;
mod merge;
mod message;
mod outage;
mod output;
mod paxos;
mod peers;
mod piece;
mod quorum;
mod reconfiguration;
mod recovery;
mod refusal;
mod replica;
mod stamp;
mod step;
mod view;

use std::time::Instant;

use catch_up::state::CatchUp;
use clock::Clock;
use effects::Effects;
use merge::preference::Preference;
use paxos::lead::Lead;
use peers::Peers;
use reconfiguration::voters::Voters;
use replica::Replica;

pub use durable::{Durable, Op, Write};
pub use entries::Entries;
pub use entry::{Config, Entry, Fork, Peer, RunningHash};
pub(crate) use limits::longest_transit;
pub use limits::{
    LEAVE_TIMEOUT, LogConfig, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES, MAX_STATE_BYTES, MAX_VOTERS, SEAT_TIMEOUT,
};
pub use lineage::Lineage;
pub use message::{Beat, CatchUpBatch, LogMessage, LogStatus, Prepare, Promise, Snapshot, SnapshotPiece, SyncPiece};
pub use outage::Split;
pub use output::{Alarm, LogEvent, LogTransmit, Read};
pub use peers::disks::DiskState;
pub use peers::doubts::Inquiry;
pub use peers::members::{Loss, Swap};
pub use piece::Piece;
pub use reconfiguration::succession::hand_over;
pub use refusal::TakeoverRefusal;
pub(crate) use replica::chain::Chain;
pub(crate) use replica::prefix::within_message;

/// One member's replica of the confirmed log.
///
/// # Driving it
///
/// After each `handle_*`, the caller drains [`poll_write`](Self::poll_write), [`poll_transmit`](Self::poll_transmit),
/// [`poll_event`](Self::poll_event) and, with a store, [`poll_read`](Self::poll_read). It then waits for the next input
/// or until [`poll_timeout`](Self::poll_timeout). More inputs before the next poll make larger batches. A caller
/// without a disk passes each ticket to [`handle_written`](Self::handle_written) at once.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Log<P> {
    config: LogConfig,
    clock: Clock,
    replica: Replica<P>,
    peers: Peers<P>,
    lead: Lead<P>,
    /// The earliest time to ask a leader for a sync again.
    asks_at: Option<Instant>,
    catch_up: CatchUp<P>,
    preference: Preference<P>,
    voters: Voters<P>,
    effects: Effects<P>,
    /// The breach of invariant 2 that has halted this log.
    breach: Option<&'static str>,
}
