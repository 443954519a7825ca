//! Keeps the group's work running on one healthy member, or else lets every member know why it does not run.
//!
//! Only the leader may work, for example by running the job of `run --on-leader`. But the election knows only ranks,
//! which go by priority and then by the order of joining. Suppose that host a ranks highest but has no job, that the
//! job of b keeps failing, and that c is healthy. By rank alone a would lead for good, and nothing would run. So the
//! members do the following:
//!
//! 1. Each judges its own fitness for the work from its checks and its record of failures (`own`, `record`).
//! 2. It announces the result as its *candidacy* (`candidacy`), and keeps those of the others (`peers`).
//! 3. It tells its election how much it wants the lead, and a leader that cannot work hands over to an *heir* that can
//!    (`succession`, `steering`). Here a hands over to c. A person can ask for a handover too (`step_down`).
//! 4. It watches whether the work runs (`watch`, `status`), keeps failing (`streak`) or slows its host down (`strain`).
//!
//! The lead follows the work only in a group with fixed voters, which is one that has an initial configuration. Its
//! observers keep the log but never work. Only the lease keeps work exclusive, so a lost or stale announcement costs
//! time and nothing else. `docs/decisions/023-candidates.md` has the reasons for this design, and
//! `docs/reference/work.md` the rules.

mod candidacy;
mod own;
mod peers;
mod record;
mod status;
mod steering;
mod step_down;
mod strain;
mod streak;
mod succession;
mod watch;

use std::time::{Duration, Instant};

use group::layer::{self, LayerInput};
use group::service::Machine;
use group::tags::TAG_WORK;
use group::{Group, Name, Now, text};
use overlay::{Incarnation, PeerId};
use tracing::warn;

pub use self::candidacy::shorten;
use self::candidacy::{Candidacy, Message};
use self::own::Own;
pub use self::own::WorkSetup;
use self::peers::{Heard, Peers, ago};
pub use self::record::Failure;
pub use self::status::{MemberWork, STALL_AFTER, WorkState, WorkStatus};
pub use self::streak::Streak;
use self::watch::Watch;
pub use crate::check::{CheckKind, CheckRun};
use crate::guards::{Guards, LeaseState};
use crate::output::{Outbox, Output, ServiceAction, ServiceAnswer};

const LOG_TARGET: &str = "member::work";

/// The time after which an unchanged candidacy is sent again, because a member that relays it may lose it.
const REFRESH: Duration = Duration::from_secs(5);

/// Reads any bytes as a peer's message, for a fuzzer.
pub fn fuzz(bytes: &[u8]) {
    if let Ok(Message::Candidacy(mut candidacy, _)) = overlay::decode(bytes).map(Message::bounded) {
        candidacy.record.fail(Failure::Vanished);
        MemberWork::from(&candidacy).to_string();
    }
}

/// All that one member knows and decides about the group's work.
#[derive(Clone, Debug)]
pub struct Work {
    own: Own,
    peers: Peers,
    announced: Option<Announcement>,
    /// The peers that have come into reach since the last announcement, and so still need it.
    new_contacts: Vec<PeerId>,
    /// The successor that a person has named at another member. The next poll acts on it.
    requested_heir: Option<Name>,
    /// The request that is answered when this member's finished job may run again.
    awaiting_rerun: Option<u64>,
    /// The time before which a handover that has failed is not tried again.
    retry_at: Option<Instant>,
    /// True while this member's copy of the keys and locks is behind. As the leader it could renew no lock, so it
    /// displaces no leader.
    pub is_loading: bool,
    watch: Watch,
    streak: Streak,
    wake_at: Option<Instant>,
}

/// This member's candidacy as it was last sent to everybody.
#[derive(Clone, Debug)]
struct Announcement {
    candidacy: Candidacy,
    sent_at: Instant,
}

impl Work {
    /// `seed` is a random number that identifies this process, and `stopping` is the time that its work may take to
    /// stop.
    pub fn new(setup: WorkSetup, seed: u64, machine: Option<Machine>, stopping: Duration, now: Instant) -> Self {
        Self {
            own: Own::new(setup, seed, machine, stopping, now),
            peers: Peers::default(),
            announced: None,
            new_contacts: Vec::new(),
            requested_heir: None,
            awaiting_rerun: None,
            retry_at: None,
            is_loading: false,
            watch: Watch::default(),
            streak: Streak::default(),
            wake_at: None,
        }
    }

    /// Takes a peer's arrival, loss or message. Returns true if it was a message about work, which no other part needs.
    pub fn handle_input(&mut self, input: &LayerInput, outbox: &mut Outbox, now: Instant) -> bool {
        match input {
            LayerInput::Contact(peer) => {
                self.peers.handle_contact(*peer);
                // The first announcement goes to all contacts anyway.
                if self.announced.is_some() {
                    self.new_contacts.push(*peer);
                }
            }
            LayerInput::Lost(peer) => self.peers.handle_lost(*peer, now),
            _ => {}
        }
        let Some((from, message)) = layer::read::<Message>(input, TAG_WORK) else { return false };
        match message.bounded() {
            Message::Candidacy(candidacy, age) => {
                let heard = Heard { candidacy, setback_at: ago(age, now) };
                if let Some(recall) = self.peers.handle_candidacy(from, heard, now) {
                    layer::send(vec![from], TAG_WORK, &recall, outbox);
                }
            }
            // A peer remembers the record of this member's earlier process, and its age is that of the last setback,
            // such as a failure. A member that restarts long after that begins with a clean record.
            Message::Recall(_, age) if age >= record::FORGET_AFTER => {}
            Message::Recall(record, age) => self.own.recall(record, ago(age, now)),
            Message::StepDown(heir) => self.requested_heir = Some(heir),
        }
        true
    }

    /// Notes that the application has dropped a guard, and whether its work has failed.
    pub fn handle_guard_dropped(&mut self, lease: LeaseState, failure: Option<Failure>, now: Instant) {
        self.own.handle_guard_dropped(lease, failure, now);
    }

    /// Takes the result of one run of the operator's check of this host or of its running job.
    pub fn handle_check(&mut self, run: CheckRun, result: Result<(), String>, now: Instant) {
        match run.kind {
            CheckKind::Host => self.own.handle_host_check(run, result, now),
            CheckKind::Job => self.own.handle_job_check(run, result, now),
        }
    }

    /// Bars this member from work for a reason that no check shows, such as a job that cannot be killed, or lifts that.
    pub fn set_obstruction(&mut self, reason: Option<String>) {
        self.own.obstruction = reason;
    }

    /// Notes that this member's job has ended with success, and should not start again by itself.
    pub fn finish_job(&mut self, request: u64) {
        self.own.has_finished = true;
        self.awaiting_rerun = Some(request);
    }

    /// Announces a last candidacy ahead of the goodbye, so that the others remember this member's final record.
    pub fn leave(&mut self, guards: &Guards, group: &Group, outbox: &mut Outbox, now: Instant) {
        self.own.leave(now);
        if self.announced.is_some() {
            self.announce(self.own.candidacy(guards, group, now), group, outbox, now);
        }
    }

    /// Returns true if a poll would change nothing. That is so in a plain chat, where nobody has ever had work, for as
    /// long as this member stays fit and neither gains nor loses the lead.
    pub fn is_idle(&self, guards: &Guards, group: &Group) -> bool {
        let is_plain_chat = group.initial_config().is_none() && !guards.is_requested() && self.peers.are_unheard();
        is_plain_chat
            && self.wake_at.is_none()
            && self.own.is_idle(group)
            && !group.has_unexplained_handover()
            && Self::is_steered_as_fit(group)
    }

    /// Judges this member, steers the lead, and tells the others. Returns true if that has changed anything.
    ///
    /// It returns as soon as the steering has acted, because the candidacy may then be out of date. The caller polls
    /// again.
    pub fn poll(&mut self, guards: &Guards, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        self.own.review(guards, group, now);
        if !self.own.has_finished {
            outbox.extend(self.awaiting_rerun.take().map(|request| Output::Answer(request, ServiceAnswer::RerunJob)));
        }
        // A candidacy is sent ahead of the handover that it causes, so the latest one has the reason.
        group.explain_handover(|former| Some(self.peers.last_of(former)?.trouble()?.to_owned()));
        outbox.extend(self.own.poll_check(now.instant).map(|run| Output::App(ServiceAction::Check(run))));
        self.wake_at = self.own.next_change(now.instant);

        let has_fixed_voters = group.initial_config().is_some();
        let has_acted = !has_fixed_voters && self.steer_by_fitness(group, now);
        if has_acted {
            return true;
        }
        if group.is_observer(group.me().id) {
            let has_acted = self.steer_as_observer(group, now);
            if has_acted {
                return true;
            }
        } else if has_fixed_voters || self.own.has_ever_worked() {
            // Without fixed voters a candidacy is only a report, so the members of a plain chat send none.
            let candidacy = self.own.candidacy(guards, group, now.instant);
            let has_acted = has_fixed_voters
                && (self.serve_step_down(group, outbox, now) || self.steer(&candidacy, guards, group, now));
            if has_acted {
                return true;
            }
            self.announce(candidacy, group, outbox, now.instant);
        }
        self.review_watch(group, now.instant);
        !outbox.is_empty()
    }

    /// Returns when the work must be reviewed again, as the last poll has worked that out.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.wake_at
    }

    /// Returns true while the leader is known to wait for its work to stop.
    pub fn is_leader_releasing(&self, group: &Group) -> bool {
        group.is_releasing() || self.leaders_candidacy(group).is_some_and(|leader| leader.is_releasing)
    }

    /// Returns the leader's name if it is known to keep the lead because it is not permitted to stop its job.
    pub fn unstoppable_leader(&self, group: &Group) -> Option<Name> {
        let leader = group.leader()?;
        let is_unstoppable = if leader.me {
            group.has_unstoppable_work()
        } else {
            self.leaders_candidacy(group).is_some_and(Candidacy::is_unstoppable)
        };
        is_unstoppable.then(|| leader.name.clone())
    }

    /// Returns the work's failures in a row, on whichever hosts.
    pub fn streak(&self) -> &Streak {
        &self.streak
    }

    /// Returns why its host check bars this member, if it does.
    pub(crate) fn host_objection(&self) -> Option<String> {
        self.own.host_objection()
    }

    /// Returns the kind of state machine that a member has announced, if any.
    pub(crate) fn machine_of(&self, peer: PeerId, group: &Group) -> Option<Machine> {
        self.candidacy_of(peer, group)?.machine
    }

    /// Returns the state machines that the other members have announced.
    pub(crate) fn machines(&self) -> impl Iterator<Item = Machine> {
        self.peers.candidacies().filter_map(|candidacy| candidacy.machine)
    }

    /// Returns the members with a data directory whose candidacy is known.
    pub(crate) fn with_disks(&self, group: &Group) -> impl Iterator<Item = PeerId> {
        // The leader's list of members tells the processes of one member apart by their incarnations. A member that
        // stores its identity nowhere has a single incarnation, which follows from its id.
        let with_disks = group.roster().filter(|member| member.incarnation != Incarnation::only(member.rank.peer));
        with_disks.map(|member| member.rank.peer).filter(|peer| self.candidacy_of(*peer, group).is_some())
    }

    /// Returns who does the work, or why nobody does.
    pub fn status(&self, group: &Group, now: Instant) -> WorkStatus {
        let candidacies = group.roster().filter_map(|member| self.candidacy_of(member.rank.peer, group));
        self.watch.status(candidacies, self.peers.absent_workers(), self.leaders_candidacy(group), group, now)
    }

    /// Sends the candidacy to all contacts if it has changed or is due again, and otherwise only to the new ones.
    fn announce(&mut self, candidacy: Candidacy, group: &Group, outbox: &mut Outbox, now: Instant) {
        // A member rests after repeated failures. The warning is given only when a rest begins.
        if candidacy.tier.is_resting() && !self.own_candidacy().is_some_and(|last| last.tier.is_resting()) {
            warn!(target: LOG_TARGET, "{}", text::escape(&MemberWork::from(&candidacy).to_string()));
        }

        // Everybody sends to everybody, so the interval grows with the group to keep each member's traffic flat.
        let interval = overlay::stretch(REFRESH, self.peers.contacts().len());
        let is_due = self.announced.as_ref().is_none_or(|it| it.candidacy != candidacy || it.sent_at + interval <= now);
        let mut recipients = std::mem::take(&mut self.new_contacts);
        if is_due {
            self.peers.expire(&group.history().log().voters(), now);
            recipients = self.peers.contacts().iter().copied().collect();
            self.announced = Some(Announcement { candidacy: candidacy.clone(), sent_at: now });
        }
        layer::send(recipients, TAG_WORK, &Message::Candidacy(candidacy, now - self.own.setback_at()), outbox);
    }

    /// Shows the latest candidacies to the parts that follow whether the work runs.
    fn review_watch(&mut self, group: &Group, now: Instant) {
        let own = self.announced.as_ref().map(|announced| &announced.candidacy);
        let of_peer = |id| self.peers.get(id).map(|heard| &heard.candidacy);
        let leader = group.leader().and_then(|leader| if leader.me { own } else { of_peer(leader.id) });
        let everybody = || own.into_iter().chain(self.peers.candidacies());
        // Absent members count too, or the loss of the only host with a job would not show as a stall of the work.
        let is_expected = everybody().any(|member| member.expects_work) || self.peers.absent_workers().next().is_some();
        self.watch.review(leader, is_expected, group, now);
        self.streak.review(leader, everybody(), now);
        if leader.is_some_and(Candidacy::is_running) {
            self.own.handle_work_seen();
        }
    }

    /// Returns this member's candidacy as the others know it.
    fn own_candidacy(&self) -> Option<&Candidacy> {
        self.announced.as_ref().map(|announced| &announced.candidacy)
    }

    fn candidacy_of(&self, peer: PeerId, group: &Group) -> Option<&Candidacy> {
        if peer == group.me().id {
            return self.own_candidacy();
        }
        self.peers.get(peer).map(|heard| &heard.candidacy)
    }

    fn leaders_candidacy(&self, group: &Group) -> Option<&Candidacy> {
        self.candidacy_of(group.leader()?.id, group)
    }
}
