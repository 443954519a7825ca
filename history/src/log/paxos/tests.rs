//! Tests which promises and acknowledgements a leader counts, and when a voter sends more of its promise.
//!
//! Logs are written as [letters](crate::log::letters). Peer 0 leads or prepares, and peer 1 answers it. The two are a
//! quorum of the three voters.

use std::ops::Range;

use bytes::Bytes;

use super::prepare::Preparing;
use crate::log::clock::Clock;
use crate::log::letters::{ballot, entries, replica};
use crate::log::merge::takeover::Attempt;
use crate::log::replica::Disclosure;
use crate::{Ballot, Durable, Log, LogConfig, LogMessage, Promise};

#[test]
fn a_promise_of_a_log_that_was_accepted_under_the_ballot_being_prepared_is_refused() {
    let own = replica(1, "C", "C");
    let mut preparing = preparing();
    assert!(!preparing.take(1, piece(9, "Cab", 1..3), &own));
    assert!(!preparing.has_promise_of(1));
    assert!(preparing.take(1, piece(8, "Cab", 1..3), &own));
}

#[test]
fn a_promise_of_a_greater_log_is_refused_if_it_begins_beyond_the_leaders() {
    let own = replica(1, "C", "C");
    let mut preparing = preparing();
    assert!(!preparing.take(1, piece(2, "Cab", 2..3), &own));
    assert!(!preparing.has_promise_of(1));
    assert!(preparing.take(1, piece(2, "Cab", 1..3), &own));
}

#[test]
fn a_repeated_or_early_piece_is_not_joined_to_a_promise() {
    let own = replica(1, "C", "C");
    let mut preparing = preparing();
    // The first piece comes twice, and the third overtakes the second.
    for span in [1..2, 1..2, 3..4, 2..3] {
        preparing.take(1, piece(2, "Cabc", span), &own);
    }
    assert_eq!(preparing.into_promises()[&1].entries, entries("ab"));
}

#[test]
fn a_voter_sends_no_more_of_its_promise_after_a_sync_or_a_later_promise() {
    let sends_more = |promised, accepted| {
        let mut voter = restored(1, promised, accepted, "Cab");
        receive(&mut voter, 0, LogMessage::More { ballot: ballot(9).unwrap(), from: 2 });
        store(&mut voter);
        std::iter::from_fn(|| voter.poll_transmit()).any(|sent| matches!(sent.message, LogMessage::Promise(_)))
    };
    assert!(sends_more(9, 1));
    assert!(!sends_more(9, 9), "it has been synced");
    assert!(!sends_more(10, 1), "it has promised a greater ballot");
}

#[test]
fn an_acknowledgement_beyond_the_leaders_log_does_not_count_for_later_entries() {
    let (mut leader, ballot) = established();
    receive(&mut leader, 1, LogMessage::Accepted { ballot, len: 2 });
    assert!(leader.note(0, Bytes::new()));
    store(&mut leader);
    assert_eq!(leader.decided(), 1);

    receive(&mut leader, 1, LogMessage::Accepted { ballot, len: 2 });
    assert_eq!(leader.decided(), 2);
}

#[test]
fn an_acknowledgement_of_an_earlier_ballots_log_decides_nothing() {
    let (mut leader, current) = established();
    assert!(leader.note(0, Bytes::new()));
    store(&mut leader);
    receive(&mut leader, 1, LogMessage::Accepted { ballot: ballot(1).unwrap(), len: 2 });
    assert_eq!(leader.decided(), 1);

    receive(&mut leader, 1, LogMessage::Accepted { ballot: current, len: 2 });
    assert_eq!(leader.decided(), 2);
}

#[test]
fn a_late_acknowledgement_of_a_shorter_log_takes_nothing_back() {
    let (mut leader, ballot) = established();
    assert!(leader.note(0, Bytes::new()));
    receive(&mut leader, 1, LogMessage::Accepted { ballot, len: 2 });
    receive(&mut leader, 1, LogMessage::Accepted { ballot, len: 1 });
    assert_eq!(leader.decided(), 1, "the leader's own vote waits for its disk");
    store(&mut leader);
    assert_eq!(leader.decided(), 2);
}

/// Returns a peer that prepares the ballot of round 9, and has no promise yet.
fn preparing() -> Preparing<u8> {
    let heartbeat = LogConfig::default().heartbeat;
    let clock = Clock { now: testkit::start(), heartbeat, timeout: heartbeat };
    Preparing::new(ballot(9).unwrap(), Attempt::Ordinary, clock)
}

/// Returns a piece of a promise for round 9, from a voter that has accepted a log in `round`.
fn piece(round: u64, log: &str, span: Range<u64>) -> Promise<u8> {
    let mut promise = replica(round, log, "C").promise_for(ballot(9).unwrap(), span.start, Disclosure::Offered);
    promise.entries.truncate(span.end - span.start);
    promise
}

/// Returns a peer that has promised and accepted in these rounds, and knows only the first entry to be decided.
fn restored(me: u8, promised: u64, accepted: u64, log: &str) -> Log<u8> {
    let promised = ballot(promised);
    let accepted = ballot(accepted);
    let disk = Durable { promised, accepted, decided: 1, entries: entries(log), ..Durable::default() };
    Log::restore(me, LogConfig::default(), disk, testkit::start())
}

/// Returns peer 0 as the leader of the log `C`, and its ballot.
fn established() -> (Log<u8>, Ballot<u8>) {
    let now = testkit::start();
    let mut leader = restored(0, 1, 1, "C");
    leader.handle_members(&[0, 1, 2], now);
    leader.handle_reachable(1, now);
    leader.handle_reachable(2, now);
    leader.handle_leader(Some(0), now);
    store(&mut leader);
    let ballot = leader.promised().unwrap();
    receive(&mut leader, 1, LogMessage::Promise(Promise { ballot, ..piece(1, "C", 1..1) }));
    store(&mut leader);
    assert_eq!(leader.established(), Some(ballot));
    (leader, ballot)
}

fn receive(log: &mut Log<u8>, from: u8, message: LogMessage<u8>) {
    log.handle_message(from, message, log.clock.now);
}

/// Completes all of a peer's writes.
fn store(log: &mut Log<u8>) {
    while let Some(write) = log.poll_write() {
        log.handle_written(write.ticket, log.clock.now);
    }
}
