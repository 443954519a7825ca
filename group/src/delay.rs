//! Why a member does not take the lead from one of lower rank, and until when.
//!
//! Several layers count setbacks, since each sees a different kind. They all state the result as a [`Delay`], and the
//! longest holds. None of them keeps a member from a vacant lead.

use std::borrow::Cow;
use std::time::Instant;

/// One reason to wait.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Delay {
    /// A clause such as "it has stepped down". It is not escaped.
    pub reason: Cow<'static, str>,
    /// `None` if time alone does not end it.
    pub until: Option<Instant>,
}

impl Delay {
    /// Returns a delay that ends at a time, unless that has come.
    pub fn until(end: Instant, reason: impl Into<Cow<'static, str>>, now: Instant) -> Option<Self> {
        (now < end).then(|| Self { reason: reason.into(), until: Some(end) })
    }

    /// Returns a delay that lasts as long as a condition holds.
    pub fn as_long_as(holds: bool, reason: impl Into<Cow<'static, str>>) -> Option<Self> {
        holds.then(|| Self { reason: reason.into(), until: None })
    }

    /// Returns the delay that ends last. Among equals, the first stands.
    pub fn longest(delays: impl IntoIterator<Item = Option<Self>>) -> Option<Self> {
        delays.into_iter().flatten().min_by_key(|delay| delay.until.map(std::cmp::Reverse))
    }
}
