//! This member's part in *proposals*: questions that are accepted only if every member consents.
//!
//! All members must see the same outcome despite crashes, so nobody counts the votes for the others. Proposals and
//! votes are entries in the log, and each member computes the outcome from them
//! (`docs/decisions/008-proposals-in-the-log.md`). Suppose that Ana proposes to meet at noon:
//!
//! 1. [`Voting::propose`] sends the proposal on its way into the log. Ana's request is answered once it is confirmed.
//! 2. The leader appends a [note](notes), an entry of its own, with the electors, who are the members of that moment.
//! 3. Every member announces the proposal to its application, and Ben answers through [`Voting::vote`].
//! 4. Every member announces each change, up to the outcome.
//!
//! The computing is done by the [`Fold`], the state that results from applying the confirmed entries in order. It also
//! holds all else that follows from the log, such as the record of past leaders and of their leases, so other parts get
//! at those through [`Voting`].
//!
//! An outcome is final only within one history of the log. A second one begins if members found the group separately,
//! or if a person lets a minority take over. When two histories meet, the log of the losing side takes entries back,
//! and a proposal may be decided anew. The application is then also told which outcome it had heard before.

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
use crate::proposals::{Open, Proposal, ProposalState};

/// The longest wait for the confirmation of a proposal or a vote. After it the author hears that there is no quorum.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(5);

/// The longest wait of a vote for a proposal that this member does not know. Whoever votes may have heard of it from a
/// member that is a step ahead of this one.
const UNKNOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// The most votes that wait for unknown proposals, which bounds the memory. Further ones fail at once.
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
    /// The outcomes that the application knows, the latest at the end.
    notified: VecDeque<Notified>,
    /// The open proposals whose announcements wait, each until the entries up to this index have been applied.
    deferred: BTreeMap<MessageId, u64>,
    notes: Notes,
}

#[derive(Clone, Copy, Debug)]
struct Awaited {
    /// The number under which the application expects the answer.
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

#[derive(Clone, Copy, Debug)]
struct Notified {
    proposal: MessageId,
    outcome: ProposalState,
}

impl Voting {
    pub(super) fn new(fold: Fold) -> Self {
        Self {
            fold,
            awaited: BTreeMap::new(),
            early: Vec::new(),
            notified: VecDeque::new(),
            deferred: BTreeMap::new(),
            notes: Notes::default(),
        }
    }

    /// Returns the open proposals and the last decided ones, by their numbers.
    pub(super) fn proposals(&self) -> Vec<Proposal> {
        self.fold.proposals().views()
    }

    /// Returns the record of leaders.
    pub(super) fn leaders(&self) -> &Leaders {
        self.fold.leaders()
    }

    /// Returns what the decided entries say about leases, the leaders' time-limited permissions to work.
    pub(super) fn lease(&self) -> Record {
        self.fold.lease
    }

    /// Returns the state that follows from the decided entries.
    pub(super) fn fold(&self) -> &Fold {
        &self.fold
    }

    /// Lets snapshots hold the lease and the jobs that have run, which only a group with `--voters` keeps.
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

    /// Returns the next moment at which a proposal or vote of this member has waited too long. The expiry of an open
    /// proposal needs no timer, because a member has other work every second, and looks at it then.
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
        // The entry's author is the present run of this member's process. `say` fails if too many entries wait for
        // confirmation.
        let body = Body::Open { name: members.name().clone(), sent_at: cx.now.wall, text };
        match cx.timeline.say(cx.timeline.run(), &body, cx.now) {
            Ok(id) => self.await_confirmation(id, request, None, cx.now.instant),
            Err(full) => cx.outbox.push(Output::Proposed(request, Err(full.into()))),
        }
    }

    /// Consents to the proposal `id`, or rejects it. [`Output::Voted`] follows with the same number.
    pub(super) fn vote(&mut self, request: u64, id: MessageId, consent: bool, members: &Members, cx: &mut Context) {
        let proposals = self.fold.proposals();
        let Some(open) = proposals.open_ones().iter().find(|open| open.id() == id) else {
            if let Some(decided) = proposals.view(id) {
                // A vote on a decided proposal would do nothing, so the answer is its outcome.
                cx.outbox.push(Output::Voted(request, Ok(decided.state)));
            } else if self.early.len() < MAX_EARLY_VOTES {
                let deadline = cx.now.instant + UNKNOWN_TIMEOUT;
                self.early.push(EarlyVote { request, deadline, proposal: id, consent });
            } else {
                cx.outbox.push(Output::Voted(request, Err(VoteError::UnknownProposal(id))));
            }
            return;
        };
        // Until the leader has noted the electors, anybody may vote. Such a vote counts once the note names its author.
        if open.electors().is_some_and(|electors| !electors.iter().any(|(peer, _)| *peer == members.me().id)) {
            return cx.outbox.push(Output::Voted(request, Err(VoteError::NotAnElector)));
        }
        let body = Body::Vote { proposal: id, name: members.name().clone(), consent };
        match cx.timeline.say(cx.timeline.run(), &body, cx.now) {
            Ok(vote) => self.await_confirmation(vote, request, Some(id), cx.now.instant),
            Err(full) => cx.outbox.push(Output::Voted(request, Err(full.into()))),
        }
    }

    fn await_confirmation(&mut self, id: MessageId, request: u64, votes_on: Option<MessageId>, now: Instant) {
        self.awaited.insert(id, Awaited { request, deadline: now + CONFIRM_TIMEOUT, votes_on });
    }

    /// Reports the failure of the proposals and votes that have waited too long. One that is on its way into the log is
    /// not withdrawn, and may still be confirmed later.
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

    /// Applies decided entries. If they are this member's own proposals or votes, it also answers the application.
    pub(super) fn handle_decided(&mut self, decided: &Decided, members: &Members, cx: &mut Context) {
        let Decided { index, piece, applies, .. } = decided;
        let changed = self.fold.decide(*index, piece, *applies);
        self.announce(changed, Some(*index), members, cx);
        self.announce_deferred(decided.last().number(), &mut cx.outbox);
        // A newcomer has been silent about the history from before it joined. At its end, it announces what is still
        // open.
        if cx.timeline.is_last_earlier(decided.last()) {
            self.announce_open(cx);
        }
        // The fold keeps recent entries, to compute its state again if the log takes some back. It may drop those that
        // have left the log's memory.
        self.fold.trim(cx.timeline.history().log().first_in_memory().saturating_sub(1));
        // An entry that is in the log twice applies only the first time.
        if self.awaited.is_empty() || !applies {
            return;
        }
        for id in piece.records().into_iter().flat_map(Batch::ids) {
            if let Some(awaited) = self.awaited.remove(&id) {
                cx.outbox.push(self.answer(id, awaited));
            }
        }
    }

    /// Returns the answer to a confirmed proposal or vote.
    fn answer(&self, id: MessageId, awaited: Awaited) -> Output {
        let Some(proposal) = awaited.votes_on else { return Output::Proposed(awaited.request, Ok(id)) };
        let state = self.fold.proposals().view(proposal).map(|view| view.state);
        Output::Voted(awaited.request, state.ok_or(VoteError::UnknownProposal(proposal)))
    }

    /// Takes back the last entry. [`review`](Self::review) announces the result, once for all that were taken back.
    pub(super) fn handle_undecided(&mut self, index: Index) {
        self.fold.undecide(index.number());
    }

    /// Replaces the state by that of a snapshot, to which the log has skipped ahead.
    pub(super) fn handle_skipped(&mut self, index: Index, state: &[u8], members: &Members, cx: &mut Context) {
        let changed = self.fold.restore(index.number(), state);
        self.announce(changed, Some(index), members, cx);
        self.announce_deferred(index.number(), &mut cx.outbox);
    }

    /// Announces what has changed because the log took entries back.
    pub(super) fn review(&mut self, members: &Members, cx: &mut Context) {
        let changed = self.fold.refold();
        self.announce(changed, None, members, cx);
        // The entries that they waited for may never come now.
        self.announce_deferred(u64::MAX, &mut cx.outbox);
    }

    // The leader's notes.

    /// Remembers why this leader dropped a member from the group, for the note that ends the open proposals.
    pub(super) fn handle_dropped(&mut self, peer: PeerId, why: LeftReason) {
        self.notes.handle_dropped(peer, why, self.fold.proposals());
    }

    /// Puts the notes that are due into the log, if this peer leads. The caller must do this in the same step as any
    /// change of the members, and before a new leader appends waiting votes. Otherwise the last consent could get into
    /// the log ahead of the note that ends its proposal.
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

    /// Announces the proposals that have changed, and casts the votes that were waiting for them. `at` is the index in
    /// the log that has changed them, or `None` if entries were taken back.
    fn announce(&mut self, changed: Vec<MessageId>, at: Option<Index>, members: &Members, cx: &mut Context) {
        if changed.is_empty() {
            return;
        }
        self.notes.handle_proposals(self.fold.proposals(), cx.now.instant);
        let is_before_joining = at.is_some_and(|index| cx.timeline.is_earlier(index));
        let decided = cx.timeline.history().log().decided();
        let is_catching_up = at.is_some_and(|index| index.number() < decided);
        for id in changed {
            let Some(proposal) = self.fold.proposals().view(id) else { continue };
            // A proposal begins with its author's consent.
            let is_new = proposal.consents.len() <= 1 || self.deferred.contains_key(&id);
            if is_before_joining {
                // An old outcome is no news. But the application can look it up, and must hear if it is taken back.
                self.note_notified(&proposal);
            } else if is_catching_up && is_new && proposal.state == ProposalState::Open {
                // The entries that follow may have decided it long ago, and then nobody should be asked for a vote.
                self.deferred.entry(id).or_insert(decided);
            } else {
                self.announce_one(id, &mut cx.outbox);
            }
        }
        let proposals = self.fold.proposals();
        let ready: Vec<_> = self.early.extract_if(.., |vote| proposals.view(vote.proposal).is_some()).collect();
        for vote in ready {
            self.vote(vote.request, vote.proposal, vote.consent, members, cx);
        }
    }

    /// Announces the proposals that are still open now that the entries up to `applied` have been applied.
    fn announce_deferred(&mut self, applied: u64, outbox: &mut Outbox) {
        let due: Vec<_> = self.deferred.iter().filter(|(_, until)| **until <= applied).map(|(id, _)| *id).collect();
        for id in due {
            self.announce_one(id, outbox);
        }
    }

    /// Tells the application how a proposal stands.
    fn announce_one(&mut self, id: MessageId, outbox: &mut Outbox) {
        self.deferred.remove(&id);
        let proposals = self.fold.proposals();
        // Until the leader has noted the electors, nobody knows who has to vote. That note announces the proposal.
        if proposals.open_ones().iter().find(|open| open.id() == id).is_some_and(|open| !open.is_put()) {
            return;
        }
        let Some(mut proposal) = proposals.view(id) else { return };
        proposal.was = self.note_notified(&proposal);
        info!(number = proposal.number, state = proposal.state.as_str(), reason = proposal.reason, "proposal");
        outbox.emit(Event::Proposal(proposal.into()));
    }

    /// Notes that the application hears how a proposal stands. If it knew another outcome, from a history that the
    /// group has given up, this returns that outcome.
    fn note_notified(&mut self, proposal: &Proposal) -> Option<ProposalState> {
        let position = self.notified.iter().position(|known| known.proposal == proposal.id);
        let known = position.and_then(|position| self.notified.remove(position));
        if proposal.state != ProposalState::Open {
            self.notified.push_back(Notified { proposal: proposal.id, outcome: proposal.state });
            if self.notified.len() > MAX_NOTIFIED {
                self.notified.pop_front();
            }
        }
        known.map(|known| known.outcome).filter(|outcome| *outcome != proposal.state)
    }
}
