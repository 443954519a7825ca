//! The state of the model, and the effect of each action on it.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Instant;

use history::{DiskState, Durable, LogConfig, LogMessage, LogTransmit, Loss};

use super::checks::{Before, Checks, Seen};
use super::forgetting::{Forgetting, Rule};
use super::host::Host;
use crate::group::{Id, START, record};

pub(super) const FOUNDERS: [Id; 3] = [0, 1, 2];

/// The most messages of one action. More would mean that the hosts never fall silent.
const MAX_MESSAGES: usize = 2_000;

/// The heartbeats within which a healed group must confirm an entry.
const HEALING_BEATS: usize = 80;

/// The messages that an action loses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Lost {
    Nothing,
    /// Only the leader accepts.
    Proposals,
    /// Entries are chosen, and nobody knows.
    Votes,
    /// Only the leader knows what is decided.
    Decisions,
    /// Promises arrive before their senders have caught up.
    CatchUp,
    /// Hosts catch up without promising.
    Prepares,
    /// Nobody hears of doubts, or of their end.
    Doubts,
}

impl Lost {
    fn includes(self, message: &LogMessage<Id>) -> bool {
        let is_catch_up = matches!(message, LogMessage::Learn(_) | LogMessage::Snapshot(_));
        match self {
            Self::Nothing | Self::Doubts => false,
            Self::Proposals => matches!(message, LogMessage::Accept { .. } | LogMessage::Sync(_)),
            Self::Votes => matches!(message, LogMessage::Accepted { .. }),
            Self::Decisions => is_catch_up || matches!(message, LogMessage::Beat(_)),
            Self::CatchUp => is_catch_up,
            Self::Prepares => matches!(message, LogMessage::Prepare(_)),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Action {
    /// Two hosts are cut off from the rest, and elect the first. An earlier leader among the rest goes on leading.
    Elect(Id, Id, Lost),
    /// All surviving hosts reach each other, and elect this one.
    Unite(Id, Lost),
    /// A host and its disk are lost for good.
    Destroy(Id),
    /// A leader proposes this many entries.
    Propose(Id, u8, Lost),
    /// Heartbeats pass until a lost request is repeated.
    Wait(Lost),
    /// A host drops its decided entries from memory.
    Snapshot(Id),
    /// It also deletes them from its disk.
    Trim(Id),
    /// A host fetches the state from one in reach.
    Fetch(Id),
    Restart(Id),
    /// Somebody copies the disk of a host.
    Copy(Id),
    /// That host restarts from the copy, which may happen more than once.
    Revert,
    /// The leader is told to go on without the missing voters, which never return.
    TakeOver(Lost),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    pub(super) hosts: Vec<Arc<Host>>,
    /// The hosts that reach each other, their leader first. Every other host is alone.
    pub(super) linked: Vec<Id>,
    pub(super) alive: Vec<Id>,
    wire: VecDeque<(Id, Id, LogMessage<Id>)>,
    now: Instant,
    proposals: u8,
    pub(super) forgetting: Forgetting,
    pub(super) checks: Checks,
}

impl World {
    /// Returns three voters and the spares after them, all linked and led by the first.
    pub(super) fn new(size: Id) -> Self {
        let (alive, now): (Vec<_>, _) = ((0..size).collect(), *START);
        let hosts = alive.iter().map(|id| Arc::new(Host::start(*id, &FOUNDERS, Durable::default(), 0, now))).collect();
        let (linked, wire, proposals, checks) = Default::default();
        let mut world = Self { hosts, linked, alive, wire, now, proposals, forgetting: Forgetting::default(), checks };
        for founder in FOUNDERS {
            world.input(founder, |host| host.log.begin(now));
        }
        world.link(world.alive.clone());
        world.deliver(Lost::Nothing);
        world
    }

    pub(super) fn host(&self, id: Id) -> &Host {
        &self.hosts[usize::from(id)]
    }

    /// Returns the index of the state that a host can fetch, if it needs one.
    pub(super) fn offer_for(&self, id: Id) -> Option<u64> {
        let own = Some(self.host(id)).filter(|host| host.lacks_state() && self.linked.contains(&id))?;
        let has_state = |other: &&Host| !other.lacks_state() && other.log.hash() == own.log.hash();
        self.linked.iter().map(|id| self.host(*id)).find(has_state).map(|other| other.log.decided())
    }

    /// Returns `None` if the action is not possible.
    pub(super) fn act(&mut self, action: Action) -> Option<()> {
        let now = self.now;
        match action {
            Action::Elect(leader, follower, lost) => {
                self.link(vec![leader, follower]);
                self.deliver(lost);
                self.beat(lost);
            }
            Action::Unite(leader, lost) => {
                self.link([leader].into_iter().chain(self.alive.iter().copied().filter(|id| *id != leader)).collect());
                self.beat(lost);
            }
            Action::Destroy(id) => self.alive.retain(|other| *other != id),
            Action::Propose(leader, count, lost) => {
                (0..count).try_for_each(|_| self.propose(leader))?;
                self.deliver(lost);
            }
            Action::Wait(lost) => (0..4).for_each(|_| self.beat(lost)),
            Action::Snapshot(id) => self.input(id, |host| host.take_snapshot(now)),
            Action::Trim(id) => {
                self.input(id, |host| host.take_snapshot(now));
                self.input(id, Host::trim);
            }
            Action::Fetch(id) => {
                let index = self.offer_for(id)?;
                self.checks.seen.insert(Seen::Transfer);
                self.input(id, |host| host.saved = index);
            }
            Action::Restart(id) => {
                let linked = self.linked.clone();
                let was_in_doubt = self.host(id).log.doubt_of(id).is_some();
                let doubt = was_in_doubt.then(|| self.forgetting.next_doubt());
                self.input(id, |host| {
                    *host = Host::start(id, &FOUNDERS, host.disk.clone(), host.saved, now);
                    host.log.handle_doubt(id, doubt, now);
                });
                if linked.contains(&id) {
                    self.link(Vec::new());
                    self.link(linked);
                }
            }
            Action::Copy(id) => {
                let Host { disk, saved, .. } = self.host(id);
                self.forgetting.copy = Some(Arc::new(Host::start(id, &FOUNDERS, disk.clone(), *saved, *START)));
            }
            Action::Revert => self.revert()?,
            Action::TakeOver(lost) => {
                let (leader, missing) = (self.linked[0], self.host(self.linked[0]).log.missing_voters());
                let log = &self.host(leader).log;
                let has_quorum = log.has_majorities(|voter| !missing.contains(&voter) && log.doubt_of(voter).is_none());
                (!has_quorum && self.input(leader, |host| host.log.takeover(&missing, now).is_ok())).then_some(())?;
                self.alive.retain(|id| self.linked.contains(id) || !missing.contains(id));
                self.deliver(lost);
            }
        }
        self.deliver(Lost::Nothing);
        Some(())
    }

    /// Links all survivors, and requires that each of them gets a new entry and the state.
    pub(super) fn heal(&mut self) {
        let (mut leader, mut goal) = (self.linked[0], None);
        for beat in 1..=HEALING_BEATS {
            // The election passes over a host whose history has lost.
            leader =
                [leader].iter().chain(&self.alive).copied().find(|id| self.host(*id).log.stands()).unwrap_or(leader);
            self.act(Action::Unite(leader, Lost::Nothing));
            for id in self.alive.clone() {
                self.act(Action::Fetch(id));
            }
            let has_forked =
                self.hosts.iter().any(|host| host.log.history_id().is_some_and(|history| history.number > 0));
            if beat % 20 == 0 && self.alive.len() < self.hosts.len() && !has_forked {
                // The takeover was interrupted, and the operator repeats it.
                if self.act(Action::TakeOver(Lost::Nothing)).is_none() && self.forgetting.has_happened() {
                    self.empty_stranded_spares();
                }
            }
            goal = goal.or_else(|| self.propose(leader).map(|()| self.host(leader).log.accepted_len()));
            let has_all = |host: &Host| !host.lacks_state() && goal.is_some_and(|goal| goal <= host.log.decided());
            if self.alive.iter().map(|id| self.host(*id)).all(has_all) {
                return;
            }
        }
        self.checks.require(false, "the group does not recover");
    }

    /// Does what the manual says about spares that wait for a state which was lost with the majority.
    fn empty_stranded_spares(&mut self) {
        let with_state = self.alive.iter().map(|id| self.host(*id)).filter(|host| !host.lacks_state());
        let latest = with_state.map(|host| host.log.decided()).max();
        self.link(Vec::new());
        for id in self.alive.clone() {
            if !FOUNDERS.contains(&id) && latest < Some(self.host(id).disk.base) {
                self.hosts[usize::from(id)] = Arc::new(Host::start(id, &FOUNDERS, Durable::default(), 0, self.now));
            }
        }
        self.link(self.alive.clone());
    }

    /// Restarts a host from its copy, cut off from the others. No rule could save what two of three voters have forgotten.
    fn revert(&mut self) -> Option<()> {
        let copy = self.forgetting.copy.clone()?;
        let id = copy.log.me();
        let remembers = |other: &Id| *other == id || self.host(*other).log.doubt_of(*other).is_none();
        (self.alive.len() == self.hosts.len() && self.alive.iter().all(remembers)).then_some(())?;
        let mut others = self.linked.clone();
        others.retain(|other| *other != id);
        self.link(if others.is_empty() { vec![id] } else { others });
        self.hosts[usize::from(id)] = copy;
        let doubt = Some(self.forgetting.next_doubt()).filter(|_| self.forgetting.rule != Rule::NoDoubt);
        let now = self.now;
        self.input(id, |host| host.log.handle_doubt(id, doubt, now));
        Some(())
    }

    /// Tells the linked hosts of each other's doubts and inquiries.
    fn exchange_doubts(&mut self, lost: Lost) {
        let now = self.now;
        let leader = self.linked[0];
        for (id, other) in pairs(&self.linked.clone()) {
            let doubt = self.host(id).log.doubt_of(id);
            // The host acts as if the leader had asked.
            if self.forgetting.rule == Rule::NoInquiry
                && let Some((doubt, ballot)) = doubt.zip(self.host(leader).log.seen())
            {
                self.input(id, |host| host.log.handle_inquiry(leader, history::Inquiry { doubt, ballot }));
            }
            if lost != Lost::Doubts && doubt != self.host(other).log.doubt_of(id) {
                self.checks.seen.extend(doubt.is_none().then_some(Seen::Recovery));
                self.input(other, |host| host.log.handle_doubt(id, doubt, now));
            }
            if let Some(inquiry) = self.host(other).log.inquiry(id) {
                self.input(id, |host| host.log.handle_inquiry(other, inquiry));
            }
        }
    }

    fn propose(&mut self, leader: Id) -> Option<()> {
        self.host(leader).log.established()?;
        self.proposals += 1;
        let message = record(self.proposals, 0, self.proposals);
        self.input(leader, |host| host.log.propose(message.into())).then_some(())
    }

    fn link(&mut self, linked: Vec<Id>) {
        let (before, now) = (std::mem::replace(&mut self.linked, linked.clone()), self.now);
        for (id, other) in pairs(&before).filter(|(id, other)| !linked.contains(id) || !linked.contains(other)) {
            self.input(id, |host| {
                host.log.handle_unreachable(other, Loss::Silent, now);
                host.log.handle_disk(other, DiskState::default(), now);
            });
        }
        for (id, other) in pairs(&linked) {
            self.input(id, |host| {
                host.log.handle_members(&linked, now);
                host.log.handle_reachable(other, now);
                host.log.handle_leader(Some(linked[0]), now);
            });
        }
    }

    fn beat(&mut self, lost: Lost) {
        self.now += LogConfig::default().heartbeat;
        for (id, other) in pairs(&self.linked.clone()) {
            let (disk, now) = (self.host(other).log.disk_state(), self.now);
            self.input(id, |host| {
                host.log.handle_disk(other, disk, now);
                host.log.compare(other, now);
            });
        }
        self.deliver(lost);
    }

    fn deliver(&mut self, lost: Lost) {
        for _ in 0..MAX_MESSAGES {
            if self.forgetting.has_happened() {
                self.exchange_doubts(lost);
            }
            let (Some((from, to, message)), now) = (self.wire.pop_front(), self.now) else { return };
            if !lost.includes(&message) && self.linked.contains(&from) && self.linked.contains(&to) {
                self.input(to, |host| host.log.handle_message(from, message, now));
            }
        }
        self.checks.require(false, "the hosts never fall silent");
    }

    fn input<T>(&mut self, id: Id, input: impl FnOnce(&mut Host) -> T) -> T {
        let host = Arc::make_mut(&mut self.hosts[usize::from(id)]);
        let before = Before::of(host);
        let result = input(host);
        host.serve_disk(self.now);
        while let Some(LogTransmit { to, message }) = host.log.poll_transmit() {
            self.wire.extend(to.into_iter().map(|to| (id, to, message.clone())));
        }
        self.checks.check_host(&before, host);
        // A takeover gives up the earlier majority, and the first entry needs no vote.
        if self.alive.len() == self.hosts.len() && self.proposals > 0 && !self.forgetting.has_happened() {
            self.checks.check_copies(&self.hosts);
        }
        result
    }
}

/// Returns every ordered pair of different hosts.
pub(super) fn pairs(ids: &[Id]) -> impl Iterator<Item = (Id, Id)> {
    ids.iter().flat_map(move |id| ids.iter().map(move |other| (*id, *other))).filter(|(id, other)| id != other)
}
