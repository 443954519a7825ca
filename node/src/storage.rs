//! A member's data on disk, beside its driver. Batches go out and answers come back, and the driver waits for neither.

mod archive;
mod health;
mod pages;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use async_channel::Receiver;
use bytes::Bytes;
use chat::Record;
use election::Epoch;
use group::service::Charter;
use group::{FormerRegister, Group, Name, Output, Recovered, Register, Restored, extension};
use history::{
    DisplacedRead, Entries, Entry, Index, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES, MessageId, Op, Read, Say, Session,
    Write,
};
use overlay::{Address, Incarnation, PeerId};
use secure::Identity;
use store::{Batch, Displaced, Event, Found, OpenError, Opened, Refusal, Shortage, Store, Syncs, Unusable, Upkeep};
use tracing::warn;
use transport::runtime;

use self::archive::Archive;
pub(crate) use self::health::Health;
use crate::reports::Disk;

/// The longest time before the disk keeps a line, or marks a confirmed one. The group confirms most lines sooner, and
/// then the disk need not keep them. If more lines follow, the next write contains the mark.
const KEEP_AFTER: Duration = Duration::from_millis(50);

/// The number of last entries to search for the lines that appear again after a restart.
const LOOK_BACK: u64 = 400;

/// The most bytes that wait for the store's queue while the disk fails. It may do so for days.
const MAX_WAITING_BYTES: usize = 64 << 20;

/// The most bytes that wait for the store's queue while the disk is slow, or does not answer at all.
const MAX_BEHIND_BYTES: usize = 512 << 20;

/// A data directory in use.
#[derive(Debug)]
pub(crate) struct Storage {
    store: Store,
    path: PathBuf,
    /// The last ticket from the log.
    ticket: u64,
    /// The batches that did not fit into the store's queue, in order.
    waiting: VecDeque<Batch>,
    waiting_bytes: usize,
    /// The lines to keep, unless the group confirms them soon.
    keep: BTreeMap<MessageId, Say>,
    keep_at: Option<Instant>,
    kept: BTreeSet<MessageId>,
    forget: Vec<MessageId>,
    /// The last place that the disk has marked as confirmed.
    marked: u64,
    /// The version of the last members that the disk has, or will have after the next write.
    members_version: Option<MembersVersion>,
    /// The members to write.
    members: Option<SavedMembers>,
    /// The reads for other members, each with a ticket. A read waits for that ticket, since a write before it may
    /// contain the entries.
    reads: VecDeque<(u64, Read<PeerId>)>,
    /// The same for a read of displaced lines.
    displaced_read: Option<(u64, DisplacedRead)>,
    /// The confirmed length when the last salvage ended. Its counts are final once the disk has marked that.
    salvaged_at: Option<u64>,
    written: u64,
    /// The reason why the store gets no more batches. None may follow a refused one, which would seem written.
    refused: Option<String>,
    /// The error of a write that the store is trying again.
    failed: Option<String>,
    /// The health of the disk, as far as the group knows.
    health: Health,
    timeout: Duration,
}

/// The version of a list of members.
pub(crate) type MembersVersion = (Epoch<PeerId>, u64);

/// The members of the group, which a restarted member looks for.
#[derive(Debug)]
pub(crate) struct SavedMembers {
    pub(crate) version: Option<MembersVersion>,
    /// The newest epoch that this member knows.
    pub(crate) epoch: Option<Epoch<PeerId>>,
    pub(crate) register: Register,
    pub(crate) addresses: Vec<(PeerId, Address)>,
}

/// The identity of a member in its last run, and the state from which it goes on.
#[derive(Debug)]
pub(crate) struct Kept {
    pub(crate) identity: Identity,
    pub(crate) incarnation: Incarnation,
    /// The addresses of the other members.
    pub(crate) addresses: Vec<(PeerId, Address)>,
    /// The address that the member told others to dial last time.
    pub(crate) address: Option<Address>,
    pub(crate) restored: Restored,
    pub(crate) charter: Option<Charter>,
    /// The index after which the disk has all entries.
    pub(crate) first: u64,
}

impl Storage {
    /// Opens a data directory.
    ///
    /// # Errors
    ///
    /// The directory is not usable.
    pub(crate) async fn open(path: &Path, timeout: Duration) -> Result<(Self, Receiver<Event>, Kept), OpenError> {
        let directory = path.to_owned();
        // The store checks its whole database, which may take minutes.
        let opened = runtime::spawn_blocking(move || Store::open(&directory)).await;
        let no_thread = |_| OpenError { path: path.to_owned(), why: Unusable::Short(Shortage::Threads) };
        let Opened { store, events, found } = opened.map_err(no_thread)??;
        let Found { identity, incarnation, durable, first, pool, roster, addresses } = found;
        let decided = durable.decided;
        let from = first.max(decided.saturating_sub(LOOK_BACK));
        let recent = match store.entries_after(from, LOOK_BACK as usize, MAX_MESSAGE_BYTES).await {
            Ok(entries) => {
                (from + 1..=decided).filter_map(Index::new).zip(entries.iter()).filter_map(recent_line).collect()
            }
            Err(error) => {
                warn!(%error, "the last lines are not shown again");
                Vec::new()
            }
        };
        let (epoch, register) = roster.map(|bytes| read_roster(&bytes)).unwrap_or_default();
        let (kept, charter) = (pool.iter().map(|say| say.id).collect(), store.charter().cloned());
        let storage = Self {
            store,
            path: std::path::absolute(path).unwrap_or_else(|_| path.into()),
            ticket: 0,
            waiting: VecDeque::new(),
            waiting_bytes: 0,
            keep: BTreeMap::new(),
            keep_at: None,
            kept,
            forget: Vec::new(),
            marked: decided,
            members_version: None,
            members: None,
            reads: VecDeque::new(),
            displaced_read: None,
            salvaged_at: None,
            written: 0,
            refused: None,
            failed: None,
            health: Health::default(),
            timeout,
        };
        let id = identity.id();
        let (own, addresses): (Vec<_>, Vec<_>) = addresses.into_iter().partition(|(peer, _)| *peer == id);
        let address = own.into_iter().map(|(_, address)| address).next();
        let restored = Restored { log: durable, pool, recent, epoch, register };
        Ok((storage, events, Kept { identity, incarnation, addresses, address, restored, charter, first }))
    }

    /// Carries out an output of the group that is for the disk.
    pub(crate) fn carry_out(&mut self, output: Output, now: Instant) {
        match output {
            Output::Write(write) => self.write(write),
            Output::Keep(lines) => self.keep(&lines, now),
            Output::Forget(session, numbers) => self.forget(session, numbers),
            // A write before the read may contain the entries.
            Output::Read(read) => self.reads.push_back((self.ticket, read)),
            _ => {}
        }
    }

    /// Writes a batch from the log.
    fn write(&mut self, write: Write<PeerId>) {
        self.ticket = write.ticket;
        let mark = |op: &Op<PeerId>| if let Op::Decided(place) = op { Some(*place) } else { None };
        self.marked = write.ops.iter().rev().find_map(mark).unwrap_or(self.marked);
        self.submit(Batch::from(write));
    }

    /// Keeps lines until they are confirmed.
    fn keep(&mut self, lines: &history::Batch, now: Instant) {
        self.keep_at.get_or_insert(now + KEEP_AFTER);
        self.keep.extend(lines.lines().map(|say| (say.id, say)));
    }

    /// Forgets lines that are confirmed.
    fn forget(&mut self, session: Session, numbers: Range<u64>) {
        for id in numbers.map(|number| MessageId { session, number }) {
            if self.keep.remove(&id).is_none() && self.kept.remove(&id) {
                self.forget.push(id);
            }
        }
    }

    /// Returns the time for the next call of [`drive`](Self::drive).
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        let late = self.store.oldest_unwritten().and_then(|oldest| self.health.worsens_at(oldest, self.timeout));
        self.keep_at.into_iter().chain(late).min()
    }

    /// Returns the version of the last members that it was given to save.
    pub(crate) fn members_version(&self) -> Option<MembersVersion> {
        self.members_version
    }

    /// Saves the members with the next write.
    pub(crate) fn save_members(&mut self, members: SavedMembers, names: Vec<(PeerId, Name)>) {
        self.store.save_names(names);
        self.members_version = members.version;
        self.members = Some(members);
    }

    /// Does the work that nobody waits for. It keeps lines that the group does not confirm soon, marks the last
    /// `confirmed` place, and writes the members. If the health of the disk has changed, returns it before and after.
    pub(crate) fn drive(&mut self, confirmed: u64, now: Instant) -> Option<[Health; 2]> {
        if confirmed != self.marked {
            self.keep_at.get_or_insert(now + KEEP_AFTER);
        }
        if self.members.is_some() || self.keep_at.is_some_and(|at| at <= now) {
            self.keep_at = None;
            let pool_add: Vec<Say> = std::mem::take(&mut self.keep).into_values().collect();
            self.kept.extend(pool_add.iter().map(|say| say.id));
            let pool_remove = std::mem::take(&mut self.forget);
            let members = self.members.take();
            let roster = members.as_ref().and_then(|members| write_roster(members.epoch?, &members.register));
            let addresses = members.map(|members| members.addresses);
            let ops = (confirmed != self.marked).then_some(Op::Decided(confirmed)).into_iter().collect();
            self.marked = confirmed;
            self.submit(Batch { ticket: self.ticket, ops, pool_add, pool_remove, roster, addresses });
        }
        let health = Health::of(self.failed.as_ref(), self.store.oldest_unwritten(), self.timeout, now);
        (health != self.health).then(|| [std::mem::replace(&mut self.health, health.clone()), health])
    }

    pub(crate) fn recovered(&self) -> Recovered {
        self.store.recovered().clone()
    }

    pub(crate) fn details(&self) -> Disk {
        Disk { path: self.path.clone(), fit: self.health.trouble.is_none(), displaced: self.store.displaced().1 }
    }

    /// Reads the displaced lines that the group wants, once all earlier writes are done.
    pub(crate) fn next_displaced(
        &mut self,
        wanted: Option<DisplacedRead>,
    ) -> Option<impl Future<Output = (DisplacedRead, Option<Vec<Say>>)> + Send + use<>> {
        self.displaced_read = wanted.map(|read| (self.ticket, read)).or(self.displaced_read);
        let (_, read) = self.displaced_read.take_if(|(ticket, _)| *ticket <= self.written)?;
        let page = self.store.displaced_after(read.after);
        Some(
            async move { (read, page.await.inspect_err(|error| warn!(%error, "cannot read displaced messages")).ok()) },
        )
    }

    /// Returns what has become of the displaced entries, if there were any and the outcome is final.
    pub(crate) fn salvaged(&mut self, group: &Group) -> Option<Displaced> {
        self.salvaged_at = self.salvaged_at.or(Some(group.confirmed())).filter(|_| !group.is_salvaging());
        let (marked, counts) = self.store.displaced();
        (self.salvaged_at? <= marked && counts != Displaced::default()).then_some(counts)
    }

    /// Returns the reason why the member must leave, once the store has refused a batch or taken nothing for too long.
    pub(crate) fn refusal(&self) -> Option<Event> {
        self.refused.clone().map(|what| Event::Damaged { what })
    }

    /// Notes a report of the disk, and hands in batches that did not fit before.
    pub(crate) fn handle_event(&mut self, event: &Event) {
        match event {
            Event::WriteFailed { reason } => self.failed = Some(reason.clone()),
            Event::Recovered => self.failed = None,
            Event::Written { ticket } => self.written = *ticket,
            Event::Damaged { .. } => {}
        }
        while let Some(batch) = self.waiting.pop_front() {
            self.waiting_bytes -= batch.weight();
            if let Some(batch) = self.offer(batch) {
                self.waiting_bytes += batch.weight();
                self.waiting.push_front(batch);
                break;
            }
        }
    }

    /// Reads the entries that another member lacks, once all writes from before its request are done. After an error
    /// the result is empty, and the member will ask again.
    pub(crate) fn next_read(&mut self) -> Option<impl Future<Output = (Read<PeerId>, Entries<PeerId>)> + Send + use<>> {
        let (_, read) = *self.reads.front().filter(|(ticket, _)| *ticket <= self.written)?;
        self.reads.pop_front();
        let entries = self.store.entries_after(read.from, MAX_MESSAGE_ENTRIES, MAX_MESSAGE_BYTES);
        Some(async move {
            let entries = entries.await.unwrap_or_else(|error| {
                warn!(%error, "cannot read the lines that another member lacks");
                Entries::default()
            });
            (read, entries)
        })
    }

    /// Returns the way to the stored history.
    pub(crate) fn archive(&self) -> Archive<'_> {
        Archive(&self.store)
    }

    /// Saves records of the chat. Resolves to true once they and all earlier ones are written.
    pub(crate) fn save_records(&mut self, records: Vec<Record>) -> impl Future<Output = bool> + Send + use<> {
        let written = self.store.save_records(records);
        self.submit(Batch { ticket: self.ticket, ..Batch::default() });
        written
    }

    /// Hands in a write that goes with the next batch, and a batch for it.
    pub(crate) fn upkeep<T>(&mut self, write: impl FnOnce(Upkeep<'_>) -> T) -> T {
        let written = write(self.store.upkeep());
        self.submit(Batch { ticket: self.ticket, ..Batch::default() });
        written
    }

    /// Returns the ticket of the log's last write.
    pub(crate) fn ticket(&self) -> u64 {
        self.ticket
    }

    pub(crate) fn has_written(&self, ticket: u64) -> bool {
        ticket <= self.written
    }

    /// Returns the times that the disk has taken.
    pub(crate) fn syncs(&self) -> Syncs {
        self.store.syncs()
    }

    /// Writes the batches in the store's queue, and the lines that wait for their confirmation if there is room. Then
    /// releases the directory.
    pub(crate) async fn close(mut self) {
        let now = Instant::now();
        self.keep_at = Some(now);
        self.drive(self.marked, now);
        self.store.close().await;
    }

    fn submit(&mut self, batch: Batch) {
        if self.refused.is_some() {
            return;
        }
        let left = if self.waiting.is_empty() { self.offer(batch) } else { Some(batch) };
        if let Some(batch) = left {
            self.waiting_bytes += batch.weight();
            self.waiting.push_back(batch);
        }
        if self.failed.is_some() && self.waiting_bytes > MAX_WAITING_BYTES {
            self.refuse("the disk has taken nothing for too long: make room and start again".into());
        } else if self.waiting_bytes > MAX_BEHIND_BYTES {
            self.refuse("the disk hangs, or is too slow for this group: choose another and start again".into());
        }
    }

    /// Hands a batch in, or returns it if it does not fit yet.
    fn offer(&mut self, batch: Batch) -> Option<Batch> {
        let refused = self.store.submit(batch).err()?;
        match refused.why {
            Refusal::Full(_) => Some(*refused.batch),
            why => {
                self.refuse(format!("it does not take what it is given: {why}"));
                None
            }
        }
    }

    /// Takes nothing more. The member leaves.
    fn refuse(&mut self, why: String) {
        self.refused = Some(why);
        self.waiting = VecDeque::new();
        self.waiting_bytes = 0;
    }
}

/// Returns the newest epoch and the register in the form that the disk keeps.
fn write_roster(epoch: Epoch<PeerId>, register: &Register) -> Option<Bytes> {
    overlay::encode(&(epoch, register)).ok().map(Bytes::from)
}

/// Reads what [`write_roster`] wrote. Earlier versions kept the epoch alone, or decisions without numbers.
fn read_roster(bytes: &[u8]) -> (Option<Epoch<PeerId>>, Register) {
    if let Ok((epoch, register)) = overlay::decode(bytes) {
        return (Some(epoch), register);
    }
    match overlay::decode::<(_, FormerRegister)>(bytes) {
        Ok((epoch, register)) => (Some(epoch), register.into()),
        Err(_) => (overlay::decode(bytes).ok(), Register::default()),
    }
}

fn recent_line((index, entry): (Index, std::sync::Arc<Entry<PeerId>>)) -> Option<(Index, Say)> {
    match &*entry {
        Entry::Line(say) => extension::is_chat(&say.body).then(|| (index, say.clone())),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use group::{Barred, Output};
    use uuid::Uuid;

    use super::*;

    #[test]
    fn whoever_was_removed_stays_out_when_the_program_is_renewed() {
        let epoch = Epoch { counter: 3, leader: PeerId::random() };
        let eve = Barred { id: PeerId::random(), name: "eve".parse().unwrap() };
        let holders = BTreeMap::from([(7_u64, (eve.id, 1_u64))]);
        let former = overlay::encode(&(epoch, vec![eve.clone()], holders)).unwrap();
        let (read, register) = read_roster(&former);
        assert_eq!((read, register.barred().collect::<Vec<_>>()), (Some(epoch), vec![&eve]));
        assert_eq!(read_roster(&write_roster(epoch, &register).unwrap()), (Some(epoch), register));
        assert_eq!(read_roster(&overlay::encode(&epoch).unwrap()), (Some(epoch), Register::default()));
    }

    #[test]
    fn a_disk_that_is_far_behind_does_not_fill_the_memory() {
        let directory = tempfile::tempdir().unwrap();
        let open = Storage::open(directory.path(), Duration::from_secs(1));
        let (mut storage, _events, _) = runtime::block_on(open).unwrap();
        let body = Bytes::from(vec![b'x'; 1 << 20]);
        let mut submitted = 0;
        while storage.refusal().is_none() {
            let id = MessageId { session: Session::new(Uuid::from_u128(7)), number: submitted as u64 };
            let line = Say { id, lamport: 1, after: None, heads: Vec::new(), body: body.clone(), author: None };
            storage.submit(Batch { pool_add: vec![line], ..Batch::default() });
            submitted += 1;
            assert!(submitted << 20 < 2 * MAX_BEHIND_BYTES, "the member still waits for the disk");
        }
        assert!(submitted << 20 > MAX_BEHIND_BYTES, "a slow disk has some time to catch up");
    }

    #[test]
    fn a_line_said_just_before_the_end_is_kept() {
        let directory = tempfile::tempdir().unwrap();
        let open = || runtime::block_on(Storage::open(directory.path(), Duration::from_secs(1))).unwrap();
        let (mut storage, _events, _) = open();
        let id = MessageId { session: Session::new(Uuid::from_u128(7)), number: 0 };
        let line =
            Say { id, lamport: 1, after: None, heads: Vec::new(), body: Bytes::from_static(b"Hi"), author: None };
        storage.carry_out(Output::Keep(line.into()), testkit::start());
        runtime::block_on(storage.close());
        let (_storage, _events, kept) = open();
        assert!(kept.restored.pool.iter().map(|say| say.id).eq([id]));
    }
}
