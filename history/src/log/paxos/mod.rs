//! Paxos over whole logs.

pub(super) mod choice;
pub(super) mod follower;
pub(super) mod leader;
pub(super) mod prepare;
pub(super) mod proposer;
