//! The command line of commands that ask a running member, such as `folkmoot status`.
//!
//! Such a command does not join the group. It finds a member on this machine, with the help of `--member`, `--group` or
//! `--control`, and sends it a request over a Unix socket. This file turns the arguments into an [`Asking`].
//!
//! Most parsers are generated from the table of commands, and yield only the fields of a JSON request. The four
//! commands in [`Own`] read or write files on the caller's side, and so have typed options. [`Asking`] implements
//! `StructOpt` by hand to join the two kinds.

use std::ffi::OsString;
use std::path::PathBuf;

use folkmoot::Timestamp;
use serde_json::Value;
use structopt::clap::{App, AppSettings, ArgMatches};
use structopt::{StructOpt, StructOptInternal as _};

use super::help::{HELP_WIDTH, SETTINGS};
use super::operands;
use super::values::path;
use crate::command::definition::{Parameter, Parser, Subcommand};
use crate::command::{self, Handling, Report};
use crate::display::clock;
use crate::settings::place::{Place, Target};

const ABOUT: &str = "Most commands ask a member that runs on this machine, and have the options and exit codes below. \
                     `folkmoot help COMMAND` explains one command, and `folkmoot --help` the options of a member.";

const MORE: &str = "\
EXAMPLES:
    folkmoot help person  explain the command `person`, with examples

EXIT CODES:
    0  done; with --check, the member leads
    1  the member refuses; with --check, another one leads; doctor has findings
    2  unusable arguments, or several members run here
    3  nobody leads with a quorum
    4  no member answers";

const SEND_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot send notes.txt                  send a file
    folkmoot send - --name log.txt <app.log  send stdin under this name";

const EXPORT_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot export >history.md
    folkmoot export --format html --room db --since 2h >incident.html";

const BACKUP_HELP: &str = "\
WHAT A BACKUP HOLDS:
    A backup has the confirmed history, and also the chat messages at this
    member that are not confirmed yet. Other unconfirmed writes, such as those
    to keys, are left out.

    The shared files go into the folder backup-files beside the new file, where
    later backups reuse them and `restore` finds them. The command fails if one
    is lost. In a group with --voters, it also fails unless a quorum vouches
    that the backup is current. The new file is written either way.

    With - or --from, the files are saved only with --files, and the backup
    must be current only with --require-current.

EXAMPLES:
    folkmoot backup backup.db          save the history and the shared files
    folkmoot backup rescue.db --stale  do so although the quorum is lost";

/// A command for a running member.
#[derive(Debug)]
pub(crate) struct Asking {
    pub(crate) target: Target,
    /// True if the person wants the member's line of JSON.
    pub(crate) json: bool,
    pub(crate) question: Question,
}

#[derive(StructOpt, Debug)]
#[structopt(
    name = "folkmoot",
    about = ABOUT,
    setting = AppSettings::SubcommandRequiredElseHelp,
    after_help = MORE,
    global_setting = AppSettings::AllowNegativeNumbers,
    global_settings = &SETTINGS,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
struct Arguments {
    /// The name of the member, if several run on this machine
    #[structopt(long, global = true, value_name = "NAME")]
    member: Option<String>,

    /// The name of its group
    #[structopt(long, global = true, value_name = "NAME")]
    group: Option<String>,

    /// The control socket of the member, if it has a --control
    #[structopt(long, global = true, value_name = "PATH")]
    control: Option<Place>,

    /// The settings of the member to ask, as `folkmoot init` writes them
    #[structopt(name = "config", long = "config", global = true, value_name = "FILE", parse(try_from_str = path))]
    _config: Option<PathBuf>,

    /// Print the answer as a line of JSON
    #[structopt(long, global = true)]
    json: bool,
}

/// What a shell command asks for.
#[derive(Debug)]
pub(crate) enum Question {
    /// A command of the table, with its fields for JSON. `check` is the switch of `leader`.
    Command {
        name: &'static str,
        handling: Handling,
        fields: Value,
        check: bool,
        source: TextSource,
    },
    Own(Own),
}

/// Where the text of a message comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum TextSource {
    Arguments,
    Stdin,
    /// The text is a lone `-`, which stands for what is piped in, and otherwise for itself.
    PipeIfAny,
}

/// The commands for which the shell does more than print a reply.
#[derive(StructOpt, Debug)]
pub(crate) enum Own {
    /// Send a file of up to 100 MiB to everyone, and print its id once it is stored
    #[structopt(after_help = SEND_EXAMPLES)]
    Send {
        /// The file, or - for stdin
        #[structopt(value_name = "PATH", parse(try_from_str = path))]
        path: PathBuf,
        /// The name that others see [default: that of the file]
        #[structopt(long, value_name = "NAME")]
        name: Option<String>,
        /// Send it to this room [default: main]
        #[structopt(long, value_name = "ROOM")]
        room: Option<String>,
    },
    /// Save a file that somebody sent
    #[structopt(after_help = "EXAMPLES:\n    folkmoot fetch 3fa9c1d2 --output notes.txt")]
    Fetch {
        /// The id of the file, which `files` lists, or its first digits
        #[structopt(value_name = "ID")]
        file: String,
        /// Where to save it, or - for stdout. A file with other content there is never replaced
        #[structopt(long, value_name = "PATH", parse(try_from_str = path))]
        output: PathBuf,
    },
    /// Write the history to stdout
    #[structopt(after_help = EXPORT_EXAMPLES)]
    Export(Export),
    /// Save the history and the shared files, for `folkmoot restore`
    #[structopt(after_help = BACKUP_HELP)]
    Backup(Backup),
}

#[derive(StructOpt, Debug)]
pub(crate) struct Backup {
    /// The new file, or - for stdout
    #[structopt(value_name = "PATH", parse(try_from_str = path))]
    pub(crate) path: PathBuf,
    /// The data directory, whose member need not be running [default: that of the running member]
    #[structopt(long, value_name = "DIR", parse(try_from_str = path))]
    pub(crate) from: Option<PathBuf>,
    /// Save the shared files in this directory, which the program creates [default: backup-files beside PATH]
    #[structopt(long, value_name = "DIR", parse(try_from_str = path))]
    pub(crate) files: Option<PathBuf>,
    /// Leave out the shared files
    #[structopt(long, conflicts_with = "files")]
    pub(crate) no_files: bool,
    /// Exit with 1 unless a quorum vouches that the copy is current, even in a group without --voters
    #[structopt(long)]
    pub(crate) require_current: bool,
    /// Succeed even if no quorum vouches for that, as during an outage
    #[structopt(long, conflicts_with = "require-current")]
    pub(crate) stale: bool,
}

#[derive(StructOpt, Debug)]
pub(crate) struct Export {
    /// markdown, html or jsonl [default: markdown, or jsonl with --json]
    #[structopt(long, value_name = "FORMAT", parse(try_from_str = format))]
    pub(crate) format: Option<Format>,
    /// Leave out what was sent before this time, such as 2026-01-31T12:00Z, 2026-01-31 or 2h
    #[structopt(long, value_name = "TIME", parse(try_from_str = moment))]
    pub(crate) since: Option<Timestamp>,
    /// Leave out what was sent at this time or later
    #[structopt(long, value_name = "TIME", parse(try_from_str = moment))]
    pub(crate) until: Option<Timestamp>,
    /// Save the files of these messages in this directory, and link to them. The program creates it
    #[structopt(long, value_name = "DIR", parse(try_from_str = path))]
    pub(crate) files: Option<PathBuf>,
    /// Export only this room, which may be main [default: all rooms]
    #[structopt(long, value_name = "ROOM")]
    pub(crate) room: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Format {
    Markdown,
    Html,
    Jsonl,
}

fn format(text: &str) -> Result<Format, String> {
    match &*text.trim().to_lowercase() {
        "markdown" | "md" => Ok(Format::Markdown),
        "html" => Ok(Format::Html),
        "jsonl" => Ok(Format::Jsonl),
        _ => Err(format!("`{text}` is not a format: write markdown, html or jsonl")),
    }
}

fn moment(text: &str) -> Result<Timestamp, String> {
    clock::moment(text, clock::now()).ok_or_else(|| {
        format!("`{text}` is not a time: write it like 2026-01-31T12:00Z or 2026-01-31, or like 2h for two hours ago")
    })
}

impl StructOpt for Asking {
    fn clap<'a, 'b>() -> App<'a, 'b> {
        with_commands(Arguments::clap()).about(ABOUT)
    }

    fn from_clap(matches: &ArgMatches<'_>) -> Self {
        let Arguments { member, group, control, json, .. } = Arguments::from_clap(matches);
        let (chosen, given) = matches.subcommand();
        let question = match generated().find(|(name, _)| *name == chosen) {
            Some((name, subcommand)) => question(name, subcommand, given.unwrap_or(matches)),
            None => Question::Own(Own::from_clap(matches)),
        };
        Self { target: Target { control: control.unwrap_or_default(), member, group }, json, question }
    }
}

/// Returns the subcommands whose parsers are built from the table of commands, each with its name.
fn generated() -> impl Iterator<Item = (&'static str, &'static Subcommand)> {
    command::subcommands().filter(|(_, subcommand)| subcommand.parser == Parser::Generated)
}

/// Returns what one of those subcommands asks for.
fn question(name: &'static str, subcommand: &Subcommand, given: &ArgMatches<'_>) -> Question {
    let fields = operands::fields(subcommand, given);
    // A lone hyphen stands for stdin only in a command that has `--stdin`. `topic -`, for example, clears the topic.
    let can_read_stdin = subcommand.parameters.iter().any(|parameter| parameter.id == Parameter::STDIN);
    let source = if given.is_present(Parameter::STDIN) {
        TextSource::Stdin
    } else if can_read_stdin && fields["text"] == "-" {
        TextSource::PipeIfAny
    } else {
        TextSource::Arguments
    };
    let mut handling = subcommand.handling;
    if given.is_present("full") {
        handling.report = Report::History { folds_alerts: false };
    }
    Question::Command { name, handling, fields, check: given.is_present("check"), source }
}

/// Adds the commands for a running member to a program.
fn with_commands<'a, 'b>(program: App<'a, 'b>) -> App<'a, 'b> {
    let parsers = generated().map(|(name, subcommand)| operands::parser(name, subcommand));
    Own::augment_clap(program.subcommands(parsers))
}

/// Returns those commands, each with the options that choose a member.
pub(super) fn standalone_commands() -> Vec<App<'static, 'static>> {
    let parser = Asking::clap().p;
    parser.subcommands.iter().map(|command| command.clone().args(&parser.global_args)).collect()
}

/// The options that may stand before a command, and take a value.
const BEFORE: [&str; 4] = ["--config", "--control", "--member", "--group"];

/// Returns the position of the command, which may follow a few options. A member takes no such word.
pub(super) fn find_command(arguments: &[OsString]) -> Option<usize> {
    let mut rest = arguments.iter().map(|argument| argument.to_string_lossy()).enumerate().skip(1);
    while let Some((position, argument)) = rest.next() {
        let (option, value) =
            argument.split_once('=').map_or((&*argument, None), |(option, value)| (option, Some(value)));
        if BEFORE.contains(&option) {
            if value.is_none() {
                rest.next();
            }
        } else if option != "--json" {
            return (!option.starts_with('-')).then_some(position);
        }
    }
    None
}
