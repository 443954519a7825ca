//! The disk's part in a member's checkup of its own fitness to lead.
//!
//! [`Disk`] tells from the durations of syncs whether a disk is fast, slow or hung. This module acts on that. It takes
//! a member whose disk fails or hangs out of the quorum, writes the measurements into the vitals that the member
//! reports to the others, and decides when to measure again.
//!
//! An idle disk says nothing about its speed. Suppose that a backup slows the storage that hosts a and b share, and the
//! leader a looks for a successor. If b went by a fast sync from an hour ago, it would take the lead and be just as
//! slow. So b asks its driver for a *probe*, a sync that is made only to be timed, and is *proven* once that was fast.
//!
//! A sync *stalls* if it takes at least half of the group's timeout, and is slow in absolute terms too. A disk is
//! unproven while its latest sync is a stall, but counts as slow only if it keeps stalling.

use std::time::{Duration, Instant};

use super::Checkup;
use crate::fitness::{Disk, DiskSample};
use crate::group::context::Context;
use crate::group::members::Members;

impl Checkup {
    /// Takes what the driver sees of its disk. Returns true if that may change the verdict, so that a review is due.
    pub(crate) fn handle_disk(&mut self, sample: DiskSample, now: Instant) -> bool {
        let is_news = self.disk.get_or_insert_with(|| Disk::new(self.timeout, now)).handle_sample(sample, now);
        if is_news {
            self.next_review = now;
        }
        is_news
    }

    /// Notes that this process was paused until this moment, so that the pause is not taken for a slow sync.
    pub(crate) fn handle_resumed(&mut self, now: Instant) {
        if let Some(disk) = &mut self.disk {
            disk.handle_resumed(now);
        }
    }

    /// Updates the disk's part of this member's `own` vitals. Returns true if the disk is proven, or there is none.
    pub(super) fn review_disk(&mut self, members: &Members, cx: &mut Context) -> bool {
        // A log that has broken one of its invariants ignores all input. That is as bad as a disk which takes no
        // writes, and is reported in the same way, even by a member without a disk.
        let breach = cx.timeline.history().log().breach();
        let halt = breach.map(|what| format!("this member has stopped voting, because {what}: restart it"));
        let Some(disk) = &mut self.disk else {
            self.disk_trouble = halt;
            return true;
        };

        let now = cx.now.instant;
        disk.review(now);
        let trouble = halt.or_else(|| disk.trouble(now));
        // A voter acknowledges only what it has stored. While it cannot, the log must not count on it for a quorum.
        if trouble.is_some() != self.disk_trouble.is_some() {
            cx.timeline.history_mut().handle_disk_failure(trouble.is_some(), now);
        }
        self.own.sync_time = disk.sync_time(now);
        // This flag is for telling the operator, which takes less than giving up the lead does.
        self.own.has_slow_disk = disk.is_notable(now) || disk.is_overwhelmed() || trouble.is_some();
        self.disk_trouble = trouble;

        // This disk may share its storage with a slow leader's, so only a recent sync counts then. Probes follow each
        // other after one timeout, which leaves another timeout for the next to finish.
        let may_inherit_lead = self.reports.of_slow_leader(members).is_some();
        let max_age = if may_inherit_lead { self.timeout * 2 } else { Duration::MAX };
        let is_measured = disk.has_synced_within(max_age, now);
        // Without a measurement, a member could never displace a leader of lower rank, whereas a vacant lead needs no
        // proof. And one on probation, the wait after it was unfit, has to show all along that its disk keeps up.
        let lacks_proof = !is_measured && members.election().leader().is_some();
        let needs_measurement = may_inherit_lead || lacks_proof || self.probation.is_running(self.timeout, now);
        self.wants_disk_probe |= disk.poll_probe(needs_measurement, now);
        is_measured && !disk.is_stalling(now)
    }

    /// Returns true if the disk keeps stalling, so that a member with a better one should lead.
    pub(crate) fn has_stalling_disk(&self) -> bool {
        self.disk.as_ref().is_some_and(Disk::is_slow)
    }

    /// Returns true if more is written than the disk can take.
    pub(crate) fn has_overwhelmed_disk(&self) -> bool {
        self.disk.as_ref().is_some_and(Disk::is_overwhelmed)
    }
}
