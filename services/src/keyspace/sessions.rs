//! The sessions of clients and of named locks.
//!
//! The sessions with a lock's name form its queue, in the order of their creation. The first has the fencing token.
//! A waiter may *step aside* while its member is away. The lock then passes it over, and a later session of that member
//! can take its place.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::keyspace::command::{Fence, Refusal, SessionId, SessionSpec, Terms, Timer};
use crate::keyspace::limits::{MAX_SESSIONS, MAX_SESSIONS_WITH_ENDED};
use crate::keyspace::reserve::Crowd;
use crate::keyspace::snapshot::{put, put_all, take, take_all};

/// A session that can hold keys, or that holds or waits for a named lock.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Session {
    /// Its id.
    pub id: SessionId,
    /// Its terms.
    pub terms: Terms,
    /// The index of the entry that created it, or the session whose place in a lock's queue it has taken.
    pub create_index: u64,
    role: Role,
    /// True while its delay is running.
    has_ended: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Role {
    Client {
        deletes: bool,
    },
    Waiter,
    Holder(Fence),
    /// A waiter that has stepped aside.
    Aside,
}

/// A named lock that is not free.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lock {
    /// The terms of its holder, with the names of both.
    pub terms: Terms,
    /// The holder's fencing token.
    pub token: Fence,
    /// True if the holder has expired, and its stopping time is running.
    pub has_expired: bool,
    /// The members of those who wait for it, the next first.
    pub waiting: Vec<String>,
    /// The holder's session. Whoever knows it can resume or release the hold, so do not show it.
    pub session: SessionId,
    /// True if that session has been revoked.
    pub is_revoked: bool,
    /// When the holder got it, in milliseconds since 1970 by its member's clock, once that has told.
    pub since: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Sessions {
    all: BTreeMap<SessionId, Arc<Session>>,
    /// The index of the last change.
    index: u64,
    is_level_3: bool,
    revoked: BTreeSet<SessionId>,
    /// When the holders got their locks. A snapshot at level 2 has no room for this.
    dates: BTreeMap<SessionId, u64>,
}

impl Session {
    /// Returns its fencing token, if it holds a named lock.
    pub fn token(&self) -> Option<Fence> {
        if let Role::Holder(token) = self.role { Some(token) } else { None }
    }

    /// Returns true if it can hold keys. Clients see no other sessions.
    pub fn is_client(&self) -> bool {
        matches!(self.role, Role::Client { .. })
    }

    /// Returns true if it waits for a named lock, and gets that when its turn comes.
    pub fn is_waiting(&self) -> bool {
        self.role == Role::Waiter
    }

    /// Returns true if it only keeps the place of a waiter that has stepped aside.
    pub(crate) fn is_aside(&self) -> bool {
        self.role == Role::Aside
    }

    /// Returns true if its keys are deleted when it ends.
    pub fn deletes(&self) -> bool {
        self.role == Role::Client { deletes: true }
    }

    /// Returns its timer, with the full length.
    pub fn timer(&self) -> (Timer, Duration) {
        match self.role {
            _ if self.has_ended => (Timer::Lift(self.id), self.terms.delay),
            // Patroni halves its TTL because Consul doubles it. An earlier end would allow two primaries.
            Role::Client { .. } => (Timer::Expire(self.id), 2 * self.terms.ttl),
            Role::Waiter | Role::Holder(_) | Role::Aside => (Timer::Expire(self.id), self.terms.ttl),
        }
    }
}

impl Sessions {
    pub(crate) fn create(&mut self, id: SessionId, spec: &SessionSpec, index: u64) -> Result<(), Refusal> {
        self.insert(id, &spec.terms, Role::Client { deletes: spec.deletes }, index)
    }

    /// Adds a session to the queue of its lock. `token` is for a holder that begins at this index.
    pub(crate) fn enqueue(&mut self, id: SessionId, terms: &Terms, waits: bool, token: Fence) -> Result<(), Refusal> {
        terms.check_for_lock()?;
        let role = match self.all.values().find(|it| it.token().is_some() && it.terms.name == terms.name) {
            None => Role::Holder(token),
            Some(_) if waits => Role::Waiter,
            Some(holder) => return Err(Refusal::Held(holder.terms.member.clone())),
        };
        // A caller that does not wait cannot be the waiter for whom a place is kept.
        let kept = if waits { self.place_kept_for(terms) } else { None };
        match kept {
            Some(kept) => self.replace(kept, id, terms, role, token.round),
            None => self.insert(id, terms, role, token.round),
        }
    }

    pub(crate) fn enter_level_3(&mut self) {
        self.is_level_3 = true;
    }

    pub(crate) fn is_level_3(&self) -> bool {
        self.is_level_3
    }

    /// Returns true if the session held a lock, and is revoked now.
    pub(crate) fn revoke(&mut self, id: SessionId, index: u64) -> bool {
        let applies = self.is_level_3 && self.is_holder(id);
        if applies {
            self.revoked.insert(id);
            self.index = index;
        }
        applies
    }

    /// Returns true if the session was waiting for a lock, and is gone now.
    pub(crate) fn dequeue(&mut self, id: SessionId, index: u64) -> bool {
        let applies = self.is_level_3 && self.get(id).is_some_and(|session| session.is_waiting());
        if applies {
            self.all.remove(&id);
            self.index = index;
        }
        applies
    }

    /// Returns true if the session was waiting for a lock, and only keeps its place now.
    pub(crate) fn step_aside(&mut self, id: SessionId, index: u64) -> bool {
        let Some(waiter) = self.all.get_mut(&id).filter(|session| session.is_waiting()) else { return false };
        Arc::make_mut(waiter).role = Role::Aside;
        self.index = index;
        true
    }

    pub(crate) fn is_revoked(&self, id: SessionId) -> bool {
        self.revoked.contains(&id)
    }

    /// Returns true if the session holds a lock. The index stays, so that it is the same at older members.
    pub(crate) fn date(&mut self, id: SessionId, millis: u64) -> bool {
        let applies = self.is_holder(id);
        self.dates.extend(applies.then_some((id, millis)));
        applies
    }

    pub(crate) fn begin_delay(&mut self, id: SessionId, index: u64) {
        self.all.entry(id).and_modify(|session| Arc::make_mut(session).has_ended = true);
        self.index = index;
    }

    /// Removes a session. If it held a lock, the next in the queue gets `token`.
    pub(crate) fn remove(&mut self, id: SessionId, token: Fence) {
        self.index = token.round;
        self.revoked.remove(&id);
        self.dates.remove(&id);
        let Some(holder) = self.all.remove(&id).filter(|session| session.token().is_some()) else { return };
        let queue = self.all.values_mut().filter(|it| it.is_waiting() && it.terms.name == holder.terms.name);
        if let Some(next) = queue.min_by_key(|waiter| waiter.create_index) {
            Arc::make_mut(next).role = Role::Holder(token);
        }
    }

    /// Returns a session, even if it has ended.
    pub(crate) fn get(&self, id: SessionId) -> Option<&Arc<Session>> {
        self.all.get(&id)
    }

    pub(crate) fn live(&self, id: SessionId) -> Option<&Arc<Session>> {
        self.get(id).filter(|session| !session.has_ended)
    }

    pub(crate) fn client(&self, id: SessionId) -> Option<&Arc<Session>> {
        self.live(id).filter(|session| session.is_client())
    }

    pub(crate) fn clients(&self) -> impl Iterator<Item = &Arc<Session>> {
        self.all.values().filter(|session| session.is_client() && !session.has_ended)
    }

    pub(crate) fn iter(&self) -> impl ExactSizeIterator<Item = &Session> {
        self.all.values().map(Arc::as_ref)
    }

    pub(crate) fn locks(&self) -> Vec<Lock> {
        let mut queued: Vec<_> =
            self.iter().filter(|session| session.token().is_some() || session.is_waiting()).collect();
        // The holder comes first even if it has passed over a place that a waiter has taken since.
        queued.sort_by_key(|session| (&session.terms.name, session.is_waiting(), session.create_index));
        let lock = |queue: &[&Session]| {
            let (holder, waiters) = queue.split_first()?;
            let waiting = waiters.iter().map(|waiter| waiter.terms.member.clone()).collect();
            Some(Lock {
                terms: holder.terms.clone(),
                token: holder.token()?,
                has_expired: holder.has_ended,
                waiting,
                session: holder.id,
                is_revoked: self.is_revoked(holder.id),
                since: self.dates.get(&holder.id).copied(),
            })
        };
        queued.chunk_by(|one, other| one.terms.name == other.terms.name).filter_map(lock).collect()
    }

    pub(crate) fn index(&self) -> u64 {
        self.index
    }

    pub(crate) fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        put(&self.index, to)?;
        put_all(self.iter(), to)?;
        if self.is_level_3 { put(&(&self.revoked, &self.dates), to) } else { Ok(()) }
    }

    pub(crate) fn load(from: &mut dyn Read, is_level_3: bool) -> io::Result<Self> {
        let index = take(from)?;
        let all: Vec<Session> = take_all(from)?;
        all.iter().try_for_each(|session| session.terms.check()).map_err(io::Error::other)?;
        let all = all.into_iter().map(|session| (session.id, session.into())).collect();
        let (revoked, dates) = if is_level_3 { take(from)? } else { Default::default() };
        Ok(Self { all, index, is_level_3, revoked, dates })
    }

    /// Returns the used part of the limit that is nearest.
    pub(crate) fn fullness(&self) -> f64 {
        let counted = self.iter().filter(|session| !(self.is_level_3 && session.has_ended)).count();
        (counted as f64 / MAX_SESSIONS as f64).max(self.all.len() as f64 / MAX_SESSIONS_WITH_ENDED as f64)
    }

    fn is_holder(&self, id: SessionId) -> bool {
        self.get(id).is_some_and(|session| session.token().is_some())
    }

    fn has_room_for(&self, new: &Session) -> bool {
        let crowd = |counts: fn(&&Session) -> bool| {
            let users = self.iter().filter(counts).map(|session| (session.is_client(), &session.terms.name));
            Crowd::count(users, &new.is_client(), &&new.terms.name)
        };
        self.all.len() < MAX_SESSIONS
            || self.is_level_3
                && crowd(|session| !session.has_ended).has_room(MAX_SESSIONS)
                && crowd(|_| true).has_room(MAX_SESSIONS_WITH_ENDED)
    }

    /// Returns the foremost session of this member and lock that has stepped aside.
    fn place_kept_for(&self, terms: &Terms) -> Option<Arc<Session>> {
        let is_kept =
            |it: &&Arc<Session>| it.is_aside() && it.terms.name == terms.name && it.terms.member == terms.member;
        self.all.values().filter(is_kept).min_by_key(|session| session.create_index).cloned()
    }

    /// Puts a new session in the place of one that has stepped aside. That needs no further room.
    fn replace(
        &mut self,
        kept: Arc<Session>,
        id: SessionId,
        terms: &Terms,
        role: Role,
        index: u64,
    ) -> Result<(), Refusal> {
        if self.all.contains_key(&id) {
            return Err(Refusal::InvalidSession);
        }
        let session = Session { id, terms: terms.clone(), create_index: kept.create_index, role, has_ended: false };
        self.all.remove(&kept.id);
        self.all.insert(id, session.into());
        self.index = index;
        Ok(())
    }

    fn insert(&mut self, id: SessionId, terms: &Terms, role: Role, index: u64) -> Result<(), Refusal> {
        if self.all.contains_key(&id) {
            return Err(Refusal::InvalidSession);
        }
        let session = Session { id, terms: terms.clone(), create_index: index, role, has_ended: false };
        if !self.has_room_for(&session) {
            return Err(Refusal::SessionsFull);
        }
        self.all.insert(id, session.into());
        self.index = index;
        Ok(())
    }
}
