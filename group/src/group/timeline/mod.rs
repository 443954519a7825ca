//! Drives the history of one member, and turns what happens in it into events for the application.
//!
//! The `history` crate has two halves. Its pool spreads new entries to all members at once, and needs no quorum. Its
//! log then confirms each entry at an index, by consensus. So when Ana writes "hi", Ben first gets an
//! [`Event::Message`], and a moment later an [`Event::Confirmed`] with the index. An entry that goes this way is a
//! record, whether it is a chat message, a vote or a program's own data.
//!
//! Two things complicate this:
//!
//! - A member that joins does not wait for its log. The leader's welcome brings it the last confirmed records, which it
//!   shows as *earlier* ones, and which it must not show again when its log reaches them.
//! - Two histories can exist, for example after some voters have taken over without the others. When they meet, one
//!   side gives up its history. Its records lose their indexes ([`Event::Unconfirmed`]), and return to the pool. A
//!   log's *lineage* says to which history each of its indexes belongs.
//!
//! An author's records are numbered within its session, which ends with its process.
//!
//! [`Timeline`] owns the history, and routes its outputs:
//!
//! | to | through |
//! | --- | --- |
//! | the application | `delivery` for records, with its memory in `recent` and `tail`; `quorum` for the quorum |
//! | other members | `crossing` for the pool, `coalescing` for the log, `activity` for a welcome |
//! | the disk | the method `flush` for the log, and `stored` for unconfirmed records; `restore` reads both back |
//! | the rest of the group's state machine | `event` |
//! | queries | `query`, `listing` and `hole` |

mod activity;
mod coalescing;
mod crossing;
mod delivery;
mod event;
mod hole;
mod listing;
mod query;
mod quorum;
mod recent;
mod restore;
mod stored;
mod tail;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use history::{
    Alarm, Author, Ballot, Baseline, Batch, Earliest as _, Eraser, History, HistoryEvent, Index, Lineage, LogEvent,
    LogRecord, MessageId, SayError, Session, To,
};
use overlay::PeerId;
use tracing::error;

use self::activity::Activity;
use self::coalescing::Coalescing;
use self::delivery::Delivery;
pub(super) use self::event::{Decided, TimelineEvent};
pub use self::hole::{Direction, Hole};
pub(super) use self::query::Lookup;
pub use self::query::{HistoryQuery, Searchable, Selection};
use self::quorum::{Quorum, QuorumNews};
use self::recent::Prefix;
use super::outbox::Outbox;
use super::output::Output;
use super::peers::{Peers, run_of};
use super::settings::Settings;
use crate::body::Body;
use crate::envelope::Envelope;
use crate::error::BacklogFull;
use crate::event::Event;
use crate::fold::Fold;
use crate::group::now::Now;
use crate::message::Message;
use crate::timestamp::Timestamp;

/// An upper bound on the bytes that the pool counts for an entry beside its body.
const ENTRY_OVERHEAD: usize = 1024;

/// The part of a [`Welcome`](crate::message::Welcome) that concerns the history.
#[derive(Debug)]
pub(super) struct WelcomedHistory {
    /// Says which records of each author are confirmed, so that the newcomer's pool neither fetches nor shows them.
    pub(super) baseline: Baseline,
    /// The lineage of the leader's confirmed history.
    pub(super) lineage: Lineage<PeerId>,
    /// The length of that history.
    pub(super) decided: u64,
    /// Its last records.
    pub(super) recent: Vec<(Index, LogRecord)>,
}

/// The history of one member, and what its application has been told of it.
#[derive(Clone, Debug)]
pub(super) struct Timeline {
    /// This run of the member, as the author of its records.
    run: Author,
    history: History<PeerId>,
    delivery: Delivery,
    quorum: Quorum,
    /// The log's report on the quorum from just before the admission, until a later one replaces it.
    early_quorum: Option<LogEvent<PeerId>>,
    coalescing: Coalescing,
    activity: Activity,
    /// The second part of a decision that was split at the end of the welcome. It is the next event.
    rest_of_decision: Option<Decided>,
    /// The former ids of voters that are back under new ones. They are not reported as missing.
    excused: Vec<PeerId>,
    /// The index of the last snapshot that this run got instead of the entries.
    missed_through: Option<Index>,
}

impl Timeline {
    /// Creates an empty history, or restores one from the disk. Also returns the fold, the state that its entries add
    /// up to, such as the open proposals.
    pub(super) fn new(settings: Settings, has_fixed_voters: bool, outbox: &mut Outbox, now: Instant) -> (Self, Fold) {
        let run = run_of(&settings.me);
        let has_disk = settings.disk.is_some();
        let coalescing = Coalescing::new(run.session(), settings.heartbeat, now);
        let stored_lines: Vec<_> = settings.disk.iter().flat_map(|disk| &disk.pool).cloned().collect();
        // This decides the format of the fold's snapshots, and replaying the stored log may already make one. Without a
        // disk there is nothing to replay, and the engine sets it when it applies the fixed voters.
        let mut fold = Fold::default();
        fold.has_fixed_voters = has_disk && has_fixed_voters;
        let (history, recent) = restore::load(settings, run.session(), &mut fold, now);
        let mut delivery = Delivery::new(recent, has_disk);
        delivery.resume(stored_lines, &history, outbox);
        delivery.replay_annotations(&history, outbox);
        let timeline = Self {
            run,
            history,
            delivery,
            quorum: Quorum::default(),
            early_quorum: None,
            coalescing,
            activity: Activity::new(now),
            rest_of_decision: None,
            excused: Vec::new(),
            missed_through: None,
        };
        (timeline, fold)
    }

    /// Returns this run of the member, as the author of its records.
    pub(super) fn run(&self) -> Author {
        self.run
    }

    pub(super) fn history(&self) -> &History<PeerId> {
        &self.history
    }

    /// Returns the history, to give it inputs. Only the timeline may take its outputs, or the application would miss
    /// them.
    pub(super) fn history_mut(&mut self) -> &mut History<PeerId> {
        &mut self.history
    }

    pub(crate) fn has_disk(&self) -> bool {
        self.delivery.has_disk()
    }

    /// Returns a view for queries about the records in memory.
    pub(super) fn lookup(&self) -> Lookup<'_> {
        Lookup::new(&self.history, self.delivery.recent())
    }

    /// Returns the index of the last snapshot that this run got instead of the entries.
    pub(super) fn missed_through(&self) -> Option<Index> {
        self.missed_through
    }

    // The quorum.

    /// Returns true if enough voters are present to confirm records.
    pub(super) fn has_quorum(&self) -> bool {
        self.quorum.is_held()
    }

    /// Returns the unconfirmed messages, except those that are merely on their way through a working group.
    pub(super) fn delayed_lines(&self, now: Timestamp) -> Vec<crate::reply::Line> {
        self.lookup().delayed(self.quorum.delayed_through(), now)
    }

    /// Returns this leader's fencing token, by which a database can refuse a former leader's writes, unless it has no
    /// quorum. `meets_strangers` is true while peers are about to join, who may have seen a greater token.
    pub(super) fn fence(&self, meets_strangers: bool) -> Option<Ballot<PeerId>> {
        if self.has_quorum() { self.history.log().fence(meets_strangers) } else { None }
    }

    /// Returns the voters that are to be reported as missing.
    pub(super) fn missing_voters(&self) -> Vec<PeerId> {
        self.without_present(self.history.log().missing_voters())
    }

    /// Sets the former ids of the voters that are back under new ones.
    pub(super) fn excuse(&mut self, voters: Vec<PeerId>, peers: &Peers, outbox: &mut Outbox) {
        if self.excused != voters {
            self.excused = voters;
            self.report_quorum(peers, outbox);
        }
    }

    /// Reports the missing voters if there is no quorum. Call it on admission, because events before that are dropped.
    pub(super) fn report_quorum(&mut self, peers: &Peers, outbox: &mut Outbox) {
        if !self.has_quorum() {
            self.quorum.report(QuorumNews { is_held: false, missing: self.missing_voters() }, peers, outbox);
        }
    }

    /// Repeats the last report of a missing quorum if it lacked names that have since become known.
    pub(super) fn name_missing(&mut self, peers: &Peers, outbox: &mut Outbox) {
        self.quorum.name_missing(peers, outbox);
    }

    /// Removes those voters from a list that the log counts as missing although they are here: the excused ones, and
    /// this member itself, whose Paxos promise may not count for a moment after a takeover.
    fn without_present(&self, mut missing: Vec<PeerId>) -> Vec<PeerId> {
        missing.retain(|voter| *voter != self.history.log().me() && !self.excused.contains(voter));
        missing
    }

    // New records.

    /// Puts a record into the pool, from where it reaches all members and the log. The caller has checked its length.
    pub(super) fn say(&mut self, author: Author, body: &Body, now: Now) -> Result<MessageId, BacklogFull> {
        let body = overlay::encode(body).expect("a body of checked length is far shorter than a message may be");
        self.say_encoded(author, body.into(), now)
    }

    /// Puts a message into the pool behind its annotation, a record with metadata such as what the message replies to.
    pub(super) fn say_annotated(
        &mut self,
        author: Author,
        annotation: Bytes,
        body: &Body,
        now: Now,
    ) -> Result<MessageId, BacklogFull> {
        // An annotation belongs to the next record of its session. If only the annotation fitted, it would attach
        // itself to some later message. The pool takes a record as long as it has any bytes left, so the length of the
        // message itself does not matter.
        let (free_lines, free_bytes) = self.history.room();
        if free_lines < 2 || free_bytes <= annotation.len() + ENTRY_OVERHEAD {
            return Err(BacklogFull);
        }
        self.say_encoded(author, annotation, now)?;
        self.say(author, body, now)
    }

    /// Puts a record whose body is already encoded into the pool. The caller has checked its length.
    pub(super) fn say_encoded(&mut self, author: Author, body: Bytes, now: Now) -> Result<MessageId, BacklogFull> {
        match self.history.say_at(Some(author), body, now.wall.as_millis(), now.instant) {
            Ok(id) => Ok(id),
            Err(SayError::BacklogFull(_)) => Err(BacklogFull),
            Err(error) => unreachable!("a body of checked length fits the pool: {error}"),
        }
    }

    /// See [`Group::erase`](crate::Group::erase).
    pub(super) fn erase(&mut self, news: &dyn Eraser, all: Arc<dyn Eraser>, now: Instant) {
        self.delivery.recent_mut().erase(news);
        self.history.erase(news, all, now);
    }

    // Welcomes and earlier records.

    /// Returns the part of a newcomer's welcome that concerns the history.
    pub(super) fn welcome(&self, now: Instant) -> WelcomedHistory {
        let confirmed = self.lookup().confirmed_prefix();
        let mut recent = self.delivery.recent().lines_in(&confirmed);
        // Records that this member knows only from its own welcome may be back in its pool. If a short welcome left
        // them out, the newcomer would pull them from there, and show them after later ones of the same author.
        if !self.lookup().is_catching_up() {
            self.activity.shorten(&mut recent, now);
        }
        let baseline = self.history.pool().baseline();
        WelcomedHistory { baseline, lineage: confirmed.lineage, decided: confirmed.len, recent }
    }

    /// Takes the part of the leader's welcome that concerns the history.
    pub(super) fn handle_welcome(&mut self, history: WelcomedHistory, outbox: &mut Outbox, now: Instant) {
        let WelcomedHistory { baseline, lineage, decided, mut recent } = history;
        // These records bypass the pool, where the author of every other record is checked.
        recent.retain(|(_, record)| record.is_authentic());
        let welcomed = Prefix { lineage, len: decided };
        if !self.is_of_own_history(&welcomed) {
            return;
        }
        self.history.adopt(baseline, now);
        // The baseline may release records that were waiting in the pool for their predecessors. Handling them before
        // the admission makes them earlier records.
        while let Some(event) = self.history.poll_event() {
            match event {
                HistoryEvent::Said(event) => self.delivery.handle_pool_event(event, outbox),
                // The log is about to hear who is in reach. It reports again only if that changes anything.
                HistoryEvent::Log(event @ LogEvent::Quorum { .. }) => self.early_quorum = Some(event),
                _ => {}
            }
        }
        self.delivery.recent_mut().adopt(welcomed, recent, now);
        // The leader may not have heard of a retraction yet.
        if let Some(eraser) = self.history.log().eraser() {
            self.delivery.recent_mut().erase(eraser);
        }
    }

    /// Returns true if a welcome is of the history that this member's log has, or can simply continue into. A returning
    /// member may have another one. Until it gives that up, nothing that the leader has confirmed counts for it.
    fn is_of_own_history(&self, welcomed: &Prefix) -> bool {
        let log = self.history.log();
        // A laptop may have missed a takeover that lies beyond the end of its log, and cannot follow into the new
        // history without a quorum. If it took the welcome, it would have those messages only in memory, and lose them
        // with a restart. By ignoring the welcome it pulls them into its pool, which stores them.
        let may_stay_behind = log.decided() > 0 && log.fixed_voters().is_none();
        // Such a member therefore compares at the end of the welcome. Any other compares only as far as both reach, so
        // a newcomer with an empty log takes every welcome.
        let compared_at = if may_stay_behind { welcomed.len } else { log.decided().min(welcomed.len) };
        log.lineage().agrees(&welcomed.lineage, compared_at)
    }

    /// Shows the earlier records: those from before this member joined, or from before its restart.
    pub(super) fn deliver_earlier(&mut self, outbox: &mut Outbox) {
        self.delivery.deliver_earlier(&self.history, outbox);
    }

    /// Notes records that an earlier run has shown, and that have lost their indexes. They are not shown a second time.
    pub(super) fn note_shown(&mut self, lines: BTreeMap<Session, Range<u64>>) {
        self.delivery.recent_mut().note_shown(lines);
    }

    /// Returns true if an index of the log was confirmed before this member joined, or before its restart.
    pub(super) fn is_earlier(&self, index: Index) -> bool {
        self.delivery.recent().is_earlier(index, self.history.log().lineage())
    }

    /// Returns true for the last index that was confirmed before this member joined, or before its restart.
    pub(super) fn is_last_earlier(&self, index: Index) -> bool {
        self.is_earlier(index) && self.delivery.recent().welcomed().len == index.number()
    }

    // The network, the disk and the clock.

    /// Sends the messages of the pool and of flow control. `partners` are the members in reach.
    pub(super) fn send_lines(&mut self, partners: &BTreeSet<PeerId>, outbox: &mut Outbox) {
        while let Some(transmit) = self.history.poll_pool_transmit() {
            crossing::send(transmit, partners, &self.history, outbox);
        }
        // By flow control, a member that is behind asks to be sent less.
        while let Some((to, message)) = self.history.poll_flow_transmit() {
            let receivers = partners.iter().copied().filter(|peer| to == To::All || to == To::One(*peer));
            outbox.multicast(receivers.collect(), Message::Envelope(Envelope::Flow(message)));
        }
    }

    /// Emits the writes, reads and messages of the log. Returns true if the log had anything to write or to send.
    pub(super) fn flush(&mut self, outbox: &mut Outbox, now: Instant) -> bool {
        // This must precede the write with which the log changes its history. Otherwise a crash in between would leave
        // the old history's unconfirmed commands on the disk, and the next run would propose them in the new one.
        self.delivery.stored.withhold_after_switch(&self.history, outbox);
        let mut had_output = false;
        while let Some(write) = self.history.poll_write() {
            had_output = true;
            if self.delivery.has_disk() {
                outbox.push(Output::Write(write));
            } else {
                // The log waits for each write before it acts on it, even if there is nowhere to write to.
                self.history.handle_written(write.ticket, now);
            }
        }
        while let Some(read) = self.history.log_mut().poll_read() {
            outbox.push(Output::Read(read));
        }
        while let Some(transmit) = self.history.poll_log_transmit() {
            had_output = true;
            self.coalescing.push(transmit, now);
        }
        while let Some(mut transmit) = self.coalescing.poll_transmit(now) {
            // Authors send their records to everybody, so the log can usually send a compact message that only names
            // them. Each `split_*` removes the receivers that it serves, and those that remain get the full message.
            if let Some((to, accept)) = self.history.split_accept(&mut transmit, now) {
                outbox.multicast(to, Message::Compact(Box::new(accept)));
            }
            // Members without a vote get the records once they are decided, in a `Learn`.
            if let Some((to, learn)) = self.history.split_catch_up_batch(&mut transmit, now) {
                outbox.multicast(to, Message::Envelope(Envelope::CompactLearn(Box::new(learn))));
            }
            outbox.multicast(transmit.to, Message::Log(Box::new(transmit.message)));
        }
        had_output
    }

    /// Does the work that is due.
    pub(super) fn handle_timeout(&mut self, now: Instant) {
        self.history.handle_timeout(now);
        // If the log has not learnt the records of the welcome in time, the leader may have died, and this member may
        // be the last to have them. From its pool they reach the others, and are confirmed again.
        let overdue = self.delivery.recent_mut().poll_offer(self.history.log().decided(), now);
        self.history.take_back(overdue, now);
    }

    /// Returns the next moment at which work is due.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let offer_at = self.delivery.recent().poll_timeout();
        self.history.poll_timeout().earliest(offer_at).earliest(self.coalescing.poll_timeout())
    }

    // The events of the history.

    /// Handles the events of the history, up to the next one that concerns other parts, and returns that.
    pub(super) fn poll_event(&mut self, peers: &Peers, outbox: &mut Outbox, now: Instant) -> Option<TimelineEvent> {
        if let Some(rest) = self.rest_of_decision.take() {
            return Some(TimelineEvent::Decided(rest));
        }
        loop {
            let event = match self.history.poll_event() {
                Some(event) => event,
                None => HistoryEvent::Log(self.early_quorum.take()?),
            };
            match event {
                HistoryEvent::Said(event) => self.delivery.handle_pool_event(event, outbox),
                HistoryEvent::Decided { index, piece, applies, unseen } => {
                    return self.handle_decided(Decided { index, piece, applies, unseen }, outbox, now);
                }
                // A `LogEvent::Undecided` follows, which has the whole entry.
                HistoryEvent::Unconfirmed { .. } => {}
                HistoryEvent::Forged(peer) => return Some(TimelineEvent::Forged(peer)),
                HistoryEvent::Leads => return Some(TimelineEvent::Leads),
                HistoryEvent::Log(event) => {
                    if let Some(event) = self.handle_log_event(event, peers, outbox, now) {
                        return Some(event);
                    }
                }
            }
        }
    }

    /// Tells the application of the entries in a [`TimelineEvent::Decided`], after the other parts have applied them.
    pub(super) fn confirm(&mut self, decided: &Decided, outbox: &mut Outbox) {
        self.delivery.confirm(decided, self.history.log().lineage(), outbox);
    }

    fn handle_decided(&mut self, decided: Decided, outbox: &mut Outbox, now: Instant) -> Option<TimelineEvent> {
        self.activity.note(decided.piece.records().map_or(0, Batch::bytes), now);
        // The pool has extra room while there is no quorum. It keeps that until the backlog has shrunk, which each
        // decision may bring about.
        self.history.handle_quorum(self.quorum.is_held());
        // If these entries are of another history than the application knows, it must first hear that the old indexes
        // are void. Otherwise it would have two records at one index.
        self.delivery.retract(decided.index.number() - 1, &mut self.history, outbox, now);
        self.delivery.recent_mut().handle_decided(decided.index, decided.last());

        // Whoever handles the event takes its first index for all, so it must not mix earlier entries with new ones.
        let mut parts = decided.split_after(self.delivery.recent().welcomed().len);
        let first = parts.next()?;
        self.rest_of_decision = parts.next();
        Some(TimelineEvent::Decided(first))
    }

    fn handle_log_event(
        &mut self,
        event: LogEvent<PeerId>,
        peers: &Peers,
        outbox: &mut Outbox,
        now: Instant,
    ) -> Option<TimelineEvent> {
        match event {
            // The history reports these as `HistoryEvent::Decided` instead.
            LogEvent::Decided { .. } => {}
            LogEvent::Undecided { index, entry } => {
                self.delivery.handle_undecided(index, &entry, &mut self.history, outbox, now);
                return Some(TimelineEvent::Undecided(index));
            }
            LogEvent::Dropped(batches) => self.delivery.handle_dropped(batches, &self.history, outbox),
            // The log has installed a snapshot. The records that it covers get no `Confirmed`, and the pool reports
            // those that the application never saw as skipped.
            LogEvent::Skipped { index, state } => {
                self.missed_through = Some(index);
                self.delivery.stored.forget_applied(self.history.log().applied(), outbox);
                self.delivery.retract(index.number(), &mut self.history, outbox, now);
                return Some(TimelineEvent::Skipped { index, state });
            }
            LogEvent::SnapshotDue { index } => return Some(TimelineEvent::SnapshotDue(index)),
            LogEvent::Quorum { held, missing } => {
                self.early_quorum = None;
                self.quorum.note_backlog(self.history.pool());
                self.history.handle_quorum(held);
                self.quorum.report(QuorumNews { is_held: held, missing: self.without_present(missing) }, peers, outbox);
            }
            LogEvent::Alarm(alarm) => {
                let detail = describe(alarm, peers);
                error!(detail, "the history is not as it must be");
                outbox.emit(Event::Alarm(detail));
            }
            LogEvent::Stands(stands) => return Some(TimelineEvent::Stands(stands)),
            LogEvent::HandOver { to } => return Some(TimelineEvent::HandOver(to)),
            LogEvent::Left => return Some(TimelineEvent::Left),
        }
        None
    }
}

/// Describes a violated invariant of the log for the person who has to look into it.
fn describe(alarm: Alarm<PeerId>, peers: &Peers) -> String {
    match alarm {
        Alarm::DecidedWouldChange { ballot, decided } => format!(
            "the leader {} would change what is confirmed up to #{decided}: refused",
            peers.name_of(ballot.peer)
        ),
        Alarm::Diverged { peer, index } => {
            format!("{} has another history than this member, at or before #{index}", peers.name_of(peer))
        }
        Alarm::Altered { index } => format!("the message #{index} is not what its author said"),
    }
}
