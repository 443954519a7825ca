//! Decides who should vote as members come and go, and tells the application whether the voters have a quorum.
//!
//! Small groups lose members one by one, and the rest must keep confirming entries. So the leader keeps adapting the
//! set of voters. Suppose that a, b and c vote, and a leads:
//!
//! - c stays unreachable for some seconds. a proposes a configuration without it, which a and b decide.
//! - d joins, and stays reachable for a while. a nominates it, which makes a send it the log, and proposes to add it
//!   once it has caught up. Beyond [`MAX_VOTERS`], only the leader and the members of the highest rank vote.
//!
//! To decide a configuration, half of the voters suffice if they include the tie-breaker, the one that ranks highest in
//! the election. So a group can shrink to a single member. This is dynamic-linear voting (Jajodia and Mutchler, 1990):
//! see decision 6 in `docs/decisions`. A group that was founded with an agreed set of voters has a fixed number of
//! them, which `fixed` chooses.

use std::time::Instant;

use crate::HistoryId;
use crate::log::effects::{Effects, Review};
use crate::log::entry::{Config, Peer};
use crate::log::limits::{MAX_VOTERS, TAKEOVER_TIMEOUT};
use crate::log::output::LogEvent;
use crate::log::paxos::leader::Leading;
use crate::log::peers::Peers;
use crate::log::quorum::QuorumRule;
use crate::log::reconfiguration::departure::{Departure, Situation};
use crate::log::reconfiguration::fixed::{self, Intent};
use crate::log::reconfiguration::pending;
use crate::log::replica::Replica;

/// What this peer remembers between its reviews of the voters.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Voters<P> {
    /// The time of the next review, if nothing changes before.
    review_at: Option<Instant>,
    /// What the application was last told about the quorum.
    quorum: Option<QuorumReport<P>>,
    departure: Option<Departure<P>>,
    /// The last decided configuration that this peer has confirmed to a leaving leader.
    confirmed: ConfigId<P>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct QuorumReport<P> {
    held: bool,
    /// The voters for which the group waits, if it has no quorum.
    missing: Vec<P>,
}

/// The position of a configuration's entry. An index alone would not do, because another history can reuse it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct ConfigId<P> {
    history: Option<HistoryId<P>>,
    index: u64,
}

impl<P: Peer> Voters<P> {
    pub(crate) fn new() -> Self {
        Self { review_at: None, quorum: None, departure: None, confirmed: ConfigId { history: None, index: 0 } }
    }

    /// Returns the time of the next review by a leader.
    pub(crate) fn review_at(&self) -> Option<Instant> {
        self.review_at
    }

    /// Returns the departure of this peer, once it has begun.
    pub(crate) fn departure(&self) -> Option<&Departure<P>> {
        self.departure.as_ref()
    }

    /// Begins the departure of this peer unless it is under way, and returns it.
    pub(crate) fn depart(&mut self, replica: &Replica<P>, now: Instant) -> &mut Departure<P> {
        self.departure.get_or_insert_with(|| Departure::announce(replica, now))
    }

    /// Reviews the set of voters for the leader, if anything that decides it may have changed. Returns the next
    /// configuration if the voters should change.
    pub(crate) fn review(
        &mut self,
        leading: &mut Leading<P>,
        replica: &Replica<P>,
        peers: &Peers<P>,
        now: Instant,
        effects: &mut Effects<P>,
    ) -> Option<Config<P>> {
        let is_due = self.review_at.is_some_and(|at| at <= now);
        let is_requested = effects.take_review(Review::Voters);
        // A nominated member may have caught up with any acknowledgement, so the review goes on while there is one.
        if !is_requested && !is_due && !leading.has_candidates() {
            return None;
        }
        self.review_at = None;
        let config = replica.prefix().config()?;
        let members = peers.members();
        // `remove_at` says when an unreachable voter is overdue, and `add_at` when a member has been reachable for long
        // enough to vote. These waits depend on the number of voters. With fixed voters, the shorter ones always apply,
        // as in `fixed::replacement`.
        let is_fixed = peers.founders.is_some();
        let count_for_removal = if is_fixed { usize::MAX } else { config.voters.len() };
        let count_for_addition = if is_fixed { 0 } else { config.voters.len() };
        let removals =
            config.voters.iter().filter_map(|voter| members.remove_at(*voter, count_for_removal, leading.since()));
        let additions = members.ranked().iter().filter_map(|peer| members.add_at(*peer, count_for_addition));
        // A voter that is still in another history may hold a change up until it has entered this one.
        let awaits_voter = config.voters.iter().any(|voter| peers.statuses().is_elsewhere(*voter, replica.history()));
        let retry = if awaits_voter { Some(now + TAKEOVER_TIMEOUT) } else { None };
        self.review_at = removals.chain(additions).chain(retry).filter(|at| *at > now).min();
        self.choose(config, leading, replica, peers, now)
    }

    /// Returns the configuration that should follow `config`, if it differs and can be decided at present.
    fn choose(
        &self,
        config: &Config<P>,
        leading: &mut Leading<P>,
        replica: &Replica<P>,
        peers: &Peers<P>,
        now: Instant,
    ) -> Option<Config<P>> {
        let acceptor = replica.acceptor();
        // No configuration is proposed while another is undecided (invariant 6 in `log/mod.rs`), and none by a leader
        // that has since promised another ballot. This guards the replacement of a fixed voter too.
        if !acceptor.configs().is_empty() || acceptor.promised() != Some(leading.ballot()) {
            return None;
        }
        if peers.founders.is_some() {
            let intent = if self.departure.is_some() { Intent::Leave } else { Intent::Stay };
            return fixed::replacement(config, intent, leading, replica, peers, now);
        }
        let me = peers.me();
        let members = peers.members();
        let wants_out = |voter: P| members.is_leaving(voter) || (voter == me && self.departure.is_some());
        let is_overdue = |voter: P| {
            let at = members.remove_at(voter, config.voters.len(), leading.since());
            at.is_some_and(|at| at <= now)
        };
        // A voter stays unless it is leaving or has been unreachable for too long, which the leader itself cannot be.
        let stays = |voter: &P| !wants_out(*voter) && (*voter == me || !is_overdue(*voter));
        let mut wanted: Vec<P> = config.voters.iter().copied().filter(stays).collect();

        // A voter that lags cannot acknowledge new entries, so a candidate is added only once it has caught up.
        let candidate = self.next_voter(&wanted, peers, now);
        if let Some(candidate) = candidate
            && leading.keeps_up(candidate)
        {
            wanted.push(candidate);
            if wanted.len() > MAX_VOTERS {
                // The lowest-ranked voter makes room, unless that is the leader or the candidate itself.
                let ranked = members.in_rank(&wanted);
                let lowest = ranked.into_iter().rev().find(|voter| *voter != me && *voter != candidate);
                wanted.retain(|voter| Some(*voter) != lowest);
            }
        }
        leading.nominate(Vec::from_iter(candidate));

        // The present voters must be able to decide the change, because an undecided one would block all others. A
        // voter that a takeover has named does not count while it is in another history, since it enters this one only
        // once that has a quorum without it.
        let is_elsewhere = |voter: P| peers.statuses().is_elsewhere(voter, replica.history());
        let is_reachable = |voter: P| voter == me || (members.is_reachable(voter) && !is_elsewhere(voter));
        let next = Config::of(&members.in_rank(&wanted))?;
        let is_change = next.voters != config.voters;
        if is_change && config.is_quorum(QuorumRule::TieBroken, is_reachable) { Some(next) } else { None }
    }

    /// Returns the member that should be added to `voters` next: the leader itself, or else the one with the highest
    /// rank.
    fn next_voter(&self, voters: &[P], peers: &Peers<P>, now: Instant) -> Option<P> {
        let me = peers.me();
        let members = peers.members();
        if !voters.contains(&me) && self.departure.is_none() {
            return Some(me);
        }
        // A member must have been reachable for a while, so that one that comes and goes does not keep changing the
        // voters. If no voter would be left, as when the last one leaves, there is no time for that.
        let is_steady = |peer: &P| {
            let at = members.add_at(*peer, voters.len());
            at.is_some_and(|at| at <= now || voters.is_empty())
        };
        let is_other = |peer: &P| *peer != me && !voters.contains(peer) && !members.is_leaving(*peer);
        let first = members.ranked().iter().copied().filter(is_other).find(is_steady)?;
        if voters.len() < MAX_VOTERS {
            return Some(first);
        }
        // There is no room, so it has to outrank a voter other than the leader.
        let lowest = members.in_rank(&[voters, &[first]].concat()).into_iter().rev().find(|peer| *peer != me);
        if lowest == Some(first) { None } else { Some(first) }
    }

    /// Continues the departure of this peer, if it has begun.
    pub(crate) fn advance_departure(&mut self, situation: &Situation<'_, P>, effects: &mut Effects<P>) {
        if let Some(departure) = &mut self.departure {
            departure.advance(situation, effects);
        }
    }

    /// Sends the status of this log to a leaving leader, once for each decided configuration. That leader stays until
    /// the voters know their configuration to be decided, or they could wait for the previous voters for ever.
    pub(crate) fn confirm_to_leaving(&mut self, replica: &Replica<P>, peers: &Peers<P>, effects: &mut Effects<P>) {
        let Some(leader) = peers.leader() else { return };
        let config = ConfigId { history: replica.prefix().history_id(), index: replica.prefix().config_index() };
        if leader != peers.me() && peers.members().is_leaving(leader) && self.confirmed != config {
            self.confirmed = config;
            peers.report(leader, replica, effects);
        }
    }

    /// Emits [`LogEvent::Quorum`] if the group has lost or regained its quorum, or if it waits for other voters than
    /// before.
    pub(crate) fn review_quorum(&mut self, replica: &Replica<P>, peers: &Peers<P>, effects: &mut Effects<P>) {
        let is_requested = effects.take_review(Review::Quorum);
        if !is_requested {
            return;
        }
        // Until the first configuration is decided, the proposed one says who votes.
        let proposed = || replica.acceptor().configs().first_key_value().map(|(_, config)| config);
        let Some(config) = replica.prefix().config().or_else(proposed) else {
            return;
        };
        // A voter cannot vote if, for example, it is unreachable, in another history, or its disk has failed.
        let is_missing = |voter: &P| !peers.can_vote(*voter, replica);
        // A voter in doubt may have forgotten its votes, so it counts only beside all others (invariant 8).
        let is_trusted = |voter| peers.doubts.of(voter).is_none() || !config.voters.iter().any(is_missing);
        // A majority is not enough if an interrupted change needs other voters, if this member is suspended because a
        // voter says that it was removed from the group, or if a takeover has replaced this history for good.
        let mut awaited = pending::awaited(replica, peers);
        let held = awaited.is_empty()
            && !peers.is_suspended
            && peers.successor(replica.history(), replica).is_none()
            && config.is_quorum(QuorumRule::Strict, |voter| !is_missing(&voter) && is_trusted(voter));
        if !held {
            awaited.extend(config.voters.iter().filter(|voter| is_missing(voter)));
        }
        let report = QuorumReport { held, missing: awaited.into_iter().collect() };
        if self.quorum.as_ref() != Some(&report) {
            self.quorum = Some(report.clone());
            effects.emit(LogEvent::Quorum { held, missing: report.missing });
        }
    }
}
