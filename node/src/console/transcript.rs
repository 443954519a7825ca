//! Turns each public message into the lines that the console prints, and decides whether they ring the reader's bell.
//!
//! A terminal cannot change a line that it has printed. So replies, reactions, edits and retractions get lines of their
//! own, which quote the message that they are about. If Ben answers Ana and Cy then reacts, these lines are added:
//!
//! ```text
//! **ben replies to ana: I am restarting db1**      above Ben's own text
//! **cy reacted 👍 to ana: I am restarting db1**
//! ```
//!
//! The quotes come from a cache of [recent](Recent) messages. If a reaction is about an older one, that is looked up in
//! the history, and the line is printed when the answer comes.
//!
//! All this is only for terminals. Scripts read a pipe, so that gets each text as it was sent.

use chat::Callees;
use folkmoot::mention::Callee;
use folkmoot::text::escape;
use folkmoot::{Annotation, Message, MessageId, Node, Reaction, Update};
use futures::future::{self, LocalBoxFuture};
use futures::stream::FuturesOrdered;
use futures::{FutureExt as _, StreamExt as _};

use super::recent::Recent;
use crate::command::text::message::{Quote, Row};
use crate::command::text::notices;
use crate::command::text::shown::{Body, Said, Shown};
use crate::command::wording::Wording::ForPeople;

/// The most reactions that wait for the history to name their message. Further ones are shown without that.
const MAX_LOOKUPS: usize = 64;

/// The most reactions from before joining that wait for a correction. Further ones are left to the history.
const MAX_ORPHANS: usize = 100;

pub(super) struct Transcript {
    node: Node,
    is_on_terminal: bool,
    recent: Recent,
    /// The lines of reactions that wait for the history to return their message.
    lookups: FuturesOrdered<LocalBoxFuture<'static, Option<Shown>>>,
    orphans: Vec<Orphan>,
    /// The latest alert of which only the short form was printed.
    last_folded: Option<MessageId>,
}

/// A reaction from before this member joined, whose message has not been printed. If that message was edited, its
/// correction comes later in the history, and the reaction is printed below it.
struct Orphan {
    target: MessageId,
    reaction: Row,
}

impl Transcript {
    pub(super) fn new(node: Node, is_on_terminal: bool) -> Self {
        Self {
            node,
            is_on_terminal,
            recent: Recent::default(),
            lookups: FuturesOrdered::new(),
            orphans: Vec::new(),
            last_folded: None,
        }
    }

    /// Returns the line about a change to an earlier message, if the update is one.
    pub(super) fn handle_change(&mut self, update: &Update) -> Option<Shown> {
        match update {
            // A retraction gets no line if the message is not among the recent ones, or if it is only part of an edit.
            Update::Retracted(id) => {
                let author = self.recent.forget(*id)?;
                Some(Shown::News(format!("**{author} retracted a message**")))
            }
            Update::TakenDown(id, by) => {
                let author = self.recent.forget(*id)?;
                Some(Shown::News(format!("**{by} took down a message from {author}**")))
            }
            Update::Edited(id, replaces) if self.is_on_terminal => self.recent.handle_edit(*id, replaces),
            _ => None,
        }
    }

    /// Returns the lines for a message.
    ///
    /// `said` is its plain line, which says whether the text addresses the reader. It is `None` for a message that the
    /// reader has just written.
    pub(super) fn handle_message(
        &mut self,
        message: &Message,
        annotation: &Annotation,
        said: Option<Said>,
        callee: &Callee,
    ) -> Vec<Shown> {
        if !self.is_on_terminal {
            return Vec::from_iter(self.handle_piped(message, annotation, said));
        }
        let row = self.row_of(message, annotation);
        if let Some(line) = row.as_alert_reply() {
            return vec![news(&line, message.earlier)];
        }
        if let Some(target) = annotation.reply_to
            && Reaction::of(&message.text, annotation).is_some()
        {
            return Vec::from_iter(self.handle_reaction(row, target, message.earlier));
        }

        let mut lines = Vec::new();
        if let Some(parent) = annotation.reply_to {
            lines.push(self.reply_line(parent, message));
        }

        let replies_to_reader = self.replies_to_reader(message, annotation);
        let is_for_reader = replies_to_reader || callee.is_addressed(message);
        let earlier_version_has_called = self.recent.add(message, annotation, row.quote(ForPeople), is_for_reader);
        let calls = match said {
            // An old message rings no bell, and neither does the correction of one that has rung it.
            Some(said) => (said.calls || replies_to_reader) && !message.earlier && !earlier_version_has_called,
            None => false,
        };
        // The reader's own message gets a line too, which waits for its number or handle.
        lines.push(Shown::Said(Said { calls, ..row.said(message.sent_at) }));

        // If this is a correction, reactions to its earlier versions may have waited for it.
        for orphan in self.orphans.extract_if(.., |orphan| annotation.replaces.contains(&orphan.target)) {
            lines.extend(reaction_line(&orphan.reaction, Some(row.quote(ForPeople)), true));
        }

        if row.has_details(ForPeople) {
            // The hint is printed only below the first folded alert.
            if self.last_folded.is_none() {
                lines.push(Shown::News("**/show unfolds the latest alert, and /show #N any other**".into()));
            }
            self.last_folded = Some(message.id);
        }
        lines
    }

    /// Notes a message that gets no line, so that replies and reactions can still quote it.
    pub(super) fn remember(&mut self, message: &Message, annotation: &Annotation) {
        if Reaction::of(&message.text, annotation).is_none() {
            let quote = self.row_of(message, annotation).quote(ForPeople);
            self.recent.add(message, annotation, quote, false);
        }
    }

    /// Waits for the line of a reaction whose message had to be looked up. Cancelling this loses nothing.
    pub(super) async fn next(&mut self) -> Vec<Shown> {
        match self.lookups.next().await {
            Some(line) => Vec::from_iter(line),
            None => future::pending().await,
        }
    }

    /// Returns the latest alert of which only the short form was printed. A bare `/show` unfolds it.
    pub(super) fn last_folded(&self) -> Option<MessageId> {
        self.last_folded
    }

    /// Returns the line of a message for a pipe.
    fn handle_piped(&mut self, message: &Message, annotation: &Annotation, said: Option<Said>) -> Option<Shown> {
        // A pipe quotes nothing, so only the author is remembered, for the line about a retraction. Without the
        // annotation, an edit shows as a message and a retraction.
        let quote = Quote { author: message.from.to_string(), text: String::new(), is_short_form: false };
        self.recent.add(message, &Annotation::default(), quote, false);

        let mut said = said?;
        if let Some(file) = &annotation.file {
            said.body = Body::verbatim(notices::with_fetch(&message.text, file.id));
        }
        Some(Shown::Said(said))
    }

    /// Returns the line of a reaction, unless that has to wait. `is_earlier` says that it is from before joining.
    fn handle_reaction(&mut self, reaction: Row, target: MessageId, is_earlier: bool) -> Option<Shown> {
        if let Some(quote) = self.recent.quote(target) {
            return reaction_line(&reaction, Some(quote), is_earlier);
        }
        // An old reaction is not worth a line unless its message gets one.
        if is_earlier {
            if self.orphans.len() < MAX_ORPHANS {
                self.orphans.push(Orphan { target, reaction });
            }
            return None;
        }
        if self.lookups.len() >= MAX_LOOKUPS {
            return reaction_line(&reaction, None, is_earlier);
        }

        let node = self.node.clone();
        let lookup = async move {
            let quote = match node.archive().find(target).await {
                Ok(Some(post)) => Some(Row::from(&post).quote(ForPeople)),
                Ok(None) | Err(_) => None,
            };
            reaction_line(&reaction, quote, is_earlier)
        };
        self.lookups.push_back(lookup.boxed_local());
        None
    }

    /// Returns true if a message calls the reader by replying to a recent message of theirs.
    ///
    /// A reply to an older one is left to the search for [missed calls](super::missed), which can read the history.
    fn replies_to_reader(&self, message: &Message, annotation: &Annotation) -> bool {
        match Callees::of(message, annotation) {
            Callees::MentionedAndAuthorOf(parent) => self.recent.author(parent) == Some(self.node.id()),
            Callees::Mentioned | Callees::Nobody => false,
        }
    }

    /// Returns the line above a reply, which says what it answers.
    fn reply_line(&self, parent: MessageId, reply: &Message) -> Shown {
        let by = &reply.from;
        let line = match self.recent.quote(parent) {
            Some(Quote { author, text, .. }) => format!("**{by} replies to {author}: {}**", escape(&text)),
            None => format!("**{by} replies to an earlier message**"),
        };
        Shown::News(line)
    }

    fn row_of(&self, message: &Message, annotation: &Annotation) -> Row {
        let parts = self.node.rooms().known().read(message, annotation);
        Row::new(message, annotation, parts)
    }
}

/// Returns the line of a reaction. `target` is the message that it is about, if that is known.
fn reaction_line(reaction: &Row, target: Option<Quote>, is_earlier: bool) -> Option<Shown> {
    let line = reaction.as_reaction(ForPeople, || target)?;
    Some(news(&line, is_earlier))
}

fn news(line: &str, is_earlier: bool) -> Shown {
    let text = escape(line).into();
    // News gets the present time, which would misdate an earlier acknowledgement.
    if is_earlier { Shown::Answer(text) } else { Shown::News(text) }
}
