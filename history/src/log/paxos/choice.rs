//! Chooses the log that a new leader continues. This is the last step of phase 1 of Paxos.
//!
//! In phase 1, the voters promise to accept nothing under a lower ballot, and report their logs. Suppose that a led
//! under ballot 1 and appended `x y z` while it was cut off. Meanwhile b led under ballot 2, and stored `p` on b and c.
//! That is a quorum, so `p` is chosen: it must stay, whether or not anybody knows that yet. If a now prepares ballot 3
//! with c, it must adopt `p` and drop its own, longer log.
//!
//! So the leader takes the greatest promised log, by the ballot under which it was accepted and then by length. The
//! quorum that promises shares a voter with each quorum that chose an entry, and the greatest log is at least as great
//! as that voter's. It either has the same ballot and is no shorter, or was set up by a later leader under this same
//! rule.
//!
//! Sequence Paxos stops there. Here a member can also learn decided entries from others without accepting them. So its
//! prefix of decided entries can go beyond its accepted log or contradict it, and that log is then set aside. The
//! leader has already fetched every entry that a promiser knows to be decided, and it continues the greatest log only
//! if that contains its prefix:
//!
//! | the greatest log | [`Choice`] |
//! | --- | --- |
//! | has not fully arrived, cannot be compared, or lacks a quorum | none yet |
//! | is the leader's own, and contains the prefix | `Keep` |
//! | is another's, and contains the prefix | `Adopt` |
//! | ends within the prefix | `Truncate` |
//! | conflicts with it, in a takeover | `Truncate` |
//! | conflicts with it, and the prefix has grown since the leader's own promise | `Retry` |
//! | conflicts with it, and the prefix ends with a configuration | `Truncate` |
//! | conflicts with it, and a promiser's ballot was erased by version 0.1.1 or earlier | `Truncate` |
//! | conflicts with it otherwise | `Alarm` |
//!
//! Ballots rank only the logs of one history. A takeover begins another history without a quorum, because a person has
//! declared the missing voters dead. Comments cite the [invariants of the log](crate::log#invariants) by number.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use crate::Ballot;
use crate::log::merge::promises::{self as merge, Candidate, LogToLead};
use crate::log::merge::takeover::Attempt;
use crate::log::peers::doubts::Doubted;
use crate::log::quorum::QuorumRule;
use crate::log::replica::Replica;
use crate::log::replica::acceptor::LogState;
use crate::log::replica::checkpoint::Checkpoint;
use crate::log::{Entries, Peer, Promise};

/// The ballot and length that the chosen log had before this leader took it.
///
/// A follower that has accepted under the same ballot has the same entries, so the leader need not send them again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Prior<P> {
    ballot: Option<Ballot<P>>,
    len: u64,
}

impl<P: Peer> Prior<P> {
    /// No earlier ballot vouches for the leader's log, so followers keep only their decided entries.
    pub(super) const NONE: Self = Self { ballot: None, len: 0 };

    fn of(log: &Promise<P>) -> Self {
        Self { ballot: log.accepted, len: log.len }
    }

    /// Returns how many entries the chosen log is known to share with a log of this ballot and length.
    pub(super) fn shared_with(self, accepted: Option<Ballot<P>>, len: u64) -> u64 {
        // Invariant 3: of two logs that were accepted under one ballot, the longer continues the shorter.
        if accepted.is_some() && accepted == self.ballot { len.min(self.len) } else { 0 }
    }
}

/// What a leader does at the end of phase 1.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Choice<P> {
    /// Lead its own accepted log.
    Keep(Prior<P>),
    /// Replace its own entries after `start` with `entries`, and lead the result.
    Adopt { start: u64, entries: Entries<P>, prior: Prior<P> },
    /// Lead the prefix alone, and drop all undecided entries.
    Truncate,
    /// Prepare again, because a greater ballot has decided entries meanwhile.
    Retry,
    /// Stop, because a voter has lost entries that it had acknowledged.
    Alarm,
}

/// The promises for one ballot, with all else that the choice depends on besides the leader's own log.
#[derive(Clone, Copy)]
pub(super) struct Promises<'a, P> {
    pub(super) me: P,
    pub(super) by_peer: &'a BTreeMap<P, Promise<P>>,
    /// The voters whose disks may have lost promises or votes.
    pub(super) doubted: &'a Doubted<P>,
    pub(super) attempt: Attempt,
}

/// How a promised log relates to the leader's prefix.
#[derive(PartialEq, Eq)]
enum Relation<P> {
    /// It is the leader's own log, and contains the prefix.
    Own,
    /// It contains the prefix, and has `entries` after the index `start`.
    Extends { start: u64, entries: Entries<P> },
    /// It has no entry beyond the end of the prefix.
    EndsWithin,
    /// It has an entry at an index at which another one was decided.
    Conflicts,
    /// Some pieces of the promise have not arrived.
    Incomplete,
    /// It begins before the entries in memory. Only the promiser can compare the two, by catching up.
    Incomparable,
}

/// Chooses the log to lead, or returns `None` if that takes more promises.
pub(super) fn choose_log<P: Peer>(promises: Promises<'_, P>, own: &Replica<P>) -> Option<Choice<P>> {
    for candidate in promises.candidates(own) {
        let Some(choice) = promises.choice_for(candidate, own) else { continue };
        // Invariant 4: only a quorum is sure to include a voter of each chosen entry. A takeover may lose such entries,
        // which is why it begins another history.
        if promises.attempt == Attempt::Takeover || promises.are_quorum(candidate.promise, &choice, own) {
            return Some(choice);
        }
    }
    None
}

/// Returns true if the leader needs the entries of a promised log: it is greater than its own, or of another history. A
/// log is withheld, and never used, if the leader does not know its history or if its promiser has decided other
/// entries.
pub(super) fn is_ahead<P: Peer>(promise: &Promise<P>, own: &Replica<P>) -> bool {
    !promise.withheld && (merge::is_foreign(promise, own) || promise.rank() > (own.acceptor().accepted(), own.len()))
}

impl<'a, P: Peer> Promises<'a, P> {
    /// Returns the promiser of the greatest log, if it must catch up before that log can be compared.
    pub(super) fn incomparable(self, own: &Replica<P>) -> Option<P> {
        let candidate = self.candidates(own).find(|log| self.relation(*log, own) == Relation::Incomparable)?;
        Some(candidate.peer)
    }

    /// Returns the greatest log of each history that this peer could lead without giving up a decided entry. There are
    /// several only while histories compete.
    fn candidates(self, own: &Replica<P>) -> impl Iterator<Item = Candidate<'a, P>> {
        let candidates = merge::candidates(self.by_peer, self.me, self.attempt).into_iter();
        candidates.filter(move |candidate| merge::is_eligible(self.log_to_lead(*candidate, own), own))
    }

    fn log_to_lead(self, candidate: Candidate<'a, P>, own: &Replica<P>) -> LogToLead<'a, P> {
        if candidate.peer != self.me && is_ahead(candidate.promise, own) {
            LogToLead::Promised(candidate.promise)
        } else {
            LogToLead::Own
        }
    }

    /// Returns what to do with the greatest log if it has a quorum, or `None` if that cannot be said yet.
    fn choice_for(self, candidate: Candidate<'a, P>, own: &Replica<P>) -> Option<Choice<P>> {
        match self.relation(candidate, own) {
            Relation::Incomplete | Relation::Incomparable => None,
            Relation::Own => Some(Choice::Keep(Prior::of(candidate.promise))),
            Relation::Extends { start, entries } => {
                // A log that was set aside may share its ballot with stale ones. If the leader named that ballot, a
                // follower with such a log would keep an entry at an index at which another one was decided.
                let prior = if own.acceptor().is_aligned() { Prior::of(candidate.promise) } else { Prior::NONE };
                Some(Choice::Adopt { start, entries, prior })
            }
            // The greatest log has every chosen entry, so nothing was chosen beyond the prefix.
            Relation::EndsWithin => Some(Choice::Truncate),
            Relation::Conflicts => Some(self.choice_in_conflict(own)),
        }
    }

    /// Returns what to do if the greatest log contradicts a decided entry. That log is never continued, so the question
    /// is only whether the conflict has a harmless explanation.
    fn choice_in_conflict(self, own: &Replica<P>) -> Choice<P> {
        // Without a quorum, all the logs in reach may be stale.
        if self.attempt == Attempt::Takeover {
            return Choice::Truncate;
        }
        // The promises describe the logs as they were before another leader decided more.
        if self.are_outdated(own) {
            return Choice::Retry;
        }
        // The previous voters may have decided this configuration without any of the voters that have promised. Had
        // the new voters chosen anything since, the greatest log would contain the configuration.
        let ends_with_config = own.prefix().config_index() == own.decided();
        if ends_with_config || self.by_peer.values().any(has_erased_ballot) {
            return Choice::Truncate;
        }
        // Some voter has lost the decided entry, or the greatest log would have it. Leading on could lose more of them.
        Choice::Alarm
    }

    /// Compares the log that a candidate would make this peer lead with the prefix.
    fn relation(self, candidate: Candidate<'a, P>, own: &Replica<P>) -> Relation<P> {
        match self.log_to_lead(candidate, own) {
            LogToLead::Promised(log) => self.relation_of_promised(log, own),
            LogToLead::Own if own.acceptor().is_aligned() => Relation::Own,
            LogToLead::Own if own.len() <= own.decided() => Relation::EndsWithin,
            // A log that is longer than the prefix is set aside only because it has other entries.
            LogToLead::Own => Relation::Conflicts,
        }
    }

    /// Compares another peer's log with the prefix. The promise has only the entries after `log.from`, because a
    /// promiser omits those that the leader has already.
    fn relation_of_promised(self, log: &Promise<P>, own: &Replica<P>) -> Relation<P> {
        if !log.is_complete() {
            return Relation::Incomplete;
        }
        // A log that ends exactly where the prefix does is compared only if memory allows. It adds nothing either way.
        let decided = own.decided();
        let begins_before_memory = log.from < own.prefix().base();
        if log.reaches() < decided || (log.reaches() == decided && begins_before_memory) {
            return Relation::EndsWithin;
        }

        // Of two logs with one ballot, the longer continues the shorter (invariant 3). So if the leader's own log
        // contradicts the prefix, this one does too, although the entry that shows it may be among those omitted.
        let continues_own = log.accepted == own.acceptor().accepted() && !merge::is_foreign(log, own);
        if continues_own && own.acceptor().state() == LogState::Diverged && decided < log.len {
            return Relation::Conflicts;
        }
        if decided <= log.from {
            return Relation::Extends { start: log.from, entries: log.entries.clone() };
        }

        // The promised entries overlap the prefix. Taking the rest unchecked could join the end of a stale log to it.
        match contains_prefix(log, own) {
            Some(true) => {
                let entries = log.entries.range(decided - log.from..u64::MAX).collect();
                Relation::Extends { start: decided, entries }
            }
            Some(false) => Relation::Conflicts,
            // The promiser has compared its log with the decided entries itself. But if the prefix has grown since the
            // `Prepare`, that alone explains why the promise begins so early.
            None if is_set_aside(log, own) && !self.are_outdated(own) => Relation::Conflicts,
            None => Relation::Incomparable,
        }
    }

    /// Returns true if the promises are a quorum of every configuration that may be in force in the chosen log: the
    /// last decided one, and all later ones. Any of those may have chosen entries.
    fn are_quorum(self, greatest: &Promise<P>, choice: &Choice<P>, own: &Replica<P>) -> bool {
        let live = match choice {
            Choice::Keep(_) => own.live_configs(),
            Choice::Adopt { start, entries, .. } => own.live_in(*start, entries),
            // The configurations of a stale log never came into force, so their voters need not promise.
            Choice::Truncate | Choice::Retry | Choice::Alarm => own.live_in(own.decided(), &Entries::default()),
        };
        if live.is_empty() {
            return false;
        }
        // A voter that has dropped a log of this history may have dropped a chosen entry, so not every promise counts.
        let counted = merge::counted(self.by_peer, greatest);
        live.iter().all(|config| {
            // Invariant 8: an absent voter may be the only one that remembers what a voter in doubt helped to choose.
            let have_all_promised = config.voters.iter().all(|voter| self.by_peer.contains_key(voter));
            let is_trusted = |peer| have_all_promised || !self.doubted.contains_key(&peer);
            // Exactly half of the voters suffice if they include the configuration's tie-breaker. Such a half still
            // shares a voter with every other quorum.
            config.is_quorum(QuorumRule::TieBroken, |peer| counted.contains(&peer) && is_trusted(peer))
        })
    }

    /// Returns true if the prefix has grown since the leader's own promise.
    fn are_outdated(self, own: &Replica<P>) -> bool {
        self.by_peer.get(&self.me).is_some_and(|promise| promise.decided < own.decided())
    }
}

/// Returns whether a log that spans the end of the prefix contains that prefix, or `None` if no running hash can tell.
///
/// If the promised entries lead from one known hash to another, the log has all the entries that those hashes cover.
fn contains_prefix<P: Peer>(log: &Promise<P>, own: &Replica<P>) -> Option<bool> {
    let links = |earlier: Checkpoint, later: Checkpoint| {
        let between = earlier.index - log.from..later.index - log.from;
        log.entries.hash_after(earlier.hash, between) == later.hash
    };
    let known = known_hash_within(log, own)?;
    let prefix_end = Checkpoint { index: own.decided(), hash: own.prefix().hash() };
    if known.index <= prefix_end.index { Some(links(known, prefix_end)) } else { Some(links(prefix_end, known)) }
}

/// Returns a running hash from which the promised entries can be checked, if there is one.
fn known_hash_within<P: Peer>(log: &Promise<P>, own: &Replica<P>) -> Option<Checkpoint> {
    if let Some(hash) = own.prefix().hash_at(log.from) {
        return Some(Checkpoint { index: log.from, hash });
    }
    // That index has left memory, but the entry of a takeover carries the hash of the index at which it forked.
    let fork = merge::fork_of(log)?;
    if log.from <= fork.index { Some(Checkpoint { index: fork.index, hash: fork.hash }) } else { None }
}

/// Returns true if a promise that overlaps the prefix comes from a log that was set aside. Any other promiser would
/// have omitted the entries that both peers know to be decided. That holds only if the two have decided in the same
/// history, and `decided_history` is that of the promiser.
fn is_set_aside<P: Peer>(log: &Promise<P>, own: &Replica<P>) -> bool {
    log.decided_history == own.decided_history() && log.from < log.decided
}

/// Returns true if a promiser has entries, but no ballot for them.
///
/// Versions up to 0.1.1 erase the ballot of a log that a snapshot covers, so a stale log can outrank it. Continuing
/// from the prefix is then safe, because the prefix has all that was chosen in the erased log.
fn has_erased_ballot<P>(promise: &Promise<P>) -> bool {
    // A founder writes its first entry without any ballot, so one entry proves nothing.
    promise.accepted.is_none() && promise.len > 1
}
