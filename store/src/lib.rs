//! The data directory of a member, which lets it return after a restart as the same member.
//!
//! Suppose that a voter tells the leader that it has stored entry 52, and then loses power. The group may have
//! confirmed that entry on its word, so the voter must still have it when it comes back. If its disk has lost the
//! entry, it must notice that, and not vote as if nothing had happened. This crate keeps the log in SQLite, and sees to
//! both.
//!
//! This crate is internal to Folkmoot, and may change with any release. Programs use the crate `folkmoot`.
//!
//! # The promise
//!
//! The store writes a [`Batch`] as a whole or not at all. Once [`Event::Written`] has named its ticket, the promises of
//! the batch survive a loss of power. Batches become durable in the order in which they were handed in. The next start
//! therefore finds all batches up to some ticket, which is not lower than the last one answered.
//!
//! The store reports every failure. For a full disk it emits [`Event::WriteFailed`]; it then repeats the writes, and
//! nothing is lost. For damage it returns [`Unusable::Damaged`] or emits [`Event::Damaged`]. A damaged store is moved
//! aside, and never deleted or used again. The next start creates a peer with another key, and so another id. A peer
//! that forgot its promises must not return under its old id.
//!
//! # Threads
//!
//! SQLite blocks, so it has threads of its own:
//!
//! - The writer takes all waiting batches, writes them in one transaction with one `fdatasync`, and answers.
//! - One thread reads ranges of the log, and another one searches. With a write-ahead log, neither waits for the writer
//!   or delays it.
//!
//! Two more are mostly asleep: one syncs the mark, and one audits the directory for damage.
//!
//! The application waits for none of them: [`Store::submit`] puts a batch into a bounded queue or hands it back.
//!
//! # Where to read
//!
//! - **Opening:** `store` has [`Store`], which starts the threads and passes requests to them. `open` has the checks
//!   that come first, `lock` keeps other processes out, and `files` names the files.
//! - **Writing:** a `batch` waits in `queue` for the thread in `writer`. `log_bounds` decides which changes fit the
//!   log, and `commit` applies them. The answer is an `event`.
//! - **The form on disk:** `schema` has the tables and the settings of the database, and `columns` the checksums. `row`
//!   encodes entries and `snapshot` snapshots. `records` keeps the chat's records, and `state` an application's state.
//! - **Reading:** `reader` reads ranges of the log. `messages`, `rooms` and `periods` look up messages, and `search` has
//!   the index of their words.
//! - **Entries that leave the log:** `archive` keeps those before another member's snapshot, and `displaced` those
//!   whose history gave way to another. `retention` deletes old ones, with `replaced` for those of earlier versions.
//! - **Erasing:** `erasure` replaces the rows of retracted messages, in the steps of `erasing`. `scrub`, `slack` and
//!   `vacuum` remove the copies that SQLite leaves in its files.
//! - **Finding damage:** `high_water` finds the loss of commits that were already on disk, `lineage` an old copy of the
//!   directory, and `footing` files that were deleted while in use. `audit` runs the checks of `verify` in the
//!   background.
//! - **Recovering:** `quarantine` moves an unusable store aside, and `salvage` saves the log of a sole voter. `backup`
//!   writes, checks and restores backups.
//! - **Operating systems:** `platform` has what differs between them, such as permissions and flushes.
//!
//! `docs/reference/data-directory.md` describes the files for people, and shows how to query the history.

mod archive;
mod attachments;
mod audit;
pub mod backup;
mod batch;
mod columns;
mod commit;
mod damage;
mod displaced;
mod erasing;
mod erasure;
mod error;
mod event;
pub mod file_id;
mod files;
mod footing;
mod handles;
mod high_water;
mod identity;
mod inherited;
mod initial_config;
mod lineage;
pub mod lock;
mod log_bounds;
mod messages;
mod names;
mod observers;
mod open;
mod origin;
mod patterns;
mod periods;
pub mod platform;
mod quarantine;
mod queue;
mod reader;
mod records;
mod replaced;
mod retention;
mod rooms;
mod row;
mod salvage;
mod schema;
mod scrub;
mod search;
mod shortage;
mod slack;
mod snapshot;
pub mod state;
mod store;
mod stranded;
mod syncs;
mod unsigned;
mod upgrade;
mod upkeep;
mod vacuum;
mod verify;
mod witness;
mod worker;
mod writer;

#[cfg(test)]
mod tests;

pub use self::audit::AuditReport;
pub use self::batch::{Batch, Refusal};
pub use self::erasing::Erasure;
pub use self::error::{Aside, OpenError, Unusable};
pub use self::event::Event;
pub use self::messages::Messages;
pub use self::open::Found;
pub use self::patterns::Patterns;
pub use self::periods::Skip;
pub use self::queue::Refused;
pub use self::retention::{Expired, Keep};
pub use self::rooms::End;
pub use self::shortage::Shortage;
pub use self::store::{Opened, Store, check_free};
pub use self::syncs::Syncs;
pub use self::upkeep::{Continuation, Upkeep};
