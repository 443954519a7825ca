//! The dials under way. Each target pauses, waits for a look-up, for its turn, or for its connections.
//!
//! A target is an address to join through, or a known member. Suppose that a hundred members start together. Each may
//! connect to only [`MAX_CONNECTING`] at a time, so the other targets queue, and those that matter most go first.
//! Targets with the same address share one look-up, because a dead name server can hold it up for a long time.
//!
//! This module only keeps each target's stage and deadline. `dialling` moves the targets on, and asks for the I/O.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Instant;

use super::backoff::{Absence, BackOff, PATIENT_DIAL};
use super::book::Target;
use super::outcome::{Outcome, sum_up};
use crate::peer::{Address, PeerId};
use crate::refusal::DialFailure;

/// The most members to which a peer connects at once. When many start together on a busy machine, every handshake would
/// otherwise take longer than its timeout, and none would succeed.
const MAX_CONNECTING: usize = 8;

/// One dial: the connections to all socket addresses of one target.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct DialId(u64);

/// The dials of one peer.
#[derive(Debug, Default)]
pub(super) struct Dials {
    /// The pauses of every target that is dialled.
    back_offs: BTreeMap<Target, BackOff>,
    /// The targets that pause, by the time of their next dial.
    pausing: BTreeSet<(Instant, Target)>,
    lookups: BTreeMap<Address, Lookup>,
    /// The targets that wait for their turn to be connected to: the missed ones, and the others.
    queues: [VecDeque<(Target, Address, Vec<SocketAddr>)>; 2],
    connecting: BTreeMap<DialId, Connecting>,
    last: DialId,
}

/// A look-up, and the targets that wait for it. The system's resolver may take half a minute if a name server is dead.
#[derive(Debug, Default)]
struct Lookup {
    targets: Vec<Target>,
    /// The time to report that the name server has not answered, if a seed waits for it.
    unresolved_at: Option<Instant>,
}

/// A target that waits for its connections.
#[derive(Debug)]
struct Connecting {
    target: Target,
    address: Address,
    /// The number of connections without an outcome.
    open: usize,
    outcomes: Vec<Result<PeerId, DialFailure>>,
}

impl Dials {
    /// Starts to dial a target at the time `due`, unless it is dialled already.
    pub(super) fn begin(&mut self, target: Target, due: Instant) {
        if let Entry::Vacant(entry) = self.back_offs.entry(target.clone()) {
            entry.insert(BackOff::default());
            self.pausing.insert((due, target));
        }
    }

    /// Starts to dial a lost target at the time `due`. The pauses of its earlier dials count no longer. A dial under
    /// way goes on.
    pub(super) fn begin_anew(&mut self, target: Target, due: Instant) {
        let pausing = self.pausing.len();
        self.pausing.retain(|(_, other)| *other != target);
        let was_dialled = self.back_offs.insert(target.clone(), BackOff::default()).is_some();
        if self.pausing.len() < pausing || !was_dialled {
            self.pausing.insert((due, target));
        }
    }

    /// Lets a target pause after a failed dial. The number `share`, from 0 to 1, picks the jitter.
    pub(super) fn pause(&mut self, target: Target, absence: Absence, share: f64, now: Instant) {
        let targets = self.back_offs.len();
        if let Some(back_off) = self.back_offs.get_mut(&target) {
            self.pausing.insert((now + back_off.pause(absence, targets, share), target));
        }
    }

    /// Ends the dials of a target that does not pause.
    pub(super) fn end(&mut self, target: &Target) {
        self.back_offs.remove(target);
    }

    /// Takes a target whose pause is over.
    pub(super) fn take_due(&mut self, now: Instant) -> Option<Target> {
        let (due, _) = self.pausing.first()?;
        if *due <= now { self.pausing.pop_first().map(|(_, target)| target) } else { None }
    }

    /// Lets a target wait for the socket addresses behind its address. Returns true if nobody looks them up yet.
    pub(super) fn look_up(&mut self, target: Target, address: &Address, unresolved_at: Instant) -> bool {
        let is_new = !self.lookups.contains_key(address);
        let lookup = self.lookups.entry(address.clone()).or_default();
        if matches!(target, Target::Seed(_)) {
            lookup.unresolved_at = Some(unresolved_at);
        }
        lookup.targets.push(target);
        is_new
    }

    /// Takes the seeds whose look-up is late. They still wait for it.
    pub(super) fn take_unresolved(&mut self, now: Instant) -> Vec<Address> {
        let late = self.lookups.iter_mut().filter(|(_, lookup)| lookup.unresolved_at.is_some_and(|at| at <= now));
        late.map(|(address, lookup)| (lookup.unresolved_at = None, address.clone()).1).collect()
    }

    /// Ends a look-up, and returns the targets that waited for it.
    pub(super) fn resolved(&mut self, address: &Address) -> Vec<Target> {
        self.lookups.remove(address).unwrap_or_default().targets
    }

    /// Lets a target with the socket addresses `found` wait for its turn. A missed one goes before the long dead.
    pub(super) fn queue(&mut self, target: Target, address: Address, found: Vec<SocketAddr>, is_missed: bool) {
        self.queues[usize::from(!is_missed)].push_back((target, address, found));
    }

    /// Returns the number of timeouts that the next dial of a target may take.
    pub(super) fn timeouts(&self, target: &Target) -> u32 {
        match target {
            Target::Probe(..) => PATIENT_DIAL,
            _ => self.back_offs.get(target).map_or(1, BackOff::timeouts),
        }
    }

    /// Takes the next target to connect to, unless too many are being connected to.
    pub(super) fn take_next(&mut self) -> Option<(Target, Address, Vec<SocketAddr>)> {
        let members = self.connecting.values().filter(|connecting| connecting.target.expected().is_some());
        if members.count() < MAX_CONNECTING { self.queues.iter_mut().find_map(VecDeque::pop_front) } else { None }
    }

    /// Lets a target wait for the outcomes of `connections`.
    pub(super) fn connect(&mut self, target: Target, address: Address, connections: usize) -> DialId {
        self.last.0 += 1;
        let connecting = Connecting { target, address, open: connections, outcomes: Vec::new() };
        self.connecting.insert(self.last, connecting);
        self.last
    }

    /// Returns the target of a dial that is under way.
    pub(super) fn target_of(&self, dial: DialId) -> Option<&Target> {
        self.connecting.get(&dial).map(|connecting| &connecting.target)
    }

    /// Notes the outcome of one connection. The last one ends the dial, and returns its target, address and outcome.
    pub(super) fn note(
        &mut self,
        dial: DialId,
        reached: Result<PeerId, DialFailure>,
    ) -> Option<(Target, Address, Outcome)> {
        let connecting = self.connecting.get_mut(&dial)?;
        connecting.outcomes.push(reached);
        if connecting.outcomes.len() < connecting.open {
            return None;
        }
        let Connecting { target, address, outcomes, .. } = self.connecting.remove(&dial)?;
        let outcome = sum_up(&address, outcomes);
        Some((target, address, outcome))
    }

    /// Returns the time at which a pause is over or a look-up is late.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let due = self.pausing.first().map(|(due, _)| *due);
        due.into_iter().chain(self.lookups.values().filter_map(|lookup| lookup.unresolved_at)).min()
    }
}
