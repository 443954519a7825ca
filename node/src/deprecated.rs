//! The names of the first release, 687c3bb, so that programs written against it keep compiling.

#[allow(deprecated)]
pub use ::group::{self, GuestError};

/// The former name of `RequestError`.
#[deprecated(note = "use `RequestError`")]
pub type AskError = group::RequestError;

/// The former name of `UserRefusal`.
#[deprecated(note = "use `UserRefusal`")]
pub type GuestRefusal = group::UserRefusal;
