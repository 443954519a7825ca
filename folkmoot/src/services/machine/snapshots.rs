//! Transfers the bytes of a state machine's snapshot, to and from another member.
//!
//! Suppose that host c returns after the others have deleted the log that it has missed. It can only catch up by
//! loading host a's snapshot. That may be large, so c asks for it piece by piece in [`download`], and a answers from
//! [`Served`].
//!
//! Host a may save a newer snapshot meanwhile. It then keeps the earlier file open for as long as c asks for it, or the
//! transfer would break off.

use std::io::{self, Write as _};
use std::sync::Arc;
use std::time::{Duration, Instant};

use chat::file::CHUNK_BYTES;
use group::service::Position;
use group::tags::TAG_STATE_REQUEST;
use overlay::PeerId;
use services::state::{Request, Snapshot};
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
    /// Makes a snapshot the latest, and returns its description. The one before stays if a peer is fetching it.
    pub(super) fn replace(&mut self, state: StateFile) -> Snapshot {
        let snapshot = Snapshot { position: state.position(), size: state.size() };
        let before = self.latest.replace(state);
        if let Some(before) = before
            && self.asked.is_some_and(|(position, _)| position == before.position())
        {
            self.replaced = Some(before);
        }
        snapshot
    }

    /// Returns the piece that an encoded request asks for, or `None` if this member does not have that snapshot.
    pub(super) fn piece(&mut self, request: &[u8], now: Instant) -> Option<Vec<u8>> {
        let Ok(Request::Piece(position, offset)) = overlay::decode(request) else { return None };
        let state = self.latest.iter_mut().chain(&mut self.replaced).find(|state| state.position() == position)?;
        let is_last = state.size().saturating_sub(offset) <= CHUNK_BYTES as u64;
        self.asked = Some((position, if is_last { now } else { now + PIECE_TIMEOUT }));
        state.piece(offset, CHUNK_BYTES).ok()
    }

    /// Frees the disk space of a replaced snapshot that nobody asks for any more.
    pub(super) fn review(&mut self, now: Instant) {
        if self.asked.is_some_and(|(_, until)| until <= now) {
            self.asked = None;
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
        // A peer answers with nothing if it does not have the snapshot any more.
        let piece = pipeline.next(chunk..chunks, ask).await.filter(|piece| !piece.is_empty());
        draft.write_all(&piece.ok_or_else(|| io::Error::other("its transfer broke off"))?)?;
    }
    states.publish(draft)
}
