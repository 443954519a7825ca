//! Random changes, crashes and restarts, compared with the log's own model of a disk, [`Durable::apply`].
//!
//! After each restart, the store must equal the model after some batch, which is not earlier than the last answered
//! one.

use std::collections::BTreeMap;

use history::Durable;
use proptest::prelude::*;

use super::*;

/// The expected content of a store.
#[derive(Clone, Debug, Default, PartialEq)]
struct Model {
    durable: Durable<PeerId>,
    pool: BTreeMap<MessageId, LogRecord>,
    roster: Option<Bytes>,
}

/// One change of the log. The test adjusts its indexes to the log of that moment.
#[derive(Clone, Debug)]
enum Change {
    Promised(u64),
    Accepted(Option<u64>),
    Left(u64),
    Append(Vec<Option<String>>),
    /// The number of entries to remove from the end. [`Change::Begin`] removes all.
    Truncate(u64),
    KeepDivergentSuffix(u64),
    DropDivergentSuffix,
    Decided(u64),
    Snapshot(u64),
    /// The distance to the snapshot, and the number of decided entries that its history lacks.
    Restart(u64, u64),
    /// Removes the whole log. This is possible only if its first entry is at index 1.
    Begin,
}

/// One step of a schedule.
#[derive(Clone, Debug)]
enum Step {
    /// Hands in a batch.
    Write { changes: Vec<Change>, add: Option<u64>, remove: Option<u64>, roster: Option<u8> },
    /// Waits until every batch is answered.
    Answers,
    /// Closes the store and opens it again.
    Close,
    /// Ends the process at any point of the writer's work, and starts it again.
    Kill,
    /// Copies the files at any point of the writer's work, and opens the copy.
    Copy,
}

fn change() -> impl Strategy<Value = Change> {
    let line = proptest::option::weighted(0.8, "[a-c \0é]{0,8}");
    prop_oneof![
        2 => (0..9u64).prop_map(Change::Promised),
        2 => proptest::option::of(0..9u64).prop_map(Change::Accepted),
        1 => (0..9u64).prop_map(Change::Left),
        8 => prop::collection::vec(line, 0..6).prop_map(Change::Append),
        2 => (0..6u64).prop_map(Change::Truncate),
        2 => (0..6u64).prop_map(Change::KeepDivergentSuffix),
        1 => Just(Change::DropDivergentSuffix),
        4 => (0..6u64).prop_map(Change::Decided),
        2 => (0..6u64).prop_map(Change::Snapshot),
        1 => (1..50u64, 0..4u64).prop_map(|(by, lost)| Change::Restart(by, lost)),
        1 => Just(Change::Begin),
    ]
}

fn step() -> impl Strategy<Value = Step> {
    let changes = prop::collection::vec(change(), 0..5);
    let pool = || proptest::option::of(0..9u64);
    let roster = proptest::option::weighted(0.2, any::<u8>());
    prop_oneof![
        12 => (changes, pool(), pool(), roster)
            .prop_map(|(changes, add, remove, roster)| Step::Write { changes, add, remove, roster }),
        2 => Just(Step::Answers),
        1 => Just(Step::Close),
        1 => Just(Step::Kill),
        1 => Just(Step::Copy),
    ]
}

/// Creates the change that the log would make in this state of the disk.
fn op(change: &Change, durable: &Durable<PeerId>) -> Option<Op<PeerId>> {
    let (base, len) = (durable.base, durable.len());
    let back = |by: &u64| len.saturating_sub(*by).max(base);
    Some(match change {
        Change::Promised(round) => Op::Promised(ballot(*round)),
        Change::Accepted(round) => Op::Accepted(round.map(ballot)),
        Change::Left(round) => Op::Abandon(ballot(*round)),
        Change::Append(lines) => {
            let entry = |(place, line): (u64, &Option<String>)| match line {
                Some(text) => said(place, text),
                None => note(&place.to_be_bytes()),
            };
            Op::Append { after: len, entries: (len + 1..).zip(lines).map(entry).collect() }
        }
        // If a log begins after a snapshot, that snapshot stays unless the whole log goes.
        Change::Truncate(by) => Op::Truncate(back(by)),
        // The log never sets decided entries aside.
        Change::KeepDivergentSuffix(by) => {
            let folded = durable.snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
            Op::KeepDivergentSuffix(back(by).max(durable.decided).max(folded))
        }
        Change::DropDivergentSuffix => Op::DropDivergentSuffix,
        Change::Decided(by) => Op::Decided(back(by)),
        Change::Snapshot(by) => Op::Snapshot(snapshot(Some(back(by)).filter(|place| *place > 0)?)),
        Change::Restart(by, lost) => restart(len + by, durable.decided.saturating_sub(*lost)),
        Change::Begin => Op::Truncate(Some(0).filter(|_| base == 0)?),
    })
}

impl Model {
    /// Returns the batch of a step, if it has one.
    fn batch(&self, step: &Step, ticket: u64) -> Option<Batch> {
        let Step::Write { changes, add, remove, roster } = step else { return None };
        let (mut durable, mut ops) = (self.durable.clone(), Vec::new());
        for change in changes {
            let next: Vec<_> = op(change, &durable).into_iter().collect();
            durable.apply(&Write { ticket, ops: next.clone() });
            ops.extend(next);
        }
        Some(Batch {
            pool_add: add.map(waiting).into_iter().collect(),
            pool_remove: remove.map(message_id).into_iter().collect(),
            roster: roster.map(|byte| Bytes::copy_from_slice(&[byte])),
            ..batch(ticket, ops)
        })
    }

    fn apply(&mut self, batch: &Batch) {
        self.durable.apply(&Write { ticket: batch.ticket, ops: batch.ops.clone() });
        self.pool.extend(batch.pool_add.iter().map(|record| (record.id, record.clone())));
        self.pool.retain(|id, _| !batch.pool_remove.contains(id));
        self.roster = batch.roster.clone().or(self.roster.take());
    }

    /// Returns true if the opened store has this content. It restores only the entries after the latest snapshot, but
    /// must have all of them on disk.
    fn is_found(&self, opened: &Opened) -> bool {
        let found = &opened.found;
        let mut durable = self.durable.clone();
        if let Some(latest) = durable.snapshot.clone() {
            let folded = usize::try_from(latest.index - durable.base).unwrap();
            durable.entries = durable.entries.iter().skip(folded).collect();
            durable.base = latest.index;
            durable.decided = durable.decided.max(latest.index);
            durable.start = Some(latest);
        }
        let pool: Vec<LogRecord> = self.pool.values().cloned().collect();
        durable == found.durable
            && self.durable.base == found.first
            && pool == found.pool
            && self.roster == found.roster
            && self.durable.entries.iter().eq(entries(&opened.store, found.first))
    }
}

/// A store and its model.
struct Pair {
    directory: tempfile::TempDir,
    opened: Option<Opened>,
    /// The model before the first batch of this run, and after each batch.
    after: Vec<Model>,
    /// The number of answered batches in this run.
    answered: u64,
}

impl Pair {
    fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let opened = Some(Store::open(directory.path()).unwrap());
        Self { directory, opened, after: vec![Model::default()], answered: 0 }
    }

    fn take(&mut self, step: &Step) {
        let opened = self.opened.as_ref().unwrap();
        let ticket = self.after.len() as u64;
        if let Some(batch) = self.after[self.after.len() - 1].batch(step, ticket) {
            let mut model = self.after[self.after.len() - 1].clone();
            model.apply(&batch);
            self.after.push(model);
            opened.store.submit(batch).unwrap();
        }
        match step {
            Step::Answers if ticket > 1 && self.answered < ticket - 1 => {
                wait_written(&opened.events, ticket - 1);
                self.answered = ticket - 1;
            }
            Step::Close => {
                wait(self.opened.take().unwrap().store.close());
                self.answered = ticket - 1;
                self.reopen(None);
            }
            Step::Kill => {
                let opened = self.opened.take().unwrap();
                opened.store.queue.abandon();
                wait(opened.store.close());
                self.hear(&opened.events);
                self.reopen(None);
            }
            Step::Copy => {
                self.hear(&self.opened.as_ref().unwrap().events.clone());
                let elsewhere = tempfile::tempdir().unwrap();
                copy_of_one_moment(self.directory.path(), elsewhere.path());
                self.opened = None;
                self.reopen(Some(elsewhere));
            }
            _ => {}
        }
    }

    /// Receives the answers that have arrived.
    fn hear(&mut self, events: &Receiver<Event>) {
        while let Ok(event) = events.try_recv() {
            let Event::Written { ticket } = event else { panic!("{event:?}") };
            self.answered = ticket;
        }
    }

    fn reopen(&mut self, elsewhere: Option<tempfile::TempDir>) {
        self.directory =
            elsewhere.unwrap_or_else(|| std::mem::replace(&mut self.directory, tempfile::tempdir().unwrap()));
        let opened = Store::open(self.directory.path()).unwrap();
        let possible = &self.after[usize::try_from(self.answered).unwrap()..];
        let model = possible.iter().find(|model| model.is_found(&opened)).cloned();
        let found = &opened.found;
        let model = model.unwrap_or_else(|| panic!("{found:#?} is none of {possible:#?}"));
        (self.after, self.answered, self.opened) = (vec![model], 0, Some(opened));
    }
}

/// Copies the files, the write-ahead log last. It may grow meanwhile, but then the copy looks like that of a slightly
/// later moment. Only a checkpoint during the copy would break this, and it is too rare to matter here.
fn copy_of_one_moment(from: &Path, to: &Path) {
    for name in ["identity", "mark", "history.db", "history.db-wal"] {
        if from.join(name).exists() {
            fs::copy(from.join(name), to.join(name)).unwrap();
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), ..ProptestConfig::default() })]

    #[test]
    fn what_is_found_is_what_was_handed_in_up_to_an_answer_or_later(steps in prop::collection::vec(step(), 1..60)) {
        let mut pair = Pair::new();
        for step in &steps {
            pair.take(step);
        }
        pair.take(&Step::Close);
    }
}

fn cases() -> u32 {
    std::env::var("STORE_CASES").ok().and_then(|cases| cases.parse().ok()).unwrap_or(48)
}
