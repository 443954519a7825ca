//! Rules switched off, by a wrapper round the production code.

use std::time::Duration;

use group::Now;
use overlay::Message;

use super::Place;
use super::mutation::Mutation;
use super::world::World;

impl World {
    /// Switches a rule off.
    pub fn mutate(&mut self, mutation: Mutation) {
        self.act(format_args!("{mutation:?}"));
        self.mutations.push(mutation);
    }

    /// All rules hold again.
    pub fn mend(&mut self) {
        self.act(format_args!("all rules hold again"));
        self.mutations.clear();
    }

    pub(super) fn is_mutated(&self, mutation: &Mutation) -> bool {
        !self.mutations.is_empty() && self.mutations.contains(mutation)
    }

    /// Returns the number of copies that are sent of a message of a kind.
    pub(super) fn copies(&self, kind: &'static str) -> usize {
        if self.is_mutated(&Mutation::Swallow(kind)) {
            0
        } else {
            1 + usize::from(self.is_mutated(&Mutation::Double(kind)))
        }
    }

    /// Returns a message as the overlay of a place hears it.
    pub(super) fn as_heard(&self, place: Place, mut message: Message) -> Message {
        if let Message::Changes(changes) = &mut message
            && self.is_mutated(&Mutation::OneSidedEdges(place))
        {
            changes.iter_mut().for_each(|change| change.links.retain(|(_, up)| *up));
        }
        message
    }

    /// Lets a mind live through a pause as if there had been none.
    pub(super) fn live_through(&mut self, place: Place, pause: Duration) {
        let Now { instant, wall } = self.group_now(place);
        let Some(peer) = self.peer_mut(place) else { return };
        let mut at = instant.checked_sub(pause).unwrap_or(instant);
        while at < instant {
            at += Duration::from_millis(10);
            peer.group.handle_timeout(Now { instant: at.min(instant), wall });
            while peer.group.poll_output().is_some() {}
        }
    }
}
