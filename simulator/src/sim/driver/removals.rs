//! Shows the observer where content goes once a member knows of a removal, or a backup has been restored.

use bytes::Bytes;
use overlay::PeerId;

use super::Driver;
use crate::sim::mutations::Mutation;
use crate::sim::payload::Frame;

/// The kinds of frame that can carry what users have written, listed independently of the code under test.
const CONTENT: [&str; 13] = [
    "Lines",
    "Promise",
    "Sync",
    "Accept",
    "Compact",
    "Learn",
    "CompactLearn",
    "Snapshot",
    "Private",
    "Chat",
    "Devices",
    "Paging",
    "Alert",
];

/// The same for the group's envelopes, which share one kind: offers, and private messages that have waited.
const CONTENT_TAGS: [u16; 2] = [3, 7];

fn has_content(frame: &Frame) -> bool {
    let has_tag = |tag| frame.bytes.starts_with(&group::layer::header(tag));
    CONTENT.contains(&frame.kind) || CONTENT_TAGS.into_iter().any(has_tag)
}

impl Driver<'_> {
    pub(super) fn watch_frame(&mut self, to: &[PeerId], frame: &Frame) {
        if self.invariants().restores.has_any() && has_content(frame) {
            let me = self.process.info.id;
            let verdict = to.iter().try_for_each(|peer| self.invariants().restores.note_sent(frame.kind, me, *peer));
            self.check(verdict);
        }
        if self.group().register().is_blank() {
            return;
        }
        for &peer in to {
            if has_content(frame) {
                self.check_passing(frame.kind, peer);
            } else if frame.kind == "Have" && self.mutations.has(&Mutation::AssumedRosters) {
                self.echo(peer, frame.bytes.clone());
            }
        }
    }

    /// Checks that a peer may have content. What is meant for a run that has ended reaches nobody.
    pub(super) fn check_passing(&self, kind: &str, to: PeerId) {
        let meant = self.process.overlay.reachable().find(|info| info.id == to).map(|info| info.incarnation);
        if let Some(receiver) = self.others.iter().find(|it| it.info.id == to && Some(it.info.incarnation) == meant) {
            self.check(self.observer.invariants().removals.check_passing(kind, self.group(), receiver.group()));
        }
    }

    fn echo(&mut self, from: PeerId, frame: Bytes) {
        self.call(|group, now| group.handle_frames(from, vec![frame], now));
    }
}
