//! Records that one has passed over or given up, and that somebody still has: each gets its place.

use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use history::{
    Ballot, Baseline, Beat, CatchUpBatch, Config, Durable, Entry, History, HistoryId, Limits, Log, LogConfig,
    LogMessage, LogRecord, LogStatus, Loss, Message, Range, RunningHash, Session, To, Want,
};
use uuid::Uuid;

use crate::{record, start, sync};

const OTHER: u8 = 1;

/// All is written at once. What its pool says to the other.
pub(crate) fn turn(history: &mut History<u8>, now: Instant) -> Vec<Message> {
    while let Some(write) = history.poll_write() {
        history.handle_written(write.ticket, now);
    }
    while history.poll_log_transmit().is_some() {}
    let said = std::iter::from_fn(|| history.poll_pool_transmit());
    said.filter(|transmit| transmit.to == To::One(OTHER)).map(|transmit| transmit.message).collect()
}

fn session(number: u64) -> Session {
    record(number, 0).id.session
}

fn range(lo: u64, hi: u64) -> Range {
    Range { session: session(7), lo, hi, lamport: hi }
}

/// The only voter, which has passed over the first `passed` records of a session, and reaches another member.
fn leader(passed: u64, now: Instant) -> History<u8> {
    let mut leader = voter(Session::new(Uuid::from_u128(99)), now);
    leader.adopt(confirmed(passed, now), now);
    leader.handle_reachable(OTHER, now);
    turn(&mut leader, now);
    leader
}

/// The only voter of its group, which leads.
fn voter(run: Session, now: Instant) -> History<u8> {
    let mut voter = History::found(0, run, Limits::default(), LogConfig::default(), 0, now);
    voter.handle_members(&[0], now);
    voter.handle_leader(Some(0), now);
    turn(&mut voter, now);
    assert!(voter.log().established().is_some());
    voter
}

/// The state of one that knows the first `passed` records of a session as confirmed.
fn confirmed(passed: u64, now: Instant) -> Baseline {
    let mut author = voter(session(7), now);
    (0..passed).for_each(|_| _ = author.say(None, Bytes::new(), now));
    turn(&mut author, now);
    author.pool().baseline()
}

fn offer(ranges: Vec<Range>) -> Message {
    Message::Digest { ranges, reply: false }
}

fn next_confirmed(history: &History<u8>) -> u64 {
    history.log().applied().next(session(7))
}

#[test]
fn a_leader_takes_what_it_has_passed_over_from_whoever_still_has_it() {
    let now = start();
    let mut leader = leader(2, now);
    leader.handle_pool_message(OTHER, offer(vec![range(0, 2)]), now);
    let pull = Message::Pull { wants: vec![Want { session: session(7), from: 0 }] };
    assert!(turn(&mut leader, now).contains(&pull));
    for number in 0..2 {
        leader.handle_pool_message(OTHER, Message::Records(record(7, number).into()), now);
        turn(&mut leader, now);
    }
    assert_eq!((next_confirmed(&leader), leader.pool().len()), (2, 0));
}

/// Thousands of others said something since, so the pool has forgotten the first speaker.
#[test]
fn a_member_that_was_silent_for_long_is_heard_and_confirmed() {
    let now = start();
    let few = Limits { sessions: 3, ..Limits::default() };
    let mut leader = History::found(0, Session::new(Uuid::from_u128(99)), few, LogConfig::default(), 0, now);
    leader.handle_members(&[0], now);
    leader.handle_leader(Some(0), now);
    leader.handle_reachable(OTHER, now);
    let mut lamport = 0;
    let mut record = |session, number| {
        lamport += 10;
        Message::Records(LogRecord { lamport, ..record(session, number) }.into())
    };
    for session in 7..17 {
        leader.handle_pool_message(OTHER, record(session, 0), now);
        turn(&mut leader, now);
    }
    assert!(leader.pool().sessions() <= 3 && next_confirmed(&leader) == 1);
    leader.handle_pool_message(OTHER, record(7, 1), now);
    turn(&mut leader, now);
    assert_eq!(next_confirmed(&leader), 2);
}

#[test]
fn of_records_that_a_leader_has_passed_over_only_those_are_left_out_that_nobody_has() {
    let (mut now, numbers) = (start(), [0, 1, 3]);
    let mut leader = leader(5, now);
    // The third is lost, and so is the last.
    let has = |from: u64| numbers.into_iter().filter(move |number| from <= *number);
    for _ in 0..20 {
        let lo = has(next_confirmed(&leader)).next();
        leader.handle_pool_message(
            OTHER,
            offer(lo.map(|lo| range(lo, if lo < 2 { 2 } else { 4 })).into_iter().collect()),
            now,
        );
        let wants = turn(&mut leader, now).into_iter().filter_map(|said| match said {
            Message::Pull { wants } => Some(wants),
            _ => None,
        });
        let wants: Vec<Want> = wants.flatten().collect();
        for want in wants {
            for number in has(want.from).take_while(|number| *number == want.from || *number == want.from + 1) {
                leader.handle_pool_message(OTHER, Message::Records(record(7, number).into()), now);
            }
        }
        now += Duration::from_millis(500);
        leader.handle_timeout(now);
        turn(&mut leader, now);
    }
    let places = leader.log().records().flat_map(|(_, records)| records.numbers());
    assert!(places.eq(numbers), "{:?}", leader.log().records().collect::<Vec<_>>());
}

#[test]
fn a_member_says_which_records_are_neither_in_its_pool_nor_in_its_log() {
    let now = start();
    let mut member = leader(3, now);
    let pull = |from| Message::Pull { wants: vec![Want { session: session(7), from }] };
    member.handle_pool_message(OTHER, pull(0), now);
    assert_eq!(turn(&mut member, now), [Message::Rest { ranges: vec![range(3, 3)] }]);
    member.handle_pool_message(OTHER, pull(3), now);
    assert_eq!(turn(&mut member, now), []);
}

#[test]
fn a_record_that_came_with_a_log_alone_is_offered_when_another_leaders_log_takes_its_place() {
    let now = start();
    let (run, history_id) = (Session::new(Uuid::from_u128(99)), HistoryId::founded(1));
    let config = Arc::new(Entry::Config(Config { voters: vec![1, 2, 3], tie_breaker: 1, fork: None }));
    let ballot = |peer| Ballot { history_id, round: u64::from(peer), peer };
    let mut member = History::join(2, run, Limits::default(), LogConfig::default(), 0, now);
    member.handle_members(&[1, 2, 3], now);
    member.handle_leader(Some(1), now);
    let begun = RunningHash::default();
    let entries = vec![Arc::clone(&config), Arc::new(Entry::Record(record(7, 0)))];
    member.handle_log_message(1, sync(ballot(1), history_id, 0, begun, entries), now);
    let beat = LogMessage::Beat(Beat {
        ballot: ballot(1),
        history_id: Some(history_id),
        len: 2,
        decided: 1,
        sync: true,
        sure: false,
    });
    member.handle_log_message(1, beat, now);
    turn(&mut member, now);
    assert_eq!((member.log().decided(), member.log().accepted_len(), member.pool().len()), (1, 2, 0));
    member.handle_leader(Some(3), now);
    member.handle_log_message(3, sync(ballot(3), history_id, 1, begun.then(&config), Vec::new()), now);
    assert_eq!(member.log().accepted_len(), 1);
    assert!(member.pool().records().map(|record| record.id).eq([record(7, 0).id]));
}

/// The member that told the newcomer of these records may be gone, with all others that had them. Some of the records
/// had not arrived yet.
#[test]
fn all_records_that_a_newcomer_was_told_of_are_offered_by_it() {
    let now = start();
    for passed in 0..=4 {
        let run = Session::new(Uuid::from_u128(99));
        let mut newcomer = History::<u8>::join(0, run, Limits::default(), LogConfig::default(), 0, now);
        newcomer.adopt(confirmed(passed, now), now);
        newcomer.take_back((0..4).rev().map(|number| record(7, number)).collect(), now);
        let kept: Vec<u64> = newcomer.pool().records().map(|record| record.id.number).collect();
        assert_eq!(kept, [0, 1, 2, 3], "{passed} were passed over");
    }
}

#[test]
fn whoever_takes_over_from_a_founder_that_nobody_heard_of_again_keeps_the_foundation() {
    let now = start();
    let founded = HistoryId::founded(1);
    let mut log = Log::<u8>::new(2, LogConfig::default(), now);
    log.handle_members(&[1, 2], now);
    log.handle_reachable(1, now);
    log.handle_leader(Some(1), now);
    let config = Arc::new(Entry::Config(Config { voters: vec![1], tie_breaker: 1, fork: None }));
    let ballot = Ballot { history_id: founded, round: 1, peer: 1 };
    log.handle_message(1, sync(ballot, founded, 0, RunningHash::default(), vec![config]), now);
    log.handle_unreachable(1, Loss::Gone, now);
    log.handle_leader(Some(2), now);
    assert_eq!((log.decided(), log.accepted_len(), log.takeover(&[1], now)), (0, 1, Ok(())));
    while let Some(write) = log.poll_write() {
        log.handle_written(write.ticket, now);
    }
    assert_eq!((log.decided(), log.lineage().at(1), log.history_id()), (2, Some(founded), Some(founded.taken_over(2))));
}

#[test]
fn a_leader_gives_a_fence_once_it_knows_which_ballots_those_in_reach_have_seen() {
    let now = start();
    let mut leader = leader(0, now);
    assert_eq!(leader.log().fence(false), None);
    let other = Log::<u8>::new(OTHER, LogConfig::default(), now).log_status();
    leader.handle_log_message(OTHER, LogMessage::Status { log_status: other, reply: false }, now);
    assert!(leader.log().fence(false).is_some());
    assert_eq!(leader.log().fence(true), None, "others are about to join");
    leader.handle_reachable(2, now);
    assert_eq!(leader.log().fence(false), None);
    // One that hangs is not waited for.
    leader.handle_timeout(now + Duration::from_secs(2));
    assert!(leader.log().fence(false).is_some() && leader.log().fence(true).is_some());
}

#[test]
fn a_voter_that_gave_up_what_it_acknowledged_is_missing_until_it_has_accepted_again() {
    let now = start();
    let history_id = HistoryId::founded(1);
    let ballot = |round| Ballot { history_id, round, peer: 1 };
    let entries = vec![Arc::new(Entry::Config(Config { voters: vec![1, 2, 3], tie_breaker: 1, fork: None }))].into();
    let accepted = Some(ballot(1));
    let durable = Durable { promised: accepted, accepted, decided: 1, entries, ..Durable::default() };
    let mut log = Log::<u8>::restore(1, LogConfig::default(), durable.clone(), now);
    log.handle_reachable(2, now);
    assert_eq!(log.missing_voters(), [3]);
    let other = Log::<u8>::restore(2, LogConfig::default(), durable, now).log_status();
    let forgetful = LogStatus { accepted: None, abandoned: Some(ballot(1)), ..other.clone() };
    for (log_status, missing) in [(forgetful, vec![2, 3]), (other, vec![3])] {
        log.handle_message(2, LogMessage::Status { log_status, reply: false }, now);
        assert_eq!(log.missing_voters(), missing);
    }
}

/// Carries messages among these logs until none is left. Who is not there gets none.
pub(crate) fn converse(logs: &mut [Log<u8>], now: Instant) {
    converse_but(|_| false, logs, now);
}

/// Does the same, but loses some messages.
pub(crate) fn converse_but(is_lost: impl Fn(&LogMessage<u8>) -> bool, logs: &mut [Log<u8>], now: Instant) {
    let mut sent = vec![];
    loop {
        for log in logs.iter_mut() {
            while let Some(write) = log.poll_write() {
                log.handle_written(write.ticket, now);
            }
            let me = log.me();
            sent.extend(std::iter::from_fn(|| log.poll_transmit()).map(|transmit| (me, transmit)));
        }
        if sent.is_empty() {
            return;
        }
        for (from, transmit) in sent.drain(..).filter(|(_, transmit)| !is_lost(&transmit.message)) {
            for log in logs.iter_mut().filter(|log| transmit.to.contains(&log.me())) {
                log.handle_message(from, transmit.message.clone(), now);
            }
        }
    }
}

/// 1 has more entries than a message takes, and dies before it has sent them all.
#[test]
fn a_voter_that_dies_amid_its_promise_keeps_nobody_from_leading() {
    let now = start();
    let accepted = Some(Ballot { history_id: HistoryId::founded(0), round: 1, peer: 0 });
    let all = Arc::new(Entry::Config(Config { voters: vec![0, 1, 2, 3, 4], tie_breaker: 0, fork: None }));
    let long = |number| Arc::new(Entry::Record(LogRecord { body: vec![b'x'; 60_000].into(), ..record(7, number) }));
    let mut logs: Vec<_> = (1..5)
        .map(|id| {
            let records = (0..6).filter(|_| id == 1).map(long);
            let entries = [all.clone()].into_iter().chain(records).collect::<Vec<_>>().into();
            let durable = Durable { promised: accepted, accepted, decided: 1, entries, ..Durable::default() };
            let mut log = Log::restore(id, LogConfig::default(), durable, now);
            log.handle_members(&[0, 1, 2, 3, 4], now);
            (1..5).for_each(|peer| log.handle_reachable(peer, now));
            log.handle_leader(Some(2), now);
            log
        })
        .collect();
    converse_but(|message| matches!(message, LogMessage::More { .. }), &mut logs, now);
    assert_eq!(logs[1].established(), None, "the log of 1 is longer");
    logs.remove(0);
    logs.iter_mut().for_each(|log| log.handle_unreachable(1, Loss::Gone, now));
    for beat in 1..4 {
        let now = now + beat * LogConfig::default().heartbeat;
        logs.iter_mut().for_each(|log| log.handle_timeout(now));
        converse(&mut logs, now);
    }
    let ballot = logs[0].established().expect("three of five are a quorum");
    assert_eq!(ballot.round, 3, "what 1 promised under the ballot before may still come, and counts no more");
}

/// The leader before had begun to make a voter of 4, and died. Of the other voters one gave up what it had
/// acknowledged.
#[test]
fn a_greater_log_of_one_that_does_not_vote_lets_a_forgetful_voter_count() {
    let now = start();
    let history_id = HistoryId::founded(1);
    let ballot = |round, peer| Some(Ballot { history_id, round, peer });
    let config =
        |voters: &[u8]| Arc::new(Entry::Config(Config { voters: voters.to_vec(), tie_breaker: 1, fork: None }));
    let begun = Durable { decided: 1, entries: vec![config(&[1, 2, 3])].into(), ..Durable::default() };
    let kept = Durable { promised: ballot(1, 3), accepted: ballot(1, 3), ..begun.clone() };
    let forgetful = Durable { promised: ballot(1, 3), abandoned: ballot(1, 3), ..begun.clone() };
    let entries = vec![config(&[1, 2, 3]), config(&[1, 2, 3, 4])].into();
    let greater = Durable { promised: ballot(2, 3), accepted: ballot(2, 3), entries, ..begun };
    let restore = |(id, durable)| Log::restore(id, LogConfig::default(), durable, now);
    let mut logs = [(1_u8, kept), (2, forgetful), (4, greater)].map(restore);
    for log in &mut logs {
        log.handle_members(&[1, 2, 3, 4], now);
        [1, 2, 4].into_iter().for_each(|peer| log.handle_reachable(peer, now));
    }
    converse(&mut logs, now);
    logs.iter_mut().for_each(|log| log.handle_leader(Some(1), now));
    converse(&mut logs, now);
    assert!(logs[0].established() > ballot(2, 3));
    assert_eq!(logs[0].decided(), 2);
}

#[test]
fn nobody_learns_from_whom_it_did_not_ask() {
    let now = start();
    let (history_id, hash) = (HistoryId::founded(1), Some(RunningHash::default()));
    let entries = vec![Arc::new(Entry::Config(Config { voters: vec![1], tie_breaker: 1, fork: None }))].into();
    let learn = LogMessage::Learn(CatchUpBatch { history_id, from: 0, hash, entries, decided: 1 });
    let mut log = Log::<u8>::new(2, LogConfig::default(), now);
    [1, 3].into_iter().for_each(|peer| log.handle_reachable(peer, now));
    log.handle_message(3, learn.clone(), now);
    assert_eq!(log.decided(), 0);
    log.handle_leader(Some(1), now);
    log.handle_message(1, learn, now);
    assert_eq!(log.decided(), 1);
}
