//! The links' part in a member's checkup of its own fitness to lead.
//!
//! Suppose that messages queue up between the leader a and host b. If a's connection is thin, another member should
//! lead, because everything passes through the leader. If b's is, moving the lead would only interrupt the work. Both
//! ends see the same slow link, so this module works out whether the fault is this member's, in three steps:
//!
//! 1. It *pings* the links that are under suspicion. A ping waits in the queue, and so measures its delay.
//! 2. It calls this member *congested* if that cannot reach a quorum over prompt links, or if a voter that can do so
//!    cannot reach this member promptly.
//! 3. It runs a trial, a burst of data that the voters echo, before this member succeeds a congested leader. A thin
//!    link looks just like a fast one while it is idle.
//!
//! [`Links`](crate::fitness::Links) does the measuring. The results go into the vitals that this member reports to the
//! others, `self.own` below. `self.reports` has the vitals of the other members. A member *complains* of another by
//! listing the link to it as slow.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::Checkup;
use crate::envelope::Envelope;
use crate::fitness::{Fitness, MAX_SLOW_LINKS};
use crate::group::context::Context;
use crate::group::members::Members;
use crate::message::Message;

/// The time after which unconfirmed messages make a member measure its links. It equals the delay from which a link
/// counts as slow.
const SLOW_CONFIRMATION: Duration = Duration::from_secs(1);

/// Whether the messages that were unconfirmed at one look have been confirmed by the next.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Backlog {
    /// The length that the confirmed log has once it includes those messages.
    target: u64,
    next_look: Option<Instant>,
    /// True if the previous target was missed.
    is_late: bool,
}

impl Checkup {
    /// Pings the links that could explain slow confirmations here, or another member's lag or complaint. A healthy
    /// group sends no pings.
    pub(super) fn ping_suspects(&mut self, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        let history = cx.timeline.history();
        if self.backlog.next_look.is_none_or(|at| at <= now) {
            let decided = history.log().decided();
            // Without a quorum nothing is confirmed, however fast the links are.
            let is_late = decided < self.backlog.target && cx.timeline.has_quorum();
            let target = decided + history.pool().len() as u64;
            self.backlog = Backlog { target, next_look: Some(now + SLOW_CONFIRMATION), is_late };
        }

        let mut suspects = BTreeSet::new();
        // One slow link does not show which end is at fault, so the others are measured too. The signs of a slow link
        // are late confirmations, the lack of a prompt quorum at the last review, and a link that is already listed as
        // slow.
        if self.backlog.is_late || self.was_held_up || !self.own.slow_links.is_empty() {
            let voters = history.log().voters();
            suspects.extend(members.election().leader());
            if voters.contains(&members.me().id) || members.election().is_leader() {
                suspects.extend(voters);
            }
        }
        for (peer, theirs) in self.reports.iter() {
            // `review_congestion` judges a complaint by comparing it with the delay in the other direction.
            let complains = theirs.delay_to(members.me().id).is_some();
            let trails_this_leader = theirs.lag.is_some() && members.election().is_leader();
            if complains || trails_this_leader {
                suspects.insert(peer);
            }
        }
        // The link to a member that is out of reach would look slow for ever.
        suspects.retain(|peer| members.partners().contains(peer));
        let (due, ping) = self.links.review(&suspects, now);
        cx.outbox.multicast(due, Message::Envelope(Envelope::Probe(ping)));
    }

    /// Updates the slow links and the congestion in this member's vitals. Returns false if slow links keep it from a
    /// quorum at the moment, even if that has not lasted long enough to count as congestion.
    pub(super) fn review_congestion(&mut self, members: &Members, cx: &Context) -> bool {
        let log = cx.timeline.history().log();
        let is_here = |voter| members.partners().contains(&voter);
        let has_prompt_quorum = log.has_quorum_of(|voter| is_here(voter) && self.links.is_prompt(voter));
        // If too many voters are absent, the links are not what is missing.
        let is_held_up = !has_prompt_quorum && log.has_quorum_of(is_here);
        if self.was_held_up && !is_held_up {
            // This member's other queues are about to drain too, and must not be blamed on their far ends.
            self.links.start_over();
        }
        self.was_held_up = is_held_up;

        // Only links that have stayed slow for some seconds are listed, so that one burst of messages moves no lead.
        self.own.slow_links = self.links.slow(cx.now.instant).take(MAX_SLOW_LINKS).collect();
        let is_lasting = is_held_up && !log.has_quorum_of(|voter| is_here(voter) && self.own.delay_to(voter).is_none());
        if is_held_up && !is_lasting {
            // It is still open which end is at fault. A member that lists a link without being congested blames the
            // far end, so nothing is listed yet.
            self.own.slow_links.clear();
        }

        // If this member's connection is thin towards it, the queues are at the senders, and only their reports show
        // that. The answers to its own pings wait there too, but less, so the direction with the longer delay decides.
        let is_blamed = self.reports.iter().any(|(peer, theirs)| {
            let is_inbound = self.links.delay(peer).is_some_and(|outbound| theirs.delay_to(log.me()) > Some(outbound));
            // The complaint of a congested voter is explained by its own trouble.
            is_inbound && !theirs.is_congested && log.voters().contains(&peer)
        });
        self.own.is_congested = is_lasting || is_blamed;
        !is_held_up
    }

    /// Takes the result of the last trial into this member's vitals, and begins another if one is needed. That is so
    /// for a voter that may succeed a congested leader, and for a former leader whose congestion has put it on
    /// probation, the wait before it may displace a leader again.
    pub(super) fn review_trial(&mut self, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        let log = cx.timeline.history().log();
        if self.own.is_congested && self.own.has_bandwidth {
            // The congestion has disproved the trial, whose result would otherwise stand for some time.
            self.links.forget_trial();
        }
        self.own.has_bandwidth = log.has_quorum_of(|voter| self.links.has_passed_trial(voter, now));

        // No trial can reach a quorum that is absent, and the probation would go on. So the link to the leader stands
        // in for the voters then.
        let is_quorum_absent = || !log.has_quorum_of(|voter| members.partners().contains(&voter));
        let leader = members.election().leader();
        let has_passed_with_leader = leader.is_some_and(|leader| self.links.has_passed_trial(leader, now));
        if self.own.has_bandwidth || (has_passed_with_leader && is_quorum_absent()) {
            self.probation.handle_trial_passed();
        }

        let is_congested = |peer| self.reports.get(peer).is_some_and(|theirs| theirs.is_congested);
        let may_inherit_lead = leader.is_some_and(is_congested) && log.voters().contains(&log.me());
        let needs_trial = may_inherit_lead || self.probation.owes_trial(now);
        // A member that is slow or broken would not be fit even if it passed.
        if !needs_trial || self.own.fitness <= Fitness::Slow {
            return;
        }
        let Some(burst) = self.links.begin_trial(now) else { return };
        let mut receivers = log.voters();
        receivers.extend(leader.filter(|leader| !receivers.contains(leader) && is_quorum_absent()));
        // A burst to a congested member would add to its queues, and say nothing about this member's bandwidth.
        receivers.retain(|peer| members.peers().reaches(*peer) && !is_congested(*peer));
        cx.outbox.multicast(receivers, Message::Envelope(Envelope::Probe(burst)));
    }
}
