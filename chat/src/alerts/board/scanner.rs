//! Turns the entries of the log back into chat messages with their annotations.
//!
//! What a message replies to, and the key that marks it as a hook's alert, are not in the message's own entry. They are
//! in an annotation, which is the entry with the previous number in the same author's session. Other authors' entries
//! can come between the two, so the scanner keeps each session's annotation until that session's next entry.
//!
//! For example, the log has Ana's entry 7 ("replies to the alert"), Ben's entry 3 (`hello`), and Ana's entry 8 (`[+]
//! ack`). The scanner returns nothing for the first, `hello` with an empty annotation for the second, and `[+] ack` as
//! a reply to the alert for the third.

use std::collections::BTreeMap;

use group::body::Body;
use group::{Message, layer};
use history::{LogRecord, Session};
use serde::{Deserialize, Serialize};

use crate::annotation::Annotation;
use crate::id::Person;

/// The most annotations that wait for their messages. A message normally follows at once, so few ever wait.
const MAX_ANNOTATIONS: usize = 64;

/// Pairs messages with their annotations. It is stored, because a restart may fall between the two entries.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Scanner {
    waiting: BTreeMap<Session, Waiting>,
}

/// An annotation whose message has not been read yet. The order of the fields is part of the stored format.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Waiting {
    /// The number that its message has in the session.
    number: u64,
    annotation: Annotation,
}

/// A chat message that was read from an entry.
pub(super) struct Scanned {
    pub(super) message: Message,
    /// Empty if the message has none.
    pub(super) annotation: Annotation,
    /// The index in the log, or `None` if the message is not confirmed.
    pub(super) index: Option<u64>,
    /// True if a user of a member wrote it, such as a guest in a browser, rather than the member itself.
    pub(super) is_by_user: bool,
}

/// Which messages a scan returns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Wanted {
    All,
    /// Only hooks' messages and replies, because no others can change an alert.
    AlertsAndReplies,
}

impl Scanner {
    /// Takes the next entry. Returns its message, if it is a valid chat message of the wanted kind.
    pub(super) fn read(&mut self, entry: &LogRecord, index: Option<u64>, wanted: Wanted) -> Option<Scanned> {
        // An annotation applies only to the session's next entry, so it is used up whatever this entry is.
        let waiting = self.waiting.remove(&entry.id.session);

        if let Some((tag, content)) = layer::annotation(&entry.body) {
            if self.waiting.len() == MAX_ANNOTATIONS {
                self.waiting.pop_first();
            }
            let number = entry.id.number.checked_add(1)?;
            let annotation = Annotation::decode(tag, content)?;
            self.waiting.insert(entry.id.session, Waiting { number, annotation });
            return None;
        }

        let annotation = match waiting {
            Some(waiting) if waiting.number == entry.id.number => waiting.annotation,
            _ => Annotation::default(),
        };
        let is_alert = matches!(annotation.key, Some((Person::HOOK, _)));
        let is_reply = annotation.reply_to.is_some();
        if wanted == Wanted::AlertsAndReplies && !is_alert && !is_reply {
            return None;
        }

        let (from_id, Body::Line(line)) = Body::read(entry)? else { return None };
        // The text comes from a peer, which may not have kept to the limits.
        group::text::check(&line.text).ok()?;
        let message =
            Message { id: entry.id, from: line.name, from_id, text: line.text, sent_at: line.sent_at, earlier: true };
        let is_by_user = entry.author.is_some_and(|author| author.is_user());
        Some(Scanned { message, annotation, index, is_by_user })
    }

    /// Returns true if an annotation waits for the next entry of a session.
    pub(super) fn is_waiting_for(&self, session: Session) -> bool {
        self.waiting.contains_key(&session)
    }
}
