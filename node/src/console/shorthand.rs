//! What only a terminal understands: `/show`, short file ids, and a `#room` after a command that reads.

use folkmoot::text::{escape, quote};
use folkmoot::{FileId, Name, Node};

/// The fewest digits of a file's id. With fewer, a slip would too easily discard another file.
const MIN_DIGITS: usize = 4;

/// The most files that an error lists.
const MAX_CANDIDATES: usize = 10;

/// The end of a terminal's help.
pub(super) const HELP: &str = "\
/r TEXT answers the last private message, and reaches its sender alone.
/show [MESSAGE] shows a message in full, by default the latest folded alert.
/history, /search, /files and /ack take a #ROOM as their first argument.";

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
        && start.parse::<FileId>().is_err()
    {
        return Ok(Expanded { line: format!("{command} {} {rest}", find_file(start, node).await?), room: None });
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

async fn find_file(start: &str, node: &Node) -> Result<FileId, String> {
    if start.len() < MIN_DIGITS || !start.chars().all(|c| c.is_ascii_hexdigit()) {
        return Err(format!("`{}` is not the id of a file: give at least its first {MIN_DIGITS} digits", quote(start)));
    }
    let start = start.to_ascii_lowercase();
    let known = node.archive().file_ids().await.map_err(|error| error.to_string())?;
    let found: Vec<_> = known.into_iter().filter(|id| id.to_string().starts_with(&start)).collect();
    match found[..] {
        [] => Err(format!("no file's id begins with {}: @history and @files show the ids", quote(&start))),
        [only] => Ok(only),
        _ => {
            let mut error = format!("{} files' ids begin with {start}, so give more digits:", found.len());
            for id in found.into_iter().take(MAX_CANDIDATES) {
                let file = node.archive().attachment(id).await.ok().flatten();
                error += &format!("\n{id}  {}", escape(file.as_ref().map_or("", |file| file.name.as_str())));
            }
            Err(error)
        }
    }
}

fn first_word(text: &str) -> (&str, &str) {
    let (word, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (word, rest.trim())
}
