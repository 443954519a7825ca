//! Tells the member what to erase.
//!
//! Version 0.1.6 would take a tombstone for a changed entry, so nothing is erased until the member says that its group
//! has reached level 4. The first [`Eraser`] then has every retraction there has ever been, and each later one only the
//! news. Erasing twice does no harm, so nothing records how far a member has got: after a restart it begins again.

use std::collections::BTreeSet;

use group::Message;

use super::Chat;
use crate::annotation::{Annotation, Keyed};
use crate::messages::erasure::Eraser;
use crate::messages::retractions::Messages;
use crate::update::Update;

/// The state of a chat that erases.
#[derive(Clone, Debug, Default)]
pub(super) struct Erasing {
    /// See [`Eraser::repeats`].
    repeats: Messages,
    /// The messages that the member has not been told to erase yet, without the rooms and the names.
    news: Option<Eraser>,
}

impl Erasing {
    pub(super) fn handle_retraction(&mut self, message: Keyed) {
        self.news.get_or_insert_default().retractions.insert(message);
    }
}

impl Chat {
    /// Begins what waits for level 4: to erase what is retracted, to drop the facts that others have replaced, and to
    /// refuse the guest URLs and links that removals and sign-outs have ended.
    pub fn begin_level_4(&mut self) {
        self.facts.begin_level_4(&mut self.actions);
        self.actions.notify(Update::Guests);
        let retractions = self.facts.hidden().retractions().clone();
        // Even without a retraction, the last run may have ended while a replaced topic was still in its files.
        let may_have_text =
            !retractions.messages.is_empty() || self.topic().is_some() || self.rooms().iter().next().is_some();
        let news = if may_have_text { Some(Eraser { retractions, ..Eraser::default() }) } else { None };
        self.erasing = Some(Erasing { repeats: Messages::default(), news });
    }

    /// Returns true once the chat has [begun](Self::begin_level_4) to erase.
    pub fn is_erasing(&self) -> bool {
        self.erasing.is_some()
    }

    /// Returns true if [`poll_erasure`](Self::poll_erasure) has something.
    pub fn has_erasure(&self) -> bool {
        self.erasing.as_ref().is_some_and(|erasing| erasing.news.is_some())
    }

    /// Returns the messages that have become due for erasing since the last call.
    pub fn poll_erasure(&mut self) -> Option<Eraser> {
        let Eraser { retractions, repeats, .. } = self.erasing.as_mut()?.news.take()?;
        Some(Eraser { retractions, repeats, ..self.eraser() })
    }

    /// Returns all messages that are retracted so far.
    pub fn eraser(&self) -> Eraser {
        let guests = self.guests();
        let mut names: BTreeSet<_> = self.people.all().map(|known| known.name.clone()).collect();
        names.extend(guests.iter().map(|guest| guest.name));
        names.extend(guests.all_accounts().map(|account| account.name.clone()));
        Eraser {
            retractions: self.facts.hidden().retractions().clone(),
            repeats: self.erasing.as_ref().map(|erasing| erasing.repeats.clone()).unwrap_or_default(),
            rooms: self.rooms().clone(),
            names: names.into_iter().collect(),
        }
    }

    /// Erases a copy of a message that is kept outside the history, if it is due. Returns true if that has changed it.
    pub fn erase(&self, message: &mut Message, annotation: &mut Annotation) -> bool {
        if !self.is_erasing() || !self.is_retracted(message.id, annotation) {
            return false;
        }
        let eraser = self.eraser();
        let Some(text) = eraser.remaining_text(message, annotation.key) else { return false };
        message.text = text;
        if let Some(remaining) = eraser.remaining_annotation(message.id, annotation) {
            *annotation = remaining;
        }
        true
    }

    /// Notes a message that is retracted only by its key, so that it is erased even if it arrives apart from its
    /// annotation.
    pub(super) fn note_repeat(&mut self, (id, key): Keyed) {
        let Some(erasing) = &mut self.erasing else { return };
        let retractions = self.facts.hidden().retractions();
        let has_retracted_key = key.is_some_and(|key| retractions.keys.contains(&key));
        if has_retracted_key && retractions.messages.find(id).is_none() && erasing.repeats.find(id).is_none() {
            erasing.repeats.insert((id, key));
            erasing.news.get_or_insert_default().repeats.insert((id, key));
        }
    }
}
