//! `folkmoot history` and `folkmoot search`. A member answers with one page at a time, so a long history takes several.
//!
//! If Ana asks for the last 5,000 messages, the member's reply has only the latest, and says that there are more.
//! [`complete()`] then asks for ever earlier ranges of indexes, and splices their messages into that first reply. So
//! the code that prints it, and a script that reads `--json`, see a single answer. The messages stay raw JSON, which
//! preserves the fields of a member that is of a later version.

use std::collections::BTreeMap;
use std::env;
use std::io::{self, IsTerminal as _};
use std::ops::Range;

use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::json;
use serde_json::value::{RawValue, to_raw_value};

use super::cursor::{Cursor, RawPage, unreadable};
use super::member::Member;
use crate::command::paging::MAX_LINES;
use crate::command::text::format::Ids;
use crate::command::text::history::{self, Row};
use crate::command::text::message::View;
use crate::command::text::paint::Paint;
use crate::command::text::shown::Shown;
use crate::command::wire::{Page, Status};
use crate::command::wording::Wording;
use crate::display::clock::{self, Clock};
use crate::options::allows_colours;
use crate::process::exit::Failure;
use crate::stdio::{stderr, stdout};

/// Messages from several pages, the oldest first.
#[derive(Default)]
struct Collected {
    entries: Vec<Box<RawValue>>,
    /// True if one of the pages was.
    incomplete: bool,
}

/// Completes a member's `reply` with earlier pages, until it has the last `wanted` messages or all of them.
pub(super) fn complete(member: &mut Member, reply: &str, wanted: usize, room: Option<&str>) -> Result<String, Failure> {
    let Page { mut entries, more, mut incomplete, .. } = parse::<RawPage>(reply)?;
    if !more || wanted <= entries.len() {
        return Ok(reply.into());
    }
    let mut end = match entries.first().and_then(|entry| index(entry)) {
        Some(first) => first,
        None => {
            let status: Status = member.ask(&json!({ "do": "status" }))?.reply()?;
            let rest = all_from(member, status.confirmed + 1, room)?;
            entries = rest.entries;
            incomplete |= rest.incomplete;
            status.confirmed + 1
        }
    };
    // Not every index holds a message, so the window grows until it has covered enough of them.
    let mut window = MAX_LINES as u64;
    while entries.len() <= wanted && end > 1 {
        let start = end.saturating_sub(window).max(1);
        let Some(earlier) = between(member, start..end, room)? else {
            // Whoever asks for the last messages gets those that the member has, without waiting for the others.
            incomplete = true;
            break;
        };
        entries.splice(..0, earlier.entries);
        incomplete |= earlier.incomplete;
        end = start;
        window *= 2;
    }
    let surplus = entries.len().saturating_sub(wanted);
    let mut fields: BTreeMap<String, Box<RawValue>> = parse(reply)?;
    fields.insert("entries".into(), to_raw_value(&entries[surplus..]).map_err(unreadable)?);
    fields.insert("more".into(), to_raw_value(&(surplus > 0 || end > 1)).map_err(unreadable)?);
    if incomplete {
        fields.insert("incomplete".into(), to_raw_value(&true).map_err(unreadable)?);
    }
    serde_json::to_string(&fields).map_err(unreadable)
}

/// Warns on the standard error if a reply may lack messages.
pub(super) fn warn_if_incomplete(reply: &str) -> Result<(), Failure> {
    if parse::<Page<IgnoredAny>>(reply)?.incomplete {
        stderr::write(history::INCOMPLETE);
    }
    Ok(())
}

/// Formats a reply for a person. A pipe gets every text as it is.
pub(super) fn shown(
    reply: &str,
    wanted: usize,
    format: fn(Vec<Row>, bool) -> Shown,
    folds_alerts: bool,
) -> Result<String, Failure> {
    let Page { mut entries, more, truncated, .. } = parse::<Page<Row>>(reply)?;
    // A search may return more than was asked for, so that a program can page.
    let surplus = entries.len().saturating_sub(wanted);
    entries.drain(..surplus);
    let more = more || truncated || surplus > 0;
    if !io::stdout().is_terminal() {
        return Ok(format(entries, more).to_string());
    }
    let has_folded =
        history::condense(&mut entries, &[], View { folds_alerts, ids: Ids::Whole, wording: Wording::ForScripts });
    let has_colours = allows_colours() && env::var_os("TERM").is_some_and(|term| term != "dumb");
    let text =
        Paint::new(has_colours.then(Clock::local)).lines(&format(entries, more), stdout::columns(), clock::now());
    Ok(if has_folded { format!("{text}\n--full shows alerts in full") } else { text })
}

/// Returns the messages from an index on, followed by all unconfirmed ones.
fn all_from(member: &mut Member, from: u64, room: Option<&str>) -> Result<Collected, Failure> {
    let mut cursor = Cursor::new(json!({ "do": "history", "from": from, "room": room }));
    let mut found = Collected::default();
    loop {
        let page = cursor.read(member)?;
        found.entries.extend(page.entries);
        found.incomplete |= page.incomplete;
        if !page.more {
            return Ok(found);
        }
    }
}

/// Returns the messages with these indexes, or `None` if the member is still fetching some.
fn between(member: &mut Member, mut indexes: Range<u64>, room: Option<&str>) -> Result<Option<Collected>, Failure> {
    let mut found = Collected::default();
    while !indexes.is_empty() {
        let answer = member.ask(&json!({ "do": "history", "from": indexes.start, "room": room }))?;
        if answer.is_busy() {
            return Ok(None);
        }
        answer.check()?;
        let Page { mut entries, more, incomplete, .. } = parse::<RawPage>(&answer.line)?;
        let last = entries.last().and_then(|entry| index(entry));
        entries.retain(|entry| index(entry).is_some_and(|index| indexes.contains(&index)));
        found.entries.extend(entries);
        found.incomplete |= incomplete;
        indexes.start = match last {
            Some(last) if more => last + 1,
            _ => indexes.end,
        };
    }
    Ok(Some(found))
}

fn index(entry: &RawValue) -> Option<u64> {
    parse::<Row>(entry.get()).ok()?.index
}

fn parse<T: DeserializeOwned>(json: &str) -> Result<T, Failure> {
    serde_json::from_str(json).map_err(unreadable)
}
