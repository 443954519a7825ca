//! What the shell checks before it sends a field that changes a command's meaning.

use serde_json::json;

use super::answer::Answer;
use super::member::Member;
use crate::command::wire::Versions;
use crate::process::exit::Failure;

/// The releases that would take `upgrade --to` for a plain `upgrade`, and `remove --lost` for a plain `remove`.
const IGNORING: [&str; 4] = ["0.1.0", "0.1.1", "0.1.2", "0.1.3"];

const TOO_OLD: &str = "needs version 0.1.4 or later at this member, so upgrade and restart it";

/// Fails unless the member is known to understand an option that came with version 0.1.4.
pub(super) fn require_option(option: &str, member: &mut Member, json: bool) -> Result<(), Failure> {
    let status = member.ask(&json!({ "do": "status" }))?;
    status.require(json)?;
    let Versions { name, versions } = status.reply()?;
    match versions.get(&name) {
        Some(version) if !IGNORING.contains(&version.as_str()) => Ok(()),
        _ => Answer::unknown_command(&format!("nothing has changed: {option} {TOO_OLD}")).require(json),
    }
}
