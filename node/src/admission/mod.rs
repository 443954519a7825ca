//! Admission to a group: secret files, invitations, and the commands for both.

pub(crate) mod following;
pub(crate) mod former_secrets;
pub(crate) mod invitation;
pub(crate) mod joining;
pub(crate) mod pasted;
pub(crate) mod probe;
