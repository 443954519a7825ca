//! The texts of clap in the form of this program: options in groups, and errors on one line.
//!
//! A member has dozens of options, which clap, the parser of the command line, prints as one list. So `-h` shows a
//! short [`SUMMARY`] that is written by hand, and for `--help`, [`grouped()`] inserts headings such as `NETWORK:` into
//! clap's text. That relies on the options appearing in the order of their declaration.
//!
//! Clap's errors take several lines, with the whole usage. Every other failure of this program is one line, so
//! [`one_line()`] keeps the first paragraph and points to the help.

use structopt::clap::AppSettings::{DeriveDisplayOrder, DisableVersion, StrictUtf8, UnifiedHelpMessage};
use structopt::clap::{AppSettings, Error, ErrorKind};

/// What `-h` prints below the version. It fits 40 lines.
pub(super) const SUMMARY: &str = "\
A group chat and leader election with no server.

CHAT:
    folkmoot open crew           create, join or resume the group crew
    folkmoot invite              print an invitation to the running group
    folkmoot say TEXT            send a message from a script

TRY LOCKS, JOBS AND THE CONSUL API:
    folkmoot dev                 run a throwaway group on this machine
    folkmoot lock NAME -- CMD    run a command under a lock
    folkmoot run --help          run a command on one machine of a group

RUN A SERVICE:
    folkmoot init GROUP HOST...  write the settings for 1, 3, 5 or 7 hosts
    folkmoot check FILE          check those settings
    folkmoot --config FILE       start a member with them
    folkmoot status              show the leader, the members and the quorum
    folkmoot doctor              find faults, and say how to fix them
    folkmoot restore --help      bring a group back from `folkmoot backup`

RECEIVE ALERTS:
    folkmoot hook add NAME       make a URL to which monitoring posts alerts
    folkmoot alerts              list the open alerts, and who has taken them

START A MEMBER BY HAND:
    folkmoot --name alice        start a group on port 8000
    folkmoot --name bob --port 8001 --leader localhost:8000

    --name <NAME>                your name in the group
    --leader <HOST:PORT>         any member to join through
    --port <PORT>                the port for other members
    --data-dir <PATH>            keep the identity and the history
    --web <PORT>                 serve the page for browsers
    --json                       speak JSON instead of the console

MORE:
    folkmoot --help              all options of a member
    folkmoot help                all commands, in groups
    folkmoot COMMAND --help      the options of one command";

/// The groups of options in the help, each with a heading and its first option. Clap 2 itself knows no headings.
pub(super) const GROUPS: [(&str, &str); 8] = [
    ("JOINING", "--name"),
    ("NETWORK", "--port"),
    ("SECURITY", "--secret-file"),
    ("FILES", "--data-dir"),
    ("SERVICES", "--voters"),
    ("PROGRAMS", "--gateway"),
    ("SCREEN", "--no-color"),
    ("ABOUT", "--version"),
];

/// The width of the help, in characters: that of most terminals.
pub(super) const HELP_WIDTH: usize = 80;

/// The settings that the commands share. Without the last two, clap panics at an argument that is not UTF-8, and prints
/// the version itself.
pub(super) const SETTINGS: [AppSettings; 4] = [DeriveDisplayOrder, UnifiedHelpMessage, StrictUtf8, DisableVersion];

/// Adds a heading to clap's help above each of the [`GROUPS`].
pub(super) fn grouped(help: &str) -> String {
    let mut grouped = String::new();
    for line in help.lines().filter(|line| *line != "OPTIONS:") {
        let first = line.split_whitespace().find(|word| word.starts_with("--"));
        // The description of an option stands further to the right, and may begin with the name of another option.
        let is_option = line.trim_start().starts_with('-') && !line.starts_with("         ");
        let group = GROUPS.iter().find(|(_, option)| is_option && first == Some(option));
        if let Some((heading, option)) = group {
            let gap = if *option == GROUPS[0].1 { "" } else { "\n" };
            grouped.push_str(&format!("{gap}{heading}:\n"));
        }
        grouped.push_str(line);
        grouped.push('\n');
    }
    grouped.pop();
    grouped
}

/// Replaces the section `EXAMPLES:` of a help with `examples`, which begin with that heading too.
pub(super) fn with_examples(help: &str, examples: &str) -> String {
    let Some((before, section)) = help.split_once("EXAMPLES:\n") else { return help.into() };
    let end = section.find("\n\n").unwrap_or(section.len());
    format!("{before}{examples}{}", &section[end..])
}

/// Returns the help of a command without its first line, which has a name that nobody can type.
pub(super) fn without_title(help: &str) -> String {
    help.split_once('\n').map_or(help, |(_, rest)| rest).to_owned()
}

/// Joins the lines of clap's message to one line. `help` is the command that says more.
pub(super) fn one_line(error: &Error, help: &str) -> String {
    if error.kind == ErrorKind::InvalidUtf8 {
        return format!("an argument is not UTF-8: type it again; see {help}");
    }
    if let (ErrorKind::UnknownArgument, Some([word])) = (error.kind, error.info.as_deref())
        && !word.starts_with('-')
    {
        return format!("`{word}` is neither a command nor the value of an option; see {help}");
    }
    let what = error.message.split("\n\n").next().unwrap_or_default();
    let what = what.trim_start_matches("error:").split_whitespace().collect::<Vec<_>>().join(" ");
    format!("{what}; see {help}")
}
