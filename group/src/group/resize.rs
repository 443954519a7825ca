//! This member's part in [changing the number of voters](crate::service::resize) of a group with fixed voters.
//!
//! Suppose that a group was founded with `--voters 3`, and Ana types `folkmoot voters 5`. That puts a request into the
//! log, and this module has two things to do about it.
//!
//! **As the leader,** it has the log move to five voters, and then appends a note that completes the request.
//!
//! **At every member,** it checks the `--voters` with which the member was started. The hosts' options are not all
//! changed at once, so any number is accepted that the group was founded with or has been asked for since. Any other
//! keeps the member out. But host c may have been off during the change, and be restarted with `--voters 5`, which its
//! own log has never heard of. So members announce their [`Counts`], and c waits a moment for a peer to *vouch* for 5.

use std::time::{Duration, Instant};

use history::{Ballot, Log, MessageId};
use overlay::PeerId;

use super::context::Context;
use crate::service::VoterCount;
use crate::service::bootstrap::Bootstrap;
use crate::service::resize::{Counts, NOTE, Resizes};

/// How long a returning member waits for a peer to vouch for a number of voters that its own log does not know. After
/// that it gives up, so that a mistaken `--voters` ends in an error instead of an endless wait.
const VOUCH_TIMEOUT: Duration = Duration::from_secs(3);

/// What this member knows about the number of voters.
#[derive(Clone, Debug)]
pub(super) struct Resize {
    /// The `--voters` that this member was started with.
    pub(super) configured: Option<VoterCount>,
    /// True once the configured number is known to be one that the group accepts.
    is_accepted: bool,
    /// The end of the wait for a peer to vouch for the configured number.
    gives_up_at: Option<Instant>,
    /// True if this member has another member's address to join through, and so would never found a group alone.
    pub(super) has_seed: bool,
    /// The current and the accepted numbers, once this member has a sealed initial configuration.
    counts: Option<Counts>,
    noted: Option<Noted>,
}

/// A request that this leader has noted as complete. A note may be lost with its ballot, so another ballot repeats it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Noted {
    request: MessageId,
    ballot: Ballot<PeerId>,
}

impl Resize {
    /// Creates the state of a member that has just started. One that `is_blank` has no history yet. Its number needs no
    /// check here, because it adopts only an initial configuration that goes with that number.
    pub(super) fn new(configured: Option<VoterCount>, is_blank: bool) -> Self {
        Self { configured, is_accepted: is_blank, gives_up_at: None, has_seed: false, counts: None, noted: None }
    }

    /// Updates the numbers from the log, and checks the configured one. `resizes` sums up the confirmed requests.
    pub(super) fn review(&mut self, resizes: Resizes, log: &Log<PeerId>, bootstrap: &Bootstrap) {
        let Some(initial_config) = bootstrap.bootstrap_state().sealed() else { return };
        let Some(current) = log.fixed_voters().and_then(|current| current.try_into().ok()) else { return };
        // Each founder was a voter, so their number is the one that the group was founded with.
        let accepted = resizes.requested.with(initial_config.founders().len());
        self.counts = Some(Counts { current, accepted, has_seed: self.has_seed });
        // The acceptance lasts, since the peer that has vouched may leave before this member's log has caught up.
        let is_known = |count: VoterCount| accepted.contains(count.get()) || bootstrap.is_vouched_for(count.get());
        self.is_accepted = self.is_accepted || self.configured.is_none_or(is_known);
    }

    /// Takes the next step of a change, if this member leads. Since the request is in the log, any leader can finish
    /// it.
    pub(super) fn advance(&mut self, resizes: Resizes, cx: &mut Context) {
        let history = cx.timeline.history_mut();
        let Some((request, count)) = resizes.latest else { return };
        // Only a leader that has the promises of a quorum is established, and can append to the log.
        let Some(ballot) = history.log().established() else { return };
        // The log proposes the new voters once they have caught up, and does nothing if it has that number already.
        history.log_mut().resize(count.get());

        // The note waits until the new voters are the only ones in force, so that it is they who confirm it. That
        // proves that they can go on without the old ones, which may then be switched off.
        let is_in_force = history.log().fixed_voters() == Some(count.get()) && history.log().undecided_configs() == 0;
        let noted = Noted { request, ballot };
        if is_in_force && !resizes.is_complete && self.noted != Some(noted) {
            let body = overlay::encode(&request).expect("an id fits a message");
            let is_appended = history.note(NOTE, body.into(), cx.now.instant);
            self.noted = if is_appended { Some(noted) } else { None };
        }
    }

    /// Returns true once a [mismatch](Self::mismatch) has lasted too long. The first call that sees it starts the wait.
    pub(super) fn is_overdue(&mut self, now: Instant) -> bool {
        if self.mismatch().is_none() {
            return false;
        }
        let gives_up_at = *self.gives_up_at.get_or_insert(now + VOUCH_TIMEOUT);
        gives_up_at <= now
    }

    /// Returns the numbers to announce to peers, unless the initial configuration tells them all that they need.
    pub(super) fn announcement(&self) -> Option<Counts> {
        // With one voter, peers also need `has_seed`. That voter may grow into several only if it would not found a
        // second group after losing its disk. With several accepted numbers, a peer cannot tell from the founders alone
        // whether its own `--voters` fits.
        self.counts.filter(|counts| counts.current.get() == 1 || counts.accepted.has_several())
    }

    /// Returns the group's number of voters while the configured one keeps this member out.
    pub(super) fn mismatch(&self) -> Option<usize> {
        if self.is_accepted { None } else { self.counts.map(|counts| counts.current.get()) }
    }
}
