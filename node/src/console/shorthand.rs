//! What only a terminal understands: `/show`, `/fetch` without a path, and a `#room` after a command that reads.
//!
//! All front ends share one parser of commands, and a person at a terminal may type less than it needs. So the typed
//! line, the draft, is rewritten first: `/history #ops` becomes `/history` with the room apart, and the first digits of
//! a file's id become the whole id.

use std::path::PathBuf;

use folkmoot::text::escape;
use folkmoot::{Name, Node};

use crate::command::{Command, Destination, resolve_file};

/// A draft in the form that all front ends share.
pub(super) struct Expanded {
    pub(super) line: String,
    pub(super) room: Option<String>,
}

/// Returns the arguments of a draft that is one of these commands. After an `@`, a person of that name wins.
pub(super) fn arguments<'a>(draft: &'a str, commands: &[&str], names: &[Name]) -> Option<&'a str> {
    let (word, rest) = first_word(draft);
    let command = word.strip_prefix(['/', '@'])?.to_lowercase();
    let is_person = word.starts_with('@') && names.iter().any(|name| name.key() == command);
    (commands.contains(&&*command) && !is_person && !draft.trim_end().contains('\n')).then_some(rest)
}

/// Completes a file's id, or takes a room out of the arguments.
///
/// # Errors
///
/// The start of an id matches no file, or several.
pub(super) async fn expand(draft: &str, names: &[Name], node: &Node) -> Result<Expanded, String> {
    let command = first_word(draft).0;
    if let Some((start, rest)) = arguments(draft, &["fetch", "discard"], &[]).map(first_word)
        && !start.is_empty()
    {
        // The command would do this itself, but too late to keep the draft.
        let file = resolve_file(node, start).await.map_err(|error| escape(&error.to_string()).into_owned())?;
        return Ok(Expanded { line: format!("{command} {file} {rest}"), room: None });
    }
    let is_room = |word: &str| word.strip_prefix('#').is_some_and(|name| name.starts_with(char::is_alphabetic));
    // A search may well be for `#include`.
    let searched = arguments(draft, &["search"], &[])
        .map(first_word)
        .filter(|(room, words)| !words.is_empty() && node.rooms().known().find(room).is_ok());
    Ok(match arguments(draft, &["history", "files", "ack", "alerts"], names).map(first_word).or(searched) {
        Some((room, rest)) if is_room(room) => Expanded { line: format!("{command} {rest}"), room: Some(room.into()) },
        _ => Expanded { line: draft.into(), room: None },
    })
}

/// Returns the command for `/fetch ID`, which saves into the current folder.
pub(super) fn fetch_here(line: &str) -> Option<Command> {
    let (file, path) = first_word(arguments(line, &["fetch"], &[])?);
    let output = Destination::Folder(PathBuf::new());
    (!file.is_empty() && path.is_empty()).then(|| Command::Fetch { file: file.into(), output })
}

fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim())
}
