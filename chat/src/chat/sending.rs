//! Sends private messages, and keeps them for as long as their recipient is away.
//!
//! Suppose that Ana writes to Ben, whose laptop is closed. Her member is then responsible for the message:
//!
//! 1. [`Chat::keep`] works out whom `ben` means, and stores the message in the *mailbox*, the queue of outgoing
//!    messages.
//! 2. When Ben is back, [`Chat::poll_deliveries`] hands the message to the caller, which sends it. This crate does no
//!    I/O.
//! 3. [`Chat::handle_delivered`] takes the outcome. After a failure the message stays, and is tried again. After a
//!    success, or when it has waited too long, it is deleted. Ana hears of each outcome through an [`Update::Kept`].
//!
//! A message waits only for somebody who can be recognised on their return. If Ben had no data directory, the next
//! `ben` might be another person. So Ana could write to him only while he is here, and her message would expire if he
//! left.
//!
//! Meanwhile a copy may be *deposited* with another member, which can deliver it while Ana's member is off too.
//!
//! Ana's client may also send the same message twice, for example because the answer to its first request was lost. If
//! it gives the message a key, the *fingerprint* of author, recipient, key and text identifies the repeat in a
//! deduplication table, so that Ben gets it only once.

use std::time::Duration;

use group::{Name, Now, Private, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::Chat;
use crate::guests::Guests;
use crate::id::{MessageKey, Person};
use crate::names::directory::{Known, People, Role};
use crate::private::mailbox::{Attempt, KeepError, Kept, KeptState, Letter};
use crate::private::repeats::{Fingerprint, FirstSending, Progress};
use crate::private::retention::{LIFETIME, UNREAD_LIFETIME};
use crate::update::Update;

impl Chat {
    /// Takes a private message, under an id of this run, that waits for as long as its recipient is away. `to` is a
    /// name or an id.
    ///
    /// # Errors
    ///
    /// See [`KeepError`].
    pub fn keep(&mut self, id: MessageId, from: PeerId, to: &str, text: String, now: Now) -> Result<Kept, KeepError> {
        group::text::check(&text)?;
        let author_name = self.author_name(from)?;
        let recipient = self.checked_recipient(to)?;
        let is_recipient_here = self.people.here(&recipient).is_some();
        let letter = Letter {
            id,
            from: (from, author_name),
            is_for_one_visit: !recipient.role.is_lasting(),
            to: recipient,
            text,
            sent_at: now.wall,
            sent_as: Some(id),
            attempt: Attempt::Due,
            is_deposited: false,
        };
        self.mailbox.check_room(&letter, self.me, is_recipient_here)?;

        // Even a message to somebody who is here goes through the mailbox, so that it cannot overtake an older one.
        let kept = letter.kept(KeptState::Waiting);
        self.actions.store([letter.record()]);
        self.mailbox.add(letter, now.instant);
        self.has_mail = true;
        Ok(kept)
    }

    /// Returns the waiting messages to send now. `next_id` gives out ids of this run's private messages.
    pub fn poll_deliveries(&mut self, next_id: impl FnMut() -> MessageId, now: Timestamp) -> Vec<Private> {
        // This is called after every input, so the mailbox is searched only if a message may have become due.
        if !self.has_mail {
            return Vec::new();
        }
        self.has_mail = false;

        let guests = self.facts.guests();
        let expired = self.mailbox.expire(|letter| longest_wait(letter, guests, &self.people), now);
        self.report(expired);
        self.mailbox.poll(&self.people, next_id)
    }

    /// Takes the outcome of a private message, which may be one from [`poll_deliveries`](Self::poll_deliveries).
    pub fn handle_delivered(&mut self, id: MessageId, delivered: bool) {
        // A message may also be sent without waiting in the mailbox. Then at most the deduplication table knows it.
        let changed_row = self.repeats.handle_attempt(id, delivered);
        self.actions.store(changed_row);
        let outcome = self.mailbox.handle_outcome(id, delivered);
        self.report(outcome);
        // A message does not expire during an attempt, and its recipient may have left for good meanwhile.
        if !delivered {
            self.has_mail = true;
        }
    }

    /// Notes whether another member holds a copy of a waiting message for its recipient.
    pub fn handle_deposited(&mut self, id: MessageId, is_deposited: bool) {
        // There is nothing to report if the message has stopped waiting, or was known to be deposited.
        let Some(letter) = self.mailbox.set_deposited(id, is_deposited) else { return };
        // If the recipient is here, the author waits for the outcome of the delivery instead.
        if letter.recipient(&self.people).is_some() {
            return;
        }
        let kept = letter.kept(KeptState::Waiting);
        self.report([kept]);
    }

    /// Notes that a member with which a waiting message was deposited has delivered it.
    pub fn handle_delivered_elsewhere(&mut self, id: MessageId) {
        let delivered = self.mailbox.end_as_delivered(id);
        self.report(delivered);
    }

    /// Enters a message with a key into the deduplication table, or updates its entry for another attempt to deliver
    /// it.
    pub fn remember_sending(&mut self, fingerprint: Fingerprint, first: FirstSending) {
        let changed_rows = self.repeats.remember(fingerprint, first);
        self.actions.store(changed_rows);
    }

    /// Tells the authors what has become of their messages, and deletes the stored rows of those that have stopped
    /// waiting.
    pub(super) fn report(&mut self, outcomes: impl IntoIterator<Item = Kept>) {
        self.actions.store(self.mailbox.take_deletions());
        for kept in outcomes {
            if kept.state != KeptState::Waiting {
                // An author's messages to one recipient go out one at a time, so the next one may be due.
                self.has_mail = true;
            }
            let changed_row = self.repeats.handle_kept(kept.id, kept.state);
            self.actions.store(changed_row);
            self.actions.notify(Update::Kept(kept));
        }
    }

    /// Returns the name of a message's author, unless they have left or were removed.
    fn author_name(&self, author: PeerId) -> Result<Name, group::Ended> {
        let Some(known) = self.people.get(author) else { return Err(group::Ended) };
        if self.facts.is_removed(Person::of(author)) {
            return Err(group::Ended);
        }
        Ok(known.name.clone())
    }

    /// Returns whom a name or an id means, or the reason why no message can wait for them.
    fn checked_recipient(&self, to: &str) -> Result<Known, KeepError> {
        self.check_sole_holder(to)?;
        let Some(recipient) = self.find_recipient(to) else { return Err(self.why_not_found(to)) };

        if recipient.role == Role::Member || self.people.here(&recipient).is_some() {
            return Ok(recipient);
        }
        if !recipient.role.is_lasting() {
            return Err(KeepError::NoLastingIdentity(recipient.name));
        }
        // A guest needs a valid link to come back.
        let guests = self.guests();
        let person = Person::of(recipient.id);
        let has_valid_link = guests.get(person).is_some();
        if has_valid_link {
            return Ok(recipient);
        }
        match guests.lapsed(guests.current(person)) {
            // The link has ended, but the account remains, and a member can renew it.
            Some(account) => Err(KeepError::Lapsed(account.name)),
            None => Err(KeepError::Revoked(recipient.name)),
        }
    }

    /// Returns the most helpful error for a name or an id that matches no single recipient.
    fn why_not_found(&self, to: &str) -> KeepError {
        match self.directory().check_unambiguous(to) {
            Err(candidates) => KeepError::Several(candidates),
            Ok(()) => KeepError::Unknown(to.into()),
        }
    }

    /// Returns the identity that a person had before any renewal of their account.
    fn first_identity(&self, id: PeerId) -> Option<Person> {
        let mut latest_first = self.guests().identities(Person::of(id));
        latest_first.pop()
    }
}

/// Returns how long a message may wait.
fn longest_wait(letter: &Letter, guests: &Guests, people: &People) -> Duration {
    let recipient = &letter.to;
    let person = Person::of(recipient.id);
    // A user may have turned out to be a guest since the message was written.
    let can_never_return = if recipient.role == Role::Guest { guests.is_gone(person) } else { letter.is_for_one_visit };
    if can_never_return && people.here(recipient).is_none() {
        return Duration::ZERO;
    }
    // Members and people with an account are expected back, even after a long holiday. A passing visitor is not.
    if recipient.is_member() || guests.has_had_account(person) { UNREAD_LIFETIME } else { LIFETIME }
}

/// The private messages that wait at one member, and the deduplication table.
#[derive(Clone, Copy, Debug)]
pub struct Outbox<'a> {
    chat: &'a Chat,
}

impl Chat {
    /// Returns the private messages that this member has taken from their authors.
    pub fn outbox(&self) -> Outbox<'_> {
        Outbox { chat: self }
    }
}

impl Outbox<'_> {
    /// Returns the messages of all authors that wait here, the oldest first.
    pub fn all_waiting(self) -> impl Iterator<Item = Kept> {
        self.chat.mailbox.letters().map(|letter| letter.kept(KeptState::Waiting))
    }

    /// Returns a message that waits here, with its text.
    pub fn waiting_message(self, id: MessageId) -> Option<Private> {
        let letter = self.chat.mailbox.letters().find(|letter| letter.id == id)?;
        Some(letter.private())
    }

    /// Returns what a message has in common with its repeats, unless its recipient is unknown.
    pub fn fingerprint(self, from: PeerId, to: &str, key: MessageKey, text: &str) -> Option<Fingerprint> {
        // Renewing an account gives its person another identity. The first one is used, so that a repeat is recognised
        // even if the author's or the recipient's account was renewed in between.
        let recipient = self.chat.find_recipient(to)?;
        let recipient_key = if recipient.role == Role::Guest {
            format!("guest {}", self.chat.first_identity(recipient.id)?)
        } else {
            recipient.key()
        };
        let author = self.chat.first_identity(from)?;
        Some(Fingerprint::new(author, &recipient_key, key, text))
    }

    /// Looks up a fingerprint in the deduplication table. If it is there, a message with that fingerprint is a repeat.
    pub fn first_sending(self, fingerprint: Fingerprint, now: Timestamp) -> Option<FirstSending> {
        self.chat.repeats.recall(fingerprint, now)
    }

    /// Returns the answer to a repeat: the state of the first message, in the form that [`Chat::keep`] returns.
    /// It is `None` unless that message waits or is delivered.
    pub fn as_kept(self, first: FirstSending, from: PeerId, to: &str) -> Option<Kept> {
        if first.progress != Progress::Delivered {
            return self.all_waiting().find(|kept| kept.id == first.id);
        }
        // A delivered message has left the mailbox, so the repeat must supply its author and recipient.
        let recipient = self.chat.find_recipient(to)?;
        Some(Kept {
            id: first.id,
            author: Person::of(from),
            to: recipient.name,
            to_id: recipient.id,
            sent_at: first.sent_at,
            state: KeptState::Delivered,
            is_deposited: false,
        })
    }
}
