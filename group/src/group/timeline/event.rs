//! What the history of a member has to tell the other parts of its state machine.
//!
//! The timeline drives the replicated log and the pool of entries that wait for an index in it, and handles most of
//! their events by itself. Some, however, concern the election or the state that is built from the log, such as the
//! open proposals. It returns these as a [`TimelineEvent`], and the engine, which holds all parts, routes them. If the
//! log decides Ana's vote, for example, the engine gets a [`Decided`], has the vote counted, and then gives the same
//! value back to the timeline, which tells the application of any messages in it.
//!
//! Logs can branch, for example if some members go on without the others. When two such histories meet, the group
//! *prefers* one, and the other is given up.

use std::ops::Range;

use bytes::Bytes;
use history::{Batch, Index, Piece};
use overlay::PeerId;

/// An event of the history that concerns other parts.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "each event is handled at once and stored nowhere")]
pub(crate) enum TimelineEvent {
    /// This member has taken charge of the log. It proposes no records before `History::lead` is called, so that its
    /// notes on the present members can go into the log first. Otherwise a vote on a proposal could be counted against
    /// a stale list of members.
    Leads,
    /// This peer sent a record in the name of another. The record was ignored.
    Forged(PeerId),
    /// The group has decided some entries. They must be passed back to `Timeline::confirm`.
    Decided(Decided),
    /// The entry at this index is not decided any more, because this member has given up its history for another.
    Undecided(Index),
    /// The log has installed a snapshot. `state` replaces the effect of all entries up to `index`.
    Skipped { index: Index, state: Bytes },
    /// The log is making a snapshot at this index, and needs the state that the entries up to there add up to.
    SnapshotDue(Index),
    /// Whether this member may stand for election, which it may unless the group prefers another history to its own.
    Stands(bool),
    /// This member was elected, but the group prefers another history. This peer has that history, and is to lead.
    HandOver(PeerId),
    /// This member wants to leave, and the log does not need it any longer.
    Left,
}

/// Consecutive entries that the group has decided.
#[derive(Clone, Debug)]
pub(crate) struct Decided {
    /// The index of the first entry.
    pub(crate) index: Index,
    /// A batch of one author's records, or a single entry of the log's own.
    pub(crate) piece: Piece<PeerId>,
    /// False for records that have no effect, for example because they are in the log a second time.
    pub(crate) applies: bool,
    /// The records at the end of the batch that did not reach this member before the decision, and are yet to be shown.
    pub(super) unseen: Option<Batch>,
}

impl Decided {
    /// Returns the index of the last entry.
    pub(crate) fn last(&self) -> Index {
        Index::new(self.index.number() + self.piece.count() - 1).unwrap_or(self.index)
    }

    /// Returns the entries up to an index, and then those after it. An empty part is left out.
    pub(super) fn split_after(self, index: u64) -> impl Iterator<Item = Self> {
        let first_len = (index + 1).saturating_sub(self.index.number());
        [0..first_len, first_len..u64::MAX].into_iter().filter_map(move |offsets| self.slice(offsets))
    }

    /// Returns the entries at some offsets from the first, or `None` if there are none.
    fn slice(&self, offsets: Range<u64>) -> Option<Self> {
        let index = Index::new(self.index.number() + offsets.start)?;
        let piece = self.piece.slice(offsets)?;
        let unseen = match (&self.unseen, piece.records()) {
            (Some(unseen), Some(lines)) => unseen.numbered(lines.numbers()),
            _ => None,
        };
        Some(Self { index, piece, applies: self.applies, unseen })
    }
}
