//! How far this member is behind its leader.
//!
//! A busy follower is always a little behind, so lag is measured in time: how long ago the oldest entry that this member
//! lacks was decided. The leader's urgent messages show that best, because its log's heartbeats queue behind the backlog.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use history::{Ballot, Log};
use overlay::PeerId;

/// The greatest lag of a member that is ready, unless the timeout is longer.
const READY_LAG: Duration = Duration::from_secs(2);

/// The lag from which a member is slow and gets no work, unless the timeout is longer.
const MAX_LAG: Duration = Duration::from_secs(5);

/// The least time between two marks.
const RESOLUTION: Duration = Duration::from_millis(200);

/// The most marks. Beyond that every other one goes, which overstates the lag a little.
const MAX_MARKS: usize = 64;

#[derive(Clone, Debug)]
pub(crate) struct Lag {
    timeout: Duration,
    /// The decided lengths that this member has not reached, the least first.
    marks: VecDeque<Mark>,
    /// The leader's ballot, and when it last showed its length.
    heard: Option<(Ballot<PeerId>, Instant)>,
    /// True once this member has reached a length of the leader's, until it is out of touch.
    is_in_touch: bool,
    has_ever_caught_up: bool,
}

#[derive(Clone, Copy, Debug)]
struct Mark {
    length: u64,
    shown: Instant,
}

impl Lag {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout, marks: VecDeque::new(), heard: None, is_in_touch: false, has_ever_caught_up: false }
    }

    /// Takes the decided length that the leader has shown.
    pub(super) fn handle_length(&mut self, ballot: Ballot<PeerId>, length: u64, now: Instant) {
        if self.heard.replace((ballot, now)).is_some_and(|(before, _)| before != ballot) {
            // Another leader may have another history, with a shorter log.
            self.marks.iter_mut().for_each(|mark| mark.length = mark.length.min(length));
        }
        if self.marks.len() == MAX_MARKS {
            let pairs = self.marks.make_contiguous().chunks_exact(2);
            self.marks = pairs.map(|pair| Mark { length: pair[1].length, shown: pair[0].shown }).collect();
        }
        match self.marks.back_mut() {
            Some(last) if length <= last.length => {}
            Some(last) if now < last.shown + RESOLUTION => last.length = length,
            _ => self.marks.push_back(Mark { length, shown: now }),
        }
    }

    /// Takes a length that comes without a ballot. It is the only urgent news for a member that does not vote.
    pub(super) fn handle_progress(&mut self, from: PeerId, length: u64, now: Instant) {
        if let Some((ballot, _)) = self.heard.filter(|(ballot, _)| ballot.peer == from) {
            self.handle_length(ballot, length, now);
        }
    }

    /// Notes that the group may have gone on without this member.
    pub(super) fn lose_touch(&mut self) {
        self.is_in_touch = false;
    }

    pub(super) fn review(&mut self, log: &Log<PeerId>, now: Instant) {
        if let Some(ballot) = log.established() {
            self.handle_length(ballot, log.decided(), now);
        }
        // The news that an accepted entry is decided may wait in the leader's queue, which is not this member's lag.
        let accepted = if self.is_in_touch && self.follows(log) { log.accepted_len() } else { 0 };
        let held = log.decided().max(accepted);
        while self.marks.front().is_some_and(|mark| mark.length <= held) {
            self.marks.pop_front();
            self.is_in_touch = true;
            self.has_ever_caught_up = true;
        }
    }

    /// Returns true if this member has never caught up in this run, or is far behind.
    pub(crate) fn is_behind(&self, now: Instant) -> bool {
        !self.has_ever_caught_up || self.exceeding(MAX_LAG, now).is_some()
    }

    /// Returns true if this member is known to keep up, and as a voter to have accepted the leader's log.
    pub(crate) fn is_current(&self, log: &Log<PeerId>, now: Instant) -> bool {
        let is_synced = self.follows(log) || !log.voters().contains(&log.me());
        is_synced && self.is_in_touch && self.exceeding(READY_LAG, now).is_none()
    }

    /// Returns true if this member lacks more of its leader's entries than those that are merely on their way: it has not
    /// caught up since it was out of touch, or it has fallen behind.
    pub(crate) fn has_backlog(&self, log: &Log<PeerId>, now: Instant) -> bool {
        if self.marks.is_empty() || !self.is_comparable(log, now) {
            return false;
        }
        !self.is_in_touch || self.exceeding(READY_LAG, now).is_some()
    }

    /// Returns true if this member would have to fetch entries for a while before it could lead.
    pub(super) fn is_trailing(&self, log: &Log<PeerId>, now: Instant) -> bool {
        self.is_comparable(log, now) && self.exceeding(READY_LAG / 2, now).is_some()
    }

    /// Returns the lag, if this member is known to be far behind.
    pub(super) fn far(&self, log: &Log<PeerId>, now: Instant) -> Option<Duration> {
        self.exceeding(MAX_LAG, now).filter(|_| self.is_comparable(log, now))
    }

    /// Returns false if the lengths are of another history, or of a leader that has gone. They may never be reached.
    fn is_comparable(&self, log: &Log<PeerId>, now: Instant) -> bool {
        self.heard.is_some_and(|(ballot, at)| now < at + MAX_LAG.max(self.timeout) && !log.is_elsewhere(ballot.peer))
    }

    fn exceeding(&self, limit: Duration, now: Instant) -> Option<Duration> {
        Some(now - self.marks.front()?.shown).filter(|lag| *lag >= limit.max(self.timeout))
    }

    fn follows(&self, log: &Log<PeerId>) -> bool {
        self.heard.is_some_and(|(ballot, _)| log.accepted() == Some(ballot))
    }
}
