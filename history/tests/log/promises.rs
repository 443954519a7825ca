//! The logs that a promise brings, and those that it keeps back.

use std::sync::Arc;
use std::time::Instant;

use history::{
    Ballot, Beat, Config, Entries, Entry, Fork, HistoryId, Log, LogConfig, LogMessage, Prepare, Promise, RunningHash,
};

use crate::{record, start, sync};

type Message = LogMessage<u8>;

/// Returns the messages of a log, once all is written.
fn said(log: &mut Log<u8>, now: Instant) -> Vec<Message> {
    let mut said = Vec::new();
    loop {
        while let Some(transmit) = log.poll_transmit() {
            said.push(transmit.message);
        }
        let Some(write) = log.poll_write() else { return said };
        log.handle_written(write.ticket, now);
    }
}

fn hash(entries: &Entries<u8>) -> RunningHash {
    entries.iter().fold(RunningHash::default(), |hash, entry| hash.then(&entry))
}

/// A follower of 0 whose history 0 has begun and which knows that; what it accepted beyond is of a takeover by 1, with
/// a record.
struct Follower {
    log: Log<u8>,
    now: Instant,
    founded: HistoryId<u8>,
    taken_over: HistoryId<u8>,
}

fn follower() -> Follower {
    let (now, founded) = (start(), HistoryId::founded(0));
    let taken_over = founded.taken_over(1);
    let mut log = Log::new(2, LogConfig::default(), now);
    log.handle_members(&[0, 1, 2, 3], now);
    [0, 1, 3].into_iter().for_each(|peer| log.handle_reachable(peer, now));
    log.handle_leader(Some(0), now);
    let begins: Entries<u8> =
        vec![Arc::new(Entry::Config(Config { voters: vec![0, 1, 2], tie_breaker: 0, fork: None }))].into();
    let first = Ballot { history_id: founded, round: 1, peer: 0 };
    log.handle_message(0, sync(first, founded, 0, RunningHash::default(), begins.clone()), now);
    let beat = Message::Beat(Beat { ballot: first, history_id: None, len: 1, decided: 1, sync: true, sure: false });
    log.handle_message(0, beat, now);
    assert_eq!((log.decided(), log.history_id()), (1, Some(founded)));

    let fork = Fork { history_id: taken_over, index: 1, hash: hash(&begins) };
    let fork = Entry::Config(Config { voters: vec![1, 2], tie_breaker: 1, fork: Some(fork) });
    let entries = vec![Arc::new(fork), Arc::new(Entry::Record(record(7, 0)))];
    let second = Ballot { history_id: taken_over, round: 1, peer: 1 };
    log.handle_message(1, sync(second, founded, 1, hash(&begins), entries), now);
    said(&mut log, now);
    assert_eq!((log.accepted(), log.decided(), log.history_id()), (Some(second), 1, Some(founded)));
    Follower { log, now, founded, taken_over }
}

impl Follower {
    /// Its promise to 0, of which the decided and the accepted log are of these histories.
    fn promise(&mut self, chain: HistoryId<u8>, history_id: HistoryId<u8>, decided: u64) -> Message {
        let accepted = Some(Ballot { history_id: self.taken_over, round: 1, peer: 1 });
        let ballot = Ballot { history_id: self.taken_over, round: 9, peer: 0 };
        let prepare = Message::Prepare(Prepare {
            ballot,
            is_takeover: false,
            decided_history: Some(chain),
            history_id: Some(history_id),
            config_index: decided,
            decided,
            len: decided,
            accepted,
        });
        self.log.handle_message(0, prepare, self.now);
        let said = said(&mut self.log, self.now);
        said.into_iter().find(|message| matches!(message, Message::Promise(_))).expect("it promises")
    }
}

/// The leader knows that the takeover is decided, and has less of it.
#[test]
fn what_was_accepted_of_a_takeover_is_brought_to_its_leader_by_one_that_does_not_know_it_decided() {
    let mut follower = follower();
    let taken_over = follower.taken_over;
    let Message::Promise(Promise { withheld, decided_history: chain, history_id, from, entries, .. }) =
        follower.promise(taken_over, taken_over, 2)
    else {
        panic!("no promise");
    };
    assert_eq!((withheld, chain, history_id), (false, Some(follower.founded), Some(taken_over)));
    assert_eq!(from + entries.len(), 3, "the line is brought");
    assert!(matches!(entries.iter().last().as_deref(), Some(Entry::Record(_))));
}

/// The leader goes on in the history that the takeover left: what was accepted of the takeover says nothing there, but
/// is told.
#[test]
fn what_was_accepted_of_a_takeover_is_brought_to_a_leader_of_the_history_before() {
    let mut follower = follower();
    let founded = follower.founded;
    let Message::Promise(Promise { withheld, from, entries, .. }) = follower.promise(founded, founded, 1) else {
        panic!("no promise");
    };
    assert_eq!((withheld, from, entries.len()), (false, 1, 2));
}

#[test]
fn a_log_that_has_no_place_in_common_with_the_leaders_is_withheld() {
    let mut follower = follower();
    let apart = HistoryId::founded(3);
    let Message::Promise(Promise { withheld, history_id, entries, .. }) = follower.promise(apart, apart, 5) else {
        panic!("no promise");
    };
    assert_eq!(
        (withheld, history_id, entries.len()),
        (true, Some(follower.taken_over), 0),
        "its history is told: it never counts there"
    );
}
