//! The group's own replicated state, which every member folds from the confirmed entries of the log.
//!
//! It holds the proposals, the record of leaders, the last lease, the keys of jobs that run once, the level of the
//! group's rules, the requests to resize it, and the kind of its state machine. All members apply the same entries in
//! the same order, so they agree on all this without a message of its own.
//!
//! A confirmed entry can still be taken back. Suppose that Ana has host c take over from a and b, which she believes
//! dead but which are only cut off. When the two sides meet, one gives up its branch of the log, and with it perhaps
//! the vote that decided a proposal. So a [`Fold`] keeps, beside the present state, the state at the last index that is
//! final, and the entries since then that concern it. When the log takes one of those back, [`Fold::refold`] replays
//! the rest, and returns the proposals that have changed, so that the application can be told.
//!
//! `kept` has the form in which a snapshot keeps the state.

mod kept;

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use history::{Entry, Index, MessageId, Piece, Snapshot};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use tracing::error;

use crate::body::Body;
use crate::leaders::{self, Leaders};
use crate::lease::Record;
use crate::proposals::{self, Proposals};
use crate::service::level::Level;
use crate::service::machine::{self, Machine};
use crate::service::once::{self, Label, Labels, OnceKeys, Outcome, Outcomes, RunState};
use crate::service::resize::{self, Resizes};
use crate::text;

/// The state at some index of the log, with enough of it to go back as far as the log can.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fold {
    /// The state at the last index that is final.
    base: State,
    /// The later entries that concern the state. They share their memory with the log.
    since: VecDeque<(u64, Arc<Entry<PeerId>>)>,
    state: State,
    /// The index up to which `state` is valid.
    at: u64,
    /// True if `state` still contains entries that the log has taken back.
    stale: bool,
    pub(crate) lease: Record,
    /// True if snapshots also hold the lease and the runs, which version 0.1.0 could not read.
    pub(crate) has_fixed_voters: bool,
}

/// The state after the entries up to some index. A snapshot keeps it in this form.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct State {
    proposals: Proposals,
    leaders: Leaders,
    #[serde(skip)]
    keys: OnceKeys,
    #[serde(skip)]
    resizes: Resizes,
    /// The group's state machine, and the index of the note that named it.
    #[serde(skip)]
    machine: Option<(Machine, u64)>,
    /// The index of the entry with which level 3 began.
    #[serde(skip)]
    level_3_origin: Option<u64>,
    /// The same for level 4.
    #[serde(skip)]
    level_4_origin: Option<u64>,
    #[serde(skip)]
    labels: Labels,
    #[serde(skip)]
    outcomes: Outcomes,
}

/// The part of a log entry that concerns the state.
enum Step {
    Proposals(proposals::Step),
    Leaders(leaders::Note),
    Runs(MessageId, once::Step),
    Label(MessageId, Label),
    Outcome(Outcome),
    Level(Level),
    Resize(MessageId, resize::Request),
    Resized(MessageId),
    Machine(Machine),
}

impl State {
    /// Applies the step at an index. Returns the proposal that changed, if any.
    fn apply(&mut self, index: u64, step: Step) -> Option<MessageId> {
        match step {
            Step::Proposals(step) => self.proposals.apply(&step),
            Step::Leaders(note) => {
                self.leaders.apply(note);
                None
            }
            Step::Runs(id, step) => {
                self.date_family(&step);
                // A takeover may have lost the note that raised the level, and kept such a step.
                self.raise_level(step.level(), index);
                self.keys.apply(index, id, step);
                None
            }
            Step::Resize(id, request) => {
                self.raise_level(Level::TWO, index);
                self.resizes.request(id, request);
                None
            }
            Step::Resized(id) => {
                self.resizes.complete(id);
                None
            }
            Step::Machine(machine) => {
                self.raise_level(Level::TWO, index);
                self.machine.get_or_insert((machine, index));
                None
            }
            Step::Label(id, label) => {
                // The claimant's own label shows that a run is new. Its key may have had another, and been forgotten.
                let key = label.name.key();
                if id.session == label.claim.session && self.keys.get(key).is_some_and(|run| run.claim == label.claim) {
                    self.outcomes.forget(key);
                }
                self.labels.apply(id.session, label, |key| self.keys.get(key));
                None
            }
            Step::Outcome(outcome) => {
                let run = self.keys.get(outcome.key())?;
                self.outcomes.apply(&outcome, run, self.labels.name(outcome.key()));
                self.outcomes.prune(self.keys.iter().map(|(key, _)| key));
                None
            }
            Step::Level(level) => {
                self.raise_level(level, index);
                None
            }
        }
    }

    /// Notes a step as the last success or failure of its family, if it ends a run.
    fn date_family(&mut self, step: &once::Step) {
        if let once::Step::End { key, claim, state: Some(state) } = *step
            && let Some(run) = self.keys.get(key).filter(|run| run.claim == claim)
            && let Some(name) = self.labels.name(key)
        {
            self.outcomes.handle_end(name, run.since, state);
        }
    }

    /// Dates the families by the runs on record, for a snapshot that has the texts of keys but no outcomes.
    fn recover_families(&mut self) {
        let mut runs = Vec::from_iter(self.keys.iter());
        runs.sort_by_key(|(_, run)| run.since);
        for (key, run) in runs {
            if run.state != RunState::Running
                && let Some(name) = self.labels.name(key)
            {
                self.outcomes.handle_end(name, run.since, run.state);
            }
        }
    }

    /// Moves to a level by the entry at an index, unless the state has reached it.
    fn raise_level(&mut self, level: Level, index: u64) {
        if Level::THREE <= level {
            self.level_3_origin.get_or_insert(index);
        }
        if Level::FOUR <= level {
            self.level_4_origin.get_or_insert(index);
        }
        self.keys.raise(level, index);
    }
}

impl Fold {
    /// Returns all proposals.
    pub(crate) fn proposals(&self) -> &Proposals {
        &self.state.proposals
    }

    /// Returns the record of leaders.
    pub(crate) fn leaders(&self) -> &Leaders {
        &self.state.leaders
    }

    pub(crate) fn level(&self) -> Level {
        match self.state.keys {
            OnceKeys::Level1(_) => Level::ONE,
            OnceKeys::Level2(_) if self.state.level_3_origin.is_none() => Level::TWO,
            OnceKeys::Level2(_) => Level::THREE,
            OnceKeys::Level4(_) => Level::FOUR,
        }
    }

    pub(crate) fn level_3_origin(&self) -> Option<u64> {
        self.state.level_3_origin
    }

    pub(crate) fn level_4_origin(&self) -> Option<u64> {
        self.state.level_4_origin
    }

    pub(crate) fn resizes(&self) -> Resizes {
        self.state.resizes
    }

    pub(crate) fn machine(&self) -> Option<(Machine, u64)> {
        self.state.machine
    }

    pub(crate) fn keyspace_origin(&self) -> Option<u64> {
        self.state.machine.filter(|(machine, _)| *machine == Machine::Keyspace).map(|(_, index)| index)
    }

    pub(crate) fn once_keys(&self) -> &OnceKeys {
        &self.state.keys
    }

    pub(crate) fn labels(&self) -> &Labels {
        &self.state.labels
    }

    pub(crate) fn outcomes(&self) -> &Outcomes {
        &self.state.outcomes
    }

    /// Applies the next decided entries, from `index` on. Returns the proposals that changed.
    pub(crate) fn decide(&mut self, index: Index, piece: &Piece<PeerId>, applies: bool) -> Vec<MessageId> {
        if index.number() <= self.at {
            // A new log begins.
            self.base = State::default();
            self.stale = true;
            self.since.clear();
        }
        self.lease.decide(index, piece);
        let mut changed = self.refold();
        self.at = index.number() + piece.count() - 1;
        // Most records are chat.
        let concerns_state = piece.records().is_none_or(|lines| lines.bodies().any(is_step));
        if !applies || !concerns_state {
            return changed;
        }
        for (at, entry) in piece.indexed_entries(index) {
            if let Some(step) = step_of(&entry) {
                self.since.push_back((at.number(), entry));
                changed.extend(self.state.apply(at.number(), step));
            }
        }
        changed
    }

    /// Takes back the entry at an index, which is the last one.
    pub(crate) fn undecide(&mut self, index: u64) {
        self.at = self.at.min(index.saturating_sub(1));
        self.lease = Record::UnknownThrough(self.at);
        while self.since.back().is_some_and(|(at, _)| *at >= index) {
            self.since.pop_back();
            self.stale = true;
        }
    }

    /// Computes the state again if the log took entries back. Returns the proposals that changed.
    pub(crate) fn refold(&mut self) -> Vec<MessageId> {
        if !std::mem::take(&mut self.stale) {
            return Vec::new();
        }
        let before = std::mem::replace(&mut self.state, self.base.clone());
        for (index, step) in self.since.iter().filter_map(|(index, entry)| Some((*index, step_of(entry)?))) {
            self.state.apply(index, step);
        }
        let views = self.proposals().views().into_iter();
        views.filter(|view| before.proposals.view(view.id).as_ref() != Some(view)).map(|view| view.id).collect()
    }

    /// Restores the state that a snapshot kept for an index. Returns the proposals that changed.
    pub(crate) fn restore(&mut self, index: u64, kept: &[u8]) -> Vec<MessageId> {
        let (state, lease) = kept::decode(kept).unwrap_or_else(|error| {
            error!(%error, index, "cannot read the state of a snapshot");
            (State::default(), None)
        });
        self.base = state;
        self.lease = lease.unwrap_or(Record::UnknownThrough(index));
        self.since.clear();
        self.at = index;
        self.stale = true;
        self.refold()
    }

    /// Makes all entries up to an index final.
    pub(crate) fn trim(&mut self, base: u64) {
        while self.since.front().is_some_and(|(at, _)| *at <= base) {
            let entry = self.since.pop_front();
            if let Some((index, step)) = entry.and_then(|(index, entry)| Some((index, step_of(&entry)?))) {
                self.base.apply(index, step);
            }
        }
    }

    /// Returns the state for a snapshot.
    pub(crate) fn kept(&self) -> Bytes {
        kept::encode(&self.state, self.lease, self.has_fixed_voters).map(Bytes::from).unwrap_or_else(|error| {
            error!(%error, "the state is longer than its bounds allow");
            Bytes::new()
        })
    }
}

impl Machine {
    /// Returns the state machine that the entries covered by a snapshot of the log have named, if any.
    pub fn named_in(snapshot: &Snapshot<PeerId>) -> Option<Self> {
        let mut fold = Fold::default();
        fold.restore(snapshot.index, &snapshot.state);
        fold.machine().map(|(machine, _)| machine)
    }
}

/// Returns true if the body of a message concerns the state, and so is not for the application.
pub(crate) fn is_step(body: &[u8]) -> bool {
    Body::is_of_proposals(body)
        || once::Step::is_step(body)
        || Label::is_label(body)
        || Outcome::is_outcome(body)
        || resize::Request::is_request(body)
}

/// Returns the part of an entry that concerns the state, if there is one.
fn step_of(entry: &Entry<PeerId>) -> Option<Step> {
    match entry {
        Entry::Record(record) if Body::is_of_proposals(&record.body) => {
            let step = match Body::read(record)? {
                (from, Body::Open { name, text, .. }) => {
                    text::check(&text).ok()?;
                    proposals::Step::Open { id: record.id, from, name, text }
                }
                (from, Body::Vote { proposal, consent, .. }) => proposals::Step::Vote { proposal, from, consent },
                (_, Body::Line(_) | Body::Entry { .. }) => return None,
            };
            Some(Step::Proposals(step))
        }
        Entry::Record(record) if resize::Request::is_request(&record.body) => {
            resize::Request::read(&record.body).map(|request| Step::Resize(record.id, request))
        }
        Entry::Record(record) if Label::is_label(&record.body) => {
            Label::read(&record.body).map(|label| Step::Label(record.id, label))
        }
        Entry::Record(record) if Outcome::is_outcome(&record.body) => Outcome::read(&record.body).map(Step::Outcome),
        Entry::Record(record) => once::Step::read(&record.body).map(|step| Step::Runs(record.id, step)),
        Entry::Note { tag: proposals::NOTE, body } => {
            overlay::decode(body).ok().map(|note| Step::Proposals(proposals::Step::Note(note)))
        }
        Entry::Note { tag: leaders::NOTE, body } => overlay::decode(body).ok().map(Step::Leaders),
        Entry::Note { tag: resize::NOTE, body } => overlay::decode(body).ok().map(Step::Resized),
        Entry::Note { tag: machine::NOTE, body } => overlay::decode(body).ok().map(Step::Machine),
        _ => Level::raised_by(entry).map(Step::Level),
    }
}
