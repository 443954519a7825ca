//! This member's part in [changing the number of voters](crate::service::resize).

use std::time::{Duration, Instant};

use history::{Ballot, Log, MessageId};
use overlay::PeerId;

use super::context::Context;
use crate::service::VoterCount;
use crate::service::bootstrap::Bootstrap;
use crate::service::resize::{Counts, NOTE, Resizes};

/// How long a returning member waits for a peer to confirm a number of voters that its own log does not know.
const VOUCH_TIMEOUT: Duration = Duration::from_secs(3);

#[derive(Clone, Debug)]
pub(super) struct Resize {
    /// The number that this member was started with.
    pub(super) configured: Option<VoterCount>,
    /// True once the group is known to have, or have had, that number.
    is_accepted: bool,
    gives_up_at: Option<Instant>,
    /// See [`Counts::has_seed`].
    pub(super) has_seed: bool,
    /// What this member knows, once it has a sealed charter.
    counts: Option<Counts>,
    /// The request that this leader has noted as complete, and its ballot then.
    noted: Option<(MessageId, Ballot<PeerId>)>,
}

impl Resize {
    /// A blank member adopts only a charter that goes with its number.
    pub(super) fn new(configured: Option<VoterCount>, is_blank: bool) -> Self {
        Self { configured, is_accepted: is_blank, gives_up_at: None, has_seed: false, counts: None, noted: None }
    }

    /// Follows the log, and the peers' word for changes that this member has missed.
    pub(super) fn review(&mut self, resizes: Resizes, log: &Log<PeerId>, bootstrap: &Bootstrap) {
        let current = log.fixed_voters().and_then(|current| current.try_into().ok());
        let Some((charter, current)) = bootstrap.stance().sealed().zip(current) else { return };
        let accepted = resizes.requested.with(charter.founders().len());
        self.counts = Some(Counts { current, accepted, has_seed: self.has_seed });
        let is_known = |count: VoterCount| accepted.contains(count.get()) || bootstrap.is_vouched_for(count.get());
        self.is_accepted = self.is_accepted || self.configured.is_none_or(is_known);
    }

    /// Takes the next step of a change, if this member leads.
    pub(super) fn advance(&mut self, resizes: Resizes, cx: &mut Context) {
        let history = cx.timeline.history_mut();
        let Some(((id, count), ballot)) = resizes.latest.zip(history.log().established()) else { return };
        history.log_mut().resize(count.get());
        let is_in_force = history.log().fixed_voters() == Some(count.get()) && history.log().undecided_configs() == 0;
        if is_in_force && !resizes.is_complete && self.noted != Some((id, ballot)) {
            let body = overlay::encode(&id).expect("an id fits a message");
            self.noted = history.note(NOTE, body.into(), cx.now.instant).then_some((id, ballot));
        }
    }

    /// Returns true once a [mismatch](Self::mismatch) has lasted too long.
    pub(super) fn is_overdue(&mut self, now: Instant) -> bool {
        self.mismatch().is_some() && *self.gives_up_at.get_or_insert(now + VOUCH_TIMEOUT) <= now
    }

    /// Returns what to announce. The charter says it all for several voters whose number has never changed.
    pub(super) fn announcement(&self) -> Option<Counts> {
        self.counts.filter(|counts| counts.current.get() == 1 || counts.accepted.has_several())
    }

    /// Returns the group's number of voters while the configured one keeps this member out.
    pub(super) fn mismatch(&self) -> Option<usize> {
        self.counts.filter(|_| !self.is_accepted).map(|counts| counts.current.get())
    }
}
