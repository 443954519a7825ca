//! The way of a snapshot of the state to a member that lacks the entries behind it.

use std::collections::VecDeque;
use std::io::{self, Write as _};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use chat::TAG_STATE_REQUEST;
use chat::file::{CHUNK_BYTES, Window};
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use group::service::{Excerpt, Position};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use store::state::{Draft, StateFile, States};

use crate::exchange::Exchange;

/// The longest wait for an offer. A member that is still saving its state has one when it is asked again.
const OFFER_TIMEOUT: Duration = Duration::from_secs(3);

/// The longest wait for a piece, and the time for which a replaced snapshot is kept open after the last request.
const PIECE_TIMEOUT: Duration = Duration::from_secs(30);

/// A request between members. An empty answer means that the receiver cannot serve it.
#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    /// Asks for the position and the size of a snapshot that reaches this index.
    Offer(u64),
    /// Asks for the next bytes of the snapshot at a position, from an offset on.
    Piece(Position, u64),
}

/// The snapshots that this member can serve.
#[derive(Debug, Default)]
pub(super) struct Offers {
    pub(super) latest: Option<StateFile>,
    /// The position that was last asked for, and the time.
    asked: Option<(Position, Instant)>,
    /// That snapshot, if a later one has replaced it in the middle of a transfer.
    replaced: Option<StateFile>,
}

impl Offers {
    pub(super) fn index(&self) -> u64 {
        self.latest.as_ref().map_or(0, |state| state.position().index())
    }

    pub(super) fn replace(&mut self, state: Option<StateFile>) {
        let before = std::mem::replace(&mut self.latest, state);
        let is_asked_for = |before: &StateFile| self.asked.is_some_and(|(position, _)| position == before.position());
        self.replaced = before.filter(is_asked_for).or(self.replaced.take());
    }

    pub(super) fn answer(&mut self, request: &Request, now: Instant) -> Option<Vec<u8>> {
        match *request {
            Request::Offer(index) => {
                let state = self.latest.as_ref().filter(|state| index <= state.position().index())?;
                overlay::encode(&(state.position(), state.size())).ok()
            }
            Request::Piece(position, offset) => {
                let state =
                    self.latest.iter_mut().chain(&mut self.replaced).find(|state| state.position() == position)?;
                self.asked = Some((
                    position,
                    now + if offset + (CHUNK_BYTES as u64) < state.size() { PIECE_TIMEOUT } else { Duration::ZERO },
                ));
                state.piece(offset, CHUNK_BYTES).ok()
            }
        }
    }

    /// Frees the disk space of a replaced snapshot that nobody asks for any more.
    pub(super) fn review(&mut self, now: Instant) {
        if self.asked.take_if(|(_, until)| *until <= now).is_some() {
            self.replaced = None;
        }
    }
}

/// Fetches a snapshot that reaches an index, from whoever first offers one that can fill the gap. It waits for the disk.
pub(super) async fn fetch(index: u64, gap: &Excerpt, exchange: &Arc<Exchange>, states: &States) -> io::Result<Draft> {
    let offer = |peer| async move {
        let offer = ask(exchange, peer, &Request::Offer(index), OFFER_TIMEOUT).await?;
        overlay::decode::<(Position, u64)>(&offer).ok().filter(|(at, _)| gap.admits(*at)).map(|offer| (peer, offer))
    };
    let offers: FuturesUnordered<_> = exchange.peers().into_iter().map(offer).collect();
    let first = offers.filter_map(std::future::ready).next().await;
    let (peer, (position, size)) = first.ok_or_else(|| io::Error::other("no member in reach has one"))?;

    let (mut draft, mut window, mut asked) = (states.draft()?, Window::default(), VecDeque::new());
    let mut offsets = (0..size).step_by(CHUNK_BYTES);
    loop {
        for offset in offsets.by_ref().take(window.size().saturating_sub(asked.len())) {
            asked.push_back((Instant::now(), ask(exchange, peer, &Request::Piece(position, offset), PIECE_TIMEOUT)));
        }
        let Some((asked_at, piece)) = asked.pop_front() else { return Ok(draft) };
        let piece = piece.await.filter(|piece| !piece.is_empty());
        draft.write_all(&piece.ok_or_else(|| io::Error::other("its transfer broke off"))?)?;
        window.handle_answer(asked_at.elapsed());
    }
}

fn ask(
    exchange: &Arc<Exchange>,
    peer: PeerId,
    request: &Request,
    limit: Duration,
) -> impl Future<Output = Option<Bytes>> + use<> {
    exchange.ask(peer, (TAG_STATE_REQUEST, &overlay::encode(request).expect("a position fits a message")), limit)
}
