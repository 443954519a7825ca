//! The command line of commands that ask a running member, such as `folkmoot status`.

use std::ffi::OsString;
use std::path::PathBuf;

use serde_json::{Value, json};
use structopt::StructOpt;
use structopt::clap::{App, AppSettings, Arg, ArgMatches};

use super::help::HELP_WIDTH;
use super::values::{count, path};
use crate::cli::command::{COMMANDS, Definition};
use crate::cli::place::{Place, Target};

const ABOUT: &str = "Asks a member that you run on this machine. The other members do not notice.";

const EXIT_CODES: &str = "\
EXIT CODES:
    0  done; with --check, the member leads
    1  the member refuses; with --check, another one leads; doctor has findings
    2  unusable arguments, or several members run here
    3  nobody leads with a quorum
    4  no member answers";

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
    after_help = EXIT_CODES,
    global_setting = AppSettings::AllowNegativeNumbers,
    global_setting = AppSettings::DeriveDisplayOrder,
    global_setting = AppSettings::UnifiedHelpMessage,
    global_setting = AppSettings::StrictUtf8,
    global_setting = AppSettings::DisableVersion,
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
        fields: Value,
        check: bool,
    },
    Backup {
        path: PathBuf,
        from: Option<PathBuf>,
    },
}

/// Copy the confirmed history to a new file
#[derive(StructOpt)]
#[structopt(name = "backup")]
struct Backup {
    #[structopt(value_name = "PATH", parse(try_from_str = path))]
    path: PathBuf,
    /// The data directory, whose member need not be running [default: that of the running member]
    #[structopt(long, value_name = "DIR", parse(try_from_str = path))]
    from: Option<PathBuf>,
}

impl StructOpt for Asking {
    fn clap<'a, 'b>() -> App<'a, 'b> {
        Arguments::clap().subcommands(COMMANDS.iter().filter_map(subcommand)).subcommand(Backup::clap())
    }

    fn from_clap(matches: &ArgMatches<'_>) -> Self {
        let Arguments { member, group, control, json } = Arguments::from_clap(matches);
        let (name, given) = (matches.subcommand().0, matches.subcommand().1.unwrap_or(matches));
        let question = if let Some(command) = COMMANDS.iter().find(|command| command.form.name == name) {
            let fields = operands(command).filter_map(|(field, kind)| {
                let text = given.values_of(field)?.collect::<Vec<_>>().join(" ");
                Some((field, if kind == "[N]" { json!(count(&text).ok()) } else { json!(text) }))
            });
            Question::Command { name: command.form.name, fields: fields.collect(), check: given.is_present("check") }
        } else {
            let Backup { path, from } = Backup::from_clap(given);
            Question::Backup { path, from }
        };
        Self { target: Target { control: control.unwrap_or_default(), member, group }, json, question }
    }
}

/// Pairs each JSON field of a shell command with its placeholder.
fn operands(command: &Definition) -> impl Iterator<Item = (&'static str, &'static str)> {
    command.shell.iter().flat_map(|(fields, _)| fields.iter().copied()).zip(command.form.arguments.split(' '))
}

fn subcommand<'a, 'b>(command: &Definition) -> Option<App<'a, 'b>> {
    let operand = |(field, kind)| match kind {
        "[N]" => Arg::with_name(field).value_name("N").validator(|text| count(&text).map(drop)),
        _ => Arg::with_name(field).value_name(kind).required(true).multiple(matches!(kind, "TEXT" | "WORDS")),
    };
    let check = Arg::from_usage("--check 'Print nothing, and end with 0 if this member leads'");
    let arguments = operands(command).map(operand).chain((command.form.name == "leader").then_some(check));
    Some(arguments.fold(App::new(command.form.name).about(command.shell?.1), App::arg))
}

/// The options that may stand before a command, and take a value.
const BEFORE: [&str; 3] = ["--control", "--member", "--group"];

/// Returns true if a command line that begins with options has a command behind them. A member takes no such word.
pub(super) fn has_command(arguments: &[OsString]) -> bool {
    let mut rest = arguments.iter().skip(1).map(|argument| argument.to_string_lossy());
    while let Some(argument) = rest.next() {
        let (option, value) =
            argument.split_once('=').map_or((&*argument, None), |(option, value)| (option, Some(value)));
        if BEFORE.contains(&option) {
            if value.is_none() {
                rest.next();
            }
        } else if option != "--json" {
            return !option.starts_with('-');
        }
    }
    false
}
