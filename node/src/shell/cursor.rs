//! Reading a member's history to its end, through any number of unconfirmed messages.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::member::Member;
use crate::command::wire::Page;
use crate::process::exit::Failure;

const TOO_OLD: &str =
    "more messages await confirmation than this member can list: upgrade it, or try again with a quorum";

/// A page whose messages stay as the member wrote them.
pub(super) type RawPage = Page<Box<RawValue>>;

/// A position in the history. It passes each message once, even if the group confirms some between two pages.
pub(super) struct Cursor {
    /// The command that brings the next page.
    question: Value,
    /// The unconfirmed messages so far. The member's pool bounds their number.
    passed: BTreeSet<Identity>,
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
        Self { question, passed: BTreeSet::new() }
    }

    /// Returns the next page, which may be empty although it has `more`.
    pub(super) fn read(&mut self, member: &mut Member) -> Result<RawPage, Failure> {
        let asked = self.question.clone();
        let answer = member.ask(&asked)?;
        answer.check()?;
        let mut page: RawPage = serde_json::from_str(&answer.line).map_err(unreadable)?;
        for raw in std::mem::take(&mut page.entries) {
            if self.pass(serde_json::from_str(raw.get()).map_err(unreadable)?) {
                page.entries.push(raw);
            }
        }
        // A member before 0.1.4 ignores `after_id`, and repeats its page.
        if page.more && self.question == asked { Err(unreadable(TOO_OLD)) } else { Ok(page) }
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

pub(super) fn unreadable(why: impl ToString) -> Failure {
    Failure::History(why.to_string())
}
