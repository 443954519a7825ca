//! Requests to other members, each of which ends exactly once: with its answer, or with the news that it may be lost.
//!
//! When host a asks b whether it has a file, for example, the link may break before the answer arrives. The request
//! then ends without one, as it does at its deadline, and the layer that asked decides whether to try again.
//!
//! On the wire, a request is an envelope that starts with a big-endian number, and its answer is a [`TAG_ANSWER`]
//! envelope that starts with the same one. A driver uses that format too, for transfers.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Instant;

use bytes::{Buf as _, Bytes};
use overlay::PeerId;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::layer::{LayerInput, Outbox, OutgoingEnvelope};
use crate::tags::TAG_ANSWER;

/// The open requests of one protocol. Each has a purpose `P`, which comes back with its outcome.
#[derive(Clone, Debug)]
pub struct Rpc<P> {
    tag: u16,
    /// The reachable peers that understand requests.
    peers: BTreeSet<PeerId>,
    last_number: u64,
    open: BTreeMap<u64, Open<P>>,
    ended: VecDeque<Ended<P>>,
}

#[derive(Clone, Debug)]
struct Open<P> {
    purpose: P,
    peer: PeerId,
    deadline: Instant,
}

/// The outcome of a request.
#[derive(Clone, Debug)]
pub struct Ended<P> {
    /// What it was asked for.
    pub purpose: P,
    /// The member that was asked.
    pub peer: PeerId,
    answer: Option<Bytes>,
}

/// Another member that waits for an answer from this one.
#[derive(Clone, Copy, Debug)]
pub struct Requester {
    /// That member.
    pub peer: PeerId,
    number: u64,
}

impl<P> Rpc<P> {
    /// Creates a protocol whose requests have this tag. The seed must differ between the runs of a member.
    pub fn new(tag: u16, seed: u64) -> Self {
        // All answers share one tag, so only their numbers tell them apart. The top bit, which a driver leaves clear,
        // and the tag give each protocol its own range. The seed keeps answers to an earlier run from matching.
        let last_number = (1 << 63) | (u64::from(tag) << 47) | (seed >> 18);
        Self { tag, peers: BTreeSet::new(), last_number, open: BTreeMap::new(), ended: VecDeque::new() }
    }

    /// Sends a request. [`poll`](Self::poll) returns its outcome by the deadline.
    pub fn ask(
        &mut self,
        peer: PeerId,
        request: &impl Serialize,
        purpose: P,
        deadline: Instant,
        outbox: &mut dyn Outbox<impl From<OutgoingEnvelope>>,
    ) {
        let open = Open { purpose, peer, deadline };
        if !self.peers.contains(&peer) {
            return self.ended.push_back(open.end(None));
        }
        self.last_number += 1;
        self.open.insert(self.last_number, open);
        outbox.push_back(numbered(peer, self.tag, self.last_number, request).into());
    }

    /// Sends a request to every reachable peer, and returns how many outcomes will follow.
    pub fn ask_all(
        &mut self,
        request: &impl Serialize,
        purpose: P,
        deadline: Instant,
        outbox: &mut dyn Outbox<impl From<OutgoingEnvelope>>,
    ) -> usize
    where
        P: Copy,
    {
        for peer in self.peers.clone() {
            self.ask(peer, request, purpose, deadline, outbox);
        }
        self.peers.len()
    }

    /// Follows the reachable peers and takes answers. Returns true if the input concerns nobody else.
    pub fn handle_input(&mut self, input: &LayerInput) -> bool {
        match input {
            LayerInput::Envelope(from, TAG_ANSWER, content) => return self.handle_answer(*from, content.clone()),
            LayerInput::Contact(peer) => {
                self.peers.insert(*peer);
                // The route has changed, and whatever was on the old one may be lost.
                self.give_up(|open| open.peer == *peer);
            }
            LayerInput::Lost(peer) => {
                self.peers.remove(peer);
                self.give_up(|open| open.peer == *peer);
            }
            _ => {}
        }
        false
    }

    /// Returns true if no request is open, and no outcome waits.
    pub fn is_idle(&self) -> bool {
        self.open.is_empty() && self.ended.is_empty()
    }

    /// Returns the next request that has ended.
    pub fn poll(&mut self, now: Instant) -> Option<Ended<P>> {
        if self.ended.is_empty() && !self.open.is_empty() {
            self.give_up(|open| open.deadline <= now);
        }
        self.ended.pop_front()
    }

    /// Returns the earliest deadline.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.open.values().map(|open| open.deadline).min()
    }

    /// Returns the peers that can be asked.
    pub fn peers(&self) -> Vec<PeerId> {
        self.peers.iter().copied().collect()
    }

    /// Returns true if this peer can be asked.
    pub fn reaches(&self, peer: PeerId) -> bool {
        self.peers.contains(&peer)
    }

    fn handle_answer(&mut self, from: PeerId, mut content: Bytes) -> bool {
        let Ok(number) = content.try_get_u64() else { return false };
        let is_expected = self.open.get(&number).is_some_and(|open| open.peer == from);
        if is_expected && let Some(open) = self.open.remove(&number) {
            self.ended.push_back(open.end(Some(content)));
        }
        is_expected
    }

    fn give_up(&mut self, is_lost: impl Fn(&Open<P>) -> bool) {
        let lost: Vec<u64> = self.open.iter().filter(|(_, open)| is_lost(open)).map(|(number, _)| *number).collect();
        self.ended.extend(lost.iter().filter_map(|number| self.open.remove(number)).map(|open| open.end(None)));
    }
}

impl<P> Open<P> {
    fn end(self, answer: Option<Bytes>) -> Ended<P> {
        Ended { purpose: self.purpose, peer: self.peer, answer }
    }
}

impl<P> Ended<P> {
    /// Returns true if no answer has come in time.
    pub fn is_unanswered(&self) -> bool {
        self.answer.is_none()
    }

    /// Returns the answer, unless it is lost, late or unreadable. The peer may have acted on the request even then.
    pub fn answer<T: DeserializeOwned>(&self) -> Option<T> {
        overlay::decode(self.answer.as_ref()?).ok()
    }
}

impl Requester {
    /// Decodes the content of a request's envelope.
    pub fn read<T: DeserializeOwned>(peer: PeerId, mut content: &[u8]) -> Option<(Self, T)> {
        let number = content.try_get_u64().ok()?;
        Some((Self { peer, number }, overlay::decode(content).ok()?))
    }

    /// Sends the answer.
    pub fn answer(self, answer: &impl Serialize, outbox: &mut dyn Outbox<impl From<OutgoingEnvelope>>) {
        outbox.push_back(numbered(self.peer, TAG_ANSWER, self.number, answer).into());
    }
}

fn numbered(to: PeerId, tag: u16, number: u64, message: &impl Serialize) -> OutgoingEnvelope {
    let message = overlay::encode(message).expect("it has one checked text, one page, or a bounded list of files");
    OutgoingEnvelope { to: vec![to], tag, content: [&number.to_be_bytes()[..], &message].concat() }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use testkit::start;
    use uuid::Uuid;

    use super::*;
    use crate::tags::{TAG_ALERT, TAG_FILE_REQUEST};

    const SECOND: Duration = Duration::from_secs(1);
    const PEER: PeerId = PeerId::new(Uuid::from_u128(1));

    #[test]
    fn only_the_peer_that_was_asked_can_answer_and_only_once() {
        let now = start();
        let (mut rpc, answer) = asked(TAG_ALERT, now);
        assert!(!rpc.handle_input(&LayerInput::Envelope(PeerId::new(Uuid::max()), TAG_ANSWER, answer.clone())));
        let answer = LayerInput::Envelope(PEER, TAG_ANSWER, answer);
        assert!(rpc.handle_input(&answer));
        assert!(!rpc.handle_input(&answer));
        assert_eq!(rpc.poll(now).unwrap().answer(), Some(true));
        assert!(rpc.poll(now + SECOND).is_none());
    }

    #[test]
    fn a_protocol_leaves_the_answers_of_another_alone() {
        let (mut alerts, _) = asked(TAG_ALERT, start());
        let (_, answer) = asked(TAG_FILE_REQUEST, start());
        assert!(!alerts.handle_input(&LayerInput::Envelope(PEER, TAG_ANSWER, answer)));
    }

    #[test]
    fn a_request_ends_at_its_deadline_or_when_its_route_changes() {
        let now = start();
        let (mut rpc, _) = asked(TAG_ALERT, now);
        for change in [LayerInput::Contact(PEER), LayerInput::Lost(PEER)] {
            let mut rpc = rpc.clone();
            rpc.handle_input(&change);
            assert_eq!(rpc.poll(now).unwrap().answer::<bool>(), None);
        }
        assert!(rpc.poll(now).is_none());
        assert_eq!(rpc.poll(now + SECOND).unwrap().answer::<bool>(), None);
    }

    /// Returns a protocol with one open request, and the bytes with which a released member says `true` to it.
    fn asked(tag: u16, now: Instant) -> (Rpc<()>, Bytes) {
        let mut rpc = Rpc::new(tag, 7);
        let mut outbox = VecDeque::<OutgoingEnvelope>::new();
        rpc.handle_input(&LayerInput::Contact(PEER));
        rpc.ask(PEER, &42_u8, (), now + SECOND, &mut outbox as &mut dyn Outbox<OutgoingEnvelope>);
        let request = outbox.pop_front().unwrap().content;
        assert_eq!(request[8..], [42]);
        (rpc, [&request[..8], &[1]].concat().into())
    }
}
