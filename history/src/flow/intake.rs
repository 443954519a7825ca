//! The feeds that a member asks for while it is behind.
//!
//! It wants no entries from the leader. It still wants to hear people, although the log brings each of their messages
//! again. So live messages get a small share of the link, and the heaviest author is muted whenever they exceed it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use super::lag::Position;
use super::{Feed, REQUEST_LIFETIME};
use crate::Peer;

/// Live messages may take one byte for this many that the log learns. Beside writes that fill 80 % of the link, a
/// greater share would leave too little for catching up.
const LEARNT_PER_LIVE_BYTE: usize = 16;

/// The weight of live messages that is allowed before the log has learnt anything.
const ALLOWANCE: usize = 16 * 1024;

/// The same in a merge, at whose start the answers to earlier pulls are still arriving.
const MERGE_ALLOWANCE: usize = 128 * 1024;

#[derive(Clone, Debug)]
pub(super) struct Intake<P> {
    /// The weight of the entries learnt since this member fell behind.
    learnt: usize,
    /// The weight of the live messages since then, or since a start with a backlog, for each peer that is not muted.
    pushed: BTreeMap<P, usize>,
    muted: BTreeSet<P>,
    /// The peers that were muted when this member last caught up.
    muted_before: BTreeSet<P>,
    /// The peers that were asked for a reduced feed.
    asked: BTreeSet<P>,
    /// When the requests must be repeated, or `None` if they are due at once.
    renew_at: Option<Instant>,
}

impl<P: Peer> Intake<P> {
    pub(super) fn new() -> Self {
        Self {
            learnt: 0,
            pushed: BTreeMap::new(),
            muted: BTreeSet::new(),
            muted_before: BTreeSet::new(),
            asked: BTreeSet::new(),
            renew_at: None,
        }
    }

    pub(super) fn note_learnt(&mut self, weight: usize) {
        if !self.asked.is_empty() {
            self.learnt = self.learnt.saturating_add(weight);
        }
    }

    pub(super) fn note_pushed(&mut self, from: P, weight: usize) {
        if !self.muted.contains(&from) {
            *self.pushed.entry(from).or_default() += weight;
        }
    }

    pub(super) fn forget_pushed(&mut self) {
        self.pushed.clear();
    }

    /// Returns true if live messages have exceeded their share.
    pub(super) fn is_crowded(&self, position: Position) -> bool {
        let allowance = if position == Position::Merging { MERGE_ALLOWANCE } else { ALLOWANCE };
        self.pushed.values().sum::<usize>() > allowance + self.learnt / LEARNT_PER_LIVE_BYTE
    }

    /// Mutes authors until the others are within that share.
    pub(super) fn mute_heaviest(&mut self, position: Position) {
        while self.is_crowded(position)
            && let Some((&heaviest, _)) = self.pushed.iter().max_by_key(|(_, weight)| **weight)
        {
            self.pushed.remove(&heaviest);
            self.muted.insert(heaviest);
            self.renew_at = None;
        }
    }

    /// Mutes the same authors as last time, without waiting for them to fill the queue again.
    pub(super) fn mute_again(&mut self) {
        self.muted.append(&mut self.muted_before);
    }

    /// Makes the requests that are due. `leader` is the one that this member is behind, if any.
    pub(super) fn review(&mut self, leader: Option<P>, now: Instant, mut request: impl FnMut(P, Feed)) {
        match leader {
            Some(leader) if self.renew_at.is_none_or(|at| at <= now) => {
                self.renew_at = Some(now + REQUEST_LIFETIME / 3);
                self.asked.extend(self.muted.iter().chain([&leader]));
                for peer in &self.asked {
                    request(*peer, if self.muted.contains(peer) { Feed::Nothing } else { Feed::Messages });
                }
            }
            None if !self.asked.is_empty() => {
                self.asked.iter().for_each(|peer| request(*peer, Feed::Everything));
                *self = Self { muted_before: std::mem::take(&mut self.muted), ..Self::new() };
            }
            _ => {}
        }
    }
}
