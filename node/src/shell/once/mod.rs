//! `folkmoot run --once`: a command that one member of the group runs for each key.
//!
//! Suppose that cron starts `folkmoot run --once backup-2026-12-30 -- ./backup.sh` on three hosts. Each asks its local
//! member to claim the key, and the first claim in the group's log wins. That process runs the command and reports its
//! exit code. The other two exit with 0, unless the run is known to have failed.
//!
//! The promise is at most once. So the key is given back only if the command has certainly not begun. If its end is
//! unknown, the run counts as lost, and nobody repeats it. The command does not depend on the member, which may restart
//! while it runs.

mod claim;
mod report;

use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::time::Duration;
use std::{io, thread};

use folkmoot::text::escape;
use serde_json::{Value, json};
use transport::clock::uptime;

pub(crate) use self::report::report_late;
use super::member::Member;
use crate::command::wire::{Claimed, Run, RunState};
use crate::options::Once;
use crate::platform::job;
use crate::platform::orders::{ForegroundEnd, ForegroundOutcome};
use crate::process::exit::Failure;
use crate::stdio::stderr;

/// The time between two looks at the connection while the command runs.
const WATCH_INTERVAL: Duration = Duration::from_millis(500);

/// Claims the key, and runs the command if the claim is the first. Returns the command's exit code, or else 0.
///
/// # Errors
///
/// No member answers, nobody was named, the key's run has failed elsewhere, or the command cannot be started or runs
/// for too long.
pub(crate) fn run(Once { key, target, command, terms, wait, is_quiet }: Once) -> Result<u8, Failure> {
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
        return skip(&key, rival, is_quiet);
    }
    let began = uptime();
    let resume = json!({ "do": "resume", "key": key, "claim": claim });
    let mut has_begun = false;
    let ended = thread::scope(|scope| {
        let (running, progress) = mpsc::channel();
        // Without this thread, the group only hears of the run at its end.
        let _ = thread::Builder::new().spawn_scoped(scope, || stay_attached(&mut member, &resume, progress));
        job::run_to_end(&command.program, &command.arguments, terms, || {
            has_begun = true;
            let _ = running.send(());
        })
    });
    let ForegroundOutcome { end, output } = match ended {
        Ok(outcome) => outcome,
        // Its end is unknown, so the run is lost.
        Err(error) if has_begun => return Err(failed(error)),
        Err(error) => {
            let withdrawal = json!({ "do": "finish", "withdraw": true, "failed": cannot_start(&error) });
            report::end(member, withdrawal, &key, claim, wait);
            return Err(failed(error));
        }
    };
    let result = match end {
        ForegroundEnd::Exited(code) => Ok(code),
        ForegroundEnd::Stopped => Err(Failure::MaxTime),
        // It may still be running, so this run is lost too.
        ForegroundEnd::Unstoppable => return Err(Failure::Unstoppable),
    };
    let code = result.as_ref().map_or_else(Failure::code, |code| *code);
    // The report may reach the member hours later, so only this process knows the duration.
    let duration = uptime().saturating_sub(began);
    let mut finish = json!({ "do": "finish", "code": code, "duration_ms": duration.as_millis() as u64 });
    if let Some(output) = output {
        finish["output"] = output.into();
    }
    if !report::end(member, finish, &key, claim, wait) {
        stderr::write("the command has ended, but the group has not confirmed that yet; nobody will repeat it");
    }
    result
}

/// Ends a call whose key somebody else has.
fn skip(key: &str, rival: Option<Run>, is_quiet: bool) -> Result<u8, Failure> {
    let has_failed = rival.as_ref().is_some_and(|run| run.code.is_some_and(|code| code != 0));
    let why = rival.map_or_else(|| "somebody else has claimed it".into(), describe);
    let news = format!("`{key}` is not run here: {why}");
    // In `run --once migrate-42 -- migrate && start-app`, the app must not start after a failed migration.
    if has_failed {
        return Err(Failure::RunFailed(news));
    }
    if !is_quiet {
        stderr::write(&escape(&news));
    }
    Ok(0)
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
