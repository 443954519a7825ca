//! The transfer of a snapshot's bytes, to and from another member.

use std::io::{self, Write as _};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::TAG_STATE_REQUEST;
use chat::file::CHUNK_BYTES;
use group::service::Position;
use member::state::{Request, Snapshot};
use overlay::PeerId;
use store::state::{StateFile, States};

use crate::transfer::download::Pipeline;
use crate::transfer::exchange::Exchange;

/// The longest wait for a piece, and the time for which a replaced snapshot is kept open after the last request.
const PIECE_TIMEOUT: Duration = Duration::from_secs(30);

/// The snapshots that this member can serve.
#[derive(Debug, Default)]
pub(super) struct Served {
    latest: Option<StateFile>,
    /// The position that was last asked for, and the time at which its transfer counts as over.
    asked: Option<(Position, Instant)>,
    /// That snapshot, if a later one has replaced it in the middle of a transfer.
    replaced: Option<StateFile>,
}

impl Served {
    pub(super) fn replace(&mut self, state: StateFile) -> Snapshot {
        let snapshot = Snapshot { position: state.position(), size: state.size() };
        let is_asked_for = |before: &StateFile| self.asked.is_some_and(|(position, _)| position == before.position());
        self.replaced = self.latest.replace(state).filter(is_asked_for).or(self.replaced.take());
        snapshot
    }

    pub(super) fn piece(&mut self, request: &[u8], now: Instant) -> Option<Vec<u8>> {
        let Ok(Request::Piece(position, offset)) = overlay::decode(request) else { return None };
        let state = self.latest.iter_mut().chain(&mut self.replaced).find(|state| state.position() == position)?;
        let is_last = state.size().saturating_sub(offset) <= CHUNK_BYTES as u64;
        self.asked = Some((position, if is_last { now } else { now + PIECE_TIMEOUT }));
        state.piece(offset, CHUNK_BYTES).ok()
    }

    /// Frees the disk space of a replaced snapshot that nobody asks for any more.
    pub(super) fn review(&mut self, now: Instant) {
        if self.asked.take_if(|(_, until)| *until <= now).is_some() {
            self.replaced = None;
        }
    }
}

/// Downloads a peer's snapshot, and makes it this member's only one. It blocks on the disk.
pub(super) async fn download(
    peer: PeerId,
    offer: Snapshot,
    exchange: &Arc<Exchange>,
    states: &States,
) -> io::Result<StateFile> {
    let mut draft = states.draft()?;
    let mut pipeline = Pipeline::default();
    let ask = |chunk: usize| {
        let request = Request::Piece(offer.position, chunk as u64 * CHUNK_BYTES as u64);
        exchange.ask(peer, (TAG_STATE_REQUEST, &overlay::encode(&request).expect("a position fits")), PIECE_TIMEOUT)
    };
    let chunks = offer.size.div_ceil(CHUNK_BYTES as u64) as usize;
    for chunk in 0..chunks {
        let piece = pipeline.next(chunk..chunks, ask).await.filter(|piece| !piece.is_empty());
        draft.write_all(&piece.ok_or_else(|| io::Error::other("its transfer broke off"))?)?;
    }
    states.publish(draft)
}
