//! The features that rest on the envelope between members. Each is a state machine above the roster and the history.

mod damping;
mod leasing;
mod pre_vote;
mod recovery;
mod survey;
mod versions;

use std::time::{Duration, Instant};

use history::LogMessage;
use overlay::{PeerId, PeerInfo, Unreachable};

use self::damping::Damping;
use self::leasing::Leasing;
use self::pre_vote::PreVote;
pub use self::recovery::Recovered;
use self::recovery::Recovery;
use self::survey::Survey;
pub(super) use self::versions::VERSION;
use self::versions::Versions;
use super::context::Context;
use super::members::Members;
use super::settings::Settings;
use crate::envelope::{EXTENSIONS, Envelope, NETWORKS};
use crate::extension::Extension;
use crate::lease::Record;

#[derive(Clone, Debug)]
pub(super) struct Layers {
    pub(super) versions: Versions,
    pub(super) recovery: Recovery,
    pub(super) leasing: Leasing,
    pub(super) survey: Survey,
    pub(super) pre_vote: PreVote,
    damping: Damping,
    /// A request to yield that waits for the release of the lease: its sender, and the end of the wait.
    request: Option<(PeerId, election::Message<PeerId>, Instant)>,
    /// The time that an answer may take: the timeout, or more over slow links.
    pub(super) patience: Duration,
}

impl Layers {
    pub(super) fn new(Settings { me, heartbeat, timeout, .. }: &Settings) -> Self {
        let (versions, recovery, survey, pre_vote, damping) = Default::default();
        let leasing = Leasing::new(me.id, *heartbeat, *timeout);
        Self { versions, recovery, leasing, survey, damping, request: None, patience: *timeout, pre_vote }
    }

    /// Sends the hello, and what follows it.
    pub(super) fn greet(&self, peer: PeerId, members: &Members, cx: &mut Context) {
        Versions::greet(peer, &mut cx.outbox);
        self.recovery.greet(peer, members, cx);
        self.survey.greet(peer, members, cx);
        if self.versions.supports(peer, EXTENSIONS) {
            cx.outbox.extend(Extension::Contact(peer));
        }
    }

    pub(super) fn handle_reachable(&mut self, peer: &PeerInfo, members: &Members, cx: &mut Context) {
        self.damping.handle_reachable(peer, cx.now.instant);
        self.greet(peer.id, members, cx);
    }

    pub(super) fn handle_unreachable(&mut self, peer: PeerId, why: Unreachable, cx: &mut Context) {
        self.versions.handle_unreachable(peer);
        cx.outbox.extend(Extension::Lost(peer));
        self.recovery.handle_unreachable(peer, cx);
        self.pre_vote.handle_unreachable(peer);
        self.survey.conditions.remove(&peer);
        self.damping.handle_unreachable(peer, why, cx.now.instant);
        self.request.take_if(|(from, ..)| *from == peer);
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
                if self.versions.handle_hello(from, &hello) {
                    self.greet(from, members, cx);
                }
            }
            Envelope::Disk(report) => self.recovery.handle_report(from, report, cx),
            Envelope::Voters(names) => members.remember_names(names),
            Envelope::Offers(offers) => cx.timeline.history_mut().handle_offers(offers, cx.now.instant),
            Envelope::Renewal(renewal) => self.leasing.handle_renewal(from, renewal, cx),
            Envelope::Grant(ballot, round) => {
                self.leasing.handle_grant(from, ballot, round, cx.timeline.history().log())
            }
            Envelope::Condition(condition) => self.survey.handle(from, condition, members, cx),
            // The engine gives it to the part for private messages.
            Envelope::Private(..) => {}
        }
    }

    /// Looks at a message on its way to the log.
    pub(super) fn observe(&mut self, from: PeerId, message: &LogMessage<PeerId>, cx: &Context) {
        if let LogMessage::Accepted { ballot, .. } = message
            && !self.versions.supports(from, NETWORKS)
        {
            self.leasing.handle_base_vote(from, *ballot, cx.timeline.history().log());
        }
    }

    /// Passes a message to the election. A request to yield is dropped while its sender is damped, and otherwise waits
    /// for [`review_lead`](Self::review_lead).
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
                if !self.damping.holds_back(from, now) {
                    self.request.get_or_insert((from, message, now + self.patience));
                }
            }
            _ => election.handle_message(from, message, now),
        }
    }

    pub(super) fn review(&mut self, members: &Members, cx: &mut Context) {
        self.recovery.review(&self.versions, members, cx);
    }

    /// Lets the log lead, takes the lease or releases it, and yields the lead once a release is confirmed. Returns
    /// true if the election has had an input.
    pub(super) fn review_lead(
        &mut self,
        record: Record,
        leaves: bool,
        members: &mut Members,
        cx: &mut Context,
    ) -> bool {
        self.pre_vote.review(self.patience / 2, members, cx);
        self.leasing.review(record, leaves || self.request.is_some(), members, cx);
        let waits = cx.timeline.has_quorum() && self.leasing.is_noting(cx.timeline.history().log());
        let Some((from, message, _)) = self.request.take_if(|(.., until)| !waits || *until <= cx.now.instant) else {
            return false;
        };
        members.election_mut().handle_message(from, message, cx.now.instant);
        true
    }

    /// Does the work that is due. `beats` is true if the election's timer was.
    pub(super) fn handle_timeout(&mut self, record: Record, beats: bool, members: &Members, cx: &mut Context) {
        if beats || self.leasing.poll_timeout().is_some_and(|due| due <= cx.now.instant) {
            self.leasing.renew(record, members, cx);
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.recovery.poll_timeout().into_iter().chain(self.leasing.poll_timeout()).min()
    }
}
