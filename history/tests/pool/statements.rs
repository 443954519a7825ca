//! One promise a test.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use bytes::Bytes;
use history::{Event, Limits, MAX_BODY_BYTES, Message, Pool, Range, SayError, To};

use crate::cluster::{Cluster, id, range, record};
use crate::{session, start};

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn a_record_is_shown_at_its_author_at_once_and_alone() {
    let mut cluster = Cluster::new(1, Limits::default());
    let said = cluster.say(0, "Hi");
    assert_eq!(said, id(0, 0));
    assert_eq!(cluster.delivered(0), [said]);
    assert_eq!(cluster.pools[0].poll_transmit(), None);
}

#[test]
fn a_record_goes_to_all_reachable_peers_as_one_transmit() {
    let mut cluster = Cluster::linked(3, Limits::default());
    cluster.take_sent();
    let said = cluster.say(0, "Hi");
    assert_eq!(cluster.take_sent().len(), 2);
    assert_eq!(cluster.delivered(1), [said]);
    assert_eq!(cluster.delivered(2), [said]);
}

#[test]
fn numbers_begin_at_0_and_are_not_reused() {
    let mut cluster = Cluster::new(1, Limits::default());
    let said: Vec<_> = (0..30).map(|_| cluster.say(0, "Hi").number).collect();
    assert_eq!(said, Vec::from_iter(0..30));
}

#[test]
fn a_body_may_be_as_long_as_stated_and_comes_back_if_it_is_longer() {
    let mut cluster = Cluster::linked(2, Limits::default());
    cluster.say(0, vec![7; MAX_BODY_BYTES]);
    assert_eq!(cluster.delivered(1).len(), 1);
    let long = Bytes::from(vec![7; MAX_BODY_BYTES + 1]);
    let now = cluster.now;
    let error = cluster.pools[0].say(None, long.clone(), now).unwrap_err();
    assert_eq!(error.to_string(), "a message of 70001 bytes is longer than 70000");
    assert_eq!(error, SayError::TooLong(long));
    assert_eq!(cluster.say(0, "next").number, 1);
}

#[test]
fn a_kept_body_does_not_keep_the_buffer_it_was_cut_from_alive() {
    let mut cluster = Cluster::new(1, Limits::default());
    let frame = Bytes::from(vec![b'x'; 1000]);
    let mut record = record(id(1, 0), 1, &[]);
    record.body = frame.slice(10..20);
    cluster.receive(0, 1, Message::Records(record.into()));
    assert_eq!(cluster.pools[0].records().count(), 1);
    assert!(frame.is_unique());
}

#[test]
fn peers_that_meet_learn_what_the_other_said_before() {
    let mut cluster = Cluster::new(2, Limits::default());
    let (mine, yours) = (cluster.say(0, "mine"), cluster.say(1, "yours"));
    cluster.link(0, 1);
    assert_eq!(cluster.delivered(0), [mine, yours]);
    assert_eq!(cluster.delivered(1), [yours, mine]);
}

#[test]
fn a_record_outlives_its_author_once_another_has_it() {
    let mut cluster = Cluster::new(3, Limits::default());
    let said = cluster.say(0, "remember me");
    cluster.link(0, 1);
    cluster.cut(0, 1);
    cluster.link(1, 2);
    assert_eq!(cluster.delivered(2), [said]);
}

#[test]
fn a_record_that_comes_twice_is_shown_once_and_counted() {
    let mut cluster = Cluster::new(1, Limits::default());
    for _ in 0..2 {
        cluster.receive(0, 1, Message::Records(record(id(1, 0), 1, &[]).into()));
    }
    assert_eq!(cluster.delivered(0), [id(1, 0)]);
    assert_eq!(cluster.pools[0].counts().duplicates, 1);
}

#[test]
fn a_lost_record_is_pulled_when_the_next_one_comes() {
    let mut cluster = Cluster::linked(2, Limits::default());
    cluster.say_unheard(0, "lost");
    cluster.say(0, "heard");
    assert_eq!(cluster.delivered(1), [id(0, 0), id(0, 1)]);
}

#[test]
fn a_lost_last_record_is_pulled_within_about_a_second() {
    let mut cluster = Cluster::linked(2, Limits::default());
    let said = cluster.say_unheard(0, "lost");
    cluster.pass(SECOND);
    assert_eq!(cluster.delivered(1), [said]);
}

#[test]
fn a_peer_that_returns_to_four_neighbours_fetches_each_record_once() {
    let mut cluster = Cluster::linked(5, Limits::default());
    cluster.cut_off(4);
    for n in 0..400 {
        cluster.say(n % 4, vec![0; 2000]);
    }
    cluster.take_sent();
    for neighbour in 0..4 {
        cluster.join(4, neighbour);
    }
    cluster.pass(Duration::ZERO);
    assert_eq!(cluster.delivered(4).len(), 400);
    assert_eq!(cluster.records_sent_to(4), 400);
}

#[test]
fn an_answer_to_a_pull_is_bounded_and_the_rest_is_pulled_at_once() {
    let mut cluster = Cluster::new(2, Limits::default());
    for _ in 0..10 {
        cluster.say(0, vec![0; 60_000]);
    }
    cluster.link(0, 1);
    assert_eq!(cluster.delivered(1).len(), 10);
    let fetches = |sent: &[(usize, usize, Message)]| {
        let fetches = sent.iter().filter(|(_, _, m)| matches!(m, Message::Pull { .. }));
        fetches.count()
    };
    assert_eq!(fetches(&cluster.take_sent()), 3);
}

#[test]
fn a_pull_that_is_not_answered_is_asked_of_another_after_a_second() {
    let (mut pool, now) = between_two_peers();
    let offer = || Message::Rest { ranges: vec![range(9, 0, 1, 1)] };
    pool.handle_message(1, offer(), now);
    assert_eq!(fetches(&mut pool), [(1, 0)]);
    pool.handle_message(2, offer(), now + SECOND / 2);
    assert_eq!(fetches(&mut pool), []);
    pool.handle_message(2, offer(), now + SECOND);
    assert_eq!(fetches(&mut pool), [(2, 0)]);
}

#[test]
fn who_does_not_answer_a_pull_is_soon_met_again_however_many_others_there_are() {
    let mut pool = Pool::new(session(1), Limits::default(), 7, start());
    for peer in 0..100 {
        pool.handle_reachable(peer, start());
    }
    pool.handle_message(0, Message::Digest { ranges: vec![range(0, 0, 1, 1)], reply: false }, start());
    while pool.poll_transmit().is_some() {}
    let mut met = false;
    for _ in 0..3 {
        let due = pool.poll_timeout().unwrap();
        pool.handle_timeout(due);
        while let Some(transmit) = pool.poll_transmit() {
            met |= transmit.to == To::One(0) && matches!(transmit.message, Message::Digest { reply: true, .. });
        }
    }
    assert!(met);
}

#[test]
fn when_a_pull_has_ended_another_peer_that_has_more_is_asked_at_once() {
    let (mut pool, now) = between_two_peers();
    pool.handle_message(1, Message::Rest { ranges: vec![range(9, 0, 1, 1)] }, now);
    assert_eq!(fetches(&mut pool), [(1, 0)]);
    pool.handle_message(2, Message::Records(record(id(9, 1), 2, &[]).into()), now);
    assert_eq!(fetches(&mut pool), []);
    pool.handle_message(1, Message::Records(record(id(9, 0), 1, &[]).into()), now);
    assert_eq!(fetches(&mut pool), [(2, 1)]);
}

#[test]
fn what_was_pulled_from_a_peer_that_vanishes_is_looked_for_elsewhere_at_once() {
    let mut cluster = Cluster::new(3, Limits::default());
    let said = cluster.say(0, "Hi");
    cluster.link(0, 2);
    cluster.pools[1].handle_reachable(9, cluster.now);
    let offer = Message::Digest { ranges: vec![range(0, 0, 1, 1)], reply: false };
    cluster.receive(1, 9, offer);
    cluster.link(1, 2);
    assert_eq!(cluster.delivered(1), []);
    cluster.pools[1].handle_unreachable(9, cluster.now);
    cluster.pass(Duration::ZERO);
    assert_eq!(cluster.delivered(1), [said]);
}

#[test]
fn a_record_is_held_until_what_it_follows_is_shown() {
    let mut cluster = Cluster::new(1, Limits::default());
    let (question, answer) = (id(1, 0), id(2, 0));
    cluster.receive(0, 2, Message::Records(record(answer, 2, &[question]).into()));
    cluster.receive(0, 2, Message::Records(record(id(2, 1), 3, &[]).into()));
    cluster.pass(4 * SECOND);
    assert_eq!(cluster.delivered(0), []);
    cluster.receive(0, 1, Message::Records(record(question, 1, &[]).into()));
    assert_eq!(cluster.delivered(0), [question, answer, id(2, 1)]);
}

#[test]
fn a_record_is_held_no_longer_than_five_seconds() {
    let mut cluster = Cluster::new(1, Limits::default());
    cluster.receive(0, 2, Message::Records(record(id(2, 0), 2, &[id(1, 0)]).into()));
    cluster.pass(5 * SECOND - Duration::from_millis(1));
    assert_eq!(cluster.delivered(0), []);
    cluster.pass(Duration::from_millis(1));
    assert_eq!(cluster.delivered(0), [id(2, 0)]);
}

#[test]
fn an_answer_names_what_it_answers() {
    let mut cluster = Cluster::linked(3, Limits::default());
    cluster.say(0, "one");
    cluster.say(1, "two");
    cluster.say(1, "three");
    cluster.say(2, "four");
    let heads: Vec<_> = cluster.pools[0].records().map(|record| record.heads.clone()).collect();
    assert_eq!(heads, [vec![], vec![id(0, 0)], vec![], vec![id(1, 1)]]);
}

#[test]
fn a_record_names_the_eight_records_last_shown_when_more_were_said_at_once() {
    let mut cluster = Cluster::new(1, Limits::default());
    for author in 1..=10 {
        cluster.receive(0, 1, Message::Records(record(id(author, 0), 1, &[]).into()));
    }
    cluster.say(0, "all of you");
    let own = cluster.pools[0].records().last().unwrap();
    assert_eq!(own.heads, Vec::from_iter((3..=10).map(|author| id(author, 0))));
}

#[test]
fn records_are_kept_in_one_order_everywhere() {
    let mut cluster = Cluster::new(2, Limits::default());
    for n in 0..6 {
        cluster.say(n % 2, "at once");
    }
    cluster.link(0, 1);
    cluster.say(1, "after all of them");
    let order = |peer: usize| Vec::from_iter(cluster.pools[peer].records().map(|record| record.id));
    assert_eq!(order(0), order(1));
    assert_eq!(order(0).last(), Some(&id(1, 3)));
}

#[test]
fn nothing_is_given_up_because_a_newcomer_never_had_it() {
    let mut cluster = Cluster::new(4, Limits::default());
    cluster.link(0, 1);
    cluster.say_unheard(0, "missed by 1");
    let baseline = cluster.pools[0].baseline();
    cluster.adopt(2, baseline);
    // The author is out of reach while the newcomer, which keeps nothing of it, is in reach for long.
    cluster.cut(0, 1);
    cluster.link(1, 2);
    cluster.pass(Duration::from_secs(60));
    assert_eq!(cluster.events(1), []);
    cluster.link(0, 1);
    assert_eq!(cluster.delivered(1), [id(0, 0)]);
}

#[test]
fn what_no_peer_has_any_more_is_skipped_and_told() {
    let (mut pool, _) = after_a_skip();
    let skipped = Event::Skipped { session: session(9), from: 0, to: 10 };
    assert_eq!((pool.poll_event(), pool.poll_event()), (Some(skipped), None));
    assert_eq!((fetches(&mut pool), pool.counts().skipped), (vec![(1, 10)], 10));
}

#[test]
fn kept_records_stay_for_others_while_no_peer_has_later_ones_than_the_lost() {
    let (mut pool, mut now) = between_two_peers();
    pool.handle_message(1, Message::Records(record(id(9, 0), 1, &[]).into()), now);
    assert!(matches!(pool.poll_event(), Some(Event::Delivered(_))));
    for _ in 0..5 {
        // Peer 1 has confirmed ten records, and has lost them since.
        pool.handle_message(1, Message::Rest { ranges: vec![range(9, 10, 10, 10)] }, now);
        now += SECOND;
        pool.handle_timeout(now);
    }
    let skipped = Event::Skipped { session: session(9), from: 1, to: 10 };
    assert_eq!((pool.poll_event(), pool.poll_event()), (Some(skipped), None));
    assert_eq!((fetches(&mut pool), pool.records().count()), (vec![], 1));
    // A record that follows a lost one waits for nobody.
    pool.handle_message(2, Message::Records(record(id(8, 0), 11, &[id(9, 9)]).into()), now);
    assert!(matches!(pool.poll_event(), Some(Event::Delivered(_))));
    // A later record needs the place of those that are lost.
    for _ in 0..5 {
        pool.handle_message(2, Message::Rest { ranges: vec![range(9, 12, 13, 13)] }, now);
        now += SECOND;
        pool.handle_timeout(now);
    }
    let skipped = Event::Skipped { session: session(9), from: 10, to: 12 };
    assert_eq!((pool.poll_event(), fetches(&mut pool).first()), (Some(skipped), Some(&(2, 12))));
}

#[test]
fn a_lost_record_that_a_later_peer_brings_is_shown_after_all() {
    let (mut pool, mut now) = between_two_peers();
    pool.handle_message(1, Message::Records(record(id(9, 0), 1, &[]).into()), now);
    pool.handle_message(1, Message::Rest { ranges: vec![range(9, 10, 10, 10)] }, now);
    now += SECOND * 5;
    pool.handle_timeout(now);
    assert_eq!((pool.counts().skipped, fetches(&mut pool)), (9, vec![]));
    pool.handle_message(2, Message::Digest { ranges: vec![range(9, 0, 2, 2)], reply: false }, now);
    assert_eq!(fetches(&mut pool), [(2, 1)]);
    pool.handle_message(2, Message::Records(record(id(9, 1), 2, &[]).into()), now);
    assert_eq!(pool.records().map(|record| record.id).collect::<Vec<_>>(), [id(9, 0), id(9, 1)]);
}

#[test]
fn a_range_that_moves_on_while_it_is_skipped_to_is_met_in_its_middle() {
    let (mut pool, now) = after_a_skip();
    assert_eq!(fetches(&mut pool), [(1, 10)]);
    pool.handle_message(1, Message::Rest { ranges: vec![range(9, 12, 22, 22)] }, now);
    assert_eq!(fetches(&mut pool), [(1, 17)]);
    assert_eq!(pool.counts().skipped, 17);
}

#[test]
fn a_newcomer_that_adopts_a_baseline_gets_what_is_not_confirmed() {
    let mut cluster = Cluster::new(2, Limits::default());
    let before = cluster.say(0, "before");
    let baseline = cluster.pools[0].baseline();
    cluster.adopt(1, baseline);
    cluster.link(0, 1);
    let after = cluster.say(0, "after");
    assert_eq!(cluster.delivered(1), [before, after]);
    let reply = cluster.say(1, "hello");
    assert_eq!(cluster.pools[0].records().last().unwrap().id, reply);
}

#[test]
fn a_baseline_changes_nothing_about_a_session_that_is_known() {
    let mut cluster = Cluster::linked(2, Limits::default());
    cluster.say(0, "known");
    cluster.say_unheard(0, "missing");
    let baseline = cluster.pools[0].baseline();
    cluster.adopt(1, baseline);
    cluster.pass(SECOND);
    assert_eq!(cluster.delivered(1), [id(0, 0), id(0, 1)]);
}

#[test]
fn a_record_does_not_wait_for_what_lies_below_a_baseline() {
    let (pool, _) = after_a_skip();
    let mut cluster = Cluster::new(1, Limits::default());
    cluster.adopt(0, pool.baseline());
    cluster.receive(0, 2, Message::Records(record(id(2, 0), 2, &[id(9, 9)]).into()));
    assert_eq!(cluster.delivered(0), [id(2, 0)]);
}

#[test]
fn above_the_table_bound_the_longest_silent_session_is_forgotten_and_never_shown_again() {
    let limits = Limits { sessions: 3, ..Limits::default() };
    let mut cluster = Cluster::new(1, limits);
    for author in 1..=3 {
        let lamport = u64::try_from(author).unwrap();
        cluster.receive(0, 1, Message::Records(record(id(author, 0), lamport, &[]).into()));
    }
    assert_eq!(cluster.pools[0].sessions(), 3);
    assert_eq!(cluster.delivered(0).len(), 3);
    cluster.receive(0, 1, Message::Records(record(id(1, 0), 1, &[]).into()));
    assert_eq!(cluster.delivered(0), []);
    assert_eq!(cluster.pools[0].counts().refused, 1);
    cluster.receive(0, 1, Message::Records(record(id(1, 1), 4, &[]).into()));
    assert_eq!(cluster.delivered(0), [id(1, 1)]);
}

#[test]
fn a_session_that_has_spoken_again_outlasts_one_that_began_later() {
    let mut cluster = Cluster::new(1, Limits { sessions: 3, ..Limits::default() });
    for (said, lamport) in [(id(1, 0), 1), (id(2, 0), 2), (id(1, 1), 3), (id(3, 0), 4)] {
        cluster.receive(0, 1, Message::Records(record(said, lamport, &[]).into()));
    }
    let kept: Vec<_> = cluster.pools[0].records().map(|record| record.id).collect();
    assert_eq!(kept, [id(1, 0), id(1, 1), id(3, 0)]);
}

#[test]
fn the_digests_of_a_quiet_pool_stay_small_and_name_every_session_in_turn() {
    let (mut pool, now) = after_many_visits();
    pool.say(None, "unconfirmed".into(), now).unwrap();
    let mut named = BTreeSet::new();
    for _ in 0..5 {
        pool.handle_timeout(pool.poll_timeout().unwrap());
        let sample = digest(&mut pool);
        assert_eq!(sample.len(), 65);
        assert!(sample.iter().any(|range| range.session == pool.session()), "unconfirmed records are always offered");
        named.extend(sample.iter().map(|range| range.session));
    }
    assert_eq!(named.len(), pool.sessions());
}

#[test]
fn a_sample_is_answered_with_a_sample_and_a_whole_digest_with_a_whole_one() {
    let (mut pool, now) = after_many_visits();
    pool.handle_timeout(pool.poll_timeout().unwrap());
    let sample = digest(&mut pool);
    pool.handle_reachable(3, now);
    let whole = digest(&mut pool);
    assert_eq!(whole.len(), pool.sessions());
    for (ranges, answered) in [(sample, 64), (whole, pool.sessions()), (Vec::new(), pool.sessions())] {
        pool.handle_message(1, Message::Digest { ranges, reply: true }, now);
        assert_eq!(digest(&mut pool).len(), answered);
    }
}

#[test]
fn a_timeout_that_comes_early_changes_nothing() {
    let mut cluster = Cluster::linked(2, Limits::default());
    cluster.receive(0, 1, Message::Records(record(id(5, 0), 2, &[id(6, 0)]).into()));
    let due = cluster.pools[0].poll_timeout();
    let before = due.unwrap() - Duration::from_nanos(1);
    cluster.pools[0].handle_timeout(before);
    assert_eq!(cluster.pools[0].poll_transmit(), None);
    assert_eq!(cluster.pools[0].poll_timeout(), due);
}

/// A pool that can reach the peers 1 and 2, which the test speaks for.
fn between_two_peers() -> (Pool<usize>, Instant) {
    let now = start();
    let mut pool = Pool::new(session(0), Limits::default(), 1, now);
    for peer in [1, 2] {
        pool.handle_reachable(peer, now);
    }
    (pool, now)
}

/// Such a pool, which has given up the first ten records of a session: peer 1 has only those that follow.
fn after_a_skip() -> (Pool<usize>, Instant) {
    let (mut pool, mut now) = between_two_peers();
    pool.handle_message(1, Message::Rest { ranges: vec![range(9, 10, 20, 20)] }, now);
    for _ in 0..5 {
        now += SECOND;
        pool.handle_timeout(now);
    }
    (pool, now)
}

/// Such a pool, which knows 300 sessions whose records are all confirmed.
fn after_many_visits() -> (Pool<usize>, Instant) {
    let (mut witness, now) = between_two_peers();
    for visitor in 1..=300 {
        witness.handle_message(1, Message::Records(record(id(visitor, 0), 1, &[]).into()), now);
    }
    let (mut pool, _) = between_two_peers();
    pool.adopt(witness.baseline(), now);
    while pool.poll_transmit().is_some() {}
    (pool, now)
}

/// Returns the ranges of the next digest that the pool sends.
fn digest(pool: &mut Pool<usize>) -> Vec<Range> {
    loop {
        if let Message::Digest { ranges, .. } = pool.poll_transmit().expect("a digest is sent").message {
            return ranges;
        }
    }
}

/// Returns the peers from which the pool has pulled since the last call, each with the first number that it wants.
fn fetches(pool: &mut Pool<usize>) -> Vec<(usize, u64)> {
    let sent = std::iter::from_fn(|| pool.poll_transmit());
    sent.filter_map(|transmit| match (transmit.to, transmit.message) {
        (To::One(peer), Message::Pull { wants }) => Some((peer, wants[0].from)),
        _ => None,
    })
    .collect()
}
