//! Tests which log a new leader continues, with one case for each row of the table in `choice.rs`.
//!
//! Logs and replicas are written as [letters](crate::log::letters), such as `(1, "Cx", "Ca")`.
//!
//! Peer 0 is the leader. It must continue the greatest promised log, by ballot and then length, because that has every
//! entry which a quorum has stored. But it must never continue a log that contradicts its prefix.

use super::*;
use crate::HistoryId;
use crate::log::effects::Effects;
use crate::log::letters::{ballot, entries, replica};
use crate::log::replica::Disclosure;
use crate::log::{Config, Entry, Fork, Piece};

fn promises(replicas: &[&Replica<u8>]) -> BTreeMap<u8, Promise<u8>> {
    (0..).zip(replicas.iter().map(|replica| replica.promise_for(ballot(9).unwrap(), 1, Disclosure::Offered))).collect()
}

fn choose(by_peer: &BTreeMap<u8, Promise<u8>>, own: &Replica<u8>) -> Option<Choice<u8>> {
    choose_log(Promises { doubted: &Doubted::new(), me: 0, by_peer, attempt: Attempt::Ordinary }, own)
}

#[test]
fn the_greatest_log_is_compared_with_the_prefix() {
    let adopt = |start, letters, prior| Choice::Adopt { start, entries: entries(letters), prior };
    for (own, other, choice) in [
        // The greater ballot wins, even against a longer log.
        ((2, "Cab", "Ca"), (1, "Cxyz", "C"), Choice::Keep(Prior { ballot: ballot(2), len: 3 })),
        ((1, "Cxyz", "C"), (2, "Ca", "C"), adopt(1, "a", Prior { ballot: ballot(2), len: 2 })),
        // The leader's own log contradicts its prefix, so no earlier ballot vouches for the result.
        ((1, "Cx", "Ca"), (2, "Cab", "C"), adopt(2, "b", Prior::NONE)),
        // The greatest log ends within the prefix.
        ((1, "C", "CabC"), (2, "Ca", "C"), Choice::Truncate),
        // Earlier voters may have decided the last configuration without these.
        ((1, "C", "CaC"), (2, "Cxyz", "C"), Choice::Truncate),
        // An old version has erased the ballot of the log that would have been the greatest.
        ((0, "Cab", "Cab"), (2, "Cxyz", "C"), Choice::Truncate),
        // Nothing explains these conflicts, so a voter has lost entries.
        ((1, "C", "Cab"), (2, "Cxyz", "C"), Choice::Alarm),
        ((0, "C", "Cab"), (2, "Cxyz", "C"), Choice::Alarm),
        ((2, "Cxyz", "Cab"), (1, "C", "C"), Choice::Alarm),
    ] {
        let [leader, voter] = [own, other].map(|(round, log, prefix)| replica(round, log, prefix));
        assert_eq!(choose(&promises(&[&leader, &voter]), &leader), Some(choice), "{own:?} and {other:?}");
        assert_eq!(choose(&promises(&[&leader]), &leader), None, "{own:?} is no quorum");
    }
}

#[test]
fn a_log_that_has_not_fully_arrived_is_awaited() {
    let leader = replica(1, "C", "C");
    let mut promises = promises(&[&leader, &replica(2, "Cab", "C")]);
    promises.get_mut(&1).unwrap().entries.truncate(1);
    assert_eq!(choose(&promises, &leader), None);
}

#[test]
fn a_conflict_with_later_decisions_is_no_alarm() {
    let promises = promises(&[&replica(1, "C", "C"), &replica(2, "Cxyz", "C")]);
    assert_eq!(choose(&promises, &replica(1, "C", "Cab")), Some(Choice::Retry));
}

#[test]
fn a_takeover_needs_no_quorum_and_drops_a_conflicting_log() {
    let leader = replica(2, "Cxyz", "Cab");
    let promises =
        Promises { doubted: &Doubted::new(), me: 0, by_peer: &promises(&[&leader]), attempt: Attempt::Takeover };
    assert_eq!(choose_log(promises, &leader), Some(Choice::Truncate));
}

/// Returns a replica that has accepted the first entry, and then installed a snapshot of a prefix.
fn installed(prefix: &str) -> Replica<u8> {
    let mut own = replica(1, "C", "C");
    own.install(replica(1, prefix, prefix).prefix().snapshot().unwrap(), None, &mut Effects::new());
    own
}

/// A takeover forks the log without a quorum. It has failed if another entry was decided at the index of its fork.
#[test]
fn no_log_of_a_failed_takeover_is_chosen() {
    let hash = replica(1, "C", "C").prefix().hash();
    let fork = Some(Fork { history_id: HistoryId::founded(0).taken_over(1), index: 1, hash });
    let taken_over = |round, tail| {
        let mut own = replica(round, "C", "C");
        let takeover = Entry::Config(Config { voters: vec![0, 1], tie_breaker: 1, fork });
        own.append(Entries::from_iter([Piece::from(takeover)]), &mut Effects::new());
        own.append(entries(tail), &mut Effects::new());
        own
    };
    let mut leader = taken_over(1, "");
    leader.learn(entries("a"), None, &mut Effects::new());
    for round in [1, 2] {
        assert_eq!(choose(&promises(&[&leader, &taken_over(round, "xy")]), &leader), None, "round {round}");
    }
}

/// A promise that includes decided indexes usually shows a stale log, but not if they were decided in another history.
#[test]
fn decisions_in_another_history_do_not_make_a_promised_log_stale() {
    let leader = installed("Cab");
    let mut promises = promises(&[&leader, &replica(2, "Cabc", "Cx")]);
    promises.get_mut(&1).unwrap().decided_history = Some(HistoryId::founded(0).taken_over(1));
    assert_eq!(choose(&promises, &leader), None);
}

#[test]
fn a_log_that_begins_before_the_snapshot_is_not_adopted_unchecked() {
    assert!(!installed("Cab").adopt(ballot(9).unwrap(), 1, entries("xyz"), &mut Effects::new()));
}
