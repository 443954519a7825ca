//! Tells the other members about this one's health, and keeps what they tell about theirs.
//!
//! Each member judges itself, and sums that up in its [`Vitals`]: how fit it is to lead, which of its links are slow,
//! whether its disk is damaged, and so on. A healthy group sends nothing. Vitals travel in two cases:
//!
//! - A member with a trouble tells everybody. If host a's disk is slow, the diagnostic command `folkmoot doctor` can
//!   thus name a on any host.
//! - While the leader is slow, the healthy members report to it too, so that it can choose a successor.
//!
//! A report is repeated regularly, and lapses otherwise, so a lost one misleads nobody for long. It goes only to the
//! members in reach, and only to those whose version has the feature `FITNESS`, and so understands it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::Log;
use overlay::PeerId;

use crate::envelope::Envelope;
use crate::fitness::{Fitness, MAX_DIVERGED, MAX_SLOW_LINKS, Vitals};
use crate::group::context::Context;
use crate::group::members::Members;
use crate::message::Message;

/// The time between two reports in a small group. It grows by as much for each ten other members, so that a member
/// sends about ten a second at most.
const INTERVAL: Duration = Duration::from_secs(1);

/// The number of intervals after which a report lapses. A few repetitions may thus be lost or late without effect.
const LIFETIME: u32 = 5;

/// The reports that this member has received, and the last one that it has sent.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reports {
    heard: BTreeMap<PeerId, TimedVitals>,
    /// This member's last report, while it has a reason to send any.
    sent: Option<TimedVitals>,
}

#[derive(Clone, Debug)]
struct TimedVitals {
    vitals: Vitals,
    at: Instant,
}

impl Reports {
    /// Takes a peer's report.
    pub(super) fn handle_vitals(&mut self, from: PeerId, mut vitals: Vitals, now: Instant) {
        // The lists come from the network, and must not tie up more memory than those of an honest peer.
        vitals.slow_links.truncate(MAX_SLOW_LINKS);
        vitals.slow_links.shrink_to_fit();
        vitals.diverged.truncate(MAX_DIVERGED);
        vitals.diverged.shrink_to_fit();
        self.heard.insert(from, TimedVitals { vitals, at: now });
    }

    /// Drops the report of a peer that is out of reach.
    pub(super) fn forget(&mut self, peer: PeerId) {
        self.heard.remove(&peer);
    }

    /// Drops the reports that have lapsed, and sends this member's vitals to those who need them, if that is due.
    pub(super) fn publish(&mut self, own: &Vitals, members: &Members, cx: &mut Context) {
        let now = cx.now.instant;
        let interval = INTERVAL * u32::try_from(1 + members.partners().len() / 10).unwrap_or(u32::MAX);
        self.heard.retain(|_, report| now < report.at + interval * LIFETIME);

        // Vitals are *notable* if they show any trouble. Those who have heard of a trouble also hear of its end, rather
        // than wait for the report to lapse.
        let is_for_all = own.is_notable() || self.sent.as_ref().is_some_and(|last| last.vitals.is_notable());
        let slow_leader = if self.of_slow_leader(members).is_some() { members.election().leader() } else { None };
        if !is_for_all && slow_leader.is_none() {
            self.sent = None;
            return;
        }
        let is_due = self.sent.as_ref().is_none_or(|last| is_news(own, &last.vitals) || last.at + interval <= now);
        if is_due {
            let wants = |peer: &PeerId| is_for_all || Some(*peer) == slow_leader;
            let to = members.partners().iter().copied().filter(wants).collect();
            cx.outbox.multicast(to, Message::Envelope(Envelope::Vitals(own.clone())));
            self.sent = Some(TimedVitals { vitals: own.clone(), at: now });
        }
    }

    /// Returns a peer's report. A healthy peer usually has none.
    pub(crate) fn get(&self, peer: PeerId) -> Option<&Vitals> {
        self.heard.get(&peer).map(|report| &report.vitals)
    }

    /// Returns the reports of all peers that have one.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (PeerId, &Vitals)> {
        self.heard.iter().map(|(peer, report)| (*peer, &report.vitals))
    }

    /// Returns true if this member and a peer have confirmed different entries at the same index. Often only one of the
    /// two can tell, so the peer's word counts too.
    pub(crate) fn has_diverged_from(&self, peer: PeerId, log: &Log<PeerId>) -> bool {
        log.diverged().any(|other| other == peer)
            || self.get(peer).is_some_and(|theirs| theirs.diverged.contains(&log.me()))
    }

    /// Returns the report of the leader, if that is another member and slow.
    pub(super) fn of_slow_leader(&self, members: &Members) -> Option<&Vitals> {
        self.get(members.election().leader()?).filter(|leader| leader.fitness == Fitness::Slow)
    }
}

/// Returns true if the vitals have changed in a way that cannot wait for the next regular report. Fitness and proven
/// bandwidth decide who leads, damage decides which member may give up its disk first, and `diverged` lists the peers
/// whose logs contradict this one's. The measured delays are left out, since they change all the time.
fn is_news(own: &Vitals, last: &Vitals) -> bool {
    own.fitness != last.fitness
        || own.has_bandwidth != last.has_bandwidth
        || own.is_damaged != last.is_damaged
        || own.diverged.len() != last.diverged.len()
        // A complaint about a link must be withdrawn at once, or the leader would yield after it has recovered.
        || own.slow_links.len() != last.slow_links.len()
}
