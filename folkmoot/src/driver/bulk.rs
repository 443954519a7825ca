//! The bulk messages of one turn, arranged so that each peer gets all of its own in one write.

use overlay::PeerId;

/// The most bytes that go out together. A link takes them all or none, so a longer run would lose more.
const MAX_BULK_BYTES: usize = 256 * 1024;

#[derive(Debug, Default)]
pub(super) struct Bulk {
    frames: Vec<Vec<u8>>,
    bytes: usize,
    /// Disjoint sets of peers, each with the positions of the frames that they all get.
    audiences: Vec<(Vec<PeerId>, Vec<usize>)>,
}

impl Bulk {
    pub(super) fn has_room_for(&self, frame: &[u8]) -> bool {
        self.bytes + frame.len() <= MAX_BULK_BYTES
    }

    pub(super) fn push(&mut self, mut to: Vec<PeerId>, frame: Vec<u8>) {
        let position = self.frames.len();
        self.bytes += frame.len();
        self.frames.push(frame);
        for at in 0..self.audiences.len() {
            let (peers, positions) = &mut self.audiences[at];
            if *peers == to {
                return positions.push(position);
            }
            let shared: Vec<_> = to.extract_if(.., |peer| peers.contains(peer)).collect();
            if !shared.is_empty() {
                peers.retain(|peer| !shared.contains(peer));
                let positions = [positions, &[position][..]].concat();
                self.audiences.push((shared, positions));
            }
        }
        self.audiences.push((to, vec![position]));
        self.audiences.retain(|(peers, _)| !peers.is_empty());
    }

    /// Returns each set of peers with its frames, in the order in which they were pushed.
    pub(super) fn writes(&self) -> impl Iterator<Item = (&[PeerId], impl Iterator<Item = &[u8]>)> {
        self.audiences.iter().map(|(peers, positions)| (&peers[..], positions.iter().map(|at| &self.frames[*at][..])))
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
