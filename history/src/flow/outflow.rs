//! The feeds that peers have asked of this member, and a leader's reports of its progress.
//!
//! A member that has fallen behind asks the others to push less to it, so that its link is free for the entries that it
//! fetches. This is the other end of that request. It expires unless it is repeated, in case the request that ends it
//! is lost.
//!
//! On a busy link, the leader's heartbeats wait behind its entries. So the leader also reports how much it has decided,
//! from which a member can tell that it is behind.

use std::collections::BTreeMap;
use std::time::Instant;

use super::{Feed, FlowMessage, REQUEST_LIFETIME};
use crate::{Log, Peer};

/// The weight of decided entries that is worth a report. Less than this delays no heartbeat for long.
const REPORT_BYTES: usize = 4 * 1024;

#[derive(Clone, Debug)]
pub(super) struct Outflow<P> {
    reduced: BTreeMap<P, Reduced>,
    /// The weight of the entries decided since the last report.
    unreported: usize,
    next_report: Instant,
}

#[derive(Clone, Copy, Debug)]
struct Reduced {
    feed: Feed,
    until: Instant,
}

impl<P: Peer> Outflow<P> {
    pub(super) fn new(now: Instant) -> Self {
        Self { reduced: BTreeMap::new(), unreported: 0, next_report: now }
    }

    pub(super) fn set(&mut self, peer: P, feed: Feed, log: &mut Log<P>, now: Instant) {
        if feed != Feed::Everything {
            self.reduced.insert(peer, Reduced { feed, until: now + REQUEST_LIFETIME });
            log.pause_entries(peer);
        } else if self.reduced.remove(&peer).is_some() {
            log.resume_entries(peer);
        }
    }

    pub(super) fn expire(&mut self, log: &mut Log<P>, now: Instant) {
        while let Some((&peer, _)) = self.reduced.iter().find(|(_, reduced)| reduced.until <= now) {
            self.forget(peer);
            log.forget_pause(peer);
        }
    }

    pub(super) fn forget(&mut self, peer: P) {
        self.reduced.remove(&peer);
    }

    pub(super) fn note_decided(&mut self, weight: usize) {
        self.unreported = self.unreported.saturating_add(weight);
    }

    /// Returns a leader's report, at most once a heartbeat.
    pub(super) fn poll_progress(&mut self, log: &Log<P>, now: Instant) -> Option<FlowMessage<P>> {
        if self.unreported < REPORT_BYTES || now < self.next_report {
            return None;
        }
        self.unreported = 0;
        self.next_report = now + log.heartbeat();
        let history = log.history_id()?;
        let leads = log.established().is_some();
        if leads { Some(FlowMessage::Progress { history, decided: log.decided() }) } else { None }
    }

    pub(super) fn feed_of(&self, peer: P) -> Feed {
        self.reduced.get(&peer).map_or(Feed::Everything, |reduced| reduced.feed)
    }
}
