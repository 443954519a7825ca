//! Carries out the outputs about rooms and edits.

use history::MessageId;
use overlay::PeerId;

use super::Driver;
use super::alerts::has_in_memory;
use crate::invariants::rooms::without_lesser_rooms;
use crate::sim::mutations::Mutation;

impl Driver<'_> {
    pub(super) fn send_later_facts(&mut self, to: &[PeerId], mut content: Vec<u8>) {
        if self.mutations.has(&Mutation::DroppedRoomFacts) {
            content = without_lesser_rooms(&content, self.process.member().chat());
        }
        self.invariants().rooms.note_gossip(&content);
        self.send_envelope(to, group::tags::TAG_EXTENDED_FACTS, &content);
    }

    /// Checks an edit at the moment at which it retracts the original.
    pub(super) fn check_edit(&mut self, correction: MessageId) {
        let survives = self.disks.all().any(|disk| disk.has_message(correction))
            || self.others.iter().any(|process| has_in_memory(process.group(), correction));
        // The promise covers one death. A holder may have died after it vouched, which nobody can know before losing it.
        let is_unaware = self.invariants().rooms.has_lost_holder(correction) && !self.group().partners().is_empty();
        if !survives && !is_unaware && !self.is_alone_without_disk() {
            self.fail(&format!("surviving text: the edit is done, but {correction} would die with its author"));
        }
    }
}
