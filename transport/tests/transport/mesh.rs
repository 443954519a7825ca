//! The links of a mesh: one a pair, of the latest run, and none with strangers.

use overlay::{DialError, Refusal, Unreachable};
use secure::{Certificate, Secret, Secrets};
use transport::{Config, Event};

use crate::harness::raw::Raw;
use crate::harness::wire::{self, Hello};
use crate::harness::{self, Member, config, eventually, exchange, id, link, pair, run};

/// Why a seed cannot be joined.
fn failure(member: &mut Member) -> DialError {
    member.until(|event| if let Event::SeedFailed { error, .. } = event { Some(error) } else { None })
}

#[test]
fn two_peers_link_once_whoever_dials() {
    for (dialler, acceptor) in [(1, 2), (2, 1)] {
        let (mut a, mut b) = pair(dialler, acceptor);
        exchange(&mut a, &mut b, b"hello");
        assert_eq!((a.changes(b.id()), b.changes(a.id())), ((1, 0), (1, 0)));
        assert_eq!((a.linked(), b.linked()), (vec![b.id()], vec![a.id()]));
    }
}

#[test]
fn what_a_peer_says_of_itself_reaches_the_other() {
    let mut a = Member::new(1);
    let b = Member::start(Config { priority: 7, incarnation: run(3), ..config(2) });
    a.mesh.add_seed(b.address());
    let info = a.until(|event| match event {
        Event::Reachable { peer, .. } => Some(peer),
        _ => None,
    });
    assert_eq!(&info, b.mesh.me());
}

#[test]
fn both_dialling_at_the_same_time_end_with_one_link_that_stays() {
    for _ in 0..40 {
        let (mut a, mut b) = (Member::new(1), Member::new(2));
        // Two dials each: as a seed and as a member.
        std::thread::scope(|scope| {
            for (from, to) in [(&a, &b), (&b, &a)] {
                scope.spawn(|| {
                    from.mesh.add_seed(to.address());
                    from.mesh.add_member(to.id(), to.address(), true);
                });
            }
        });
        a.until_reachable(b.id());
        b.until_reachable(a.id());
        for word in [b"first", b"again", b"third"] {
            exchange(&mut a, &mut b, word);
        }
        assert_eq!((a.changes(b.id()), b.changes(a.id())), ((1, 0), (1, 0)));
    }
}

#[test]
fn eight_peers_that_dial_each_other_all_at_once_become_a_full_mesh() {
    for _ in 0..3 {
        let mut members: Vec<_> = (1..=8).map(Member::new).collect();
        let book: Vec<_> = members.iter().map(|member| (member.id(), member.address())).collect();
        for member in &members {
            for (peer, address) in book.iter().filter(|(peer, _)| *peer != member.id()) {
                member.mesh.add_member(*peer, address.clone(), true);
                member.mesh.add_seed(address.clone());
            }
        }
        for member in &mut members {
            eventually("all are linked", || member.linked().len() == 7);
        }
        for (n, one) in (0..8).flat_map(|n| (0..n).map(move |one| (n, one))) {
            let (lower, upper) = members.split_at_mut(n);
            exchange(&mut lower[one], &mut upper[0], b"hello");
        }
        for member in &mut members {
            let me = member.id();
            for (peer, _) in book.iter().filter(|(peer, _)| *peer != me) {
                assert_eq!(member.changes(*peer), (1, 0));
            }
        }
    }
}

#[test]
fn a_restart_before_the_loss_was_noticed_replaces_the_old_run() {
    let (mut a, _old) = pair(1, 2);
    let new = Member::start(Config { incarnation: run(2), ..config(2) });
    new.mesh.add_seed(a.address());
    assert_eq!(a.next(), Some(Event::Unreachable { peer: id(2), reason: Unreachable::Replaced }));
    assert_eq!(a.next(), Some(Event::Reachable { peer: new.mesh.me().clone(), direct: true }));
}

#[test]
fn a_restart_that_is_dialled_replaces_the_old_run_too() {
    let (mut a, _old) = pair(1, 2);
    let new = Member::start(Config { incarnation: run(2), ..config(2) });
    a.mesh.add_seed(new.address());
    assert_eq!(a.next(), Some(Event::Unreachable { peer: id(2), reason: Unreachable::Replaced }));
    assert_eq!(a.next(), Some(Event::Reachable { peer: new.mesh.me().clone(), direct: true }));
}

#[test]
fn an_earlier_run_is_refused_while_a_later_one_is_linked() {
    let (mut a, mut late) = (Member::new(1), Member::start(Config { incarnation: run(5), ..config(2) }));
    link(&mut a, &mut late);
    let mut early = Member::start(Config { incarnation: run(4), ..config(2) });
    early.mesh.add_seed(a.address());
    assert_eq!(failure(&mut early), DialError::Refused(Refusal::Outdated));
    exchange(&mut a, &mut late, b"still here");
    assert_eq!(a.changes(id(2)), (1, 0));
}

#[test]
fn of_two_processes_with_one_identity_the_earlier_learns_of_it_whoever_dials() {
    let in_use = |event| matches!(event, Event::IdInUse).then_some(());
    let runs = || [run(4), run(5)].map(|incarnation| Member::start(Config { incarnation, ..config(2) }));
    let [mut early, late] = runs();
    early.mesh.add_seed(late.address());
    early.until(in_use);
    let [mut early, late] = runs();
    late.mesh.add_seed(early.address());
    early.until(in_use);
    // Through somebody to whom both are linked.
    let [mut early, mut late] = runs();
    let a = Member::new(1);
    for member in [&mut early, &mut late] {
        member.mesh.add_seed(a.address());
        member.until_reachable(a.id());
    }
    early.until(in_use);
}

#[test]
fn of_two_runs_whose_dials_cross_the_later_one_stays() {
    let mut a = Member::new(1);
    let mut early = Raw::greet(&a.address(), &Hello::new(2));
    early.frame();
    let _late = Raw::link(&a.address(), &Hello { incarnation: 2, ..Hello::new(2) });
    a.until_reachable(id(2));
    early.write(&wire::up());
    early.until_closed();
    assert_eq!(a.changes(id(2)), (1, 0));
}

#[test]
fn another_group_or_secret_is_not_let_in_and_neither_is_told_which() {
    let secrets = Secrets::new(Secret::random());
    for other in [Config { group: "other".into(), ..config(2) }, Config { secrets, ..config(2) }] {
        let (mut a, b) = (Member::new(1), Member::start(other));
        a.mesh.add_seed(b.address());
        assert_eq!(failure(&mut a), DialError::NotLetIn);
        assert!(a.linked().is_empty() && b.linked().is_empty());
    }
}

#[test]
fn whoever_took_the_port_of_a_member_is_not_linked_unless_it_looks_for_a_group() {
    let (mut a, founder, mut joiner) = (Member::new(1), Member::new(3), Member::new(4));
    a.mesh.add_member(id(2), founder.address(), true);
    assert_eq!(a.until_unreachable(id(2)), Unreachable::Gone);
    // Where nobody listens any more.
    let dead = Member::new(5);
    let seed = dead.address();
    dead.close();
    joiner.mesh.add_seed(seed);
    a.mesh.add_member(id(2), joiner.address(), true);
    a.until_reachable(joiner.id());
    joiner.until_reachable(a.id());
    assert!(a.linked() == [joiner.id()] && founder.linked().is_empty());
}

#[test]
fn a_member_that_is_known_is_linked_though_another_was_looked_for() {
    let (mut a, b) = (Member::new(1), Member::new(3));
    b.mesh.add_member(a.id(), "127.0.0.1:1".parse().unwrap(), false);
    a.mesh.add_member(id(2), b.address(), true);
    a.until_reachable(b.id());
}

#[test]
fn oneself_is_refused_and_dialled_once_only() {
    let mut a = Member::new(1);
    let own = a.address();
    a.mesh.add_seed(own);
    assert_eq!(failure(&mut a), DialError::Refused(Refusal::Oneself));
    let mut b = Member::new(2);
    link(&mut b, &mut a);
    exchange(&mut a, &mut b, b"hello");
    a.drain();
    assert!(a.linked() == [b.id()]);
}

#[test]
fn a_dialler_is_told_that_another_version_answered() {
    let listener = harness::raw::RawListener::new();
    let mut a = Member::new(1);
    a.mesh.add_seed(listener.address());
    let mut other = listener.accept_silently();
    other.read(76);
    other.write(b"folkmoot\x00\x09\x01\x00");
    assert_eq!(failure(&mut a), DialError::Version(9));
}

#[test]
fn every_refusal_has_its_reason_and_the_certificate_of_who_refuses() {
    let a = Member::start(Config { incarnation: run(5), ..config(1) });
    let linked = Hello { incarnation: 5, ..Hello::new(2) };
    let _linked = Raw::link(&a.address(), &linked);
    eventually("linked", || a.linked() == [id(2)]);
    let stranger = Hello::new(3);
    for (hello, reason) in [
        (Hello { incarnation: 5, ..Hello::new(1) }, wire::ONESELF),
        (Hello { incarnation: 4, ..Hello::new(1) }, wire::OUTDATED),
        (Hello { incarnation: 5, ..Hello::new(2) }, wire::DUPLICATE),
        (Hello { incarnation: 4, ..Hello::new(2) }, wire::OUTDATED),
        (Hello { name: "x".repeat(257), ..stranger.clone() }, wire::MALFORMED),
        (Hello { address: "nowhere".into(), ..stranger.clone() }, wire::MALFORMED),
    ] {
        let mut raw = Raw::greet(&a.address(), &hello);
        let (kind, body) = raw.frame();
        let by = wire::certificate_in_hello(&body[4..]);
        let own = hello.identity.id() == id(1);
        let later = (reason == wire::OUTDATED).then(|| if own { by.clone() } else { linked.certificate() });
        assert_eq!(wire::frame(kind, &body), wire::refused(&by, reason, later.as_deref()), "{hello:?}");
        assert_eq!(Certificate::check(&by, wire::GROUP).unwrap().id(), id(1));
        raw.stream.shutdown(std::net::Shutdown::Write).unwrap();
        raw.until_closed();
    }
}

#[test]
fn a_conversation_has_its_golden_bytes() {
    let mut a = Member::start(Config { priority: 7, incarnation: run(3), name: "al".into(), ..config(1) });
    let ours = Hello::new(2);
    let mut raw = Raw::greet(&a.address(), &ours);
    let (kind, body) = raw.frame();
    let certificate = Some(wire::certificate_in_hello(&body[4..]));
    let hello = Hello { incarnation: 3, name: "al".into(), priority: 7, certificate, ..Hello::new(1).at(&a.address()) };
    assert_eq!(wire::frame(kind, &body), hello.to_frame());
    raw.write(&wire::up());
    // Its table has its own state in it, in a version without links.
    assert_eq!(raw.read(41), wire::ping_with(1, 0, wire::state_hash(&hello, 0)));
    let state = hello.state(0, &[id(2)]);
    assert_eq!(raw.read(state.len()), state);
    let state = ours.state(1, &[id(1)]);
    raw.write(&[state, wire::ping(1, 1), wire::frame(wire::BULK, b"Hi"), wire::bye()].concat());
    a.until_reachable(id(2));
    assert_eq!(a.messages_until(id(2), b"Hi"), [b"Hi"]);
    assert_eq!(a.until_unreachable(id(2)), Unreachable::Left);
    raw.until_closed();
}

#[test]
fn a_dialler_has_its_golden_bytes_too() {
    let listener = harness::raw::RawListener::new();
    let (mut a, ours) = (Member::new(1), Hello::new(2).at(&listener.address()));
    a.mesh.add_seed(listener.address());
    let (mut raw, introduction) = listener.accept(&ours);
    let certificate = Some(wire::certificate_in_hello(&introduction));
    let hello = Hello { name: "peer1".into(), certificate, ..Hello::new(1).at(&a.address()) };
    assert_eq!(introduction, hello.to_bytes());
    raw.write(&ours.to_frame());
    assert_eq!(raw.read(9), wire::up());
    assert_eq!(raw.read(41), wire::ping_with(1, 0, wire::state_hash(&hello, 0)));
    let state = hello.state(0, &[id(2)]);
    assert_eq!(raw.read(state.len()), state);
    raw.write(&ours.state(1, &[id(1)]));
    a.until_reachable(id(2));
    a.send(id(2), b"Hi");
    let golden = wire::frame(wire::BULK, b"Hi");
    let body = std::iter::repeat_with(|| raw.frame()).find(|(kind, _)| *kind != wire::CONTROL).unwrap();
    assert_eq!(wire::frame(body.0, &body.1), golden);
}
