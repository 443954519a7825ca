//! The history as the application gets it: each line as soon as somebody says it, and later its place.
//!
//! The timeline handles the events of the history, and returns those that concern other parts. A decided entry goes to
//! the proposals first, and then back to [`Timeline::confirm`].

mod activity;
mod coalescing;
mod crossing;
mod delivery;
mod hole;
mod query;
mod quorum;
mod recent;
mod restore;
mod stored;
mod tail;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Instant;

use bytes::Bytes;
use history::{
    Alarm, Author, Ballot, Baseline, Batch, Earliest as _, History, HistoryEvent, Index, Lineage, LogConfig, LogEvent,
    MessageId, Say, SayError, Session, To,
};
use overlay::PeerId;
use tracing::error;

use self::activity::Activity;
use self::coalescing::Coalescing;
pub(super) use self::delivery::Decided;
use self::delivery::Delivery;
pub use self::hole::{Direction, Hole};
pub(super) use self::query::Lookup;
pub use self::query::{HistoryQuery, Searchable, Selection};
use self::quorum::Quorum;
use super::outbox::Outbox;
use super::output::Output;
use super::peers::{Peers, run_of};
use super::settings::Settings;
use crate::body::Body;
use crate::envelope::{CHAINED_NAMES, COMPACT_LEARN, Envelope, FLOW, PLACEHOLDERS};
use crate::error::BacklogFull;
use crate::event::Event;
use crate::fold::Fold;
use crate::group::now::Now;
use crate::message::Message;
use crate::timestamp::Timestamp;

/// More than the pool counts for an entry beside its body, in bytes.
const ENTRY_OVERHEAD: usize = 1024;

/// The part of a newcomer's [`Welcome`](crate::message::Welcome) that concerns the history: `baseline`, `decided` and
/// `recent`.
type WelcomedHistory = (Baseline, (Lineage<PeerId>, u64), Vec<(Index, Say)>);

/// An event of the history that concerns other parts.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "each event is handled at once and stored nowhere")]
pub(super) enum TimelineEvent {
    /// This peer is about to propose lines. Its notes on the present members go into the log before them.
    Leads,
    /// A peer sent a line in the name of another.
    Forged(PeerId),
    /// The group has decided some entries.
    Decided(Decided),
    /// The log has taken back the entry at this place.
    Undecided(Index),
    /// A snapshot replaces all entries up to this place.
    Skipped { index: Index, state: Bytes },
    /// The log needs the proposals' state at this place for a snapshot.
    SnapshotDue(Index),
    /// True if the group prefers no other history to that of this peer.
    Stands(bool),
    /// The group prefers another history: this member of it is to lead.
    HandOver(PeerId),
    /// The log can go on without this member, which wants to leave.
    Left,
}

/// The history, and the application's knowledge of it.
#[derive(Clone, Debug)]
pub(super) struct Timeline {
    /// This run of the peer, as the author of its lines.
    run: Author,
    history: History<PeerId>,
    delivery: Delivery,
    quorum: Quorum,
    coalescing: Coalescing,
    activity: Activity,
    /// The feature bits in the hello of each reachable peer.
    features: BTreeMap<PeerId, u64>,
    /// The entries after the welcome's that were decided along with some of those.
    later: Option<Decided>,
    /// The voters that are back under another id, so that nobody misses them.
    excused: Vec<PeerId>,
    /// The index of the last snapshot that took the place of entries.
    missed_through: Option<Index>,
}

impl Timeline {
    /// Creates the history of a newcomer, or restores it from the disk. Also returns the proposals in it.
    pub(super) fn new(settings: Settings, has_fixed_voters: bool, outbox: &mut Outbox, now: Instant) -> (Self, Fold) {
        let Settings { me, heartbeat, seed, memory, disk, .. } = settings;
        let (run, has_disk) = (run_of(&me), disk.is_some());
        let config = LogConfig { heartbeat, ..memory.log(has_disk) };
        let kept: Vec<_> = disk.iter().flat_map(|disk| &disk.pool).cloned().collect();
        let (history, recent, fold) =
            restore::restore((me.id, run.session()), config, (disk, has_fixed_voters), seed, now);
        let mut delivery = Delivery::new(recent, has_disk);
        let coalescing = Coalescing::new(run.session(), heartbeat, now);
        // The last run may have ended before it removed confirmed lines from the disk.
        let applied = history.log().applied();
        for say in kept {
            let MessageId { session, number } = say.id;
            if number < applied.next(session) {
                outbox.push(Output::Forget(session, number..number + 1));
            } else {
                delivery.stored.note_kept(&say.into());
            }
        }
        // Lines that the log has accepted wait too. The disk keeps them apart, in case the log is cut.
        history.log().undecided_lines().for_each(|lines| delivery.keep(lines.clone(), outbox));
        (
            Self {
                run,
                coalescing,
                history,
                delivery,
                quorum: Quorum::default(),
                features: BTreeMap::new(),
                activity: Activity::new(now),
                later: None,
                excused: Vec::new(),
                missed_through: None,
            },
            fold,
        )
    }

    /// Returns this run of the peer, as the author of its lines.
    pub(super) fn run(&self) -> Author {
        self.run
    }

    pub(super) fn history(&self) -> &History<PeerId> {
        &self.history
    }

    pub(crate) fn has_disk(&self) -> bool {
        self.delivery.has_disk()
    }

    /// Returns the history for its inputs. The timeline alone takes its outputs.
    pub(super) fn history_mut(&mut self) -> &mut History<PeerId> {
        &mut self.history
    }

    /// Returns the lines for queries.
    pub(super) fn lookup(&self) -> Lookup<'_> {
        Lookup::new(&self.history, self.delivery.recent())
    }

    /// Returns true if lines can be confirmed.
    pub(super) fn has_quorum(&self) -> bool {
        self.quorum.is_held()
    }

    /// Returns the unconfirmed lines, except those that are merely on their way through a working group.
    pub(super) fn delayed_lines(&self, now: Timestamp) -> Vec<crate::reply::Line> {
        self.lookup().delayed(self.quorum.delayed_through(), now)
    }

    /// Returns the fence of this leader, if there is a quorum. `meets_strangers` is as for the log's fence.
    pub(super) fn fence(&self, meets_strangers: bool) -> Option<Ballot<PeerId>> {
        self.history.log().fence(meets_strangers).filter(|_| self.has_quorum())
    }

    /// Returns the other voters that are missing. After a takeover, the promise of this peer itself may not count for a
    /// moment, but nobody misses it.
    pub(super) fn missing_voters(&self) -> Vec<PeerId> {
        let mut missing = self.history.log().missing_voters();
        missing.retain(|voter| *voter != self.history.log().me() && !self.excused.contains(voter));
        missing
    }

    /// Stops reporting these voters as missing.
    pub(super) fn excuse(&mut self, voters: Vec<PeerId>, peers: &Peers, outbox: &mut Outbox) {
        if self.excused != voters {
            self.excused = voters;
            self.report_quorum(peers, outbox);
        }
    }

    /// Notes the lines that an earlier run has shown, and that may be confirmed again.
    pub(super) fn note_shown(&mut self, lines: BTreeMap<Session, Range<u64>>) {
        self.delivery.recent_mut().note_shown(lines);
    }

    pub(super) fn missed_through(&self) -> Option<Index> {
        self.missed_through
    }

    /// Returns true if a place of the log is from before this peer was a member, or from before its last end.
    pub(super) fn is_earlier(&self, index: Index) -> bool {
        self.delivery.recent().was_welcomed(index, self.history.log().lineage())
    }

    /// Returns true if it is the last such place.
    pub(super) fn is_last_earlier(&self, index: Index) -> bool {
        self.is_earlier(index) && self.delivery.recent().last_welcomed() == index.number()
    }

    /// Puts an entry into the pool, from where it gets to everybody and into the log.
    pub(super) fn say(&mut self, author: Author, body: &Body, now: Now) -> Result<MessageId, BacklogFull> {
        let body = overlay::encode(body).expect("a body of checked length is far shorter than a message may be");
        self.say_encoded(author, body.into(), now)
    }

    /// Puts an annotation and its message into the pool, both or neither: alone, it would annotate the next message.
    pub(super) fn say_annotated(
        &mut self,
        author: Author,
        annotation: Bytes,
        body: &Body,
        now: Now,
    ) -> Result<MessageId, BacklogFull> {
        let (lines, bytes) = self.history.room();
        if lines < 2 || bytes <= annotation.len() + ENTRY_OVERHEAD {
            return Err(BacklogFull);
        }
        self.say_encoded(author, annotation, now)?;
        self.say(author, body, now)
    }

    pub(super) fn replay_annotations(&self, outbox: &mut Outbox) {
        self.delivery.replay_annotations(&self.history, outbox);
    }

    pub(super) fn say_encoded(&mut self, author: Author, body: Bytes, now: Now) -> Result<MessageId, BacklogFull> {
        self.history.say_at(Some(author), body, now.wall.as_millis(), now.instant).map_err(|error| match error {
            SayError::BacklogFull(_) => BacklogFull,
            error => unreachable!("a body of checked length fits the pool: {error}"),
        })
    }

    /// Returns the part of a newcomer's welcome that concerns the history.
    pub(super) fn welcome(&self, now: Instant) -> WelcomedHistory {
        let decided = self.lookup().known_decided();
        let mut recent = self.delivery.recent().lines_in(&decided);
        // Messages that this member knows only from its own welcome may be back in the pool. A newcomer would pull
        // the omitted ones from there, and show them after the later ones.
        if self.delivery.recent().missing(self.history.log().decided()).next().is_none() {
            self.activity.shorten(&mut recent, now);
        }
        (self.history.pool().baseline(), decided, recent)
    }

    /// Takes over the history of the leader's welcome.
    pub(super) fn handle_welcome(
        &mut self,
        baseline: Baseline,
        decided: (Lineage<PeerId>, u64),
        mut recent: Vec<(Index, Say)>,
        outbox: &mut Outbox,
        now: Instant,
    ) {
        recent.retain(|(_, say)| say.is_authentic());
        // A returning peer may have the log of another history. Until it gives that log up, nothing that is confirmed
        // here counts for it. The same goes for a laptop that has missed a takeover: its log cannot follow without a
        // quorum, so it has to pull those messages into its pool, which stores them.
        let log = self.history.log();
        let may_stay_behind = log.decided() > 0 && log.fixed_voters().is_none();
        let compared = if may_stay_behind { decided.1 } else { log.decided().min(decided.1) };
        if !log.lineage().agrees(&decided.0, compared) {
            return;
        }
        self.history.adopt(baseline, now);
        // The pool may deliver lines because of that. They are among the earlier lines.
        while let Some(event) = self.history.poll_event() {
            if let HistoryEvent::Said(event) = event {
                self.delivery.handle_said(event, outbox);
            }
        }
        self.delivery.recent_mut().adopt(decided, recent, now);
    }

    /// Delivers the lines from before this peer was a member, or from before its last end.
    pub(super) fn deliver_earlier(&mut self, outbox: &mut Outbox) {
        self.delivery.deliver_earlier(&self.history, outbox);
    }

    /// Delivers decided entries, or the places of their lines.
    pub(super) fn confirm(&mut self, decided: &Decided, outbox: &mut Outbox) {
        self.delivery.confirm(decided, self.history.log().lineage(), outbox);
    }

    /// Does the work of the history that is due. Also offers the welcome's lines that the log still lacks to the pool:
    /// perhaps only this newcomer has them.
    pub(super) fn handle_timeout(&mut self, now: Instant) {
        self.history.handle_timeout(now);
        let lacking = self.delivery.recent_mut().poll_offer(self.history.log().decided(), now);
        self.history.take_back(lacking, now);
    }

    /// Reports a missing quorum. The application heard no such news before this peer was a member.
    pub(super) fn report_quorum(&mut self, peers: &Peers, outbox: &mut Outbox) {
        if !self.has_quorum() {
            self.quorum.handle_news(false, self.missing_voters(), peers, outbox);
        }
    }

    /// Reports the quorum again once all missing voters have names.
    pub(super) fn name_missing(&mut self, peers: &Peers, outbox: &mut Outbox) {
        self.quorum.name_missing(peers, outbox);
    }

    pub(super) fn note_features(&mut self, peer: PeerId, features: u64) {
        self.features.insert(peer, features);
    }

    pub(super) fn forget_features(&mut self, peer: PeerId) {
        self.features.remove(&peer);
    }

    pub(super) fn handle_pool_message(&mut self, from: PeerId, message: history::Message, now: Instant) {
        match message {
            history::Message::Lines(lines) if !supports(&self.features, from, PLACEHOLDERS) => {
                crossing::receive_from_older(lines, from, &mut self.history, now);
            }
            message => self.history.handle_pool_message(from, message, now),
        }
    }

    /// Sends the messages of the pool and of flow control. `partners` are the members in reach.
    pub(super) fn send_lines(&mut self, partners: &BTreeSet<PeerId>, outbox: &mut Outbox) {
        while let Some(transmit) = self.history.poll_pool_transmit() {
            let knows_placeholders = |peer| supports(&self.features, peer, PLACEHOLDERS);
            crossing::send(transmit, partners, knows_placeholders, &self.history, outbox);
        }
        while let Some((to, message)) = self.history.poll_flow_transmit() {
            let receivers = partners.iter().copied().filter(|peer| supports(&self.features, *peer, FLOW));
            let receivers = receivers.filter(|peer| to == To::All || to == To::One(*peer));
            outbox.multicast(receivers.collect(), Message::Envelope(Envelope::Flow(message)));
        }
    }

    /// Emits the writes, reads and messages of the log. Returns true if there was one to write or to send.
    pub(super) fn flush(&mut self, outbox: &mut Outbox, now: Instant) -> bool {
        self.delivery.stored.review(&self.history, outbox);
        let mut moved = false;
        while let Some(write) = self.history.poll_write() {
            moved = true;
            if self.delivery.has_disk() {
                outbox.push(Output::Write(write));
            } else {
                self.history.handle_written(write.ticket, now);
            }
        }
        while let Some(read) = self.history.log_mut().poll_read() {
            outbox.push(Output::Read(read));
        }
        while let Some(transmit) = self.history.poll_log_transmit() {
            moved = true;
            self.coalescing.push(transmit, now);
        }
        while let Some(mut transmit) = self.coalescing.poll_transmit(now) {
            let is_chained = transmit.to.iter().all(|peer| supports(&self.features, *peer, CHAINED_NAMES));
            let can_wait = |peer| supports(&self.features, peer, FLOW);
            if let Some((to, accept)) = self.history.split_accept(&mut transmit, can_wait, is_chained, now) {
                outbox.multicast(to, Message::Compact(Box::new(accept)));
            }
            let understands = |peer| supports(&self.features, peer, COMPACT_LEARN);
            if let Some((to, lesson)) = self.history.split_lesson(&mut transmit, understands, is_chained, now) {
                outbox.multicast(to, Message::Envelope(Envelope::CompactLearn(Box::new(lesson))));
            }
            outbox.multicast(transmit.to, Message::Log(Box::new(transmit.message)));
        }
        moved
    }

    /// Returns the next moment at which work is due.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.history
            .poll_timeout()
            .earliest(self.delivery.recent().poll_timeout())
            .earliest(self.coalescing.poll_timeout())
    }

    /// Handles the events of the history, and returns the next one that concerns other parts.
    pub(super) fn poll_event(&mut self, peers: &Peers, outbox: &mut Outbox, now: Instant) -> Option<TimelineEvent> {
        if let Some(later) = self.later.take() {
            return Some(TimelineEvent::Decided(later));
        }
        loop {
            match self.history.poll_event()? {
                HistoryEvent::Said(event) => self.delivery.handle_said(event, outbox),
                HistoryEvent::Decided { index, piece, applies, unseen } => {
                    self.activity.note(piece.lines().map_or(0, Batch::bytes), now);
                    self.history.handle_quorum(self.quorum.is_held());
                    let decided = Decided { index, piece, applies, unseen };
                    self.delivery.review(index.number() - 1, &mut self.history, outbox, now);
                    self.delivery.recent_mut().learn(index, decided.last());
                    // Entries from before this peer was a member count as earlier ones, and those after them do not.
                    let mut parts = decided.split_after(self.delivery.recent().last_welcomed());
                    let first = parts.next()?;
                    self.later = parts.next();
                    return Some(TimelineEvent::Decided(first));
                }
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

    fn handle_log_event(
        &mut self,
        event: LogEvent<PeerId>,
        peers: &Peers,
        outbox: &mut Outbox,
        now: Instant,
    ) -> Option<TimelineEvent> {
        match event {
            // The history reports these in an event of its own.
            LogEvent::Decided { .. } => {}
            LogEvent::Undecided { index, entry } => {
                self.delivery.undecide(index, &entry, &mut self.history, outbox, now);
                return Some(TimelineEvent::Undecided(index));
            }
            // The disk had these lines only as a part of the log.
            LogEvent::Dropped(lines) => {
                let applied = self.history.log().applied();
                let waiting = |lines: Batch| lines.numbered(applied.next(lines.session())..u64::MAX);
                let waiting = lines.into_iter().filter_map(waiting);
                waiting.for_each(|lines| self.delivery.keep(lines, outbox));
            }
            // A snapshot replaces single entries. The application gets `Skipped` for the lines that it missed, and no
            // `Confirmed` for those that the snapshot covers.
            LogEvent::Skipped { index, state } => {
                self.missed_through = Some(index);
                self.delivery.stored.forget_applied(self.history.log().applied(), outbox);
                self.delivery.review(index.number(), &mut self.history, outbox, now);
                return Some(TimelineEvent::Skipped { index, state });
            }
            LogEvent::SnapshotDue { index } => return Some(TimelineEvent::SnapshotDue(index)),
            LogEvent::Quorum { held, mut missing } => {
                missing.retain(|voter| *voter != self.history.log().me() && !self.excused.contains(voter));
                self.quorum.note_backlog(self.history.pool());
                self.history.handle_quorum(held);
                self.quorum.handle_news(held, missing, peers, outbox);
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

fn supports(features: &BTreeMap<PeerId, u64>, peer: PeerId, feature: u64) -> bool {
    features.get(&peer).is_some_and(|bits| bits & feature != 0)
}
