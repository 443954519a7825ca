//! One promise a test.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use history::{
    Ballot, Batch, Beat, CatchUpBatch, Config, Durable, Entry, History, HistoryEvent, HistoryId, Limits, Log,
    LogConfig, LogMessage, Loss, RunningHash, SayError, Session, SyncPiece, TakeoverRefusal,
};
use uuid::Uuid;

use crate::sim::Sim;
use crate::{record, start, sync};

const SECOND: Duration = Duration::from_secs(1);

fn settled(size: u8) -> Sim {
    let mut sim = Sim::new(7, size, LogConfig::default());
    sim.pass(15 * SECOND);
    sim
}

fn voters(sim: &Sim, id: u8) -> Vec<u8> {
    let config = sim.log(id).and_then(|log| log.config());
    config.map_or(Vec::new(), |(_, config)| config.voters.clone())
}

#[test]
fn all_become_voters_up_to_seven() {
    let sim = settled(9);
    assert_eq!(voters(&sim, 8), Vec::from_iter(0..7));
    assert_eq!(sim.check.broken, None);
}

#[test]
fn a_group_that_dies_one_by_one_juniors_first_confirms_to_the_last() {
    let mut sim = settled(5);
    for id in (1..5).rev() {
        sim.crash(id);
        sim.pass(2 * SECOND);
        sim.say(1, 3);
        sim.pass(SECOND);
        sim.assert_converged("shrunk");
    }
    assert_eq!(voters(&sim, 0), [0]);
    assert_eq!(sim.check.broken, None);
}

#[test]
fn a_shrink_does_not_wait_for_the_records_that_need_it() {
    let mut sim = settled(4);
    sim.crash(2);
    sim.crash(3);
    sim.say(1, 5);
    sim.pass(2 * SECOND);
    assert_eq!(voters(&sim, 0), [0, 1]);
    sim.assert_converged("half with the tie-breaker shrinks");
}

#[test]
fn two_of_three_killed_at_once_stop_confirming_until_one_returns() {
    let mut sim = settled(3);
    let before = sim.log(0).map_or(0, |log| log.decided());
    sim.crash(1);
    sim.crash(2);
    sim.say(1, 5);
    sim.pass(15 * SECOND);
    assert_eq!(sim.log(0).map(|log| log.decided()), Some(before));
    sim.restart(1);
    sim.pass(3 * SECOND);
    sim.assert_converged("one returned");
    assert_eq!(sim.check.broken, None);
}

#[test]
fn after_a_power_cut_a_majority_goes_on_without_the_first() {
    let mut sim = settled(3);
    for id in 0..3 {
        sim.crash(id);
    }
    sim.restart(1);
    sim.restart(2);
    sim.say(1, 5);
    sim.pass(3 * SECOND);
    sim.assert_converged("two of three are back");
    assert_eq!(sim.check.broken, None);
}

#[test]
fn of_two_the_other_cannot_know_when_the_tie_breaker_dies_and_goes_on_after_a_takeover() {
    let mut sim = settled(2);
    sim.crash(0);
    sim.say(1, 5);
    sim.pass(15 * SECOND);
    let now = sim.now;
    assert_eq!(sim.log(1).map(|log| log.applied().is_empty()), Some(true));
    assert_eq!(
        sim.log_mut(1).map(|log| log.takeover(&[], now)),
        Some(Err(TakeoverRefusal::OtherVoters)),
        "those lost are to be named"
    );
    assert_eq!(sim.log_mut(1).map(|log| log.takeover(&[0], now)), Some(Ok(())));
    sim.pass(3 * SECOND);
    assert_eq!(voters(&sim, 1), [1]);
    sim.assert_converged("taken over");
}

#[test]
fn after_a_takeover_on_one_side_the_other_gives_its_records_back_and_follows() {
    let mut sim = settled(4);
    sim.cut(&[0, 0, 1, 1]);
    sim.pass(10 * SECOND);
    // The half with the tie-breaker goes on by itself; the other is told that it is dead.
    sim.say(1, 5);
    sim.pass(SECOND);
    let now = sim.now;
    assert_eq!(sim.log_mut(2).map(|log| log.takeover(&[0, 1], now)), Some(Ok(())));
    sim.say(2, 5);
    sim.pass(5 * SECOND);
    assert_eq!(voters(&sim, 2), [2, 3]);
    sim.heal();
    sim.pass(20 * SECOND);
    assert!(sim.check.seen.taken_back > 0, "confirmed lines move here and nowhere else");
    sim.assert_converged("met again");
}

#[test]
fn a_voter_that_leaves_is_let_go_and_a_leader_too() {
    let mut sim = settled(3);
    for id in [1, 0] {
        let now = sim.now;
        sim.log_mut(id).expect("it is up").leave(now);
        sim.pass(SECOND);
        assert!(sim.left.contains(&id));
        assert!(!voters(&sim, 2).contains(&id));
        sim.crash(id);
        sim.pass(SECOND);
    }
    sim.say(1, 1);
    sim.pass(SECOND);
    sim.assert_converged("the last goes on");
}

/// A leader that was the only voter could decide by itself that it has no vote any more, and end before others knew.
#[test]
fn the_group_goes_on_without_a_leader_that_left_at_any_moment() {
    for moment in 0..80 {
        let mut sim = Sim::new(u64::from(moment), 3, LogConfig::default());
        sim.pass(moment * SECOND / 16);
        let now = sim.now;
        sim.log_mut(0).expect("it is up").leave(now);
        while !sim.left.contains(&0) && sim.now < now + 3 * SECOND {
            sim.pass(SECOND / 1000);
        }
        sim.crash(0);
        sim.pass(5 * SECOND);
        sim.say(1, 1);
        sim.pass(SECOND);
        sim.assert_converged(&format!("without the leader that left at moment {moment}"));
        assert!(voters(&sim, 1).contains(&1), "moment {moment}");
    }
}

#[test]
fn a_latecomer_learns_all_there_was() {
    let mut sim = settled(3);
    sim.crash(2);
    sim.say(1, 20_000);
    sim.pass(10 * SECOND);
    sim.restart(2);
    sim.pass(5 * SECOND);
    sim.assert_converged("caught up");
}

/// The follower accepted x and then learnt that y was decided in its place; the leader knows nothing of y.
#[test]
fn what_was_learnt_instead_is_not_acknowledged_to_a_leader_that_was_superseded() {
    let now = start();
    let mut log = Log::new(1_u8, LogConfig::default(), now);
    log.handle_reachable(0, now);
    log.handle_reachable(2, now);
    let history_id = HistoryId::founded(0);
    let ballot = Ballot { history_id, round: 1, peer: 0 };
    let config = Arc::new(Entry::Config(Config { voters: vec![0, 1, 2], tie_breaker: 0, fork: None }));
    let [x, y, z] = [1, 2, 3].map(|session| Arc::new(Entry::Record(record(session, 0))));
    let hash = Some(RunningHash::default());
    let entries = vec![Arc::clone(&config), x].into();
    log.handle_message(
        0,
        LogMessage::Sync(SyncPiece { ballot, history_id: None, prior: None, start: 0, hash, from: 0, entries, len: 2 }),
        now,
    );
    let entries = vec![config, y, Arc::clone(&z)].into();
    log.handle_leader(Some(2), now);
    log.handle_message(2, LogMessage::Learn(CatchUpBatch { history_id, from: 0, hash, entries, decided: 3 }), now);
    let prior = Some(ballot);
    let history_id = Some(history_id);
    let sync = LogMessage::Sync(SyncPiece {
        ballot,
        history_id,
        prior,
        start: 2,
        hash: None,
        from: 2,
        entries: vec![z].into(),
        len: 3,
    });
    log.handle_message(0, sync, now);
    while let Some(write) = log.poll_write() {
        log.handle_written(write.ticket, now);
    }
    let sent = std::iter::from_fn(|| log.poll_transmit());
    let acknowledged = sent.filter_map(|transmit| match transmit.message {
        LogMessage::Accepted { len, .. } => Some(len),
        _ => None,
    });
    assert_eq!(acknowledged.max(), Some(2));
}

#[test]
fn an_entry_is_acknowledged_once_and_again_with_the_next_heartbeat() {
    let now = start();
    let mut log = Log::new(1_u8, LogConfig::default(), now);
    log.handle_reachable(0, now);
    log.handle_leader(Some(0), now);
    let history_id = HistoryId::founded(0);
    let ballot = Ballot { history_id, round: 1, peer: 0 };
    let config = Arc::new(Entry::Config(Config { voters: vec![0, 1, 2], tie_breaker: 0, fork: None }));
    let mut acknowledgements = |message| {
        log.handle_message(0, message, now);
        while let Some(write) = log.poll_write() {
            log.handle_written(write.ticket, now);
        }
        let sent = std::iter::from_fn(|| log.poll_transmit());
        sent.filter(|transmit| matches!(transmit.message, LogMessage::Accepted { len: 1, .. })).count()
    };
    let beat =
        LogMessage::Beat(Beat { ballot, history_id: Some(history_id), len: 1, decided: 1, sync: true, sure: true });
    assert_eq!(acknowledgements(sync(ballot, history_id, 0, RunningHash::default(), vec![config])), 1);
    assert_eq!(acknowledgements(beat.clone()), 0, "the news of the decision");
    assert_eq!(acknowledgements(beat), 1, "the first one may be lost");
}

/// The new leader knows more to be decided than it accepted, and no longer keeps its accepted log in memory.
#[test]
fn a_voter_that_knows_as_much_as_its_leader_is_synced_from_there_whatever_the_leader_has_forgotten() {
    let now = start();
    let mut log = Log::new(2_u8, LogConfig { keep_entries: 1, snapshot_entries: 1, ..LogConfig::default() }, now);
    log.handle_members(&[1, 2, 0], now);
    [0, 1].into_iter().for_each(|peer| log.handle_reachable(peer, now));
    log.handle_leader(Some(1), now);
    let history_id = HistoryId::founded(1);
    let ballot = Ballot { history_id, round: 1, peer: 1 };
    let config = |voters, tie_breaker| Arc::new(Entry::Config(Config { voters, tie_breaker, fork: None }));
    let record = |number| Arc::new(Entry::Record(record(1, number)));
    let accepted = vec![config(vec![0, 1, 2], 1), record(0)];
    let hash = accepted.iter().fold(RunningHash::default(), |hash, entry| hash.then(entry));
    log.handle_message(1, sync(ballot, history_id, 0, RunningHash::default(), accepted), now);
    let entries = vec![record(1), record(2), config(vec![0, 2], 2), record(3)];
    let learn = LogMessage::Learn(CatchUpBatch {
        history_id,
        from: 2,
        hash: Some(hash),
        entries: entries.clone().into(),
        decided: 6,
    });
    log.handle_message(
        1,
        LogMessage::Beat(Beat { ballot, history_id: Some(history_id), len: 2, decided: 2, sync: true, sure: true }),
        now,
    );
    log.handle_message(1, learn, now);
    log.handle_unreachable(1, Loss::Left, now);
    log.handle_leader(Some(2), now);
    let later = now + 4 * SECOND;
    log.handle_timeout(later);
    while let Some(write) = log.poll_write() {
        log.handle_written(write.ticket, later);
    }
    let hash = entries.iter().fold(hash, |hash, entry| hash.then(entry));
    while log.poll_transmit().is_some() {}
    let leads = log.established().expect("it breaks the tie");
    let ask = LogMessage::Ask { ballot: leads, accepted: Some(ballot), len: 6, decided: 6, hash };
    log.handle_message(0, ask, later);
    let answer = log.poll_transmit().expect("an answer");
    assert!(matches!(answer.message, LogMessage::Sync(SyncPiece { prior: None, start: 6, .. })), "{answer:?}");
}

#[test]
fn a_record_alone_is_confirmed_at_once_and_leaves_the_pool() {
    let now = start();
    let session = Session::new(Uuid::from_u128(1));
    let mut history = History::found(1_u8, session, Limits::default(), LogConfig::default(), 1, now);
    history.handle_members(&[1], now);
    history.handle_leader(Some(1), now);
    let mut events = Vec::new();
    let id = history.say(None, Bytes::from_static(b"Hi"), now).expect("a short line");
    while let Some(write) = history.poll_write() {
        history.handle_written(write.ticket, now);
    }
    events.extend(std::iter::from_fn(|| history.poll_event()));
    let confirmed = events.iter().filter_map(|event| match event {
        HistoryEvent::Decided { piece, .. } => piece.records(),
        _ => None,
    });
    assert!(confirmed.flat_map(Batch::records).map(|record| record.id).eq([id]));
    assert_eq!(history.pool().records().count(), 0);
}

/// A new leader confirms the second record of a session. The first stands in its log, not decided, since the leader
/// before proposed it.
fn must_confirm_the_second(resume: impl FnOnce(&mut History<u8>, Instant)) {
    let now = start();
    let history_id = HistoryId::founded(1);
    let ballot = Some(Ballot { history_id, round: 1, peer: 1 });
    let config = Arc::new(Entry::Config(Config { voters: vec![1], tie_breaker: 1, fork: None }));
    let entries = vec![config, Arc::new(Entry::Record(record(5, 0)))].into();
    let durable = Durable { promised: ballot, accepted: ballot, decided: 1, entries, ..Durable::default() };
    let me = (1_u8, Session::new(Uuid::from_u128(1)));
    let mut history = History::restore(me, Limits::default(), LogConfig::default(), durable, 1, now);
    resume(&mut history, now);
    history.handle_members(&[1], now);
    history.handle_leader(Some(1), now);
    while let Some(write) = history.poll_write() {
        history.handle_written(write.ticket, now);
    }
    assert_eq!((history.log().decided(), history.pool().len()), (3, 0));
}

#[test]
fn a_record_that_follows_one_which_was_proposed_before_is_confirmed() {
    must_confirm_the_second(|history, now| history.resume(vec![record(5, 0), record(5, 1)], now));
}

/// Returns a history in which the first record of a session is confirmed.
fn after_one_record(now: Instant) -> History<u8> {
    let session = Session::new(Uuid::from_u128(2));
    let mut history = History::found(2, session, Limits::default(), LogConfig::default(), 1, now);
    history.resume(vec![record(5, 0)], now);
    history.handle_members(&[2], now);
    history.handle_leader(Some(2), now);
    while let Some(write) = history.poll_write() {
        history.handle_written(write.ticket, now);
    }
    assert_eq!((history.log().decided(), history.pool().len()), (2, 0));
    history
}

/// This leader, a newcomer, was told by another that the first record is confirmed, and never had it.
#[test]
fn a_record_that_follows_one_which_only_the_log_has_is_confirmed() {
    must_confirm_the_second(|history, now| {
        history.adopt(after_one_record(now).pool().baseline(), now);
        history.resume(vec![record(5, 1)], now);
    });
}

#[test]
fn stored_chat_after_a_gap_returns_once_the_gap_closes_and_a_write_does_not() {
    let pool_after_the_gap = |is_chat: fn(&[u8]) -> bool| {
        let now = start();
        let session = Session::new(Uuid::from_u128(1));
        let mut history = History::join(1_u8, session, Limits::default(), LogConfig::default(), 1, now);
        history.resume(vec![record(5, 1), record(5, 2)], now);
        history.repeat_only(is_chat);
        history.handle_timeout(now + 3600 * SECOND);
        history.adopt(after_one_record(now).pool().baseline(), now + 3600 * SECOND);
        history.pool().records().map(|record| record.id.number).collect::<Vec<_>>()
    };
    assert_eq!(pool_after_the_gap(|_| true), [1, 2]);
    assert!(pool_after_the_gap(|_| false).is_empty());
}

#[test]
fn what_is_not_confirmed_piles_up_to_a_bound_and_no_further() {
    let now = start();
    let session = Session::new(Uuid::from_u128(1));
    let mut history = History::join(1_u8, session, Limits::default(), LogConfig::default(), 1, now);
    history.handle_reachable(2, now);
    history.handle_unreachable(2, Loss::Gone, now);
    let said = std::iter::from_fn(|| history.say(None, Bytes::from_static(b"Hi"), now).ok()).take(2_000).count();
    assert_eq!(said, 1_000);
    assert!(matches!(history.say(None, Bytes::new(), now), Err(SayError::BacklogFull(_))));
}
