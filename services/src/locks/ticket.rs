//! Follows one caller's place in the queue of a named lock, and decides when the caller holds the lock.
//!
//! That place is a session, which ends unless it is renewed within its time to live (TTL). It is part of the replicated
//! keyspace, of which each member has a copy that may lag. The first session in the queue has the lock's fencing token.
//! Suppose that Ben asks for a lock that Ana holds:
//!
//! ```text
//! Sent --the log has it--> Queued --Ana releases--> First --a recent renewal--> Held --runs out--> Lost
//! ```
//!
//! If Ben's member restarts and he comes back for his lock, he gets a ticket that begins at `Resumed`.
//!
//! Ben may work until one TTL after the *sending* of the last renewal that the leader has acknowledged. The leader's
//! timer started later than that, so Ben is told to stop before the lock can pass on, even if he is cut off.

use std::time::{Duration, Instant};

use group::Now;

use super::context::Context;
use super::handle;
use super::renewals::{Attempt, Renewals, SessionKind};
use crate::keyspace::{Command, Session, SessionId};
use crate::output::response::LockEvent;

/// The number of renewals in one TTL. With four, a change of leader has more than half the TTL, whenever it begins.
const RENEWALS: u32 = 4;

/// The longest wait for a quorum by a caller that does not want to wait for the lock, or that resumes one.
///
/// Any other caller asks again if its session has not appeared by then. The outcome of its `Lock` command, which may be
/// a refusal, is lost if this member skips that entry by installing a snapshot.
pub(super) const QUEUE_TIMEOUT: Duration = Duration::from_secs(10);

/// The age at which a hold's start is logged, so that `folkmoot locks` can show its age. A shorter hold is spared the
/// cost of that entry.
const DATE_AFTER: Duration = Duration::from_millis(100);

/// One session of a caller. A waiter whose session expires takes another ticket.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ticket {
    pub(super) id: SessionId,
    pub(super) phase: Phase,
    /// When the `Lock` command or the last acknowledged renewal was sent. The TTL counts from here.
    renewed_at: Instant,
    attempt: Option<Attempt>,
    /// The time of the grant, until a `Date` command has put it into the log.
    undated: Option<Now>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    /// The `Lock` command is appended, but not yet applied.
    Sent,
    /// The session is in the queue, and is renewed while it waits.
    Queued,
    /// The session's turn came at this time, but the caller has not been told yet.
    First(Instant),
    /// The lock is held on the leader's word alone, while this member's keyspace catches up after a restart.
    Resumed,
    /// The caller may work.
    Held,
    /// The caller has been told to stop its work. This is final.
    Lost,
}

impl Ticket {
    pub(super) fn new(id: SessionId, phase: Phase, renewed_at: Instant) -> Self {
        Self { id, phase, renewed_at, attempt: None, undated: None }
    }

    /// Takes the leader's acknowledgement of a renewal that was `sent` at this time.
    pub(super) fn handle_renewed(&mut self, sent: Instant, ttl: Duration, now: Instant) -> Option<LockEvent> {
        let is_held = matches!(self.phase, Phase::Held | Phase::Resumed);
        // An answer that is repeated or overtaken must not shorten the hold. Nor is a hold revived once its time has
        // run out, because the caller goes by that time and may be stopping its work.
        if sent <= self.renewed_at || (is_held && self.renewed_at + ttl <= now) {
            return None;
        }
        self.renewed_at = sent;
        self.attempt = None;
        if is_held { Some(LockEvent::Extended(sent + ttl)) } else { None }
    }

    /// Takes the leader's answer that the session has ended. Only a resumed hold needs it, because in all other phases
    /// the keyspace shows the end.
    pub(super) fn handle_ended(&mut self) -> Option<LockEvent> {
        if self.phase == Phase::Resumed { self.lose() } else { None }
    }

    /// Follows the session in the keyspace, and renews it. Returns what the caller must be told.
    pub(super) fn advance(&mut self, ttl: Duration, renewals: &mut Renewals, cx: &mut Context) -> Option<LockEvent> {
        let before = self.phase;
        let event = self.advance_phase(ttl, cx);
        // A poll takes one step, and the next one may be possible already.
        if self.phase != before {
            cx.note_work();
        }
        // A session that is not in the log yet cannot be renewed, and that of a lost hold is left to expire.
        let is_live = !matches!(self.phase, Phase::Sent | Phase::Lost);
        if is_live && cx.is_due_or_wake(self.renewed_at + ttl / RENEWALS) {
            renewals.renew(self.id, SessionKind::Lock, &mut self.attempt, cx);
        }
        if let Some(granted) = self.undated
            && cx.is_due_or_wake(granted.instant + DATE_AFTER)
        {
            let entry = cx.submit(|| Command::Date(self.id, granted.wall.as_millis()));
            if entry.is_some() {
                self.undated = None;
            }
        }
        event
    }

    /// Returns true if the caller's work may have begun.
    pub(super) fn is_granted(&self) -> bool {
        matches!(self.phase, Phase::Resumed | Phase::Held | Phase::Lost)
    }

    /// Returns true if a waiter needs another session, because its own has ended, was withdrawn, or dates from before a
    /// takeover.
    pub(super) fn is_void(&self, cx: &mut Context) -> bool {
        // Giving up a ticket releases its session, which is not safe while the work may be running.
        if self.is_granted() {
            return false;
        }
        let Some(session) = cx.keyspace.session(self.id) else {
            // A session that was seen before has ended. One whose `Lock` is only sent gets some time to appear.
            return self.phase != Phase::Sent || cx.is_due_or_wake(self.renewed_at + QUEUE_TIMEOUT);
        };
        // A takeover, which gives up lost voters, begins a new history. A token of the old history would be below those
        // of the new one, and a session of the old history may have got the lock there too, with another token.
        session.token().is_some_and(|token| cx.predates_takeover(token) || handle::predates(self.id, token))
    }

    /// Moves to the next phase if the keyspace or the time calls for it.
    fn advance_phase(&mut self, ttl: Duration, cx: &mut Context) -> Option<LockEvent> {
        // A copy of the keyspace that has diverged from the leader's history proves nothing.
        let session = if cx.applied.is_some() { cx.keyspace.session(self.id) } else { None };
        let token = session.and_then(Session::token);
        let until = self.renewed_at + ttl;
        match self.phase {
            Phase::Sent if session.is_some() => self.phase = Phase::Queued,
            Phase::Queued if token.is_some() => self.phase = Phase::First(cx.now.instant),
            Phase::First(since) => {
                let token = token?;
                // After a pause the last renewal may be old, and the caller would lose the lock as soon as it had begun
                // its work. It then waits for another. Regular renewals, four in a TTL, are recent enough. The caller
                // also waits if the TTL of the last renewal has already run out.
                let is_recent = since <= self.renewed_at + ttl / 3;
                if is_recent && !cx.is_due_or_wake(until) {
                    self.undated = Some(cx.now);
                    self.phase = Phase::Held;
                    return Some(LockEvent::Granted(token, until));
                }
            }
            Phase::Held | Phase::Resumed if cx.is_due_or_wake(until) => return self.lose(),
            // The session has expired or is revoked. A resumed one may just not have reached this keyspace yet.
            Phase::Held if token.is_none() => return self.lose(),
            Phase::Resumed if token.is_some() => self.phase = Phase::Held,
            _ => {}
        }
        None
    }

    fn lose(&mut self) -> Option<LockEvent> {
        self.phase = Phase::Lost;
        Some(LockEvent::Lost)
    }
}
