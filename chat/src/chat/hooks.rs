//! What the application does with hooks and their alerts.
//!
//! A hook is an incoming webhook. An operator creates one for Grafana, say, and binds it to the room `ops`.
//! `post_alert` then turns each of its alerts into a message, unless that is a retry or a copy. Changes to hooks are
//! gossiped facts. So are the times of restored backups and of takeovers from lost voters, because either may have lost
//! the message that resolved an alert.

use std::time::Instant;

use group::{Name, Now, Record, Timestamp};
use history::MessageId;
use overlay::PeerId;

use super::Chat;
use crate::access::hooks::{Hook, HookError};
use crate::alert::{Alert, AlertError, series_of};
use crate::annotation::Annotation;
use crate::fact::{EncodedFact, ExtendedFact, Receipt};
use crate::id::{HookId, Person};
use crate::label;
use crate::syntax::{Report, RoomName};

impl Chat {
    /// Creates a hook in the name of this member. Its id is the [hash](crate::Token::hook) of a random token.
    ///
    /// # Errors
    ///
    /// See [`HookError`].
    pub fn create_hook(&mut self, id: HookId, name: Name, by: Name, now: Now) -> Result<Receipt, HookError> {
        self.create_hook_in(id, name, RoomName::MAIN, by, now)
    }

    /// Does the same for a hook that posts to a room.
    ///
    /// # Errors
    ///
    /// See [`HookError`].
    pub fn create_hook_in(
        &mut self,
        id: HookId,
        name: Name,
        room: &str,
        by: Name,
        now: Now,
    ) -> Result<Receipt, HookError> {
        let hook = Hook { name, by, created: now.wall, room: None };
        self.facts.hooks().check_new(&hook)?;
        // The binding goes first, so that a member which takes the hook's alerts knows their room.
        if self.rooms().find(room)?.is_some() {
            self.bind_hook(id, room, now)?;
        }
        Ok(self.publish_extended(&ExtendedFact::Hook(id, hook), now.instant))
    }

    /// Has every hook with a name post to a room from now on. Returns a receipt for each.
    ///
    /// # Errors
    ///
    /// No hook has the name, or the room is unknown or archived.
    pub fn move_hook(&mut self, name: &str, room: &str, now: Now) -> Result<Vec<Receipt>, HookError> {
        self.hooks_named(name)?.into_iter().map(|id| self.bind_hook(id, room, now)).collect()
    }

    /// Revokes every hook with a name. Returns a receipt for each.
    ///
    /// # Errors
    ///
    /// There is none.
    pub fn revoke_hook(&mut self, name: &str, now: Instant) -> Result<Vec<Receipt>, HookError> {
        let ids = self.hooks_named(name)?;
        Ok(ids.into_iter().map(|id| self.publish_extended(&ExtendedFact::HookRevoked(id), now)).collect())
    }

    /// Confirms that every [restored](Self::restored_hooks) hook with a name is still wanted. Returns a receipt for
    /// each.
    ///
    /// # Errors
    ///
    /// No hook has the name.
    pub fn confirm_hook(&mut self, name: &str, now: Instant) -> Result<Vec<Receipt>, HookError> {
        let ids = self.hooks_named(name)?;
        let confirm =
            |id| self.publish_extended(&ExtendedFact::HookConfirmed(id, self.facts.hooks().latest_restore(id)), now);
        Ok(ids.into_iter().map(confirm).collect())
    }

    /// Posts an alert that `receiver` got from its sender, unless it is a copy. Either way, returns its message. `send`
    /// gets the id and name of the author, and the annotation.
    ///
    /// # Errors
    ///
    /// Those of [`hook_author`](Self::hook_author) and of `send`, or the hook has used up its share.
    pub fn post_alert(
        &mut self,
        alert: &Alert,
        receiver: PeerId,
        send: impl FnOnce((PeerId, Name), &Annotation) -> Result<MessageId, AlertError>,
        now: Now,
    ) -> Result<MessageId, AlertError> {
        let author = self.hook_author(alert.hook)?;
        let annotation = Annotation { key: Some((Person::HOOK, alert.key)), ..Annotation::default() };
        if let Some(id) = self.original(&annotation).or_else(|| self.alerts.original(&author, alert.key, receiver, now))
        {
            return Ok(id);
        }
        self.alerts.charge(alert.hook, now.instant)?;
        let id = send((Person::HOOK.user_id(self.me, 0), author.clone()), &annotation)?;
        self.alerts.note(id, (&author, alert.key), now.wall, Some(receiver), now);
        Ok(id)
    }

    /// Notes that the sender of this alert is told to try again, so that its retries count as copies for a while.
    pub fn expect_retry(&mut self, alert: MessageId, now: Instant) {
        self.alerts.expect_retry(alert, now);
    }

    /// Gives an alert the label of its hook's room. A label that it has already counts only if it `is_placed`, which
    /// means that another member has done this before. Otherwise it comes from the sender, who must not choose the
    /// room.
    pub fn place_alert(&self, alert: &mut Alert, is_placed: bool) {
        if !is_placed || label::split(&alert.text).is_none() {
            alert.text = self.rooms().place_alert(&alert.text, self.facts.hooks().room(alert.hook));
        }
    }

    /// Returns the name under which a hook posts.
    ///
    /// # Errors
    ///
    /// [`AlertError::Unknown`] if it is revoked, and [`AlertError::Unsure`] if this member has never heard of it.
    pub fn hook_author(&self, id: HookId) -> Result<Name, AlertError> {
        let hooks = self.facts.hooks();
        let unknown = if hooks.is_revoked(id) { AlertError::Unknown } else { AlertError::Unsure };
        hooks.get(id).and_then(Hook::author).ok_or(unknown)
    }

    /// Returns the hooks that are not revoked, by name.
    pub fn hooks(&self) -> Vec<Hook> {
        self.facts.hooks().all()
    }

    /// Returns the hooks that a backup has brought back, and that nobody has confirmed or revoked since.
    pub fn restored_hooks(&self) -> Vec<Hook> {
        let mut hooks: Vec<_> = self.facts.hooks().unconfirmed().cloned().collect();
        hooks.sort_by_key(|hook| hook.name.key());
        hooks
    }

    /// Returns what the message of an alert will say.
    pub fn report_of(&self, alert: &Alert) -> Option<Report> {
        let body = if self.rooms().room_of(&alert.text).is_some() { label::strip(&alert.text) } else { &alert.text };
        Some(Report::parse(body, &self.hook_author(alert.hook).ok()?, series_of(&alert.key)))
    }

    /// Returns true if the group was restored from a backup that was taken between two times.
    pub fn was_restored_between(&self, earlier: Timestamp, later: Timestamp) -> bool {
        self.facts.hooks().was_restored_between(earlier, later)
    }

    /// Returns the time at which a backup was last restored in this group.
    pub fn last_restore(&self) -> Option<Timestamp> {
        self.guests().accounts.last_restore
    }

    /// Returns the time of the latest takeover or restored backup. Either may have lost the resolutions of alerts.
    pub fn last_recovery(&self) -> Option<Timestamp> {
        self.facts.hooks().last_recovery()
    }

    /// Tells all members that this one has begun a takeover, if the group may have alerts.
    pub fn handle_takeover(&mut self, now: Now) {
        if self.facts.hooks().has_had_any() {
            self.publish_extended(&ExtendedFact::TakenOver(now.wall), now.instant);
        }
    }

    /// Returns true if any member has ever paged an account.
    pub fn has_paged(&self) -> bool {
        self.guests().accounts.has_paged
    }

    /// Tells all members that an account has been paged, unless they know. It is a fact, so that it outlives the hosts.
    pub fn handle_paged(&mut self, now: Instant) {
        if !self.has_paged() {
            self.publish_extended(&ExtendedFact::HasPaged, now);
        }
    }

    /// Returns the record that tells all members the time of a restored backup, if that may hold alerts.
    pub fn record_of_restore_point(&self, time: Timestamp) -> Option<Record> {
        self.facts.hooks().has_had_any().then(|| EncodedFact::new(&ExtendedFact::RestoredTo(time)).record(true))
    }

    /// Returns the records that a restore adds to those of its backup. They mark every hook as restored.
    pub fn records_of_restore(&self) -> Vec<Record> {
        let hooks = self.facts.hooks();
        let facts = hooks.ids().map(|id| ExtendedFact::HookRestored(id, hooks.latest_restore(id).saturating_add(1)));
        facts.map(|fact| EncodedFact::new(&fact).record(true)).collect()
    }

    fn bind_hook(&mut self, id: HookId, room: &str, now: Now) -> Result<Receipt, HookError> {
        let room = self.rooms().find_open(room)?.map(|room| room.name.clone());
        let binding = self.facts.hooks().next_binding(id, room, now.wall);
        Ok(self.publish_extended(&ExtendedFact::HookRoom(id, binding), now.instant))
    }

    fn hooks_named(&self, name: &str) -> Result<Vec<HookId>, HookError> {
        let ids = self.facts.hooks().named(name);
        if ids.is_empty() { Err(HookError::Unknown(name.into())) } else { Ok(ids) }
    }
}
