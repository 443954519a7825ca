//! Turns messages into the tokens of the search index, and a search into a question about those.
//!
//! With words alone, a search for `disk` in a quiet room would have to read every message about a disk, and one for
//! `from:ben` the whole history. So a message's label and author are tokens too, and the index intersects them:
//!
//! ```text
//! Ben says   [#db] disk full     disk  full  ¤db  §db  ¶ben
//! a search   disk --room db      ("disk" OR "¤disk") AND "§db"
//! ```
//!
//! Each mark is a character that no word has. Names after `§` and `¶` are really in hexadecimal, since SQLite would
//! split them at their punctuation.
//!
//! The tokens of a message must never change, because removing it means naming them again. So they cannot depend on the
//! rooms that exist. A *stray* label, which is that of no room, counts as text and leaves its message in the main room.
//! Which labels are stray is decided for each search.
//!
//! The question may select too much, since [`Search::matches`] has the last word. It must never select too little.

use std::fmt::Write as _;

use chat::{Extent, RoomList, Search, split_label};
use group::{Name, Pattern, Words};
use rusqlite::{Connection, Result, params};

use crate::rooms;

/// Marks a word of a label.
const IN_LABEL: char = '¤';

/// Marks a whole label. The mark alone stands for a message without one.
const LABEL: char = '§';

/// Marks an author.
const AUTHOR: char = '¶';

/// The most stray labels, and the most authors, that a question lists. Each costs SQLite a cursor, and a hook that
/// begins its messages with ticket numbers makes any number of labels. Beyond this, the question selects more.
const MAX_LISTED: usize = 64;

/// The number of messages that can be read in a millisecond or two.
const FEW_MESSAGES: u32 = 500;

/// Returns the tokens of a message, with spaces between them.
pub(super) fn of_message(author: &str, text: &str) -> String {
    let (label, body) = split_label(text).unwrap_or(("", text));
    let mut tokens = label_token(label);
    for key in Pattern::keys_of_author(author) {
        let _ = write!(tokens, " {}", name_token(AUTHOR, &key));
    }
    for word in Words::of(label).iter() {
        let _ = write!(tokens, " {IN_LABEL}{word}");
    }
    for word in Words::of(body).iter() {
        tokens.push(' ');
        tokens.push_str(word);
    }
    tokens
}

/// The conditions that select the candidates of a search, as expressions of FTS5.
pub(super) struct Question {
    /// Those on its room, its authors and its whole words.
    exact: Vec<String>,
    /// Those on the starts of words.
    prefixes: Vec<String>,
}

impl Question {
    pub(super) fn new(search: &Search, history: &Connection) -> Result<Self> {
        let terms: Vec<_> =
            search.pattern.terms().into_iter().map(|(word, is_prefix)| Term { word, is_prefix }).collect();
        let rooms = search.scope.rooms();
        let extent = search.scope.extent();
        // Listing the strays takes a step for each room, so it is done only where it can spare reading a whole room.
        let names_room = rooms.iter().any(|room| terms.iter().any(|term| term.is_in(room.name.as_str())));
        let strays = if names_room || *extent == Extent::Main { strays(history, rooms)? } else { None };

        let mut exact = Vec::new();
        let mut prefixes = Vec::new();
        for term in terms {
            let conditions = if term.is_prefix { &mut prefixes } else { &mut exact };
            conditions.push(term.condition(strays.as_deref()));
        }
        let authors = search.pattern.authors();
        if authors.len() > MAX_LISTED {
            prefixes.push(format!("\"{AUTHOR}\"*"));
        } else if !authors.is_empty() {
            exact.push(any_of(authors.iter().map(|key| quoted(&name_token(AUTHOR, key)))));
        }
        match (extent, strays) {
            (Extent::Room(name), _) => exact.push(quoted(&label_token(name.as_str()))),
            (Extent::Main, Some(strays)) => {
                let labels = strays.iter().map(String::as_str).chain([""]);
                exact.push(any_of(labels.map(|label| quoted(&label_token(label)))));
            }
            (Extent::Main, None) | (Extent::All, _) => {}
        }
        Ok(Self { exact, prefixes })
    }

    /// Joins the conditions into one. For a prefix, SQLite first lists every message that has it, so prefixes are left
    /// out if the other conditions select only a few messages.
    pub(super) fn expression(mut self, index: &Connection) -> Result<String> {
        if !self.exact.is_empty() && !self.prefixes.is_empty() {
            let exact = self.exact.join(" AND ");
            let mut beyond_few = index.prepare_cached("SELECT 1 FROM words WHERE words MATCH ? LIMIT 1 OFFSET ?")?;
            if !beyond_few.exists(params![exact, FEW_MESSAGES])? {
                return Ok(exact);
            }
        }
        self.exact.append(&mut self.prefixes);
        Ok(self.exact.join(" AND "))
    }
}

/// A word that a search asks for.
struct Term<'a> {
    word: &'a str,
    is_prefix: bool,
}

impl Term<'_> {
    fn is_in(&self, text: &str) -> bool {
        Words::of(text).iter().any(|word| if self.is_prefix { word.starts_with(self.word) } else { word == self.word })
    }

    /// Returns the condition that a message has it in its body or in a stray label. If the strays are not known, any
    /// label may be one.
    fn condition(&self, strays: Option<&[String]>) -> String {
        let star = if self.is_prefix { "*" } else { "" };
        let mut places = vec![format!("\"{}\"{star}", self.word)];
        match strays {
            Some(strays) => {
                let with_term = strays.iter().filter(|label| self.is_in(label));
                places.extend(with_term.map(|label| quoted(&label_token(label))));
            }
            None => places.push(format!("\"{IN_LABEL}{}\"{star}", self.word)),
        }
        any_of(places.into_iter())
    }
}

/// Returns the names in the history's stray labels, unless there are too many.
fn strays(history: &Connection, rooms: &RoomList) -> Result<Option<Vec<String>>> {
    let mut strays = Vec::new();
    let mut label = String::new();
    while let Some(next) = rooms::label_after(history, &label)? {
        label = next;
        if rooms.room_of(&label).is_some() {
            continue;
        }
        if strays.len() == MAX_LISTED {
            return Ok(None);
        }
        // What only begins like a label is indexed as a text without one.
        let (name, _) = split_label(&label).unwrap_or_default();
        strays.push(name.to_owned());
    }
    Ok(Some(strays))
}

fn label_token(name: &str) -> String {
    name_token(LABEL, &Name::key_of(name))
}

fn name_token(mark: char, key: &str) -> String {
    let mut token = String::from(mark);
    for byte in key.bytes() {
        let _ = write!(token, "{byte:02x}");
    }
    token
}

fn quoted(token: &str) -> String {
    format!("\"{token}\"")
}

fn any_of(conditions: impl Iterator<Item = String>) -> String {
    format!("({})", conditions.collect::<Vec<_>>().join(" OR "))
}

#[cfg(test)]
mod tests {
    use chat::Scope;

    use super::*;
    use crate::search::TABLES;

    #[test]
    fn a_prefix_is_looked_up_only_if_the_rest_of_a_search_selects_many_messages() {
        let index = Connection::open_in_memory().unwrap();
        index.execute_batch(TABLES).unwrap();
        for number in 0..=FEW_MESSAGES {
            let add = "INSERT INTO words (rowid, said) VALUES (?, ?)";
            index.execute(add, params![number, of_message("ana", "disk full")]).unwrap();
        }
        for (query, has_prefix) in [("dis*", true), ("dis* from:ana", true), ("dis* from:ben", false)] {
            let search = Search { pattern: Pattern::parse(query).unwrap(), scope: Scope::default() };
            let expression = Question::new(&search, &index).unwrap().expression(&index).unwrap();
            assert_eq!(expression.contains('*'), has_prefix, "{expression}");
        }
    }
}
