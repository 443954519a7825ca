//! The table of commands, from which every front end derives its list of commands and its help.
//!
//! Each command has a [`Definition`] in one of the files of `table/`. For example, the definition of `leader` makes
//! `{"do":"leader"}`, `@leader` and `folkmoot leader` work, and puts the command into `@help`, a terminal's `/help`,
//! `folkmoot help`, the completion scripts and the man pages.
//!
//! A name has a second definition only where another front end gives it another meaning or other arguments. For
//! example, `folkmoot join` joins a group, while `/join` in a terminal enters a room.

mod access;
mod administration;
mod connection;
mod console;
mod discussion;
mod history;
mod leadership;
mod messages;
mod parameters;
mod program;
mod rooms_and_files;

use super::Command;
use super::arguments::Arguments;
use super::definition::{Definition, Subcommand};
use super::error::BadCommand;

/// The time for which a one-time invitation is good, unless somebody wants another, in seconds.
pub(crate) const DAY: u64 = 24 * 60 * 60;

/// The longest such time: 30 days.
const MAX_INVITED: u64 = 30 * DAY;

/// The parts of the table. People see the order of the commands, in `@help` and in completions, for example.
static PARTS: &[&[Definition]] = &[
    messages::COMMANDS,
    rooms_and_files::COMMANDS,
    leadership::COMMANDS,
    history::COMMANDS,
    discussion::COMMANDS,
    administration::COMMANDS,
    access::COMMANDS,
    connection::COMMANDS,
    console::EVERYWHERE,
    console::TERMINAL,
    program::COMMANDS,
];

/// Returns the definitions of all commands, in the order of the table.
pub(crate) fn definitions() -> impl Iterator<Item = &'static Definition> {
    PARTS.iter().copied().flatten()
}

/// Returns the commands of the shell, each with its name.
pub(crate) fn subcommands() -> impl Iterator<Item = (&'static str, &'static Subcommand)> {
    definitions().filter_map(|command| Some((command.name, command.subcommand.as_ref()?)))
}

/// Returns the names of the commands that a program can send as JSON.
pub(super) fn json_names() -> impl Iterator<Item = &'static str> {
    definitions().filter(|command| command.reader.is_some()).map(|command| command.name)
}

/// Reads the command of this name.
///
/// # Errors
///
/// There is no such command, or its arguments are invalid.
pub(crate) fn read(name: &str, given: &mut dyn Arguments) -> Result<Command, BadCommand> {
    for command in definitions() {
        if command.name == name
            && let Some(reader) = command.reader
        {
            return reader(given).map_err(BadCommand::Invalid);
        }
    }
    let names: Vec<_> = json_names().collect();
    let (last, others) = names.split_last().expect("there are commands");
    Err(BadCommand::Unknown(format!("there is no command {name:?}: {} and {last} are known", others.join(", "))))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::command::definition::{Parser, Typing};

    #[track_caller]
    fn assert_unique(names: impl Iterator<Item = &'static str>) {
        let mut seen = BTreeSet::new();
        for name in names {
            assert!(seen.insert(name), "{name} is defined twice");
        }
    }

    #[test]
    fn a_name_has_one_meaning_in_each_front_end() {
        let everywhere = definitions().filter(|command| matches!(command.typing, Typing::Everywhere(_)));
        let terminal = definitions().filter(|command| matches!(command.typing, Typing::TerminalOnly(_)));
        assert_unique(json_names());
        assert_unique(subcommands().map(|(name, _)| name));
        assert_unique(everywhere.map(|command| command.name));
        assert_unique(terminal.map(|command| command.name));
    }

    #[test]
    fn a_member_can_read_what_a_generated_subcommand_sends() {
        for (name, subcommand) in subcommands() {
            if subcommand.parser == Parser::Generated {
                assert!(json_names().any(|known| known == name), "{name} needs `read_by`");
            }
        }
    }
}
