//! What a member remembers between inputs while it fetches decided entries that it has missed.
//!
//! The difficulty is when to ask again. If Ben's laptop is on a thin link, an answer can take seconds, and a second
//! request would bring the same entries twice and slow it down further. But an answer may also be lost, or its sender
//! may hang. So there is one fetch at a time, with a deadline that is longer while the log is far behind. `learner`
//! sends the requests and handles the answers.

use std::time::Instant;

use bytes::Bytes;

use crate::HistoryId;
use crate::log::catch_up::sources::Sources;
use crate::log::catch_up::speeds::Speeds;
use crate::log::clock::Clock;
use crate::log::dedup::SessionRow;
use crate::log::entry::Peer;
use crate::log::merge::switch::HistorySwitch;
use crate::log::message::LogMessage;
use crate::log::peers::Peers;

/// How many times longer than usual a log that is far behind waits for a batch. Its link is probably full, and asking
/// again too soon would bring the batch twice.
const TIMEOUTS_WHILE_BEHIND: u32 = 4;

/// The entries under way from other peers.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) struct CatchUp<P> {
    pub(super) fetching: Option<Fetching<P>>,
    /// The time since which the next fetch has been waiting for the disk.
    pub(super) writing_since: Option<Instant>,
    pub(super) switch: Option<HistorySwitch<P>>,
    pub(super) partial: Option<PartialSnapshot<P>>,
    pub(super) sources: Option<Sources<P>>,
    /// Present while this log is far behind.
    pub(super) speeds: Option<Speeds<P>>,
    /// The leader's decided length while this log is far behind, and otherwise 0.
    pub(super) goal: u64,
    /// The leader whose last beat showed that it has a quorum, and that this log has all that it had sent.
    pub(super) in_step_with: Option<P>,
    /// Until then, the leader's sync is expected to end a catch-up.
    pub(super) awaits_sync_until: Option<Instant>,
}

/// The fetch under way; there is one at a time. If no answer comes in time, the log may ask another peer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Fetching<P> {
    pub(super) peer: P,
    /// The index after which the wanted entries begin.
    pub(super) after: u64,
    pub(super) since: Instant,
    /// While this log is far behind: the time since which the peer has sent heartbeats, but no entries.
    pub(super) idle_since: Option<Instant>,
}

/// A snapshot that still lacks rows.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct PartialSnapshot<P> {
    pub(super) peer: P,
    pub(super) history_id: HistoryId<P>,
    pub(super) index: u64,
    pub(super) rows: Vec<SessionRow>,
    pub(super) floor: u64,
    pub(super) state: Bytes,
}

impl<P: Peer> CatchUp<P> {
    pub(crate) fn new() -> Self {
        Self {
            fetching: None,
            writing_since: None,
            switch: None,
            partial: None,
            sources: None,
            speeds: None,
            goal: 0,
            in_step_with: None,
            awaits_sync_until: None,
        }
    }

    pub(crate) fn set_behind(&mut self, is_behind: bool, clock: Clock) {
        if self.is_behind() != is_behind {
            self.speeds = is_behind.then(Speeds::new);
            self.goal = 0;
            self.awaits_sync_until = (!is_behind).then(|| clock.now + clock.timeout);
        }
    }

    pub(crate) fn handle_unreachable(&mut self, peer: P) {
        self.fetching.take_if(|fetching| fetching.peer == peer);
        if let Some(speeds) = &mut self.speeds {
            speeds.forget(peer);
        }
    }

    /// Ends a fetch from `peer`, which has brought entries of this weight. The next fetch may go to another.
    pub(super) fn end_fetch(&mut self, peer: P, weight: usize, clock: Clock) {
        if let Some(fetching) = self.fetching.take_if(|fetching| fetching.peer == peer)
            && let Some(speeds) = &mut self.speeds
        {
            speeds.note(peer, weight, fetching.since, clock);
        }
    }

    /// Recognises a lost answer. Heartbeats queue behind entries, so a run of them alone shows that none is under way.
    pub(crate) fn watch_link(&mut self, from: P, message: &LogMessage<P>, clock: Clock) {
        let is_behind = self.is_behind();
        let Some(fetching) = self.fetching.as_mut().filter(|it| is_behind && it.peer == from) else { return };
        match message {
            LogMessage::Beat(_) if fetching.idle_since.is_some_and(|since| since + clock.timeout <= clock.now) => {
                self.end_fetch(from, 0, clock);
            }
            LogMessage::Beat(_) => _ = fetching.idle_since.get_or_insert(clock.now),
            LogMessage::Accept { .. } | LogMessage::Sync(_) | LogMessage::Learn(_) | LogMessage::Snapshot(_) => {
                fetching.idle_since = None;
            }
            _ => {}
        }
    }

    /// Stops waiting for a suspect peer that has not answered within a heartbeat.
    pub(crate) fn abandon_late_fetch(&mut self, is_suspect: impl Fn(P) -> bool, clock: Clock) {
        if let Some(Fetching { peer, since, .. }) = self.fetching
            && is_suspect(peer)
            && since + clock.heartbeat <= clock.now
        {
            self.end_fetch(peer, 0, clock);
        }
    }

    /// Lets the next fetch go out at once, because it is for other entries than the last.
    pub(super) fn stop_waiting(&mut self) {
        self.fetching = None;
        self.writing_since = None;
    }

    /// Ends a history switch, because another leader is elected.
    pub(crate) fn cancel_switch(&mut self) {
        self.switch = None;
    }

    /// Ends a history switch if it began in another history than `history_id`, the present one.
    pub(crate) fn review(&mut self, history_id: Option<HistoryId<P>>) {
        self.switch.take_if(|switch| switch.origin() != history_id);
    }

    pub(crate) fn seeks_source(&self, decided: u64, now: Instant) -> bool {
        self.sources.as_ref().is_some_and(|sources| sources.is_under_way(decided, now))
    }

    pub(crate) fn is_switching(&self) -> bool {
        self.switch.is_some()
    }

    /// Returns the leader, if it sends this log each new entry.
    pub(crate) fn feeder(&self, peers: &Peers<P>) -> Option<P> {
        self.in_step_with.filter(|leader| peers.leader() == Some(*leader) && peers.members().is_reachable(*leader))
    }

    pub(super) fn is_behind(&self) -> bool {
        self.speeds.is_some()
    }

    /// Returns true if the last fetch went to this peer, and is unanswered.
    pub(super) fn awaits(&self, peer: P) -> bool {
        self.fetching.as_ref().is_some_and(|fetching| fetching.peer == peer)
    }

    /// Returns true if it is too early for another fetch.
    pub(super) fn is_waiting(&self, clock: Clock) -> bool {
        let timeout = if self.is_behind() { clock.timeout * TIMEOUTS_WHILE_BEHIND } else { clock.timeout };
        self.fetching.as_ref().is_some_and(|fetching| clock.now < fetching.since + timeout)
            || self.writing_since.is_some_and(|since| clock.now < since + clock.timeout)
    }
}
