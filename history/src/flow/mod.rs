//! Flow control: a member that has fallen behind pulls, and the others stop pushing.
//!
//! Normally a message is pushed to each member twice: by its author, and by the leader as a log entry. A member that
//! lacks earlier entries can use neither copy, and on a thin link they crowd out the entries that it fetches. So it
//! asks for less until it has caught up, much as a node prunes an eager link in Plumtree (Leitão et al., 2007).
//!
//! | part | decides |
//! | --- | --- |
//! | `lag` | whether this member is behind |
//! | `intake` | which [`Feed`] it asks of each peer |
//! | `outflow` | what it pushes to each peer, and when a leader reports its progress |
//!
//! To the pool and the log, a reduced feed is only the loss of some messages, so safety does not depend on any of this.

mod intake;
mod lag;
mod outflow;

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use self::intake::Intake;
use self::lag::{Lag, Position};
use self::outflow::Outflow;
use crate::{Batch, HistoryId, Log, MessageId, Peer, To};

/// How long a request for a reduced feed lasts, in case the request that ends it is lost.
const REQUEST_LIFETIME: Duration = Duration::from_secs(3);

/// The most messages that wait to be polled. An application that does without flow control never polls them.
const MAX_TRANSMITS: usize = 1_024;

/// A message of flow control. It should overtake the messages of the pool and the log, and may be lost or ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FlowMessage<P> {
    /// From a busy leader to everybody. Its heartbeats say the same, but they are queued behind the entries.
    Progress {
        /// The history of the leader's log.
        history: HistoryId<P>,
        /// The number of decided entries.
        decided: u64,
    },
    /// What the sender wants the receiver to push to it for the next three seconds.
    Request(Feed),
    /// Asks for the last few confirmed messages of a session before this one.
    Recap(MessageId),
}

/// What a member sends to a peer without being asked.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Feed {
    /// Its own messages and, if it leads, new log entries. This is the default.
    Everything,
    /// Its own messages.
    Messages,
    /// Neither.
    Nothing,
}

/// Both directions of one member's flow control.
#[derive(Clone, Debug)]
pub(crate) struct Flow<P> {
    lag: Lag<P>,
    intake: Intake<P>,
    outflow: Outflow<P>,
    /// The time by which the leader will have synced this member after its last merge.
    rejoins_at: Option<Instant>,
    transmits: VecDeque<(To<P>, FlowMessage<P>)>,
}

impl<P: Peer> Flow<P> {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            lag: Lag::new(),
            intake: Intake::new(),
            outflow: Outflow::new(now),
            rejoins_at: None,
            transmits: VecDeque::new(),
        }
    }

    pub(crate) fn handle_message(&mut self, from: P, message: FlowMessage<P>, log: &mut Log<P>, now: Instant) {
        match message {
            FlowMessage::Progress { history, decided } => self.lag.note(from, history, decided, log, now),
            FlowMessage::Request(feed) => self.outflow.set(from, feed, log, now),
            // The pool sends the answer, and no feed changes.
            FlowMessage::Recap(_) => {}
        }
    }

    pub(crate) fn ask_for_recap(&mut self, peer: P, before: MessageId) {
        self.transmits.push_back((To::One(peer), FlowMessage::Recap(before)));
    }

    pub(crate) fn handle_unreachable(&mut self, peer: P) {
        self.outflow.forget(peer);
    }

    /// Counts messages that a peer has sent to the pool.
    pub(crate) fn note_received(&mut self, from: P, records: &Batch) {
        if self.is_behind() || self.lag.is_starting() {
            self.intake.note_pushed(from, records.weight());
        }
    }

    /// Counts entries of this weight that the log has decided.
    pub(crate) fn note_decided(&mut self, weight: usize) {
        self.intake.note_learnt(weight);
        self.outflow.note_decided(weight);
    }

    /// Follows the log. Call it after every input. It needs no timer, because the pool's fires every second.
    pub(crate) fn review(&mut self, log: &mut Log<P>, now: Instant) {
        self.lag.review(log, self.intake.is_crowded(Position::Behind), now);
        if self.is_behind() {
            self.intake.mute_heaviest(self.lag.position());
        } else if !self.lag.is_starting() {
            self.intake.forget_pushed();
        }
        if self.is_merging() {
            self.rejoins_at = Some(now + 2 * log.timeout());
        }
        log.set_behind(self.is_behind());
        if self.lag.has_relapsed() {
            self.intake.mute_again();
        }
        let feeder = if self.is_behind() { log.leader() } else { None };
        self.intake.review(feeder, now, |peer, feed| {
            self.transmits.push_back((To::One(peer), FlowMessage::Request(feed)));
        });
        self.outflow.expire(log, now);
        if let Some(progress) = self.outflow.poll_progress(log, now) {
            self.transmits.push_back((To::All, progress));
        }
        self.transmits.truncate(MAX_TRANSMITS);
    }

    pub(crate) fn poll_transmit(&mut self) -> Option<(To<P>, FlowMessage<P>)> {
        self.transmits.pop_front()
    }

    pub(crate) fn is_behind(&self) -> bool {
        self.lag.position() != Position::InStep
    }

    /// Returns true from the start of a switch to another history until this member has caught up there.
    pub(crate) fn is_merging(&self) -> bool {
        self.lag.position() == Position::Merging
    }

    /// Returns true during a merge, and for as long afterwards as the leader needs to stream entries to this member.
    pub(crate) fn is_rejoining(&self, now: Instant) -> bool {
        self.rejoins_at.is_some_and(|at| now < at)
    }

    pub(crate) fn feed_of(&self, peer: P) -> Feed {
        self.outflow.feed_of(peer)
    }
}
