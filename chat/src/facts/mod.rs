//! The two sets of facts, and what follows from them. Members that have taken the same facts, in any order, agree.
//!
//! The *basic* set is that of version 0.1.1, whose kinds and size are fixed. The *extended* set takes everything
//! else.
//!
//! Suppose that Ana retracts a message while her member is cut off. The retraction must take effect at once, and hold
//! whichever history wins later, so it cannot be an entry of the log. Her member adds it to a set instead, and `gossip`
//! spreads that when the peers are back. This file applies each fact to the state that it concerns, such as the hidden
//! messages, the guests or the rooms, and collects a [`Change`] for the chat to act on.

mod alignment;
mod diagnostics;
mod dropping;
mod gossip;
pub(crate) mod hidden;
pub(crate) mod message;
mod revocations;
mod secret_order;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Instant;

use group::Name;
use group::tags::{TAG_CHAT, TAG_EXTENDED_FACTS};
use history::MessageId;
use overlay::{PeerId, decode};
use tracing::debug;

use crate::access::accounts::Accounts;
use crate::access::hooks::Hooks;
use crate::action::Actions;
use crate::annotation::Keyed;
use crate::fact::{Access, EncodedFact, ExtendedFact, Fact, Receipt};
use crate::facts::alignment::{Alignment, Missing};
use crate::facts::gossip::Gossip;
use crate::facts::hidden::Hidden;
use crate::facts::message::Message;
use crate::facts::revocations::Revocations;
use crate::facts::secret_order::SecretOrder;
use crate::guests::{Guests, SecretTag};
use crate::id::{FileId, MessageKey, Person, Token};
use crate::limits::{Full, MAX_GUESTS};
use crate::messages::edits::Edits;
use crate::messages::rooms::{Room, RoomList};
use crate::messages::topic::Topic;

/// The number of buckets of each set. The extended one has more, because it has no limit.
const BUCKETS: (usize, usize) = (64, 256);

/// The most facts about messages that a member adds to the basic set. It takes twice as many from others, so that
/// members who filled the last places at the same time still agree.
const MAX_MESSAGE_FACTS: usize = 100_000;

/// The most revocations, and the most facts about URLs, that go with each greeting.
const MAX_URGENT: usize = 256;

/// Something that a new fact has changed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Change {
    /// A message is retracted, by the member of this name unless by its author.
    Retracted(Keyed, Option<Name>),
    /// A file may be withdrawn by now.
    File(FileId),
    Guests,
    GuestRemoved(Person),
    Topic,
    Room(Room),
    /// A message is a correction.
    Edited(MessageId),
}

#[derive(Clone, Debug)]
pub(crate) struct Facts {
    basic: Gossip<Fact>,
    extended: Gossip<EncodedFact>,
    /// The number of basic facts about messages.
    message_facts: usize,
    hidden: Hidden,
    guests: Arc<Guests>,
    revocations: Revocations,
    /// The removed guests, each with the name of the member that removed them.
    removed: BTreeMap<Person, Name>,
    /// The removed guests who may have files that are not retracted yet.
    to_clear: BTreeSet<Person>,
    alignment: Alignment,
    hooks: Hooks,
    rooms: Arc<RoomList>,
    /// The facts about rooms and sign-ins that others have replaced. They are [dropped](dropping) at level 4.
    superseded: Vec<ExtendedFact>,
    /// True if somebody's sign-ins may have become useless.
    may_have_spent_sign_ins: bool,
    edits: Edits,
    secret_order: SecretOrder,
    topic: Option<Topic>,
    changes: Vec<Change>,
    /// True while the facts come from the disk, and so are not worth a diagnostic.
    is_replaying: bool,
}

impl Facts {
    pub(crate) fn new() -> Self {
        Self {
            basic: Gossip::new(TAG_CHAT, BUCKETS.0),
            extended: Gossip::new(TAG_EXTENDED_FACTS, BUCKETS.1),
            message_facts: 0,
            hidden: Hidden::default(),
            guests: Arc::default(),
            revocations: Revocations::default(),
            removed: BTreeMap::new(),
            to_clear: BTreeSet::new(),
            alignment: Alignment::default(),
            hooks: Hooks::default(),
            rooms: Arc::default(),
            superseded: Vec::new(),
            may_have_spent_sign_ins: false,
            edits: Edits::default(),
            secret_order: SecretOrder::default(),
            topic: None,
            changes: Vec::new(),
            is_replaying: true,
        }
    }

    // Peers.

    pub(crate) fn handle_contact(&mut self, peer: PeerId, actions: &mut Actions, now: Instant) {
        let urgent = self.revocations.facts().take(MAX_URGENT).chain(self.guests.link_facts().take(MAX_URGENT));
        self.basic.handle_contact(peer, urgent, actions, now);
    }

    pub(crate) fn handle_extended_contact(&mut self, peer: PeerId, actions: &mut Actions, now: Instant) {
        self.extended.handle_contact(peer, std::iter::empty(), actions, now);
    }

    pub(crate) fn handle_lost(&mut self, peer: PeerId) {
        self.basic.handle_lost(peer);
        self.extended.handle_lost(peer);
    }

    pub(crate) fn handle_message(&mut self, from: PeerId, message: Message<Fact>, actions: &mut Actions, now: Instant) {
        match message {
            Message::Facts(facts) => {
                let is_news = facts.iter().fold(false, |is_news, fact| self.learn(fact, actions, now) | is_news);
                self.basic.handle_facts(from, &facts, is_news, actions);
            }
            Message::Digest { digest, asks } => self.basic.handle_digest(from, (digest, asks), actions, now),
            Message::Page(_) => {}
        }
    }

    pub(crate) fn handle_extended_message(
        &mut self,
        from: PeerId,
        content: &[u8],
        actions: &mut Actions,
        now: Instant,
    ) {
        match decode(content) {
            Ok(Message::Facts(facts)) => {
                let is_news =
                    facts.iter().fold(false, |is_news, fact| self.learn_extended(fact, actions, now) | is_news);
                self.extended.handle_facts(from, &facts, is_news, actions);
            }
            Ok(Message::Digest { digest, asks }) => self.extended.handle_digest(from, (digest, asks), actions, now),
            invalid => debug!(%from, ?invalid, "not a message about facts"),
        }
    }

    pub(crate) fn handle_timeout(&mut self, actions: &mut Actions, now: Instant) {
        self.basic.handle_timeout(actions, now);
        self.extended.handle_timeout(actions, now);
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.basic.poll_timeout().into_iter().chain(self.extended.poll_timeout()).min()
    }

    // New facts.

    /// Takes a basic fact from anywhere. Returns true if it is news.
    pub(crate) fn learn(&mut self, fact: &Fact, actions: &mut Actions, now: Instant) -> bool {
        match fact {
            Fact::Access(generation, access) if self.guests.supersedes(*generation, access) => return false,
            Fact::Access(generation, _) if !self.revocations.accepts(*generation) => return false,
            Fact::Access(..) if self.check_room(fact, 2).is_err() => return false,
            Fact::Access(..) => {}
            _ if self.message_facts < 2 * MAX_MESSAGE_FACTS => {}
            _ => {
                // It is kept all the same, but the digest that the sender would get has not changed.
                self.learn_extended(&EncodedFact::new(&ExtendedFact::Overflow(fact.clone())), actions, now);
                return false;
            }
        }
        let is_news = self.basic.insert(fact, now);
        if is_news {
            self.message_facts += usize::from(!matches!(fact, Fact::Access(..)));
            let obsolete = self.index(fact.clone());
            obsolete.iter().for_each(|fact| self.basic.remove(fact));
            actions.store(obsolete.iter().map(|fact| fact.record(false)).chain([fact.record(true)]));
            self.alignment.note_obsolete(&obsolete);
        }
        is_news
    }

    /// Takes an extended fact from anywhere. Returns true if it is news.
    pub(crate) fn learn_extended(&mut self, fact: &EncodedFact, actions: &mut Actions, now: Instant) -> bool {
        let extended = fact.read();
        let is_superseded = match &extended {
            Some(ExtendedFact::Topic(topic)) => Some(topic) < self.topic.as_ref(),
            Some(other) => self.would_drop(other),
            None => false,
        };
        let is_news = fact.is_within_limit() && !is_superseded && self.extended.insert(fact, now);
        if is_news {
            let obsolete = extended.and_then(|extended| self.index_extended(extended)).as_ref().map(EncodedFact::new);
            obsolete.iter().for_each(|fact| self.extended.remove(fact));
            actions.store(obsolete.iter().map(|fact| fact.record(false)).chain([fact.record(true)]));
        }
        is_news
    }

    /// Adds a fact of this member's. One about a message goes into the extended set once the released one is full.
    pub(crate) fn publish(&mut self, fact: Fact, actions: &mut Actions, now: Instant) -> Receipt {
        if self.message_facts >= MAX_MESSAGE_FACTS && !matches!(fact, Fact::Access(..)) {
            return self.publish_extended(&ExtendedFact::Overflow(fact), actions, now);
        }
        let receipt = Receipt { basic: Some(self.basic.bucket_of(&fact)), extended: None };
        if self.learn(&fact, actions, now) {
            self.basic.broadcast(&[fact], actions);
        }
        receipt
    }

    pub(crate) fn publish_extended(&mut self, extended: &ExtendedFact, actions: &mut Actions, now: Instant) -> Receipt {
        let fact = EncodedFact::new(extended);
        let receipt = Receipt { basic: None, extended: Some(self.extended.bucket_of(&fact)) };
        if self.learn_extended(&fact, actions, now) {
            self.extended.broadcast(&[fact], actions);
        }
        receipt
    }

    /// Retracts somebody else's message. The extended fact goes first, so that readers hear at once who has done that.
    pub(crate) fn take_down(&mut self, (id, key): Keyed, by: Name, actions: &mut Actions, now: Instant) -> Receipt {
        let extended = self.publish_extended(&ExtendedFact::TakenDown(id, key, by), actions, now).extended;
        Receipt { extended, ..self.publish(Fact::Retracted(id, key), actions, now) }
    }

    /// Replaces the guest URL by one with a random token.
    pub(crate) fn replace_link(&mut self, token: Token, actions: &mut Actions, now: Instant) -> Receipt {
        let key = MessageKey(*token.digest().first_chunk().expect("a hash has 32 bytes"));
        let revocation = self.revocations.create(key);
        let generation = self.revocations.generation().max(self.guests.generation().saturating_add(1));
        let link = Fact::Access(generation, Access::Link(token, self.guests.secret()));
        let receipt = Receipt { basic: Some(self.basic.bucket_of(&link)), extended: None };
        let both = [revocation, link];
        // They go in one message. With only the first a peer would issue a URL of its own, and with only the second it
        // could not judge this one.
        both.iter().for_each(|fact| _ = self.learn(fact, actions, now));
        self.basic.broadcast(&both, actions);
        receipt
    }

    /// See [`Guests::set_secrets`].
    pub(crate) fn set_secrets(&mut self, secrets: Vec<SecretTag>, actions: &mut Actions, now: Instant) {
        for revocation in Arc::make_mut(&mut self.guests).set_secrets(secrets) {
            self.publish(revocation, actions, now);
        }
        self.changes.push(Change::Guests);
    }

    /// Publishes the facts that follow from the others, and returns what has changed since the last call.
    pub(crate) fn settle(&mut self, actions: &mut Actions, now: Instant) -> Vec<Change> {
        if self.revocations.generation() > self.guests.generation() {
            // Any fact of that generation voids the earlier ones, also at members of version 0.1.1.
            self.publish(
                Fact::Access(self.revocations.generation(), Access::LinkRevoked(Token([0; 16]))),
                actions,
                now,
            );
        }
        while let Some(missing) = self.alignment.poll(&self.guests, |guest| self.removed.contains_key(&guest)) {
            match missing {
                Missing::Released(fact) => self.publish(fact, actions, now),
                Missing::ExtendedFact(fact) => self.publish_extended(&fact, actions, now),
            };
        }
        while let Some(guest) = self.to_clear.pop_first() {
            for message in self.hidden.messages_with_files(guest) {
                self.take_down(message, self.removed[&guest].clone(), actions, now);
            }
        }
        while let Some(versions) = self.edits.poll_obsolete() {
            for (id, key) in versions {
                if !self.hidden.has_retraction((id, key)) {
                    self.publish(Fact::Retracted(id, key), actions, now);
                }
            }
        }
        self.drop_spent_sign_ins(actions);
        std::mem::take(&mut self.changes)
    }

    pub(crate) fn end_replay(&mut self) {
        self.is_replaying = false;
    }

    pub(crate) fn forget_changes(&mut self) {
        self.changes.clear();
    }

    // What is known.

    /// Checks a fact about guests against `times` its limit. There is always room to revoke what is known.
    pub(crate) fn check_room(&self, fact: &Fact, times: usize) -> Result<(), Full> {
        let has_room = match fact {
            Fact::Access(generation, _) if *generation > self.guests.generation() => true,
            Fact::Access(_, Access::Guest(offered)) if self.guests.registration(offered.person()).is_some() => true,
            Fact::Access(_, Access::Guest(_) | Access::Link(..)) => self.guests.len() < times * MAX_GUESTS,
            _ => self.basic.len() - self.message_facts < 4 * MAX_GUESTS,
        };
        has_room.then_some(()).ok_or(Full::Guests)
    }

    pub(crate) fn hidden(&self) -> &Hidden {
        &self.hidden
    }

    pub(crate) fn guests(&self) -> &Arc<Guests> {
        &self.guests
    }

    pub(crate) fn hooks(&self) -> &Hooks {
        &self.hooks
    }

    pub(crate) fn rooms(&self) -> &Arc<RoomList> {
        &self.rooms
    }

    pub(crate) fn edits(&self) -> &Edits {
        &self.edits
    }

    pub(crate) fn edits_mut(&mut self) -> &mut Edits {
        &mut self.edits
    }

    pub(crate) fn secret_order(&self) -> &SecretOrder {
        &self.secret_order
    }

    pub(crate) fn topic(&self) -> Option<&Topic> {
        self.topic.as_ref()
    }

    pub(crate) fn is_removed(&self, guest: Person) -> bool {
        self.removed.contains_key(&guest)
    }

    pub(crate) fn peers(&self) -> impl Iterator<Item = PeerId> {
        self.basic.peers()
    }

    pub(crate) fn lacks_facts_of(&self, peer: PeerId) -> bool {
        self.basic.lacks_facts_of(peer) || self.extended.lacks_facts_of(peer)
    }

    /// Returns true if a peer has a change, or `None` if it is too old ever to get it.
    pub(crate) fn has_reached(&self, peer: PeerId, Receipt { basic, extended }: Receipt) -> Option<bool> {
        let basic = basic.map(|bucket| self.basic.has_reached(peer, bucket));
        let extended = match extended {
            Some(bucket) if self.extended.has_peer(peer) => Some(self.extended.has_reached(peer, bucket)),
            _ => None,
        };
        basic.into_iter().chain(extended).reduce(|one, other| one && other)
    }

    /// Applies a fact. Returns those that it makes obsolete.
    fn index(&mut self, fact: Fact) -> Vec<Fact> {
        match fact {
            // A member that takes a message down publishes this fact too.
            Fact::Retracted(id, key) if self.hidden.has_retraction((id, key)) => {}
            Fact::Retracted(id, key) => self.index_retraction((id, key), None),
            Fact::Repeated(..) if self.revocations.add(&fact) => {}
            Fact::Repeated(key, id) => {
                self.edits.note_key((id, Some(key)));
                self.hidden.note_original(key, id);
            }
            Fact::Attached(file, id, key) => {
                self.hidden.attach(file, (id, key));
                self.note_file(file, key.map(|(author, _)| author));
            }
            Fact::Access(generation, access) => {
                if !self.is_replaying {
                    diagnostics::log_access(generation, &access, &self.guests);
                }
                self.changes.push(Change::Guests);
                self.may_have_spent_sign_ins |= generation > self.guests.generation();
                if let Access::Guest(registration) = &access {
                    self.alignment.review(registration.person());
                }
                return Arc::make_mut(&mut self.guests).apply(generation, access);
            }
        }
        Vec::new()
    }

    /// Applies an extended fact. Returns the one that it makes obsolete.
    fn index_extended(&mut self, extended: ExtendedFact) -> Option<ExtendedFact> {
        if !self.is_replaying {
            diagnostics::log_extended(&extended, &self.guests, &self.hooks);
        }
        match extended {
            ExtendedFact::Topic(topic) => {
                self.changes.push(Change::Topic);
                return self.topic.replace(topic).map(ExtendedFact::Topic);
            }
            ExtendedFact::Hook(id, hook) => self.hooks.add(id, hook),
            ExtendedFact::Room(room) => return self.index_room(room),
            ExtendedFact::SignIn(fact) => return self.index_sign_in(fact),
            ExtendedFact::Edited(version, id) => {
                self.edits.add(version, id);
                // A later version that was known first replaces this one too.
                let affected = self.edits.all(id).into_iter().map(|(id, _)| id).skip_while(|other| *other != id);
                self.changes.extend(affected.map(Change::Edited));
            }
            ExtendedFact::Withdrawn(id) => self.edits.withdraw(id),
            ExtendedFact::HookRoom(id, binding) => self.hooks.bind(id, binding),
            ExtendedFact::HookRevoked(id) => self.hooks.revoke(id),
            ExtendedFact::HookRestored(id, number) => self.hooks.note_restored(id, number),
            ExtendedFact::RestoredTo(time) => self.hooks.note_restore_point(time),
            ExtendedFact::RestoredAt(time) => {
                self.hooks.note_restore_time(time);
                self.change_accounts().note_restore_time(time);
            }
            ExtendedFact::IssuedAfter(person, time) => _ = self.change_accounts().issued_after.insert((person, time)),
            ExtendedFact::HasPaged => self.change_accounts().has_paged = true,
            ExtendedFact::TakenOver(time) => self.hooks.note_takeover(time),
            ExtendedFact::HookConfirmed(id, number) => self.hooks.note_confirmed(id, number),
            ExtendedFact::Account(account) => self.change_account(account.person()).add(account),
            ExtendedFact::AccountRemoved(person) => self.change_account(person).remove(person),
            ExtendedFact::RemovedForGood(person) => _ = self.change_account(person).removed_for_good.insert(person),
            ExtendedFact::AccountRenewed(old, new) => self.change_account(old).renew(old, new),
            ExtendedFact::AccountRestored(person) => _ = self.change_accounts().restored.insert(person),
            ExtendedFact::SecretSucceeded(old, new) => _ = self.change_accounts().rotations.insert((old, new)),
            ExtendedFact::SecretUsed(secret, generation) => self.secret_order.add(secret, generation),
            ExtendedFact::LinksRetired(person, number) => {
                self.change_accounts().retirements.add_removal(person, number)
            }
            ExtendedFact::LinkIssuedAfter(hash, checksum) => {
                self.change_accounts().retirements.add_link(hash, checksum)
            }
            ExtendedFact::Closed(number) => _ = self.change_accounts().closings.insert(number),
            ExtendedFact::Reopened(number) => _ = self.change_accounts().undone_closings.insert(number),
            ExtendedFact::Overflow(Fact::Access(..)) => {}
            ExtendedFact::Overflow(fact) => _ = self.index(fact),
            ExtendedFact::TakenDown(id, key, by) => {
                self.edits.withdraw(id);
                self.index_retraction((id, key), Some(by));
            }
            ExtendedFact::GuestFile(guest, sent) => {
                self.hidden.attach_for(guest, sent);
                self.note_file(sent.file, Some(guest));
            }
            ExtendedFact::GuestRemoved(guest, by) => {
                self.removed.entry(guest).or_insert(by);
                self.to_clear.insert(guest);
                self.alignment.review(guest);
                self.changes.extend([Change::GuestRemoved(guest), Change::Guests]);
            }
            ExtendedFact::Abandoned(file, _) => {
                self.hidden.abandon(file);
                self.note_file(file, None);
            }
        }
        None
    }

    fn change_account(&mut self, person: Person) -> &mut Accounts {
        self.alignment.review(person);
        self.may_have_spent_sign_ins = true;
        self.change_accounts()
    }

    fn change_accounts(&mut self) -> &mut Accounts {
        self.changes.push(Change::Guests);
        Arc::make_mut(&mut Arc::make_mut(&mut self.guests).accounts)
    }

    fn index_retraction(&mut self, message: Keyed, by: Option<Name>) {
        self.edits.note_key(message);
        self.changes.push(Change::Retracted(message, by));
        self.changes.extend(self.hidden.retract(message).into_iter().map(Change::File));
    }

    fn note_file(&mut self, file: FileId, author: Option<Person>) {
        self.to_clear.extend(author.filter(|author| self.removed.contains_key(author)));
        self.changes.push(Change::File(file));
    }
}
