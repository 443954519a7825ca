//! What keeps a member out of a group with fixed voters, in words for its operator.
//!
//! Such a group would rather wait than exist twice. It is founded only once all its founders have stored the same
//! initial configuration, the list of their ids, and it never mixes with a group that has another history. So if Ana
//! starts hosts a and b but forgets c, nothing happens, and `folkmoot status` has to tell her why. Where waiting does
//! not help, the text also says what to do. `bootstrap/diagnosis.rs` and `group/gate.rs` decide which obstacle applies.
//!
//! Constants such as `VOTERS` stand for the names of settings, which differ between the program and the library.
//! `LEADER` is the setting with the addresses to join through, which need not be those of the leader.

use overlay::Address;
use overlay::wording::{DATA_DIR, JOIN_ONLY, LEADER, OBSERVER, SET_VOTERS, VOTERS};
use thiserror::Error;

/// The reasons why a member is not in its group yet.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Error)]
#[non_exhaustive]
pub enum Obstacle {
    /// The group is founded once the members at these addresses are up and have stored the initial configuration.
    #[error("waiting for {} to found the group", list(.0))]
    Absent(Vec<Address>),
    /// The addresses name another number of members than there are to be voters.
    #[error(
        "no group answers, and founding one with {} takes exactly {voters} members, but {LEADER} names \
         {listed}: list each founder once, including this member, or start a member of the existing group",
        VOTERS.with(.voters)
    )]
    Count {
        /// The number of members that the addresses may lead to.
        listed: usize,
        /// The number of voters.
        voters: usize,
    },
    /// The member at this address has another number of voters.
    #[error("the member at {0} has {setting}: join with the same number, which only {SET_VOTERS} changes", setting = VOTERS.with(.1))]
    Voters(Address, usize),
    /// The member at this address has no fixed voters.
    #[error("the member at {0} runs without {VOTERS}: start it with that option and an empty data directory")]
    Unfixed(Address),
    /// The members at these addresses have another history.
    #[error(
        "another history answers at {}, and a group with {VOTERS} never mixes with one: check {LEADER} and {DATA_DIR}, \
         or move this data directory aside to join as a new member",
        list(.0)
    )]
    Foreign(Vec<Address>),
    /// An earlier founding was interrupted, and one of its members has lost its disk or been replaced.
    #[error(
        "a founding with other members than those at {} was begun and not completed: bring those members back, or, if \
         the group has never run, empty the data directories of all that wait and start them again",
        list(.0)
    )]
    Interrupted(Vec<Address>),
    /// This member's group has this number of voters, and is not known ever to have had the configured one.
    #[error("this member belongs to a group with {}: give that number, or none", VOTERS.with(.0))]
    OwnVoters(usize),
    /// This member's history was damaged, and no other has one. It founds no empty group by itself, because clients
    /// would take that for the old one.
    #[error(
        "this member's history was damaged, and no other member has a copy: move the folders damaged-* out of its data \
         directory to start an empty group, or use `folkmoot restore` with a new directory"
    )]
    LostHistory,
    /// The members at these addresses belong to a group that was restored from a backup of this member's. A restore
    /// makes a new initial configuration, so the two never mix.
    #[error(
        "another history answers at {}, restored from a backup of this group: to join it, move this data directory \
         aside and start again; if that is only a drill, check {LEADER}",
        list(.0)
    )]
    Restored(Vec<Address>),
    /// Several groups would admit this new member. Each is described by its members in reach.
    #[error(
        "several groups answer, so this new member joins none yet: {}; stop the members of the wrong one, or list only \
         the right one in {LEADER}",
        .0.join("; ")
    )]
    SeveralGroups(Vec<String>),
    /// This member may only join a group, and none has answered at these addresses.
    #[error("waiting for a member of the group at {}, because {JOIN_ONLY} forbids founding one", list(.0))]
    NoGroup(Vec<Address>),
    /// This member has stored the initial configuration. The founders at these addresses are up, but have not stored
    /// it.
    #[error(
        "waiting for {} to agree to found the group: if a founder runs with {JOIN_ONLY} or {OBSERVER}, restart it \
         without that",
        list(.0)
    )]
    NotVoted(Vec<Address>),
    /// This member is about to found a group with one voter. If it has lost its disk, its earlier group may still be
    /// running, so it first gives that group's members time to dial it.
    #[error("listening for a few seconds before founding the group, in case it exists already and a spare calls")]
    Listening,
}

/// An obstacle, with the judgement whether the member should keep waiting for it to go away.
#[derive(Debug)]
pub(crate) struct Diagnosis {
    pub(crate) obstacle: Obstacle,
    /// True if waiting will not help.
    pub(crate) is_hopeless: bool,
}

impl Diagnosis {
    pub(crate) fn hopeless(obstacle: Obstacle) -> Self {
        Self { obstacle, is_hopeless: true }
    }

    pub(crate) fn worth_waiting(obstacle: Obstacle) -> Self {
        Self { obstacle, is_hopeless: false }
    }
}

fn list(addresses: &[Address]) -> String {
    let mut texts: Vec<_> = addresses.iter().map(Address::as_str).collect();
    // A host name is listed once for each machine behind it.
    texts.dedup();
    texts.join(", ")
}
