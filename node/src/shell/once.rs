//! `folkmoot run --once`: a command that one member of the group runs for each key.

use std::convert::Infallible;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use folkmoot::text::escape;
use serde_json::{Value, json};

use super::find::{find, through_restart};
use super::member::Member;
use crate::command::wire::{Claimed, Concluded, Run, RunState};
use crate::options::Once;
use crate::platform::job;
use crate::process::exit::Failure;
use crate::settings::place::Target;
use crate::stdio::stderr;

/// The time between two looks at the connection while the command runs.
const WATCH_INTERVAL: Duration = Duration::from_millis(500);

/// Claims the key, and runs the command if the claim is the first. Returns the command's exit code, or else 0.
///
/// # Errors
///
/// No member answers, nobody was named, or the command cannot be started.
pub(crate) fn run(Once { key, target, command, signal }: Once) -> Result<u8, Failure> {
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
    let resume = json!({ "do": "resume", "key": key, "claim": claim });
    let ended = thread::scope(|scope| {
        let (_running, ended) = mpsc::channel();
        // Without this thread, the run only looks lost between a restart of the member and its own end.
        let _ = thread::Builder::new().spawn_scoped(scope, || stay_attached(&mut member, &resume, ended));
        job::run_to_end(&command.program, &command.arguments, signal).map_err(failed)
    });
    let finish = json!({ "do": "finish", "code": ended.as_ref().ok(), "withdraw": ended.is_err() });
    let is_confirmed = member
        .ask_patiently(&finish, || find(&target))
        .map(|answer| answer.reply().is_ok_and(|end: Concluded| end.is_confirmed()));
    if let Ok(code) = ended {
        let again = json!({ "do": "finish", "code": code, "key": key, "claim": claim });
        // A member that is leaving answers, but may not live to log the end.
        let answered = is_confirmed.ok().filter(|is_confirmed| *is_confirmed || !has_left(&mut member));
        if !answered.unwrap_or_else(|| claim.is_some() && report_again(&again, &target)) {
            stderr::write("the command has ended, but the group has not confirmed that yet; nobody will repeat it");
        }
    }
    ended
}

/// Tells the member after each restart that the run goes on, until the other end of `ended` is dropped.
#[expect(clippy::needless_pass_by_value, reason = "a receiver cannot be shared between threads")]
fn stay_attached(member: &mut Member, resume: &Value, ended: Receiver<Infallible>) {
    while ended.recv_timeout(WATCH_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if member.is_gone()
            && let Ok(mut next) = Member::connect(member.path())
            && next.ask(resume).is_ok_and(|answer| answer.check().is_ok())
        {
            *member = next;
        }
    }
}

fn has_left(member: &mut Member) -> bool {
    member.ask(&json!({ "do": "leader" })).and_then(|answer| answer.check()).is_err()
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
