//! The texts of clap in the form of this program: options in groups, and errors on one line.

use structopt::clap::AppSettings::{DeriveDisplayOrder, DisableVersion, StrictUtf8, UnifiedHelpMessage};
use structopt::clap::{AppSettings, Error, ErrorKind};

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
