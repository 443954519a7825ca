//! `folkmoot run --once`: a command that one member of the group runs for each key.

use folkmoot::text::escape;
use serde_json::{Value, json};

use super::find::{find, through_restart};
use crate::command::wire::{Claimed, Concluded, Run, RunState};
use crate::options::Once;
use crate::platform::job;
use crate::process::exit::Failure;
use crate::settings::place::Target;
use crate::stdio::stderr;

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
    let Claimed { claim, rival, won } =
        member.ask_patiently(&json!({ "do": "once", "key": key }), || find(&target))?.reply()?;
    if !won {
        let why = rival.map_or_else(|| "somebody else has claimed it".into(), describe);
        stderr::write(&escape(&format!("`{key}` is not run here: {why}")));
        return Ok(0);
    }
    let ended = job::run_to_end(&command.program, &command.arguments).map_err(failed);
    let finish = json!({ "do": "finish", "code": ended.as_ref().ok(), "withdraw": ended.is_err() });
    let is_confirmed = member
        .ask_patiently(&finish, || find(&target))
        .map(|answer| answer.reply().is_ok_and(|end: Concluded| end.is_confirmed()));
    if let Ok(code) = ended {
        let again = json!({ "do": "finish", "code": code, "key": key, "claim": claim });
        if !is_confirmed.unwrap_or_else(|_| claim.is_some() && report_again(&again, &target)) {
            stderr::write("the command has ended, but the group has not confirmed that yet; nobody will repeat it");
        }
    }
    ended
}

/// Reports the end of a run to the member that has replaced the one which claimed it. Returns true if that is confirmed.
fn report_again(finish: &Value, target: &Target) -> bool {
    through_restart(|| find(target)?.ask_patiently(finish, || find(target))?.reply())
        .is_ok_and(|end: Concluded| end.is_confirmed())
}

/// Says who has a key, and what has become of the run.
fn describe(Run { code, runner, since, state }: Run) -> String {
    let fate = match (state, code) {
        (RunState::Running, _) => "is still running it".into(),
        (RunState::Finished, Some(code)) => format!("it ended with {code}"),
        _ => "vanished before its end, so it may be half done or still running".into(),
    };
    format!("{runner} began it at {since}, and {fate}")
}
