//! The state that follows from the log: the proposals and the record of leaders. It stays right even if a wrong
//! takeover undoes a part of the log.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use history::{Entry, Index, MAX_STATE_BYTES, MessageId, Piece, Snapshot};
use overlay::PeerId;
use serde::{Deserialize, Serialize};
use tracing::error;

use crate::body::Body;
use crate::leaders::{self, Leaders};
use crate::lease::Record;
use crate::proposals::{self, Proposals};
use crate::service::level::{LEVEL_3_MARK, Level, SNAPSHOT_MARK};
use crate::service::machine::{self, Machine};
use crate::service::once::{self, Keys, Label, Labels, Run, RunKey, Runs};
use crate::service::resize::{self, Resizes};
use crate::text;
use crate::timestamp::Timestamp;

/// The state at some place of the log, with enough of it to go back as far as the log can.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fold {
    /// The state at the last place that is final.
    base: State,
    /// The later entries that concern the state. They share their memory with the log.
    since: VecDeque<(u64, Arc<Entry<PeerId>>)>,
    state: State,
    /// The place up to which `state` is valid.
    at: u64,
    /// True if `state` still contains entries that the log has taken back.
    stale: bool,
    pub(crate) lease: Record,
    /// True if snapshots also hold the lease and the runs, which version 0.1.0 could not read.
    pub(crate) has_fixed_voters: bool,
}

/// The state after the entries up to some place. A snapshot keeps it in this form.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct State {
    proposals: Proposals,
    leaders: Leaders,
    #[serde(skip)]
    runs: Runs,
    /// What takes the place of `runs` at level 2.
    #[serde(skip)]
    keys: Option<Keys>,
    #[serde(skip)]
    resizes: Resizes,
    /// The group's state machine, and the index of the note that named it.
    #[serde(skip)]
    machine: Option<(Machine, u64)>,
    /// The index of the entry with which level 3 began.
    #[serde(skip)]
    level_3_origin: Option<u64>,
    #[serde(skip)]
    labels: Labels,
}

/// The part of a log entry that concerns the state.
enum Step {
    Proposals(proposals::Step),
    Leaders(leaders::Note),
    Runs(MessageId, once::Step),
    Label(MessageId, Label),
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
            // A takeover may have lost the note that raised the level, and kept such a step.
            Step::Runs(id, step) if self.keys.is_some() || Level::ONE < step.level() => {
                self.raise_level(step.level(), index).apply(index, id, step);
                None
            }
            Step::Runs(id, step) => {
                self.runs.apply(id, step);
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
                let mut labels = std::mem::take(&mut self.labels);
                labels.apply(id.session, label, |key| self.run(key));
                self.labels = labels;
                None
            }
            Step::Level(level) => {
                self.raise_level(level, index);
                None
            }
        }
    }

    fn run(&self, key: RunKey) -> Option<&Run> {
        self.keys.as_ref().map_or_else(|| self.runs.get(key), |keys| keys.get(key))
    }

    /// Moves to level 2 at least, by the entry at an index.
    fn raise_level(&mut self, level: Level, index: u64) -> &mut Keys {
        if Level::THREE <= level {
            self.level_3_origin.get_or_insert(index);
        }
        self.keys.get_or_insert_with(|| Keys::inherit(std::mem::take(&mut self.runs)))
    }

    /// Reads the state of a snapshot. Those of earlier versions have proposals alone.
    fn read(kept: &[u8]) -> Result<Self, overlay::DecodeError> {
        overlay::decode(kept).or_else(|error| match overlay::decode(kept) {
            Ok(proposals) => Ok(Self { proposals, ..Self::default() }),
            Err(_) => Err(error),
        })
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
        match self.state {
            State { level_3_origin: Some(_), .. } => Level::THREE,
            State { keys: Some(_), .. } => Level::TWO,
            _ => Level::ONE,
        }
    }

    pub(crate) fn level_3_origin(&self) -> Option<u64> {
        self.state.level_3_origin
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

    pub(crate) fn run(&self, key: RunKey) -> Option<&Run> {
        self.state.run(key)
    }

    pub(crate) fn runs(&self) -> impl Iterator<Item = (RunKey, &Run)> {
        self.state.runs.iter().chain(self.state.keys.iter().flat_map(Keys::iter))
    }

    pub(crate) fn labels(&self) -> &Labels {
        &self.state.labels
    }

    pub(crate) fn run_key_usage(&self, now: Timestamp) -> f64 {
        self.state.keys.as_ref().map_or_else(|| self.state.runs.usage(now), |keys| keys.usage(now))
    }

    /// Returns true if the run of a key is known to have begun, or `None` if it was claimed at level 1.
    pub(crate) fn has_begun(&self, key: RunKey) -> Option<bool> {
        self.state.keys.as_ref()?.has_begun(key)
    }

    /// Applies the next decided entries, from the place `index` on. Returns the proposals that changed.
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
        // Most lines are chat.
        let concerns_state = piece.lines().is_none_or(|lines| lines.bodies().any(is_step));
        if !applies || !concerns_state {
            return changed;
        }
        for (place, entry) in piece.places(index) {
            if let Some(step) = step_of(&entry) {
                self.since.push_back((place.number(), entry));
                changed.extend(self.state.apply(place.number(), step));
            }
        }
        changed
    }

    /// Takes back the entry at a place, which is the last one.
    pub(crate) fn undecide(&mut self, index: u64) {
        self.at = self.at.min(index.saturating_sub(1));
        self.lease = Record::UnknownThrough(self.at);
        while self.since.back().is_some_and(|(place, _)| *place >= index) {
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

    /// Restores the state that a snapshot kept for a place. Returns the proposals that changed.
    pub(crate) fn restore(&mut self, index: u64, kept: &[u8]) -> Vec<MessageId> {
        self.base = State::default();
        self.lease = Record::UnknownThrough(index);
        let marked = kept.strip_prefix(&SNAPSHOT_MARK);
        if let Some(Ok((state, lease, keys, resizes, machine, level_3_origin, kinships, labels))) =
            kept.strip_prefix(&LEVEL_3_MARK).map(overlay::decode)
        {
            let keys = Some(Keys::with_kinships(keys, kinships));
            self.base = State { keys, resizes, machine, level_3_origin, labels, ..state };
            self.lease = lease;
        } else if let Some(Ok((state, lease, keys, resizes, machine))) = marked.map(overlay::decode) {
            self.base = State { keys: Some(keys), resizes, machine, ..state };
            self.lease = lease;
        } else if let Some(Ok((state, lease, keys, resizes))) = marked.map(overlay::decode) {
            self.base = State { keys: Some(keys), resizes, ..state };
            self.lease = lease;
        } else if let Some(Ok((state, lease, keys))) = marked.map(overlay::decode) {
            self.base = State { keys: Some(keys), ..state };
            self.lease = lease;
        } else if let Ok((state, lease, runs)) = overlay::decode(kept) {
            self.base = State { runs, ..state };
            self.lease = lease;
        } else if !kept.is_empty() {
            match State::read(kept) {
                Ok(state) => self.base = state,
                Err(error) => error!(%error, index, "cannot read the state of a snapshot"),
            }
        }
        self.since.clear();
        self.at = index;
        self.stale = true;
        self.refold()
    }

    /// Makes all entries up to a place final.
    pub(crate) fn trim(&mut self, base: u64) {
        while self.since.front().is_some_and(|(place, _)| *place <= base) {
            let entry = self.since.pop_front();
            if let Some((index, step)) = entry.and_then(|(index, entry)| Some((index, step_of(&entry)?))) {
                self.base.apply(index, step);
            }
        }
    }

    /// Returns the state for a snapshot.
    pub(crate) fn kept(&self) -> Bytes {
        let encoded = match &self.state.keys {
            Some(keys) if self.state.level_3_origin.is_some() => {
                let State { resizes, machine, level_3_origin, labels, .. } = &self.state;
                let essential =
                    (LEVEL_3_MARK, &self.state, self.lease, keys, resizes, machine, level_3_origin, keys.kinships());
                let with = |labels| overlay::encode(&(&essential, labels));
                with(Labels::default())
                    .and_then(|bare| with(labels.fitting(MAX_STATE_BYTES.saturating_sub(bare.len()))))
            }
            Some(keys) if self.state.machine.is_some() => {
                overlay::encode(&(SNAPSHOT_MARK, &self.state, self.lease, keys, self.state.resizes, self.state.machine))
            }
            Some(keys) if self.state.resizes.latest.is_some() => {
                overlay::encode(&(SNAPSHOT_MARK, &self.state, self.lease, keys, self.state.resizes))
            }
            Some(keys) => overlay::encode(&(SNAPSHOT_MARK, &self.state, self.lease, keys)),
            None if self.has_fixed_voters => overlay::encode(&(&self.state, self.lease, &self.state.runs)),
            None => overlay::encode(&self.state),
        };
        encoded.map(Bytes::from).unwrap_or_else(|error| {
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
        || resize::Request::is_request(body)
}

/// Returns the part of an entry that concerns the state, if there is one.
fn step_of(entry: &Entry<PeerId>) -> Option<Step> {
    match entry {
        Entry::Line(say) if Body::is_of_proposals(&say.body) => {
            let step = match Body::read(say)? {
                (from, Body::Open { name, text, .. }) => {
                    text::check(&text).ok()?;
                    proposals::Step::Open { id: say.id, from, name, text }
                }
                (from, Body::Vote { proposal, consent, .. }) => proposals::Step::Vote { proposal, from, consent },
                (_, Body::Line(_) | Body::Entry { .. }) => return None,
            };
            Some(Step::Proposals(step))
        }
        Entry::Line(say) if resize::Request::is_request(&say.body) => {
            resize::Request::read(&say.body).map(|request| Step::Resize(say.id, request))
        }
        Entry::Line(say) if Label::is_label(&say.body) => {
            Label::read(&say.body).map(|label| Step::Label(say.id, label))
        }
        Entry::Line(say) => once::Step::read(&say.body).map(|step| Step::Runs(say.id, step)),
        Entry::Note { tag: proposals::NOTE, body } => {
            overlay::decode(body).ok().map(|note| Step::Proposals(proposals::Step::Note(note)))
        }
        Entry::Note { tag: leaders::NOTE, body } => overlay::decode(body).ok().map(Step::Leaders),
        Entry::Note { tag: resize::NOTE, body } => overlay::decode(body).ok().map(Step::Resized),
        Entry::Note { tag: machine::NOTE, body } => overlay::decode(body).ok().map(Step::Machine),
        _ => Level::raised_by(entry).map(Step::Level),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::{ClaimTime, RunName};

    const NAME: &str = "db1-backup-29";
    const NAME_HEX: &str = "000000000000000d6462312d6261636b75702d3239";

    /// The beginnings of the SHA-256 of that name, with its digits and without them.
    const KEY_HEX: &str = "9fc1fbdf224e2b9b6a9d4f8620160395";
    const FAMILY_HEX: &str = "ed6e23cf59c5d0e2";

    const CLAIM_HEX: &str = "000000000000000000000000000000010000000000000002";
    const RUNNER_HEX: &str = "0000000000000002616c";

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    fn message_id(session: u128, number: u64) -> MessageId {
        MessageId { session: history::Session::new(uuid::Uuid::from_u128(session)), number }
    }

    fn family_claim() -> once::Step {
        let name: RunName = NAME.parse().unwrap();
        let runner = "al".parse().unwrap();
        let at = Timestamp::from_millis(3);
        let time = ClaimTime::new(vec![Timestamp::from_millis(4), Timestamp::from_millis(5)], 6).unwrap();
        once::Step::FamilyClaim { key: name.key(), runner, at, time, family: name.family() }
    }

    fn label() -> Label {
        Label { claim: message_id(1, 2), name: NAME.parse().unwrap() }
    }

    #[test]
    fn a_family_claim_keeps_its_bytes() {
        let body = family_claim().to_body();
        let times = "0000000000000003000000000000000400000000000000050000000000000006";
        assert_eq!(hex(&body), format!("0000000500000004{KEY_HEX}{RUNNER_HEX}{times}{FAMILY_HEX}"));
        assert_eq!(once::Step::read(&body).unwrap().to_body(), body);
    }

    #[test]
    fn a_label_keeps_its_bytes() {
        let body = label().to_body();
        assert_eq!(hex(&body), format!("000000040001{CLAIM_HEX}{NAME_HEX}"));
        assert_eq!(Label::read(&body).unwrap().to_body(), body);
    }

    #[test]
    fn the_note_of_level_3_keeps_its_bytes() {
        let note = Entry::<PeerId>::Note { tag: Level::THREE.note(), body: Bytes::new() };
        assert_eq!(hex(&overlay::encode(&note).unwrap()), "0000000200070000000000000000");
        assert!(matches!(step_of(&note), Some(Step::Level(Level::THREE))));
    }

    #[test]
    fn a_snapshot_at_level_3_keeps_its_bytes() {
        let mut fold = Fold::default();
        let request = resize::Request { after: None, count: 3.try_into().unwrap() };
        fold.state.apply(7, Step::Level(Level::THREE));
        fold.state.apply(8, Step::Machine(Machine::Keyspace));
        fold.state.apply(9, Step::Runs(message_id(1, 2), family_claim()));
        // A label from another session adopts the run.
        fold.state.apply(10, Step::Label(message_id(12, 1), label()));
        fold.state.apply(11, Step::Resize(message_id(12, 2), request));

        let zero = "0000000000000000";
        let one = "0000000000000001";
        let adopter = "0000000000000000000000000000000c";
        let proposals_leaders_and_lease = format!("{zero}{zero}{zero}{zero}00000000");
        let run = format!("{CLAIM_HEX}{RUNNER_HEX}000000000000000300000000");
        let keys = format!("{one}{KEY_HEX}{run}00000000000000090000000000000005000100");
        let resizes = format!("01{adopter}000000000000000200000000000000030008");
        let machine = "01000000010000000000000008";
        let origin = "010000000000000007";
        let kinships = format!("{one}01{FAMILY_HEX}00");
        let labels = format!("{one}{KEY_HEX}{NAME_HEX}{one}{KEY_HEX}{CLAIM_HEX}{adopter}");
        let golden =
            format!("ffffffffffffff03{proposals_leaders_and_lease}{keys}{resizes}{machine}{origin}{kinships}{labels}");
        assert_eq!(hex(&fold.kept()), golden);

        let mut restored = Fold::default();
        restored.restore(11, &fold.kept());
        assert_eq!(hex(&restored.kept()), golden);
    }

    #[test]
    #[ignore = "it is slow; `scripts/check simulation` runs it"]
    fn a_snapshot_at_level_3_keeps_the_reserve_and_as_many_texts_as_fit() {
        let claim = |fold: &mut Fold, minute: u64, name: &RunName| {
            let id = MessageId { session: history::Session::new(uuid::Uuid::nil()), number: minute };
            let at = Timestamp::from_millis(minute * 60_000);
            let time = ClaimTime::new(vec![at], minute).unwrap();
            let runner = "😀".repeat(32).parse().unwrap();
            let step = once::Step::FamilyClaim { key: name.key(), runner, at, time, family: name.family() };
            fold.state.apply(minute, Step::Runs(id, step));
            fold.state.apply(minute, Step::Label(id, Label { claim: id, name: name.clone() }));
        };
        let long = |minute: u64| format!("{minute:a>256b}").replace('0', "b").replace('1', "c").parse().unwrap();
        let daily: RunName = "backup-2".parse().unwrap();
        let mut fold = Fold::default();
        claim(&mut fold, 1, &"backup-1".parse().unwrap());
        claim(&mut fold, 2, &daily);
        (3..1_400).for_each(|minute| claim(&mut fold, minute, &long(minute)));
        let kept = fold.kept();
        assert!((MAX_STATE_BYTES - 300..=MAX_STATE_BYTES).contains(&kept.len()), "{}", kept.len());

        let mut restored = Fold::default();
        restored.restore(1_400, &kept);
        assert_eq!(restored.level_3_origin(), Some(1));
        (1_401..1_410).for_each(|minute| claim(&mut restored, minute, &long(minute)));
        assert_eq!(restored.labels().name(daily.key()), Some(&daily));
        assert_eq!(restored.runs().count(), 1_400);
    }
}
