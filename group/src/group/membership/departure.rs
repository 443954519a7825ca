//! Takes this member out of its group in an order that costs the others as little as possible.
//!
//! Suppose that host a leads and votes, and Ana stops it. If it simply exited, b and c would be without a leader until
//! they noticed, and the log would go on waiting for a's vote. So a departure has three steps:
//!
//! 1. `leave` asks the log to go on without this voter. The member keeps voting, and leading, while that is decided.
//! 2. `hand_over` then leaves the election. A leader yields to the next in rank.
//! 3. `finish_departure` ends the membership, for a leader once its successor has taken over.
//!
//! Each wait has a deadline, because the others may be down, and a program that is told to stop must do so soon. The
//! caller tries steps 2 and 3 after every input, and each does nothing until its turn has come.

use std::time::{Duration, Instant};

use super::{Membership, Stage};
use crate::group::context::Context;
use crate::group::members::Members;
use crate::group::output::Output;

/// How long a leaving leader waits for its successor, in the election's answer timeouts. One is for its yield and the
/// successor's claim, and the other is a margin.
const SUCCESSION_TIMEOUTS: u32 = 2;

/// How long a leaving voter normally waits for the log to go on without it. With the other steps, a departure then
/// takes less than two seconds.
const VOTER_REMOVAL_TIMEOUT: Duration = Duration::from_millis(500);

/// Whether the log can confirm entries without the vote of this member, which may be leaving.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Vote {
    MayBeNeeded,
    NotNeeded,
}

impl Membership {
    /// Begins to leave, and returns true if this peer was a member that was not yet leaving. A peer that is still
    /// joining has nothing to hand over, and ends at once.
    pub(crate) fn leave(&mut self, members: &mut Members, cx: &mut Context) -> bool {
        if self.is_joining() {
            self.end(Output::Depart, members, cx);
        }
        if !matches!(self.stage, Stage::Member) {
            return false;
        }
        let longest_wait = if cx.timeline.history().log().fixed_voters().is_some() {
            // The group has a set number of voters, so a spare member with a disk may take this one's place. The log
            // knows whether one is worth waiting for, and ends the wait itself, so this deadline lies beyond its own.
            history::SEAT_TIMEOUT + self.timeout
        } else if self.is_unwanted {
            // A removed member cannot come back, so a vote that it takes along is lost for good, and perhaps the quorum
            // with it. On slow disks the normal wait is too short.
            history::LEAVE_TIMEOUT
        } else {
            VOTER_REMOVAL_TIMEOUT
        };
        cx.timeline.history_mut().leave(cx.now.instant);
        self.stage = Stage::Leaving(cx.now.instant + longest_wait);
        true
    }

    /// Begins to leave because somebody removes this leader. It leaves in the usual way, so that the others lose
    /// neither their log nor time, and the next leader then records the removal.
    pub(crate) fn give_way(&mut self, members: &mut Members, cx: &mut Context) {
        self.is_unwanted = true;
        self.leave(members, cx);
    }

    /// Leaves the election if the wait for the log is over, and returns true if it does.
    pub(crate) fn hand_over(&mut self, vote: Vote, members: &mut Members, now: Instant) -> bool {
        let Stage::Leaving(until) = self.stage else { return false };
        // A member that reaches no other has nobody to pass its vote or the lead to.
        let is_alone = members.partners().is_empty();
        if now < until && vote == Vote::MayBeNeeded && !is_alone {
            return false;
        }
        let needs_successor = members.election().is_leader() && !is_alone;
        members.election_mut().handle_leave(now);
        // The election waits a fifth of the timeout for an answer.
        let answer_timeout = self.timeout / 5;
        let longest_wait = if needs_successor { answer_timeout * SUCCESSION_TIMEOUTS } else { Duration::ZERO };
        self.stage = Stage::HandingOver(now + longest_wait);
        true
    }

    /// Ends the departure once another member leads, nobody is left who could, or the time is up.
    pub(crate) fn finish_departure(&mut self, members: &mut Members, cx: &mut Context) {
        let Stage::HandingOver(until) = self.stage else { return };
        let has_successor = !members.election().is_leader() && members.election().leader().is_some();
        if has_successor || members.partners().is_empty() || until <= cx.now.instant {
            self.end(if self.is_unwanted { Output::Expelled } else { Output::Depart }, members, cx);
        }
    }

    /// Ends the membership at once. `how` is the last output, which tells the driver why.
    pub(crate) fn end(&mut self, how: Output, members: &mut Members, cx: &mut Context) {
        // A leader's last edits of the roster would otherwise end with it.
        self.publish(members, cx);
        self.stage = Stage::Gone;
        cx.outbox.end(how);
    }
}
