//! Commands, replies and events as JSON, on any front end.

mod event;
mod line;
mod request;

pub(crate) use self::event::{EventLines, Ways, bye, ready};
pub(crate) use self::line::{Object, Wishes, answer, error, line, outcome};
pub(crate) use self::request::Request;
