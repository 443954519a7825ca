//! New entries on their way to followers, without the records that those have.
//!
//! An author sends its records to everybody, and the leader would send them again as entries of the log.
//! Instead it names them, as the compact blocks of Bitcoin name known transactions (BIP 152). This is compression
//! alone: the receiver completes the message from its pool before its log sees it. If it cannot, the log asks for the
//! entries, as after any loss.

mod catch_up_batch;
#[cfg(test)]
mod cost_tests;
mod inbox;
mod naming;

use serde::{Deserialize, Serialize};

pub use self::catch_up_batch::CompactCatchUpBatch;
pub(crate) use self::inbox::Inbox;
pub(crate) use self::naming::Naming;
use crate::batch::Stamp;
use crate::early::Early;
use crate::log::{Chain, Entries, Log, LogMessage, Peer, Piece, within_message};
use crate::{Ballot, Batch, Pool, sha256};

/// The fewest bytes of records that are worth a name, which takes about 130 bytes and a hash at both ends.
const MIN_KNOWN_BYTES: usize = 512;

/// The records that a follower has received from their authors.
#[derive(Clone, Copy)]
pub(crate) struct Received<'a, P> {
    pub(crate) pool: &'a Pool<P>,
    pub(crate) early: &'a Early,
}

/// An [`Accept`](LogMessage::Accept) without records that its receivers have.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct CompactAccept<P> {
    ballot: Ballot<P>,
    prev_len: u64,
    pieces: CompactEntries<P>,
    decided: u64,
}

/// Entries in which some batches are only named.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(transparent)]
struct CompactEntries<P>(Vec<CompactPiece<P>>);

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
enum CompactPiece<P> {
    Whole(Piece<P>),
    /// Its digest covers the bodies, each behind its length.
    Known(KnownRecords),
    /// Its digest is the log's running hash after it, which both ends need anyway.
    Chained(KnownRecords),
}

/// The name of a batch that the receiver has.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct KnownRecords {
    stamp: Stamp,
    len: u32,
    /// A SHA-256 digest. A checksum would do against errors, but any member may give a follower the leader's records,
    /// and could forge some with the same checksum.
    digest: [u8; 32],
}

impl<P: Peer> CompactAccept<P> {
    /// Leaves the long records out of a message. Returns `None` if there are none. They are named by their running
    /// hashes if a `log` has the one before them, and otherwise by their digests.
    pub fn new(message: &LogMessage<P>, log: Option<&mut Log<P>>) -> Option<Self> {
        let LogMessage::Accept { ballot, prev_len, entries, decided } = message else { return None };
        let pieces = CompactEntries::new(entries, is_worth_a_name, || log?.chain_at(*prev_len))?;
        Some(Self { ballot: *ballot, prev_len: *prev_len, pieces, decided: *decided })
    }

    /// Returns true if the log needs these entries next, and a third member may still deliver records that they name.
    fn awaits_author(&self, received: Received<'_, P>, log: &Log<P>) -> bool {
        log.follows(self.ballot)
            && self.prev_len == log.accepted_len()
            && self.pieces.awaits_author(self.ballot.peer, received, log)
    }

    /// Completes the message with received records. Without them, or if they are not exactly the named ones, the
    /// result has no entries, and the log asks for them.
    fn complete(self, received: Option<Received<'_, P>>, log: &mut Log<P>) -> LogMessage<P> {
        let Self { ballot, prev_len, pieces, decided } = self;
        let entries = pieces.complete(received, prev_len, log).unwrap_or_default();
        LogMessage::Accept { ballot, prev_len, entries, decided }
    }
}

impl<P: Peer> CompactEntries<P> {
    /// Names the chosen batches, by their running hashes if there is a `chain`. Returns `None` if none is chosen.
    fn new<'a>(
        entries: &Entries<P>,
        is_known: impl Fn(&Batch) -> bool,
        chain: impl FnOnce() -> Option<Chain<'a, P>>,
    ) -> Option<Self>
    where
        P: 'a,
    {
        if !entries.batches().any(&is_known) {
            return None;
        }
        let mut chain = chain();
        let compact = |piece: &Piece<P>| {
            let hash = chain.as_mut().map(|chain| chain.push(piece));
            match (piece.records().filter(|records| is_known(records)), hash) {
                (Some(records), Some(hash)) => CompactPiece::Chained(KnownRecords::new(records, *hash.bytes())),
                (Some(records), None) => CompactPiece::Known(KnownRecords::new(records, digest_of(records))),
                (None, _) => CompactPiece::Whole(piece.clone()),
            }
        };
        Some(Self(entries.pieces().map(compact).collect()))
    }

    /// Returns true if a member other than the leader may still deliver named records.
    fn awaits_author(&self, leader: P, received: Received<'_, P>, log: &Log<P>) -> bool {
        let is_under_way = |piece: &CompactPiece<P>| match piece {
            CompactPiece::Whole(_) => false,
            CompactPiece::Known(known) | CompactPiece::Chained(known) => {
                !known.has_arrived(received) && log.reachable().any(|peer| peer != leader && known.stamp.is_from(peer))
            }
        };
        self.0.iter().any(is_under_way)
    }

    /// Returns roughly how many bytes they take in memory.
    fn weight(&self) -> usize {
        let weight = |piece: &CompactPiece<P>| match piece {
            CompactPiece::Whole(piece) => piece.weight(),
            CompactPiece::Known(_) | CompactPiece::Chained(_) => MIN_KNOWN_BYTES,
        };
        self.0.iter().map(weight).sum()
    }

    /// Returns the whole entries, which follow the index `after`, if exactly the named records were received.
    fn complete(self, received: Option<Received<'_, P>>, after: u64, log: &mut Log<P>) -> Option<Entries<P>> {
        let count = self.0.len();
        let is_chained = self.0.iter().any(|piece| matches!(piece, CompactPiece::Chained(_)));
        let mut chain = if is_chained && received.is_some() { log.chain_at(after) } else { None };
        // A few names may stand for more records than an honest message has.
        let entries = within_message(self.0.into_iter().map_while(|piece| piece.complete(received, chain.as_mut())));
        if entries.pieces().count() != count {
            chain?.abandon();
            return None;
        }
        Some(entries)
    }
}

impl<P: Peer> CompactPiece<P> {
    fn complete(self, received: Option<Received<'_, P>>, chain: Option<&mut Chain<'_, P>>) -> Option<Piece<P>> {
        let (piece, expected) = match self {
            Self::Whole(piece) => (piece.normal(), None),
            Self::Known(known) => {
                (Piece::Records(known.find(received?).filter(|records| digest_of(records) == known.digest)?), None)
            }
            Self::Chained(known) => (Piece::Records(known.find(received?)?), Some(known.digest)),
        };
        let hash = chain.map(|chain| *chain.push(&piece).bytes());
        (expected.is_none() || hash == expected).then_some(piece)
    }
}

impl KnownRecords {
    fn new(records: &Batch, digest: [u8; 32]) -> Self {
        Self { stamp: records.stamp().clone(), len: records.count() as u32, digest }
    }

    /// Returns true if the last of the records or a later one has arrived, so that waiting would bring nothing.
    fn has_arrived<P: Peer>(&self, received: Received<'_, P>) -> bool {
        let session = self.stamp.id.session;
        let end = self.stamp.numbers(self.len).end;
        end <= received.pool.next(session) || received.early.kept(session, end - 1..u64::MAX).next().is_some()
    }

    /// Returns the received records with these numbers. The caller must check them against the digest.
    fn find<P: Peer>(&self, received: Received<'_, P>) -> Option<Batch> {
        let Self { ref stamp, len, .. } = *self;
        let mut kept: Vec<Batch> = received.pool.kept(stamp.id.session, stamp.numbers(len)).collect();
        if kept.is_empty() {
            kept.extend(received.early.kept(stamp.id.session, stamp.numbers(len)));
        }
        Batch::from_parts(stamp.clone(), len, Batch::join_bodies(&kept)?)
    }
}

fn digest_of(records: &Batch) -> [u8; 32] {
    sha256(&[records.framed_bodies()])
}

fn is_worth_a_name(records: &Batch) -> bool {
    records.framed_bodies().len() >= MIN_KNOWN_BYTES
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use uuid::Uuid;

    use super::*;
    use crate::Session;
    use crate::pool::{Limits, Message};
    use crate::{Entry, HistoryId, LogConfig, LogRecord, MessageId};

    const ME: u8 = 1;

    fn session() -> Session {
        Session::new(Uuid::from_u128(7))
    }

    fn record(number: u64, bytes: usize, fill: u8) -> LogRecord {
        let id = MessageId { session: session(), number };
        LogRecord {
            id,
            lamport: number + 1,
            after: None,
            heads: Vec::new(),
            body: vec![fill; bytes].into(),
            author: None,
        }
    }

    /// Returns a follower's pool that got these records, each by itself.
    fn pool(records: &[LogRecord]) -> Pool<u8> {
        let now = testkit::start();
        let mut pool = Pool::new(Session::new(Uuid::from_u128(8)), Limits::default(), 0, now);
        records.iter().for_each(|record| pool.handle_message(ME, Message::Records(record.clone().into()), now));
        pool
    }

    fn completed(accept: CompactAccept<u8>, records: &[LogRecord]) -> LogMessage<u8> {
        accept.complete(Some(Received { pool: &pool(records), early: &Early::default() }), &mut log())
    }

    fn log() -> Log<u8> {
        Log::found(ME, LogConfig::default(), testkit::start())
    }

    /// Returns new entries of a leader.
    fn accept(pieces: impl IntoIterator<Item = Piece<u8>>) -> LogMessage<u8> {
        let ballot = Ballot { history_id: HistoryId::founded(ME), round: 1, peer: ME };
        LogMessage::Accept { ballot, prev_len: 1, entries: pieces.into_iter().collect(), decided: 1 }
    }

    fn entry(record: &LogRecord) -> Piece<u8> {
        Entry::Record(record.clone()).into()
    }

    fn note() -> Piece<u8> {
        Entry::Note { tag: 1, body: Bytes::new() }.into()
    }

    #[test]
    fn a_follower_completes_entries_with_the_records_of_its_pool() {
        let records = [record(0, 3000, 1), record(1, 3000, 2), record(2, 5000, 3)];
        let [row, single] = [&records[..2], &records[2..]].map(|records| Batch::gather(records.to_vec()).remove(0));
        let message = accept([Piece::Records(row), note(), Piece::Records(single)]);
        let compact = CompactAccept::new(&message, None).unwrap();
        let are_known = compact.pieces.0.iter().map(|piece| matches!(piece, CompactPiece::Known(_)));
        assert!(are_known.eq([true, false, true]));
        assert_eq!(completed(compact, &records), message);
    }

    #[test]
    fn short_records_travel_whole() {
        let short = accept([entry(&record(0, 500, 1))]);
        assert_eq!(CompactAccept::new(&short, None), None);
    }

    #[test]
    fn a_message_has_no_entries_if_the_pool_lacks_a_record_or_has_another() {
        let records = [record(0, 5000, 1), record(1, 5000, 2)];
        let message = accept(records.iter().map(entry));
        for chain in [None, Some(&mut log())] {
            let compact = CompactAccept::new(&message, chain).unwrap();
            assert_eq!(completed(compact.clone(), &records), message);
            for others in [vec![], vec![records[0].clone()], vec![records[0].clone(), record(1, 5000, 9)]] {
                assert_eq!(completed(compact.clone(), &others), accept([]));
            }
            assert_eq!(compact.complete(None, &mut log()), accept([]));
        }
    }

    #[test]
    fn many_names_stand_for_no_more_than_a_message_may_hold() {
        let records = [record(0, 60_000, 1)];
        let CompactAccept { ballot, prev_len, pieces, decided } =
            CompactAccept::new(&accept(records.iter().map(entry)), None).unwrap();
        let pieces = CompactEntries(std::iter::repeat_n(pieces.0, 100).flatten().collect());
        let many = CompactAccept { ballot, prev_len, pieces, decided };
        assert_eq!(completed(many, &records), accept([]));
    }
}
