//! The verdict on a change beside the log, such as a revocation: who has it, and whether it survives a restart.
//!
//! A change takes effect at once, because locking somebody out cannot wait for a repair. It counts as stored when this
//! member's disk has it. Without a working disk here, a peer that has got the change must vouch for its own.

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
    phase: Phase,
    /// `None` once the change has spread, or has had its time.
    spreads_until: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
enum Phase {
    /// The chat may not have handed out its records yet.
    New,
    /// This needs no deadline, because a disk that hangs soon counts as failed.
    Writing,
    /// This member has no disk that works.
    Unwritten,
    Asking {
        unanswered: usize,
    },
    Done(Storage),
}

impl Durability {
    pub(crate) fn new(has_disk: bool, seed: u64) -> Self {
        Self { has_disk, waits: BTreeMap::new(), last_ticket: 0, unstored: Vec::new(), rpc: Rpc::new(TAG_FLUSH, seed) }
    }

    pub(crate) fn watch(&mut self, caller: Caller, now: Instant) {
        self.last_ticket += 1;
        let wait = Wait { caller, phase: Phase::New, spreads_until: Some(now + SPREAD_TIMEOUT) };
        self.waits.insert(self.last_ticket, wait);
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_extension(&mut self, extension: &Extension, now: Instant) -> bool {
        let Extension::Envelope(from, TAG_FLUSH, content) = extension else {
            return self.rpc.handle_extension(extension);
        };
        if let Some((requester, ())) = Requester::read(*from, content).filter(|_| self.waits.len() < MAX_WAITS) {
            self.watch(Caller::Peer(requester), now);
        }
        true
    }

    pub(crate) fn handle_flushed(&mut self, ticket: u64, is_written: bool) {
        match self.waits.get_mut(&ticket).map(|wait| &mut wait.phase) {
            Some(phase) if is_written => *phase = Phase::Done(Storage::Disk),
            Some(phase @ Phase::Writing) => *phase = Phase::Unwritten,
            _ => {}
        }
    }

    /// Advances every wait. Call it only after all records so far are out. Returns true if there was work.
    pub(crate) fn poll(&mut self, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Now) -> bool {
        self.take_answers(now.instant);
        for (ticket, mut wait) in std::mem::take(&mut self.waits) {
            self.advance(ticket, &mut wait, chat, group, outbox, now.instant);
            match (wait.phase, wait.spreads_until) {
                (Phase::Done(storage), None) => self.finish(&wait.caller, storage, chat, outbox, now),
                _ => _ = self.waits.insert(ticket, wait),
            }
        }
        !outbox.is_empty()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.waits.values().filter_map(|wait| wait.spreads_until).chain(self.rpc.poll_timeout()).min()
    }

    fn advance(&mut self, ticket: u64, wait: &mut Wait, chat: &Chat, group: &Group, outbox: &mut Outbox, now: Instant) {
        let receipts = wait.caller.receipts();
        wait.spreads_until.take_if(|until| *until <= now || receipts.iter().all(|receipt| chat.has_spread(*receipt)));
        match wait.phase {
            Phase::New | Phase::Writing if !self.has_disk || group.disk_trouble().is_some() => {
                wait.phase = Phase::Unwritten;
            }
            Phase::New => {
                outbox.push_back(Output::FlushRecords(ticket));
                wait.phase = Phase::Writing;
            }
            _ => {}
        }
        if let (Phase::Unwritten, None) = (wait.phase, wait.spreads_until) {
            wait.phase = match wait.caller {
                Caller::Shared(..) => self.ask_holders(ticket, receipts, chat, group, outbox, now),
                _ => Phase::Done(if self.has_disk { Storage::Failed } else { Storage::Memory }),
            };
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
    ) -> Phase {
        let receipts = if receipts.is_empty() { &self.unstored } else { receipts };
        let holders: Vec<_> = (group.reachable())
            .filter(|peer| self.rpc.reaches(*peer) && group.has_working_disk(*peer))
            .filter(|peer| receipts.iter().all(|receipt| chat.has_reached(*peer, *receipt)))
            .collect();
        if holders.is_empty() {
            let has_failed = self.has_disk || group.have_all_disks_failed();
            return Phase::Done(if has_failed { Storage::Failed } else { Storage::Memory });
        }
        // An older member cannot be asked, so its report of a working disk has to do.
        if holders.iter().any(|peer| group.predates_inquiries(*peer)) {
            return Phase::Done(Storage::Disk);
        }
        for peer in &holders {
            self.rpc.ask(*peer, &(), ticket, now + FLUSH_TIMEOUT, outbox);
        }
        Phase::Asking { unanswered: holders.len() }
    }

    fn take_answers(&mut self, now: Instant) {
        while let Some(question) = self.rpc.poll(now) {
            let Some(wait) = self.waits.get_mut(&question.purpose) else { continue };
            let Phase::Asking { unanswered } = wait.phase else { continue };
            wait.phase = match question.answer() {
                Some(true) => Phase::Done(Storage::Disk),
                _ if unanswered > 1 => Phase::Asking { unanswered: unanswered - 1 },
                _ => Phase::Done(Storage::Failed),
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
