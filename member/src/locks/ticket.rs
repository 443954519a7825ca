//! The session of one caller, from the queue of its lock to the end of its hold.

use std::time::{Duration, Instant};

use group::Now;
use keyspace::{Command, Session, SessionId};

use super::context::Context;
use super::handle;
use super::renewals::{Attempt, Renewals};
use crate::response::LockEvent;

/// The number of renewals in one TTL. So a change of leader has more than half the TTL, whenever it begins.
const RENEWALS: u32 = 4;

/// The time after which a caller that is not in the queue yet gives up if it does not wait, and otherwise asks again. The
/// outcome of its entry is lost if a snapshot covers that.
pub(super) const QUEUE_TIMEOUT: Duration = Duration::from_secs(10);

/// The age at which a hold's start is logged for `folkmoot locks`. A shorter hold is spared that entry.
const DATE_AFTER: Duration = Duration::from_millis(100);

/// A waiter whose session expires takes another ticket.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ticket {
    pub(super) id: SessionId,
    pub(super) phase: Phase,
    /// When its creation or its last acknowledged renewal was sent.
    renewed_at: Instant,
    attempt: Attempt,
    /// The time of the grant, until that is logged.
    undated: Option<Now>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Phase {
    Sent,
    Queued,
    /// Its turn came at this time. If its last renewal is old, as after a pause, the caller waits for another.
    First(Instant),
    /// It is held on the leader's word alone, while this member's keyspace catches up after a restart.
    Resumed,
    Held,
    /// The caller is stopping its work.
    Lost,
}

impl Ticket {
    pub(super) fn new(id: SessionId, phase: Phase, renewed_at: Instant) -> Self {
        Self { id, phase, renewed_at, attempt: None, undated: None }
    }

    /// Takes the time at which an acknowledged renewal was sent.
    pub(super) fn handle_renewed(&mut self, sent: Instant, ttl: Duration, now: Instant) -> Option<LockEvent> {
        let is_held = matches!(self.phase, Phase::Held | Phase::Resumed);
        if sent <= self.renewed_at || is_held && self.renewed_at + ttl <= now {
            return None;
        }
        self.renewed_at = sent;
        self.attempt = None;
        is_held.then_some(LockEvent::Extended(sent + ttl))
    }

    /// Takes the leader's answer that the session has ended. In all other phases, the log tells.
    pub(super) fn handle_ended(&mut self) -> Option<LockEvent> {
        (self.phase == Phase::Resumed).then(|| {
            self.phase = Phase::Lost;
            LockEvent::Lost
        })
    }

    /// Follows the session, and renews it. Returns what the caller must know.
    pub(super) fn advance(
        &mut self,
        ttl: Duration,
        renewals: &mut Renewals,
        cx: &mut Context<'_>,
    ) -> Option<LockEvent> {
        let session = cx.keyspace.session(self.id).filter(|_| cx.applied.is_some());
        let until = self.renewed_at + ttl;
        let (phase, event) = match (self.phase, session.and_then(Session::token)) {
            (Phase::Sent, _) if session.is_some() => (Phase::Queued, None),
            (Phase::Queued, Some(_)) => (Phase::First(cx.now.instant), None),
            (Phase::First(since), Some(token)) if since <= self.renewed_at + ttl / 3 && !cx.is_due(until) => {
                self.undated = Some(cx.now);
                (Phase::Held, Some(LockEvent::Granted(token, until)))
            }
            (Phase::Held | Phase::Resumed, _) if cx.is_due(until) => (Phase::Lost, Some(LockEvent::Lost)),
            (Phase::Held, None) => (Phase::Lost, Some(LockEvent::Lost)),
            (Phase::Resumed, Some(_)) => (Phase::Held, None),
            (phase, _) => (phase, None),
        };
        if std::mem::replace(&mut self.phase, phase) != phase {
            cx.note_work();
        }
        if !matches!(phase, Phase::Sent | Phase::Lost) && cx.is_due(self.renewed_at + ttl / RENEWALS) {
            renewals.renew(self.id, false, &mut self.attempt, cx);
        }
        self.undated.take_if(|Now { instant, wall }| {
            cx.is_due(*instant + DATE_AFTER) && cx.submit(|| Command::Date(self.id, wall.as_millis())).is_some()
        });
        event
    }

    /// Returns true if the caller's work may have begun.
    pub(super) fn is_granted(&self) -> bool {
        matches!(self.phase, Phase::Resumed | Phase::Held | Phase::Lost)
    }

    /// Returns true if a waiter needs another session: its own has ended, or dates from before a takeover.
    pub(super) fn is_void(&self, cx: &mut Context<'_>) -> bool {
        match (self.phase, cx.keyspace.session(self.id)) {
            _ if self.is_granted() => false,
            (Phase::Sent, None) => cx.is_due(self.renewed_at + QUEUE_TIMEOUT),
            (_, None) => true,
            (_, Some(session)) => {
                session.token().is_some_and(|token| cx.predates_takeover(token) || handle::predates(self.id, token))
            }
        }
    }
}
