//! A group with fixed voters, whose members each run a job on the leader and a state machine.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use group::service::{Duty, Service};
use group::{Group, Now, Settings};
use history::{Ballot, Index};
use overlay::{Incarnation, PeerId};

use super::Place;
use super::act::{Identity, Start};
use super::application::{Application, Setup};
use super::disk::{Disk, Job};
use super::mutation::Mutation;
use super::peer::{Input, Peer};
use super::world::World;
use crate::invariants::services::Services;

/// The longest time that a job takes to stop.
const STOPPING: Duration = Duration::from_millis(700);

impl World {
    /// Returns places for the founders of a group with this many fixed voters. All that start from now on list them.
    pub fn fix_voters(&mut self, voters: usize) -> Vec<Place> {
        let founders: Vec<_> = (0..voters).map(|_| self.place()).collect();
        self.give_disks(1.0);
        self.setup = Some(Setup { founders: founders.clone(), last: BTreeMap::new() });
        founders
    }

    /// Starts a member where none runs, as a service manager would, with the disk of the last one or an empty one.
    pub fn serve(&mut self, place: Place, identity: Identity, priority: u16) {
        let Some(setup) = &self.setup else { return };
        let founds = identity == Identity::Lost && self.is_mutated(&Mutation::FreeFounding);
        let start =
            Start { place, via: if founds { Vec::new() } else { setup.founders.clone() }, priority, name: None };
        match setup.last.get(&place).filter(|_| identity == Identity::Kept) {
            Some(&(id, Incarnation(run))) => self.start_again(&start, id, Incarnation(run + 1)),
            None => self.start(&start),
        }
    }

    /// Appends an entry of the application.
    pub fn append(&mut self, place: Place) {
        if self.is_awake(place) && self.mind(place).is_some_and(Group::is_member) {
            self.hand(place, |group, now| _ = group.append(1, Bytes::from_static(b"entry"), now));
        }
    }

    /// Switches off a majority of the voters. Their disks must never come back.
    pub fn lose_majority(&mut self, lost: &[Place]) {
        self.invariants.services.note_disaster();
        lost.iter().for_each(|place| self.power_off(*place));
    }

    /// Tells a process to step down, if it leads.
    pub fn step_down(&mut self, place: Place) {
        if self.is_awake(place) {
            self.act(format_args!("{place} is told to step down"));
            self.hand(place, |group, now| drop(group.step_down(None, now)));
        }
    }

    /// Returns the index that a process's state has reached, and true if it runs the job.
    pub fn application(&self, place: Place) -> Option<(u64, bool)> {
        self.peer(place).map(|peer| (peer.application.state.0.position().index(), peer.application.guard.is_some()))
    }

    /// Creates the mind of a process that starts, and its application.
    pub(super) fn new_mind(
        &mut self,
        place: Place,
        settings: Settings,
        disk: Option<&Disk>,
        now: Now,
    ) -> (Group, Application) {
        let application =
            Application { state: disk.map(|disk| disk.saved.clone()).unwrap_or_default(), ..Application::default() };
        let is_free = settings.seeds.is_empty() || self.is_mutated(&Mutation::ForgottenCharter);
        let stopping = if self.is_mutated(&Mutation::NoStopping) { Duration::ZERO } else { STOPPING };
        let Some(setup) = &mut self.setup else { return (Group::new(settings, now), application) };
        setup.last.insert(place, (settings.me.id, settings.me.incarnation));
        let mut service = Service::default();
        if !is_free {
            (service.voters, service.stopping) = (setup.founders.len().try_into().ok(), stopping);
            service.charter = disk.and_then(|disk| disk.charter.clone());
        }
        let (mut group, saved) = (Group::with_service(settings, service, now), application.state.0.position().index());
        group.handle_state(saved, disk.is_none_or(|disk| disk.log.base <= saved), now);
        (group, application)
    }

    /// Does what the program's driver does after the last output. Returns true if the mind has had an input.
    pub(super) fn drive_application(&mut self, place: Place) -> bool {
        self.setup.is_some()
            && (self.do_duty(place) || self.list(place) || self.guard(place) || self.apply(place) || self.trim(place))
    }

    /// Notes that a job has stopped, and drops its guard.
    pub(super) fn job_stopped(&mut self, place: Place, ballot: Ballot<PeerId>) {
        self.hand(place, |group, now| group.handle_guards(ballot, false, now));
    }

    /// Checks S1 and S2 after a step of a process.
    pub(super) fn check_service(&mut self, place: Place) {
        let (Some(setup), Some(peer)) = (&self.setup, self.peers[place.index()].as_deref()) else { return };
        let (fixed, log, services) = (setup.founders.len(), peer.group.history().log(), &mut self.invariants.services);
        let Some((regime, (_, config))) = log.regime().zip(log.config()) else { return };
        // The first entry follows from the charter alone, and a snapshot has none.
        if let Some(index) = Index::new(log.decided()).filter(|index| index.number() > 1)
            && let Some(entry) = log.get(index)
        {
            services.note_confirmed(regime, index.number(), entry);
        }
        let disks = self.disks.values().chain(self.peers.iter().flatten().flat_map(|peer| &peer.disk));
        let holders = services
            .latest()
            .map_or(fixed, |(index, entry)| disks.filter(|disk| disk.gives_state_at(index, entry)).count());
        let holds =
            services.note_history(regime).and_then(|()| Services::check_floor(fixed, config.voters.len(), holders));
        self.must(place, holds);
    }

    fn do_duty(&mut self, place: Place) -> bool {
        let now = self.now();
        let Some(peer) = self.peer_mut(place) else { return false };
        match peer.group.poll_duty() {
            Some(Duty::Store(charter)) => self.put_to_disk(place, Job::Charter(charter)),
            Some(Duty::Refuse(peers)) => peer.peering.set_foreign(peers, now),
            _ => return false,
        }
        true
    }

    fn list(&mut self, place: Place) -> bool {
        let (founders, now) =
            (self.setup.iter().flat_map(|setup| setup.founders.clone()).collect::<Vec<_>>(), self.group_now(place));
        let Some(peer) = self.peer_mut(place).filter(|peer| !peer.group.is_member()) else { return false };
        let found = |at: Place| if at == place { Some(peer.info.id) } else { peer.peering.found_at(&at.address()) };
        let listed: Vec<_> = founders.into_iter().map(|at| (at.address(), found(at))).collect();
        let is_news = peer.application.listed.replace(listed.clone()).as_ref() != Some(&listed);
        is_news.then(|| peer.group.handle_listed(listed, now)).is_some()
    }

    /// Runs the job while the process has the lease. It takes a guard at once, even if its last job is still stopping.
    fn guard(&mut self, place: Place) -> bool {
        let (now, by_clock) = (self.group_now(place), self.is_mutated(&Mutation::ClockFence));
        let Some(Peer { group, application, .. }) = self.peers[place.index()].as_deref_mut() else { return false };
        match (application.guard, group.lease(now.instant)) {
            (None, None) => {}
            (Some((ballot, token, _)), Some(lease)) if ballot == lease.ballot => {
                application.guard = Some((ballot, token, lease.until));
                self.invariants.services.note_end(token, lease.until + STOPPING);
            }
            (Some((ballot, token, until)), _) => {
                application.guard = None;
                let ends = until.min(now.instant) + self.between(Duration::ZERO..STOPPING);
                self.invariants.services.note_end(token, ends);
                self.input_later(place, ends.saturating_duration_since(now.instant), Input::JobStopped(ballot));
                return true;
            }
            (None, Some(lease)) => {
                let token =
                    if by_clock { Ballot { round: now.wall.as_millis(), ..lease.ballot } } else { lease.ballot };
                application.guard = Some((lease.ballot, token, lease.until));
                group.handle_guards(lease.ballot, true, now);
                self.act(format_args!("{place} runs the job"));
                let is_alone = self.invariants.services.note_job(token, lease.until + STOPPING, now.instant);
                self.must(place, is_alone);
                return true;
            }
        }
        false
    }
}
