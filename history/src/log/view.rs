//! Answers questions about one member's replicated log, without changing it.
//!
//! The layers above ask here how much is decided, who votes, and whether the group can go on. For example,
//! [`Log::missing_voters`] names the voters that a person would have to declare dead for a takeover, which forks a new
//! history of the log without a quorum. Most methods only pass the question on to the replica, which is this member's
//! copy of the log, or to its knowledge of the peers. They exist so that those parts can stay private.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::entry::{Config, Entry, Peer, RunningHash};
use super::limits::TAKEOVER_TIMEOUT;
use super::paxos::leader::Leading;
use super::quorum::QuorumRule;
use super::reconfiguration::{fixed, pending};
use super::{DiskState, Entries, Lineage, Log, LogStatus, within_message};
use crate::{Ballot, Batch, DedupTable, Earliest as _, HistoryId, Index, Session, Verdict};

impl<P: Peer> Log<P> {
    /// Returns the member that this log belongs to.
    pub fn me(&self) -> P {
        self.peers.me()
    }

    /// Returns the time at which [`handle_timeout`](Self::handle_timeout) next has work to do.
    pub fn poll_timeout(&self) -> Option<Instant> {
        if self.breach.is_some() {
            return None;
        }
        let review = if self.lead.leading().is_some() { self.voters.review_at() } else { None };
        self.lead
            .deadline()
            .earliest(review)
            .earliest(self.leaves_at())
            .earliest(self.preference.review_at())
            .earliest(self.begins_at())
            .map(|at| at.max(self.clock.now))
    }

    /// Returns what has gone wrong if this log has broken an invariant. It then ignores all input.
    pub fn breach(&self) -> Option<&'static str> {
        self.breach
    }

    /// Returns the state of this log, as it reports it to other peers.
    pub fn log_status(&self) -> LogStatus<P> {
        self.replica.status()
    }

    /// Returns true if this peer knows of no history that the group prefers to its own. A peer that returns false does
    /// not compete for the lead.
    pub fn stands(&self) -> bool {
        self.preference.stands()
    }

    /// Returns what other members should know about this member's disk: see [`handle_disk`](Self::handle_disk).
    pub fn disk_state(&self) -> DiskState {
        let has_history = self.peers.is_state_durable && !self.replica.is_blank();
        let has_failed = self.peers.has_failed_disk(self.me());
        DiskState { has_history, is_used: has_history && self.replica.is_used(), has_failed }
    }

    /// Returns the voters of every configuration that may be in force.
    pub fn voters(&self) -> Vec<P> {
        self.replica.live_voters().into_iter().collect()
    }

    /// Returns the missing voters, in order: unreachable, moved to another history, with a failed disk, or with a
    /// promise that does not count.
    pub fn missing_voters(&self) -> Vec<P> {
        let mut missing = self.replica.live_voters();
        missing.retain(|voter| !self.peers.can_vote(*voter, &self.replica));
        missing.extend(pending::awaited(&self.replica, &self.peers));
        missing.into_iter().collect()
    }

    /// Returns the voters that have reported a failed disk, in order.
    pub fn failed_voters(&self) -> Vec<P> {
        let mut failed = self.voters();
        failed.retain(|voter| self.peers.has_failed_disk(*voter));
        failed
    }

    /// Returns the disks of this member and the reachable ones. A blank disk is known only if it has failed.
    pub fn disks(&self) -> impl Iterator<Item = DiskState> {
        let others = self.peers.members().reachable().filter_map(|peer| self.peers.disks().get(&peer).copied());
        others.chain([self.disk_state()]).filter(|disk| disk.has_history || disk.has_failed)
    }

    /// Returns the state of this member's disk, or what another last reported about its own.
    pub fn disk_of(&self, peer: P) -> Option<DiskState> {
        if peer == self.peers.me() { Some(self.disk_state()) } else { self.peers.disks().get(&peer).copied() }
    }

    /// Returns true if this member's disk has failed, or a reachable member has reported that of its own.
    pub fn has_failed_disk(&self, peer: P) -> bool {
        self.peers.has_failed_disk(peer)
    }

    /// Returns the number of voters in force, if it is [fixed](Self::fix_voters).
    pub fn fixed_voters(&self) -> Option<usize> {
        let founders = self.peers.founders.as_ref()?;
        Some(self.config().map_or(founders, |(_, config)| config).voters.len())
    }

    /// Returns the time at which the departure of this peer next has something to do.
    pub(super) fn leaves_at(&self) -> Option<Instant> {
        self.voters.departure()?.poll_timeout()
    }

    /// Returns the latest time until which this leaving peer waits for spares to take seats, if it has found any.
    pub fn seat_deadline(&self) -> Option<Instant> {
        self.voters.departure()?.seat_deadline()
    }

    /// Returns the members without a vote whose disks have the history and the application's state.
    pub fn spares(&self) -> Vec<P> {
        self.config().into_iter().flat_map(|(_, config)| fixed::spares(config, &self.peers)).collect()
    }

    /// Returns how many more members with disks a takeover needs. With fixed voters it needs a majority of their number.
    pub fn disks_lacking(&self) -> usize {
        let is_ready = |peer: &P| self.peers.has_durable_state(*peer) && !self.is_elsewhere(*peer);
        let disks = self.peers.members().reachable().chain([self.me()]).filter(is_ready).count();
        self.fixed_voters().map_or(0, |voters| (voters / 2 + 1).saturating_sub(disks))
    }

    /// Returns the decided entries after `index`, as many as fit one message, or `None` if memory lacks the first.
    pub fn decided_after(&self, index: u64) -> Option<Entries<P>> {
        let prefix = self.replica.prefix();
        (prefix.base() <= index).then(|| within_message(prefix.after(index)))
    }

    /// Returns true if this peer and the voters that `counts` accepts are a quorum.
    pub fn has_quorum_of(&self, counts: impl Fn(P) -> bool) -> bool {
        let agrees = |voter| voter == self.peers.me() || counts(voter);
        self.replica.prefix().config().is_some_and(|config| config.is_quorum(QuorumRule::Strict, agrees))
    }

    /// Returns true if the voters that `agree` are a majority of every configuration that may be in force. No other
    /// leader can be established without one of them.
    pub fn has_majorities(&self, agree: impl Fn(P) -> bool) -> bool {
        let is_majority = |config: &Config<P>| config.is_quorum(QuorumRule::Strict, &agree);
        match self.replica.sole_config() {
            Some(config) => is_majority(config),
            None => self.replica.live_configs().iter().all(is_majority),
        }
    }

    /// Returns false if this peer and the voters that `answer` are too few to establish a leader.
    pub fn could_lead_with(&self, answer: impl Fn(P) -> bool) -> bool {
        let live = self.replica.live_configs();
        let counts = |voter| voter == self.me() || answer(voter);
        live.is_empty() || live.iter().any(|config| config.is_quorum(QuorumRule::TieBroken, counts))
    }

    /// Returns the present voters whose death would cost the quorum for good, since the rest could not remove them.
    pub fn indispensable_voters(&self) -> Vec<P> {
        let Some(config) = self.replica.prefix().config() else { return Vec::new() };
        let is_present = |voter| self.peers.can_vote(voter, &self.replica);
        let survives = |dead: P| config.is_quorum(QuorumRule::TieBroken, |voter| voter != dead && is_present(voter));
        config.voters.iter().copied().filter(|voter| is_present(*voter) && !survives(*voter)).collect()
    }

    /// Returns the first decided index in memory, or one beyond the last if there is none.
    pub fn first_in_memory(&self) -> u64 {
        self.replica.prefix().base() + 1
    }

    /// Returns the number of decided entries.
    pub fn decided(&self) -> u64 {
        self.replica.decided()
    }

    /// Returns the number of accepted entries, decided or not.
    pub fn accepted_len(&self) -> u64 {
        self.replica.len()
    }

    /// Returns the greatest ballot that this peer has promised.
    pub fn promised(&self) -> Option<Ballot<P>> {
        self.replica.acceptor().promised()
    }

    /// Returns the greatest ballot that this peer has seen.
    pub fn seen(&self) -> Option<Ballot<P>> {
        self.replica.acceptor().seen()
    }

    /// Returns the ballot under which this peer accepted its log.
    pub fn accepted(&self) -> Option<Ballot<P>> {
        self.replica.acceptor().accepted()
    }

    /// Returns the fencing token for this peer's actions as the leader: the ballot under which it leads. It exists once
    /// all reachable peers have reported the ballots that they have seen, or two seconds have passed. It is above all
    /// reported ballots.
    ///
    /// `meets_strangers` is true while other peers are in reach that are about to join. They may have seen greater
    /// ballots, and a new leader gives them two seconds to report those.
    pub fn fence(&self, meets_strangers: bool) -> Option<Ballot<P>> {
        let now = self.clock.now;
        let leading = self.lead.leading()?;
        if !self.peers.has_heard_everybody(now) || self.is_provisional() {
            return None;
        }
        (!meets_strangers || leading.since() + TAKEOVER_TIMEOUT <= now).then_some(leading.ballot())
    }

    /// Returns the ballot under which this peer leads, or `None` if it does not lead.
    pub fn established(&self) -> Option<Ballot<P>> {
        self.lead.leading().map(Leading::ballot)
    }

    /// Returns the elected leader.
    pub(crate) fn leader(&self) -> Option<P> {
        self.peers.leader()
    }

    /// Returns the leader, if it has a quorum and this log is in step with it.
    pub(crate) fn feeder(&self) -> Option<P> {
        self.catch_up.feeder(&self.peers)
    }

    pub(crate) fn reachable(&self) -> impl Iterator<Item = P> {
        self.peers.members().reachable()
    }

    pub(crate) fn heartbeat(&self) -> Duration {
        self.clock.heartbeat
    }

    /// Returns the time that an answer may take.
    pub(crate) fn timeout(&self) -> Duration {
        self.clock.timeout
    }

    /// Returns true while this log fetches the history of a sure leader, in order to give up its own.
    pub(crate) fn is_switching(&self) -> bool {
        self.catch_up.is_switching() && self.peers.view().is_some_and(|view| view.sure)
    }

    /// Returns true if the application keeps state of its own.
    pub(crate) fn has_state(&self) -> bool {
        self.config.has_state
    }

    /// Returns the history of the decided entries.
    pub fn history_id(&self) -> Option<HistoryId<P>> {
        self.replica.decided_history()
    }

    /// Returns the history of the accepted log, or that of the decided entries if nothing else is accepted.
    pub fn accepted_history(&self) -> Option<HistoryId<P>> {
        self.replica.accepted_history()
    }

    /// Returns the histories that led to the decided entries.
    pub fn lineage(&self) -> &Lineage<P> {
        self.replica.prefix().lineage()
    }

    /// Returns the greatest ballot under which this peer may have acknowledged entries that it gave up since.
    pub fn abandoned(&self) -> Option<Ballot<P>> {
        self.replica.acceptor().abandoned()
    }

    /// Returns the running hash over all decided entries.
    pub fn hash(&self) -> RunningHash {
        self.replica.prefix().hash()
    }

    /// Returns the running hash at an index, if it is still in memory.
    pub fn hash_at(&self, len: u64) -> Option<RunningHash> {
        self.replica.prefix().hash_at(len)
    }

    /// Returns a decided entry, if it is still in memory.
    pub fn get(&self, index: Index) -> Option<Arc<Entry<P>>> {
        self.replica.prefix().get(index.number())
    }

    /// Returns true if the acceptor has the log of the leader of a ballot, as far as that was sent.
    pub(crate) fn follows(&self, ballot: Ballot<P>) -> bool {
        self.replica.acceptor().is_synced(ballot)
    }

    /// Returns true if a reachable peer is known to be of another history.
    pub fn is_elsewhere(&self, peer: P) -> bool {
        self.peers.statuses().is_elsewhere(peer, self.replica.history())
    }

    /// Returns true if a fixed voter in reach has shown that a takeover gave this log's history up.
    pub fn is_superseded(&self) -> bool {
        self.peers.successor(self.replica.history(), &self.replica).is_some()
    }

    /// Returns the last status of a reachable peer.
    pub fn log_status_of(&self, peer: P) -> Option<&LogStatus<P>> {
        self.peers.statuses().get(peer)
    }

    /// Returns true if a peer may be of another history: it is, or it has not sent its log status yet.
    pub fn may_be_elsewhere(&self, peer: P) -> bool {
        self.peers.statuses().get(peer).is_none() || self.is_elsewhere(peer)
    }

    /// Returns true if any reachable peer is known to be of another history.
    pub fn meets_others(&self) -> bool {
        self.peers.statuses().any_elsewhere(self.replica.history())
    }

    /// Returns true if the log still lacks earlier records of the same session, even with all proposed entries.
    pub(crate) fn is_early(&self, records: &Batch) -> bool {
        let table = self.lead.proposed().unwrap_or(self.applied());
        records.records().next().is_some_and(|record| table.verdict(&record) == Verdict::Early)
    }

    /// Returns the decided records in memory, in order. Each batch comes with the index of its first record.
    pub fn records(&self) -> impl DoubleEndedIterator<Item = (Index, &Batch)> {
        self.replica.prefix().indexed().filter_map(|(index, piece)| Some((Index::new(index)?, piece.records()?)))
    }

    /// Returns the records that this peer accepted and does not know to be decided, in order.
    pub fn undecided_records(&self) -> impl Iterator<Item = &Batch> {
        self.replica.acceptor().tail().batches()
    }

    /// Returns the accepted entry at an index, decided or not, if it is in memory.
    pub fn accepted_entry(&self, index: Index) -> Option<Arc<Entry<P>>> {
        let at = index.number();
        if at <= self.replica.acceptor().tail_start() {
            return self.replica.prefix().get(at);
        }
        self.replica.acceptor().tail().get(at - self.replica.acceptor().tail_start() - 1)
    }

    /// Returns the configuration in force, and its index.
    pub fn config(&self) -> Option<(u64, &Config<P>)> {
        self.replica.prefix().indexed_config().map(|in_force| (in_force.index, in_force.config))
    }

    /// Returns the number of configurations that are proposed and not decided.
    pub fn undecided_configs(&self) -> usize {
        self.replica.acceptor().configs().len()
    }

    /// Returns the weight of the entries that this peer accepted and does not know to be decided.
    pub fn undecided_bytes(&self) -> usize {
        self.replica.acceptor().tail().weight()
    }

    /// Returns the number of times that this log installed a snapshot or began anew, without an event for every index
    /// between.
    pub fn snapshot_installs(&self) -> u64 {
        self.replica.installs()
    }

    /// Returns the deduplication table after the decided entries.
    pub fn applied(&self) -> &DedupTable {
        self.replica.prefix().applied()
    }

    /// Returns the number of the record of `session` that a leader may propose next.
    pub fn next_proposed(&self, session: Session) -> u64 {
        self.lead.proposed().unwrap_or(self.applied()).next(session)
    }

    /// Returns true if this peer leads and takes no more records until some are decided.
    pub fn is_full(&self) -> bool {
        self.established().is_some()
            && (!self.lead.has_room(&self.replica) || self.lead.resumes_takeover(&self.replica))
    }

    /// Returns true while this log puts off a snapshot, to look for a peer that still has the entries themselves.
    pub fn seeks_source(&self, now: Instant) -> bool {
        self.catch_up.seeks_source(self.decided(), now)
    }
}
