//! Changes of the voters. Each is one [`Config`](crate::Config) entry, which the previous voters decide.
//!
//! `voters` follows the members as they come and go, unless the number is `fixed`. `succession` moves a vote to a new id.
//! `pending` finds the voters that an interrupted change still needs. `departure` says when a leaving member may go.

pub(super) mod departure;
pub(super) mod fixed;
pub(super) mod pending;
pub(super) mod succession;
pub(super) mod voters;
