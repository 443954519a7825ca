//! The name of a member with a disk stays its own: no guest or gateway client keeps it from returning, and no guest gets
//! the name while it is away.

use std::collections::{BTreeMap, BTreeSet};

use group::{Event, Name};
use overlay::PeerId;

use super::Verdict;

/// What the processes have seen of members with disks, and what they were refused.
#[derive(Debug, Default)]
pub struct Names {
    /// The members with a disk that have been admitted.
    lasting: BTreeSet<PeerId>,
    /// The name with which each process saw such a member leave.
    away: BTreeMap<(u32, PeerId), String>,
    /// For each refused newcomer: true if a user had its name.
    refusals: BTreeMap<PeerId, bool>,
    /// The guests who have asked for the name of a member that was away.
    squatters: BTreeSet<PeerId>,
}

impl Names {
    /// Notes that a member with a disk is admitted.
    pub fn note_admitted(&mut self, id: PeerId) {
        self.lasting.insert(id);
    }

    /// Follows the events of a process.
    pub fn hear(&mut self, run: u32, event: &Event) {
        match event {
            Event::Left { id, name, .. } if self.lasting.contains(id) => {
                // A replacement has taken the name over from the member before it.
                self.away.retain(|(by, _), key| *by != run || *key != name.key());
                self.away.insert((run, *id), name.key());
            }
            Event::Joined { id, name, via, .. } => {
                // So has any member that joins under it, even without a disk, and it may give the name up.
                let is_replaced = |key: &String| *via == group::Via::Peer && *key == name.key();
                self.away.retain(|(by, owner), key| *by != run || owner != id && !is_replaced(key));
            }
            _ => {}
        }
    }

    /// Returns the members that a process has seen leave, with the keys of their names.
    pub fn away(&self, run: u32) -> impl Iterator<Item = (PeerId, &str)> {
        self.away.iter().filter(move |((by, _), _)| *by == run).map(|((_, id), name)| (*id, name.as_str()))
    }

    /// Notes that a guest asks for the name of a member that is away and not removed.
    pub fn note_squatter(&mut self, user: PeerId) {
        self.squatters.insert(user);
    }

    /// Notes that a leader refuses a newcomer, and whether a user has the name there.
    pub fn note_refusal(&mut self, newcomer: PeerId, is_for_a_user: bool) {
        self.refusals.insert(newcomer, is_for_a_user);
    }

    /// Checks a process that ends because its name is refused.
    ///
    /// # Errors
    ///
    /// It is a returning member, and the holder of its name is no member.
    pub fn check_refused(&self, id: PeerId) -> Verdict {
        if self.lasting.contains(&id) && self.refusals.get(&id) == Some(&true) {
            return Err(format!("owned names: a user keeps the member {id} from returning"));
        }
        Ok(())
    }

    /// Checks a user who is admitted.
    ///
    /// # Errors
    ///
    /// It is a guest with the name of a member that is away.
    pub fn check_seated(&self, user: PeerId, name: &Name) -> Verdict {
        if self.squatters.contains(&user) {
            return Err(format!("owned names: a guest has taken the name of {name}, who is away"));
        }
        Ok(())
    }
}
