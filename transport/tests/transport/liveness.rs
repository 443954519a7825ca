//! When a link is lost, and what is said of why.

#![allow(clippy::unwrap_used)]

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::SeqCst};
use std::time::{Duration, Instant};

use overlay::{MAX_MESSAGE_BYTES, Unreachable};
use transport::Event;
use transport::runtime::{self, block_on, timeout};

use crate::harness::chat::Chat;
use crate::harness::raw::{Raw, RawListener};
use crate::harness::wire::{self, Hello};
use crate::harness::{self, BRISK, DEADLINE, HEARTBEAT, Member, eventually, exchange, id, link};

/// The time that a noisy machine may add to a limit.
const SLACK: Duration = Duration::from_secs(4);

/// The time after its start during which a member of a large mesh gives up nobody.
const SETTLING: Duration = Duration::from_secs(30);

/// Sends pings with growing echoes until told to stop, without reading anything.
fn ping_blindly(raw: &mut Raw, echoes: bool) -> Arc<AtomicBool> {
    let (over, mut raw) = (Arc::new(AtomicBool::new(false)), raw.writer());
    let stop = over.clone();
    std::thread::spawn(move || {
        for n in 1.. {
            let alive = raw.try_write(&wire::ping(n, if echoes { n } else { 0 }));
            if !alive || stop.load(SeqCst) {
                break;
            }
            // A peer's own pace; nothing waits for it.
            std::thread::sleep(HEARTBEAT + HEARTBEAT / 10);
        }
    });
    over
}

#[test]
fn a_killed_peer_is_unreachable_at_once_and_gone_when_its_port_refuses() {
    let (mut a, fake) = (Member::new(1), RawListener::new());
    a.mesh.add_member(id(2), fake.address(), true);
    let raw = fake.accept_as(2);
    a.until_reachable(id(2));
    drop((raw, fake));
    assert_eq!(a.next(), Some(Event::Unreachable { peer: id(2), reason: Unreachable::Ended }));
    assert_eq!(a.next(), Some(Event::Unreachable { peer: id(2), reason: Unreachable::Gone }));
}

#[test]
fn a_killed_peer_is_gone_when_its_address_answers_as_another() {
    let (mut a, fake) = (Member::new(1), RawListener::new());
    a.mesh.add_member(id(2), fake.address(), true);
    end_linked(&mut a, fake.accept_as(2));
    let _other = fake.accept_as(3);
    assert_eq!(a.until_unreachable(id(2)), Unreachable::Gone);
}

#[test]
fn a_killed_peer_is_gone_when_another_that_is_linked_already_answers_for_it() {
    // After a timeout their link would be old enough for another one to replace it, which must not be needed.
    let (mut a, mut b) = (Member::without_timeout(1), Member::without_timeout(2));
    link(&mut a, &mut b);
    a.mesh.add_member(id(3), b.address(), true);
    assert_eq!(a.until_unreachable(id(3)), Unreachable::Gone);
    exchange(&mut a, &mut b, b"hello");
    assert_eq!((a.changes(b.id()), a.changes(id(3))), ((1, 0), (0, 1)));
}

#[test]
fn a_peer_that_moved_while_it_was_dialled_is_dialled_at_its_new_address() {
    let (mut a, old, new) = (Member::new(1), RawListener::new(), RawListener::new());
    a.mesh.add_member(id(2), old.address(), true);
    let other = Hello::new(3).at(&old.address());
    let (mut raw, _) = old.accept(&other);
    a.mesh.add_member(id(2), new.address(), true);
    raw.write(&other.to_frame());
    assert_eq!(raw.read(9), wire::up());
    let _moved = new.accept_as(2);
    a.until_reachable(id(2));
    assert_eq!(a.changes(id(2)), (1, 0));
}

/// Ends peer 2 once it is reachable. A connection that closes with unread bytes would take its greeting with it.
fn end_linked(a: &mut Member, raw: Raw) {
    a.until_reachable(id(2));
    drop(raw);
    assert_eq!(a.until_unreachable(id(2)), Unreachable::Ended);
}

#[test]
fn a_peer_that_is_killed_and_comes_back_is_dialled_until_it_is_linked() {
    let (mut a, fake) = (Member::new(1), RawListener::new());
    a.mesh.add_member(id(2), fake.address(), true);
    end_linked(&mut a, fake.accept_as(2));
    let _back = fake.accept_as(2);
    a.until_reachable(id(2));
    assert_eq!(a.changes(id(2)), (2, 1));
}

#[test]
fn a_seed_is_dialled_again_when_the_peer_that_it_led_to_is_lost() {
    let (mut a, fake) = (Member::new(1), RawListener::new());
    a.mesh.add_seed(fake.address());
    end_linked(&mut a, fake.accept_as(2));
    let _another = fake.accept_as(3);
    a.until_reachable(id(3));
}

#[test]
fn a_peer_that_left_is_not_dialled_again() {
    let (mut a, fake) = (Member::new(1), RawListener::new());
    a.mesh.add_member(id(2), fake.address(), true);
    let mut raw = fake.accept_as(2);
    a.until_reachable(id(2));
    raw.write(&wire::bye());
    raw.until_closed();
    assert_eq!(a.next(), Some(Event::Unreachable { peer: id(2), reason: Unreachable::Left }));
    drop(fake);
    let mut b = Member::new(4);
    link(&mut b, &mut a);
    exchange(&mut a, &mut b, b"meanwhile");
    assert_eq!(a.changes(id(2)), (1, 1));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_peer_that_is_heard_but_does_not_hear_is_silent_after_the_timeout() {
    let mut a = Member::brisk(1);
    let mut b = Member::brisk(3);
    link(&mut b, &mut a);
    let mut raw = Raw::link(&a.address(), &Hello::new(2));
    let begun = Instant::now();
    ping_blindly(&mut raw, false);
    assert_eq!(a.until_unreachable(id(2)), Unreachable::Silent);
    let taken = begun.elapsed();
    assert!(taken > BRISK - HEARTBEAT, "after {taken:?}");
    testkit::timing("giving up a peer that does not hear", taken, BRISK + SLACK);
    raw.until_closed();
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_link_on_which_nothing_is_said_stays() {
    let (mut a, mut b) = (Member::brisk(1), Member::brisk(2));
    link(&mut a, &mut b);
    let mut fake = Raw::link(&a.address(), &Hello::new(3));
    ping_blindly(&mut fake, false);
    // By the time that this one has fallen silent, the other two have proved their link about ten times.
    assert_eq!(a.until_unreachable(id(3)), Unreachable::Silent);
    fake.until_closed();
    harness::eventually("measured", || a.mesh.links().iter().all(|link| link.round_trip.is_some()));
    assert_eq!(a.linked(), [b.id()]);
}

fn a_peer_that_stops_reading(echoes: bool) -> Unreachable {
    let mut a = Member::brisk(1);
    let (mut b, mut c) = (Member::brisk(3), Member::brisk(4));
    link(&mut b, &mut a);
    link(&mut c, &mut a);
    let mut raw = Raw::link(&a.address(), &Hello::new(2));
    a.until_reachable(id(2));
    let pinging = ping_blindly(&mut raw, echoes);
    let begun = Instant::now();
    let sent = harness::fill(&a, id(2));
    assert!(sent < 16 * MAX_MESSAGE_BYTES, "{sent} bytes were taken in");
    assert!(a.mesh.is_congested());
    a.send(b.id(), b"meanwhile");
    a.send(c.id(), b"meanwhile");
    b.messages_until(a.id(), b"meanwhile");
    c.messages_until(a.id(), b"meanwhile");
    let reason = a.until_unreachable(id(2));
    let taken = begun.elapsed();
    // The echoes fall ever further behind, as on a link that gets slower.
    let patience = if echoes { BRISK * overlay::MAX_TIMEOUT_FACTOR } else { BRISK };
    testkit::timing("giving up a peer that does not read", taken, patience + HEARTBEAT + SLACK);
    assert!(block_on(timeout(DEADLINE, a.mesh.uncongested())).is_some() && !a.mesh.is_congested());
    pinging.store(true, SeqCst);
    exchange(&mut a, &mut b, b"afterwards");
    exchange(&mut a, &mut c, b"afterwards");
    reason
}

#[test]
fn a_peer_that_stops_reading_and_echoing_is_taken_down_and_the_others_do_not_notice() {
    assert!(matches!(a_peer_that_stops_reading(false), Unreachable::Silent | Unreachable::Slow));
}

#[test]
fn a_peer_that_proves_its_life_but_takes_nothing_is_slow() {
    assert_eq!(a_peer_that_stops_reading(true), Unreachable::Slow);
}

#[test]
fn a_peer_whose_connections_end_again_and_again_harms_nobody_else() {
    let ends_in_order = |n: u128| n.is_multiple_of(2);
    let chat = Chat::start(1, 2);
    for n in 0..50 {
        let mut raw = Raw::link(&chat.target, &Hello::new(100 + n));
        raw.write(&wire::frame(wire::BULK, b"Hi"));
        if ends_in_order(n) {
            raw.stream.shutdown(std::net::Shutdown::Write).unwrap();
            raw.until_closed();
        }
    }
    let mut a = chat.end();
    harness::eventually("each has gone", || {
        a.linked() == [id(2)] && (100..150).map(|n| a.changes(id(n))).all(|(came, went)| came == went)
    });
    for n in 0..50 {
        // A reset may overtake the words that make a peer reachable.
        let least = usize::from(ends_in_order(n));
        let (came, _) = a.changes(id(100 + n));
        assert!((least..=1).contains(&came), "{n} came {came} times");
    }
}

#[test]
fn peers_that_are_gone_make_nobody_more_patient_with_a_silent_one() {
    let begun = Instant::now();
    let mut a = Member::brisk(1);
    for n in 0..20 {
        let raw = Raw::link(&a.address(), &Hello::new(100 + n));
        a.until_reachable(id(100 + n));
        drop(raw);
        a.until_unreachable(id(100 + n));
    }
    let _silent = Raw::link(&a.address(), &Hello::new(2));
    a.until_reachable(id(2));
    assert_eq!(a.until_unreachable(id(2)), Unreachable::Silent);
    assert!(begun.elapsed() < SETTLING, "it took its mesh for a large one");
}

#[test]
fn a_flood_of_pings_leaves_everybody_else_their_turn() {
    let a = Member::new(1);
    let raw = Raw::link(&a.address(), &Hello::new(2));
    eventually("linked", || a.linked() == [id(2)]);
    let (mut flood, stop) = (raw, Arc::new(AtomicBool::new(false)));
    let flooder = std::thread::spawn({
        let (pings, stop) = (wire::ping(1, 0).repeat(2_000), stop.clone());
        move || while !stop.load(SeqCst) && flood.try_write(&pings) {}
    });
    let (done, finished) = std::sync::mpsc::channel();
    runtime::spawn(async move {
        let begun = Instant::now();
        let mut ticks = 0;
        while ticks <= 5 || begun.elapsed() < HEARTBEAT * 8 {
            runtime::sleep(Duration::from_millis(5)).await;
            ticks += 1;
        }
        let _ = done.send(());
    });
    // Waited for outside of the runtime, which the flood would have to itself.
    let had_turns = finished.recv_timeout(DEADLINE).is_ok();
    stop.store(true, SeqCst);
    flooder.join().unwrap();
    assert!(had_turns, "the flood left no turns for others");
}
