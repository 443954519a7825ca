//! What the parts of the lock layer share during one poll: the keyspace, the group, the outbox and the time.
//!
//! Each member has a copy of the replicated keys, sessions and locks. Reads, writes, holds and timers all have the same
//! questions about that copy, which [`Context`] answers:
//!
//! - **Is it recent enough?** If Ana has written a key at host a, Ben's read at b must see that. So the read waits for
//!   a [`Barrier`].
//! - **Is a fencing token of the present history?** When the group goes on without lost voters, it begins a new
//!   history. A lock's token is a `Ballot` whose `history_id` names the history of the grant, and whose `round` is the
//!   log index of the grant.
//!
//! The context also collects when the member must poll again, so the parts keep no timers of their own.

use std::time::{Duration, Instant};

use group::{Group, Now};
use history::{Ballot, HistoryId, Lineage, MessageId};
use overlay::PeerId;

use crate::keyspace::{Command, Keyspace};
use crate::machine;
use crate::output::response::{LockError, Response};
use crate::output::task::Image;
use crate::output::{Outbox, Output, ServiceAnswer};
use crate::work::Work;

/// The longest time until a request is answered, if only with an error. It is just below the time for which Patroni, a
/// client of the Consul API, waits by default: a third of its `retry_timeout`, or 3.3 s.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// The surroundings of one poll.
pub(super) struct Context<'a> {
    pub(super) keyspace: &'a Keyspace,
    /// The log index that the keyspace has reached. It is `None` if the group has no keyspace yet, or if this copy has
    /// diverged from the leader's history. No barrier passes then, and no command is appended.
    pub(super) applied: Option<u64>,
    pub(super) group: &'a mut Group,
    pub(super) outbox: &'a mut Outbox,
    pub(super) now: Now,
    work: &'a Work,
    /// The earliest future time for which any part waits.
    wake_at: Option<Instant>,
    has_worked: bool,
}

/// A wait until the keyspace has all that was confirmed anywhere when the wait began. It works like Raft's read index.
#[derive(Clone, Copy, Debug)]
pub(super) enum Barrier {
    /// The group has yet to find the index for the request with this number.
    Requested(u64),
    /// The keyspace must reach this log index.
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
        // The *origin* is the log index at which the group's keyspace begins.
        let has_begun = group.keyspace_origin().is_some_and(|origin| origin <= position.index());
        // The copy must have followed this member's log, and that log must agree with the leader's.
        let is_valid = !position.has_diverged(group.history().log()) && !group.has_diverged();
        let applied = if has_begun && is_valid { Some(position.index()) } else { None };
        Self { keyspace: &image.keyspace, applied, group, outbox, now, work, wake_at: None, has_worked: false }
    }

    /// Returns true if a time has come. If it has not, this makes sure that the member polls again then.
    pub(super) fn is_due_or_wake(&mut self, at: Instant) -> bool {
        if self.now.instant < at {
            self.wake_at = Some(self.wake_at.map_or(at, |other| other.min(at)));
        }
        at <= self.now.instant
    }

    /// Appends a command to the log, and returns the id of its entry. After `None`, try again in a later poll.
    pub(super) fn submit(&mut self, command: impl FnOnce() -> Command) -> Option<MessageId> {
        // An entry cannot be taken back. Without a quorum, it could take effect long after its caller has given up. The
        // backlog of unconfirmed entries must have room too, and its last slots are kept for callers that cannot wait.
        if self.applied.is_none() || !self.group.has_quorum() || !self.group.has_room() {
            return None;
        }
        let id = self.group.append_command(&command().encode(), self.now).ok()?;
        self.note_work();
        Some(id)
    }

    pub(super) fn answer(&mut self, request: u64, answer: Result<Response, LockError>) {
        self.outbox.push_back(Output::Answer(request, ServiceAnswer::Keyspace(answer)));
    }

    /// Asks for another poll, after the group has had its turn.
    pub(super) fn note_work(&mut self) {
        self.has_worked = true;
    }

    /// Advances a barrier, and returns true once the keyspace has passed it.
    pub(super) fn has_passed(&self, barrier: &mut Barrier) -> bool {
        // The group's latest barrier serves all earlier requests. Its index is kept, because on a busy member later
        // barriers could keep moving ahead of the keyspace.
        if let Barrier::Requested(number) = *barrier
            && let Some((latest_number, index)) = self.group.barrier()
            && number <= latest_number
        {
            *barrier = Barrier::At(index);
        }
        matches!(*barrier, Barrier::At(index) if Some(index) <= self.applied)
    }

    /// Returns true if a token was issued before the takeover that began the present history.
    pub(super) fn predates_takeover(&self, token: Ballot<PeerId>) -> bool {
        self.group.history().log().history_id().is_some_and(|history| predates(token, history))
    }

    /// Returns true if a takeover has carried the grant of this token over into its new history. That moves the grant
    /// to a later index, so its holder was given another token than the keyspace has.
    pub(super) fn is_renumbered(&self, token: Ballot<PeerId>) -> bool {
        // Such a token names an earlier history than the one to which its index belongs. The first history has the
        // number 0, and was begun by no takeover.
        let granted_in = self.leaders_lineage().and_then(|lineage| lineage.at(token.round));
        granted_in.is_some_and(|history| history.number > 0 && predates(token, history))
    }

    /// Returns the histories that the leader's log has been through, once they are known.
    pub(super) fn leaders_lineage(&self) -> Option<&Lineage<PeerId>> {
        let log = self.group.history().log();
        let leader = self.group.leader()?.id;
        if leader == log.me() { Some(log.lineage()) } else { Some(&log.log_status_of(leader)?.lineage) }
    }

    /// Returns the error for a request that has got nowhere, such as the lack of a quorum.
    pub(super) fn obstacle(&self) -> LockError {
        machine::obstacle(self.work, self.group)
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        self.wake_at
    }

    /// Returns true if the member should poll again at once.
    pub(super) fn has_worked(&self) -> bool {
        self.has_worked || !self.outbox.is_empty()
    }
}

/// Returns true if a token is of an earlier history than this one.
fn predates(token: Ballot<PeerId>, history: HistoryId<PeerId>) -> bool {
    // A history's number counts takeovers, and may also have a *stamp* with the time in its high bits. After a restore
    // from a backup, an old token's stamp can be later than that of the history, so the counts are compared on their
    // own too.
    token.history_id < history || token.history_id.unstamped() < history.unstamped()
}
