//! Asks the leader for something, and goes on asking through changes of leader until there is an answer.
//!
//! Only the leader can rename a user, remove a member or run a *program's request*: a [`Request::Named`], for which the
//! application has registered a handler. Suppose that member b sends such a request to the leader a:
//!
//! - Normally a runs it and answers (`serving.rs`). b gives the answer to its application (`outcome.rs`).
//! - If the link breaks, b asks again under the same number. a recognises the number, and does not run the request a
//!   second time (`replies.rs`).
//! - If a cannot act, for example because it has no quorum, it *refuses*: it answers that it has not begun the request.
//!   b asks again a moment later.
//! - If c becomes the leader, b asks c. c cannot know what a has done, so the request may run twice.
//! - After five seconds without an answer, b gives up.
//!
//! This file is the asking side. Its most important rule concerns the errors `NoQuorum` and `Busy`. They promise that
//! nothing was done, so a program repeats the request without further thought. They are therefore reported only if
//! every attempt was refused. If a ran the request and died before it could answer, a refusal by c proves nothing.

mod outcome;
mod replies;
mod serving;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::PeerId;

use self::outcome::Failure;
pub(super) use self::replies::{Asked, Replies};
pub use self::serving::Done;
pub(super) use self::serving::{answer, serve};
use super::context::Context;
use super::output::Output;
use crate::calc;
use crate::message::{Request, Response, Unserved};

/// How long a request waits for an answer, over all attempts and all leaders.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// The most requests that wait for an answer, which bounds their memory. One more fails as if there were no leader.
const MAX_PENDING: usize = 1024;

/// The pause before a leader that has refused a request is asked again.
const RESEND_INTERVAL: Duration = Duration::from_millis(250);

/// How long a program's request waits for the former leader's answer before it goes to the new leader. A leader answers
/// before it hands over, but the news of its successor travels over another link, and may arrive first. Without this
/// wait, an orderly handover could make the request run twice.
const LATE_ANSWER: Duration = Duration::from_millis(250);

/// This member's own requests that have no answer yet, by their numbers.
#[derive(Clone, Debug, Default)]
pub(super) struct Requests {
    pending: BTreeMap<u64, Pending>,
}

impl Requests {
    /// Takes a request of the application. It fails at once if it asks for the value of an invalid arithmetic
    /// expression, or if too many are waiting.
    pub(super) fn ask(&mut self, id: u64, request: Request, cx: &mut Context) {
        if let Request::Calc(expression) = &request
            && let Err(error) = calc::check(expression)
        {
            return cx.outbox.push(Output::Calculated(id, Err(error.into())));
        }
        if self.pending.len() >= MAX_PENDING {
            return cx.outbox.push(outcome::of_failure(id, request, Failure::Unanswered));
        }
        if let Request::Rename { user, .. } = request {
            self.supersede_renames_of(user);
        }
        self.pending.insert(id, Pending::new(request, cx.now.instant));
    }

    /// Returns the requests, with their numbers, that the caller must now send to the present leader. The caller asks
    /// only while this peer is a member, because a leader ignores the requests of others.
    pub(super) fn for_leader(&mut self, leader: PeerId, now: Instant) -> Vec<(u64, Request)> {
        let mut due = Vec::new();
        for (id, pending) in &mut self.pending {
            // A superseded request is still sent once, so that it can get its answer, but it is never repeated.
            let may_send = !pending.is_superseded || pending.receivers.is_empty();
            if pending.sent_to == Some(leader) || !may_send {
                continue;
            }
            let awaits_former_leader = pending.running_at.is_some_and(|former| former != leader);
            if awaits_former_leader {
                pending.late_answer_until.get_or_insert(now + LATE_ANSWER);
                continue;
            }
            pending.note_attempt(leader);
            due.push((*id, pending.request.clone()));
        }
        due
    }

    /// Notes that messages to or from a peer may be lost. Its answers are not awaited any longer, and if it leads, it
    /// gets its requests again.
    pub(super) fn handle_lost(&mut self, peer: PeerId) {
        for pending in self.pending.values_mut() {
            pending.sent_to.take_if(|leader| *leader == peer);
            pending.running_at.take_if(|leader| *leader == peer);
        }
    }

    /// Makes all requests due again after an election. That is needed even if the leader is the peer that was asked,
    /// because a peer ignores the requests that arrive while it does not lead.
    pub(super) fn ask_again(&mut self) {
        self.pending.values_mut().for_each(|pending| pending.sent_to = None);
    }

    /// Handles an answer or a refusal.
    pub(super) fn handle_response(&mut self, from: PeerId, id: u64, response: Response, cx: &mut Context) {
        let Some(pending) = self.pending.get_mut(&id) else { return };
        // A former leader's answer is as good as the present one's, but a peer that was never asked has none to give.
        if !pending.receivers.contains(&from) {
            return;
        }
        let must_retry = match response {
            // The leader has no quorum or is handing over. Either may be over soon. A removal that the leader cannot
            // safely make at present gets this response too.
            Response::Done(Err(Unserved::NoQuorum)) => {
                pending.note_refusal(from);
                true
            }
            // The leader is running too many handlers. The error `Busy` would say that nothing was done, which may be
            // false after an earlier attempt.
            Response::Done(Err(Unserved::Busy)) => {
                pending.note_refusal(from);
                !pending.is_refused_by_all()
            }
            _ => false,
        };
        if must_retry {
            pending.schedule_retry(cx.now.instant);
        } else if let Some(answered) = self.pending.remove(&id) {
            cx.outbox.push(outcome::of_response(id, answered.request, response));
        }
    }

    /// Ends the pauses that are over, and gives up the requests that nobody answered in time.
    pub(super) fn handle_timeout(&mut self, cx: &mut Context) {
        let now = cx.now.instant;
        self.pending.values_mut().for_each(|pending| pending.end_pauses(now));
        let expired = self.pending.iter().filter(|(_, pending)| pending.deadline <= now).map(|(id, _)| *id);
        for id in expired.collect::<Vec<_>>() {
            let Some(pending) = self.pending.remove(&id) else { continue };
            let has_fixed_voters = cx.timeline.history().log().fixed_voters().is_some();
            let failure = match pending.request {
                Request::Remove(_) if has_fixed_voters => Failure::Unconfirmed,
                _ if pending.is_refused_by_all() => Failure::Refused,
                _ => Failure::Unanswered,
            };
            cx.outbox.push(outcome::of_failure(id, pending.request, failure));
        }
    }

    pub(super) fn len(&self) -> usize {
        self.pending.len()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let timers = |pending: &Pending| [pending.retry_at, pending.late_answer_until, Some(pending.deadline)];
        self.pending.values().flat_map(timers).flatten().min()
    }

    /// Stops repeating a user's earlier requests for a name. If Ana asks for "ann" and then for "anna", a repeat of the
    /// first request could arrive last, and undo the second.
    fn supersede_renames_of(&mut self, renamed: PeerId) {
        for pending in self.pending.values_mut() {
            pending.is_superseded |= matches!(pending.request, Request::Rename { user, .. } if user == renamed);
        }
    }
}

/// A request that waits for its answer.
#[derive(Clone, Debug)]
struct Pending {
    request: Request,
    deadline: Instant,
    /// The leader that got the latest attempt. Clearing this makes the request due again.
    sent_to: Option<PeerId>,
    /// All leaders that were sent the request. Each of them may answer.
    receivers: BTreeSet<PeerId>,
    /// The end of the pause after a refusal.
    retry_at: Option<Instant>,
    /// For a program's request: the number of attempts that were not refused. Any of them may have run.
    unrefused_attempts: usize,
    /// For a program's request: the leader that may be running it, as long as its answer can still arrive.
    running_at: Option<PeerId>,
    /// The end of the wait for the answer of `running_at`, once that leader has a successor.
    late_answer_until: Option<Instant>,
    /// For a rename: true if the user has since asked for yet another name.
    is_superseded: bool,
}

impl Pending {
    fn new(request: Request, now: Instant) -> Self {
        Self {
            request,
            deadline: now + REPLY_TIMEOUT,
            sent_to: None,
            receivers: BTreeSet::new(),
            retry_at: None,
            unrefused_attempts: 0,
            running_at: None,
            late_answer_until: None,
            is_superseded: false,
        }
    }

    /// Notes that the request is being sent to a leader.
    fn note_attempt(&mut self, leader: PeerId) {
        self.sent_to = Some(leader);
        self.receivers.insert(leader);
        if let Request::Named { .. } = self.request {
            // Until this leader refuses the request, it must be assumed to run it.
            self.running_at = Some(leader);
            self.unrefused_attempts += 1;
            self.late_answer_until = None;
            self.retry_at = None;
        }
    }

    /// Notes that a leader has not begun the request. That accounts for one attempt, and says nothing of the others.
    fn note_refusal(&mut self, leader: PeerId) {
        self.running_at.take_if(|running_at| *running_at == leader);
        self.unrefused_attempts = self.unrefused_attempts.saturating_sub(1);
    }

    fn schedule_retry(&mut self, now: Instant) {
        // The refusal of an attempt just before the deadline would come too late. The request would then fail with
        // "it may have run", although without that attempt it is certain that nothing was done.
        let retry_at = now + RESEND_INTERVAL;
        if retry_at + RESEND_INTERVAL < self.deadline {
            self.retry_at = Some(retry_at);
        }
    }

    /// Lets the request go out again if it has waited long enough after a refusal, or for a former leader.
    fn end_pauses(&mut self, now: Instant) {
        if self.retry_at.is_some_and(|at| at <= now) {
            self.retry_at = None;
            self.sent_to = None;
        }
        if self.late_answer_until.is_some_and(|until| until <= now) {
            self.late_answer_until = None;
            self.running_at = None;
        }
    }

    /// Returns true if a program's request was sent at least once, and no leader can have run it. For other requests
    /// the result means nothing, since their attempts are not counted and their errors do not depend on it.
    fn is_refused_by_all(&self) -> bool {
        !self.receivers.is_empty() && self.unrefused_attempts == 0
    }
}
