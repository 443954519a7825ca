//! Changes who votes.
//!
//! Suppose that a, b and c vote, and that c is gone for good. One more failure would stop the group, so the leader
//! drops c, or gives its seat to d.
//!
//! Each change of the voters is one [`Config`](crate::Config) entry in the log itself. The previous voters decide that
//! entry, and it is in force once decided. Only one change is proposed at a time. Unlike in Raft's changes of a single
//! server, old and new majorities need not overlap, because a new leader needs promises from a quorum of every
//! configuration that may be in force.
//!
//! | module | question |
//! | --- | --- |
//! | `voters` | Who should vote as members come and go, and is there a quorum? |
//! | `fixed` | Who should vote if the number of voters is fixed? |
//! | `pending` | Which voters does an interrupted change still need? |
//! | `departure` | When may a leaving member go? |
//! | `succession` | How does a vote move to a member's new id? |

pub(super) mod departure;
pub(super) mod fixed;
pub(super) mod pending;
pub(super) mod succession;
pub(super) mod voters;
