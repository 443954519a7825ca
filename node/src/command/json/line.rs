//! Writes the envelope that all lines of JSON for programs share, whether they go to stdout, a socket or a browser.
//!
//! Every line begins with its kind and its time, as in `{"event":"reply","at":"...","ref":7,"name":"ana"}`, and its own
//! fields follow at the same level. Answers arrive among the chat's events, and not always in the order of their
//! commands. So each repeats the `ref` of its command, or has null there. An error has a stable `code` for the program,
//! and a `message` for a person.

use std::fmt::Display;

use folkmoot::{Node, Timestamp, text};
use serde::{Serialize, Serializer};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::command::error::CommandError;
use crate::command::reply::{self, Outcome};
use crate::command::text::format::Ids;
use crate::command::wire::{Failed, Kind, Text};
use crate::command::wording::Wording;
use crate::display::clock::now;

/// The wishes of a program for the answer to its command.
#[derive(Clone, Debug, Default)]
pub(crate) struct Wishes {
    /// The `ref` of the command, as the program wrote it. The answer repeats it digit by digit.
    pub(crate) reference: Option<Box<RawValue>>,
    /// True if the program shows the answer to a person, and wants the text of the console as well.
    pub(crate) shown: bool,
    /// How that text and the message of an error speak of alerts. Only a typed line from the page changes this.
    pub(crate) wording: Wording,
    /// True if the entries of a history should say whether they mention this member.
    pub(crate) mention: bool,
    /// True if the reply to `say` must wait until the message is stored. Only the control socket heeds this.
    pub(crate) stored: bool,
}

/// Returns one line of output: an event of the given kind with the current time and the fields of `body`.
pub(crate) fn line(event: impl Serialize, body: impl Serialize) -> String {
    serde_json::to_string(&Line { event, at: now(), body }).expect("a line is made of texts, numbers and lists")
}

/// Returns the line for the outcome of a command: a `reply` or an `error`.
pub(crate) fn outcome(wishes: &Wishes, outcome: &Outcome, node: &Node) -> String {
    match outcome {
        Ok(reply) => success(wishes, reply, outcome, node),
        Err(failed) => failure(wishes, failed),
    }
}

/// Returns the `reply` line with these fields, and with the console's text for the outcome if that is wanted.
pub(super) fn success(wishes: &Wishes, fields: impl Serialize, outcome: &Outcome, node: &Node) -> String {
    let shown = if wishes.shown { reply::shown(outcome, node, Ids::Short, wishes.wording, now()) } else { None };
    let text = Text { shown: shown.map(|shown| shown.to_string()) };
    answer(Kind::Reply, wishes, Told { fields, text })
}

/// Returns the `error` line of a command.
pub(crate) fn failure(wishes: &Wishes, failed: &CommandError) -> String {
    answer(
        Kind::Error,
        wishes,
        Failed { code: failed.code().into(), message: failed.text(wishes.wording), cause: failed.cause() },
    )
}

/// Returns an `error` line. `code` is a stable word, `message` a sentence for people.
pub(crate) fn error(wishes: &Wishes, code: &str, message: &dyn Display) -> String {
    answer(Kind::Error, wishes, Failed { code: code.into(), message: message.to_string(), cause: None })
}

/// Returns a line that answers a command.
pub(crate) fn answer(event: Kind, wishes: &Wishes, body: impl Serialize) -> String {
    line(event, Answer { reference: &wishes.reference, body })
}

/// The fields of an object, in their order.
pub(crate) struct Object<const N: usize>(pub(crate) [(&'static str, Value); N]);

impl<const N: usize> Serialize for Object<N> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

#[derive(Serialize)]
struct Line<E, B> {
    event: E,
    #[serde(serialize_with = "text::display")]
    at: Timestamp,
    #[serde(flatten)]
    body: B,
}

#[derive(Serialize)]
struct Answer<'a, B> {
    #[serde(rename = "ref")]
    reference: &'a Option<Box<RawValue>>,
    #[serde(flatten)]
    body: B,
}

/// A reply, and the text of the console for it.
#[derive(Serialize)]
struct Told<F> {
    #[serde(flatten)]
    fields: F,
    #[serde(flatten)]
    text: Text,
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::request::Request;
    use super::*;

    #[test]
    fn a_line_says_what_it_is_first_and_when_it_was() {
        let line = line("bye", json!({ "reason": "left" }));
        assert!(line.starts_with(r#"{"event":"bye","at":"20"#) && line.ends_with(r#"Z","reason":"left"}"#), "{line}");
        assert!(!line.contains('\n'));
    }

    #[test]
    fn an_answer_carries_the_reference_of_its_command_and_null_without_one() {
        let Request { wishes, .. } = Request::parse(r#"{"do":"leave","ref":{"a":[1.10]}}"#);
        let line = error(&wishes, "empty", &"x");
        assert!(line.ends_with(r#""ref":{"a":[1.10]},"code":"empty","message":"x"}"#), "{line}");
        let line: Value = serde_json::from_str(&error(&Wishes::default(), "too_long", &"a\nb")).unwrap();
        assert_eq!(
            (&line["event"], &line["code"], &line["message"]),
            (&"error".into(), &"too_long".into(), &"a\nb".into())
        );
        assert!(line.as_object().unwrap().contains_key("ref") && line["ref"].is_null());
    }
}
