//! Decides what a member does about a damaged disk or a diverged log.
//!
//! **Damage.** Suppose that host c, one of three voters, finds a corrupt entry on its disk. The repair is *quarantine*:
//! c restarts, sets its data aside, and fetches everything again as a new member. But c still has its state in memory,
//! and if b is down, the group needs c's vote. So c stays until the others are a majority without it. Several damaged
//! voters go one after the other, in the order of their ids, because together they might take the quorum with them.
//!
//! **Divergence.** If a disk loses writes unnoticed, two members may confirm different entries at the same index. Their
//! logs have then *diverged*, and neither adopts the other's. A member that has diverged from too many voters is
//! *outvoted*. It could confirm nothing as the leader, so it leaves the lead to the other side.
//!
//! This module only decides. The driver carries out a quarantine.

use std::time::{Duration, Instant};

use history::Log;
use overlay::PeerId;

use super::reports::Reports;
use crate::fitness::Fitness;
use crate::group::context::Context;
use crate::group::members::Members;

/// How long the group must be able to do without a damaged member before it goes, in timeouts. Damaged voters hear of
/// each other meanwhile, so that they do not go at the same time.
const NOTICE_TIMEOUTS: u32 = 3;

/// What is wrong with this member's copy of the log, and what follows from that.
#[derive(Clone, Debug, Default)]
pub(crate) struct Integrity {
    /// A description of the damage that was found on this member's disk.
    pub(crate) damage: Option<String>,
    /// Since when the group could have done without this damaged member.
    dispensable_since: Option<Instant>,
    /// True if the last review has found that the disk should be given up. The driver takes the flag and acts on it.
    pub(crate) wants_quarantine: bool,
    /// True if so many voters have another log that this member could not lead.
    pub(super) is_outvoted: bool,
}

impl Integrity {
    /// Works out whether this member is outvoted, and whether it should give up its disk. `reports` are what the other
    /// members say about their own health.
    pub(super) fn review(&mut self, reports: &Reports, timeout: Duration, members: &Members, cx: &Context) {
        let log = cx.timeline.history().log();
        let has_divergence = log.diverged().next().is_some() || reports.iter().any(|(_, it)| !it.diverged.is_empty());
        // Only voters in reach count against this member. Once an operator has stopped the other side, this member has
        // to lead, so that it can admit their replacements.
        let opposes = |voter| members.is_reached(voter) && reports.has_diverged_from(voter, log);
        self.is_outvoted = has_divergence && !log.has_quorum_of(|voter| !opposes(voter));

        // While the voters change, those that stay must be a majority of the old ones and of the new ones. A log
        // without a `config` has confirmed no set of voters yet, so it cannot show that anybody would carry on.
        let is_dispensable =
            self.damage.is_some() && log.config().is_some() && log.has_majorities(|voter| stays(voter, reports, log));
        if !is_dispensable {
            self.dispensable_since = None;
            self.wants_quarantine = false;
            return;
        }
        let since = *self.dispensable_since.get_or_insert(cx.now.instant);
        self.wants_quarantine = since + timeout * NOTICE_TIMEOUTS <= cx.now.instant;
        if self.wants_quarantine {
            // The wait begins again, so that the driver is not told at every review.
            self.dispensable_since = None;
        }
    }
}

/// Returns true if another voter can be relied on while this member starts over. It must be *dependable*, which means
/// present and with a working disk that is not suspected of having lost votes. It must also not be about to start over
/// itself, be far behind (`lag`), call itself broken, or have a log that contradicts this member's.
fn stays(voter: PeerId, reports: &Reports, log: &Log<PeerId>) -> bool {
    let is_in_trouble = reports.get(voter).is_some_and(|theirs| {
        // A damaged voter with a greater id does stay: by this same rule, it does not rely on this member.
        let goes_first = theirs.is_damaged && voter < log.me();
        goes_first || theirs.lag.is_some() || theirs.fitness == Fitness::Broken
    });
    voter != log.me() && log.is_dependable(voter) && !is_in_trouble && !reports.has_diverged_from(voter, log)
}
