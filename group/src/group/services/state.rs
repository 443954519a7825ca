//! The methods of [`Group`] for replicated state: writing to it, reading it safely, and trimming the log behind it.
//!
//! Every member builds the same state machine by applying the same entries in the same order. It is either the
//! program's own, or the built-in keyspace behind locks. The leader notes in the log which one the group has.
//!
//! - Suppose that Ana writes a key at a, and Ben then reads it at b, which lags. So that he still sees her write, b
//!   asks the leader for a barrier, the index that its state must reach before it answers. This is Raft's read index.
//! - The log cannot grow for ever, but after a restart a member needs every entry since its state was last saved. So
//!   the application reports each save with [`Group::handle_state`], and [`Group::expire`] gives up only entries that
//!   it covers.

use history::MessageId;

use crate::error::BacklogFull;
use crate::group::{Group, Now};
use crate::service::Level;
use crate::service::machine::{self, Machine};

impl Group {
    /// Returns the state machine that the confirmed log names.
    pub fn machine(&self) -> Option<Machine> {
        self.engine.voting.fold().machine().map(|(machine, _)| machine)
    }

    /// Returns the index at which the group's keyspace begins, empty, if it has one.
    pub fn keyspace_origin(&self) -> Option<u64> {
        self.engine.voting.fold().keyspace_origin()
    }

    /// Appends the note that names the group's state machine. Returns false unless this member leads, at level 2
    /// or above.
    pub fn name_machine(&mut self, machine: Machine, now: Now) -> bool {
        // The note is an entry of level 2, which the older members of a group at level 1 would not understand.
        if self.engine.voting.fold().level() < Level::TWO {
            return false;
        }
        let body = overlay::encode(&machine).expect("a variant fits a message").into();
        self.at(now).cx.timeline.history_mut().note(machine::NOTE, body, now.instant)
    }

    /// Appends a command for the keyspace. The application gets no event for it.
    ///
    /// # Errors
    ///
    /// The backlog of unconfirmed messages is full.
    pub fn append_command(&mut self, command: &[u8], now: Now) -> Result<MessageId, BacklogFull> {
        self.put([&machine::COMMAND, command].concat().into(), now)
    }

    /// Begins a linearizable read, and returns the number of the [barrier](Self::barrier) that it must wait for.
    pub fn request_barrier(&mut self, now: Now) -> u64 {
        self.at(now).layers.barriers.request(now.instant)
    }

    /// Returns the number and the index of the latest barrier. It serves all reads up to that number: state that has
    /// reached the index has every entry that was confirmed anywhere when they began.
    pub fn barrier(&self) -> Option<(u64, u64)> {
        let passed = self.engine.layers.barriers.passed?;
        // If this member has confirmed other entries than its leader, reaching the same index proves nothing.
        if self.has_diverged() { None } else { Some((passed.number, passed.index)) }
    }

    /// Notes the index up to which the application has saved its state, and whether the disk has all later entries.
    /// Until it has, this member confirms nothing and replaces no other voter. That way a majority of the voters can
    /// always rebuild the state.
    pub fn handle_state(&mut self, saved: u64, is_complete: bool, now: Now) {
        self.step(now, |engine| engine.saved.handle_saved(saved, is_complete));
    }

    /// Takes a snapshot of the log soon, at which [`expire`](Self::expire) can compact it later.
    pub fn request_snapshot(&mut self, now: Now) {
        self.step_history(now, |history| history.log_mut().request_snapshot(now.instant));
    }

    /// Forgets the entries up to the index of a stored snapshot. Returns true if the disk may delete them too, which
    /// needs [saved state](Self::handle_state) that covers them. A group without fixed voters forgets nothing here.
    pub fn expire(&mut self, index: u64, now: Now) -> bool {
        // The log may have confirmed the beginning of the keyspace since `saved` was last told, and its entries must
        // stay.
        let origin = self.keyspace_origin();
        self.engine.saved.handle_origin(origin);
        if self.initial_config().is_none() || self.engine.saved.needs(index) {
            return false;
        }
        self.step_history(now, |history| history.log_mut().expire(index, now.instant));
        // The log drops only what a snapshot covers, which may be less than was asked for.
        index < self.history().log().first_in_memory()
    }
}
