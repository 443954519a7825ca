//! Text for people that several front ends share.
//!
//! - `announcement` words events such as a member's arrival, and `clock` words times and durations.
//! - `links` has the addresses of this member's web page, and `permalink` those of single messages in it.
//! - `qr` draws a link or an invitation for a phone's camera.
//! - `concerns` collects problems outside the member, such as an expiring certificate, for `doctor`.

pub(crate) mod announcement;
pub(crate) mod clock;
pub(crate) mod concerns;
pub(crate) mod links;
pub(crate) mod permalink;
pub(crate) mod qr;
