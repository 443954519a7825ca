//! Reads one line of JSON from a program as a command, and produces the line that answers it.
//!
//! In `{"do":"say","text":"hi","ref":7}`, the field `do` names the command, and `text` is its argument. The other
//! fields are wishes for the answer: `ref` comes back in it, so that the program can match the two, `shown` asks for
//! the text that a person would read, and `stored` delays it until the message would survive this member's death.
//!
//! Fields stay raw JSON until the command asks for them, so `ref` returns exactly as it was written, even with an
//! error. Unknown fields are ignored, with one exception: `to` on a public command is refused, because its sender
//! evidently believes that the text is private.

use std::collections::BTreeMap;
use std::path::PathBuf;

use folkmoot::{Index, Node};
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

use super::event;
use super::line::{self, Wishes};
use super::mentions::outcome_with_own_mentions;
use crate::command::{self, Arguments, BadCommand, Invocation, Motion, Outcome, Reply, Target};
use crate::stdio::stdin::{Input, MAX_LINE_BYTES};

/// A command of a program.
#[derive(Debug)]
pub(crate) struct Request {
    pub(crate) wishes: Wishes,
    pub(crate) command: Result<Invocation, BadCommand>,
}

impl Request {
    /// Reads a piece of input. Returns `None` at its end.
    pub(crate) fn read(input: Input) -> Option<Self> {
        let invalid = |why| Some(Self { wishes: Wishes::default(), command: Err(BadCommand::Invalid(why)) });
        match input {
            Input::Line(line) => Some(Self::parse(&line)),
            Input::TooLong => invalid(format!("the line is longer than {MAX_LINE_BYTES} bytes")),
            Input::NotUtf8 => invalid("the line is not UTF-8".into()),
            Input::End | Input::Interrupted => None,
        }
    }

    /// Parses one line. Fields that no command has do not matter.
    pub(crate) fn parse(line: &str) -> Self {
        let mut fields = match serde_json::from_str::<BTreeMap<_, _>>(line) {
            Ok(fields) => Fields(fields),
            Err(error) => {
                let why = format!("the line is not a JSON object: {error}");
                return Self { wishes: Wishes::default(), command: Err(BadCommand::Invalid(why)) };
            }
        };
        let reference = fields.0.remove("ref");
        let wishes = Wishes {
            reference,
            shown: fields.get("shown") == Ok(true),
            mention: fields.get("mention") == Ok(true),
            stored: fields.get("stored") == Ok(true),
            ..Wishes::default()
        };
        let command = fields.get::<String>("do").map_err(BadCommand::Invalid).and_then(|name| {
            let has_recipient = fields.0.get("to").is_some_and(|to| to.get() != "null");
            if has_recipient && ["say", "reply", "propose", "type", "edit", "react", "unreact", "ack"].contains(&&*name)
            {
                return Err(BadCommand::Invalid(format!(
                    "nothing was sent: {name:?} goes to everyone, so use \"msg\" with the field \"to\""
                )));
            }
            if has_recipient && name == "send" {
                let why = "nothing was sent: a file goes to everyone, and there are no private files";
                return Err(BadCommand::Invalid(why.into()));
            }
            let command = command::read(&name, &mut fields)?;
            let room = if command.takes_room() { fields.option("room").map_err(BadCommand::Invalid)? } else { None };
            Ok(Invocation { command, room })
        });
        Self { wishes, command }
    }

    /// Returns true if a line names a command, whether or not that exists and has its fields.
    pub(crate) fn names_command(line: &str) -> bool {
        serde_json::from_str(line).is_ok_and(|fields| Fields(fields).get::<String>("do").is_ok())
    }

    /// Carries out the command, and returns the line with its answer. A member that is asked to leave has left by then.
    pub(crate) async fn answer(self, node: &Node) -> String {
        let outcome = match self.command {
            Ok(invocation) if self.wishes.stored => run_until_stored(invocation, node).await,
            Ok(invocation) => invocation.run(node).await,
            Err(bad) => Err(bad.into()),
        };
        if let Ok(Reply::Leaving) = outcome {
            node.leave().await;
            return event::bye("left");
        }
        if self.wishes.mention {
            return outcome_with_own_mentions(&self.wishes, &outcome, node).await;
        }
        line::outcome(&self.wishes, &outcome, node)
    }
}

/// Carries out a command, and waits until the message that it has sent would survive the death of this member.
async fn run_until_stored(invocation: Invocation, node: &Node) -> Outcome {
    let reply = invocation.run(node).await?;
    if let Reply::Said { message } = reply {
        node.settle_message(message).await??;
    }
    Ok(reply)
}

/// The fields of a command.
struct Fields(BTreeMap<String, Box<RawValue>>);

impl Fields {
    /// Returns a field that may be missing or null.
    fn optional<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, String> {
        if self.0.contains_key(name) { self.get(name) } else { Ok(None) }
    }

    fn get<T: DeserializeOwned>(&self, name: &str) -> Result<T, String> {
        let value = self.0.get(name).ok_or_else(|| format!("the field {name:?} is missing"))?;
        serde_json::from_str(value.get())
            .map_err(|error| format!("the field {name:?} is not what it should be: {error}"))
    }
}

impl Arguments for Fields {
    fn name(&mut self, field: &str) -> Result<String, String> {
        self.get(field)
    }

    fn name_if_any(&mut self, field: &str) -> Result<Option<String>, String> {
        self.optional(field)
    }

    fn one_of(&mut self, fields: &[&'static str]) -> Result<Option<&'static str>, String> {
        let mut chosen = None;
        for field in fields {
            if self.switch(field)?
                && let Some(other) = chosen.replace(*field)
            {
                return Err(format!("the fields {other:?} and {field:?} exclude each other"));
            }
        }
        Ok(chosen)
    }

    fn names(&mut self, field: &str) -> Result<Vec<String>, String> {
        self.get(field)
    }

    fn text(&mut self, field: &str) -> Result<String, String> {
        self.get(field)
    }

    fn text_if_any(&mut self, field: &str) -> Result<Option<String>, String> {
        self.optional(field)
    }

    fn keyword(&mut self, field: &str) -> Result<Option<String>, String> {
        self.optional(field)
    }

    fn keyword_list(&mut self, field: &str) -> Result<Option<Vec<String>>, String> {
        self.get(field).map(|only| Some(vec![only])).or_else(|_| self.optional(field))
    }

    fn setting(&mut self, field: &str) -> Result<Option<bool>, String> {
        self.optional(field)
    }

    fn path(&mut self, field: &str) -> Result<PathBuf, String> {
        self.get(field)
    }

    fn message(&mut self, field: &str) -> Result<Target, String> {
        self.get::<String>(field)?.parse()
    }

    fn switch(&mut self, field: &str) -> Result<bool, String> {
        Ok(self.optional(field)?.unwrap_or(false))
    }

    fn option(&mut self, field: &str) -> Result<Option<String>, String> {
        self.optional(field)
    }

    fn number(&mut self, field: &str) -> Result<Option<u64>, String> {
        self.0.contains_key(field).then(|| self.get(field)).transpose()
    }

    fn place(&mut self, field: &str) -> Result<Option<Index>, String> {
        let place = |number| Index::new(number).ok_or_else(|| format!("the first number in the field {field:?} is 1"));
        self.number(field)?.map(place).transpose()
    }

    fn proposal(&mut self, field: &str) -> Result<Motion, String> {
        let id = self.get::<String>(field)?.parse();
        id.map(Motion::Id).map_err(|error| format!("the field {field:?} is not the id of one: {error}"))
    }
}

#[cfg(test)]
mod tests {
    use folkmoot::Query;

    use super::*;
    use crate::command::{Command, TakeoverRoute};

    fn reference(line: &str) -> Option<String> {
        Request::parse(line).wishes.reference.map(|reference| reference.get().to_owned())
    }

    #[test]
    fn each_command_is_read_with_its_fields() {
        let say = |text: &str| Command::say(text);
        let history = |query| Command::History { query, period: None };
        let msg = Command::Msg { to: "bob".into(), text: "Hi".into(), may_wait: false, key: None, written_at: None };
        for (line, command) in [
            (r#"{"do":"say","text":"Hi"}"#, say("Hi")),
            (r#" {"text":"","do":"say"} "#, say("")),
            (r#"{"do":"say","text":"a\nb\u00e4","later":[1]}"#, say("a\nbä")),
            (r#"{"do":"msg","to":"bob","text":"Hi"}"#, msg),
            (r#"{"do":"members"}"#, Command::Members),
            (r#"{"do":"leader"}"#, Command::Leader),
            (r#"{"do":"status"}"#, Command::Status { is_current: false }),
            (r#"{"do":"leave"}"#, Command::Leave),
            (r#"{"do":"events"}"#, Command::Events),
            (r#"{"do":"history"}"#, history(Query::Last(20))),
            (r#"{"do":"history","last":3}"#, history(Query::Last(3))),
            (r#"{"do":"history","last":18446744073709551615}"#, history(Query::Last(10_000))),
            (r#"{"do":"history","from":7}"#, history(Query::From(Index::new(7).unwrap(), 10_000))),
            (r#"{"do":"search","words":"a b"}"#, Command::Search(Query::Search("a b".into(), 20, None))),
            (r#"{"do":"search","words":"a","query":"b*"}"#, Command::Search(Query::Matching("b*".into(), 20, None))),
            (r#"{"do":"search","words":"","last":1}"#, Command::Search(Query::Search(String::new(), 1, None))),
            (r#"{"do":"calc","expression":"1"}"#, Command::Calc { expression: "1".into() }),
            (r#"{"do":"propose","text":"tea?"}"#, Command::Propose { text: "tea?".into() }),
            (
                r#"{"do":"consent","proposal":"00000000-0000-0000-0000-0000000000ab:7"}"#,
                Command::Vote {
                    on: Motion::Id("00000000-0000-0000-0000-0000000000ab:7".parse().unwrap()),
                    consent: true,
                },
            ),
            (
                r#"{"do":"reject","proposal":"00000000-0000-0000-0000-0000000000ab:7"}"#,
                Command::Vote {
                    on: Motion::Id("00000000-0000-0000-0000-0000000000ab:7".parse().unwrap()),
                    consent: false,
                },
            ),
            (r#"{"do":"proposals"}"#, Command::Proposals),
            (
                r#"{"do":"takeover","lost":["bob"]}"#,
                Command::Takeover { lost: vec!["bob".into()], route: TakeoverRoute::AtLeader },
            ),
            (r#"{"do":"invite"}"#, Command::Invite { seconds: Some(86_400) }),
            (r#"{"do":"invite","seconds":60}"#, Command::Invite { seconds: Some(60) }),
            (r#"{"do":"remove","name":"bob"}"#, Command::Remove { name: "bob".into(), with_files: false }),
            (r#"{"do":"remove","name":"ana","files":true}"#, Command::Remove { name: "ana".into(), with_files: true }),
            (
                r#"{"do":"allow","id":"00000000-0000-0000-0000-0000000000ab"}"#,
                Command::Allow { peer: "00000000-0000-0000-0000-0000000000ab".parse().unwrap() },
            ),
        ] {
            assert_eq!(Request::parse(line).command, Ok(command.into()), "{line}");
        }
    }

    #[test]
    fn a_reference_comes_back_as_it_was_written() {
        for value in ["1", "null", "\"x\\u0041\"", "[1, {\"a\":[]}]", "12345678901234567890123", "1.10", "false"] {
            let line = format!(r#"{{"ref":{value},"do":"members"}}"#);
            assert_eq!(reference(&line).as_deref(), Some(value));
        }
        assert_eq!(reference(r#"{"do":"members"}"#), None);
    }

    #[test]
    fn the_text_of_the_console_is_for_those_who_ask_for_it() {
        for (line, shown) in [
            (r#"{"do":"members"}"#, false),
            (r#"{"do":"members","shown":false}"#, false),
            (r#"{"do":"members","shown":1}"#, false),
            (r#"{"do":"members","shown":true}"#, true),
        ] {
            let request = Request::parse(line);
            assert_eq!((request.wishes.shown, request.command), (shown, Ok(Command::Members.into())));
        }
    }

    #[test]
    fn what_is_no_command_is_refused_with_its_reference_where_it_has_one() {
        for (line, says) in [
            ("", "not a JSON object"),
            ("x", "not a JSON object"),
            ("[]", "not a JSON object"),
            ("3", "not a JSON object"),
            ("null", "not a JSON object"),
            ("{}{}", "not a JSON object"),
            (r#"{"do":"say","text":"Hi""#, "not a JSON object"),
            (r#"{"ref":7}"#, "\"do\""),
            (r#"{"ref":7,"do":5}"#, "\"do\""),
            (r#"{"ref":7,"do":"dance"}"#, "\"dance\""),
            (r#"{"ref":7,"do":"say","to":"bob","text":"psst"}"#, "goes to everyone"),
            (r#"{"ref":7,"do":"calc","expression":1}"#, "\"expression\""),
            (r#"{"ref":7,"do":"consent","proposal":"1"}"#, "\"proposal\""),
            (r#"{"ref":7,"do":"reject"}"#, "\"proposal\""),
            (r#"{"ref":7,"do":"say"}"#, "\"text\""),
            (r#"{"ref":7,"do":"say","text":null}"#, "\"text\""),
            (r#"{"ref":7,"do":"say","text":"\ud800"}"#, "\"text\""),
            (r#"{"ref":7,"do":"msg","text":"Hi"}"#, "\"to\""),
            (r#"{"ref":7,"do":"history","last":-1}"#, "\"last\""),
            (r#"{"ref":7,"do":"history","last":null}"#, "\"last\""),
            (r#"{"ref":7,"do":"history","from":0}"#, "\"from\""),
            (r#"{"ref":7,"do":"history","from":1,"last":1}"#, "exclude"),
            (r#"{"ref":7,"do":"search"}"#, "\"words\""),
            (r#"{"ref":7,"do":"search","words":"a","last":"all"}"#, "\"last\""),
            (r#"{"ref":7,"do":"invite","seconds":0}"#, "lasts for 1 to"),
            (r#"{"ref":7,"do":"remove"}"#, "\"name\""),
            (r#"{"ref":7,"do":"allow","id":"bob"}"#, "`bob` is not an id"),
            (r#"{"ref":7,"do":"takeover"}"#, "\"lost\""),
            (r#"{"ref":7,"do":"takeover","lost":"bob"}"#, "\"lost\""),
        ] {
            let message = Request::parse(line).command.unwrap_err().to_string();
            assert!(message.contains(says), "{line}: {message}");
            assert_eq!(reference(line).as_deref(), line.contains("ref").then_some("7"), "{line}");
        }
    }

    #[test]
    fn a_reference_as_deep_as_a_line_is_long_does_no_harm() {
        let value = format!("{}1{}", "[".repeat(500_000), "]".repeat(500_000));
        let line = format!(r#"{{"ref":{value},"do":"leave"}}"#);
        assert_eq!(reference(&line).as_deref(), Some(&*value));
        assert!(Request::parse(&format!(r#"{{"do":{value}}}"#)).command.is_err());
    }
}
