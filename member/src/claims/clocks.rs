//! The voters' clocks, which date a claim at level 2.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::service::ClaimTime;
use group::{Group, Now, Timestamp};
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::envelope::{self, TAG_CLOCK};
use crate::output::Outbox;

/// How long a claim waits for further answers once it has enough, and the pause before it asks again.
const WAIT: Duration = Duration::from_millis(250);

/// The order of the variants is part of the protocol.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) enum Message {
    /// To the voters: a numbered question about the time.
    Ask(u64),
    /// In answer: the number, and the sender's wall clock.
    Time(u64, Timestamp),
}

/// One question to all voters.
#[derive(Clone, Debug)]
pub(super) struct Survey {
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

    /// Asks those who have not answered, if that is due. Returns the time once all voters in reach have answered or had
    /// their chance. One answer is never enough where there could be more, since that clock may be the wrong one.
    pub(super) fn poll(&mut self, group: &Group, outbox: &mut Outbox, now: Now) -> Option<ClaimTime> {
        let (log, me) = (group.history().log(), group.me().id);
        let voters = log.voters();
        self.answers.entry(me).or_insert(now.wall);
        self.answers.retain(|peer, _| voters.contains(peer));
        let is_silent = |peer: &PeerId| voters.contains(peer) && !self.answers.contains_key(peer);
        let silent: Vec<_> = group.reachable().filter(is_silent).collect();
        let has_waited = self.due.is_some_and(|due| due <= now.instant);
        if self.answers.len() >= log.fixed_voters()?.min(2) && (silent.is_empty() || has_waited) {
            return ClaimTime::new(self.answers.values().copied().collect(), self.asked_at);
        }
        if has_waited || self.due.is_none() {
            self.due = Some(now.instant + WAIT);
            envelope::send(silent, TAG_CLOCK, &Message::Ask(self.number), outbox);
        }
        None
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.due
    }
}
