//! The questions about files that this member asks the others.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use chat::file::{Copies, Copying, Holdings, Request, rank};
use chat::{FileId, TAG_FILE_REQUEST};
use futures::stream::{FuturesUnordered, Stream, StreamExt as _};
use overlay::PeerId;
use transport::runtime;

use crate::transfer::exchange::Exchange;

/// The longest wait for an answer. A member that dies or hangs is noticed far sooner, so this is for a hung disk.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

/// The same while somebody waits for a count of copies, and the most files that one of its questions names.
const COUNT_TIMEOUT: Duration = Duration::from_secs(2);
const COUNT_BATCH: usize = 1_024;

pub(super) fn ask(
    exchange: &Arc<Exchange>,
    peer: PeerId,
    request: &Request,
) -> impl Future<Output = Option<Bytes>> + Send + use<> {
    let content = overlay::encode(request).expect("a request names a bounded number of files");
    exchange.ask(peer, (TAG_FILE_REQUEST, &content), ANSWER_TIMEOUT)
}

/// Asks everybody which of some files they hold. The answers come in the order of their arrival.
pub(super) fn survey(exchange: &Arc<Exchange>, files: Vec<FileId>) -> impl Stream<Item = (PeerId, Holdings)> + use<> {
    let request = Request::Holdings(files);
    let of = |peer| {
        let answer = ask(exchange, peer, &request);
        async move { Some((peer, overlay::decode(&answer.await?).ok()?)) }
    };
    exchange.peers().into_iter().map(of).collect::<FuturesUnordered<_>>().filter_map(std::future::ready)
}

/// Counts the files that the others hold, but on too few disks. Without all answers in time, the rest count too.
pub(super) async fn count_short(exchange: &Arc<Exchange>, files: &[FileId]) -> usize {
    let mut short = files.len();
    let count = async {
        for batch in files.chunks(COUNT_BATCH) {
            let mut copies = BTreeMap::<FileId, Copies>::new();
            for (_, holdings) in survey(exchange, batch.to_vec()).collect::<Vec<_>>().await {
                holdings.files.into_iter().for_each(|id| copies.entry(id).or_default().add(holdings.has_disk));
            }
            short -= batch.iter().filter(|id| copies.get(id).is_none_or(|copies| !copies.needs(true))).count();
        }
    };
    runtime::timeout(COUNT_TIMEOUT, count).await;
    short
}

/// Has other members make up for a copy that this one has discarded. The remaining holders would notice its loss only at
/// the next change among the members.
pub(super) async fn hand_over(exchange: Arc<Exchange>, id: FileId, size: u64) {
    let mut candidates: Vec<_> = survey(&exchange, vec![id]).collect().await;
    let mut copies = Copies::default();
    for (_, holdings) in candidates.extract_if(.., |(_, holdings)| holdings.files.contains(&id)) {
        copies.add(holdings.has_disk);
    }
    candidates.sort_by_key(|(peer, holdings)| rank(id, *peer, holdings.has_disk));
    for (peer, Holdings { has_disk, .. }) in candidates {
        if copies.total() > 0 && copies.needs(has_disk) && keeps(&exchange, peer, id, size).await {
            copies.add(has_disk);
        }
    }
}

async fn keeps(exchange: &Arc<Exchange>, peer: PeerId, id: FileId, size: u64) -> bool {
    loop {
        match ask(exchange, peer, &Request::Keep(id, size)).await.and_then(|answer| overlay::decode(&answer).ok()) {
            // The peer delays each such answer, and gives up on a copy that stalls.
            Some(Copying::UnderWay(_)) => {}
            outcome => return matches!(outcome, Some(Copying::Stored)),
        }
    }
}
