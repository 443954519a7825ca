//! The methods of [`Group`] for a [service](crate::service), beginning with the founding of a group with fixed voters.
//!
//! A chat goes on with whoever is there. A service, such as a job that must run on one host only, would rather stop
//! than exist twice. So its group has a fixed number of voters, and is identified by its initial configuration, the ids
//! of its founders. Suppose that a, b and c start with empty disks, `--voters 3` and each other's addresses:
//!
//! 1. Each driver reports whom those addresses lead to, with [`Group::handle_listed`].
//! 2. [`Group::poll_driver_action`] asks the driver to store the initial configuration, and [`Group::handle_stored`]
//!    reports that it has. Only the driver of a service has to serve such actions.
//! 3. Once all three have cast their bootstrap votes in this way, the initial configuration is sealed, and the group
//!    begins. Until then, [`Group::obstacle`] says what a member is waiting for.
//!
//! A stored bootstrap vote binds its member for good. So the same addresses cannot seal a second initial configuration
//! while one of them keeps its disk.
//!
//! The part called the gate makes these decisions (decision 21 in `docs/decisions`). The submodules have the other
//! methods for services: [`lease`] for the leader's permission to work, [`state`] for replicated state, [`levels`] for
//! upgrades, and [`voter_count`] for changing the number of voters.

mod lease;
mod levels;
mod state;
mod voter_count;

use std::collections::BTreeMap;

use bytes::Bytes;
use history::MessageId;
use overlay::{Address, PeerId};

use super::engine::Engine;
use super::tracked::Tracked;
use super::{Group, Now, Settings, membership};
use crate::error::BacklogFull;
use crate::service::{DriverAction, InitialConfig, Listing, Obstacle, Service, Tags};

impl Group {
    /// Creates a member that can take part in a group with fixed voters. Its driver must also serve
    /// [`poll_driver_action`](Self::poll_driver_action), and call [`handle_listed`](Self::handle_listed) until it is a
    /// member.
    pub fn with_service(settings: Settings, service: Service, now: Now) -> Self {
        Self { engine: Tracked::new(Engine::new(settings, Some(service), now)) }
    }

    /// Takes the addresses to join through, each with the peer to which it has led, which may be this one. A host name
    /// is listed once for each machine behind it.
    pub fn handle_listed(&mut self, listed: Vec<(Address, Option<PeerId>)>, now: Now) {
        self.step(now, |engine| engine.gate.bootstrap.handle_listed(listed));
    }

    /// Notes whether this member has found itself among its addresses to join through. Among fixed voters, one that has
    /// takes a seat back from one that has not. Call it about once a second.
    pub fn set_listing(&mut self, listing: Listing) {
        self.engine.layers.seats.listing = listing;
    }

    /// Returns the next action for the driver. Poll it after the last output.
    pub fn poll_driver_action(&mut self) -> Option<DriverAction> {
        self.engine.take(|Engine { gate, layers, .. }| {
            if let Some(action) = gate.poll_driver_action() {
                return Some(action);
            }
            if let Some(observers) = layers.observers.poll_change() {
                return Some(DriverAction::StoreObservers(observers));
            }
            // A quarantine stops the use of a damaged disk. It is wanted once the others have a quorum without it.
            let wants_quarantine = std::mem::take(&mut layers.checkup.integrity.wants_quarantine);
            wants_quarantine.then_some(DriverAction::Quarantine)
        })
    }

    /// Notes that the initial configuration of [`DriverAction::Store`], or the origin of [`DriverAction::StoreOrigin`],
    /// would survive a crash.
    pub fn handle_stored(&mut self, now: Now) {
        let engine = self.at(now);
        engine.gate.handle_stored(&mut engine.cx.outbox);
        engine.apply_fixed_voters();
        if engine.gate.group().is_some() {
            // The wait for the other founders does not count against the time to join, which starts again. A founder
            // without an address to join through has nobody to ask, and so begins to lead. A blank log has no history
            // id.
            let has_history = engine.cx.timeline.history().log().history_id().is_some();
            let founds = engine.membership.begin_anew(has_history, now.instant);
            if founds {
                membership::found(&mut engine.members, &engine.cx);
            }
        }
        engine.settle();
    }

    /// Returns the sealed initial configuration, if the group has fixed voters.
    pub fn initial_config(&self) -> Option<&InitialConfig> {
        self.engine.gate.initial_config()
    }

    /// Returns what keeps this peer from becoming a member, if it has to do with fixed voters or
    /// [`Service::joins_only`], which forbids it to found a group.
    pub fn obstacle(&self) -> Option<Obstacle> {
        let Engine { gate, membership, .. } = &*self.engine;
        if self.is_member() {
            return None;
        }
        match gate.obstacle() {
            Some(diagnosis) => Some(diagnosis.obstacle),
            None if membership.seeks_a_group() => gate.bootstrap.awaited_addresses().map(Obstacle::NoGroup),
            None => None,
        }
    }

    /// Returns the [`Tags`] with which this peer and the reachable ones describe themselves, as far as they have any.
    pub fn tags(&self) -> &BTreeMap<PeerId, Tags> {
        &self.engine.layers.survey.tags
    }

    /// Sends an encoded entry on its way into the log, with this member as its author.
    pub(super) fn put(&mut self, body: Bytes, now: Now) -> Result<MessageId, BacklogFull> {
        let timeline = &mut self.at(now).cx.timeline;
        timeline.say_encoded(timeline.run(), body, now)
    }
}
