//! A member's part in [the keyspace](crate::keyspace): its clients' requests, its named locks, and the timers if it
//! leads.
//!
//! The keyspace holds the keys, sessions and locks of a group with `--locks`. Each member has a copy, and applies the
//! same commands from the log to it. It is replicated, saved and fetched like a program's state machine. But applying
//! never blocks, so the member does that itself, and the simulator runs every decision that depends on it.
//!
//! Suppose that a script on host b asks for the lock `mail`, while a leads. b logs a command that creates a *session*,
//! the script's place in that lock's queue. The first session in the queue holds the lock. It ends unless it is renewed
//! within its time to live (TTL), so b keeps sending renewals to a, which runs a timer for each session.
//!
//! A *client* is a user of the Consul API, whose sessions hold keys. A *run* is one process of a member.
//!
//! | module | job |
//! | --- | --- |
//! | `holds`, `ticket`, `handle`, `options` | the named locks of this member's callers |
//! | `absent` | keeping a lock from a waiter that is gone |
//! | `renewals`, `timers` | renewing sessions, and the leader's side of that |
//! | `reads`, `writes`, `revocations` | the other kinds of [`Request`] |
//! | `context`, `transition` | what all those share during a poll; diagnostics |
//!
//! # Why two holders never overlap
//!
//! A holder counts its TTL from the *sending* of its last acknowledged renewal. The leader counts from its *answer*,
//! which is later, and adds a margin for the drift of clocks. So the holder stops before that leader ends its session.
//!
//! A new leader logs `Watch`, its claim to the timers, before it starts any. The old one answers a renewal only after a
//! read barrier has shown that no successor had done so when the renewal arrived. So a successor's timers begin later
//! too.
//!
//! None of this depends on the holder's member, so a holder can resume its session after that has restarted. A
//! revocation only makes the leader refuse further renewals, and moves no timer.

mod absent;
mod commands;
mod context;
mod handle;
mod holds;
mod options;
mod reads;
mod renewals;
mod revocations;
#[cfg(test)]
mod tests;
mod ticket;
mod timers;
mod transition;
mod writes;

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use group::layer::{self, LayerInput};
use group::service::{Excerpt, Machine};
use group::tags::TAG_RENEWAL;
use group::{Group, Name, Now};
use serde::Serialize;

pub use self::commands::LockCommands;
use self::context::Context;
pub use self::context::REQUEST_TIMEOUT;
use self::holds::Holds;
pub use self::options::LockOptions;
pub use self::reads::MAX_BLOCK;
use self::reads::Reads;
use self::renewals::{Message, Renewals};
use self::revocations::Revocations;
use self::timers::Timers;
use self::transition::Transition;
use self::writes::Writes;
use crate::keyspace::{Command, Operation, Query, SessionId, Usage};
use crate::machine;
#[cfg(doc)]
use crate::output::ServiceAnswer;
pub use crate::output::response::{LockError, LockEvent, Response};
use crate::output::task::{Image, Outcome, Task};
use crate::output::{Outbox, Output, ServiceAction};
use crate::state::Replica;
use crate::work::Work;

/// The most open requests. Each ends within seconds even if its caller has gone, so a full table soon has room again.
const MAX_REQUESTS: usize = 1_024;

/// A client's request. Each is answered within the [`REQUEST_TIMEOUT`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Request {
    /// A linearizable write.
    Write(Operation),
    /// A linearizable read.
    Read(Query),
    /// A linearizable read that waits until the result may have changed after this index, for this long or
    /// [`MAX_BLOCK`]. An index beyond the log is answered at once.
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

/// A member's copy of the keyspace, and all that waits for it.
#[derive(Clone, Debug)]
pub struct Locks {
    /// The keyspace, with the position in the log that it has reached.
    image: Image,
    writes: Writes,
    reads: Reads,
    renewals: Renewals,
    revocations: Revocations,
    /// The named locks that this member's callers hold or wait for.
    pub holds: Holds,
    timers: Timers,
    /// True if the keyspace has been up to date since the member last fell behind or lost its quorum.
    has_caught_up: bool,
    /// True while the applied entries date from before this run of the member, and so are not worth a diagnostic.
    is_replaying: bool,
    wake_at: Option<Instant>,
}

impl LockStatus {
    /// Returns the status, or `None` if neither the group nor any member has to do with `--locks`.
    pub fn of(image: Option<&Image>, work: &Work, group: &Group) -> Option<Self> {
        let begun = group.keyspace_origin().is_some();
        let usage = image.map(|image| image.keyspace.usage());
        let is_wanted = begun || usage.is_some() || work.machines().any(|machine| machine == Machine::Keyspace);
        if is_wanted { Some(Self { begun, lacking: machine::lacking(work, group), usage }) } else { None }
    }
}

impl Locks {
    /// Starts from a saved or empty keyspace. `seed` must be random, and differ between the runs of a member.
    pub fn new(image: Image, seed: u64, now: Instant) -> Self {
        Self {
            image,
            writes: Writes::default(),
            reads: Reads::default(),
            renewals: Renewals::new(seed, now),
            revocations: Revocations::default(),
            holds: Holds::new(seed),
            timers: Timers::default(),
            has_caught_up: false,
            is_replaying: true,
            wake_at: None,
        }
    }

    /// Takes a client's request. Unless it is refused at once, an [`ServiceAnswer::Keyspace`] with its number follows.
    pub(crate) fn ask(&mut self, number: u64, request: Request, group: &mut Group, now: Now) -> Result<(), LockError> {
        if self.writes.count() + self.reads.count() + self.renewals.count() + self.revocations.count() >= MAX_REQUESTS {
            return Err(LockError::Busy);
        }
        match request {
            Request::Write(operation) => self.writes.add(number, operation, now.instant)?,
            Request::Read(query) => self.reads.add(number, query, 0, Duration::ZERO, group, now),
            Request::Watch(query, index, wait) => self.reads.add(number, query, index, wait, group, now),
            Request::Revoke(name) => self.revocations.add(number, name, &self.image.keyspace, group, now),
            Request::Renew(id) => self.renewals.add(number, id, now.instant),
        }
        Ok(())
    }

    /// Takes a message from another member if it is a renewal or the answer to one. Returns true if it was.
    pub fn handle_input(&mut self, input: &LayerInput) -> bool {
        let Some((from, message)) = layer::read(input, TAG_RENEWAL) else { return false };
        self.renewals.receive(from, message);
        true
    }

    /// Carries out the tasks of the replica, which keeps any state machine in step with the log. Entries are applied
    /// here, and whatever needs I/O is passed on to the driver.
    pub fn run_tasks(
        &mut self,
        tasks: VecDeque<Output>,
        replica: &mut Replica,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) {
        for task in tasks {
            match task {
                Output::App(ServiceAction::State(Task::Apply(excerpt))) => {
                    self.apply(&excerpt, group, outbox, now.instant);
                    replica.handle_outcome(Outcome::Applied(self.image.progress.position()), group, outbox, now);
                }
                Output::App(ServiceAction::State(Task::Save)) => {
                    // The driver has no keyspace of its own, so it is first given a copy to save.
                    outbox.extend([Output::App(ServiceAction::State(Task::Stage(self.image.clone().into()))), task])
                }
                _ => outbox.push_back(task),
            }
        }
    }

    /// Looks at the outcome of a task before the replica gets it, and skips the part of the log that has no keyspace.
    ///
    /// A group can gain locks long after `--keep` has deleted its first entries. The keyspace is empty up to its
    /// *origin*, the entry with which it begins, so it can start from any of the log's snapshots before that.
    pub fn handle_outcome(&mut self, outcome: &mut Outcome, group: &Group) {
        let Outcome::Start(Some(start)) = outcome else { return };
        let position = start.position();
        let skippable = self.image.progress.position().index() + 1..group.keyspace_origin().unwrap_or(0);
        // The snapshot must lie ahead of this copy and before the origin, so that no command is skipped, and it must
        // belong to this member's log.
        if skippable.contains(&position.index()) && !position.has_diverged(group.history().log()) {
            self.image.progress.clone_from(start);
        } else {
            // The replica must not skip ahead either. Without a start, it reads on from where it is.
            *outcome = Outcome::Start(None);
        }
    }

    /// Replaces the keyspace by a snapshot. The outcomes of this member's entries in between are lost.
    pub fn load(&mut self, image: Image) {
        self.image = image;
        // The timers may be waiting for one of those outcomes, so they begin anew.
        self.timers = Timers::default();
        self.reads.handle_snapshot();
    }

    /// Brings the keyspace up to date, and then acts on it. Returns true if there was work.
    pub fn poll(
        &mut self,
        replica: &mut Replica,
        work: &Work,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> bool {
        let mut tasks = VecDeque::<Output>::new();
        let has_worked = replica.poll(group, &mut tasks, now);
        self.run_tasks(tasks, replica, group, outbox, now);
        self.is_replaying = self.is_replaying && !self.is_current(group, now.instant);
        // While the replica has work, the member polls again. So the requests see all entries that can be applied.
        has_worked || self.serve(work, group, outbox, now)
    }

    /// Handles the received renewals and answers, and moves all requests on. Returns true if there was work.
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

    /// Returns true until the member has caught up with its group, and its keyspace with the log. It should not take
    /// the lead before, because it could renew nothing meanwhile and locks would be lost.
    pub fn is_loading(&mut self, group: &Group, now: Instant) -> bool {
        // The keyspace trails each new entry for a moment, so that alone does not count as falling behind.
        self.has_caught_up &= group.has_quorum() && !group.is_behind(now);
        self.has_caught_up = self.has_caught_up || self.is_current(group, now);
        !self.has_caught_up
    }

    /// Returns true if the member is in step with its group, and has applied all confirmed entries.
    fn is_current(&self, group: &Group, now: Instant) -> bool {
        let has_applied =
            group.keyspace_origin().is_none() || group.confirmed() <= self.image.progress.position().index();
        has_applied && group.readiness(now).is_ok()
    }

    /// Returns the earliest time at which a part has asked to be polled again.
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.wake_at
    }

    /// Returns this member's copy of the keyspace, which may be stale.
    pub fn image(&self) -> &Image {
        &self.image
    }

    /// Applies the commands in a run of confirmed entries, and gives each outcome to the part that may wait for it.
    fn apply(&mut self, excerpt: &Excerpt, group: &Group, outbox: &mut Outbox, now: Instant) {
        let Self { image: Image { progress, keyspace }, writes, reads, holds, timers, is_replaying, .. } = self;
        let origin = group.keyspace_origin().unwrap_or(u64::MAX);
        let own_session = group.history().pool().session();
        progress.advance_keyspace(excerpt, |index, id, bytes| {
            // A takeover may have lost the entry that began the keyspace, and kept a command that followed it. A member
            // that skips ahead as in `handle_outcome` may never see that command, so nobody applies it.
            if index <= origin {
                return;
            }
            let Some(command) = Command::decode(bytes) else { return };
            // The group's rules change at an index of the log, so that all members apply each command under the same
            // ones.
            if group.level_3_origin().is_some_and(|raised| raised < index) {
                keyspace.enter_level_3();
            }
            // An entry that this run of the member has written cannot be old. The `session` of an entry's id names the
            // run that wrote it, and has nothing to do with the sessions of locks.
            *is_replaying = *is_replaying && id.session != own_session;
            let transition = if *is_replaying { None } else { Transition::of(&command, keyspace) };
            let outcome = if group.level_4_origin().is_some_and(|raised| raised < index) {
                keyspace.apply_at_level_4(index, id.session, &command)
            } else {
                keyspace.apply(index, id.session, &command)
            };
            let has_taken_effect = outcome == crate::keyspace::Outcome::Done(true);
            if has_taken_effect && let Some(transition) = transition {
                transition.log(&command, keyspace);
            }
            reads.handle_applied(&command);
            match command {
                Command::Write { waited_ms, .. } => {
                    writes.handle_applied(id, waited_ms, outcome, own_session, outbox, now)
                }
                Command::Lock { id: session, .. } => holds.handle_queued(session, outcome, outbox),
                Command::Unlock(session) => holds.handle_unlocked(session, outbox),
                _ => timers.handle_applied(id, outcome, now),
            }
        });
    }
}
