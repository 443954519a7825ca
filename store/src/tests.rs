//! Tests of the store against a model, and against faults. The shared helpers are at the end.

mod archive;
mod auditing;
mod damage;
mod erasing;
mod expiry;
mod facts;
mod losing;
mod model;
mod narrowing;
mod opening;
mod process;
mod reading;
mod recovering;
mod restart;
mod searching;
mod writing;

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_channel::Receiver;
use bytes::Bytes;
use group::{HistoryError, Page, Timestamp};
use history::{
    Ballot, Config, DedupTable, Entry, HistoryId, Index, Lineage, LogRecord, MAX_MESSAGE_BYTES, MAX_MESSAGE_ENTRIES,
    MessageId, Op, RunningHash, Session, Snapshot, Write,
};
use overlay::PeerId;
use transport::runtime;
use uuid::Uuid;

use super::*;

/// The longest time for any step, on a machine that other programs use too.
const PATIENCE: Duration = Duration::from_secs(30);

fn index(number: u64) -> Index {
    Index::new(number).unwrap()
}

fn message_id(number: u64) -> MessageId {
    MessageId { session: Session::new(Uuid::from_u128(7)), number }
}

fn peer() -> PeerId {
    PeerId::new(Uuid::from_u128(9))
}

/// Creates an entry with a chat message. Its number is the index that it is meant for.
fn said(place: u64, text: &str) -> Arc<Entry<PeerId>> {
    said_with(message_id(place), Timestamp::from_millis(1_769_860_800_042 + place), text)
}

fn said_with(id: MessageId, sent_at: Timestamp, text: &str) -> Arc<Entry<PeerId>> {
    said_by("ann", id, sent_at, text)
}

/// Creates an entry with a message as earlier versions wrote it: the body begins with the author.
fn said_by(from: &str, id: MessageId, sent_at: Timestamp, text: &str) -> Arc<Entry<PeerId>> {
    let body = overlay::encode(&(0_u32, peer(), from, sent_at, text)).unwrap().into();
    Arc::new(Entry::Record(LogRecord { id, lamport: 8, after: None, heads: Vec::new(), body, author: None }))
}

/// Creates an entry without a message.
fn note(body: &[u8]) -> Arc<Entry<PeerId>> {
    Arc::new(Entry::Note { tag: 1, body: Bytes::copy_from_slice(body) })
}

/// Creates the change that appends messages, the first at the index `from`.
fn append(from: u64, texts: &[&str]) -> Op<PeerId> {
    Op::Append { after: from - 1, entries: (from..).zip(texts).map(|(place, text)| said(place, text)).collect() }
}

fn batch(ticket: u64, ops: Vec<Op<PeerId>>) -> Batch {
    Batch::from(Write { ticket, ops })
}

/// Creates a batch of decided messages.
fn lines(ticket: u64, from: u64, texts: &[&str]) -> Batch {
    batch(ticket, vec![append(from, texts), Op::Decided(from - 1 + texts.len() as u64)])
}

fn waiting(number: u64) -> LogRecord {
    let body = Bytes::from_static(b"waiting");
    LogRecord { id: message_id(number), lamport: number, after: None, heads: vec![message_id(1)], body, author: None }
}

fn ballot(round: u64) -> Ballot<PeerId> {
    Ballot { history_id: HistoryId::founded(peer()), round, peer: peer() }
}

fn snapshot(index: u64) -> Box<Snapshot<PeerId>> {
    let config = Config { voters: vec![peer()], tie_breaker: peer(), fork: None };
    let mut applied = DedupTable::default();
    applied.apply(&LogRecord { id: MessageId { number: 0, ..message_id(0) }, ..waiting(index) }, index);
    Box::new(Snapshot {
        index,
        hash: RunningHash::default(),
        lineage: Lineage::known_from(1, HistoryId::founded(peer())),
        config,
        config_index: 1,
        applied,
        state: Bytes::from_static(b"kept"),
    })
}

/// Creates the change by which the log begins anew after an index, and the entries up to `kept` become the archive.
fn restart(place: u64, kept: u64) -> Op<PeerId> {
    Op::Restart { snapshot: snapshot(place), kept }
}

/// Runs a future, and fails if it takes too long.
fn wait<T>(future: impl Future<Output = T>) -> T {
    let limited = runtime::block_on(runtime::timeout(PATIENCE, future));
    limited.unwrap_or_else(|| panic!("nothing within {PATIENCE:?}"))
}

fn next(events: &Receiver<Event>) -> Event {
    wait(events.recv()).unwrap()
}

/// Hands in a batch and waits until it is written.
fn write(opened: &Opened, batch: Batch) {
    let wanted = batch.ticket;
    opened.store.submit(batch).unwrap();
    wait_written(&opened.events, wanted);
}

fn wait_written(events: &Receiver<Event>, wanted: u64) {
    loop {
        match next(events) {
            Event::Written { ticket } if ticket >= wanted => return,
            Event::Written { .. } => {}
            event => panic!("{event:?} instead of ticket {wanted}"),
        }
    }
}

/// Returns all entries after an index.
fn entries(store: &Store, mut after: u64) -> Vec<Arc<Entry<PeerId>>> {
    let mut all = Vec::new();
    loop {
        let page = wait(store.entries_after(after, MAX_MESSAGE_ENTRIES, MAX_MESSAGE_BYTES)).unwrap();
        if page.is_empty() {
            return all;
        }
        after += page.len();
        all.extend(page.iter());
    }
}

/// Returns the newest confirmed messages that contain all the words.
fn search(store: &Store, text: &str, limit: usize) -> Result<Page, HistoryError> {
    wait(store.search(text.into(), u64::MAX, limit, |lines| lines))
}

fn texts(page: &Page) -> Vec<&str> {
    page.lines.iter().map(|line| line.message.text.as_str()).collect()
}

/// Copies a directory while it is in use: the result is what the end of the process would leave at this moment.
fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    // A checkpoint between the copies of a database and of its log would give a state that no crash can leave.
    loop {
        let mut copied = Vec::new();
        for file in fs::read_dir(from).unwrap() {
            let file = file.unwrap();
            if file.file_type().unwrap().is_file() {
                fs::copy(file.path(), to.join(file.file_name())).unwrap();
                copied.push(file.file_name());
            }
        }
        if copied.iter().all(|name| fs::read(from.join(name)).ok() == fs::read(to.join(name)).ok()) {
            return;
        }
    }
}
