//! What the shell checks before `upgrade --to`.

use serde_json::json;

use super::answer::Answer;
use super::member::Member;
use crate::command::wire::Versions;
use crate::process::exit::Failure;

/// The releases that would ignore the level, and raise the group as far as they can, with no way back.
const IGNORING: [&str; 4] = ["0.1.0", "0.1.1", "0.1.2", "0.1.3"];

const TOO_OLD: &str =
    "nothing has changed: --to needs version 0.1.4 or later at this member, so upgrade and restart it";

/// Fails unless the member is known to stop at the level that it is given.
pub(super) fn require_goals(member: &mut Member, json: bool) -> Result<(), Failure> {
    let status = member.ask(&json!({ "do": "status" }))?;
    status.require(json)?;
    let Versions { name, versions } = status.reply()?;
    match versions.get(&name) {
        Some(version) if !IGNORING.contains(&version.as_str()) => Ok(()),
        _ => Answer::unknown_command(TOO_OLD).require(json),
    }
}
