//! The commands and questions about people: accounts, moderators, devices, private messages and pages.

use std::collections::BTreeMap;

use chat::{AccountError, Annotation, KeepError, Kept, Person, Receipt, Token};
use group::{Message, MsgError, Name, Now, Private, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::Member;
use crate::call::CallId;
use crate::identity::{self, Removable};
use crate::people::{Context, People};
use crate::personal::{Changes, Device, Report};

impl Member {
    /// Adds an account, as [`chat::Chat::add_account`] does. It cannot have the name of an absent member either.
    ///
    /// # Errors
    ///
    /// The name is not free, or there is no room.
    pub fn add_account(
        &mut self,
        token: Token,
        link: Token,
        name: Name,
        is_moderator: bool,
        now: Now,
    ) -> Result<Receipt, AccountError> {
        if self.absent_owner(&name).is_some() {
            return Err(AccountError::Taken(name));
        }
        self.chat_mut().add_account(token, link, name, is_moderator, now)
    }

    /// See [`chat::Chat::remove_person`].
    ///
    /// # Errors
    ///
    /// There is no such person, or the name is that of several guests.
    pub fn remove_person(&mut self, given: &str, now: Now) -> Result<Vec<Receipt>, AccountError> {
        self.chat_mut().remove_person(given, now.instant)
    }

    /// Closes the guest URL to newcomers under a random number, or opens it with `None`.
    pub fn set_closed(&mut self, closing: Option<u64>, now: Now) -> Vec<Receipt> {
        match closing {
            Some(number) => vec![self.chat_mut().close_links(number, now.instant)],
            None => self.chat_mut().open_links(now.instant),
        }
    }

    /// Returns the plain guest whom a moderator means by a name or an id.
    ///
    /// # Errors
    ///
    /// The person is no moderator, or means somebody else.
    pub fn removable_by(&self, moderator: Person, given: &str) -> Result<PeerId, AccountError> {
        let guests = self.chat().guests();
        guests.moderator(moderator).ok_or(AccountError::NotModerator)?;
        match self.whom_to_remove(given) {
            Some(Removable::Guest(id)) if !guests.has_had_account(Person::of(id)) => Ok(id),
            _ => Err(AccountError::Protected),
        }
    }

    /// Does what [`remove_guest`](Self::remove_guest) does, in the name of a moderator.
    pub fn remove_guest_as(&mut self, request: u64, guest: Person, by: Name, now: Now) {
        self.removals.begin(request, guest, by, self.chat.get_mut(), &mut self.outbox, now.instant);
    }

    /// Sends a private message, as [`group::Group::msg`] does. A reserved name means its account, whatever its nick.
    ///
    /// # Errors
    ///
    /// Those of [`group::Group::msg`]. A name that is [ambiguous](chat::Chat::is_ambiguous) counts as unknown.
    pub fn msg(&mut self, author: PeerId, to: &str, text: String, now: Now) -> Result<MessageId, MsgError> {
        let unknown = || MsgError::UnknownMember(to.into());
        if self.chat().is_ambiguous(to) {
            return Err(unknown());
        }
        let account = self.chat().guests().reserved(to).and_then(|_| self.chat().find(to));
        let address = account.map_or_else(|| to.into(), |(id, _)| id.to_string());
        match self.group.msg(author, &address, text.clone(), now) {
            Err(MsgError::UnknownMember(_)) => Err(unknown()),
            sent => sent.inspect(|id| _ = self.note_sent(*id, author, to, text, false, now)),
        }
    }

    /// Sends a private message that waits here for as long as its recipient is away.
    ///
    /// # Errors
    ///
    /// See [`KeepError`].
    pub fn keep(&mut self, author: PeerId, to: &str, text: String, now: Now) -> Result<Kept, KeepError> {
        if let Some(name) = identity::removed_member(to, self.chat(), &self.group) {
            return Err(KeepError::Removed(name));
        }
        let id = self.group.next_private_id();
        let kept = self.chat_mut().keep(id, author, to, text.clone(), now)?;
        self.note_sent(id, author, to, text, true, now);
        Ok(kept)
    }

    /// Takes the outcome of an [`Output::Acknowledge`](crate::Output::Acknowledge).
    #[doc(hidden)]
    pub fn handle_kept(&mut self, sender: PeerId, id: MessageId, is_stored: bool) {
        self.chat.handle_kept(sender, id, is_stored, &mut self.group);
    }

    /// Notes that this member's owner has read a private message.
    #[doc(hidden)]
    pub fn handle_read(&mut self, id: MessageId) {
        self.chat.handle_read(id, &mut self.group);
    }

    /// Notes that the owner has read a private message and all before it.
    #[doc(hidden)]
    pub fn handle_read_through(&mut self, last: MessageId) {
        // The inbox may have had no room for the last.
        for id in self.chat().unseen_through(last).into_iter().chain([last]) {
            self.handle_read(id);
        }
    }

    /// Notes that a guest's device has connected. While a sharing one stays, this member takes the guest from any home
    /// that is unreachable or has no device, and the driver must then admit them as a user.
    pub fn connect_device(&mut self, person: Person, device: Device) {
        self.people.devices.connect(person, device);
    }

    /// Notes that such a device has gone.
    pub fn disconnect_device(&mut self, person: Person, device: Device) {
        self.people.devices.disconnect(person, device);
    }

    /// Finds out where the guest of a new, sharing device belongs. [`Output::Placed`](crate::Output::Placed) follows.
    pub fn place_guest(&mut self, request: u64, person: Person, now: Now) {
        self.people.devices.place(request, person, now.instant);
    }

    /// Takes a report from a guest's device, which may be connected to another member.
    pub fn handle_report(&mut self, person: Person, report: Report, now: Now) {
        self.with_people(now, |people, cx| people.handle_report(person, report, cx));
    }

    /// Takes the outcome of [`Output::SyncRecords`](crate::Output::SyncRecords).
    pub fn handle_records_synced(&mut self, is_on_disk: bool, now: Now) {
        self.with_people(now, |people, cx| people.handle_synced(is_on_disk, cx));
    }

    /// Has a pager look for missed calls in a message of the history that its start did not show.
    pub fn handle_earlier(&mut self, message: Message, annotation: &Annotation, now: Now) {
        self.with_people(now, |people, cx| people.handle_earlier(message, annotation, cx));
    }

    /// Takes the outcome of an [`Output::Page`](crate::Output::Page).
    pub fn handle_paged(&mut self, call: CallId, has_succeeded: bool, now: Now) {
        self.with_people(now, |people, cx| people.handle_paged(call, has_succeeded, cx));
    }

    /// Returns the changes of a guest's record after a version, unless this member has no copy or their token is revoked.
    pub fn record_changes(&self, person: Person, after: u64) -> Option<Changes> {
        self.chat().guests().get(person).and_then(|_| self.people.devices.changes(person, after))
    }

    /// Returns the author of a recent private message to a reader.
    pub fn private_author(&self, id: MessageId, reader: Person) -> Option<PeerId> {
        self.chat().private_author(id, reader).or_else(|| self.people.devices.author(id, reader))
    }

    /// Returns when this member or a guest sent each of their recent private messages, including the latest.
    pub fn sent_privately(&self, author: Person) -> BTreeMap<MessageId, Timestamp> {
        let mut sent = BTreeMap::new();
        sent.extend(self.people.last_own.filter(|_| author == Person::of(self.group.me().id)));
        sent.extend(self.chat().kept(author).into_iter().map(|kept| (kept.id, kept.sent_at)));
        let record = self.record_changes(author, 0).unwrap_or_default().added;
        sent.extend(record.into_iter().filter(|entry| entry.is_own).map(|entry| (entry.id, entry.sent_at)));
        sent
    }

    /// Returns the used part of [`Capacity::Unread`](chat::Capacity::Unread).
    pub fn unread_usage(&self) -> f64 {
        self.people.devices.usage()
    }

    pub(super) fn with_people<T>(&mut self, now: Now, act: impl FnOnce(&mut People, &mut Context<'_>) -> T) -> T {
        let Self { people, chat, group, outbox, peers_with_accounts: peers, .. } = self;
        act(people, &mut Context { chat: chat.get_mut(), group, outbox, peers, now })
    }

    fn note_sent(
        &mut self,
        id: MessageId,
        from_id: PeerId,
        to: &str,
        text: String,
        may_wait: bool,
        now: Now,
    ) -> Option<()> {
        let (from, _) = self.chat().person(from_id)?;
        let (to_id, _) = self.chat().find(to)?;
        let (to, _) = self.chat().person(to_id)?;
        let private = Private { id, from, from_id, to, text, sent_at: now.wall };
        self.with_people(now, |people, cx| people.handle_sent(private, to_id, may_wait, cx));
        Some(())
    }
}
