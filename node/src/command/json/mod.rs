//! Commands, replies and events as JSON, on any front end.
//!
//! A program that writes `{"do": "files"}` gets the same reply through stdin, the control socket or the web server.
//! `request` reads such a command, `line` writes the envelope of every line that goes back, and `event` turns the
//! member's events into lines. `mentions` adds whom a message mentions, for the web page.

mod event;
mod line;
mod mentions;
mod request;

pub(crate) use self::event::{EventLines, Ways, bye, ready};
pub(crate) use self::line::{Object, Wishes, answer, error, failure, line, outcome};
pub(crate) use self::mentions::{audience, outcome_with_mentions, with_mentions};
pub(crate) use self::request::Request;
