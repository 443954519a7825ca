//! The command line of commands that ask a running member, such as `folkmoot status`.

use std::ffi::OsString;
use std::path::PathBuf;

use structopt::StructOpt;
use structopt::clap::AppSettings;

use super::help::HELP_WIDTH;
use super::values::{count, path};
use crate::cli::control::{Place, Target};

const ABOUT: &str = "Asks a member that you run on this machine. The other members do not notice.";

const EXIT_CODES: &str = "\
EXIT CODES:
    0  done; with --check, the member leads
    1  the member refuses; with --check, another one leads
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
    after_help = EXIT_CODES,
    global_setting = AppSettings::AllowNegativeNumbers,
    global_setting = AppSettings::DeriveDisplayOrder,
    global_setting = AppSettings::UnifiedHelpMessage,
    global_setting = AppSettings::StrictUtf8,
    global_setting = AppSettings::DisableVersion,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
pub(super) struct Arguments {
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

    #[structopt(subcommand)]
    question: Question,
}

/// The commands that a running member answers.
#[derive(StructOpt, Debug)]
#[structopt(about = ABOUT)]
pub(crate) enum Question {
    /// Show its links, its leader, and whether there is a quorum
    Status,
    /// List the members
    Members,
    /// Show who leads, and why
    Leader {
        /// Print nothing, and end with 0 if this member leads
        #[structopt(long)]
        check: bool,
    },
    /// Show the last leaders, and why each of them led
    Leaders,
    /// Say a text to everyone
    Say {
        #[structopt(value_name = "TEXT", required = true)]
        text: Vec<String>,
    },
    /// Send a private message
    Msg {
        #[structopt(value_name = "NAME")]
        name: String,
        #[structopt(value_name = "TEXT", required = true)]
        text: Vec<String>,
    },
    /// Remove a member for good, from everybody
    Remove {
        #[structopt(value_name = "NAME")]
        name: String,
    },
    /// Let a removed member back in
    Allow {
        /// Its id, which `status` shows
        #[structopt(value_name = "ID")]
        id: String,
    },
    /// Show the last lines
    History {
        /// The number of lines [default: 20]
        #[structopt(value_name = "N", parse(try_from_str = count))]
        lines: Option<u64>,
    },
    /// Show the last 20 lines that have all the words
    Search {
        #[structopt(value_name = "WORDS", required = true)]
        words: Vec<String>,
    },
    /// Show what happens, until the member leaves
    Events,
    /// Copy the confirmed history to a new file
    Backup {
        #[structopt(value_name = "PATH", parse(try_from_str = path))]
        path: PathBuf,
        /// The data directory, whose member need not be running [default: that of the running member]
        #[structopt(long, value_name = "DIR", parse(try_from_str = path))]
        from: Option<PathBuf>,
    },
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

impl From<Arguments> for Asking {
    fn from(Arguments { member, group, control, json, question }: Arguments) -> Self {
        Self { target: Target { control: control.unwrap_or_default(), member, group }, json, question }
    }
}
