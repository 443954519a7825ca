//! A group that changes its secret while its members talk.

#![allow(clippy::unwrap_used)]

use std::time::{Duration, Instant};

use overlay::{DialError, Unreachable};
use secure::{Secret, SecretId, Secrets};
use transport::{Config, Event};

use crate::harness::raw::{Raw, RawListener, consents};
use crate::harness::wire::{self, Hello};
use crate::harness::{Member, config, eventually, exchange, id, link};

fn start(n: u128, secrets: &Secrets) -> Member {
    Member::start(Config { secrets: secrets.clone(), ..config(n) })
}

/// Returns the secrets that the neighbours of a member accept.
fn accepted(member: &Member) -> Vec<Vec<SecretId>> {
    member.mesh.links().into_iter().map(|link| link.accepts).collect()
}

#[test]
fn a_group_changes_its_secret_and_nobody_is_ever_out_of_reach() {
    let (old, new) = (Secret::random(), Secret::random());
    let mut secrets = Secrets::new(old.clone());
    let mut members: Vec<_> = (1..4).map(|n| start(n, &secrets)).collect();
    for n in 1..3 {
        let (before, after) = members.split_at_mut(n);
        before.iter_mut().for_each(|member| link(member, &mut after[0]));
    }
    for member in &members {
        eventually("all are linked", || member.linked().len() == 2);
    }
    let before: Vec<_> = members.iter_mut().map(Member::paths).collect();
    let steps: [fn(&mut Secrets, &Secret, &Secret); 3] = [
        |secrets, _, new| secrets.add(new.clone()).unwrap(),
        |secrets, _, _| secrets.promote(),
        |secrets, old, _| secrets.drop(old.id()).unwrap(),
    ];
    for step in steps {
        step(&mut secrets, &old, &new);
        let ids: Vec<_> = secrets.iter().map(Secret::id).collect();
        for member in &members {
            member.mesh.set_secrets(secrets.clone());
        }
        for member in &members {
            eventually("everybody is told", || accepted(member) == [&ids[..], &ids]);
        }
    }
    // Each link that is made anew is gone for a moment, as the layers above see it.
    eventually("all links are new", || {
        members.iter_mut().map(|member| member.paths()).eq(before.iter().map(|paths| paths + 4))
    });
    let (first, rest) = members.split_at_mut(1);
    for other in rest {
        exchange(&mut first[0], other, b"hello");
        assert_eq!((first[0].changes(other.id()), other.changes(id(1))), ((1, 0), (1, 0)));
    }
    // Who was away has the old secret.
    let mut late = start(4, &Secrets::new(old));
    late.mesh.add_seed(first[0].address());
    let failed = |event| if let Event::SeedFailed { error, .. } = event { Some(error) } else { None };
    assert_eq!(late.until(failed), DialError::NotLetIn);
}

#[test]
fn a_peer_without_the_new_secret_loses_its_link_but_no_sooner_for_an_earlier_change() {
    let old = Secrets::new(Secret::random());
    let (mut a, mut b) = (start(1, &old), start(2, &old));
    link(&mut a, &mut b);
    a.mesh.set_secrets(old);
    // The operator's pause between two steps; nothing waits for it.
    std::thread::sleep(Duration::from_millis(500));
    let dropped_at = Instant::now();
    a.mesh.set_secrets(Secrets::new(Secret::random()));
    assert_eq!(a.until_unreachable(b.id()), Unreachable::Revoked);
    assert!(dropped_at.elapsed() >= Duration::from_secs(5));
    b.until_unreachable(a.id());
}

#[test]
fn a_dialler_learns_of_secrets_that_have_changed_during_its_handshake() {
    let mut secrets = Secrets::new(Secret::random());
    let member = start(1, &secrets);
    let mut dialler = Raw::greet(&member.address(), &Hello { secrets: secrets.clone(), ..Hello::new(2) });
    assert_eq!(consents(&dialler.frame()), member.id());

    secrets.add(Secret::random()).unwrap();
    member.mesh.set_secrets(secrets.clone());
    dialler.write(&wire::up());
    until_told(&mut dialler, &secrets);
}

#[test]
fn an_acceptor_learns_of_secrets_that_have_changed_during_its_handshake() {
    let mut secrets = Secrets::new(Secret::random());
    let member = start(1, &secrets);
    let listener = RawListener::new();
    let hello = Hello { secrets: secrets.clone(), ..Hello::new(2).at(&listener.address()) };
    member.mesh.add_seed(listener.address());
    let (mut acceptor, _) = listener.accept(&hello);

    secrets.add(Secret::random()).unwrap();
    member.mesh.set_secrets(secrets.clone());
    acceptor.write(&hello.to_frame());
    until_told(&mut acceptor, &secrets);
}

/// Reads frames until the member says that it accepts these secrets. The peer answers no ping, so a member that never
/// says so closes the link, and reading fails.
fn until_told(peer: &mut Raw, secrets: &Secrets) {
    let expected = (wire::CONTROL, wire::accepts(secrets));
    while peer.frame() != expected {}
}
