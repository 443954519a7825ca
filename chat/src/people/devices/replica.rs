//! This member's part in keeping one person's record: its copy, its links to other copies, and a guest's devices here.
//!
//! A guest's private messages arrive at one member, their home. Every other member with a copy exchanges all changes
//! with the home, and each also keeps one [standby] supplied, so that the record outlives a disk.
//!
//! For example, Ana's laptop is connected to her home A, and her phone connects to B. B starts an empty copy and links
//! to A, which sends it the record and says that it has a device. So A stays her home, and her phone is served from B's
//! copy. When she closes the laptop, A says that it has no device, and B makes itself the home. A can then delete its
//! copy, as soon as B has stored all of it, unless B has chosen A as the standby.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use group::layer;
use group::tags::TAG_DEVICES;
use history::MessageId;
use overlay::PeerId;

use super::link::{Ack, Link, Message, ReplicaStatus};
use super::owner::Owner;
use super::record::{ChangeLog, Delta, PersonalRecord};
use super::standby;
use crate::guests::Guest;
use crate::output::{ChatAnswer, Output};
use crate::people::context::Context;
use crate::personal::{Device, EntryState};
use crate::private::mailbox::KeptState;
use crate::update::Update;

/// The longest that a device which has just connected waits to hear from a reachable home. It works without that.
const PLACE_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest that a sender's receipt waits for the standby to have the message. A slow second disk must not hold up a
/// conversation, in which each message waits for the receipt of the one before.
const STANDBY_TIMEOUT: Duration = Duration::from_secs(1);

/// The least time between two attempts to become the home, while members disagree about who is reachable.
const CLAIM_INTERVAL: Duration = Duration::from_secs(1);

/// The number of links from which those to unreachable peers are dropped. Most such peers subscribe again by
/// themselves.
const MAX_IDLE_LINKS: usize = 16;

#[derive(Clone, Debug)]
pub(super) struct Replica {
    pub(super) record: PersonalRecord,
    /// The guest's devices that are connected to this member.
    pub(super) devices: Vec<Device>,
    pub(super) standby: Option<PeerId>,
    /// The former standby, which keeps its copy until the present one has stored all of it.
    outgoing_standby: Option<PeerId>,
    /// The stored messages whose senders wait to hear that a device has them, by the ids under which they were sent.
    receipts: BTreeMap<MessageId, PendingReceipt>,
    placements: Vec<Placement>,
    /// Tells this copy from earlier ones at this member, whose versions mean nothing here.
    incarnation: u64,
    links: BTreeMap<PeerId, Link>,
    /// What the peers' view of this copy was last based on.
    announced: Option<Announced>,
    /// The version of the record of which the driver has heard.
    reported_version: u64,
    /// When this member last tried to become the home.
    claimed_at: Option<Instant>,
}

#[derive(Clone, Debug)]
struct PendingReceipt {
    sender: PeerId,
    /// The message's id in the record. If it repeats an earlier one, that is not the id under which it was sent.
    id: MessageId,
    /// A version of the record that has the message, and the time until which the standby may take to acknowledge that.
    version: u64,
    standby_deadline: Instant,
    is_answered: bool,
}

/// The driver's question whether the guest of a device that has just connected should move here.
#[derive(Clone, Debug)]
struct Placement {
    /// The number for the [`ChatAnswer::Placed`] that answers it.
    request: u64,
    asked_at: Instant,
}

/// Everything from which a [`ReplicaStatus`] is derived. When it changes, the peers must hear of that.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Announced {
    owner: Owner,
    has_device: bool,
    standby: Option<PeerId>,
    outgoing_standby: Option<PeerId>,
}

/// What this member knows about the guest's devices at their home.
#[derive(Clone, Copy, PartialEq, Eq)]
enum HomeState {
    /// The home is reachable, but has not said yet.
    Unknown,
    HasDevice,
    /// The home has no device, or this member has no link to it. That includes being the home itself.
    Vacant,
}

impl Replica {
    pub(super) fn new(record: PersonalRecord, incarnation: u64) -> Self {
        Self {
            record,
            devices: Vec::new(),
            standby: None,
            outgoing_standby: None,
            receipts: BTreeMap::new(),
            placements: Vec::new(),
            incarnation,
            links: BTreeMap::new(),
            announced: None,
            reported_version: 0,
            claimed_at: None,
        }
    }

    /// Has a sender told once a device has the message that they sent as `wire_id`, and that the record has as `id`.
    pub(super) fn await_delivery(&mut self, sender: PeerId, wire_id: MessageId, id: MessageId, now: Instant) {
        let version = self.record.version();
        let standby_deadline = now + STANDBY_TIMEOUT;
        self.receipts.insert(wire_id, PendingReceipt { sender, id, version, standby_deadline, is_answered: false });
    }

    /// Has the driver told whether the guest should move here, as soon as that is known.
    pub(super) fn request_placement(&mut self, request: u64, now: Instant) {
        self.placements.push(Placement { request, asked_at: now });
    }

    /// Tells the driver that the guest does not move here, whatever it has asked.
    pub(super) fn refuse_placements(&mut self, cx: &mut Context<'_>) {
        for placement in self.placements.drain(..) {
            cx.outbox.push_back(Output::Answer(placement.request, ChatAnswer::Placed { is_here: false }));
        }
    }

    /// Sends a peer that has returned at least an empty delta, whose answer shows whether it still has its copy.
    pub(super) fn handle_contact(&mut self, peer: PeerId, log: &mut ChangeLog) {
        if let Some(link) = self.links.get_mut(&peer) {
            link.reset_backoff();
            self.record.touch(log);
        }
    }

    /// Takes a message from another copy. Returns the answer to send once the changes are stored, if it needs one.
    pub(super) fn handle_message(
        &mut self,
        from: PeerId,
        message: Message,
        owner: &Owner,
        log: &mut ChangeLog,
        cx: &Context<'_>,
    ) -> Option<Ack> {
        match message {
            Message::Update(status, delta) => {
                let Delta { after, through, .. } = delta;
                self.links.entry(from).or_default().handle_update(status, through);
                self.merge(delta, log, cx);
                let by = self.status_for(from, owner, cx);
                // The caller sets `is_on_disk` when the outcome of the write is known.
                Some(Ack { by, incarnation: status.incarnation, after, through, is_on_disk: false })
            }
            Message::Ack(ack) => {
                self.handle_ack(from, ack, owner);
                None
            }
            Message::Unsubscribe => {
                // The home must get the record even if it does not know yet that it is the home.
                if from != owner.home {
                    self.links.remove(&from);
                }
                None
            }
        }
    }

    /// Does all that is due. Returns true if it must be polled again after some time.
    pub(super) fn poll(&mut self, guest: &Guest, log: &mut ChangeLog, cx: &mut Context<'_>) -> bool {
        let is_replicating = self.replicate(&Owner::of_guest(guest), log, cx);
        if !self.devices.is_empty() && self.reported_version < self.record.version() {
            self.reported_version = self.record.version();
            cx.outbox.push_back(Output::Update(Update::Record(guest.person)));
        }
        self.send_receipts(guest, cx);
        let is_home_undecided = self.settle_home(guest, cx);
        is_replicating || is_home_undecided
    }

    /// Keeps the other copies up to date. Returns true if it must be called again after some time.
    pub(super) fn replicate(&mut self, owner: &Owner, log: &mut ChangeLog, cx: &mut Context<'_>) -> bool {
        let awaits_standby = self.choose_standby(owner, cx);
        let is_sending = self.send_changes(owner, log, cx);
        awaits_standby || is_sending
    }

    /// Sends the standby all that it may lack, without waiting for an acknowledgement between deltas.
    pub(super) fn flush(&self, owner: &Owner, cx: &mut Context<'_>) {
        let Some(peer) = self.standby else { return };
        let Some(link) = self.links.get(&peer) else { return };
        for delta in link.unacknowledged(&self.record) {
            let update = Message::Update(self.status_for(peer, owner, cx), delta);
            layer::send(vec![peer], TAG_DEVICES, &(owner.person, update), cx.outbox);
        }
    }

    /// Returns true if this copy can be deleted: nothing here needs it, and all of it is as safe at the home.
    pub(super) fn is_spare(&self, owner: &Owner, has_disk: bool, cx: &Context<'_>) -> bool {
        let is_in_use = !self.devices.is_empty() || !self.placements.is_empty();
        let is_standby = self.links.iter().any(|(peer, link)| link.wants_standby() && cx.peers.contains(peer));
        if is_in_use || is_standby {
            return false;
        }
        let has_nothing_to_lose = self.record.is_empty() && self.links.is_empty();
        if !has_nothing_to_lose && !self.is_safe_at_home(owner, has_disk, cx) {
            return false;
        }
        // A guest's other devices must hear what becomes of a message of theirs that waits in this member's mailbox.
        owner.is_member || cx.chat.kept(owner.person).iter().all(|kept| kept.state != KeptState::Waiting)
    }

    fn is_safe_at_home(&self, owner: &Owner, has_disk: bool, cx: &Context<'_>) -> bool {
        let Some(home) = self.links.get(&owner.home) else { return false };
        let is_reachable = cx.peers.contains(&owner.home);
        let is_less_durable = has_disk && home.is_volatile();
        is_reachable && home.has_all_of(&self.record) && !is_less_durable
    }

    fn merge(&mut self, delta: Delta, log: &mut ChangeLog, cx: &Context<'_>) {
        self.record.merge_marks(delta.marks.unwrap_or_default(), log);
        for entry in delta.entries {
            // A tombstone is a message whose text has been erased.
            let is_valid = entry.is_tombstone() || group::text::check(&entry.text).is_ok();
            if !is_valid {
                continue;
            }
            // Only an undelivered message to the guest may be refused, because its sender still has it and tries again.
            let obeys_limit = !entry.is_own && entry.state == EntryState::Waiting;
            if !obeys_limit || self.record.has_room_for(&entry) {
                self.record.insert(entry, log, cx.now.wall);
            }
        }
    }

    fn handle_ack(&mut self, from: PeerId, ack: Ack, owner: &Owner) {
        // The home's acknowledgement lets this member delete its copy. So it counts only if the home knows itself as
        // such, or two members could each leave the record to the other.
        if from == owner.home && ack.by.home_at != Some(owner.version) {
            return;
        }
        if ack.incarnation == self.incarnation
            && let Some(link) = self.links.get_mut(&from)
        {
            link.handle_ack(ack);
        }
    }

    /// Tells the senders of messages that a device has them, or that this member cannot deliver them.
    fn send_receipts(&mut self, guest: &Guest, cx: &mut Context<'_>) {
        let standby = self.standby.and_then(|peer| self.links.get(&peer));
        for (wire_id, receipt) in &mut self.receipts {
            // The sender deletes its copy when it hears of the delivery, so the second one should exist by then.
            let lacks_second_copy = standby.is_some_and(|link| !link.has_version(receipt.version));
            if lacks_second_copy && cx.now.instant < receipt.standby_deadline {
                continue;
            }
            let is_delivered = match self.record.received(receipt.id) {
                Some(entry) if entry.state >= EntryState::Delivered => true,
                // A device may yet take it.
                Some(_) if guest.home == cx.me() => continue,
                // The guest has moved away, or the message has left the record.
                _ => false,
            };
            cx.group.handle_handed(receipt.sender, *wire_id, is_delivered);
            receipt.is_answered = true;
        }
        self.receipts.retain(|_, receipt| !receipt.is_answered);
    }

    /// Keeps or replaces the standby. Returns true while one is needed and may yet be found.
    fn choose_standby(&mut self, owner: &Owner, cx: &Context<'_>) -> bool {
        // A program gets each message at once, so its member's record has only tombstones, which nobody else needs.
        let is_own = owner.is_member && owner.home == cx.me();
        let needs_standby = if is_own { self.record.has_text() } else { self.record.needs_standby() };
        if !needs_standby {
            self.standby = None;
            self.outgoing_standby = None;
            return false;
        }
        let previous = self.standby;
        let keepers = owner.keepers(cx.chat, cx.group);
        self.standby = standby::choose(previous, owner.home, keepers, |peer| self.links.contains_key(peer), cx);

        let link = self.standby.and_then(|peer| self.links.get(&peer));
        let has_stored_all = link.is_some_and(|link| link.has_all_of(&self.record) && !link.is_volatile());
        // What a peer has acknowledged before it was chosen, it may have deleted since.
        if has_stored_all && self.standby == previous {
            self.outgoing_standby = None;
        } else {
            // After two changes in a row, the earlier of the former standbys is the one that had the whole record.
            let mut former = self.outgoing_standby.into_iter().chain(previous);
            self.outgoing_standby = former.find(|&peer| Some(peer) != self.standby && standby::is_eligible(peer, cx));
        }
        self.standby.is_none() && standby::is_expected(cx)
    }

    /// Sends a delta to the home, the standby and each subscriber. Returns true while a reachable one lacks anything.
    fn send_changes(&mut self, owner: &Owner, log: &mut ChangeLog, cx: &mut Context<'_>) -> bool {
        let current = Announced {
            owner: *owner,
            has_device: !self.devices.is_empty(),
            standby: self.standby,
            outgoing_standby: self.outgoing_standby,
        };
        // The status travels with deltas, so a change of it needs another version of the record.
        if self.announced.as_ref() != Some(&current) {
            self.announced = Some(current);
            self.record.touch(log);
            for link in self.links.values_mut() {
                link.reset_backoff();
            }
        }
        if self.links.len() > MAX_IDLE_LINKS {
            self.links.retain(|peer, _| cx.peers.contains(peer));
        }

        let peers: BTreeSet<_> = self.links.keys().copied().chain([owner.home]).chain(self.standby).collect();
        let mut is_sending = false;
        for &peer in peers.intersection(cx.peers) {
            if !owner.admits(peer, cx.chat, cx.group) {
                continue;
            }
            let status = self.status_for(peer, owner, cx);
            let link = self.links.entry(peer).or_default();
            if let Some(delta) = link.poll(&self.record, cx.now.instant) {
                layer::send(vec![peer], TAG_DEVICES, &(owner.person, Message::Update(status, delta)), cx.outbox);
            }
            if !link.has_all_of(&self.record) {
                is_sending = true;
            }
        }
        is_sending
    }

    /// Takes the guest from a home that serves none of their devices. Returns true while that is undecided.
    fn settle_home(&mut self, guest: &Guest, cx: &mut Context<'_>) -> bool {
        let now = cx.now.instant;
        let home = self.home_state(guest, cx);
        let wants_guest = guest.home != cx.me() && home == HomeState::Vacant && self.devices.contains(&Device::Sharing);
        let may_claim = self.claimed_at.is_none_or(|at| at + CLAIM_INTERVAL <= now);
        if wants_guest && may_claim && cx.group.is_member() {
            self.claimed_at = Some(now);
            cx.chat.host(guest.person, guest.name.clone(), now);
        }

        // A home that does not answer in time keeps the guest.
        let is_decided = |it: &mut Placement| home != HomeState::Unknown || it.asked_at + PLACE_TIMEOUT <= now;
        for placement in self.placements.extract_if(.., is_decided) {
            let is_here = home == HomeState::Vacant;
            cx.outbox.push_back(Output::Answer(placement.request, ChatAnswer::Placed { is_here }));
        }

        wants_guest || !self.placements.is_empty()
    }

    fn home_state(&self, guest: &Guest, cx: &Context<'_>) -> HomeState {
        if !cx.peers.contains(&guest.home) {
            return HomeState::Vacant;
        }
        let Some(link) = self.links.get(&guest.home) else { return HomeState::Vacant };
        match link.has_device(guest.version) {
            None => HomeState::Unknown,
            Some(true) => HomeState::HasDevice,
            Some(false) => HomeState::Vacant,
        }
    }

    /// Returns what this member tells a peer about its copy.
    fn status_for(&self, peer: PeerId, owner: &Owner, cx: &Context<'_>) -> ReplicaStatus {
        ReplicaStatus {
            incarnation: self.incarnation,
            home_at: if owner.home == cx.me() { Some(owner.version) } else { None },
            has_device: !self.devices.is_empty(),
            wants_standby: self.standby == Some(peer) || self.outgoing_standby == Some(peer),
        }
    }
}
