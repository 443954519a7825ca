//! Deliberate misbehaviour, wrapped around the production code: injected bugs, and a hostile member.

mod hostile;
mod mutation;

use overlay::Message;

use self::hostile::Hostile;
pub use self::mutation::Mutation;
use super::ids::HostId;
use super::payload::Frame;

#[derive(Debug, Default)]
pub(crate) struct Mutations {
    active: Vec<Mutation>,
    hostile: Option<(HostId, Hostile)>,
}

impl Mutations {
    pub(super) fn add(&mut self, mutation: Mutation) {
        self.active.push(mutation);
    }

    /// Removes the injected bugs. A hostile member stays hostile.
    pub(super) fn clear(&mut self) {
        self.active.clear();
    }

    pub(super) fn make_hostile(&mut self, host: HostId, seed: u64) {
        self.hostile = Some((host, Hostile::new(seed)));
    }

    /// Returns the frames that a host really sends for this one.
    pub(super) fn outgoing(&mut self, from: HostId, frame: Frame) -> Vec<Frame> {
        let Some((host, hostile)) = &mut self.hostile else { return vec![frame] };
        hostile.record(frame.clone());
        if *host == from { hostile.instead_of(frame) } else { vec![frame] }
    }

    /// Returns link-state gossip as a host's overlay receives it.
    pub(super) fn incoming(&self, to: HostId, mut message: Message) -> Message {
        if let Message::Changes(changes) = &mut message
            && self.has(&Mutation::OneSidedEdges(to))
        {
            changes.iter_mut().for_each(|change| change.links.retain(|(_, up)| *up));
        }
        message
    }

    /// Returns how many copies of a message of this kind are sent.
    pub(super) fn copies(&self, kind: &'static str) -> usize {
        if self.has(&Mutation::Swallow(kind)) { 0 } else { 1 + usize::from(self.has(&Mutation::Double(kind))) }
    }

    pub(super) fn has(&self, mutation: &Mutation) -> bool {
        self.active.contains(mutation)
    }

    pub(super) fn hostile(&self) -> Option<HostId> {
        self.hostile.as_ref().map(|(host, _)| *host)
    }
}
