//! New entries on their way to followers, without the lines that those have.
//!
//! An author sends its lines to everybody, and the leader would send them again as entries of the log.
//! Instead it names them, as the compact blocks of Bitcoin name known transactions (BIP 152). This is compression
//! alone: the receiver completes the message from its pool before its log sees it. If it cannot, the log asks for the
//! entries, as after any loss.

#[cfg(test)]
mod cost_tests;
mod inbox;
mod lesson;
mod naming;

use serde::{Deserialize, Serialize};

pub(crate) use self::inbox::Inbox;
pub use self::lesson::CompactLesson;
pub(crate) use self::naming::Naming;
use crate::batch::Stamp;
use crate::early::Early;
use crate::log::{Chain, Entries, Log, LogMessage, Peer, Piece, within_message};
use crate::{Ballot, Batch, Pool, sha256};

/// The fewest bytes of lines that are worth a name, which takes about 130 bytes and a hash at both ends.
const MIN_KNOWN_BYTES: usize = 512;

/// The lines that a follower has received from their authors.
#[derive(Clone, Copy)]
pub(crate) struct Received<'a, P> {
    pub(crate) pool: &'a Pool<P>,
    pub(crate) early: &'a Early,
}

/// An [`Accept`](LogMessage::Accept) without lines that its receivers have.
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
    Known(KnownLines),
    /// Its digest is the log's running hash after it, which both ends need anyway.
    Chained(KnownLines),
}

/// The name of a batch that the receiver has.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
struct KnownLines {
    stamp: Stamp,
    len: u32,
    /// A SHA-256 digest. A checksum would do against errors, but any member may give a follower the leader's lines, and
    /// could forge some with the same checksum.
    digest: [u8; 32],
}

impl<P: Peer> CompactAccept<P> {
    /// Leaves the long lines out of a message. Returns `None` if there are none. They are named by their running hashes
    /// if a `log` has the one before them, and otherwise by their digests.
    pub fn new(message: &LogMessage<P>, log: Option<&mut Log<P>>) -> Option<Self> {
        let LogMessage::Accept { ballot, prev_len, entries, decided } = message else { return None };
        let pieces = CompactEntries::new(entries, is_worth_a_name, || log?.chain_at(*prev_len))?;
        Some(Self { ballot: *ballot, prev_len: *prev_len, pieces, decided: *decided })
    }

    /// Returns true if the log needs these entries next, and a third member may still deliver lines that they name.
    fn awaits_author(&self, received: Received<'_, P>, log: &Log<P>) -> bool {
        log.follows(self.ballot)
            && self.prev_len == log.accepted_len()
            && self.pieces.awaits_author(self.ballot.peer, received, log)
    }

    /// Completes the message with received lines. Without them, or if they are not exactly the named ones, the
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
            match (piece.lines().filter(|lines| is_known(lines)), hash) {
                (Some(lines), Some(hash)) => CompactPiece::Chained(KnownLines::new(lines, *hash.bytes())),
                (Some(lines), None) => CompactPiece::Known(KnownLines::new(lines, digest_of(lines))),
                (None, _) => CompactPiece::Whole(piece.clone()),
            }
        };
        Some(Self(entries.pieces().map(compact).collect()))
    }

    /// Returns true if a member other than the leader may still deliver named lines.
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

    /// Returns the whole entries, which follow the index `after`, if exactly the named lines were received.
    fn complete(self, received: Option<Received<'_, P>>, after: u64, log: &mut Log<P>) -> Option<Entries<P>> {
        let count = self.0.len();
        let is_chained = self.0.iter().any(|piece| matches!(piece, CompactPiece::Chained(_)));
        let mut chain = if is_chained && received.is_some() { log.chain_at(after) } else { None };
        // A few names may stand for more lines than an honest message has.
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
                (Piece::Lines(known.find(received?).filter(|lines| digest_of(lines) == known.digest)?), None)
            }
            Self::Chained(known) => (Piece::Lines(known.find(received?)?), Some(known.digest)),
        };
        let hash = chain.map(|chain| *chain.push(&piece).bytes());
        (expected.is_none() || hash == expected).then_some(piece)
    }
}

impl KnownLines {
    fn new(lines: &Batch, digest: [u8; 32]) -> Self {
        Self { stamp: lines.stamp().clone(), len: lines.count() as u32, digest }
    }

    /// Returns true if the last of the lines or a later one has arrived, so that waiting would bring nothing.
    fn has_arrived<P: Peer>(&self, received: Received<'_, P>) -> bool {
        let session = self.stamp.id.session;
        let end = self.stamp.numbers(self.len).end;
        end <= received.pool.next(session) || received.early.kept(session, end - 1..u64::MAX).next().is_some()
    }

    /// Returns the received lines with these numbers. The caller must check them against the digest.
    fn find<P: Peer>(&self, received: Received<'_, P>) -> Option<Batch> {
        let Self { ref stamp, len, .. } = *self;
        let mut kept: Vec<Batch> = received.pool.kept(stamp.id.session, stamp.numbers(len)).collect();
        if kept.is_empty() {
            kept.extend(received.early.kept(stamp.id.session, stamp.numbers(len)));
        }
        Batch::from_parts(stamp.clone(), len, Batch::join_bodies(&kept)?)
    }
}

fn digest_of(lines: &Batch) -> [u8; 32] {
    sha256(&[lines.framed_bodies()])
}

fn is_worth_a_name(lines: &Batch) -> bool {
    lines.framed_bodies().len() >= MIN_KNOWN_BYTES
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use uuid::Uuid;

    use super::*;
    use crate::Session;
    use crate::pool::{Limits, Message};
    use crate::{Entry, LogConfig, MessageId, Regime, Say};

    const ME: u8 = 1;

    fn session() -> Session {
        Session::new(Uuid::from_u128(7))
    }

    fn line(number: u64, bytes: usize, fill: u8) -> Say {
        let id = MessageId { session: session(), number };
        Say { id, lamport: number + 1, after: None, heads: Vec::new(), body: vec![fill; bytes].into(), author: None }
    }

    /// Returns a follower's pool that got these lines, each by itself.
    fn pool(lines: &[Say]) -> Pool<u8> {
        let now = testkit::start();
        let mut pool = Pool::new(Session::new(Uuid::from_u128(8)), Limits::default(), 0, now);
        lines.iter().for_each(|say| pool.handle_message(ME, Message::Lines(say.clone().into()), now));
        pool
    }

    fn completed(accept: CompactAccept<u8>, lines: &[Say]) -> LogMessage<u8> {
        accept.complete(Some(Received { pool: &pool(lines), early: &Early::default() }), &mut log())
    }

    fn log() -> Log<u8> {
        Log::found(ME, LogConfig::default(), testkit::start())
    }

    /// Returns new entries of a leader.
    fn accept(pieces: impl IntoIterator<Item = Piece<u8>>) -> LogMessage<u8> {
        let ballot = Ballot { regime: Regime::founded(ME), round: 1, peer: ME };
        LogMessage::Accept { ballot, prev_len: 1, entries: pieces.into_iter().collect(), decided: 1 }
    }

    fn entry(say: &Say) -> Piece<u8> {
        Entry::Line(say.clone()).into()
    }

    fn note() -> Piece<u8> {
        Entry::Note { tag: 1, body: Bytes::new() }.into()
    }

    #[test]
    fn a_follower_completes_entries_with_the_lines_of_its_pool() {
        let lines = [line(0, 3000, 1), line(1, 3000, 2), line(2, 5000, 3)];
        let [row, single] = [&lines[..2], &lines[2..]].map(|lines| Batch::gather(lines.to_vec()).remove(0));
        let message = accept([Piece::Lines(row), note(), Piece::Lines(single)]);
        let compact = CompactAccept::new(&message, None).unwrap();
        let are_known = compact.pieces.0.iter().map(|piece| matches!(piece, CompactPiece::Known(_)));
        assert!(are_known.eq([true, false, true]));
        assert_eq!(completed(compact, &lines), message);
    }

    #[test]
    fn short_lines_travel_whole() {
        let short = accept([entry(&line(0, 500, 1))]);
        assert_eq!(CompactAccept::new(&short, None), None);
    }

    #[test]
    fn a_message_has_no_entries_if_the_pool_lacks_a_line_or_has_another() {
        let lines = [line(0, 5000, 1), line(1, 5000, 2)];
        let message = accept(lines.iter().map(entry));
        for chain in [None, Some(&mut log())] {
            let compact = CompactAccept::new(&message, chain).unwrap();
            assert_eq!(completed(compact.clone(), &lines), message);
            for others in [vec![], vec![lines[0].clone()], vec![lines[0].clone(), line(1, 5000, 9)]] {
                assert_eq!(completed(compact.clone(), &others), accept([]));
            }
            assert_eq!(compact.complete(None, &mut log()), accept([]));
        }
    }

    #[test]
    fn many_names_stand_for_no_more_than_a_message_may_hold() {
        let lines = [line(0, 60_000, 1)];
        let CompactAccept { ballot, prev_len, pieces, decided } =
            CompactAccept::new(&accept(lines.iter().map(entry)), None).unwrap();
        let pieces = CompactEntries(std::iter::repeat_n(pieces.0, 100).flatten().collect());
        let many = CompactAccept { ballot, prev_len, pieces, decided };
        assert_eq!(completed(many, &lines), accept([]));
    }
}
