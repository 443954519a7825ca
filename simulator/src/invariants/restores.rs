//! Separate restores: no entry or fact passes between a restored group and the original, or another backup's restore.
//!
//! The check does not rely on initial configurations. A blank member belongs to the first group with which it exchanges
//! content.

use std::collections::BTreeMap;

use group::Timestamp;
use overlay::PeerId;

use super::Verdict;

/// The origin of each member's data. It is empty until the first restore.
#[derive(Debug, Default)]
pub struct Restores(BTreeMap<PeerId, Origin>);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Origin {
    Original,
    Backup(Timestamp),
}

impl Restores {
    /// Notes that a new member starts from a backup. `existing` are all members that have had a history so far.
    pub fn note_restored(&mut self, member: PeerId, taken_at: Timestamp, existing: impl Iterator<Item = PeerId>) {
        if !self.has_any() {
            self.0.extend(existing.map(|peer| (peer, Origin::Original)));
        }
        self.0.insert(member, Origin::Backup(taken_at));
    }

    /// Returns true once a backup has been restored.
    pub fn has_any(&self) -> bool {
        !self.0.is_empty()
    }

    /// Notes that a member sends a `kind` of message that can carry entries or facts.
    ///
    /// # Errors
    ///
    /// The receiver belongs to another group.
    pub fn note_sent(&mut self, kind: &str, from: PeerId, to: PeerId) -> Verdict {
        let Some(&known) = self.0.get(&from).or(self.0.get(&to)) else { return Ok(()) };
        let sender = *self.0.entry(from).or_insert(known);
        let receiver = *self.0.entry(to).or_insert(known);
        if sender != receiver {
            return Err(format!("separate restores: {kind} passes from {sender:?} to {to} of {receiver:?}"));
        }
        Ok(())
    }
}
