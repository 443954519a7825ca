//! The subcommands that have no JSON command of the same name, such as `folkmoot open crew` or `folkmoot init`.
//!
//! Their parsers and their own help are in `options/`. The definitions here give them their rows in `folkmoot help`,
//! and tell the command line that these words are commands.

use crate::command::definition::{Definition, Parser, Section, Subcommand, define};

pub(super) static COMMANDS: &[Definition] = &[
    separate("open", Section::Starting, 1, "Create, join or resume a saved group"),
    separate("join", Section::Starting, 3, "Join by pasting an invitation"),
    separate("dev", Section::Starting, 4, "Run a throwaway group with locks"),
    separate("run", Section::JobsAndLocks, 1, "Run a command on one machine of the group"),
    separate("init", Section::Setup, 1, "Write the secret and the settings for a group of services"),
    separate("check", Section::Setup, 2, "Find the mistakes in such settings"),
    separate("secret", Section::Setup, 3, "Make or change the file with a group's secrets"),
    separate("restore", Section::Setup, 5, "Verify a backup, and make a data directory from it"),
    separate("completions", Section::Setup, 6, "Print a completion script for a shell"),
    separate("version", Section::Setup, 7, "Print the version"),
    // Clap adds this subcommand to the parser in `options/asking.rs` by itself.
    define("help").in_shell(
        Subcommand::new(Section::Setup, 8, "Print this list, or the help of one command").parsed_by(Parser::Asking),
    ),
];

/// Defines a subcommand that has a parser of its own.
const fn separate(name: &'static str, section: Section, position: u8, summary: &'static str) -> Definition {
    define(name).in_shell(Subcommand::new(section, position, summary).parsed_by(Parser::Separate))
}
