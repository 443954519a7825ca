//! Announces lost links through one peer of a large mesh, which is called the collector.
//!
//! When a peer dies, each of the others loses a link, and everybody must hear of all those losses before they know that
//! no path is left. If each told every other, a hundred peers would send ten thousand messages. Instead each *reports*
//! its loss to the collector, which sends everybody one message with all reports.
//!
//! ```text
//!  bob                carol (collector)              dave
//!   |-- I lost ada ------->|<------- I lost ada -------|
//!   |<-- bob, carol and ---|--- bob, carol and ------->|
//!   |    dave lost ada     |    dave lost ada          |
//! ```
//!
//! A peer's collector is the lowest id among itself and its neighbours. That follows from its link state alone, so the
//! receiver of a change knows whether it is meant to collect it. The lowest id is also the first choice of a relay. So
//! frames for the lost peer go to the one who knows best where it can still be reached, and do not go round in circles.
//!
//! The collector may hang, or run a version that does not collect. So a peer waits for its own report to come back, and
//! otherwise tells all its neighbours itself.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::Overlay;
use super::exchange::{IDS_AT_ONCE, IDS_OF_A_STATE};
use super::message::{Change, Message};
use super::table::ME;
use crate::peer::PeerId;
use crate::scale::stretch;

/// How long the collector waits for more reports, for every twelve peers. The last report of a death ends the wait, so
/// this only delays the news of a broken link, which both ends already bypass.
const COLLECT_FOR: Duration = Duration::from_millis(8);

/// How long a peer waits for its report to come back, for every twelve peers. It leaves room for the collector's wait
/// and a round trip. If it is too short, the only harm is that the peer sends its own announcement as well.
const AWAIT_ECHO: Duration = Duration::from_millis(25);

/// The reports that this peer has collected, and the wait for its own.
#[derive(Clone, Debug, Default)]
pub(super) struct Reports {
    /// The latest report of each peer. It includes that peer's earlier ones, unless everybody has been sent those.
    collected: BTreeMap<PeerId, Change>,
    /// The time at which to send the collected reports to everybody.
    share_at: Option<Instant>,
    /// The time at which to stop waiting for this peer's own report to come back.
    give_up_at: Option<Instant>,
}

impl Reports {
    /// Returns the time at which something is due next.
    pub(super) fn due(&self) -> Option<Instant> {
        self.share_at.into_iter().chain(self.give_up_at).min()
    }

    /// Ends the wait for this peer's own report, because all neighbours have been sent its links.
    pub(super) fn stop_waiting(&mut self) {
        self.give_up_at = None;
    }
}

impl Overlay {
    /// Reports this peer's unannounced changes to its collector. They stay unannounced until the report comes back, so
    /// a further report or an announcement includes them.
    pub(super) fn report(&mut self, now: Instant) {
        let change = self.own_change();
        let collector = self.collector_of(ME);
        if collector == self.me {
            self.collect(change, now);
        } else {
            self.send(&[collector], Message::Changes(vec![change]));
        }
        let wait = stretch(AWAIT_ECHO, self.known());
        self.reports.give_up_at.get_or_insert(now + wait);
    }

    /// Returns the peer that collects the reports of the peer with this number.
    pub(super) fn collector_of(&self, number: usize) -> PeerId {
        let neighbours = self.table.listed(number).ones().map(|neighbour| self.table.id(neighbour));
        neighbours.fold(self.table.id(number), PeerId::min)
    }

    /// Keeps a report until the collected ones are shared.
    pub(super) fn collect(&mut self, change: Change, now: Instant) {
        self.reports.collected.insert(change.peer, change);
        let wait = stretch(COLLECT_FOR, self.known());
        self.reports.share_at.get_or_insert(now + wait);
    }

    /// Sends the collected reports to all neighbours, in messages of a bounded length.
    pub(super) fn share_reports(&mut self) {
        self.reports.share_at = None;
        let collected = std::mem::take(&mut self.reports.collected);
        if let Some(own) = collected.get(&self.me) {
            self.handle_echo(ME, own.to);
        }
        let neighbours = self.table.listed(ME).clone();
        let mut part = Vec::new();
        let mut ids = 0;
        for change in collected.into_values() {
            ids += change.links.len() + IDS_OF_A_STATE;
            part.push(change);
            if ids >= IDS_AT_ONCE {
                ids = 0;
                self.send_all(&neighbours, Message::Changes(std::mem::take(&mut part)));
            }
        }
        if !part.is_empty() {
            self.send_all(&neighbours, Message::Changes(part));
        }
    }

    /// Handles the news that a collector has sent all its neighbours this peer's report of a `version`.
    pub(super) fn handle_echo(&mut self, collector: usize, version: u64) {
        // If more has changed since that report, a later echo or an announcement is still to come.
        if self.reports.give_up_at.is_none() || version != self.own_version() {
            return;
        }
        let mut untold = self.table.listed(ME).clone();
        untold.difference_with(self.table.listed(collector));
        if untold.contains(collector) {
            untold.remove(collector);
        }
        self.announce_to(&untold);
    }

    /// Shares the collected reports, and announces this peer's own, if the time for each has come.
    pub(super) fn handle_overdue_reports(&mut self, now: Instant) {
        if self.reports.share_at.is_some_and(|at| at <= now) {
            self.share_reports();
        }
        if self.reports.give_up_at.is_some_and(|at| at <= now) {
            self.announce();
        }
    }
}
