//! Text for people that several front ends share.

pub(crate) mod announcement;
pub(crate) mod clock;
pub(crate) mod concerns;
pub(crate) mod links;
pub(crate) mod permalink;
pub(crate) mod qr;
