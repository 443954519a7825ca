//! The application's guards of the lease: when they begin, how long they last, and when the last one is gone.

use group::{Group, Lease, Now};
use history::Ballot;
use overlay::PeerId;
use tracing::info;

use crate::output::{Outbox, Output};

#[derive(Clone, Debug, Default)]
pub(crate) struct Guards {
    /// The lease as the application knows it.
    lease: Option<Lease>,
    /// The ballot of the lease as events report it. Unlike a guard, an event always waits out the margin of a release.
    reported: Option<Ballot<PeerId>>,
    /// The ballot of the latest guards, and how many the application still has. They may outlive their lease.
    issued: Option<(Ballot<PeerId>, usize)>,
    is_requested: bool,
}

/// Whether the lease of a guard still holds at the time when the application drops the guard.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LeaseState {
    Current,
    Ended,
}

impl Guards {
    pub(crate) fn set_requested(&mut self, is_requested: bool) {
        self.is_requested = is_requested;
    }

    pub(crate) fn handle_dropped(&mut self, ballot: Ballot<PeerId>, group: &mut Group, outbox: &mut Outbox, now: Now) {
        match self.count(ballot) {
            0 => {}
            1 => {
                self.issued = None;
                outbox.push_back(Output::ExtendGuards(None));
                group.handle_guards(ballot, false, now);
            }
            count => self.issued = Some((ballot, count - 1)),
        }
    }

    /// Follows the group's lease, or else issues a guard that was requested. Returns true if there was work.
    pub(crate) fn poll(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        let reports = group.charter().is_some() && group.is_member();
        if !reports && self.lease.is_none() && !self.is_requested {
            return false;
        }
        let lease = group.lease_for_guards(now.instant).map(|(lease, _)| lease);
        let before = std::mem::replace(&mut self.lease, lease);
        if before != lease {
            let old = before.map(|lease| lease.ballot);
            let new = lease.map(|lease| lease.ballot);
            if old.is_some_and(|ballot| self.count(ballot) > 0) {
                let until = if old == new { lease.map(|lease| lease.until) } else { None };
                outbox.push_back(Output::ExtendGuards(until));
            }
        }
        let new = group.lease(now.instant).map(|lease| lease.ballot);
        let old = std::mem::replace(&mut self.reported, new);
        if reports && old != new {
            log_change(old, new, group);
            outbox.extend(old.map(|ballot| Output::Lease(ballot, false)));
            outbox.extend(new.map(|ballot| Output::Lease(ballot, true)));
        }
        if before != lease || old != new {
            return true;
        }
        if !self.is_requested {
            return false;
        }
        let Some(lease) = lease else { return false };
        self.issued = Some((lease.ballot, self.count(lease.ballot) + 1));
        self.is_requested = false;
        group.handle_guards(lease.ballot, true, now);
        outbox.push_back(Output::Guard(lease));
        true
    }

    pub(crate) fn is_requested(&self) -> bool {
        self.is_requested
    }

    /// Returns the ballot of the lease as the application knows it.
    pub(crate) fn lease(&self) -> Option<Ballot<PeerId>> {
        self.lease.map(|lease| lease.ballot)
    }

    /// Returns true if the application has a guard of that lease.
    pub(crate) fn is_held(&self) -> bool {
        self.lease().is_some_and(|ballot| self.count(ballot) > 0)
    }

    /// Returns true if it has any guard, even of a lease that has ended.
    pub(crate) fn are_out(&self) -> bool {
        self.issued.is_some()
    }

    fn count(&self, ballot: Ballot<PeerId>) -> usize {
        self.issued.filter(|(of, _)| *of == ballot).map_or(0, |(_, count)| count)
    }
}

/// Returns a fencing token as a job sees it in `FOLKMOOT_FENCE`.
pub(crate) fn fence_text(Ballot { regime, round, peer }: Ballot<PeerId>) -> String {
    format!("{:016x}{:032x}{round:016x}{:032x}", regime.number, !regime.by.0.uuid().as_u128(), peer.uuid().as_u128())
}

fn log_change(old: Option<Ballot<PeerId>>, new: Option<Ballot<PeerId>>, group: &Group) {
    let holder = group.name().as_str();
    if let Some(ballot) = old {
        let reason = if group.is_releasing() || group.is_leaving() {
            "this member hands over"
        } else if !group.has_quorum() {
            "the quorum is lost"
        } else if group.history().log().established() != Some(ballot) {
            "its term is over"
        } else {
            "it was not renewed in time"
        };
        info!(holder, fence = fence_text(ballot), reason, "the lease has ended");
    }
    if let Some(ballot) = new {
        info!(holder, fence = fence_text(ballot), "the lease is granted");
    }
}
