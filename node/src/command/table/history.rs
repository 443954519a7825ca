//! The commands that read the history: `@history 50`, `folkmoot search disk full`, `folkmoot export`.
//!
//! Each definition names the front ends that offer a command, and gives their help. A person gets the latest messages.
//! A program can also go through the whole history in slices, such as `{"do":"history","from":812,"limit":100}`, which
//! is why the functions that read the arguments know more fields than the help shows.

use folkmoot::{Query, Timestamp};

use super::parameters::ROOM_FILTER;
use crate::command::Command;
use crate::command::arguments::{Arguments, parse};
use crate::command::definition::{
    Definition, Parameter, Parser, Report, Section, Subcommand, Syntax, Topic, ValueKind, define,
};
use crate::command::paging::{MAX_LINES, USUAL_LINES};

pub(super) static COMMANDS: &[Definition] = &[
    // A terminal has its own form, so the examples are in `console.rs`.
    define("history").read_by(history).typed("[N]", "the last N messages (20) with their numbers and times").in_shell(
        Subcommand::new(Section::Messages, 8, "Show the latest messages")
            .about("Show the last N messages [default: 20]")
            .takes(&[
                LAST,
                // `history -n 5` means the same as `history 5`.
                Parameter { id: "number", ..LAST }.written(Syntax::Short("n")).conflicts_with("last"),
                ROOM_FILTER,
                Parameter::switch("full", "Do not fold alerts to their headlines in a terminal").not_sent(),
            ])
            .after_help(HISTORY_EXAMPLES)
            .reports(Report::History { folds_alerts: true }),
    ),
    define("search")
        .read_by(search)
        .typed("WORDS", "the last 20 messages with all the words, \"phrases\", prefix* and from:NAME")
        .in_terminal_help(Topic::Read, 3, &["search \"disk full\" from:bob", "search #db backup*"])
        .in_shell(
            Subcommand::new(Section::Messages, 9, "Find messages by their words")
                .about("Show the last 20 messages with all the words, \"phrases\", prefix* and from:NAME")
                .takes(&[
                    Parameter::operand("query", "WORDS", "The words to look for").of(ValueKind::Text),
                    ROOM_FILTER,
                ])
                .after_help(SEARCH_EXAMPLES)
                .reports(Report::Matches),
        ),
    define("export")
        .in_shell(Subcommand::new(Section::Messages, 11, "Write the history to stdout").parsed_by(Parser::Asking)),
    // A person types `@takeover` twice, and names nobody. It concerns the history, so `@help` lists it here. The form
    // for programs and the shell is in `administration.rs`.
    define("takeover")
        .typed("", "goes on without members that are dead; says first what may be lost")
        .in_terminal_help(Topic::Health, 3, &["takeover"]),
];

const LAST: Parameter =
    Parameter::operand("last", "N", "The number of messages").of(ValueKind::MessageCount).optional();

const HISTORY_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot history 50         show the last 50 messages
    folkmoot history --room db  show the last 20 of the room db";

const SEARCH_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot search disk from:bob        find what bob wrote about a disk
    folkmoot search '\"disk full\"'        find these words side by side
    folkmoot search 'backup*' --room db  find words that begin with backup";

/// Reads the command `search`. Programs may give plain `words` instead of a `query`.
fn search(given: &mut dyn Arguments) -> Result<Command, String> {
    let query = match given.text_if_any("query")? {
        Some(query) => Query::Matching(query, lines(given.number("last")?), given.place("before")?),
        None => Query::Search(given.text("words")?, lines(given.number("last")?), given.place("before")?),
    };
    continued(query, given).map(Command::Search)
}

/// Reads the command `history`, which returns the last messages, those from or before an index, or a single one.
fn history(given: &mut dyn Arguments) -> Result<Command, String> {
    if let Some(id) = given.option("message")? {
        return Ok(Command::Find(parse(&id, "the id of a message")?));
    }
    let mut period = None;
    let query = match (given.number("last"), given.place("from"), given.place("before")?) {
        (last, Ok(None), None) => Query::Last(lines(last?)),
        (last, Ok(None), Some(before)) => Query::Before(before, lines(last?)),
        (Ok(None), Ok(Some(from)), None) => {
            let most = lines(given.number("limit")?.or(Some(u64::MAX)));
            let since = given.number("since_ms")?;
            let until = given.number("until_ms")?;
            if since.is_some() || until.is_some() {
                period =
                    Some(Timestamp::from_millis(since.unwrap_or(0))..Timestamp::from_millis(until.unwrap_or(u64::MAX)));
            }
            Query::From(from, most)
        }
        (Ok(None), Err(invalid), _) => return Err(invalid),
        _ => return Err("the field \"from\" excludes \"last\" and \"before\"".into()),
    };
    Ok(Command::History { query: continued(query, given)?, period })
}

/// Adds the unconfirmed message beyond which a query continues, if one is given.
fn continued(query: Query, given: &mut dyn Arguments) -> Result<Query, String> {
    let goes_forward = matches!(query, Query::From(..));
    match (goes_forward, given.option("after_id")?, given.option("before_id")?) {
        (_, None, None) => Ok(query),
        (true, Some(id), None) | (false, None, Some(id)) => {
            Ok(Query::Beyond(parse(&id, "the id of a message")?, query.into()))
        }
        (true, ..) => Err("the field \"from\" excludes \"before_id\"".into()),
        (false, ..) => Err("the field \"after_id\" needs `history` with \"from\"".into()),
    }
}

/// Returns the number of messages to return, at most [`MAX_LINES`].
fn lines(wanted: Option<u64>) -> usize {
    wanted.map_or(USUAL_LINES, |wanted| usize::try_from(wanted).unwrap_or(usize::MAX).min(MAX_LINES))
}
