//! Changes of the voters.

pub(super) mod fixed;
pub(super) mod succession;
pub(super) mod voters;
