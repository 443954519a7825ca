//! The names of the other members, for completion with Tab.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use folkmoot::{Event, Member, Name, PeerId};

/// The members and the users of gateways that are present. Clones share the same list.
#[derive(Clone, Debug, Default)]
pub(super) struct Present(Arc<Mutex<BTreeMap<PeerId, Name>>>);

impl Present {
    /// Begins the list with the members that were present before `me`.
    pub(super) fn begin(&self, members: &[Member], me: PeerId) {
        let others = members.iter().filter(|member| member.id != me);
        *self.lock() = others.map(|member| (member.id, member.name.clone())).collect();
    }

    /// Updates the list when somebody other than `me` joins, leaves or gets another name.
    pub(super) fn follow(&self, event: &Event, me: PeerId) {
        match event {
            Event::Joined { id, name, .. } | Event::Renamed { id, to: name, .. } if *id != me => {
                self.lock().insert(*id, name.clone());
            }
            Event::Left { id, .. } => _ = self.lock().remove(id),
            _ => {}
        }
    }

    /// Returns the names.
    pub(super) fn names(&self) -> Vec<Name> {
        self.lock().values().cloned().collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<PeerId, Name>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use folkmoot::{LeftReason, Via};

    use super::*;

    #[test]
    fn whoever_is_here_has_a_name_to_complete_and_oneself_has_none() {
        let (present, me, bob) = (Present::default(), PeerId::random(), PeerId::random());
        let name = |name: &str| name.parse::<Name>().unwrap();
        let joined = |id, who: &str| {
            let address = "localhost:8000".parse().unwrap();
            Event::Joined { id, name: name(who), address, via: Via::Peer, known: true }
        };
        present.follow(&joined(me, "Al"), me);
        present.follow(&joined(bob, "Bob"), me);
        assert_eq!(present.names(), [name("Bob")]);
        present.follow(&Event::Renamed { id: bob, from: name("Bob"), to: name("Bob-2") }, me);
        assert_eq!(present.names(), [name("Bob-2")]);
        let left = Event::Left { id: bob, name: name("Bob-2"), reason: LeftReason::Left, detail: String::new() };
        present.follow(&left, me);
        assert!(present.names().is_empty());
    }
}
