//! The roster: everybody in the group, in the order of joining (pure).
//!
//! Only the leader changes the roster. Every other member replaces a lower version as a whole, or applies the leader's
//! changes one by one. Among members of equal priority, the oldest leads.
//!
//! Everybody in the chat is a *user*, and has a *home*: the member through which it takes part. Each member is the home
//! of its own user, and of the users of its gateway. Only the member has a rank, links and a vote. If a home ends, its
//! users go with it, and its next run begins without them.

use std::collections::BTreeMap;

use overlay::{Address, Incarnation, PeerId, Unreachable};
use serde::{Deserialize, Serialize};

use crate::error::RemoveRefusal;
use crate::event::{Member, Via};
use crate::name::{Name, Names};
use crate::register::{Decision, Register};
use crate::timestamp::Timestamp;

/// The most users of gateways in a group. A whole roster has to fit into one message of at most 1 MiB.
pub(crate) const MAX_USERS: usize = 2_048;

/// The most members that a peer accepts in a roster: more than the mesh can link, and far fewer than fit into a
/// message.
const MAX_MEMBERS: usize = 4_096;

/// The version of a roster: the leader's epoch, and the number of its changes in that epoch. The higher version
/// replaces the lower one.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct RosterVersion {
    pub(crate) epoch: election::Epoch<PeerId>,
    pub(crate) version: u64,
}

/// A user's identity, behind that of its home. A member's own user has the identity of the member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct UserId {
    pub(crate) home: PeerId,
    pub(crate) user: PeerId,
}

impl UserId {
    /// Returns the identity of a member's own user.
    pub(crate) fn of_member(member: PeerId) -> Self {
        Self { home: member, user: member }
    }

    /// Returns true for a member's own user.
    pub(crate) fn is_member(self) -> bool {
        self.home == self.user
    }
}

/// Somebody in the chat.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct User {
    pub(crate) name: Name,
    /// The join number. Older users have lower ones.
    pub(crate) seniority: u64,
    pub(crate) joined_at: Timestamp,
    /// The name that the user had, if another one has it here: two groups met.
    pub(crate) formerly: Option<Name>,
    /// False if another peer had the name before.
    pub(crate) is_known: bool,
}

/// A member, as the home of its users.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Home {
    pub(crate) address: Address,
    pub(crate) priority: u16,
    /// The run of the member to which the users belong.
    pub(crate) incarnation: Incarnation,
    /// The member's own user.
    pub(crate) own: User,
    /// The users of its gateway.
    pub(crate) users: BTreeMap<PeerId, User>,
}

/// The members of the group, each with its users.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Roster {
    pub(crate) version: RosterVersion,
    /// The time at which the leader of the epoch took over.
    pub(crate) led_since: Timestamp,
    /// The next join number. The group never uses a number twice.
    next_seniority: u64,
    homes: BTreeMap<PeerId, Home>,
    register: Register,
}

/// One change that the leader makes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Edit {
    /// Adds a member, or its next run. The users of the former run are gone.
    Member(PeerId, Home),
    /// Adds a user to its home, or gives it another name.
    User(UserId, User),
    /// Drops a user for this reason. With a member's own user, the member goes and all its users.
    Drop(UserId, Unreachable),
    /// Bars a peer, or lets it back in.
    Decide(Decision),
}

/// The step from one version of the roster to a later one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Change {
    pub(crate) from: RosterVersion,
    pub(crate) to: RosterVersion,
    pub(crate) led_since: Timestamp,
    pub(crate) edits: Vec<Edit>,
}

impl Home {
    /// Returns all users, the member's own first.
    pub(crate) fn everybody(&self, member: PeerId) -> impl Iterator<Item = (PeerId, &User)> {
        let users = self.users.iter().map(|(id, user)| (*id, user));
        std::iter::once((member, &self.own)).chain(users)
    }
}

impl Roster {
    /// Creates the empty roster of a new group. A founder may have the register of an earlier run.
    pub(crate) fn new(epoch: election::Epoch<PeerId>, led_since: Timestamp, register: Register) -> Self {
        let version = RosterVersion { epoch, version: 0 };
        Self { version, led_since, next_seniority: 1, homes: BTreeMap::new(), register }
    }

    /// Returns true if the roster is within the limits that a leader keeps. It has to fit into a newcomer's welcome
    /// together with other data.
    pub(crate) fn is_sound(&self) -> bool {
        self.homes.len() <= MAX_MEMBERS && self.users() <= MAX_USERS && self.register.is_sound()
    }

    /// Begins the epoch of a new leader, which takes over the roster.
    pub(crate) fn begin_epoch(&mut self, epoch: election::Epoch<PeerId>, led_since: Timestamp) -> Change {
        let from = self.version;
        self.version = RosterVersion { epoch, version: 0 };
        self.led_since = led_since;
        Change { from, to: self.version, led_since, edits: Vec::new() }
    }

    /// Creates a user with the next join number. `asked` is the name that it had or wanted.
    pub(crate) fn next_user(&self, name: Name, asked: &Name, joined_at: Timestamp) -> User {
        let formerly = (name != *asked).then(|| asked.clone());
        User { name, seniority: self.next_seniority, joined_at, formerly, is_known: true }
    }

    fn note_holder(&mut self, name: &Name, peer: PeerId, seniority: u64) {
        self.register.note_holder(name, peer, seniority, |holder| self.homes.contains_key(&holder));
    }

    /// Applies one edit. The leader then sends it to the others with the change from [`Roster::commit`].
    pub(crate) fn make(&mut self, edit: &Edit) {
        if let Edit::Member(_, Home { own: user, .. }) | Edit::User(_, user) = edit {
            self.next_seniority = self.next_seniority.max(user.seniority.saturating_add(1));
        }
        match edit {
            Edit::Member(peer, home) => {
                if home.incarnation != Incarnation::only(*peer) {
                    self.note_holder(&home.own.name, *peer, home.own.seniority);
                }
                self.homes.insert(*peer, home.clone());
            }
            Edit::Decide(decision) => {
                self.register.add(decision);
                let removed = &decision.peer;
                if self.register.has_just_barred(removed.id) {
                    // Whoever asks again for the removal of this name means the same peer.
                    self.note_holder(&removed.name, removed.id, self.next_seniority);
                }
            }
            Edit::Drop(id, _) if id.is_member() => drop(self.homes.remove(&id.home)),
            Edit::User(id, user) => {
                // A new name is no claim to that of somebody who is away. Whoever is here has given it up.
                let is_free = self.register.last_holder(user.name.as_str()).is_none_or(|last| self.contains(last));
                match self.homes.get_mut(&id.home) {
                    Some(home) if id.is_member() => {
                        home.own = user.clone();
                        if is_free && home.incarnation != Incarnation::only(id.home) {
                            self.note_holder(&user.name, id.home, user.seniority);
                        }
                    }
                    Some(home) => drop(home.users.insert(id.user, user.clone())),
                    None => {}
                }
            }
            Edit::Drop(id, _) => {
                self.homes.get_mut(&id.home).map(|home| home.users.remove(&id.user));
            }
        }
    }

    /// Turns the edits since the last commit into a new version.
    pub(crate) fn commit(&mut self, edits: Vec<Edit>) -> Change {
        let from = self.version;
        self.version.version += 1;
        Change { from, to: self.version, led_since: self.led_since, edits }
    }

    /// Applies a change from the leader. Returns false, and does nothing, if the change starts from another version, or
    /// might exceed the limits. The whole roster then shows if it does.
    pub(crate) fn follow(&mut self, change: &Change) -> bool {
        let fits = change.from == self.version && change.to > self.version && self.has_room_for(&change.edits);
        if fits {
            change.edits.iter().for_each(|edit| self.make(edit));
            self.version = change.to;
            self.led_since = change.led_since;
        }
        fits
    }

    /// Returns true if the roster stays within its limits even if the edits drop nobody.
    fn has_room_for(&self, edits: &[Edit]) -> bool {
        let mut members = self.homes.len();
        let mut users = self.users();
        for edit in edits {
            match edit {
                Edit::Member(id, home) => {
                    members += usize::from(!self.contains(*id));
                    users += home.users.len();
                }
                Edit::User(id, _) => users += usize::from(self.user(*id).is_none()),
                Edit::Drop(..) | Edit::Decide(_) => {}
            }
        }
        members <= MAX_MEMBERS && users <= MAX_USERS
    }

    /// Removes the users that are not here, and the members. The rest is the leader's list.
    pub(crate) fn keep(&mut self, is_here: impl Fn(UserId) -> bool) {
        self.homes.retain(|home, listed| {
            listed.users.retain(|user, _| is_here(UserId { home: *home, user: *user }));
            is_here(UserId::of_member(*home))
        });
    }

    /// Returns the leader of this roster's epoch.
    pub(crate) fn leader(&self) -> PeerId {
        self.version.epoch.leader
    }

    pub(crate) fn register(&self) -> &Register {
        &self.register
    }

    pub(crate) fn home(&self, member: PeerId) -> Option<&Home> {
        self.homes.get(&member)
    }

    /// Returns the run of a member.
    pub(crate) fn run(&self, member: PeerId) -> Option<Incarnation> {
        self.homes.get(&member).map(|home| home.incarnation)
    }

    pub(crate) fn contains(&self, member: PeerId) -> bool {
        self.homes.contains_key(&member)
    }

    pub(crate) fn user(&self, id: UserId) -> Option<&User> {
        let home = self.homes.get(&id.home)?;
        if id.is_member() { Some(&home.own) } else { home.users.get(&id.user) }
    }

    /// Returns the members by id.
    pub(crate) fn members(&self) -> impl Iterator<Item = (PeerId, &Home)> {
        self.homes.iter().map(|(peer, home)| (*peer, home))
    }

    /// Returns the members, the oldest first.
    pub(crate) fn by_seniority(&self) -> Vec<(PeerId, &Home)> {
        let mut members: Vec<_> = self.members().collect();
        members.sort_by_key(|(peer, home)| (home.own.seniority, *peer));
        members
    }

    /// Returns everybody in the chat, by home.
    pub(crate) fn everybody(&self) -> impl Iterator<Item = (UserId, &User)> {
        self.homes
            .iter()
            .flat_map(|(home, listed)| listed.everybody(*home).map(|(user, one)| (UserId { home: *home, user }, one)))
    }

    /// Returns the number of users of gateways.
    fn users(&self) -> usize {
        self.homes.values().map(|home| home.users.len()).sum()
    }

    /// Returns the number of users of gateways that the group can still admit.
    pub(crate) fn room_for_users(&self) -> usize {
        MAX_USERS.saturating_sub(self.users())
    }

    /// Returns everybody in the chat for the application, in the order of joining.
    pub(crate) fn list(&self, leader: Option<PeerId>) -> Vec<Member> {
        let mut all: Vec<_> = self.everybody().collect();
        all.sort_by_key(|(id, user)| (user.seniority, id.user));
        let member = |(id, user): (UserId, &User)| {
            let Home { address, priority, .. } = self.homes.get(&id.home)?;
            let (priority, via) = if id.is_member() { (*priority, Via::Peer) } else { (0, Via::Gateway) };
            let User { name, joined_at, .. } = user.clone();
            let is_leader = leader == Some(id.user);
            Some(Member { id: id.user, name, address: address.clone(), priority, leader: is_leader, joined_at, via })
        };
        all.into_iter().filter_map(member).collect()
    }

    /// Returns the holder of a name, regardless of case.
    pub(crate) fn holder(&self, name: &str) -> Option<UserId> {
        let key = Name::key_of(name);
        self.everybody().find(|(_, user)| user.name.key() == key).map(|(id, _)| id)
    }

    /// Returns the member that has a name, or else the one that had it last.
    pub(crate) fn member_called(&self, name: &Name) -> Result<PeerId, RemoveRefusal> {
        if let Some(holder) = self.holder(name.as_str()) {
            if !holder.is_member()
                && let Some(home) = self.home(holder.home)
            {
                return Err(RemoveRefusal::User(home.own.name.clone()));
            }
            return Ok(holder.home);
        }
        // Somebody who is here has another name now.
        let last = self.register.last_holder(name.as_str()).filter(|last| !self.contains(*last));
        let removed = || self.register.barred().rfind(|barred| barred.name.key() == name.key()).map(|barred| barred.id);
        last.or_else(removed).ok_or(RemoveRefusal::Unknown)
    }

    /// Returns false if another peer had the name before.
    pub(crate) fn is_known(&self, name: &Name, id: PeerId) -> bool {
        self.register.last_holder(name.as_str()).is_none_or(|last| last == id)
    }

    /// Returns the name itself if nobody else has it, otherwise the first free one of `Name-2`, `Name-3`, ...
    pub(crate) fn free_name(&self, name: &Name, of: PeerId) -> Name {
        if self.holder(name.as_str()).is_none_or(|holder| holder.user == of) {
            return name.clone();
        }
        Names::new(self.everybody().filter(|(id, _)| id.user != of).map(|(_, user)| &user.name)).give(name)
    }

    /// Returns all names in use, for a search for free names for many users at once.
    pub(crate) fn names(&self) -> Names {
        Names::new(self.everybody().map(|(_, user)| &user.name))
    }

    /// Returns the members' ranks in the election.
    pub(crate) fn ranks(&self) -> Vec<election::Rank<PeerId>> {
        let rank = |(peer, home): (PeerId, &Home)| election::Rank {
            priority: home.priority,
            seniority: home.own.seniority,
            peer,
        };
        self.members().map(rank).collect()
    }
}

#[cfg(test)]
mod tests;
