//! Where private messages wait: in their sender's mailbox, and then in their recipient's inbox.

pub(crate) mod inbox;
pub(crate) mod mailbox;
pub(crate) mod repeats;
pub mod retention;
