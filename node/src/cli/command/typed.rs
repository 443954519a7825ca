//! The lines that a person types, and their parser.

use std::iter::once;
use std::path::PathBuf;

use crate::cli::command::{self, Arguments, COMMANDS, Command, Form, Motion, Target};
use crate::{Index, Name, text};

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

/// The form of a takeover, which a person types twice.
static TAKEOVER: Form = Form {
    name: "takeover",
    arguments: "",
    does: "goes on without members that are dead; says first what may be lost",
};

/// The other commands that only a person has, or types in another form than programs.
static OWN: [Form; 3] = [
    Form {
        name: "invite",
        arguments: "[once]",
        does: "prints a line with which newcomers join; once: one, within a day",
    },
    Form { name: "help", arguments: "", does: "this table" },
    Form { name: "exit", arguments: "", does: "leaves the group and ends the program; Ctrl-C and Ctrl-D do the same" },
];

/// The commands of programs for which a person types something else, or nothing.
const REPLACED: [&str; 5] = ["say", "invite", "takeover", "events", "leave"];

/// Returns the forms of all commands that a person can type, without their sign.
pub(crate) fn forms() -> impl Iterator<Item = &'static Form> {
    let shared = COMMANDS.iter().map(|command| &command.form).filter(|form| !REPLACED.contains(&form.name));
    // A takeover concerns the history, so it stands behind the search.
    shared.flat_map(|form| once(form).chain((form.name == "search").then_some(&TAKEOVER))).chain(&OWN)
}

/// Returns the form of a command as the person types it.
pub(crate) fn usage(form: &Form) -> String {
    format!("@{} {}", form.name, form.arguments).trim_end().to_owned()
}

/// The names that other chats have for `@msg`.
const PRIVATE_ELSEWHERE: [&str; 9] = ["dm", "pm", "w", "whisper", "tell", "query", "privmsg", "private", "message"];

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
        Ok(Typed::Command(Command::Say { text: draft.into() }))
    }
}

/// Parses a draft as [`parse_draft`] does, except that one which begins by mentioning one of `names` is a message.
///
/// # Errors
///
/// See [`parse`].
pub(crate) fn parse_among(draft: &str, began_command: bool, names: &[Name]) -> Result<Typed, String> {
    let is_name = |word: &str| {
        let forms = [word, word.trim_end_matches([',', ':', ';', '.', '!', '?'])].map(Name::key_of);
        names.iter().any(|name| forms.contains(&name.key()))
    };
    let (word, rest) = first_word(draft);
    let is_command = |word: &str| forms().any(|form| form.name.eq_ignore_ascii_case(word));
    let mentions = word.strip_prefix('@').is_some_and(|word| is_name(word) && !is_command(word));
    // With a colleague called Meg, `@meg bob the password` is still far more likely a mistyped `@msg`.
    let may_be_private = private_start(draft).is_some() && is_name(first_word(rest.trim_start()).0);
    if mentions && !may_be_private {
        let is_one_line = !draft.trim_end_matches(['\r', '\n']).contains('\n');
        let text = if is_one_line { draft.trim_end_matches(['\r', '\n']) } else { draft };
        return Ok(Typed::Command(Command::Say { text: text.into() }));
    }
    parse_draft(draft, began_command)
}

/// Returns the text from its first word on, if that word is `@msg` or was probably meant to be.
fn private_start(text: &str) -> Option<&str> {
    let start = text.trim_start_matches(|c| text::is_blank(c) || text::is_unseen(c));
    let name = first_word(start).0.strip_prefix(['@', '/']).filter(|name| !name.contains(['@', '/']))?.to_lowercase();
    let letters: Vec<_> = name.chars().take(MAX_COMPARED).collect();
    let is_typo = edits(&letters, "msg") <= 1 || ["mgs", "smg"].contains(&&*name);
    (name.starts_with("msg") || is_typo || PRIVATE_ELSEWHERE.contains(&&*name)).then_some(start)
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
    let line = private_start(line).unwrap_or(line);
    let say = |text: &str| Ok(Typed::Command(Command::Say { text: text.into() }));
    let Some(sign) = line.chars().next().filter(|first| matches!(first, '@' | '/')) else { return say(line) };
    if line[1..].starts_with(sign) {
        return say(&line[1..]);
    }
    let (word, rest) = first_word(line);
    let name = word[1..].to_lowercase();
    if sign == '/' && name.contains('/') && !name.starts_with("msg/") {
        return say(line);
    }
    let Some(form) = forms().find(|form| form.name == name) else { return Err(unknown(word, sign)) };
    let mut words = Words { rest: rest.trim_start(), form };
    let typed = match form.name {
        "help" => Typed::Help,
        "invite" if words.rest.is_empty() => Typed::Invite,
        "invite" if words.rest.trim_end() == "once" => {
            words.rest = "";
            Typed::Command(command::read("invite", &mut words)?)
        }
        "invite" => return Err(words.usage()),
        "exit" => Typed::Command(Command::Leave),
        name => Typed::Command(command::read(name, &mut words)?),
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

    fn names(&mut self, _: &str) -> Result<Vec<String>, String> {
        Ok(std::mem::take(&mut self.rest).split_whitespace().map(str::to_owned).collect())
    }

    fn text(&mut self, _: &str) -> Result<String, String> {
        match std::mem::take(&mut self.rest) {
            "" => Err(self.usage()),
            text => Ok(text.into()),
        }
    }

    /// Takes a path as people type it, or as a terminal writes it when a file is dropped there.
    fn path(&mut self, field: &str) -> Result<PathBuf, String> {
        let typed = self.text(field)?;
        let typed = typed.trim();
        let path =
            ['\'', '"'].into_iter().find_map(|quote| typed.strip_prefix(quote)?.strip_suffix(quote)).unwrap_or(typed);
        let in_home = path.strip_prefix("~/").zip(std::env::home_dir());
        Ok(in_home.map_or_else(|| path.into(), |(rest, home)| home.join(rest)))
    }

    fn message(&mut self, _: &str) -> Result<Target, String> {
        match self.next() {
            "" => Ok(Target::OwnLast),
            word => word.parse().map_err(|why| format!("nothing was sent: {why}")),
        }
    }

    fn switch(&mut self, field: &str) -> Result<bool, String> {
        match self.next() {
            "" => Ok(false),
            word => word.eq_ignore_ascii_case(field).then_some(true).ok_or_else(|| self.usage()),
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
        // A person asks for the last lines.
        Ok(None)
    }

    fn proposal(&mut self, _: &str) -> Result<Motion, String> {
        self.next().trim_start_matches('#').parse().map(Motion::Number).map_err(|_| self.usage())
    }
}

/// Returns the complaint about a command that does not exist. It names the most similar one, if one is similar enough.
fn unknown(word: &str, sign: char) -> String {
    let (nearest, distance) = nearest(&word[1..].to_lowercase());
    let hint = if distance * 2 <= nearest.len() + 1 { format!(": did you mean @{nearest}?") } else { String::new() };
    format!(
        "there is no command `{}`, nothing was sent{hint} (@help lists the commands; a text that begins with {sign} is \
         typed with {sign}{sign})",
        text::escape(word)
    )
}

/// Returns the command that `typed` begins, or else the most similar one, and their distance in edits.
fn nearest(typed: &str) -> (&'static str, usize) {
    let typed: Vec<char> = typed.chars().take(MAX_COMPARED).collect();
    let distance = |name: &str| {
        let begun = !typed.is_empty() && name.chars().take(typed.len()).eq(typed.iter().copied());
        if begun { 0 } else { edits(&typed, name) }
    };
    let distances = forms().map(|form| (form.name, distance(form.name)));
    distances.min_by_key(|(_, distance)| *distance).unwrap_or_default()
}

/// The longest part of a word that is compared, in characters. No command is nearly as long.
const MAX_COMPARED: usize = 32;

/// Counts the characters to insert, delete or replace to turn one word into the other (Levenshtein, 1965).
fn edits(from: &[char], to: &str) -> usize {
    let to: Vec<char> = to.chars().collect();
    let mut row: Vec<usize> = (0..=to.len()).collect();
    for (i, from) in from.iter().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], i + 1);
        for (j, to) in to.iter().enumerate() {
            let replaced = diagonal + usize::from(from != to);
            diagonal = row[j + 1];
            row[j + 1] = replaced.min(row[j] + 1).min(diagonal + 1);
        }
    }
    row[to.len()]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Query;

    fn say(text: &str) -> Typed {
        Typed::Command(Command::Say { text: text.into() })
    }

    fn msg(to: &str, text: &str) -> Typed {
        Typed::Command(Command::Msg { to: to.into(), text: text.into() })
    }

    #[track_caller]
    fn is_refused_with_usage(line: &str) {
        let error = parse(line).unwrap_err();
        assert!(error.starts_with("nothing was sent: type `@"), "{line}: {error}");
    }

    #[test]
    fn what_is_no_command_is_said_as_it_was_typed() {
        for text in ["Hi", " Hi  all ", "mail bob@home", " @members", "\"@exit\""] {
            assert_eq!(parse(text), Ok(say(text)));
        }
        for nothing in ["", " ", "\t  "] {
            assert_eq!(parse(nothing), Ok(Typed::Nothing));
        }
    }

    #[test]
    fn a_text_that_begins_with_an_at_begins_with_two() {
        assert_eq!(parse("@@exit"), Ok(say("@exit")));
        assert_eq!(parse("@@"), Ok(say("@")));
        assert_eq!(parse("@@@bob"), Ok(say("@@bob")));
    }

    #[test]
    fn a_slash_is_an_at_as_in_other_chats_and_nothing_that_begins_with_one_is_said_by_mistake() {
        assert_eq!(parse("/msg carol my password"), Ok(msg("carol", "my password")));
        assert_eq!((parse("/quit").is_err(), parse("/HELP")), (true, Ok(Typed::Help)));
        assert_eq!(parse("/exit"), Ok(Typed::Command(Command::Leave)));
        assert_eq!((parse("//usr/bin"), parse("//")), (Ok(say("/usr/bin")), Ok(say("/"))));
        assert_eq!((parse("/@x").is_err(), parse("and/or")), (true, Ok(say("and/or"))));
        let error = parse("/usr").unwrap_err();
        assert!(error.ends_with("a text that begins with / is typed with //)"), "{error}");
    }

    #[test]
    fn only_a_known_name_that_is_no_command_begins_a_mention() {
        let names = ["Alice", "bob", "meg", "exit"].map(|name| name.parse().unwrap());
        let parse = |draft| parse_among(draft, true, &names);
        for mention in ["@alice can you look?", "@BOB: hi", "@meg hi", "@bob,\n  see this\n"] {
            assert_eq!(parse(mention), Ok(say(mention)));
        }
        for refused in ["@carol hi", "@mgs bob secret", "@meg bob secret", "/alice hi"] {
            parse(refused).unwrap_err();
        }
        assert_eq!((parse("@exit"), parse("@msg bob hi")), (Ok(Typed::Command(Command::Leave)), Ok(msg("bob", "hi"))));
    }

    #[test]
    fn a_dropped_file_may_come_in_quotes() {
        assert_eq!(parse("@send '/tmp/a b.png' "), Ok(Typed::Command(Command::Send { path: "/tmp/a b.png".into() })));
    }

    #[test]
    fn a_path_is_text() {
        assert_eq!(parse("/var/log is full"), Ok(say("/var/log is full")));
    }

    #[test]
    fn a_paste_is_one_unchanged_message_whatever_it_begins_with() {
        for first in ["/exit", "@remove bob", "@@ -1 +1 @@", "// note", "@Override", "@propose tea", "  x", ""] {
            let paste = format!("{first}\n/exit\n");
            assert_eq!(parse_draft(&paste, false), Ok(say(&paste)));
        }
        assert_eq!(parse_draft("@propose a\nb", true), Ok(Typed::Command(Command::Propose { text: "a\nb".into() })));
    }

    #[test]
    fn nothing_that_looks_private_is_said_to_everyone() {
        for before in ["", " ", "\n", "\u{feff}", "\u{a0}"] {
            for text in ["key", "  key:\n\tvalue\n"] {
                assert_eq!(parse_draft(&format!("{before}/MSG bob {text}"), false), Ok(msg("bob", text)));
                for miss in ["@mgs bob", "/msgbob", "/mesg bob", "/dm bob"] {
                    parse_draft(&format!("{before}{miss} {text}"), false).unwrap_err();
                }
            }
        }
        parse_draft("@bob a\nb", true).unwrap_err();
    }

    #[test]
    fn each_command_is_known() {
        for (line, command) in [
            ("@members", Command::Members),
            ("@nick Zoë", Command::Nick { name: "Zoë".into() }),
            ("@leader ", Command::Leader),
            ("@status", Command::Status),
            ("@exit\t", Command::Leave),
            ("@history", Command::History(Query::Last(20))),
            ("@history 7 ", Command::History(Query::Last(7))),
            ("@history 1000000", Command::History(Query::Last(10_000))),
            ("@search two words", Command::Search { words: "two words".into(), last: 20, before: None }),
            ("@takeover", Command::Takeover { lost: Vec::new() }),
            ("@takeover yes ", Command::Takeover { lost: vec!["yes".into()] }),
            ("@calc 1 + 1", Command::Calc { expression: "1 + 1".into() }),
            ("@MEMBERS", Command::Members),
            ("@Propose tea at five?", Command::Propose { text: "tea at five?".into() }),
            ("@propose tea at five?", Command::Propose { text: "tea at five?".into() }),
            ("@consent 3", Command::Vote { on: Motion::Number(3), consent: true }),
            ("@reject #3 ", Command::Vote { on: Motion::Number(3), consent: false }),
            ("@proposals", Command::Proposals),
            ("@remove Bob", Command::Remove { name: "Bob".into() }),
            ("@invite once ", Command::Invite { seconds: 24 * 60 * 60 }),
        ] {
            assert_eq!(parse(line), Ok(Typed::Command(command)));
        }
        assert_eq!((parse("@help"), parse("@invite ")), (Ok(Typed::Help), Ok(Typed::Invite)));
        is_refused_with_usage("@invite twice");
        for form in forms() {
            let typed = parse(&format!("@{}", form.name));
            assert!(!typed.is_err_and(|error| error.starts_with("there is no command")), "{}", form.name);
        }
    }

    #[test]
    fn a_private_message_has_a_name_and_a_text() {
        assert_eq!(parse("@msg bob Hi  there "), Ok(msg("bob", "Hi  there ")));
        assert_eq!(parse("@msg  bob\t @exit"), Ok(msg("bob", "@exit")));
        for bad in ["@msg", "@msg ", "@msg bob", "@msg bob  "] {
            assert_eq!(parse(bad), Err("nothing was sent: type `@msg NAME TEXT`".into()), "{bad}");
        }
    }

    #[test]
    fn a_command_with_something_behind_it_is_not_guessed_at() {
        assert_eq!(parse("@exit now"), Err("nothing was sent: type `@exit`".into()));
        for bad in ["@members all", "@history all", "@history 0", "@history -1", "@history 1 2", "@search", "@search  "]
        {
            is_refused_with_usage(bad);
        }
    }

    #[test]
    fn an_unknown_command_is_answered_with_the_nearest_one() {
        for (line, nearest) in [
            ("@memebrs", "@members"),
            ("@LEADRE", "@leader"),
            ("@quit", "@exit"),
            ("@mgs bob Hi", "@msg"),
            ("@stat", "@status"),
            ("@halp", "@help"),
            ("@hist", "@history"),
            ("@serach", "@search"),
            ("@take-over", "@takeover"),
        ] {
            let error = parse(line).unwrap_err();
            assert!(error.contains(&format!("nothing was sent: did you mean {nearest}? (")), "{line}: {error}");
        }
        for line in ["@", "/vmlinuz is gone"] {
            let error = parse(line).unwrap_err();
            assert!(error.contains("nothing was sent (@help"), "{line}: {error}");
        }
        let error = parse("@b\x1b[2J").unwrap_err();
        assert!(!error.contains('\x1b'), "{error}");
        assert!(parse(&format!("@{}", "x".repeat(1_000_000))).is_err());
    }

    #[test]
    fn a_vote_is_on_a_number_and_nothing_is_proposed_without_words() {
        for bad in
            ["@consent", "@consent x", "@reject -1", "@reject 1 2", "@propose", "@propose  ", "@calc", "@proposals 1"]
        {
            is_refused_with_usage(bad);
        }
    }

    #[test]
    fn edits_are_counted() {
        for (from, to, distance) in [("", "", 0), ("abc", "abc", 0), ("", "abc", 3), ("kitten", "sitting", 3)] {
            assert_eq!(edits(&from.chars().collect::<Vec<_>>(), to), distance);
        }
    }
}
