//! The exchange of the members' vitals. A report lapses unless it is repeated, so a lost one misleads nobody for long.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::Log;
use overlay::PeerId;

use super::versions::Versions;
use crate::envelope::{Envelope, FITNESS};
use crate::fitness::{Fitness, MAX_DIVERGED, MAX_SLOW_LINKS, Vitals};
use crate::group::context::Context;
use crate::group::members::Members;
use crate::message::Message;

/// The time between two reports, for each ten members.
const INTERVAL: Duration = Duration::from_secs(1);

/// The number of intervals after which a report lapses.
const LIFETIME: u32 = 5;

#[derive(Clone, Debug, Default)]
pub(crate) struct Reports {
    heard: BTreeMap<PeerId, (Vitals, Instant)>,
    /// This member's last report and its time, while it has a reason to send any.
    sent: Option<(Vitals, Instant)>,
}

impl Reports {
    pub(super) fn handle_vitals(&mut self, from: PeerId, mut vitals: Vitals, now: Instant) {
        vitals.slow_links.truncate(MAX_SLOW_LINKS);
        vitals.slow_links.shrink_to_fit();
        vitals.diverged.truncate(MAX_DIVERGED);
        vitals.diverged.shrink_to_fit();
        self.heard.insert(from, (vitals, now));
    }

    pub(super) fn forget(&mut self, peer: PeerId) {
        self.heard.remove(&peer);
    }

    /// Tells everybody of a trouble and of its end. A slow leader also hears from the healthy, to choose an heir.
    pub(super) fn publish(&mut self, own: &Vitals, versions: &Versions, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        let interval = INTERVAL * u32::try_from(1 + members.partners().len() / 10).unwrap_or(u32::MAX);
        self.heard.retain(|_, (_, at)| now < *at + interval * LIFETIME);
        let is_public = own.is_notable() || self.sent.as_ref().is_some_and(|(last, _)| last.is_notable());
        let slow_leader = self.of_slow_leader(members).and(members.election().leader());
        if !is_public && slow_leader.is_none() {
            self.sent = None;
            return;
        }
        // A complaint about a link must be withdrawn at once, or the leader would yield after it has recovered.
        let verdict = |vitals: &Vitals| {
            (vitals.fitness, vitals.has_bandwidth, vitals.is_damaged, vitals.diverged.len(), vitals.slow_links.len())
        };
        if self.sent.as_ref().is_none_or(|(last, at)| verdict(last) != verdict(own) || *at + interval <= now) {
            let wants = |peer: &PeerId| versions.supports(*peer, FITNESS) && (is_public || Some(*peer) == slow_leader);
            let to = members.partners().iter().copied().filter(wants).collect();
            cx.outbox.multicast(to, Message::Envelope(Envelope::Vitals(own.clone())));
            self.sent = Some((own.clone(), now));
        }
    }

    pub(crate) fn get(&self, peer: PeerId) -> Option<&Vitals> {
        self.heard.get(&peer).map(|(vitals, _)| vitals)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (PeerId, &Vitals)> {
        self.heard.iter().map(|(peer, (vitals, _))| (*peer, vitals))
    }

    /// Returns true if this log and a peer's have diverged. Often only one of the two can tell.
    pub(crate) fn has_diverged_from(&self, peer: PeerId, log: &Log<PeerId>) -> bool {
        log.diverged().any(|other| other == peer)
            || self.get(peer).is_some_and(|theirs| theirs.diverged.contains(&log.me()))
    }

    /// Returns the report of the leader, if that is another member and slow.
    pub(super) fn of_slow_leader(&self, members: &Members) -> Option<&Vitals> {
        self.get(members.election().leader()?).filter(|leader| leader.fitness == Fitness::Slow)
    }
}
