//! The greatest log among the promises is one that later decisions have superseded.
//!
//! That can happen once a voter has forgotten the ballot under which it accepted, as version 0.1.0 does when it jumps
//! to a snapshot.

use std::cell::Cell;
use std::sync::Arc;

use bytes::Bytes;
use history::{
    Ballot, CatchUpBatch, Config, DedupTable, Durable, Entries, Entry, Fork, HistoryId, Index, Log, LogConfig,
    LogMessage, LogRecord, Promise, RunningHash, Snapshot,
};

use crate::lost::converse_but;
use crate::{record, start};

const HISTORY_ID: HistoryId<u8> = HistoryId::founded(3);

/// The length of the decided log: a configuration, and records of the session [`CHOSEN`].
const DECIDED: u64 = 9;
const CHOSEN: u64 = 8;
const STALE: u64 = 7;

fn voters() -> Config<u8> {
    Config { voters: vec![3, 4, 5], tie_breaker: 3, fork: None }
}

/// Returns a log of `len` entries: the configuration, and records of one session.
fn log_of(session: u64, len: u64) -> Vec<Arc<Entry<u8>>> {
    let records = (0..len - 1).map(|number| Entry::Record(record(session, number)));
    [Entry::Config(voters())].into_iter().chain(records).map(Arc::new).collect()
}

fn hash_of(log: &[Arc<Entry<u8>>]) -> RunningHash {
    log.iter().fold(RunningHash::default(), |hash, entry| hash.then(entry))
}

/// Returns the disk of a voter that accepted a log long ago, and has heard of no decision.
fn behind(session: u64, len: u64) -> Durable<u8> {
    let accepted = Some(Ballot { history_id: HISTORY_ID, round: 1, peer: 5 });
    Durable { promised: accepted, accepted, decided: 1, entries: log_of(session, len).into(), ..Durable::default() }
}

/// Returns the disk of a voter that accepted a stale log, and set it aside when it learnt the decided one.
fn divergent_suffix(len: u64) -> Durable<u8> {
    let (entries, divergent_suffix) = (log_of(CHOSEN, DECIDED).into(), log_of(STALE, len).split_off(1).into());
    Durable { decided: DECIDED, entries, fork: Some(1), divergent_suffix, ..behind(STALE, len) }
}

/// Returns the disk of a voter that has jumped to a snapshot of a decided log.
fn jumped_to(decided: &[Arc<Entry<u8>>]) -> Durable<u8> {
    let (index, entries, mut applied) = (decided.len() as u64, Entries::from(decided.to_vec()), DedupTable::default());
    applied.fold_all(&entries, 0);
    let whole = Durable { decided: index, entries, ..Durable::default() };
    let log = Log::restore(0, LogConfig::default(), whole, start());
    let (config_index, config) = log.config().map(|(at, config)| (at, config.clone())).expect("a log has voters");
    let (hash, lineage, state) = (log.hash(), log.lineage().clone(), Bytes::new());
    let promised = lineage.history_id().map(|history_id| Ballot { history_id, round: 2, peer: 5 });
    let snapshot = Snapshot { index, hash, lineage, config, config_index, applied, state };
    Durable { promised, decided: index, base: index, start: Some(snapshot.into()), ..Durable::default() }
}

fn jumped() -> Durable<u8> {
    jumped_to(&log_of(CHOSEN, DECIDED))
}

/// Loses decided entries during the first heartbeats, so the promises arrive before their senders have caught up.
fn early_catch_up_batches(beat: u32, sent: &LogMessage<u8>) -> bool {
    beat < 3 && matches!(sent, LogMessage::Learn(_) | LogMessage::Snapshot(_))
}

/// Lets 3 lead the voters that start from these disks, which are 3 and the next ones.
fn led_by_3(disks: Vec<Durable<u8>>, is_lost: impl Fn(u32, &LogMessage<u8>) -> bool) -> Vec<Log<u8>> {
    let (now, settings, alive) = (start(), LogConfig::default(), (3..).take(disks.len()).collect::<Vec<u8>>());
    let mut logs: Vec<_> = (3..).zip(disks).map(|(id, durable)| Log::restore(id, settings, durable, now)).collect();
    for log in &mut logs {
        log.handle_members(&[3, 4, 5, 6, 7], now);
        alive.iter().for_each(|peer| log.handle_reachable(*peer, now));
        log.handle_leader(Some(3), now);
    }
    for beat in 0..40 {
        let now = now + beat * settings.heartbeat;
        logs.iter_mut().for_each(|log| log.handle_timeout(now));
        converse_but(|sent| is_lost(beat, sent), &mut logs, now);
    }
    assert!(logs[0].established().is_some(), "nobody leads");
    logs
}

/// Asserts that all have decided a log, and no other record.
fn assert_decided(logs: &[Log<u8>], chosen: &[Arc<Entry<u8>>]) {
    let len = chosen.len() as u64;
    for log in logs {
        assert_eq!(log.hash_at(len), Some(hash_of(chosen)), "at {}", log.me());
        // The leader may go on to remove the absent voters.
        let mut later = (len + 1..=log.accepted_len()).filter_map(|at| log.accepted_entry(Index::new(at)?));
        assert_eq!(later.find(|entry| !matches!(**entry, Entry::Config(_))), None, "at {}", log.me());
    }
}

fn assert_both_decide(len: u64, disks: [Durable<u8>; 2]) {
    assert_decided(&led_by_3(disks.into(), early_catch_up_batches), &log_of(CHOSEN, len));
}

#[test]
fn a_stale_log_that_begins_before_the_leaders_snapshot_is_not_continued() {
    for len in [DECIDED - 1, DECIDED, DECIDED + 4] {
        assert_both_decide(DECIDED, [jumped(), behind(STALE, len)]);
    }
}

#[test]
fn entries_that_may_be_chosen_are_kept_though_their_log_begins_before_the_leaders_snapshot() {
    assert_both_decide(DECIDED + 4, [jumped(), behind(CHOSEN, DECIDED + 4)]);
}

/// The voter may be one of the majority that has these entries, and a jump would delete them from its disk.
#[test]
fn a_voter_that_has_accepted_all_entries_of_a_snapshot_does_not_jump() {
    for (len, snapshot_installs) in [(DECIDED - 1, 1), (DECIDED, 0), (DECIDED + 4, 0)] {
        let logs = led_by_3(vec![jumped(), behind(CHOSEN, len)], |beat, sent| {
            beat < 3 && matches!(sent, LogMessage::Prepare(_))
        });
        assert_decided(&logs, &log_of(CHOSEN, len.max(DECIDED)));
        assert_eq!(logs[1].snapshot_installs(), snapshot_installs, "with {len} entries");
    }
}

#[test]
fn a_log_that_its_voter_has_set_aside_is_not_continued() {
    assert_both_decide(DECIDED, [jumped(), divergent_suffix(DECIDED + 4)]);
}

#[test]
fn a_leader_that_has_set_its_own_log_aside_leads_without_it() {
    assert_both_decide(DECIDED, [divergent_suffix(DECIDED + 4), jumped()]);
}

/// Returns the log of a takeover that forks after the first entry, and the disk of a voter that has accepted `len`
/// entries of it and heard of no decision.
fn taken_over(len: u64) -> (Vec<Arc<Entry<u8>>>, Durable<u8>) {
    let (history_id, mut chosen) = (HISTORY_ID.taken_over(5), log_of(CHOSEN, DECIDED + 4));
    let fork = Some(Fork { history_id, index: 1, hash: hash_of(&chosen[..1]) });
    chosen.insert(1, Entry::Config(Config { fork, ..voters() }).into());
    let (accepted, entries) = (Some(Ballot { history_id, round: 1, peer: 5 }), chosen[..len as usize].to_vec().into());
    (chosen, Durable { promised: accepted, accepted, abandoned: accepted, decided: 1, entries, ..Durable::default() })
}

/// Entries that are read from a disk come without a running hash.
#[test]
fn a_voter_that_has_accepted_a_takeover_learns_it_from_a_disk() {
    let (now, (chosen, behind)) = (start(), taken_over(2));
    let mut log = Log::restore(4, LogConfig::default(), behind, now);
    log.handle_reachable(3, now);
    log.handle_leader(Some(3), now);
    let (history_id, decided, entries) = (HISTORY_ID.taken_over(5), chosen.len() as u64, chosen[1..].to_vec().into());
    log.handle_message(3, LogMessage::Learn(CatchUpBatch { history_id, from: 1, hash: None, entries, decided }), now);
    assert_decided(&[log], &chosen);
}

/// The voter's short log is no reason to take the longer one of the same ballot for stale.
#[test]
fn entries_that_may_be_chosen_are_kept_by_a_leader_that_jumps_over_its_own() {
    let ballot = behind(CHOSEN, 1).accepted;
    let entries = log_of(CHOSEN, DECIDED + 4).split_off(DECIDED as usize).into();
    let ahead = Durable { accepted: ballot, entries, ..jumped() };
    let logs =
        led_by_3(vec![behind(CHOSEN, 4), ahead], |beat, sent| beat < 3 && matches!(sent, LogMessage::Prepare(_)));
    assert_decided(&logs, &log_of(CHOSEN, DECIDED + 4));
}

/// Without its ballot the voter's promise would not count, since it has left another history.
#[test]
fn a_voter_that_has_accepted_a_takeover_catches_up_from_a_snapshot_and_still_counts() {
    for (len, stale) in [(2, 1), (4, 1), (DECIDED, 1), (2, DECIDED + 4)] {
        let (chosen, mut behind) = taken_over(len);
        behind.entries = behind.entries.iter().chain(log_of(STALE, stale).split_off(1)).collect();
        let chosen = &chosen[..DECIDED as usize];
        for disks in [vec![jumped_to(chosen), behind.clone()], vec![behind, jumped_to(chosen)]] {
            assert_decided(&led_by_3(disks, |beat, sent| beat < 3 && matches!(sent, LogMessage::Prepare(_))), chosen);
        }
    }
}

/// 4 accepted a takeover and entries after it, but has heard of no decision. It may even have learnt more of the history
/// that the takeover left.
#[test]
fn entries_that_may_be_chosen_are_kept_though_their_voter_still_follows_the_history_before() {
    let (chosen, behind) = taken_over(DECIDED + 5);
    let (entries, divergent_suffix) = (log_of(STALE, 4).into(), chosen[1..].to_vec().into());
    let elsewhere = Durable { decided: 4, entries, fork: Some(1), divergent_suffix, ..behind.clone() };
    let without_ballot = jumped_to(&chosen[..DECIDED as usize]);
    let (accepted, left, divergent_suffix) = (behind.accepted, behind.abandoned, chosen[1..2].to_vec().into());
    let with_ballot = Durable { accepted, abandoned: left, fork: Some(1), divergent_suffix, ..without_ballot.clone() };
    for three in [without_ballot, with_ballot] {
        assert_decided(&led_by_3(vec![three.clone(), behind.clone()], early_catch_up_batches), &chosen);
        let logs = led_by_3(vec![three, elsewhere.clone()], early_catch_up_batches);
        let kept = (DECIDED + 1..=chosen.len() as u64).filter_map(|at| logs[0].accepted_entry(Index::new(at)?));
        assert_eq!(kept.collect::<Vec<_>>(), chosen[DECIDED as usize..]);
    }
}

/// Lets 4 catch up from 3 while nobody leads.
fn caught_up(three: Durable<u8>, four: Durable<u8>, settings: LogConfig) -> Log<u8> {
    let now = start();
    let mut logs = [Log::restore(3, LogConfig::default(), three, now), Log::restore(4, settings, four, now)];
    logs[0].handle_reachable(4, now);
    logs[1].handle_reachable(3, now);
    converse_but(|_| false, &mut logs, now);
    let [three, four] = logs;
    assert_eq!(four.hash(), three.hash());
    four
}

/// Kept aside, that log would hold all later entries in memory, and be this voter's candidate if it led.
#[test]
fn a_voter_that_enters_another_history_gives_up_the_log_that_it_had_accepted() {
    let founded = vec![Arc::new(Entry::Config(Config { voters: vec![2, 3, 4], tie_breaker: 2, fork: None }))];
    let founded = Durable { decided: 1, entries: founded.into(), ..Durable::default() };
    for three in [jumped_to(&taken_over(1).0), founded] {
        let unaware = Durable { decided: 0, ..behind(STALE, 4) };
        assert_eq!(caught_up(three, unaware, LogConfig::default()).accepted_len(), 0);
    }
}

#[test]
fn a_voter_of_a_takeover_still_counts_after_a_snapshot_of_its_own() {
    let (chosen, behind) = taken_over(4);
    let (decided, entries) = (chosen.len() as u64, chosen[DECIDED as usize..].to_vec().into());
    let ahead = Durable { decided, entries, ..jumped_to(&chosen[..DECIDED as usize]) };
    let four = caught_up(ahead, behind, LogConfig { snapshot_entries: 1, keep_entries: 0, ..LogConfig::default() });
    assert_eq!((four.missing_voters(), four.first_in_memory()), (vec![5], decided + 1));
}

#[test]
fn a_voter_that_jumps_amid_its_promise_keeps_nobody_from_leading() {
    let long =
        |number| Arc::new(Entry::Record(LogRecord { body: vec![b'x'; 60_000].into(), ..record(CHOSEN, number) }));
    let chosen: Vec<_> = log_of(CHOSEN, 1).into_iter().chain((0..DECIDED).map(long)).collect();
    let four = Durable { entries: chosen.clone().into(), ..behind(CHOSEN, 1) };
    let is_lost = |beat, sent: &_| beat < 3 && matches!(sent, LogMessage::More { .. });
    assert_decided(&led_by_3(vec![jumped_to(&chosen), four], is_lost), &chosen);
}

#[test]
fn the_voters_of_a_stale_log_need_not_promise() {
    let config = |voters: &[u8]| Arc::new(Entry::Config(Config { voters: voters.into(), tie_breaker: 6, fork: None }));
    let [mut chosen, mut stale] = [CHOSEN, STALE].map(|session| log_of(session, DECIDED));
    [&mut chosen, &mut stale].into_iter().for_each(|log| log.insert(1, config(&[3, 4, 5, 6, 7])));
    stale.push(config(&[4, 5, 6, 7]));
    let three = Durable { decided: chosen.len() as u64, entries: chosen.clone().into(), ..Durable::default() };
    let four = Durable { decided: 2, entries: stale.into(), ..behind(STALE, 1) };
    assert_decided(&led_by_3(vec![three, four, jumped_to(&chosen)], early_catch_up_batches), &chosen);
}

/// Lets 3 prepare, loses its request for the rest of 4's promise, and answers that with what `answer` makes of the
/// first piece. Asserts that 3 begins again under a greater ballot.
fn assert_prepares_again(answer: impl Fn(Promise<u8>) -> LogMessage<u8>) {
    let long =
        |number| Arc::new(Entry::Record(LogRecord { body: vec![b'x'; 60_000].into(), ..record(CHOSEN, number) }));
    let entries = log_of(CHOSEN, 1).into_iter().chain((0..DECIDED).map(long)).collect();
    let (now, disks) = (start(), [(3, behind(CHOSEN, 1)), (4, Durable { entries, ..behind(CHOSEN, 1) })]);
    let mut logs = disks.map(|(id, disk)| Log::restore(id, LogConfig::default(), disk, now));
    for log in &mut logs {
        log.handle_members(&[3, 4, 5], now);
        [3, 4].into_iter().for_each(|peer| log.handle_reachable(peer, now));
        log.handle_leader(Some(3), now);
    }
    let promised = Cell::new(None);
    let is_lost = |sent: &LogMessage<u8>| {
        if let LogMessage::Promise(piece) = sent {
            promised.set(Some(piece.clone()));
        }
        matches!(sent, LogMessage::More { .. })
    };
    converse_but(is_lost, &mut logs, now);
    let first = promised.take().expect("4 promises");
    logs[0].handle_message(4, answer(first.clone()), now);
    let now = now + LogConfig::default().heartbeat;
    logs[0].handle_timeout(now);
    converse_but(is_lost, &mut logs, now);
    assert!(promised.take().is_some_and(|second| first.ballot < second.ballot));
}

#[test]
fn a_promise_whose_rest_was_trimmed_is_asked_for_again() {
    assert_prepares_again(|_| LogMessage::Stale { decided_history: HISTORY_ID, decided: 1 });
}

#[test]
fn a_promise_whose_voter_forgets_its_ballot_midway_is_asked_for_again() {
    assert_prepares_again(|first| LogMessage::Promise(Promise { accepted: None, ..first }));
}

/// Voters 4 and 5 have decided that 3 and 4 vote. That lets 3 lead alone, and it hears so from 6, which has no vote.
#[test]
fn the_ballot_that_changed_the_voters_travels_with_the_change_through_a_restart() {
    let ballot = Some(Ballot { history_id: HISTORY_ID, round: 9, peer: 5 });
    let mut decided = log_of(CHOSEN, 2);
    decided.push(Entry::Config(Config { voters: vec![3, 4], ..voters() }).into());
    let informed = Durable { decided: 3, entries: decided.into(), ..behind(CHOSEN, 2) };

    let voter = Durable { promised: ballot, accepted: ballot, ..informed.clone() };
    let [_, courier] = meet([(4, voter), (6, behind(CHOSEN, 2))], None);
    assert_eq!(courier.decided(), 3);

    let courier = Durable { promised: courier.promised(), fork: Some(2), ..informed };
    let [leader, _] = meet([(3, behind(CHOSEN, 2)), (6, courier)], Some(3));
    assert!(ballot < leader.established(), "the stale log of 4 outranks {:?}", leader.established());
}

/// Starts two members from their disks, and lets them talk for some heartbeats.
fn meet(disks: [(u8, Durable<u8>); 2], leader: Option<u8>) -> [Log<u8>; 2] {
    let began = start();
    let settings = LogConfig::default();
    let ids = disks.each_ref().map(|(id, _)| *id);
    let mut logs = disks.map(|(id, durable)| Log::restore(id, settings, durable, began));
    for log in &mut logs {
        log.handle_members(&ids, began);
        ids.iter().for_each(|peer| log.handle_reachable(*peer, began));
        log.handle_leader(leader, began);
    }
    for beat in 0..10 {
        let now = began + beat * settings.heartbeat;
        logs.iter_mut().for_each(|log| log.handle_timeout(now));
        converse_but(|_| false, &mut logs, now);
    }
    logs
}
