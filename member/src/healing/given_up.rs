//! The voters that the group has given up by itself, which every member has to know.
//!
//! Each member tells its person once. And a script may answer the loss of a majority with `takeover ada bob` at any
//! member, even at one that it has just started again. That command must succeed although the group was quicker.

use chat::Update;
use group::layer::{self, LayerInput};
use group::tags::TAG_HEALED;
use group::{Group, Name};
use history::HistoryId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::output::{Outbox, Output};

/// The most names that are remembered. One takeover gives up at most two sets of seven voters.
const MAX_NAMES: usize = 64;

/// What a member knows of the automatic takeovers that have led to a history.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Record {
    /// The history that the last of them began.
    pub(super) history: HistoryId<PeerId>,
    /// The last index that it kept of the history before.
    pub(super) kept_through: u64,
    /// The voters that they gave up, the latest last.
    pub(super) names: Vec<Name>,
}

/// From the leader to all after a takeover, and from any member to a peer that comes into reach.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Announcement {
    pub(super) record: Record,
    /// The voters that were given up just now, if any.
    pub(super) news: Vec<Name>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct GivenUp {
    record: Option<Record>,
}

impl GivenUp {
    /// Notes that this leader's takeover has begun `history`, and tells everybody.
    pub(super) fn announce(
        &mut self,
        news: Vec<Name>,
        history: HistoryId<PeerId>,
        kept_through: u64,
        group: &Group,
        outbox: &mut Outbox,
    ) {
        let mut names = self.record.take().map(|earlier| earlier.names).unwrap_or_default();
        names.extend_from_slice(&news);
        names.drain(..names.len().saturating_sub(MAX_NAMES));
        let announcement = Announcement { record: Record { history, kept_through, names }, news };
        layer::send(group.partners(), TAG_HEALED, &announcement, outbox);
        self.adopt(announcement, outbox);
    }

    /// Returns true if the input concerns nobody else.
    pub(super) fn handle_input(&mut self, input: &LayerInput, group: &Group, outbox: &mut Outbox) -> bool {
        if let LayerInput::Contact(peer) = input
            && let Some(record) = self.current(group)
        {
            layer::send(vec![*peer], TAG_HEALED, &Announcement { record: record.clone(), news: Vec::new() }, outbox);
        }
        let Some((_, theirs)) = layer::read::<Announcement>(input, TAG_HEALED) else { return false };
        let is_later = match &self.record {
            // After a merge, the own record may be of a history that has lost, and whose number says nothing.
            Some(own) if own.history > theirs.record.history => self.current(group).is_none(),
            Some(own) => own.history < theirs.record.history,
            None => true,
        };
        if is_later && theirs.record.names.len().max(theirs.news.len()) <= MAX_NAMES {
            self.adopt(theirs, outbox);
        }
        true
    }

    /// Returns the last index that the latest takeover kept, if all `names` were given up and the group works again.
    pub(crate) fn kept_without(&self, names: &[String], group: &Group) -> Option<u64> {
        let record = self.current(group)?;
        let is_given_up = |name: &String| record.names.iter().any(|it| it.key() == Name::key_of(name));
        let is_done = group.has_quorum() && !names.is_empty() && names.iter().all(is_given_up);
        is_done.then_some(record.kept_through)
    }

    fn adopt(&mut self, Announcement { record, news }: Announcement, outbox: &mut Outbox) {
        self.record = Some(record);
        if !news.is_empty() {
            outbox.push_back(Output::Update(Update::Healed(news)));
        }
    }

    /// Returns the record, if it is of this member's history.
    fn current(&self, group: &Group) -> Option<&Record> {
        self.record.as_ref().filter(|record| Some(record.history) == group.history().log().history_id())
    }
}
