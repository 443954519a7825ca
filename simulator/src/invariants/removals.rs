//! A member that knows of a removal passes no chat to the removed peer, nor to a member that does not know of it.

use std::collections::BTreeSet;

use group::Group;
use overlay::PeerId;

use super::Verdict;

/// The peers that somebody has asked to readmit. Members may rightly disagree about those.
#[derive(Debug, Default)]
pub struct Removals {
    readmitted: BTreeSet<PeerId>,
}

impl Removals {
    /// Notes a request to let a removed peer back in.
    pub fn note_readmission(&mut self, peer: PeerId) {
        self.readmitted.insert(peer);
    }

    /// Checks that one member may give content of some kind to another.
    ///
    /// # Errors
    ///
    /// The sender knows of a removal that concerns the receiver, or that the receiver has missed.
    pub fn check_passing(&self, kind: &str, sender: &Group, receiver: &Group) -> Verdict {
        let to = receiver.me().id;
        for removed in sender.register().barred().map(|barred| barred.id).filter(|id| *id != sender.me().id) {
            if removed == to {
                return Err(format!("removals first: {kind} goes to {to}, who is removed"));
            }
            if !receiver.register().is_barred(removed) && !self.readmitted.contains(&removed) {
                return Err(format!("removals first: {kind} goes to {to}, who has missed the removal of {removed}"));
            }
        }
        Ok(())
    }
}
