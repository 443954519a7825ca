//! The statuses of the reachable peers, and the rule by which the group prefers one of their histories.
//!
//! Groups that were founded apart may meet, and so may the two sides of a takeover. One history then goes on, and the
//! members of the others give theirs up. Every member applies the same rule to the [statuses](LogStatus) that it got:
//!
//! 1. A history with a quorum in reach comes before any that has none: the dead do not outrank the living.
//! 2. Among histories of one foundation, the latest takeover comes first: a person's word stands.
//! 3. Then the history with the most reachable members comes first; then the one with the most decided entries; then
//!    the leader's; then the greater.
//!
//! With fixed voters, a history also yields to a [successor](Statuses::successor) that has no quorum. The hosts that a
//! takeover gives up are a quorum of the old history, so otherwise their return could undo every write since.
//!
//! Safety does not depend on this view: it may be wrong, or differ between members. It only says who should lead: a
//! member of the preferred history. A member gives up its history only for a leader that has shown a quorum.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::time::{Duration, Instant};

use crate::log::entry::{Config, Peer};
use crate::log::message::LogStatus;
use crate::log::quorum::QuorumRule;
use crate::{Ballot, HistoryId};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Statuses<P> {
    of: BTreeMap<P, LogStatus<P>>,
    /// The number of peers in each history.
    counts: BTreeMap<Option<HistoryId<P>>, usize>,
    /// The time at which each peer last got this peer's status as an answer.
    answered: BTreeMap<P, Instant>,
}

/// A history and its reachable members.
struct Contender<'a, P> {
    history_id: HistoryId<P>,
    members: BTreeMap<P, &'a LogStatus<P>>,
    /// The status with the most decided entries.
    foremost: &'a LogStatus<P>,
    /// The status with the greatest accepted log: a leader would go on with that log.
    greatest: &'a LogStatus<P>,
}

impl<P: Peer> Statuses<P> {
    pub(crate) fn new() -> Self {
        Self { of: BTreeMap::new(), counts: BTreeMap::new(), answered: BTreeMap::new() }
    }

    /// Records the status of a reachable peer.
    pub(crate) fn note(&mut self, peer: P, status: LogStatus<P>) {
        self.remove(peer);
        *self.counts.entry(status.history_id()).or_default() += 1;
        self.of.insert(peer, status);
    }

    /// Forgets a peer that is no longer reachable.
    pub(crate) fn forget(&mut self, peer: P) {
        self.remove(peer);
        self.answered.remove(&peer);
    }

    /// Returns true if this peer should answer a peer with its status: at most once in each `pause`. Otherwise two
    /// leaders of different histories would answer each other without end.
    pub(crate) fn answers(&mut self, peer: P, now: Instant, pause: Duration) -> bool {
        let is_due = self.answered.get(&peer).is_none_or(|at| *at + pause <= now);
        if is_due {
            self.answered.insert(peer, now);
        }
        is_due
    }

    fn remove(&mut self, peer: P) {
        if let Some(status) = self.of.remove(&peer)
            && let Entry::Occupied(mut count) = self.counts.entry(status.history_id())
        {
            *count.get_mut() -= 1;
            if *count.get() == 0 {
                count.remove();
            }
        }
    }

    /// Returns the number of peers that have sent their status.
    pub(crate) fn len(&self) -> usize {
        self.of.len()
    }

    pub(crate) fn get(&self, peer: P) -> Option<&LogStatus<P>> {
        self.of.get(&peer)
    }

    /// Returns the greatest ballot that any reachable peer has seen.
    pub(crate) fn seen(&self) -> Option<Ballot<P>> {
        self.of.values().filter_map(|status| status.seen).max()
    }

    /// Returns the greatest ballot under which a reachable peer has accepted entries of this history.
    pub(crate) fn greatest_accepted(&self, history_id: Option<HistoryId<P>>) -> Option<Ballot<P>> {
        let of_this = self.of.values().filter(|status| status.history_id() == history_id);
        of_this.filter_map(|status| status.accepted).max()
    }

    /// Returns the status with the greatest accepted log in this peer's history, which may be its own.
    pub(crate) fn greatest<'a>(&'a self, mine: &'a LogStatus<P>) -> &'a LogStatus<P> {
        let is_greater =
            |status: &&LogStatus<P>| status.history_id() == mine.history_id() && mine.greatness() < status.greatness();
        self.of.values().filter(is_greater).max_by_key(|status| status.greatness()).unwrap_or(mine)
    }

    /// Returns the reachable peers that have accepted entries of this history under a greater ballot than `ballot`.
    pub(crate) fn accepted_beyond(
        &self,
        history_id: Option<HistoryId<P>>,
        ballot: Option<Ballot<P>>,
    ) -> impl Iterator<Item = P> {
        let is_beyond = move |status: &LogStatus<P>| status.history_id() == history_id && ballot < status.accepted;
        self.of.iter().filter(move |(_, status)| is_beyond(status)).map(|(peer, _)| *peer)
    }

    /// Returns true if a peer is known to be of another history than this.
    pub(crate) fn is_elsewhere(&self, peer: P, history_id: Option<HistoryId<P>>) -> bool {
        let theirs = self.of.get(&peer).and_then(LogStatus::history_id);
        theirs.is_some() && theirs != history_id
    }

    /// Returns true if any reachable peer is known to be of another history than this.
    pub(crate) fn any_elsewhere(&self, history_id: Option<HistoryId<P>>) -> bool {
        self.counts.keys().any(|of| of.is_some() && *of != history_id)
    }

    /// Returns the configurations in force at the reachable peers.
    pub(crate) fn configs(&self) -> impl Iterator<Item = &Config<P>> {
        self.of.values().filter_map(|status| status.config.as_ref())
    }

    /// Returns the reachable peers of this history, in order.
    pub(crate) fn members(&self, history_id: HistoryId<P>) -> impl Iterator<Item = P> {
        self.of.iter().filter(move |(_, status)| status.history_id() == Some(history_id)).map(|(peer, _)| *peer)
    }

    /// Returns the history that the group prefers, or `None` if no history has a quorum in reach.
    pub(crate) fn best(&self, me: P, mine: &LogStatus<P>, leader: Option<HistoryId<P>>) -> Option<HistoryId<P>> {
        let contenders = self.contenders(me, mine);
        let mut latest: Vec<&Contender<'_, P>> = Vec::new();
        for contender in contenders.values().filter(|contender| contender.is_eligible()) {
            match latest.iter_mut().find(|other| other.foremost.lineage.is_kin_of(&contender.foremost.lineage)) {
                Some(other) if other.takeovers() < contender.takeovers() => *other = contender,
                Some(other) if other.takeovers() > contender.takeovers() => {}
                Some(other) => {
                    *other = if other.weight(leader) < contender.weight(leader) { contender } else { *other }
                }
                None => latest.push(contender),
            }
        }
        latest.into_iter().max_by_key(|contender| contender.weight(leader)).map(|contender| contender.history_id)
    }

    /// Returns the latest history that has taken over from this one, and has a voter in reach.
    pub(crate) fn successor(&self, history: HistoryId<P>, me: P, mine: &LogStatus<P>) -> Option<HistoryId<P>> {
        let all = self.of.iter().chain([(&me, mine)]);
        let voters = all.filter(|(peer, status)| status.config.as_ref().is_some_and(|it| it.voters.contains(peer)));
        voters
            .filter(|(_, status)| status.lineage.has_left(history))
            .filter_map(|(_, status)| status.history_id())
            .max()
    }

    /// Returns the history to which a peer without one leaves the lead, while no history has a quorum in reach. A
    /// person may mend that history. Returns `None` if it has decided entries: the peer then learns them and goes on
    /// leading.
    pub(crate) fn largest(&self, me: P, mine: &LogStatus<P>) -> Option<HistoryId<P>> {
        let contenders = self.contenders(me, mine);
        let largest = contenders.values().max_by_key(|contender| contender.weight(None));
        largest.filter(|contender| contender.foremost.decided == 0).map(|contender| contender.history_id)
    }

    /// Returns true if the reachable members of this peer's history are a quorum there.
    pub(crate) fn has_quorum(&self, me: P, mine: &LogStatus<P>) -> bool {
        let history_id = mine.history_id();
        let greatest = mine.accepted.max(self.greatest_accepted(history_id));
        let status = |voter: P| if voter == me { Some(mine) } else { self.of.get(&voter) };
        let counts =
            |voter: P| status(voter).is_some_and(|theirs| theirs.history_id() == history_id && theirs.counts(greatest));
        history_id.is_some()
            && mine.config.as_ref().is_some_and(|config| config.is_quorum(QuorumRule::TieBroken, counts))
    }

    fn contenders<'a>(&'a self, me: P, mine: &'a LogStatus<P>) -> BTreeMap<HistoryId<P>, Contender<'a, P>> {
        let mut contenders: BTreeMap<HistoryId<P>, Contender<'a, P>> = BTreeMap::new();
        for (peer, status) in self.of.iter().map(|(peer, status)| (*peer, status)).chain([(me, mine)]) {
            let Some(history_id) = status.history_id() else { continue };
            let known = contenders.entry(history_id);
            let contender =
                known.or_insert(Contender { history_id, members: BTreeMap::new(), foremost: status, greatest: status });
            contender.members.insert(peer, status);
            if contender.foremost.decided < status.decided {
                contender.foremost = status;
            }
            if contender.greatest.greatness() < status.greatness() {
                contender.greatest = status;
            }
        }
        contenders
    }
}

impl<P: Peer> Contender<'_, P> {
    /// Returns true if the reachable members are a quorum of each configuration that would be live.
    fn is_eligible(&self) -> bool {
        let greatest = self.greatest.accepted;
        let counts = |voter| self.members.get(&voter).is_some_and(|status| status.counts(greatest));
        let is_quorum = |config: &Config<P>| config.is_quorum(QuorumRule::TieBroken, counts);
        let later = self.greatest.proposed.iter().filter(|(at, _)| self.foremost.decided < *at);
        self.foremost.config.as_ref().is_some_and(is_quorum) && later.map(|(_, config)| config).all(is_quorum)
    }

    fn takeovers(&self) -> u64 {
        self.history_id.unstamped().number
    }

    fn weight(&self, leader: Option<HistoryId<P>>) -> (usize, u64, bool, HistoryId<P>) {
        (self.members.len(), self.foremost.decided, leader == Some(self.history_id), self.history_id.unstamped())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::entry::RunningHash;
    use crate::log::lineage::Lineage;

    fn history_id(number: u64, by: u8) -> HistoryId<u8> {
        HistoryId { number, by: std::cmp::Reverse(by) }
    }

    /// Returns a status in the history that `founder` began, with these voters.
    fn founded(founder: u8, voters: &[u8], decided: u64) -> LogStatus<u8> {
        let lineage = Lineage::known_from(1, history_id(0, founder));
        let config = Config::of(voters);
        LogStatus {
            lineage,
            decided,
            hash: RunningHash::default(),
            config,
            accepted: None,
            abandoned: None,
            proposed: Vec::new(),
            seen: None,
        }
    }

    fn taken_over(founder: u8, by: u8, voters: &[u8], decided: u64) -> LogStatus<u8> {
        let mut status = founded(founder, voters, decided);
        status.lineage.push(5, history_id(1, by));
        status
    }

    /// Returns the history that the group prefers, as peer 0 sees it.
    fn best(mine: &LogStatus<u8>, others: &[(u8, LogStatus<u8>)]) -> Option<HistoryId<u8>> {
        let mut statuses = Statuses::new();
        others.iter().cloned().for_each(|(peer, status)| statuses.note(peer, status));
        statuses.best(0, mine, None)
    }

    #[test]
    fn an_older_history_without_a_quorum_does_not_stand() {
        let sleeper = founded(0, &[0, 8, 9], 50);
        let healthy = founded(1, &[1, 2], 3);
        let others = [(1, healthy.clone()), (2, healthy.clone())];
        assert_eq!(best(&sleeper, &others), healthy.history_id());
    }

    #[test]
    fn a_history_of_which_a_configuration_waits_for_voters_that_are_gone_does_not_stand() {
        let waits = LogStatus { proposed: vec![(51, Config::of(&[0, 8, 9]).unwrap())], ..founded(0, &[0], 50) };
        let healthy = founded(1, &[1], 3);
        assert_eq!(best(&waits, &[(1, healthy.clone())]), healthy.history_id());
        // Another peer knows that the configuration is decided, and has the entries after it.
        let knows = founded(0, &[0, 2], 52);
        assert_eq!(best(&waits, &[(1, healthy), (2, knows.clone())]), knows.history_id());
    }

    #[test]
    fn where_none_has_a_quorum_none_stands() {
        assert_eq!(best(&founded(0, &[0, 8, 9], 50), &[(1, founded(1, &[1, 6, 7], 3))]), None);
    }

    #[test]
    fn a_takeover_stands_before_what_it_left_however_many_are_there() {
        let before = founded(0, &[0, 1, 2], 90);
        let after = taken_over(0, 3, &[3, 4], 7);
        let others = [(1, before.clone()), (2, before.clone()), (3, after.clone()), (4, after.clone())];
        assert_eq!(best(&before, &others), after.history_id());
    }

    #[test]
    fn a_takeover_does_not_stand_before_a_larger_group_that_was_founded_apart() {
        let left = founded(0, &[0], 4);
        let after = taken_over(0, 3, &[3], 7);
        let apart = founded(5, &[5, 6], 2);
        let others = [(3, after), (5, apart.clone()), (6, apart.clone())];
        assert_eq!(best(&left, &others), apart.history_id());
    }

    #[test]
    fn stamps_never_change_the_winner_of_a_merge() {
        // Each takeover inherits the stamp of the ballots before it.
        let after = |takeovers: u64, voters: &[u8], time: Option<u64>| {
            let mut status = founded(0, voters, 50);
            for index in 2..2 + takeovers {
                let last = status.history_id().unwrap();
                let stamped = time.map_or(last, |time| last.stamped(Duration::from_secs(time)));
                status.lineage.push(index, stamped.taken_over(voters[0]));
            }
            status
        };
        for ours in 0..4 {
            for theirs in 1..4 {
                let do_we_win = |our_time, their_time| {
                    let production = after(ours, &[0, 1], our_time);
                    let others = [(1, production.clone()), (7, after(theirs, &[7], their_time))];
                    best(&production, &others) == production.history_id()
                };
                for our_time in [None, Some(100), Some(900)] {
                    assert_eq!(do_we_win(our_time, Some(500)), do_we_win(None, None), "{ours} against {theirs}");
                }
            }
        }
    }

    #[test]
    fn the_larger_stands_then_the_longer_and_not_the_older() {
        let older = founded(0, &[0], 9);
        let newer = founded(1, &[1, 2], 2);
        assert_eq!(best(&older, &[(1, newer.clone()), (2, newer.clone())]), newer.history_id());
        assert_eq!(best(&founded(0, &[0], 2), &[(1, founded(1, &[1], 9))]), Some(history_id(0, 1)));
    }

    #[test]
    fn a_voter_that_went_over_to_another_history_is_no_quorum_of_the_one_before() {
        let mine = founded(0, &[0, 1, 2], 90);
        let theirs = founded(7, &[7], 2);
        assert_eq!(best(&mine, &[(1, theirs.clone()), (7, theirs.clone())]), theirs.history_id());
    }
}
