//! Decides when a leader holds the lease, under which alone it may work, so that no two members ever hold it at once.
//!
//! Suppose that host a leads and runs a job, and is then cut off. Hosts b and c elect b, but cannot tell a to stop. So
//! a may work only while a majority keeps renewing its lease, and b waits until that lease must have run out:
//!
//! 1. Before a takes the lease, it appends a note with the lease's length to the Paxos log, and waits until that is
//!    decided. Every later leader of this history inherits the note.
//! 2. Host a sends numbered heartbeats, the *rounds*. A voter *grants* a round only if a's ballot is still the greatest
//!    that it has promised. A round that a majority grants renews the lease, counted from the time of its sending.
//! 3. Host b is *established* as the log's leader once a majority has promised its greater ballot. Any two majorities
//!    share a voter, so no round that a sends from then on can succeed.
//! 4. Host b therefore waits for the noted length, counted from its establishment, plus [`DRIFT`] and [`MARGIN`].
//!
//! The hosts never compare their clocks. The argument needs only that these run at nearly the same rate. The ballot is
//! also the lease's fencing token, by which a database can refuse a late write from an earlier holder.
//!
//! The group's founder begins the log's first history. Each takeover, in which a person decides to go on without lost
//! voters, begins another. Some rules differ if the group was founded with a fixed number of voters.
//!
//! # Guards
//!
//! The application holds *guards* while it works. A job cannot stop in an instant, so guards may outlive their lease by
//! a *stopping time*, which the noted length includes. After that they have *expired*, and nobody waits for them.
//! The exception is work that the member is known not to be permitted to kill. That counts as a guard until it ends.
//!
//! # Releases
//!
//! In an orderly handover, a spares b the wait by a release, which is a note of length zero. That is safe because
//! [`Leasing::review`] keeps four rules:
//!
//! - Host a stops holding the lease before it appends the release.
//! - It appends the release only once its guards are dropped or have expired.
//! - If it is still waiting for an earlier leader's lease, its note passes that lease on instead of releasing it.
//! - If it changes its mind, it holds the lease again only after a new note with the full length is decided.
//!
//! So whenever the last decided note is a release, nobody is entitled to work. If the release is lost, b inherits the
//! note before it, and merely waits longer. After a *plain* release, b still waits for the [`MARGIN`]. A *clean* one
//! also says that every guard was really dropped, and lets b's work begin at once.
//!
//! `model.rs` puts this code under a model checker. `docs/decisions/019-the-leaders-answer.md` has the alternatives.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use history::{Ballot, Earliest as _, HistoryId};
use overlay::PeerId;
use tracing::info;

use super::ledger::Ledger;
use super::rounds::Rounds;
use super::{FOUNDERS_LEASE, Lease, MAX_LEASE, MAX_LONG_LEASE, Outstanding, Record, Renewal};
use crate::service::{Level, MAX_STOPPING};

/// A successor waits longer by one part in this many, which is 2 %, because its clock may run faster than the holder's.
const DRIFT: u32 = 50;

/// The least pause between two holders. A load balancer asks each member whether it leads, and the last "yes" of the
/// old holder should have arrived before the new one sends its first.
const MARGIN: Duration = Duration::from_millis(50);

/// The fewest entries between a note and its repetition after a snapshot. It keeps repetitions rare even if snapshots
/// are frequent.
const REPEAT_AFTER: u64 = 100;

/// One member's part in the lease, both as a leader and as a voter.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Leasing {
    /// The configured timeout, which is the length of this member's leases unless it exceeds the `limit`.
    timeout: Duration,
    /// The longest lease that any member may have at the group's level, which is the version of the group's rules.
    limit: Duration,
    /// How long this member's guards may outlive their lease.
    stopping: Duration,
    /// The id under which this member notes its leases.
    holder: PeerId,
    /// The usual time between two rounds.
    interval: Duration,
    has_fixed_voters: bool,
    /// Present while this member is the established leader.
    term: Option<Term>,
    heard: Option<HeardNote>,
    /// The application's guards, until they are dropped or expire. They may belong to an earlier term.
    guards: Option<Guards>,
    /// The ballots of the guards that have expired and are still not dropped.
    overdue: BTreeSet<Ballot<PeerId>>,
    /// True while work runs that the application cannot kill, so that the expiry of its guards proves nothing.
    has_unkillable_work: bool,
    /// The next time at which the lease begins or ends, or the guards expire.
    changes_at: Option<Instant>,
}

/// The time for which this member leads under one ballot.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Term {
    ballot: Ballot<PeerId>,
    established_at: Instant,
    /// The length of the lease that a round gives. It grows only once a note that covers it is decided.
    length: Duration,
    /// `None` until all entries that this leader has taken over from its predecessors are decided.
    inherited: Option<Inherited>,
    last_note: LastNote,
    /// True once a decided note covers this leader's lease, and until the leader begins to release that.
    is_confirmed: bool,
    phase: Phase,
    /// True if an interrupted lease cannot resume under this ballot, so that the next one has a greater fencing token.
    ends_for_good: bool,
    rounds: Rounds,
}

/// The leases of earlier leaders that may still be running when a term begins.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Inherited {
    leases: Outstanding,
    /// The time at which they have surely ended, and the margin has passed.
    wait_until: Instant,
}

/// The last note that this leader has appended in its term.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct LastNote {
    /// `None` if it has yet to append one, or must repeat it.
    note: Option<Outstanding>,
    /// The length of the log with that note. Before the first note, it is the length of the inherited log.
    log_len: u64,
}

/// The last decided note, as a leader's renewal has reported it to this voter.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct HeardNote {
    /// The id of that leader's history.
    history_id: HistoryId<PeerId>,
    /// The length of that leader's decided log.
    decided: u64,
    note: Outstanding,
}

/// The guards that the application has of one lease.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Guards {
    ballot: Ballot<PeerId>,
    /// The end of the lease plus the stopping time.
    expire_at: Instant,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Phase {
    /// The lease is not held, but may be later in this term.
    Waiting,
    Held,
    /// The lease has ended for good. The next one needs a greater ballot.
    Spent,
}

/// What the rest of the member wants of the lease, and knows about the group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wish {
    /// True if the member wants to be rid of the lease, because it hands over, leaves or may not work.
    pub(crate) releases: bool,
    /// True if enough voters are in reach to decide entries.
    pub(crate) has_quorum: bool,
}

/// How far a leader is with its rounds of renewal.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RoundNumbers {
    /// The number of the last round that was begun.
    pub(crate) last: u64,
    /// The number of the last round that a majority has granted.
    pub(crate) granted: u64,
}

/// A change of the log that the lease needs.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    /// Append this note, and then call [`Leasing::handle_noted`].
    Note(Outstanding),
    /// Give up the ballot. A member that is still elected then prepares a greater one.
    Resign,
}

impl Leasing {
    pub(crate) fn new(me: PeerId, heartbeat: Duration, timeout: Duration) -> Self {
        Self {
            timeout,
            limit: MAX_LEASE,
            stopping: Duration::ZERO,
            holder: me,
            // Several rounds fit into the shortest lease that this member takes, so one lost round does not end it.
            interval: heartbeat.min(timeout.min(MAX_LEASE) / 4),
            has_fixed_voters: false,
            term: None,
            heard: None,
            guards: None,
            overdue: BTreeSet::new(),
            has_unkillable_work: false,
            changes_at: None,
        }
    }

    /// Switches to the rules of a group with fixed voters. `run` identifies this process of the member.
    pub(crate) fn fix_voters(&mut self, run: PeerId, stopping: Duration) {
        self.has_fixed_voters = true;
        // A holder does not wait for its own lease. But the job of a member that was killed may still be stopping when
        // that member is back, so each process must count as a different holder.
        self.holder = run;
        self.stopping = stopping.min(MAX_STOPPING);
    }

    /// Takes the level of the decided entries. Call it before each [`review`](Self::review).
    pub(crate) fn handle_level(&mut self, level: Level) {
        self.limit = if level < Level::TWO { MAX_LEASE } else { MAX_LONG_LEASE };
    }

    /// Returns the lease if this member may tell others that it holds it. That always waits for the [`MARGIN`].
    pub(crate) fn lease(&self, log: &impl Ledger, now: Instant) -> Option<Lease> {
        let lease = self.lease_for_guards(log, now)?;
        if self.margin_ends()? <= now { Some(lease) } else { None }
    }

    /// Returns the end of the wait for earlier leases, once that is known.
    pub(crate) fn margin_ends(&self) -> Option<Instant> {
        let inherited = self.term.as_ref()?.inherited?;
        Some(inherited.wait_until)
    }

    /// Returns the lease if this member may work. After a clean release, that does not wait for the [`MARGIN`].
    pub(crate) fn lease_for_guards(&self, log: &impl Ledger, now: Instant) -> Option<Lease> {
        // The phase dates from the last review, and the ballot or the time may have run out since.
        let term = self.current_term(log).filter(|term| term.phase == Phase::Held)?;
        let until = term.renewed_until(now)?;
        Some(Lease { ballot: term.ballot, until })
    }

    /// Returns true while this leader's last note is not decided.
    pub(crate) fn is_noting(&self, log: &impl Ledger) -> bool {
        let Some(term) = &self.term else { return false };
        term.last_note.note.is_some() && log.decided() < term.last_note.log_len
    }

    /// Returns true while the application has guards that have not expired, or work that it cannot kill.
    pub(crate) fn is_guarded(&self) -> bool {
        self.guards.is_some() || self.has_unkillable_work
    }

    /// Returns the number of the last round, and that of the last one which a majority has granted. It is `None` unless
    /// this member leads, and has decided all that its predecessors may have. Linearizable reads rely on that.
    pub(crate) fn rounds(&self, log: &impl Ledger) -> Option<RoundNumbers> {
        let term = self.current_term(log).filter(|term| term.inherited.is_some())?;
        Some(RoundNumbers { last: term.rounds.last, granted: term.rounds.carried })
    }

    /// Records that the application has dropped its last guard of the lease with this ballot.
    pub(crate) fn handle_guards_dropped(&mut self, ballot: Ballot<PeerId>) {
        self.guards.take_if(|guards| guards.ballot == ballot);
        self.overdue.remove(&ballot);
    }

    /// Records that the application has guards of the lease with this ballot.
    pub(crate) fn handle_guards_held(&mut self, ballot: Ballot<PeerId>) {
        if let Some(term) = &mut self.term
            && term.ballot == ballot
            && term.phase == Phase::Held
        {
            // Work has begun under this fencing token. If it is interrupted, the next work must have a greater one.
            term.ends_for_good = true;
            self.guards = term.rounds.until.map(|until| Guards { ballot, expire_at: until + self.stopping });
        }
    }

    /// Records whether work runs that the application cannot kill.
    pub(crate) fn handle_unkillable_work(&mut self, has_any: bool) {
        self.has_unkillable_work = has_any;
    }

    /// Ends a lease that has run out. This must precede each renewal, which would otherwise hide the gap.
    pub(crate) fn handle_lapse(&mut self, now: Instant) {
        if let Some(term) = &mut self.term
            && term.renewed_until(now).is_none()
        {
            term.interrupt();
        }
    }

    /// Ends the lease for good, because the application has seen it lapse.
    pub(crate) fn forfeit(&mut self) {
        if let Some(term) = &mut self.term {
            term.phase = Phase::Spent;
        }
    }

    /// Takes, keeps or gives up the lease, and returns the change of the log that this needs.
    ///
    /// `record` is what the decided log says about leases. `is_fenced` tells whether the leader's ballot exceeds all
    /// that the members in reach have seen, so that it can serve as a fencing token.
    pub(crate) fn review(
        &mut self,
        record: Record,
        wish: Wish,
        is_fenced: impl FnOnce() -> bool,
        log: &impl Ledger,
        now: Instant,
    ) -> Option<Action> {
        self.expire_guards(now);
        self.follow_ballot(log, now);
        self.inherit(record, log);
        let term = self.term.as_ref()?;
        let inherited = term.inherited?;

        // The length never shrinks within a term, because rounds of the present length may already be granted.
        let length = self.timeout.min(self.limit).max(term.length);
        // While guards remain, the job may be running, and a release would let the successor start a second one.
        let own = if wish.releases && !self.is_guarded() {
            self.release_note(term.last_note, inherited, now)
        } else {
            Outstanding { length: length + self.stopping, holder: Some(self.holder) }
        };
        let wanted = inherited.combined_with(own, now);

        let term = self.term.as_mut()?;
        let is_appended = term.last_note.note == Some(wanted);
        if wish.releases {
            // This ends the lease below, before the caller can append the release. It also means that the lease cannot
            // resume on the strength of the old note, which a release may have replaced.
            term.is_confirmed = false;
        } else if is_appended && term.last_note.log_len <= log.decided() {
            // Only a decided note is sure to reach every successor, so only then may the lease begin or grow longer.
            term.is_confirmed = term.is_confirmed || is_fenced();
            term.length = length;
        }

        // A member that is elected again does not wait for its own lease, so it must wait for its own old job here.
        let has_older_guards = self.guards.is_some_and(|guards| guards.ballot != term.ballot);
        let may_hold = term.is_confirmed
            && term.phase != Phase::Spent
            && inherited.lets_work_begin(now)
            && !has_older_guards
            // With fixed voters, a lease that was granted runs to its end even if the voters go out of reach.
            && (wish.has_quorum || self.has_fixed_voters);
        let renewed_until = term.renewed_until(now);
        if may_hold && let Some(until) = renewed_until {
            term.phase = Phase::Held;
            if let Some(guards) = &mut self.guards {
                guards.expire_at = until + self.stopping;
            }
            self.changes_at = Some(until);
        } else {
            term.interrupt();
        }
        if now < inherited.wait_until {
            self.changes_at = self.changes_at.earliest(Some(inherited.wait_until));
        }

        // A spent lease needs a greater ballot, but only once a majority answers again. A leader that is cut off keeps
        // its ballot, or on its return it would unseat a healthy successor.
        if term.phase == Phase::Spent && renewed_until.is_some() && !wish.releases && wish.has_quorum {
            return Some(Action::Resign);
        }
        if is_appended { None } else { Some(Action::Note(wanted)) }
    }

    /// Records that the note which [`review`](Self::review) asked for is appended, and the log's length with it.
    pub(crate) fn handle_noted(&mut self, note: Outstanding, log_len: u64) {
        if let Some(term) = &mut self.term {
            term.last_note = LastNote { note: Some(note), log_len };
        }
    }

    /// Has the note repeated after a snapshot at `index`. Without fixed voters a snapshot has no room for it, so a
    /// member that restarts from there would have to assume the longest lease.
    pub(crate) fn handle_snapshot(&mut self, index: u64) {
        if let Some(term) = &mut self.term
            && term.last_note.log_len + REPEAT_AFTER <= index
            && !self.has_fixed_voters
        {
            term.last_note.note = None;
        }
    }

    /// Returns true if a term has begun and has had no round yet.
    pub(crate) fn is_new(&self) -> bool {
        self.term.as_ref().is_some_and(|term| term.rounds.last == 0)
    }

    /// Returns the ballot under which this member led the log at the last review, if it did.
    pub(crate) fn ballot(&self) -> Option<Ballot<PeerId>> {
        self.term.as_ref().map(|term| term.ballot)
    }

    /// Returns true if the next round is due. It usually goes out earlier, with the election's heartbeat.
    pub(crate) fn is_due(&self, now: Instant) -> bool {
        self.renews_at().is_some_and(|at| at <= now)
    }

    /// Begins the next round if this member leads, and returns the message for the `voters`.
    pub(crate) fn renew(
        &mut self,
        record: Record,
        voters: &[PeerId],
        log: &impl Ledger,
        now: Instant,
    ) -> Option<Renewal> {
        self.handle_lapse(now);
        let term = self.term.as_mut().filter(|term| term.is_current(log))?;
        term.rounds.begin(term.length, voters, log, now);
        let noted = if let Record::Noted(note) = record { Some((log.decided(), note)) } else { None };
        Some(Renewal { ballot: term.ballot, round: term.rounds.last, noted })
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.renews_at().earliest(self.next_change())
    }

    /// Returns the next time at which the lease begins or ends, or the guards expire.
    pub(super) fn next_change(&self) -> Option<Instant> {
        self.changes_at
    }

    /// Takes a leader's renewal, and returns true if this voter grants it.
    pub(crate) fn handle_renewal(&mut self, from: PeerId, renewal: Renewal, log: &impl Ledger) -> bool {
        // A voter that has promised a successor must not extend the old lease, for the successor's wait may have begun.
        if log.promised() != Some(renewal.ballot) || renewal.ballot.peer != from {
            return false;
        }
        // The renewal does not name its history. This voter knows it only if it has accepted that leader's log.
        if let Some(history_id) = log.accepted_under(renewal.ballot)
            && let Some((decided, note)) = renewal.noted
        {
            self.heard = Some(HeardNote { history_id, decided, note });
        }
        true
    }

    /// Counts a voter's grant of a round.
    pub(crate) fn handle_grant(
        &mut self,
        from: PeerId,
        ballot: Ballot<PeerId>,
        round: u64,
        log: &impl Ledger,
        now: Instant,
    ) {
        self.handle_lapse(now);
        // A grant counts for all rounds up to its own, so one with too high a number would grant rounds in advance.
        if let Some(rounds) = self.rounds_under(ballot, log)
            && round <= rounds.last
        {
            rounds.grant(from, round, log);
        }
    }

    /// Stops waiting for guards whose stopping time is over. A successor would not wait for them any longer either.
    fn expire_guards(&mut self, now: Instant) {
        let expired = self.guards.take_if(|guards| guards.expire_at <= now);
        if let Some(guards) = expired {
            info!(stopping = ?self.stopping, "the work has outlasted its lease and its stopping time");
            self.overdue.insert(guards.ballot);
        }
        self.changes_at = self.guards.map(|guards| guards.expire_at);
    }

    /// Begins a term when this member is established under another ballot, and ends it when the member stops leading.
    fn follow_ballot(&mut self, log: &impl Ledger, now: Instant) {
        if self.ballot() == log.established() {
            return;
        }
        self.term = log.established().map(|ballot| Term {
            ballot,
            established_at: now,
            // Rounds begin before the first note is decided. That note will cover this length at any level.
            length: self.timeout.min(MAX_LEASE),
            inherited: None,
            last_note: LastNote { note: None, log_len: log.accepted_len() },
            is_confirmed: false,
            phase: Phase::Waiting,
            ends_for_good: self.has_fixed_voters,
            rounds: Rounds::default(),
        });
    }

    /// Works out, once in a term, how long this leader must wait for its predecessors.
    fn inherit(&mut self, record: Record, log: &impl Ledger) {
        let Some(term) = &self.term else { return };
        // The `record` covers only decided entries, and the predecessor's note may be among the undecided ones.
        if term.inherited.is_some() || log.decided() < term.last_note.log_len {
            return;
        }
        let earlier = self.earlier_leases(record, log);
        // The very first holder has nobody to wait for, not even by the margin.
        let wait = earlier.map_or(Duration::ZERO, |leases| self.wait_for(leases));
        let leases = earlier.unwrap_or(Outstanding::PLAIN_RELEASE);
        if !leases.length.is_zero() && !wait.is_zero() {
            info!(?wait, "waiting for an earlier lease to run out");
        }

        let Some(term) = &mut self.term else { return };
        term.inherited = Some(Inherited { leases, wait_until: term.established_at + wait });
        // A leader normally appends its own note even if the inherited one says the same. Only a founder that has never
        // had a second voter knows that no earlier note can still be decided, and may rely on its implied lease.
        let is_foundation = record == Record::Never && log.has_first_voters();
        if is_foundation && leases.holder == Some(self.holder) {
            term.last_note.note = Some(leases);
        }
    }

    /// Returns the last note of the earlier leaders, or what must be assumed in its place. It is `None` if nobody can
    /// ever have held a lease.
    fn earlier_leases(&self, record: Record, log: &impl Ledger) -> Option<Outstanding> {
        match record {
            Record::Noted(note) => Some(note),
            // With fixed voters, even the first leader appends a note before it takes the lease.
            Record::Never if self.has_fixed_voters => None,
            Record::Never => {
                // The id of a history names its founder, unless a takeover has begun that history.
                let founder =
                    log.history_id().filter(|history_id| history_id.number == 0).map(|history_id| history_id.by.0);
                Some(Outstanding { length: FOUNDERS_LEASE, holder: founder })
            }
            Record::UnknownThrough(index) => match self.heard {
                // A leader of this same history has reported the last note of all the entries that are unknown here.
                Some(heard) if Some(heard.history_id) == log.history_id() && index <= heard.decided => Some(heard.note),
                _ => Some(Outstanding { length: self.longest_note(), holder: None }),
            },
        }
    }

    /// Returns how long after its establishment this leader must wait for earlier leases.
    fn wait_for(&self, leases: Outstanding) -> Duration {
        if leases.holder == Some(self.holder) {
            return Duration::ZERO;
        }
        let length = leases.length.min(self.longest_note());
        length + length / DRIFT + MARGIN
    }

    /// Returns the greatest length that any member of this group can have noted.
    fn longest_note(&self) -> Duration {
        if self.has_fixed_voters { self.limit + MAX_STOPPING } else { MAX_LEASE }
    }

    /// Chooses between a clean release and a plain one, for a leader whose guards are dropped or have expired.
    ///
    /// A plain release is always right then. A clean one lets the successor's work skip the [`MARGIN`], so it must be
    /// certain that all earlier work has stopped.
    fn release_note(&self, last_note: LastNote, inherited: Inherited, now: Instant) -> Outstanding {
        // A plain release is not replaced once it is appended. That would save at most the margin, and cost another
        // entry, for which a handover would have to wait.
        if last_note.note == Some(Outstanding::PLAIN_RELEASE) {
            return Outstanding::PLAIN_RELEASE;
        }
        // Guards that have merely expired prove nothing: their job may be in the middle of being killed.
        let has_own_work_stopped = self.overdue.is_empty();
        // This leader cannot spare its successor a margin that it still owes its own predecessor.
        let has_earlier_work_stopped = inherited.lets_work_begin(now);
        // Without fixed voters, a member that has restarted does not wait for its earlier process, whose guards it does
        // not know. So it cannot speak for them.
        if self.has_fixed_voters && has_own_work_stopped && has_earlier_work_stopped {
            Outstanding::CLEAN_RELEASE
        } else {
            Outstanding::PLAIN_RELEASE
        }
    }

    /// Returns the deadline for the next round. It is a quarter of an interval late, so that the election's heartbeat
    /// normally comes first and takes the round along.
    fn renews_at(&self) -> Option<Instant> {
        let sent_at = self.term.as_ref()?.rounds.sent_at?;
        Some(sent_at + self.interval * 5 / 4)
    }

    fn current_term(&self, log: &impl Ledger) -> Option<&Term> {
        self.term.as_ref().filter(|term| term.is_current(log))
    }

    /// Returns the rounds of a ballot, if this member still leads under it. Each term numbers its rounds anew, so a
    /// late answer from an earlier term must not count.
    fn rounds_under(&mut self, ballot: Ballot<PeerId>, log: &impl Ledger) -> Option<&mut Rounds> {
        let term = self.term.as_mut().filter(|term| term.ballot == ballot && term.is_current(log))?;
        Some(&mut term.rounds)
    }
}

impl Term {
    fn is_current(&self, log: &impl Ledger) -> bool {
        log.established() == Some(self.ballot)
    }

    /// Returns the time up to which the voters have renewed the lease, unless that has passed.
    fn renewed_until(&self, now: Instant) -> Option<Instant> {
        self.rounds.until.filter(|until| now < *until)
    }

    /// Stops holding the lease.
    fn interrupt(&mut self) {
        if self.phase == Phase::Held {
            self.phase = if self.ends_for_good { Phase::Spent } else { Phase::Waiting };
        }
    }
}

impl Inherited {
    /// Returns true once the work of all earlier leaders has stopped.
    fn lets_work_begin(self, now: Instant) -> bool {
        self.wait_until <= now || self.leases == Outstanding::CLEAN_RELEASE
    }

    /// Returns the note that covers both a leader's `own` lease or release, and the inherited leases that may still
    /// run.
    ///
    /// Each note replaces the one before. Suppose that b is waiting out a's lease of 60 s, notes only its own of 1 s or
    /// a release, and then dies. Its successor c would begin while a is still working.
    fn combined_with(self, own: Outstanding, now: Instant) -> Outstanding {
        if self.wait_until <= now || self.leases.length.is_zero() {
            return own;
        }
        // No holder is named, or this leader would skip the wait for the others if it were elected again.
        Outstanding { length: own.length.max(self.leases.length), holder: None }
    }
}
