//! What the program in the crate `node` needs beyond the public API.
//!
//! These items, like the methods marked `#[doc(hidden)]`, may change in any release. That is safe for `node`, which
//! depends on exactly this version.

pub use chat::MessageHandle;
pub use services::once::RunDetails;

pub use crate::admission::{charset, input, private_file};
pub use crate::clients::budget::Budget;
pub use crate::clients::descriptors;
pub use crate::node::devices::Connected;
pub use crate::node::lost_files::{LastCopies, WriteOff};
pub use crate::node::unnumbered::Pooled;
pub use crate::node::upload::{Offer, Stored};
pub use crate::node::visitor::Visitor;
pub use crate::platform::{free_space, other_owner, set_mode};
pub use crate::presence::RuntimeDirectories;
pub use crate::services::checks::{Check, Checks};
pub use crate::services::term::Term;
pub use crate::settings::error::outcomes;
pub use crate::settings::extras::{Extras, Listener, PagerTask};
pub use crate::status::{capacity, cluster};
pub use crate::time::clock::now;
pub use crate::time::timer::Timer;
pub use crate::transfer::exchange::{Asked, Exchange};
pub use crate::transfer::files::{check_destination, finish_saving};
