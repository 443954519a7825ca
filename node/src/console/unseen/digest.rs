//! Formats the *digest*, which repeats above the prompt what has scrolled away before the reader saw it.
//!
//! It has the public messages that mention the reader or reply to them, then the private messages, and then any
//! instruction, such as how to invite somebody:
//!
//! ```text
//! **you may have missed 1 call:**
//! #812  2026-11-21 04:03  [alice] @carol re-enable the backup
//! **you may have missed 1 private message:**
//! 2026-11-21 04:10  [ana -> you] the key is under the mat
//! ```
//!
//! A digest that is longer than the screen would push its own start out of sight. So [`look_up`] formats all entries,
//! [`fit`] chooses the most urgent ones that have room, and [`count_line`] says how many are unread. The caller prints.

use std::cmp::Reverse;

use folkmoot::{Node, Post, Private};

use super::{Kind, Subject};
use crate::command::text::history;
use crate::command::text::message::{Row, View};
use crate::command::text::shown::{Body, Shown, Watched};
use crate::display::clock::Clock;

/// The rows that a digest keeps free for its headings, its count and the hint about `/r`.
pub(crate) const FRAME_ROWS: usize = 6;

/// One unseen message or instruction, ready to be printed.
pub(crate) struct Entry {
    /// The tag by which the screen knows these lines.
    pub(crate) watched: Watched,
    pub(crate) lines: Vec<Shown>,
    urgency: Urgency,
}

/// The order in which entries get room on the screen. The most urgent sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    Instruction,
    /// Private messages go by their positions, so that a conversation is read from its start.
    Private(usize),
    /// Among the calls of one kind, the latest goes first.
    Call(Kind, Reverse<usize>),
}

/// Everything that a digest could show.
pub(crate) struct Entries {
    /// In the order in which they are printed: the calls, the private messages, and any instruction.
    pub(crate) all: Vec<Entry>,
    /// The calls that have been retracted.
    pub(crate) gone: Vec<Watched>,
}

/// A call with its present text and number.
struct FoundCall {
    watched: Watched,
    kind: Kind,
    post: Post,
}

/// How many private messages and calls there are among some entries.
struct Counts {
    privates: usize,
    calls: usize,
}

/// Formats some subjects. Each call is looked up in the history, because it may have been edited or retracted.
pub(crate) async fn look_up(subjects: Vec<Subject>, node: Node) -> Entries {
    let clock = Clock::local();
    let mut calls = Vec::new();
    let mut privates = Vec::new();
    let mut instructions = Vec::new();
    let mut gone = Vec::new();
    for (position, subject) in subjects.into_iter().enumerate() {
        let watched = subject.watched();
        match subject {
            Subject::Call(call) => match node.archive().find(call.id).await {
                Ok(Some(post)) => calls.push(FoundCall { watched, kind: call.kind, post }),
                Ok(None) => gone.push(watched),
                // It stays unseen, so the next review tries again.
                Err(_) => {}
            },
            Subject::Private { private, .. } => {
                let line = private_line(&private, &clock);
                privates.push(Entry { watched, lines: vec![line], urgency: Urgency::Private(position) });
            }
            Subject::Instruction(lines) => instructions.push(Entry { watched, lines, urgency: Urgency::Instruction }),
        }
    }

    let mut all = entries_of_calls(calls, &clock);
    all.extend(privates);
    all.extend(instructions);
    Entries { all, gone }
}

/// Formats a private message with its date, as it is shown when it is repeated.
pub(super) fn private_line(private: &Private, clock: &Clock) -> Shown {
    let head = format!("{}  [{} -> you]", clock.date_and_time(private.sent_at), private.from);
    Shown::Messages(None, vec![(head, Body::new(private.text.clone()))])
}

/// Formats calls as `/history` would, in the order of the history.
fn entries_of_calls(mut calls: Vec<FoundCall>, clock: &Clock) -> Vec<Entry> {
    // The order of arrival will not do, because a search finds older calls after newer ones have arrived.
    calls.sort_by_key(|call| {
        let line = &call.post.line;
        let is_unconfirmed = line.index.is_none();
        (is_unconfirmed, line.index, line.message.sent_at)
    });

    // They are formatted together, as one table.
    let mut rows: Vec<_> = calls.iter().map(|call| Row::from(&call.post)).collect();
    history::condense(&mut rows, &[], View::BRIEF);
    history::use_clock(&mut rows, clock);
    let table = history::table(rows);

    let mut entries = Vec::new();
    for (position, (row, call)) in table.into_iter().zip(calls).enumerate() {
        entries.push(Entry {
            watched: call.watched,
            lines: vec![Shown::Messages(None, vec![row])],
            urgency: Urgency::Call(call.kind, Reverse(position)),
        });
    }
    entries
}

/// Returns the most urgent entries that fit into `free_rows` together, in their given order. If none fits and
/// `needs_one` is true, it returns the most urgent one all the same.
pub(crate) fn fit<'a>(
    entries: &[&'a Entry],
    mut free_rows: usize,
    needs_one: bool,
    rows_of: impl Fn(&Entry) -> usize,
) -> Vec<&'a Entry> {
    let mut by_urgency = entries.to_vec();
    by_urgency.sort_by_key(|entry| entry.urgency);
    let mut chosen = Vec::new();
    for entry in by_urgency {
        let rows = rows_of(entry);
        // The count of what is unread leaves an instruction out, so that is printed however small the screen is.
        let is_required = entry.urgency == Urgency::Instruction || (needs_one && chosen.is_empty());
        if rows > free_rows && !is_required {
            // A shorter entry might still fit, but it must not overtake this one.
            break;
        }
        free_rows = free_rows.saturating_sub(rows);
        chosen.push(entry.watched);
    }
    entries.iter().copied().filter(|entry| chosen.contains(&entry.watched)).collect()
}

/// Returns the heading under which an entry belongs, which counts all `entries` of its sort. An instruction has none.
pub(crate) fn heading(entry: Watched, entries: &[&Entry]) -> Option<Shown> {
    let counts = Counts::of(entries);
    let subject = match entry {
        Watched::Call(_) => counted(counts.calls, "call"),
        Watched::Private(_) => counted(counts.privates, "private message"),
        Watched::Instruction | Watched::Count => return None,
    };
    Some(Shown::Answer(format!("**you may have missed {subject}:**")))
}

/// Returns the line that counts some entries, and says how to read them.
pub(crate) fn count_line(entries: &[&Entry]) -> Shown {
    let Counts { privates, calls } = Counts::of(entries);
    let subject = match (privates, calls) {
        (0, 0) => return Shown::Answer("**an instruction has scrolled away: /unread shows it**".into()),
        (0, _) => counted(calls, "call"),
        (_, 0) => counted(privates, "private message"),
        _ => format!("{} and {}", counted(privates, "private message"), counted(calls, "call")),
    };
    if privates + calls == 1 {
        Shown::Answer(format!("**{subject} is unread: /unread shows it**"))
    } else {
        Shown::Answer(format!("**{subject} are unread: /unread shows them**"))
    }
}

/// Returns the line about calls that were too many to keep.
pub(crate) fn dropped_line(calls: usize) -> Shown {
    Shown::Answer(format!("**you may have missed {} too: /search finds them**", counted(calls, "older call")))
}

impl Counts {
    fn of(entries: &[&Entry]) -> Self {
        let privates = entries.iter().filter(|entry| matches!(entry.watched, Watched::Private(_))).count();
        let calls = entries.iter().filter(|entry| matches!(entry.watched, Watched::Call(_))).count();
        Self { privates, calls }
    }
}

/// Returns a number with its noun, such as `1 call` or `2 calls`.
pub(super) fn counted(count: usize, noun: &str) -> String {
    let plural = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{plural}")
}
