//! The fixed voters, one of which should hold each file and record, because all other hosts may be switched off.

use group::Group;
use overlay::PeerId;

#[derive(Clone, Debug, Default)]
pub(crate) struct Seats {
    /// Empty unless the voters are fixed.
    voters: Vec<PeerId>,
    includes_me: bool,
}

impl Seats {
    pub(crate) fn of(group: &Group) -> Self {
        let voters = fixed_voters(group).to_vec();
        Self { includes_me: voters.contains(&group.me().id), voters }
    }

    pub(crate) fn are_current(&self, group: &Group) -> bool {
        self.voters == fixed_voters(group)
    }

    pub(crate) fn are_fixed(&self) -> bool {
        !self.voters.is_empty()
    }

    pub(crate) fn include(&self, peer: PeerId) -> bool {
        self.voters.contains(&peer)
    }

    pub(crate) fn include_me(&self) -> bool {
        self.includes_me
    }
}

fn fixed_voters(group: &Group) -> &[PeerId] {
    match group.charter().and_then(|_| group.history().log().config()) {
        Some((_, config)) => &config.voters,
        None => &[],
    }
}
