//! The completion of words with Tab (pure).
//!
//! Each function gets the line up to the cursor, and returns where the last word begins and what could replace it. What
//! fits depends on the position. `/hi` becomes the command `/history`, `@msg b` ends in the bare name `bob`, and
//! `thanks b` becomes the mention `thanks @bob`. Rooms are completed after `#`, and the short handles of messages after
//! `%`.
//!
//! The caller supplies the names, and the commands come from the same table as the help.

use folkmoot::internal::MessageHandle;
use folkmoot::{Name, RoomName};

use super::help::{form, forms};
use crate::command::{Form, typed};

/// The most names that a completion lists. If more names match, it lists none: another letter leaves fewer.
const MAX_LISTED: usize = 40;

/// The commands whose text everyone reads, so that a name in it is a mention.
const PUBLIC: [&str; 5] = ["me", "reply", "edit", "all", "here"];

/// Returns the completions of the last word of `typed`, and the position where that word begins. In the first column, a
/// word with a sign is a command or a mention. Any other word is a name, which becomes a mention in a message.
pub(super) fn candidates(typed: &str, names: &[Name]) -> (usize, Vec<String>) {
    let blank = typed.char_indices().rfind(|(_, c)| c.is_whitespace());
    let start = blank.map_or(0, |(blank, c)| blank + c.len_utf8());
    let (before, word) = typed.split_at(start);
    if start == 0 && word.starts_with(['@', '/']) {
        let people = word.strip_prefix('@').filter(|name| !name.is_empty()).map(|name| begun(names, name));
        let mentions = people.into_iter().flatten().map(|name| first_mention(&name));
        let mut found: Vec<_> = mentions.collect();
        let mut commands = commands(word);
        commands
            .retain(|command| found.iter().all(|mention| !mention.trim_end().eq_ignore_ascii_case(command.trim_end())));
        found.extend(commands);
        return (0, found);
    }
    if before.trim_end().eq_ignore_ascii_case("@msg") || before.trim_end().eq_ignore_ascii_case("/msg") {
        // The blank leaves room for the text.
        return (start, begun(names, word).into_iter().map(|name| format!("{name} ")).collect());
    }
    if before.trim_end().eq_ignore_ascii_case("@help") || before.trim_end().eq_ignore_ascii_case("/help") {
        return (start, forms().map(|form| form.name.to_owned()).filter(|name| name.starts_with(word)).collect());
    }
    // In a text, `@carol` means carol too.
    let bare = word.trim_start_matches('@');
    let found = if bare.is_empty() { Vec::new() } else { begun(names, bare) };
    if !is_message(before, names) {
        return (typed.len() - bare.len(), found);
    }
    (start, found.iter().map(|name| if start == 0 { first_mention(name) } else { format!("@{name} ") }).collect())
}

/// Returns true if a draft that begins like this is a message to everyone.
fn is_message(draft: &str, names: &[Name]) -> bool {
    let word = draft.split_whitespace().next().unwrap_or_default();
    let Some(command) = word.strip_prefix(['@', '/']).and_then(form) else { return true };
    let is_name = word.starts_with('@') && names.iter().any(|name| name.key() == command.name);
    PUBLIC.contains(&command.name) || is_name && !typed::is_command(command.name)
}

/// Returns a mention for the first column, where that of somebody named `exit` must not become the command.
fn first_mention(name: &str) -> String {
    if typed::is_command(name) { format!("@@{name} ") } else { format!("@{name} ") }
}

/// Does the same if the last word is a room: it has a `#`, or stands where a command takes a room.
pub(super) fn rooms(typed: &str, rooms: &[RoomName]) -> Option<(usize, Vec<String>)> {
    let word = typed.rsplit(char::is_whitespace).next()?;
    let before = typed.strip_suffix(word)?.to_lowercase();
    let command: Vec<_> = before.strip_prefix(['@', '/']).unwrap_or_default().split_whitespace().collect();
    let others: &[&str] = match command[..] {
        ["room", "archive" | "reopen"] => &[],
        _ if word.starts_with('#') && !rooms.is_empty() => &[RoomName::MAIN],
        ["room"] => &[RoomName::MAIN, "new ", "archive ", "reopen "],
        ["join"] | ["hook", _, _, "room"] => &[RoomName::MAIN],
        _ => return None,
    };
    let bare = word.strip_prefix('#').unwrap_or(word);
    let key = Name::key_of(bare);
    let names = rooms.iter().map(RoomName::as_str).chain(others.iter().copied());
    let found: Vec<_> = names.filter(|name| Name::key_of(name).starts_with(&key)).map(String::from).collect();
    Some((typed.len() - bare.len(), if found.len() > MAX_LISTED { Vec::new() } else { found }))
}

/// Does the same if the last word begins a handle, where a command takes a message.
pub(super) fn handles(typed: &str, handles: &[MessageHandle]) -> Option<(usize, Vec<String>)> {
    let (command, word) = typed.strip_prefix(['@', '/'])?.rsplit_once(' ')?;
    let form = form(command.trim_end())?;
    if !form.arguments.contains("MESSAGE") || !word.starts_with(MessageHandle::SIGN) {
        return None;
    }
    let begun = word.to_ascii_lowercase();
    let found: Vec<_> =
        handles.iter().map(|handle| format!("{handle} ")).filter(|whole| whole.starts_with(&begun)).collect();
    Some((typed.len() - word.len(), if found.len() > MAX_LISTED { Vec::new() } else { found }))
}

/// Returns the commands that begin like a word. Each has the typed sign, and a blank at the end if arguments follow.
fn commands(word: &str) -> Vec<String> {
    let (sign, begun) = word.split_at(1);
    let begun = begun.to_lowercase();
    let named = forms().filter(|form| form.name.starts_with(&begun));
    let whole = |form: &Form| {
        let blank = if form.arguments.is_empty() { "" } else { " " };
        format!("{sign}{}{blank}", form.name)
    };
    named.map(whole).collect()
}

/// Returns the names that begin like a word, in upper or lower case.
fn begun(names: &[Name], word: &str) -> Vec<String> {
    let word = Name::key_of(word);
    let begun: Vec<String> =
        names.iter().filter(|name| name.key().starts_with(&word)).map(|name| name.as_str().to_owned()).collect();
    if begun.len() > MAX_LISTED { Vec::new() } else { begun }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(typed: &str) -> (usize, Vec<String>) {
        let names = ["Carol", "carl", "dave"].map(|name| name.parse().unwrap());
        candidates(typed, &names)
    }

    fn one(start: usize, word: &str) -> (usize, Vec<String>) {
        (start, vec![word.into()])
    }

    #[test]
    fn a_command_is_completed_in_the_first_column_with_the_sign_that_was_typed() {
        assert_eq!(found("@mem"), one(0, "@members"));
        assert_eq!(found("/MS"), one(0, "/msg "));
        assert_eq!(found("@pro").1, ["@propose ", "@proposals"]);
        assert_eq!(found("@").1.len(), forms().count());
        assert_eq!(found("/sh"), one(0, "/show "));
        assert!(found("@nothing").1.is_empty() && found("@@me").1.is_empty() && found("Hi @me").1.is_empty());
    }

    #[test]
    fn a_name_is_completed_wherever_a_word_begins() {
        assert_eq!(found("d"), one(0, "@dave "));
        assert_eq!(found("@DA"), one(0, "@dave "));
        assert_eq!(found("ask D"), one(4, "@dave "));
        assert_eq!(found("ask @d"), one(4, "@dave "));
        assert_eq!(found("/remove d"), one(8, "dave"));
        assert_eq!(candidates("ex", &["exit".parse().unwrap()]), one(0, "@@exit "));
        assert_eq!(candidates("@wh", &["who".parse().unwrap()]), one(0, "@who "));
        assert_eq!(found("c").1, ["@Carol ", "@carl "]);
        assert!(found("").1.is_empty() && found("Hi ").1.is_empty() && found("xd").1.is_empty());
        assert_eq!(found("漢\u{3000}d"), one(6, "@dave "));
    }

    #[test]
    fn behind_msg_stand_all_names_each_with_room_for_the_text() {
        assert_eq!(found("@msg ").1, ["Carol ", "carl ", "dave "]);
        assert_eq!(found("/msg  da"), one(6, "dave "));
        assert_eq!(found("@msg dave d"), one(10, "dave"), "that is the text");
    }

    #[test]
    fn a_room_is_completed_after_its_sign_and_where_a_command_takes_one() {
        let known = ["db", "ärger"].map(|name| name.parse().unwrap());
        assert_eq!(rooms("/room Ä", &known), Some(one(6, "ärger")));
        assert_eq!(rooms("@room m", &known), Some(one(6, "main")));
        assert_eq!(rooms("/room archive d", &known), Some(one(14, "db")));
        assert_eq!(rooms("see #d", &known), Some(one(5, "db")));
        assert_eq!(rooms("room d", &known), None);
    }

    #[test]
    fn of_a_crowd_nobody_is_listed_before_there_are_fewer() {
        let crowd: Vec<Name> = (0..100).map(|n| format!("user{n}").parse().unwrap()).collect();
        assert!(candidates("user", &crowd).1.is_empty());
        assert_eq!(candidates("user7", &crowd).1.len(), 11);
    }
}
