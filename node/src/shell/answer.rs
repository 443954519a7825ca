//! A line from a member, kept whole for `--json`, and read as one of the types in [`wire`](crate::command::wire).
//!
//! A subcommand such as `folkmoot status` gets lines of JSON from a running member, which may be of another version. If
//! it parsed a line and wrote it out again, a script would lose the fields that this version does not know. So an
//! [`Answer`] keeps the text, and parses only the fields that all lines have. Each caller then reads what it needs with
//! [`Answer::reply()`], which turns the member's refusal into an error.

use std::io;

use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use crate::command::wire::{Failed, Kind};
use crate::process::exit::{AskError, Failure};
use crate::stdio::stdout;

/// The answer to a command, or an event that comes before it.
#[derive(Debug, Deserialize)]
#[serde(try_from = "Box<RawValue>")]
pub(super) struct Answer {
    /// The line as the member wrote it.
    pub(super) line: String,
    pub(super) kind: Kind,
    /// The `ref` of the command, or null.
    pub(super) reference: Value,
    pub(super) at: Option<String>,
}

impl Answer {
    /// Reads the fields that all lines have.
    pub(super) fn parse(line: String) -> Result<Self, AskError> {
        #[derive(Deserialize)]
        struct Head {
            event: Kind,
            #[serde(default, rename = "ref")]
            reference: Value,
            at: Option<String>,
        }
        let Head { event, reference, at } = serde_json::from_str(&line).map_err(io::Error::from)?;
        Ok(Self { line, kind: event, reference, at })
    }

    /// Takes a line that this process has made in the member's place.
    pub(super) fn of(line: String) -> Self {
        Self::parse(line).expect("this program's own lines have an event")
    }

    /// Fails if a preliminary question was refused. With `json`, the refusal is printed like any other.
    pub(super) fn require(&self, json: bool) -> Result<(), Failure> {
        if json && self.failed().is_some() {
            stdout::print(&self.line)?;
        }
        Ok(self.check()?)
    }

    /// Returns the fields of a reply.
    ///
    /// # Errors
    ///
    /// The member refused the command, or the line lacks those fields.
    pub(super) fn reply<'a, T: Deserialize<'a>>(&'a self) -> Result<T, AskError> {
        self.check()?;
        self.fields()
    }

    /// Fails if the member refused the command.
    pub(super) fn check(&self) -> Result<(), AskError> {
        if self.kind != Kind::Error {
            return Ok(());
        }
        let Failed { code, message, .. } = self.fields()?;
        Err(AskError::Refused { code, message })
    }

    /// Returns the fields of a line of any kind.
    pub(super) fn fields<'a, T: Deserialize<'a>>(&'a self) -> Result<T, AskError> {
        Ok(serde_json::from_str(&self.line).map_err(io::Error::from)?)
    }

    /// Returns the error, if the line is one.
    pub(super) fn failed(&self) -> Option<Failed> {
        if self.kind == Kind::Error { self.fields().ok() } else { None }
    }

    /// Returns true if the member has refused for the time being, as it does while it catches up.
    pub(super) fn is_busy(&self) -> bool {
        self.failed().is_some_and(|failed| failed.code == "busy")
    }
}

impl TryFrom<Box<RawValue>> for Answer {
    type Error = AskError;

    fn try_from(line: Box<RawValue>) -> Result<Self, AskError> {
        Self::parse(line.get().into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::json::{Request, failure};
    use crate::command::wire::Cause;

    #[test]
    fn a_member_gives_the_cause_beside_the_released_code() {
        for (line, cause) in [(r#"{"do":"dance"}"#, Some(Cause::UnknownCommand)), (r#"{"do":"say"}"#, None)] {
            let Request { wishes, command } = Request::parse(line);
            let failed = Answer::of(failure(&wishes, &command.unwrap_err().into())).failed().unwrap();
            assert_eq!(failed.code, "bad_command");
            assert_eq!(failed.cause, cause);
        }
    }
}
