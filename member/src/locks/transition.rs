//! The diagnostics that tell who has held a lock or a key, at every member that applies the entries.
//!
//! Whoever knows a session's id can act as its holder, so a session goes by the index of its creation here.

use std::sync::Arc;

use keyspace::{Command, Condition, Keyspace, Operation, Session, SessionId, Timer};
use tracing::info;

use crate::guards::fence_text;

/// The session that a command is about to change.
pub(super) struct Transition {
    id: SessionId,
    before: Option<Arc<Session>>,
}

impl Transition {
    /// Looks at a command before it is applied. Returns `None` if it changes no session and no holder.
    pub(super) fn of(command: &Command, keyspace: &Keyspace) -> Option<Self> {
        let id = *match command {
            Command::Write { operation, .. } => match operation {
                Operation::Put { key, condition: Condition::Acquire(id), .. } if keyspace.holder_of(key).is_none() => {
                    id
                }
                Operation::Put { condition: Condition::Release(id), .. } => id,
                Operation::Create(id, _) => id,
                Operation::Destroy(id) if keyspace.session(*id).is_some_and(Session::is_client) => id,
                _ => return None,
            },
            Command::Lock { id, .. } | Command::Unlock(id) | Command::Revoke(id) | Command::Dequeue(id) => id,
            Command::Timeout(_, Timer::Expire(id) | Timer::Lift(id)) => id,
            _ => return None,
        };
        Some(Self { id, before: keyspace.any_session(id) })
    }

    /// Logs the command, which has taken effect.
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
            let is_heir = |other: &&Session| other.token().is_some() && other.terms.name == session.terms.name;
            if after.is_none()
                && let Some(heir) = keyspace.sessions().find(is_heir)
            {
                log_holder("a lock is granted", heir);
            }
        }
    }
}

fn log_holder(what: &str, session: &Session) {
    let terms = &session.terms;
    info!(lock = terms.name, holder = terms.member, fence = session.token().map(fence_text), "{what}");
}

fn log_waiter(command: &Command, Session { terms, .. }: &Session) {
    let what = match command {
        Command::Lock { .. } => "a caller waits for a lock",
        Command::Timeout(..) => "a wait for a lock has expired",
        _ => "a caller has stopped waiting for a lock",
    };
    info!(lock = terms.name, member = terms.member, "{what}");
}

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
    // Consul's semaphores name a key after the session that holds it.
    let masked = |key: &String| key.replace(&id.0.to_string(), "SESSION");
    info!(session = terms.name, member = terms.member, create_index, key = key.map(masked), "{what}");
}
