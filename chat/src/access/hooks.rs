//! Incoming webhooks: named tokens that can only post.
//!
//! A monitoring system, for example, gets the URL of the hook `grafana`, and its alerts appear under the name
//! `grafana[hook]`. Members learn of hooks from gossiped facts, which arrive in any order, so `Hooks` remembers a
//! revocation even before its hook. A backup can bring back a hook that was revoked since, so each restored hook counts
//! as unconfirmed until an operator says that it is still wanted.

use std::collections::{BTreeMap, BTreeSet};

use group::{Name, Timestamp, text};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::disk::DiskError;
use crate::id::HookId;
use crate::messages::rooms::RoomError;
use crate::syntax::RoomName;

/// The most hooks that a member lets the group have.
const MAX_HOOKS: usize = 256;

/// The end of the name under which a hook posts, so that even an older member shows it as no person.
const MARK: &str = "[hook]";

/// A way for a program to post to the chat.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Hook {
    /// Its name, without the mark that its messages have.
    pub name: Name,
    /// The member that created it.
    pub by: Name,
    /// When that was.
    pub created: Timestamp,
    /// The room that it posts to, unless that is the main one. This has a fact of its own.
    #[serde(skip)]
    pub room: Option<RoomName>,
}

/// The choice of a hook's room. The order of the fields decides which of two wins.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Binding {
    at: Timestamp,
    room: Option<RoomName>,
}

/// The reasons why a hook was not created or revoked.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum HookError {
    /// The name leaves no room for the mark.
    #[error("a hook's name has at most {} characters", Name::MAX_CHARS - MARK.len())]
    LongName,
    /// Another hook has the name.
    #[error("there is a hook `{0}` already, whose URL cannot be shown again: revoke it, or choose another name")]
    Exists(Name),
    /// The group has as many hooks as it may.
    #[error("the group has {MAX_HOOKS} hooks already: revoke some")]
    TooMany,
    /// No hook has the name.
    #[error("there is no hook `{}`: `folkmoot hook` (@hook in the chat) lists the hooks", text::quote(.0))]
    Unknown(String),
    /// The member has left.
    #[error(transparent)]
    Ended(#[from] group::Ended),
    /// Its room is unknown or archived.
    #[error(transparent)]
    Room(#[from] RoomError),
    /// No disk has stored it. It may have taken effect all the same.
    #[error(transparent)]
    Disk(#[from] DiskError),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Hooks {
    live: BTreeMap<HookId, Hook>,
    /// A revocation may arrive before its hook.
    revoked: BTreeSet<HookId>,
    restores: BTreeMap<HookId, Restores>,
    /// The times to which restores have taken the group back.
    restore_points: BTreeSet<Timestamp>,
    last_restore: Option<Timestamp>,
    last_takeover: Option<Timestamp>,
    bindings: BTreeMap<HookId, Binding>,
}

/// The numbers of a hook's latest restore, and of the latest one that an operator has confirmed.
#[derive(Clone, Copy, Debug, Default)]
struct Restores {
    latest: u64,
    confirmed: u64,
}

impl Hook {
    /// Returns the name under which it posts, unless that would be too long.
    pub fn author(&self) -> Option<Name> {
        format!("{}{MARK}", self.name).parse().ok()
    }

    /// Returns true if a name looks like that under which a hook posts.
    pub fn is_author(name: &Name) -> bool {
        name.key().ends_with(MARK)
    }

    /// Returns true if a hook's name, which may have its mark, means this author.
    #[doc(hidden)]
    pub fn is_author_named(author: &Name, name: &str) -> bool {
        let key = Name::key_of(name);
        author.key() == key || author.key() == key + MARK
    }
}

impl Hooks {
    pub(crate) fn add(&mut self, id: HookId, hook: Hook) {
        if !self.revoked.contains(&id) {
            self.live.insert(id, hook);
        }
    }

    pub(crate) fn revoke(&mut self, id: HookId) {
        self.live.remove(&id);
        self.revoked.insert(id);
    }

    pub(crate) fn bind(&mut self, id: HookId, binding: Binding) {
        if self.bindings.get(&id) < Some(&binding) {
            self.bindings.insert(id, binding);
        }
    }

    /// Returns a binding that wins over the present one, even if the clocks differ.
    pub(crate) fn next_binding(&self, id: HookId, room: Option<RoomName>, now: Timestamp) -> Binding {
        let earliest = self.bindings.get(&id).map_or(0, |binding| binding.at.as_millis().saturating_add(1));
        Binding { at: now.max(Timestamp::from_millis(earliest)), room }
    }

    pub(crate) fn room(&self, id: HookId) -> Option<&RoomName> {
        self.bindings.get(&id)?.room.as_ref()
    }

    pub(crate) fn note_restored(&mut self, id: HookId, number: u64) {
        let restores = self.restores.entry(id).or_default();
        restores.latest = restores.latest.max(number);
    }

    pub(crate) fn note_confirmed(&mut self, id: HookId, number: u64) {
        self.note_restored(id, number);
        let restores = self.restores.entry(id).or_default();
        restores.confirmed = restores.confirmed.max(number);
    }

    pub(crate) fn note_restore_point(&mut self, time: Timestamp) {
        self.restore_points.insert(time);
    }

    pub(crate) fn note_restore_time(&mut self, time: Timestamp) {
        self.last_restore = self.last_restore.max(Some(time));
    }

    pub(crate) fn was_restored_between(&self, earlier: Timestamp, later: Timestamp) -> bool {
        self.restore_points.range(..=later).next_back().is_some_and(|point| earlier < *point)
    }

    pub(crate) fn note_takeover(&mut self, time: Timestamp) {
        self.last_takeover = self.last_takeover.max(Some(time));
    }

    pub(crate) fn last_recovery(&self) -> Option<Timestamp> {
        self.last_takeover.max(self.restore_points.last().copied())
    }

    pub(crate) fn has_had_any(&self) -> bool {
        !self.live.is_empty() || !self.revoked.is_empty()
    }

    /// Returns the number that confirms a hook. For one from before the latest restore, it is at least that restore's
    /// time, so that no earlier confirmation counts.
    pub(crate) fn latest_restore(&self, id: HookId) -> u64 {
        let counted = self.restores.get(&id).map_or(0, |restores| restores.latest);
        let time = self.last_restore.filter(|time| self.live.get(&id).is_some_and(|hook| hook.created < *time));
        counted.max(time.map_or(0, |time| time.as_millis()))
    }

    pub(crate) fn unconfirmed(&self) -> impl Iterator<Item = &Hook> {
        let confirmed = |id| self.restores.get(id).map_or(0, |restores| restores.confirmed);
        self.live.iter().filter(move |(id, _)| confirmed(*id) < self.latest_restore(**id)).map(|(_, hook)| hook)
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = HookId> {
        self.live.keys().copied()
    }

    pub(crate) fn check_new(&self, hook: &Hook) -> Result<(), HookError> {
        hook.author().ok_or(HookError::LongName)?;
        if !self.named(hook.name.as_str()).is_empty() {
            return Err(HookError::Exists(hook.name.clone()));
        }
        if self.live.len() < MAX_HOOKS { Ok(()) } else { Err(HookError::TooMany) }
    }

    /// Returns the hooks with a name, which may have its mark. Members that were apart may each have created one.
    pub(crate) fn named(&self, name: &str) -> Vec<HookId> {
        let key = Name::key_of(name);
        let has_name = |hook: &Hook| hook.name.key() == key || hook.name.key() + MARK == key;
        self.live.iter().filter(|(_, hook)| has_name(hook)).map(|(id, _)| *id).collect()
    }

    pub(crate) fn get(&self, id: HookId) -> Option<&Hook> {
        self.live.get(&id)
    }

    pub(crate) fn is_revoked(&self, id: HookId) -> bool {
        self.revoked.contains(&id)
    }

    pub(crate) fn all(&self) -> Vec<Hook> {
        let mut all: Vec<_> =
            self.live.iter().map(|(id, hook)| Hook { room: self.room(*id).cloned(), ..hook.clone() }).collect();
        all.sort_by_key(|hook| (hook.name.key(), hook.created));
        all
    }
}
