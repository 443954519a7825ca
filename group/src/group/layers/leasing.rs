//! The leader's lease: with bounded clock drift, no two members of one history hold it at once.
//!
//! A leader confirms a note with the length of its lease. A majority renews the lease by answering a numbered heartbeat,
//! counted from the sending. A successor is established only after some voter of each such majority has promised it, and
//! that voter renews nothing from then on. So the successor waits for the noted length, unless the lease was released.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use history::{Ballot, Log, Regime};
use overlay::PeerId;

use crate::envelope::Envelope;
use crate::group::context::Context;
use crate::group::members::Members;
use crate::lease::{FOUNDERS_LEASE, Lease, MAX_LEASE, NOTE, Outstanding, Record, Renewal};
use crate::message::Message;

/// A successor waits longer by one part in this many, since clocks run at different rates.
const DRIFT: u32 = 50;

/// The least pause between two holders, so that a yes of the first has arrived before the second says one.
const MARGIN: Duration = Duration::from_millis(50);

/// The fewest entries between a note and its repetition behind a snapshot.
const REPEAT_AFTER: u64 = 100;

#[derive(Clone, Debug)]
pub(crate) struct Leasing {
    /// This member's lease, as it notes it.
    own: Outstanding,
    interval: Duration,
    term: Option<Term>,
    /// The last note that a leader has passed on, with its history and the length of its log.
    heard: Option<(Option<Regime<PeerId>>, u64, Outstanding)>,
}

/// The lease under one ballot.
#[derive(Clone, Debug)]
struct Term {
    ballot: Ballot<PeerId>,
    established: Instant,
    /// The earlier leases and the end of the wait for them, once the inherited log is decided.
    earlier: Option<(Outstanding, Instant)>,
    /// This leader's last note, and the length of the log with it. At first, that of the inherited log.
    noted: (Option<Outstanding>, u64),
    /// True from the confirmation of the lease until its release.
    is_held: bool,
    rounds: Rounds,
}

/// The renewals of one term.
#[derive(Clone, Debug, Default)]
struct Rounds {
    last: u64,
    /// The latest rounds, each with the end of the lease that it would give.
    open: VecDeque<(u64, Instant)>,
    granted: BTreeMap<PeerId, u64>,
    /// The voters that have answered a renewal, and so are not of version 0.1.0.
    current: BTreeSet<PeerId>,
    sent_at: Option<Instant>,
    until: Option<Instant>,
}

impl Leasing {
    pub(super) fn new(me: PeerId, heartbeat: Duration, timeout: Duration) -> Self {
        let own = Outstanding { length: timeout.min(MAX_LEASE), holder: Some(me) };
        Self { own, interval: heartbeat.min(own.length / 4), term: None, heard: None }
    }

    pub(crate) fn lease(&self, log: &Log<PeerId>, now: Instant) -> Option<Lease> {
        let term = self.term.as_ref().filter(|term| term.is_held && log.established() == Some(term.ballot))?;
        let ((_, begins), until) = term.earlier.zip(term.rounds.until)?;
        (begins..until).contains(&now).then_some(Lease { ballot: term.ballot, until })
    }

    /// Returns true while a note is waiting to be confirmed.
    pub(super) fn is_noting(&self, log: &Log<PeerId>) -> bool {
        self.term.as_ref().is_some_and(|term| term.noted.0.is_some() && log.decided() < term.noted.1)
    }

    /// Follows the log. A leader that `releases` gives up its lease first, and then notes that.
    pub(super) fn review(&mut self, record: Record, releases: bool, members: &Members, cx: &mut Context) {
        let (log, now) = (cx.timeline.history().log(), cx.now.instant);
        if self.term.as_ref().map(|term| term.ballot) != log.established() {
            self.term = log.established().map(|ballot| Term::new(ballot, log.accepted_len(), now));
            self.renew(record, members, cx);
        }
        let log = cx.timeline.history().log();
        let has_inherited =
            self.term.as_ref().is_some_and(|term| term.earlier.is_none() && term.noted.1 <= log.decided());
        let inherited = has_inherited.then(|| self.earlier(record, log));
        let Some(term) = &mut self.term else { return };
        let is_confirmed = term.noted.1 <= log.decided();
        if let Some((earlier, wait)) = inherited {
            term.earlier = Some((earlier, term.established + wait));
            // Only a founder that has never had a second voter knows that no earlier note can still be decided.
            let is_foundation = record == Record::Never && log.config().is_some_and(|(index, _)| index == 1);
            term.noted.0 = Some(earlier).filter(|earlier| is_foundation && earlier.holder == self.own.holder);
        }
        let Some((earlier, begins)) = term.earlier else { return };
        let own = if releases { Outstanding::default() } else { self.own };
        let is_sole = begins <= now || earlier.length.is_zero();
        let wanted = if is_sole { own } else { Outstanding { length: own.length.max(earlier.length), holder: None } };
        let is_ready =
            || is_confirmed && term.noted.0 == Some(wanted) && cx.timeline.fence(members.meets_strangers()).is_some();
        term.is_held = !releases && (term.is_held || is_ready());
        if term.noted.0 != Some(wanted) {
            let body = overlay::encode(&wanted).expect("a length and an id fit a message");
            let index = log.accepted_len() + 1;
            if cx.timeline.history_mut().note(NOTE, body.into(), now) {
                term.noted = (Some(wanted), index);
            }
        }
    }

    /// Repeats the note behind a snapshot, so that a member which restarts from that knows it.
    pub(crate) fn handle_snapshot(&mut self, index: u64) {
        if let Some(term) = self.term.as_mut().filter(|term| term.noted.1 + REPEAT_AFTER <= index) {
            term.noted.0 = None;
        }
    }

    /// Sends the next round. It goes out with the election's heartbeat, unless those are too rare.
    pub(super) fn renew(&mut self, record: Record, members: &Members, cx: &mut Context) {
        let Some(Term { ballot, rounds, .. }) = &mut self.term else { return };
        let (log, now) = (cx.timeline.history().log(), cx.now.instant);
        let mut voters = log.voters();
        (rounds.last, rounds.sent_at) = (rounds.last + 1, Some(now));
        rounds.open.retain(|(_, until)| now < *until);
        rounds.open.push_back((rounds.last, now + self.own.length));
        rounds.granted.retain(|peer, _| voters.contains(peer));
        rounds.current.retain(|peer| voters.contains(peer));
        rounds.grant(log.me(), rounds.last, log);
        voters.retain(|voter| members.peers().reaches(*voter));
        let noted = if let Record::Noted(note) = record { Some((log.decided(), note)) } else { None };
        let renewal = Renewal { ballot: *ballot, round: rounds.last, noted };
        cx.outbox.multicast(voters, Message::Envelope(Envelope::Renewal(renewal)));
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        Some(self.term.as_ref()?.rounds.sent_at? + self.interval * 5 / 4)
    }

    pub(super) fn handle_renewal(&mut self, from: PeerId, renewal: Renewal, cx: &mut Context) {
        let (Renewal { ballot, round, noted }, log) = (renewal, cx.timeline.history().log());
        if log.promised() == Some(ballot) && ballot.peer == from {
            if let Some((decided, note)) = noted.filter(|_| log.accepted() == Some(ballot)) {
                self.heard = Some((log.accepted_regime(), decided, note));
            }
            cx.outbox.send(from, Message::Envelope(Envelope::Grant(ballot, round)));
        }
    }

    pub(super) fn handle_grant(&mut self, from: PeerId, ballot: Ballot<PeerId>, round: u64, log: &Log<PeerId>) {
        if let Some(rounds) = self.rounds(ballot, log).filter(|rounds| round <= rounds.last) {
            rounds.current.insert(from);
            rounds.grant(from, round, log);
        }
    }

    /// Counts a vote of version 0.1.0, which answers no renewal, for the round before the last. That is only a guess.
    pub(super) fn handle_base_vote(&mut self, from: PeerId, ballot: Ballot<PeerId>, log: &Log<PeerId>) {
        if let Some(rounds) = self.rounds(ballot, log).filter(|rounds| !rounds.current.contains(&from)) {
            rounds.grant(from, rounds.last - 1, log);
        }
    }

    fn rounds(&mut self, ballot: Ballot<PeerId>, log: &Log<PeerId>) -> Option<&mut Rounds> {
        let is_current = |term: &&mut Term| term.ballot == ballot && log.established() == Some(ballot);
        Some(&mut self.term.as_mut().filter(is_current)?.rounds)
    }

    /// Returns the leases that a new leader inherits, and how long it waits for them.
    fn earlier(&self, record: Record, log: &Log<PeerId>) -> (Outstanding, Duration) {
        let earlier = match (record, self.heard) {
            (Record::Never, _) => {
                let founder = log.regime().filter(|regime| regime.number == 0).map(|regime| regime.by.0);
                Outstanding { length: FOUNDERS_LEASE, holder: founder }
            }
            (Record::Noted(note), _) => note,
            (Record::UnknownThrough(index), Some((regime, decided, note)))
                if regime == log.regime() && index <= decided =>
            {
                note
            }
            (Record::UnknownThrough(_), _) => Outstanding { length: MAX_LEASE, holder: None },
        };
        let length = earlier.length.min(MAX_LEASE);
        (earlier, if earlier.holder == self.own.holder { Duration::ZERO } else { length + length / DRIFT + MARGIN })
    }
}

impl Term {
    fn new(ballot: Ballot<PeerId>, inherited: u64, established: Instant) -> Self {
        Self { ballot, established, earlier: None, noted: (None, inherited), is_held: false, rounds: Rounds::default() }
    }
}

impl Rounds {
    /// Counts a voter's answer, and extends the lease by the latest round that has its majorities.
    fn grant(&mut self, voter: PeerId, round: u64, log: &Log<PeerId>) {
        let granted = self.granted.entry(voter).or_default();
        *granted = round.max(*granted);
        let mut later = self.open.iter().rev().take_while(|(_, until)| self.until < Some(*until));
        let carried = later.find(|(round, _)| log.has_majorities(|voter| self.granted.get(&voter) >= Some(round)));
        self.until = self.until.max(carried.map(|(_, until)| *until));
    }
}
