//! Proposals and votes, and the record of leaders. All of them follow from the log.

mod notes;

use std::collections::{BTreeMap, VecDeque};
use std::time::{Duration, Instant};

use bytes::Bytes;
use history::{Batch, Index, MessageId};
use overlay::PeerId;
use tracing::info;

use self::notes::Notes;
use super::context::Context;
use super::members::Members;
use super::outbox::Outbox;
use super::output::Output;
use super::timeline::Decided;
use crate::body::Body;
use crate::error::{ProposeError, VoteError};
use crate::event::{Event, LeftReason};
use crate::fold::Fold;
use crate::leaders::Leaders;
use crate::lease::Record;
use crate::name::Name;
use crate::proposals::{Open, Proposal, ProposalState};

/// The longest wait for the confirmation of a proposal or a vote. After it the author hears that there is no quorum.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest wait of a vote for a proposal that this member does not know. Its author may be a step ahead.
const UNKNOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// The most votes that wait so. One more fails at once: there is no such proposal.
const MAX_EARLY_VOTES: usize = 64;

/// The most announced outcomes that a member remembers, in case the group takes them back.
const MAX_NOTIFIED: usize = 128;

/// The proposals, and this member's part in them.
#[derive(Clone, Debug)]
pub(super) struct Voting {
    fold: Fold,
    /// This member's proposals and votes that are not confirmed.
    awaited: BTreeMap<MessageId, Awaited>,
    /// This member's votes on proposals that it does not know yet.
    early: Vec<EarlyVote>,
    /// The outcomes that the application knows, the last at the end.
    notified: VecDeque<(MessageId, ProposalState)>,
    notes: Notes,
}

#[derive(Clone, Copy, Debug)]
struct Awaited {
    request: u64,
    deadline: Instant,
    /// The proposal that it votes on; `None` if it is a proposal.
    votes_on: Option<MessageId>,
}

#[derive(Clone, Copy, Debug)]
struct EarlyVote {
    request: u64,
    deadline: Instant,
    proposal: MessageId,
    consent: bool,
}

impl Voting {
    pub(super) fn new(fold: Fold) -> Self {
        Self { fold, awaited: BTreeMap::new(), early: Vec::new(), notified: VecDeque::new(), notes: Notes::default() }
    }

    /// Returns the open proposals and the last decided ones, by their numbers.
    pub(super) fn proposals(&self) -> Vec<Proposal> {
        self.fold.proposals().views()
    }

    /// Returns the record of leaders.
    pub(super) fn leaders(&self) -> &Leaders {
        self.fold.leaders()
    }

    /// Returns what the decided entries say about leases.
    pub(super) fn lease(&self) -> Record {
        self.fold.lease
    }

    /// Returns the state that follows from the decided entries.
    pub(super) fn fold(&self) -> &Fold {
        &self.fold
    }

    /// Lets snapshots hold what only a group with fixed voters can read.
    pub(super) fn fix_voters(&mut self) {
        self.fold.has_fixed_voters = true;
    }

    /// Returns the state for a snapshot.
    pub(super) fn kept(&self) -> Bytes {
        self.fold.kept()
    }

    /// Returns the number of this member's proposals and votes that are not confirmed.
    pub(super) fn len(&self) -> usize {
        self.awaited.len()
    }

    /// Returns the next moment at which work is due. A proposal that is too old ends with the next other work: a member
    /// has some each second.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        let early = self.early.iter().map(|vote| vote.deadline);
        self.awaited.values().map(|awaited| awaited.deadline).chain(early).min()
    }

    // Proposals and votes of this member.

    /// Puts a proposal to all members. [`Output::Proposed`] follows with the same number.
    pub(super) fn propose(&mut self, request: u64, text: String, members: &Members, cx: &mut Context) {
        if !self.fold.proposals().has_room() {
            return cx.outbox.push(Output::Proposed(request, Err(ProposeError::TooMany)));
        }
        let (run, name) = (cx.timeline.run(), members.name().clone());
        match cx.timeline.say(run, &Body::Open { name, sent_at: cx.now.wall, text }, cx.now) {
            Ok(id) => self.await_confirmation(id, request, None, cx.now.instant),
            Err(full) => cx.outbox.push(Output::Proposed(request, Err(full.into()))),
        }
    }

    /// Consents to a proposal, or rejects it. [`Output::Voted`] follows with the same number.
    pub(super) fn vote(
        &mut self,
        request: u64,
        proposal: MessageId,
        consent: bool,
        members: &Members,
        cx: &mut Context,
    ) {
        let (run, name) = (cx.timeline.run(), members.name().clone());
        match self.may_vote(proposal, members.me().id) {
            Ok(None) => {}
            Err(VoteError::UnknownProposal(_)) if self.early.len() < MAX_EARLY_VOTES => {
                let deadline = cx.now.instant + UNKNOWN_TIMEOUT;
                return self.early.push(EarlyVote { request, deadline, proposal, consent });
            }
            Ok(Some(state)) => return cx.outbox.push(Output::Voted(request, Ok(state))),
            Err(error) => return cx.outbox.push(Output::Voted(request, Err(error))),
        }
        match cx.timeline.say(run, &Body::Vote { proposal, name, consent }, cx.now) {
            Ok(id) => self.await_confirmation(id, request, Some(proposal), cx.now.instant),
            Err(full) => cx.outbox.push(Output::Voted(request, Err(full.into()))),
        }
    }

    /// Returns `None` if this member may vote, or the outcome of a decided proposal: a vote on it would do nothing.
    fn may_vote(&self, proposal: MessageId, me: PeerId) -> Result<Option<ProposalState>, VoteError> {
        let proposals = self.fold.proposals();
        let Some(open) = proposals.open_ones().iter().find(|open| open.id() == proposal) else {
            return proposals.view(proposal).map(|view| Some(view.state)).ok_or(VoteError::UnknownProposal(proposal));
        };
        let is_elector = |electors: Vec<(PeerId, &Name)>| electors.iter().any(|(peer, _)| *peer == me);
        if open.electors().is_none_or(is_elector) { Ok(None) } else { Err(VoteError::NotAnElector) }
    }

    fn await_confirmation(&mut self, id: MessageId, request: u64, votes_on: Option<MessageId>, now: Instant) {
        self.awaited.insert(id, Awaited { request, deadline: now + CONFIRM_TIMEOUT, votes_on });
    }

    /// Gives up the proposals and votes whose time is over.
    pub(super) fn handle_timeout(&mut self, outbox: &mut Outbox, now: Instant) {
        for vote in self.early.extract_if(.., |vote| vote.deadline <= now) {
            outbox.push(Output::Voted(vote.request, Err(VoteError::UnknownProposal(vote.proposal))));
        }
        self.awaited.retain(|_, awaited| {
            let is_late = awaited.deadline <= now;
            if is_late {
                outbox.push(match awaited.votes_on {
                    None => Output::Proposed(awaited.request, Err(ProposeError::NoQuorum)),
                    Some(_) => Output::Voted(awaited.request, Err(VoteError::NoQuorum)),
                });
            }
            !is_late
        });
    }

    // The log.

    /// Applies decided entries, and answers the requests behind them if they are this member's own proposals or votes.
    pub(super) fn handle_decided(&mut self, decided: &Decided, members: &Members, cx: &mut Context) {
        let Decided { index, piece, applies, .. } = decided;
        let changed = self.fold.decide(*index, piece, *applies);
        self.announce(changed, cx.timeline.is_earlier(*index), members, cx);
        if cx.timeline.is_last_earlier(decided.last()) {
            self.announce_open(cx);
        }
        self.fold.trim(cx.timeline.history().log().first_in_memory().saturating_sub(1));
        if self.awaited.is_empty() || !applies {
            return;
        }
        for id in piece.lines().into_iter().flat_map(Batch::ids) {
            if let Some(awaited) = self.awaited.remove(&id) {
                cx.outbox.push(self.answer(id, &awaited));
            }
        }
    }

    /// Returns the answer to a confirmed proposal or vote.
    fn answer(&self, id: MessageId, Awaited { request, votes_on, .. }: &Awaited) -> Output {
        match *votes_on {
            None => Output::Proposed(*request, Ok(id)),
            Some(proposal) => {
                let view = self.fold.proposals().view(proposal);
                let state = view.map(|view| view.state).ok_or(VoteError::UnknownProposal(proposal));
                Output::Voted(*request, state)
            }
        }
    }

    /// Takes back the last entry. [`review`](Self::review) announces what follows.
    pub(super) fn handle_undecided(&mut self, index: Index) {
        self.fold.undecide(index.number());
    }

    /// Takes over the state of a snapshot.
    pub(super) fn handle_skipped(&mut self, index: Index, state: &[u8], members: &Members, cx: &mut Context) {
        let changed = self.fold.restore(index.number(), state);
        self.announce(changed, cx.timeline.is_earlier(index), members, cx);
    }

    /// Announces what has changed because the log took entries back.
    pub(super) fn review(&mut self, members: &Members, cx: &mut Context) {
        let changed = self.fold.refold();
        self.announce(changed, false, members, cx);
    }

    // The leader's notes.

    /// Remembers why this leader dropped a member.
    pub(super) fn handle_dropped(&mut self, peer: PeerId, why: LeftReason) {
        self.notes.handle_dropped(peer, why, self.fold.proposals());
    }

    /// Puts the notes that are due into the log, if this peer leads.
    pub(super) fn put_notes(&mut self, members: &Members, cx: &mut Context) {
        self.notes.put_leader(self.fold.leaders(), members, cx);
        self.notes.put(self.fold.proposals(), members, cx);
    }

    // Events.

    /// Announces the open proposals, for a member that has just learnt the history from before it joined.
    pub(super) fn announce_open(&mut self, cx: &mut Context) {
        self.notes.handle_proposals(self.fold.proposals(), cx.now.instant);
        for id in self.fold.proposals().open_ones().iter().map(Open::id).collect::<Vec<_>>() {
            self.announce_one(id, &mut cx.outbox);
        }
    }

    /// Announces changed proposals, unless they are `earlier` than this member's joining. Then casts the votes that
    /// waited for them.
    fn announce(&mut self, changed: Vec<MessageId>, earlier: bool, members: &Members, cx: &mut Context) {
        if changed.is_empty() {
            return;
        }
        self.notes.handle_proposals(self.fold.proposals(), cx.now.instant);
        for id in changed {
            if earlier {
                let view = self.fold.proposals().view(id);
                view.into_iter().for_each(|proposal| _ = self.note_notified(&proposal));
            } else {
                self.announce_one(id, &mut cx.outbox);
            }
        }
        let proposals = self.fold.proposals();
        let known = self.early.extract_if(.., |vote| proposals.view(vote.proposal).is_some());
        for vote in known.collect::<Vec<_>>() {
            self.vote(vote.request, vote.proposal, vote.consent, members, cx);
        }
    }

    fn announce_one(&mut self, id: MessageId, outbox: &mut Outbox) {
        let proposals = self.fold.proposals();
        // The group votes on a proposal once the leader has noted the electors.
        let is_put = proposals.open_ones().iter().find(|open| open.id() == id).is_none_or(Open::is_put);
        if let Some(mut proposal) = proposals.view(id).filter(|_| is_put) {
            proposal.was = self.note_notified(&proposal);
            info!(number = proposal.number, state = proposal.state.as_str(), reason = proposal.reason, "proposal");
            outbox.emit(Event::Proposal(proposal.into()));
        }
    }

    /// Notes that the application hears how a proposal stands. Returns the outcome that it knew, if that was another:
    /// the group has given up the history with that outcome for another.
    fn note_notified(&mut self, proposal: &Proposal) -> Option<ProposalState> {
        let Proposal { id, state, .. } = proposal;
        let known = self.notified.iter().position(|(known, _)| known == id).and_then(|at| self.notified.remove(at));
        if *state != ProposalState::Open {
            self.notified.push_back((*id, *state));
            if self.notified.len() > MAX_NOTIFIED {
                self.notified.pop_front();
            }
        }
        known.map(|(_, was)| was).filter(|was| was != state)
    }
}
