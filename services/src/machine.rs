//! The choice of the group's state machine: the leader names it once all voters agree, and a member with another leaves.
//!
//! A group has one state machine: a program's own, or the keyspace of `--locks`. Members announce which they run. When
//! all voters have `--locks`, for example, the leader appends a *note* that names the keyspace. A member that comes
//! later with a program's machine is then told to stop.

use group::service::{Level, Machine};
use group::{Group, Name, Now};
use history::Ballot;
use overlay::PeerId;

use crate::output::response::LockError;
use crate::output::{Outbox, Output};
use crate::work::Work;

/// One member's part in choosing the group's state machine.
#[derive(Clone, Debug)]
pub struct Choice {
    /// This member's machine, until it has been refused.
    own: Option<Machine>,
    /// The ballot under which this leader has appended the note.
    noted_under: Option<Ballot<PeerId>>,
}

impl Choice {
    /// Starts with the machine that this member runs, if it has one.
    pub fn new(own: Option<Machine>) -> Self {
        Self { own, noted_under: None }
    }

    /// Tells the driver once if this member's machine is not the group's. Before the note, a program's prevails, because it
    /// may have a state already.
    pub fn refuse_other(&mut self, work: &Work, group: &Group, outbox: &mut Outbox) {
        let Some(own) = self.own else { return };
        let theirs = group.machine().or_else(|| work.machines().find(|machine| *machine == Machine::Program));
        if let Some(theirs) = theirs.filter(|theirs| *theirs != own) {
            self.own = None;
            outbox.push_back(Output::OtherMachine(theirs));
        }
    }

    /// Appends the note if it is due. Returns true if it has.
    pub fn poll(&mut self, work: &Work, group: &mut Group, now: Now) -> bool {
        let ballot = group.history().log().established();
        let is_open = group.machine().is_none() && ballot.is_some() && self.noted_under != ballot;
        // The leader may be a member without a machine, so it goes by the voters'.
        if !is_open || self.own.is_none() && work.machines().next().is_none() {
            return false;
        }
        let mut machines = group.history().log().voters().into_iter().map(|voter| work.machine_of(voter, group));
        let agreed = machines.next().flatten().filter(|first| machines.all(|other| other == Some(*first)));
        let has_noted = agreed.is_some_and(|machine| group.name_machine(machine, now));
        self.noted_under = if has_noted { ballot } else { None };
        has_noted
    }
}

/// Returns why a member with `--locks` gets no answer from the keyspace.
///
/// A request that runs out of time looks the same whatever the cause, but the remedies differ: a quorum may return by
/// itself, while a voter without `--locks` needs a restart. So this picks the error that tells the caller what to do.
pub(crate) fn obstacle(work: &Work, group: &Group) -> LockError {
    match lacking(work, group) {
        // A member whose log differs from its leader's serves no reads, even with a quorum.
        _ if group.has_diverged() => LockError::Diverged,
        // The cases below explain a missing note. They do not apply once it is confirmed, and it needs a quorum anyway.
        _ if group.keyspace_origin().is_some() || !group.has_quorum() => LockError::NoQuorum,
        // The note is an entry of level 2 of the group's rules, so below that no voter's option would help.
        _ if group.level() < Level::TWO => LockError::NeedsUpgrade,
        // All voters agree, so the note only has to be confirmed.
        voters if voters.is_empty() => LockError::NoQuorum,
        voters => LockError::NotBegun(voters),
    }
}

/// Returns the members that need `--locks`: the voters that are not known to have it, and once the group has a keyspace, the
/// members in reach that have a data directory without it.
///
/// Errors and the status name them, so that an operator knows which to restart. Before the note only the voters matter,
/// because it waits for them alone. Afterwards a member without the option gives up the lead and cannot replace a lost
/// voter, so spares matter too. A member without a data directory cannot use locks at all.
pub(crate) fn lacking(work: &Work, group: &Group) -> Vec<Name> {
    let mut peers = match group.keyspace_origin() {
        None => group.history().log().voters(),
        Some(_) => work.with_disks(group).collect(),
    };
    peers.retain(|peer| work.machine_of(*peer, group) != Some(Machine::Keyspace));
    let mut names: Vec<_> = peers.into_iter().map(|peer| group.name_of(peer)).collect();
    names.sort();
    names
}
