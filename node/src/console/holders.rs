//! Who last had each name, and which names have changed hands (pure).
//!
//! Suppose that Ben leaves, and somebody else joins as "Ben". A private `@msg Ben` would then go to a stranger. The
//! console follows the joins and renames here, so that it can warn before it sends such a message.

use std::collections::BTreeMap;

use folkmoot::{Event, Member, Name, PeerId, Person, Via};

/// The most names remembered. The one that was taken longest ago goes first.
const MAX_NAMES: usize = 8192;

#[derive(Debug, Default)]
pub(super) struct Holders {
    by_key: BTreeMap<String, Holder>,
    next_serial: u64,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Holder {
    pub(super) person: Person,
    /// True if somebody else had the name before, and the user has not written to it since.
    pub(super) is_new: bool,
    joined_as_member: bool,
    serial: u64,
}

impl Holders {
    pub(super) fn new(members: &[Member]) -> Self {
        let mut holders = Self::default();
        for member in members {
            holders.take(&member.name, member.id, member.via == Via::Peer, true);
        }
        holders
    }

    pub(super) fn handle(&mut self, event: &Event) {
        match event {
            Event::Joined { id, name, via, known, .. } => self.take(name, *id, *via == Via::Peer, *known),
            Event::Renamed { id, to, .. } => self.take(to, *id, false, true),
            _ => {}
        }
    }

    /// Notes that the user means the present holder of a name.
    pub(super) fn accept(&mut self, name: &str) {
        if let Some(holder) = self.by_key.get_mut(&Name::key_of(name)) {
            holder.is_new = false;
        }
    }

    pub(super) fn of(&self, name: &str) -> Option<Holder> {
        self.by_key.get(&Name::key_of(name)).copied()
    }

    fn take(&mut self, name: &Name, id: PeerId, joined_as_member: bool, is_known: bool) {
        let person = Person::of(id);
        let is_new = match self.of(name.as_str()) {
            Some(last) if last.person == person => last.is_new,
            // A member without a data directory has another id after each start.
            Some(last) if last.joined_as_member && joined_as_member => last.is_new || !is_known,
            Some(_) => true,
            None => !is_known,
        };
        self.by_key.insert(name.key(), Holder { person, is_new, joined_as_member, serial: self.next_serial });
        self.next_serial += 1;
        if self.by_key.len() > MAX_NAMES {
            let oldest = self.by_key.values().map(|holder| holder.serial).min();
            self.by_key.retain(|_, holder| Some(holder.serial) != oldest);
        }
    }
}
