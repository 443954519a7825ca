//! Says which secret admits whom. It does no I/O.
//!
//! Usually each of the member's secrets admits anybody. After a removal the member may have a [`Roll`]. The group's
//! secret then admits only those who are on it, and the roll's pass takes its place for everybody else.

#[cfg(test)]
mod partitions;

use overlay::PeerId;
use secure::{Roll, Secret, SecretId, Secrets};
use serde::{Deserialize, Serialize};

/// A roll, as one member keeps it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct KeptRoll {
    /// The member's own secret that the roll stands in for. It is the pass of that time if the member joined after a
    /// removal. The roll ends when the member is no longer given this secret.
    pub replaces: SecretId,
    /// The roll.
    pub roll: Roll,
}

/// The secrets and the roll of one member.
#[derive(Debug)]
pub(crate) struct Keys {
    /// The secrets that the member was given.
    given: Secrets,
    kept: Option<KeptRoll>,
    /// The given secrets, with the pass in the place of the one that the roll stands in for.
    open: Secrets,
    /// The same with the group's secret in that place.
    own: Secrets,
}

impl Keys {
    pub(crate) fn new(given: Secrets, kept: Option<KeptRoll>) -> Self {
        let kept = kept.filter(|kept| given.contains(kept.replaces));
        let (open, own) = match &kept {
            Some(KeptRoll { replaces, roll }) => {
                (given.with_replaced(*replaces, roll.pass()), given.with_replaced(*replaces, roll.secret()))
            }
            None => (given.clone(), given.clone()),
        };
        Self { given, kept, open, own }
    }

    /// Returns the group's secrets, which no removal changes.
    pub(crate) fn own(&self) -> &Secrets {
        &self.own
    }

    /// Returns the secrets that admit anybody. Invitations have the first.
    pub(crate) fn open(&self) -> &Secrets {
        &self.open
    }

    /// Returns all secrets that admit somebody. One may come twice.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Secret> {
        // Without a roll, the two lists are the same.
        let for_those_on_roll = if self.kept.is_some() { Some(&self.own) } else { None };
        self.open.iter().chain(for_those_on_roll.into_iter().flatten())
    }

    /// Returns the secrets to try in a dial. A member that has missed a removal knows only the second.
    pub(crate) fn for_dialling(&self) -> Vec<Secret> {
        let mut secrets = vec![self.open.first().clone(), self.own.first().clone()];
        secrets.dedup_by_key(|secret| secret.id());
        secrets
    }

    pub(crate) fn kept(&self) -> Option<&KeptRoll> {
        self.kept.as_ref()
    }

    /// Returns true if there is a roll, and a peer is not on it.
    pub(crate) fn is_off_roll(&self, peer: PeerId) -> bool {
        self.kept.as_ref().is_some_and(|kept| !kept.roll.members().contains(&peer))
    }

    /// Returns false if a peer needs the pass, and the secret of its connection is something else.
    pub(crate) fn admits(&self, peer: PeerId, secret: SecretId) -> bool {
        !self.is_off_roll(peer) || self.open.contains(secret)
    }

    /// Returns the keys after a change of the given secrets.
    pub(crate) fn with_given(&self, given: Secrets) -> Self {
        Self::new(given, self.kept.clone())
    }

    /// Returns the keys after a roll has come from a peer or from a command, unless that changes nothing.
    pub(crate) fn with_roll(&self, roll: &Roll) -> Option<Self> {
        let mut kept = match &self.kept {
            Some(kept) => kept.clone(),
            None => {
                let mut candidates = [roll.secret().id(), roll.pass().id()].into_iter();
                let replaces = candidates.find(|id| self.given.contains(*id) && *id != Secret::open().id())?;
                KeptRoll { replaces, roll: roll.clone() }
            }
        };
        kept.roll.merge(roll);
        let is_news = kept.roll.is_valid() && self.kept.as_ref() != Some(&kept);
        is_news.then(|| Self::new(self.given.clone(), Some(kept)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_removal(secret: &Secret, staying: PeerId) -> Roll {
        let mut roll = Roll::new(secret, [staying].into());
        assert!(roll.remove(PeerId::random()));
        roll
    }

    #[test]
    fn a_founder_and_a_newcomer_with_the_pass_end_up_with_the_same_secrets() {
        let secret = Secret::random();
        let [ben, stranger] = [(); 2].map(|()| PeerId::random());
        let roll = after_removal(&secret, ben);
        for given in [secret.clone(), roll.pass()] {
            let keys = Keys::new(Secrets::new(given), None).with_roll(&roll).unwrap();
            assert_eq!(keys.own().first().id(), secret.id());
            assert_eq!(Vec::from_iter(keys.for_dialling().iter().map(Secret::id)), [roll.pass().id(), secret.id()]);
            assert!(keys.admits(ben, secret.id()) && keys.admits(stranger, roll.pass().id()));
            assert!(!keys.admits(stranger, secret.id()));
            assert!(keys.with_roll(&roll).is_none());
        }
    }

    #[test]
    fn a_roll_lasts_through_a_rotation_and_ends_with_its_secret() {
        let [old, new] = [(); 2].map(|()| Secret::random());
        let stranger = PeerId::random();
        let mut secrets = Secrets::new(old.clone());
        let keys = Keys::new(secrets.clone(), None).with_roll(&after_removal(&old, PeerId::random())).unwrap();
        secrets.add(new.clone()).unwrap();
        let rotating = keys.with_given(secrets);
        assert!(!rotating.admits(stranger, old.id()) && rotating.admits(stranger, new.id()));
        assert!(rotating.with_given(Secrets::new(new)).kept().is_none());
    }

    #[test]
    fn the_roll_of_another_group_or_of_no_secret_is_ignored() {
        let foreign = after_removal(&Secret::random(), PeerId::random());
        assert!(Keys::new(Secrets::new(Secret::random()), None).with_roll(&foreign).is_none());
        let open = after_removal(&Secret::open(), PeerId::random());
        assert!(Keys::new(Secrets::new(Secret::open()), None).with_roll(&open).is_none());
    }
}
