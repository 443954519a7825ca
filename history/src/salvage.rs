//! Offers a group the records that this member's disk saved when its history lost to another.
//!
//! The pool offers again only what was still in memory. The disk has all of these *displaced* records. A [`Salvage`]
//! reads them one page at a time in Lamport order, offers the page to the leader, and reads the next once its own log
//! has them. It records no progress: the log's deduplication table says what is done, so after a crash it simply starts
//! over.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use crate::log::longest_transit;
use crate::{Batch, HistoryId, Limits, Log, LogRecord, Peer, Pool, Session, Verdict, WriteFilter, is_withheld};

/// The pause before an offer or a failed read is repeated.
const RETRY: Duration = Duration::from_secs(1);

/// How long the pools have to themselves after a merge. They offer every kind of record, and so lose less.
const HEAD_START: Duration = Duration::from_secs(2);

/// The sessions whose displaced records wait for earlier ones, each with the first number that the disk holds.
pub type Holes = BTreeMap<Session, u64>;

/// A request for the next page of displaced records, ordered by Lamport time and session.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DisplacedRead {
    /// The Lamport time and session of the last record read so far.
    pub after: Option<(u64, Session)>,
    pass: u64,
}

/// A part of a page, for [`History::handle_offers`](crate::History::handle_offers) at the leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Offer {
    /// Records to confirm again.
    Records(Batch),
    /// Records that must not be replayed. The log skips their numbers, so that the session can go on.
    Withheld(Session, Range<u64>),
}

impl Offer {
    /// Returns offers of the same numbers, in which writes and placeholders are withheld.
    pub(crate) fn without_writes(self, filter: WriteFilter) -> Vec<Self> {
        let Self::Records(records) = &self else { return vec![self] };
        let records: Vec<_> = records.records().collect();
        Self::gather(&records, |record| !filter.is_write(&record.body) && !is_withheld(&record.body))
    }

    /// Offers the records that it `replays`, and only the numbers of the others.
    pub(crate) fn gather(records: &[LogRecord], replays: impl Fn(&LogRecord) -> bool) -> Vec<Self> {
        let continues = |a: &LogRecord, b: &LogRecord| {
            (a.id.session, a.id.number + 1, replays(a)) == (b.id.session, b.id.number, replays(b))
        };
        let mut offers = Vec::new();
        for run in records.chunk_by(continues) {
            let first = run[0].id;
            if replays(&run[0]) {
                offers.extend(Batch::gather(run.iter().cloned()).into_iter().map(Self::Records));
            } else {
                offers.push(Self::Withheld(first.session, first.number..first.number + run.len() as u64));
            }
        }
        offers
    }
}

/// The progress of one member through its displaced records.
#[derive(Clone, Debug)]
pub struct Salvage<P> {
    /// The history that this pass is for, and the number of snapshots that the log has installed.
    history: (Option<HistoryId<P>>, u64),
    /// The earliest time for an offer to that history.
    opens_at: Instant,
    read: DisplacedRead,
    stage: Stage,
    holes: Holes,
}

#[derive(Clone, Debug)]
enum Stage {
    ReadDue,
    Reading,
    ReadFailed { retry_at: Instant },
    Offering { page: VecDeque<LogRecord>, due: Instant, attempts: u32 },
    Finished,
}

impl<P: Peer> Salvage<P> {
    /// Creates a salvage that starts once the log has a history.
    pub fn new(now: Instant) -> Self {
        Self {
            history: (None, 0),
            opens_at: now,
            read: DisplacedRead::default(),
            stage: Stage::Finished,
            holes: Holes::new(),
        }
    }

    /// Follows the log. Call it after every input.
    pub fn review(&mut self, log: &Log<P>, now: Instant) {
        let history = (log.history_id(), log.snapshot_installs());
        let applied = log.applied();
        if self.history != history {
            self.history = history;
            self.opens_at = now + HEAD_START;
            return self.restart();
        }
        match &mut self.stage {
            Stage::Offering { page, due, attempts } => {
                while let Some(record) = page.front() {
                    match applied.verdict(record) {
                        Verdict::Applied => return,
                        Verdict::Early if self.holes.len() < Limits::default().sessions => {
                            self.holes.entry(record.id.session).or_insert(record.id.number);
                        }
                        _ => {}
                    }
                    page.pop_front();
                    if *attempts > 0 {
                        // The page is getting through, so repeating it would only fill the link.
                        *due = (*due).max(now + HEAD_START);
                    }
                }
                self.stage = Stage::ReadDue;
            }
            Stage::ReadFailed { retry_at } if *retry_at <= now => self.stage = Stage::ReadDue,
            Stage::Finished if self.holes.iter().any(|(session, first)| *first <= applied.next(*session)) => {
                self.restart();
            }
            _ => {}
        }
    }

    /// Puts off the next offer for a moment.
    pub fn postpone(&mut self, now: Instant) {
        if let Stage::Offering { due, .. } = &mut self.stage {
            *due = (*due).max(now + RETRY);
        }
    }

    /// Returns the next read, which must see every write that the log has asked for so far.
    pub fn poll_read(&mut self) -> Option<DisplacedRead> {
        matches!(self.stage, Stage::ReadDue).then(|| {
            self.stage = Stage::Reading;
            self.read
        })
    }

    /// Takes a page that fits one message. It is empty at the end, and `None` if the disk could not be read.
    pub fn handle_read(&mut self, read: DisplacedRead, page: Option<Vec<LogRecord>>, now: Instant) {
        if read != self.read {
            return;
        }
        self.stage = match page {
            None => Stage::ReadFailed { retry_at: now + RETRY },
            Some(page) if page.is_empty() => Stage::Finished,
            Some(page) => {
                self.read.after = page.last().map(|record| (record.lamport, record.id.session));
                Stage::Offering { page: page.into(), due: self.opens_at, attempts: 0 }
            }
        };
    }

    /// Returns what is due for the leader. A record is withheld unless its body `may_replay`, or the pool offers it
    /// anyway.
    pub fn poll_offers(&mut self, pool: &Pool<P>, may_replay: fn(&[u8]) -> bool, now: Instant) -> Vec<Offer> {
        let mut offers = Vec::new();
        if let Stage::Offering { page, due, attempts } = &mut self.stage
            && *due <= now
        {
            *attempts = attempts.saturating_add(1);
            // The leader pulls what the pool has, so such a page is offered only if that stalls.
            let is_pooled = |record: &LogRecord| pool.delivered_records(record.id.session, record.id.number).is_some();
            if *attempts == 1 && page.iter().all(is_pooled) {
                *due = now + HEAD_START;
                return offers;
            }
            let bytes: usize = page.iter().map(|record| record.body.len()).sum();
            *due = now + RETRY + longest_transit(bytes);
            let is_pooled_whole = |record: &LogRecord| {
                let pooled = pool.delivered_records(record.id.session, record.id.number);
                pooled.is_some_and(|records| !records.bodies().take(1).any(is_withheld))
            };
            offers =
                Offer::gather(page.make_contiguous(), |record| may_replay(&record.body) || is_pooled_whole(record));
        }
        offers
    }

    /// Returns the time at which something is due.
    pub fn poll_timeout(&self) -> Option<Instant> {
        match self.stage {
            Stage::Offering { due, .. } | Stage::ReadFailed { retry_at: due } => Some(due),
            _ => None,
        }
    }

    /// Returns the history that has been offered all it can take, and what still waits. `None` during a pass.
    pub fn finished(&self) -> Option<(HistoryId<P>, &Holes)> {
        let history_id = self.history.0?;
        if matches!(self.stage, Stage::Finished) { Some((history_id, &self.holes)) } else { None }
    }

    fn restart(&mut self) {
        self.read = DisplacedRead { after: None, pass: self.read.pass + 1 };
        self.stage = Stage::ReadDue;
        self.holes = Holes::new();
    }
}
