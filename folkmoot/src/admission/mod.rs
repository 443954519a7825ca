//! Who may join: secrets, invitations, allowed ids and tokens, and the private files that hold them.
//!
//! - `access` lets a program control who may join, through its running member.
//! - `secret_file` has the group's secrets, and `allow_file` the ids of the only peers to accept. `followed` reads such
//!   files again, so that an operator can change them without a restart.
//! - `tickets` issues invitations that work only once.
//! - `roll_file` keeps whom the secret still admits, so that a removed member cannot return under a new id.
//! - `gateway_token` is the password for chat clients that connect without being members.
//! - `private_file` reads and writes files that only their owner may see.
//! - `charset` decodes bytes into text, and `input` cleans a secret or an invitation that an editor or a mail has
//!   altered.

pub(crate) mod access;
pub(crate) mod allow_file;
pub mod charset;
pub(crate) mod followed;
pub(crate) mod gateway_token;
pub mod input;
pub mod private_file;
pub(crate) mod roll_file;
pub(crate) mod secret_file;
pub(crate) mod tickets;
