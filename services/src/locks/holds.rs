//! Keeps track of the named locks that this member's callers hold or wait for.
//!
//! Suppose that a script on host a asks for the lock `mail`. Its request becomes a *hold*, which goes through these
//! steps. The caller hears of each through a [`LockEvent`] with the number of its request.
//!
//! 1. The hold appends a `Lock` command to the replicated log. That creates a session in the lock's queue, which ends
//!    unless it is renewed within its time to live (TTL).
//! 2. A [`Ticket`] follows that session, renews it, and says when the lock is granted or lost. If the session ends
//!    while the caller still waits, the hold takes another ticket.
//! 3. Once the script's work has stopped, it releases the lock, and an `Unlock` command ends the session. If the work
//!    may still be running, the hold is *abandoned* instead, and the session is left to expire.
//!
//! If a's member restarts meanwhile, it forgets its holds, but the session lives on in the replicated keyspace. The
//! script can then *resume* the hold by showing its *handle*, which is the session's id. See decision 33 in
//! `docs/decisions`.
//!
//! A fencing token names the history in which it was granted. That matters when the group goes on without lost voters,
//! because such a takeover begins a new history.

use std::collections::BTreeMap;
use std::time::Instant;

use group::{Ended, Group, Now};
use tracing::info;

use super::absent::{self, Orphans};
use super::context::{Context, REQUEST_TIMEOUT};
use super::handle;
use super::options::IfHeld;
use super::renewals::{Attempt, Renewals, SessionKind};
use super::ticket::{Phase, QUEUE_TIMEOUT, Ticket};
use crate::guards::fence_text;
use crate::keyspace::reserve::Crowd;
use crate::keyspace::{Command, MAX_SESSIONS, Outcome, Refusal, Session, SessionId, Terms};
use crate::output::response::{LockError, LockEvent};
use crate::output::{Outbox, Output, ServiceAction};

const LOG_TARGET: &str = "member::locks::holds";

/// The most handles that wait to be resumed, and the most that wait to be released. It bounds what callers with made-up
/// handles can pile up, and is well above the limit on a group's sessions.
const MAX_RETURNING: usize = 2 * MAX_SESSIONS;

/// The holds of all callers of this member.
#[derive(Clone, Debug, Default)]
pub struct Holds {
    /// The holds by the number of their request.
    holds: BTreeMap<u64, Hold>,
    resuming: BTreeMap<SessionId, Resumption>,
    /// The sessions whose `Unlock` has yet to be appended, which needs a quorum and room in the backlog of unconfirmed
    /// entries.
    to_unlock: Vec<SessionId>,
    releases: BTreeMap<SessionId, Release>,
    /// The random number of this run of the member from which the ids of its sessions are derived.
    id_seed: u64,
    /// A counter that makes each of those ids different.
    id_counter: u64,
    /// The waiters that an earlier run of this member left behind.
    orphans: Orphans,
    is_leaving: bool,
}

/// One caller's request for a lock, from the asking to the release.
#[derive(Clone, Debug)]
struct Hold {
    terms: Terms,
    if_held: IfHeld,
    asked_at: Instant,
    /// Its place in the lock's queue, once the `Lock` command has been appended.
    ticket: Option<Ticket>,
}

/// A caller that has come back with its handle, and waits for the leader to renew that session.
#[derive(Clone, Debug)]
struct Resumption {
    request: u64,
    asked_at: Instant,
    attempt: Option<Attempt>,
}

/// A caller that waits to hear that the `Unlock` of its session is confirmed.
#[derive(Clone, Debug)]
struct Release {
    request: u64,
    deadline: Instant,
}

impl Holds {
    pub(super) fn new(seed: u64) -> Self {
        Self { id_seed: seed, ..Self::default() }
    }

    /// Takes a request for a lock. It joins the lock's queue in a later poll.
    pub(crate) fn add(&mut self, request: u64, terms: Terms, if_held: IfHeld, now: Instant) -> Result<(), LockError> {
        if self.is_leaving {
            return Err(Ended.into());
        }
        // The limit has a *reserve*, extra room for names with few holds, so that a crowd which waits for one lock
        // cannot shut out the callers of other locks. All holds are users of the same kind, `()`.
        let names = self.holds.values().map(|hold| ((), &hold.terms.name));
        if !Crowd::count(names, &(), &&terms.name).has_room(MAX_SESSIONS) {
            return Err(Refusal::SessionsFull.into());
        }
        self.holds.insert(request, Hold { terms, if_held, asked_at: now, ticket: None });
        Ok(())
    }

    /// Takes a request to continue the hold with the handle `id`. The leader's answer to a renewal will decide it.
    pub(crate) fn resume(&mut self, request: u64, id: SessionId, now: Instant) -> Result<(), LockError> {
        if self.is_leaving {
            Err(Ended.into())
        } else if self.to_unlock.contains(&id) || self.releases.contains_key(&id) {
            // The leader might still renew the session, but its `Unlock` would then pass the lock on during the work.
            Err(LockError::StaleHandle)
        } else if self.is_in_use(id) {
            // Two callers would work under one lock.
            Err(LockError::InUse)
        } else if self.resuming.len() >= MAX_RETURNING {
            Err(LockError::Busy)
        } else {
            self.resuming.insert(id, Resumption { request, asked_at: now, attempt: None });
            Ok(())
        }
    }

    /// Releases the lock of a request whose work has stopped, or ends its wait.
    pub(crate) fn release(&mut self, request: u64, outbox: &mut Outbox, now: Instant) {
        let resumed = self.resuming.iter().find(|(_, resumption)| resumption.request == request).map(|(id, _)| *id);
        let hold = self.holds.get(&request);
        if let Some(id) = resumed.or(hold.and_then(Hold::session)) {
            self.unlock(request, id, outbox, now);
        } else if hold.is_some() {
            // It is in no queue, so there is nothing to confirm.
            outbox.push_back(Output::App(ServiceAction::Lock(request, LockEvent::Released(true))));
        }
        self.abandon(request);
    }

    /// Releases a lock by its handle, without resuming it first.
    pub(crate) fn release_earlier(&mut self, request: u64, id: SessionId, outbox: &mut Outbox, now: Instant) {
        // If another request uses the session, only that caller knows when its work has stopped.
        if self.is_in_use(id) || self.to_unlock.len() >= MAX_RETURNING {
            outbox.push_back(Output::App(ServiceAction::Lock(request, LockEvent::Released(false))));
        } else {
            self.unlock(request, id, outbox, now);
        }
    }

    /// Forgets a request without ending its session, which expires unless somebody resumes it.
    pub(crate) fn abandon(&mut self, request: u64) {
        self.holds.remove(&request);
        self.resuming.retain(|_, resumption| resumption.request != request);
    }

    /// Withdraws the waiters, because this member leaves. The holders' work may outlast the member, so their sessions
    /// stay.
    pub fn leave(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) {
        self.is_leaving = true;
        self.holds.retain(|request, hold| {
            if !hold.is_granted() {
                // The withdrawal keeps the waiter's place. If its turn has just come, or the withdrawal cannot be
                // appended, the `Unlock` ends its session instead.
                if let Some(withdrawal) = hold.session().and_then(|id| absent::withdrawal(id, group)) {
                    let _ = group.append_command(&withdrawal.encode(), now);
                }
                self.to_unlock.extend(hold.session());
                outbox.push_back(Output::App(ServiceAction::Lock(*request, LockEvent::Failed(Ended.into()))));
            }
            hold.is_granted()
        });
        self.to_unlock.retain(|id| group.append_command(&Command::Unlock(*id).encode(), now).is_err());
    }

    /// Takes the outcome of any member's `Lock` command.
    pub(super) fn handle_queued(&mut self, id: SessionId, outcome: Outcome, outbox: &mut Outbox) {
        let Some((&request, hold)) = self.find(id) else { return };
        let Some(ticket @ Ticket { phase: Phase::Sent, .. }) = &mut hold.ticket else { return };
        if let Outcome::Refused(refusal) = outcome {
            info!(target: LOG_TARGET, lock = hold.terms.name, reason = refusal.to_string(), "a lock is refused");
            self.holds.remove(&request);
            outbox.push_back(Output::App(ServiceAction::Lock(request, LockEvent::Failed(refusal.into()))));
        } else {
            ticket.phase = Phase::Queued;
        }
    }

    /// Notes that any member's `Unlock` command has been applied.
    pub(super) fn handle_unlocked(&mut self, id: SessionId, outbox: &mut Outbox) {
        if let Some(release) = self.releases.remove(&id) {
            outbox.push_back(Output::App(ServiceAction::Lock(release.request, LockEvent::Released(true))));
        }
    }

    /// Takes the leader's answer to a renewal that was `sent` at this time: the session, unless it has ended.
    pub(super) fn handle_renewed(&mut self, id: SessionId, session: Option<Session>, sent: Instant, cx: &mut Context) {
        let Some((&request, hold)) = self.find(id) else { return self.finish_resumption(id, session, sent, cx) };
        let Some(ticket) = &mut hold.ticket else { return };
        let event = match session {
            Some(_) => ticket.handle_renewed(sent, hold.terms.ttl, cx.now.instant),
            None => ticket.handle_ended(),
        };
        if event == Some(LockEvent::Lost) {
            hold.log_loss("the leader says that its session has ended");
        }
        cx.outbox.extend(event.map(|event| Output::App(ServiceAction::Lock(request, event))));
    }

    /// Moves every request on as far as it can go.
    pub(super) fn poll(&mut self, renewals: &mut Renewals, cx: &mut Context) {
        let mut orphans = self.orphans;
        orphans.poll(|id| self.is_in_use(id), cx);
        self.orphans = orphans;
        self.resuming.retain(|id, resumption| {
            if cx.is_due_or_wake(resumption.asked_at + QUEUE_TIMEOUT) {
                cx.outbox
                    .push_back(Output::App(ServiceAction::Lock(resumption.request, LockEvent::Failed(cx.obstacle()))));
                return false;
            }
            // Without the list of the leader's histories, `finish_resumption` could not recognise a changed token.
            if cx.leaders_lineage().is_some() {
                renewals.renew(*id, SessionKind::Lock, &mut resumption.attempt, cx);
            }
            true
        });
        // Releases go first, so that a caller who locks again does not find its own former session in the way.
        self.to_unlock.retain(|id| !absent::submit_end(*id, Command::Unlock(*id), cx));
        self.poll_holds(renewals, cx);
        self.releases.retain(|_, release| {
            let is_overdue = cx.is_due_or_wake(release.deadline);
            if is_overdue {
                cx.outbox.push_back(Output::App(ServiceAction::Lock(release.request, LockEvent::Released(false))));
            }
            !is_overdue
        });
    }

    /// Returns the handle and the terms of a hold that has been granted.
    pub fn granted(&self, request: u64) -> Option<(SessionId, &Terms)> {
        let hold = self.holds.get(&request)?;
        if hold.is_granted() { Some((hold.session()?, &hold.terms)) } else { None }
    }

    /// Ends the holds that have failed, advances the tickets of the others, and gets a ticket for each that has none.
    fn poll_holds(&mut self, renewals: &mut Renewals, cx: &mut Context) {
        self.holds.retain(|request, hold| {
            if let Some(failure) = hold.failure(cx) {
                info!(target: LOG_TARGET, lock = hold.terms.name, reason = failure.to_string(), "a lock is refused");
                // Its `Lock` may still be confirmed, and would then block the lock until the session expires.
                hold.discard_ticket(&mut self.to_unlock, cx);
                cx.outbox.push_back(Output::App(ServiceAction::Lock(*request, LockEvent::Failed(failure))));
                return false;
            }
            let Some(ticket) = &mut hold.ticket else {
                if !self.orphans.are_in_the_way(cx.group) {
                    self.id_counter += 1;
                    hold.enqueue(self.id_seed, self.id_counter, cx);
                }
                return true;
            };
            // A waiter whose session has ended, was withdrawn or dates from before a takeover queues again.
            if ticket.is_void(cx) {
                hold.discard_ticket(&mut self.to_unlock, cx);
                return true;
            }
            let event = ticket.advance(hold.terms.ttl, renewals, cx);
            if event == Some(LockEvent::Lost) {
                let has_ended = cx.keyspace.session(ticket.id).is_none();
                hold.log_loss(if has_ended { "it has expired or is revoked" } else { "it could not be renewed" });
            }
            cx.outbox.extend(event.map(|event| Output::App(ServiceAction::Lock(*request, event))));
            true
        });
    }

    /// Grants or refuses the resumption of a session, given the leader's answer to a renewal that was `sent` then.
    fn finish_resumption(&mut self, id: SessionId, session: Option<Session>, sent: Instant, cx: &mut Context) {
        let Some(&Resumption { request, asked_at, .. }) = self.resuming.get(&id) else { return };
        // The answer to a renewal from before the request may miss a revocation that was confirmed in between.
        if sent < asked_at {
            return;
        }
        let mut event = LockEvent::Failed(LockError::StaleHandle);
        // Only a session's own member can tell that nobody else is using its handle. Only a holder has a fencing token.
        if let Some(session) = session
            && session.terms.member == cx.group.name().as_str()
            && let Some(token) = session.token()
        {
            let until = sent + session.terms.ttl;
            // An answer that has taken a whole TTL gives the caller no time, so it waits for that of a later renewal.
            if until <= cx.now.instant {
                return;
            }
            // The caller goes on with the token that it was given. After a takeover, the session may have another one:
            // either the grant has moved to a later index, or the session was waiting then, and each history has
            // granted it the lock with a token of its own.
            if !cx.is_renumbered(token) && !handle::predates(id, token) {
                let terms = session.terms;
                info!(target: LOG_TARGET, lock = terms.name, holder = terms.member, fence = fence_text(token), "a lock is resumed");
                let ticket = Some(Ticket::new(id, Phase::Resumed, sent));
                self.holds.insert(request, Hold { terms, if_held: IfHeld::Wait, asked_at, ticket });
                event = LockEvent::Granted(token, until);
            }
        }
        self.resuming.remove(&id);
        cx.outbox.push_back(Output::App(ServiceAction::Lock(request, event)));
    }

    /// Ends a session in a later poll, and lets a request wait for the confirmation.
    fn unlock(&mut self, request: u64, id: SessionId, outbox: &mut Outbox, now: Instant) {
        if !self.to_unlock.contains(&id) {
            self.to_unlock.push(id);
        }
        // Only one request can wait for each session, so an earlier one hears that its release is not confirmed yet.
        let displaced = self.releases.insert(id, Release { request, deadline: now + REQUEST_TIMEOUT });
        if let Some(earlier) = displaced {
            outbox.push_back(Output::App(ServiceAction::Lock(earlier.request, LockEvent::Released(false))));
        }
    }

    /// Returns true if a request holds a session, waits with it, or is resuming it.
    fn is_in_use(&self, id: SessionId) -> bool {
        self.resuming.contains_key(&id) || self.holds.values().any(|hold| hold.session() == Some(id))
    }

    /// Returns the entry of `holds` whose ticket has this session.
    fn find(&mut self, id: SessionId) -> Option<(&u64, &mut Hold)> {
        self.holds.iter_mut().find(|(_, hold)| hold.session() == Some(id))
    }
}

impl Hold {
    /// Appends the `Lock` command, if that is possible yet.
    fn enqueue(&mut self, seed: u64, counter: u64, cx: &mut Context) {
        // A fencing token takes its history from the *watcher*, the last leader that has logged that it runs the
        // timers. Until a leader of the present history has done so, a grant would get a token of an earlier one.
        if let Some(watcher) = cx.keyspace.watcher()
            && !cx.predates_takeover(watcher)
        {
            let id = handle::create(seed, counter, watcher);
            // A member is renamed if two groups meet that both have its name. Under the old one, its waiter would count
            // as gone whenever its turn came.
            self.terms.member = cx.group.name().to_string();
            let waits = self.if_held == IfHeld::Wait;
            let sent = cx.submit(|| Command::Lock { id, terms: self.terms.clone(), waits });
            self.ticket = sent.map(|_| Ticket::new(id, Phase::Sent, cx.now.instant));
        }
    }

    /// Gives up a waiter's ticket, and has its session ended in the next poll.
    fn discard_ticket(&mut self, to_unlock: &mut Vec<SessionId>, cx: &mut Context) {
        if let Some(ticket) = self.ticket.take() {
            to_unlock.push(ticket.id);
            cx.note_work();
        }
    }

    /// Returns why the caller should wait no longer, if there is a reason.
    fn failure(&self, cx: &mut Context) -> Option<LockError> {
        if self.is_granted() {
            return None;
        }
        // If the lock is held, the refusal comes as the outcome of `Lock`. This limit is for when no outcome comes.
        if self.if_held == IfHeld::Fail && cx.is_due_or_wake(self.asked_at + QUEUE_TIMEOUT) {
            return Some(cx.obstacle());
        }
        // A caller that waits for the lock also waits for a quorum. But if the group works and the command still cannot
        // be appended, for example because a voter lacks `--locks`, then somebody has to act, so the caller is told.
        let is_stuck = self.ticket.is_none() && cx.is_due_or_wake(self.asked_at + REQUEST_TIMEOUT);
        if is_stuck && cx.group.readiness(cx.now.instant).is_ok() {
            return Some(cx.obstacle()).filter(|obstacle| *obstacle != LockError::NoQuorum);
        }
        None
    }

    fn session(&self) -> Option<SessionId> {
        self.ticket.as_ref().map(|ticket| ticket.id)
    }

    fn is_granted(&self) -> bool {
        self.ticket.as_ref().is_some_and(Ticket::is_granted)
    }

    fn log_loss(&self, reason: &str) {
        info!(target: LOG_TARGET, lock = self.terms.name, holder = self.terms.member, reason, "a lock is lost");
    }
}
