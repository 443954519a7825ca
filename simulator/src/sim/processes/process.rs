//! The memory of one process, which is lost when it exits.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Instant;

use group::Group;
use member::Member;
use member::healing::PresenceFile;
use overlay::{Address, Overlay, PeerId, PeerInfo, Peering};

use super::application::Application;
use crate::invariants::convergence::Stand;
use crate::sim::event::Input;
use crate::sim::ids::{LinkEnd, Pid};

/// The production state machines of one member, and its sockets. Only its `Driver` runs them.
#[derive(Debug)]
pub(crate) struct Process {
    pub(crate) pid: Pid,
    pub(crate) info: Rc<PeerInfo>,
    pub(crate) overlay: Overlay,
    pub(crate) peering: Peering,
    member: Member,
    pub(crate) application: Application,
    /// The presence file that it has locked, if any.
    pub(crate) presence: Option<PresenceFile>,
    /// Its ends of the links that are up.
    pub(crate) links: BTreeMap<PeerId, LinkEnd>,
    /// Its ends of all open connections, including those in a handshake.
    pub(crate) connections: BTreeSet<LinkEnd>,
    /// Every member that it was ever told to dial, even if its address book has dropped it.
    pub(crate) known: BTreeMap<PeerId, Address>,
    /// The deadline for which a wake-up is scheduled.
    pub(crate) wake_at: Option<Instant>,
    /// The error of its wall clock.
    pub(crate) skew_ms: i64,
    pub(crate) paused_at: Option<Instant>,
    /// The inputs that arrived while it was paused.
    pub(crate) held: VecDeque<Input>,
}

impl Process {
    pub(super) fn new(pid: Pid, me: PeerInfo, peering: Peering, member: Member, application: Application) -> Self {
        Self {
            pid,
            overlay: Overlay::new(me.clone()),
            info: Rc::new(me),
            peering,
            member,
            application,
            presence: None,
            links: BTreeMap::new(),
            connections: BTreeSet::new(),
            known: BTreeMap::new(),
            wake_at: None,
            skew_ms: 0,
            paused_at: None,
            held: VecDeque::new(),
        }
    }

    pub(crate) fn member_mut(&mut self) -> &mut Member {
        &mut self.member
    }

    pub(crate) fn member(&self) -> &Member {
        &self.member
    }

    pub(crate) fn group(&self) -> &Group {
        self.member.group()
    }

    pub(crate) fn is_paused(&self) -> bool {
        self.paused_at.is_some()
    }

    /// Returns true if it is a member and not paused, so that it takes commands.
    pub(crate) fn is_active(&self) -> bool {
        !self.is_paused() && self.group().is_member()
    }

    /// Returns the earliest deadline of its state machines.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        [self.overlay.poll_timeout(), self.peering.poll_timeout(), self.member.poll_timeout()]
            .into_iter()
            .flatten()
            .min()
    }

    /// Returns the summary of its state on which the group must converge.
    pub(crate) fn stand(&self) -> Stand {
        let idle = Stand::of(self.pid.run, self.group(), self.links.keys().copied().collect());
        Stand { is_working: self.application.job.is_some(), ..idle }
    }
}
