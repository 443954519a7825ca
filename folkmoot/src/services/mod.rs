//! What programs run on a member: guards of the lease, request handlers and replicated state.
//!
//! - `leading` is the guard that a program holds while it works as the leader, and `lock` the one for a named lock.
//!   `term` tells both when their time is over, even if the member hangs.
//! - `checks` runs the program's health checks, such as whether its database answers.
//! - `handlers` answers the requests that members send to the leader, such as one for the next id.
//! - `machine` feeds a program's state machine the same entries in the same order on every member.

pub(crate) mod checks;
pub(crate) mod handlers;
pub(crate) mod leading;
pub(crate) mod lock;
pub(crate) mod machine;
pub(crate) mod term;
