//! What the chat of a member knows.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use group::{Name, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::Chat;
use crate::annotation::Annotation;
use crate::fact::Receipt;
use crate::facts::Full;
use crate::guests::Guests;
use crate::id::{FileId, Person};
use crate::mailbox::Kept;
use crate::people::{Known, Role};

/// How long an absent member is still named as one that a revocation has not reached.
const MISSED_FOR: Duration = Duration::from_secs(7 * 24 * 3600);

impl Chat {
    /// Returns true if [`handle_event`](Self::handle_event) must see the events about these messages of one session.
    pub fn concerns(&self, ids: Range<MessageId>) -> bool {
        self.feed.annotates_any(ids.clone()) || self.facts.retracts_any(ids)
    }

    /// Returns true if [`poll_deliveries`](Self::poll_deliveries) has work to do.
    pub fn has_mail(&self) -> bool {
        self.has_mail
    }

    /// Returns the annotation of a recent message.
    pub fn annotation(&self, id: MessageId) -> Option<&Annotation> {
        self.feed.annotation(id)
    }

    /// Returns true if a message is retracted, or a repeat of a confirmed one.
    pub fn hides(&self, id: MessageId, annotation: &Annotation) -> bool {
        self.facts.hides(id, annotation.key)
    }

    /// Returns true if a message is retracted.
    pub fn is_retracted(&self, id: MessageId, annotation: &Annotation) -> bool {
        self.facts.is_retracted(id, annotation.key)
    }

    /// Returns the recent message that a new one with this annotation would repeat.
    pub fn original(&self, annotation: &Annotation) -> Option<MessageId> {
        self.feed.original(annotation.key?)
    }

    /// Checks that there is room to [attach](Self::attach) another file.
    ///
    /// # Errors
    ///
    /// There is none.
    pub fn may_attach(&self) -> Result<(), Full> {
        self.facts.check_message_room(1)
    }

    /// Returns true if every message that brought a file is retracted.
    pub fn is_withdrawn(&self, file: FileId) -> bool {
        self.facts.is_withdrawn(file)
    }

    /// Returns the guests.
    pub fn guests(&self) -> &Arc<Guests> {
        self.facts.guests()
    }

    /// Returns the URL of each reachable member that serves a page, this one included.
    pub fn pages(&self) -> &BTreeMap<PeerId, String> {
        &self.pages
    }

    /// Returns the id and role of whoever has a name, or had it last.
    pub fn find(&self, name: &str) -> Option<(PeerId, Role)> {
        self.people.find(name).map(|known| (known.id, known.role))
    }

    /// Returns true if whoever has a name, or had it last, is here.
    pub fn is_here(&self, name: &str) -> bool {
        self.people.find(name).is_some_and(|known| self.people.here(known).is_some())
    }

    /// Returns the names of the people who are known and away, the latest first.
    pub fn away(&self) -> Vec<Name> {
        let mut away: Vec<_> = self.people.away().collect();
        away.sort_by_key(|known| std::cmp::Reverse(known.seen));
        away.into_iter().map(|known| known.name.clone()).collect()
    }

    /// Returns an author's private messages that wait, after the latest that no longer do.
    pub fn kept(&self, author: Person) -> Vec<Kept> {
        self.mailbox.of(author)
    }

    /// Returns true if every reachable peer with the chat's features has a change.
    pub fn has_spread(&self, receipt: Receipt) -> bool {
        self.gossip.peers().all(|peer| self.has_reached(peer, receipt))
    }

    /// Returns true if a peer is known to have a change.
    pub fn has_reached(&self, peer: PeerId, receipt: Receipt) -> bool {
        peer == self.me || self.gossip.has_reached(peer, receipt, &self.facts)
    }

    /// Returns the members that are not known to have a change: those here, and those away that may return as they were.
    pub fn unreached(&self, receipt: Receipt, now: Timestamp) -> BTreeSet<Name> {
        let is_recent = |known: &&Known| {
            Duration::from_millis(now.as_millis().saturating_sub(known.seen.as_millis())) < MISSED_FOR
                && (known.role == Role::Member || !known.said_goodbye)
        };
        let all = self.people.present().chain(self.people.away().filter(is_recent));
        let members = all.filter(|known| matches!(known.role, Role::Member | Role::Diskless));
        members.filter(|known| !self.has_reached(known.id, receipt)).map(|known| known.name.clone()).collect()
    }
}
