//! The names of the other people and of the rooms, and the latest handles, for completion with Tab.
//!
//! When a person types `@b` and presses Tab, the line editor needs the names at once. It runs on a thread of its own,
//! and cannot wait for the member. So the console keeps these lists up to date from the member's events, and the editor
//! reads them through a clone of [`Present`]. A handle is a short name for a message, such as `%kqxvtr`.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use folkmoot::internal::MessageHandle;
use folkmoot::{Event, Member, Name, PeerId, RoomName};

/// The most handles that Tab completes.
const MAX_HANDLES: usize = 1000;

/// The members and the users of gateways that are present, and those who can be written to while away. Clones share
/// the same lists.
#[derive(Clone, Debug, Default)]
pub(super) struct Present {
    here: Arc<Mutex<BTreeMap<PeerId, Name>>>,
    away: Arc<Mutex<Vec<Name>>>,
    rooms: Arc<Mutex<Vec<RoomName>>>,
    handles: Arc<Mutex<VecDeque<MessageHandle>>>,
}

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

    pub(super) fn set_away(&self, names: Vec<Name>) {
        *self.away.lock().unwrap_or_else(PoisonError::into_inner) = names;
    }

    pub(super) fn set_rooms(&self, names: Vec<RoomName>) {
        *self.rooms.lock().unwrap_or_else(PoisonError::into_inner) = names;
    }

    pub(super) fn rooms(&self) -> Vec<RoomName> {
        self.rooms.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Notes a handle that the terminal has shown.
    pub(super) fn add_handle(&self, handle: MessageHandle) {
        let mut handles = self.handles.lock().unwrap_or_else(PoisonError::into_inner);
        handles.push_front(handle);
        handles.truncate(MAX_HANDLES);
    }

    pub(super) fn handles(&self) -> Vec<MessageHandle> {
        self.handles.lock().unwrap_or_else(PoisonError::into_inner).iter().copied().collect()
    }

    /// Returns the names of those who are here or away, each once.
    pub(super) fn all_names(&self) -> Vec<Name> {
        let away = self.away.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let mut keys = BTreeSet::new();
        self.names().into_iter().chain(away).filter(|name| keys.insert(name.key())).collect()
    }

    /// Returns the names of those who are here.
    pub(super) fn names(&self) -> Vec<Name> {
        self.lock().values().cloned().collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<PeerId, Name>> {
        self.here.lock().unwrap_or_else(PoisonError::into_inner)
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
