//! The authors of records, and the ids that follow from them.
//!
//! A record names its author, and belongs to a session, the numbered sequence of records from one run of a program. If
//! the two were independent, a record in Ben's session could name Ana as its author. So the session's id is a hash of
//! the peer's id and its run, and every receiver can check that they fit. The id of a user who chats through that peer,
//! for example in a browser, is derived from the peer's id for the same reason.

use serde::{Deserialize, Serialize};
use uuid::{Builder, Uuid};

use crate::{Session, sha256};

/// The author of a record: one run of a peer, or a user that takes part through this run.
///
/// The session of the run follows from its peer, and so do the ids of its users. So no record can stand in a session of
/// one peer and name another one as its author.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Author {
    #[serde(with = "uuid::serde::compact")]
    peer: Uuid,
    run: u64,
    /// The number of the user; `None` for the peer itself.
    user: Option<u64>,
}

impl Author {
    /// Returns a run of a peer as the author of its own records.
    pub const fn new(peer: Uuid, run: u64) -> Self {
        Self { peer, run, user: None }
    }

    /// Returns the author of the records that a user says through this run. Returns `None` if the user is not one of
    /// this peer: see [`user_id`](Self::user_id).
    pub fn speaking_for(self, user: Uuid) -> Option<Self> {
        let (number, _) = user.as_u64_pair();
        if user == self.peer {
            return Some(Self { user: None, ..self });
        }
        (user == Self::user_id(self.peer, number)).then_some(Self { user: Some(number), ..self })
    }

    /// Returns the id of a user that takes part through a peer. `number` tells the peer's users apart, by 60 of its
    /// bits.
    pub fn user_id(peer: Uuid, number: u64) -> Uuid {
        // The last byte but one begins with the version of the UUID.
        let number = number & !0xf000 | 0x8000;
        let [start, _] = name(b"folkmoot user v1", peer, number, 0);
        Builder::from_u128(u128::from(number) << 64 | u128::from(start))
            .with_variant(uuid::Variant::RFC4122)
            .into_uuid()
    }

    /// Returns the id of the author of the record: the peer, or its user.
    pub fn id(&self) -> Uuid {
        self.user.map_or(self.peer, |number| Self::user_id(self.peer, number))
    }

    /// Returns true for a user, and false for a peer itself.
    pub const fn is_user(&self) -> bool {
        self.user.is_some()
    }

    /// Returns the id of the peer that sends the author's records.
    pub(crate) fn peer(&self) -> Uuid {
        self.peer
    }

    /// Returns true if both speak through the same run, so that their records are of one session.
    pub(crate) fn shares_run(&self, other: &Self) -> bool {
        (self.peer, self.run) == (other.peer, other.run)
    }

    /// Returns the session of the records that the run says to everybody.
    pub fn session(&self) -> Session {
        self.session_to(0)
    }

    /// Returns the session of the messages that the run sends to one peer each.
    pub fn private_session(&self) -> Session {
        self.session_to(1)
    }

    /// Returns true if the author's records may stand in a session. Records of earlier versions of the protocol have no
    /// author here. Their sessions are UUIDs of other versions, and belong to nobody.
    pub(crate) fn may_speak_in(author: Option<Self>, session: Session) -> bool {
        author.map_or_else(|| session.uuid().get_version_num() != 8, |author| author.session() == session)
    }

    /// Adds the stable bytes of the author to `out`, for the running hash of the log.
    pub(crate) fn feed(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.peer.as_bytes());
        out.extend_from_slice(&self.run.to_be_bytes());
        out.push(self.user.is_some().into());
        out.extend(self.user.into_iter().flat_map(u64::to_be_bytes));
    }

    fn session_to(&self, audience: u8) -> Session {
        let [start, end] = name(b"folkmoot session v1", self.peer, self.run, audience);
        let bytes = (u128::from(start) << 64 | u128::from(end)).to_be_bytes();
        Session::new(Builder::from_custom_bytes(bytes).into_uuid())
    }
}

/// Returns the first 16 bytes of a hash. The input fits one block, because each record of another peer is checked so.
fn name(domain: &[u8], peer: Uuid, number: u64, last: u8) -> [u64; 2] {
    let hash = sha256(&[domain, peer.as_bytes(), &number.to_be_bytes(), &[last]]);
    let part = |at: usize| hash[at..at + 8].iter().fold(0, |part, byte| part << 8 | u64::from(*byte));
    [part(0), part(8)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_run_and_each_audience_has_a_session_of_its_own() {
        let [alice, bob] = [1, 2].map(Uuid::from_u128);
        let sessions = [(alice, 1), (alice, 2), (bob, 1)].map(|(peer, run)| Author::new(peer, run));
        let mut sessions: Vec<_> =
            sessions.iter().flat_map(|author| [author.session(), author.private_session()]).collect();
        assert!(sessions.iter().all(|session| session.uuid().get_version_num() == 8));
        sessions.sort_unstable();
        sessions.dedup();
        assert_eq!(sessions.len(), 6);
    }

    #[test]
    fn a_peer_speaks_for_its_own_users_alone() {
        let [alice, bob] = [1, 2].map(Uuid::from_u128);
        let dora = Author::user_id(alice, u64::MAX);
        assert_eq!((dora.get_version_num(), dora.get_variant()), (8, uuid::Variant::RFC4122));
        let run = Author::new(alice, 1);
        let record = run.speaking_for(dora).unwrap();
        assert_eq!((record.id(), record.session()), (dora, run.session()));
        assert_eq!(record.speaking_for(alice), Some(run));
        assert_eq!(Author::new(bob, 1).speaking_for(dora), None);
        assert_eq!(run.speaking_for(bob), None);
    }
}
