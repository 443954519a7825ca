//! The effects of an input: changes for the disk, messages, events, and what the log itself has to look at again.
//!
//! The log does no I/O, so its parts only add to these queues, and the caller drains them. Paxos forbids some output
//! until a write is durable: a voter that acknowledged an entry and then lost it in a crash would have broken its word.
//! Such output waits as an [`AfterSync`].
//!
//! Acknowledgements are cumulative. If entries 10 to 12 reach the disk together, the leader therefore gets only one,
//! for 12.

use std::collections::VecDeque;

use super::durable::Disk;
use super::entry::Peer;
use super::message::LogMessage;
use super::output::{LogEvent, LogTransmit, Read};
use crate::{Ballot, HistoryId};

/// The effects that nobody has taken yet. Every part of the log may add to them.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Effects<P> {
    /// The changes for the disk, and the output that waits for them.
    pub(crate) disk: Disk<P, AfterSync<P>>,
    /// For each kind of [`Review`], true if it is due.
    reviews: [bool; 3],
    /// The acknowledgement to send next: a greater length replaces a lesser one.
    ack: Option<(P, Ballot<P>, u64)>,
    reads: VecDeque<Read<P>>,
    transmits: VecDeque<LogTransmit<P>>,
    events: VecDeque<LogEvent<P>>,
}

/// Something that a change may alter, and that the log works out anew before the input ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Review {
    /// The history that the group prefers.
    Preference,
    /// The set of voters.
    Voters,
    /// The voters that are present.
    Quorum,
}

/// Output that waits until the writes that it depends on are durable.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum AfterSync<P> {
    /// A message to a peer.
    Send(P, Box<LogMessage<P>>),
    /// The acknowledgement of a log of this length, to its leader.
    Accepted(P, Ballot<P>, u64),
    /// The next step of a catch-up, after a batch from a peer that had decided this many entries of a history.
    Learnt { from: P, history: HistoryId<P>, decided: u64 },
    /// A leader's promise to itself.
    OwnPromise(Ballot<P>),
    /// The news that the snapshot of this index is durable.
    Snapshot(u64),
}

impl<P: Peer> Effects<P> {
    pub(crate) fn new() -> Self {
        let mut effects = Self {
            disk: Disk::new(),
            reviews: Default::default(),
            ack: None,
            reads: VecDeque::new(),
            transmits: VecDeque::new(),
            events: VecDeque::new(),
        };
        effects.review(Review::Voters);
        effects
    }

    pub(crate) fn send(&mut self, to: P, message: LogMessage<P>) {
        self.send_all(vec![to], message);
    }

    pub(crate) fn send_all(&mut self, to: Vec<P>, message: LogMessage<P>) {
        if !to.is_empty() {
            self.transmits.push_back(LogTransmit { to, message });
        }
    }

    /// Notes an acknowledgement to send once no other message waits.
    pub(crate) fn acknowledge(&mut self, to: P, ballot: Ballot<P>, len: u64) {
        if self.ack.is_none_or(|(_, known, longest)| (known, longest) < (ballot, len)) {
            self.ack = Some((to, ballot, len));
        }
    }

    /// Acknowledges a log of this length to its leader once it is on disk. Of the lengths that reach the disk together,
    /// only the last counts.
    pub(crate) fn acknowledge_when_written(&mut self, to: P, ballot: Ballot<P>, len: u64) {
        match self.disk.last_waiting() {
            Some(AfterSync::Accepted(leader, of, last)) if (*leader, *of) == (to, ballot) => *last = len,
            _ => self.disk.after_writes(AfterSync::Accepted(to, ballot, len)),
        }
    }

    pub(crate) fn emit(&mut self, event: LogEvent<P>) {
        self.events.push_back(event);
    }

    /// Asks the store for entries, unless `most` requests are waiting.
    pub(crate) fn read(&mut self, read: Read<P>, most: usize) {
        if self.reads.len() < most {
            self.reads.push_back(read);
        }
    }

    /// Marks something for review. Other voters are also another quorum.
    pub(crate) fn review(&mut self, what: Review) {
        self.reviews[what as usize] = true;
        if what == Review::Voters {
            self.reviews[Review::Quorum as usize] = true;
        }
    }

    /// Returns true if something is marked for review, and removes the mark.
    pub(crate) fn take_review(&mut self, what: Review) -> bool {
        std::mem::take(&mut self.reviews[what as usize])
    }

    /// Returns true if no message waits but perhaps an acknowledgement.
    pub(crate) fn is_idle(&self) -> bool {
        self.transmits.is_empty()
    }

    pub(crate) fn send_ack(&mut self) {
        if let Some((to, ballot, len)) = self.ack.take() {
            self.send(to, LogMessage::Accepted { ballot, len });
        }
    }

    pub(crate) fn poll_transmit(&mut self) -> Option<LogTransmit<P>> {
        self.transmits.pop_front()
    }

    pub(crate) fn poll_event(&mut self) -> Option<LogEvent<P>> {
        self.events.pop_front()
    }

    pub(crate) fn poll_read(&mut self) -> Option<Read<P>> {
        self.reads.pop_front()
    }
}
