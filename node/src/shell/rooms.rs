//! What the shell checks before it gives a command that concerns rooms.
//!
//! The actions of a command share one set of arguments, so the parser accepts `folkmoot hook revoke ci --room ops`,
//! where the room means nothing. Such a line is refused here, before the running member is asked.

use serde_json::Value;

use crate::process::exit::Failure;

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
