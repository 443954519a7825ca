//! A terminal's help, which is made from the table of commands (pure).
//!
//! `/help` shows all commands on one screen of 80 by 24, in rows such as `Decide  /propose TEXT  /consent N`.
//! `/help consent` explains that one command, with its examples. A terminal has all commands that can be typed in a
//! pipe or on the page, and some of its own.

use std::collections::BTreeMap;

use folkmoot::text::quote;

use crate::command::definition::{Definition, Topic, Typing};
use crate::command::{self, Form, typed};

/// The width of the overview, which leaves the last column of a standard terminal free.
const COLUMNS: usize = 79;

/// The width of the column with the groups' titles.
const TITLE_COLUMNS: usize = 9;

/// The longest arguments in the overview. Longer ones are left to the command's own help.
const MAX_ARGUMENTS: usize = 13;

const INTRODUCTION: &str = "Type a message and press Enter. Alt-Enter adds a line. @NAME calls somebody.";

const NOTES: &str = "\
MESSAGE is the number beside a message (#12), or its handle (%kqxvtr).
Tab completes commands, names, rooms and paths. Ctrl-C clears a draft.
@ works like /. To begin a message with either, type it twice.
/help COMMAND explains a command, with an example.";

/// Returns the forms of all commands that a terminal has.
pub(super) fn forms() -> impl Iterator<Item = &'static Form> {
    command::definitions().filter_map(form_in_terminal)
}

/// Returns the form of a definition, if that definition applies in a terminal.
fn form_in_terminal(command: &Definition) -> Option<&Form> {
    match &command.typing {
        Typing::Nowhere => None,
        // A terminal's own form of a command hides the common one.
        Typing::Everywhere(_) if has_terminal_form(command.name) => None,
        Typing::Everywhere(form) | Typing::TerminalOnly(form) => Some(form),
    }
}

fn has_terminal_form(name: &str) -> bool {
    command::definitions().any(|command| matches!(command.typing, Typing::TerminalOnly(_)) && command.name == name)
}

pub(super) fn form(name: &str) -> Option<&'static Form> {
    forms().find(|form| form.name.eq_ignore_ascii_case(name))
}

pub(super) fn usage(form: &Form) -> String {
    format!("/{} {}", form.name, form.arguments).trim_end().to_owned()
}

/// Returns the answer to `/help`.
pub(super) fn overview() -> String {
    let mut rows = vec![INTRODUCTION.to_owned()];
    for (topic, entries) in topics() {
        let mut row = format!("{:TITLE_COLUMNS$}", topic.title());
        for Entry { form, .. } in entries {
            let entry = if form.arguments.len() > MAX_ARGUMENTS { format!("/{} ...", form.name) } else { usage(form) };
            let entry = format!("  {entry}");
            if row.len() + entry.len() > COLUMNS {
                rows.push(std::mem::replace(&mut row, " ".repeat(TITLE_COLUMNS)));
            }
            row += &entry;
        }
        rows.push(row);
    }
    format!("{}\n{NOTES}", rows.join("\n"))
}

/// A command in the overview.
struct Entry {
    position: u8,
    form: &'static Form,
}

/// Returns the commands of each topic, in the order of the overview.
fn topics() -> BTreeMap<Topic, Vec<Entry>> {
    let mut topics: BTreeMap<Topic, Vec<Entry>> = BTreeMap::new();
    for command in command::definitions() {
        if let Some(help) = &command.terminal_help
            && let Some(form) = form_in_terminal(command)
        {
            topics.entry(help.topic).or_default().push(Entry { position: help.position, form });
        }
    }
    for entries in topics.values_mut() {
        entries.sort_by_key(|entry| entry.position);
    }
    topics
}

/// Returns the answer to `/help COMMAND`.
///
/// # Errors
///
/// There is no such command.
pub(super) fn explain(given: &str) -> Result<String, String> {
    let name = given.trim_start_matches(['/', '@']);
    let Some(form) = form(name) else {
        let hint = typed::nearest(name, forms()).map(|meant| format!("did you mean /{meant}?"));
        return Err(format!(
            "there is no command `{}`: {}",
            quote(given),
            hint.as_deref().unwrap_or("/help lists them")
        ));
    };
    let mut rows = vec![usage(form), format!("  {}", form.does)];
    for command in command::definitions() {
        if command.name == form.name
            && let Some(help) = &command.terminal_help
        {
            rows.extend(help.examples.iter().map(|example| format!("  example: /{example}")));
        }
    }
    Ok(rows.join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_on_one_screen_and_has_an_example() {
        let overview = overview();
        assert!(overview.lines().count() <= 22 && overview.lines().all(|row| row.len() <= COLUMNS), "{overview}");
        for Form { name, .. } in forms() {
            assert!(overview.split_whitespace().any(|word| word.strip_prefix('/') == Some(*name)), "{name}");
            assert!(explain(name).unwrap().contains(&format!("example: /{name}")), "{name}");
        }
        assert!(explain("/jion").unwrap_err().ends_with("did you mean /join?"));
    }
}
