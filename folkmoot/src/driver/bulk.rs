//! Gathers the outgoing messages of one turn of the driver, so that each peer gets all of its own in one write.
//!
//! *Bulk* messages are all that are not urgent. They must reach each peer in their order. A write for each encoded
//! message, or frame, would cost a system call and wake the receiver each time.
//!
//! Peers that get the same frames form an *audience*, for which the driver builds one batch. Say that frame 0 is for
//! hosts a, b and c, and frame 1 only for b. Then a and c are one audience with frame 0, and b is another with both.

use overlay::PeerId;

/// The most bytes that go out together. A link takes a batch whole or not at all, so a longer one would lose more, and
/// one that is longer than the link's queue could never arrive.
const MAX_BULK_BYTES: usize = 256 * 1024;

/// The frames that wait to be sent, and who gets which.
#[derive(Debug, Default)]
pub(super) struct Bulk {
    frames: Vec<Vec<u8>>,
    /// The total length of the frames.
    bytes: usize,
    /// No peer is in more than one audience.
    audiences: Vec<Audience>,
}

/// Peers that get the same frames.
#[derive(Debug)]
struct Audience {
    peers: Vec<PeerId>,
    /// The positions of their frames in `Bulk::frames`, in ascending order.
    positions: Vec<usize>,
}

impl Bulk {
    /// Returns false if the frames so far should be sent before this one is added.
    pub(super) fn has_room_for(&self, frame: &[u8]) -> bool {
        self.bytes + frame.len() <= MAX_BULK_BYTES
    }

    /// Adds a frame for some peers.
    pub(super) fn push(&mut self, mut to: Vec<PeerId>, frame: Vec<u8>) {
        let position = self.frames.len();
        self.bytes += frame.len();
        self.frames.push(frame);

        // `to` shrinks to the receivers that no audience so far has. The loop does not visit the audiences that it
        // adds.
        for at in 0..self.audiences.len() {
            let Audience { peers, positions } = &mut self.audiences[at];
            if *peers == to {
                positions.push(position);
                return;
            }
            // Those of this audience who get the frame become an audience of their own, which keeps their earlier
            // frames.
            let receivers: Vec<_> = to.extract_if(.., |peer| peers.contains(peer)).collect();
            if !receivers.is_empty() {
                peers.retain(|peer| !receivers.contains(peer));
                let positions = [positions.as_slice(), &[position]].concat();
                self.audiences.push(Audience { peers: receivers, positions });
            }
        }
        // For the remaining receivers, this is the first frame.
        self.audiences.push(Audience { peers: to, positions: vec![position] });
        self.audiences.retain(|audience| !audience.peers.is_empty());
    }

    /// Returns the peers of each audience with their frames, which are in the order in which they were pushed.
    pub(super) fn writes(&self) -> impl Iterator<Item = (&[PeerId], impl Iterator<Item = &[u8]>)> {
        self.audiences.iter().map(|audience| {
            let frames = audience.positions.iter().map(|at| self.frames[*at].as_slice());
            (audience.peers.as_slice(), frames)
        })
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    #[test]
    fn each_peer_gets_its_frames_in_order_and_in_one_write() {
        let id = |peer: u8| PeerId::new(Uuid::from_u128(peer.into()));
        // Every way to address four frames to three peers.
        for choice in 0..1_u32 << 12 {
            let (gets, mut bulk) = (|frame: u8, peer: u8| choice >> (3 * frame + peer) & 1 == 1, Bulk::default());
            for frame in 0..4 {
                bulk.push((0..3).filter(|peer| gets(frame, *peer)).map(id).collect(), vec![frame]);
            }
            for peer in 0..3 {
                let mut writes = bulk.writes().filter(|(to, _)| to.contains(&id(peer)));
                let got: Vec<_> = writes.next().into_iter().flat_map(|(_, frames)| frames.flatten().copied()).collect();
                assert!((0..4).filter(|frame| gets(*frame, peer)).eq(got) && writes.next().is_none(), "{choice:o}");
            }
        }
    }
}
