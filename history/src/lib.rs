//! The history of a group, which every peer keeps itself. Peers say records, and the group confirms them in one order.
//! There is no server.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! A [`Pool`] holds the records that are *said*. It sends each new record to all reachable peers at once, in any
//! partition, with any number of survivors down to one. The author's pool shows a record at once, and every other pool
//! when it arrives. Each pool shows a record once, and each author's records in the order said. It shows an answer
//! after the record that it answers, if that record arrives within five seconds. Pools exchange digests when they meet,
//! and once a second with one random peer. Each pulls the records that it lacks, from the author or from any other peer
//! that has them. So a record outlives its author as soon as one other peer has it.
//!
//! A [`Log`] holds the records that are *confirmed*. Each has one index, the same at every peer, and a quorum of the
//! voters has it on disk. The leader proposes the records. The log is Paxos over whole logs, as its module describes.
//! [`History`] joins the two: the leader's pool is the queue of records to confirm, and confirmed records leave every
//! pool.
//!
//! Both keep their data in memory, within bounds. A peer that was away for longer than its neighbours remember learns
//! how many records it missed.
//!
//! # Terms
//!
//! - A *record* is what an author says: a chat message, or other data of the application.
//! - A *session* is one run of the program that sends records. It numbers them from 0, and they take effect in that
//!   order.
//! - A pool *shows* a record when it delivers it to the application, which need not wait for the confirmation.
//! - A *history* is a log with one origin, named by a [`HistoryId`]. Agreement holds only within one history. The type
//!   [`History`] is one member's pool and log, whichever history that log is of.
//! - A *takeover* begins another history without a quorum, after the missing voters have been declared dead.
//! - The *weight* of records or entries is roughly their size in bytes.
//!
//! # Where to read
//!
//! - **From said to confirmed:** `history` has [`History`], which takes the inputs, and `event` has what it reports.
//!   `queue` picks the records that the leader proposes next, and `confirmation` applies the log's decisions to the
//!   pool.
//! - **Spreading records:** `pool`. `early` and `stranded` hold records that follow a gap in their session. `pulls` and
//!   `answer` find records in the log for a peer that asks the pool for them too late.
//! - **Agreeing on their order:** `log`, whose opening lists the invariants. Within it, `paxos` has the leader and the
//!   follower, and `replica` one peer's copy. `reconfiguration` changes the voters, `catch_up` fetches missed entries,
//!   and `merge` decides which history goes on when two meet.
//! - **After two histories have met:** `salvage` offers again the records of the one that lost. `withholding` and
//!   `placeholder` keep a service's writes out of another history.
//! - **Erasing:** `erasure` replaces a record by a tombstone, and `hash` lets that change no running hash.
//! - **Saving traffic:** `compact` names the records that a follower has instead of sending them again, and `flow`
//!   pushes less to a peer that has fallen behind.
//! - **Old messages:** `gaps` has the indexes that a disk lacks before its log.
//! - **The data:** `record` is one record, `batch` and `bodies` are several in a row, and `id` and `author` identify
//!   them.
//!
//! # No side effects
//!
//! This crate reads no clock, opens no socket or file, starts no task and draws no random number. Each call brings the
//! time, and the constructor takes a seed. Messages go in and out as values. The same calls give the same results. The
//! crate does not know what a peer is, how to reach one, or what a record says.
//!
//! # Example
//!
//! ```
//! use std::time::Instant;
//!
//! use history::{Event, Limits, Pool, Session};
//! use uuid::Uuid;
//!
//! let now = Instant::now();
//! let mut ann = Pool::new(Session::new(Uuid::now_v7()), Limits::default(), 1, now);
//! let mut bob = Pool::new(Session::new(Uuid::now_v7()), Limits::default(), 2, now);
//!
//! // Nobody hears it, and Ann sees it all the same.
//! let id = ann.say(None, "Hi".into(), now).unwrap();
//! assert!(matches!(ann.poll_event(), Some(Event::Delivered(records)) if records.records().any(|say| say.id == id)));
//!
//! // They meet, compare, and Bob pulls what he lacks.
//! ann.handle_reachable("bob", now);
//! bob.handle_reachable("ann", now);
//! loop {
//!     let to_bob = ann.poll_transmit();
//!     let to_ann = bob.poll_transmit();
//!     if to_bob.is_none() && to_ann.is_none() {
//!         break;
//!     }
//!     to_bob.map(|transmit| bob.handle_message("ann", transmit.message, now));
//!     to_ann.map(|transmit| ann.handle_message("bob", transmit.message, now));
//! }
//! assert!(matches!(bob.poll_event(), Some(Event::Delivered(records)) if records.bodies().eq([b"Hi"])));
//! ```

mod answer;
mod author;
mod batch;
mod bodies;
mod compact;
mod confirmation;
mod earliest;
mod early;
mod erasure;
mod event;
mod flow;
mod gaps;
mod hash;
mod history;
mod id;
mod log;
mod placeholder;
mod pool;
mod pulls;
mod queue;
mod record;
mod salvage;
mod sha256;
mod stranded;
mod withholding;

pub use author::Author;
pub use batch::Batch;
pub use bodies::Bodies;
pub use compact::CompactAccept;
pub use compact::CompactCatchUpBatch;
pub use earliest::Earliest;
pub use erasure::Eraser;
pub use event::HistoryEvent;
pub use flow::{Feed, FlowMessage};
pub use gaps::Gaps;
pub use hash::{is_tombstone, readable};
pub use history::History;
pub use id::{Ballot, HistoryId, Index, MessageId, ParseMessageIdError, Session};
pub use log::dedup::{DedupTable, MAX_APPLIED_SESSIONS, SessionRow, Verdict};
pub use log::{
    Alarm, Beat, CatchUpBatch, Config, DiskState, Durable, Entries, Entry, Fork, Inquiry, LEAVE_TIMEOUT, Lineage, Log,
    LogConfig, LogEvent, LogMessage, LogStatus, LogTransmit, Loss, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES,
    MAX_STATE_BYTES, MAX_VOTERS, Op, Peer, Piece, Prepare, Promise, Read, RunningHash, SEAT_TIMEOUT, Snapshot,
    SnapshotPiece, SyncPiece, Write, hand_over,
};
pub use log::{Split, Swap, TakeoverRefusal};
pub use placeholder::{WriteFilter, is_withheld};
pub use pool::{
    Baseline, Counts, Event, Limits, MAX_BODY_BYTES, MAX_HEADS, Message, Pool, Range, SayError, To, Transmit, Want,
};
pub use record::LogRecord;
pub use salvage::{DisplacedRead, Holes, Offer, Salvage};
pub use sha256::sha256;
pub use withholding::{Fate, Sharing, Withholding};
