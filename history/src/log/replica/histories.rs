//! Which history a replica belongs to, and how it forks or rolls back. Only takeovers and merges need this.
//!
//! A replica has a decided prefix and an accepted log. They are in different histories while the entry that begins a
//! history is accepted here, but not known to be decided:
//!
//! | the replica | `decided_history` | `accepted_history` | `history` | `is_of` |
//! | --- | --- | --- | --- | --- |
//! | is blank | none | none | none | none |
//! | has accepted X from its start, and knows of no decision | none | X | X | X |
//! | has decided entries of X (the usual case) | X | X | X | X |
//! | has also accepted a takeover Y, which is undecided or has failed | X | Y | X | X and Y |
//!
//! Each answers another question:
//!
//! - `decided_history`: with whose decided entries must these agree (invariant 1)? Catch-up uses it. It is `chain` in a
//!   `Prepare` or `Promise`.
//! - `accepted_history`: with which logs can this one be ranked by ballot and length (invariants 2 and 4)? Phase 1 uses
//!   it. It is `regime` in a `Prepare` or `Promise`.
//! - `history`: of which group is this peer a member? Statuses and the preference use it, so a member of X stays one
//!   until it knows that the takeover is decided.
//! - `is_of`: might this log continue in that history? A proposer uses it to decide whose decisions it must learn
//!   first.

use tracing::info;

use super::Replica;
use super::prefix::Prefix;
use crate::log::effects::{Effects, Review};
use crate::log::{Config, Entries, Entry, Fork, LogEvent, Op, Peer, Snapshot};
use crate::{Ballot, Index, Regime};

/// The log of another history, as far as a replica needs it to switch.
pub(crate) struct Replacement<P> {
    pub(crate) anchor: Anchor<P>,
    /// The other log's decided entries after the anchor.
    pub(crate) entries: Entries<P>,
}

/// What the entries of a [`Replacement`] follow.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Anchor<P> {
    /// The own log up to this index, the last that both logs are known to share.
    Common(u64),
    /// A snapshot of the other log, which replaces all of the own.
    Snapshot(Box<Snapshot<P>>),
}

impl<P> Anchor<P> {
    pub(crate) fn index(&self) -> u64 {
        match self {
            Self::Common(index) => *index,
            Self::Snapshot(snapshot) => snapshot.index,
        }
    }
}

impl<P: Peer> Replica<P> {
    /// Returns the history of the decided entries.
    pub(crate) fn decided_history(&self) -> Option<Regime<P>> {
        self.prefix.regime()
    }

    /// Returns the history of the accepted log: the last that its undecided entries begin, or else that of the prefix.
    pub(crate) fn accepted_history(&self) -> Option<Regime<P>> {
        self.acceptor.begins().or_else(|| self.decided_history())
    }

    /// Returns the history of this log: that of its decided entries, or else that of its accepted ones.
    pub(crate) fn history(&self) -> Option<Regime<P>> {
        self.decided_history().or_else(|| self.accepted_history())
    }

    /// Returns true if this log is of that history, by its decided entries or by its accepted ones.
    pub(crate) fn is_of(&self, regime: Option<Regime<P>>) -> bool {
        regime.is_some() && (regime == self.decided_history() || regime == self.accepted_history())
    }

    /// Returns true if the accepted log continues all entries decided here, and is of that history.
    pub(crate) fn leads_into(&self, regime: Regime<P>) -> bool {
        self.acceptor.is_aligned() && self.accepted_history() == Some(regime)
    }

    /// Returns the ballot under which this peer accepted its log, if that log is of its [`history`](Self::history).
    pub(crate) fn accepted_here(&self) -> Option<Ballot<P>> {
        self.acceptor.accepted().filter(|_| self.accepted_history() == self.history())
    }

    /// Returns true if the decided entries include one of a user, or a change of the voters.
    pub(crate) fn is_used(&self) -> bool {
        !self.prefix.applied().is_empty() || self.prefix.config_index() > 1
    }

    /// Returns true if `founder` began this log and has accepted nothing but notes since. As its only voter ever, the
    /// founder knows that nothing else can have been decided.
    pub(crate) fn is_unused_foundation_of(&self, founder: P) -> bool {
        !self.is_used()
            && self.prefix.config().is_some_and(|(_, config)| config.voters == [founder])
            && self.acceptor.abandoned().is_none()
            && self.acceptor.tail().iter().all(|entry| matches!(*entry, Entry::Note { .. }))
    }

    /// Returns true if the accepted log leads out of the decided history.
    pub(crate) fn has_undecided_fork(&self) -> bool {
        self.decided_history().is_some_and(|decided| Some(decided) != self.accepted_history())
    }

    /// Begins the history of a takeover right after the last decided entry, so it shares all entries up to there with
    /// the history before. The undecided entries follow, without their configurations.
    pub(crate) fn take_over(&mut self, mut config: Config<P>, ballot: Ballot<P>, effects: &mut Effects<P>) {
        // A foundation is decided from the start, even if this peer never got that news.
        self.decide_to(1, effects);
        config.fork = Some(Fork { regime: ballot.regime, index: self.prefix.decided(), hash: self.prefix.hash() });
        // Invariant 6: the takeover's configuration is the only undecided one.
        let rest = self.acceptor.tail().pieces().filter(|piece| piece.config().is_none()).cloned();
        let entries = [Entry::Config(config).into()].into_iter().chain(rest).collect();
        self.acceptor.fork_tail(entries, ballot, effects);
    }

    /// Replaces this history with the other, in one transaction.
    pub(crate) fn switch_history(
        &mut self,
        replacement: Replacement<P>,
        leader_ballot: Option<Ballot<P>>,
        effects: &mut Effects<P>,
    ) {
        let Replacement { anchor, entries } = replacement;
        info!(common = anchor.index(), decided = self.decided(), "switching to another history");
        self.mark_decided(effects);
        match anchor {
            // The leader's log was adopted while the snapshot travelled. This disk may count among its majority.
            Anchor::Snapshot(snapshot) if self.acceptor.leads_to(&snapshot, self.prefix.hash()) => {
                self.decide_to(snapshot.index, effects);
            }
            Anchor::Snapshot(snapshot) => {
                self.reset_prefix(Some(&snapshot), effects);
                // The log on disk may be shorter than the snapshot, or begin after it.
                effects.disk.write(Op::Restart(snapshot.clone()));
                self.acceptor.abandon_history(snapshot.index, leader_ballot, effects);
                self.acceptor.accept_nothing(snapshot.index, effects);
                self.skip_to(*snapshot, effects);
            }
            Anchor::Common(common) if common < self.prefix.decided() => self.roll_back(common, leader_ballot, effects),
            // The other log continues the whole prefix. `learn` abandons this history where the other begins.
            Anchor::Common(_) => {}
        }
        self.learn(entries, leader_ballot, effects);
        info!(history = ?self.decided_history(), decided = self.decided(), "switched to another history");
        effects.disk.write_decided(self.prefix.decided(), true);
        effects.review(Review::Preference);
    }

    /// Switches to the history of the accepted log, which has `decided` entries by now. That log was set aside to learn
    /// entries of the present history, and these are rolled back. Returns false, and changes nothing, if it cannot.
    pub(crate) fn return_to_accepted(&mut self, decided: u64, effects: &mut Effects<P>) -> bool {
        let fork = self.acceptor.tail_start();
        let is_set_aside = !self.acceptor.is_aligned();
        let is_in_memory = self.prefix.base() <= fork;
        // Invariant 2: the prefix may shrink only if the decided part of that log takes it into another history.
        let next_history = self.acceptor.begins_by(decided).or(self.prefix.lineage().at(fork));
        let changes_history = fork < decided && next_history != self.decided_history();
        if !(is_set_aside && is_in_memory && changes_history) {
            return false;
        }
        info!(common = fork, decided = self.decided(), "returning to the history of the accepted log");
        self.mark_decided(effects);
        emit_undecided(fork, &self.prefix.cut(fork), effects);
        self.acceptor.bring_back(effects);
        self.snapshots.replace(None);
        self.decide_to(decided.min(self.len()), effects);
        effects.review(Review::Preference);
        true
    }

    /// Brings the decided length on disk up to date before a cut, since a store saves only what it knows was decided.
    fn mark_decided(&self, effects: &mut Effects<P>) {
        effects.disk.write(Op::Decided(self.prefix.decided()));
    }

    /// Gives up the entries decided here after `common`.
    fn roll_back(&mut self, common: u64, leader_ballot: Option<Ballot<P>>, effects: &mut Effects<P>) {
        if common < self.prefix.base() {
            // Memory no longer has the common part, so the log begins anew with the other's first entry.
            debug_assert_eq!(common, 0, "a switch that loses its anchor starts over");
            self.reset_prefix(None, effects);
        }
        let dropped = self.prefix.cut(common);
        emit_undecided(common, &dropped, effects);
        self.acceptor.abandon_history(self.prefix.decided(), leader_ballot, effects);
        self.snapshots.replace(None);
    }

    /// Replaces the whole prefix with a snapshot, or with an empty log if there is none.
    fn reset_prefix(&mut self, snapshot: Option<&Snapshot<P>>, effects: &mut Effects<P>) {
        self.installs += 1;
        let base = self.prefix.base();
        // The snapshot covers the entries that both histories have in common, and they keep their indexes.
        let common = snapshot.map_or(0, |there| self.prefix.lineage().shared(&there.lineage).min(there.index));
        let dropped = self.prefix.cut(base).split_off(common.saturating_sub(base));
        emit_undecided(base.max(common), &dropped, effects);
        self.prefix = snapshot.map_or_else(Prefix::new, Prefix::from_snapshot);
    }
}

/// Reports the rollback of the entries after `common`, the last one first.
fn emit_undecided<P: Peer>(common: u64, dropped: &Entries<P>, effects: &mut Effects<P>) {
    for (at, entry) in (common + 1..).zip(dropped.iter()).collect::<Vec<_>>().into_iter().rev() {
        if let Some(index) = Index::new(at) {
            effects.emit(LogEvent::Undecided { index, entry });
        }
    }
}
