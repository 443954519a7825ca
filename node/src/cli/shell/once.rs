//! `folkmoot run --once`: a command that one member of the group runs for each key.

use std::process::Command;

use serde_json::{Value, json};

use super::find::find;
use crate::cli::options::Once;
use crate::cli::process::exit::Failure;
use crate::cli::stdio::stderr;
use crate::platform::job;
use crate::text::escape;

/// Claims the key, and runs the command if the claim is the first. Returns the command's exit code, or else 0.
///
/// # Errors
///
/// No member answers, nobody was named, or the command cannot be started.
pub(crate) fn run(Once { key, target, command }: Once) -> Result<u8, Failure> {
    // A machine that lacks the command must not use up the key.
    let failed = |source| Failure::Command { program: command.program.clone(), source };
    job::find(&command.program).map_err(failed)?;
    let mut member = find(&target)?;
    let claim = member.ask(&json!({ "do": "once", "key": key }))?.reply()?;
    if claim["won"] != true {
        stderr::write(&escape(&format!("`{key}` is not run here: {}", describe(&claim))));
        return Ok(0);
    }
    let ended = job::run_to_end(Command::new(&command.program).args(&command.arguments)).map_err(failed);
    let finish = json!({ "do": "finish", "code": ended.as_ref().ok(), "withdraw": ended.is_err() });
    if !member.ask(&finish).is_ok_and(|answer| answer.fields["confirmed"] == true) && ended.is_ok() {
        stderr::write("the command has ended, but the group has not confirmed that yet; nobody will repeat it");
    }
    ended
}

/// Says who has a key, and what has become of the run.
fn describe(run: &Value) -> String {
    let [runner, since] = ["runner", "since"].map(|field| run[field].as_str().unwrap_or_default());
    let fate = match run["state"].as_str() {
        Some("running") => "is still running it".into(),
        Some("finished") => format!("it ended with {}", run["code"]),
        _ => "vanished before its end, so it may be half done".into(),
    };
    format!("{runner} began it at {since}, and {fate}")
}
