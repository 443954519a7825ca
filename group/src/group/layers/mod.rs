//! The protocols that a member runs on top of the election and the log, and the wiring between them.
//!
//! The election picks a leader by rank, and the log confirms entries. That alone would let host a lead although its
//! disk hangs, or start a job that the former leader b is still running. Each *layer* solves one such problem. The
//! layers of different members talk in *envelopes*: the messages that were added after the base protocol was frozen,
//! and which an older member simply drops.
//!
//! | layer | what it does |
//! | --- | --- |
//! | [`versions`] | learns the version and the roles of each peer |
//! | [`observers`] | remembers which peers never become voters, even while they are away |
//! | [`survey`] | exchanges addresses, network symptoms and tags |
//! | [`recovery`] | brings back chat messages and votes from the members' disks |
//! | [`doubts`] | spreads the news that a voter's disk may have lost writes |
//! | [`suspension`] | stops the work of a member that another voter refuses as removed |
//! | [`pre_vote`] | keeps a leader that is cut off from raising a *ballot*, the Paxos proposal number |
//! | [`Leasing`] | keeps the *lease*, the leader's time-limited permission to work, which a majority must renew |
//! | [`barriers`] | makes reads linearizable |
//! | [`handover`] | gives up the lead only after the work has stopped |
//! | [`damping`], [`forming`] | avoid changes of leader during a crash loop, and while a large group starts |
//! | [`seats`] | gives a server its place among the fixed voters back |
//! | [`checkup`] | judges whether this member is fit to lead, with [`lag`], [`integrity`] and [`reports`] |
//!
//! [`Layers`] passes each input to the layers that it concerns, and carries out what the lease asks of the log. Some
//! rules apply only in a group whose voters were fixed with `--voters`. Once a quorum has promised its ballot, a leader
//! notes its lease in the log. A later note can release the lease, which spares the successor the wait for it, once the
//! application has dropped the guards that it holds while it works.

mod barriers;
mod checkup;
mod damping;
mod doubts;
mod forming;
mod handover;
mod integrity;
mod lag;
mod observers;
mod pre_vote;
mod recovery;
mod reports;
mod seats;
mod survey;
mod suspension;
mod versions;

use std::time::{Duration, Instant};

use election::Willingness;
use history::{Ballot, Earliest as _, FlowMessage, LogMessage};
use overlay::{FANOUT, MAX_TIMEOUT_FACTOR, PeerId, PeerInfo, Unreachable};

use self::barriers::Barriers;
use self::checkup::Checkup;
use self::damping::Damping;
use self::doubts::Doubts;
use self::forming::Forming;
pub(super) use self::handover::Cause;
use self::handover::{Handover, Release};
use self::lag::Lag;
pub(super) use self::observers::Observers;
use self::pre_vote::PreVote;
pub use self::recovery::Recovered;
use self::recovery::Recovery;
use self::seats::{SeatWish, Seats};
use self::survey::Survey;
use self::suspension::Suspension;
use self::versions::Versions;
pub(super) use self::versions::{UPGRADE_ADVICE, VERSION, is_outdated, level_of};
use super::context::Context;
use super::members::Members;
use super::settings::Settings;
use crate::delay::Delay;
use crate::envelope::{Envelope, OBSERVER};
use crate::fitness::Fitness;
use crate::layer::LayerInput;
use crate::lease::{self, Action, Leasing, Record, Renewal, Wish};
use crate::message::Message;
use crate::service::{Stoppability, Tags};

/// The state of all layers of one member.
#[derive(Clone, Debug)]
pub(super) struct Layers {
    pub(super) versions: Versions,
    pub(super) observers: Observers,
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
    pub(super) seats: Seats,
    forming: Forming,
    doubts: Doubts,
    /// True once this member has been up to date while no fixed voter was missing. It cannot have been started to
    /// replace a missing voter then. So it may report itself ready, which lets a rollout go on to the next host,
    /// without becoming a voter.
    pub(super) has_seen_all_voters: bool,
    /// How far the application wants this member to lead: it passes its turn on, fills only a vacancy, or also preempts
    /// a leader of lower rank.
    pub(super) willingness: Willingness,
    /// The willingness that the election was last told.
    told_willingness: Willingness,
    /// True while this member may lead the log, but must not do a leader's work.
    pub(super) withholds_lease: bool,
    /// Whether the application is permitted to stop its work.
    pub(super) stoppability: Stoppability,
    /// True while a higher layer has something to log before this member hands over.
    pub(super) delays_handover: bool,
    /// The time that an answer may take: the timeout, or more over slow links.
    pub(super) adaptive_timeout: Duration,
    /// The configured timeout. Over fast links, the adaptive timeout equals it.
    pub(super) timeout: Duration,
}

/// Whether this member means to stay in the group. One that leaves releases its lease.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Intent {
    Stay,
    Leave,
}

impl Layers {
    pub(super) fn new(settings: &Settings, tags: Tags, now: Instant) -> Self {
        let timeout = settings.timeout;
        let mut survey = Survey::default();
        survey.handle_tags(settings.me.id, tags);
        Self {
            versions: Versions::default(),
            observers: Observers::default(),
            recovery: Recovery::default(),
            leasing: Leasing::new(settings.me.id, settings.heartbeat, timeout),
            survey,
            pre_vote: PreVote::default(),
            suspension: Suspension::new(timeout, now),
            damping: Damping::default(),
            handover: Handover::default(),
            barriers: Barriers::new(settings.seed, timeout),
            lag: Lag::new(timeout),
            checkup: Checkup::new(timeout, now),
            seats: Seats::new(settings.me.id, now),
            forming: Forming::default(),
            doubts: Doubts::default(),
            has_seen_all_voters: false,
            willingness: Willingness::default(),
            told_willingness: Willingness::default(),
            withholds_lease: false,
            stoppability: Stoppability::default(),
            delays_handover: false,
            adaptive_timeout: timeout,
            timeout,
        }
    }

    /// Sends a peer the hello with this member's version, and then all that the layers tell a new contact.
    pub(super) fn greet(&self, peer: PeerId, members: &Members, cx: &mut Context) {
        self.versions.greet(peer, &mut cx.outbox);
        self.recovery.greet(peer, members, cx);
        self.survey.greet(peer, members, cx);
        // The crates above this one have envelopes too, and greet a peer once its version is known to fit.
        if self.versions.has_hello(peer) {
            cx.outbox.extend(LayerInput::Contact(peer));
        }
    }

    pub(super) fn handle_reachable(&mut self, peer: &PeerInfo, members: &Members, cx: &mut Context) {
        self.damping.handle_reachable(peer, cx.now.instant);
        self.suspension.handle_reachable(peer.id, cx.now.instant);
        self.greet(peer.id, members, cx);
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable, cx: &mut Context) {
        self.versions.handle_unreachable(peer);
        cx.outbox.extend(LayerInput::Lost(peer));
        self.recovery.handle_unreachable(peer, cx);
        self.pre_vote.handle_unreachable(peer);
        self.survey.handle_unreachable(peer);
        self.damping.handle_unreachable(peer, why, cx.now.instant);
        self.handover.handle_unreachable(peer);
        self.checkup.handle_unreachable(peer);
        self.doubts.handle_unreachable(peer);
        self.seats.handle_wish(peer, None, cx.now.instant);
    }

    /// Notes that this process was paused until this moment. The group may have gone on, and the disk is not to blame.
    pub(super) fn handle_resumed(&mut self, now: Instant) {
        self.lag.lose_touch();
        self.checkup.handle_resumed(now);
    }

    /// Passes an envelope to the layer that it is meant for.
    pub(super) fn handle_envelope(
        &mut self,
        from: PeerId,
        envelope: Envelope,
        members: &mut Members,
        cx: &mut Context,
    ) {
        match envelope {
            Envelope::Hello(hello) => {
                self.observers.handle_hello(from, hello.features & OBSERVER != 0, members.register());
                let needs_answer = self.versions.handle_hello(from, &hello);
                self.seats.handle_wish(from, SeatWish::of(hello.features), cx.now.instant);
                // Without fixed voters, a laptop leads like any member.
                if hello.features & OBSERVER != 0 && cx.timeline.history().log().fixed_voters().is_some() {
                    members.election_mut().set_observer(from);
                }
                if needs_answer {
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
            Envelope::Renewal(renewal) => self.handle_renewal(from, renewal, members, cx),
            Envelope::Grant(ballot, round) => {
                self.leasing.handle_grant(from, ballot, round, cx.timeline.history().log(), cx.now.instant);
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
            | Envelope::BootstrapState(..)
            | Envelope::Levels(_)
            | Envelope::Upgrade(_)
            | Envelope::Counts(_)
            | Envelope::Testimony(_) => {}
        }
    }

    /// Answers a leader that asks this voter to renew its lease.
    fn handle_renewal(&mut self, from: PeerId, renewal: Renewal, members: &Members, cx: &mut Context) {
        // A renewal overtakes the leader's queue of entries, so it shows how far this member is behind.
        let is_from_leader = members.election().leader() == Some(from);
        if is_from_leader && let Some((decided, _)) = renewal.noted {
            self.lag.handle_length(renewal.ballot, decided, cx.now.instant);
        }
        // A voter whose disk may have lost writes may have forgotten its promise to this leader's successor. Its grant
        // could then give both of them a lease.
        let log = cx.timeline.history().log();
        let is_granted = log.doubt_of(log.me()).is_none() && self.leasing.handle_renewal(from, renewal, log);
        if is_granted {
            cx.outbox.send(from, Message::Envelope(Envelope::Grant(renewal.ballot, renewal.round)));
        }
    }

    /// Lets the layers see a message that is on its way to the log.
    pub(super) fn observe(&mut self, from: PeerId, message: &LogMessage<PeerId>, members: &Members, cx: &Context) {
        if let LogMessage::Beat(beat) = message
            && members.election().leader() == Some(from)
        {
            self.lag.handle_length(beat.ballot, beat.decided, cx.now.instant);
        }
    }

    /// Tells the election how far this member wants to lead: as far as the application wishes, within two limits.
    pub(super) fn update_willingness(&mut self, members: &mut Members, now: Instant) {
        // A member that a person has appointed must not pass its turn on to another.
        let least = if self.handover.is_appointed() { Willingness::FillsVacancy } else { Willingness::Passes };
        // A member that is not known to be fit must not displace a leader, but is still better than no leader.
        let is_fit = self.checkup.own.fitness == Fitness::Fit;
        let most = if is_fit { Willingness::Preempts } else { Willingness::FillsVacancy };
        let willingness = self.willingness.clamp(least, most);
        if willingness != self.told_willingness {
            self.told_willingness = willingness;
            members.election_mut().handle_willingness(willingness, now);
        }
    }

    /// Tells the election how much silence to tolerate, given the number of this member's links. A group above `FANOUT`
    /// counts as large.
    pub(super) fn update_election_timeout(&mut self, links: usize, members: &mut Members, now: Instant) {
        let size = members.roster().map_or(0, |roster| roster.members().count());
        let is_forming = self.forming.review(links, size, now);
        let silence = if is_forming { self.timeout * MAX_TIMEOUT_FACTOR } else { self.adaptive_timeout };
        // A leader whose timers are very late assumes that it was paused, and steps down. In a large group it is more
        // likely just busy, and an election would only add to its load. So it may be as late as the others tolerate.
        members.election_mut().set_max_delay(if size > FANOUT { silence } else { self.timeout });
        members.election_mut().handle_adaptive_timeout(silence, now);
    }

    /// Passes a message to the election, unless it asks this leader to yield to a member of higher rank.
    ///
    /// The election would yield at once, while the work is still running. So such a request begins a handover, at the
    /// end of which the election gets it. It is dropped if its sender [has to wait](Self::delay_of).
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

    /// Returns why this member, as the leader, does not yield to a peer of higher rank.
    pub(super) fn delay_of(&self, peer: PeerId, now: Instant) -> Option<Delay> {
        let reason = "a person has chosen another leader, so it waits for a vacancy or for `step-down`";
        Delay::longest([
            Delay::as_long_as(self.stoppability == Stoppability::Unstoppable, "the leader cannot stop its job"),
            Delay::as_long_as(self.handover.was_passed_over(peer), reason),
            self.damping.delay(peer, now),
        ])
    }

    /// Begins to give up the lead. [`update_leadership`](Self::update_leadership) tells when that may go ahead.
    pub(super) fn begin_handover(&mut self, cause: Cause, now: Instant) {
        self.handover.begin(cause, now + self.release_timeout(), now);
    }

    /// Returns how long a handover waits for the log to confirm the release of the lease.
    fn release_timeout(&self) -> Duration {
        // On congested links, the release waits behind the backlog. It would take longer to confirm than the successor
        // has to wait for the lease to expire.
        if self.checkup.own.is_congested { Duration::ZERO } else { self.adaptive_timeout }
    }

    /// Lets the layers that watch this member's state catch up with the last input.
    pub(super) fn review(&mut self, members: &mut Members, cx: &mut Context) {
        self.suspension.review(members, cx);
        let log = cx.timeline.history().log();
        self.lag.review(log, cx.now.instant);
        // The quorum may be on the other side of a partition, and confirm entries of which this member hears nothing.
        if !cx.timeline.has_quorum() {
            self.lag.lose_touch();
        }
        if !self.has_seen_all_voters && log.fixed_voters().is_some() {
            self.has_seen_all_voters = self.lag.is_current(log, cx.now.instant) && log.missing_voters().is_empty();
        }
        self.checkup.review(&self.lag, members, cx);
        self.recovery.review(&self.versions, members, cx);
        self.review_fixed_voters(members, cx);
    }

    /// Tells the election who the fixed voters are, the peers what this member wishes for its seat, and the log which
    /// seat should change hands.
    fn review_fixed_voters(&mut self, members: &mut Members, cx: &mut Context) {
        let now = cx.now.instant;
        let log = cx.timeline.history().log();
        if log.fixed_voters().is_none() || !self.seats.is_review_due(now) {
            return;
        }
        let Some((_, config)) = log.config() else { return };
        // A member that has elected itself while it was cut off may not have noticed yet that it has lost the voters.
        // They count for it only once they have promised its ballot.
        let is_established = log.established().is_some();
        members.election_mut().set_voters(if is_established { &config.voters } else { &[] });

        let vitals = &self.checkup.own;
        let situation = seats::Situation {
            voters: &config.voters,
            is_current: self.lag.is_current(log, now),
            is_healthy: log.disk_state().has_history && vitals.fitness > Fitness::Slow && !vitals.is_damaged,
            is_working: self.leasing.is_guarded(),
        };
        let wish = self.seats.review(&situation, now);
        let swap = if is_established { self.seats.swap(now) } else { None };
        cx.timeline.history_mut().log_mut().swap_seat(swap, now);
        if self.versions.seat_wish != wish {
            self.versions.seat_wish = wish;
            for peer in members.peers().reachable() {
                self.versions.greet(peer, &mut cx.outbox);
            }
        }
    }

    /// Runs the pre-vote, takes or releases the lease, and serves reads. `record` is what the confirmed entries say
    /// about leases. Returns the cause of a pending handover once that may go ahead.
    pub(super) fn update_leadership(
        &mut self,
        record: Record,
        intent: Intent,
        members: &Members,
        cx: &mut Context,
    ) -> Option<Cause> {
        // A member that was told to leave does so whatever becomes of its work, or nothing could end it.
        let is_leaving = intent == Intent::Leave || self.handover.is_leaving();
        let stoppability = if is_leaving { Stoppability::Stoppable } else { self.stoppability };
        self.leasing.handle_unkillable_work(stoppability != Stoppability::Stoppable);
        if stoppability == Stoppability::Unstoppable {
            self.handover.call_off();
        }

        self.review_ballot(members, cx);
        self.doubts.review(members, cx);
        self.review_lease(record, intent, members, cx);
        if self.leasing.is_new() {
            // A new leader asks for its lease without waiting for a heartbeat. If it is the only voter, its own grant
            // is enough, so the lease is reviewed again.
            self.renew(record, members, cx);
            self.review_lease(record, intent, members, cx);
        }
        // Reads need a renewal that began after them. That too is granted at once if the leader is the only voter.
        while self.barriers.review(&self.leasing, members, cx) {
            self.renew(record, members, cx);
        }
        self.handover.review_appointment(members);
        self.handover.poll(self.release(cx), self.release_timeout(), cx.now.instant)
    }

    /// Asks the voters to renew the lease, if that is due. `is_heartbeat` is true if the election's timer has fired. A
    /// renewal usually goes out with that heartbeat, for which the voters wake anyway.
    pub(super) fn handle_timeout(&mut self, record: Record, is_heartbeat: bool, members: &Members, cx: &mut Context) {
        if is_heartbeat || self.leasing.is_due(cx.now.instant) {
            self.renew(record, members, cx);
        }
    }

    /// Tells the log whether it may raise a ballot, and the time to put into one.
    fn review_ballot(&mut self, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        let awaits_answers = self.suspension.awaits_answers(members, cx);
        let log = cx.timeline.history_mut().log_mut();
        // Ballots are the fencing tokens. With the time in them, a group that is restored from a backup, or that starts
        // again without disks, gets tokens above those that it has forgotten.
        log.set_wall_clock(Duration::from_millis(cx.now.wall.as_millis()));
        self.pre_vote.follow_election(members, now);
        let has_pre_votes = self.pre_vote.allows_ballot(self.adaptive_timeout / 2, members, log, now);
        // The log of a member in doubt must hear from all who may know more. It hears only from those in the roster.
        let awaits_admissions =
            log.fixed_voters().is_none() && log.doubt_of(log.me()).is_some() && members.meets_strangers();
        // A member that has just started also waits for the other voters' answers, because one of them may refuse it as
        // removed.
        let must_wait = awaits_answers || awaits_admissions || !has_pre_votes;
        // A last resort could not store its promise, so it leaves the log alone.
        log.hold_back(must_wait || self.checkup.is_last_resort(), now);
    }

    /// Tells the lease whether this member wants it, and makes the change to the log that the lease asks for.
    fn review_lease(&mut self, record: Record, intent: Intent, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        // Work that cannot be stopped goes on anyway, so the lease stays with it.
        let wants_lease = !self.withholds_lease || self.stoppability == Stoppability::Unstoppable;
        // Voters grant a lease without writing anything, so they would go on granting it although all disks have failed.
        let may_work = wants_lease && !self.checkup.is_last_resort();
        let releases = intent == Intent::Leave || !may_work || self.handover.is_pending();
        let wish = Wish { releases, has_quorum: cx.timeline.has_quorum() };
        let log = cx.timeline.history().log();
        // The lease takes a note for confirmed once the confirmed log has this length.
        let len_with_note = log.accepted_len() + 1;
        // This asks whether the log lets this leader use its ballot as a fencing token. A *stranger*, a reachable peer
        // that the roster does not list, may have seen a greater ballot, and gets time to say so.
        let is_fenced = || cx.timeline.fence(members.meets_strangers()).is_some();
        match self.leasing.review(record, wish, is_fenced, log, now) {
            Some(Action::Note(note)) => {
                let body = overlay::encode(&note).expect("a length and an id fit a message");
                // If the log has no room, the lease asks again at the next review.
                let is_appended = cx.timeline.history_mut().note(lease::NOTE, body.into(), now);
                if is_appended {
                    self.leasing.handle_noted(note, len_with_note);
                }
            }
            Some(Action::Resign) => cx.timeline.history_mut().log_mut().resign(now),
            None => {}
        }
    }

    /// Returns what a pending handover still has to wait for.
    fn release(&self, cx: &Context) -> Release {
        let log = cx.timeline.history().log();
        // Only an established leader can note a release. Any other member's guards are covered by its successor's wait
        // for the lease.
        if log.established().is_some() && self.leasing.is_guarded() {
            return Release::Guarded;
        }
        // Without a quorum no confirmation can come, so waiting would be in vain.
        let is_unconfirmed = cx.timeline.has_quorum() && (self.delays_handover || self.leasing.is_noting(log));
        if is_unconfirmed { Release::Unconfirmed } else { Release::Done }
    }

    /// Asks the reachable voters to renew the lease, if this member leads the log.
    fn renew(&mut self, record: Record, members: &Members, cx: &mut Context) {
        let log = cx.timeline.history().log();
        let mut voters = if log.established().is_some() { log.voters() } else { Vec::new() };
        if let Some(renewal) = self.leasing.renew(record, &voters, log, cx.now.instant) {
            voters.retain(|voter| members.peers().reaches(*voter));
            cx.outbox.multicast(voters, Message::Envelope(Envelope::Renewal(renewal)));
        }
    }

    /// Returns the fencing token under which this leader may run a program's request. There is none without a quorum,
    /// because the leader may have a successor that it does not know of. With fixed voters, it needs the lease.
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
