use overlay::Incarnation;
use proptest::prelude::*;

use super::*;
use crate::identity::Identity;

/// The kind of an urgent relayed frame, and that of a bulk one.
const URGENT: u8 = 4;
const BULK: u8 = 5;

fn run(identity: &Identity, incarnation: u64) -> (RelayKeys, Certificate) {
    let run_key = RunKey::random();
    let certificate = identity.certify("ops", Incarnation(incarnation), &run_key);
    (RelayKeys::new(run_key, certificate.clone()), certificate)
}

fn peer() -> (RelayKeys, Certificate) {
    run(&Identity::random(), 1)
}

#[test]
fn a_message_arrives_once_whatever_overtakes_it() {
    let ((mut alice, from), (mut bob, to)) = (peer(), peer());
    let messages: Vec<_> = (0..100_u8).map(|n| alice.seal(&to, BULK, &[n; 3])).collect();
    for (n, sealed) in messages.iter().enumerate().rev() {
        assert_eq!(sealed.len(), 3 + SEAL_BYTES);
        assert_eq!(bob.open(&from, BULK, sealed.clone()), Ok(vec![n as u8; 3]));
        assert_eq!(bob.open(&from, BULK, sealed.clone()), Err(RelayError::Repeated));
    }
}

#[test]
fn only_the_receiver_opens_a_message_and_only_under_its_true_header() {
    let ((mut alice, from), (mut bob, to), (mut carol, carols)) = (peer(), peer(), peer());
    let sealed = alice.seal(&to, URGENT, b"vote");
    assert_eq!(carol.open(&from, URGENT, sealed.clone()), Err(RelayError::Forged));
    assert_eq!(bob.open(&carols, URGENT, sealed.clone()), Err(RelayError::Forged));
    assert_eq!(bob.open(&from, BULK, sealed.clone()), Err(RelayError::Forged));
    assert_eq!(alice.open(&to, URGENT, sealed.clone()), Err(RelayError::Forged), "sent back");
    assert_eq!(bob.open(&from, URGENT, sealed), Ok(b"vote".to_vec()));
}

#[test]
fn a_later_run_does_not_take_what_was_meant_for_an_earlier_one() {
    let ((mut alice, from), identity) = (peer(), Identity::random());
    let ((_, first), (mut later, _)) = (run(&identity, 1), run(&identity, 2));
    let sealed = alice.seal(&first, BULK, b"Hi");
    assert_eq!(later.open(&from, BULK, sealed), Err(RelayError::Forged));
}

#[test]
fn a_key_that_was_forgotten_never_seals_twice_under_one_number() {
    let ((mut alice, _), (_, to)) = (peer(), peer());
    let first: Vec<_> = (0..3).map(|_| alice.seal(&to, BULK, b"Hi")).collect();
    alice.forget(to.id());
    let again = alice.seal(&to, BULK, b"Hi");
    assert!(first.iter().all(|sealed| sealed[..NUMBER_BYTES] != again[..NUMBER_BYTES]));
}

proptest! {
    #[test]
    fn a_changed_bit_makes_a_message_worthless(message in proptest::collection::vec(any::<u8>(), 0..99), at in any::<prop::sample::Index>()) {
        let ((mut alice, from), (mut bob, to)) = (peer(), peer());
        let sealed = alice.seal(&to, BULK, &message);
        let mut changed = sealed.clone();
        let at = at.index(changed.len() * 8);
        changed[at / 8] ^= 1 << (at % 8);
        prop_assert_eq!(bob.open(&from, BULK, changed), Err(RelayError::Forged));
        prop_assert_eq!(bob.open(&from, BULK, sealed), Ok(message));
    }
}
