//! Says to whom a record of private messages belongs, and which members may hold a copy of it.
//!
//! Two kinds of people have a record, because only they can be recognised on their return. A guest's home, where their
//! messages arrive, is whichever member serves them at present. A member with a data directory is its own home for
//! good.
//!
//! For example, Ana writes to the member `bob` while it is off. Two [keepers](super::standby) put the message into
//! Bob's record, and pass that on to his member when it returns, just as they would pass a guest's record to the
//! guest's home.

use group::Group;
use overlay::PeerId;

use super::standby;
use crate::chat::Chat;
use crate::guests::Guest;
use crate::id::Person;

/// The person to whom a record belongs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Owner {
    pub(crate) person: Person,
    /// The member that receives their private messages.
    pub(crate) home: PeerId,
    /// A number that rises whenever the home changes.
    pub(super) version: u64,
    /// True if the owner is the home itself, and no guest.
    pub(crate) is_member: bool,
}

impl Owner {
    /// Returns a person as the owner of a record, if they are one. An account counts even if its sign-in link has
    /// lapsed.
    pub(crate) fn find(person: Person, chat: &Chat, group: &Group) -> Option<Self> {
        let guests = chat.guests();
        if let Some(guest) = guests.get(person).or_else(|| guests.lapsed(person)) {
            return Some(Self::of_guest(&guest));
        }
        // A host that has replaced another may never have met the member. The leader's register still lists it.
        let registered = group.register().holders().find(|member| Person::of(*member) == person);
        let home = registered.or_else(|| chat.directory().member_with_disk(person))?;
        Some(Self { person, home, version: 0, is_member: true })
    }

    pub(super) fn of_guest(guest: &Guest) -> Self {
        Self { person: guest.person, home: guest.home, version: guest.version, is_member: false }
    }

    /// Returns the keepers in reach that can hold this record. This member may be among them.
    pub(crate) fn keepers(&self, chat: &Chat, group: &Group) -> Vec<PeerId> {
        let mut keepers = standby::keepers(chat, group);
        keepers.retain(|keeper| self.is_known_to(*keeper, group));
        keepers
    }

    /// Returns true if a reachable peer that has asked for this record, or is its home, may be sent it.
    pub(super) fn admits(&self, peer: PeerId, chat: &Chat, group: &Group) -> bool {
        // A guest's device may connect to any member that serves the page.
        if !self.is_member {
            return true;
        }
        // A former keeper may still ask, but must get no further messages.
        if peer == self.home { self.is_known_to(peer, group) } else { self.keepers(chat, group).contains(&peer) }
    }

    /// Version 0.1.6 has records only for guests, and would leave those of members unanswered.
    fn is_known_to(&self, peer: PeerId, group: &Group) -> bool {
        !self.is_member || !group.runs_previous_release(peer)
    }
}
