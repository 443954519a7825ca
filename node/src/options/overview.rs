//! The list of commands in `folkmoot help`, which is made from the table of commands.
//!
//! Clap would list only the commands that ask a running member, and all under one heading. This list replaces clap's.
//! It has every command, in sections:
//!
//! ```text
//! FILE COMMANDS:
//!     send         Send a file to everyone
//!     fetch        Save a file that somebody sent
//! ```

use crate::command;

/// The heading of clap's own list.
const CLAPS_HEADING: &str = "SUBCOMMANDS:\n";

/// The width of the column of names, which is that of the longest, `completions`.
const NAME_COLUMNS: usize = 11;

/// Replaces clap's list of commands, if a help has one.
pub(super) fn with_all_commands(help: &str) -> String {
    let Some((before, list)) = help.split_once(CLAPS_HEADING) else { return help.into() };
    let after = list.find("\n\n").map_or("", |end| &list[end..]);
    format!("{before}{}{after}", all_commands())
}

/// Returns the sections, with a blank line between them and no newline at the end.
fn all_commands() -> String {
    let mut subcommands: Vec<_> = command::subcommands().collect();
    subcommands.sort_by_key(|(_, subcommand)| (subcommand.section, subcommand.position));
    let mut lines = Vec::new();
    let mut current_section = None;
    for (name, subcommand) in subcommands {
        if current_section != Some(subcommand.section) {
            if current_section.is_some() {
                lines.push(String::new());
            }
            lines.push(format!("{}:", subcommand.section.heading()));
            current_section = Some(subcommand.section);
        }
        lines.push(format!("    {name:NAME_COLUMNS$}  {}", subcommand.summary));
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_listed_once() {
        let list = all_commands();
        let mut listed: Vec<_> = list.lines().filter_map(|line| line.strip_prefix("    ")?.split(' ').next()).collect();
        let mut known = crate::options::commands();
        known.push("help".into());
        listed.sort_unstable();
        known.sort_unstable();
        assert_eq!(listed, known);
    }
}
