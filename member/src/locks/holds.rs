//! The named locks that this member's callers hold or wait for. Each has a session in the lock's queue, and renews it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::service::Level;
use group::{Ended, Group, Now};
use keyspace::reserve::Crowd;
use keyspace::{Command, MAX_SESSIONS, MAX_TTL, Outcome, Refusal, Session, SessionId, Terms};
use tracing::info;

use super::context::{Context, REQUEST_TIMEOUT};
use super::handle;
use super::renewals::{Attempt, Renewals};
use super::ticket::{Phase, QUEUE_TIMEOUT, Ticket};
use crate::guards::fence_text;
use crate::output::{Outbox, Output};
use crate::response::{LockError, LockEvent};

/// The default TTL is at least so many of the group's timeouts, or a pause that the group sits out would end every lock.
const TTL_TIMEOUTS: u32 = 3;

/// The most holds that wait to be resumed, and the most that wait to be released. No group has as many sessions.
const MAX_RETURNING: usize = 2 * MAX_SESSIONS;

/// The terms on which a named lock is held.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct LockOptions {
    /// How long it lasts without a renewal: from 1 s to 24 h, by default 5 s.
    pub ttl: Duration,
    /// How long the work may take to stop after that, for which a successor waits: up to 60 s, by default 2 s.
    pub stop_after: Duration,
    /// False to fail if somebody holds it. By default the caller waits its turn.
    pub waits: bool,
}

#[derive(Clone, Debug)]
pub(crate) struct Holds {
    holds: BTreeMap<u64, Hold>,
    resuming: BTreeMap<SessionId, Resumption>,
    /// The sessions whose `Unlock` waits for a quorum or for room.
    unwanted: Vec<SessionId>,
    /// The releases that wait for their confirmation, each with its request and deadline.
    releases: BTreeMap<SessionId, (u64, Instant)>,
    /// A random number for this run, and a counter.
    last_id: (u64, u64),
    /// True once the waiters that an earlier run of this member left behind are out of their queues.
    has_swept: bool,
    is_leaving: bool,
}

#[derive(Clone, Debug)]
struct Hold {
    terms: Terms,
    waits: bool,
    asked_at: Instant,
    ticket: Option<Ticket>,
}

/// A caller that has come back with its handle, and waits for the leader to renew that session.
#[derive(Clone, Debug)]
struct Resumption {
    request: u64,
    asked_at: Instant,
    attempt: Attempt,
}

impl Default for LockOptions {
    fn default() -> Self {
        Self { ttl: Duration::from_secs(5), stop_after: Duration::from_secs(2), waits: true }
    }
}

impl LockOptions {
    /// Returns the defaults for a group: the TTL grows to three of its timeouts.
    pub fn for_group(group: &Group) -> Self {
        let usual = Self::default();
        Self { ttl: (group.patience() * TTL_TIMEOUTS).clamp(usual.ttl, MAX_TTL), ..usual }
    }

    /// Returns the terms of the session with which a member holds a lock.
    ///
    /// # Errors
    ///
    /// The lock's name is not usable, or a time is out of range.
    pub fn terms(self, name: &str, member: &str) -> Result<Terms, Refusal> {
        let terms = Terms { name: name.into(), member: member.into(), ttl: self.ttl, delay: self.stop_after };
        terms.check_for_lock().map(|()| terms)
    }
}

impl Holds {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            holds: BTreeMap::new(),
            resuming: BTreeMap::new(),
            unwanted: Vec::new(),
            releases: BTreeMap::new(),
            last_id: (seed, 0),
            has_swept: false,
            is_leaving: false,
        }
    }

    pub(crate) fn add(&mut self, request: u64, terms: Terms, waits: bool, now: Instant) -> Result<(), LockError> {
        if self.is_leaving {
            return Err(Ended.into());
        }
        let names = self.holds.values().map(|hold| ((), &hold.terms.name));
        if !Crowd::count(names, &(), &&terms.name).has_room(MAX_SESSIONS) {
            return Err(Refusal::SessionsFull.into());
        }
        self.holds.insert(request, Hold { terms, waits, asked_at: now, ticket: None });
        Ok(())
    }

    pub(crate) fn resume(&mut self, request: u64, id: SessionId, now: Instant) -> Result<(), LockError> {
        if self.is_leaving {
            Err(Ended.into())
        } else if self.unwanted.contains(&id) || self.releases.contains_key(&id) {
            Err(LockError::StaleHandle)
        } else if self.is_in_use(id) {
            Err(LockError::InUse)
        } else if self.resuming.len() >= MAX_RETURNING {
            Err(LockError::Busy)
        } else {
            self.resuming.insert(id, Resumption { request, asked_at: now, attempt: None });
            Ok(())
        }
    }

    pub(crate) fn release(&mut self, request: u64, outbox: &mut Outbox, now: Instant) {
        let resuming = self.resuming.iter().find(|(_, it)| it.request == request).map(|(id, _)| *id);
        let held = self.holds.get(&request).map(|hold| hold.ticket.map(|ticket| ticket.id));
        self.abandon(request);
        match resuming.or(held.flatten()) {
            Some(id) => self.unlock(request, id, outbox, now),
            None => outbox.extend(held.map(|_| Output::Lock(request, LockEvent::Released(true)))),
        }
    }

    pub(crate) fn release_earlier(&mut self, request: u64, id: SessionId, outbox: &mut Outbox, now: Instant) {
        if self.is_in_use(id) || self.unwanted.len() >= MAX_RETURNING {
            outbox.push_back(Output::Lock(request, LockEvent::Released(false)));
        } else {
            self.unlock(request, id, outbox, now);
        }
    }

    pub(crate) fn abandon(&mut self, request: u64) {
        self.holds.remove(&request);
        self.resuming.retain(|_, resumption| resumption.request != request);
    }

    /// Takes the waiters out of their queues. The holders' work may outlast the member, so their sessions stay.
    pub(crate) fn leave(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) {
        self.is_leaving = true;
        self.holds.retain(|request, hold| {
            let is_granted = hold.ticket.is_some_and(|ticket| ticket.is_granted());
            if !is_granted {
                self.unwanted.extend(hold.ticket.map(|ticket| ticket.id));
                outbox.push_back(Output::Lock(*request, LockEvent::Failed(Ended.into())));
            }
            is_granted
        });
        self.unwanted.retain(|id| group.append_command(&Command::Unlock(*id).encode(), now).is_err());
    }

    pub(super) fn handle_queued(&mut self, id: SessionId, outcome: Outcome, outbox: &mut Outbox) {
        match (self.find(id).filter(|(_, ticket, _)| ticket.phase == Phase::Sent), outcome) {
            (Some((request, ..)), Outcome::Refused(refusal)) => {
                if let Some(hold) = self.holds.remove(&request) {
                    info!(lock = hold.terms.name, reason = refusal.to_string(), "a lock is refused");
                }
                outbox.push_back(Output::Lock(request, LockEvent::Failed(refusal.into())));
            }
            (Some((_, ticket, _)), _) => ticket.phase = Phase::Queued,
            (None, _) => {}
        }
    }

    pub(super) fn handle_unlocked(&mut self, id: SessionId, outbox: &mut Outbox) {
        outbox.extend(self.releases.remove(&id).map(|(request, _)| Output::Lock(request, LockEvent::Released(true))));
    }

    /// Takes the leader's answer to a renewal that was `sent` at this time: the session, unless it has ended.
    pub(super) fn handle_renewed(
        &mut self,
        id: SessionId,
        session: Option<Session>,
        sent: Instant,
        cx: &mut Context<'_>,
    ) {
        if let Some((request, ticket, ttl)) = self.find(id) {
            let event = match session {
                Some(_) => ticket.handle_renewed(sent, ttl, cx.now.instant),
                None => ticket.handle_ended(),
            };
            if event == Some(LockEvent::Lost) {
                self.holds[&request].log_loss("the leader says that its session has ended");
            }
            return cx.outbox.extend(event.map(|event| Output::Lock(request, event)));
        }
        let Some(&Resumption { request, asked_at, .. }) = self.resuming.get(&id) else { return };
        // Only its own member can tell that nobody else is using a handle.
        let own = session.filter(|session| session.terms.member == cx.group.name().as_str());
        let event = match own.and_then(|session| Some((session.token()?, session.terms))) {
            _ if sent < asked_at => return,
            Some((_, terms)) if sent + terms.ttl <= cx.now.instant => return,
            Some((token, _)) if cx.is_renumbered(token) || handle::predates(id, token) => {
                LockEvent::Failed(LockError::StaleHandle)
            }
            Some((token, terms)) => {
                info!(lock = terms.name, holder = terms.member, fence = fence_text(token), "a lock is resumed");
                let until = sent + terms.ttl;
                let ticket = Some(Ticket::new(id, Phase::Resumed, sent));
                self.holds.insert(request, Hold { terms, waits: true, asked_at, ticket });
                LockEvent::Granted(token, until)
            }
            None => LockEvent::Failed(LockError::StaleHandle),
        };
        self.resuming.remove(&id);
        cx.outbox.push_back(Output::Lock(request, event));
    }

    pub(super) fn poll(&mut self, renewals: &mut Renewals, cx: &mut Context<'_>) {
        self.has_swept = self.has_swept || self.sweep(cx);
        let Self { holds, resuming, unwanted, releases, last_id, .. } = self;
        resuming.retain(|id, Resumption { request, asked_at, attempt }| {
            if cx.is_due(*asked_at + QUEUE_TIMEOUT) {
                cx.outbox.push_back(Output::Lock(*request, LockEvent::Failed(cx.obstacle())));
                return false;
            }
            if cx.leaders_lineage().is_some() {
                renewals.renew(*id, false, attempt, cx);
            }
            true
        });
        // Releases go first, so that a caller who locks again does not find itself in the way.
        unwanted.retain(|id| cx.submit(|| Command::Unlock(*id)).is_none());
        holds.retain(|request, hold| {
            let failure = hold.failure(cx);
            if let Some(failure) = &failure {
                info!(lock = hold.terms.name, reason = failure.to_string(), "a lock is refused");
            }
            if let Some(ticket) = hold.ticket.take_if(|ticket| failure.is_some() || ticket.is_void(cx)) {
                unwanted.push(ticket.id);
                cx.note_work();
            } else if let Some(ticket) = &mut hold.ticket {
                let event = ticket.advance(hold.terms.ttl, renewals, cx);
                if event == Some(LockEvent::Lost) {
                    let has_ended = cx.keyspace.session(ticket.id).is_none();
                    hold.log_loss(if has_ended { "it has expired or is revoked" } else { "it could not be renewed" });
                }
                cx.outbox.extend(event.map(|event| Output::Lock(*request, event)));
            } else if failure.is_none() {
                last_id.1 += 1;
                hold.enqueue(last_id.0, last_id.1, cx);
            }
            failure.map(|failure| cx.outbox.push_back(Output::Lock(*request, LockEvent::Failed(failure)))).is_none()
        });
        releases.retain(|_, (request, deadline)| {
            let is_overdue = cx.is_due(*deadline);
            cx.outbox.extend(is_overdue.then_some(Output::Lock(*request, LockEvent::Released(false))));
            !is_overdue
        });
    }

    /// Returns the session and the terms of a hold that has been granted.
    pub(crate) fn granted(&self, request: u64) -> Option<(SessionId, &Terms)> {
        let hold = self.holds.get(&request)?;
        Some((hold.ticket.filter(Ticket::is_granted)?.id, &hold.terms))
    }

    /// Dequeues this member's waiters that have no caller, each of which would block its lock for a TTL. Returns true
    /// once that is done.
    fn sweep(&mut self, cx: &mut Context<'_>) -> bool {
        let is_current = cx.applied >= Some(cx.group.confirmed()) && cx.group.level() >= Level::THREE;
        if !is_current || cx.group.readiness(cx.now.instant).is_err() {
            return false;
        }
        let me = cx.group.name().clone();
        let waiters = cx.keyspace.sessions().filter(|session| !session.is_client() && session.token().is_none());
        waiters
            .filter(|waiter| waiter.terms.member == me.as_str() && !self.is_in_use(waiter.id))
            .all(|waiter| cx.submit(|| Command::Dequeue(waiter.id)).is_some())
    }

    fn unlock(&mut self, request: u64, id: SessionId, outbox: &mut Outbox, now: Instant) {
        if !self.unwanted.contains(&id) {
            self.unwanted.push(id);
        }
        if let Some((earlier, _)) = self.releases.insert(id, (request, now + REQUEST_TIMEOUT)) {
            outbox.push_back(Output::Lock(earlier, LockEvent::Released(false)));
        }
    }

    fn is_in_use(&mut self, id: SessionId) -> bool {
        self.resuming.contains_key(&id) || self.find(id).is_some()
    }

    /// Returns the request, the ticket and the TTL of a session.
    fn find(&mut self, id: SessionId) -> Option<(u64, &mut Ticket, Duration)> {
        self.holds.iter_mut().find_map(|(request, hold)| {
            Some((*request, hold.ticket.as_mut().filter(|ticket| ticket.id == id)?, hold.terms.ttl))
        })
    }
}

impl Hold {
    fn log_loss(&self, reason: &str) {
        info!(lock = self.terms.name, holder = self.terms.member, reason, "a lock is lost");
    }

    /// Returns why the caller should wait no longer. One that waits for the lock also waits for a quorum.
    fn failure(&self, cx: &mut Context<'_>) -> Option<LockError> {
        match self.ticket {
            Some(ticket) if ticket.is_granted() => None,
            _ if !self.waits && cx.is_due(self.asked_at + QUEUE_TIMEOUT) => Some(cx.obstacle()),
            None if cx.is_due(self.asked_at + REQUEST_TIMEOUT) && cx.group.readiness(cx.now.instant).is_ok() => {
                Some(cx.obstacle()).filter(|obstacle| *obstacle != LockError::NoQuorum)
            }
            _ => None,
        }
    }

    /// Joins the queue once the present history has a watcher, from which the token takes its first part.
    fn enqueue(&mut self, seed: u64, counter: u64, cx: &mut Context<'_>) {
        if let Some(watcher) = cx.keyspace.watcher().filter(|watcher| !cx.predates_takeover(*watcher)) {
            let id = handle::create(seed, counter, watcher);
            let sent = cx.submit(|| Command::Lock { id, terms: self.terms.clone(), waits: self.waits });
            self.ticket = sent.map(|_| Ticket::new(id, Phase::Sent, cx.now.instant));
        }
    }
}
