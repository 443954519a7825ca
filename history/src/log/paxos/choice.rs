//! A promised log, as a future leader compares it with its own.

use crate::Regime;
use crate::log::entry::{Fork, Peer};
use crate::log::message::Promise;
use crate::log::replica::Replica;

/// How a promised log relates to the entries that the future leader knows to be decided.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fit {
    /// Nothing is known yet, or nothing needs to be: it is checked when it is adopted.
    Unchecked,
    /// It contains them, and more.
    Continues,
    /// Other entries were decided in its indexes.
    Aside,
    /// It begins before the entries in memory. Only its own peer can compare the two, by catching up.
    Unknown,
}

impl<P: Peer> Promise<P> {
    /// Tells how this log relates to the decided entries. `is_current` is false if these have grown since the `Prepare`.
    pub(crate) fn fit(&self, own: &Replica<P>, is_current: bool) -> Fit {
        if self.len <= own.decided() || !own.is_of(self.regime) {
            return Fit::Unchecked;
        }
        if self.shares_ballot(own) && own.has_accepted_others() {
            return Fit::Aside;
        }
        if !self.is_ahead(own) || self.from >= own.decided() {
            return Fit::Unchecked;
        }
        if let Some(fit) = self.compare(own) {
            return fit;
        }
        // A promiser leaves out the entries that both peers knew to be decided, unless it has set its log aside.
        let is_aside = self.chain == own.decided_history() && self.from < self.decided;
        if is_aside && is_current { Fit::Aside } else { Fit::Unknown }
    }

    /// Returns the index up to which the promised entries are here.
    pub(crate) fn reaches(&self) -> u64 {
        self.from + self.entries.len()
    }

    /// Returns true if all promised entries are here.
    pub(crate) fn is_complete(&self) -> bool {
        self.reaches() >= self.len
    }

    /// Returns the history of this log, if its peer knows entries of it to be decided which the own log lacks.
    pub(crate) fn knows_more(&self, own: &Replica<P>) -> Option<Regime<P>> {
        let chain = self.chain.filter(|chain| !self.withheld && own.is_of(Some(*chain)))?;
        (self.decided > own.decided()).then_some(chain)
    }

    /// Returns true if this log has entries that the own log lacks. A log of another history always counts as ahead.
    pub(crate) fn is_ahead(&self, own: &Replica<P>) -> bool {
        let is_elsewhere = self.accepted.is_some() && self.regime != own.accepted_history();
        !self.withheld && (is_elsewhere || (self.accepted, self.len) > (own.acceptor().accepted(), own.len()))
    }

    /// Compares a log that spans the last decided entry with the decided entries. Returns `None` if no running hash is
    /// known within it: neither the own one where it begins, nor that of a takeover among its entries.
    fn compare(&self, own: &Replica<P>) -> Option<Fit> {
        if !self.is_complete() {
            return Some(Fit::Unchecked);
        }
        let at_fork = || self.fork().map(|fork| (fork.index, fork.hash)).filter(|(at, _)| self.from <= *at);
        let known = own.prefix().hash_at(self.from).map(|hash| (self.from, hash)).or_else(at_fork)?;
        let mut ends = [known, (own.decided(), own.prefix().hash())];
        ends.sort_by_key(|(index, _)| *index);
        let [(first, before), (last, after)] = ends;
        let is_same = self.entries.hash_after(before, first - self.from..last - self.from) == after;
        Some(if is_same { Fit::Continues } else { Fit::Aside })
    }

    /// Returns the last takeover among the promised entries.
    fn fork(&self) -> Option<Fork<P>> {
        self.entries.configs(self.from).rev().find_map(|(_, config)| config.fork)
    }

    /// Returns true if this log was accepted under the same ballot as the own log, so that one continues the other.
    fn shares_ballot(&self, own: &Replica<P>) -> bool {
        self.accepted.is_some() && (self.accepted, self.regime) == (own.acceptor().accepted(), own.accepted_history())
    }

    /// Returns true if this log has all entries decided in the own log. It is of this history, or of a takeover that
    /// forked after those entries.
    pub(crate) fn leads_on(&self, own: &Replica<P>) -> bool {
        if self.accepted.is_none() || own.is_of(self.regime) {
            return true;
        }
        let (Some(fork), Some(hash)) = (self.fork(), own.prefix().hash_at(self.from)) else {
            return false;
        };
        let there = self.entries.hash_after(hash, 0..fork.index.saturating_sub(self.from));
        own.decided() <= fork.index && there == fork.hash
    }
}
