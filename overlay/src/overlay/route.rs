//! The ways of frames.
//!
//! Not every two peers have a link. If a firewall separates Ana and Cy, her frames for him go through Ben. `Route` is
//! the overlay's answer to the sender's question of where to send a frame. `Verdict` tells Ben, and then Cy, what to do
//! with the relayed frame when it arrives.

use super::message::Relay;
use crate::peer::PeerId;

/// The route of a frame to a peer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Route {
    /// The link to the peer itself.
    Direct,
    /// The link to this neighbour, with this header before the frame.
    Through(PeerId, Relay),
}

/// The decision on a relayed frame that has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The frame is for this peer, from that one.
    Deliver(PeerId),
    /// The frame goes on to this neighbour, with this header.
    Forward(PeerId, Relay),
    /// The frame leads nowhere, or its sender is not the run that is reachable.
    Drop,
}
