//! The command line of `folkmoot lock`.
//!
//! `folkmoot lock mail -- sync-mail` runs a command while no other host of the group holds the lock `mail`. The doc
//! comments of [`LockArguments`] are its help. [`LockArguments::with()`] checks the name and the times by the library's
//! own rules, so that a mistake shows before a member is asked, and describes the command as a job that is never
//! restarted. `shell/lock.rs` carries it out.

use std::time::Duration;

use folkmoot::LockOptions;
use structopt::StructOpt;

use super::help::{HELP_WIDTH, SETTINGS};
use super::run::{CommandLine, Job, Restart};
use super::target::TargetOptions;
use super::values::{running_time, seconds, stopping_time, time_limit};
use crate::platform::orders::Leftovers;
use crate::settings::place::Target;

const MORE: &str = "\
EXAMPLES:
    folkmoot lock mail -- sync-mail            wait for the lock, then run
    folkmoot lock mail --no-wait -- sync-mail  give up if the lock is held

EXIT CODES:
    That of CMD, or 128 + n if signal n ended it
    1-4  as for `folkmoot status`
    75   with --no-wait or --wait, the lock did not become free
    76   the lock was lost or revoked, and CMD was stopped
    77   CMD ended with 0, but processes that it left had to be stopped
    124  CMD was stopped after --max-time
    126  CMD cannot be run
    127  CMD was not found";

/// A command that runs under a named lock.
#[derive(Debug)]
pub(crate) struct Locked {
    pub(crate) name: String,
    /// Without it, the member chooses one that suits its group.
    pub(crate) ttl: Option<Duration>,
    /// The longest wait for the lock, which is zero with `--no-wait`.
    pub(crate) wait: Option<Duration>,
    pub(crate) max_time: Option<Duration>,
    pub(crate) is_interactive: bool,
    pub(crate) target: Target,
    pub(crate) job: Job,
}

/// Waits for a named lock, runs a command without a shell, and releases the lock. It asks the member on this machine, which
/// needs --locks. CMD gets FOLKMOOT_FENCE, stdin and the terminal
#[derive(StructOpt)]
#[structopt(
    usage = "folkmoot lock NAME [OPTIONS] -- CMD...",
    after_help = MORE,
    global_settings = &SETTINGS,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
pub(super) struct LockArguments {
    /// The name of the lock, in which case matters
    #[structopt(value_name = "NAME")]
    lock: Option<String>,

    /// How long the lock lasts if its member cannot renew it, from 1s to 24h [default: 5s, or three times the
    /// member's --timeout if that is longer]
    #[structopt(long, value_name = "S", parse(try_from_str = seconds))]
    ttl: Option<Duration>,

    /// The time from SIGTERM to SIGKILL, for which the next holder waits. Processes that CMD leaves behind
    /// first get as long to finish [default: 2s]
    #[structopt(long, value_name = "S", parse(try_from_str = stopping_time))]
    stop_after: Option<Duration>,

    /// Exit with 75 if somebody holds the lock
    #[structopt(long)]
    no_wait: bool,

    /// Exit with 75 if the lock is not granted within this time, such as 10m [default: no limit]
    #[structopt(long, value_name = "DURATION", parse(try_from_str = time_limit), conflicts_with = "no-wait")]
    wait: Option<Duration>,

    /// Stop CMD once it has run for this long, such as 2h, and exit with 124 [default: no limit]
    #[structopt(long, value_name = "DURATION", parse(try_from_str = running_time))]
    max_time: Option<Duration>,

    /// Let processes that CMD leaves behind, such as a daemon, run on without the lock
    #[structopt(long)]
    leave_running: bool,

    /// Give CMD the terminal's stdin even in the background, where a question then fails with 149 instead of
    /// getting no answer
    #[structopt(long)]
    interactive: bool,

    #[structopt(flatten)]
    target: TargetOptions,
}

impl LockArguments {
    pub(super) fn with(self, command: CommandLine) -> Result<Locked, String> {
        let Self { lock, ttl, stop_after, no_wait, wait, max_time, leave_running, interactive, target } = self;
        let name = lock.ok_or("the name of the lock is missing")?;
        let mut options = LockOptions::default();
        options.ttl = ttl.unwrap_or(options.ttl);
        options.stop_after = stop_after.unwrap_or(options.stop_after);
        options.terms(&name, "").map_err(|refusal| refusal.to_string())?;
        let leftovers = if leave_running { Leftovers::Leave } else { Leftovers::Await };
        let job = Job { command, restart: Restart::Never, stop_after: options.stop_after, leftovers };
        let wait = wait.or(no_wait.then_some(Duration::ZERO));
        Ok(Locked { name, ttl, wait, max_time, is_interactive: interactive, target: target.into(), job })
    }
}
