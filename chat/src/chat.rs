//! The chat of one member: its parts, and the ways between them.

mod inspect;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Instant;

use group::{Event, LeftReason, Name, Now, Private, Timestamp};
use history::MessageId;
use overlay::{PeerId, decode};
use tracing::debug;

use crate::annotation::Annotation;
use crate::fact::{Access, Fact, Receipt, Seat};
use crate::facts::{BUCKETS, Facts, Full};
use crate::feed::{Feed, Verdict};
use crate::gossip::Gossip;
use crate::guests::SecretTag;
use crate::id::{FileId, Person, Token};
use crate::mailbox::{Attempt, KeepError, Kept, KeptState, Letter, Mailbox};
use crate::message::Message;
use crate::people::{Known, People, Role};
use crate::record::{Record, encode};

/// The longest URL of a page, in bytes.
const MAX_URL_BYTES: usize = 2048;

/// Something for the driver to do.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Action {
    /// Send these bytes to peers, in an envelope with [`TAG_CHAT`](crate::TAG_CHAT).
    Send(Vec<PeerId>, Vec<u8>),
    /// Put this on the disk, if there is one.
    Store(Record),
    /// Tell the application.
    Notify(Notice),
}

/// News for the application.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Notice {
    /// A message is retracted.
    Retracted(MessageId),
    /// Every message that brought a file is retracted.
    Withdrawn(FileId),
    /// A private message is delivered or has expired, or an attempt to deliver it has failed.
    Kept(Kept),
    /// The guests or their tokens have changed.
    Guests,
    /// The members that serve a page have changed.
    Pages,
}

/// The chat of one member. After each input, the driver takes all of [`poll_action`](Self::poll_action) and
/// [`poll_deliveries`](Self::poll_deliveries), and waits until [`poll_timeout`](Self::poll_timeout) at most.
#[derive(Clone, Debug)]
pub struct Chat {
    me: PeerId,
    facts: Facts,
    gossip: Gossip,
    feed: Feed,
    people: People,
    mailbox: Mailbox,
    /// True if a waiting message may have become due.
    has_mail: bool,
    pages: BTreeMap<PeerId, String>,
    actions: VecDeque<Action>,
}

impl Chat {
    /// Creates the chat of a member from the records of its earlier runs, in the order in which they were stored.
    pub fn new(me: PeerId, records: Vec<Record>, now: Instant) -> Self {
        let (mut facts, mut people, mut mailbox) = (Facts::default(), People::default(), Mailbox::default());
        for Record { kind, key, value } in records {
            let value = value.unwrap_or_default();
            let restored = match &*kind {
                Record::MESSAGE | Record::ACCESS => decode(&key).map(|fact| _ = facts.insert(&fact)),
                Record::PERSON => decode(&value).map(|known| people.restore(known)),
                Record::KEPT => decode(&value).map(|letter| _ = mailbox.add(letter, now)),
                _ => Ok(()),
            };
            restored.unwrap_or_else(|error| tracing::warn!(kind, %error, "a stored record of the chat is damaged"));
        }
        let (gossip, feed, pages, actions) = Default::default();
        Self { me, facts, gossip, feed, people, mailbox, has_mail: false, pages, actions }
    }

    // Inputs from the group.

    /// Greets a peer that has the chat's features. Call it again whenever messages to the peer may have been lost.
    pub fn handle_contact(&mut self, peer: PeerId, now: Instant) {
        self.gossip.handle_contact(peer, now);
        self.send_facts(vec![peer], self.facts.greeting());
        self.send(vec![peer], &Gossip::digest(&self.facts, true));
        if let Some(url) = self.pages.get(&self.me) {
            self.send(vec![peer], &Message::Page(url.clone()));
        }
    }

    /// Notes that a peer is unreachable.
    pub fn handle_lost(&mut self, peer: PeerId) {
        self.gossip.handle_lost(peer);
        if self.pages.remove(&peer).is_some() {
            self.notify(Notice::Pages);
        }
    }

    /// Handles the content of an envelope from a reachable peer.
    pub fn handle_message(&mut self, from: PeerId, content: &[u8], now: Instant) {
        match decode(content) {
            Ok(Message::Facts(facts)) => {
                if facts.iter().fold(false, |is_news, fact| self.learn(fact, now) | is_news) {
                    self.send(vec![from], &Gossip::digest(&self.facts, false));
                }
            }
            Ok(Message::Digest { digest, asks }) if digest.len() == BUCKETS => {
                let wanted = self.gossip.handle_digest(from, digest, &self.facts, now);
                self.send_facts(vec![from], wanted);
                if asks {
                    self.send(vec![from], &Gossip::digest(&self.facts, false));
                }
            }
            Ok(Message::Page(url)) if is_page(&url) => self.note_page(from, url),
            invalid => debug!(%from, ?invalid, "not a message of the chat"),
        }
    }

    /// Takes the annotation of a message, before any event about that message.
    pub fn handle_annotation(&mut self, message: MessageId, annotation: Annotation) {
        self.feed.handle_annotation(message, annotation);
    }

    /// Notes that somebody is in the chat. A user who is a guest gets that role here.
    pub fn handle_joined(&mut self, id: PeerId, name: Name, role: Role, now: Timestamp) {
        let role =
            if role == Role::User && self.facts.guests().seat(Person::of(id)).is_some() { Role::Guest } else { role };
        let records = self.people.handle_joined(Known { id, name, role, seen: now, said_goodbye: false });
        self.store(records);
        self.mailbox.retry();
        self.has_mail = true;
    }

    /// Follows an event on its way to the readers. Events about messages need this only where
    /// [`concerns`](Self::concerns) says so.
    pub fn handle_event(&mut self, event: &Event, now: Now) -> Verdict {
        let records = match event {
            Event::Message(message) => return self.feed.handle_message(message.id, &self.facts),
            Event::Confirmed { id, .. } | Event::Unconfirmed { id, .. } => {
                let is_confirmed = matches!(event, Event::Confirmed { .. });
                if let Some(repeat) = is_confirmed.then(|| self.feed.handle_confirmed(*id)).flatten() {
                    self.publish(repeat, now.instant);
                }
                return if self.feed.was_dropped(*id) { Verdict::Drop } else { Verdict::Pass };
            }
            Event::Renamed { id, to, .. } => self.people.handle_renamed(*id, to.clone()),
            Event::Left { id, reason, .. } => self.people.handle_left(*id, *reason == LeftReason::Left, now.wall),
            _ => Vec::new(),
        };
        self.store(records);
        Verdict::Pass
    }

    /// Takes the outcome of a private message, which may be one from [`poll_deliveries`](Self::poll_deliveries).
    pub fn handle_delivered(&mut self, id: MessageId, delivered: bool) {
        let kept = self.mailbox.handle_outcome(id, delivered);
        self.report(kept);
    }

    /// Does the work that is due. An early call changes nothing.
    pub fn handle_timeout(&mut self, now: Now) {
        let differing = self.gossip.handle_timeout(&self.facts, now.instant);
        self.send(differing, &Gossip::digest(&self.facts, true));
        if self.mailbox.handle_timeout(now) {
            self.mailbox.retry();
            self.has_mail = true;
        }
    }

    /// Returns the next moment at which work is due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.gossip.poll_timeout().into_iter().chain(self.mailbox.poll_timeout()).min()
    }

    /// Returns the next thing to do.
    pub fn poll_action(&mut self) -> Option<Action> {
        self.actions.pop_front()
    }

    /// Returns the waiting messages to send now. `next_id` gives out ids of this run's private messages.
    pub fn poll_deliveries(&mut self, next_id: impl FnMut() -> MessageId, now: Timestamp) -> Vec<Private> {
        if !std::mem::take(&mut self.has_mail) {
            return Vec::new();
        }
        let expired = self.mailbox.expire(now);
        self.report(expired);
        self.mailbox.poll(&self.people, next_id)
    }

    // Commands of the application.

    /// Retracts a message, whose author the caller has checked.
    ///
    /// # Errors
    ///
    /// There is no room for another retraction.
    pub fn retract(&mut self, id: MessageId, annotation: &Annotation, now: Instant) -> Result<Receipt, Full> {
        self.add(Fact::Retracted(id, annotation.key), now)
    }

    /// Records the file of a message, so that members delete it once the message is retracted.
    pub fn attach(&mut self, file: FileId, id: MessageId, annotation: &Annotation, now: Instant) -> Receipt {
        self.publish(Fact::Attached(file, id, annotation.key), now)
    }

    /// Takes a private message, under an id of this run, that waits for as long as its recipient is away.
    ///
    /// # Errors
    ///
    /// See [`KeepError`].
    pub fn keep(&mut self, id: MessageId, from: PeerId, to: &str, text: String, now: Now) -> Result<Kept, KeepError> {
        group::text::check(&text)?;
        let from = (from, self.people.get(from).ok_or(group::Ended)?.name.clone());
        let to = self.people.find(to).ok_or_else(|| KeepError::Unknown(to.into()))?.clone();
        let letter = Letter { id, from, to, text, sent_at: now.wall, sent_as: Some(id), attempt: Attempt::Due };
        let (record, kept) = (letter.record(), letter.kept(KeptState::Waiting));
        self.mailbox.add(letter, now.instant)?;
        self.store([record]);
        self.has_mail = true;
        Ok(kept)
    }

    /// Tells the other members where this one serves the page.
    pub fn serve_page(&mut self, url: String) {
        self.send(self.gossip.peers().collect(), &Message::Page(url.clone()));
        self.note_page(self.me, url);
    }

    /// Takes the secrets that this member accepts, the one in use first. Dropping one revokes the URLs issued under it.
    pub fn set_secrets(&mut self, secrets: Vec<SecretTag>, now: Instant) {
        self.facts.set_secrets(secrets).into_iter().for_each(|revocation| _ = self.publish(revocation, now));
        self.notify(Notice::Guests);
    }

    /// Adopts the token of a URL from before guests belonged to the group. That is void if the URL was ever replaced.
    pub fn adopt_link(&mut self, token: Token, now: Instant) {
        if !self.guests().knows_link(token) {
            self.publish(Fact::Access(0, Access::Link(token, self.guests().secret())), now);
        }
    }

    /// Makes a random token that of a guest URL. If it `replaces` the others, they are revoked with all their guests.
    pub fn issue_link(&mut self, token: Token, replaces: bool, now: Instant) -> Receipt {
        let generation = self.guests().generation().saturating_add(replaces.into());
        self.publish(Fact::Access(generation, Access::Link(token, self.guests().secret())), now)
    }

    /// Makes a random token that of a new guest of this member, who came by the URL with the token `link`.
    ///
    /// # Errors
    ///
    /// There is no room for another guest.
    pub fn enrol(&mut self, token: Token, link: Token, name: Name, now: Instant) -> Result<Receipt, Full> {
        let seat = Seat { digest: token.digest(), version: 0, link, name, home: self.me };
        self.add(Fact::Access(self.guests().generation(), Access::Guest(seat)), now)
    }

    /// Records that this member serves a guest under a name. The member that did so before lets the guest go.
    pub fn host(&mut self, person: Person, name: Name, now: Instant) -> Option<Receipt> {
        let former = self.guests().seat(person).filter(|seat| seat.home != self.me || seat.name != name)?;
        let seat = Seat { version: former.version.saturating_add(1), name, home: self.me, ..*former };
        Some(self.publish(Fact::Access(self.guests().generation(), Access::Guest(seat)), now))
    }

    /// Revokes a guest's token.
    pub fn revoke(&mut self, person: Person, now: Instant) -> Receipt {
        self.publish(Fact::Access(self.guests().generation(), Access::GuestRevoked(person)), now)
    }

    // The ways between the parts.

    fn add(&mut self, fact: Fact, now: Instant) -> Result<Receipt, Full> {
        self.facts.check_room(&fact, 1)?;
        Ok(self.publish(fact, now))
    }

    fn publish(&mut self, fact: Fact, now: Instant) -> Receipt {
        let receipt = Facts::receipt(&fact);
        if self.learn(&fact, now) {
            self.send_facts(self.gossip.peers().collect(), vec![fact]);
        }
        receipt
    }

    /// Takes a fact from anywhere. Returns true if it is news.
    fn learn(&mut self, fact: &Fact, now: Instant) -> bool {
        let Some(obsolete) = self.facts.insert(fact) else { return false };
        self.store(obsolete.iter().map(|fact| fact.record(false)).chain([fact.record(true)]));
        self.gossip.schedule(now);
        let files = match *fact {
            Fact::Retracted(id, key) => {
                let ids: BTreeSet<_> = key.into_iter().flat_map(|key| self.feed.aliases(key)).chain([id]).collect();
                ids.into_iter().for_each(|id| self.notify(Notice::Retracted(id)));
                self.facts.files_of(id, key).collect()
            }
            Fact::Attached(file, ..) => vec![file],
            Fact::Repeated(..) => Vec::new(),
            Fact::Access(..) => {
                self.notify(Notice::Guests);
                Vec::new()
            }
        };
        let withdrawn = files.into_iter().filter(|file| self.facts.is_withdrawn(*file));
        self.actions.extend(withdrawn.map(|file| Action::Notify(Notice::Withdrawn(file))));
        true
    }

    fn report(&mut self, outcomes: impl IntoIterator<Item = Kept>) {
        for kept in outcomes {
            if kept.state != KeptState::Waiting {
                self.store([Record::delete(Record::KEPT, &kept.id)]);
                self.has_mail = true;
            }
            self.notify(Notice::Kept(kept));
        }
    }

    fn note_page(&mut self, peer: PeerId, url: String) {
        if self.pages.insert(peer, url.clone()) != Some(url) {
            self.notify(Notice::Pages);
        }
    }

    fn send_facts(&mut self, to: Vec<PeerId>, facts: Vec<Fact>) {
        // Even a bucket that a peer has filled on purpose must fit into messages.
        facts.chunks(2048).for_each(|facts| self.send(to.clone(), &Message::Facts(facts.to_vec())));
    }

    fn send(&mut self, to: Vec<PeerId>, message: &Message) {
        if !to.is_empty() {
            self.actions.push_back(Action::Send(to, encode(message)));
        }
    }

    fn store(&mut self, records: impl IntoIterator<Item = Record>) {
        self.actions.extend(records.into_iter().map(Action::Store));
    }

    fn notify(&mut self, notice: Notice) {
        let action = Action::Notify(notice);
        if self.actions.back() != Some(&action) {
            self.actions.push_back(action);
        }
    }
}

/// Returns true if a browser may be sent to a URL.
fn is_page(url: &str) -> bool {
    let is_plain = url.bytes().all(|byte| byte.is_ascii_graphic() && !b"?#\\".contains(&byte));
    (url.starts_with("http://") || url.starts_with("https://"))
        && url.ends_with('/')
        && is_plain
        && url.len() <= MAX_URL_BYTES
}
