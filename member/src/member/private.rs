//! Private messages: how they are sent, and to which store each one that arrives is routed.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::{Chat, FirstSending, KeepError, Kept, MessageKey, Person, Progress};
use group::{Event, Group, MsgError, Now, Private, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::Member;
use crate::own_mail::{self, OwnMail};
use crate::people::{Owner, People};
use crate::{identity, people};

/// How long ago an author may say that a private message was written.
const MAX_DELAY: Duration = Duration::from_secs(3600);

/// How far that time may be ahead of this member's clock.
const MAX_SKEW: Duration = Duration::from_secs(60);

impl Member {
    /// Sends a private message, as [`group::Group::msg`] does. A reserved name means its account, whatever its nick.
    ///
    /// # Errors
    ///
    /// Those of [`group::Group::msg`]. A name with [several holders](chat::Chat::check_sole_holder) counts as unknown.
    pub fn msg(&mut self, author: PeerId, to: &str, text: String, now: Now) -> Result<MessageId, MsgError> {
        let unknown = || MsgError::UnknownMember(to.into());
        if self.chat().check_sole_holder(to).is_err() {
            return Err(unknown());
        }
        let account = self.chat().guests().reserved(to).and_then(|_| self.chat().find(to));
        let address = account.map_or_else(|| to.into(), |(id, _)| id.to_string());
        match self.group.msg(author, &address, text.clone(), now) {
            Err(MsgError::UnknownMember(_)) => Err(unknown()),
            sent => sent.inspect(|id| self.note_sent(*id, author, to, text, false, now)),
        }
    }

    /// Sends a private message that waits here for as long as its recipient is away.
    ///
    /// # Errors
    ///
    /// See [`KeepError`].
    pub fn keep(&mut self, author: PeerId, to: &str, text: String, now: Now) -> Result<Kept, KeepError> {
        let id = self.group.next_private_id();
        self.keep_as(id, author, to, text, now)
    }

    /// Like [`msg`](Self::msg), but a repeat with the same key is the same message. It is sent again only if no receipt
    /// has come for it.
    pub fn msg_once(
        &mut self,
        author: PeerId,
        to: &str,
        text: String,
        key: MessageKey,
        now: Now,
    ) -> Result<FirstSending, MsgError> {
        let unknown = || MsgError::UnknownMember(to.into());
        let fingerprint = self.chat().outbox().fingerprint(author, to, key, &text).ok_or_else(unknown)?;
        let sending = match self.chat().outbox().first_sending(fingerprint, now.wall) {
            Some(first) if first.progress == Progress::Failed && self.chat().is_here(to) => {
                let attempt = self.try_again(first, author, to, text, now).ok_or_else(unknown)?;
                FirstSending { progress: Progress::UnderWay(attempt), ..first }
            }
            Some(first) => return Ok(first),
            None => {
                let id = self.msg(author, to, text, now)?;
                FirstSending { id, sent_at: now.wall, progress: Progress::UnderWay(id) }
            }
        };
        self.chat_mut().remember_sending(fingerprint, sending);
        Ok(sending)
    }

    /// Like [`keep`](Self::keep), but a repeat with the same key gets the state of the first message.
    ///
    /// Another member knows nothing of that key. But if the author gives both members the same `written_at`, the recipient
    /// recognises the repeat, as it does after a sender's restart.
    pub fn keep_once(
        &mut self,
        author: PeerId,
        to: &str,
        text: String,
        key: Option<MessageKey>,
        written_at: Option<Timestamp>,
        now: Now,
    ) -> Result<Kept, KeepError> {
        let Some(fingerprint) = key.and_then(|key| self.chat().outbox().fingerprint(author, to, key, &text)) else {
            return self.keep(author, to, text, now);
        };
        let first = self.chat().outbox().first_sending(fingerprint, now.wall);
        if let Some(kept) = first.and_then(|first| self.chat().outbox().as_kept(first, author, to)) {
            return Ok(kept);
        }
        let kept = match first {
            // An earlier attempt may have arrived after all, so the recipient must recognise this one as the same.
            Some(first) => {
                let id = self.id_of_repeat(first);
                self.keep_as(id, author, to, text, Now { wall: first.sent_at, ..now })?
            }
            None => self.keep(author, to, text, Now { wall: date(written_at, now.wall), ..now })?,
        };
        let sending = FirstSending { id: kept.id, sent_at: kept.sent_at, progress: Progress::Waiting };
        self.chat_mut().remember_sending(fingerprint, sending);
        Ok(kept)
    }

    /// Notes that this member's owner has read a private message.
    pub fn handle_read(&mut self, id: MessageId) {
        self.chat.handle_read(id, &mut self.group);
    }

    /// Notes that the owner has read a private message and all before it.
    pub fn handle_read_through(&mut self, last: MessageId) {
        // The inbox may have had no room for the last.
        for id in self.chat().inbox().through(last).into_iter().chain([last]) {
            self.handle_read(id);
        }
    }

    /// Returns the private messages that a terminal has counted as read within the last week, the oldest first.
    pub fn recently_read(&self) -> Vec<Private> {
        self.people.devices.read_at_terminal(self.group.me().id)
    }

    /// Returns the author of a recent private message to a reader.
    pub fn private_author(&self, id: MessageId, reader: Person) -> Option<PeerId> {
        self.chat().private_author(id, reader).or_else(|| self.people.devices.author(id, reader))
    }

    /// Returns when this member or a guest sent each of their recent private messages, including the latest.
    pub fn sent_privately(&self, author: Person) -> BTreeMap<MessageId, Timestamp> {
        let mut sent = BTreeMap::new();
        if author == Person::of(self.group.me().id) {
            sent.extend(self.people.outgoing.last_own());
        }
        sent.extend(self.chat().kept(author).into_iter().map(|kept| (kept.id, kept.sent_at)));
        let record = self.record_changes(author, 0).unwrap_or_default().added;
        sent.extend(record.into_iter().filter(|entry| entry.is_own).map(|entry| (entry.id, entry.sent_at)));
        sent
    }

    /// Routes an output of the group. A guest's private message goes to their record. The chat takes the member's own,
    /// and passes those of other users on to the driver.
    pub(super) fn route_output(&mut self, output: group::Output, now: Now) {
        match output {
            group::Output::Direct(direct) if self.people.devices.serves(direct.user, self.chat()) => {
                self.chat_mut().handle_private(&direct.private, direct.user);
                return self.with_people(now, |people, cx| people.receive(direct, cx));
            }
            group::Output::Direct(direct) if direct.user == self.group.me().id && self.own_mail.is_some() => {
                return OwnMail::handle_direct(direct, &mut self.own_mail_context(now));
            }
            group::Output::News(ref news) if self.own_mail.is_some() => {
                if let Some(Event::Private(private)) = news.event() {
                    return OwnMail::handle_event(private.clone(), &mut self.own_mail_context(now));
                }
            }
            group::Output::Delivered(id, is_delivered) => {
                self.with_people(now, |people, cx| people.handle_delivered(id, is_delivered, cx));
            }
            _ => {}
        }
        self.chat.handle_output(output, &mut self.group, &mut self.outbox, now);
    }

    fn own_mail_context(&mut self, now: Now) -> own_mail::Context<'_> {
        let Self { people, chat, group, outbox, .. } = self;
        own_mail::Context { devices: &mut people.devices, chat, group, outbox, now }
    }

    /// Makes another attempt to deliver a message, and returns the id of that attempt.
    fn try_again(&mut self, first: FirstSending, from: PeerId, to: &str, text: String, now: Now) -> Option<MessageId> {
        let (private, to_id) = self.address(first.id, from, to, text, first.sent_at)?;
        let id = self.id_of_repeat(first);
        self.group.redeliver(Private { id, ..private.clone() }, now);
        self.people.handle_attempt(id, private, to_id, self.chat.get());
        Some(id)
    }

    /// Receivers refuse the ids of a sender's earlier runs, and recognise such a repeat by its time.
    fn id_of_repeat(&mut self, first: FirstSending) -> MessageId {
        let fresh = self.group.next_private_id();
        if fresh.session == first.id.session { first.id } else { fresh }
    }

    fn keep_as(&mut self, id: MessageId, from: PeerId, to: &str, text: String, now: Now) -> Result<Kept, KeepError> {
        if let Some(name) = identity::removed_member(to, self.chat(), &self.group) {
            return Err(KeepError::Removed(name));
        }
        let kept = self.chat_mut().keep(id, from, to, text.clone(), now)?;
        self.note_sent(id, from, to, text, true, now);
        Ok(kept)
    }

    fn note_sent(&mut self, id: MessageId, from: PeerId, to: &str, text: String, may_wait: bool, now: Now) {
        if let Some((private, to_id)) = self.address(id, from, to, text, now.wall) {
            self.with_people(now, |people, cx| people.handle_sent(private, to_id, may_wait, cx));
        }
    }

    /// Returns a message with the present names of both people, and its recipient's id.
    fn address(
        &self,
        id: MessageId,
        from_id: PeerId,
        to: &str,
        text: String,
        sent_at: Timestamp,
    ) -> Option<(Private, PeerId)> {
        let (from, _) = self.chat().person(from_id)?;
        let to_id = self.chat().directory().recipient_id(to)?;
        let (to, _) = self.chat().person(to_id)?;
        Some((Private { id, from, from_id, to, text, sent_at }, to_id))
    }
}

/// Returns the time that a message is to bear. An author cannot date it far back, or ahead to make it last longer.
fn date(written_at: Option<Timestamp>, now: Timestamp) -> Timestamp {
    match written_at {
        Some(time) if now.saturating_since(time) <= MAX_DELAY && time.saturating_since(now) <= MAX_SKEW => time,
        _ => now,
    }
}

/// What one member knows about the delivery of private messages.
#[derive(Debug)]
pub struct Deliveries<'a> {
    people: &'a People,
    chat: &'a Chat,
    group: &'a Group,
}

impl Member {
    /// Returns what this member knows about the delivery of private messages.
    pub fn deliveries(&self) -> Deliveries<'_> {
        Deliveries { people: &self.people, chat: self.chat.get(), group: &self.group }
    }
}

impl Deliveries<'_> {
    /// Returns the members that keep second copies of records for their whole lifetime.
    pub fn record_keepers(&self) -> Vec<PeerId> {
        people::keepers(self.chat, self.group)
    }

    /// Returns true if other members have been asked to hold a waiting message, and have yet to answer.
    pub fn is_depositing(&self, kept: &Kept) -> bool {
        let Some(recipient) = Owner::find(Person::of(kept.to_id), self.chat, self.group) else { return false };
        let me = self.group.me().id;
        !kept.is_deposited && recipient.keepers(self.chat, self.group).iter().any(|keeper| *keeper != me)
    }

    /// Returns true if the latest attempt to deliver a message found no room in its recipient's record.
    pub fn has_met_full_record(&self, id: MessageId) -> bool {
        self.people.outgoing.was_refused(id)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_bears_its_authors_time_only_if_that_is_plausible() {
        let at = |seconds: u64| Timestamp::from_millis(seconds * 1000);
        let dates = [6399, 6400, 10_060, 10_061].map(|written| date(Some(at(written)), at(10_000)));
        assert_eq!(dates, [10_000, 6400, 10_060, 10_000].map(at));
    }
}
