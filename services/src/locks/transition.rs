//! Writes the diagnostics that tell who has held a lock or a key, at every member that applies the commands.
//!
//! A command in the log does not say enough about the session that holds a lock or a key. When host a releases the lock
//! `mail` and b is next, the entry is only `Unlock` with an id, and afterwards a's session is gone. So a [`Transition`]
//! looks at the session before the command is applied, and logs afterwards: "a lock is released" for a, and "a lock is
//! granted" for b.
//!
//! A session that is not renewed *expires*, but its work may still be stopping. So nobody else gets what it held until
//! a further timer, `Lift`, has run out. That wait is called the *stopping time* of a lock, and the *lock delay* of a
//! client of the Consul API.
//!
//! Whoever knows a session's id can act as its holder, so no id is logged. A client's session is identified by the log
//! index of its creation instead, and a holder by its fencing token.

use std::sync::Arc;

use tracing::info;

use crate::guards::fence_text;
use crate::keyspace::{Command, Condition, Keyspace, Operation, Session, SessionId, Timer};

const LOG_TARGET: &str = "member::locks::transition";

/// The session that a command is about to change.
pub(super) struct Transition {
    id: SessionId,
    /// The session before the command, or `None` if it does not exist yet.
    before: Option<Arc<Session>>,
}

impl Transition {
    /// Looks at a command before it is applied. Returns `None` if it changes no session and no holder.
    pub(super) fn of(command: &Command, keyspace: &Keyspace) -> Option<Self> {
        let id = *match command {
            Command::Write { operation, .. } => match operation {
                // A holder may acquire its key again with each write, which is no news.
                Operation::Put { key, condition: Condition::Acquire(id), .. } if keyspace.holder_of(key).is_none() => {
                    id
                }
                Operation::Put { condition: Condition::Release(id), .. } => id,
                Operation::Create(id, _) => id,
                // Destroying a session that has already ended counts as a success too, but changes nothing.
                Operation::Destroy(id) if keyspace.session(*id).is_some_and(Session::is_client) => id,
                _ => return None,
            },
            Command::Lock { id, .. } | Command::Unlock(id) | Command::Revoke(id) => id,
            Command::Dequeue(id) | Command::StepAside(id) => id,
            Command::Timeout(_, Timer::Expire(id) | Timer::Lift(id)) => id,
            _ => return None,
        };
        Some(Self { id, before: keyspace.any_session(id) })
    }

    /// Logs a command that has taken effect, which the caller has checked. It is one that `of` has picked out, so the
    /// catch-all arms below stand only for the rest of those.
    pub(super) fn log(self, command: &Command, keyspace: &Keyspace) {
        let after = keyspace.any_session(self.id);
        let Some(session) = self.before.as_ref().or(after.as_ref()) else { return };
        if session.is_client() {
            log_client(command, session);
        } else if session.token().is_none() {
            log_waiter(command, session);
        } else {
            let what = match command {
                Command::Lock { .. } => "a lock is granted",
                Command::Unlock(_) => "a lock is released",
                Command::Revoke(_) => "a lock is revoked",
                Command::Timeout(_, Timer::Expire(_)) => "a lock has expired",
                _ => "the stopping time of an expired lock is over",
            };
            log_holder(what, session);
            // No command grants a lock to a waiter. The next in the queue gets it when the holder's session is removed.
            let is_heir = |other: &&Session| other.token().is_some() && other.terms.name == session.terms.name;
            if after.is_none()
                && let Some(heir) = keyspace.sessions().find(is_heir)
            {
                log_holder("a lock is granted", heir);
            }
        }
    }
}

/// Logs what has happened to the session that has a lock's fencing token.
fn log_holder(what: &str, session: &Session) {
    let terms = &session.terms;
    info!(target: LOG_TARGET, lock = terms.name, holder = terms.member, fence = session.token().map(fence_text), "{what}");
}

/// Logs that a session has joined or left a lock's queue without getting the lock.
fn log_waiter(command: &Command, Session { terms, .. }: &Session) {
    let what = match command {
        Command::Lock { .. } => "a caller waits for a lock",
        Command::Timeout(..) => "a wait for a lock has expired",
        Command::StepAside(_) => "a waiter for a lock is away, and keeps its place",
        _ => "a caller has stopped waiting for a lock",
    };
    info!(target: LOG_TARGET, lock = terms.name, member = terms.member, "{what}");
}

/// Logs a change to a client's session, or to the keys that it holds.
fn log_client(command: &Command, Session { id, terms, create_index, .. }: &Session) {
    let (what, key) = match command {
        Command::Write { operation, .. } => match operation {
            Operation::Put { key, condition: Condition::Acquire(_), .. } => ("a session has acquired a key", Some(key)),
            Operation::Put { key, .. } => ("a session has released a key", Some(key)),
            Operation::Create(..) => ("a session is created", None),
            _ => ("a session is destroyed", None),
        },
        Command::Timeout(_, Timer::Expire(_)) => ("a session has expired", None),
        _ => ("the lock delay of a session is over", None),
    };
    // Consul's semaphores name a key after the session that holds it, so the key would give the id away.
    let masked = |key: &String| key.replace(&id.0.to_string(), "SESSION");
    info!(target: LOG_TARGET, session = terms.name, member = terms.member, create_index, key = key.map(masked), "{what}");
}
