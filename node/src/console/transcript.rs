//! The live messages, with their rooms, quotes, reactions, edits and retractions. A pipe gets each text as it was sent.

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

/// The most reactions that wait for the history to name their message. Further ones are shown without that.
const MAX_LOOKUPS: usize = 64;

/// The most reactions from before joining that wait for a correction. Further ones are left to the history.
const MAX_ORPHANS: usize = 100;

pub(super) struct Transcript {
    node: Node,
    is_on_terminal: bool,
    recent: Recent,
    lookups: FuturesOrdered<LocalBoxFuture<'static, Option<Shown>>>,
    /// Reactions from before joining whose message is not on the screen. If it was edited, it may still come.
    orphans: Vec<(MessageId, Row)>,
    last_folded: Option<MessageId>,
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
        Some(Shown::News(match update {
            Update::Retracted(id) => format!("**{} retracted a message**", self.recent.forget(*id)?),
            Update::TakenDown(id, by) => format!("**{by} took down a message from {}**", self.recent.forget(*id)?),
            Update::Edited(id, replaces) if self.is_on_terminal => return self.recent.handle_edit(*id, replaces),
            _ => return None,
        }))
    }

    /// Returns the lines for a message. `said` is its plain line, which the reader's own messages lack.
    pub(super) fn handle_message(
        &mut self,
        message: &Message,
        annotation: &Annotation,
        said: Option<Said>,
        callee: &Callee,
    ) -> Vec<Shown> {
        if !self.is_on_terminal {
            return self.pipe(message, annotation, said).into_iter().collect();
        }
        let row = Row::new(message, annotation, self.node.rooms().known().read(message, annotation));
        if let Some(target) = annotation.reply_to.filter(|_| Reaction::of(&message.text, annotation).is_some()) {
            return self.react(row, target, message.earlier).into_iter().collect();
        }
        let mut lines = Vec::from_iter(annotation.reply_to.map(|target| self.quote(target, message)));
        let is_answer = annotation.reply_to.and_then(|target| self.recent.author(target)) == Some(self.node.id());
        let has_called = self.recent.add(message, annotation, row.quote(), is_answer || callee.is_addressed(message));
        let calls = said.as_ref().is_some_and(|said| said.calls || is_answer) && !message.earlier && !has_called;
        // The reader's own message gets a line too, which waits for its number or handle.
        lines.push(Shown::Said(Said { calls, ..row.said(message.sent_at) }));
        let adopted = self.orphans.extract_if(.., |(target, _)| annotation.replaces.contains(target));
        lines.extend(adopted.filter_map(|(_, reaction)| reaction_line(&reaction, Some(row.quote()), true)));
        if row.has_details() && self.last_folded.replace(message.id).is_none() {
            lines.push(Shown::News("**/show unfolds the latest alert, and /show #N any other**".into()));
        }
        lines
    }

    /// Notes a message that gets no line, so that replies and reactions can still quote it.
    pub(super) fn remember(&mut self, message: &Message, annotation: &Annotation) {
        if Reaction::of(&message.text, annotation).is_none() {
            let row = Row::new(message, annotation, self.node.rooms().known().read(message, annotation));
            self.recent.add(message, annotation, row.quote(), false);
        }
    }

    /// Waits for the line of a reaction whose message had to be looked up. Cancelling this loses nothing.
    pub(super) async fn next(&mut self) -> Vec<Shown> {
        match self.lookups.next().await {
            Some(line) => line.into_iter().collect(),
            None => future::pending().await,
        }
    }

    pub(super) fn last_folded(&self) -> Option<MessageId> {
        self.last_folded
    }

    fn pipe(&mut self, message: &Message, annotation: &Annotation, said: Option<Said>) -> Option<Shown> {
        // A pipe quotes nothing, and shows an edit as a message and a retraction.
        let quote = Quote { author: message.from.to_string(), text: String::new() };
        self.recent.add(message, &Annotation::default(), quote, false);
        let mut said = said?;
        if let Some(file) = &annotation.file {
            said.body = Body::verbatim(notices::with_fetch(&message.text, file.id));
        }
        Some(Shown::Said(said))
    }

    fn react(&mut self, reaction: Row, target: MessageId, is_earlier: bool) -> Option<Shown> {
        let quote = self.recent.quote(target);
        if quote.is_none() && is_earlier {
            self.orphans.push((target, reaction));
            self.orphans.truncate(MAX_ORPHANS);
            return None;
        }
        if quote.is_some() || self.lookups.len() >= MAX_LOOKUPS {
            return reaction_line(&reaction, quote, is_earlier);
        }
        let node = self.node.clone();
        let lookup = async move { node.archive().find(target).await.ok()?.map(|post| Row::from(&post).quote()) };
        self.lookups.push_back(lookup.map(move |quote| reaction_line(&reaction, quote, is_earlier)).boxed_local());
        None
    }

    fn quote(&self, target: MessageId, reply: &Message) -> Shown {
        let by = &reply.from;
        Shown::News(match self.recent.quote(target) {
            Some(Quote { author, text }) => format!("**{by} replies to {author}: {}**", escape(&text)),
            None => format!("**{by} replies to an earlier message**"),
        })
    }
}

fn reaction_line(reaction: &Row, target: Option<Quote>, is_earlier: bool) -> Option<Shown> {
    // News gets the present time, which would misdate an earlier acknowledgement.
    let shown = if is_earlier { Shown::Answer } else { Shown::News };
    reaction.as_reaction(|| target).map(|line| shown(escape(&line).into()))
}
