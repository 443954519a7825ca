//! Merged chat: the history that wins gets all chat that its members have confirmed in other histories.

use std::collections::{BTreeMap, BTreeSet};

use history::MessageId;
use overlay::PeerId;

use super::Verdict;

/// The chat that each member of a group with fixed voters has reported as confirmed, in any of its runs.
#[derive(Debug, Default)]
pub struct MergedChat(BTreeMap<PeerId, BTreeSet<MessageId>>);

impl MergedChat {
    /// Notes that a member reports a message as confirmed.
    pub fn note_confirmed(&mut self, member: PeerId, id: MessageId) {
        self.0.entry(member).or_default().insert(id);
    }

    /// Checks the lines of the whole history in which a member has come to rest.
    ///
    /// # Errors
    ///
    /// They lack a message that the member once confirmed.
    pub fn check_at_rest(&self, member: PeerId, lines: &BTreeSet<MessageId>) -> Verdict {
        let lost = self.0.get(&member).and_then(|confirmed| confirmed.difference(lines).next());
        lost.map_or(Ok(()), |id| Err(format!("merged chat: the history lacks {id}, which {member} had confirmed")))
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::{line, peer};
    use super::*;

    #[test]
    fn a_confirmed_message_that_the_winner_lacks_is_noticed() {
        let mut chat = MergedChat::default();
        chat.note_confirmed(peer(1), line(0));
        chat.check_at_rest(peer(1), &[line(0), line(1)].into()).unwrap();
        assert!(chat.check_at_rest(peer(1), &[line(1)].into()).is_err());
    }
}
