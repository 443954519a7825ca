//! `--host-check` and `--job-check`: shell commands as the member's checks.
//!
//! An operator can supply a test of whether this machine is fit to run the leader's job, and one of whether the running
//! job is well, such as `curl -f localhost/health`. The member only knows checks as functions that pass or give a
//! reason. This file wraps each command in such a function, in which exit code 0 passes.

use std::sync::atomic::{AtomicBool, Ordering};

use folkmoot::Config;
use folkmoot::internal::{Check, Checks};
use folkmoot::text::escape;
use tracing::warn;

use crate::platform;
use crate::process::exit::Failure;
use crate::settings::CheckCommands;
use crate::settings::place::Place;

const LOG_TARGET: &str = "node::cli::start::checks";

/// Returns the checks.
///
/// # Errors
///
/// This system has no shell, so that they could only fail.
pub(super) fn of(
    CheckCommands { host, job }: CheckCommands,
    config: &Config,
    control: &Place,
) -> Result<Checks, Failure> {
    if host.is_some() || job.is_some() {
        platform::job::find("/bin/sh".as_ref())
            .map_err(|source| Failure::Command { program: "/bin/sh".into(), source })?;
    }
    let mut variables = vec![("FOLKMOOT_NAME", config.name.to_string()), ("FOLKMOOT_GROUP", config.group.clone())];
    if let Place::At(path) = control {
        variables.extend(std::path::absolute(path).map(|path| ("FOLKMOOT_CONTROL", path.display().to_string())));
    }
    Ok(Checks {
        host: host.map(|command| check("host", command, variables.clone())),
        job: job.map(|command| check("job", command, variables)),
    })
}

/// The group learns only the exit code, because the output may hold secrets. That goes to this member's log, once for each
/// row of failures.
fn check(kind: &'static str, command: String, variables: Vec<(&'static str, String)>) -> Check {
    let is_failing = AtomicBool::new(false);
    Check::new(move |deadline| {
        let (code, stderr) =
            platform::job::run_check(&command, &variables, deadline).map_err(|error| error.to_string())?;
        let was_failing = is_failing.swap(code != Some(0), Ordering::Relaxed);
        let reason = match code {
            Some(0) => return Ok(()),
            Some(126) => "exit code 126: not executable".into(),
            Some(127) => "exit code 127: command not found".into(),
            Some(code) => format!("exit code {code}"),
            None => "killed after --check-interval".into(),
        };
        if !was_failing && !stderr.trim_ascii().is_empty() {
            warn!(
                target: LOG_TARGET,
                "the {kind} check failed ({reason}), and said: {}",
                escape(&String::from_utf8_lossy(stderr.trim_ascii()))
            );
        }
        Err(reason)
    })
}
