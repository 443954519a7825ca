//! The outcome of a dial: the sum of its connections to all addresses of one name.
//!
//! A name may resolve to several addresses, which are all dialled at once. If its IPv6 address refuses and its IPv4
//! address times out, the peer may still be alive behind the second, so the dial must not count as refused. The rules
//! here pick the one result from which the caller decides whether and when to dial again.

use crate::peer::{Address, PeerId};
use crate::refusal::{DialError, DialFailure, Refusal};

/// The outcome of a dial.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Outcome {
    /// The peer that is linked, or the reason why none is.
    pub(super) reached: Result<PeerId, DialError>,
    /// The peer that answered, if no other can be behind that address.
    pub(super) answered: Option<PeerId>,
}

impl Outcome {
    /// Returns true if this peer had no descriptor for the dial, which therefore says nothing about the other end.
    pub(super) fn lacked_descriptor(&self) -> bool {
        let Err(DialError::Connect(text) | DialError::Resolve(text)) = &self.reached else { return false };
        // The errors carry only text. These are ENFILE, EMFILE and WSAEMFILE.
        ["(os error 23)", "(os error 24)", "(os error 10024)"].into_iter().any(|code| text.ends_with(code))
    }
}

/// Sums up the connections to all addresses of a name. A name leads nowhere only if every address does. This peer's own
/// address among them does not count, for others may yet come to share the name.
pub(super) fn sum_up(address: &Address, connections: Vec<Result<PeerId, DialFailure>>) -> Outcome {
    let connections: Vec<_> = connections.into_iter().map(linked_if_duplicate).collect();
    let says_who = |connection: &Result<PeerId, DialFailure>| match connection {
        Ok(_) | Err((DialError::NobodyThere, _) | (_, Some(_))) => true,
        Err((_, None)) => false,
    };
    let is_certain = connections.iter().all(says_who);
    let who = |connection: &Result<_, DialFailure>| connection.as_ref().map_or_else(|(_, by)| *by, |peer| Some(*peer));
    let answered = if is_certain { connections.iter().find_map(who) } else { None };
    if let Some(Ok(peer)) = connections.iter().find(|connection| connection.is_ok()) {
        return Outcome { reached: Ok(*peer), answered };
    }
    let errors = connections.into_iter().filter_map(Result::err).map(|(error, _)| error);
    let is_own = |error: &DialError| *error == DialError::Refused(Refusal::Oneself);
    let (own, others): (Vec<_>, Vec<_>) = errors.partition(is_own);
    if !own.is_empty() && address.is_of_one_machine() {
        return Outcome { reached: Err(DialError::Refused(Refusal::Oneself)), answered };
    }
    // The most useful error is one that is not final, and then one from an address at which something answered.
    let telling = others.into_iter().min_by_key(|error| (error.is_final(), *error == DialError::NobodyThere));
    Outcome { reached: Err(telling.unwrap_or(DialError::OnlyOneself)), answered }
}

/// Turns the refusal of a second connection into a success, for the two peers have a link, or will have one soon.
fn linked_if_duplicate(connection: Result<PeerId, DialFailure>) -> Result<PeerId, DialFailure> {
    match connection {
        Err((DialError::Refused(Refusal::Duplicate), Some(by))) => Ok(by),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWN: Result<PeerId, DialFailure> = Err((DialError::Refused(Refusal::Oneself), None));
    const NOBODY: Result<PeerId, DialFailure> = Err((DialError::NobodyThere, None));

    const STRANGER: Result<PeerId, DialFailure> = Err((DialError::NotLetIn, None));

    fn error(address: &str, connections: &[Result<PeerId, DialFailure>]) -> DialError {
        sum_up(&address.parse().unwrap(), connections.to_vec()).reached.unwrap_err()
    }

    #[test]
    fn a_name_is_hopeless_only_when_each_of_its_addresses_refused_for_good() {
        let name = "all.test:8000";
        assert!(error(name, &[STRANGER, STRANGER]).is_final());
        for connections in [&[STRANGER, NOBODY][..], &[OWN, NOBODY], &[OWN]] {
            assert!(!error(name, connections).is_final(), "{connections:?}");
        }
        assert_eq!(error(name, &[OWN]), DialError::OnlyOneself);
        for own in ["127.0.0.1:8000", "localhost:8000", "[::1]:8000"] {
            assert_eq!(error(own, &[NOBODY, OWN]), DialError::Refused(Refusal::Oneself));
        }
    }

    #[test]
    fn who_is_behind_a_name_is_known_only_when_each_of_its_addresses_has_answered() {
        let (one, other) = (PeerId::random(), PeerId::random());
        let outcome =
            |connections: &[Result<PeerId, DialFailure>]| sum_up(&"all.test:1".parse().unwrap(), connections.to_vec());
        assert_eq!(outcome(&[NOBODY, Ok(one)]), Outcome { reached: Ok(one), answered: Some(one) });
        let silent = Err((DialError::TimedOut, None));
        assert_eq!(outcome(&[silent.clone(), Ok(one)]), Outcome { reached: Ok(one), answered: None });
        let refused = Err((DialError::Refused(Refusal::Leaving), Some(other)));
        assert_eq!(outcome(&[NOBODY, refused.clone()]).answered, Some(other));
        assert_eq!(outcome(&[silent, refused]).answered, None);
    }

    #[test]
    fn a_refusal_as_a_duplicate_is_a_success() {
        let peer = PeerId::random();
        let duplicate = Err((DialError::Refused(Refusal::Duplicate), Some(peer)));
        let outcome = sum_up(&"h:1".parse().unwrap(), vec![duplicate]);
        assert_eq!(outcome, Outcome { reached: Ok(peer), answered: Some(peer) });
    }
}
