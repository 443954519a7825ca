//! A member's part in the [`keyspace`]: its clients' requests, its named locks, and the timers if it leads.
//!
//! The keyspace is replicated, saved and fetched like a program's state machine. But it never blocks, so the member applies
//! its entries itself, and the simulator runs every decision about them.
//!
//! # Why two holders never overlap
//!
//! A holder counts its TTL from the *sending* of its last acknowledged renewal. The leader counts from its *answer*, which is
//! later, and adds a margin for drift. It answers only after a read barrier has shown that no successor had logged its
//! `Watch` when the renewal arrived. So a successor's timers begin later too.
//!
//! None of this depends on the holder's member, so a holder can resume its session after that has restarted. A
//! revocation only makes the leader refuse further renewals, and moves no timer.

mod context;
mod handle;
mod holds;
mod reads;
mod renewals;
mod revocations;
mod ticket;
mod timers;
mod transition;
mod writes;

use std::time::{Duration, Instant};

use group::extension::Extension;
use group::service::{Excerpt, Machine};
use group::{Group, Name, Now};
use keyspace::{Command, Operation, Query, SessionId, Usage};
use serde::Serialize;

use self::context::Context;
pub use self::context::REQUEST_TIMEOUT;
use self::holds::Holds;
pub use self::holds::LockOptions;
pub use self::reads::MAX_BLOCK;
use self::reads::Reads;
use self::renewals::{Message, Renewals};
use self::revocations::Revocations;
use self::timers::Timers;
use self::transition::Transition;
use self::writes::Writes;
use crate::envelope::{self, TAG_RENEWAL};
use crate::machine;
use crate::output::{Outbox, Output};
pub use crate::response::{LockError, LockEvent, Response};
use crate::state::Replica;
use crate::task::{Image, Outcome, Task};
use crate::work::Work;

/// The most open requests. Each ends within seconds, even if its caller has gone.
const MAX_REQUESTS: usize = 1_024;

/// A client's request. Each is answered within the [`REQUEST_TIMEOUT`].
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Request {
    /// A linearizable write.
    Write(Operation),
    /// A linearizable read.
    Read(Query),
    /// The same, but it waits until the result may have changed after this index, for this long or [`MAX_BLOCK`].
    /// An index beyond the log is answered at once.
    Watch(Query, u64, Duration),
    /// The renewal of a client's session.
    Renew(SessionId),
    /// The revocation of whoever holds the lock of this name.
    Revoke(String),
}

/// The state of `--locks`, as one member sees it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct LockStatus {
    /// True once the group has a keyspace.
    pub begun: bool,
    /// The members that need `--locks`. Until it has begun, absent voters are among them.
    pub lacking: Vec<Name>,
    /// What this member's copy holds, if it has one.
    #[serde(flatten)]
    pub usage: Option<Usage>,
}

#[derive(Clone, Debug)]
pub(crate) struct Locks {
    image: Image,
    writes: Writes,
    reads: Reads,
    renewals: Renewals,
    revocations: Revocations,
    pub(crate) holds: Holds,
    timers: Timers,
    /// True if the keyspace has been up to date since the member last fell behind or lost its quorum.
    has_caught_up: bool,
    /// True while the entries date from before this run, and so are not worth a diagnostic.
    is_replaying: bool,
    wake_at: Option<Instant>,
}

impl LockStatus {
    pub(crate) fn of(image: Option<&Image>, work: &Work, group: &Group) -> Option<Self> {
        let (begun, usage) = (group.keyspace_origin().is_some(), image.map(|image| image.keyspace.usage()));
        let is_wanted = begun || usage.is_some() || work.machines().any(|machine| machine == Machine::Keyspace);
        is_wanted.then(|| Self { begun, lacking: machine::lacking(work, group), usage })
    }
}

impl Locks {
    pub(crate) fn new(image: Image, seed: u64, now: Instant) -> Self {
        let (writes, reads, timers, has_caught_up, wake_at) = Default::default();
        Self {
            image,
            writes,
            reads,
            renewals: Renewals::new(seed, now),
            revocations: Revocations::default(),
            holds: Holds::new(seed),
            timers,
            has_caught_up,
            is_replaying: true,
            wake_at,
        }
    }

    pub(crate) fn ask(&mut self, number: u64, request: Request, group: &mut Group, now: Now) -> Result<(), LockError> {
        if self.writes.count() + self.reads.count() + self.renewals.count() + self.revocations.count() >= MAX_REQUESTS {
            return Err(LockError::Busy);
        }
        match request {
            Request::Write(operation) => self.writes.add(number, operation, now.instant)?,
            Request::Read(query) => self.reads.add(number, query, (0, Duration::ZERO), group, now),
            Request::Watch(query, index, wait) => self.reads.add(number, query, (index, wait), group, now),
            Request::Revoke(name) => self.revocations.add(number, name, &self.image.keyspace, group, now),
            Request::Renew(id) => self.renewals.add(number, id, now.instant),
        }
        Ok(())
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_extension(&mut self, extension: &Extension) -> bool {
        envelope::read(extension, TAG_RENEWAL).map(|(from, message)| self.renewals.receive(from, message)).is_some()
    }

    /// Applies entries for the replica, and passes its other outputs on to the driver.
    pub(crate) fn run_tasks(
        &mut self,
        tasks: Outbox,
        replica: &mut Replica,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) {
        for task in tasks {
            match task {
                Output::State(Task::Apply(excerpt)) => {
                    self.apply(&excerpt, group, outbox, now.instant);
                    replica.handle_outcome(Outcome::Applied(self.image.progress.position()), group, outbox, now);
                }
                Output::State(Task::Save) => {
                    outbox.extend([Output::State(Task::Stage(self.image.clone().into())), task])
                }
                _ => outbox.push_back(task),
            }
        }
    }

    /// Moves the keyspace, while it is empty, to the start that an outcome has found. One that does not help is removed.
    pub(crate) fn handle_outcome(&mut self, outcome: &mut Outcome, group: &Group) {
        let Outcome::Start(start) = outcome else { return };
        let empty = self.image.progress.position().index() + 1..group.keyspace_origin().unwrap_or(0);
        start
            .take_if(|it| !empty.contains(&it.position().index()) || it.position().has_diverged(group.history().log()));
        if let Some(start) = start {
            self.image.progress.clone_from(start);
        }
    }

    /// Replaces the keyspace. The outcomes of this member's entries in between are lost.
    pub(crate) fn load(&mut self, image: Image) {
        (self.image, self.timers) = (image, Timers::default());
        self.reads.handle_jump();
    }

    /// Brings the keyspace up to date, and then acts on it. Returns true if there was work.
    pub(crate) fn poll(
        &mut self,
        replica: &mut Replica,
        work: &Work,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        let mut tasks = Outbox::new();
        let has_worked = replica.poll(group, &mut tasks, now);
        self.run_tasks(tasks, replica, group, outbox, now);
        self.is_replaying = self.is_replaying && !self.is_current(group, now.instant);
        has_worked || self.serve(work, group, outbox, now)
    }

    fn serve(&mut self, work: &Work, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        let Self { image, writes, reads, renewals, revocations, holds, timers, wake_at, .. } = self;
        let mut cx = Context::new(image, work, group, outbox, now);
        while let Some((from, message)) = renewals.next_received() {
            match message {
                Message::Renew(renewal) => timers.handle_renewal(from, renewal, &mut cx),
                Message::Renewed(renewal, session) => {
                    if let Some(sent) = renewals.handle_answer(renewal, session.as_ref(), &mut cx) {
                        holds.handle_renewed(renewal.id, session, sent, &mut cx);
                    }
                }
            }
        }
        timers.poll(renewals, &mut cx);
        holds.poll(renewals, &mut cx);
        renewals.poll(&mut cx);
        revocations.poll(&mut cx);
        writes.poll(&mut cx);
        reads.poll(&mut cx);
        *wake_at = cx.next_wake();
        cx.has_worked()
    }

    /// Returns true until the member has caught up with its group, and its keyspace with the log.
    pub(crate) fn is_loading(&mut self, group: &Group, now: Instant) -> bool {
        self.has_caught_up &= group.has_quorum() && !group.is_behind(now);
        self.has_caught_up = self.has_caught_up || self.is_current(group, now);
        !self.has_caught_up
    }

    fn is_current(&self, group: &Group, now: Instant) -> bool {
        let has_applied =
            group.keyspace_origin().is_none() || group.confirmed() <= self.image.progress.position().index();
        has_applied && group.readiness(now).is_ok()
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.wake_at
    }

    pub(crate) fn image(&self) -> &Image {
        &self.image
    }

    fn apply(&mut self, excerpt: &Excerpt, group: &Group, outbox: &mut Outbox, now: Instant) {
        let Self { image: Image { progress, keyspace }, writes, reads, holds, timers, is_replaying, .. } = self;
        // A takeover may have lost the note, and kept a command that followed it.
        let origin = group.keyspace_origin().unwrap_or(u64::MAX);
        progress.advance_keyspace(excerpt, |index, id, bytes| {
            let Some(command) = Command::decode(bytes).filter(|_| origin < index) else { return };
            if group.level_3_origin().is_some_and(|raised| raised < index) {
                keyspace.enter_level_3();
            }
            *is_replaying = *is_replaying && id.session != group.history().pool().session();
            let transition = if *is_replaying { None } else { Transition::of(&command, keyspace) };
            let outcome = keyspace.apply(index, id.session, &command);
            if let Some(transition) = transition.filter(|_| outcome == keyspace::Outcome::Done(true)) {
                transition.log(&command, keyspace);
            }
            reads.handle_applied(&command);
            match command {
                Command::Write { waited_ms, .. } => writes.handle_applied(id, waited_ms, outcome, outbox, now),
                Command::Lock { id: session, .. } => holds.handle_queued(session, outcome, outbox),
                Command::Unlock(session) => holds.handle_unlocked(session, outbox),
                _ => timers.handle_applied(id, outcome, now),
            }
        });
    }
}
