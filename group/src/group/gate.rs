//! The gate in front of a member: with fixed voters, its other parts see only the peers that have the same charter.

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use overlay::{Address, PeerId, PeerInfo};
use tracing::warn;

use super::outbox::Outbox;
use crate::envelope::Envelope;
use crate::message::Message;
use crate::service::bootstrap::{Bootstrap, Stance};
use crate::service::{Duty, Obstacle};

/// The pause between two questions to a peer that is kept out.
const ASK_INTERVAL: Duration = Duration::from_millis(250);

/// The number of unanswered questions after which a neighbour that sends other messages is taken for version 0.1.0.
const MAX_UNANSWERED: u32 = 6;

/// How long a peer with another history gets no link. Then it is asked again, in case it was misjudged.
const REFUSAL: Duration = Duration::from_secs(30);

/// The most peers that are refused at once. Further ones keep their links, and still get no further.
const MAX_REFUSED: usize = 1_024;

#[derive(Clone, Debug)]
pub(super) struct Gate {
    pub(super) bootstrap: Bootstrap,
    /// The reachable peers that the other parts do not see.
    outside: BTreeMap<PeerId, Outsider>,
    /// The peers with another history, each with the end of its refusal.
    foreign: BTreeMap<PeerId, Instant>,
    has_new_foreigner: bool,
    ask_at: Option<Instant>,
    duties: VecDeque<Duty>,
}

#[derive(Clone, Debug)]
struct Outsider {
    info: PeerInfo,
    is_direct: bool,
    /// The number of questions over its present link.
    asked: u32,
}

impl Gate {
    pub(super) fn new(bootstrap: Bootstrap) -> Self {
        let (outside, foreign, has_new_foreigner, ask_at, duties) = Default::default();
        Self { bootstrap, outside, foreign, has_new_foreigner, ask_at, duties }
    }

    /// Returns true while this member insists on fixed voters and has no sealed charter.
    pub(super) fn is_shut(&self) -> bool {
        self.bootstrap.is_strict() && self.bootstrap.stance().sealed().is_none()
    }

    pub(super) fn keeps_out(&self, peer: PeerId) -> bool {
        self.outside.contains_key(&peer)
    }

    /// Keeps a peer out until it has shown the same charter.
    pub(super) fn hold(&mut self, info: PeerInfo, is_direct: bool, outbox: &mut Outbox, now: Instant) {
        self.tell(vec![info.id], true, outbox);
        self.ask_at.get_or_insert(now + ASK_INTERVAL);
        self.outside.insert(info.id, Outsider { info, is_direct, asked: 0 });
    }

    pub(super) fn handle_path(&mut self, peer: PeerId, is_direct: bool) {
        self.outside.entry(peer).and_modify(|outsider| (outsider.is_direct, outsider.asked) = (is_direct, 0));
    }

    /// Returns true if the other parts have never heard of this peer's arrival.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) -> bool {
        self.bootstrap.handle_unreachable(peer);
        self.outside.remove(&peer).is_some()
    }

    /// Takes the stance of a reachable peer.
    pub(super) fn handle_stance(
        &mut self,
        from: &PeerInfo,
        stance: Stance,
        asks: bool,
        outbox: &mut Outbox,
        now: Instant,
    ) {
        self.tell(asks.then_some(from.id).into_iter().collect(), false, outbox);
        if self.bootstrap.is_foreign(&stance) {
            self.refuse(from, now);
        }
        self.bootstrap.handle_report(from.id, stance);
    }

    /// Handles any other message from a peer that is kept out. Only version 0.1.0 talks without ever answering.
    pub(super) fn handle_other(&mut self, from: PeerId, outbox: &mut Outbox, now: Instant) {
        let Some(Outsider { info, is_direct: true, asked: MAX_UNANSWERED.. }) = self.outside.get(&from).cloned() else {
            return;
        };
        if self.bootstrap.report_of(from).is_none() {
            self.handle_stance(&info, Stance::Unfixed, false, outbox, now);
        }
    }

    pub(super) fn handle_stored(&mut self, outbox: &mut Outbox) {
        self.bootstrap.handle_stored();
        self.tell(self.outside.keys().copied().collect(), true, outbox);
    }

    /// Does what is due, and returns the next peer that may come in, with true if it is a neighbour.
    pub(super) fn review(&mut self, outbox: &mut Outbox, now: Instant) -> Option<(PeerInfo, bool)> {
        self.duties.extend(self.bootstrap.poll_store().map(Duty::Store));
        let (is_due, known) = (self.ask_at.is_some_and(|at| at <= now), self.foreign.len());
        self.foreign.retain(|_, until| now < *until);
        if self.bootstrap.is_strict() && (self.foreign.len() < known || is_due && self.has_new_foreigner) {
            self.has_new_foreigner = false;
            self.duties.push_back(Duty::Refuse(self.foreign.keys().copied().collect()));
        }
        if is_due {
            self.ask_at = (!self.outside.is_empty()).then_some(now + ASK_INTERVAL);
            self.outside.values_mut().for_each(|outsider| outsider.asked = outsider.asked.saturating_add(1));
            self.tell(self.outside.keys().copied().collect(), true, outbox);
        }
        let accepted = self.outside.keys().copied().find(|peer| self.bootstrap.accepts(*peer))?;
        self.outside.remove(&accepted).map(|outsider| (outsider.info, outsider.is_direct))
    }

    pub(super) fn poll_duty(&mut self) -> Option<Duty> {
        self.duties.pop_front()
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.ask_at
    }

    pub(super) fn outsider(&self, peer: PeerId) -> Option<&PeerInfo> {
        self.outside.get(&peer).map(|outsider| &outsider.info)
    }

    pub(super) fn meets_foreigners(&self) -> bool {
        !self.foreign.is_empty()
    }

    /// Returns what keeps this member out of its group, and true if waiting will not help.
    pub(super) fn obstacle(&self) -> Option<(Obstacle, bool)> {
        let foreign: Option<Vec<Address>> = self.bootstrap.leads_only_to(|peer| self.foreign.contains_key(&peer));
        foreign.map(|addresses| (Obstacle::Foreign(addresses), true)).or_else(|| self.bootstrap.obstacle())
    }

    fn refuse(&mut self, peer: &PeerInfo, now: Instant) {
        if self.foreign.len() < MAX_REFUSED && self.foreign.insert(peer.id, now + REFUSAL).is_none() {
            let (name, address) = (crate::text::quote(&peer.name), &peer.address);
            warn!("{name} at {address} has another history or version 0.1.0, which a group with --voters refuses");
            // The link ends a moment later, so that the peer hears why.
            self.has_new_foreigner = true;
            self.ask_at = Some(now + ASK_INTERVAL);
        }
    }

    fn tell(&self, to: Vec<PeerId>, asks: bool, outbox: &mut Outbox) {
        outbox.multicast(to, Message::Envelope(Envelope::Stance(self.bootstrap.stance().clone(), asks)));
    }
}
