//! Lamport times follow the authors' wall clocks. A wrong clock may spoil the order, but never costs a record.

use std::sync::Arc;

use bytes::Bytes;
use history::{
    Config, Durable, Entry, History, Limits, LogConfig, LogRecord, MAX_APPLIED_SESSIONS, Message, Pool, Verdict,
};

use crate::{record, start};

const DAY: u64 = 24 * 3600 * 1000;
const TODAY: u64 = 20_000 * DAY;

/// Clocks that stand at 1970, are right, are ten years ahead, and are as far ahead as a clock can be.
const CLOCKS: [u64; 4] = [0, TODAY, TODAY + 3650 * DAY, u64::MAX];

#[test]
fn conversations_of_different_days_stay_in_one_piece() {
    let [monday, tuesday] = [(1, TODAY), (3, TODAY + DAY)].map(|(first_session, day)| {
        let [mut asker, mut answerer] = [first_session, first_session + 1].map(newcomer);
        let question = say(&mut asker, day);
        answerer.resume(vec![question.clone()], start());
        vec![question, say(&mut answerer, day + 1)]
    });
    let mut later = newcomer(9);
    later.resume([tuesday.clone(), monday.clone()].concat(), start());
    assert_eq!(Vec::from_iter(later.pool().records()), [monday, tuesday].concat());
}

#[test]
fn an_answer_follows_its_question_and_a_fresh_pool_takes_both_whatever_the_clocks_say() {
    for askers_clock in CLOCKS {
        for answerers_clock in CLOCKS {
            let question = say(&mut newcomer(2), askers_clock);
            let mut answerer = newcomer(1);
            answerer.resume(vec![question.clone()], start());
            let answer = say(&mut answerer, answerers_clock);
            // Like a released one, this pool starts at 0 and reads no clock. The later record reaches it first.
            let mut fresh = pool(Limits::default());
            for record in [&answer, &question] {
                fresh.handle_message(1, Message::Records(record.clone().into()), start());
            }
            assert_eq!(Vec::from_iter(fresh.records()), [question, answer], "{askers_clock}, {answerers_clock}");
        }
    }
}

#[test]
fn a_session_whose_clock_is_ahead_does_not_raise_a_pools_floor_above_the_present() {
    let mut small = pool(Limits { sessions: 3, ..Limits::default() });
    let records = [(1, u64::MAX), (2, TODAY), (3, TODAY + DAY), (4, TODAY + 2 * DAY)];
    for (session, clock) in records {
        let record = say(&mut newcomer(session), clock);
        small.handle_message(1, Message::Records(record.clone().into()), start());
        assert!(small.records().any(|kept| kept == record), "the line of session {session} is refused");
    }
    assert_eq!(small.sessions(), 3, "two sessions are forgotten");
}

#[test]
fn a_record_after_a_restart_is_applied_although_a_clock_that_was_ahead_has_raised_the_logs_floor() {
    let ahead = say(&mut newcomer(1), u64::MAX);
    let mut entries = vec![Arc::new(Entry::Config(Config { voters: vec![0, 1, 2], tie_breaker: 0, fork: None }))];
    for session in 0..=MAX_APPLIED_SESSIONS as u64 {
        entries
            .push(Arc::new(Entry::Record(LogRecord { lamport: ahead.lamport + session, ..record(10 + session, 0) })));
    }
    let disk = Durable { decided: entries.len() as u64, entries: entries.into(), ..Durable::default() };
    let session = record(2, 0).id.session;
    // The pool looks at all its sessions whenever it forgets one, so a pool of the usual size would make this slow.
    let limits = Limits { sessions: 8, ..Limits::default() };
    let mut restarted = History::restore((0, session), limits, LogConfig::default(), disk, 0, start());
    assert_eq!(restarted.log().applied().floor(), ahead.lamport);
    let record = say(&mut restarted, TODAY);
    assert_eq!(restarted.log().applied().verdict(&record), Verdict::Applied);
}

fn newcomer(session: u64) -> History<u8> {
    History::join(0, record(session, 0).id.session, Limits::default(), LogConfig::default(), 0, start())
}

fn pool(limits: Limits) -> Pool<u8> {
    Pool::new(record(99, 0).id.session, limits, 0, start())
}

/// Says a record at a Unix time in milliseconds, and returns it as others get it.
fn say(author: &mut History<u8>, clock: u64) -> LogRecord {
    let id = author.say_at(None, Bytes::from_static(b"a line"), clock, start()).expect("there is room");
    // A poll ends the batch.
    while author.poll_event().is_some() {}
    author.pool().record(id).expect("the pool shows its own line")
}
