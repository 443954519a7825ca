//! The invariants, looked at after each step. A broken one is returned, so that mutations can expect it.

use std::collections::BTreeMap;
use std::sync::Arc;

use history::{
    Alarm, Ballot, Durable, Entry, HistoryId, Index, Log, LogEvent, LogMessage, Prepare, Promise, RunningHash, Session,
    SyncPiece,
};

pub(crate) type Id = u8;

/// The observations of the whole group.
#[derive(Default)]
pub(crate) struct Check {
    /// All decisions, by history and place.
    pub(crate) decided: BTreeMap<(HistoryId<Id>, u64), Arc<Entry<Id>>>,
    promised: BTreeMap<Id, Option<Ballot<Id>>>,
    /// The greatest ballot that was established so far.
    greatest: Option<Ballot<Id>>,
    /// The same when each place was first decided: a log established under a lesser one need not have it.
    decided_by: BTreeMap<(HistoryId<Id>, u64), Option<Ballot<Id>>>,
    established: BTreeMap<Id, Ballot<Id>>,
    told: BTreeMap<Id, Told>,
    /// The state of a program at each place where a snapshot was made.
    kept: BTreeMap<(HistoryId<Id>, u64), u64>,
    /// The running hash at each place that a peer took back, until something stands there again.
    taken_back: BTreeMap<(Id, u64), RunningHash>,
    pub(crate) seen: Seen,
    pub(crate) broken: Option<String>,
}

/// The decisions that one peer was told, the last of them last.
#[derive(Default)]
struct Told {
    steps: Vec<Step>,
    /// Up to where a snapshot stands for all.
    from: u64,
    hash: RunningHash,
    program: u64,
    /// Of each session the number that is to be applied next. After a snapshot it is not known.
    next: BTreeMap<Session, u64>,
    skipped: bool,
    snapshot_installs: u64,
}

/// One decided place, and what was before it.
struct Step {
    history_id: Option<HistoryId<Id>>,
    hash: RunningHash,
    program: u64,
    next: Option<(Session, Option<u64>)>,
}

/// Counts of events: they show that the runs are not empty.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Seen {
    pub(crate) truncating_syncs: u32,
    pub(crate) two_configurations: u32,
    pub(crate) taken_back: u32,
    pub(crate) configs: u32,
    pub(crate) restarts: u32,
    pub(crate) snapshots: u32,
    pub(crate) states: u32,
    pub(crate) records: u32,
}

impl Told {
    fn last(&self) -> u64 {
        self.from + self.steps.len() as u64
    }

    fn history_id(&self) -> Option<HistoryId<Id>> {
        self.steps.last().and_then(|step| step.history_id)
    }

    fn begin_at(&mut self, place: u64, hash: RunningHash, program: u64) {
        *self = Self {
            from: place,
            hash,
            program,
            skipped: place > 0,
            snapshot_installs: self.snapshot_installs,
            ..Self::default()
        };
    }

    fn undo(&mut self) {
        if let Some(Step { hash, program, next, .. }) = self.steps.pop() {
            (self.hash, self.program) = (hash, program);
            match next {
                Some((session, Some(before))) => drop(self.next.insert(session, before)),
                Some((session, None)) => drop(self.next.remove(&session)),
                None => {}
            }
        }
    }
}

impl Check {
    fn fail(&mut self, what: String) {
        self.broken.get_or_insert(what);
    }

    /// A peer begins a run.
    pub(crate) fn begin(&mut self, id: Id) {
        self.told.remove(&id);
        self.established.remove(&id);
        self.taken_back.retain(|(peer, _), _| *peer != id);
    }

    /// Agreement and exactly once: a peer is told what all of its history were told, in order, each record once.
    pub(crate) fn event(&mut self, id: Id, log: &Log<Id>, event: &LogEvent<Id>) {
        match event {
            LogEvent::Decided { index, piece, applies } => {
                let places = piece.indexed_entries(*index);
                places.for_each(|(index, entry)| self.note_decided(id, log, index.number(), &entry, *applies));
            }
            LogEvent::Undecided { index, .. } => {
                self.seen.taken_back += 1;
                let told = self.told.entry(id).or_default();
                if told.last() != index.number() {
                    let last = told.last();
                    return self.fail(format!("monotonicity: {id} takes {index} back after {last}"));
                }
                self.taken_back.insert((id, index.number()), told.hash);
                told.undo();
            }
            LogEvent::Skipped { index, state } => {
                self.seen.snapshots += 1;
                let history_id = log.lineage().at(index.number());
                let program = match (<[u8; 8]>::try_from(&**state), history_id) {
                    (Ok(bytes), Some(history_id)) => {
                        let state = u64::from_be_bytes(bytes);
                        let kept = self.kept.get(&(history_id, index.number())).copied();
                        self.seen.states += 1;
                        if kept != Some(state) {
                            self.fail(format!("{id} has {state} for what the program kept at {index}: {kept:?}"));
                        }
                        state
                    }
                    _ => 0,
                };
                let told = self.told.entry(id).or_default();
                told.snapshot_installs = log.snapshot_installs();
                let hash = log.hash_at(index.number()).unwrap_or_default();
                told.begin_at(index.number(), hash, program);
                told.steps.push(Step { history_id, hash, program, next: None });
                told.from -= 1;
            }
            LogEvent::Alarm(Alarm::Diverged { peer, index }) => {
                self.fail(format!("{id} and {peer} diverge by {index}"))
            }
            LogEvent::Alarm(alarm) => self.fail(format!("{id}: {alarm:?}")),
            LogEvent::SnapshotDue { index } => {
                let told = self.told.entry(id).or_default();
                let (state, history_id) = (told.program, told.history_id());
                let Some(history_id) = history_id else { return };
                let kept = *self.kept.entry((history_id, index.number())).or_insert(state);
                if kept != state {
                    self.fail(format!("{id} makes {state} of all up to {index}, others {kept}"));
                }
            }
            LogEvent::Quorum { .. }
            | LogEvent::Dropped(_)
            | LogEvent::Stands(_)
            | LogEvent::HandOver { .. }
            | LogEvent::Left => {}
        }
    }

    fn note_decided(&mut self, id: Id, log: &Log<Id>, at: u64, entry: &Arc<Entry<Id>>, applies: bool) {
        let told = self.told.entry(id).or_default();
        if at == 1 && told.snapshot_installs < log.snapshot_installs() {
            told.snapshot_installs = log.snapshot_installs();
            told.begin_at(0, RunningHash::default(), 0);
        }
        let last = told.last();
        if last + 1 != at {
            return self.fail(format!("monotonicity: {id} decides {at} after {last}"));
        }
        let history_id = begins(entry, at).or(told.history_id());
        let (hash, program) = (told.hash, told.program);
        told.hash = hash.then(entry);
        let now = told.hash;
        told.program = program.wrapping_mul(31).wrapping_add(at ^ entry.weight() as u64);
        let mut next = None;
        let mut wrong = None;
        if let Entry::Record(record) = &**entry {
            let known = told.next.get(&record.id.session).copied();
            let expected = known.unwrap_or(if told.skipped { record.id.number } else { 0 });
            if applies && expected != record.id.number {
                wrong = Some(format!("exactly once: {id} applies {} where {expected} is next", record.id));
            }
            if !applies && expected < record.id.number {
                wrong = Some(format!("exactly once: {id} decides {} before {expected}", record.id));
            }
            next = applies.then_some((record.id.session, known));
            if applies {
                told.next.insert(record.id.session, record.id.number + 1);
            }
        }
        if let Entry::Skip { session, next: to } = &**entry {
            let known = told.next.get(session).copied();
            next = Some((*session, known));
            told.next.insert(*session, known.unwrap_or(0).max(*to));
        }
        told.steps.push(Step { history_id, hash, program, next });
        wrong.into_iter().for_each(|what| self.fail(what));
        self.seen.records += u32::from(matches!(**entry, Entry::Record(_)));
        self.seen.configs += u32::from(matches!(**entry, Entry::Config(_)));
        // Minimal rollback: what lost its place and stands there again was taken back for nothing.
        if self.taken_back.remove(&(id, at)) == Some(now) {
            self.fail(format!("minimal rollback: {id} took {at} back, and has the same there again"));
        }
        let Some(history_id) = history_id else { return };
        let greatest = self.greatest;
        self.decided_by.entry((history_id, at)).or_insert(greatest);
        let known = self.decided.entry((history_id, at)).or_insert_with(|| Arc::clone(entry));
        if known != entry {
            let known = Arc::clone(known);
            self.fail(format!("agreement: {id} decides {entry:?} at {at}, where {known:?} stands"));
        }
    }

    /// Returns the state of the program above a log at this moment.
    pub(crate) fn state(&self, id: Id) -> [u8; 8] {
        self.told.get(&id).map_or(0, |told| told.program).to_be_bytes()
    }

    /// Durability: no promise and no acknowledgement leaves before what it says is on disk; nor does a ballot, which
    /// would be taken again after a crash.
    pub(crate) fn send(&mut self, id: Id, durable: &Durable<Id>, message: &LogMessage<Id>) {
        match message {
            LogMessage::Prepare(Prepare { ballot, .. }) if durable.promised < Some(*ballot) => {
                self.fail(format!("durability: {id} prepares {ballot:?} that is not on disk"));
            }
            LogMessage::Promise(Promise { ballot, .. }) if durable.promised < Some(*ballot) => {
                self.fail(format!("durability: {id} sends a promise of {ballot:?} that is not on disk"));
            }
            LogMessage::Accepted { ballot, len } => {
                let later = durable.accepted > Some(*ballot);
                let written = durable.accepted == Some(*ballot) && durable.accepted_len() >= *len;
                // What a snapshot passes over is decided, and asked of no acceptor again.
                let passed = durable.base >= *len;
                if !later && !written && !passed {
                    let Durable { accepted, base, fork, .. } = durable;
                    let has = (accepted, base, fork, durable.len(), durable.accepted_len());
                    self.fail(format!(
                        "durability: {id} acknowledges {len} of {ballot:?} that is not on disk: {has:?}"
                    ));
                }
            }
            LogMessage::Sync(SyncPiece { prior: None, .. }) => self.seen.truncating_syncs += 1,
            _ => {}
        }
    }

    /// Monotonicity: what is on disk never goes back.
    pub(crate) fn written(&mut self, id: Id, durable: &Durable<Id>) {
        let before = self.promised.insert(id, durable.promised).flatten();
        if durable.promised < before {
            self.fail(format!("monotonicity: {id} promised {before:?} and then {:?}", durable.promised));
        }
    }

    /// Checks leader completeness for each leader, and log matching for all pairs.
    pub(crate) fn group(&mut self, logs: &[(Id, &Log<Id>)]) {
        for (id, log) in logs {
            if let Some(ballot) = log.established()
                && self.established.insert(*id, ballot) != Some(ballot)
            {
                self.established(*id, ballot, log);
            }
        }
        for (at, (one, log)) in logs.iter().enumerate() {
            for (other, that) in &logs[..at] {
                if log.accepted().is_none() || log.accepted() != that.accepted() {
                    continue;
                }
                let common = log.accepted_len().min(that.accepted_len());
                for at in common.saturating_sub(8)..=common {
                    let pair = Index::new(at).map(|at| (log.accepted_entry(at), that.accepted_entry(at)));
                    if let Some((Some(mine), Some(theirs))) = pair
                        && mine != theirs
                    {
                        self.fail(format!("log matching: {one} and {other} differ at {at} under one ballot"));
                    }
                }
            }
        }
    }

    fn established(&mut self, id: Id, ballot: Ballot<Id>, log: &Log<Id>) {
        self.seen.two_configurations += u32::from(log.undecided_configs() > 0);
        self.greatest = self.greatest.max(Some(ballot));
        let histories = accepted_histories(log);
        let at_place =
            |at: u64| histories.iter().rev().find(|(from, _)| *from <= at).map(|(_, history_id)| *history_id);
        let lost = self.decided.iter().filter_map(|((history_id, at), entry)| {
            if at_place(*at) != Some(*history_id) {
                return None;
            }
            let mine = log.accepted_entry(Index::new(*at)?);
            let gone = mine.is_none() && *at > log.accepted_len();
            let earlier = self.decided_by.get(&(*history_id, *at)).is_some_and(|by| *by < Some(ballot));
            (earlier && (gone || mine.is_some_and(|mine| mine != *entry))).then_some(*at)
        });
        if let Some(at) = lost.min() {
            self.fail(format!("leader completeness: {id} establishes a log without what was decided at {at}"));
        }
    }
}

/// The history that begins with an entry.
pub(crate) fn begins(entry: &Entry<Id>, at: u64) -> Option<HistoryId<Id>> {
    match entry {
        Entry::Config(config) if at == 1 => Some(HistoryId::founded(config.tie_breaker)),
        Entry::Config(config) => config.fork.map(|fork| fork.history_id),
        _ => None,
    }
}

/// The histories of an accepted log, each from its first place on.
fn accepted_histories(log: &Log<Id>) -> Vec<(u64, HistoryId<Id>)> {
    let known = (1..=log.decided()).filter_map(|at| Some((at, log.lineage().at(at)?)));
    let begun = |at: u64| Some((at, begins(&*log.accepted_entry(Index::new(at)?)?, at)?));
    let mut histories: Vec<_> = known.chain((log.decided() + 1..=log.accepted_len()).filter_map(begun)).collect();
    histories.dedup_by_key(|(_, history_id)| *history_id);
    histories
}
