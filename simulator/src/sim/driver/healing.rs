//! Reads the presence files for a member, and checks a takeover that it begins by itself.

use member::healing::Found;

use super::Driver;
use crate::invariants::healing::Kin;
use crate::sim::event::Input;
use crate::sim::mutations::Mutation;
use crate::sim::timing::LATE;

impl Driver<'_> {
    /// Reads the files at once, but answers a little later, when they may be out of date.
    pub(super) fn read_presence(&mut self) {
        let mut found = self.others.presence_files();
        if self.mutations.has(&Mutation::NoRollCall) {
            let voters = self.group().history().log().voters();
            let is_known = |it: &Found| voters.contains(&it.file.id) || self.process.overlay.is_reachable(it.file.id);
            found.retain(is_known);
        }
        found.extend(self.process.locked_file());
        let delay = self.scheduler.between(LATE);
        self.input_after(delay, Input::Presence(found));
    }

    pub(super) fn check_healing(&mut self) {
        let founder = self.group().history().log().lineage().founder();
        let mut kin = Vec::new();
        for other in self.others.iter() {
            if other.group().history().log().lineage().founder() == founder {
                let is_reachable = self.process.overlay.is_reachable(other.info.id);
                kin.push(Kin { run: other.pid.run, is_reachable, paused_at: other.paused_at });
            }
        }
        let (me, now) = (self.process.info.id, self.scheduler.now());
        self.invariants().logs.histories.note_takeover(me);
        let verdict = self.invariants().healing.check_takeover(&kin, now);
        self.check(verdict);
    }
}
