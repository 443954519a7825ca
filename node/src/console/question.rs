//! The questions that a terminal asks before a command that cannot be undone.
//!
//! For example, `@remove` of a guest can delete their files for everybody. The command is held here until the person
//! types `yes`. Only the very next line counts, and only for a minute, so a later "yes" in the conversation confirms
//! nothing.

use std::time::{Duration, Instant};

use chat::identity::Removable;
use folkmoot::{Node, Person, text};

use super::printer::Printer;
use crate::command::Command;

/// The time that the person has for an answer.
pub(super) const VALID: Duration = Duration::from_secs(60);

/// An open question, which only the very next line can answer.
#[derive(Clone, Debug)]
pub(super) struct Question {
    command: Command,
    /// What to say if the command is not confirmed.
    declined: &'static str,
    until: Instant,
}

impl Question {
    pub(super) fn new(command: Command, declined: &'static str) -> Self {
        Self { command, declined, until: Instant::now() + VALID }
    }

    /// Asks before a `@remove` that deletes files.
    pub(super) fn about_files(name: &str, with_files: bool, printer: &Printer) -> Self {
        let shown = text::escape(name);
        printer.answer(format!(
            "Remove {shown}, and delete their files for everybody? `@person remove {shown}` would keep the files.\n\
             Type `yes` within {} s to go ahead, or `no`.",
            VALID.as_secs()
        ));
        Self::new(Command::Remove { name: name.into(), with_files }, "nobody was removed")
    }

    /// Returns the command that a line confirms, or why it confirms none. Returns `None` if the line is no answer.
    pub(super) fn answer(self, line: &str, now: Instant) -> Option<Result<Command, String>> {
        let is_yes = if line.trim().is_empty() { false } else { yes_or_no(line)? };
        if !is_yes {
            Some(Err(self.declined.into()))
        } else if now < self.until {
            Some(Ok(self.command))
        } else {
            Some(Err(format!("{}: the answer came too late, so repeat the command", self.declined)))
        }
    }
}

/// Returns true if a line says yes, false if it says no, and `None` if it says anything else.
pub(super) fn yes_or_no(line: &str) -> Option<bool> {
    match line.trim().to_lowercase().as_str() {
        "yes" | "y" => Some(true),
        "no" | "n" => Some(false),
        _ => None,
    }
}

pub(super) async fn deletes_files(name: &str, with_files: bool, node: &Node) -> bool {
    let Ok(Some(Removable::Guest(id))) = node.removals().whom_to_remove(name).await else { return false };
    with_files || !node.lobby().guests().has_had_account(Person::of(id))
}
