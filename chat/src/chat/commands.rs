//! What the application does in the chat.
//!
//! These commands retract messages, change rooms, record uploads and admit or remove browser guests. Most publish a
//! fact, a change that members gossip outside the log, so that it needs no quorum. Removing a guest, for example, takes
//! effect here at once, and returns a `Receipt` with which the caller can ask who else has the change.
//!
//! The level is the version of the rules that the group follows. Level 4 shuts out members of version 0.1.6.

use std::time::Instant;

use group::tags::TAG_CHAT;
use group::{Name, Now};
use history::MessageId;
use overlay::PeerId;

use super::Chat;
use crate::annotation::Annotation;
use crate::chat::uploads::FileLimits;
use crate::fact::{Access, ExtendedFact, Fact, Receipt, Registration, Sent};
use crate::facts::message::Message;
use crate::guests::SecretTag;
use crate::id::{FileId, MessageKey, Person, Token};
use crate::limits::Full;
use crate::messages::rooms::{Room, RoomChange, RoomError};
use crate::messages::topic::{Topic, TopicError};
use crate::names::directory::Role;

impl Chat {
    /// Returns true once after somebody has retracted, edited or signed out anything through this member. Those take
    /// their full effect only at level 4. Facts from peers or the disk do not count, since they may stem from 0.1.6.
    pub fn poll_needs_level_4(&mut self) -> bool {
        std::mem::take(&mut self.needs_level_4)
    }

    // Retractions.

    /// Retracts all versions of a message, whose author the caller has checked.
    ///
    /// # Errors
    ///
    /// There is always room, so this never fails.
    pub fn retract(&mut self, id: MessageId, annotation: &Annotation, now: Instant) -> Result<Receipt, Full> {
        self.needs_level_4 = true;
        let receipt = self.publish(Fact::Retracted(id, annotation.key), now);
        // A file cannot be edited.
        if annotation.file.is_none() {
            self.publish_extended(&ExtendedFact::Withdrawn(id), now);
        }
        Ok(receipt)
    }

    /// Retracts somebody else's message in the name of this member, which the caller has found entitled to that.
    pub fn take_down(&mut self, id: MessageId, annotation: &Annotation, by: Name, now: Instant) -> Receipt {
        self.needs_level_4 = true;
        self.with_facts(now, |facts, actions| facts.take_down((id, annotation.key), by, actions, now))
    }

    /// Takes a retraction or a file out of an author's share. Only guests have one.
    ///
    /// # Errors
    ///
    /// The share is used up for now.
    pub fn charge(&mut self, author: Person, now: Instant) -> Result<(), Full> {
        if self.is_guest(author) { self.uploads.charge(author, now) } else { Ok(()) }
    }

    // Rooms and the topic.

    /// Creates or changes a room in the name of a member or a moderator.
    ///
    /// # Errors
    ///
    /// See [`RoomError`].
    pub fn change_room(
        &mut self,
        name: &str,
        change: RoomChange,
        by: Name,
        now: Now,
    ) -> Result<(Room, Receipt), RoomError> {
        let room = self.rooms().after(name, change, by, now.wall)?;
        // A new topic is an edit of the one before, which members can drop only at level 4.
        let earlier = self.rooms().find(name).ok().flatten();
        let is_edit = earlier.is_some_and(|earlier| room.replaces_topic_of(earlier));
        self.needs_level_4 |= is_edit;
        Ok((room.clone(), self.publish_extended(&ExtendedFact::Room(room), now.instant)))
    }

    /// Sets the topic in the name of this member. An empty text clears it.
    ///
    /// # Errors
    ///
    /// The text is too long.
    pub fn set_topic(&mut self, text: &str, by: Name, now: Now) -> Result<(Topic, Receipt), TopicError> {
        let topic = Topic::after(self.topic(), text, by, now.wall)?;
        Ok((topic.clone(), self.publish_extended(&ExtendedFact::Topic(topic), now.instant)))
    }

    // Files.

    /// Sets the limits on guests' files.
    pub fn set_file_limits(&mut self, limits: FileLimits) {
        self.uploads.limits = limits;
    }

    /// Reserves room for an author's file with the `key` of its message, under a random number.
    /// [`end_upload`](Self::end_upload) must follow. An earlier file that `has_expired` at this member does not count.
    ///
    /// # Errors
    ///
    /// The author is a guest who has used up their quota or their share.
    pub fn begin_upload(
        &mut self,
        number: u64,
        author: Person,
        size: u64,
        key: Option<MessageKey>,
        has_expired: impl Fn(FileId) -> bool,
        now: Now,
    ) -> Result<(), Full> {
        if self.is_guest(author) {
            self.uploads.check_quota(author, (size, key), self.files_of(author), has_expired, now)?;
        }
        self.charge(author, now.instant).map(|()| self.uploads.begin(number, author, size))
    }

    /// Notes that this member has stored an upload, before other members copy it.
    pub fn handle_uploaded(&mut self, number: u64, file: FileId) {
        self.actions.store(self.uploads.handle_stored(number, file));
    }

    /// Checks that a stored upload may be announced.
    ///
    /// # Errors
    ///
    /// Its author is a guest who has used up their quota through other members meanwhile.
    pub fn check_upload(
        &self,
        number: u64,
        file: FileId,
        has_expired: impl Fn(FileId) -> bool,
        now: Now,
    ) -> Result<(), Full> {
        let Some(guest) = self.uploads.author(number).filter(|author| self.is_guest(*author)) else { return Ok(()) };
        self.uploads.check_stored(number, file, self.files_of(guest), has_expired, now)
    }

    /// Ends an upload. Unless a message has announced it, all members delete their copies.
    pub fn end_upload(&mut self, number: u64, is_announced: bool, now: Instant) {
        if let Some(file) = self.uploads.end(number) {
            self.close_upload(number, file, is_announced, now);
        }
    }

    /// Records the file of a message, so that members delete it once the message is retracted.
    pub fn attach(&mut self, file: FileId, id: MessageId, annotation: &Annotation, now: Instant) -> Receipt {
        self.publish(Fact::Attached(file, id, annotation.key), now)
    }

    /// Does the same for the file in an annotation, if there is one, and counts it against an author who is a guest.
    pub fn attach_for(&mut self, author: PeerId, message: MessageId, annotation: &Annotation, now: Now) {
        let Some(file) = &annotation.file else { return };
        self.attach(file.id, message, annotation, now.instant);
        if self.people.get(author).is_some_and(|known| known.role == Role::Guest) {
            let sent = Sent { file: file.id, message, key: annotation.key, size: file.size, sent_at: now.wall };
            self.publish_extended(&ExtendedFact::GuestFile(Person::of(author), sent), now.instant);
        }
    }

    // Guests.

    /// Tells the other members where this one serves the page.
    pub fn serve_page(&mut self, url: String) {
        self.actions.send(self.facts.peers().collect(), TAG_CHAT, &Message::<Fact>::Page(url.clone()));
        self.note_page(self.me, url);
    }

    /// Takes the secrets that this member accepts, the one in use first. Dropping one revokes the URLs issued under it.
    pub fn set_secrets(&mut self, secrets: Vec<SecretTag>, now: Instant) {
        self.with_facts(now, |facts, actions| facts.set_secrets(secrets, actions, now));
    }

    /// Records a secret as the group's latest, unless it has been in use before. The one that it has `replaced` is
    /// recorded ahead of it, in case only an earlier version has used that.
    pub fn record_secret(&mut self, secret: SecretTag, replaced: Option<SecretTag>, now: Instant) {
        if self.facts.secret_order().generation_for(secret).is_none() {
            return;
        }
        for used in replaced.into_iter().chain([secret]) {
            if let Some(generation) = self.facts.secret_order().generation_for(used) {
                self.publish_extended(&ExtendedFact::SecretUsed(used, generation), now);
            }
        }
    }

    /// Returns true if the group is known to have used one secret before another.
    pub fn is_older_secret(&self, secret: SecretTag, than: SecretTag) -> bool {
        self.facts.secret_order().is_older(secret, than)
    }

    /// Adopts the token of a URL from before guests belonged to the group. That is void if the URL was ever replaced.
    pub fn adopt_link(&mut self, token: Token, now: Instant) {
        if !self.guests().knows_link(token) {
            self.publish(Fact::Access(0, Access::Link(token, self.guests().secret())), now);
        }
    }

    /// Makes a random token that of a guest URL. If it `replaces` the others, it revokes every URL and guest that was
    /// issued without knowing of it.
    pub fn issue_link(&mut self, token: Token, replaces: bool, now: Instant) -> Receipt {
        let mut receipt = if replaces {
            self.with_facts(now, |facts, actions| facts.replace_link(token, actions, now))
        } else {
            self.publish(self.access(Access::Link(token, self.guests().secret())), now)
        };
        // Extended facts are never dropped, so a URL for which there was no room gets none.
        if let Some(checksum) = self.guests().accounts.retirements.checksum()
            && self.guests().knows_link(token)
        {
            receipt.extended =
                self.publish_extended(&ExtendedFact::LinkIssuedAfter(token.person(), checksum), now).extended;
        }
        receipt
    }

    /// Keeps newcomers out of the guest URLs that a removed member knows. It may have been removed and let back in
    /// before. A removal that `is_repeated` retires no further URL.
    pub fn retire_links_of_member(&mut self, member: PeerId, is_repeated: bool, now: Instant) -> Receipt {
        let person = Person::of(member);
        let number = self.guests().accounts.retirements.count(person).saturating_sub(is_repeated.into());
        self.publish_extended(&ExtendedFact::LinksRetired(person, number), now)
    }

    /// Does the same for a removed guest. They never return, so repeating their removal retires no further URL.
    pub(super) fn retire_links_of_guest(&mut self, guest: Person, now: Instant) -> Receipt {
        self.publish_extended(&ExtendedFact::LinksRetired(guest, 0), now)
    }

    /// Makes a random token that of a new guest of this member, who came by the URL with the token `link`.
    ///
    /// # Errors
    ///
    /// There is no room for another guest.
    pub fn enrol(&mut self, token: Token, link: Token, name: Name, now: Instant) -> Result<Receipt, Full> {
        let registration =
            self.checked_registration(Registration { digest: token.digest(), version: 0, link, name, home: self.me })?;
        Ok(self.publish(registration, now))
    }

    /// Records that this member serves a guest under a name. The member that did so before lets the guest go.
    pub fn host(&mut self, person: Person, name: Name, now: Instant) -> Option<Receipt> {
        let former = self
            .guests()
            .registration(person)
            .filter(|registration| registration.home != self.me || registration.name != name)?;
        let registration = Registration { version: former.version.saturating_add(1), name, home: self.me, ..*former };
        Some(self.publish(self.access(Access::Guest(registration)), now))
    }

    /// Signs a guest out by revoking their token, and deletes nothing.
    pub fn revoke(&mut self, person: Person, now: Instant) -> Receipt {
        self.needs_level_4 = true;
        self.revoke_token(person, now)
    }

    /// Revokes a token. Unlike a sign-out, the renewal of a link does that without ending the way back to 0.1.6.
    pub(super) fn revoke_token(&mut self, person: Person, now: Instant) -> Receipt {
        if self.guests().accounts.get(person).is_some() {
            self.publish_extended(&ExtendedFact::AccountRemoved(person), now);
        }
        self.publish(self.access(Access::GuestRevoked(person)), now)
    }

    /// Revokes a guest's token, and those of an account's earlier visits as a plain guest, and retires the guest URL.
    /// Their files stay.
    pub fn shut_out(&mut self, person: Person, now: Instant) -> Receipt {
        let person = self.guests().current(person);
        for visit in self.earlier_visits(person) {
            self.revoke(visit, now);
        }
        self.forbid_renewals(&[person], now);
        let revoked = self.revoke(person, now);
        Receipt { extended: self.retire_links_of_guest(person, now).extended, ..revoked }
    }

    /// Revokes a guest's token, and retracts their files and waiting messages in the name of this member. That includes
    /// those of which it hears later. Also returns the number of files so far.
    pub fn remove_guest(&mut self, person: Person, by: Name, now: Instant) -> (Receipt, usize) {
        let person = self.guests().current(person);
        let identities = self.guests().identities(person);
        let revoked = self.shut_out(person, now);
        let files: Vec<_> = identities.iter().flat_map(|it| self.facts.hidden().messages_with_files(*it)).collect();
        // The retractions go first, or each peer would publish them too.
        for message in &files {
            self.with_facts(now, |facts, actions| facts.take_down(*message, by.clone(), actions, now));
        }
        let mut extended = None;
        for identity in identities.into_iter().rev() {
            extended = self.publish_extended(&ExtendedFact::GuestRemoved(identity, by.clone()), now).extended;
        }
        (Receipt { extended, ..revoked }, files.len())
    }

    /// Returns the files that a guest has sent under any of their links.
    fn files_of(&self, guest: Person) -> impl Iterator<Item = &Sent> {
        self.guests().identities(guest).into_iter().flat_map(|identity| self.facts.hidden().files_of(identity))
    }

    /// Returns the fact for a registration, if there is room for it.
    pub(super) fn checked_registration(&self, registration: Registration) -> Result<Fact, Full> {
        let fact = self.access(Access::Guest(registration));
        self.facts.check_room(&fact, 1).map(|()| fact)
    }

    pub(super) fn access(&self, access: Access) -> Fact {
        Fact::Access(self.guests().generation(), access)
    }
}
