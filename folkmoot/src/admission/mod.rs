//! Who may join: secrets, invitations, allowed ids and tokens, and the private files that hold them.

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
