//! The pool's table of sessions, each with the unconfirmed records of one run of an author's program.
//!
//! Every restart of a member begins another session, so the table must forget old ones. But if a peer then offered a
//! record of a forgotten session, the pool would show it a second time. So forgetting a session raises the `floor` to
//! its last Lamport time, and the pool ignores records of unknown sessions up to that time.
//!
//! All changes to a [`Stream`] go through this table, which keeps the total size of the records up to date for the
//! pool's limits.
//!
//! In a group whose members come and go, nearly all sessions are *idle*: they keep no records. So the table lists the
//! others apart, and nothing that runs for each input or each second visits all sessions.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;

use super::limits::Limits;
use super::message::Range;
use super::stream::{Kept, Stream};
use crate::{Batch, MessageId, Session};

/// The most idle sessions in a [sample](Streams::sample). It takes 64 samples to go through a full table.
pub(super) const SAMPLED_SESSIONS: usize = 64;

/// The session table.
#[derive(Clone, Debug, Default)]
pub(super) struct Streams {
    streams: BTreeMap<Session, Slot>,
    /// The sessions that keep records.
    with_records: BTreeSet<Session>,
    /// All sessions by the worth under which they are filed. Each record raises the worth of its session, and would
    /// have to move it here. So a session may be filed too low, until it comes up to be forgotten.
    by_worth: BTreeSet<(Worth, Session)>,
    /// The idle session after which the next sample begins.
    last_sampled: Option<Session>,
    weight: usize,
    floor: u64,
}

#[derive(Clone, Debug)]
struct Slot {
    stream: Stream,
    /// Its key in [`Streams::by_worth`], which is never above the stream's true worth.
    filed: Worth,
}

/// How much a session would be missed. The fields are compared in order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Worth {
    has_records: bool,
    lamport: u64,
}

impl Worth {
    fn of(stream: &Stream) -> Self {
        Self { has_records: stream.len() > 0, lamport: stream.lamport() }
    }
}

impl Slot {
    /// Files this slot's session under its true worth.
    fn refile(&mut self, session: Session, by_worth: &mut BTreeSet<(Worth, Session)>) {
        by_worth.remove(&(self.filed, session));
        self.filed = Worth::of(&self.stream);
        by_worth.insert((self.filed, session));
    }
}

impl Streams {
    /// Adds an unknown session, which keeps no records yet.
    pub(super) fn open(&mut self, session: Session, stream: Stream) {
        debug_assert_eq!(stream.len(), 0);
        let filed = Worth::of(&stream);
        self.by_worth.insert((filed, session));
        let before = self.streams.insert(session, Slot { stream, filed });
        debug_assert!(before.is_none());
    }

    /// Appends records to a known session. They must be the next of that session.
    pub(super) fn push(&mut self, kept: Kept) {
        self.change(kept.records.session(), |stream| stream.push(kept));
    }

    /// Counts the records of a known session below `next` as had. The session must keep no records.
    pub(super) fn pass_over(&mut self, session: Session, next: u64, lamport: u64) {
        self.change(session, |stream| stream.pass_over(next, lamport));
    }

    /// Marks the first unshown records of `session` as shown, and returns them.
    pub(super) fn deliver(&mut self, session: Session) -> Option<Batch> {
        self.streams.get_mut(&session)?.stream.deliver()
    }

    /// Notes that the next records of a known session up to a number are lost.
    pub(super) fn write_off(&mut self, session: Session, to: u64) {
        self.change(session, |stream| stream.write_off(to));
    }

    /// Removes the records of `session` below a number. The pool must have shown them.
    pub(super) fn drop_below(&mut self, session: Session, number: u64) {
        self.change(session, |stream| stream.drop_below(number));
    }

    /// Puts records back in front of the oldest ones of their session. They must be those just before.
    pub(super) fn put_back(&mut self, kept: Kept) {
        self.change(kept.records.session(), |stream| _ = stream.put_back(kept));
    }

    /// Replaces each kept batch by others with the same numbers.
    pub(super) fn replace_records(&mut self, mut replace: impl FnMut(&Batch) -> Vec<Batch>) {
        for session in self.with_records.clone() {
            self.change(session, |stream| stream.replace_records(&mut replace));
        }
    }

    /// Changes a known session.
    fn change(&mut self, session: Session, change: impl FnOnce(&mut Stream)) {
        let Some(slot) = self.streams.get_mut(&session) else { return };
        let weight_before = slot.stream.weight();
        let had_records = slot.stream.len() > 0;
        change(&mut slot.stream);
        self.weight = self.weight + slot.stream.weight() - weight_before;

        let worth = Worth::of(&slot.stream);
        if worth.has_records && !had_records {
            self.with_records.insert(session);
        } else if had_records && !worth.has_records {
            self.with_records.remove(&session);
        }
        if worth < slot.filed {
            slot.refile(session, &mut self.by_worth);
        }
    }

    /// Removes a session that keeps no records.
    pub(super) fn close(&mut self, session: Session) -> Option<Stream> {
        let Slot { stream, filed } = self.streams.remove(&session)?;
        debug_assert_eq!(stream.len(), 0);
        self.by_worth.remove(&(filed, session));
        Some(stream)
    }

    /// Removes a session that keeps no records, and raises the floor to its last Lamport time.
    pub(super) fn forget(&mut self, session: Session) {
        if let Some(stream) = self.close(session) {
            self.raise_floor(stream.lamport());
        }
    }

    /// Raises the floor to `lamport`. Unknown sessions that said nothing later count as forgotten.
    pub(super) fn raise_floor(&mut self, lamport: u64) {
        self.floor = self.floor.max(lamport);
    }

    /// Returns the number of records of `session` that fit, and their bytes. The last of them may be longer than that.
    pub(super) fn room(&self, session: Session, limits: &Limits) -> (u64, usize) {
        let (records, bytes) = self.get(session).map_or((0, 0), |stream| (stream.len(), stream.weight()));
        let bytes = limits.session_bytes.saturating_sub(bytes).min(limits.total_bytes.saturating_sub(self.weight));
        (limits.session_records.saturating_sub(records), bytes)
    }

    /// Returns the session to forget first: one without records if there is any, and the longest silent of those. Never
    /// returns `own`.
    pub(super) fn least_missed(&mut self, own: Session) -> Option<Session> {
        loop {
            let (filed, session) = *self.by_worth.iter().find(|(_, session)| *session != own)?;
            let slot = self.streams.get_mut(&session)?;
            // No session is filed too high, so all others are worth more than one that is rightly the first.
            if filed == Worth::of(&slot.stream) {
                return Some(session);
            }
            slot.refile(session, &mut self.by_worth);
        }
    }

    /// Returns the ranges of the sessions that keep records, and of up to [`SAMPLED_SESSIONS`] idle ones, which take
    /// turns. They are in the order of their sessions.
    pub(super) fn sample(&mut self) -> Vec<Range> {
        let idle_sessions = self.streams.len() - self.with_records.len();
        if idle_sessions <= SAMPLED_SESSIONS {
            return self.ranges();
        }
        let start = self.last_sampled.map_or(Bound::Unbounded, Bound::Excluded);
        let in_turn = self.streams.range((start, Bound::Unbounded)).chain(&self.streams);
        let idle = in_turn.filter(|(_, slot)| slot.stream.len() == 0).take(SAMPLED_SESSIONS);
        let mut ranges: Vec<Range> = idle.map(|(session, slot)| slot.stream.range(*session)).collect();
        self.last_sampled = ranges.last().map(|range| range.session);

        ranges.extend(self.with_records().map(|(session, stream)| stream.range(session)));
        ranges.sort_unstable_by_key(|range| range.session);
        ranges
    }

    pub(super) fn get(&self, session: Session) -> Option<&Stream> {
        self.streams.get(&session).map(|slot| &slot.stream)
    }

    /// Returns the next number of `session` to take: 0 if the session is unknown.
    pub(super) fn next(&self, session: Session) -> u64 {
        self.get(session).map_or(0, Stream::next)
    }

    /// Returns the first number of `session` to take that is not known to be lost: 0 if the session is unknown.
    pub(super) fn awaited(&self, session: Session) -> u64 {
        self.get(session).map_or(0, Stream::awaited)
    }

    /// Returns the next number of `session` to show: 0 if the session is unknown.
    pub(super) fn delivered(&self, session: Session) -> u64 {
        self.get(session).map_or(0, Stream::delivered)
    }

    /// Returns the number of `session` below which the pool has shown or written off all records.
    pub(super) fn settled(&self, session: Session) -> u64 {
        self.get(session).map_or(0, Stream::settled)
    }

    /// Returns true if no record has to wait for `id`. Then the pool has shown it, knows that it is lost, or began its
    /// session after it.
    pub(super) fn is_settled(&self, id: MessageId) -> bool {
        id.number < self.settled(id.session)
    }

    /// Returns the kept range of every session.
    pub(super) fn ranges(&self) -> Vec<Range> {
        self.iter().map(|(session, stream)| stream.range(session)).collect()
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (Session, &Stream)> {
        self.streams.iter().map(|(session, slot)| (*session, &slot.stream))
    }

    /// Returns the sessions that keep records.
    pub(super) fn with_records(&self) -> impl Iterator<Item = (Session, &Stream)> {
        self.with_records.iter().filter_map(|session| Some((*session, self.get(*session)?)))
    }

    /// Returns the number of known sessions.
    pub(super) fn len(&self) -> usize {
        self.streams.len()
    }

    pub(super) fn weight(&self) -> usize {
        self.weight
    }

    /// Returns the greatest last Lamport time of all forgotten sessions.
    pub(super) fn floor(&self) -> u64 {
        self.floor
    }
}
