//! A cache of the latest messages, from which the console quotes when something refers to one of them (pure).
//!
//! A reply, a reaction or a retraction carries only the id of its message, but its line must name the author and the text.
//!
//! Edits make this harder. When Ana corrects `db1` to `db2`, three things arrive, in any order: the *correction*, which is
//! a message with an id of its own; the notice that it replaces the first version; and the retraction of that first
//! version. The reader should see one edit and no retraction, and a reply to either id should quote `db2`. So the cache
//! keeps each [`Version`] separately, and links them by the id of the first.

use std::collections::VecDeque;

use folkmoot::text::escape;
use folkmoot::{Annotation, Message, MessageId, PeerId};

use crate::command::text::message::Quote;
use crate::command::text::shown::Shown;

/// The number of messages that the console can quote, or report as retracted.
const MAX_REMEMBERED: usize = 1000;

/// Stands for a text that an edit has removed, until the correction arrives.
const BEING_EDITED: &str = "(edited)";

/// The latest versions of all authors, in the order of their arrival.
#[derive(Debug, Default)]
pub(super) struct Recent(VecDeque<Version>);

/// One version of a message.
#[derive(Debug)]
struct Version {
    id: MessageId,
    /// The id of the first version, which all versions share.
    original: MessageId,
    /// The earlier versions, the first one first.
    replaces: Vec<MessageId>,
    author: PeerId,
    quote: Quote,
    /// True if it addresses the reader, or replies to them.
    calls: bool,
    /// True if a later version is known to exist.
    is_replaced: bool,
}

impl Recent {
    /// Remembers a message, which `calls` the reader or not. Returns true if an earlier version has called them.
    pub(super) fn add(&mut self, message: &Message, annotation: &Annotation, quote: Quote, calls: bool) -> bool {
        let replaces = annotation.replaces.clone();
        let original = replaces.first().copied().unwrap_or(message.id);
        let mut has_called = false;
        if !replaces.is_empty() {
            self.mark_replaced(&replaces);
            has_called = self.0.iter().any(|known| known.original == original && known.calls);
        }
        let author = message.from_id;
        self.0.push_back(Version { id: message.id, original, replaces, author, quote, calls, is_replaced: false });
        if self.0.len() > MAX_REMEMBERED {
            self.0.pop_front();
        }
        has_called
    }

    /// Notes that the message `id` replaces others. Returns a line if it was already printed as an ordinary message.
    pub(super) fn handle_edit(&mut self, id: MessageId, replaces: &[MessageId]) -> Option<Shown> {
        self.mark_replaced(replaces);
        // Otherwise the correction is still to come, or has come with its links to the earlier versions.
        let correction = self.0.iter_mut().find(|known| known.id == id && known.replaces.is_empty())?;
        correction.original = *replaces.first()?;
        correction.replaces = replaces.to_vec();
        let Quote { author, text, .. } = &correction.quote;
        Some(Shown::News(format!("**{author} edited a message to: {}**", escape(text))))
    }

    /// Forgets a retracted text. Returns its author, unless the retraction is only part of an edit.
    pub(super) fn forget(&mut self, id: MessageId) -> Option<String> {
        let is_corrected = self.0.iter().any(|known| known.replaces.contains(&id));
        let version = self.0.iter_mut().find(|known| known.id == id)?;
        if version.is_replaced || is_corrected {
            // The entry stays, so that replies can still name its author.
            version.is_replaced = true;
            version.quote.text = BEING_EDITED.into();
            return None;
        }
        // The message is retracted as a whole, so no version of it may be quoted again.
        let author = version.quote.author.clone();
        let original = version.original;
        self.0.retain(|known| known.original != original);
        Some(author)
    }

    /// Returns the latest text of a message, given the id of any version.
    pub(super) fn quote(&self, id: MessageId) -> Option<Quote> {
        self.latest(id).map(|version| version.quote.clone())
    }

    /// Returns who wrote a message, given the id of any version.
    pub(super) fn author(&self, id: MessageId) -> Option<PeerId> {
        self.latest(id).map(|version| version.author)
    }

    fn latest(&self, id: MessageId) -> Option<&Version> {
        let versions = self.0.iter().filter(|known| known.id == id || known.replaces.contains(&id));
        // Each version lists all earlier ones, so the latest has the longest list.
        versions.max_by_key(|version| version.replaces.len())
    }

    /// Notes that these versions of one message, the first one first, have a later one.
    fn mark_replaced(&mut self, ids: &[MessageId]) {
        for known in &mut self.0 {
            if ids.contains(&known.id) {
                known.is_replaced = true;
                known.original = ids[0];
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retracted_message_is_not_quoted() {
        let mut recent = Recent::default();
        add(&mut recent, 0, &[], "hunter2");
        assert_eq!(quoted(&recent).unwrap(), "hunter2");
        assert_eq!(recent.forget(id(0)).unwrap(), "al");
        assert_eq!(quoted(&recent), None);
    }

    #[test]
    fn a_retraction_that_overtakes_the_correction_is_silent_and_removes_the_text() {
        let mut recent = Recent::default();
        add(&mut recent, 0, &[], "@me hunter2");
        assert_eq!(recent.handle_edit(id(1), &[id(0)]), None);
        assert_eq!(recent.forget(id(0)), None);
        assert_eq!(quoted(&recent).unwrap(), BEING_EDITED);
        assert!(add(&mut recent, 1, &[id(0)], "@me oops"));
        assert_eq!(quoted(&recent).unwrap(), "@me oops");
        assert_eq!(recent.forget(id(1)).unwrap(), "al");
        assert_eq!(quoted(&recent), None);
    }

    #[test]
    fn a_correction_that_overtakes_its_fact_is_marked_afterwards() {
        let mut recent = Recent::default();
        add(&mut recent, 0, &[], "db1");
        add(&mut recent, 1, &[], "db2");
        assert_eq!(recent.handle_edit(id(1), &[id(0)]).unwrap().to_string(), "**al edited a message to: db2**");
        assert_eq!(recent.forget(id(0)), None);
        assert_eq!(quoted(&recent).unwrap(), "db2");
    }

    fn id(number: u64) -> MessageId {
        format!("{}:{number}", uuid::Uuid::nil()).parse().unwrap()
    }

    fn quoted(recent: &Recent) -> Option<String> {
        recent.quote(id(0)).map(|quote| quote.text)
    }

    fn add(recent: &mut Recent, number: u64, replaces: &[MessageId], text: &str) -> bool {
        let message = Message {
            id: id(number),
            from: "al".parse().unwrap(),
            from_id: PeerId::random(),
            text: text.into(),
            sent_at: Default::default(),
            earlier: false,
        };
        let mut annotation = Annotation::default();
        annotation.replaces = replaces.to_vec();
        recent.add(
            &message,
            &annotation,
            Quote { author: "al".into(), text: text.into(), is_short_form: false },
            text.contains("@me"),
        )
    }
}
