//! Proposals that need the consent of all members (pure). Their state follows from the entries of the log alone.
//!
//! A member's proposal opens as soon as the log has it, with the next number. The leader then notes the members of that
//! moment, the *electors*. All of them must consent; the author does so by proposing. The first of these events decides
//! the proposal for good:
//!
//! - an elector rejects it;
//! - the leader notes a change of the members;
//! - the leader notes that the proposal was open for a day;
//! - the last missing elector consents.
//!
//! The decision is final only within one history. After a person has had some members take over from others that were
//! only cut off, or when two separately founded groups meet, the log gives up one history for another. Its proposals
//! and votes then wait for new indexes like any record, and the members of that time decide anew.
//!
//! If a leader dies, its notes may stand in the log twice or be missing. The next leader adds the missing ones. A
//! repeated note does nothing, unless it names other members. Votes before the note of the electors count as soon as
//! that note follows.
//!
//! This module reads no clock and knows no roster. All members that have applied the same entries have the same
//! proposals.

#[cfg(test)]
mod tests;
mod view;

use std::collections::VecDeque;
use std::time::Duration;

use history::MessageId;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

use crate::limits::MAX_OPEN_PROPOSALS;
use crate::name::Name;

pub use self::view::{Proposal, ProposalState};

/// The longest time that a proposal may be open.
pub(crate) const OPEN_FOR: Duration = Duration::from_secs(24 * 60 * 60);

/// The most bytes of all open proposals, including their electors and votes.
const OPEN_BYTES: usize = 192 * 1024;

/// The most decided proposals that a member remembers.
const MAX_DECIDED: usize = 100;

/// The most bytes of the decided proposals. A member always remembers the last one, whatever its size.
const DECIDED_BYTES: usize = 96 * 1024;

/// The approximate size of a proposal without its texts.
const OVERHEAD: usize = 128;

/// The approximate size of an elector without its name.
const ELECTOR_OVERHEAD: usize = 32;

/// The [tag](history::Entry::Note) of the leader's notes about proposals.
pub(crate) const NOTE: u16 = 1;

/// A note that the leader adds to the log.
///
/// The order of the variants is part of the protocol between peers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Note {
    /// The members that must consent.
    Electors { proposal: MessageId, electors: Vec<(PeerId, Name)> },
    /// The members are no longer the electors.
    Changed { proposal: MessageId, what: Change, peer: PeerId, name: Name },
    /// The proposal was open for a day.
    Expired { proposal: MessageId },
}

/// A change of the members.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Change {
    Joined,
    Left,
    Failed,
}

/// The part of a log entry that concerns proposals.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    /// A member makes a proposal.
    Open { id: MessageId, from: PeerId, name: Name, text: String },
    /// A member consents to a proposal or rejects it.
    Vote { proposal: MessageId, from: PeerId, consent: bool },
    /// The leader adds a note.
    Note(Note),
}

/// All proposals, up to some index of the log.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Proposals {
    /// The number of proposals ever made, which is also the number of the last one.
    opened: u64,
    /// The open proposals, by number.
    open: Vec<Open>,
    /// The last decided proposals, in the order of their decisions.
    decided: VecDeque<Decided>,
}

/// A proposal that is still open.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Open {
    id: MessageId,
    number: u64,
    from: PeerId,
    name: Name,
    text: String,
    voting: Voting,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Voting {
    /// The early votes, while the leader has not noted the electors yet.
    Early(Vec<(PeerId, bool)>),
    /// The electors and their votes.
    Electors(Vec<Elector>),
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Elector {
    peer: PeerId,
    name: Name,
    consents: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Decided {
    id: MessageId,
    number: u64,
    name: Name,
    text: String,
    consents: Vec<Name>,
    waiting: Vec<Name>,
    outcome: Outcome,
}

/// The outcome of a proposal.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
enum Outcome {
    Accepted,
    RejectedBy(Name),
    Changed(Change, Name),
    Expired,
    TooMany,
}

impl Proposals {
    /// Applies one step. Returns the proposal that changed, if any.
    pub(crate) fn apply(&mut self, step: &Step) -> Option<MessageId> {
        match step {
            Step::Open { id, from, name, text } => self.open(*id, *from, name, text),
            Step::Vote { proposal, from, consent } => self.vote(*proposal, *from, *consent),
            Step::Note(Note::Electors { proposal, electors }) => self.elect(*proposal, electors),
            Step::Note(Note::Changed { proposal, what, name, .. }) => {
                self.decide(*proposal, Outcome::Changed(*what, name.clone()))
            }
            Step::Note(Note::Expired { proposal }) => self.decide(*proposal, Outcome::Expired),
        }
    }

    /// Returns the open proposals.
    pub(crate) fn open_ones(&self) -> &[Open] {
        &self.open
    }

    /// Returns true if the group may open one more proposal.
    pub(crate) fn has_room(&self) -> bool {
        self.open.len() < MAX_OPEN_PROPOSALS
    }

    fn open(&mut self, id: MessageId, from: PeerId, name: &Name, text: &str) -> Option<MessageId> {
        self.opened += 1;
        let number = self.opened;
        let name = name.clone();
        let text = text.to_owned();
        self.open.push(Open { id, number, from, name, text, voting: Voting::Early(Vec::new()) });
        self.keep_within_bounds(id);
        Some(id)
    }

    fn vote(&mut self, proposal: MessageId, from: PeerId, consent: bool) -> Option<MessageId> {
        let has_space = self.open_weight() + ELECTOR_OVERHEAD <= OPEN_BYTES;
        let open = self.open.iter_mut().find(|open| open.id == proposal)?;
        match &mut open.voting {
            Voting::Early(votes) => {
                match votes.iter_mut().find(|(voter, _)| *voter == from) {
                    Some((_, consents)) => *consents &= consent,
                    None if has_space => votes.push((from, consent)),
                    None => {}
                }
                None
            }
            Voting::Electors(electors) => {
                let elector = electors.iter_mut().find(|elector| elector.peer == from)?;
                if !consent {
                    let by = elector.name.clone();
                    elector.consents = false;
                    return self.decide(proposal, Outcome::RejectedBy(by));
                }
                let news = !std::mem::replace(&mut elector.consents, true);
                let all = electors.iter().all(|elector| elector.consents);
                if all { self.decide(proposal, Outcome::Accepted) } else { news.then_some(proposal) }
            }
        }
    }

    fn elect(&mut self, proposal: MessageId, listed: &[(PeerId, Name)]) -> Option<MessageId> {
        let open = self.open.iter_mut().find(|open| open.id == proposal)?;
        let early = match &mut open.voting {
            Voting::Early(early) => early,
            Voting::Electors(electors) => {
                // A new leader repeated the note, because it did not know yet about the first. The members may have
                // changed since.
                let changed = difference(electors, listed)?;
                return self.decide(proposal, changed);
            }
        };
        let early = std::mem::take(early);
        let author = open.from;
        let electors = listed.iter().map(|(peer, name)| {
            let vote = early.iter().find(|(voter, _)| voter == peer).map(|(_, consents)| *consents);
            let consents = vote.unwrap_or(*peer == author);
            (Elector { peer: *peer, name: name.clone(), consents }, vote == Some(false))
        });
        let (electors, rejects): (Vec<_>, Vec<_>) = electors.unzip();
        let rejected_by = electors.iter().zip(&rejects).find(|(_, rejects)| **rejects);
        let rejected_by = rejected_by.map(|(elector, _)| elector.name.clone());
        let has_author = electors.iter().any(|elector| elector.peer == author);
        let all = electors.iter().all(|elector| elector.consents);
        let name = open.name.clone();
        open.voting = Voting::Electors(electors);
        if !has_author {
            return self.decide(proposal, Outcome::Changed(Change::Left, name));
        }
        if let Some(by) = rejected_by {
            return self.decide(proposal, Outcome::RejectedBy(by));
        }
        if all {
            return self.decide(proposal, Outcome::Accepted);
        }
        self.keep_within_bounds(proposal);
        Some(proposal)
    }

    fn decide(&mut self, proposal: MessageId, outcome: Outcome) -> Option<MessageId> {
        let at = self.open.iter().position(|open| open.id == proposal)?;
        let open = self.open.remove(at);
        let (consents, waiting) = open.names();
        let Open { id, number, name, text, .. } = open;
        self.decided.push_back(Decided { id, number, name, text, consents, waiting, outcome });
        let too_much = |decided: &VecDeque<Decided>| {
            decided.len() > MAX_DECIDED || decided.iter().map(Decided::weight).sum::<usize>() > DECIDED_BYTES
        };
        while self.decided.len() > 1 && too_much(&self.decided) {
            self.decided.pop_front();
        }
        Some(proposal)
    }

    /// Fails the newest proposal at once if it exceeds the limits. Every member does the same.
    fn keep_within_bounds(&mut self, newest: MessageId) {
        if self.open.len() > MAX_OPEN_PROPOSALS || self.open_weight() > OPEN_BYTES {
            self.decide(newest, Outcome::TooMany);
        }
    }

    fn open_weight(&self) -> usize {
        self.open.iter().map(Open::weight).sum()
    }
}

/// Returns the first difference between the electors and the current members, if there is one.
fn difference(electors: &[Elector], members: &[(PeerId, Name)]) -> Option<Outcome> {
    let gone = electors.iter().find(|elector| members.iter().all(|(peer, _)| *peer != elector.peer));
    if let Some(gone) = gone {
        return Some(Outcome::Changed(Change::Left, gone.name.clone()));
    }
    let joined = members.iter().find(|(peer, _)| electors.iter().all(|elector| elector.peer != *peer));
    joined.map(|(_, name)| Outcome::Changed(Change::Joined, name.clone()))
}

impl Open {
    pub(crate) fn id(&self) -> MessageId {
        self.id
    }

    /// Returns the electors, once the leader has noted them.
    pub(crate) fn electors(&self) -> Option<Vec<(PeerId, &Name)>> {
        match &self.voting {
            Voting::Early(_) => None,
            Voting::Electors(electors) => Some(electors.iter().map(|elector| (elector.peer, &elector.name)).collect()),
        }
    }

    /// Returns the names of those that consent, and of those that have not voted.
    fn names(&self) -> (Vec<Name>, Vec<Name>) {
        let Voting::Electors(electors) = &self.voting else { return (vec![self.name.clone()], Vec::new()) };
        let (consents, waiting): (Vec<_>, Vec<_>) = electors.iter().partition(|elector| elector.consents);
        let names = |electors: Vec<&Elector>| electors.into_iter().map(|elector| elector.name.clone()).collect();
        (names(consents), names(waiting))
    }

    fn weight(&self) -> usize {
        let voting = match &self.voting {
            Voting::Early(votes) => votes.len() * ELECTOR_OVERHEAD,
            Voting::Electors(electors) => {
                electors.iter().map(|elector| ELECTOR_OVERHEAD + elector.name.as_str().len()).sum()
            }
        };
        OVERHEAD + self.text.len() + self.name.as_str().len() + voting
    }
}

impl Decided {
    fn weight(&self) -> usize {
        let names = self.consents.iter().chain(&self.waiting).map(|name| 8 + name.as_str().len());
        2 * OVERHEAD + self.text.len() + self.name.as_str().len() + names.sum::<usize>()
    }
}
