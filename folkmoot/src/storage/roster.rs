//! Encodes what a member stores along with the roster: the newest epoch, and the register of removed members.
//!
//! The register has the decisions to remove a member or to let it back in. If Ana removes Eve and then restarts, only
//! the stored register keeps Eve out. That must also hold after an upgrade, so every form that a release has written is
//! still read.

use bytes::Bytes;
use election::Epoch;
use group::{FormerRegister, Register};
use overlay::PeerId;

pub(super) fn encode(epoch: Epoch<PeerId>, register: &Register) -> Option<Bytes> {
    overlay::encode(&(epoch, register)).ok().map(Bytes::from)
}

/// Reads the present form or an earlier one: a register whose decisions have no numbers, or the epoch alone. Any other
/// bytes give no epoch and an empty register.
pub(super) fn decode(bytes: &[u8]) -> (Option<Epoch<PeerId>>, Register) {
    if let Ok((epoch, register)) = overlay::decode(bytes) {
        return (Some(epoch), register);
    }
    match overlay::decode::<(_, FormerRegister)>(bytes) {
        Ok((epoch, register)) => (Some(epoch), register.into()),
        Err(_) => (overlay::decode(bytes).ok(), Register::default()),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use group::Barred;

    use super::*;

    #[test]
    fn whoever_was_removed_stays_out_after_an_upgrade() {
        let epoch = Epoch { counter: 3, leader: PeerId::random() };
        let eve = Barred { id: PeerId::random(), name: "eve".parse().unwrap() };
        let holders = BTreeMap::from([(7_u64, (eve.id, 1_u64))]);
        let former = overlay::encode(&(epoch, vec![eve.clone()], holders)).unwrap();
        let (read, register) = decode(&former);
        assert_eq!((read, register.barred().collect::<Vec<_>>()), (Some(epoch), vec![&eve]));
        assert_eq!(decode(&encode(epoch, &register).unwrap()), (Some(epoch), register));
        assert_eq!(decode(&overlay::encode(&epoch).unwrap()), (Some(epoch), Register::default()));
    }
}
