//! Carries out erasures, and shows a process's disk and frames to the invariants about erasing and the archive.

use std::sync::Arc;

use chat::{Annotation, Chat, Eraser};
use group::service::Level;
use history::{MessageId, Op, Write, is_tombstone};
use overlay::PeerId;

use super::Driver;
use crate::invariants::Verdict;
use crate::invariants::archive::Row;
use crate::invariants::erasure::Secrets;
use crate::sim::disks::Job;
use crate::sim::mutations::Mutation;
use crate::sim::payload::Frame;

impl Driver<'_> {
    pub(super) fn erase(&mut self, mut eraser: Eraser) {
        if self.mutations.has(&Mutation::UnerasedArrivals) {
            self.call(|group, now| group.erase(&Eraser::default(), Arc::new(Eraser::default()), now));
        }
        if self.mutations.has(&Mutation::UnerasedDisk) {
            eraser = eraser.without_messages();
        }
        if self.mutations.has(&Mutation::ErasedNeighbour) {
            let mut chat = self.process.member().chat().clone();
            for id in eraser.messages() {
                let next = MessageId { number: id.number + 1, ..id };
                _ = chat.retract(next, &Annotation::default(), self.scheduler.now());
            }
            eraser = chat.eraser();
        }
        self.observer.invariants_mut().erasure.note_requested(self.process.pid.run, self.process.member().chat());
        self.submit(Job::Erase(eraser));
    }

    pub(super) fn write_log(&mut self, mut write: Write<PeerId>) {
        for op in &mut write.ops {
            if let Op::Restart { kept, .. } = op
                && self.mutations.has(&Mutation::DroppedArchive)
            {
                *kept = 0;
            }
        }
        self.submit(Job::Write(write));
    }

    /// Checks what the disk holds after a commit, which may have finished an erasure.
    pub(super) fn check_disk(&mut self, has_erased: bool) -> Verdict {
        let (me, may_erase) = (self.process.info.id, self.may_erase());
        let invariants = self.observer.invariants_mut();
        let Some(disk) = self.disks.contents(me).filter(|_| invariants.erasure.has_secrets()) else { return Ok(()) };
        let rows = disk.rows(disk.log.decided);

        if let Some(history) = self.process.group().history().log().history_id() {
            invariants.archive.note_history(history);
        }
        if self.others.trims_logs() {
            invariants.archive.note_trimmed(me);
        }
        for Row { record, .. } in rows.iter().filter(|row| is_tombstone(&row.record.body)) {
            // A member reports its retractions only once it is admitted.
            if self.process.member().chat().is_retracted(record.id, &invariants.erasure.annotation(record.id)) {
                invariants.archive.note_retracted(record.id);
            }
        }
        invariants.archive.note_stored(me, &rows)?;

        let lost = invariants.erasure.note_held(me, disk.secrets(&rows))?;
        if may_erase && (has_erased || !lost.is_empty()) {
            let stored_facts = Chat::new(me, disk.records(), self.scheduler.now());
            let lost = invariants.erasure.obsolete(&lost, &stored_facts);
            invariants.erasure.note_lost(me, lost);
            if has_erased {
                invariants.erasure.note_finished(self.process.pid.run, me, &stored_facts);
            }
        }
        Ok(())
    }

    /// Checks that the disk holds no obsolete secret for long. The time counts only while process and disk work.
    pub(crate) fn check_erasure_deadline(&mut self) {
        let (me, now) = (self.process.info.id, self.scheduler.now());
        let is_working = !self.process.is_paused() && self.disks.get(me).is_some_and(|disk| !disk.is_hung(now));
        let is_able = is_working && self.may_erase();
        let erasure = &mut self.observer.invariants_mut().erasure;
        let due =
            if is_able { erasure.obsolete(&erasure.held(me), self.process.member().chat()) } else { Secrets::new() };
        let verdict = erasure.note_due(self.process.pid.run, &due, now);
        self.check(verdict);
    }

    pub(super) fn check_sent_secrets(&mut self, frame: &Frame) {
        let erasure = &mut self.observer.invariants_mut().erasure;
        if erasure.has_secrets() {
            let verdict = erasure.check_sent(self.process.pid.run, frame.kind, &frame.bytes);
            self.check(verdict);
        }
    }

    /// Notes what the process must no longer send, at the end of a step.
    pub(super) fn note_obsolete_secrets(&mut self) {
        if self.may_erase() {
            self.observer.invariants_mut().erasure.note_step(self.process.pid.run, self.process.member().chat());
        }
    }

    fn may_erase(&self) -> bool {
        self.group().level() >= Level::FOUR
    }
}
