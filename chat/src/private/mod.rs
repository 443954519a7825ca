//! Where private messages wait: in their sender's mailbox, and then in their recipient's inbox.
//!
//! - `mailbox` keeps a message at its sender while the recipient is away.
//! - `inbox` keeps it at the recipient until it is seen.
//! - `repeats` recognises one that a client sends again, for example after a lost reply.
//! - `retention` says how long messages last, and how many fit.

pub(crate) mod inbox;
pub(crate) mod mailbox;
pub(crate) mod repeats;
pub mod retention;
