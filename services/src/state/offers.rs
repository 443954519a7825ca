//! Offers of snapshots between members: a member with a gap in its log asks every peer, and takes the first that fits.
//!
//! Suppose that a member returns after a week, and the others have deleted the entries that it has missed. Its state
//! machine can only go on from a peer's snapshot that reaches past that gap, and belongs to the same history. This file
//! finds such a peer, and answers the same question from others. The driver downloads the snapshot.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Buf as _;
use group::layer::LayerInput;
use group::service::{Excerpt, Position};
use group::tags::{TAG_ANSWER, TAG_STATE_REQUEST};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::output::task::Snapshot;
use crate::output::{Outbox, Output};

/// The content of a [`TAG_STATE_REQUEST`], after its number. An empty answer means that the receiver cannot serve it.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Request {
    /// Asks for a [`Snapshot`] that reaches this index. The member answers it.
    Offer(u64),
    /// Asks for the next bytes of the snapshot at a position, from an offset on. The driver answers it.
    Piece(Position, u64),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Offers {
    peers: BTreeSet<PeerId>,
    /// The number and index of each peer's request that has no answer yet.
    incoming: BTreeMap<PeerId, (u64, u64)>,
    /// The number of this member's latest request, the peers that have not answered it, and the offers of the others.
    number: u64,
    awaited: BTreeSet<PeerId>,
    received: Vec<(PeerId, Snapshot)>,
}

impl Offers {
    /// `seed` keeps an answer to an earlier run from fitting. The driver's own requests have numbers below 2^63.
    pub(super) fn new(seed: u64) -> Self {
        Self { number: 1 << 63 | seed >> 2, ..Self::default() }
    }

    /// Returns true if the input was a request for an offer or the answer to one, and concerns nobody else.
    pub(super) fn handle_input(&mut self, input: &LayerInput) -> bool {
        match input {
            // Either way, what was under way may be lost.
            LayerInput::Contact(peer) | LayerInput::Lost(peer) => {
                self.awaited.remove(peer);
                self.incoming.remove(peer);
                self.peers.remove(peer);
                self.peers.extend(matches!(input, LayerInput::Contact(_)).then_some(peer));
                false
            }
            LayerInput::Envelope(from, tag, content) => self.handle_envelope(*from, *tag, content).is_some(),
            _ => false,
        }
    }

    /// Asks every peer for a snapshot that reaches an index.
    pub(super) fn ask(&mut self, index: u64, outbox: &mut Outbox) {
        self.number += 1;
        self.awaited = self.peers.clone();
        self.received = Vec::new();
        let request = encode(self.number, Some(Request::Offer(index)));
        outbox.push_back(Output::envelope(self.peers.iter().copied().collect(), TAG_STATE_REQUEST, request));
    }

    /// Returns the first offer that belongs to the history with this gap.
    pub(super) fn choose(&self, gap: &Excerpt) -> Option<(PeerId, Snapshot)> {
        self.received.iter().copied().find(|(_, offer)| gap.admits(offer.position))
    }

    pub(super) fn have_all_answered(&self) -> bool {
        self.awaited.is_empty()
    }

    /// Returns the indexes that peers are asking for.
    pub(super) fn wanted(&self) -> impl Iterator<Item = u64> {
        self.incoming.values().map(|(_, index)| *index)
    }

    /// Answers all requests: with the snapshot if it reaches far enough, and otherwise with nothing.
    pub(super) fn answer(&mut self, saved: Snapshot, outbox: &mut Outbox) {
        while let Some((peer, (number, index))) = self.incoming.pop_first() {
            let offer = (index <= saved.position.index()).then_some(saved);
            outbox.push_back(Output::envelope(vec![peer], TAG_ANSWER, encode(number, offer)));
        }
    }

    fn handle_envelope(&mut self, from: PeerId, tag: u16, mut content: &[u8]) -> Option<()> {
        let number = content.try_get_u64().ok()?;
        if tag == TAG_ANSWER && number == self.number && self.awaited.remove(&from) {
            self.received.extend(overlay::decode(content).ok().map(|offer| (from, offer)));
        } else if tag == TAG_STATE_REQUEST
            && let Ok(Request::Offer(index)) = overlay::decode(content)
        {
            self.incoming.insert(from, (number, index));
        } else {
            return None;
        }
        Some(())
    }
}

fn encode(number: u64, content: Option<impl Serialize>) -> Vec<u8> {
    let content = content.map(|content| overlay::encode(&content).expect("a position fits a message"));
    [&number.to_be_bytes()[..], &content.unwrap_or_default()].concat()
}
