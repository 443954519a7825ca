//! Admission to a group: secret files, invitations, and the commands for both.

pub(crate) mod following;
pub(crate) mod invitation;
pub(crate) mod invite;
pub(crate) mod joining;
pub(crate) mod knock;
mod pasted;
pub(crate) mod secret;
