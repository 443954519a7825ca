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
mod steering;
mod strain;
mod streak;
mod succession;
mod watch;

use std::time::{Duration, Instant};

use group::extension::Extension;
use group::service::Machine;
use group::{Group, Name, Now, text};
use overlay::{Incarnation, PeerId};
use tracing::warn;

pub(crate) use self::candidacy::shorten;
use self::candidacy::{Candidacy, Message, Tier};
use self::own::Own;
pub use self::own::WorkSetup;
use self::peers::{Heard, Peers, ago};
pub use self::record::Failure;
pub use self::status::{MemberWork, STALL_AFTER, WorkState, WorkStatus};
pub(crate) use self::streak::Streak;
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
        self.streak.review(leader, own.into_iter().chain(self.peers.candidacies()), now);
        if leader.is_some_and(Candidacy::is_running) {
            self.own.handle_work_seen();
        }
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
