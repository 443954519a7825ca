//! Asks other members about files: who holds one, and what its bytes are.
//!
//! No list says where a file's copies are. So before host a fetches a file, it asks everybody in reach with [`survey`],
//! and then gets the chunks from one holder with [`ask`].

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::FileId;
use chat::file::{Holdings, Request};
use futures::stream::{FuturesUnordered, Stream, StreamExt as _};
use group::tags::TAG_FILE_REQUEST;
use overlay::PeerId;

use crate::transfer::exchange::Exchange;

/// The longest wait for an answer. A member that dies or hangs is noticed far sooner, so this is for a hung disk.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

/// Sends one request. Resolves to the encoded answer, or to `None` if that is lost or late.
pub(super) fn ask(
    exchange: &Arc<Exchange>,
    peer: PeerId,
    request: &Request,
) -> impl Future<Output = Option<Bytes>> + Send + use<> {
    let content = overlay::encode(request).expect("a request names a bounded number of files");
    exchange.ask(peer, (TAG_FILE_REQUEST, &content), ANSWER_TIMEOUT)
}

/// Asks everybody in reach which of some files they hold. The answers come in the order of their arrival, and a member
/// that gives none is left out.
pub(super) fn survey(exchange: &Arc<Exchange>, files: Vec<FileId>) -> impl Stream<Item = (PeerId, Holdings)> + use<> {
    let request = Request::Holdings(files);
    let of = |peer| {
        let answer = ask(exchange, peer, &request);
        async move { Some((peer, overlay::decode(&answer.await?).ok()?)) }
    };
    exchange.peers().into_iter().map(of).collect::<FuturesUnordered<_>>().filter_map(std::future::ready)
}
