//! The other peers, as this one knows them: who is reachable, who leads, and the state of their logs.
//!
//! The parts of the replicated log ask here whom they can count on. Being reachable is not enough for that. Suppose
//! that the voter c is linked, but its disk has failed, or its log belongs to another history because it was founded
//! apart. Then c cannot vote here, and the group must not count it when it reports a quorum.
//!
//! So [`Peers`] combines what the caller reports (members, links, disks and the elected leader) with the status that
//! each peer sends of its own log. It also sends this log's status to them.

pub(super) mod disks;
mod divergence;
pub(super) mod doubts;
pub(super) mod members;
pub(super) mod pacing;
pub(super) mod statuses;

use std::collections::BTreeMap;
use std::time::Instant;

use crate::log::clock::Clock;
use crate::log::effects::{Effects, Review};
use crate::log::entry::{Config, Peer};
use crate::log::limits::TAKEOVER_TIMEOUT;
use crate::log::message::{LogMessage, LogStatus};
use crate::log::output::{Alarm, LogEvent};
use crate::log::peers::disks::DiskState;
use crate::log::peers::divergence::Divergence;
use crate::log::peers::doubts::Doubts;
use crate::log::peers::members::{Loss, Members, Swap};
use crate::log::peers::pacing::Pacing;
use crate::log::peers::statuses::Statuses;
use crate::log::replica::Replica;
use crate::{Ballot, HistoryId};

/// The other peers, as this one knows them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Peers<P> {
    me: P,
    /// The start of this run.
    started: Instant,
    members: Members<P>,
    /// The statuses of the reachable peers.
    statuses: Statuses<P>,
    /// The disks of this peer and of those in reach, members or not.
    disks: BTreeMap<P, DiskState>,
    pub(crate) pacing: Pacing<P>,
    pub(crate) doubts: Doubts<P>,
    pub(crate) divergence: Divergence<P>,
    /// The first configuration, if the number of voters is fixed.
    pub(crate) founders: Option<Config<P>>,
    /// True if this peer has a disk with everything that a voter must hold.
    pub(crate) is_state_durable: bool,
    /// The seat that should [change hands](crate::Log::swap_seat) while this peer leads.
    pub(crate) swap: Option<Swap<P>>,
    /// True while this peer is [suspended](crate::Log::suspend).
    pub(crate) is_suspended: bool,
    /// The elected leader.
    leader: Option<P>,
    /// The content of the elected leader's last heartbeat.
    view: Option<LeaderView<P>>,
}

/// The state that the elected leader showed last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct LeaderView<P> {
    pub(crate) ballot: Ballot<P>,
    /// The history of the leader's decided entries.
    pub(crate) history_id: Option<HistoryId<P>>,
    /// True if members of other histories are to give theirs up for it.
    pub(crate) sure: bool,
}

/// A history, and a peer from which to fetch its decided entries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct HistorySource<P> {
    pub(crate) history: HistoryId<P>,
    pub(crate) peer: P,
}

impl<P: Peer> Peers<P> {
    pub(crate) fn new(me: P, now: Instant) -> Self {
        Self {
            me,
            started: now,
            members: Members::new(now),
            statuses: Statuses::new(),
            disks: BTreeMap::new(),
            pacing: Pacing::new(),
            doubts: Doubts::new(me),
            divergence: Divergence::new(),
            founders: None,
            is_state_durable: false,
            swap: None,
            is_suspended: false,
            leader: None,
            view: None,
        }
    }

    pub(crate) fn me(&self) -> P {
        self.me
    }

    pub(crate) fn members(&self) -> &Members<P> {
        &self.members
    }

    pub(crate) fn statuses(&self) -> &Statuses<P> {
        &self.statuses
    }

    pub(crate) fn disks(&self) -> &BTreeMap<P, DiskState> {
        &self.disks
    }

    pub(crate) fn view(&self) -> Option<LeaderView<P>> {
        self.view
    }

    pub(crate) fn started(&self) -> Instant {
        self.started
    }

    pub(crate) fn leader(&self) -> Option<P> {
        self.leader
    }

    /// Returns true if the election names this peer.
    pub(crate) fn is_elected(&self) -> bool {
        self.leader == Some(self.me)
    }

    /// Returns the history that the elected leader showed last.
    pub(crate) fn leader_history(&self) -> Option<HistoryId<P>> {
        self.view.and_then(|view| view.history_id)
    }

    /// Returns the ballot that the elected leader showed last.
    pub(crate) fn leader_ballot(&self) -> Option<Ballot<P>> {
        self.view.map(|view| view.ballot)
    }

    /// Notes the elected leader. Returns true if it is another than before.
    pub(crate) fn elect(&mut self, leader: Option<P>) -> bool {
        let is_new = self.leader != leader;
        if is_new {
            self.leader = leader;
            self.view = None;
        }
        is_new
    }

    /// Notes the state that the elected leader shows.
    pub(crate) fn note_view(&mut self, view: LeaderView<P>, effects: &mut Effects<P>) {
        if self.view.map(|before| before.history_id) != Some(view.history_id) {
            effects.review(Review::Preference);
        }
        if self.view != Some(view) {
            effects.review(Review::Quorum);
        }
        self.view = Some(view);
    }

    pub(crate) fn reach(&mut self, peer: P, now: Instant) {
        self.members.reach(peer, now);
    }

    pub(crate) fn lose(&mut self, peer: P, loss: Loss, now: Instant) {
        self.members.lose(peer, loss, now);
        self.statuses.forget(peer);
        self.pacing.forget(peer);
        self.doubts.forget(peer);
    }

    /// Raises an alarm, once: a peer of the same history has another entry at `index`, or before.
    pub(crate) fn note_diverged(&mut self, peer: P, index: u64, replica: &Replica<P>, effects: &mut Effects<P>) {
        if self.divergence.note_difference(peer, index, replica.decided_history()) {
            effects.emit(LogEvent::Alarm(Alarm::Diverged { peer, index }));
            effects.review(Review::Quorum);
        }
    }

    /// Forgets the divergence of peers that have left this history, or are gone and have no seat to return to.
    pub(crate) fn review_divergence(&mut self, replica: &Replica<P>) {
        let history = replica.decided_history();
        self.divergence.retain(history, |peer| {
            let is_member = self.members.is_reachable(peer) || replica.live_voters().contains(&peer);
            is_member && !self.statuses.is_elsewhere(peer, history)
        });
    }

    pub(crate) fn note_disk(&mut self, peer: P, disk: DiskState) {
        self.disks.insert(peer, disk);
        self.disks.retain(|_, disk| *disk != DiskState::default());
    }

    pub(crate) fn has_failed_disk(&self, peer: P) -> bool {
        self.disks.get(&peer).is_some_and(|disk| disk.has_failed)
    }

    /// Returns true if a peer has a working disk with everything that a voter must hold.
    pub(crate) fn has_durable_state(&self, peer: P) -> bool {
        let has_history = self.disks.get(&peer).is_some_and(|disk| disk.has_history);
        (if peer == self.me { self.is_state_durable } else { has_history }) && !self.has_failed_disk(peer)
    }

    /// Returns the first configuration of a log that this peer begins.
    pub(crate) fn foundation(&self) -> Config<P> {
        self.founders.clone().unwrap_or_else(|| Config { voters: vec![self.me], tie_breaker: self.me, fork: None })
    }

    /// Returns true if a peer in reach has a log on its disk, even if it is not a member yet.
    pub(crate) fn reaches_stored_history(&self) -> bool {
        self.disks.values().any(|disk| disk.has_history)
    }

    /// Returns the history that has replaced this one for good. Only a takeover among fixed voters does that.
    pub(crate) fn successor(&self, history: Option<HistoryId<P>>, replica: &Replica<P>) -> Option<HistoryId<P>> {
        self.founders.as_ref()?;
        self.statuses.successor(history?, self.me, &replica.status())
    }

    /// Returns true if the voters are fixed, and a peer's last status was already past this history, or past having none.
    pub(crate) fn would_go_back(&self, peer: P, history: Option<HistoryId<P>>) -> bool {
        let known = self.statuses.get(peer).filter(|known| self.founders.is_some() && known.history_id().is_some());
        known.is_some_and(|known| history.is_none_or(|history| known.lineage.has_left(history)))
    }

    /// Returns true if a voter is present, can write, and has not diverged from this log.
    pub(crate) fn can_vote(&self, voter: P, replica: &Replica<P>) -> bool {
        self.is_present(voter, replica) && !self.has_failed_disk(voter) && !self.divergence.has(voter)
    }

    /// Notes that a reachable peer wants to leave.
    pub(crate) fn leave(&mut self, peer: P, effects: &mut Effects<P>) {
        if self.members.leave(peer) {
            effects.review(Review::Voters);
        }
    }

    /// Notes the members, the highest-ranked first.
    pub(crate) fn rank(&mut self, ranked: &[P], replica: &Replica<P>) {
        self.members.rank(ranked, &replica.live_voters());
    }

    /// Notes the status of a reachable peer.
    pub(crate) fn note(&mut self, peer: P, status: LogStatus<P>, effects: &mut Effects<P>) {
        self.statuses.note(peer, status);
        effects.review(Review::Preference);
    }

    /// Returns true if this peer should answer a peer with its status: see [`Statuses::answers`].
    pub(crate) fn answers(&mut self, peer: P, clock: Clock) -> bool {
        self.statuses.answers(peer, clock.now, clock.heartbeat / 2)
    }

    /// Sends the status of this log to a peer, and asks for its own if that is unknown.
    pub(crate) fn report(&self, to: P, replica: &Replica<P>, effects: &mut Effects<P>) {
        let reply = self.statuses.get(to).is_none();
        effects.send(to, LogMessage::Status { log_status: replica.status(), reply });
    }

    /// Sends the status of this log to all reachable peers.
    pub(crate) fn report_to_all(&self, replica: &Replica<P>, effects: &mut Effects<P>) {
        let everybody = self.members.reachable().collect();
        effects.send_all(everybody, LogMessage::Status { log_status: replica.status(), reply: false });
    }

    /// Sends this log's status after a change of leader. A new leader sends it to everybody, since earlier messages
    /// may be lost. A follower of another history sends it to the leader, which may not know of that history.
    pub(crate) fn report_to_leader(&self, replica: &Replica<P>, effects: &mut Effects<P>) {
        let Some(leader) = self.leader else {
            return;
        };
        if leader == self.me {
            self.report_to_all(replica, effects);
        } else if self.statuses.is_elsewhere(leader, replica.history()) {
            self.report(leader, replica, effects);
        } else if self.statuses.get(leader).is_some_and(|theirs| theirs.seen < replica.acceptor().seen()) {
            // The leader needs a ballot above all that any member here has seen.
            if let Some(refusal) = replica.acceptor().refusal() {
                effects.send(leader, refusal);
            }
        }
    }

    /// Returns true if a voter is reachable, not known to be of another history, and its promise counts here.
    pub(crate) fn is_present(&self, voter: P, replica: &Replica<P>) -> bool {
        let is_here = self.members.is_reachable(voter) && !self.statuses.is_elsewhere(voter, replica.history());
        (voter == self.me || is_here) && self.counts(voter, replica)
    }

    /// Returns true if a voter's promise counts: see [`LogStatus::counts`].
    fn counts(&self, voter: P, replica: &Replica<P>) -> bool {
        let (accepted, abandoned) = match self.statuses.get(voter) {
            _ if voter == self.me => (replica.accepted_here(), replica.acceptor().abandoned()),
            Some(status) => (status.accepted, status.abandoned),
            None => return true,
        };
        if accepted.is_some() || abandoned.is_none() {
            return true;
        }
        let history = replica.history();
        let view = self.view.filter(|view| view.history_id == history).map(|view| view.ballot);
        abandoned < view.max(replica.accepted_here()).max(self.statuses.greatest_accepted(history))
    }

    /// Returns true once every reachable peer has sent its status and its greatest ballot, or had 2 s for that.
    pub(crate) fn has_heard_everybody(&self, now: Instant) -> bool {
        self.statuses.len() >= self.members.reachable().count() || self.members.changed_at() + TAKEOVER_TIMEOUT <= now
    }
}
