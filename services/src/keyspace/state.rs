//! The whole state, and the effect of each command on it.
//!
//! Every member applies the same commands to its own [`Keyspace`], so an outcome may depend only on the state and the
//! log entry. Time enters only as a command: when a session is not renewed, for example, the leader logs a
//! [`Command::Timeout`], and every member ends that session at the same index.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use history::HistoryId;
use overlay::PeerId;
use serde::Serialize;
use uuid::Uuid;

use crate::keyspace::command::{Command, Condition, Fence, Operation, Outcome, Refusal, SessionId, Timer};
use crate::keyspace::keys::{Attempt, Change, Keys};
use crate::keyspace::query::{Found, Query};
use crate::keyspace::sessions::{Session, Sessions};
use crate::keyspace::snapshot::{put, take};

/// The beginning of a snapshot.
const FORMAT: &[u8; 20] = b"folkmoot keyspace 1\n";

/// The same at level 3.
const LEVEL_3_FORMAT: &[u8; 20] = b"folkmoot keyspace 2\n";

/// The keys, sessions and named locks after some entry of the log.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Keyspace {
    keys: Keys,
    sessions: Sessions,
    /// The greatest fence of any [`Command::Watch`].
    watcher: Option<Fence>,
    /// The timers that the watcher has handed over.
    remainders: Vec<(Timer, Duration)>,
}

/// How much a keyspace holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Usage {
    /// The number of keys.
    pub keys: usize,
    /// The bytes of keys and values.
    pub bytes: usize,
    /// The number of sessions of all kinds.
    pub sessions: usize,
    /// The number of named locks that are not free.
    pub held: usize,
    /// The number of sessions that wait for one.
    pub waiting: usize,
}

impl Keyspace {
    /// Reads what [`save`](Self::save) wrote.
    ///
    /// # Errors
    ///
    /// The reader fails, or has something else.
    pub fn load(from: &mut dyn Read) -> io::Result<Self> {
        let mut format = Vec::new();
        from.take(FORMAT.len() as u64).read_to_end(&mut format)?;
        let is_level_3 = format == LEVEL_3_FORMAT;
        if format != FORMAT && !is_level_3 {
            return Err(io::Error::other("--locks cannot read it: it is a program's own state, or of a later version"));
        }
        let (watcher, remainders) = take(from)?;
        Ok(Self { keys: Keys::load(from)?, sessions: Sessions::load(from, is_level_3)?, watcher, remainders })
    }

    /// Follows the rules of level 3 from the next command on.
    pub fn enter_level_3(&mut self) {
        self.sessions.enter_level_3();
    }

    /// Applies the entry at `index`, which the run `author` of a member has written.
    pub fn apply(&mut self, index: u64, author: history::Session, command: &Command) -> Outcome {
        let applied = match command {
            Command::Write { seen, operation, .. } => {
                self.write(operation, Attempt { change: Change { index, author: Some(author) }, seen: *seen })
            }
            Command::Watch(fence) if self.watcher <= Some(*fence) => Ok(Outcome::Watching {
                previous: self.watcher.replace(*fence),
                remainders: std::mem::take(&mut self.remainders),
            }),
            Command::Timeout(fence, timer) if self.watcher == Some(*fence) => Ok(self.time_out(*timer, index)),
            Command::Handover(fence, remainders) if self.watcher == Some(*fence) => {
                self.remainders.clone_from(remainders);
                Ok(Outcome::Done(true))
            }
            Command::Lock { id, terms, waits } => {
                self.sessions.enqueue(*id, terms, *waits, self.token(index)).map(|()| Outcome::Done(true))
            }
            Command::Unlock(id) if self.sessions.get(*id).is_some_and(|it| !it.is_client() && !it.is_aside()) => {
                self.sessions.remove(*id, self.token(index));
                Ok(Outcome::Done(true))
            }
            Command::Revoke(id) => Ok(Outcome::Done(self.sessions.revoke(*id, index))),
            Command::Dequeue(id) => Ok(Outcome::Done(self.sessions.dequeue(*id, index))),
            Command::Date(id, millis) => Ok(Outcome::Done(self.sessions.date(*id, *millis))),
            _ => Ok(Outcome::Done(false)),
        };
        applied.unwrap_or_else(Outcome::Refused)
    }

    /// Like [`apply`](Self::apply), for an entry that follows the group's rise to level 4.
    pub fn apply_at_level_4(&mut self, index: u64, author: history::Session, command: &Command) -> Outcome {
        match command {
            Command::StepAside(id) => Outcome::Done(self.sessions.step_aside(*id, index)),
            // This is decided in the log, or a write that was on its way could bring back a key that has just been
            // deleted, while other clients are already being sent to the key with a single slash.
            Command::Write { operation, .. } if self.is_misspelt_write(operation) => {
                Outcome::Refused(Refusal::DoubledSlash)
            }
            _ => self.apply(index, author, command),
        }
    }

    /// Answers a query.
    pub fn read(&self, query: &Query) -> Found {
        let mut found = Found { index: self.index_of(query), ..Found::default() };
        match query {
            Query::Key(key) => found.items.extend(self.keys.get(key).cloned()),
            Query::Tree(prefix) => found.items.extend(self.keys.under(prefix).cloned()),
            Query::Session(id) => found.sessions.extend(self.sessions.client(*id).cloned()),
            Query::Sessions => found.sessions.extend(self.sessions.clients().cloned()),
            Query::Locks => found.locks = self.sessions.locks(),
        }
        found
    }

    /// Returns true if a query has a doubled slash that no stored key accounts for. Level 4 refuses it.
    pub fn is_misspelt(&self, query: &Query) -> bool {
        match query {
            Query::Key(key) => self.keys.is_misspelt_key(key),
            Query::Tree(prefix) => self.keys.is_misspelt_prefix(prefix),
            Query::Session(_) | Query::Sessions | Query::Locks => false,
        }
    }

    /// Returns an index of at least 1 that grows whenever the result of a query changes. It may also grow otherwise.
    pub fn index_of(&self, query: &Query) -> u64 {
        self.last_change(query, self.keys.last_deletion())
    }

    /// Returns false if the result of a query is certainly the same as at an index. Unlike
    /// [`index_of`](Self::index_of), it disregards the recent deletions of other keys.
    pub fn may_have_changed(&self, query: &Query, since: u64) -> bool {
        let deleted = match query {
            Query::Key(key) => self.keys.tombstones().of(key),
            Query::Tree(prefix) => self.keys.tombstones().under(prefix),
            Query::Session(_) | Query::Sessions | Query::Locks => 0,
        };
        since < self.last_change(query, deleted)
    }

    fn last_change(&self, query: &Query, deleted: u64) -> u64 {
        let index = match query {
            Query::Key(key) => self.keys.get(key).map_or(deleted, |item| item.modify_index()),
            Query::Tree(prefix) => self.keys.under(prefix).map(|item| item.modify_index()).fold(deleted, u64::max),
            Query::Session(_) | Query::Sessions | Query::Locks => self.sessions.index(),
        };
        index.max(1)
    }

    /// Returns a session of either kind, unless it has ended, is revoked or has stepped aside.
    pub fn session(&self, id: SessionId) -> Option<&Session> {
        let session = self.sessions.live(id)?;
        if self.sessions.is_revoked(id) || session.is_aside() { None } else { Some(session.as_ref()) }
    }

    /// Returns a session that takes room, even if it is revoked or its delay is running.
    pub fn any_session(&self, id: SessionId) -> Option<Arc<Session>> {
        self.sessions.get(id).cloned()
    }

    /// Returns the session that holds a key.
    pub fn holder_of(&self, key: &str) -> Option<SessionId> {
        self.keys.get(key)?.holder
    }

    /// Returns all sessions that take room, even those whose delay is running.
    pub fn sessions(&self) -> impl Iterator<Item = &Session> {
        self.sessions.iter()
    }

    /// Returns the used part of the room for sessions. Beyond 1, only the reserve is left.
    pub fn session_fullness(&self) -> f64 {
        self.sessions.fullness()
    }

    /// Returns the timers that the leader must run, with their full lengths. They change only with the
    /// [index](Self::index_of) of [`Query::Sessions`].
    pub fn timers(&self) -> impl Iterator<Item = (Timer, Duration)> {
        self.sessions.iter().map(Session::timer)
    }

    /// Returns the fence of the leader that runs the timers.
    pub fn watcher(&self) -> Option<Fence> {
        self.watcher
    }

    /// Returns how much it holds.
    pub fn usage(&self) -> Usage {
        let held = self.sessions.iter().filter(|session| session.token().is_some()).count();
        let waiting = self.sessions.iter().filter(|session| session.is_waiting()).count();
        Usage { keys: self.keys.count(), bytes: self.keys.bytes(), sessions: self.sessions.iter().len(), held, waiting }
    }

    /// Writes the whole state.
    ///
    /// # Errors
    ///
    /// The writer fails.
    pub fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(if self.sessions.is_level_3() { LEVEL_3_FORMAT } else { FORMAT })?;
        put(&(self.watcher, &self.remainders), to)?;
        self.keys.save(to)?;
        self.sessions.save(to)
    }

    fn is_misspelt_write(&self, operation: &Operation) -> bool {
        match operation {
            Operation::Put { key, .. } | Operation::Delete(key, _) => self.keys.is_misspelt_key(key),
            Operation::DeleteTree(prefix) => self.keys.is_misspelt_prefix(prefix),
            Operation::Create(..) | Operation::Destroy(_) => false,
        }
    }

    fn write(&mut self, operation: &Operation, by: Attempt) -> Result<Outcome, Refusal> {
        operation.check()?;
        Ok(match operation {
            Operation::Put { condition: Condition::Acquire(id), .. } if self.sessions.client(*id).is_none() => {
                return Err(Refusal::InvalidSession);
            }
            Operation::Put { key, value, flags, condition } => self.keys.put(key, value, *flags, *condition, by),
            Operation::Delete(key, if_index) => self.keys.delete(key, *if_index, by),
            Operation::DeleteTree(prefix) => self.keys.delete_tree(prefix, by),
            Operation::Create(id, spec) => {
                self.sessions.create(*id, spec, by.change.index)?;
                Outcome::Done(true)
            }
            Operation::Destroy(id) => {
                if self.sessions.client(*id).is_some() {
                    self.end(*id, by.change.index);
                }
                Outcome::Done(true)
            }
        })
    }

    fn time_out(&mut self, timer: Timer, index: u64) -> Outcome {
        let (Timer::Expire(id) | Timer::Lift(id)) = timer;
        match self.sessions.get(id).map(|session| session.timer().0).filter(|running| *running == timer) {
            Some(Timer::Expire(_)) => self.end(id, index),
            Some(Timer::Lift(_)) => {
                self.keys.lift(id);
                self.sessions.remove(id, self.token(index));
            }
            None => return Outcome::Done(false),
        }
        Outcome::Done(true)
    }

    /// Ends a session. It stays for its delay if it held anything.
    fn end(&mut self, id: SessionId, index: u64) {
        let Some(session) = self.sessions.live(id) else { return };
        let keys = self.keys.evict(id, session.deletes(), index);
        if session.terms.delay.is_zero() || keys.is_empty() && session.token().is_none() {
            self.sessions.remove(id, self.token(index));
        } else {
            self.keys.delay(keys, id);
            self.sessions.begin_delay(id, index);
        }
    }

    /// Returns the token of a lock that is granted at this index. The history comes first, because a takeover may reuse
    /// indexes.
    fn token(&self, index: u64) -> Fence {
        let history_id =
            self.watcher.map_or(HistoryId::founded(PeerId::new(Uuid::max())), |watcher| watcher.history_id);
        Fence { history_id, round: index, peer: PeerId::new(Uuid::nil()) }
    }
}

/// Reads any bytes as a snapshot and as an entry, for a fuzzer.
pub fn fuzz(bytes: &[u8]) {
    let load = |format: &[u8]| Keyspace::load(&mut format.chain(bytes));
    let mut keyspace = load(LEVEL_3_FORMAT).or_else(|_| load(FORMAT)).unwrap_or_default();
    if let Some(command) = Command::decode(bytes) {
        if matches!(command, Command::Date(..) | Command::Revoke(_) | Command::Dequeue(_)) {
            keyspace.enter_level_3();
        }
        keyspace.apply_at_level_4(1, history::Session::new(Uuid::nil()), &command);
    }
    let mut saved = Vec::new();
    keyspace.save(&mut saved).expect("a vector takes all bytes");
    assert_eq!(keyspace.timers().count(), keyspace.usage().sessions);
    assert_eq!(Keyspace::load(&mut &saved[..]).ok(), Some(keyspace));
}

#[cfg(test)]
mod tests;
