//! The answer to `@files` (pure).
//!
//! Shared files count against a quota. Somebody who needs room sees here which files take the space, and which message
//! to retract to free it.

use chat::file::size;
use folkmoot::internal::MessageHandle;
use folkmoot::text::escape;
use folkmoot::{FileSpace, HeldFile, Line, Post};

use super::format::{Ids, table};

/// Formats one row for each message that brings a file, because each must be retracted to free its space.
pub(crate) fn space(FileSpace { used, quota, files, more, .. }: &FileSpace, ids: Ids) -> String {
    let total = format!("{} of {} are used", size(*used), size(*quota));
    if files.is_empty() {
        return total;
    }
    let heads = ["size", "message", "from", "name", "id"].map(String::from);
    let rows: Vec<_> = [heads].into_iter().chain(files.iter().flat_map(|file| rows(file, ids))).collect();
    let cut = if *more { "; smaller files are not listed" } else { "" };
    format!("{}\n{total}{cut}; `retract` frees a file's space at all members, and `discard` at this one", table(&rows))
}

fn rows(file: &HeldFile, ids: Ids) -> Vec<[String; 5]> {
    let row = |Post { line: Line { index, message }, annotation, .. }: &Post| {
        let number = match (index, ids) {
            (Some(index), _) => format!("#{index}"),
            (None, Ids::Short) => MessageHandle::of(message.id).to_string(),
            (None, Ids::Whole) => message.id.to_string(),
        };
        let name = annotation.file.as_ref().map(|file| escape(file.name.as_str()).into_owned()).unwrap_or_default();
        [size(file.size), number, message.from.to_string(), name, ids.of_file(file.id)]
    };
    if file.posts.is_empty() {
        return vec![[size(file.size), "not here".into(), String::new(), String::new(), ids.of_file(file.id)]];
    }
    file.posts.iter().map(row).collect()
}
