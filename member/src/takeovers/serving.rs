//! The leader's decision on a request for a takeover.
//!
//! A takeover forks the history to go on without lost voters. So the leader begins one only while it has no quorum, and
//! only if every voter out of reach is removed or named in the request. If Ana gives up Ben while Cy is missing too,
//! for example, she is told that Cy is awaited.
//!
//! The first request only gets a short-lived ticket, which a second one must show. So a request that was held up on its
//! way cannot fork the history after its command has failed.

use std::time::{Duration, Instant};

use chat::Chat;
use group::{Group, Now, TakeoverError};
use overlay::PeerId;
use tracing::info;

use super::message::{Request, TICKET_LIFETIME, TakeoverReply};
use crate::output::{Observation, Outbox, Output};

/// How long a takeover runs before a request may begin another. It waits for silent members for 2 s.
const UNDISTURBED: Duration = Duration::from_secs(5);

/// How long the voters in reach get to join this history. If no history has a quorum, they never will by themselves.
const MERGE_TIME: Duration = Duration::from_secs(4);

#[derive(Clone, Debug)]
pub(super) struct Server {
    /// The latest ticket, which all requesters share. The first is random, so that none of an earlier run fits.
    ticket: u64,
    state: State,
}

#[derive(Clone, Copy, Debug)]
enum State {
    Idle,
    AwaitingMerge { until: Instant },
    Offering { until: Instant },
    TakingOver { until: Instant },
}

impl Server {
    pub(super) fn new(seed: u64) -> Self {
        Self { ticket: seed, state: State::Idle }
    }

    pub(super) fn serve(
        &mut self,
        from: PeerId,
        request: &Request,
        chat: &mut Chat,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> TakeoverReply {
        let is_busy = matches!(self.state, State::TakingOver { until } if now.instant < until);
        if is_busy || group.has_quorum() || !group.believes_to_lead() {
            return TakeoverReply::Wait;
        }
        let mut others = group.voter_view().awaited().voters;
        let ahead: Vec<_> = others.iter().flat_map(|voter| group.voter_view().voters_ahead(voter.id)).collect();
        for voter in ahead.into_iter().filter(|voter| !voter.is_reachable) {
            if others.iter().all(|other| other.id != voter.id) {
                others.push(voter);
            }
        }
        others.retain(|voter| !voter.is_removed && !request.lost.contains(&voter.id));
        if others.iter().any(|voter| !voter.is_reachable) {
            return TakeoverReply::Awaited(others.into_iter().map(|voter| (voter.id, voter.name)).collect());
        }
        let log = group.history().log();
        let can_follow = |voter| log.log_status_of(voter).is_some() && !log.failed_voters().contains(&voter);
        // Fixed voters are given up only by name, since their writes go with them.
        let is_stalemate =
            group.initial_config().is_none() && log.stands() && others.iter().all(|voter| can_follow(voter.id));
        let may_proceed = others.is_empty() || is_stalemate && self.has_awaited_merge(now.instant);
        if !may_proceed {
            return TakeoverReply::Wait;
        }
        let ticket = self.current_ticket(now.instant);
        if request.ticket != Some(ticket) {
            return TakeoverReply::Ticket(ticket);
        }
        let missing: Vec<_> = group.missing_voters().iter().map(|name| name.as_str().to_owned()).collect();
        match group.takeover(&missing, now) {
            Ok(()) => {
                info!(by = %group.name_of(from), ?missing, "giving up lost voters");
                self.state = State::TakingOver { until: now.instant + UNDISTURBED };
                chat.handle_takeover(now);
                outbox.push_back(Output::Observation(Observation::TakeoverBegun));
                TakeoverReply::Wait
            }
            Err(TakeoverError::Unable(refusal)) => TakeoverReply::Refused(refusal),
            // No voter is missing, so a quorum is about to form.
            Err(_) => TakeoverReply::Wait,
        }
    }

    /// Returns true once the [`MERGE_TIME`] is over. A wait that an earlier command began does not count.
    fn has_awaited_merge(&mut self, now: Instant) -> bool {
        match self.state {
            State::Offering { until } if now < until => true,
            State::AwaitingMerge { until } if now < until + MERGE_TIME => until <= now,
            _ => {
                self.state = State::AwaitingMerge { until: now + MERGE_TIME };
                false
            }
        }
    }

    fn current_ticket(&mut self, now: Instant) -> u64 {
        if !matches!(self.state, State::Offering { until } if now < until) {
            self.ticket = self.ticket.wrapping_add(1);
            self.state = State::Offering { until: now + TICKET_LIFETIME };
        }
        self.ticket
    }
}
