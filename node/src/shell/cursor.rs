//! Reading a member's history to its end, through any number of unconfirmed messages.
//!
//! `folkmoot export` and `folkmoot history` get the messages from a running member, one page at a time. Confirmed
//! messages have indexes, so the next page begins after the last index. The unconfirmed ones follow, and are paged by
//! id.
//!
//! The group goes on meanwhile. A message that was unconfirmed on one page may come again on the next, as `#813`. So
//! the [`Cursor`] remembers the unconfirmed messages that it has passed, and drops them when they return.

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

use folkmoot::Timestamp;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::answer::Answer;
use super::member::Member;
use crate::command::paging::MAX_LINES;
use crate::command::wire::{Page, Status};
use crate::process::exit::Failure;

const TOO_OLD: &str =
    "more messages await confirmation than this member can list: upgrade it, or try again with a quorum";

/// How long a member that is catching up may fetch nothing before a reader stops waiting for it. On a thin link, one batch
/// of messages takes many seconds.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// The pause before a busy member is asked again.
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// The length of the first pages of a period. A page goes on beyond the period's end, and what it has there is wasted.
const SHORTEST_PAGE: usize = 64;

/// A page whose messages stay as the member wrote them.
pub(super) type RawPage = Page<Box<RawValue>>;

/// A position in the history. It passes each message once, even if the group confirms some between two pages.
pub(super) struct Cursor {
    /// The command that brings the next page.
    question: Value,
    /// The unconfirmed messages so far. The member's pool bounds their number.
    passed: BTreeSet<Identity>,
    period: Option<Period>,
}

/// The period whose messages a reader wants.
struct Period {
    since: Option<Timestamp>,
    until: Option<Timestamp>,
    /// The number of messages that the reader has wanted so far.
    wanted: usize,
}

/// What the copies of a message have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Identity {
    Id(String),
    Key { author: String, key: String },
}

/// What a cursor reads of a message.
#[derive(Deserialize)]
struct Entry {
    index: Option<u64>,
    id: String,
    from: String,
    key: Option<String>,
}

impl Cursor {
    /// Starts with a `history` command that has the field `from`.
    pub(super) fn new(question: Value) -> Self {
        Self { question, passed: BTreeSet::new(), period: None }
    }

    /// Skips most of the messages outside a period, if it has a bound. The reader must still drop the rest, and
    /// [note](Self::note_wanted) those that it keeps.
    pub(super) fn within(self, since: Option<Timestamp>, until: Option<Timestamp>) -> Self {
        let is_bounded = since.is_some() || until.is_some();
        Self { period: is_bounded.then_some(Period { since, until, wanted: 0 }), ..self }
    }

    /// Notes that a message was one of the period.
    pub(super) fn note_wanted(&mut self) {
        if let Some(period) = &mut self.period {
            period.wanted += 1;
        }
    }

    /// Returns the next page, which may be empty although it has `more`.
    ///
    /// If the member is catching up, this waits for as long as it advances. Otherwise the page is `incomplete`.
    pub(super) fn read(&mut self, member: &mut Member) -> Result<RawPage, Failure> {
        self.narrow_question();
        let asked = self.question.clone();
        let mut page = match ask_while_advancing(member, &asked)? {
            Some(answer) => page_of(&answer)?,
            None => self.read_latest(member)?,
        };
        for raw in std::mem::take(&mut page.entries) {
            if self.pass(serde_json::from_str(raw.get()).map_err(unreadable)?) {
                page.entries.push(raw);
            }
        }
        // A member that repeats its page would keep this loop going for ever.
        if page.more && self.question == asked { Err(unreadable(TOO_OLD)) } else { Ok(page) }
    }

    /// Adds the period to the next question, if there is one.
    fn narrow_question(&mut self) {
        let Some(period) = &self.period else { return };
        // Pages grow with the answer, so a long one takes few of them, and a short one wastes little. Unconfirmed
        // messages cannot be skipped, so they count as a part of it.
        self.question["limit"] = json!((2 * (period.wanted + self.passed.len())).clamp(SHORTEST_PAGE, MAX_LINES));
        // To find the start of a period, the member passes over its messages in all rooms. That is more work than
        // reading a quiet room, which ends on its first page.
        let is_first_of_room = !self.question["room"].is_null() && self.question["from"] == 1;
        if is_first_of_room {
            return;
        }
        for (field, bound) in [("since_ms", period.since), ("until_ms", period.until)] {
            if let Some(time) = bound {
                self.question[field] = json!(time.as_millis());
            }
        }
    }

    /// Returns a last page with the latest messages, which a member gives at once, even if it lacks earlier ones.
    fn read_latest(&self, member: &mut Member) -> Result<RawPage, Failure> {
        let question = json!({ "do": "history", "last": MAX_LINES, "room": self.question["room"] });
        let from = self.question["from"].as_u64().unwrap_or_default();
        let mut entries = Vec::new();
        for raw in page_of(&member.ask(&question)?)?.entries {
            let Entry { index, .. } = serde_json::from_str(raw.get()).map_err(unreadable)?;
            if index.is_none_or(|index| from <= index) {
                entries.push(raw);
            }
        }
        Ok(Page { entries, more: false, truncated: false, incomplete: true, first: None })
    }

    /// Moves past a message, and returns true if it is new.
    fn pass(&mut self, Entry { index, id, from, key }: Entry) -> bool {
        let identity = key.map_or_else(|| Identity::Id(id.clone()), |key| Identity::Key { author: from, key });
        if let Some(index) = index {
            self.question["from"] = json!(index + 1);
            !self.passed.contains(&identity)
        } else {
            self.question["after_id"] = json!(id);
            self.passed.insert(identity)
        }
    }
}

/// Repeats a question until the member is no longer busy. Returns `None` if it has stopped fetching before that.
fn ask_while_advancing(member: &mut Member, question: &Value) -> Result<Option<Answer>, Failure> {
    let mut earlier = Status::default();
    let mut advanced_at = Instant::now();
    loop {
        // A member that is busy catching up can take long over a page, which must not end an export halfway.
        let answer = member.ask_patiently(question)?;
        if !answer.is_busy() {
            return Ok(Some(answer));
        }
        let status: Status = member.ask_patiently(&json!({ "do": "status" }))?.reply()?;
        if status.has_advanced_since(&earlier) {
            earlier = status;
            advanced_at = Instant::now();
        } else if advanced_at.elapsed() > STALL_TIMEOUT {
            return Ok(None);
        }
        thread::sleep(RETRY_PAUSE);
    }
}

fn page_of(answer: &Answer) -> Result<RawPage, Failure> {
    answer.check()?;
    serde_json::from_str(&answer.line).map_err(unreadable)
}

pub(super) fn unreadable(why: impl ToString) -> Failure {
    Failure::History(why.to_string())
}
