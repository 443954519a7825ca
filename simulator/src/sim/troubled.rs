//! A world with a hostile member: what is looked at there, and what that member sends.

use super::Place;
use super::hostile::{Heard, Hostile};
use super::world::World;
use crate::invariants::bounds;

impl World {
    /// Makes a member hostile. From here on only the [bounds](bounds) of the others are looked at, and that they stay.
    pub fn turn(&mut self, place: Place) {
        self.act(format_args!("{place} turns hostile"));
        let seed = self.number();
        self.hostile = Some(Hostile::new(place, seed));
    }

    /// Returns true if there is a hostile member. Then the honest need not agree.
    pub(super) fn is_troubled(&self) -> bool {
        self.hostile.is_some()
    }

    /// An honest member is within its bounds.
    pub(super) fn check_bounds(&self, place: Place) {
        let hostile = self.hostile.as_ref().map(|hostile| hostile.place);
        let Some(peer) = self.peer(place).filter(|_| hostile != Some(place)) else { return };
        if let Err(what) = bounds::check(&peer.group.sizes(), peer.overlay.known()) {
            self.fail(&format!("{place}: {what}"));
        }
    }

    /// An honest member that was not told to leave does so.
    pub(super) fn check_stays(&self, place: Place) {
        if self.hostile.as_ref().is_some_and(|hostile| hostile.place != place) {
            self.fail(&format!("{place} leaves because of a hostile member"));
        }
    }

    /// Returns what a process sends instead of a message: the message itself, unless the process is hostile.
    pub(super) fn as_sent(&mut self, place: Place, message: Heard) -> Vec<Heard> {
        let Some(hostile) = &mut self.hostile else { return vec![message] };
        hostile.hear(message.clone());
        if hostile.place == place { hostile.instead_of(message) } else { vec![message] }
    }
}
