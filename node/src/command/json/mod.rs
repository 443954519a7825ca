//! Commands, replies and events as JSON, on any front end.

mod event;
mod line;
mod mentions;
mod request;

pub(crate) use self::event::{EventLines, Ways, bye, ready};
pub(crate) use self::line::{Object, Wishes, answer, error, failure, line, outcome};
pub(crate) use self::mentions::{audience, outcome_with_mentions, with_mentions};
pub(crate) use self::request::Request;
