//! One whole member of a group, as a state machine.
//!
//! This crate reads no clock, opens no socket or file, starts no task and draws no random number. A *driver* moves bytes,
//! time and disk results in and out of a [`Member`]. There are two drivers: the crate `folkmoot`, which is the right choice
//! for programs, and the simulator, which therefore tests the same decisions.

mod alerts;
mod audits;
mod authors;
#[doc(hidden)]
pub mod board;
mod call;
mod catch_up;
mod chat_layer;
mod check;
mod claims;
mod durability;
mod edits;
mod embargo;
mod envelope;
mod file_description;
mod files;
mod group_commit;
mod guards;
mod holdback;
mod identity;
mod incidents;
mod inquiries;
pub mod locks;
mod lost;
mod machine;
mod member;
mod operations;
mod output;
mod people;
pub mod personal;
mod removals;
#[doc(hidden)]
pub mod reports;
mod response;
mod retention;
mod rpc;
mod safety;
mod seats;
mod setup;
pub mod state;
#[doc(hidden)]
pub mod takeovers;
mod task;
mod verdict;
pub mod work;

pub use crate::call::{Call, CallId};
#[doc(hidden)]
pub use crate::call::{OwnCall, OwnerRecord, PageDetails, PagingSetup};
pub use crate::chat_layer::Reading;
pub use crate::claims::confirm_timeout;
#[doc(hidden)]
pub use crate::claims::fuzz_miss;
pub use crate::envelope::{TAG_CLOCK, TAG_DEVICES, TAG_PAGING, TAG_RENEWAL, TAG_WORK, envelope_class};
#[doc(hidden)]
pub use crate::files::{ExtraCopy, FileDescription};
pub use crate::holdback::{FACTS_TIMEOUT, FILL_TIMEOUT};
pub use crate::identity::Removable;
pub use crate::incidents::RunCounts;
pub use crate::member::Member;
pub use crate::output::Output;
pub use crate::retention::Limit;
pub use crate::setup::Setup;
pub use crate::verdict::{ClaimError, MissedRun, RunList, Verdict};
