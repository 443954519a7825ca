//! Linearizable reads without a clock or a log entry, as with Raft's read index.
//!
//! Suppose that a client writes a key at host a, and reads it at host b as soon as the write is acknowledged. The read
//! must see the write, although b may not have applied it yet. So the read waits for a *barrier*: an index in the log
//! that covers every entry that was confirmed anywhere when the read began.
//!
//! 1. b sends the leader a numbered request. One request serves all the reads that began before it was sent.
//! 2. The leader notes its confirmed index. It cannot answer yet, because it may have been replaced without knowing it.
//! 3. The leader begins a round, one of the numbered heartbeats that renew its lease. A voter grants the round only if
//!    it has promised no later leader. A majority of grants thus proves that no successor had confirmed anything when
//!    the request arrived.
//! 4. The leader answers with the index, and the read goes ahead once b's state has reached it.
//!
//! Every member has a [`Barriers`], which plays the reader's part and, while the member leads, the leader's part too. A
//! leader counts as established once a quorum has promised its Paxos ballot.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::{Ballot, Log};
use overlay::PeerId;

use crate::envelope::Envelope;
use crate::group::context::Context;
use crate::group::members::Members;
use crate::lease::Leasing;
use crate::message::Message;

/// How long a member keeps asking after the last read began. Nobody tells this module that a reader has given up, so
/// without a limit it would ask for as long as an outage lasts.
const PERSISTENCE: Duration = Duration::from_secs(10);

/// This member's requests for barriers, and the requests that it has to answer as the leader.
#[derive(Clone, Debug)]
pub(crate) struct Barriers {
    /// The pause before a request without an answer is replaced by another.
    retry: Duration,
    /// The number of the last request that this member has sent.
    last_number: u64,
    /// That request, while it has no answer.
    unanswered: Option<Sent>,
    /// The latest read, while it waits. An answer that serves it serves all earlier reads too.
    latest_read: Option<Read>,
    /// The answer to the latest request that has one.
    pub(crate) passed: Option<Passed>,
    /// The latest request of each member to this leader.
    received: BTreeMap<PeerId, Received>,
}

/// The answer to one of this member's requests. Answers are ordered by their numbers first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Passed {
    /// The number of the request.
    pub(crate) number: u64,
    /// The index that the state must reach before a read is served.
    pub(crate) index: u64,
}

#[derive(Clone, Copy, Debug)]
struct Sent {
    to: PeerId,
    at: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Read {
    /// The number of the first request whose answer serves this read.
    needs: u64,
    began: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Received {
    number: u64,
    /// `None` until this leader is able to choose an index.
    answer: Option<ReadIndex>,
}

/// The index with which the leader answers once a majority has granted `round` under `ballot`.
#[derive(Clone, Copy, Debug)]
struct ReadIndex {
    ballot: Ballot<PeerId>,
    round: u64,
    index: u64,
}

impl Barriers {
    /// Creates the state of a member that has just started. `seed` is a random number.
    pub(super) fn new(seed: u64, retry: Duration) -> Self {
        // Numbers begin at random, so that a late answer from before a restart fits no request after it. The shift
        // leaves room to count upwards.
        let last_number = seed >> 1;
        Self { retry, last_number, unanswered: None, latest_read: None, passed: None, received: BTreeMap::new() }
    }

    /// Begins a read, and returns the number of the first request whose answer serves it.
    pub(crate) fn request(&mut self, now: Instant) -> u64 {
        // A request that is already under way will not do. The leader may have chosen its index before the read began,
        // and have confirmed more writes since.
        let needs = self.last_number + 1;
        self.latest_read = Some(Read { needs, began: now });
        needs
    }

    /// Takes a member's request to this leader. It replaces an earlier one, whose reads it serves as well.
    pub(super) fn handle_request(&mut self, from: PeerId, number: u64) {
        self.received.insert(from, Received { number, answer: None });
    }

    /// Takes a leader's answer to one of this member's requests.
    pub(super) fn handle_answer(&mut self, from: PeerId, number: u64, index: u64, log: &Log<PeerId>) {
        if !may_be_in_other_history(from, log) {
            self.pass(number, index);
        } else if number == self.last_number {
            // The index is useless here. Forgetting the request repeats it as soon as the two share a history.
            self.unanswered = None;
        }
    }

    /// Sends the requests and answers that are due. Returns true if this leader should begin another round at once.
    pub(super) fn review(&mut self, leasing: &Leasing, members: &Members, cx: &mut Context) -> bool {
        if self.is_idle() {
            return false;
        }
        self.send_answers(leasing, members, cx);
        self.send_request(members, cx);

        // A new leader has no rounds here until it has confirmed all that its predecessors may have confirmed. Before
        // that, its index could miss a write that they have acknowledged.
        let log = cx.timeline.history().log();
        let Some(rounds) = leasing.rounds(log) else { return false };
        let Some(ballot) = log.established() else { return false };
        for request in self.received.values_mut() {
            // Rounds are counted anew under each ballot, so an answer from an earlier ballot has to be replaced.
            if request.answer.is_none_or(|answer| answer.ballot != ballot) {
                // The last round began before the request, so its grants may be older than a successor's election.
                request.answer = Some(ReadIndex { ballot, round: rounds.last + 1, index: barrier_index(log) });
            }
        }
        // While a round is under way, requests gather for the next one, so that many reads need few rounds.
        let needs_round = |request: &Received| request.answer.is_some_and(|answer| rounds.last < answer.round);
        rounds.last == rounds.granted && self.received.values().any(needs_round)
    }

    /// Returns true if no read waits, here or at a member that has asked this one.
    pub(crate) fn is_idle(&self) -> bool {
        self.latest_read.is_none() && self.received.is_empty()
    }

    /// Records the answer to one of this member's requests.
    fn pass(&mut self, number: u64, index: u64) {
        // Any other number is from before a restart, and its index may be older than the reads that wait here. The
        // numbers from then began at another random point, so they are almost surely not just below the last one.
        let is_from_this_run = number <= self.last_number && self.last_number - number < u64::from(u32::MAX);
        if !is_from_this_run {
            return;
        }
        // Answers may arrive out of order, and the one with the greatest number serves the most reads.
        self.passed = self.passed.max(Some(Passed { number, index }));
        if number == self.last_number {
            self.unanswered = None;
        }
        self.latest_read.take_if(|read| read.needs <= number);
    }

    /// Asks the leader for a barrier if a read waits, unless a recent request to that leader is still under way.
    fn send_request(&mut self, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        self.latest_read.take_if(|read| read.began + PERSISTENCE <= now);
        let Some(leader) = members.election().leader() else { return };
        let is_under_way = self.unanswered.is_some_and(|sent| sent.to == leader && now < sent.at + self.retry);
        if self.latest_read.is_none() || is_under_way || may_be_in_other_history(leader, cx.timeline.history().log()) {
            return;
        }
        self.last_number += 1;
        self.unanswered = Some(Sent { to: leader, at: now });
        if leader == members.me().id {
            // A leader needs the proof for its own reads too, since it may have been replaced.
            self.handle_request(leader, self.last_number);
        } else {
            cx.outbox.send(leader, Message::Envelope(Envelope::Barrier(self.last_number)));
        }
    }

    /// Answers the requests whose round a majority has granted.
    fn send_answers(&mut self, leasing: &Leasing, members: &Members, cx: &mut Context) {
        // Only a leader can answer, and only to a peer in reach. Dropping a request is safe, because its sender asks
        // again.
        self.received.retain(|peer, _| members.election().is_leader() && members.is_reached(*peer));
        let log = cx.timeline.history().log();
        let Some(rounds) = leasing.rounds(log) else { return };
        let mut proved = Vec::new();
        for (peer, request) in &self.received {
            let Some(answer) = request.answer else { continue };
            let is_granted = log.established() == Some(answer.ballot) && answer.round <= rounds.granted;
            // `barrier_index` may have chosen entries that were not confirmed yet, and so might never be.
            if is_granted && answer.index <= log.decided() {
                proved.push((*peer, request.number, answer.index));
            }
        }
        for (peer, number, index) in proved {
            self.received.remove(&peer);
            if peer == members.me().id {
                self.pass(number, index);
            } else {
                cx.outbox.send(peer, Message::Envelope(Envelope::BarrierAt(number, index)));
            }
        }
    }
}

/// Returns true if the leader of a group with fixed voters may have a log that does not continue this member's, as
/// after an operator has forced the group to go on without a quorum.
///
/// Its indexes then stand for other entries. This member's log may have reached such an index long ago, and the read
/// would see state that the group has abandoned. A leader that has not reported its history yet counts too, because its
/// answer is urgent and can overtake that report. Without a `history_id`, this member has confirmed nothing, and so has
/// no abandoned state.
fn may_be_in_other_history(leader: PeerId, log: &Log<PeerId>) -> bool {
    log.fixed_voters().is_some() && log.history_id().is_some() && leader != log.me() && log.may_be_elsewhere(leader)
}

/// Returns an index beyond which nobody knows an entry to be confirmed.
fn barrier_index(log: &Log<PeerId>) -> u64 {
    // The leader is usually the first to know. But if another member is the only voter, that one is a quorum by itself,
    // and may know sooner. Then every entry that the leader has proposed must be covered.
    let knows_first = log.config().is_some_and(|(_, config)| config.voters.len() > 1 || config.voters == [log.me()]);
    if knows_first { log.decided() } else { log.accepted_len() }
}
