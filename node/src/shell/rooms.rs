//! What the shell checks before it gives a command that concerns rooms.

use serde_json::{Value, json};

use super::answer::Answer;
use super::member::Member;
use crate::process::exit::Failure;

const TOO_OLD: &str = "nothing was done: this member is too old for rooms, reactions and edits, so upgrade it";

/// Fails unless the member knows rooms. An older one ignores the field `room`, and would succeed in the wrong room.
/// With `json`, the refusal is printed like any other.
pub(super) fn require(member: &mut Member, json: bool) -> Result<(), Failure> {
    let mut answer = member.ask(&json!({ "do": "room", "name": "main" }))?;
    if answer.is_unknown_command() {
        answer = Answer::unknown_command(TOO_OLD);
    }
    answer.require(json)
}

/// Returns true if only a member that knows rooms can carry out this command.
pub(super) fn are_needed(name: &str, fields: &Value) -> bool {
    fields.get("room").is_some() || ["room", "react", "unreact", "ack", "edit"].contains(&name)
}

/// Refuses the arguments that a command's action has no use for, which clap cannot express.
pub(super) fn check_arguments(name: &str, fields: &Value) -> Result<(), Failure> {
    let has = |field| fields.get(field).is_some();
    let why = match name {
        "hook" if has("room") && !has("new") && !has("move") => "only `hook add` and `hook move` take --room",
        "hook" if has("list") => "`hook list` takes no name",
        "room" if fields["list"].is_string() => "`room list` takes no name",
        "room" if has("topic") && !has("new") => "name one room at a time; only `room add` takes a topic",
        _ => return Ok(()),
    };
    Err(Failure::Arguments(why.into()))
}
