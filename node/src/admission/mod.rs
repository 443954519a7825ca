//! Admission to a group: secret files, invitations, and the commands for both.
//!
//! A newcomer gets in with an invitation, a line that has a member's addresses and the group's secret or a ticket for
//! it.
//!
//! - `invitation` reads that line, and `pasted` reads any secret text from stdin.
//! - `joining` makes the first start with it, and `probe` asks who listens at an address.
//! - `following` applies changes of the secret file and the list of allowed ids to a running member.
//! - `former_secrets` keeps the secrets that have been replaced.

pub(crate) mod following;
pub(crate) mod former_secrets;
pub(crate) mod invitation;
pub(crate) mod joining;
pub(crate) mod pasted;
pub(crate) mod probe;
