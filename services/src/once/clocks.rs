//! Asks the voters what time it is, so that one wrong clock cannot expire once-keys.
//!
//! The group forgets a key after a while, and tells its age by the times that later claims carry. If a claim carried
//! its own host's time, a clock that is a year fast would expire every key, and their commands could run again. So from
//! level 2 on, a member first *surveys* the voters, and its claim carries the median of their answers.
//!
//! For example, three voters answer 03:00:00, 03:00:01 and a time next year. The claim is dated 03:00:01.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::service::ClaimTime;
use group::tags::TAG_CLOCK;
use group::{Group, Now, Timestamp, layer};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::output::Outbox;

/// How long a survey waits for answers. It then ends if it has enough, and otherwise asks again.
const WAIT: Duration = Duration::from_millis(250);

/// What members send for a survey. The order of the variants is part of the protocol.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// To the voters: asks for the time, in the survey with this number.
    Ask(u64),
    /// In answer: the survey's number, and the sender's wall clock.
    Time(u64, Timestamp),
}

/// One question to all voters.
#[derive(Clone, Debug)]
pub(super) struct Survey {
    /// Tells the answers to this survey from those to others.
    number: u64,
    /// The length of the confirmed log before anybody was asked.
    asked_at: u64,
    answers: BTreeMap<PeerId, Timestamp>,
    /// The time at which the present wait ends; `None` before the first question.
    due: Option<Instant>,
}

impl Survey {
    pub(super) fn new(number: u64, group: &Group) -> Self {
        Self { number, asked_at: group.confirmed(), answers: BTreeMap::new(), due: None }
    }

    pub(super) fn handle_answer(&mut self, from: PeerId, number: u64, time: Timestamp) {
        if number == self.number {
            self.answers.insert(from, time);
        }
    }

    /// Asks the voters that have not answered, if that is due. Returns the time for the claim once there are enough
    /// answers, and every voter in reach has answered or had its chance.
    pub(super) fn poll(&mut self, group: &Group, outbox: &mut Outbox, now: Now) -> Option<ClaimTime> {
        let log = group.history().log();
        let voters = log.voters();
        // This member answers itself. Like any answer, that counts only while its sender is a voter.
        self.answers.entry(group.me().id).or_insert(now.wall);
        self.answers.retain(|peer, _| voters.contains(peer));

        // One answer is never enough where there could be more, since that clock may be the wrong one.
        let answers_needed = log.fixed_voters()?.min(2);
        let is_silent = |peer: &PeerId| voters.contains(peer) && !self.answers.contains_key(peer);
        let silent: Vec<_> = group.reachable().filter(is_silent).collect();
        let has_waited = self.due.is_some_and(|due| due <= now.instant);
        if self.answers.len() >= answers_needed && (silent.is_empty() || has_waited) {
            return ClaimTime::new(self.answers.values().copied().collect(), self.asked_at);
        }

        let has_asked = self.due.is_some();
        if !has_asked || has_waited {
            self.due = Some(now.instant + WAIT);
            layer::send(silent, TAG_CLOCK, &Message::Ask(self.number), outbox);
        }
        None
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.due
    }
}
