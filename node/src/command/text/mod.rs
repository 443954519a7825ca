//! Events and replies as text for people, on any front end.
//!
//! The console, the shell commands and the web page report the same things, so the words are chosen here once.
//!
//! - `format` words events and general answers, as the kinds of lines in `shown`. `notices`, `phrases` and `ids` have
//!   smaller pieces.
//! - `alerts`, `files`, `history`, `hooks`, `locks`, `people`, `proposals`, `rooms`, `runs` and `takeover` word the
//!   replies about those subjects.
//! - `guest_url` says what a removal does to the link for guests, `level` whether a command has moved the group to
//!   newer rules, and `inquired` has the part of a status that comes from other members.
//! - For a terminal, `message` decides what to show of a message, `layout` and `wrap` break it into rows, `emphasis`
//!   and `styled` find its styles, and `paint` gives the conversation its look.

pub(crate) mod alerts;
mod emphasis;
pub(crate) mod files;
pub(crate) mod format;
pub(crate) mod guest_url;
pub(crate) mod history;
pub(crate) mod hooks;
mod ids;
pub(crate) mod inquired;
pub(crate) mod layout;
pub(crate) mod level;
pub(crate) mod locks;
pub(crate) mod message;
pub(crate) mod notices;
pub(crate) mod paint;
pub(crate) mod people;
pub(crate) mod phrases;
pub(crate) mod proposals;
pub(crate) mod rooms;
pub(crate) mod runs;
pub(crate) mod shown;
pub(crate) mod styled;
pub(crate) mod takeover;
pub(crate) mod wrap;
