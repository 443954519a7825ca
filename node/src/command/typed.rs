//! Decides whether a line that a person types is a chat message or a command, and parses the command.
//!
//! `hello` goes to everyone, `@msg bob hello` only to Bob, and `@bob hello` is a public message that mentions him. A
//! command may also begin with `/`, as in other chats, and a doubled sign makes the line a message.
//!
//! The costly mistake is to publish what was meant to be private, as with `@mgs bob the password` or `/dm bob ...`. So
//! a line that begins with a sign and is neither a command nor a mention is refused with a hint, and nothing is sent.
//! [`private_start()`] recognises the likely slips, even behind invisible characters or with a full-width sign.
//!
//! The commands themselves are defined in `table.rs`. [`Words`] hands them the typed words as their arguments.

use std::path::PathBuf;

use folkmoot::{Index, Name, mention, text};

use crate::command::definition::Typing;
use crate::command::{self, Arguments, Command, Form, Motion, Target};

/// The meaning of a typed line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Typed {
    /// A blank line.
    Nothing,
    /// A request for the list of commands.
    Help,
    /// A request for an invitation. Programs have the command `folkmoot invite` for that.
    Invite,
    /// A command of the application.
    Command(Command),
}

/// Returns the forms of the commands that a person can type in a terminal, in a pipe and on the page.
pub(crate) fn forms() -> impl Iterator<Item = &'static Form> {
    command::definitions().filter_map(|command| match &command.typing {
        Typing::Everywhere(form) => Some(form),
        Typing::Nowhere | Typing::TerminalOnly(_) => None,
    })
}

/// Returns true if a word after an `@` is a command even where somebody has that name.
pub(crate) fn is_command(word: &str) -> bool {
    command::definitions().any(|command| {
        let is_typed = matches!(command.typing, Typing::Everywhere(_));
        is_typed && !command.yields_to_person && command.name.eq_ignore_ascii_case(word)
    })
}

/// Returns the form of a command as the person types it.
pub(crate) fn usage(form: &Form) -> String {
    format!("@{} {}", form.name, form.arguments).trim_end().to_owned()
}

/// The names that other chats have for `@msg`.
const PRIVATE_ELSEWHERE: [&str; 9] = ["dm", "pm", "w", "whisper", "tell", "query", "privmsg", "private", "message"];

/// The names that other chats have for further commands. A terminal takes the first four as they are.
const KNOWN_ELSEWHERE: [(&str, &str); 8] = [
    ("quit", "exit"),
    ("who", "members"),
    ("names", "members"),
    ("join", "room"),
    ("j", "room"),
    ("list", "room"),
    ("kick", "remove"),
    ("lastlog", "search"),
];

/// The signs as East Asian input methods write them. They begin no command but those that may be private.
const FULL_WIDTH: [char; 2] = ['＠', '／'];

/// Parses a draft, which may span several lines. Such a draft is one message, unchanged, unless it looks private or the
/// person `began_command` before adding the other lines.
///
/// # Errors
///
/// See [`parse`].
pub(crate) fn parse_draft(draft: &str, began_command: bool) -> Result<Typed, String> {
    let trimmed = draft.trim_end_matches(['\r', '\n']);
    if !trimmed.contains('\n') || trimmed.trim().is_empty() {
        parse(trimmed)
    } else if began_command || private_start(draft).is_some() {
        parse(draft)
    } else {
        Ok(Typed::Command(Command::say(draft)))
    }
}

/// Parses a draft as [`parse_draft`] does, except that one which begins by mentioning one of `names` is a message.
///
/// # Errors
///
/// See [`parse`].
pub(crate) fn parse_among(draft: &str, began_command: bool, names: &[Name]) -> Result<Typed, String> {
    let is_name = |word: &str| {
        let stem = word.split(['\'', '’']).next().unwrap_or(word);
        let forms = [word, stem, word.trim_end_matches([',', ':', ';', '.', '!', '?'])].map(Name::key_of);
        names.iter().any(|name| forms.contains(&name.key()))
    };
    let (word, rest) = first_word(draft);
    let is_person = |word: &str| is_name(word) && !is_command(word);
    let is_call = |start: &str| is_person(start) || call_of(&format!("@{start}")).is_some();
    let mentions = word
        .strip_prefix(['@', '＠'])
        .is_some_and(|word| is_person(word) || mention::before_unspaced(word).is_some_and(is_call));
    // Readers would take `@all` for that person.
    if let Some((_, mark)) =
        call_of(word).filter(|(name, _)| word.starts_with('/') && is_name(name) && !rest.is_empty())
    {
        return Ok(Typed::Command(Command::say(format!("{mark} {}", rest.trim_end_matches(['\r', '\n'])))));
    }
    // With a colleague called Meg, `@meg bob the password` is still far more likely a mistyped `@msg`.
    let may_be_private = private_start(draft).is_some() && is_name(first_word(rest.trim_start()).0);
    if mentions && !may_be_private {
        let is_one_line = !draft.trim_end_matches(['\r', '\n']).contains('\n');
        let text = if is_one_line { draft.trim_end_matches(['\r', '\n']) } else { draft };
        return Ok(Typed::Command(Command::say(text)));
    }
    parse_draft(draft, began_command)
}

/// Parses a line from a pipe or a file. Indented lines are often source code, where `@private` is no mistyped `@msg`.
///
/// # Errors
///
/// See [`parse`].
pub(crate) fn parse_piped(line: &str, names: &[Name]) -> Result<Typed, String> {
    match private_start(line) {
        Some(start) if start.starts_with(FULL_WIDTH) => Ok(Typed::Command(Command::say(line))),
        Some(start) if start != line && !["@msg", "/msg"].contains(&first_word(start).0) => {
            Ok(Typed::Command(Command::say(line)))
        }
        _ => parse_among(line, false, names),
    }
}

/// Returns the text of `/r TEXT`, which answers a private message. Only a terminal has this command, because it depends
/// on what the person has seen. `@r` means a person instead if that is one of `names`.
pub(crate) fn answer<'a>(draft: &'a str, names: &[Name]) -> Option<&'a str> {
    let (word, rest) = first_word(draft.trim_start_matches(|c| text::is_blank(c) || text::is_unseen(c)));
    let is_command = match word.strip_suffix(['r', 'R'])? {
        "/" | "／" => true,
        "@" | "＠" => names.iter().all(|name| name.key() != "r"),
        _ => false,
    };
    let line = rest.trim_end_matches(['\r', '\n']);
    is_command.then_some(if line.contains('\n') { rest } else { line })
}

/// If a first word calls everyone, returns it without its sign and punctuation, and the mark that means the same.
fn call_of(word: &str) -> Option<(&'static str, &'static str)> {
    let name = word.strip_prefix(['@', '/'])?.trim_end_matches([',', ':', ';', '.', '!', '?']);
    mention::EVERYONE.into_iter().zip(mention::BROADCASTS).find(|(known, _)| known.eq_ignore_ascii_case(name))
}

/// Returns the text from its first word on, if that word is, or was probably meant to be, `@msg`, `/r` or `@reply`. A
/// reply is private if its message is.
pub(crate) fn private_start(text: &str) -> Option<&str> {
    let start = text.trim_start_matches(|c| text::is_blank(c) || text::is_unseen(c));
    let word = first_word(start).0;
    let signs = if word.starts_with(FULL_WIDTH) { FULL_WIDTH } else { ['@', '/'] };
    let name = word.strip_prefix(signs).filter(|name| !name.contains(signs))?.to_lowercase();
    let letters: String = name.chars().take(MAX_COMPARED).collect();
    let is_typo = ["msg", "message", "reply"].into_iter().any(|meant| is_within_one_slip(&letters, meant));
    let is_answer = name == "r" && word.starts_with(['/', '／']);
    (name.starts_with("msg") || is_answer || is_typo || PRIVATE_ELSEWHERE.contains(&&*name)).then_some(start)
}

/// Parses one line.
///
/// # Errors
///
/// The line begins with `@`, or with `/` as in other chats, and is no valid command. The member sends nothing of it.
pub(crate) fn parse(line: &str) -> Result<Typed, String> {
    if line.trim().is_empty() {
        return Ok(Typed::Nothing);
    }
    let private = private_start(line);
    if let Some(rest) = private.and_then(|start| start.strip_prefix(FULL_WIDTH)) {
        return parse(&format!("@{rest}"));
    }
    let line = private.unwrap_or(line);
    let say = |text: &str| Ok(Typed::Command(Command::say(text)));
    let Some(sign) = line.chars().next().filter(|first| matches!(first, '@' | '/')) else { return say(line) };
    if line[1..].starts_with(sign) {
        return say(&line[1..]);
    }
    let (word, rest) = first_word(line);
    let name = word[1..].to_lowercase();
    if sign == '/' && name.contains('/') && !name.starts_with("msg/") {
        return say(line);
    }
    if call_of(word).is_some() {
        let has_text = sign == '@' || !rest.trim().is_empty();
        return if has_text {
            say(&format!("@{}", &line[1..]))
        } else {
            Err(format!("nothing was sent: type `{word} TEXT`"))
        };
    }
    let Some(form) = forms().find(|form| form.name == name) else { return Err(unknown(word, '@', forms())) };
    let mut words = Words { rest: rest.trim_start(), form };
    let typed = match form.name {
        "help" => Typed::Help,
        "invite" if words.rest.is_empty() => Typed::Invite,
        "invite" if words.rest.trim_end() == "once" => {
            words.rest = "";
            Typed::Command(command::read("invite", &mut words).map_err(|bad| bad.to_string())?)
        }
        "invite" => return Err(words.usage()),
        "exit" => Typed::Command(Command::Leave),
        name => Typed::Command(command::read(name, &mut words).map_err(|bad| bad.to_string())?),
    };
    if words.rest.is_empty() { Ok(typed) } else { Err(words.usage()) }
}

/// Splits a line into its first word and the text after the white space behind that word. A text of several lines
/// keeps its indentation.
fn first_word(line: &str) -> (&str, &str) {
    let (word, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
    (word, if rest.trim_end().contains('\n') { rest } else { rest.trim_start() })
}

/// The words behind a command. Each argument takes those that belong to it.
struct Words<'a> {
    rest: &'a str,
    form: &'static Form,
}

impl<'a> Words<'a> {
    /// Takes the next word, which is empty at the end of the line.
    fn next(&mut self) -> &'a str {
        let (word, rest) = first_word(self.rest);
        self.rest = rest;
        word
    }

    /// Returns the right form of the command.
    fn usage(&self) -> String {
        format!("nothing was sent: type `{}`", usage(self.form))
    }
}

impl Arguments for Words<'_> {
    fn name(&mut self, _: &str) -> Result<String, String> {
        match self.next() {
            "" => Err(self.usage()),
            name => Ok(name.into()),
        }
    }

    fn name_if_any(&mut self, field: &str) -> Result<Option<String>, String> {
        Ok(self.name(field).ok())
    }

    fn names(&mut self, _: &str) -> Result<Vec<String>, String> {
        Ok(std::mem::take(&mut self.rest).split_whitespace().map(str::to_owned).collect())
    }

    fn text(&mut self, _: &str) -> Result<String, String> {
        match std::mem::take(&mut self.rest) {
            "" => Err(self.usage()),
            text => Ok(text.into()),
        }
    }

    fn text_if_any(&mut self, field: &str) -> Result<Option<String>, String> {
        Ok(self.text(field).ok())
    }

    fn keyword(&mut self, field: &str) -> Result<Option<String>, String> {
        // People type `give-back` for the field `give_back`.
        let is_given = first_word(self.rest).0.eq_ignore_ascii_case(&field.replace('_', "-"));
        is_given.then(|| self.name(field).and_then(|_| self.name(field))).transpose()
    }

    fn keyword_list(&mut self, field: &str) -> Result<Option<Vec<String>>, String> {
        let is_given = first_word(self.rest).0.eq_ignore_ascii_case(field);
        is_given.then(|| self.name(field).and_then(|_| self.names(field))).transpose()
    }

    fn setting(&mut self, field: &str) -> Result<Option<bool>, String> {
        match self.next().to_lowercase().trim_start_matches("--") {
            "" => Ok(None),
            word if word == field => Ok(Some(true)),
            word if word.strip_prefix("no-") == Some(field) => Ok(Some(false)),
            _ => Err(self.usage()),
        }
    }

    /// Takes a path as people type it, or as a terminal writes it when a file is dropped there.
    fn path(&mut self, field: &str) -> Result<PathBuf, String> {
        let typed = self.text(field)?;
        let typed = typed.trim();
        let quoted = ['\'', '"'].into_iter().find_map(|quote| typed.strip_prefix(quote)?.strip_suffix(quote));
        let path = quoted.map_or_else(|| typed.replace("\\ ", " "), str::to_owned);
        Ok(expand_home(&path))
    }

    fn message(&mut self, _: &str) -> Result<Target, String> {
        match self.next() {
            "" => Ok(Target::OwnLast),
            "last" if matches!(self.form.name, "edit" | "retract") => Ok(Target::OwnLast),
            word => word.parse().map_err(|why| format!("nothing was sent: {why}")),
        }
    }

    fn switch(&mut self, field: &str) -> Result<bool, String> {
        match self.next() {
            "" => Ok(false),
            word => word.eq_ignore_ascii_case(field).then_some(true).ok_or_else(|| self.usage()),
        }
    }

    fn one_of(&mut self, fields: &[&'static str]) -> Result<Option<&'static str>, String> {
        match self.next() {
            "" => Ok(None),
            word => fields
                .iter()
                .copied()
                .find(|field| word.eq_ignore_ascii_case(field))
                .map(Some)
                .ok_or_else(|| self.usage()),
        }
    }

    fn option(&mut self, _: &str) -> Result<Option<String>, String> {
        Ok(None)
    }

    fn number(&mut self, _: &str) -> Result<Option<u64>, String> {
        match self.next() {
            "" => Ok(None),
            number => number.parse().ok().filter(|number| *number > 0).map(Some).ok_or_else(|| self.usage()),
        }
    }

    fn place(&mut self, _: &str) -> Result<Option<Index>, String> {
        // A person asks for the last messages.
        Ok(None)
    }

    fn proposal(&mut self, _: &str) -> Result<Motion, String> {
        match self.next() {
            "" => Ok(Motion::OnlyOpen),
            number => number.trim_start_matches('#').parse().map(Motion::Number).map_err(|_| self.usage()),
        }
    }
}

/// Replaces a leading `~/` with the home directory.
pub(crate) fn expand_home(path: &str) -> PathBuf {
    let in_home = path.strip_prefix("~/").zip(std::env::home_dir());
    in_home.map_or_else(|| path.into(), |(rest, home)| home.join(rest))
}

/// The start of the complaint about an [`unknown`] command.
pub(crate) const NO_COMMAND: &str = "there is no command";

/// Returns the complaint about a word that begins with `@` or `/` and is no command. It names commands with `sign`.
pub(crate) fn unknown(word: &str, sign: char, known: impl Iterator<Item = &'static Form>) -> String {
    let (typed, name) = word.split_at(1);
    let hint = nearest(name, known).map(|meant| format!(": did you mean {sign}{meant}?")).unwrap_or_default();
    format!(
        "{NO_COMMAND} `{}`, nothing was sent{hint} ({sign}help lists the commands; a text that begins with {typed} is \
         typed with {typed}{typed})",
        text::escape(word)
    )
}

/// Returns the command that a word stands for in other chats, begins or misspells, if there is one.
pub(crate) fn nearest(word: &str, known: impl Iterator<Item = &'static Form>) -> Option<&'static str> {
    let word = word.to_lowercase();
    let mut synonyms = KNOWN_ELSEWHERE.into_iter().chain(PRIVATE_ELSEWHERE.map(|other| (other, "msg")));
    if let Some((_, meant)) = synonyms.find(|(other, _)| *other == word) {
        return Some(meant);
    }
    let letters: String = word.chars().take(MAX_COMPARED).collect();
    let length = letters.chars().count();
    let closeness = |name: &str| {
        let is_begun = length > 1 && name.starts_with(&word);
        let has_one_slip = length >= MIN_FOR_ONE_SLIP && is_within_one_slip(&letters, name);
        let has_two_slips = length >= MIN_FOR_TWO_SLIPS && strsim::levenshtein(&letters, name) <= 2;
        [is_begun, has_one_slip, has_two_slips].into_iter().position(|is_close| is_close)
    };
    known.filter_map(|form| Some((closeness(form.name)?, form.name))).min().map(|(_, name)| name)
}

/// The shortest word that is still recognisable with one wrong character.
const MIN_FOR_ONE_SLIP: usize = 3;

/// The same with two.
const MIN_FOR_TWO_SLIPS: usize = 7;

/// The longest part of a word that is compared, in characters. No command is nearly as long.
const MAX_COMPARED: usize = 32;

/// Returns true if two words differ by at most one edit, or by one swap of neighbouring characters.
pub(crate) fn is_within_one_slip(typed: &str, meant: &str) -> bool {
    strsim::osa_distance(typed, meant) <= 1
}

#[cfg(test)]
#[path = "typed_tests.rs"]
mod tests;
