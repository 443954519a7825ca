//! The verdict on a message: whether it would survive the death of this member.
//!
//! It would if it is on a working disk, here or at a peer. That needs no quorum, because alerts matter most when hosts
//! are down. Only a member without a data directory may rely on a peer's memory, or on nothing at all if it is the
//! whole group. Once every disk in reach has failed, memory does not count: the operator is about to restart those
//! members.

use std::time::{Duration, Instant};

use group::Group;
use history::MessageId;

use super::wait::{Context, PeerCopy, Progress, Write};
use crate::facts::message::AlertRequest;
use crate::output::{Barrier, NotStored};

/// The longest wait of `folkmoot say`. It is long, because a busy disk may take seconds for each sync.
pub(super) const SAY_TIMEOUT: Duration = Duration::from_secs(25);

/// How long this member's disk may take before the peers are asked for theirs too.
const DISK_TIMEOUT: Duration = Duration::from_millis(250);

/// How long a peer may take to say whether it has a message in memory.
const QUESTION_TIMEOUT: Duration = Duration::from_millis(500);

/// The pause before the peers are asked again. The question may have overtaken the message.
const QUESTION_INTERVAL: Duration = Duration::from_millis(20);

/// A message that somebody waits for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Message {
    pub(crate) id: MessageId,
    pub(crate) goal: Goal,
    pub(crate) deadline: Instant,
}

/// What the caller waits for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Goal {
    /// The first copy that survives this member, so that a distant or slow quorum delays nothing.
    Stored,
    /// While there is a quorum, also the confirmation. That usually stores the message without a sync of its own.
    Confirmed,
}

impl Message {
    /// Returns the verdict once there is one.
    pub(super) fn advance(&self, progress: &mut Progress, cx: &mut Context<'_>) -> Option<Result<(), NotStored>> {
        let group = cx.group;
        let is_confirmed = group.has_confirmed(self.id);
        if progress.own == Write::Done || (is_confirmed && has_disk_in_every_quorum(group)) {
            return Some(Ok(()));
        }
        if !cx.has_working_disk() && group.have_all_disks_failed() {
            return Some(Err(NotStored::DisksFailed));
        }
        if progress.peer_copy == PeerCopy::Vouched || (is_confirmed && !cx.has_disk && !needs_peer_copy(group)) {
            return Some(Ok(()));
        }
        if !cx.has_disk && !group.has_quorum() && group.reachable().next().is_none() {
            return Some(Err(NotStored::Alone));
        }
        if self.deadline <= cx.now.instant {
            return Some(Err(NotStored::Late));
        }
        if progress.own != Write::Unsent || is_confirmed || !self.awaits_confirmation(cx) {
            self.seek_copy(progress, cx);
        }
        None
    }

    /// Stores the message for a peer whose own disk does not. Returns whether that has worked, once it is known.
    pub(super) fn vouch(&self, progress: &mut Progress, cx: &mut Context<'_>) -> Option<bool> {
        // The question may have overtaken the message, and a sync before its arrival would prove nothing.
        if cx.group.holds(self.id) {
            progress.write(Barrier::Message { ticket: cx.ticket }, cx);
        }
        match progress.own {
            Write::Done => Some(true),
            Write::Impossible => Some(false),
            _ if self.deadline <= cx.now.instant => Some(false),
            Write::Unsent | Write::Pending => None,
        }
    }

    /// Returns true if the next step is up to the quorum.
    fn awaits_confirmation(&self, cx: &Context<'_>) -> bool {
        // The only voter confirms with one sync of its own disk. A second sync would just delay the next message.
        let is_only_voter = || cx.group.history().log().voters() == [cx.group.me().id];
        cx.group.has_quorum() && (self.goal == Goal::Confirmed || (cx.has_working_disk() && is_only_voter()))
    }

    /// Asks this member's disk, and then the peers, again and again.
    fn seek_copy(&self, progress: &mut Progress, cx: &mut Context<'_>) {
        let now = cx.now.instant;
        let was_unsent = progress.own == Write::Unsent;
        progress.write(Barrier::Message { ticket: cx.ticket }, cx);
        if was_unsent && progress.own == Write::Pending {
            progress.pause = Some(now + DISK_TIMEOUT);
        }
        progress.handle_timeout(now);
        if progress.pause.is_none() && progress.peer_copy == PeerCopy::Unasked {
            if cx.has_disk {
                progress.ask_disks(&self.id, |_| true, self.deadline, cx);
            } else {
                let question = AlertRequest::Holds(self.id);
                let asked = cx.memory_questions.ask_all(&question, cx.ticket, now + QUESTION_TIMEOUT, cx.outbox);
                progress.await_answers(asked);
            }
        }
        if matches!(progress.peer_copy, PeerCopy::Refused | PeerCopy::Absent) {
            progress.peer_copy = PeerCopy::Unasked;
            progress.pause = Some(now + QUESTION_INTERVAL);
        }
    }
}

/// Returns true if the voters without a disk cannot confirm anything by themselves.
///
/// A voter with a disk acknowledges only what it has stored, so a confirmed message is then on one.
fn has_disk_in_every_quorum(group: &Group) -> bool {
    let log = group.history().log();
    let may_lack_disk = |voter| !log.disk_of(voter).is_some_and(|disk| disk.has_history);
    !log.has_majorities(may_lack_disk)
}

/// Returns true if a confirmed message may be at this member alone, and another member could vouch for it.
///
/// From three voters on, every quorum has two. A member that is the whole group has nobody to wait for.
fn needs_peer_copy(group: &Group) -> bool {
    group.voters() < 3 && (!group.has_quorum() || !group.partners().is_empty())
}
