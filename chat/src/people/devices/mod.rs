//! Gives all of a guest's devices the same private messages and read marks, whichever members they are connected to.
//!
//! Those make up the guest's [record](crate::personal). A guest is a user of one member, their *home*, which receives
//! their private messages. Any other member with a copy of the record links to the home, and the two exchange all
//! changes. That one rule serves a second device, a move, and the return of a former home with messages on its disk. A
//! copy without a device is deleted once it is as safe at the home, unless its member is the record's [`standby`].
//!
//! For example, Ben writes to Ana, whose laptop is at her home A and whose phone is at B. A puts the message into her
//! record, which reaches the laptop, and through B's copy the phone. Ben hears that it is delivered once it is on A's
//! disk and either device has it.
//!
//! A member with a data directory has a record too. Its [`owner`] never moves, and has no devices.
//!
//! This file takes the inputs, and holds back each answer until the disk has the change that it confirms. It then
//! *reviews* the guests whose records have changed, which has each [`Replica`](replica::Replica) do what is due.

pub(super) mod custody;
mod link;
mod own_record;
mod owner;
mod record;
mod replica;
mod report;
mod standby;
mod table;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use group::layer::{self, LayerInput};
use group::tags::TAG_DEVICES;
use group::{Direct, Group, Now, Timestamp};
use history::MessageId;
use overlay::PeerId;

use self::custody::Custody;
use self::link::{Ack, Message, ReplicaStatus};
pub(crate) use self::own_record::Stage;
pub(crate) use self::owner::Owner;
use self::record::PersonalRecord;
pub(crate) use self::standby::keepers;
use self::table::ReplicaTable;
use super::context::Context;
use super::outgoing::Outgoing;
use crate::chat::Chat;
use crate::fixed_voters::FixedVoters;
use crate::holdback;
use crate::id::Person;
use crate::output::{Barrier, ChatDiskAction, Output};
use crate::personal::{Changes, Device, Entry, EntryState, Marks, Report};
use crate::setup::Setup;

/// The time between two reviews of a record that waits for something.
const TICK: Duration = Duration::from_millis(500);

/// The time between two looks for expired messages.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(60);

/// This member's copies of people's private messages and read marks, which it keeps in step with other members and with
/// the devices that are connected here.
#[derive(Clone, Debug)]
pub struct Devices {
    has_disk: bool,
    /// True if guests' private messages go to their records. Otherwise they go to the driver, like any user's.
    pub(super) serves_guests: bool,
    table: ReplicaTable,
    /// The voters for which the standbys were chosen.
    fixed_voters: FixedVoters,
    /// The guests to review with the next tick.
    waiting: BTreeSet<Person>,
    tick_at: Option<Instant>,
    expire_at: Instant,
    /// The answers that wait for the sync of the disk that is under way.
    syncing: Vec<PendingAnswer>,
    /// The answers that need the next sync, because their changes came too late for the one that is under way.
    unsynced: Vec<PendingAnswer>,
}

/// An answer about one guest's record that must not go out before the disk has been synced.
#[derive(Clone, Debug)]
struct PendingAnswer {
    person: Person,
    to: PeerId,
    answer: Owed,
}

/// `wire_id` is the id under which a message was sent, and `id` is its id in the record. They differ if a sender that
/// has restarted repeats a message.
#[derive(Clone, Debug)]
enum Owed {
    /// To a private message. After the sync, it goes on to wait until a device has the message.
    Receipt { wire_id: MessageId, id: MessageId },
    /// To a deposit, which has no `id` if it was refused.
    Deposit { wire_id: MessageId, id: Option<MessageId> },
    /// To another copy's changes.
    Ack(Ack),
}

impl Devices {
    pub(super) fn new(setup: &Setup, has_disk: bool, seed: u64, now: Instant) -> Self {
        Self {
            has_disk,
            serves_guests: setup.serves_devices,
            table: ReplicaTable::restore(&setup.records, seed),
            fixed_voters: FixedVoters::default(),
            waiting: BTreeSet::new(),
            tick_at: None,
            expire_at: now,
            syncing: Vec::new(),
            unsynced: Vec::new(),
        }
    }

    /// Notes that a guest's device has connected. While a sharing one stays, this member takes the guest from any home
    /// that is unreachable or has no device, and the driver must then admit them as a user.
    pub fn connect(&mut self, person: Person, device: Device) {
        let (replica, _) = self.table.open(person);
        replica.devices.push(device);
        // Only the sharing kind of device reports what its person has read.
        self.table.merge_marks(person, Marks { reports_reading: device == Device::Sharing, ..Marks::default() });
    }

    /// Notes that such a device has gone.
    pub fn disconnect(&mut self, person: Person, device: Device) {
        let (replica, _) = self.table.open(person);
        if let Some(index) = replica.devices.iter().position(|other| *other == device) {
            replica.devices.remove(index);
        }
    }

    /// Finds out whether a guest should move to this member. [`ChatAnswer::Placed`](crate::output::ChatAnswer::Placed)
    /// has the answer.
    pub fn place(&mut self, request: u64, person: Person, now: Instant) {
        let (replica, _) = self.table.open(person);
        replica.request_placement(request, now);
    }

    /// Takes what a guest's device has received, read or muted.
    pub(super) fn report(&mut self, person: Person, report: Report, now: Timestamp) {
        let (replica, log) = self.table.open(person);
        report::apply(report, &mut replica.record, log, now);
    }

    /// Takes a private message to a guest. Its sender hears once it is both stored and at a device.
    pub(super) fn receive(&mut self, direct: Direct, outgoing: &mut Outgoing, cx: &mut Context<'_>) {
        let Direct { user, private, sender } = direct;
        let person = Person::of(user);
        let wire_id = private.id;
        let is_own = false;
        let accepted = self.table.accept(person, Entry::new(private, user, is_own, cx.now.wall), cx.now.wall);
        if let Some(id) = accepted {
            self.unsynced.push(PendingAnswer { person, to: sender, answer: Owed::Receipt { wire_id, id } });
            return;
        }
        // There is no room. The sender's member learns the reason first, and then that the delivery has failed.
        if sender == cx.me() {
            outgoing.handle_refusal(wire_id);
        } else {
            custody::Message::Full(wire_id).send(vec![sender], cx);
        }
        cx.group.handle_handed(sender, wire_id, false);
    }

    /// Puts a message into its recipient's record, so that it does not depend on its sender's member `from`. If that is
    /// another member, it hears once the message is on the disk.
    pub(super) fn deposit(&mut self, entry: Entry, from: PeerId, cx: &Context<'_>) {
        let person = cx.chat.guests().current(Person::of(entry.to_id));
        let wire_id = entry.id;
        let is_served = Owner::find(person, cx.chat, cx.group).is_some();
        let id = if is_served { self.table.accept(person, entry, cx.now.wall) } else { None };
        if from != cx.me() {
            self.unsynced.push(PendingAnswer { person, to: from, answer: Owed::Deposit { wire_id, id } });
        }
    }

    /// Erases a deposit that its recipient has got without this record.
    pub(super) fn withdraw(&mut self, reader: Person, id: MessageId, now: Timestamp) {
        let Some(entry) = self.table.record(reader).and_then(|record| record.received(id)) else { return };
        let mut tombstone = entry.clone();
        tombstone.consume();
        let (replica, log) = self.table.open(reader);
        replica.record.insert(tombstone, log, now);
    }

    /// Notes a private message from a guest, for their other devices.
    pub(super) fn note_sent(&mut self, entry: Entry, now: Timestamp) {
        let (replica, log) = self.table.open(entry.author());
        replica.record.insert(entry, log, now);
        self.table.make_room(0);
    }

    /// Notes what has become of a private message, if its author has a record here.
    pub(super) fn note_outcome(&mut self, author: Person, id: MessageId, state: EntryState) {
        if self.table.replicas.contains_key(&author) {
            let (replica, log) = self.table.open(author);
            replica.record.advance_own(id, state, log);
        }
    }

    /// Notes that a peer has become reachable.
    pub(super) fn handle_contact(&mut self, peer: PeerId) {
        for replica in self.table.replicas.values_mut() {
            replica.handle_contact(peer, &mut self.table.log);
        }
        self.review_all();
    }

    /// Has every record reviewed at the next poll, because any guest's home may have changed or become unreachable.
    pub(super) fn review_all(&mut self) {
        self.table.dirty.extend(self.table.replicas.keys());
    }

    /// Takes a message from another member. Returns true if it was from a copy of a record.
    pub(super) fn handle_envelope(&mut self, input: &LayerInput, cx: &mut Context<'_>) -> bool {
        let Some((from, (person, message))) = layer::read(input, TAG_DEVICES) else { return false };
        // The two members disagree on whether this person exists. The sender tries again until gossip has settled that.
        let Some(owner) = Owner::find(person, cx.chat, cx.group) else { return true };
        let is_standby = matches!(message, Message::Update(ReplicaStatus { wants_standby: true, .. }, _));
        let wants_copy = owner.home == cx.me() || is_standby || self.table.replicas.contains_key(&person);
        if !wants_copy {
            if matches!(message, Message::Update(..)) {
                layer::send(vec![from], TAG_DEVICES, &(person, Message::Unsubscribe), cx.outbox);
            }
            return true;
        }
        let (replica, log) = self.table.open(person);
        if let Some(ack) = replica.handle_message(from, message, &owner, log, cx) {
            self.unsynced.push(PendingAnswer { person, to: from, answer: Owed::Ack(ack) });
        }
        // Unread messages that another member has taken stay even beyond the limit, because they count as delivered.
        self.table.make_room(0);
        true
    }

    /// Sends the answers that have waited for the disk. `is_on_disk` is false if the sync has failed, or
    /// there is no disk.
    pub(super) fn handle_synced(&mut self, is_on_disk: bool, cx: &mut Context<'_>) {
        for PendingAnswer { person, to, answer } in std::mem::take(&mut self.syncing) {
            match answer {
                Owed::Ack(ack) => {
                    let message = Message::Ack(Ack { is_on_disk, ..ack });
                    layer::send(vec![to], TAG_DEVICES, &(person, message), cx.outbox);
                }
                Owed::Deposit { wire_id, id } => {
                    let custody = match id {
                        Some(id) if is_on_disk => self.custody(person, id).unwrap_or(Custody::Refused),
                        _ => Custody::Refused,
                    };
                    custody::Message::Answer(vec![(wire_id, custody)]).send(vec![to], cx);
                }
                Owed::Receipt { wire_id, id } => {
                    // A member without a disk promises no storage, so it still delivers.
                    let has_disk_failed = self.has_disk && !is_on_disk;
                    if has_disk_failed {
                        cx.group.handle_handed(to, wire_id, false);
                    } else {
                        let (replica, _) = self.table.open(person);
                        replica.await_delivery(to, wire_id, id, cx.now.instant);
                    }
                }
            }
        }
    }

    /// Does what is due. Returns true if there was work.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> bool {
        self.handle_time(cx.now);
        // The choice of standbys depends on who the voters are.
        if !self.fixed_voters.are_current(cx.group) {
            self.fixed_voters = FixedVoters::of(cx.group);
            self.review_all();
        }
        // Only one sync is under way at a time.
        let needs_sync = self.syncing.is_empty() && !self.unsynced.is_empty();
        let has_work = needs_sync || !self.table.dirty.is_empty();
        while let Some(person) = self.table.dirty.pop_first() {
            self.review(person, cx);
        }
        // The rows must reach the driver before the sync that is to cover them.
        if !self.table.log.rows.is_empty() {
            cx.outbox.push_back(Output::Store(std::mem::take(&mut self.table.log.rows)));
        }
        if needs_sync {
            self.syncing = std::mem::take(&mut self.unsynced);
            if self.has_disk {
                cx.outbox.push_back(Output::Disk(ChatDiskAction::Flush(Barrier::Devices)));
            } else {
                self.handle_synced(false, cx);
            }
        }
        has_work
    }

    /// Hands the latest changes to the standbys before this member leaves, because its disk may never return.
    pub fn leave(&mut self, cx: &mut Context<'_>) {
        self.poll(cx);
        for (person, replica) in &self.table.replicas {
            if let Some(owner) = Owner::find(*person, cx.chat, cx.group) {
                replica.flush(&owner, cx);
            }
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        // A tick is soon enough for the expiry too.
        if self.tick_at.is_some() {
            return self.tick_at;
        }
        if self.table.replicas.is_empty() { None } else { Some(self.expire_at) }
    }

    /// Returns true if a user is a guest whose private messages go to their record, and not to the driver.
    pub fn serves(&self, user: PeerId, chat: &Chat) -> bool {
        self.serves_guests && chat.is_guest(Person::of(user))
    }

    /// Returns true if a message to a user or a member can be deposited in their record.
    pub(crate) fn is_recipient(&self, id: PeerId, chat: &Chat, group: &Group) -> bool {
        Owner::find(Person::of(id), chat, group).is_some_and(|owner| owner.is_member || self.serves_guests)
    }

    /// Returns the changes of a guest's record after a version, if this member has a copy.
    pub(crate) fn changes(&self, person: Person, after: u64) -> Option<Changes> {
        Some(self.table.record(person)?.changes(after))
    }

    /// Returns the author of a private message that a guest has received.
    pub(crate) fn author(&self, id: MessageId, reader: Person) -> Option<PeerId> {
        Some(self.table.record(reader)?.received(id)?.from_id)
    }

    pub(super) fn standby_of(&self, person: Person) -> Option<PeerId> {
        self.table.replicas.get(&person)?.standby
    }

    /// Returns what a sender may know about a message in its recipient's record, which excludes whether it was read.
    pub(super) fn custody(&self, reader: Person, id: MessageId) -> Option<Custody> {
        let entry = self.table.record(reader)?.received(id)?;
        Some(if entry.state >= EntryState::Delivered { Custody::Delivered } else { Custody::Held })
    }

    /// Returns the messages that guests have sent, and that still count as waiting.
    pub(super) fn undelivered(&self) -> impl Iterator<Item = &Entry> {
        self.table.records().flat_map(PersonalRecord::undelivered)
    }

    /// Returns the part of the nearest limit that unread messages take.
    pub(crate) fn usage(&self) -> f64 {
        self.table.usage()
    }

    fn handle_time(&mut self, now: Now) {
        if self.tick_at.is_some_and(|at| at <= now.instant) {
            self.tick_at = None;
            self.table.dirty.append(&mut self.waiting);
        }
        if self.expire_at <= now.instant {
            self.expire_at = now.instant + EXPIRY_INTERVAL;
            self.table.expire(now.wall);
            self.review_all();
        }
    }

    /// Brings one guest's replica in line with what is known about them, lets it do what is due, and deletes
    /// it if it can.
    fn review(&mut self, person: Person, cx: &mut Context<'_>) {
        let Some(replica) = self.table.replicas.get_mut(&person) else { return };
        let log = &mut self.table.log;
        replica.record.review_people(cx.chat, log);
        // Guests and accounts are gossiped facts, which arrive in any order. Nothing may be deleted for lack of one
        // until this member has caught up with them.
        let has_facts = holdback::has_facts(cx.chat, cx.group);
        let has_account = cx.chat.guests().has_had_account(person);
        if has_account || (has_facts && cx.chat.is_guest(person)) {
            replica.record.set_plain_guest(!has_account, log, cx.now.wall);
        }

        // Renewing an account gives its person another id, which inherits the record.
        let successor = cx.chat.guests().successor(person);
        let mut needs_tick = false;
        let can_delete;
        if let Some(guest) = cx.chat.guests().get(person) {
            needs_tick = replica.poll(&guest, log, cx);
            can_delete = replica.is_spare(&Owner::of_guest(&guest), self.has_disk, cx);
        } else {
            // The person cannot sign in. But they may be a member, or a lapsed account that can still be renewed.
            replica.refuse_placements(cx);
            let owner = Owner::find(person, cx.chat, cx.group);
            if let Some(owner) = &owner {
                needs_tick = replica.replicate(owner, log, cx);
            }
            can_delete = match owner {
                Some(owner) if owner.is_member => replica.is_spare(&owner, self.has_disk, cx),
                _ => successor.is_some() || (has_facts && cx.chat.guests().is_gone(person)),
            };
        }

        if needs_tick || !has_facts {
            self.waiting.insert(person);
            self.tick_at.get_or_insert(cx.now.instant + TICK);
        }
        if can_delete {
            self.delete(person, successor, cx.now.wall);
        }
    }

    /// Deletes this member's copy of a record. If the account was renewed, the successor gets its contents first.
    fn delete(&mut self, person: Person, successor: Option<Person>, now: Timestamp) {
        let Some(former) = self.table.replicas.remove(&person) else { return };
        if let Some(successor) = successor {
            let (replica, log) = self.table.open(successor);
            replica.record.inherit(&former.record, log, now);
        }
        former.record.delete(&mut self.table.log);
    }
}
