//! The messages of a member that no longer has in memory what another one lacks.

use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use history::{
    Ballot, CatchUpBatch, Config, Durable, Entries, Entry, History, HistoryId, Limits, Log, LogConfig, LogMessage,
    Session,
};
use uuid::Uuid;

use crate::{record, start};

/// All is written; what is to be read is not there. What is sent.
fn turn(log: &mut Log<u8>, now: Instant) -> Vec<LogMessage<u8>> {
    let mut sent = Vec::new();
    loop {
        if let Some(write) = log.poll_write() {
            log.handle_written(write.ticket, now);
        } else if let Some(read) = log.poll_read() {
            log.handle_read(read, Entries::default(), now);
        } else if let Some(transmit) = log.poll_transmit() {
            sent.push(transmit.message);
        } else {
            return sent;
        }
    }
}

/// A log that was founded by this peer alone, with so many records.
fn founded(me: u8, config: LogConfig, records: u64, now: Instant) -> Log<u8> {
    let mut log = Log::found(me, config, now);
    log.handle_members(&[me], now);
    log.handle_leader(Some(me), now);
    turn(&mut log, now);
    for number in 0..records {
        assert!(log.propose(record(u64::from(me), number).into()));
        log.handle_timeout(now);
        turn(&mut log, now);
    }
    log
}

fn fetched(log: &mut Log<u8>, by: u8, now: Instant) -> Vec<LogMessage<u8>> {
    let (history_id, hash) = (log.history_id().expect("it has a log"), Log::new(by, LogConfig::default(), now).hash());
    log.handle_reachable(by, now);
    turn(log, now);
    log.handle_message(by, LogMessage::Fetch { history_id, from: 0, hash }, now);
    turn(log, now)
}

#[test]
fn what_a_snapshot_stands_for_stays_in_memory_until_that_is_on_disk() {
    let now = start();
    let small = LogConfig { keep_entries: 1, snapshot_entries: 4, has_store: true, ..LogConfig::default() };
    let mut log = founded(1, small, 2, now);
    assert!(log.propose(record(1, 2).into()));
    let mut last = 0;
    // The write that decides the record is followed by that of the snapshot.
    while let Some(write) = log.poll_write() {
        assert_eq!(log.first_in_memory(), 1, "after write {last} of a snapshot that is not written");
        last = write.ticket;
        log.handle_written(last, now);
    }
    assert_eq!((log.decided(), log.first_in_memory()), (4, 4));
}

#[test]
fn heavy_entries_leave_memory_early_if_a_store_has_them() {
    let now = start();
    let body = Bytes::from(vec![0; 60_000]);
    for (has_store, expected) in [(true, 500..600), (false, 800..900)] {
        let mut log = founded(1, LogConfig { has_store, ..LogConfig::default() }, 0, now);
        for number in 0..800 {
            assert!(log.propose(history::LogRecord { body: body.clone(), ..record(1, number) }.into()));
            log.handle_timeout(now);
            turn(&mut log, now);
        }
        let in_memory = log.decided() + 1 - log.first_in_memory();
        assert!(expected.contains(&in_memory), "{in_memory} entries");
    }
}

#[test]
fn a_store_that_began_with_a_snapshot_has_that_for_a_newcomer() {
    let now = start();
    let small = LogConfig { keep_entries: 1, snapshot_entries: 2, ..LogConfig::default() };
    let mut first = founded(1, small, 6, now);
    let mut second = Log::new(2, LogConfig { has_store: true, ..small }, now);
    second.handle_leader(Some(1), now);
    for message in fetched(&mut first, 2, now) {
        second.handle_message(1, message, now);
    }
    turn(&mut second, now);
    assert!(second.decided() > 2 && second.first_in_memory() > second.decided(), "it was given a snapshot");
    let mut third = Log::new(3, small, now);
    third.handle_leader(Some(2), now);
    for message in fetched(&mut second, 3, now) {
        third.handle_message(2, message, now);
    }
    assert_eq!((third.decided(), third.hash()), (second.decided(), second.hash()));
    assert_eq!(third.applied(), second.applied());
}

/// The leader sends batches ahead of the fetches, so one may arrive while the newcomer tries another source.
#[test]
fn a_newcomer_goes_on_fetching_at_once_if_the_leader_has_overtaken_another_source() {
    let now = start();
    let (leader, newcomer, other_source) = (1, 2, 3);
    let mut source = founded(leader, LogConfig::default(), 9, now);
    let Some(LogMessage::Learn(whole)) = fetched(&mut source, newcomer, now).pop() else {
        panic!("it sent no entries")
    };
    let first = |count| {
        LogMessage::Learn(CatchUpBatch { entries: whole.entries.iter().take(count).collect(), ..whole.clone() })
    };
    let fetches = |log: &mut Log<u8>| {
        let mut starts = Vec::new();
        for message in turn(log, now) {
            if let LogMessage::Fetch { from, .. } = message {
                starts.push(from);
            }
        }
        starts
    };

    let mut log = Log::new(newcomer, LogConfig::default(), now);
    log.handle_reachable(leader, now);
    log.handle_reachable(other_source, now);
    log.handle_leader(Some(leader), now);
    source.compare(newcomer, now);
    for status in turn(&mut source, now) {
        log.handle_message(other_source, status, now);
    }
    assert_eq!(fetches(&mut log), [0]);

    log.handle_message(leader, first(6), now);
    assert_eq!(fetches(&mut log), [], "the other source has not answered yet");
    log.handle_message(other_source, first(2), now);
    assert_eq!(fetches(&mut log), [6]);
}

#[test]
fn what_a_store_has_after_some_place_is_not_joined_to_the_log_of_another_history() {
    let now = start();
    let mut log = founded(2, LogConfig::default(), 3, now);
    log.handle_reachable(1, now);
    turn(&mut log, now);
    let before = (log.history_id(), log.decided(), log.hash());
    let other = HistoryId::founded(1);
    let entries = (3..5).map(|number| Arc::new(Entry::Record(record(1, number)))).collect();
    let learn = LogMessage::Learn(CatchUpBatch {
        history_id: other,
        from: before.1,
        hash: None,
        entries,
        decided: before.1 + 2,
    });
    log.handle_message(1, learn, now);
    let config = Arc::new(Entry::Config(Config { voters: vec![1], tie_breaker: 1, fork: None }));
    let whole = vec![config, Arc::new(Entry::Record(record(1, 0)))].into();
    log.handle_message(
        1,
        LogMessage::Learn(CatchUpBatch { history_id: other, from: 0, hash: None, entries: whole, decided: 9 }),
        now,
    );
    assert_eq!((log.history_id(), log.decided(), log.hash()), before);
}

/// A member that comes back with a record on its disk that it accepted and did not know to be decided.
fn restored(voters: &[u8], now: Instant) -> History<u8> {
    let config = Arc::new(Entry::Config(Config { voters: voters.to_vec(), tie_breaker: 1, fork: None }));
    let ballot = Some(Ballot { history_id: HistoryId::founded(1), round: 1, peer: 1 });
    let entries = vec![config, Arc::new(Entry::Record(record(1, 0)))].into();
    let durable = Durable { promised: ballot, accepted: ballot, decided: 1, entries, ..Durable::default() };
    let (run, limits) = (Session::new(Uuid::from_u128(9)), Limits::default());
    History::restore((1, run), limits, LogConfig::default(), durable, 0, now)
}

#[test]
fn a_record_that_was_accepted_and_is_not_known_to_be_decided_waits_after_a_restart() {
    let history = restored(&[1, 2], start());
    assert!(history.pool().records().map(|record| record.id).eq([record(1, 0).id]));
    assert_eq!(history.log().decided(), 1);
}

#[test]
fn what_a_member_carries_by_itself_is_decided_after_a_restart_whether_or_not_that_was_on_its_disk() {
    let history = restored(&[1], start());
    assert_eq!((history.log().decided(), history.pool().len()), (2, 0));
}

/// The disk was slow, and what it holds at the next place was decided otherwise meanwhile.
#[test]
fn what_was_only_accepted_when_it_was_read_is_not_handed_out_as_decided() {
    let now = start();
    let small = LogConfig { keep_entries: 1, snapshot_entries: 2, has_store: true, ..LogConfig::default() };
    let mut log = founded(1, small, 6, now);
    let (history_id, hash) = (log.history_id().expect("it has a log"), Log::new(2_u8, small, now).hash());
    log.handle_reachable(2, now);
    turn(&mut log, now);
    log.handle_message(2, LogMessage::Fetch { history_id, from: 0, hash }, now);
    let (read, before) = (log.poll_read().expect("it is no longer in memory"), log.decided());
    assert!(log.propose(record(1, 6).into()));
    log.handle_timeout(now);
    turn(&mut log, now);
    assert_eq!(log.decided(), before + 1);
    let note = Arc::new(Entry::Note { tag: 1, body: Bytes::new() });
    log.handle_read(read, vec![note; log.decided() as usize].into(), now);
    let taught = turn(&mut log, now).into_iter().find_map(|message| match message {
        LogMessage::Learn(CatchUpBatch { entries, .. }) => Some(entries.len()),
        _ => None,
    });
    assert_eq!(taught, Some(before));
}
