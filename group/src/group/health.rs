//! The methods of [`Group`] that concern the members' [fitness](crate::fitness): how well each could lead.
//!
//! The driver reports on the disk and on the application's state machine here. From that, and from its links and its
//! lag, each member judges itself broken, slow, unproven or fit (`layers/checkup.rs`), and reports any trouble to the
//! others.
//!
//! A member stays unproven until measurements show that it keeps up.
//!
//! This file draws two conclusions from the reports:
//!
//! - [`Group::should_yield_to`] says whether a slow leader should hand over. If a backup slows only host a's disk, b
//!   should lead. If it slows every disk, a stays, because a handover would restart the leader's job and gain nothing.
//! - [`Group::bottlenecks`] names the disks, links and members that slow the group down, for `doctor` and the metrics.

use std::cmp::Reverse;
use std::time::Instant;

use overlay::PeerId;

use super::{Group, Now};
use crate::fitness::{Bottleneck, BottleneckKind, DiskSample, Fitness};

/// How long a leader stays slow before it yields, in multiples of the member's configured timeout. The others measure
/// themselves and report meanwhile.
const YIELD_TIMEOUTS: u32 = 1;

/// How long a slow leader waits for members of higher rank to prove themselves, in timeouts. Some never do, so after
/// this time it yields to one of lower rank.
const PROOF_TIMEOUTS: u32 = 5;

impl Group {
    /// Takes the state of the disk: at the start, and whenever a write may have begun or ended. Returns true if there
    /// may be new outputs.
    ///
    /// A driver that calls this must also serve [`poll_disk_probe`](Self::poll_disk_probe). It needs neither
    /// [`handle_disk`](Self::handle_disk) nor [`handle_disk_failure`](Self::handle_disk_failure).
    pub fn handle_disk_sample(&mut self, sample: DiskSample, now: Now) -> bool {
        // The other members remember this count, so that they notice if the disk later goes back to an older copy.
        self.engine.gate.witness.handle_commits(sample.commits);
        let is_news = self.engine.layers.checkup.handle_disk(sample, now.instant);
        // Most samples change nothing, and are not worth a step of the whole member.
        if is_news {
            self.step(now, |_| {});
        }
        is_news
    }

    /// Returns true if the driver should sync its disk, only to see how long that takes.
    pub fn poll_disk_probe(&mut self) -> bool {
        let is_wanted = self.engine.layers.checkup.wants_disk_probe;
        if is_wanted {
            self.engine.layers.checkup.wants_disk_probe = false;
        }
        is_wanted
    }

    /// Notes that the application's state machine has stopped for good. The member still votes, because its log is
    /// whole.
    pub fn handle_machine_fault(&mut self, reason: String, now: Now) {
        self.step(now, |engine| engine.layers.checkup.handle_fault(reason, now.instant));
    }

    /// Returns the reason why the state machine has stopped.
    pub fn machine_fault(&self) -> Option<&str> {
        self.engine.layers.checkup.fault.as_deref()
    }

    /// Notes whether the state machine is stuck in one task. The next review of this member's fitness takes that up.
    pub fn set_machine_blocked(&mut self, is_blocked: bool) {
        if self.is_machine_blocked() != is_blocked {
            self.engine.layers.checkup.is_machine_blocked = is_blocked;
        }
    }

    /// Returns true while the state machine is stuck in one task.
    pub fn is_machine_blocked(&self) -> bool {
        self.engine.layers.checkup.is_machine_blocked
    }

    /// Returns the reason why the disk takes no writes.
    pub fn disk_trouble(&self) -> Option<&str> {
        self.engine.layers.checkup.disk_trouble.as_deref()
    }

    /// Returns true if there are disks in reach, counting this member's, but none takes writes.
    pub fn have_all_disks_failed(&self) -> bool {
        let mut disks = self.history().log().disks().peekable();
        disks.peek().is_some() && disks.all(|disk| disk.has_failed)
    }

    /// Returns true if this member or a reachable one has the history on a disk that takes writes.
    pub fn has_working_disk(&self, peer: PeerId) -> bool {
        self.history().log().disk_of(peer).is_some_and(|disk| disk.has_history && !disk.has_failed)
    }

    /// Returns true if this member's disk is slow or has failed.
    pub fn has_slow_disk(&self) -> bool {
        self.engine.layers.checkup.own.has_slow_disk
    }

    /// Returns the fitness of this member or a reachable one. A peer that has reported nothing is presumed fit.
    pub fn fitness_of(&self, peer: PeerId) -> Fitness {
        let layers = &self.engine.layers;
        if peer == self.me().id {
            layers.checkup.own.fitness
        } else {
            layers.checkup.reports.get(peer).map(|theirs| theirs.fitness).unwrap_or_default()
        }
    }

    /// Returns true if this member stays slow, and a peer would clearly lead better.
    pub fn should_yield_to(&self, peer: PeerId, now: Instant) -> bool {
        let checkup = &self.engine.layers.checkup;
        let is_still_slow = checkup.has_been_slow_for(YIELD_TIMEOUTS, now);
        // While members with different histories meet, the history that stays decides who leads.
        if !is_still_slow || self.history().log().meets_others() || !self.would_lead_better(peer) {
            return false;
        }
        if checkup.has_been_slow_for(PROOF_TIMEOUTS, now) {
            return true;
        }
        // A member of higher rank whose proof is still on its way would take the lead from that peer a moment later,
        // and the job would be restarted twice.
        let ranks = || self.roster().map(|member| member.rank);
        let heir_rank = ranks().find(|rank| rank.peer == peer);
        let may_yet_prove_itself = |other| self.is_fast(other) && !self.would_lead_better(other);
        !ranks().any(|rank| Some(rank) > heir_rank && may_yet_prove_itself(rank.peer))
    }

    /// Returns what keeps slowing down this member and the reachable ones.
    pub fn bottlenecks(&self) -> Vec<Bottleneck> {
        let checkup = &self.engine.layers.checkup;
        let voters = self.history().log().voters();
        let leader = self.engine.members.election().leader();
        let mut all = Vec::new();
        for (member, vitals) in checkup.reports.iter().chain([(self.me().id, &checkup.own)]) {
            if vitals.has_slow_disk {
                all.push(Bottleneck { member, kind: BottleneckKind::Disk, delay: vitals.sync_time });
            }
            all.extend(vitals.lag.map(|delay| Bottleneck { member, kind: BottleneckKind::Lag, delay }));

            // A slow link is listed for the end that is at fault, or for both ends if that is open. A voter that is not
            // congested reaches a quorum promptly, and so has shown that the fault is at the far end.
            let is_cleared = !vitals.is_congested && voters.contains(&member);
            // A congested member that still leads has found no better heir, so the others' links may be the thin ones.
            let suspects_far_end = is_cleared || Some(member) == leader;
            for &(peer, delay) in vitals.slow_links.iter().filter(|(peer, _)| self.engine.members.is_reached(*peer)) {
                if !is_cleared {
                    all.push(Bottleneck { member, kind: BottleneckKind::Link(peer), delay });
                }
                if suspects_far_end {
                    all.push(Bottleneck { member: peer, kind: BottleneckKind::Link(member), delay });
                }
            }
        }
        // An observer, such as a laptop, neither votes nor runs the job. Its troubles are shown only to itself.
        all.retain(|found| found.member == self.me().id || !self.is_observer(found.member));
        // Both ends may have reported the same link, and the longer delay is kept.
        all.sort_by_key(|found| (found.member, found.kind, Reverse(found.delay)));
        all.dedup_by_key(|found| (found.member, found.kind));
        all
    }

    /// Returns true if a peer lacks what makes this member slow, and could make use of that as the leader.
    fn would_lead_better(&self, peer: PeerId) -> bool {
        let layers = &self.engine.layers;
        // The peer must be fit, and have shown a clearly faster disk or enough bandwidth, whichever this member lacks.
        // And the fast voters must be a majority. A successor that depends on a slow voter confirms no sooner, and
        // takes so long to begin that locks expire.
        layers.checkup.reports.get(peer).is_some_and(|theirs| layers.checkup.is_outdone_by(theirs))
            && self.history().log().has_majorities(|voter| self.is_fast(voter))
    }

    /// Returns true if a member is in reach, and neither slow nor broken. It may still be unproven.
    fn is_fast(&self, peer: PeerId) -> bool {
        self.engine.members.is_reached(peer) && self.fitness_of(peer) > Fitness::Slow
    }
}
