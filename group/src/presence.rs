//! The users that are here, as the application knows them (pure).
//!
//! The leader decides who is in the roster; each peer sees for itself which members are present. As soon as a peer
//! loses a member, it announces that the member's users left, and hides them from lists. Later the leader decides
//! whether the member keeps its seniority.
//!
//! Users belong to one run of their home, the member through which they chat. A peer shows them while it reaches that
//! run, or expects its link. So nobody hears of the users of a former run when their home is back.

mod member;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::{Incarnation, PeerId, PeerInfo, Unreachable};

use self::member::{Member, News, Sight};
use crate::event::Event;
use crate::name::Name;
use crate::roster::{Roster, UserId};

/// The time from the known end of a member's process until the leader drops it. By then, the links of all others have
/// ended too.
const GONE_GRACE: Duration = Duration::from_millis(300);

/// The time that a silent member has to come back with its seniority.
const SILENT_GRACE: Duration = Duration::from_secs(5);

/// The same in a group of two, where no third member can vouch for the silent one.
const SILENT_GRACE_OF_TWO: Duration = Duration::from_secs(10);

/// The time that links get to come back after a pause of this process, in timeouts.
const RECONNECTION: u32 = 2;

/// The knowledge of a peer at one moment.
#[derive(Clone, Copy)]
pub(crate) struct View<'a> {
    pub(crate) roster: &'a Roster,
    /// Returns the run of another peer that this one reaches.
    pub(crate) reached: &'a dyn Fn(PeerId) -> Option<Incarnation>,
    pub(crate) now: Instant,
}

/// The notes that came with a roster, beside its content.
#[derive(Clone, Debug, Default)]
pub(crate) struct Notes {
    /// The members that the leader could not reach when it admitted this peer.
    absent: Vec<PeerId>,
    /// The reasons why the leader dropped users since the last roster.
    dropped: BTreeMap<PeerId, Unreachable>,
    /// True if the roster of another leader has replaced the one before. It may lack users that its leader is about to
    /// take in, as happens when two groups meet.
    is_replaced: bool,
}

impl Notes {
    pub(crate) fn new(absent: &[PeerId], dropped: BTreeMap<PeerId, Unreachable>) -> Self {
        Self { absent: absent.to_vec(), dropped, is_replaced: false }
    }
}

/// The members of the roster and their users, as this peer sees them.
#[derive(Clone, Debug)]
pub(crate) struct Presence {
    me: PeerId,
    /// The silence after which a member counts as gone.
    timeout: Duration,
    members: BTreeMap<PeerId, Member>,
    /// The users of this peer's gateway, those that wait for admission included. They are here whatever the roster
    /// says.
    hosted: BTreeSet<PeerId>,
    /// The epoch of the last roster.
    epoch: Option<election::Epoch<PeerId>>,
    /// The members for which something is due. A large group at rest has none of them.
    unsettled: BTreeSet<PeerId>,
    /// Until then, a lost link is most likely due to this process's own pause.
    reconnects_until: Option<Instant>,
}

impl Presence {
    pub(crate) fn new(me: &PeerInfo, name: &Name, timeout: Duration) -> Self {
        Self {
            me: me.id,
            timeout,
            members: BTreeMap::from([(me.id, Member::oneself(me, name))]),
            hosted: BTreeSet::new(),
            epoch: None,
            unsettled: BTreeSet::new(),
            reconnects_until: None,
        }
    }

    /// Notes that this process was paused. The others have given up their links to it, although they are well.
    pub(crate) fn handle_resumed(&mut self, now: Instant) {
        self.reconnects_until = Some(now + self.timeout * RECONNECTION);
    }

    // Changes. Each returns the events for the application.

    /// Follows a change of the roster.
    pub(crate) fn handle_roster(&mut self, mut notes: Notes, view: &View<'_>) -> Vec<Event> {
        let epoch = view.roster.version.epoch;
        notes.is_replaced = self.epoch.replace(epoch).is_some_and(|before| before != epoch);
        let all: BTreeSet<_> =
            self.members.keys().copied().chain(view.roster.members().map(|(peer, _)| peer)).collect();
        self.follow(all, &notes, view)
    }

    /// Follows a peer that is reachable now.
    pub(crate) fn handle_reachable(&mut self, peer: PeerId, view: &View<'_>) -> Vec<Event> {
        self.follow([peer], &Notes::default(), view)
    }

    /// Marks a peer as unreachable, or updates the reason. `run` is the lost run, if the peer was reachable until now.
    pub(crate) fn handle_unreachable(
        &mut self,
        peer: PeerId,
        run: Option<Incarnation>,
        why: Unreachable,
        view: &View<'_>,
    ) -> Vec<Event> {
        match self.members.get_mut(&peer) {
            // The roster may have the next run already.
            Some(member) if run.is_none_or(|run| run == member.run) => {
                member.lose(why, self.reconnects_until, view.now)
            }
            _ => return Vec::new(),
        }
        self.follow([peer], &Notes::default(), view)
    }

    /// Gives up on members whose link never came up, and on users that no leader added to its roster.
    pub(crate) fn handle_timeout(&mut self, view: &View<'_>) -> Vec<Event> {
        let due = |peer: &PeerId| self.members.get(peer).and_then(Member::due).is_some_and(|due| due <= view.now);
        let due: Vec<_> = self.unsettled.iter().copied().filter(due).collect();
        self.follow(due, &Notes::default(), view)
    }

    /// Adds a user of this peer's gateway. The application hears of it when the roster has it.
    pub(crate) fn host(&mut self, user: PeerId) {
        self.hosted.insert(user);
    }

    /// Removes a user of this peer's gateway that is gone.
    pub(crate) fn dismiss(&mut self, user: PeerId, why: Unreachable) -> Option<Event> {
        self.hosted.remove(&user);
        self.members.get_mut(&self.me)?.dismiss(user, why)
    }

    fn follow(&mut self, peers: impl IntoIterator<Item = PeerId>, notes: &Notes, view: &View<'_>) -> Vec<Event> {
        let mut news = News::new(self.timeout);
        for peer in peers {
            let is_me = peer == self.me;
            let run = self.members.get(&peer).map(|member| member.run);
            // A roster may list an earlier run of this peer, until its leader hears of the present one.
            let listed = view.roster.home(peer).filter(|home| !is_me || Some(home.incarnation) == run);
            if let Some(home) = listed.filter(|home| Some(home.incarnation) != run) {
                if let Some(former) = self.members.get_mut(&peer) {
                    former.see_off(peer, Unreachable::Restarted, &mut news);
                }
                let is_absent = notes.absent.contains(&peer);
                let wait = overlay::stretch(self.timeout, view.roster.members().count());
                self.members.insert(peer, Member::new(home.incarnation, is_absent, wait, view.now));
            }
            let Some(member) = self.members.get_mut(&peer) else { continue };
            if !is_me {
                let is_reached = (view.reached)(peer) == Some(member.run);
                member.look(peer, listed.is_some(), is_reached, notes, (self.timeout, view.now));
            }
            let hosted = is_me.then_some(&self.hosted);
            member.compare(peer, listed, hosted, notes, (self.timeout, view.now), &mut news);
            if listed.is_none() && !member.is_here() {
                self.members.remove(&peer);
                self.unsettled.remove(&peer);
            } else if member.is_settled() {
                self.unsettled.remove(&peer);
            } else {
                self.unsettled.insert(peer);
            }
        }
        news.into_events()
    }

    // The state.

    /// Returns the members that a leader should drop now, and why.
    pub(crate) fn overdue(&self, now: Instant) -> Vec<(PeerId, Unreachable)> {
        let due = |peer: &PeerId| self.drop_at(*peer).filter(|(due, _)| *due <= now).map(|(_, why)| (*peer, why));
        self.unsettled.iter().filter_map(due).collect()
    }

    /// Returns the next deadline. Only a leader has deadlines for dropping members.
    pub(crate) fn poll_timeout(&self, leading: bool) -> Option<Instant> {
        let deadlines = self.unsettled.iter().filter_map(|peer| self.members.get(peer)?.due());
        if !leading {
            return deadlines.min();
        }
        let drops = self.unsettled.iter().filter_map(|peer| self.drop_at(*peer)).map(|(due, _)| due);
        deadlines.chain(drops).min()
    }

    /// Returns true if a member is reachable or just admitted, or is this peer itself.
    pub(crate) fn is_here(&self, peer: PeerId) -> bool {
        self.members.get(&peer).is_some_and(Member::is_here)
    }

    /// Returns the name of a user that appears in lists.
    pub(crate) fn name(&self, id: UserId) -> Option<&Name> {
        self.members.get(&id.home)?.name(id.user)
    }

    /// Returns the users of this peer's gateway by id, those that wait for admission included.
    pub(crate) fn hosted(&self) -> &BTreeSet<PeerId> {
        &self.hosted
    }

    /// Returns the reason why a member is not present.
    pub(crate) fn absence(&self, peer: PeerId) -> Option<Unreachable> {
        match self.members.get(&peer)?.sight {
            Sight::Absent(_, why) | Sight::Reconnecting(_, why) => Some(why),
            _ => None,
        }
    }

    /// Returns the members that are not present.
    pub(crate) fn absent(&self) -> Vec<PeerId> {
        self.unsettled.iter().copied().filter(|peer| !self.is_here(*peer)).collect()
    }

    fn drop_at(&self, peer: PeerId) -> Option<(Instant, Unreachable)> {
        let Sight::Absent(since, why) = self.members.get(&peer)?.sight else { return None };
        let silent = if self.members.len() == 2 { SILENT_GRACE_OF_TWO } else { SILENT_GRACE };
        let grace = match why {
            Unreachable::Left => Duration::ZERO,
            Unreachable::Gone => GONE_GRACE,
            _ => silent,
        };
        Some((since + grace, why))
    }
}

#[cfg(test)]
mod tests;
