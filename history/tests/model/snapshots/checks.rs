//! The invariants of the model, which are checked after every message.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use history::{Ballot, HistoryId, LogEvent, RunningHash};

use super::host::Host;
use crate::group::Id;

/// An event that a space must contain to be worth exploring.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Seen {
    Install,
    InstallOverAccepted,
    Transfer,
    InstallAfterTakeover,
    Recovery,
}

impl Seen {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Install => "a snapshot is installed",
            Self::InstallOverAccepted => "a snapshot is installed over accepted entries",
            Self::Recovery => "a doubt ends",
            Self::Transfer => "the state is fetched",
            Self::InstallAfterTakeover => "a takeover's snapshot is installed",
        }
    }
}

/// The part of a log's state that must not go back.
pub(super) struct Before {
    promised: Option<Ballot<Id>>,
    accepted: (Option<Ballot<Id>>, u64),
    abandoned: Option<Ballot<Id>>,
    history: Option<HistoryId<Id>>,
    decided: u64,
}

impl Before {
    pub(super) fn of(Host { log, .. }: &Host) -> Self {
        let accepted = (log.accepted(), log.accepted_len());
        Self {
            promised: log.promised(),
            accepted,
            abandoned: log.abandoned(),
            history: log.history_id(),
            decided: log.decided(),
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Checks {
    /// The running hash at each decided index of each history, and the number of voters that decided it.
    decided: BTreeMap<(HistoryId<Id>, u64), (RunningHash, usize)>,
    pub(super) seen: BTreeSet<Seen>,
    pub(super) broken: Option<&'static str>,
}

impl Checks {
    pub(super) fn require(&mut self, holds: bool, otherwise: &'static str) {
        if !holds {
            self.broken.get_or_insert(otherwise);
        }
    }

    /// Checks a host after an input, and takes its events.
    pub(super) fn check_host(&mut self, before: &Before, host: &mut Host) {
        while let Some(event) = host.log.poll_event() {
            self.require(!matches!(event, LogEvent::Alarm(_)), "an alarm is raised");
        }
        let (after, log) = (Before::of(host), &host.log);
        let stays = (before.abandoned, before.history) == (after.abandoned, after.history);
        self.require(before.promised <= after.promised, "a promise goes back");
        self.require(!stays || before.accepted <= after.accepted, "an accepted log goes back");
        for index in host.disk.base.max(1)..=log.decided() {
            if let Some((history, hash)) = log.lineage().at(index).zip(host.stored_hash(index)) {
                let voters = log.fixed_voters().unwrap_or_default();
                let known = self.decided.entry((history, index)).or_insert((hash, voters)).0;
                self.require(known == hash, "two hosts decide differently");
            }
        }
        if before.decided < host.disk.base {
            self.seen.insert(Seen::Install);
            self.seen.extend((!host.disk.divergent_suffix.is_empty()).then_some(Seen::InstallOverAccepted));
            self.seen.extend(after.history.filter(|history| history.number > 0).map(|_| Seen::InstallAfterTakeover));
        }
    }

    /// Checks that a majority of disks can rebuild the state at the last index that anybody has decided.
    pub(super) fn check_copies(&mut self, hosts: &[Arc<Host>]) {
        if let Some((&(_, index), &(hash, voters))) = self.decided.last_key_value() {
            let copies = hosts.iter().filter(|host| !host.lacks_state() && host.stored_hash(index) == Some(hash));
            self.require(2 * copies.count() > voters, "the latest state is not on a majority of disks");
        }
    }
}
