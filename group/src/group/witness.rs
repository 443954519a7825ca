//! Notices that this member's disk was replaced by an old copy, with the help of the other members.
//!
//! Paxos relies on a voter never forgetting what it has promised and accepted. A disk that was reverted, for example to
//! a snapshot of its virtual machine, has forgotten, and yet looks whole. So each disk counts the commits that it has
//! synced, and the voters report their counts to the other members, which act as witnesses. A [`Testimony`] carries
//! each count, together with the run of the process that has reached it.
//!
//! A *commit* here is a transaction on the disk, and not the confirmation of a log entry.
//!
//! 1. Voter c reports that it has synced 900 commits in its run 7, and a stores that.
//! 2. Somebody reverts c's disk to a copy that was made at 600, and c starts run 8.
//! 3. When they meet, a tells c what it has witnessed: 900 in run 7.
//! 4. On c's disk, run 7 ended at 600. So c is in doubt: it neither promises nor votes until it has stored the log of a
//!    new ballot. Had run 7 ended at 900 or more, c would have said so, and a would have dropped the old count.
//!
//! "Forgetting" in `docs/internals/history.md` describes the recovery. [`crate::service::witness`] has the stored
//! types.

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
use crate::service::{DriverAction, Lineage, WitnessRecord};

/// The least time between two reports of a voter's count. A busy voter commits far more often, and each report goes to
/// every peer. The price is that no witness knows of the commits since the last report.
const INTERVAL: Duration = Duration::from_secs(1);

/// The number of stored counts at which those of former voters are dropped. Otherwise the record would grow with every
/// voter that is replaced.
const MAX_SEEN: usize = 4 * MAX_VOTERS;

/// This member's two roles: it reports its own count, and it witnesses the counts of the voters.
#[derive(Clone, Debug)]
pub(super) struct Witness {
    /// The voters' counts and this member's doubt, as the disk keeps them. It is `None` unless the driver counts its
    /// commits, and then this module does nothing.
    record: Option<WitnessRecord>,
    /// This run, and the number of commits that the disk has synced so far.
    own: CommitCount,
    /// The count with which this run began. Without a `lineage`, it stands for the final count of every earlier run.
    count_at_start: u64,
    /// The final count of each earlier run on this disk.
    lineage: Option<Lineage>,
    /// The number that identifies this run's doubt. The log needs a fresh one for each doubt, and a run has at most
    /// one.
    nonce: u64,
    /// The count that the others were last told.
    reported: u64,
    /// The time from which the others may be told again.
    next_report: Option<Instant>,
    /// True if a witnessed count has changed since the record was last handed to the driver.
    has_seen_changed: bool,
    /// True if a doubt has begun or ended since the record was last handed to the driver.
    has_doubt_changed: bool,
}

impl Witness {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            record: None,
            own: CommitCount { run: settings.me.incarnation, synced: 0 },
            count_at_start: 0,
            lineage: None,
            nonce: settings.seed,
            reported: 0,
            next_report: None,
            has_seen_changed: false,
            has_doubt_changed: false,
        }
    }

    /// Takes what the disk has kept. `commits` is its count at the start of this run.
    pub(super) fn start(&mut self, record: WitnessRecord, commits: u64, lineage: Option<Lineage>, cx: &mut Context) {
        // A restart brings no lost vote back, so a stored doubt goes on.
        if record.is_in_doubt {
            warn!("this data directory may have lost writes: it votes again once the other voters have vouched for it");
            self.tell_log_of_doubt(cx);
        }
        self.record = Some(record);
        self.count_at_start = commits;
        self.lineage = lineage;
        self.own.synced = commits;
    }

    /// Notes how many commits the disk has synced.
    pub(super) fn handle_commits(&mut self, synced: u64) {
        self.own.synced = self.own.synced.max(synced);
    }

    /// Witnesses a peer's count, and checks what that peer has witnessed of this member.
    pub(super) fn handle_testimony(&mut self, from: PeerId, theirs: Testimony, cx: &mut Context) {
        let Some(record) = &mut self.record else { return };
        let voters = cx.timeline.history().log().voters();
        let should_record = match record.seen.get(&from) {
            // The count of an earlier run is the only evidence of a loss. It stays until the peer has accounted for it
            // or has recovered, so that it outlasts a lost message, or a crash of the peer before its doubt is stored.
            Some(earlier) => !theirs.is_behind(*earlier),
            // Only a voter has votes to forget.
            None => voters.contains(&from),
        };
        if should_record {
            if record.seen.len() >= MAX_SEEN {
                record.seen.retain(|peer, _| voters.contains(peer));
            }
            let previous = record.seen.insert(from, theirs.own);
            self.has_seen_changed |= previous != Some(theirs.own);
        }

        // A disk is reverted between runs, so a count of the present run proves nothing.
        if let Some(witnessed) = theirs.yours
            && witnessed.run != self.own.run
        {
            self.account_for(witnessed, from, cx);
        }
    }

    /// Shows a witness that this disk has all that an earlier run reported to it, or else begins to doubt.
    fn account_for(&mut self, earlier: CommitCount, witness: PeerId, cx: &mut Context) {
        let Some(mut answer) = self.testimony(witness) else { return };
        // What matters is the count with which the witnessed run ended. An old copy goes on counting from where it was
        // made, so a few restarts would take its present count past the one that the witness has seen.
        answer.kept = self.lineage.as_ref().map_or(self.count_at_start, |lineage| lineage.final_count(earlier.run));
        // The answer is behind if it shows neither the witnessed commits nor a recovery since. A member that is in
        // doubt already has nothing to add, and the witness keeps its evidence.
        if !answer.is_behind(earlier) {
            cx.outbox.send(witness, Message::Envelope(Envelope::Testimony(answer)));
        } else if let Some(record) = &mut self.record
            && !record.is_in_doubt
        {
            warn!(
                %witness,
                "this data directory is an old copy, and has lost writes: it votes again once the other voters have vouched for it"
            );
            record.doubt();
            self.has_doubt_changed = true;
            self.tell_log_of_doubt(cx);
        }
    }

    /// Records the end of a doubt, and reports a voter's count if that is due.
    pub(super) fn review(&mut self, members: &Members, cx: &mut Context) {
        let Some(record) = &mut self.record else { return };
        let log = cx.timeline.history().log();
        // It is the log that ends a doubt, once it has stored the log of a leader's new ballot.
        if record.is_in_doubt && log.doubt_of(log.me()).is_none() {
            info!("this member has the leader's log, and votes again");
            record.is_in_doubt = false;
            // The disk can never account for the lost commits. Without this note, the same evidence would put it in
            // doubt again and again.
            record.recovered_in = Some(self.own.run);
            self.has_doubt_changed = true;
        }

        let has_count_grown = self.reported < self.own.synced;
        if has_count_grown && self.next_report.is_none_or(|due| due <= cx.now.instant) {
            self.next_report = Some(cx.now.instant + INTERVAL);
            if log.voters().contains(&log.me()) {
                self.reported = self.own.synced;
                for peer in members.peers().reachable() {
                    self.testify(peer, &mut cx.outbox);
                }
            }
        }
    }

    /// Returns the action that stores the record, if it has changed.
    pub(super) fn poll_driver_action(&mut self) -> Option<DriverAction> {
        // Only a change of the doubt gets a sync of its own. If storing a peer's count were a synced commit, it would
        // raise this member's count, which the peer would store in turn, and an idle group would never stop writing.
        let is_urgent = std::mem::take(&mut self.has_doubt_changed);
        let has_seen_changed = std::mem::take(&mut self.has_seen_changed);
        if !is_urgent && !has_seen_changed {
            return None;
        }
        let record = self.record.clone()?;
        Some(DriverAction::StoreWitness { record, is_urgent })
    }

    /// Sends a peer this member's count, and the count that this member has witnessed of that peer. The caller also
    /// does this whenever it introduces this member to a peer, so that a peer with an old copy learns of it before the
    /// two form a quorum.
    pub(super) fn testify(&self, to: PeerId, outbox: &mut Outbox) {
        if let Some(testimony) = self.testimony(to) {
            outbox.send(to, Message::Envelope(Envelope::Testimony(testimony)));
        }
    }

    fn testimony(&self, to: PeerId) -> Option<Testimony> {
        let WitnessRecord { recovered_in, seen, .. } = self.record.as_ref()?;
        // With 0 as the commits kept, this accounts for no earlier run, so the receiver holds on to its evidence.
        Some(Testimony { own: self.own, kept: 0, recovered_in: *recovered_in, yours: seen.get(&to).copied() })
    }

    /// Makes the log stop promising and voting until this member has recovered.
    fn tell_log_of_doubt(&self, cx: &mut Context) {
        let history = cx.timeline.history_mut();
        history.handle_doubt(history.log().me(), Some(self.nonce), cx.now.instant);
    }
}
