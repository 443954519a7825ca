//! The lines that bring unseen messages back to the screen. They must fit one screen, so the rest are only counted.
//!
//! ```text
//! **you may have missed 1 call:**
//! #812  2026-11-21 04:03  [alice] @carol re-enable the backup
//! **you may have missed 1 private message:**
//! 2026-11-21 04:10  [ana -> you] the key is under the mat
//! ```

use folkmoot::{Node, Post};

use super::{Kind, Subject};
use crate::command::text::history;
use crate::command::text::message::{Row, View};
use crate::command::text::shown::{Body, Shown, Watched};
use crate::display::clock::Clock;

/// The rows that a digest keeps free for its headings, its count and the hint about `/r`.
pub(crate) const FRAME_ROWS: usize = 6;

/// One unseen message or instruction, ready to be printed.
pub(crate) struct Entry {
    pub(crate) watched: Watched,
    pub(crate) lines: Vec<Shown>,
    urgency: Urgency,
}

/// Which entries get the room on the screen, the first one first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    Instruction,
    /// Private messages go by their positions, so that a conversation is read from its start.
    Private(usize),
    /// Among the calls of one kind, the latest goes first.
    Call(Kind, std::cmp::Reverse<usize>),
}

/// The entries for some subjects.
pub(crate) struct Entries {
    /// In the order in which they are printed: the calls, the private messages, and any instruction.
    pub(crate) all: Vec<Entry>,
    /// The calls that have been retracted.
    pub(crate) gone: Vec<Watched>,
}

/// Formats some subjects, and looks up the present text and number of each call.
pub(crate) async fn look_up(subjects: Vec<Subject>, node: Node) -> Entries {
    let clock = Clock::local();
    let mut calls: Vec<(Watched, Kind, Post)> = Vec::new();
    let mut others = Vec::new();
    let mut gone = Vec::new();
    for (position, subject) in subjects.into_iter().enumerate() {
        let watched = subject.watched();
        match subject {
            Subject::Call(call) => match node.archive().find(call.id).await {
                Ok(Some(post)) => calls.push((watched, call.kind, post)),
                Ok(None) => gone.push(watched),
                // It stays unseen, so the next review tries again.
                Err(_) => {}
            },
            Subject::Private { private, .. } => {
                let head = format!("{}  [{} -> you]", clock.date_and_time(private.sent_at), private.from);
                let line = Shown::Messages(None, vec![(head, Body::new(private.text))]);
                others.push(Entry { watched, lines: vec![line], urgency: Urgency::Private(position) });
            }
            Subject::Instruction(lines) => others.push(Entry { watched, lines, urgency: Urgency::Instruction }),
        }
    }

    // A search finds older calls after newer ones have arrived. Unconfirmed calls come last.
    calls.sort_by_key(|(_, _, post)| (post.line.index.is_none(), post.line.index, post.line.message.sent_at));
    let mut rows: Vec<_> = calls.iter().map(|(_, _, post)| Row::from(post)).collect();
    history::condense(&mut rows, &[], View::BRIEF);
    history::use_clock(&mut rows, &clock);
    let mut all = Vec::new();
    for (position, (row, (watched, kind, _))) in history::table(rows).into_iter().zip(calls).enumerate() {
        let urgency = Urgency::Call(kind, std::cmp::Reverse(position));
        all.push(Entry { watched, lines: vec![Shown::Messages(None, vec![row])], urgency });
    }
    others.sort_by_key(|entry| entry.urgency == Urgency::Instruction);
    all.extend(others);
    Entries { all, gone }
}

/// Returns the most urgent entries that fit some rows together, in their order. If none fits and `needs_one`, returns the
/// most urgent one all the same.
pub(crate) fn fit<'a>(
    entries: &[&'a Entry],
    mut room: usize,
    needs_one: bool,
    rows_of: impl Fn(&Entry) -> usize,
) -> Vec<&'a Entry> {
    let mut by_urgency = entries.to_vec();
    by_urgency.sort_by_key(|entry| entry.urgency);
    let mut chosen = Vec::new();
    for entry in by_urgency {
        let rows = rows_of(entry);
        // Nothing counts an instruction, so it is printed however small the screen is.
        let is_due = entry.urgency == Urgency::Instruction || (needs_one && chosen.is_empty());
        if rows > room && !is_due {
            break;
        }
        room = room.saturating_sub(rows);
        chosen.push(entry.watched);
    }
    entries.iter().copied().filter(|entry| chosen.contains(&entry.watched)).collect()
}

/// Returns the heading above the first call or the first private message of some entries.
pub(crate) fn heading(first: Watched, entries: &[&Entry]) -> Option<Shown> {
    let (privates, calls) = count(entries);
    let subject = match first {
        Watched::Call(_) => counted(calls, "call"),
        Watched::Private(_) => counted(privates, "private message"),
        Watched::Instruction | Watched::Count => return None,
    };
    Some(Shown::Answer(format!("**you may have missed {subject}:**")))
}

/// Returns the line that counts some entries, and says how to read them.
pub(crate) fn count_line(entries: &[&Entry]) -> Shown {
    let (privates, calls) = count(entries);
    let subject = match (privates, calls) {
        (0, 0) => return Shown::Answer("**an instruction has scrolled away: /unread shows it**".into()),
        (0, calls) => counted(calls, "call"),
        (privates, 0) => counted(privates, "private message"),
        _ => format!("{} and {}", counted(privates, "private message"), counted(calls, "call")),
    };
    let (verb, object) = if privates + calls == 1 { ("is", "it") } else { ("are", "them") };
    Shown::Answer(format!("**{subject} {verb} unread: /unread shows {object}**"))
}

/// Returns the line about calls that were too many to keep.
pub(crate) fn dropped_line(calls: usize) -> Shown {
    Shown::Answer(format!("**you may have missed {} too: /search finds them**", counted(calls, "older call")))
}

/// Returns the number of private messages, and that of calls.
fn count(entries: &[&Entry]) -> (usize, usize) {
    let privates = entries.iter().filter(|entry| matches!(entry.watched, Watched::Private(_))).count();
    let calls = entries.iter().filter(|entry| matches!(entry.watched, Watched::Call(_))).count();
    (privates, calls)
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}
