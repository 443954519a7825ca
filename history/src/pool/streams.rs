//! The pool's table of sessions, each with the unconfirmed records of one run of an author's program.
//!
//! Every restart of a member begins another session, so the table must forget old ones. But if a peer then offered a
//! record of a forgotten session, the pool would show it a second time. So forgetting a session raises the `floor` to
//! its last Lamport time, and the pool ignores records of unknown sessions up to that time.
//!
//! All changes to a [`Stream`] go through this table, which keeps the total size of the records up to date for the
//! pool's limits.

use std::collections::BTreeMap;

use super::limits::Limits;
use super::message::Range;
use super::stream::{Kept, Stream};
use crate::{Batch, MessageId, Session};

/// The session table. Only [`ranges`](Self::ranges) and [`least_missed`](Self::least_missed) take time linear in the
/// number of sessions.
#[derive(Clone, Debug, Default)]
pub(super) struct Streams {
    streams: BTreeMap<Session, Stream>,
    weight: usize,
    floor: u64,
}

impl Streams {
    /// Adds an unknown session.
    pub(super) fn open(&mut self, session: Session, stream: Stream) {
        let before = self.streams.insert(session, stream);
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
        self.streams.get_mut(&session)?.deliver()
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
        self.streams.values_mut().for_each(|stream| stream.replace_records(&mut replace));
        self.weight = self.streams.values().map(Stream::weight).sum();
    }

    /// Changes a known session.
    fn change(&mut self, session: Session, change: impl FnOnce(&mut Stream)) {
        if let Some(stream) = self.streams.get_mut(&session) {
            let before = stream.weight();
            change(stream);
            self.weight = self.weight + stream.weight() - before;
        }
    }

    /// Removes a session that keeps no records.
    pub(super) fn close(&mut self, session: Session) -> Option<Stream> {
        let stream = self.streams.remove(&session)?;
        debug_assert_eq!(stream.len(), 0);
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
    pub(super) fn least_missed(&self, own: Session) -> Option<Session> {
        self.streams
            .iter()
            .filter(|(session, _)| **session != own)
            .min_by_key(|(_, stream)| (stream.len() > 0, stream.lamport()))
            .map(|(session, _)| *session)
    }

    pub(super) fn get(&self, session: Session) -> Option<&Stream> {
        self.streams.get(&session)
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
        self.streams.iter().map(|(session, stream)| (*session, stream))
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
