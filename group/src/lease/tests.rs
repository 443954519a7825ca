//! Tests the rules of the lease that need a third leader, a change of mind or a snapshot, which `model.rs` lacks.
//!
//! Host b succeeds a, in a group without fixed voters. It has a real log of which it is the only voter. So it grants
//! its own rounds, and a note is decided exactly when the test lets its disk store it.

use history::{Config, Durable, HistoryId, Log, LogConfig};

use super::*;

const A: PeerId = PeerId::new(Uuid::from_u128(1));
const B: PeerId = PeerId::new(Uuid::from_u128(2));

/// The lease of a is longer than that of b, and shorter than the longest that b may have to assume.
const LEASE_OF_A: Outstanding = Outstanding { length: Duration::from_secs(3), holder: Some(A) };
const LEASE_OF_B: Outstanding = Outstanding { length: Duration::from_secs(1), holder: Some(B) };

const KEEP: Wish = Wish { releases: false, has_quorum: true };
const RELEASE: Wish = Wish { releases: true, has_quorum: true };

#[test]
fn a_leader_that_waits_out_a_longer_lease_passes_it_on_in_its_own_note() {
    let mut b = Host::new();
    b.elect(Record::Noted(LEASE_OF_A));
    assert_eq!(b.review(KEEP), Some(Outstanding { length: LEASE_OF_A.length, holder: None }));
    b.now += b.wait();
    assert_eq!(b.review(KEEP), Some(LEASE_OF_B));
}

#[test]
fn a_leader_that_hands_over_while_it_waits_out_a_lease_does_not_release_that_one() {
    let mut b = Host::new();
    b.elect(Record::Noted(LEASE_OF_A));
    assert_eq!(b.review(RELEASE), Some(Outstanding { length: LEASE_OF_A.length, holder: None }));
    b.now += b.wait();
    assert_eq!(b.review(RELEASE), Some(Outstanding::PLAIN_RELEASE));
}

#[test]
fn after_a_withdrawn_release_the_lease_is_held_only_once_a_new_note_is_decided() {
    let mut b = Host::holding();
    assert_eq!(b.review(RELEASE), Some(Outstanding::PLAIN_RELEASE));
    b.store();

    assert_eq!(b.review(KEEP), Some(LEASE_OF_B));
    assert!(!b.holds_lease(), "the last decided note is the release");
    b.review(KEEP);
    assert!(!b.holds_lease(), "the new note is only appended");
    b.store();
    b.review(KEEP);
    assert!(b.holds_lease());
}

#[test]
fn a_release_is_clean_only_once_the_expired_guards_of_every_lease_are_dropped() {
    let release_after_dropping = |count| {
        let mut b = Host::new();
        b.leasing.fix_voters(B, Duration::ZERO);
        let ballots = [b.outlast_a_lease(), b.outlast_a_lease()];
        for ballot in &ballots[..count] {
            b.leasing.handle_guards_dropped(*ballot);
        }
        b.review(RELEASE)
    };
    assert_eq!(release_after_dropping(1), Some(Outstanding::PLAIN_RELEASE));
    assert_eq!(release_after_dropping(2), Some(Outstanding::CLEAN_RELEASE));
}

#[test]
fn a_heard_note_is_trusted_only_if_it_covers_all_unknown_entries() {
    let wait_after = |unknown| {
        let mut b = Host::new();
        b.hear(ballot_of_a(1), 2);
        b.elect(Record::UnknownThrough(unknown));
        b.wait()
    };
    assert!((LEASE_OF_A.length..MAX_LEASE).contains(&wait_after(2)));
    assert!(wait_after(3) > MAX_LEASE);
}

#[test]
fn a_note_that_was_heard_in_another_history_is_not_trusted() {
    let mut b = Host::new();
    b.hear(ballot_of_a(1), 2);
    b.log = Log::found(B, LogConfig::default(), b.now);
    b.elect(Record::UnknownThrough(1));
    assert!(b.wait() > MAX_LEASE);
}

#[test]
fn a_note_is_not_trusted_from_a_leader_whose_log_was_not_accepted() {
    let mut b = Host::having_promised(ballot_of_a(2));
    b.hear(ballot_of_a(2), 2);
    b.elect(Record::UnknownThrough(2));
    assert!(b.wait() > MAX_LEASE);
}

fn ballot_of_a(round: u64) -> Ballot<PeerId> {
    Ballot { history_id: HistoryId::founded(A), round, peer: A }
}

/// Host b.
struct Host {
    leasing: Leasing,
    log: Log<PeerId>,
    /// What the decided entries said about leases when b was elected.
    record: Record,
    now: Instant,
}

impl Host {
    /// Returns b with the log that it has accepted from a in round 1, in which a has left it the only vote.
    fn new() -> Self {
        Self::having_promised(ballot_of_a(1))
    }

    /// Returns b with that same log, and a promise that may be later.
    fn having_promised(ballot: Ballot<PeerId>) -> Self {
        let now = crate::clock::start();
        let sole_voter = |id| Piece::from(Entry::Config(Config { voters: vec![id], tie_breaker: id, fork: None }));
        let disk = Durable {
            promised: Some(ballot),
            accepted: Some(ballot_of_a(1)),
            decided: 2,
            entries: [sole_voter(A), sole_voter(B)].into_iter().collect(),
            ..Durable::default()
        };
        let log = Log::restore(B, LogConfig::default(), disk, now);
        let leasing = Leasing::new(B, Duration::from_millis(250), LEASE_OF_B.length);
        Self { leasing, log, record: Record::Never, now }
    }

    /// Returns b as the holder of the lease.
    fn holding() -> Self {
        let mut b = Self::new();
        b.take_lease();
        b
    }

    fn take_lease(&mut self) {
        self.elect(Record::Noted(Outstanding::PLAIN_RELEASE));
        self.review(KEEP);
        self.store();
        self.now += self.wait();
        self.leasing.renew(self.record, &[B], &self.log, self.now);
        self.review(KEEP);
        assert!(self.holds_lease());
    }

    /// Has b take the lease under a new ballot, and keep a guard until that has expired. Returns the ballot.
    fn outlast_a_lease(&mut self) -> Ballot<PeerId> {
        self.log.handle_leader(None, self.now);
        self.take_lease();
        let ballot = self.log.established().expect("b leads");
        self.leasing.handle_guards_held(ballot);
        self.now += LEASE_OF_B.length;
        self.review(KEEP);
        ballot
    }

    /// Has b grant a renewal, which reports a's lease as the last note among `decided` entries.
    fn hear(&mut self, ballot: Ballot<PeerId>, decided: u64) {
        let renewal = Renewal { ballot, round: 1, noted: Some((decided, LEASE_OF_A)) };
        assert!(self.leasing.handle_renewal(A, renewal, &self.log));
    }

    /// Establishes b as the leader, and begins its term. It appends no note yet.
    fn elect(&mut self, record: Record) {
        self.record = record;
        self.log.handle_members(&[B], self.now);
        self.log.handle_leader(Some(B), self.now);
        self.store();
        self.leasing.review(record, KEEP, || true, &self.log, self.now);
    }

    /// Reviews the lease. If that asks for a note, appends and returns it.
    fn review(&mut self, wish: Wish) -> Option<Outstanding> {
        let action = self.leasing.review(self.record, wish, || true, &self.log, self.now)?;
        let Action::Note(note) = action else { panic!("b resigns") };
        assert!(self.log.note(NOTE, overlay::encode(&note).unwrap().into()));
        self.leasing.handle_noted(note, self.log.accepted_len());
        Some(note)
    }

    /// Completes all writes, which decides all entries.
    fn store(&mut self) {
        while let Some(write) = self.log.poll_write() {
            self.log.handle_written(write.ticket, self.now);
        }
    }

    /// Returns how long b has yet to wait for earlier leases.
    fn wait(&self) -> Duration {
        self.leasing.margin_ends().expect("its term has begun") - self.now
    }

    fn holds_lease(&self) -> bool {
        self.leasing.lease_for_guards(&self.log, self.now).is_some()
    }
}
