//! Questions about all processes at once, chiefly whether they have converged.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::{Annotation, KeptState, Person};
use history::Author;
use overlay::{Address, PeerId};

use crate::invariants::convergence::{self, Stand};
use crate::invariants::{Invariants, Verdict, reunion, salvaged};
use crate::sim::disks::Disks;
use crate::sim::ids::HostId;
use crate::sim::network::Network;
use crate::sim::processes::{Process, Processes};

/// How long after the last link-state message all tables must agree. A member notices a difference within a heartbeat,
/// tolerates it for a second, and reports it within another heartbeat.
const QUIET: Duration = Duration::from_millis(1500);

/// A read-only view of the world between steps.
#[derive(Clone, Copy)]
pub(crate) struct Survey<'a> {
    processes: &'a Processes,
    network: &'a Network,
    disks: &'a Disks,
}

impl<'a> Survey<'a> {
    pub(crate) fn new(processes: &'a Processes, network: &'a Network, disks: &'a Disks) -> Self {
        Self { processes, network, disks }
    }

    /// Checks that every set of linked processes has converged, and that no two sets are about to meet.
    pub(crate) fn check_converged(self, invariants: &Invariants) -> Verdict {
        if let Some(process) = self.processes.iter().find(|process| self.is_about_to_link(process)) {
            return Err(format!("{} dials somebody who is there", process.pid.host));
        }
        if let Some((one, other)) = self.apart().first() {
            return Err(format!("{one} could reach {other}"));
        }
        let mut listed = self.processes.iter().flat_map(|process| process.group().roster());
        if let Some(moved) = listed.find(|member| !self.network.routes().is_current(member.address)) {
            return Err(format!("a roster has a former address of {}", moved.name));
        }
        for mut component in self.components() {
            if invariants.gave_way {
                component.iter_mut().for_each(|stand| stand.log.waiting = 0);
            }
            convergence::check(&component)?;
            self.check_same_guests(&component, invariants)?;
            invariants.told_what_is(&component)?;
        }
        self.processes.iter().filter(|process| process.group().has_quorum()).try_for_each(|process| {
            let displaced = self.disks.contents(process.info.id).into_iter().flat_map(|disk| disk.displaced());
            salvaged::check_at_rest(process.group().history().log(), displaced)
        })
    }

    /// Checks that every message was delivered wherever it had to be.
    pub(crate) fn check_delivered(self, invariants: &Invariants) -> Verdict {
        let runs = |component: &Vec<Stand>| component.iter().map(|stand| stand.run).collect::<Vec<_>>();
        self.components().iter().try_for_each(|component| invariants.spread.check_at_rest(&runs(component)))
    }

    /// Checks that retractions, guests and waiting messages have come to rest, and that no key is held in vain.
    pub(crate) fn check_layers(self, invariants: &Invariants) -> Verdict {
        let chat = |run| self.processes.iter().find(|process| process.pid.run == run).map(|it| it.member().chat());
        for component in self.components() {
            let runs: Vec<_> = component.iter().map(|stand| stand.run).collect();
            let is_retracted = |run, id| chat(run).is_some_and(|chat| chat.is_retracted(id, &Annotation::default()));
            invariants.retractions.check_at_rest(&runs, is_retracted)?;
            invariants.revocations.check_at_rest(&runs)?;
            runs.iter()
                .filter_map(|run| chat(*run))
                .try_for_each(|chat| invariants.space.check_at_rest(&runs, chat))?;
        }
        for process in self.processes.iter() {
            let (group, me) = (process.group(), &process.info);
            if let Some(event) = invariants.held.get(&process.pid.run).and_then(|held| held.front()) {
                return Err(format!("facts first: {} still holds back {event:?}", me.id));
            }
            let mut kept = process.member().chat().kept(Person::of(me.id));
            kept.retain(|kept| kept.state == KeptState::Waiting);
            let waiting: Vec<_> = kept.iter().map(|kept| kept.id).collect();
            let present: Vec<_> = group.members().iter().map(|member| member.id).collect();
            invariants.mailbox.check_at_rest(process.pid.run, &waiting, &present)?;
            let session = Author::new(me.id.uuid(), me.incarnation.0).session();
            let runs = invariants.claims.keys().filter_map(|key| Some((key, group.run(key)?)));
            runs.filter(|(_, run)| run.claim.session == session)
                .try_for_each(|(key, run)| invariants.claims.check_at_rest(key, &run))?;
        }
        Ok(())
    }

    /// Returns the pairs of members that are not in one group, although the first could dial the second.
    pub(super) fn apart(self) -> Vec<(PeerId, PeerId)> {
        let is_removed = |id| self.processes.iter().any(|process| process.peering.refusal(id).is_some());
        let (routes, mut pairs) = (self.network.routes(), Vec::new());
        for process in self.processes.iter().filter(|process| process.is_active()) {
            let (me, group, partners) = (process.info.id, process.group(), process.group().partners());
            for (id, address) in process.known.iter().filter(|(id, _)| **id != me && !partners.contains(id)) {
                let to = HostId::of(address);
                if self.processes.get(to).is_some_and(|other| other.is_active() && other.info.id == *id)
                    && (process.known.len() <= reunion::LATEST || group.history().log().voters().contains(id))
                    && routes.is_current(address)
                    && routes.can_dial(process.pid.host, to)
                    && ![*id, me].into_iter().any(is_removed)
                {
                    pairs.push((me, *id));
                }
            }
        }
        pairs
    }

    /// Returns true if no link state is in flight or about to be sent, and the tables have had time to agree.
    pub(super) fn is_topology_stable(self, now: Instant) -> bool {
        let is_soon = |due: Instant| due < now + Duration::from_secs(1);
        self.network.is_stable(self.processes, now - QUIET)
            && !self.processes.iter().any(|process| process.overlay.poll_timeout().is_some_and(is_soon))
    }

    /// Returns whom each unpaused process believes it can reach.
    pub(super) fn reachability(self) -> BTreeMap<PeerId, BTreeSet<PeerId>> {
        let awake = self.processes.iter().filter(|process| !process.is_paused());
        awake.map(|process| (process.info.id, process.overlay.reachable().map(|info| info.id).collect())).collect()
    }

    /// Checks that no revocation or move of a guest is still spreading, since that would change the roster.
    fn check_same_guests(self, component: &[Stand], invariants: &Invariants) -> Verdict {
        let linked = || self.processes.iter().filter(|it| component.iter().any(|stand| stand.run == it.pid.run));
        for token in invariants.revocations.tokens() {
            let mut bearers = linked().map(|process| process.application.guests.admit(token));
            if bearers.next().is_some_and(|first| bearers.any(|other| other != first)) {
                return Err(format!("shared guests: members disagree about the token {token}"));
            }
        }
        Ok(())
    }

    /// Returns true if a process is going to dial an address at which another one listens.
    fn is_about_to_link(self, process: &Process) -> bool {
        let listens = |host| host != process.pid.host && self.processes.get(host).is_some();
        let answers = |address: Address| listens(HostId::of(&address)) && self.network.routes().is_current(&address);
        process.peering.missing().any(answers)
    }

    /// Returns the connected components of the mesh.
    fn components(self) -> Vec<Vec<Stand>> {
        let mut left: BTreeMap<_, _> = self.processes.iter().map(Process::stand).map(|it| (it.id, it)).collect();
        let mut components = Vec::new();
        while let Some((_, first)) = left.pop_first() {
            let mut component = vec![first];
            let mut at = 0;
            while let Some(stand) = component.get(at) {
                let linked: Vec<_> = stand.links.iter().filter_map(|other| left.remove(other)).collect();
                component.extend(linked);
                at += 1;
            }
            component.sort_by_key(|stand| stand.id);
            components.push(component);
        }
        components
    }
}
