//! Says which history a replica belongs to, and moves it to another. Only takeovers and merges need this.
//!
//! Paxos gives agreement within one history, whose id is a [`HistoryId`]. Suppose that a, b and c vote in history X,
//! and that c is cut off. Ana believes a and b to be dead, and orders a takeover at c. That forks a new history Y off
//! the entries that c knows to be decided ([`Replica::take_over`]). Meanwhile a and b decide more in X. When they all
//! meet again, one history wins, and the members of the other switch to it: they roll back what they decided after the
//! fork, and take the winner's entries ([`Replica::switch_history`]). `merge` says who switches, and when.
//!
//! A replica has a prefix of decided entries, and an accepted log, which is what it has voted for. The two are in
//! different histories while the entry that begins a history is accepted here, but not known to be decided:
//!
//! | the replica | `decided_history` | `accepted_history` | `history` | `is_of` |
//! | --- | --- | --- | --- | --- |
//! | is blank | none | none | none | none |
//! | has accepted X from its start, and knows of no decision | none | X | X | X |
//! | has decided entries of X (the usual case) | X | X | X | X |
//! | has also accepted a takeover Y, which is undecided or has failed | X | Y | X | X and Y |
//!
//! Each of these methods answers another question:
//!
//! - `decided_history`: with whose decided entries must these agree (invariant 1)? Catching up uses it. It is the field
//!   of that name in a `Prepare` or `Promise`.
//! - `accepted_history`: with which logs can this one be ranked by ballot and length (invariants 2 and 4)? A new leader
//!   uses it to choose a log. It is the field `history_id` of a `Prepare` or `Promise`.
//! - `history`: of which group is this peer a member? The choice of the winner uses it, so a member of X stays one
//!   until it knows that the takeover is decided.
//! - `is_of`: might this log continue in that history? A new leader uses it to tell whose decisions it must learn
//!   first.
//!
//! The numbers refer to the [invariants of the log](crate::log#invariants).

use tracing::info;

use super::Replica;
use super::prefix::Prefix;
use crate::log::effects::{Effects, Review};
use crate::log::{Config, Entries, Entry, Fork, LogEvent, Op, Peer, Piece, Snapshot};
use crate::{Ballot, HistoryId, Index};

/// The log of another history, as far as a replica needs it to switch.
pub(crate) struct Replacement<P> {
    pub(crate) anchor: Anchor<P>,
    /// The other log's decided entries after the anchor.
    pub(crate) entries: Entries<P>,
}

/// What the entries of a [`Replacement`] follow.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Anchor<P> {
    /// This peer's log up to this index, the last that both logs are known to share.
    Common(u64),
    /// A snapshot of the other log, which replaces the whole of this peer's.
    Snapshot(Box<Snapshot<P>>),
}

impl<P> Anchor<P> {
    /// Returns the index after which the entries of the replacement begin.
    pub(crate) fn index(&self) -> u64 {
        match self {
            Self::Common(index) => *index,
            Self::Snapshot(snapshot) => snapshot.index,
        }
    }
}

impl<P: Peer> Replica<P> {
    /// Returns the history of the decided entries.
    pub(crate) fn decided_history(&self) -> Option<HistoryId<P>> {
        self.prefix.history_id()
    }

    /// Returns the history of the accepted log: the last that its undecided entries begin, or else that of the prefix.
    pub(crate) fn accepted_history(&self) -> Option<HistoryId<P>> {
        self.acceptor.begun_history().or_else(|| self.decided_history())
    }

    /// Returns the history of this log: that of its decided entries, or else that of its accepted ones.
    pub(crate) fn history(&self) -> Option<HistoryId<P>> {
        self.decided_history().or_else(|| self.accepted_history())
    }

    /// Returns true if this log is of that history, by its decided entries or by its accepted ones.
    pub(crate) fn is_of(&self, history_id: Option<HistoryId<P>>) -> bool {
        history_id.is_some() && (history_id == self.decided_history() || history_id == self.accepted_history())
    }

    /// Returns true if the accepted log continues all entries decided here, and is of that history.
    pub(crate) fn leads_into(&self, history_id: HistoryId<P>) -> bool {
        self.acceptor.is_aligned() && self.accepted_history() == Some(history_id)
    }

    /// Returns the ballot under which this peer accepted its log, if that log is of its [`history`](Self::history).
    pub(crate) fn accepted_here(&self) -> Option<Ballot<P>> {
        let accepted = self.acceptor.accepted()?;
        if self.accepted_history() == self.history() { Some(accepted) } else { None }
    }

    /// Returns true if the decided entries include one of a user, or a change of the voters.
    pub(crate) fn is_used(&self) -> bool {
        !self.prefix.applied().is_empty() || self.prefix.config_index() > 1
    }

    /// Returns true if `founder` began this log and has accepted nothing since but notes, which a leader writes by
    /// itself.
    ///
    /// As its only voter ever, and one that has never dropped its votes for another history, the founder knows that
    /// nothing else can have been decided. So it can give this log up for another history without waiting for a quorum
    /// there.
    pub(crate) fn is_unused_foundation_of(&self, founder: P) -> bool {
        !self.is_used()
            && self.prefix.config().is_some_and(|config| config.voters == [founder])
            && self.acceptor.abandoned().is_none()
            && self.acceptor.tail().iter().all(|entry| matches!(*entry, Entry::Note { .. }))
    }

    /// Returns true if the accepted log has a takeover that is not known to be decided.
    pub(crate) fn has_undecided_fork(&self) -> bool {
        self.decided_history().is_some_and(|decided| Some(decided) != self.accepted_history())
    }

    /// Begins the history of a takeover, whose voters are those of `config`.
    ///
    /// It forks right after the last decided entry, so both histories are sure to agree up to there. The undecided
    /// entries follow the fork, since the old voters may have decided them without this peer's knowledge.
    pub(crate) fn take_over(&mut self, mut config: Config<P>, ballot: Ballot<P>, effects: &mut Effects<P>) {
        // The first entry of a log is decided from the start, even if this peer never got that news. A log that began
        // with a fork instead would be refused by everybody as malformed.
        self.decide_to(1, effects);
        config.fork =
            Some(Fork { history_id: ballot.history_id, index: self.prefix.decided(), hash: self.prefix.hash() });
        // Invariant 6: the takeover's configuration must be the only undecided one. One from the old history would
        // replace its voters again.
        let mut entries = Entries::default();
        entries.push(Piece::from(Entry::Config(config)));
        for piece in self.acceptor.tail().pieces() {
            if piece.config().is_none() {
                entries.push(piece.clone());
            }
        }
        self.acceptor.fork_tail(entries, ballot, effects);
    }

    /// Replaces this history with another. That is one transaction, so a crash leaves either the old log or the new
    /// one.
    ///
    /// The caller has checked that the other history wins. `leader_ballot` is the ballot of the elected leader. It goes
    /// into the record of the votes that this peer drops.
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
            // This peer has accepted the other log while the snapshot was on its way. It may be one of the majority
            // that has those entries, and replacing them by the snapshot would leave them on too few disks.
            Anchor::Snapshot(snapshot) if self.acceptor.leads_to(&snapshot, self.prefix.hash()) => {
                self.decide_to(snapshot.index, effects);
            }
            Anchor::Snapshot(snapshot) => {
                let kept = self.shared_with(&snapshot);
                self.reset_prefix(Some(&snapshot), effects);
                // This write must come first. The stored log may be shorter than the snapshot, or begin after it, and
                // the store would then refuse the next changes.
                effects.disk.write(Op::Restart { snapshot: snapshot.clone(), kept });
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

    /// Switches to the history of the accepted log, in which `decided` entries are decided by now. Returns false, and
    /// changes nothing, if it cannot.
    ///
    /// This peer may have accepted a takeover Y, and then set that log aside to learn more entries of X. If Y wins, its
    /// leader sees no need to send the log again. So this peer rolls back those entries of X, and takes up its accepted
    /// log.
    pub(crate) fn return_to_accepted(&mut self, decided: u64, effects: &mut Effects<P>) -> bool {
        let common = self.acceptor.tail_start();
        // Only a log that is set aside can be taken up again, and the prefix can be cut back only as far as its base.
        let is_set_aside = !self.acceptor.is_aligned();
        let is_in_memory = self.prefix.base() <= common;
        // Invariant 2: the prefix may shrink only if the decided part of that log takes it into another history.
        // Otherwise a corrupt heartbeat could make this peer give up decided entries for nothing.
        let next_history = self.acceptor.history_begun_by(decided).or(self.prefix.lineage().at(common));
        let changes_history = common < decided && next_history != self.decided_history();
        if !(is_set_aside && is_in_memory && changes_history) {
            return false;
        }
        info!(common, decided = self.decided(), "returning to the history of the accepted log");
        self.mark_decided(effects);
        let dropped = self.prefix.cut(common);
        emit_undecided(common, &dropped, effects);
        self.acceptor.bring_back(effects);
        // The latest snapshot may cover entries that were just rolled back.
        self.snapshots.replace(None);
        self.decide_to(decided.min(self.len()), effects);
        effects.review(Review::Preference);
        true
    }

    /// Brings the decided length on disk up to date before a rollback. The store saves the decided entries that it
    /// cuts, so that their messages can be confirmed again, but it can save only those that it knows were decided.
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
        // The latest snapshot may cover entries that were just rolled back.
        self.snapshots.replace(None);
    }

    /// Replaces the whole prefix with a snapshot, or with an empty log if there is none.
    fn reset_prefix(&mut self, snapshot: Option<&Snapshot<P>>, effects: &mut Effects<P>) {
        // No event reports each replaced entry, so whoever remembers indexes watches this count.
        self.installs += 1;
        let base = self.prefix.base();
        // The entries that both histories share keep their indexes, so no rollback is reported for those in the
        // snapshot.
        let common = match snapshot {
            Some(snapshot) => self.shared_with(snapshot),
            None => 0,
        };
        let mut in_memory = self.prefix.cut(base);
        let dropped = in_memory.split_off(common.saturating_sub(base));
        emit_undecided(base.max(common), &dropped, effects);
        self.prefix = snapshot.map_or_else(Prefix::new, Prefix::from_snapshot);
    }
}

/// Tells the application that the entries after `common` have lost their indexes, the last one first.
fn emit_undecided<P: Peer>(common: u64, dropped: &Entries<P>, effects: &mut Effects<P>) {
    let indexed: Vec<_> = (common + 1..).zip(dropped.iter()).collect();
    for (index, entry) in indexed.into_iter().rev() {
        if let Some(index) = Index::new(index) {
            effects.emit(LogEvent::Undecided { index, entry });
        }
    }
}
