//! The command line of `folkmoot lock`.

use std::time::Duration;

use folkmoot::LockOptions;
use structopt::StructOpt;

use super::help::{HELP_WIDTH, SETTINGS};
use super::run::{CommandLine, Job, Restart};
use super::target::TargetOptions;
use super::values::{seconds, stopping_time};
use crate::settings::place::Target;

const EXIT_CODES: &str = "\
EXIT CODES:
    That of CMD, or 128 + n if signal n ended it
    1-4  as for `folkmoot status`
    75   with --no-wait, somebody holds the lock
    76   the lock was lost, and CMD was stopped
    126  CMD cannot be run
    127  CMD was not found";

/// A command that runs under a named lock.
#[derive(Debug)]
pub(crate) struct Locked {
    pub(crate) name: String,
    pub(crate) options: LockOptions,
    pub(crate) target: Target,
    pub(crate) job: Job,
}

/// Waits for a named lock, runs a command without a shell, and releases the lock. It asks the member on this machine, which
/// needs --locks. CMD gets FOLKMOOT_FENCE, and stdin unless that is a terminal
#[derive(StructOpt)]
#[structopt(
    usage = "folkmoot lock NAME [OPTIONS] -- CMD...",
    after_help = EXIT_CODES,
    global_settings = &SETTINGS,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
pub(super) struct LockArguments {
    /// The name of the lock, in which case matters
    #[structopt(value_name = "NAME")]
    lock: Option<String>,

    /// How long the lock lasts if its member cannot renew it, from 1s to 24h [default: 5s]
    #[structopt(long, value_name = "S", parse(try_from_str = seconds))]
    ttl: Option<Duration>,

    /// The time from SIGTERM to SIGKILL, for which the next holder waits [default: 2s]
    #[structopt(long, value_name = "S", parse(try_from_str = stopping_time))]
    stop_after: Option<Duration>,

    /// Exit with 75 if somebody holds the lock
    #[structopt(long)]
    no_wait: bool,

    #[structopt(flatten)]
    target: TargetOptions,
}

impl LockArguments {
    pub(super) fn with(self, command: CommandLine) -> Result<Locked, String> {
        let Self { lock, ttl, stop_after, no_wait, target } = self;
        let (name, mut options) = (lock.ok_or("the name of the lock is missing")?, LockOptions::default());
        options.ttl = ttl.unwrap_or(options.ttl);
        (options.stop_after, options.waits) = (stop_after.unwrap_or(options.stop_after), !no_wait);
        options.terms(&name, "").map_err(|refusal| refusal.to_string())?;
        let job = Job { command, restart: Restart::Never, stop_after: options.stop_after };
        Ok(Locked { name, options, target: target.into(), job })
    }
}
