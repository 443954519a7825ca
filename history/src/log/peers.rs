//! The other peers, as this one knows them: who is reachable, who leads, and the state of their logs.

use std::collections::BTreeMap;
use std::time::Instant;

use super::clock::Clock;
use super::disks::DiskState;
use super::effects::{Effects, Review};
use super::entry::{Config, Peer};
use super::limits::TAKEOVER_TIMEOUT;
use super::members::{Loss, Members};
use super::message::{LogMessage, Standing};
use super::pacing::Pacing;
use super::quorum::Weight;
use super::replica::Replica;
use super::standings::Standings;
use crate::{Ballot, Regime};

/// The other peers, as this one knows them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Peers<P> {
    me: P,
    /// The start of this run.
    started: Instant,
    members: Members<P>,
    /// The standings of the reachable peers.
    standings: Standings<P>,
    /// The disks of this peer and of those in reach, members or not.
    disks: BTreeMap<P, DiskState>,
    pub(super) pacing: Pacing<P>,
    /// The first configuration, if the number of voters is fixed.
    pub(super) founders: Option<Config<P>>,
    /// True if this peer has a disk with everything that a voter must hold.
    pub(super) is_whole: bool,
    /// The elected leader.
    leader: Option<P>,
    /// The content of the elected leader's last heartbeat.
    shown: Option<Shown<P>>,
}

/// The state that the elected leader showed last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Shown<P> {
    pub(super) ballot: Ballot<P>,
    /// The history of the leader's decided entries.
    pub(super) regime: Option<Regime<P>>,
    /// True if members of other histories are to give theirs up for it.
    pub(super) sure: bool,
}

impl<P: Peer> Peers<P> {
    pub(super) fn new(me: P, now: Instant) -> Self {
        Self {
            me,
            started: now,
            members: Members::new(now),
            standings: Standings::new(),
            disks: BTreeMap::new(),
            pacing: Pacing::new(),
            founders: None,
            is_whole: false,
            leader: None,
            shown: None,
        }
    }

    pub(super) fn me(&self) -> P {
        self.me
    }

    pub(super) fn members(&self) -> &Members<P> {
        &self.members
    }

    pub(super) fn standings(&self) -> &Standings<P> {
        &self.standings
    }

    pub(super) fn leader(&self) -> Option<P> {
        self.leader
    }

    /// Returns true if the election names this peer.
    pub(super) fn is_elected(&self) -> bool {
        self.leader == Some(self.me)
    }

    /// Returns the history that the elected leader showed last.
    pub(super) fn shown_regime(&self) -> Option<Regime<P>> {
        self.shown.and_then(|shown| shown.regime)
    }

    /// Returns the ballot that the elected leader showed last.
    pub(super) fn shown_ballot(&self) -> Option<Ballot<P>> {
        self.shown.map(|shown| shown.ballot)
    }

    /// Notes the elected leader. Returns true if it is another than before.
    pub(super) fn elect(&mut self, leader: Option<P>) -> bool {
        let is_new = self.leader != leader;
        if is_new {
            (self.leader, self.shown) = (leader, None);
        }
        is_new
    }

    /// Notes the state that the elected leader shows.
    pub(super) fn show(&mut self, shown: Shown<P>, effects: &mut Effects<P>) {
        if self.shown.map(|before| before.regime) != Some(shown.regime) {
            effects.review(Review::Histories);
        }
        if self.shown != Some(shown) {
            effects.review(Review::Quorum);
        }
        self.shown = Some(shown);
    }

    pub(super) fn reach(&mut self, peer: P, now: Instant) {
        self.members.reach(peer, now);
    }

    pub(super) fn lose(&mut self, peer: P, loss: Loss, now: Instant) {
        self.members.lose(peer, loss, now);
        self.standings.forget(peer);
        self.pacing.forget(peer);
    }

    pub(super) fn note_disk(&mut self, peer: P, disk: DiskState) {
        self.disks.insert(peer, disk);
        self.disks.retain(|_, disk| *disk != DiskState::default());
    }

    pub(super) fn has_failed_disk(&self, peer: P) -> bool {
        self.disks.get(&peer).is_some_and(|disk| disk.has_failed)
    }

    /// Returns true if a peer has a working disk with everything that a voter must hold.
    pub(super) fn has_whole_disk(&self, peer: P) -> bool {
        let has_history = self.disks.get(&peer).is_some_and(|disk| disk.has_history);
        (if peer == self.me { self.is_whole } else { has_history }) && !self.has_failed_disk(peer)
    }

    /// Returns the first configuration of a log that this peer begins.
    pub(super) fn foundation(&self) -> Config<P> {
        self.founders.clone().unwrap_or_else(|| Config { voters: vec![self.me], tie_breaker: self.me, fork: None })
    }

    /// Returns true if a peer in reach has a log on its disk, even if it is not a member yet.
    pub(super) fn reaches_stored_history(&self) -> bool {
        self.disks.values().any(|disk| disk.has_history)
    }

    /// Returns true if this peer has founded a log that nobody has used, and a peer in reach has a used one on its disk.
    /// It then leads nothing until it has adopted that history, which would otherwise lose for want of a quorum.
    pub(super) fn must_adopt(&self, replica: &Replica<P>) -> bool {
        self.founders.is_none()
            && replica.is_unused_foundation_of(self.me)
            && self.disks.values().any(|disk| disk.is_used)
    }

    /// Returns the history that this peer [must adopt](Self::must_adopt) and a member to get it from, once one is known.
    pub(super) fn to_adopt(&self, replica: &Replica<P>) -> Option<(P, Regime<P>)> {
        if !self.must_adopt(replica) {
            return None;
        }
        let used = self
            .disks
            .iter()
            .filter(|(peer, disk)| disk.is_used && self.standings.is_elsewhere(**peer, replica.regime()));
        let histories = used.filter_map(|(peer, _)| Some((*peer, self.standings.get(*peer)?.regime()?)));
        histories.max_by_key(|(peer, regime)| (self.leader == Some(*peer), self.standings.members(*regime).count()))
    }

    /// Returns the peer whose history may replace this one: the elected leader, unless there is one to adopt.
    pub(super) fn guide(&self, replica: &Replica<P>) -> Option<(P, Regime<P>)> {
        self.to_adopt(replica).or(self.leader.zip(self.shown_regime()))
    }

    /// Returns true if a voter is present and can write.
    pub(super) fn can_vote(&self, voter: P, replica: &Replica<P>) -> bool {
        self.is_present(voter, replica) && !self.has_failed_disk(voter)
    }

    /// Notes that a reachable peer wants to leave.
    pub(super) fn leave(&mut self, peer: P, effects: &mut Effects<P>) {
        if self.members.leave(peer) {
            effects.review(Review::Voters);
        }
    }

    /// Notes the members, the highest-ranked first.
    pub(super) fn rank(&mut self, ranked: &[P], replica: &Replica<P>) {
        self.members.rank(ranked, &replica.live_voters());
    }

    /// Notes the standing of a reachable peer.
    pub(super) fn note(&mut self, peer: P, standing: Standing<P>, effects: &mut Effects<P>) {
        self.standings.note(peer, standing);
        effects.review(Review::Histories);
    }

    /// Returns true if this peer should answer a peer with its standing: see [`Standings::answers`].
    pub(super) fn answers(&mut self, peer: P, clock: Clock) -> bool {
        self.standings.answers(peer, clock.now, clock.heartbeat / 2)
    }

    /// Sends the standing of this log to a peer, and asks for its own if that is unknown.
    pub(super) fn report(&self, to: P, replica: &Replica<P>, effects: &mut Effects<P>) {
        let reply = self.standings.get(to).is_none();
        effects.send(to, LogMessage::Status { standing: replica.standing(), reply });
    }

    /// Sends the standing of this log to all reachable peers.
    pub(super) fn report_to_all(&self, replica: &Replica<P>, effects: &mut Effects<P>) {
        let everybody = self.members.reachable().collect();
        effects.send_all(everybody, LogMessage::Status { standing: replica.standing(), reply: false });
    }

    /// Sends this log's standing after a change of leader. A new leader sends it to everybody, since earlier messages
    /// may be lost. A follower of another history sends it to the leader, which may not know of that history.
    pub(super) fn report_to_leader(&self, replica: &Replica<P>, effects: &mut Effects<P>) {
        let Some(leader) = self.leader else {
            return;
        };
        if leader == self.me {
            self.report_to_all(replica, effects);
        } else if self.standings.is_elsewhere(leader, replica.history()) {
            self.report(leader, replica, effects);
        } else if self.standings.get(leader).is_some_and(|theirs| theirs.seen < replica.acceptor().seen()) {
            // The leader needs a ballot above all that any member here has seen.
            replica.acceptor().refusal().into_iter().for_each(|refusal| effects.send(leader, refusal));
        }
    }

    /// Returns true if a voter is reachable, not known to be of another history, and its promise counts here.
    pub(super) fn is_present(&self, voter: P, replica: &Replica<P>) -> bool {
        let is_here = self.members.is_reachable(voter) && !self.standings.is_elsewhere(voter, replica.history());
        (voter == self.me || is_here) && self.counts(voter, replica)
    }

    /// Returns true if a voter's promise counts: see [`Standing::counts`].
    fn counts(&self, voter: P, replica: &Replica<P>) -> bool {
        let (accepted, left) = match self.standings.get(voter) {
            _ if voter == self.me => (replica.accepted_here(), replica.acceptor().left()),
            Some(standing) => (standing.accepted, standing.left),
            None => return true,
        };
        if accepted.is_some() || left.is_none() {
            return true;
        }
        let history = replica.history();
        let shown = self.shown.filter(|shown| shown.regime == history).map(|shown| shown.ballot);
        left < shown.max(replica.accepted_here()).max(self.standings.greatest_accepted(history))
    }

    /// Returns true if this log may learn entries of another history without giving up any decided entry.
    ///
    /// It may if it has accepted the beginning of that history. Otherwise the elected leader must be of that history,
    /// and be sure of it unless this log has no vote on record. If no leader has shown a history, this log must have no
    /// decided entry, or neither a vote nor a promise.
    pub(super) fn may_enter(&self, regime: Regime<P>, replica: &Replica<P>) -> bool {
        let acceptor = replica.acceptor();
        let votes = acceptor.accepted().is_some() || acceptor.left().is_some();
        match self.shown {
            _ if replica.accepted_regime() == Some(regime) => true,
            Some(shown) if shown.regime.is_some() => shown.regime == Some(regime) && (shown.sure || !votes),
            _ => replica.regime().is_none() || !votes && acceptor.promised().is_none(),
        }
    }

    /// Returns true if this peer may give up its history for `regime`. The elected leader must have shown that it is
    /// sure of that one, unless this peer has only an unused log to lose.
    pub(super) fn may_give_way(&self, regime: Regime<P>, replica: &Replica<P>, now: Instant) -> bool {
        self.shown.is_some_and(|shown| shown.sure && shown.regime == Some(regime)) && self.may_leave(replica, now)
            || self.to_adopt(replica).is_some_and(|(_, stored)| stored == regime)
    }

    /// Returns true if this peer may give up its history at all, for one of three reasons. The history confirms no
    /// line. Its quorum is reachable, and the group prefers another all the same. Too many of its voters have been away
    /// for too long.
    fn may_leave(&self, replica: &Replica<P>, now: Instant) -> bool {
        let Some((_, config)) = replica.chain().config() else {
            return true;
        };
        let may_return = |voter: P| {
            let back_by = self.members.remove_at(voter, config.voters.len(), self.started);
            self.is_present(voter, replica) || back_by.is_some_and(|at| now < at)
        };
        replica.chain().applied().is_empty()
            || self.standings.has_quorum(self.me, &replica.standing())
            || !config.carries(Weight::TieBroken, may_return)
    }

    /// Returns true once every reachable peer has sent its standing and its greatest ballot, or had 2 s for that.
    pub(super) fn has_heard_everybody(&self, now: Instant) -> bool {
        self.standings.len() >= self.members.reachable().count() || self.members.changed_at() + TAKEOVER_TIMEOUT <= now
    }

    /// Returns the time from which this peer prefers one history to another without waiting for more standings.
    pub(super) fn view_settles_at(&self, replica: &Replica<P>, clock: Clock) -> Instant {
        let all_known = self.standings.len() >= self.members.reachable().count() && !self.awaits_voters(replica);
        self.members.changed_at() + if all_known { clock.heartbeat } else { TAKEOVER_TIMEOUT }
    }

    /// Returns true if several histories have met, and a voter of one may still come: networks meet link by link.
    fn awaits_voters(&self, replica: &Replica<P>) -> bool {
        let own = replica.chain().config().map(|(_, config)| config);
        let mut voters = self.standings.configs().chain(own).flat_map(|config| &config.voters);
        self.standings.any_elsewhere(replica.history())
            && voters.any(|voter| *voter != self.me && self.members.may_come(*voter))
    }
}
