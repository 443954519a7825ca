//! The private messages that this member has taken from their authors.

use std::time::Duration;

use group::{Name, Now, Private, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::Chat;
use crate::action::Notice;
use crate::id::{MessageKey, Person};
use crate::mailbox::{Attempt, KeepError, Kept, KeptState, Letter};
use crate::people::{Known, Role};
use crate::record::Record;
use crate::repeats::{Fingerprint, FirstSending, Progress};
use crate::retention::{LIFETIME, UNREAD_LIFETIME};

impl Chat {
    /// Takes a private message, under an id of this run, that waits for as long as its recipient is away. `to` is a name
    /// or an id.
    ///
    /// # Errors
    ///
    /// See [`KeepError`].
    pub fn keep(&mut self, id: MessageId, from: PeerId, to: &str, text: String, now: Now) -> Result<Kept, KeepError> {
        group::text::check(&text)?;
        let author = self.people.get(from).filter(|_| !self.facts.is_removed(Person::of(from)));
        let from = (from, author.ok_or(group::Ended)?.name.clone());
        if self.is_ambiguous(to) {
            return Err(KeepError::Ambiguous(to.into()));
        }
        let Some(to) = self.find_recipient(to) else {
            self.check_unambiguous(to).map_err(KeepError::Several)?;
            let lapsed = self.guests().lapsed_accounts().find(|account| account.name.key() == Name::key_of(to));
            return Err(lapsed.map_or(KeepError::Unknown(to.into()), |account| KeepError::Lapsed(account.name.clone())));
        };
        if to.role == Role::Guest && self.people.here(&to).is_none() && self.guests().get(Person::of(to.id)).is_none() {
            let lapsed = self.guests().lapsed(self.guests().current(Person::of(to.id)));
            return Err(lapsed.map_or(KeepError::Revoked(to.name), |account| KeepError::Lapsed(account.name)));
        }
        let letter = Letter {
            id,
            from,
            to,
            text,
            sent_at: now.wall,
            sent_as: Some(id),
            attempt: Attempt::Due,
            is_deposited: false,
        };
        self.mailbox.check_room(&letter, self.me, self.people.here(&letter.to).is_some())?;
        let kept = letter.kept(KeptState::Waiting);
        self.actions.store([letter.record()]);
        self.mailbox.add(letter, now.instant);
        self.has_mail = true;
        Ok(kept)
    }

    /// Returns the waiting messages to send now. `next_id` gives out ids of this run's private messages.
    pub fn poll_deliveries(&mut self, next_id: impl FnMut() -> MessageId, now: Timestamp) -> Vec<Private> {
        if !std::mem::take(&mut self.has_mail) {
            return Vec::new();
        }
        let guests = self.facts.guests();
        let lifetime = |to: &Known| match to.role {
            Role::Guest if guests.is_gone(Person::of(to.id)) && self.people.here(to).is_none() => Duration::ZERO,
            _ if to.is_member() || guests.has_had_account(Person::of(to.id)) => UNREAD_LIFETIME,
            _ => LIFETIME,
        };
        let expired = self.mailbox.expire(lifetime, now);
        self.report(expired);
        self.mailbox.poll(&self.people, next_id)
    }

    /// Takes the outcome of a private message, which may be one from [`poll_deliveries`](Self::poll_deliveries).
    pub fn handle_delivered(&mut self, id: MessageId, delivered: bool) {
        self.actions.store(self.repeats.handle_attempt(id, delivered));
        let kept = self.mailbox.handle_outcome(id, delivered);
        self.report(kept);
    }

    /// Notes whether another member holds a waiting message for its recipient.
    #[doc(hidden)]
    pub fn handle_deposited(&mut self, id: MessageId, is_deposited: bool) {
        // If the recipient is here, the author waits for the outcome of the delivery instead.
        let letter = self.mailbox.set_deposited(id, is_deposited).filter(|it| self.people.here(&it.to).is_none());
        let kept = letter.map(|letter| letter.kept(KeptState::Waiting));
        self.report(kept);
    }

    /// Notes that such a member has delivered it.
    #[doc(hidden)]
    pub fn handle_delivered_elsewhere(&mut self, id: MessageId) {
        let kept = self.mailbox.end_as_delivered(id);
        self.report(kept);
    }

    /// Notes a message with a key, or another attempt to deliver it.
    #[doc(hidden)]
    pub fn remember_sending(&mut self, fingerprint: Fingerprint, first: FirstSending) {
        self.actions.store(self.repeats.remember(fingerprint, first));
    }

    /// Returns the messages of all authors that wait here, the oldest first.
    #[doc(hidden)]
    pub fn all_waiting(&self) -> impl Iterator<Item = Kept> {
        self.mailbox.letters().map(|letter| letter.kept(KeptState::Waiting))
    }

    /// Returns one of them with its text.
    #[doc(hidden)]
    pub fn waiting_message(&self, id: MessageId) -> Option<Private> {
        self.mailbox.letters().find(|letter| letter.id == id).map(Letter::private)
    }

    /// Returns what a message has in common with its repeats, unless its recipient is unknown.
    #[doc(hidden)]
    pub fn fingerprint(&self, from: PeerId, to: &str, key: MessageKey, text: &str) -> Option<Fingerprint> {
        let original = |id| self.guests().identities(Person::of(id)).pop();
        let to = self.find_recipient(to)?;
        let recipient = if to.role == Role::Guest { format!("guest {}", original(to.id)?) } else { to.key() };
        Some(Fingerprint::new(original(from)?, &recipient, key, text))
    }

    /// Returns the recent message with a fingerprint.
    #[doc(hidden)]
    pub fn first_sending(&self, fingerprint: Fingerprint, now: Timestamp) -> Option<FirstSending> {
        self.repeats.recall(fingerprint, now)
    }

    /// Describes such a message as [`keep`](Self::keep) would, if it waits or is delivered.
    #[doc(hidden)]
    pub fn as_kept(&self, first: FirstSending, from: PeerId, to: &str) -> Option<Kept> {
        if first.progress != Progress::Delivered {
            return self.all_waiting().find(|kept| kept.id == first.id);
        }
        let to = self.find_recipient(to)?;
        Some(Kept {
            id: first.id,
            author: Person::of(from),
            to: to.name,
            to_id: to.id,
            sent_at: first.sent_at,
            state: KeptState::Delivered,
            is_deposited: false,
        })
    }

    pub(super) fn report(&mut self, outcomes: impl IntoIterator<Item = Kept>) {
        for kept in outcomes {
            if kept.state != KeptState::Waiting {
                self.actions.store([Record::delete(Record::KEPT, &kept.id)]);
                self.has_mail = true;
            }
            self.actions.store(self.repeats.handle_kept(kept.id, kept.state));
            self.actions.notify(Notice::Kept(kept));
        }
    }
}
