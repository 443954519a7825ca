//! Accepted entries in whose places other voters decided others.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use history::{
    Ballot, Config, DedupTable, Durable, Entries, Entry, HistoryId, Lineage, Log, LogConfig, LogMessage, Prepare,
    RunningHash, Snapshot,
};

use crate::lost::{converse, converse_but};
use crate::sim::Sim;
use crate::{record, start};

const HISTORY_ID: HistoryId<u8> = HistoryId::founded(0);

fn config(voters: &[u8], tie_breaker: u8) -> Arc<Entry<u8>> {
    Arc::new(Entry::Config(Config { voters: voters.to_vec(), tie_breaker, fork: None }))
}

/// Returns true if a message brings decided entries. It may arrive later than the leader's log.
fn is_catch_up_batch(message: &LogMessage<u8>) -> bool {
    matches!(message, LogMessage::Learn(_) | LogMessage::Snapshot(_))
}

/// Lets 3 lead itself and 4, which start from these disks. Afterwards both have decided the same `decided` entries.
fn assert_agreed(settings: LogConfig, disks: [Durable<u8>; 2], decided: u64) {
    let (now, [three, four]) = (start(), disks);
    let mut logs = [(3, three), (4, four)].map(|(id, durable)| Log::restore(id, settings, durable, now));
    for log in &mut logs {
        log.handle_members(&[3, 4], now);
        [3, 4].into_iter().for_each(|peer| log.handle_reachable(peer, now));
        log.handle_leader(Some(3), now);
    }
    for beat in 0..4 {
        let now = now + beat * settings.heartbeat;
        logs.iter_mut().for_each(|log| log.handle_timeout(now));
        converse_but(is_catch_up_batch, &mut logs, now);
    }
    let states = logs.each_ref().map(|log| (log.decided(), log.hash(), log.accepted_len()));
    assert!(states[0].0 == decided && states[0] == states[1], "{states:?}");
}

/// 3 and 4 accepted a record from 3. Before they could decide it, the other voters left. That decision has the record's
/// place, and only 3 has heard of it.
#[test]
fn a_leader_that_learnt_another_entry_than_it_accepted_sends_it_to_whoever_accepted_the_same() {
    let accepted = Some(Ballot { history_id: HISTORY_ID, round: 1, peer: 3 });
    let common = || Durable { promised: accepted, accepted, ..Durable::default() };
    let all = config(&[0, 1, 2, 3, 4], 0);
    let said = |records: u64| (0..records).map(|number| Arc::new(Entry::Record(record(7, number)))).collect::<Vec<_>>();
    // Of the other's accepted log, this one may have only the beginning.
    for records in 1..=3 {
        let divergent_suffix = said(1).into();
        let entries = vec![all.clone(), config(&[3, 4], 3)].into();
        let learnt = Durable { decided: 2, entries, fork: Some(1), divergent_suffix, ..common() };
        let behind = Durable { decided: 1, entries: [vec![all.clone()], said(records)].concat().into(), ..common() };
        assert_agreed(LogConfig::default(), [learnt, behind], 2);
    }
}

/// The same, but 3 needs the promise of 4, whose log continues the one that 3 has set aside.
#[test]
fn a_longer_log_of_the_ballot_that_the_leader_has_set_aside_is_not_continued() {
    let accepted = Some(Ballot { history_id: HISTORY_ID, round: 1, peer: 3 });
    let common = || Durable { promised: accepted, accepted, ..Durable::default() };
    let all = config(&[0, 1, 2, 3, 4], 0);
    let said = |records: u64| (0..records).map(|number| Arc::new(Entry::Record(record(7, number)))).collect::<Vec<_>>();
    for records in 1..=3 {
        let entries = vec![all.clone(), config(&[3, 4], 4)].into();
        let learnt = Durable { decided: 2, entries, fork: Some(1), divergent_suffix: said(records).into(), ..common() };
        let behind = Durable { decided: 1, entries: [vec![all.clone()], said(5)].concat().into(), ..common() };
        assert_agreed(LogConfig::default(), [learnt, behind], 2);
    }
}

/// The same, with a snapshot that covers the entries set aside just when this peer prepares to lead.
#[test]
fn a_leader_keeps_what_it_promised_itself_until_it_leads() {
    let small = LogConfig { keep_entries: 1, snapshot_entries: 3, ..LogConfig::default() };
    let accepted = Some(Ballot { history_id: HISTORY_ID, round: 1, peer: 3 });
    let common = || Durable { promised: accepted, accepted, ..Durable::default() };
    let [all, said, other] =
        [config(&[0, 1, 2, 3, 4], 0), Entry::Record(record(7, 0)).into(), Entry::Record(record(8, 0)).into()];
    let entries = vec![all.clone(), other, config(&[3, 4], 4)].into();
    let learnt =
        Durable { decided: 3, entries, fork: Some(1), divergent_suffix: vec![Arc::clone(&said)].into(), ..common() };
    let behind = Durable { decided: 1, entries: vec![all, said].into(), ..common() };
    assert_agreed(small, [learnt, behind], 3);
}

/// 3 accepted more than 4 under one ballot. Others were decided in these places, and 3 began anew with a snapshot of
/// them.
#[test]
fn what_was_set_aside_before_a_snapshot_is_still_promised() {
    let now = start();
    let accepted = Some(Ballot { history_id: HISTORY_ID, round: 1, peer: 0 });
    let start = Snapshot {
        index: 9,
        hash: RunningHash::default(),
        lineage: Lineage::known_from(1, HISTORY_ID),
        config: Config { voters: vec![3, 4, 5], tie_breaker: 3, fork: None },
        config_index: 1,
        applied: DedupTable::default(),
        state: Bytes::new(),
    };
    let divergent_suffix = (0..4).map(|number| Arc::new(Entry::Record(record(7, number)))).collect::<Vec<_>>().into();
    let common = Durable {
        promised: accepted,
        accepted,
        decided: 9,
        base: 9,
        fork: Some(2),
        divergent_suffix,
        ..Durable::default()
    };
    let mut log = Log::restore(3, LogConfig::default(), Durable { start: Some(start.into()), ..common }, now);
    log.handle_members(&[3, 4, 5], now);
    log.handle_reachable(4, now);
    log.handle_leader(Some(4), now);
    let ballot = Ballot { history_id: HISTORY_ID, round: 2, peer: 4 };
    let history_id = Some(HISTORY_ID);
    let prepare = Prepare {
        ballot,
        is_takeover: false,
        decided_history: history_id,
        history_id,
        config_index: 1,
        decided: 9,
        len: 4,
        accepted,
    };
    log.handle_message(4, LogMessage::Prepare(prepare), now);
    let mut answers = vec![];
    while let Some(write) = log.poll_write() {
        log.handle_written(write.ticket, now);
        answers.extend(std::iter::from_fn(|| log.poll_transmit()).map(|transmit| transmit.message));
    }
    let promised = answers.iter().find_map(|answer| match answer {
        LogMessage::Promise(promise) => Some((promise.from, promise.entries.len())),
        _ => None,
    });
    assert_eq!(promised, Some((4, 2)), "{answers:?}");
}

/// Nobody ever syncs a member that has no vote.
#[test]
fn what_was_set_aside_leaves_memory_once_the_group_has_gone_on() {
    let now = start();
    let small = LogConfig { keep_entries: 1, snapshot_entries: 4, ..LogConfig::default() };
    let accepted = Some(Ballot { history_id: HISTORY_ID, round: 1, peer: 3 });
    let records = (0..20).map(|session| Arc::new(Entry::Record(record(session, 0))));
    let entries: Entries<u8> = [config(&[0], 0)].into_iter().chain(records).collect::<Vec<_>>().into();
    let divergent_suffix = vec![Arc::new(Entry::Record(record(99, 0)))].into();
    let durable = Durable {
        promised: accepted,
        accepted,
        decided: 21,
        entries,
        fork: Some(1),
        divergent_suffix,
        ..Durable::default()
    };
    let mut logs = [Log::restore(3, small, durable, now)];
    converse(&mut logs, now);
    logs[0].handle_timeout(now);
    assert!(logs[0].first_in_memory() > 10, "{} are in memory", 21 - logs[0].first_in_memory());
}

#[test]
fn a_slow_disk_does_not_keep_everything_in_memory() {
    let now = start();
    let small = LogConfig { keep_entries: 1, snapshot_entries: 4, ..LogConfig::default() };
    let mut log = Log::found(0_u8, small, now);
    log.handle_members(&[0], now);
    log.handle_leader(Some(0), now);
    let mut logs = [log];
    converse(&mut logs, now);
    let [mut log] = logs;
    let (mut disk, mut session) = (VecDeque::new(), 0);
    for _ in 0..500 {
        log.handle_timeout(now);
        session += u64::from(log.propose(record(session, 0).into()));
        disk.extend(std::iter::from_fn(|| log.poll_write()));
        // The disk is always some writes behind.
        if disk.len() > 20 {
            disk.pop_front().into_iter().for_each(|write| log.handle_written(write.ticket, now));
        }
    }
    let in_memory = log.decided() - log.first_in_memory();
    assert!(log.decided() > 200 && in_memory < 100, "{in_memory} of {} entries are in memory", log.decided());
}

#[test]
fn a_second_member_gets_a_vote_while_there_is_always_a_newer_record() {
    let mut sim = Sim::new(3, 2, LogConfig::default());
    sim.slow_disk(1, 60);
    let end = sim.now + Duration::from_secs(20);
    while sim.now < end {
        sim.say(1, 1);
        sim.step();
    }
    let voters = sim.log(0).and_then(|log| log.config()).map(|(_, config)| config.voters.clone());
    assert_eq!(voters, Some(vec![0, 1]));
}
