//! The command line of `folkmoot run`.
//!
//! The command has two forms. With `--on-leader`, it starts a member, and runs a [`Job`] for as long as that member
//! leads. With `--once KEY`, it starts none, but asks a running member whether this host is the first to claim the key,
//! which is a [`Once`].
//!
//! The two take different options, so each has its own parser, and [`HELP`] is written by hand to cover both. The
//! command behind `--` is taken off before parsing, so that its options are never mistaken for this program's.

use std::ffi::OsString;
use std::str::FromStr;
use std::time::Duration;

use folkmoot::RunKey;
use group::service::MAX_CLAIM_WAIT;
use structopt::StructOpt;
use structopt::clap::AppSettings;

use super::arguments::Arguments;
use super::help::HELP_WIDTH;
use super::target::TargetOptions;
use super::values::{running_time, stopping_time, time_limit};
use crate::platform::orders::{Foreground, Leftovers, SignalScope};
use crate::settings::place::Target;

/// The time between SIGTERM and SIGKILL without `--stop-after`.
pub(super) const STOP_AFTER: Duration = Duration::from_secs(2);

pub(super) const HELP: &str = "\
Runs a command on one machine of a group with --voters, without a shell.

USAGE:
    folkmoot run --on-leader [--restart WHEN] [options of a member] -- CMD...
    folkmoot run --once KEY [--wait TIME] [--max-time TIME] [OPTIONS] -- CMD...

OPTIONS:
    --on-leader       Start a member, and run CMD while it holds the lease. CMD
                      gets FOLKMOOT_FENCE, FOLKMOOT_NAME, FOLKMOOT_GROUP and
                      FOLKMOOT_CONTROL. `folkmoot --help` has the other options
    --restart <WHEN>  When CMD starts again: always (best for a service),
                      on-failure (after a success, stay without work) or never
                      (leave the group). After three quick failures another
                      member tries [default: on-failure]
    --host-check <C>  Lead only while this shell command succeeds
    --job-check <C>   Move CMD to another member if this one keeps failing
    --stop-after <S>  The time from SIGTERM to SIGKILL [default: 2]
    --once <KEY>      Ask the member on this machine, and run CMD unless
                      somebody in the group has had this key. Choose the member
                      with --control, --member or --group
    --config <FILE>   The member's settings, as `folkmoot init` writes them
    --wait <TIME>     With --once, wait this long for the member and a quorum,
                      such as 10m, up to 1h [default: about 5s]
    --max-time <TIME> With --once, stop CMD once it has run for this long, such
                      as 2h, and exit with 124 [default: no limit]
    --quiet           With --once, say nothing if somebody else has the key,
                      unless that run has failed
    --record-output   With --once, keep the last 2 KiB of stderr if CMD fails.
                      Every member can read them with `folkmoot runs KEY`
    --signal <WHOM>   With --once, who gets signals: staged (CMD's first
                      process, and the rest once that has ended), all or first
                      [default: staged]

EXAMPLES:
    folkmoot run --on-leader --restart always --config ops.env -- ./job.sh
            start this on every host, and job.sh runs on one of them at a time
    folkmoot run --once backup-2026-12-30 -- ./backup.sh
            run this on every host, and only one of them runs backup.sh

EXIT CODES:
    That of CMD, or 128 + n if signal n ended it
    0    stopped while waiting for the lead, or another member had the key
    1    another member had the key, and its run has failed
    1-7  as for a member, or for `folkmoot status` with --once
    124  CMD was stopped after --max-time
    126  CMD cannot be run
    127  CMD was not found";

/// A program with its arguments.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct CommandLine {
    pub(crate) program: OsString,
    pub(crate) arguments: Vec<OsString>,
}

/// A command that runs while its member leads.
#[derive(Clone, Debug)]
pub(crate) struct Job {
    pub(crate) command: CommandLine,
    pub(crate) restart: Restart,
    pub(crate) stop_after: Duration,
    pub(crate) leftovers: Leftovers,
}

/// The ends of a job after which it starts again.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Restart {
    Never,
    #[default]
    OnFailure,
    Always,
}

/// A command that one member of the group runs for each key.
#[derive(Debug)]
pub(crate) struct Once {
    pub(crate) key: String,
    pub(crate) target: Target,
    pub(crate) command: CommandLine,
    pub(crate) terms: Foreground,
    /// How long to wait for the member and a quorum. It is zero without `--wait`.
    pub(crate) wait: Duration,
    pub(crate) is_quiet: bool,
}

#[derive(StructOpt)]
pub(super) struct JobArguments {
    #[structopt(long = "on-leader")]
    _on_leader: bool,

    #[structopt(long, value_name = "WHEN")]
    pub(super) restart: Option<Restart>,

    #[structopt(flatten)]
    pub(super) member: Arguments,
}

#[derive(StructOpt)]
#[structopt(global_setting = AppSettings::StrictUtf8, global_setting = AppSettings::DisableVersion, set_term_width = HELP_WIDTH)]
pub(super) struct OnceArguments {
    #[structopt(long, value_name = "KEY", validator = |key| key.parse::<RunKey>().map(drop).map_err(|why| why.to_string()))]
    once: Option<String>,

    #[structopt(long, value_name = "WHOM", parse(try_from_str = signal_scope))]
    signal: Option<SignalScope>,

    #[structopt(long, value_name = "DURATION", parse(try_from_str = time_limit))]
    wait: Option<Duration>,

    #[structopt(long, value_name = "DURATION", parse(try_from_str = running_time))]
    max_time: Option<Duration>,

    #[structopt(long, value_name = "S", parse(try_from_str = stopping_time))]
    stop_after: Option<Duration>,

    #[structopt(long)]
    quiet: bool,

    #[structopt(long)]
    record_output: bool,

    #[structopt(flatten)]
    target: TargetOptions,
}

impl OnceArguments {
    pub(super) fn with(self, command: CommandLine) -> Once {
        Once {
            key: self.once.unwrap_or_default(),
            target: self.target.into(),
            command,
            terms: Foreground {
                signal: self.signal.unwrap_or_default(),
                max_time: self.max_time,
                stop_after: self.stop_after.unwrap_or(STOP_AFTER),
                records_output: self.record_output,
            },
            is_quiet: self.quiet,
            wait: self.wait.unwrap_or_default().min(MAX_CLAIM_WAIT),
        }
    }

    pub(super) fn waits_too_long(&self) -> bool {
        self.wait > Some(MAX_CLAIM_WAIT)
    }
}

impl FromStr for Restart {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "never" | "no" => Ok(Self::Never),
            "on-failure" => Ok(Self::OnFailure),
            "always" => Ok(Self::Always),
            _ => Err(format!("`{text}` is not a rule for restarts: write never, on-failure or always")),
        }
    }
}

fn signal_scope(text: &str) -> Result<SignalScope, String> {
    match text {
        "staged" => Ok(SignalScope::Staged),
        "all" => Ok(SignalScope::All),
        "first" => Ok(SignalScope::First),
        _ => Err(format!("`{text}` does not say which processes get signals: write staged, all or first")),
    }
}

/// Removes the command behind `--` from the arguments of `folkmoot run`, and returns it.
pub(super) fn take_command(arguments: &mut Vec<OsString>) -> Option<CommandLine> {
    let dashes = arguments.iter().position(|argument| argument == "--")?;
    let mut command = arguments.split_off(dashes).into_iter().skip(1);
    Some(CommandLine { program: command.next()?, arguments: command.collect() })
}
