//! The inputs and views that concern damaged, outdated and restored disks.
//!
//! Paxos relies on voters that remember their promises. If host a starts from an outdated disk, it may have forgotten
//! some, and is *in doubt*. It announces a fresh number, and takes part only in a ballot whose leader repeats that
//! number in an *inquiry*, which shows that the ballot began after the loss. `peers/doubts.rs` has the protocol.
//!
//! A group that is restored from a backup has likewise forgotten its latest ballots, which outside resources may know
//! as fencing tokens. The wall clock and `outbid` put its new ones above those.

use std::time::{Duration, Instant};

use super::effects::Review;
use super::{Inquiry, Log, Peer};
use crate::Ballot;

impl<P: Peer> Log<P> {
    /// Notes that the disk of this peer or a reachable one may have lost votes, or that another peer's doubt has ended.
    /// Each doubt needs a number that its peer has never used before.
    ///
    /// The caller tells the others of this peer's [`doubt`](Self::doubt_of), and brings them its [`inquiry`](Self::inquiry).
    pub fn handle_doubt(&mut self, peer: P, doubt: Option<u64>, now: Instant) {
        if self.doubt_of(peer) != doubt {
            self.effects.review(Review::Voters);
            self.step(now, |log| log.peers.doubts.set(peer, doubt));
        }
    }

    /// Lets this peer take part in a leader's ballot in spite of its doubt.
    pub fn handle_inquiry(&mut self, from: P, inquiry: Inquiry<P>) {
        if inquiry.ballot.peer == from {
            self.peers.doubts.handle_inquiry(inquiry);
        }
    }

    /// Sets the Unix time. From then on, each new history gets fencing tokens above all that any group has had before.
    pub fn set_wall_clock(&mut self, unix_time: Duration) {
        self.lead.wall_clock = Some(unix_time);
    }

    /// Notes a fencing token that was in use before a restore. A leader takes a ballot above it, whatever its clock says.
    pub fn outbid(&mut self, token: Ballot<P>, now: Instant) {
        self.step(now, |log| log.replica.see(Some(token)));
    }

    /// Returns the number of a peer's doubt, while it lasts.
    pub fn doubt_of(&self, peer: P) -> Option<u64> {
        self.peers.doubts.of(peer)
    }

    /// Returns the peers in doubt, among this one and the reachable ones.
    pub fn doubted(&self) -> impl Iterator<Item = P> {
        self.peers.doubts.all().keys().copied()
    }

    /// Returns what a peer in doubt must hear before it takes part in this peer's ballot.
    pub fn inquiry(&self, peer: P) -> Option<Inquiry<P>> {
        self.lead.inquiry(peer).filter(|inquiry| self.doubt_of(peer) == Some(inquiry.doubt))
    }

    /// Returns true if this peer leads under a ballot that only serves to decide a takeover, and is no fencing token.
    pub fn is_provisional(&self) -> bool {
        self.lead.is_provisional(&self.replica)
    }

    /// Returns the peers that have decided other entries in this history, until they agree or are replaced. This peer lists
    /// itself if it has refused to lead a log that contradicts its decided entries.
    pub fn diverged(&self) -> impl Iterator<Item = P> {
        self.peers.divergence.peers().chain(self.lead.is_stopped.then(|| self.me()))
    }

    /// Returns true if a peer is present, and has a working disk that is not in doubt.
    pub fn is_dependable(&self, peer: P) -> bool {
        self.peers.can_vote(peer, &self.replica) && self.peers.has_durable_state(peer) && self.doubt_of(peer).is_none()
    }
}
