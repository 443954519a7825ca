//! Work that runs on one healthy member, or else a reason that every member knows.
//!
//! *Work* is a job, or a program that holds or waits for a guard of the lease. Each member judges its own fitness for it
//! from its checks and its record of failures, and announces that as its *candidacy*. With fixed voters the lead follows
//! the candidacies. Only the lease keeps work exclusive, so a lost or stale announcement costs time and nothing else.

mod candidacy;
mod own;
mod peers;
mod record;
mod status;
mod strain;
mod streak;
mod succession;
mod watch;

use std::time::{Duration, Instant};

use group::extension::Extension;
use group::fitness::Fitness;
use group::service::{Machine, StepDownError, Willingness};
use group::{Group, Listed, Name, Now, text};
use overlay::{Incarnation, PeerId};
use tracing::{info, warn};

pub(crate) use self::candidacy::shorten;
use self::candidacy::{Candidacy, LACKS_LOCKS, Message, Tier, may_lead};
use self::own::Own;
pub use self::own::WorkSetup;
use self::peers::{Heard, Peers, ago};
pub use self::record::Failure;
pub use self::status::{MemberWork, STALL_AFTER, WorkState, WorkStatus};
pub(crate) use self::streak::Streak;
use self::succession::{Candidate, Move};
use self::watch::Watch;
pub use crate::check::{CheckKind, CheckRun};
use crate::envelope::{self, TAG_WORK};
use crate::guards::Guards;
use crate::output::{Outbox, Output};

/// The time after which an unchanged candidacy is sent again, because a relay may lose it.
const REFRESH: Duration = Duration::from_secs(5);

/// Reads any bytes as a peer's message, for a fuzzer.
#[doc(hidden)]
pub fn fuzz(bytes: &[u8]) {
    if let Ok(Message::Candidacy(mut candidacy, _)) = overlay::decode(bytes).map(Message::bounded) {
        candidacy.record.fail(Failure::Vanished);
        MemberWork::from(&candidacy).to_string();
    }
}

/// Why an observer is no heir.
const OBSERVES: &str = "it is only an observer";

#[derive(Clone, Debug)]
pub(crate) struct Work {
    own: Own,
    peers: Peers,
    /// The candidacy as it was last announced, and when.
    announced: Option<(Candidacy, Instant)>,
    /// The contacts that have not got it since they came into reach.
    unaware: Vec<PeerId>,
    /// The successor that a person has named at another member.
    wished_heir: Option<Name>,
    last_leader: Option<PeerId>,
    /// The time before which a handover that has failed is not tried again.
    retry_at: Option<Instant>,
    /// True while this member's keyspace is behind. As the leader it could renew no lock, so it displaces none.
    pub(crate) is_loading: bool,
    watch: Watch,
    streak: Streak,
    wake_at: Option<Instant>,
}

impl Work {
    pub(crate) fn new(setup: WorkSetup, seed: u64, machine: Option<Machine>, stopping: Duration, now: Instant) -> Self {
        let own = Own::new(setup, seed, machine, stopping, now);
        let (peers, announced, unaware, wished_heir, last_leader, retry_at, watch, wake_at) = Default::default();
        Self {
            own,
            peers,
            announced,
            unaware,
            wished_heir,
            last_leader,
            retry_at,
            is_loading: false,
            watch,
            streak: Streak::default(),
            wake_at,
        }
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_extension(&mut self, extension: &Extension, outbox: &mut Outbox, now: Instant) -> bool {
        match extension {
            Extension::Contact(peer) => {
                self.peers.handle_contact(*peer);
                self.unaware.extend(self.announced.is_some().then_some(*peer));
            }
            Extension::Lost(peer) => self.peers.handle_lost(*peer, now),
            _ => {}
        }
        let Some((from, message)) = envelope::read::<Message>(extension, TAG_WORK) else { return false };
        match message.bounded() {
            Message::Candidacy(candidacy, age) => {
                let heard = Heard { candidacy, setback_at: ago(age, now) };
                if let Some(recall) = self.peers.handle_candidacy(from, heard, now) {
                    envelope::send(vec![from], TAG_WORK, &recall, outbox);
                }
            }
            Message::Recall(_, age) if age >= record::FORGET_AFTER => {}
            Message::Recall(record, age) => self.own.recall(record, ago(age, now)),
            Message::StepDown(heir) => self.wished_heir = Some(heir),
        }
        true
    }

    pub(crate) fn handle_guard_dropped(&mut self, is_current: bool, failure: Option<Failure>, now: Instant) {
        self.own.handle_guard_dropped(is_current, failure, now);
    }

    pub(crate) fn handle_check(&mut self, run: CheckRun, result: Result<(), String>, now: Instant) {
        self.own.handle_check(run, result, now);
    }

    pub(crate) fn set_obstruction(&mut self, reason: Option<String>) {
        self.own.set_obstruction(reason);
    }

    /// Announces the last candidacy, ahead of the goodbye.
    pub(crate) fn leave(&mut self, guards: &Guards, group: &Group, outbox: &mut Outbox, now: Instant) {
        self.own.leave(now);
        if self.announced.is_some() {
            self.announce(self.own.candidacy(guards, group, now), group, outbox, now);
        }
    }

    /// Judges this member, tells the others, and steers the lead. Returns true if that has changed anything.
    pub(crate) fn poll(&mut self, guards: &Guards, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        self.own.review(guards, group, now);
        outbox.extend(self.own.poll_check(now.instant).map(Output::Check));
        self.wake_at = self.own.next_change(now.instant);
        if group.charter().is_none() && self.steer_by_fitness(group, now) {
            return true;
        }
        if group.is_observer(group.me().id) {
            if self.observe(group, now) {
                return true;
            }
        } else if group.charter().is_some() || self.own.has_ever_worked() {
            let candidacy = self.own.candidacy(guards, group, now.instant);
            if group.charter().is_some() && self.steer(&candidacy, guards, group, outbox, now) {
                return true;
            }
            self.announce(candidacy, group, outbox, now.instant);
        }
        self.review_watch(group, now.instant);
        !outbox.is_empty()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.wake_at
    }

    /// Begins to move the lead to the member called `heir`, or from this leader to the best other one.
    pub(crate) fn step_down(
        &mut self,
        heir: Option<&str>,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> Result<(), StepDownError> {
        let leader = group.leader().filter(|leader| !group.is_older(leader.id)).map(|leader| leader.id);
        let (Some(leader), Some(_)) = (leader, group.charter()) else { return group.step_down(heir, now) };
        let Some(name) = heir else { return self.step_aside(group, now) };
        let is_present = |peer| peer == group.me().id || self.peers.contacts().contains(&peer);
        let heir = group.roster().find(|it| it.name.key() == Name::key_of(name) && is_present(it.rank.peer));
        let Some((id, heir)) = heir.map(|heir| (heir.rank.peer, heir.name.clone())) else {
            return Err(StepDownError::Unknown(name.into()));
        };
        let has_job = |peer| self.candidacy_of(peer, group).is_some_and(|it| it.program.is_some());
        match self.candidacy_of(id, group).map(|it| (it.tier, it.reason.clone())) {
            _ if group.is_observer(id) => return Err(StepDownError::Barred(heir, OBSERVES.into())),
            Some(_) if !may_lead(self.machine_of(id, group), group) => {
                return Err(StepDownError::Barred(heir, LACKS_LOCKS.into()));
            }
            // A program may be about to ask for a guard, but a job would only stop and come back.
            Some((Tier::Idle | Tier::Checked, _)) if has_job(leader) => {
                return Err(StepDownError::Barred(heir, "it has no job".into()));
            }
            Some((Tier::Barred, reason)) => return Err(StepDownError::Barred(heir, reason.unwrap_or_default())),
            Some((Tier::Resting | Tier::Due, _)) if id == leader && id == group.me().id => self.own.end_rest(),
            Some((tier, _)) if id == leader && !matches!(tier, Tier::Resting | Tier::Due) => {
                return Err(StepDownError::Oneself(heir));
            }
            _ if leader == group.me().id => return group.step_down(Some(name), now),
            _ => envelope::send(vec![leader], TAG_WORK, &Message::StepDown(heir), outbox),
        }
        Ok(())
    }

    /// Returns true while the leader is known to wait for its work to stop.
    pub(crate) fn is_leader_releasing(&self, group: &Group) -> bool {
        group.is_releasing() || self.leaders_candidacy(group).is_some_and(|leader| leader.is_releasing)
    }

    pub(crate) fn streak(&self) -> &Streak {
        &self.streak
    }

    /// Returns why its host check bars this member, if it does.
    pub(crate) fn host_objection(&self) -> Option<String> {
        self.own.host_objection()
    }

    pub(crate) fn machine_of(&self, peer: PeerId, group: &Group) -> Option<Machine> {
        self.candidacy_of(peer, group)?.machine
    }

    /// Returns the state machines that the other members have announced.
    pub(crate) fn machines(&self) -> impl Iterator<Item = Machine> {
        self.peers.candidacies().filter_map(|candidacy| candidacy.machine)
    }

    /// Returns the members with a data directory whose candidacy is known.
    pub(crate) fn with_disks(&self, group: &Group) -> impl Iterator<Item = PeerId> {
        let with_disks = group.roster().filter(|member| member.incarnation != Incarnation::only(member.rank.peer));
        with_disks.map(|member| member.rank.peer).filter(|peer| self.candidacy_of(*peer, group).is_some())
    }

    pub(crate) fn status(&self, group: &Group, now: Instant) -> WorkStatus {
        let candidacies = group.roster().filter_map(|member| self.candidacy_of(member.rank.peer, group));
        self.watch.status(candidacies, self.peers.absent_workers(), self.leaders_candidacy(group), group, now)
    }

    /// Returns true if this has given the group something to do, or has changed the candidacy.
    fn steer(
        &mut self,
        candidacy: &Candidacy,
        guards: &Guards,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        if let Some(heir) = self.wished_heir.take().filter(|_| group.believes_to_lead()) {
            // The member that asked has checked the same, and reports if nothing comes of it.
            let _ = self.step_down(Some(heir.as_str()), group, outbox, now);
            return true;
        }
        let is_stateless = candidacy.machine.is_none() && self.machines().any(|machine| machine == Machine::Program);
        if is_stateless && group.expect_state(now) {
            return true;
        }
        let Some(rank) = group.rank() else { return false };
        self.follow_older_leader(group);
        let me = Candidate::idle(rank, group, now.instant).with(candidacy, self.own.setback_at(), group);
        let others = self.others(group, now.instant);
        // A person who names a member has probably repaired it.
        self.own.has_standby = !group.is_appointed() && others.iter().any(|other| other.tier == Tier::Ready);
        let may_move = self.may_move(group, now.instant);
        match succession::lead(&me, &others) {
            Move::TakeTurn if may_move => {
                self.own.end_rest();
                return true;
            }
            Move::HandOver(_)
                if me.may_lead
                    && matches!(me.tier, Tier::Idle | Tier::Checked)
                    && self.own.is_new_leader(now.instant) => {}
            Move::HandOver(heir) if may_move => {
                info!(reason = candidacy.reason, "another member can do the work, so this one hands over");
                if matches!(me.tier, Tier::Idle | Tier::Checked) {
                    self.own.lapse(now.instant);
                }
                self.hand_over(heir, group, now);
                return true;
            }
            _ => {}
        }
        let leader = group.leader().map(|leader| leader.id);
        let is_pinned = leader.is_some_and(|leader| self.watch.strain.pins(leader, now.instant));
        let is_held_back = is_pinned
            || candidacy.record.is_exhausted()
            || now.instant < candidacy.record.waits(self.own.setback_at()).hold;
        let willingness = succession::willingness(&me, is_held_back, leader, &others);
        let willingness = if self.is_loading { willingness.min(Willingness::FillsVacancy) } else { willingness };
        let may_work = match me.tier {
            Tier::Barred | Tier::Resting | Tier::Due => false,
            // Work that runs already goes on until the handover.
            Tier::Unfit => guards.is_held(),
            Tier::Idle | Tier::Checked | Tier::Ready => true,
        };
        group.steer(willingness, may_work, now)
    }

    /// Without fixed voters the lead ignores the work, but a slow member still makes way for a better one.
    fn steer_by_fitness(&mut self, group: &mut Group, now: Now) -> bool {
        let Some(rank) = group.rank().filter(|rank| group.fitness_of(rank.peer) == Fitness::Slow) else {
            return group.steer(Willingness::Preempts, true, now);
        };
        let me = Candidate::idle(rank, group, now.instant);
        let partners = group.partners();
        let ranks = group.roster().map(|member| member.rank).filter(|rank| partners.contains(&rank.peer));
        let others: Vec<_> = ranks.map(|rank| Candidate::idle(rank, group, now.instant)).collect();
        if self.may_move(group, now.instant)
            && let Move::HandOver(heir) = succession::lead(&me, &others)
        {
            self.hand_over(heir, group, now);
            return true;
        }
        group.steer(succession::willingness(&me, false, group.leader().map(|it| it.id), &others), true, now)
    }

    /// Keeps the lead and the lease away from an observer. Returns true if this has given the group something to do.
    ///
    /// It announces no candidacy, or version 0.1.2 would report it as a spare that lacks `--locks`.
    fn observe(&mut self, group: &mut Group, now: Now) -> bool {
        self.peers.expire(&group.history().log().voters(), now.instant);
        // It comes to lead when it is alone, or when everybody has passed.
        if self.may_move(group, now.instant)
            && let Some(heir) = succession::best_heir(&self.others(group, now.instant))
        {
            self.hand_over(heir.rank.peer, group, now);
            return true;
        }
        group.steer(Willingness::Passes, false, now)
    }

    fn may_move(&self, group: &Group, now: Instant) -> bool {
        group.believes_to_lead() && !group.is_releasing() && self.retry_at <= Some(now)
    }

    fn hand_over(&mut self, heir: PeerId, group: &mut Group, now: Now) {
        self.retry_at = Some(now.instant + group.patience().min(own::GRACE));
        if group.should_yield_to(heir, now.instant) {
            warn!("this member's disk or link stays slow, so it hands the lead to {}", group.name_of(heir));
        }
        group.hand_over(heir, now);
    }

    /// Steps down without a named heir. A job is not stopped for a successor that could only hand it back.
    fn step_aside(&mut self, group: &mut Group, now: Now) -> Result<(), StepDownError> {
        let others = self.others(group, now.instant);
        let Some(heir) = succession::best_heir(&others).filter(|_| group.believes_to_lead()) else {
            return match self.peers.contacts().iter().find(|peer| group.believes_to_lead() && group.is_observer(**peer))
            {
                Some(observer) => Err(StepDownError::Barred(group.name_of(*observer), OBSERVES.into())),
                None => group.step_down(None, now),
            };
        };
        let has_job = self.announced.as_ref().is_some_and(|(own, _)| own.program.is_some());
        match self.peers.get(heir.rank.peer).map(|heard| &heard.candidacy) {
            Some(Candidacy { name, machine, .. }) if !may_lead(*machine, group) => {
                Err(StepDownError::Barred(name.clone(), LACKS_LOCKS.into()))
            }
            Some(Candidacy { name, tier: Tier::Barred | Tier::Resting | Tier::Due, reason, .. }) => {
                Err(StepDownError::Barred(name.clone(), reason.clone().unwrap_or_default()))
            }
            Some(Candidacy { name, tier: Tier::Idle | Tier::Checked, .. })
                if has_job && others.iter().all(|other| other.tier != Tier::Unfit) =>
            {
                Err(StepDownError::Barred(name.clone(), "it has no job, and no other member can run it".into()))
            }
            _ => {
                group.step_aside(heir.rank.peer, now);
                Ok(())
            }
        }
    }

    fn announce(&mut self, candidacy: Candidacy, group: &Group, outbox: &mut Outbox, now: Instant) {
        let interval = overlay::stretch(REFRESH, self.peers.contacts().len());
        let is_due = self.announced.as_ref().is_none_or(|(last, at)| *last != candidacy || *at + interval <= now);
        let mut to = std::mem::take(&mut self.unaware);
        let is_resting = |it: &Candidacy| matches!(it.tier, Tier::Resting | Tier::Due);
        if is_resting(&candidacy) && !self.announced.as_ref().is_some_and(|(last, _)| is_resting(last)) {
            warn!("{}", text::escape(&MemberWork::from(&candidacy).to_string()));
        }
        if is_due {
            self.peers.expire(&group.history().log().voters(), now);
            to = self.peers.contacts().iter().copied().collect();
            self.announced = Some((candidacy.clone(), now));
        }
        envelope::send(to, TAG_WORK, &Message::Candidacy(candidacy, now - self.own.setback_at()), outbox);
    }

    fn review_watch(&mut self, group: &Group, now: Instant) {
        let own = self.announced.as_ref().map(|(own, _)| own);
        let theirs = |id| self.peers.get(id).map(|heard| &heard.candidacy);
        let leader = group.leader().and_then(|leader| if leader.me { own } else { theirs(leader.id) });
        let is_expected = own.into_iter().chain(self.peers.candidacies()).any(|it| it.expects_work)
            || self.peers.absent_workers().next().is_some();
        self.watch.review(leader, is_expected, group, now);
        let failures = own.into_iter().chain(self.peers.candidacies()).map(|it| u32::from(it.record.failures));
        self.streak.review(leader, failures.sum(), now);
        if leader.is_some_and(Candidacy::is_running) {
            self.own.handle_work_seen();
        }
    }

    /// A member of version 0.1.1 announces nothing. It counts as ready until it gives up the lead, unless it had to.
    fn follow_older_leader(&mut self, group: &Group) {
        let Some(leader) = group.leader().map(|leader| leader.id).filter(|id| Some(*id) != self.last_leader) else {
            return;
        };
        self.peers.note_stepped_down(leader, false);
        if let Some(former) = self.last_leader.replace(leader).filter(|former| group.is_older(*former)) {
            let rank = |peer| group.roster().map(|member| member.rank).find(|rank| rank.peer == peer);
            let can_work = self.candidacy_of(leader, group).is_none_or(|it| it.tier == Tier::Ready);
            self.peers.note_stepped_down(former, !can_work || rank(leader) < rank(former));
        }
    }

    fn others(&self, group: &Group, now: Instant) -> Vec<Candidate> {
        let other = |Listed { rank, .. }: Listed<'_>| {
            let idle = Candidate::idle(rank, group, now);
            let mut other = match self.peers.get(rank.peer) {
                Some(heard) => idle.with(&heard.candidacy, heard.setback_at, group),
                None => {
                    let is_ready = group.is_older(rank.peer) && !self.peers.has_stepped_down(rank.peer);
                    let tier = if is_ready { Tier::Ready } else { Tier::Idle };
                    Candidate { tier, may_lead: idle.may_lead && may_lead(None, group), ..idle }
                }
            };
            other.is_faster &= !self.watch.strain.excuses(group.me().id);
            other.suspect_since = other.suspect_since.or(group.is_crash_looping(rank.peer, now).then_some(now));
            other
        };
        // A member of another history would hand the lead straight back, so the merge has to finish first.
        let is_here = |peer| !group.history().log().is_elsewhere(peer);
        let is_candidate = |peer| self.peers.contacts().contains(&peer) && !group.is_observer(peer) && is_here(peer);
        group.roster().filter(|member| is_candidate(member.rank.peer)).map(other).collect()
    }

    fn candidacy_of(&self, peer: PeerId, group: &Group) -> Option<&Candidacy> {
        if peer == group.me().id {
            return self.announced.as_ref().map(|(own, _)| own);
        }
        self.peers.get(peer).map(|heard| &heard.candidacy)
    }

    fn leaders_candidacy(&self, group: &Group) -> Option<&Candidacy> {
        self.candidacy_of(group.leader()?.id, group)
    }
}
