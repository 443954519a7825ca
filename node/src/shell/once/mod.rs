//! `folkmoot run --once`: a command that one member of the group runs for each key.

mod claim;
mod report;

use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;
use std::{io, thread};

use folkmoot::text::escape;
use serde_json::{Value, json};

pub(crate) use self::report::report_late;
use super::member::Member;
use crate::command::wire::{Claimed, Run, RunState};
use crate::options::Once;
use crate::platform::job;
use crate::process::exit::Failure;
use crate::stdio::stderr;

/// The time between two looks at the connection while the command runs.
const WATCH_INTERVAL: Duration = Duration::from_millis(500);

/// Claims the key, and runs the command if the claim is the first. Returns the command's exit code, or else 0.
///
/// # Errors
///
/// No member answers, nobody was named, or the command cannot be started.
pub(crate) fn run(Once { key, target, command, signal, wait }: Once) -> Result<u8, Failure> {
    // A crontab or a variable from Windows leaves a carriage return. Released keys are taken as they are, so only warn.
    if key.trim() != key {
        stderr::write(&format!(
            "the key {key:?} begins or ends with white space, so it is not the key {:?}",
            key.trim()
        ));
    }
    let failed = |source| Failure::Command { program: command.program.clone(), source };
    // A machine that lacks the command must not use up the key.
    if let Err(error) = job::find(&command.program) {
        if let Ok(member) = claim::reach(&target, wait) {
            report::miss(member.path(), &key, &cannot_start(&error));
        }
        return Err(failed(error));
    }
    let (mut member, Claimed { claim, rival, won }) = claim::claim(&key, &target, wait)?;
    if !won {
        let why = rival.map_or_else(|| "somebody else has claimed it".into(), describe);
        stderr::write(&escape(&format!("`{key}` is not run here: {why}")));
        return Ok(0);
    }
    let resume = json!({ "do": "resume", "key": key, "claim": claim });
    let mut has_begun = false;
    let ended = thread::scope(|scope| {
        let (running, progress) = mpsc::channel();
        // Without this thread, the group only hears of the run at its end.
        let _ = thread::Builder::new().spawn_scoped(scope, || stay_attached(&mut member, &resume, progress));
        job::run_to_end(&command.program, &command.arguments, signal, || {
            has_begun = true;
            let _ = running.send(());
        })
    });
    let finish = match &ended {
        Ok(code) => json!({ "do": "finish", "code": code }),
        // Its end is unknown, so the run is lost.
        Err(_) if has_begun => return ended.map_err(failed),
        Err(error) => json!({ "do": "finish", "withdraw": true, "failed": cannot_start(error) }),
    };
    if !report::end(member, finish, &key, claim, wait) && has_begun {
        stderr::write("the command has ended, but the group has not confirmed that yet; nobody will repeat it");
    }
    ended.map_err(failed)
}

/// Tells the member that the run has begun, and after each restart that it goes on. `progress` has a message at the start
/// of the command, and closes at its end.
#[expect(clippy::needless_pass_by_value, reason = "a receiver cannot be shared between threads")]
fn stay_attached(member: &mut Member, resume: &Value, progress: Receiver<()>) {
    if progress.recv().is_ok() {
        let _ = member.ask(&json!({ "do": "alive" }));
    }
    while progress.recv_timeout(WATCH_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if member.is_gone()
            && let Ok(mut next) = Member::connect(member.path())
        {
            // A slow member may yet resume the run, and would take the end of that connection for its loss.
            if !next.ask(resume).is_ok_and(|answer| answer.check().is_err()) {
                *member = next;
            }
        }
    }
}

fn cannot_start(error: &io::Error) -> String {
    format!("its command cannot start: {error}")
}

/// Says who has a key, and what has become of the run.
fn describe(Run { code, runner, since, state }: Run) -> String {
    let fate = match (state, code) {
        (RunState::Running, _) => "is still running it".into(),
        (RunState::Finished, Some(code)) => format!("it ended with {code}"),
        _ => "vanished before its end, so it may be half done or still running".into(),
    };
    let runner = runner.as_deref().unwrap_or("somebody");
    format!("{runner} began it at {since}, and {fate}")
}
