//! The one way in which a leader gives up the lead: it ends its lease, confirms the release, lets running requests finish,
//! and only then hands over.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use overlay::PeerId;
use tracing::info;

use crate::envelope::Envelope;
use crate::group::context::Context;
use crate::group::members::Members;
use crate::group::membership::Membership;
use crate::message::Message;

/// How long a handover waits for running requests, unless the stopping time is longer. The successor would run any
/// request again that has no answer by then.
const REQUEST_GRACE: Duration = Duration::from_secs(1);

/// The reasons for a handover.
#[derive(Clone, Debug)]
pub(crate) enum Cause {
    /// A member of higher rank has sent this request.
    Outranked(PeerId, election::Message<PeerId>),
    /// The application steps down in favour of a member. True if it chose that one itself.
    StepDown(PeerId, bool),
    /// Another member can do the work, and this one cannot. Unlike a step down, this gives up no claim by rank.
    Deferred(PeerId),
    Leave,
}

impl Cause {
    /// Gives up the lead. The lease must have been released.
    pub(crate) fn hand_over(self, membership: &mut Membership, members: &mut Members, cx: &mut Context) {
        self.log(members);
        match self {
            Self::Outranked(from, request) => members.election_mut().handle_message(from, request, cx.now.instant),
            Self::StepDown(heir, is_chosen) => {
                if is_chosen {
                    cx.outbox.send(heir, Message::Envelope(Envelope::Appointment));
                }
                members.election_mut().step_down(heir, cx.now.instant);
            }
            Self::Deferred(heir) => members.election_mut().hand_over(heir, cx.now.instant),
            Self::Leave => _ = membership.leave(members, cx),
        }
    }

    fn log(&self, members: &Members) {
        let (heir, reason) = match self {
            Self::Outranked(heir, _) => (heir, "a member of higher rank has asked for it"),
            Self::StepDown(heir, _) => (heir, "this member steps down"),
            Self::Deferred(heir) => (heir, "another member is better able to lead"),
            Self::Leave => return,
        };
        info!(heir = members.peers().name_of(*heir).as_str(), reason, "handing over the lead");
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Handover {
    /// The handover that waits for the release of the lease, and the end of the wait for its confirmation.
    pending: Option<(Cause, Instant)>,
    /// The leader that appointed this member, and the members who may not take the lead from it by their rank.
    appointed: Option<(PeerId, BTreeSet<PeerId>)>,
    /// How long the application's work may take to stop.
    stopping: Duration,
    has_running_requests: bool,
    /// The end of the pending handover's wait for running requests. `None` once that wait is over.
    requests_until: Option<Instant>,
}

impl Handover {
    pub(crate) fn allow_for_stopping(&mut self, stopping: Duration) {
        self.stopping = stopping;
    }

    /// Notes whether any request of a program is running at this member.
    pub(crate) fn handle_requests(&mut self, are_running: bool) {
        self.has_running_requests = are_running;
    }

    /// Begins a handover. Only a person's wish replaces another cause, and nothing replaces a departure.
    pub(crate) fn begin(&mut self, cause: Cause, until: Instant, now: Instant) {
        if self.pending.is_none() {
            self.requests_until = Some(now + self.stopping.max(REQUEST_GRACE));
        }
        match (&self.pending, &cause) {
            (Some((Cause::Leave, _)), _) | (Some(_), Cause::Outranked(..) | Cause::Deferred(_)) => {}
            _ => self.pending = Some((cause, until)),
        }
    }

    pub(crate) fn is_pending(&self) -> bool {
        self.pending.is_some()
    }

    pub(crate) fn is_leaving(&self) -> bool {
        matches!(self.pending, Some((Cause::Leave, _)))
    }

    /// Returns true if a person has chosen this member, which leads or is about to.
    pub(crate) fn is_appointed(&self) -> bool {
        self.appointed.is_some()
    }

    pub(super) fn handle_appointment(&mut self, from: PeerId, members: &Members) {
        if members.election().leader() == Some(from) {
            self.appointed = Some((from, members.partners().clone()));
        }
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.pending.take_if(|(cause, _)| match cause {
            Cause::Outranked(to, _) | Cause::StepDown(to, _) | Cause::Deferred(to) => *to == peer,
            Cause::Leave => false,
        });
        self.appointed.iter_mut().for_each(|(_, passed_over)| _ = passed_over.remove(&peer));
    }

    /// Returns true if a peer was present when a person chose this member to lead instead.
    pub(super) fn was_passed_over(&self, peer: PeerId) -> bool {
        self.appointed.as_ref().is_some_and(|(_, passed_over)| passed_over.contains(&peer))
    }

    /// Returns the cause once the handover may go ahead. It waits for guards until they expire, and then for as long as
    /// `patience` for the confirmation of the release. Meanwhile it waits for running requests.
    pub(super) fn poll(
        &mut self,
        (is_guarded, is_noting): (bool, bool),
        patience: Duration,
        members: &Members,
        now: Instant,
    ) -> Option<Cause> {
        let (leader, me) = (members.election().leader(), members.me().id);
        if let Some((by, _)) = self.appointed.as_mut().filter(|_| leader == Some(me)) {
            *by = me;
        }
        self.appointed.take_if(|(by, _)| leader != Some(*by));
        let is_late = self.requests_until.is_some_and(|until| until <= now);
        if is_late || !self.has_running_requests || self.pending.is_none() {
            self.requests_until = None;
        }
        if let Some((_, until)) = self.pending.as_mut().filter(|_| is_guarded) {
            *until = now + patience;
            return None;
        }
        if self.requests_until.is_some() {
            return None;
        }
        self.pending.take_if(|(_, until)| !is_noting || *until <= now).map(|(cause, _)| cause)
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.requests_until
    }
}
