//! Keeps a named lock from going to a waiter that is gone.
//!
//! When a holder's session is removed, the next session in the lock's queue gets the lock. Nobody else can tell whether
//! its work has begun, so if its caller is gone, the lock is blocked until that session has expired. Such a waiter is
//! therefore *withdrawn* before its turn comes. Suppose that Ben waits at host b for Ana's lock:
//!
//! - If b is out of reach when Ana's hold ends, the member that logs that end withdraws Ben first.
//! - If b's member leaves, it withdraws Ben itself.
//! - If it is killed and comes back, Ben's session is an *orphan*, which no caller uses. The member's new process
//!   withdraws it.
//!
//! A withdrawal does nothing to a session that has got the lock meanwhile, so a wrong guess is safe. If b was only cut
//! off, it finds that Ben's session is void, and queues him again.
//!
//! From level 4 of the group's rules on, a withdrawn session keeps its place until it expires, and b's next caller of
//! that lock takes the place over. So a restart of b does not cost Ben his turn.

use group::Group;
use group::service::Level;

use super::context::Context;
use crate::keyspace::{Command, Session, SessionId};

/// How far this run of the member has got in withdrawing the waiters of earlier runs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Orphans {
    #[default]
    Untouched,
    /// Those that the member knew of when it first had a quorum are withdrawn. It may have been behind its group.
    KnownWithdrawn,
    AllWithdrawn,
}

impl Orphans {
    /// Withdraws the orphans as soon as possible, and once more when the member is in step with its group.
    pub(super) fn poll(&mut self, is_in_use: impl Fn(SessionId) -> bool, cx: &mut Context) {
        if *self == Self::AllWithdrawn {
            return;
        }
        let is_current = cx.applied >= Some(cx.group.confirmed()) && cx.group.has_quorum();
        let is_ready = cx.group.readiness(cx.now.instant).is_ok();
        let is_due = *self == Self::Untouched || is_ready;
        // Below level 3 no command could withdraw them, so they are left until the group has risen.
        if !is_current || !is_due || cx.group.level() < Level::THREE {
            return;
        }
        let me = cx.group.name().clone();
        let is_orphan = |waiter: &Session, _: &Group| waiter.terms.member == me.as_str() && !is_in_use(waiter.id);
        if withdraw(is_orphan, cx) {
            *self = if is_ready { Self::AllWithdrawn } else { Self::KnownWithdrawn };
        }
    }

    /// Returns true while a caller that has come back would queue behind its own orphan, instead of taking its place.
    pub(super) fn are_in_the_way(self, group: &Group) -> bool {
        self == Self::Untouched && group.level() >= Level::FOUR
    }
}

/// Appends a command that ends a session. If that session holds a lock, the waiters whose members are out of reach are
/// withdrawn first. The log keeps one member's entries in order, so the lock passes them over.
///
/// Returns false if the command could not be appended yet.
pub(super) fn submit_end(id: SessionId, command: Command, cx: &mut Context) -> bool {
    let holder = cx.keyspace.any_session(id).filter(|session| session.token().is_some());
    if let Some(holder) = holder {
        let is_gone = |waiter: &Session, group: &Group| {
            waiter.terms.name == holder.terms.name && !is_present(&waiter.terms.member, group)
        };
        if !withdraw(is_gone, cx) {
            return false;
        }
    }
    cx.submit(|| command).is_some()
}

/// Returns the command that withdraws a waiter, if the group's level has one.
pub(super) fn withdrawal(id: SessionId, group: &Group) -> Option<Command> {
    if group.level() >= Level::FOUR {
        Some(Command::StepAside(id))
    } else if group.level() >= Level::THREE {
        Some(Command::Dequeue(id))
    } else {
        None
    }
}

/// Withdraws the waiters that `is_gone` picks. Returns false if some of those commands could not be appended yet.
fn withdraw(is_gone: impl Fn(&Session, &Group) -> bool, cx: &mut Context) -> bool {
    for session in cx.keyspace.sessions() {
        if session.is_waiting()
            && is_gone(session, cx.group)
            && let Some(command) = withdrawal(session.id, cx.group)
        {
            let entry = cx.submit(|| command);
            if entry.is_none() {
                return false;
            }
        }
    }
    true
}

/// Returns true if the member of this name is this one, or is in reach.
fn is_present(member: &str, group: &Group) -> bool {
    let is_listed_and_in_reach = group.roster().any(|it| it.name.as_str() == member && group.is_in_reach(it.rank.peer));
    member == group.name().as_str() || is_listed_and_in_reach
}
