//! The guests' [records](crate::personal), and the choice of each guest's home.
//!
//! A guest is a user of one member, the *home*, which takes their private messages. Any other member with a copy of
//! their record links to the home, and the two exchange all changes. That one rule serves a second device, a move, and
//! the return of a former home with messages on its disk. A copy without a device goes once it is as safe at the home,
//! unless its member is the record's [`standby`].

pub(super) mod custody;
mod link;
mod record;
mod replica;
mod standby;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::retention::MAX_TOTAL_BYTES;
use chat::{Guest, Person, Record};
use group::extension::Extension;
use group::{Direct, Now, Timestamp};
use history::MessageId;
use overlay::{PeerId, decode};
use tracing::warn;

use self::custody::{Custody, Refusals};
use self::link::{Ack, Message, Standing};
use self::record::{ChangeLog, PersonalRecord};
use self::replica::Replica;
pub(crate) use self::standby::keepers;
use super::context::Context;
use crate::envelope::{self, TAG_DEVICES};
use crate::holdback;
use crate::output::Output;
use crate::personal::{Changes, Device, Entry, EntryState, Marks, Report};
use crate::seats::Seats;

/// The time between two looks at the records that wait for something.
const TICK: Duration = Duration::from_millis(500);

/// The time between two looks for expired messages.
const EXPIRY_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub(crate) struct Devices {
    pub(crate) refusals: Refusals,
    has_disk: bool,
    replicas: BTreeMap<Person, Replica>,
    log: ChangeLog,
    last_copy: u64,
    /// The voters for which the standbys were chosen.
    seats: Seats,
    /// The guests to look at now, and those to look at with the next tick.
    changed: BTreeSet<Person>,
    waiting: BTreeSet<Person>,
    tick_at: Option<Instant>,
    expire_at: Instant,
    /// The answers that wait for the sync that is under way, and those that need the next.
    syncing: Vec<(Person, PeerId, Answer)>,
    unsynced: Vec<(Person, PeerId, Answer)>,
}

#[derive(Clone, Debug)]
enum Answer {
    Receipt {
        wire_id: MessageId,
        id: MessageId,
    },
    /// It has no id in the record if it was refused.
    Deposit {
        wire_id: MessageId,
        id: Option<MessageId>,
    },
    Ack(Ack),
}

impl Devices {
    pub(super) fn new(rows: &[Record], has_disk: bool, seed: u64, now: Instant) -> Self {
        let mut devices = Self {
            refusals: Refusals::default(),
            has_disk,
            replicas: BTreeMap::new(),
            log: ChangeLog::default(),
            last_copy: seed,
            seats: Seats::default(),
            changed: BTreeSet::new(),
            waiting: BTreeSet::new(),
            tick_at: None,
            expire_at: now,
            syncing: Vec::new(),
            unsynced: Vec::new(),
        };
        let mut entries: Vec<(Person, Entry)> = Vec::new();
        for Record { kind, key, value } in rows {
            let value = value.as_deref().unwrap_or_default();
            let restored = match kind.as_str() {
                Record::PRIVATE => decode(value).map(|entry| entries.push(entry)),
                Record::MARKS => {
                    decode(&[key, value].concat()).map(|(person, marks)| devices.merge_marks(person, marks))
                }
                _ => Ok(()),
            };
            restored.unwrap_or_else(|error| warn!(kind, %error, "a stored record of a guest is damaged"));
        }
        entries.sort_by_key(|(_, entry)| (entry.kept_at, entry.id));
        for (person, entry) in entries {
            let (replica, log) = devices.open(person);
            replica.record.restore(entry, log);
        }
        devices.log.rows.clear();
        devices
    }

    pub(crate) fn connect(&mut self, person: Person, device: Device) {
        self.open(person).0.devices.push(device);
        self.merge_marks(person, Marks { reports_reading: device == Device::Sharing, ..Marks::default() });
    }

    pub(crate) fn disconnect(&mut self, person: Person, device: Device) {
        let devices = &mut self.open(person).0.devices;
        if let Some(at) = devices.iter().position(|other| *other == device) {
            devices.remove(at);
        }
    }

    pub(crate) fn place(&mut self, request: u64, person: Person, now: Instant) {
        self.open(person).0.placements.push((request, now));
    }

    pub(super) fn report(&mut self, person: Person, report: Report, now: Timestamp) {
        let (Replica { record, .. }, log) = self.open(person);
        let mut marks = Marks::default();
        match report {
            Report::Received(id) => record.acknowledge(id, log),
            Report::Read(ids) => {
                // Only the first reading begins a message's last week.
                let is_new = |id: &MessageId| record.received(*id).is_none_or(|entry| entry.state < EntryState::Read);
                marks.read.extend(ids.into_iter().filter(is_new).map(|id| (id, now)));
            }
            Report::Position(index, time) => {
                marks.index = index;
                marks.time = time.min(now);
            }
            Report::RoomPosition(room, index, time) => {
                // The time must advance even if a merge has made the history shorter.
                let (known_index, known_time) = record.marks().rooms.get(&room).copied().unwrap_or_default();
                marks.rooms.insert(room, (index.max(known_index), time.min(now).max(known_time)));
            }
            Report::Mute(key, is_muted) => {
                // It must win against the last change, even if that was made by a clock that runs ahead.
                let after = record.marks().mutes.get(&key).map_or(0, |(at, _)| at.as_millis().saturating_add(1));
                marks.mutes.insert(key, (now.max(Timestamp::from_millis(after)), is_muted));
            }
        }
        record.merge_marks(marks, log);
    }

    /// Takes a private message to a guest. Its sender hears once it is both stored and at a device.
    pub(crate) fn receive(&mut self, Direct { user, private, sender }: Direct, cx: &mut Context<'_>) {
        let person = Person::of(user);
        let wire_id = private.id;
        let entry = Entry::new(private, user, false, cx.now.wall);
        match self.accept(person, entry, cx.now.wall) {
            Some(id) => return self.unsynced.push((person, sender, Answer::Receipt { wire_id, id })),
            None if sender == cx.me() => self.refusals.insert(wire_id),
            None => custody::Message::Full(wire_id).send(vec![sender], cx),
        }
        cx.group.handle_handed(sender, wire_id, false);
    }

    /// Puts a message into its recipient's record, so that it no longer depends on its sender's member. If that is
    /// another one, it hears once the message is on the disk.
    pub(super) fn deposit(&mut self, entry: Entry, from: PeerId, cx: &Context<'_>) {
        let person = cx.chat.guests().current(Person::of(entry.to_id));
        let wire_id = entry.id;
        // A home before 0.1.3 would never report that the message is read.
        let is_served = owner(person, cx).is_some_and(|guest| !cx.group.predates_accounts(guest.home));
        let id = if is_served { self.accept(person, entry, cx.now.wall) } else { None };
        if from != cx.me() {
            self.unsynced.push((person, from, Answer::Deposit { wire_id, id }));
        }
    }

    /// Notes a private message from a guest, for their other devices.
    pub(super) fn note_sent(&mut self, entry: Entry, now: Timestamp) {
        let (replica, log) = self.open(entry.author());
        replica.record.insert(entry, log, now);
        self.make_room(0);
    }

    pub(super) fn note_outcome(&mut self, author: Person, id: MessageId, state: EntryState) {
        if self.replicas.contains_key(&author) {
            let (replica, log) = self.open(author);
            replica.record.advance_own(id, state, log);
        }
    }

    pub(super) fn handle_contact(&mut self, peer: PeerId) {
        self.replicas.values_mut().for_each(|replica| replica.handle_contact(peer, &mut self.log));
        self.review_all();
    }

    /// Notes that any guest's home may have changed or become unreachable.
    pub(super) fn review_all(&mut self) {
        self.changed.extend(self.replicas.keys());
    }

    /// Returns true if the envelope was for this part.
    pub(super) fn handle_envelope(&mut self, extension: &Extension, cx: &mut Context<'_>) -> bool {
        let Some((from, (person, message))) = envelope::read(extension, TAG_DEVICES) else { return false };
        // The sender tries again until one of the two has the other's facts.
        let Some(guest) = owner(person, cx) else { return true };
        let is_standby = matches!(message, Message::Update(Standing { wants_standby: true, .. }, _));
        if guest.home == cx.me() || is_standby || self.replicas.contains_key(&person) {
            let (replica, log) = self.open(person);
            let ack = replica.handle_message(from, message, &guest, log, cx);
            self.unsynced.extend(ack.map(|ack| (person, from, Answer::Ack(ack))));
            // Unread messages that another member has taken stay even beyond the limit, because they count as delivered.
            self.make_room(0);
        } else if matches!(message, Message::Update(..)) {
            envelope::send(vec![from], TAG_DEVICES, &(person, Message::Unsubscribe), cx.outbox);
        }
        true
    }

    /// Sends the answers that have waited for the disk.
    pub(super) fn handle_synced(&mut self, is_on_disk: bool, cx: &mut Context<'_>) {
        for (person, peer, answer) in std::mem::take(&mut self.syncing) {
            match answer {
                Answer::Ack(ack) => {
                    let message = Message::Ack(Ack { is_on_disk, ..ack });
                    envelope::send(vec![peer], TAG_DEVICES, &(person, message), cx.outbox);
                }
                Answer::Deposit { wire_id, id } => {
                    let custody = id.filter(|_| is_on_disk).and_then(|id| self.custody(person, id));
                    custody::Message::Answer(vec![(wire_id, custody.unwrap_or(Custody::Refused))]).send(vec![peer], cx);
                }
                Answer::Receipt { wire_id, .. } if self.has_disk && !is_on_disk => {
                    cx.group.handle_handed(peer, wire_id, false)
                }
                Answer::Receipt { wire_id, id } => _ = self.open(person).0.receipts.insert(wire_id, (peer, id)),
            }
        }
    }

    /// Returns true if there was work.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> bool {
        self.handle_time(cx.now);
        if !self.seats.are_current(cx.group) {
            self.seats = Seats::of(cx.group);
            self.review_all();
        }
        let needs_sync = self.syncing.is_empty() && !self.unsynced.is_empty();
        let has_work = needs_sync || !self.changed.is_empty();
        while let Some(person) = self.changed.pop_first() {
            self.review(person, cx);
        }
        if !self.log.rows.is_empty() {
            cx.outbox.push_back(Output::Store(std::mem::take(&mut self.log.rows)));
        }
        if needs_sync {
            self.syncing = std::mem::take(&mut self.unsynced);
            if self.has_disk { cx.outbox.push_back(Output::SyncRecords) } else { self.handle_synced(false, cx) }
        }
        has_work
    }

    /// Hands the latest changes to the standbys, because this member's disk may never return.
    pub(crate) fn leave(&mut self, cx: &mut Context<'_>) {
        self.poll(cx);
        for (person, replica) in &self.replicas {
            if let Some(guest) = owner(*person, cx) {
                replica.flush(&guest, cx);
            }
        }
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.tick_at.or((!self.replicas.is_empty()).then_some(self.expire_at))
    }

    pub(crate) fn changes(&self, person: Person, after: u64) -> Option<Changes> {
        Some(self.replicas.get(&person)?.record.changes(after))
    }

    pub(crate) fn author(&self, id: MessageId, reader: Person) -> Option<PeerId> {
        Some(self.replicas.get(&reader)?.record.received(id)?.from_id)
    }

    pub(super) fn standby_of(&self, person: Person) -> Option<PeerId> {
        self.replicas.get(&person)?.standby
    }

    /// Returns what a sender may know about a message in its recipient's record.
    pub(super) fn custody(&self, reader: Person, id: MessageId) -> Option<Custody> {
        let state = self.replicas.get(&reader)?.record.received(id)?.state;
        Some(if state >= EntryState::Delivered { Custody::Delivered } else { Custody::Held })
    }

    /// Returns the messages that guests have sent, and that still count as waiting.
    pub(super) fn undelivered(&self) -> impl Iterator<Item = &Entry> {
        self.replicas.values().flat_map(|replica| replica.record.undelivered())
    }

    /// Returns the part of the nearest limit that unread messages take.
    pub(crate) fn usage(&self) -> f64 {
        let records = || self.replicas.values().map(|replica| &replica.record);
        let bytes: usize = records().flat_map(PersonalRecord::unread).map(Entry::size).sum();
        records().map(PersonalRecord::usage).fold(bytes as f64 / MAX_TOTAL_BYTES as f64, f64::max)
    }

    /// Adds an unread message if there is room, and returns its id in the record.
    fn accept(&mut self, person: Person, entry: Entry, now: Timestamp) -> Option<MessageId> {
        if !self.open(person).0.record.has_room_for(&entry) || !self.make_room(entry.size()) {
            return None;
        }
        let (replica, log) = self.open(person);
        Some(replica.record.insert(entry, log, now))
    }

    fn handle_time(&mut self, now: Now) {
        if self.tick_at.take_if(|at| *at <= now.instant).is_some() {
            self.changed.append(&mut self.waiting);
        }
        if self.expire_at <= now.instant {
            self.expire_at = now.instant + EXPIRY_INTERVAL;
            self.replicas.values_mut().for_each(|replica| replica.record.expire(&mut self.log, now.wall));
            self.review_all();
        }
    }

    fn review(&mut self, person: Person, cx: &mut Context<'_>) {
        let Some(replica) = self.replicas.get_mut(&person) else { return };
        replica.record.review_people(cx.chat, &mut self.log);
        // Facts arrive in any order, and nothing may be deleted for lack of one.
        let has_facts = holdback::has_facts(cx.chat, cx.group);
        let has_account = cx.chat.guests().has_had_account(person);
        if has_facts || has_account {
            replica.record.set_plain_guest(!has_account, &mut self.log, cx.now.wall);
        }
        let successor = cx.chat.guests().successor(person);
        let waits;
        let goes;
        if let Some(guest) = cx.chat.guests().get(person) {
            waits = replica.poll(&guest, &mut self.log, cx);
            goes = replica.is_spare(&guest, self.has_disk, cx);
        } else {
            cx.outbox.extend(replica.placements.drain(..).map(|(request, _)| Output::Placed(request, false)));
            waits = cx.chat.guests().lapsed(person).is_some_and(|guest| replica.replicate(&guest, &mut self.log, cx));
            goes = successor.is_some() || has_facts && cx.chat.guests().is_gone(person);
        }
        if waits || !has_facts {
            self.waiting.insert(person);
            self.tick_at.get_or_insert(cx.now.instant + TICK);
        }
        if goes && let Some(former) = self.replicas.remove(&person) {
            if let Some(successor) = successor {
                let (replica, log) = self.open(successor);
                replica.record.inherit(&former.record, log, cx.now.wall);
            }
            former.record.delete(&mut self.log);
        }
    }

    /// Drops read messages, those of the largest records first. Returns true once so many more bytes fit.
    fn make_room(&mut self, bytes: usize) -> bool {
        while self.log.bytes + bytes > MAX_TOTAL_BYTES {
            let mut records: Vec<_> = self.replicas.values_mut().map(|replica| &mut replica.record).collect();
            records.sort_by_key(|record| record.bytes());
            if !records.into_iter().rev().any(|record| record.evict(&mut self.log)) {
                return false;
            }
        }
        true
    }

    fn merge_marks(&mut self, person: Person, marks: Marks) {
        let (replica, log) = self.open(person);
        replica.record.merge_marks(marks, log);
    }

    /// Returns a guest's replica for a change, and creates it if necessary.
    fn open(&mut self, person: Person) -> (&mut Replica, &mut ChangeLog) {
        self.changed.insert(person);
        let replica = self.replicas.entry(person).or_insert_with(|| {
            self.last_copy = self.last_copy.wrapping_add(1);
            Replica::new(PersonalRecord::new(person), self.last_copy)
        });
        (replica, &mut self.log)
    }
}

/// Returns the guest or lapsed account to whom a record belongs.
pub(super) fn owner(person: Person, cx: &Context<'_>) -> Option<Guest> {
    let guests = cx.chat.guests();
    guests.get(person).or_else(|| guests.lapsed(person))
}
