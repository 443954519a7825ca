//! The leader's lease: with bounded clock drift, no two members of one history hold it at once.
//!
//! A leader confirms a note with the length of its lease. A majority renews the lease by answering a numbered heartbeat,
//! counted from the sending. A successor is established only after some voter of each such majority has promised it, and
//! that voter renews nothing from then on. So the successor waits for the noted length, unless the lease was released.
//!
//! The application's *guards* of a lease may outlive it by a stopping time, which the note includes. Until they are
//! dropped or that time is over, their member neither releases the lease nor begins another. If they were all
//! dropped, the release says so, and the successor's guards need not wait for the [`MARGIN`].

use std::time::{Duration, Instant};

use history::{Ballot, Regime};
use overlay::PeerId;
use tracing::info;

use super::ledger::Ledger;
use super::rounds::Rounds;
use super::{FOUNDERS_LEASE, Lease, MAX_LEASE, MAX_LONG_LEASE, Outstanding, Record, Renewal};
use crate::service::{Level, MAX_STOPPING};

/// A successor waits longer by one part in this many, since clocks run at different rates.
const DRIFT: u32 = 50;

/// The least pause between two holders, so that a yes of the first has arrived before the second says one.
const MARGIN: Duration = Duration::from_millis(50);

/// The fewest entries between a note and its repetition behind a snapshot.
const REPEAT_AFTER: u64 = 100;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Leasing {
    timeout: Duration,
    /// The longest lease that any member may have at the group's level.
    limit: Duration,
    stopping: Duration,
    /// The name under which this member notes its leases.
    holder: PeerId,
    interval: Duration,
    has_fixed_voters: bool,
    term: Option<Term>,
    /// The last note that a leader has passed on, with its history and the length of its log.
    heard: Option<(Regime<PeerId>, u64, Outstanding)>,
    /// The ballot of the guards that the application has, and the time at which they expire.
    guarded: Option<(Ballot<PeerId>, Instant)>,
    /// The ballot of the first guards that have expired and are still not dropped.
    overdue: Option<Ballot<PeerId>>,
    /// The next time at which the lease begins or ends, or the guards expire.
    changes_at: Option<Instant>,
}

/// The lease under one ballot.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Term {
    ballot: Ballot<PeerId>,
    established: Instant,
    /// The length of the leases that renewals give. It grows only once a note that covers it is confirmed.
    length: Duration,
    /// The earlier leases and the end of the wait for them, once the inherited log is decided.
    earlier: Option<(Outstanding, Instant)>,
    /// This leader's last note, and the length of the log with it. At first, that of the inherited log.
    noted: (Option<Outstanding>, u64),
    /// True from the confirmation of the lease until its release.
    is_confirmed: bool,
    phase: Phase,
    /// True if the lease ends for good when it lapses, so that the next one has a greater fencing token.
    ends_once: bool,
    rounds: Rounds,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Phase {
    Waiting,
    Held,
    Spent,
}

/// What the rest of the member wants of the lease.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wish {
    /// True if it is about to hand over.
    pub(crate) releases: bool,
    pub(crate) has_quorum: bool,
}

/// A change of the log that the lease needs.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    /// Append this note, and then call [`Leasing::handle_noted`].
    Note(Outstanding),
    /// Lead under a greater ballot.
    Resign,
}

impl Leasing {
    pub(crate) fn new(me: PeerId, heartbeat: Duration, timeout: Duration) -> Self {
        let (stopping, has_fixed_voters, term, heard, guarded, overdue, changes_at) = Default::default();
        let (limit, interval) = (MAX_LEASE, heartbeat.min(timeout.min(MAX_LEASE) / 4));
        Self {
            timeout,
            limit,
            stopping,
            holder: me,
            interval,
            has_fixed_voters,
            term,
            heard,
            guarded,
            overdue,
            changes_at,
        }
    }

    /// Takes the rules of a group with fixed voters. Leases belong to a `run` there, because the job of a member that
    /// was killed may still be stopping when that member is back.
    pub(crate) fn fix_voters(&mut self, run: PeerId, stopping: Duration) {
        (self.has_fixed_voters, self.holder, self.stopping) = (true, run, stopping.min(MAX_STOPPING));
    }

    /// Takes the level of the decided entries, before each [`review`](Self::review).
    pub(crate) fn handle_level(&mut self, level: Level) {
        self.limit = if level < Level::TWO { MAX_LEASE } else { MAX_LONG_LEASE };
    }

    pub(crate) fn lease(&self, log: &impl Ledger, now: Instant) -> Option<Lease> {
        self.lease_for_guards(log, now).filter(|_| self.margin_ends().is_some_and(|at| at <= now))
    }

    /// Returns the end of the wait for earlier leases, once that is known.
    pub(crate) fn margin_ends(&self) -> Option<Instant> {
        Some(self.term.as_ref()?.earlier?.1)
    }

    /// Like [`lease`](Self::lease), but without the [`MARGIN`] after a clean release.
    pub(crate) fn lease_for_guards(&self, log: &impl Ledger, now: Instant) -> Option<Lease> {
        let term = self.current(log).filter(|term| term.phase == Phase::Held)?;
        term.rounds.until.filter(|until| now < *until).map(|until| Lease { ballot: term.ballot, until })
    }

    /// Returns true while a note is waiting to be confirmed.
    pub(crate) fn is_noting(&self, log: &impl Ledger) -> bool {
        self.term.as_ref().is_some_and(|term| term.noted.0.is_some() && log.decided() < term.noted.1)
    }

    pub(crate) fn is_guarded(&self) -> bool {
        self.guarded.is_some()
    }

    /// Returns the numbers of the last round and of the last that majorities have answered, if this member leads and has
    /// confirmed all that its predecessors may have.
    pub(crate) fn rounds(&self, log: &impl Ledger) -> Option<(u64, u64)> {
        self.current(log).filter(|term| term.earlier.is_some()).map(|term| (term.rounds.last, term.rounds.carried))
    }

    /// Notes that the application has guards of the lease that it holds, or that it has dropped the last of a ballot.
    pub(crate) fn handle_guards(&mut self, ballot: Ballot<PeerId>, has_any: bool) {
        if !has_any {
            self.guarded.take_if(|(of, _)| *of == ballot);
            self.overdue.take_if(|of| *of == ballot);
        } else if let Some(term) = self.term.as_mut().filter(|term| term.ballot == ballot && term.phase == Phase::Held)
        {
            term.ends_once = true;
            self.guarded = term.rounds.until.map(|until| (ballot, until + self.stopping));
        }
    }

    /// Ends a lease that has run out before its renewal.
    pub(crate) fn handle_lapse(&mut self, now: Instant) {
        if let Some(term) = self.term.as_mut().filter(|term| term.rounds.until <= Some(now)) {
            term.interrupt();
        }
    }

    /// Ends the lease for good, because the application has seen it lapse.
    pub(crate) fn forfeit(&mut self) {
        self.term.iter_mut().for_each(|term| term.phase = Phase::Spent);
    }

    /// Follows the log. `is_fenced` tells whether the leader's ballot is known to be the greatest. A leader that
    /// releases gives up its lease first, and notes that once the guards are gone.
    pub(crate) fn review(
        &mut self,
        record: Record,
        Wish { releases, has_quorum }: Wish,
        is_fenced: impl FnOnce() -> bool,
        log: &impl Ledger,
        now: Instant,
    ) -> Option<Action> {
        let expired = self.guarded.take_if(|(_, expires)| *expires <= now);
        if expired.is_some() {
            info!(stopping = ?self.stopping, "the work has outlasted its lease and its stopping time");
        }
        self.overdue = self.overdue.or(expired.map(|(ballot, _)| ballot));
        self.changes_at = self.guarded.map(|(_, expires)| expires);
        self.follow(record, log, now);
        let term = self.term.as_mut()?;
        let (earlier, begins) = term.earlier?;
        let length = self.timeout.min(self.limit).max(term.length);
        let has_begun = begins <= now || earlier == Outstanding::CLEAN_RELEASE;
        let is_clean = self.has_fixed_voters && has_begun && self.overdue.is_none();
        let own = match releases && self.guarded.is_none() {
            true if is_clean && term.noted.0 != Some(Outstanding::default()) => Outstanding::CLEAN_RELEASE,
            true => Outstanding::default(),
            false => Outstanding { length: length + self.stopping, holder: Some(self.holder) },
        };
        let is_sole = begins <= now || earlier.length.is_zero();
        let wanted = if is_sole { own } else { Outstanding { length: own.length.max(earlier.length), holder: None } };
        let is_noted = term.noted.1 <= log.decided() && term.noted.0 == Some(wanted);
        term.is_confirmed = !releases && (term.is_confirmed || is_noted && is_fenced());
        if is_noted && !releases {
            term.length = length;
        }

        let until = term.rounds.until.filter(|until| now < *until);
        let is_free = self.guarded.is_none_or(|(ballot, _)| ballot == term.ballot);
        let may_hold = term.is_confirmed && has_begun && is_free && (has_quorum || self.has_fixed_voters);
        match until.filter(|_| may_hold && term.phase != Phase::Spent) {
            Some(until) => {
                term.phase = Phase::Held;
                self.guarded.iter_mut().for_each(|(_, expires)| *expires = until + self.stopping);
                self.changes_at = Some(until);
            }
            None => term.interrupt(),
        }
        self.changes_at = self.changes_at.into_iter().chain((now < begins).then_some(begins)).min();
        // A leader that is cut off keeps its ballot, or on its return it would unseat a healthy one.
        if term.phase == Phase::Spent && until.is_some() && !releases && has_quorum {
            return Some(Action::Resign);
        }
        (term.noted.0 != Some(wanted)).then_some(Action::Note(wanted))
    }

    /// Notes the length of the log with the note that [`review`](Self::review) asked for.
    pub(crate) fn handle_noted(&mut self, note: Outstanding, len: u64) {
        self.term.iter_mut().for_each(|term| term.noted = (Some(note), len));
    }

    /// Repeats the note behind a snapshot that has no room for it, so that a member which restarts from that knows it.
    pub(crate) fn handle_snapshot(&mut self, index: u64) {
        if let Some(term) = self.term.as_mut().filter(|term| term.noted.1 + REPEAT_AFTER <= index)
            && !self.has_fixed_voters
        {
            term.noted.0 = None;
        }
    }

    /// Returns true if a term has begun and has had no round yet.
    pub(crate) fn is_new(&self) -> bool {
        self.term.as_ref().is_some_and(|term| term.rounds.last == 0)
    }

    /// Returns true if the next round is due. It usually goes out earlier, with the election's heartbeat.
    pub(crate) fn is_due(&self, now: Instant) -> bool {
        self.renews_at().is_some_and(|at| at <= now)
    }

    /// Begins the next round, and returns the message for the `voters`.
    pub(crate) fn renew(
        &mut self,
        record: Record,
        voters: &[PeerId],
        log: &impl Ledger,
        now: Instant,
    ) -> Option<Renewal> {
        self.handle_lapse(now);
        let Term { ballot, length, rounds, .. } =
            self.term.as_mut().filter(|term| log.established() == Some(term.ballot))?;
        rounds.begin(*length, voters, log, now);
        let noted = if let Record::Noted(note) = record { Some((log.decided(), note)) } else { None };
        Some(Renewal { ballot: *ballot, round: rounds.last, noted })
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.renews_at().into_iter().chain(self.next_change()).min()
    }

    pub(super) fn next_change(&self) -> Option<Instant> {
        self.changes_at
    }

    /// Returns true if this voter grants a renewal.
    pub(crate) fn handle_renewal(&mut self, from: PeerId, renewal: Renewal, log: &impl Ledger) -> bool {
        let grants = log.promised() == Some(renewal.ballot) && renewal.ballot.peer == from;
        if let Some((regime, (decided, note))) =
            log.accepted_under(renewal.ballot).zip(renewal.noted).filter(|_| grants)
        {
            self.heard = Some((regime, decided, note));
        }
        grants
    }

    pub(crate) fn handle_grant(
        &mut self,
        from: PeerId,
        (ballot, round): (Ballot<PeerId>, u64),
        log: &impl Ledger,
        now: Instant,
    ) {
        self.handle_lapse(now);
        if let Some(rounds) = self.rounds_mut(ballot, log).filter(|rounds| round <= rounds.last) {
            rounds.current.insert(from);
            rounds.grant(from, round, log);
        }
    }

    /// Counts a vote of version 0.1.0, which answers no renewal, for the round before the last. That is only a guess.
    pub(crate) fn handle_base_vote(&mut self, from: PeerId, ballot: Ballot<PeerId>, log: &impl Ledger) {
        if let Some(rounds) = self.rounds_mut(ballot, log).filter(|rounds| !rounds.current.contains(&from)) {
            rounds.grant(from, rounds.last.saturating_sub(1), log);
        }
    }

    /// Begins and ends terms with the log's ballot, and works out what a new one inherits.
    fn follow(&mut self, record: Record, log: &impl Ledger, now: Instant) {
        if self.term.as_ref().map(|term| term.ballot) != log.established() {
            self.term = log.established().map(|ballot| Term {
                ballot,
                established: now,
                length: self.timeout.min(MAX_LEASE),
                earlier: None,
                noted: (None, log.accepted_len()),
                is_confirmed: false,
                phase: Phase::Waiting,
                ends_once: self.has_fixed_voters,
                rounds: Rounds::default(),
            });
        }
        let has_inherited =
            self.term.as_ref().is_some_and(|term| term.earlier.is_none() && term.noted.1 <= log.decided());
        if let (Some((earlier, wait)), Some(term)) = (has_inherited.then(|| self.earlier(record, log)), &mut self.term)
        {
            if !earlier.length.is_zero() && !wait.is_zero() {
                info!(?wait, "waiting for an earlier lease to run out");
            }
            term.earlier = Some((earlier, term.established + wait));
            // Only a founder that has never had a second voter knows that no earlier note can still be decided.
            let is_foundation = record == Record::Never && log.has_first_voters();
            term.noted.0 = Some(earlier).filter(|earlier| is_foundation && earlier.holder == Some(self.holder));
        }
    }

    fn renews_at(&self) -> Option<Instant> {
        Some(self.term.as_ref()?.rounds.sent_at? + self.interval * 5 / 4)
    }

    fn current(&self, log: &impl Ledger) -> Option<&Term> {
        self.term.as_ref().filter(|term| log.established() == Some(term.ballot))
    }

    fn rounds_mut(&mut self, ballot: Ballot<PeerId>, log: &impl Ledger) -> Option<&mut Rounds> {
        let is_current = |term: &&mut Term| term.ballot == ballot && log.established() == Some(ballot);
        Some(&mut self.term.as_mut().filter(is_current)?.rounds)
    }

    /// Returns the leases that a new leader inherits, and how long it waits for them.
    fn earlier(&self, record: Record, log: &impl Ledger) -> (Outstanding, Duration) {
        let longest = if self.has_fixed_voters { self.limit + MAX_STOPPING } else { MAX_LEASE };
        let earlier = match (record, self.heard) {
            (Record::Never, _) if self.has_fixed_voters => return Default::default(),
            (Record::Never, _) => {
                let founder = log.regime().filter(|regime| regime.number == 0).map(|regime| regime.by.0);
                Outstanding { length: FOUNDERS_LEASE, holder: founder }
            }
            (Record::Noted(note), _) => note,
            (Record::UnknownThrough(index), Some((regime, decided, note)))
                if Some(regime) == log.regime() && index <= decided =>
            {
                note
            }
            (Record::UnknownThrough(_), _) => Outstanding { length: longest, holder: None },
        };
        let length = earlier.length.min(longest);
        (earlier, if earlier.holder == Some(self.holder) { Duration::ZERO } else { length + length / DRIFT + MARGIN })
    }
}

impl Term {
    fn interrupt(&mut self) {
        if self.phase == Phase::Held {
            self.phase = if self.ends_once { Phase::Spent } else { Phase::Waiting };
        }
    }
}
