//! Linearizable reads without a clock or an entry, as with Raft's read index.
//!
//! A reader asks the leader for its confirmed index. The leader answers once majorities have granted a round that began
//! after the request, which proves that no successor had confirmed anything by then. State that has reached this index
//! includes every write that was acknowledged before the read. One request serves all reads that wait.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::{Ballot, Log};
use overlay::PeerId;

use crate::envelope::Envelope;
use crate::group::context::Context;
use crate::group::members::Members;
use crate::message::Message;

/// The time after the last read for which a member keeps asking.
const PERSISTENCE: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub(crate) struct Barriers {
    /// The pause before a request without an answer is replaced by another.
    retry: Duration,
    /// The number of the last request, with its receiver and its time while it has no answer.
    sent: (u64, Option<(PeerId, Instant)>),
    /// The number of the request that the last read needs, and the time of that read.
    wanted: Option<(u64, Instant)>,
    /// The number and the index of the latest answer.
    pub(crate) passed: Option<(u64, u64)>,
    /// The latest request of each member to this leader.
    asked: BTreeMap<PeerId, Asked>,
}

#[derive(Clone, Copy, Debug)]
struct Asked {
    number: u64,
    /// The ballot and the round that must be granted, and the index to answer with.
    proof: Option<(Ballot<PeerId>, u64, u64)>,
}

impl Barriers {
    /// Numbers begin at random, so that an answer to an earlier run fits no request of this one.
    pub(super) fn new(seed: u64, retry: Duration) -> Self {
        Self { retry, sent: (seed >> 1, None), wanted: None, passed: None, asked: BTreeMap::new() }
    }

    /// Returns the number of the first request whose answer serves a read that begins now.
    pub(crate) fn request(&mut self, now: Instant) -> u64 {
        self.wanted.insert((self.sent.0 + 1, now)).0
    }

    pub(super) fn handle_request(&mut self, from: PeerId, number: u64) {
        self.asked.insert(from, Asked { number, proof: None });
    }

    pub(super) fn handle_answer(&mut self, from: PeerId, number: u64, index: u64, log: &Log<PeerId>) {
        if is_apart(from, log) {
            // The request is repeated as soon as the two share a history.
            self.sent.1.take_if(|_| number == self.sent.0);
        } else {
            self.pass(number, index);
        }
    }

    fn pass(&mut self, number: u64, index: u64) {
        if number <= self.sent.0 && self.sent.0 - number < u64::from(u32::MAX) {
            self.passed = self.passed.max(Some((number, index)));
            self.sent.1.take_if(|_| number == self.sent.0);
            self.wanted.take_if(|(wanted, _)| *wanted <= number);
        }
    }

    /// Sends the requests and answers that are due. `rounds` are the leader's last and its last carried one. Returns
    /// true if the leader should begin another round now.
    pub(super) fn review(&mut self, rounds: Option<(u64, u64)>, members: &Members, cx: &mut Context) -> bool {
        if self.wanted.is_none() && self.asked.is_empty() {
            return false;
        }
        self.answer(rounds, members, cx);
        self.ask(members, cx);
        let log = cx.timeline.history().log();
        let Some(((last, carried), ballot)) = rounds.zip(log.established()) else { return false };
        for asked in self.asked.values_mut().filter(|asked| asked.proof.is_none_or(|(of, ..)| of != ballot)) {
            asked.proof = Some((ballot, last + 1, index_of(log)));
        }
        last == carried && self.asked.values().any(|asked| asked.proof.is_some_and(|(_, round, _)| last < round))
    }

    fn ask(&mut self, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        self.wanted.take_if(|(_, since)| *since + PERSISTENCE <= now);
        let Some(leader) = members.election().leader().filter(|_| self.wanted.is_some()) else { return };
        if is_apart(leader, cx.timeline.history().log()) {
            return;
        }
        if self.sent.1.is_none_or(|(to, at)| to != leader || at + self.retry <= now) {
            self.sent = (self.sent.0 + 1, Some((leader, now)));
            if leader == members.me().id {
                self.handle_request(leader, self.sent.0);
            } else {
                cx.outbox.send(leader, Message::Envelope(Envelope::Barrier(self.sent.0)));
            }
        }
    }

    fn answer(&mut self, rounds: Option<(u64, u64)>, members: &Members, cx: &mut Context) {
        self.asked.retain(|peer, _| members.election().is_leader() && members.is_reached(*peer));
        let log = cx.timeline.history().log();
        let proved = |(peer, asked): (&PeerId, &Asked)| {
            let ((ballot, round, index), (_, carried)) = asked.proof.zip(rounds)?;
            let is_proved = log.established() == Some(ballot) && round <= carried && index <= log.decided();
            is_proved.then_some((*peer, asked.number, index))
        };
        for (peer, number, index) in self.asked.iter().filter_map(proved).collect::<Vec<_>>() {
            self.asked.remove(&peer);
            if peer == members.me().id {
                self.pass(number, index);
            } else {
                cx.outbox.send(peer, Message::Envelope(Envelope::BarrierAt(number, index)));
            }
        }
    }
}

/// Returns true if a service's leader may be in another history, where its indexes stand for other entries.
fn is_apart(leader: PeerId, log: &Log<PeerId>) -> bool {
    log.fixed_voters().is_some() && log.regime().is_some() && leader != log.me() && log.may_be_elsewhere(leader)
}

/// Returns an index beyond which nobody knows an entry to be confirmed. A sole voter may know before its leader does.
fn index_of(log: &Log<PeerId>) -> u64 {
    let knows_first = log.config().is_some_and(|(_, config)| config.voters.len() > 1 || config.voters == [log.me()]);
    if knows_first { log.decided() } else { log.accepted_len() }
}
