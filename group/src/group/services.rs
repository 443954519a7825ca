//! The inputs and views of a member that serves [services](crate::service).

use std::collections::BTreeMap;
use std::time::Instant;

use bytes::Bytes;
use history::{Ballot, MessageId};
use overlay::{Address, PeerId};

use super::engine::Engine;
use super::layers::Cause;
use super::{Group, Now, Settings, membership};
use crate::error::BacklogFull;
use crate::name::Name;
use crate::service::machine::{self, Machine};
use crate::service::resize::Request;
use crate::service::{
    Charter, Duty, Level, Obstacle, Service, StepDownError, Tags, UpgradeError, VoterCount, VotersError,
};

impl Group {
    /// Creates a member that can take part in a group with fixed voters. Its driver must also serve
    /// [`poll_duty`](Self::poll_duty), and call [`handle_listed`](Self::handle_listed) until it is a member.
    pub fn with_service(settings: Settings, service: Service, now: Now) -> Self {
        Self { engine: Engine::new(settings, Some(service), now) }
    }

    // Bootstrap.

    /// Takes the addresses to join through, each with the peer to which it has led, which may be this one. A name stands
    /// once for each machine behind it.
    pub fn handle_listed(&mut self, listed: Vec<(Address, Option<PeerId>)>, now: Now) {
        self.step(now, |engine| engine.gate.bootstrap.handle_listed(listed));
    }

    /// Returns the next duty. Poll it after the last output.
    pub fn poll_duty(&mut self) -> Option<Duty> {
        let Engine { gate, layers, .. } = &mut self.engine;
        gate.poll_duty()
            .or_else(|| std::mem::take(&mut layers.checkup.integrity.wants_quarantine).then_some(Duty::Quarantine))
    }

    /// Notes that the charter of [`Duty::Store`] would survive a crash.
    pub fn handle_stored(&mut self, now: Now) {
        let engine = self.at(now);
        engine.gate.handle_stored(&mut engine.cx.outbox);
        let adopts = engine.apply_fixed_voters();
        if adopts && engine.membership.begin_anew(engine.cx.timeline.history().log().regime().is_some(), now.instant) {
            membership::found(&mut engine.members, &engine.cx);
        }
        engine.settle();
    }

    /// Returns the sealed charter (the initial configuration), if the group has fixed voters.
    pub fn charter(&self) -> Option<&Charter> {
        self.engine.gate.charter()
    }

    /// Returns what keeps this peer from becoming a member, if it has to do with fixed voters or
    /// [`Service::joins_only`].
    pub fn obstacle(&self) -> Option<Obstacle> {
        let Engine { gate, membership, .. } = &self.engine;
        if self.is_member() {
            return None;
        }
        match gate.obstacle() {
            Some((obstacle, _)) => Some(obstacle),
            None if membership.seeks_a_group() => gate.bootstrap.awaited_addresses().map(Obstacle::NoGroup),
            None => None,
        }
    }

    // Levels.

    /// Returns the level of the confirmed log. A group without fixed voters stays at the first.
    pub fn level(&self) -> Level {
        self.engine.voting.fold().level()
    }

    /// Returns true if this member has bound itself to a higher level than that of the confirmed log.
    pub fn is_upgrading(&self) -> bool {
        self.level() < self.engine.gate.upgrade.own().bound
    }

    /// Returns true if a reachable peer of a group with fixed voters runs version 0.1.1.
    pub fn is_older(&self, peer: PeerId) -> bool {
        self.charter().is_some() && peer != self.me().id && self.engine.gate.upgrade.is_older(peer)
    }

    /// Returns the index of the entry with which level 3 began, if it has.
    pub fn level_3_origin(&self) -> Option<u64> {
        self.engine.voting.fold().level_3_origin()
    }

    /// Returns the highest level that all members in reach understand.
    pub fn attainable_level(&self) -> Level {
        self.engine.gate.upgrade.common_level(self.engine.members.peers().reachable())
    }

    /// Begins to raise the group to that level, from which there is no way back. [`level`](Self::level) follows.
    ///
    /// # Errors
    ///
    /// A member that could never return is present, or may be among the absent voters.
    pub fn upgrade(&mut self, now: Now) -> Result<(), UpgradeError> {
        self.upgrade_to(self.default_upgrade_goal(), now)
    }

    /// Begins to raise the group to `goal`, unless it has reached that.
    #[doc(hidden)]
    pub fn upgrade_to(&mut self, goal: Level, now: Now) -> Result<(), UpgradeError> {
        self.check_upgrade_to(goal, now.instant)?;
        self.step(now, |engine| engine.gate.upgrade.bind(goal));
        Ok(())
    }

    /// Checks whether [`upgrade`](Self::upgrade) would begin.
    ///
    /// # Errors
    ///
    /// Those of [`upgrade`](Self::upgrade).
    pub fn check_upgrade(&self, now: Instant) -> Result<(), UpgradeError> {
        self.check_upgrade_to(self.default_upgrade_goal(), now)
    }

    /// Returns the goal of an upgrade that names none. It stops at level 3 for good, so that a playbook which repeats
    /// the command never ends the way back from a later release.
    #[doc(hidden)]
    pub fn default_upgrade_goal(&self) -> Level {
        self.attainable_level().clamp(Level::TWO, Level::THREE)
    }

    fn check_upgrade_to(&self, goal: Level, now: Instant) -> Result<(), UpgradeError> {
        self.charter().ok_or(UpgradeError::NeedsVoters)?;
        let peers = self.engine.members.peers();
        let is_older = |id: &PeerId| self.engine.gate.upgrade.understood_by(*id) < goal;
        let older: Vec<Name> = peers.reachable().filter(is_older).map(|id| peers.name_of(id)).collect();
        match self.missing_voters() {
            _ if self.level() >= goal => Ok(()),
            _ if Level::LATEST < goal => Err(UpgradeError::Unsupported(goal, vec![peers.name_of(self.me().id)])),
            _ if !older.is_empty() && goal == Level::TWO => Err(UpgradeError::Older(older)),
            _ if !older.is_empty() => Err(UpgradeError::Unsupported(goal, older)),
            absent if !absent.is_empty() => Err(UpgradeError::Absent(absent)),
            _ => self.readiness(now).map_err(|_| UpgradeError::Behind),
        }
    }

    // The number of voters.

    /// Notes whether an address to join through leads elsewhere than to this member. Call it about once a second.
    pub fn handle_seeds(&mut self, has_seed: bool, now: Now) {
        if self.history().log().fixed_voters() == Some(1) {
            self.step(now, |engine| engine.gate.resize.has_seed = has_seed);
            let Engine { gate, members, cx, .. } = &mut self.engine;
            gate.send_counts(members.peers().reachable().collect(), &mut cx.outbox);
        }
    }

    /// Begins to change the number of voters, and returns the request, or `None` if that number is already the goal. It
    /// has succeeded once it is [confirmed](Self::has_confirmed), and [`voter_goal`](Self::voter_goal) has been reached.
    ///
    /// This member judges by its own log, so pass a [barrier](Self::request_barrier) first.
    ///
    /// # Errors
    ///
    /// See [`VotersError`]. Nothing has changed then.
    pub fn set_voters(&mut self, count: VoterCount, now: Now) -> Result<Option<MessageId>, VotersError> {
        let (goal, is_reached) = self.voter_goal().ok_or(VotersError::NeedsVoters)?;
        let current = self.history().log().fixed_voters().ok_or(VotersError::NeedsVoters)?;
        match (self.spares_lacking(count), self.lone_founder()) {
            _ if self.level() < Level::TWO => return Err(VotersError::NeedsUpgrade),
            _ if count == goal => return Ok(None),
            _ if !self.has_quorum() => return Err(VotersError::NoQuorum),
            // A change whose spares have gone may be called off, or it would block all others.
            _ if !is_reached && (count.get() != current || self.spares_lacking(goal) == 0) => {
                return Err(VotersError::Busy(goal));
            }
            (lacking @ 1.., _) => return Err(VotersError::TooFewSpares { lacking, current }),
            (_, Some(name)) if current == 1 && count.get() > 1 => return Err(VotersError::WouldFoundAgain(name)),
            _ => {}
        }
        if let Some(name) = self.absent_founder().filter(|_| current == 1 && count.get() > 1) {
            return Err(VotersError::FounderAbsent(name));
        }
        let request = Request { after: self.engine.voting.fold().resizes().latest_id(), count };
        self.put(request.to_body(), now).map(Some).map_err(|_| VotersError::NoQuorum)
    }

    /// Returns the number of fixed voters that was requested last, and true once the group has moved to it.
    pub fn voter_goal(&self) -> Option<(VoterCount, bool)> {
        let (resizes, current) = (self.engine.voting.fold().resizes(), self.history().log().fixed_voters()?);
        match resizes.latest {
            Some((_, goal)) => Some((goal, resizes.is_complete && goal.get() == current)),
            None => Some((current.try_into().ok()?, true)),
        }
    }

    /// Returns the number of voters that this member was started with.
    pub fn configured_voters(&self) -> Option<VoterCount> {
        self.engine.gate.resize.configured
    }

    /// Returns how many more spares it takes to grow to `count` voters. Missing voters use up spares too.
    pub fn spares_lacking(&self, count: VoterCount) -> usize {
        let log = self.history().log();
        let Some((_, config)) = log.config().filter(|(_, config)| config.voters.len() < count.get()) else { return 0 };
        let missing = log.missing_voters();
        let present = config.voters.iter().filter(|voter| !missing.contains(voter)).count();
        count.get().saturating_sub(present + log.spares().len())
    }

    /// Returns a founder or voter in reach that is not known to have another member to join through.
    fn lone_founder(&self) -> Option<Name> {
        let Engine { gate, members, .. } = &self.engine;
        let is_lone = |peer: &PeerId| {
            if *peer == self.me().id {
                return !gate.resize.has_seed;
            }
            members.peers().reaches(*peer) && gate.bootstrap.counts_of(*peer).is_none_or(|counts| !counts.has_seed)
        };
        let mut suspects = self.charter()?.founders().iter().copied().chain(self.history().log().voters());
        suspects.find(is_lone).map(|peer| self.name_of(peer))
    }

    /// Returns the sole founder if it is out of reach, unless it was removed or another member has taken over its name.
    fn absent_founder(&self) -> Option<Name> {
        let &[founder] = self.charter()?.founders() else { return None };
        let is_here = founder == self.me().id || self.engine.members.peers().reaches(founder);
        let may_return = self.register().is_last_holder(founder) && !self.register().is_barred(founder);
        (!is_here && may_return).then(|| self.name_of(founder))
    }

    // The lease.

    /// Notes that the application has guards of the [lease](Self::lease) that this member holds, or that it has dropped
    /// the last one of this ballot. A handover waits for them, until the lease and the stopping time are over.
    pub fn handle_guards(&mut self, ballot: Ballot<PeerId>, has_any: bool, now: Now) {
        self.step(now, |engine| engine.layers.leasing.handle_guards(ballot, has_any));
    }

    /// Gives up a lease that the application has seen lapse. The next one has a greater ballot.
    pub fn forfeit_lease(&mut self, now: Now) {
        self.step(now, |engine| engine.layers.leasing.forfeit());
    }

    /// Begins to hand the lead over to the member called `heir`, or to the highest-ranked other one.
    ///
    /// # Errors
    ///
    /// This member does not lead, or there is no such successor.
    pub fn step_down(&mut self, heir: Option<&str>, now: Now) -> Result<(), StepDownError> {
        let members = &self.engine.members;
        if !members.election().is_leader() {
            return Err(StepDownError::NotLeader(members.leader().map(|leader| leader.name.clone())));
        }
        let is_partner = |peer: &PeerId| members.partners().contains(peer);
        let to = match heir.map(|name| (name, members.find(name).map(|id| id.user))) {
            Some((_, Some(peer))) if peer == members.me().id => Err(StepDownError::Oneself(members.name().clone())),
            Some((name, peer)) => peer.filter(is_partner).ok_or_else(|| StepDownError::Unknown(name.into())),
            None => {
                let ranks = self.roster().map(|member| member.rank).filter(|rank| is_partner(&rank.peer));
                ranks.max().map(|rank| rank.peer).ok_or(StepDownError::Alone)
            }
        }?;
        self.step(now, |engine| engine.layers.begin_handover(Cause::StepDown(to, heir.is_some()), now.instant));
        Ok(())
    }

    /// Returns true while a handover waits for the release of the lease.
    pub fn is_releasing(&self) -> bool {
        self.engine.layers.handover.is_pending()
    }

    /// Returns the tags of this peer and of the reachable ones, as far as they have any.
    pub fn tags(&self) -> &BTreeMap<PeerId, Tags> {
        &self.engine.layers.survey.tags
    }

    pub(super) fn put(&mut self, body: Bytes, now: Now) -> Result<MessageId, BacklogFull> {
        let timeline = &mut self.at(now).cx.timeline;
        timeline.say_encoded(timeline.run(), body, now)
    }

    // Replicated state.

    /// Returns the state machine that the confirmed log names.
    pub fn machine(&self) -> Option<Machine> {
        self.engine.voting.fold().machine().map(|(machine, _)| machine)
    }

    /// Returns the index at which the group's keyspace begins, empty, if it has one.
    pub fn keyspace_origin(&self) -> Option<u64> {
        self.engine.voting.fold().keyspace_origin()
    }

    /// Appends the note that names the group's state machine. Returns false unless this member leads at level 2.
    pub fn name_machine(&mut self, machine: Machine, now: Now) -> bool {
        let body = overlay::encode(&machine).expect("a variant fits a message").into();
        self.level() >= Level::TWO && self.at(now).cx.timeline.history_mut().note(machine::NOTE, body, now.instant)
    }

    /// Appends a command for the keyspace. The application gets no event for it.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn append_command(&mut self, command: &[u8], now: Now) -> Result<MessageId, BacklogFull> {
        self.put([&machine::COMMAND, command].concat().into(), now)
    }

    /// Begins a linearizable read, and returns the number of the [barrier](Self::barrier) that it must wait for.
    pub fn request_barrier(&mut self, now: Now) -> u64 {
        self.at(now).layers.barriers.request(now.instant)
    }

    /// Returns the number and the index of the latest barrier. It serves all reads up to that number: state that has
    /// reached the index has every entry that was confirmed anywhere when they began.
    pub fn barrier(&self) -> Option<(u64, u64)> {
        self.engine.layers.barriers.passed.filter(|_| !self.has_diverged())
    }

    /// Notes the index up to which the application has saved its state, and whether the disk has all later entries. Until
    /// it has, this member confirms nothing and replaces no other voter.
    pub fn handle_state(&mut self, saved: u64, is_complete: bool, now: Now) {
        self.step(now, |engine| engine.saved.handle_saved(saved, is_complete));
    }

    /// Takes a snapshot of the log soon, at which [`expire`](Self::expire) can compact it later.
    pub fn request_snapshot(&mut self, now: Now) {
        self.step_history(now, |history| history.log_mut().request_snapshot(now.instant));
    }

    /// Forgets the entries up to the index of a stored snapshot. Returns true if the disk may delete them too, which
    /// needs [saved state](Self::handle_state) that covers them.
    pub fn expire(&mut self, index: u64, now: Now) -> bool {
        self.engine.saved.handle_origin(self.keyspace_origin());
        if self.charter().is_none() || self.engine.saved.needs(index) {
            return false;
        }
        self.step_history(now, |history| history.log_mut().expire(index, now.instant));
        index < self.history().log().first_in_memory()
    }
}
