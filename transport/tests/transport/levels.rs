//! Members of a group at level 2, which turn earlier releases away in the handshake.

#![allow(clippy::unwrap_used)]

use overlay::{DialError, LEVEL_3_VERSION, LEVEL_4_VERSION, PROTOCOL_VERSION};
use secure::{PREAMBLE_BYTES, PlainRefusal, Preamble, Secret, Secrets};
use transport::{Config, Event};

use crate::harness::raw::{Raw, RawListener};
use crate::harness::wire::Hello;
use crate::harness::{Member, config, exchange, id, link, pair};

/// The length of a dialler's first flight.
const FIRST_FLIGHT_BYTES: usize = 76;

fn at_level_3(n: u128) -> Member {
    let member = Member::new(n);
    member.mesh.require_version(LEVEL_3_VERSION);
    member
}

fn failure(member: &mut Member) -> DialError {
    member.until(|event| if let Event::SeedFailed { error, .. } = event { Some(error) } else { None })
}

#[test]
fn an_earlier_release_that_dials_is_told_another_version() {
    let mut a = Member::new(1);
    let _before = Raw::link(&a.address(), &Hello::new(2));
    a.until_reachable(id(2));

    a.mesh.require_version(LEVEL_3_VERSION);
    let mut after = Raw::connect(&a.address());
    let (_, first) = after.first_flight(&Hello::new(3));
    after.write(&first);
    assert_eq!(after.read(PREAMBLE_BYTES), PlainRefusal::Version.to_bytes(903));
    after.until_closed();
    assert_eq!(a.changes(id(3)), (0, 0));
}

#[test]
fn an_earlier_release_that_is_dialled_is_never_offered_its_own_version() {
    let listener = RawListener::new();
    let mut a = at_level_3(1);
    // The second dial follows the refusal of the first.
    for _ in 0..2 {
        a.mesh.add_seed(listener.address());
        let mut older = listener.accept_silently();
        let first = older.read(FIRST_FLIGHT_BYTES);
        assert!(Preamble::read(first.first_chunk().unwrap(), LEVEL_3_VERSION).is_ok(), "{first:?}");
        older.write(&PlainRefusal::Version.to_bytes(PROTOCOL_VERSION));
        assert_eq!(failure(&mut a), DialError::Version(PROTOCOL_VERSION));
    }
}

#[test]
fn current_peers_link_whichever_of_them_knows_the_level() {
    let versions = [PROTOCOL_VERSION, LEVEL_3_VERSION, LEVEL_4_VERSION];
    for (dialler_knows, acceptor_knows) in versions.into_iter().flat_map(|one| versions.map(|other| (one, other))) {
        let start = |n, version| {
            let member = Member::new(n);
            member.mesh.require_version(version);
            member
        };
        let (mut dialler, mut acceptor) = (start(1, dialler_knows), start(2, acceptor_knows));
        dialler.mesh.add_seed(acceptor.address());
        dialler.until(|event| match event {
            Event::SeedFailed { error, .. } => panic!("{dialler_knows} to {acceptor_knows}: {error}"),
            event => matches!(event, Event::Reachable { .. }).then_some(()),
        });
        acceptor.until_reachable(dialler.id());
        exchange(&mut dialler, &mut acceptor, b"hello");
    }
}

#[test]
fn links_outlast_the_change_of_level() {
    let (mut a, mut b) = pair(1, 2);
    a.mesh.require_version(LEVEL_3_VERSION);
    exchange(&mut a, &mut b, b"one knows");
    b.mesh.require_version(LEVEL_3_VERSION);
    link(&mut Member::new(3), &mut a);
    exchange(&mut a, &mut b, b"both know");
    assert_eq!((a.changes(b.id()), b.changes(a.id())), ((1, 0), (1, 0)));
}

#[test]
fn the_second_dial_needs_the_secret_too() {
    let acceptor = at_level_3(1);
    let mut stranger = Member::start(Config { secrets: Secrets::new(Secret::random()), ..config(2) });
    stranger.mesh.add_seed(acceptor.address());
    assert_eq!(failure(&mut stranger), DialError::NotLetIn);
}
