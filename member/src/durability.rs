//! The verdict on a change beside the log, such as a revocation: who has it, and whether it survives a restart.
//!
//! A change takes effect at once, because locking somebody out cannot wait for a repair. It counts as stored when this
//! member's disk has it. If that is slow, broken or absent, a peer that has got the change can vouch for its own.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::{Chat, Receipt};
use group::extension::Extension;
use group::tags::TAG_FLUSH;
use group::{Group, Now};

use crate::output::{Outbox, Output};
use crate::reports::{Settlement, Storage};
use crate::rpc::{Requester, Rpc};

/// The longest wait until the reachable members have a change.
const SPREAD_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest wait for a peer's disk after that. The shell waits longer than both together.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);

/// The number of waits from which peers' requests are dropped.
const MAX_WAITS: usize = 1_024;

#[derive(Clone, Debug)]
pub(crate) struct Durability {
    has_disk: bool,
    /// The waits by their tickets, which also identify their writes and questions.
    waits: BTreeMap<u64, Wait>,
    last_ticket: u64,
    /// The changes whose verdict was a failure. Receipts name buckets of facts, so there are only so many.
    unstored: Vec<Receipt>,
    rpc: Rpc<u64>,
}

#[derive(Clone, Debug)]
pub(crate) enum Caller {
    /// A request about changes that spread. Without any, it is about all so far.
    Shared(u64, Vec<Receipt>),
    /// A request about records that only this member keeps.
    Local(u64),
    Peer(Requester),
}

#[derive(Clone, Debug)]
struct Wait {
    caller: Caller,
    own: Write,
    peers: Witnesses,
    /// Until then it waits for the change to spread, and for this member's disk alone. `None` afterwards.
    patience: Option<Instant>,
}

/// The state of a change on this member's disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Write {
    /// The chat may not have handed out its records yet.
    Unsent,
    /// This needs no deadline, because a disk that hangs comes to count as failed.
    Pending,
    Done,
    /// There is no disk, or it has failed.
    Impossible,
}

/// The same for the disks of its peers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Witnesses {
    Unasked,
    Asked { unanswered: usize },
    Answered(Storage),
}

impl Durability {
    pub(crate) fn new(has_disk: bool, seed: u64) -> Self {
        Self { has_disk, waits: BTreeMap::new(), last_ticket: 0, unstored: Vec::new(), rpc: Rpc::new(TAG_FLUSH, seed) }
    }

    pub(crate) fn watch(&mut self, caller: Caller, now: Instant) {
        self.last_ticket += 1;
        let wait = Wait { caller, own: Write::Unsent, peers: Witnesses::Unasked, patience: Some(now + SPREAD_TIMEOUT) };
        self.waits.insert(self.last_ticket, wait);
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_extension(&mut self, extension: &Extension, now: Instant) -> bool {
        let Extension::Envelope(from, TAG_FLUSH, content) = extension else {
            return self.rpc.handle_extension(extension);
        };
        if let Some((requester, ())) = Requester::read(*from, content)
            && self.waits.len() < MAX_WAITS
        {
            self.watch(Caller::Peer(requester), now);
        }
        true
    }

    pub(crate) fn handle_flushed(&mut self, ticket: u64, is_written: bool) {
        if let Some(wait) = self.waits.get_mut(&ticket) {
            wait.own = if is_written { Write::Done } else { Write::Impossible };
        }
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.waits.is_empty() && self.rpc.is_idle()
    }

    /// Advances every wait. Call it only after all records so far are out. Returns true if there was work.
    pub(crate) fn poll(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        self.take_answers(now.instant);
        for (ticket, mut wait) in std::mem::take(&mut self.waits) {
            match self.advance(ticket, &mut wait, chat, group, outbox, now.instant) {
                Some(storage) => self.finish(&wait.caller, storage, chat, outbox, now),
                None => _ = self.waits.insert(ticket, wait),
            }
        }
        !outbox.is_empty()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.waits.values().filter_map(|wait| wait.patience).chain(self.rpc.poll_timeout()).min()
    }

    /// Returns the verdict once there is one.
    fn advance(
        &mut self,
        ticket: u64,
        wait: &mut Wait,
        chat: &Chat,
        group: &Group,
        outbox: &mut Outbox,
        now: Instant,
    ) -> Option<Storage> {
        if wait.own != Write::Done && (!self.has_disk || group.disk_trouble().is_some()) {
            wait.own = Write::Impossible;
        } else if wait.own == Write::Unsent {
            outbox.push_back(Output::FlushRecords(ticket));
            wait.own = Write::Pending;
        }
        let receipts = wait.caller.receipts();
        let is_ready = wait.own != Write::Pending && receipts.iter().all(|receipt| chat.has_spread(*receipt));
        wait.patience.take_if(|until| is_ready || *until <= now);
        if wait.patience.is_some() {
            return None;
        }
        if wait.own != Write::Done && wait.peers == Witnesses::Unasked {
            wait.peers = match wait.caller {
                Caller::Shared(..) => self.ask_holders(ticket, receipts, chat, group, outbox, now),
                _ => Witnesses::Answered(if self.has_disk { Storage::Failed } else { Storage::Memory }),
            };
        }
        match (wait.own, wait.peers) {
            (Write::Done, _) | (_, Witnesses::Answered(Storage::Disk)) => Some(Storage::Disk),
            (Write::Impossible, Witnesses::Answered(storage)) => Some(storage),
            _ => None,
        }
    }

    /// Asks the peers that have some changes, and a disk for them.
    fn ask_holders(
        &mut self,
        ticket: u64,
        receipts: &[Receipt],
        chat: &Chat,
        group: &Group,
        outbox: &mut Outbox,
        now: Instant,
    ) -> Witnesses {
        let receipts = if receipts.is_empty() { &self.unstored } else { receipts };
        let holders: Vec<_> = (group.reachable())
            .filter(|peer| self.rpc.reaches(*peer) && group.has_working_disk(*peer))
            .filter(|peer| receipts.iter().all(|receipt| chat.has_reached(*peer, *receipt)))
            .collect();
        if holders.is_empty() {
            let has_failed = self.has_disk || group.have_all_disks_failed();
            return Witnesses::Answered(if has_failed { Storage::Failed } else { Storage::Memory });
        }
        for peer in &holders {
            self.rpc.ask(*peer, &(), ticket, now + FLUSH_TIMEOUT, outbox);
        }
        Witnesses::Asked { unanswered: holders.len() }
    }

    fn take_answers(&mut self, now: Instant) {
        while let Some(question) = self.rpc.poll(now) {
            let Some(wait) = self.waits.get_mut(&question.purpose) else { continue };
            let Witnesses::Asked { unanswered } = wait.peers else { continue };
            wait.peers = match question.answer() {
                Some(true) => Witnesses::Answered(Storage::Disk),
                _ if unanswered > 1 => Witnesses::Asked { unanswered: unanswered - 1 },
                _ => Witnesses::Answered(Storage::Failed),
            };
        }
    }

    fn finish(&mut self, caller: &Caller, storage: Storage, chat: &Chat, outbox: &mut Outbox, now: Now) {
        let request = match caller {
            Caller::Peer(requester) => return requester.answer(&(storage == Storage::Disk), outbox),
            Caller::Shared(request, _) | Caller::Local(request) => *request,
        };
        let mut unreached = BTreeSet::new();
        for receipt in caller.receipts() {
            unreached.extend(chat.unreached(*receipt, now.wall));
            if storage == Storage::Failed && !self.unstored.contains(receipt) {
                self.unstored.push(*receipt);
            }
        }
        outbox.push_back(Output::Settled(request, Settlement { storage, unreached: unreached.into_iter().collect() }));
    }
}

impl Caller {
    fn receipts(&self) -> &[Receipt] {
        if let Self::Shared(_, receipts) = self { receipts } else { &[] }
    }
}
