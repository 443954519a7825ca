//! The exchange of [commit counts](crate::service::witness), and this member's record of them.

use std::time::{Duration, Instant};

use history::MAX_VOTERS;
use overlay::PeerId;
use tracing::{info, warn};

use super::context::Context;
use super::members::Members;
use super::outbox::Outbox;
use super::settings::Settings;
use crate::envelope::Envelope;
use crate::message::Message;
use crate::service::witness::{CommitCount, Testimony};
use crate::service::{Duty, Lineage, WitnessRecord};

/// The least time between two reports of a voter's count.
const INTERVAL: Duration = Duration::from_secs(1);

/// The number of counts from which those of former voters are dropped.
const MAX_SEEN: usize = 4 * MAX_VOTERS;

#[derive(Clone, Debug)]
pub(super) struct Witness {
    /// `None` unless the driver counts its commits.
    record: Option<WitnessRecord>,
    own: CommitCount,
    /// The count with which this run began. Without a `lineage`, it stands for the final count of every earlier run.
    opened: u64,
    lineage: Option<Lineage>,
    /// The number of this run's doubt. A run has at most one.
    nonce: u64,
    /// The count that the others were last told, and the time from which they may be told again.
    reported: u64,
    next_report: Option<Instant>,
    has_changed: bool,
    has_doubt_changed: bool,
}

impl Witness {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            record: None,
            own: CommitCount { run: settings.me.incarnation, synced: 0 },
            opened: 0,
            lineage: None,
            nonce: settings.seed,
            reported: 0,
            next_report: None,
            has_changed: false,
            has_doubt_changed: false,
        }
    }

    pub(super) fn start(&mut self, record: WitnessRecord, commits: u64, lineage: Option<Lineage>, cx: &mut Context) {
        if record.is_in_doubt {
            warn!("this data directory may have lost writes: it votes again once the other voters have vouched for it");
            self.tell_log(cx);
        }
        self.record = Some(record);
        self.opened = commits;
        self.lineage = lineage;
        self.own.synced = commits;
    }

    pub(super) fn handle_commits(&mut self, synced: u64) {
        self.own.synced = self.own.synced.max(synced);
    }

    pub(super) fn handle_testimony(&mut self, from: PeerId, theirs: Testimony, cx: &mut Context) {
        let Some(record) = &mut self.record else { return };
        let voters = cx.timeline.history().log().voters();
        // The evidence stays until its subject has recovered.
        if record.seen.get(&from).map_or(voters.contains(&from), |earlier| !theirs.is_behind(*earlier)) {
            if record.seen.len() >= MAX_SEEN {
                record.seen.retain(|peer, _| voters.contains(peer));
            }
            self.has_changed |= record.seen.insert(from, theirs.own) != Some(theirs.own);
        }
        if let Some(earlier) = theirs.yours.filter(|earlier| earlier.run != self.own.run) {
            self.account_for(earlier, from, cx);
        }
    }

    /// Shows a witness that this disk has all that an earlier run reported to it, or else begins to doubt.
    fn account_for(&mut self, earlier: CommitCount, witness: PeerId, cx: &mut Context) {
        let Some(mut answer) = self.testimony(witness) else { return };
        answer.kept = self.lineage.as_ref().map_or(self.opened, |lineage| lineage.final_count(earlier.run));
        if !answer.is_behind(earlier) {
            cx.outbox.send(witness, Message::Envelope(Envelope::Testimony(answer)));
        } else if let Some(record) = self.record.as_mut().filter(|record| !record.is_in_doubt) {
            warn!(
                %witness,
                "this data directory is an old copy, and has lost writes: it votes again once the other voters have vouched for it"
            );
            record.doubt();
            self.has_doubt_changed = true;
            self.tell_log(cx);
        }
    }

    /// Records the end of a doubt, and reports a voter's count if that is due.
    pub(super) fn review(&mut self, members: &Members, cx: &mut Context) {
        let Some(record) = &mut self.record else { return };
        let log = cx.timeline.history().log();
        if record.is_in_doubt && log.doubt_of(log.me()).is_none() {
            info!("this member has the leader's log, and votes again");
            record.is_in_doubt = false;
            record.recovered_in = Some(self.own.run);
            self.has_doubt_changed = true;
        }
        if self.reported < self.own.synced && self.next_report <= Some(cx.now.instant) {
            self.next_report = Some(cx.now.instant + INTERVAL);
            if log.fixed_voters().is_some() && log.voters().contains(&log.me()) {
                self.reported = self.own.synced;
                members.peers().reachable().for_each(|peer| self.testify(peer, &mut cx.outbox));
            }
        }
    }

    pub(super) fn poll_duty(&mut self) -> Option<Duty> {
        let is_urgent = std::mem::take(&mut self.has_doubt_changed);
        let is_due = std::mem::take(&mut self.has_changed) || is_urgent;
        let record = self.record.as_ref().filter(|_| is_due)?.clone();
        Some(Duty::StoreWitness { record, is_urgent })
    }

    pub(super) fn testify(&self, to: PeerId, outbox: &mut Outbox) {
        if let Some(testimony) = self.testimony(to) {
            outbox.send(to, Message::Envelope(Envelope::Testimony(testimony)));
        }
    }

    fn testimony(&self, to: PeerId) -> Option<Testimony> {
        let WitnessRecord { recovered_in, seen, .. } = self.record.as_ref()?;
        Some(Testimony { own: self.own, kept: 0, recovered_in: *recovered_in, yours: seen.get(&to).copied() })
    }

    fn tell_log(&self, cx: &mut Context) {
        let history = cx.timeline.history_mut();
        history.handle_doubt(history.log().me(), Some(self.nonce), cx.now.instant);
    }
}
