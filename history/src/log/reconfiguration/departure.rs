//! How long a member that leaves has to stay, so that the others can go on without it.
//!
//! A leaving member tells the leader, which proposes a configuration without it. The old voters decide that
//! configuration, so a voter that left at once could take their quorum along. If a and b vote and a just went, b could
//! never decide that it votes alone.
//!
//! With a fixed number of voters, a voter's seat is only ever given to a spare that has a working disk and no vote yet.
//! For example, a deploy starts three spares and then stops all three voters. The voters stay until the spares have
//! their seats, which takes a few writes to disk. If there is no spare, the seat stays with its owner, who leaves at
//! once.
//!
//! Every wait has a deadline, so that one hung member cannot block a departure. See decision 10 in `docs/decisions`.

use std::time::Instant;

use tracing::warn;

use crate::Ballot;
use crate::log::clock::Clock;
use crate::log::effects::Effects;
use crate::log::entry::Peer;
use crate::log::limits::{FIXED_LEAVE_TIMEOUT, LEAVE_TIMEOUT, MAX_VOTERS, SEAT_STALL_TIMEOUT, SEAT_TIMEOUT};
use crate::log::message::LogMessage;
use crate::log::output::LogEvent;
use crate::log::paxos::leader::Leading;
use crate::log::peers::Peers;
use crate::log::quorum::QuorumRule;
use crate::log::reconfiguration::fixed;
use crate::log::replica::Replica;
use crate::log::replica::prefix::IndexedConfig;

/// The departure of this member.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Departure<P> {
    stage: Stage,
    began: Instant,
    /// The number of decided entries at the beginning. A spare that has as many counts as caught up.
    decided_at_first: u64,
    /// The next time at which the others are reminded of the departure.
    next_reminder: Instant,
    progress: Progress<P>,
    last_progress_at: Instant,
    /// True once a caught-up spare was ready to take the seat of a leaving voter.
    has_found_spare: bool,
    /// True if this member has led since it began to leave.
    has_led: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Stage {
    /// The others have been told, but this member is still stopping its work.
    Announced,
    /// This member is ready to go, and does so as soon as the others do not need it. Otherwise it gives up at
    /// `deadline`, which is `at_least` unless a change that makes progress has extended it.
    Waiting { at_least: Instant, deadline: Instant },
    /// [`LogEvent::Left`] has been emitted.
    Over,
}

/// What any member can see of a change of the voters. Each step of the change alters one of these fields. They are the
/// latest ballot, the count of undecided configurations, and the index of the last decided one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Progress<P> {
    ballot: Option<Ballot<P>>,
    proposed_configs: usize,
    config_index: u64,
}

/// The parts of the log that a departure looks at.
pub(crate) struct Situation<'a, P> {
    /// The state of this member as the leader, if it is one.
    pub(crate) leading: Option<&'a Leading<P>>,
    pub(crate) replica: &'a Replica<P>,
    pub(crate) peers: &'a Peers<P>,
    pub(crate) clock: Clock,
}

impl<P: Peer> Departure<P> {
    /// Begins a departure. The leader starts to replace this member as soon as it hears of that.
    pub(crate) fn announce(replica: &Replica<P>, now: Instant) -> Self {
        Self {
            stage: Stage::Announced,
            began: now,
            decided_at_first: replica.decided(),
            next_reminder: now,
            progress: Progress::of(replica),
            last_progress_at: now,
            has_found_spare: false,
            has_led: false,
        }
    }

    /// Notes that this member is ready to go, and waits only for [`LogEvent::Left`].
    pub(crate) fn ask_to_go(&mut self, has_fixed_voters: bool, now: Instant) {
        if self.stage == Stage::Announced {
            let at_least = now + if has_fixed_voters { FIXED_LEAVE_TIMEOUT } else { LEAVE_TIMEOUT };
            self.stage = Stage::Waiting { at_least, deadline: at_least };
        }
    }

    /// Reminds the others of the departure, and emits [`LogEvent::Left`] once this member may go or has to give up.
    pub(crate) fn advance(&mut self, situation: &Situation<'_, P>, effects: &mut Effects<P>) {
        if self.stage == Stage::Over {
            return;
        }
        let now = situation.clock.now;
        if self.next_reminder <= now {
            self.next_reminder = now + situation.clock.heartbeat;
            situation.remind_others(effects);
        }
        let progress = Progress::of(situation.replica);
        if progress != self.progress {
            self.progress = progress;
            self.last_progress_at = now;
        }
        let is_spare_ready = situation.seats_a_leaver() && situation.has_spare_with(self.decided_at_first);
        self.has_found_spare |= is_spare_ready;
        self.has_led |= situation.leading.is_some();

        let Stage::Waiting { at_least, .. } = self.stage else { return };
        // Once the spares are seated, a leader still has to see that they know it.
        let is_finishing = self.has_found_spare && !self.is_config_known(situation);
        // The wait is extended only while it can succeed, which takes a quorum and a spare that is ready or already
        // seated. It lasts only for as long as the change keeps making progress, and never beyond `SEAT_TIMEOUT`.
        let deadline = if situation.has_quorum() && (is_spare_ready || is_finishing) {
            let stalled_at = self.last_progress_at + SEAT_STALL_TIMEOUT;
            at_least.max(stalled_at.min(self.began + SEAT_TIMEOUT))
        } else {
            at_least
        };

        let may_go = self.may_go(situation);
        if !may_go && now < deadline {
            self.stage = Stage::Waiting { at_least, deadline };
            return;
        }
        if !may_go {
            self.explain_giving_up(situation);
        }
        self.stage = Stage::Over;
        effects.emit(LogEvent::Left);
    }

    /// Returns the time at which there is next something to do.
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        match self.stage {
            Stage::Announced => Some(self.next_reminder),
            Stage::Waiting { deadline, .. } => Some(self.next_reminder.min(deadline)),
            Stage::Over => None,
        }
    }

    /// Returns the latest end of the wait for a spare, if there has been one to wait for.
    pub(crate) fn seat_deadline(&self) -> Option<Instant> {
        self.has_found_spare.then(|| self.began + SEAT_TIMEOUT)
    }

    /// Returns true if staying longer would not help the others.
    fn may_go(&self, situation: &Situation<'_, P>) -> bool {
        let is_voter = situation.is_voter();
        if !situation.has_fixed_voters() {
            // The leader simply drops a leaving voter here, so the wait is for a configuration without this member.
            return !is_voter && self.is_config_known(situation);
        }
        // A spare is there to take the seat, and the old voters are needed to decide that.
        if situation.seats_a_leaver() && situation.spares().next().is_some() {
            return false;
        }
        if is_voter {
            // Nobody can take the seat. A leader still waits until the voters know their configuration, unless too few
            // of them are there to confirm that.
            return self.is_config_known(situation) || !situation.has_quorum();
        }
        // The leader may have chosen this spare for a seat just before it heard that the spare leaves too. That takes a
        // voter that is leaving, and a working disk here. The proposal arrives within a heartbeat, and this member then
        // waits like any other voter.
        let may_be_chosen = situation.is_other_voter_leaving() && situation.peers.has_durable_state(situation.me());
        if may_be_chosen && situation.clock.now < self.began + situation.clock.heartbeat {
            return false;
        }
        self.is_config_known(situation)
    }

    /// Returns false if it is up to this member to tell the voters that their configuration is decided, and they have
    /// yet to confirm that. If it left now, they could wait for the votes of the previous voters for ever.
    fn is_config_known(&self, situation: &Situation<'_, P>) -> bool {
        // A leader loses the lead along with its seat, and its last message may then arrive too late to count. So a
        // former leader stays responsible if a spare was there to take a seat.
        let is_responsible = situation.leading.is_some() || (self.has_led && self.has_found_spare);
        !is_responsible || situation.have_voters_confirmed()
    }

    /// Tells the operator what it means that this member leaves before a spare has safely taken its seat.
    fn explain_giving_up(&self, situation: &Situation<'_, P>) {
        let is_voter = situation.is_voter();
        if is_voter && situation.spares().next().is_some() {
            if situation.has_quorum_without_leavers() {
                warn!(
                    "this member leaves before a spare has taken its seat. The other voters are a majority, and will \
                     seat a spare when it has caught up. Do not stop another voter until `status` shows none as missing"
                );
            } else {
                warn!(
                    "this member leaves before a spare has taken its seat, and the voters that stay are no majority. \
                     The group stops until this member starts again with its data directory. If that is not possible, \
                     run `folkmoot takeover`"
                );
            }
        } else if self.has_found_spare && !self.is_config_known(situation) {
            warn!(
                "this member leaves before the new voters have confirmed their seats. If `status` shows no quorum \
                 there, start this member again with its data directory, or run `folkmoot takeover`"
            );
        }
    }
}

impl<P: Peer> Progress<P> {
    fn of(replica: &Replica<P>) -> Self {
        Self {
            ballot: replica.acceptor().promised(),
            proposed_configs: replica.acceptor().configs().len(),
            config_index: replica.prefix().config_index(),
        }
    }
}

impl<P: Peer> Situation<'_, P> {
    /// Tells the voters, the spares and the members that may lead next that this member leaves.
    fn remind_others(&self, effects: &mut Effects<P>) {
        let members = self.peers.members();
        let mut others = self.replica.live_voters();
        // The members that the election prefers as leader come first.
        others.extend(members.ranked().iter().take(MAX_VOTERS));
        if self.has_fixed_voters() {
            others.extend(self.peers.leader());
            others.extend(self.spares().take(MAX_VOTERS));
        }
        others.retain(|peer| *peer != self.me() && members.is_reachable(*peer));
        let others = Vec::from_iter(others);
        effects.send_all(others.clone(), LogMessage::Leaving);
        if self.has_fixed_voters() {
            // The answers show which spares have caught up, and which voters know the latest configuration.
            effects.send_all(others, LogMessage::Status { log_status: self.replica.status(), reply: true });
        }
    }

    fn me(&self) -> P {
        self.peers.me()
    }

    /// Only a group with a fixed number of voters has `founders`, which are its first ones.
    fn has_fixed_voters(&self) -> bool {
        self.peers.founders.is_some()
    }

    /// Returns true if this member is a voter in the configuration in force, or in any undecided one.
    fn is_voter(&self) -> bool {
        self.replica.live_voters().contains(&self.me())
    }

    fn is_other_voter_leaving(&self) -> bool {
        self.replica.live_voters().into_iter().any(|voter| self.peers.members().is_leaving(voter))
    }

    /// Returns true if a leaving voter that this member must wait for still has its seat. A leader waits for the other
    /// leaving voters too, because an election in the middle of their change would only slow it down.
    fn seats_a_leaver(&self) -> bool {
        self.is_voter() || (self.leading.is_some() && self.is_other_voter_leaving())
    }

    /// Returns the spares that are staying. Only a group with fixed voters has any.
    fn spares(&self) -> impl Iterator<Item = P> {
        let config = if self.has_fixed_voters() { self.replica.prefix().config() } else { None };
        let spares = config.into_iter().flat_map(|config| fixed::spares(config, self.peers));
        spares.filter(|spare| *spare != self.me())
    }

    /// Returns true if a spare has reported at least this many decided entries of this member's history.
    fn has_spare_with(&self, decided: u64) -> bool {
        let mut statuses = self.spares().filter_map(|spare| self.peers.statuses().get(spare));
        statuses.any(|status| status.history_id() == self.replica.decided_history() && status.decided >= decided)
    }

    /// Returns true if a majority of the voters can vote: they are in reach, have a working disk, and agree with this
    /// log.
    fn has_quorum(&self) -> bool {
        self.is_majority(|voter| self.peers.can_vote(voter, self.replica))
    }

    fn has_quorum_without_leavers(&self) -> bool {
        self.is_majority(|voter| {
            let is_leaving = voter == self.me() || self.peers.members().is_leaving(voter);
            !is_leaving && self.peers.can_vote(voter, self.replica)
        })
    }

    fn is_majority(&self, counts: impl Fn(P) -> bool) -> bool {
        self.replica.prefix().config().is_some_and(|config| config.is_quorum(QuorumRule::Strict, counts))
    }

    /// Returns true if more than half of the voters have said that they know their configuration to be decided.
    fn have_voters_confirmed(&self) -> bool {
        let Some(IndexedConfig { index, config }) = self.replica.prefix().indexed_config() else { return true };
        config.is_quorum(QuorumRule::Strict, |voter| {
            // Only a leader gets acknowledgements, so a former one has to go by the statuses alone.
            let has_stored = self.leading.is_none_or(|leading| leading.acked(voter) >= index);
            let has_decided = self.peers.statuses().get(voter).is_some_and(|status| status.decided >= index);
            voter == self.me() || (has_stored && has_decided)
        })
    }
}
