//! The fixed voters, one of which should hold each file and record, because all other hosts may be switched off.
//!
//! A group founded with `--voters 3`, for example, may have three servers that vote and some laptops that do not.
//! Copies on the laptops alone would be out of reach overnight. So the parts that place files and people's stored
//! private messages keep this list of the voters, and can ask whether it has changed.

use group::Group;
use overlay::PeerId;

#[derive(Clone, Debug, Default)]
pub(crate) struct FixedVoters {
    /// Empty unless the voters are fixed.
    ids: Vec<PeerId>,
    includes_me: bool,
}

impl FixedVoters {
    pub(crate) fn of(group: &Group) -> Self {
        let ids = current_ids(group).to_vec();
        Self { includes_me: ids.contains(&group.me().id), ids }
    }

    pub(crate) fn are_current(&self, group: &Group) -> bool {
        self.ids == current_ids(group)
    }

    pub(crate) fn exist(&self) -> bool {
        !self.ids.is_empty()
    }

    pub(crate) fn include(&self, peer: PeerId) -> bool {
        self.ids.contains(&peer)
    }

    pub(crate) fn include_me(&self) -> bool {
        self.includes_me
    }
}

fn current_ids(group: &Group) -> &[PeerId] {
    match group.initial_config().and_then(|_| group.history().log().config()) {
        Some((_, config)) => &config.voters,
        None => &[],
    }
}
