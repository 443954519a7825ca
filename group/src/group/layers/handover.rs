//! The orderly way in which a leader gives up the lead.
//!
//! Suppose that host a leads and runs the group's job, and Ana types `step-down b`. If a yielded at once, b would have
//! to wait for a's lease to expire. And b would run once more any request of a program that a had not answered yet. So
//! a *handover* stays pending while three things happen:
//!
//! 1. a gives up its lease, and waits until the application has dropped its guards, which show that work is running.
//! 2. a notes the release in the log, and waits until that is confirmed. From this note, b knows that it need not wait.
//! 3. Meanwhile, the running requests finish.
//!
//! Only then does a tell the election to yield to b, its *heir*. Each wait has a limit. Ending one early never lets two
//! members hold the lease, because an heir that finds no release waits for the whole lease.
//!
//! Since Ana has named b, a also *appoints* it. Otherwise any member of higher rank would take the lead from b at once.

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
    /// A member of higher rank has sent this request to yield, which the election has not seen yet.
    Outranked(PeerId, election::Message<PeerId>),
    /// The application steps down in favour of a member, and this one will not ask for the lead back.
    StepDown {
        heir: PeerId,
        /// True if the application has named the heir, which is then appointed.
        is_named: bool,
    },
    /// Another member can do the work, and this one cannot. This one may later take the lead back by its rank.
    Deferred(PeerId),
    /// This member leaves the group.
    Leave,
}

impl Cause {
    /// Gives up the lead. Call it only with a cause that [`Handover::poll`] has returned.
    pub(crate) fn hand_over(self, membership: &mut Membership, members: &mut Members, cx: &mut Context) {
        self.log(members);
        match self {
            Self::Outranked(from, request) => members.election_mut().handle_message(from, request, cx.now.instant),
            Self::StepDown { heir, is_named } => {
                // The appointment goes first, because the heir accepts it only from the member that it sees as leader.
                if is_named {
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
            Self::StepDown { heir, .. } => (heir, "this member steps down"),
            Self::Deferred(heir) => (heir, "another member is better able to lead"),
            Self::Leave => return,
        };
        info!(heir = members.peers().name_of(*heir).as_str(), reason, "handing over the lead");
    }
}

/// How far the release of the lease has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Release {
    /// The application still has guards, so its work may be running.
    Guarded,
    /// The release, or another entry that the heir needs, is not confirmed yet.
    Unconfirmed,
    /// There is nothing to wait for.
    Done,
}

/// This member's pending handover, and its appointment by an earlier leader.
#[derive(Clone, Debug, Default)]
pub(crate) struct Handover {
    pending: Option<Pending>,
    appointment: Option<Appointment>,
    /// How long the application's work may take to stop.
    stopping: Duration,
    has_running_requests: bool,
    /// The end of the pending handover's wait for running requests. `None` once that wait is over.
    requests_until: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Pending {
    cause: Cause,
    /// The end of the wait for the confirmation of the release.
    confirm_by: Instant,
}

/// A person's choice of this member as the leader.
#[derive(Clone, Debug)]
struct Appointment {
    /// The appointment lasts while this member leads: first the one that sent it, and then the appointed one.
    leader: PeerId,
    /// The members that were in reach at the time. They may not take the lead by their rank.
    passed_over: BTreeSet<PeerId>,
}

impl Handover {
    /// Sets how long the application's work may take to stop.
    pub(crate) fn allow_for_stopping(&mut self, stopping: Duration) {
        self.stopping = stopping;
    }

    /// Notes whether any request of a program is running at this member.
    pub(crate) fn handle_requests(&mut self, are_running: bool) {
        self.has_running_requests = are_running;
    }

    /// Begins a handover, or changes the cause of the pending one. `confirm_by` ends the wait for the confirmation of
    /// the release.
    pub(super) fn begin(&mut self, cause: Cause, confirm_by: Instant, now: Instant) {
        if self.pending.is_none() {
            self.requests_until = Some(now + self.stopping.max(REQUEST_GRACE));
        }
        // A person's wish overrides an automatic cause, but not the reverse. Nothing replaces a departure, or the
        // member would stay.
        let is_automatic = matches!(cause, Cause::Outranked(..) | Cause::Deferred(_));
        if !self.is_pending() || (!is_automatic && !self.is_leaving()) {
            self.pending = Some(Pending { cause, confirm_by });
        }
    }

    /// Takes the news that a person has chosen this member to lead next. Only the present leader has the lead to give
    /// away, so the word of any other member is ignored.
    pub(super) fn handle_appointment(&mut self, from: PeerId, members: &Members) {
        if members.election().leader() == Some(from) {
            self.appointment = Some(Appointment { leader: from, passed_over: members.partners().clone() });
        }
    }

    /// Calls off a handover to a peer that has gone. If that peer returns, it does not count as passed over.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) {
        self.pending.take_if(|pending| match pending.cause {
            Cause::Outranked(heir, _) | Cause::StepDown { heir, .. } | Cause::Deferred(heir) => heir == peer,
            Cause::Leave => false,
        });
        if let Some(appointment) = &mut self.appointment {
            appointment.passed_over.remove(&peer);
        }
    }

    /// Calls off the pending handover, whatever its cause.
    pub(super) fn call_off(&mut self) {
        self.pending = None;
    }

    /// Ends the appointment if the lead has gone anywhere but from the appointing leader to this member.
    pub(super) fn review_appointment(&mut self, members: &Members) {
        let Some(appointment) = &mut self.appointment else { return };
        let leader = members.election().leader();
        if leader == Some(members.me().id) {
            appointment.leader = members.me().id;
        } else if leader != Some(appointment.leader) {
            self.appointment = None;
        }
    }

    /// Returns the cause once the handover may go ahead. The caller asks after every input. `adaptive_timeout` is how
    /// long the release may take to be confirmed.
    pub(super) fn poll(&mut self, release: Release, adaptive_timeout: Duration, now: Instant) -> Option<Cause> {
        let is_grace_over = self.requests_until.is_some_and(|until| until <= now);
        if is_grace_over || !self.has_running_requests || self.pending.is_none() {
            self.requests_until = None;
        }

        let pending = self.pending.as_mut()?;
        if release == Release::Guarded {
            // The release is not even noted until the guards are gone, so its time must not run out meanwhile. This
            // wait needs no limit here. At the end of the stopping time, either the guards expire or the handover is
            // called off.
            pending.confirm_by = now + adaptive_timeout;
            return None;
        }
        let awaits_confirmation = release == Release::Unconfirmed && now < pending.confirm_by;
        if awaits_confirmation || self.requests_until.is_some() {
            return None;
        }
        self.pending.take().map(|pending| pending.cause)
    }

    /// Returns the end of the wait for running requests.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.requests_until
    }

    /// Returns true if a handover has begun, and still waits.
    pub(crate) fn is_pending(&self) -> bool {
        self.pending.is_some()
    }

    /// Returns true if the pending handover is that of a member which leaves the group.
    pub(crate) fn is_leaving(&self) -> bool {
        matches!(self.pending, Some(Pending { cause: Cause::Leave, .. }))
    }

    /// Returns true if a person has chosen this member, which leads or is about to.
    pub(crate) fn is_appointed(&self) -> bool {
        self.appointment.is_some()
    }

    /// Returns true if a peer was present when a person chose this member to lead instead.
    pub(super) fn was_passed_over(&self, peer: PeerId) -> bool {
        self.appointment.as_ref().is_some_and(|appointment| appointment.passed_over.contains(&peer))
    }
}
