//! A proposal as the application sees it.
//!
//! A proposal needs the consent of all members, and the parent module computes its state from the log. This module
//! turns that state into a [`Proposal`] that a front end can show: if Ana has proposed something and only Ben has
//! agreed, it is open, with their names in `consents` and Cy's in `waiting`.

use history::MessageId;
use overlay::PeerId;
use serde::{Serialize, Serializer};

use super::{Change, Decided, Open, Outcome, Proposals, Voting};
use crate::name::Name;
use crate::text;

/// A proposal and its state.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Proposal {
    /// The id, which no other proposal ever has.
    #[serde(serialize_with = "text::display")]
    pub id: MessageId,
    /// The number: 1, 2, ... in the order of the history.
    pub number: u64,
    /// The name of the author.
    pub from: Name,
    /// The text exactly as the author wrote it: escape it before you show it.
    pub text: String,
    /// The state of the proposal.
    pub state: ProposalState,
    /// The members that consent, including the author.
    pub consents: Vec<Name>,
    /// The members that have not voted. The list is empty until the leader has noted the electors.
    pub waiting: Vec<Name>,
    /// The ids of those in `consents` while the votes are counted. Their names are from the start, and may have changed.
    #[serde(serialize_with = "display_each")]
    pub consent_ids: Vec<PeerId>,
    /// The same for those in `waiting`.
    #[serde(serialize_with = "display_each")]
    pub waiting_ids: Vec<PeerId>,
    /// The reason why the proposal was rejected or failed; `None` otherwise.
    pub reason: Option<String>,
    /// The former decision, if it no longer holds because the log gave up its history for another. Only events have it.
    pub was: Option<ProposalState>,
}

/// The state of a proposal.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum ProposalState {
    /// Some members have not voted yet.
    Open,
    /// All members consented.
    Accepted,
    /// A member rejected it.
    Rejected,
    /// The members changed before the decision, the time ran out, or too many proposals were open.
    Failed,
}

impl ProposalState {
    /// Returns the word for it in JSON and lists.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Open => "open",
            Self::Accepted => "accepted",
            Self::Rejected => "rejected",
            Self::Failed => "failed",
        }
    }
}

impl Proposals {
    /// Returns all open and remembered proposals, by number.
    pub(crate) fn views(&self) -> Vec<Proposal> {
        let mut views: Vec<_> =
            self.open.iter().map(Open::view).chain(self.decided.iter().map(Decided::view)).collect();
        views.sort_unstable_by_key(|proposal| proposal.number);
        views
    }

    /// Returns the proposal with this id.
    pub(crate) fn view(&self, id: MessageId) -> Option<Proposal> {
        let open = self.open.iter().find(|open| open.id == id).map(Open::view);
        open.or_else(|| self.decided.iter().rev().find(|decided| decided.id == id).map(Decided::view))
    }
}

impl Open {
    pub(crate) fn view(&self) -> Proposal {
        let (consents, waiting) = self.names();
        Proposal {
            id: self.id,
            number: self.number,
            from: self.name.clone(),
            text: self.text.clone(),
            state: ProposalState::Open,
            consents,
            waiting,
            consent_ids: self.elector_ids(true),
            waiting_ids: self.elector_ids(false),
            reason: None,
            was: None,
        }
    }

    /// Returns true if the leader has noted the electors.
    pub(crate) fn is_put(&self) -> bool {
        matches!(self.voting, Voting::Electors(_))
    }

    /// Returns the electors who consent, or else those who have not voted.
    fn elector_ids(&self, consents: bool) -> Vec<PeerId> {
        let Voting::Electors(electors) = &self.voting else { return Vec::new() };
        electors.iter().filter(|elector| elector.consents == consents).map(|elector| elector.peer).collect()
    }
}

impl Decided {
    fn view(&self) -> Proposal {
        let (state, reason) = match &self.outcome {
            Outcome::Accepted => (ProposalState::Accepted, None),
            Outcome::RejectedBy(name) => (ProposalState::Rejected, Some(format!("{name} rejected it"))),
            Outcome::Changed(change, name) => {
                let what = match change {
                    Change::Joined => "joined",
                    Change::Left => "left",
                    Change::Failed => "failed",
                };
                (ProposalState::Failed, Some(format!("the number of members has changed: {name} {what}")))
            }
            Outcome::Expired => (ProposalState::Failed, Some("it was open for 24 hours".to_owned())),
            Outcome::TooMany => {
                (ProposalState::Failed, Some("too much is open already: decide some of it first".into()))
            }
        };
        Proposal {
            id: self.id,
            number: self.number,
            from: self.name.clone(),
            text: self.text.clone(),
            state,
            consents: self.consents.clone(),
            waiting: self.waiting.clone(),
            consent_ids: Vec::new(),
            waiting_ids: Vec::new(),
            reason,
            was: None,
        }
    }
}

fn display_each<S: Serializer>(ids: &[PeerId], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(ids.iter().map(PeerId::to_string))
}
