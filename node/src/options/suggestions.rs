//! What the user may have meant by an unknown option or command.
//!
//! People mistype, and they also bring words from similar tools. Edit distance finds `--leader` for `--laeder`, but not
//! for `--seed` or `--retry-join`, so there is a table of synonyms too. [`add()`] replaces the parser's error with one
//! that asks "did you mean --leader?". It only suggests, and never runs the guess.

use std::ffi::OsString;

use folkmoot::text::quote;
use structopt::clap::{App, Error, ErrorKind};

use crate::command::typed::is_within_one_slip;

/// Our options and commands, each with the words that similar tools use for it.
const SYNONYMS: [(&str, &[&str]); 11] = [
    ("leader", &["join", "retry-join", "seed", "seeds", "peer", "peers", "connect", "server"]),
    ("name", &["nick", "user", "username", "node"]),
    ("bind", &["listen", "host", "address"]),
    ("voters", &["bootstrap-expect"]),
    ("web", &["ui", "http", "ready"]),
    ("new", &["create"]),
    ("open", &["create", "new", "start", "up", "chat"]),
    ("members", &["peers", "who", "list"]),
    ("person", &["people", "user", "users", "account", "accounts"]),
    ("config", &["config-file", "env-file", "settings"]),
    ("status", &["info"]),
];

/// The longest word that is compared, in bytes. No option is nearly as long.
const MAX_WORD_BYTES: usize = 64;

/// Adds a suggestion to an error about an unknown word, if `parser` or the program's `commands` have a similar one.
pub(super) fn add(error: Error, parser: &App<'_, '_>, arguments: &[OsString], commands: &[String]) -> Error {
    let (ErrorKind::UnknownArgument | ErrorKind::UnrecognizedSubcommand, Some([word])) =
        (error.kind, error.info.as_deref())
    else {
        return error;
    };
    let subcommands = &parser.p.subcommands;
    let chosen = arguments.iter().find_map(|given| subcommands.iter().find(|command| given == command.get_name()));
    let commands = commands.iter().map(String::as_str);
    let description = if word.starts_with('-') {
        // Clap reads `-name` as a row of short options, and reports only the first.
        let typed = arguments.iter().filter_map(|given| given.to_str()?.split('=').next());
        let word = typed.filter(|given| given.starts_with(word)).min_by_key(|given| given.len()).unwrap_or(word);
        let bare = word.trim_start_matches('-');
        let option =
            closest(bare, [parser].into_iter().chain(chosen).flat_map(options)).map(|name| format!("--{name}"));
        let command = commands.clone().find(|name| *name == bare).map(|name| format!("the command `{name}`"));
        let meant: Vec<_> = option.filter(|option| option != word).into_iter().chain(command).collect();
        (!meant.is_empty())
            .then(|| format!("there is no option {} (did you mean {}?)", quote(word), meant.join(", or ")))
    } else if chosen.is_none() {
        let own: Vec<_> = subcommands.iter().map(App::get_name).collect();
        // The parser of `status` gets every unknown command, and so it answers for them all.
        let meant = if own.contains(&"status") { closest(word, commands.chain(["help"])) } else { closest(word, own) };
        meant.map(|meant| {
            format!("`{}` is neither a command nor the value of an option (did you mean `{meant}`?)", quote(word))
        })
    } else {
        None
    };
    description.map_or(error, |description| Error::with_description(&description, ErrorKind::UnknownArgument))
}

fn options<'a>(parser: &'a App<'_, '_>) -> Vec<&'a str> {
    let switches = parser.p.flags.iter().map(|switch| switch.s.long);
    switches.chain(parser.p.opts.iter().map(|option| option.s.long)).flatten().chain(["help"]).collect()
}

/// Returns the name that is most like a word, if any is close.
fn closest<'a>(word: &str, names: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    if !(2..=MAX_WORD_BYTES).contains(&word.len()) {
        return None;
    }
    let word = word.to_lowercase();
    let length = word.chars().count();
    let distance = |name: &str| match strsim::levenshtein(&word, name) {
        0 => Some(0),
        _ if SYNONYMS.iter().any(|(ours, theirs)| *ours == name && theirs.contains(&&*word)) => Some(1),
        _ if length >= 3 && is_within_one_slip(&word, name) => Some(2),
        _ if length >= 3 && name.starts_with(&word) => Some(3),
        // Two edits turn many a word into an unrelated one, such as `restart` into `restore`.
        2 if length >= 8 => Some(4),
        _ => None,
    };
    names.into_iter().filter_map(|name| Some((distance(name)?, name))).min().map(|(_, name)| name)
}
