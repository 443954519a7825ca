//! The commands and options of a program, read from its `--help`.

use std::collections::BTreeSet;
use std::path::Path;

use crate::{Outcome, program};

/// Returns each option with its command, such as `leader --check` or `join --port VALUE`.
///
/// # Panics
///
/// If a command has no help.
pub fn usages(program: &Path) -> BTreeSet<String> {
    let mut usages = BTreeSet::new();
    let mut commands = ["", "join", "invite", "secret", "help"].map(String::from).to_vec();
    // Earlier releases lack some of these.
    let exists = |command: &&str| Outcome::of(command, program::clean(program).args([command, "--help"])).code == 0;
    commands.extend(
        ["open", "dev", "run", "lock", "init", "check", "restore"].into_iter().filter(exists).map(String::from),
    );
    while let Some(command) = commands.pop() {
        // `help` is what lists the commands.
        let (command, flag) = if command == "help" { ("", "help") } else { (&*command, "--help") };
        let help = Outcome::of("help", program::clean(program).args(command.split_whitespace()).arg(flag));
        assert_eq!(help.code, 0, "`{command} {flag}`: {help:?}");
        let mut section = "";
        // Deeper lines continue a description.
        for line in help.stdout.iter().filter(|line| !line.is_empty() && !line.starts_with("         ")) {
            let term = line.trim().split("  ").next().unwrap_or_default();
            if !line.starts_with(' ') {
                section = line;
            } else if section.ends_with("COMMANDS:") && section != "OTHER COMMANDS:" && term != "help" {
                commands.push(format!("{command} {term}").trim().into());
            } else if term.starts_with('-') && section != "ENVIRONMENT:" {
                let value = if term.contains('<') { " VALUE" } else { "" };
                let names = term.split([' ', ',', '=']).filter(|word| word.starts_with('-'));
                usages.extend(names.map(|name| format!("{command} {name}{value}").trim().to_owned()));
            }
        }
    }
    usages
}
