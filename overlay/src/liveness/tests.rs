//! Proofs, progress and suspicion on one link.

use super::*;

const TIMEOUT: Duration = Duration::from_secs(1);
const HEARTBEAT: Duration = Duration::from_millis(250);

#[test]
fn a_link_that_echoes_never_expires() {
    let start = testkit::start();
    let (mut a, mut b) = (Liveness::new(TIMEOUT, start), Liveness::new(TIMEOUT, start));
    let mut now = start;
    for _ in 0..100 {
        let (from_a, from_b) = (a.next_ping(0, now), b.next_ping(0, now));
        a.handle_ping(from_b, now);
        b.handle_ping(from_a, now);
        now += HEARTBEAT;
        assert!(a.expires() > now && b.expires() > now);
    }
}

#[test]
fn a_link_that_works_one_way_only_expires_at_both_ends() {
    let start = testkit::start();
    let (mut a, mut b) = (Liveness::new(TIMEOUT, start), Liveness::new(TIMEOUT, start));
    for n in 0..8 {
        let now = start + HEARTBEAT * n;
        let heard = a.next_ping(0, now);
        let _lost = b.next_ping(0, now);
        b.handle_ping(heard, now);
    }
    assert_eq!((a.expires(), b.expires()), (start + TIMEOUT, start + TIMEOUT));
}

#[test]
fn an_old_or_an_invented_echo_proves_nothing() {
    let start = testkit::start();
    let mut life = Liveness::new(TIMEOUT, start);
    life.next_ping(0, start);
    let later = start + HEARTBEAT;
    life.handle_ping(Ping { sequence: 1, echo: 1, held_us: 250_000, table: 0 }, later);
    for (sequence, echo) in [(2, 1), (3, 0), (4, 2), (5, u64::MAX)] {
        life.handle_ping(Ping { sequence, echo, held_us: 0, table: 0 }, later + HEARTBEAT);
        assert_eq!(life.expires(), later + TIMEOUT);
    }
}

#[test]
fn a_longer_timeout_counts_at_once_and_a_shorter_one_after_the_next_proof() {
    let start = testkit::start();
    let mut life = Liveness::new(TIMEOUT, start);
    life.set_timeout(TIMEOUT * 4);
    life.set_timeout(TIMEOUT);
    life.set_timeout(TIMEOUT * 3);
    assert_eq!(life.expires(), start + TIMEOUT * 4);
    life.set_timeout(TIMEOUT);
    life.next_ping(0, start);
    life.handle_ping(Ping { sequence: 1, echo: 1, held_us: 250_000, table: 0 }, start + HEARTBEAT);
    assert_eq!(life.expires(), start + HEARTBEAT + TIMEOUT);
}

#[test]
fn the_round_trip_leaves_out_what_the_other_end_waited() {
    let start = testkit::start();
    let mut life = Liveness::new(TIMEOUT, start);
    life.next_ping(0, start);
    let back = start + Duration::from_micros(200_300);
    life.handle_ping(Ping { sequence: 1, echo: 1, held_us: 200_000, table: 0 }, back);
    assert_eq!(life.round_trip(), Some(Duration::from_micros(300)));
}

#[test]
fn the_other_end_heard_this_one_when_the_answered_ping_was_sent_and_not_when_the_answer_came() {
    let start = testkit::start();
    let mut life = Liveness::new(TIMEOUT, start);
    let sent = start + HEARTBEAT;
    life.next_ping(0, sent);
    life.next_ping(0, sent + HEARTBEAT);
    life.handle_ping(Ping { sequence: 1, echo: 1, held_us: 0, table: 0 }, sent + TIMEOUT);
    assert_eq!(life.heard(), sent);
}

#[test]
fn numbers_at_the_end_of_their_range_do_no_harm() {
    let now = testkit::start();
    let mut life = Liveness::new(TIMEOUT, now);
    life.handle_ping(Ping { sequence: u64::MAX, echo: u64::MAX, held_us: u64::MAX, table: 0 }, now);
    assert_eq!(life.next_ping(0, now).echo, u64::MAX);
}

fn greeted() -> (Liveness, Instant) {
    let start = testkit::start();
    let mut life = Liveness::new(TIMEOUT, start);
    assert!(!life.handle_greeting(start));
    (life, start)
}

fn echo(ping: Ping) -> Ping {
    Ping { echo: ping.sequence, held_us: 0, ..ping }
}

#[test]
fn bulk_in_transit_keeps_both_ends_alive_for_ten_timeouts() {
    let (mut sender, start) = greeted();
    let mut receiver = sender.clone();
    sender.handle_written(100_000);
    for now in (0..60).map(|n| start + HEARTBEAT * n) {
        sender.next_ping(0, now);
        receiver.handle_read(1_400, now);
        sender.handle_ping(receiver.next_ping(0, now), now);
    }
    assert_eq!([sender.expires(), receiver.expires()], [start + TIMEOUT * 10; 2]);
}

#[test]
fn a_suspected_link_resumes_on_a_fresh_echo_and_carries_messages_after_the_greeting() {
    let (mut life, start) = greeted();
    let (old, now) = (life.next_ping(0, start), start + TIMEOUT);
    assert!(life.suspect(now) && life.expires() == now + LINGER);
    life.handle_ping(echo(old), now);
    assert!(life.is_suspected() && !life.clone().suspect(now + LINGER));
    let fresh = life.next_ping(0, now);
    life.handle_ping(echo(fresh), now);
    assert!(!life.is_suspected() && life.is_stale());
    assert!(!life.clone().suspect(now + TIMEOUT), "the answer to the greeting may never come");
    assert!(!life.handle_greeting(now) && !life.is_stale());
    assert!(life.handle_greeting(now), "this time the other end has resumed");
}

#[test]
fn a_young_link_that_stalls_while_handshakes_pass_suggests_a_black_hole() {
    for (worked_for, outage, is_black_hole) in [(0, 0, true), (9, 0, false), (0, 3, false)] {
        let (mut former, start) = greeted();
        let stalled = start + TIMEOUT * worked_for;
        let ping = former.next_ping(0, stalled);
        former.handle_ping(echo(ping), stalled);
        former.suspect(stalled + TIMEOUT);
        let now = stalled + TIMEOUT * (1 + outage);
        let mut next = Liveness::new(TIMEOUT, now);
        next.succeed(&former);
        assert_eq!([next.health(now).has_black_hole, next.expires() == now + TIMEOUT * 10], [is_black_hole; 2]);
    }
}

#[test]
fn occasional_late_echoes_make_a_link_lossy_unless_bulk_explains_them() {
    for (delay, bulk, is_lossy) in [(20, 0, false), (210, 0, true), (210, 9_000, false)] {
        let (mut life, start) = greeted();
        for n in 1..100 {
            life.handle_written(bulk);
            let (ping, delay) = (life.next_ping(0, start + HEARTBEAT * n), if n % 20 == 0 { delay } else { 0 });
            life.handle_ping(echo(ping), start + HEARTBEAT * n + Duration::from_millis(delay));
        }
        assert_eq!(life.health(start).is_lossy, is_lossy);
    }
}
