//! What the parts of this layer work on during one poll.

use std::time::{Duration, Instant};

use group::{Group, Now};
use history::{Ballot, Lineage, MessageId, Regime};
use keyspace::{Command, Keyspace};
use overlay::PeerId;

use crate::machine;
use crate::output::{Outbox, Output};
use crate::response::{LockError, Response};
use crate::task::Image;
use crate::work::Work;

/// The longest time for a request. Patroni waits a third of its `retry_timeout`, which is 3.3 s by default.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

pub(super) struct Context<'a> {
    pub(super) keyspace: &'a Keyspace,
    /// The index that the keyspace has reached, unless it has not begun or is not of the leader's history.
    pub(super) applied: Option<u64>,
    pub(super) group: &'a mut Group,
    pub(super) outbox: &'a mut Outbox,
    pub(super) now: Now,
    work: &'a Work,
    wake_at: Option<Instant>,
    has_worked: bool,
}

/// A wait until the keyspace has all that was confirmed anywhere when the wait began.
#[derive(Clone, Copy, Debug)]
pub(super) enum Barrier {
    Requested(u64),
    At(u64),
}

impl<'a> Context<'a> {
    pub(super) fn new(
        image: &'a Image,
        work: &'a Work,
        group: &'a mut Group,
        outbox: &'a mut Outbox,
        now: Now,
    ) -> Self {
        let position = image.progress.position();
        let has_begun = group.keyspace_origin().is_some_and(|origin| origin <= position.index());
        let is_valid = !position.has_diverged(group.history().log()) && !group.has_diverged();
        let applied = (has_begun && is_valid).then(|| position.index());
        Self { keyspace: &image.keyspace, applied, group, outbox, now, work, wake_at: None, has_worked: false }
    }

    /// Returns true if a time has come. Otherwise the member is woken then.
    pub(super) fn is_due(&mut self, at: Instant) -> bool {
        if self.now.instant < at {
            self.wake_at = Some(self.wake_at.map_or(at, |other| other.min(at)));
        }
        at <= self.now.instant
    }

    /// Appends a command if there is a quorum and room.
    pub(super) fn submit(&mut self, command: impl FnOnce() -> Command) -> Option<MessageId> {
        self.applied.filter(|_| self.group.has_quorum() && self.group.has_room())?;
        let id = self.group.append_command(&command().encode(), self.now).ok()?;
        self.note_work();
        Some(id)
    }

    pub(super) fn answer(&mut self, request: u64, answer: Result<Response, LockError>) {
        self.outbox.push_back(Output::Answered(request, answer));
    }

    /// Asks for another poll, after the group has had its turn.
    pub(super) fn note_work(&mut self) {
        self.has_worked = true;
    }

    pub(super) fn has_passed(&self, barrier: &mut Barrier) -> bool {
        if let (Barrier::Requested(number), Some((passed, index))) = (*barrier, self.group.barrier())
            && number <= passed
        {
            *barrier = Barrier::At(index);
        }
        matches!(*barrier, Barrier::At(index) if Some(index) <= self.applied)
    }

    /// Returns true if a token was issued before the takeover that began the present history.
    pub(super) fn predates_takeover(&self, token: Ballot<PeerId>) -> bool {
        self.group.history().log().regime().is_some_and(|history| predates(token, history))
    }

    /// Returns true if a takeover has inherited the grant of this token. That moves the grant to a later index, so its
    /// holder was given another token.
    pub(super) fn is_renumbered(&self, token: Ballot<PeerId>) -> bool {
        let granted_in = self.leaders_lineage().and_then(|lineage| lineage.at(token.round));
        granted_in.is_some_and(|history| history.number > 0 && predates(token, history))
    }

    /// Returns the histories that the leader's log has been through, once they are known.
    pub(super) fn leaders_lineage(&self) -> Option<&Lineage<PeerId>> {
        let log = self.group.history().log();
        let leader = self.group.leader()?.id;
        if leader == log.me() { Some(log.lineage()) } else { Some(&log.standing_of(leader)?.lineage) }
    }

    pub(super) fn obstacle(&self) -> LockError {
        machine::obstacle(self.work, self.group)
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.wake_at
    }

    pub(super) fn has_worked(&self) -> bool {
        self.has_worked || !self.outbox.is_empty()
    }
}

fn predates(token: Ballot<PeerId>, history: Regime<PeerId>) -> bool {
    // After a restore, the stamp of an old token is later than that of the history.
    token.regime < history || token.regime.unstamped() < history.unstamped()
}
