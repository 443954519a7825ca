//! Short ids of files. The shell completes them itself, because it verifies a download by the whole id.
//!
//! A person may give `folkmoot fetch` only the first digits of an id, such as `3fa9`, as with a commit in git. The
//! shell command then asks the running member for its files and its history, and looks for the one id that begins so.

use std::collections::BTreeSet;

use folkmoot::FileId;
use serde::Deserialize;
use serde_json::json;

use super::answer::Answer;
use super::cursor::{Cursor, unreadable};
use super::member::Member;
use crate::command::CommandError;
use crate::command::json::{Wishes, failure};
use crate::process::exit::Failure;

/// The fewest digits that stand for an id, as in git. Fewer are more likely the number of a message.
const MIN_DIGITS: usize = 4;

#[derive(Deserialize)]
struct File {
    id: String,
}

/// Returns the id that begins with the given digits. Any other text comes back as it is, for the member to judge.
///
/// # Errors
///
/// No id begins with those digits, or several do. With `json`, the refusal is printed like any other.
pub(super) fn complete(member: &mut Member, given: &str, json: bool) -> Result<String, Failure> {
    let start = given.trim().to_ascii_lowercase();
    if start.parse::<FileId>().is_ok() || !start.chars().all(|c| c.is_ascii_hexdigit()) {
        return Ok(given.into());
    }
    let refusal = if start.len() < MIN_DIGITS {
        CommandError::Invalid(format!("`{start}` is not the id of a file: give at least its first {MIN_DIGITS} digits"))
    } else {
        match matching(member, &start)?.as_slice() {
            [only] => return Ok(only.clone()),
            [] => CommandError::NoFile(start.clone()),
            several => {
                let why = format!("the ids of {} files begin with {start}: give more digits", several.len());
                CommandError::Invalid(why)
            }
        }
    };
    let wishes = Wishes::default();
    Answer::of(failure(&wishes, &refusal)).require(json).map(|()| start)
}

/// Searches both the member's files and its history, since either may have an id that the other lacks.
fn matching(member: &mut Member, start: &str) -> Result<Vec<String>, Failure> {
    #[derive(Deserialize, Default)]
    struct Held {
        files: Vec<File>,
    }
    #[derive(Deserialize)]
    struct Message {
        file: Option<File>,
    }
    let answer = member.ask(&json!({ "do": "files" }))?;
    let held: Held = answer.reply()?;
    let id_if_meant = |file: File| file.id.starts_with(start).then_some(file.id);
    let mut found: BTreeSet<_> = held.files.into_iter().filter_map(id_if_meant).collect();
    let mut cursor = Cursor::new(json!({ "do": "history", "from": 1 }));
    loop {
        let page = cursor.read(member)?;
        for entry in page.entries {
            let Message { file } = serde_json::from_str(entry.get()).map_err(unreadable)?;
            found.extend(file.and_then(id_if_meant));
        }
        if !page.more {
            return Ok(found.into_iter().collect());
        }
    }
}
