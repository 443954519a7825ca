//! What the chat of a member knows.
//!
//! These are the read-only questions to `Chat`, which commands and the member's other parts ask: whether a message is
//! retracted, whom a name means, or whether a file is still needed. After a guest is removed, for example, `unreached`
//! names the members that are not known to have heard of it.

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
use crate::guests::Guests;
use crate::id::{FileId, Person};
use crate::limits::{Capacity, MAX_GUESTS, ratio};
use crate::messages::rooms::RoomList;
use crate::messages::topic::Topic;
use crate::names::directory::{Known, Role};
use crate::private::mailbox::Kept;

/// How long an absent member is still named as one that a revocation has not reached.
const MISSED_FOR: Duration = Duration::from_secs(7 * 24 * 3600);

/// The most observers that are named although they are away. These have vanished without a goodbye, and so may be
/// running behind a partition. Most were just discarded, and a long list of them would hide a server that is missing.
const MAX_LOST_OBSERVERS: usize = 5;

impl Chat {
    /// Returns true if [`handle_event`](Self::handle_event) must see the events about these messages of one session.
    pub fn concerns(&self, ids: Range<MessageId>) -> bool {
        self.feed.annotates_any(ids.clone()) || self.facts.hidden().retracts_any(ids)
    }

    /// Returns true if [`poll_deliveries`](Self::poll_deliveries) has work to do.
    pub fn has_mail(&self) -> bool {
        self.has_mail
    }

    /// Returns the annotation of a recent message.
    pub fn annotation(&self, id: MessageId) -> Option<Annotation> {
        self.feed.annotation(id)
    }

    /// Returns true if a message is retracted, or a repeat of a confirmed one.
    pub fn hides(&self, id: MessageId, annotation: &Annotation) -> bool {
        self.facts.hidden().hides((id, annotation.key))
    }

    /// Returns true if a message is retracted.
    pub fn is_retracted(&self, id: MessageId, annotation: &Annotation) -> bool {
        self.facts.hidden().is_retracted((id, annotation.key))
    }

    /// Returns the recent message that a new one with this annotation would repeat.
    pub fn original(&self, annotation: &Annotation) -> Option<MessageId> {
        self.feed.original(annotation.key?)
    }

    /// Returns true if every message that brought a file is retracted, or if none did and its upload has failed.
    pub fn is_withdrawn(&self, file: FileId) -> bool {
        self.facts.hidden().is_withdrawn(file)
    }

    /// Returns all files that were sent, even the withdrawn ones.
    pub fn files(&self) -> impl Iterator<Item = FileId> {
        self.facts.hidden().files()
    }

    /// Returns their number.
    pub fn file_count(&self) -> usize {
        self.facts.hidden().file_count()
    }

    /// Returns the files that some message brings which is not retracted.
    pub fn shared_files(&self) -> Vec<FileId> {
        self.files().filter(|file| !self.bringers(*file).is_empty()).collect()
    }

    /// Returns true if a file is withdrawn, and nobody is sending it again through this member.
    pub fn is_unneeded(&self, file: FileId) -> bool {
        self.is_withdrawn(file) && !self.uploads.holds(file)
    }

    /// Returns the messages that bring a file and are not retracted.
    pub fn bringers(&self, file: FileId) -> Vec<MessageId> {
        self.facts.hidden().bringers(file).map(|(id, _)| id).collect()
    }

    /// Returns the messages with files that have no key. If a member of version 0.1.1 took one from a guest, only the
    /// history says whose it is.
    pub fn keyless_messages_with_files(&self) -> Vec<MessageId> {
        self.facts.hidden().keyless_messages_with_files()
    }

    /// Returns true if somebody has joined as a guest since the URL was last replaced.
    pub fn is_guest(&self, person: Person) -> bool {
        self.guests().registration(person).is_some()
    }

    /// Returns the last id of the guest whom a name or an id means, unless somebody else has that name now. A guest who
    /// is not removed yet goes before one who is.
    pub fn find_guest(&self, name: &str) -> Option<PeerId> {
        if self.guests().reserved(name).is_some() && !self.is_ambiguous(name) {
            return self.resolve(name).map(|known| known.id);
        }
        self.directory().check_unambiguous(name).ok()?;
        let likeliest = self.find_person(name).map(|known| known.id).filter(|id| self.is_guest(Person::of(*id)));
        let Some(found) = self.people.find(name) else { return likeliest };
        if Name::id_in(name).is_some() || self.people.get(found.id).is_some() {
            return (found.role == Role::Guest).then_some(found.id);
        }
        if likeliest.is_some_and(|id| self.guests().get(Person::of(id)).is_some()) {
            return likeliest;
        }
        let guests = self.people.away_as(name).filter(|known| known.role == Role::Guest);
        guests.max_by_key(|known| (!self.facts.is_removed(Person::of(known.id)), known.seen)).map(|known| known.id)
    }

    /// Returns the member with a data directory that last had a name, if it is away and not removed.
    pub fn owner(&self, name: &str) -> Option<PeerId> {
        self.people.owner(name).map(|known| known.id)
    }

    /// Returns the last name and the role of somebody who is or was in the chat.
    pub fn person(&self, id: PeerId) -> Option<(Name, Role)> {
        self.resolve(&id.to_string()).map(|known| (known.name, known.role))
    }

    /// Returns the author of a recent private message to a reader.
    pub fn private_author(&self, id: MessageId, reader: Person) -> Option<PeerId> {
        self.inbox.author(id, reader)
    }

    /// Returns the used part of each of the chat's lasting limits, where 1 is all of it.
    pub fn usage(&self) -> Vec<(Capacity, f64)> {
        let guests = (Capacity::Guests, ratio(self.guests().len(), MAX_GUESTS));
        let all = [guests, (Capacity::Waiting, self.mailbox.usage(self.me)), (Capacity::Unseen, self.inbox.usage())];
        all.into()
    }

    /// Returns the reachable peers with the chat's features. Each comes with true if this member has all the facts that
    /// the peer had at their last contact.
    pub fn contacts(&self) -> impl Iterator<Item = (PeerId, bool)> {
        self.facts.peers().map(|peer| (peer, !self.facts.lacks_facts_of(peer)))
    }

    /// Returns the topic, if one was ever set.
    pub fn topic(&self) -> Option<&Topic> {
        self.facts.topic()
    }

    /// Returns the rooms.
    pub fn rooms(&self) -> &Arc<RoomList> {
        self.facts.rooms()
    }

    /// Returns the guests.
    pub fn guests(&self) -> &Arc<Guests> {
        self.facts.guests()
    }

    /// Returns the URL of each reachable member that serves a page, this one included.
    pub fn pages(&self) -> &BTreeMap<PeerId, String> {
        &self.pages
    }

    /// Returns the id and role of the account with a name, or else of whoever has it. If nobody does, that is its
    /// [owner](Self::owner), or else whoever had it last.
    pub fn find(&self, name: &str) -> Option<(PeerId, Role)> {
        self.resolve(name).map(|known| (known.id, known.role))
    }

    /// Returns true if whoever has a name, or had it last, is here.
    pub fn is_here(&self, name: &str) -> bool {
        self.resolve(name).is_some_and(|known| self.people.here(&known).is_some())
    }

    /// Returns the names of the people who are away, whether this member has met them or only has their messages:
    /// those of accounts, and then the latest first.
    pub fn away(&self) -> Vec<Name> {
        let authors = self.absent_authors();
        let mut away: Vec<_> = self.people.away().chain(&authors).collect();
        away.retain(|known| !self.guests().is_removed(Person::of(known.id)) && !self.is_removed(Person::of(known.id)));
        away.sort_by_key(|known| std::cmp::Reverse(known.seen));
        let mut listed: BTreeSet<_> = self.people.present().map(|known| known.name.key()).collect();
        let reserved = self.guests().all_accounts().map(|account| &account.name);
        reserved
            .chain(away.into_iter().map(|known| &known.name))
            .filter(|name| listed.insert(name.key()))
            .cloned()
            .collect()
    }

    /// Returns true for the owner of a member that the group has removed.
    pub fn is_removed_member(&self, person: Person) -> bool {
        self.people.removed().any(|member| Person::of(member) == person)
    }

    /// Returns an author's private messages that wait, after the latest that no longer do.
    pub fn kept(&self, author: Person) -> Vec<Kept> {
        self.mailbox.of(author)
    }

    /// Returns true if every reachable peer that can take a change has it.
    pub fn has_spread(&self, receipt: Receipt) -> bool {
        self.facts.peers().all(|peer| self.facts.has_reached(peer, receipt) != Some(false))
    }

    /// Returns true if a peer is known to have a change.
    pub fn has_reached(&self, peer: PeerId, receipt: Receipt) -> bool {
        peer == self.me || self.facts.has_reached(peer, receipt) == Some(true)
    }

    /// Returns the members that are not known to have a change: those here, and those away that may return as they
    /// were. Of the absent ones for which `was_observer` is true, it returns only the few that have vanished last.
    pub fn unreached(&self, receipt: Receipt, was_observer: impl Fn(PeerId) -> bool, now: Timestamp) -> BTreeSet<Name> {
        let lacks_it = |known: &&Known| {
            known.is_member() && !self.people.is_removed(known.id) && !self.has_reached(known.id, receipt)
        };
        let may_return = |known: &&Known| {
            Duration::from_millis(now.as_millis().saturating_sub(known.seen.as_millis())) < MISSED_FOR
                && (known.role == Role::Member || !known.said_goodbye)
                && self.people.find(known.name.as_str()).is_none_or(|last| last.id == known.id || !last.is_member())
        };
        let away = self.people.away().filter(lacks_it);
        let (mut observers, others): (Vec<_>, Vec<_>) = away.partition(|known| was_observer(known.id));
        // Nobody waits for an observer that has said goodbye.
        observers.retain(|known| !known.said_goodbye);
        observers.sort_by_key(|known| std::cmp::Reverse(known.seen));

        let mut unreached: Vec<_> = self.people.present().filter(lacks_it).collect();
        unreached.extend(others.into_iter().filter(may_return));
        unreached.extend(observers.into_iter().filter(may_return).take(MAX_LOST_OBSERVERS));
        unreached.into_iter().map(|known| known.name.clone()).collect()
    }
}
