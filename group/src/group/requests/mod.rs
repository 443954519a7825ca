//! Requests to the leader (pure). A peer sends each to the leader, and to every next one, until the deadline.

mod replies;
mod serving;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::PeerId;

pub(super) use self::replies::Replies;
pub use self::serving::Done;
pub(super) use self::serving::{answer, serve};
use super::context::Context;
use super::outbox::Outbox;
use super::output::Output;
use crate::calc;
use crate::error::{AllowError, CalcError, LeaderError, RemoveError, RequestError, UserRefusal};
use crate::message::{Request, Response, Unserved};
use crate::reply::Members;
use crate::roster::Roster;

/// The longest wait for an answer.
const REPLY_TIMEOUT: Duration = Duration::from_secs(5);

/// The most requests that wait for an answer. One more fails as if there were no leader.
const MAX_PENDING: usize = 1024;

/// The pause before a peer asks a leader without a quorum again.
const RESEND_INTERVAL: Duration = Duration::from_millis(250);

/// How long a peer waits for a former leader's answer to a program's request before it asks the new leader. A leader
/// answers before it hands over, but the news of its successor travels over another link, and may arrive first.
const LATE_ANSWER: Duration = Duration::from_millis(250);

#[derive(Clone, Debug)]
struct Pending {
    request: Request,
    deadline: Instant,
    asked: Option<PeerId>,
    /// All leaders that got it: each of them may answer.
    receivers: BTreeSet<PeerId>,
    /// The time at which the peer asks a leader again that could not do it.
    again_at: Option<Instant>,
    /// How often a leader has got this request of a program without refusing it. Each time it may have run it.
    unrefused: usize,
    /// The leader in reach that may be running this request of a program.
    running_at: Option<PeerId>,
    /// The end of the wait for that leader's answer, once it has a successor.
    held_until: Option<Instant>,
    /// True if the user has asked for yet another name. Repeated, this request might undo that one.
    is_superseded: bool,
}

impl Pending {
    /// Returns true if leaders were asked, and none of them can have run the request.
    fn is_refused_by_all(&self) -> bool {
        !self.receivers.is_empty() && self.unrefused == 0
    }
}

/// This peer's own requests that are not answered.
#[derive(Clone, Debug, Default)]
pub(super) struct Requests {
    pending: BTreeMap<u64, Pending>,
}

impl Requests {
    /// Takes a request of the application. It fails at once if it is no expression, or if too many wait.
    pub(super) fn ask(&mut self, id: u64, request: Request, cx: &mut Context) {
        if let Request::Calc(expression) = &request
            && let Err(error) = calc::check(expression)
        {
            return cx.outbox.push(Output::Calculated(id, Err(error.into())));
        }
        if self.pending.len() >= MAX_PENDING {
            return fail(id, request, false, &mut cx.outbox);
        }
        if let Request::Rename { user, .. } = request {
            let is_earlier = |earlier: &Request| matches!(earlier, Request::Rename { user: of, .. } if *of == user);
            let earlier = self.pending.values_mut().filter(|pending| is_earlier(&pending.request));
            earlier.for_each(|pending| pending.is_superseded = true);
        }
        let pending = Pending {
            request,
            deadline: cx.now.instant + REPLY_TIMEOUT,
            asked: None,
            receivers: BTreeSet::new(),
            again_at: None,
            unrefused: 0,
            running_at: None,
            held_until: None,
            is_superseded: false,
        };
        self.pending.insert(id, pending);
    }

    /// Returns the requests that this leader has not received yet.
    pub(super) fn for_leader(&mut self, leader: PeerId, now: Instant) -> Vec<(u64, Request)> {
        let mut due = Vec::new();
        for (id, pending) in &mut self.pending {
            let may_ask = !pending.is_superseded || pending.receivers.is_empty();
            if pending.asked == Some(leader) || !may_ask {
                continue;
            }
            if pending.running_at.is_some_and(|former| former != leader) {
                pending.held_until.get_or_insert(now + LATE_ANSWER);
                continue;
            }
            pending.asked = Some(leader);
            pending.receivers.insert(leader);
            if let Request::Named { .. } = pending.request {
                pending.running_at = Some(leader);
                pending.held_until = None;
                pending.again_at = None;
                pending.unrefused += 1;
            }
            due.push((*id, pending.request.clone()));
        }
        due
    }

    /// Handles the loss of a peer. If it comes back as the leader, it gets its requests again.
    pub(super) fn handle_lost(&mut self, peer: PeerId) {
        for pending in self.pending.values_mut() {
            pending.asked.take_if(|asked| *asked == peer);
            pending.running_at.take_if(|leader| *leader == peer);
        }
    }

    /// Makes all requests due again: another peer leads, or the same one anew. A peer that did not lead kept silent
    /// when asked.
    pub(super) fn ask_again(&mut self) {
        self.pending.values_mut().for_each(|pending| pending.asked = None);
    }

    /// Handles an answer.
    pub(super) fn handle_response(&mut self, from: PeerId, id: u64, response: Response, cx: &mut Context) {
        let pending = self.pending.get_mut(&id).filter(|pending| pending.receivers.contains(&from));
        let Some(pending) = pending else { return };
        let lacks_quorum = matches!(response, Response::Done(Err(Unserved::NoQuorum)));
        let is_busy = matches!(response, Response::Done(Err(Unserved::Busy)));
        if lacks_quorum || is_busy {
            // This leader has not begun the request.
            pending.running_at.take_if(|leader| *leader == from);
            pending.unrefused = pending.unrefused.saturating_sub(1);
        }
        // A leader that has no quorum or is handing over may be asked again. So is a busy one if an earlier leader may have
        // run the request, because the error `Busy` would say that nothing was done.
        if lacks_quorum || (is_busy && !pending.is_refused_by_all()) {
            // The answer to a question just before the deadline would come too late to show that nothing was done.
            let again_at = cx.now.instant + RESEND_INTERVAL;
            if again_at + RESEND_INTERVAL < pending.deadline {
                pending.again_at = Some(again_at);
            }
            return;
        }
        let Some(Pending { request, .. }) = self.pending.remove(&id) else { return };
        cx.outbox.push(match (request, response) {
            (Request::Members, Response::Members(present)) => Output::Members(id, Ok(list(&present))),
            (Request::Rename { .. }, Response::Renamed(answer)) => {
                Output::Renamed(id, answer.map_err(UserRefusal::from))
            }
            (Request::Remove(_), Response::Removed(answer)) => Output::Removed(id, answer.map_err(RemoveError::from)),
            (Request::Allow(_), Response::Allowed(true)) => Output::Allowed(id, Ok(())),
            (Request::Allow(peer), Response::Allowed(false)) => Output::Allowed(id, Err(AllowError::NotBarred(peer))),
            (Request::Calc(_), Response::Value(value)) => Output::Calculated(id, value.map_err(CalcError::from)),
            (Request::Named { name, .. }, Response::Done(done)) => Output::Requested(
                id,
                done.map_err(|unserved| match unserved {
                    Unserved::Unknown => RequestError::Unknown(name),
                    Unserved::NoQuorum => RequestError::NoQuorum,
                    Unserved::Busy => RequestError::Busy,
                    Unserved::Failed(why) => RequestError::Failed(why),
                }),
            ),
            // An answer that does not fit its request is no answer.
            (request, _) => return fail(id, request, false, &mut cx.outbox),
        });
    }

    /// Gives up the requests that nobody answered in time.
    pub(super) fn handle_timeout(&mut self, cx: &mut Context) {
        let now = cx.now.instant;
        for pending in self.pending.values_mut() {
            if pending.again_at.take_if(|at| *at <= now).is_some() {
                pending.asked = None;
            }
            if pending.held_until.take_if(|until| *until <= now).is_some() {
                pending.running_at = None;
            }
        }
        let late = self.pending.iter().filter(|(_, pending)| pending.deadline <= now).map(|(id, _)| *id);
        for id in late.collect::<Vec<_>>() {
            let Some(pending) = self.pending.remove(&id) else { continue };
            let is_refused = pending.is_refused_by_all();
            fail(id, pending.request, is_refused, &mut cx.outbox);
        }
    }

    pub(super) fn len(&self) -> usize {
        self.pending.len()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let dues = self.pending.values().flat_map(|it| [it.again_at, it.held_until, Some(it.deadline)]);
        dues.flatten().min()
    }
}

/// Reports that nobody answered a request. `is_refused` is true if every leader that got it lacked a quorum.
fn fail(id: u64, request: Request, is_refused: bool, outbox: &mut Outbox) {
    let none = LeaderError::NoLeader;
    outbox.push(match request {
        Request::Rename { .. } => Output::Renamed(id, Err(UserRefusal::NoLeader)),
        Request::Remove(_) => Output::Removed(id, Err(none.into())),
        Request::Allow(_) => Output::Allowed(id, Err(none.into())),
        Request::Members => Output::Members(id, Err(none)),
        Request::Calc(_) => Output::Calculated(id, Err(none.into())),
        Request::Named { .. } if is_refused => Output::Requested(id, Err(RequestError::NoQuorum)),
        Request::Named { .. } => Output::Requested(id, Err(none.into())),
    });
}

/// Returns the leader's list, in the order of joining.
fn list(present: &Roster) -> Members {
    let leader = present.leader();
    Members { epoch: present.version.epoch.counter, leader, members: present.list(Some(leader)) }
}
