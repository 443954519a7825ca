//! The inputs that wait for each member.

use std::collections::VecDeque;

use bytes::Bytes;
use overlay::{Address, PeerId, PeerInfo};
use services::keyspace::Operation;

pub(crate) enum Input {
    Reachable(Box<PeerInfo>),
    /// The peer behind each address of the founders.
    Listed(Vec<(Address, Option<PeerId>)>),
    Frames(PeerId, Vec<Bytes>),
    /// The disk has the log's writes up to this ticket.
    Written(u64),
    InitialConfigStored,
    Probed,
    Say(String),
    /// A write to the keyspace, with the number of its request.
    Write(u64, Box<Operation>),
}

pub(crate) struct Inboxes(Vec<(PeerId, VecDeque<Input>)>);

impl Inboxes {
    pub(crate) fn new(peers: &[PeerInfo]) -> Self {
        Self(peers.iter().map(|peer| (peer.id, VecDeque::new())).collect())
    }

    pub(crate) fn push(&mut self, member: usize, input: Input) {
        self.0[member].1.push_back(input);
    }

    pub(crate) fn pop(&mut self, member: usize) -> Option<Input> {
        self.0[member].1.pop_front()
    }

    /// Sends a frame. Consecutive frames of one sender arrive together, as in one read from a socket.
    pub(crate) fn send(&mut self, from: PeerId, to: &[PeerId], frame: Vec<u8>) {
        let frame = Bytes::from(frame);
        for (_, inbox) in self.0.iter_mut().filter(|(peer, _)| to.contains(peer)) {
            match inbox.back_mut() {
                Some(Input::Frames(sender, frames)) if *sender == from => frames.push(frame.clone()),
                _ => inbox.push_back(Input::Frames(from, vec![frame.clone()])),
            }
        }
    }
}
