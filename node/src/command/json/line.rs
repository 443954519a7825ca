//! The form of a line of output.

use std::fmt::Display;

use folkmoot::{Node, Timestamp, text};
use serde::{Serialize, Serializer};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use crate::command::reply::{self, Outcome, Reply};
use crate::command::text::format::Ids;
use crate::display::clock::now;

/// The wishes of a program for the answer to its command.
#[derive(Clone, Debug, Default)]
pub(crate) struct Wishes {
    /// The `ref` of the command, as the program wrote it. The answer repeats it digit by digit.
    pub(crate) reference: Option<Box<RawValue>>,
    /// True if the program shows the answer to a person, and wants the text of the console as well.
    pub(crate) shown: bool,
}

/// Returns one line of output: an event of the given kind with the current time and the fields of `body`.
pub(crate) fn line(event: &str, body: impl Serialize) -> String {
    serde_json::to_string(&Line { event, at: now(), body }).expect("a line is made of texts, numbers and lists")
}

/// Returns the line for the outcome of a command: a `reply` or an `error`.
pub(crate) fn outcome(wishes: &Wishes, outcome: &Outcome, node: &Node) -> String {
    match outcome {
        Ok(reply) => {
            let shown = if wishes.shown { reply::shown(outcome, node, Ids::Short, now()) } else { None };
            answer("reply", wishes, Told { reply, shown: shown.map(|shown| shown.to_string()) })
        }
        Err(failed) => error(wishes, failed.code(), failed),
    }
}

/// Returns an `error` line. `code` is a stable word, `message` a sentence for people.
pub(crate) fn error(wishes: &Wishes, code: &str, message: &dyn Display) -> String {
    answer("error", wishes, Object([("code", json!(code)), ("message", json!(message.to_string()))]))
}

/// Returns a line that answers a command.
pub(crate) fn answer(event: &str, wishes: &Wishes, body: impl Serialize) -> String {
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
struct Line<'a, B> {
    event: &'a str,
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
struct Told<'a> {
    #[serde(flatten)]
    reply: &'a Reply,
    #[serde(skip_serializing_if = "Option::is_none")]
    shown: Option<String>,
}

#[cfg(test)]
mod tests {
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
