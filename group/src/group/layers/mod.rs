//! The features that rest on the envelope between members. Each is a state machine above the roster and the history.

mod barriers;
mod checkup;
mod damping;
mod doubts;
mod forming;
mod handover;
mod integrity;
mod lag;
mod pre_vote;
mod recovery;
mod reports;
mod survey;
mod suspension;
mod versions;

use std::time::{Duration, Instant};

use election::Willingness;
use history::{Ballot, Earliest as _, FlowMessage, LogMessage};
use overlay::{FANOUT, MAX_PATIENCE, PeerId, PeerInfo, Unreachable};

use self::barriers::Barriers;
use self::checkup::Checkup;
use self::damping::Damping;
use self::doubts::Doubts;
use self::forming::Forming;
pub(super) use self::handover::Cause;
use self::handover::Handover;
use self::lag::Lag;
use self::pre_vote::PreVote;
pub use self::recovery::Recovered;
use self::recovery::Recovery;
use self::survey::Survey;
use self::suspension::Suspension;
pub(super) use self::versions::VERSION;
use self::versions::Versions;
use super::context::Context;
use super::members::Members;
use super::settings::Settings;
use crate::delay::Delay;
use crate::envelope::{EXTENSIONS, Envelope, NETWORKS};
use crate::extension::Extension;
use crate::fitness::Fitness;
use crate::lease::{self, Action, Leasing, Record, Wish};
use crate::message::Message;
use crate::service::Tags;

#[derive(Clone, Debug)]
pub(super) struct Layers {
    pub(super) versions: Versions,
    pub(super) recovery: Recovery,
    pub(super) leasing: Leasing,
    pub(super) survey: Survey,
    pub(super) pre_vote: PreVote,
    pub(super) suspension: Suspension,
    pub(super) damping: Damping,
    pub(super) handover: Handover,
    pub(super) barriers: Barriers,
    pub(super) lag: Lag,
    pub(super) checkup: Checkup,
    forming: Forming,
    doubts: Doubts,
    /// True once this member was current while every seat was filled. It is no missing voter's replacement then.
    pub(super) has_seen_all_voters: bool,
    /// How far the application wants this member to lead, and what the election was last told.
    pub(super) willingness: Willingness,
    told: Willingness,
    /// True while this member may lead the log, but must not do a leader's work.
    pub(super) withholds_lease: bool,
    /// True while a higher layer has something to log before this member hands over.
    pub(super) delays_handover: bool,
    /// The time that an answer may take: the timeout, or more over slow links.
    pub(super) patience: Duration,
    /// The configured timeout, which is the patience over fast links.
    pub(super) timeout: Duration,
}

impl Layers {
    pub(super) fn new(&Settings { ref me, heartbeat, timeout, seed, .. }: &Settings, tags: Tags, now: Instant) -> Self {
        let (versions, recovery, mut survey, pre_vote, damping, handover): (_, _, Survey, _, _, _) = Default::default();
        let (leasing, barriers) = (Leasing::new(me.id, heartbeat, timeout), Barriers::new(seed, timeout));
        survey.handle_tags(me.id, tags);
        Self {
            versions,
            recovery,
            leasing,
            survey,
            pre_vote,
            suspension: Suspension::new(timeout, now),
            damping,
            handover,
            barriers,
            lag: Lag::new(timeout),
            checkup: Checkup::new(timeout, now),
            forming: Forming::default(),
            doubts: Doubts::default(),
            has_seen_all_voters: false,
            willingness: Willingness::default(),
            told: Willingness::default(),
            withholds_lease: false,
            delays_handover: false,
            patience: timeout,
            timeout,
        }
    }

    /// Sends the hello, and what follows it.
    pub(super) fn greet(&self, peer: PeerId, members: &Members, cx: &mut Context) {
        self.versions.greet(peer, &mut cx.outbox);
        self.recovery.greet(peer, members, cx);
        self.survey.greet(peer, members, cx);
        if self.versions.supports(peer, EXTENSIONS) {
            cx.outbox.extend(Extension::Contact(peer));
        }
    }

    pub(super) fn handle_reachable(&mut self, peer: &PeerInfo, members: &Members, cx: &mut Context) {
        self.damping.handle_reachable(peer, cx.now.instant);
        self.suspension.handle_reachable(peer.id, cx.now.instant);
        self.greet(peer.id, members, cx);
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable, cx: &mut Context) {
        self.versions.handle_unreachable(peer);
        cx.timeline.forget_features(peer);
        cx.outbox.extend(Extension::Lost(peer));
        self.recovery.handle_unreachable(peer, cx);
        self.pre_vote.handle_unreachable(peer);
        self.survey.handle_unreachable(peer);
        self.damping.handle_unreachable(peer, why, cx.now.instant);
        self.handover.handle_unreachable(peer);
        self.checkup.handle_unreachable(peer);
        self.doubts.handle_unreachable(peer);
    }

    /// Notes that this process was paused until now.
    pub(super) fn handle_resumed(&mut self, now: Instant) {
        self.lag.lose_touch();
        self.checkup.handle_resumed(now);
    }

    pub(super) fn handle_envelope(
        &mut self,
        from: PeerId,
        envelope: Envelope,
        members: &mut Members,
        cx: &mut Context,
    ) {
        match envelope {
            Envelope::Hello(hello) => {
                cx.timeline.note_features(from, hello.features);
                if self.versions.handle_hello(from, &hello) {
                    self.greet(from, members, cx);
                }
            }
            Envelope::Disk(report) => self.recovery.handle_report(from, report, cx),
            Envelope::Flow(message) => {
                if let FlowMessage::Progress { decided, .. } = message {
                    self.lag.handle_progress(from, decided, cx.now.instant);
                }
                cx.timeline.history_mut().handle_flow_message(from, message, cx.now.instant);
            }
            Envelope::Voters(names) => members.remember_names(names),
            Envelope::Offers(offers) => cx.timeline.history_mut().handle_offers(offers, cx.now.instant),
            Envelope::Renewal(renewal) => {
                if let Some((decided, _)) = renewal.noted.filter(|_| members.election().leader() == Some(from)) {
                    self.lag.handle_length(renewal.ballot, decided, cx.now.instant);
                }
                // A voter in doubt may have forgotten its promise to this leader's successor.
                let log = cx.timeline.history().log();
                if log.doubt_of(log.me()).is_none() && self.leasing.handle_renewal(from, renewal, log) {
                    cx.outbox.send(from, Message::Envelope(Envelope::Grant(renewal.ballot, renewal.round)));
                }
            }
            Envelope::Grant(ballot, round) => {
                self.leasing.handle_grant(from, (ballot, round), cx.timeline.history().log(), cx.now.instant);
            }
            Envelope::Condition(condition) => self.survey.handle(from, condition, members, cx),
            Envelope::Tags(tags) => self.survey.handle_tags(from, tags),
            Envelope::Appointment => {
                self.handover.handle_appointment(from, members);
                self.update_willingness(members, cx.now.instant);
            }
            Envelope::Barrier(number) => self.barriers.handle_request(from, number),
            Envelope::BarrierAt(number, index) => {
                self.barriers.handle_answer(from, number, index, cx.timeline.history().log())
            }
            Envelope::Vitals(vitals) => self.checkup.reports.handle_vitals(from, vitals, cx.now.instant),
            Envelope::Probe(probe) => {
                if let Some(answer) = self.checkup.links.handle_probe(from, probe, cx.now.instant) {
                    cx.outbox.send(from, Message::Envelope(Envelope::Probe(answer)));
                }
            }
            Envelope::Doubt(report) => self.doubts.handle_report(from, report, cx),
            // The engine gives these to other parts.
            Envelope::Private(..)
            | Envelope::CompactLearn(_)
            | Envelope::Stance(..)
            | Envelope::Levels(_)
            | Envelope::Counts(_)
            | Envelope::Testimony(_) => {}
        }
    }

    /// Looks at a message on its way to the log.
    pub(super) fn observe(&mut self, from: PeerId, message: &LogMessage<PeerId>, members: &Members, cx: &Context) {
        match message {
            LogMessage::Accepted { ballot, .. } if !self.versions.supports(from, NETWORKS) => {
                self.leasing.handle_base_vote(from, *ballot, cx.timeline.history().log());
            }
            LogMessage::Beat(beat) if members.election().leader() == Some(from) => {
                self.lag.handle_length(beat.ballot, beat.decided, cx.now.instant);
            }
            _ => {}
        }
    }

    /// Tells the election how far this member wants to lead. One that a person has appointed takes its turn in any case.
    pub(super) fn update_willingness(&mut self, members: &mut Members, now: Instant) {
        let least = if self.handover.is_appointed() { Willingness::FillsVacancy } else { Willingness::Passes };
        let is_fit = self.checkup.own.fitness == Fitness::Fit;
        let most = if is_fit { Willingness::Preempts } else { Willingness::FillsVacancy };
        let willingness = self.willingness.clamp(least, most);
        if std::mem::replace(&mut self.told, willingness) != willingness {
            members.election_mut().handle_willingness(willingness, now);
        }
    }

    /// Tells the election how much silence to tolerate, given the number of this member's links.
    pub(super) fn update_election_timeout(&mut self, links: usize, members: &mut Members, now: Instant) {
        let size = members.roster().map_or(0, |roster| roster.members().count());
        let is_forming = self.forming.review(links, size, now);
        let silence = if is_forming { self.timeout * MAX_PATIENCE } else { self.patience };
        // A busy leader of many that stepped down for being late would only add an election to its load.
        members.election_mut().set_max_delay(if size > FANOUT { silence } else { self.timeout });
        members.election_mut().handle_patience(silence, now);
    }

    /// Passes a message to the election. A request to yield is dropped while its sender is damped or passed
    /// over, and otherwise waits for [`update_leadership`](Self::update_leadership).
    pub(super) fn handle_election(
        &mut self,
        from: PeerId,
        message: election::Message<PeerId>,
        members: &mut Members,
        now: Instant,
    ) {
        let election = members.election_mut();
        match message {
            election::Message::Election { take_over: true, rank }
                if election.is_leader() && Some(rank) > election.rank() =>
            {
                if self.delay_of(from, now).is_none() {
                    self.begin_handover(Cause::Outranked(from, message), now);
                }
            }
            _ => election.handle_message(from, message, now),
        }
    }

    /// Returns why this member, as the leader, does not yield to a peer.
    pub(super) fn delay_of(&self, peer: PeerId, now: Instant) -> Option<Delay> {
        let reason = "a person has chosen another leader, so it waits for a vacancy or for `step-down`";
        Delay::longest([Delay::as_long_as(self.handover.was_passed_over(peer), reason), self.damping.delay(peer, now)])
    }

    /// Gives up the lead, if this peer has it, once its lease is released.
    pub(super) fn begin_handover(&mut self, cause: Cause, now: Instant) {
        self.handover.begin(cause, now + self.release_timeout(), now);
    }

    /// Returns how long a handover waits for the confirmation of the release. Behind a congested leader's backlog that
    /// takes longer than the successor would wait for the lease to expire.
    fn release_timeout(&self) -> Duration {
        if self.checkup.own.is_congested { Duration::ZERO } else { self.patience }
    }

    pub(super) fn review(&mut self, members: &mut Members, cx: &mut Context) {
        self.suspension.review(members, cx);
        let log = cx.timeline.history().log();
        self.lag.review(log, cx.now.instant);
        if !cx.timeline.has_quorum() {
            self.lag.lose_touch();
        }
        if !self.has_seen_all_voters && log.fixed_voters().is_some() {
            self.has_seen_all_voters = self.lag.is_current(log, cx.now.instant) && log.missing_voters().is_empty();
        }
        self.checkup.review(&self.lag, &self.versions, members, cx);
        self.recovery.review(&self.versions, members, cx);
    }

    /// Runs the pre-vote, takes or releases the lease, and serves reads. Returns the cause of a handover that may go
    /// ahead, now that the lease is released.
    pub(super) fn update_leadership(
        &mut self,
        record: Record,
        is_leaving: bool,
        members: &Members,
        cx: &mut Context,
    ) -> Option<Cause> {
        let log = cx.timeline.history_mut().log_mut();
        if log.fixed_voters().is_some() {
            log.set_wall_clock(Duration::from_millis(cx.now.wall.as_millis()));
        }
        let must_wait = self.suspension.awaits_answers(members, cx);
        self.pre_vote.review(must_wait, self.patience / 2, members, cx);
        self.doubts.review(&self.versions, members, cx);
        self.review_lease(record, is_leaving, members, cx);
        if self.leasing.is_new() {
            self.renew(record, members, cx);
            self.review_lease(record, is_leaving, members, cx);
        }
        while self.barriers.review(self.leasing.rounds(cx.timeline.history().log()), members, cx) {
            self.renew(record, members, cx);
        }
        let log = cx.timeline.history().log();
        let is_guarded = log.established().is_some() && self.leasing.is_guarded();
        let is_noting = cx.timeline.has_quorum() && (self.delays_handover || self.leasing.is_noting(log));
        self.handover.poll((is_guarded, is_noting), self.release_timeout(), members, cx.now.instant)
    }

    /// Does the work that is due. `is_heartbeat` is true if the election's timer has fired.
    pub(super) fn handle_timeout(&mut self, record: Record, is_heartbeat: bool, members: &Members, cx: &mut Context) {
        if is_heartbeat || self.leasing.is_due(cx.now.instant) {
            self.renew(record, members, cx);
        }
    }

    fn review_lease(&mut self, record: Record, is_leaving: bool, members: &Members, cx: &mut Context) {
        let releases = is_leaving || self.withholds_lease || self.handover.is_pending();
        let wish = Wish { releases, has_quorum: cx.timeline.has_quorum() };
        let (log, now) = (cx.timeline.history().log(), cx.now.instant);
        let (len, is_fenced) = (log.accepted_len() + 1, || cx.timeline.fence(members.meets_strangers()).is_some());
        match self.leasing.review(record, wish, is_fenced, log, now) {
            Some(Action::Note(note)) => {
                let body = overlay::encode(&note).expect("a length and an id fit a message");
                if cx.timeline.history_mut().note(lease::NOTE, body.into(), now) {
                    self.leasing.handle_noted(note, len);
                }
            }
            Some(Action::Resign) => cx.timeline.history_mut().log_mut().resign(now),
            None => {}
        }
    }

    fn renew(&mut self, record: Record, members: &Members, cx: &mut Context) {
        let log = cx.timeline.history().log();
        let mut voters = log.established().map(|_| log.voters()).unwrap_or_default();
        if let Some(renewal) = self.leasing.renew(record, &voters, log, cx.now.instant) {
            voters.retain(|voter| members.peers().reaches(*voter));
            cx.outbox.multicast(voters, Message::Envelope(Envelope::Renewal(renewal)));
        }
    }

    /// Returns the fencing token for a program's request. A leader without a quorum may have an unknown successor,
    /// and with fixed voters it needs the lease as well.
    pub(super) fn fence(&self, members: &Members, cx: &Context) -> Option<Ballot<PeerId>> {
        let log = cx.timeline.history().log();
        match log.fixed_voters() {
            Some(_) => self.leasing.lease_for_guards(log, cx.now.instant).map(|lease| lease.ballot),
            None => cx.timeline.fence(members.meets_strangers()),
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.recovery.poll_timeout().earliest(self.leasing.poll_timeout()).earliest(self.handover.poll_timeout())
    }
}
