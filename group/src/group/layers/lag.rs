//! Measures how far this member is behind its leader.
//!
//! A member that is behind should not report itself ready, nor be given work. But a busy follower always lacks some
//! entries, so their number says little. *Lag* is therefore a time: how long this member has known of the oldest
//! confirmed entry that it lacks.
//!
//! Suppose that the leader shows a confirmed length of 100 at second 0, and one of 200 at second 1. Host b keeps each
//! as a *mark*, until its own log has reached it. If b has 150 entries at second 4, its lag is 3 seconds.
//!
//! The lengths come mainly from the leader's urgent messages, such as the heartbeats that renew its lease. The log's
//! own heartbeats queue behind the very entries that b is waiting for, and so would hide the lag.
//!
//! A member without marks may be up to date, or may just have heard nothing. So after a start, a pause or a loss of the
//! quorum, it is *out of touch* until it reaches a mark.
//!
//! A member of another history has a log that does not continue this member's, so their lengths cannot be compared. The
//! log calls such a member elsewhere.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use history::{Ballot, Log};
use overlay::PeerId;

/// The lag from which a member is not ready, so that a rollout does not stop the next host yet. A longer timeout
/// replaces it.
const READY_LAG: Duration = Duration::from_secs(2);

/// The lag from which a member is slow and gets no work. A longer timeout replaces it.
const MAX_LAG: Duration = Duration::from_secs(5);

/// The least time between two marks. Lengths that come sooner share a mark, so that a busy leader causes few.
const RESOLUTION: Duration = Duration::from_millis(200);

/// The most marks, which bounds the memory. At this number they are merged in pairs, so it must be even.
const MAX_MARKS: usize = 64;

/// What this member knows about the length of its leader's confirmed log.
#[derive(Clone, Debug)]
pub(crate) struct Lag {
    /// The group's configured timeout. A lag below it never counts.
    timeout: Duration,
    /// The decided lengths that this member has not reached, the least first.
    marks: VecDeque<Mark>,
    heard: Option<Heard>,
    /// True from when this member reaches a mark until it loses touch.
    is_in_touch: bool,
    has_ever_caught_up: bool,
}

#[derive(Clone, Copy, Debug)]
struct Mark {
    length: u64,
    shown: Instant,
}

/// The last time that a leader showed its length, and the ballot under which it led.
#[derive(Clone, Copy, Debug)]
struct Heard {
    ballot: Ballot<PeerId>,
    at: Instant,
}

impl Lag {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout, marks: VecDeque::new(), heard: None, is_in_touch: false, has_ever_caught_up: false }
    }

    /// Takes the decided length that the leader has shown.
    pub(super) fn handle_length(&mut self, ballot: Ballot<PeerId>, length: u64, now: Instant) {
        if self.heard.is_some_and(|heard| heard.ballot != ballot) {
            // Another leader may have another history, with a shorter log. Marks beyond its end might never be reached.
            for mark in &mut self.marks {
                mark.length = mark.length.min(length);
            }
        }
        self.heard = Some(Heard { ballot, at: now });
        if self.marks.len() == MAX_MARKS {
            // The greater length gets the earlier time. That overstates the lag a little, but never hides any.
            let pairs = self.marks.make_contiguous().chunks_exact(2);
            self.marks = pairs.map(|pair| Mark { length: pair[1].length, shown: pair[0].shown }).collect();
        }
        match self.marks.back_mut() {
            // A length that is shown again keeps its first time, or the lag would never grow.
            Some(last) if length <= last.length => {}
            Some(last) if now < last.shown + RESOLUTION => last.length = length,
            _ => self.marks.push_back(Mark { length, shown: now }),
        }
    }

    /// Takes a decided length that comes without a ballot, if it is from the leader that was heard last. A member that
    /// does not vote gets no renewals of the lease, so this is its only urgent news.
    pub(super) fn handle_progress(&mut self, from: PeerId, length: u64, now: Instant) {
        if let Some(heard) = self.heard.filter(|heard| heard.ballot.peer == from) {
            self.handle_length(heard.ballot, length, now);
        }
    }

    /// Notes that the group may have gone on without this member.
    pub(super) fn lose_touch(&mut self) {
        self.is_in_touch = false;
    }

    /// Drops the marks that this member's log has reached.
    pub(super) fn review(&mut self, log: &Log<PeerId>, now: Instant) {
        // A leader shows its length to itself, and so is in touch and has no lag.
        if let Some(ballot) = log.established() {
            self.handle_length(ballot, log.decided(), now);
        }
        // A voter may have accepted an entry, while the news that it is decided still waits in the leader's queue. That
        // is not this member's lag, so entries that it has accepted from this leader count too. Those from an earlier
        // leader may yet be replaced. And a member that is out of touch gets back in touch only by decided entries.
        let accepted = if self.is_in_touch && self.follows(log) { log.accepted_len() } else { 0 };
        let held = log.decided().max(accepted);
        while self.marks.front().is_some_and(|mark| mark.length <= held) {
            self.marks.pop_front();
            self.is_in_touch = true;
            self.has_ever_caught_up = true;
        }
    }

    /// Returns true if this member has never caught up since its start, or is far behind.
    pub(crate) fn is_behind(&self, now: Instant) -> bool {
        !self.has_ever_caught_up || self.exceeding(MAX_LAG, now).is_some()
    }

    /// Returns true if this member is known to keep up. A voter must also have accepted the leader's log, because until
    /// then it cannot help to confirm entries.
    pub(crate) fn is_current(&self, log: &Log<PeerId>, now: Instant) -> bool {
        let is_synced = self.follows(log) || !log.voters().contains(&log.me());
        is_synced && self.is_in_touch && self.exceeding(READY_LAG, now).is_none()
    }

    /// Returns true if this member lacks more of its leader's entries than those that are merely on their way: it has
    /// not caught up since it was out of touch, or it has fallen behind.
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
    pub(super) fn far_behind_by(&self, log: &Log<PeerId>, now: Instant) -> Option<Duration> {
        if self.is_comparable(log, now) { self.exceeding(MAX_LAG, now) } else { None }
    }

    /// Returns false if the marks are from a leader that has gone silent, or that has another history. This member may
    /// never reach them, however fast it is.
    fn is_comparable(&self, log: &Log<PeerId>, now: Instant) -> bool {
        let Some(Heard { ballot, at }) = self.heard else { return false };
        now < at + MAX_LAG.max(self.timeout) && !log.is_elsewhere(ballot.peer)
    }

    /// Returns the lag if it has reached both `limit` and the timeout.
    fn exceeding(&self, limit: Duration, now: Instant) -> Option<Duration> {
        let lag = now - self.marks.front()?.shown;
        if lag >= limit.max(self.timeout) { Some(lag) } else { None }
    }

    /// Returns true if this member has accepted the log of the leader that it heard last.
    fn follows(&self, log: &Log<PeerId>) -> bool {
        self.heard.is_some_and(|heard| log.accepted() == Some(heard.ballot))
    }
}
