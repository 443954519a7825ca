//! The commands that send a private message.
//!
//! A message either gets one attempt ([`Sending::msg`]), or waits for as long as its recipient is away
//! ([`Sending::keep`]). Each kind has a form with a key, for an author who may have to ask again. If Ana's browser
//! loses its connection before the answer, for example, it repeats the command with the same key, and Ben gets the text
//! once.

use std::collections::BTreeSet;
use std::time::Duration;

use group::{MsgError, Now, Private, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::{Context, People};
use crate::id::{MessageKey, Person};
use crate::identity;
use crate::private::mailbox::{KeepError, Kept};
use crate::private::repeats::{FirstSending, Progress};

/// How long ago an author may say that a private message was written.
const MAX_DELAY: Duration = Duration::from_secs(3600);

/// How far that time may be ahead of this member's clock.
const MAX_SKEW: Duration = Duration::from_secs(60);

/// The parts of a member that send private messages.
#[derive(Debug)]
pub struct Sending<'a> {
    people: &'a mut People,
    cx: Context<'a>,
}

impl People {
    /// Returns the commands that send private messages.
    pub fn sending<'a>(&'a mut self, cx: Context<'a>) -> Sending<'a> {
        Sending { people: self, cx }
    }
}

impl Sending<'_> {
    /// Sends a private message, as [`group::Group::msg`] does. A reserved name means its account, whatever its nick.
    ///
    /// # Errors
    ///
    /// Those of [`group::Group::msg`]. A name with [several holders](crate::Chat::check_sole_holder) counts as unknown.
    pub fn msg(&mut self, author: PeerId, to: &str, text: String) -> Result<MessageId, MsgError> {
        let now = self.cx.now;
        let unknown = || MsgError::UnknownMember(to.into());
        if self.cx.chat.check_sole_holder(to).is_err() {
            return Err(unknown());
        }
        let account = self.cx.chat.guests().reserved(to).and_then(|_| self.cx.chat.find(to));
        let address = account.map_or_else(|| to.into(), |(id, _)| id.to_string());
        match self.cx.group.msg(author, &address, text.clone(), now) {
            Err(MsgError::UnknownMember(_)) => Err(unknown()),
            sent => sent.inspect(|id| self.note_sent(*id, author, to, text, false, now)),
        }
    }

    /// Sends a private message that waits here for as long as its recipient is away.
    ///
    /// # Errors
    ///
    /// See [`KeepError`].
    pub fn keep(&mut self, author: PeerId, to: &str, text: String) -> Result<Kept, KeepError> {
        let id = self.cx.group.next_private_id();
        let wall = self.unused_time(author);
        self.keep_as(id, author, to, text, Now { wall, ..self.cx.now })
    }

    /// Like [`msg`](Self::msg), but a repeat with the same key is the same message. It is sent again only if no receipt
    /// has come for it.
    pub fn msg_once(
        &mut self,
        author: PeerId,
        to: &str,
        text: String,
        key: MessageKey,
    ) -> Result<FirstSending, MsgError> {
        let now = self.cx.now;
        let unknown = || MsgError::UnknownMember(to.into());
        let fingerprint = self.cx.chat.outbox().fingerprint(author, to, key, &text).ok_or_else(unknown)?;
        let sending = match self.cx.chat.outbox().first_sending(fingerprint, now.wall) {
            Some(first) if first.progress == Progress::Failed && self.cx.chat.is_here(to) => {
                let attempt = self.try_again(first, author, to, text, now).ok_or_else(unknown)?;
                FirstSending { progress: Progress::UnderWay(attempt), ..first }
            }
            Some(first) => return Ok(first),
            None => {
                let id = self.msg(author, to, text)?;
                FirstSending { id, sent_at: now.wall, progress: Progress::UnderWay(id) }
            }
        };
        self.cx.chat.remember_sending(fingerprint, sending);
        Ok(sending)
    }

    /// Like [`keep`](Self::keep), but a repeat with the same key gets the state of the first message.
    ///
    /// Another member knows nothing of that key. But if the author gives both members the same `written_at`, the
    /// recipient recognises the repeat, as it does after a sender's restart.
    pub fn keep_once(
        &mut self,
        author: PeerId,
        to: &str,
        text: String,
        key: Option<MessageKey>,
        written_at: Option<Timestamp>,
    ) -> Result<Kept, KeepError> {
        let now = self.cx.now;
        let Some(fingerprint) = key.and_then(|key| self.cx.chat.outbox().fingerprint(author, to, key, &text)) else {
            return self.keep(author, to, text);
        };
        let first = self.cx.chat.outbox().first_sending(fingerprint, now.wall);
        if let Some(kept) = first.and_then(|first| self.cx.chat.outbox().as_kept(first, author, to)) {
            return Ok(kept);
        }
        let kept = match first {
            // An earlier attempt may have arrived after all, so the recipient must recognise this one as the same.
            Some(first) => {
                let id = self.id_of_repeat(first);
                self.keep_as(id, author, to, text, Now { wall: first.sent_at, ..now })?
            }
            None => {
                let id = self.cx.group.next_private_id();
                let wall = date(written_at, self.unused_time(author));
                self.keep_as(id, author, to, text, Now { wall, ..now })?
            }
        };
        let sending = FirstSending { id: kept.id, sent_at: kept.sent_at, progress: Progress::Waiting };
        self.cx.chat.remember_sending(fingerprint, sending);
        Ok(kept)
    }

    /// Returns the first time from now on that none of an author's waiting messages bears.
    ///
    /// Once a message is read and its text is erased, its recipient knows a repeat only by its author and its time. A
    /// second message of the same millisecond would pass for such a repeat, and be dropped with a receipt.
    fn unused_time(&self, author: PeerId) -> Timestamp {
        let kept = self.cx.chat.kept(Person::of(author));
        let used: BTreeSet<u64> = kept.iter().map(|kept| kept.sent_at.as_millis()).collect();
        let mut millis = self.cx.now.wall.as_millis();
        while used.contains(&millis) {
            millis += 1;
        }
        Timestamp::from_millis(millis)
    }

    /// Makes another attempt to deliver a message, and returns the id of that attempt.
    fn try_again(&mut self, first: FirstSending, from: PeerId, to: &str, text: String, now: Now) -> Option<MessageId> {
        let (private, to_id) = self.address(first.id, from, to, text, first.sent_at)?;
        let id = self.id_of_repeat(first);
        self.cx.group.redeliver(Private { id, ..private.clone() }, now);
        self.people.handle_attempt(id, private, to_id, self.cx.chat);
        Some(id)
    }

    /// Receivers refuse the ids of a sender's earlier runs, and recognise such a repeat by its time.
    fn id_of_repeat(&mut self, first: FirstSending) -> MessageId {
        let fresh = self.cx.group.next_private_id();
        if fresh.session == first.id.session { first.id } else { fresh }
    }

    fn keep_as(&mut self, id: MessageId, from: PeerId, to: &str, text: String, now: Now) -> Result<Kept, KeepError> {
        if let Some(name) = identity::removed_member(to, self.cx.chat, self.cx.group) {
            return Err(KeepError::Removed(name));
        }
        let kept = self.cx.chat.keep(id, from, to, text.clone(), now)?;
        self.note_sent(id, from, to, text, true, now);
        Ok(kept)
    }

    fn note_sent(&mut self, id: MessageId, from: PeerId, to: &str, text: String, may_wait: bool, now: Now) {
        if let Some((private, to_id)) = self.address(id, from, to, text, now.wall) {
            self.people.handle_sent(private, to_id, may_wait, &mut self.cx.at(now));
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
        let (from, _) = self.cx.chat.person(from_id)?;
        let to_id = self.cx.chat.directory().recipient_id(to)?;
        let (to, _) = self.cx.chat.person(to_id)?;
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
