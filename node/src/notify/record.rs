//! The record of recent public calls, from which a restarted member learns which of them it has paged.
//!
//! A thread writes it in the background, so a slow disk delays no page. A write that comes too late repeats one.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::mpsc::{self, SyncSender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, io, thread};

use folkmoot::internal::{now, private_file};
use folkmoot::{Message, MessageId};
use serde::{Deserialize, Serialize};
use tracing::warn;

const LOG_TARGET: &str = "node::cli::notify::record";

/// The record's name in the data directory.
const FILE: &str = "calls";

/// The most calls in the record: twice as many as can wait.
const MAX_RECORDED: usize = 4096;

/// The age up to which a call is paged after a restart. A member that returns after days must not page for old incidents.
const MAX_MISSED_AGE: Duration = Duration::from_secs(3600);

#[derive(Clone)]
pub(super) struct Record {
    contents: Arc<Mutex<Contents>>,
    changed: SyncSender<()>,
}

/// The file, as JSON. Times are in milliseconds since 1970.
#[derive(Serialize, Deserialize)]
struct Contents {
    /// When the record began. The absence of an older call means nothing.
    since: u64,
    /// The calls by message id.
    calls: BTreeMap<String, Entry>,
}

#[derive(Serialize, Deserialize)]
struct Entry {
    sent_at: u64,
    /// True once the call is paged or retracted.
    is_settled: bool,
    /// True if it was retracted before its page, which a correction then inherits.
    #[serde(default)]
    is_cancelled: bool,
}

impl Record {
    /// Reads the record, or begins one if it is missing or damaged. Without a data directory it stays in memory.
    ///
    /// # Errors
    ///
    /// The system gives no thread.
    pub(super) fn open(data_dir: Option<&Path>) -> io::Result<Self> {
        let path = data_dir.map(|directory| directory.join(FILE));
        let mut contents =
            path.as_deref().and_then(read).unwrap_or(Contents { since: u64::MAX, calls: BTreeMap::new() });
        contents.since = contents.since.min(now().wall.as_millis());
        contents.prune();
        let (contents, (changed, changes)) = (Arc::new(Mutex::new(contents)), mpsc::sync_channel::<()>(1));
        if let Some(path) = path {
            write(&path, &contents);
            let contents = contents.clone();
            let keep = move || changes.iter().for_each(|()| write(&path, &contents));
            thread::Builder::new().name("notify".into()).spawn(keep)?;
        }
        Ok(Self { contents, changed })
    }

    /// Notes a call that awaits its page.
    pub(super) fn add(&self, call: &Message) {
        let mut contents = lock(&self.contents);
        contents.calls.insert(
            call.id.to_string(),
            Entry { sent_at: call.sent_at.as_millis(), is_settled: false, is_cancelled: false },
        );
        contents.prune();
        let _ = self.changed.try_send(());
    }

    /// Notes that a call was paged.
    pub(super) fn settle(&self, id: MessageId) {
        self.end(id, false);
    }

    /// Notes that a call was retracted.
    pub(super) fn cancel(&self, id: MessageId) {
        self.end(id, true);
    }

    fn end(&self, id: MessageId, is_cancelled: bool) {
        if let Some(entry) = lock(&self.contents).calls.get_mut(&id.to_string()) {
            entry.is_cancelled = is_cancelled && !entry.is_paged();
            entry.is_settled = true;
            let _ = self.changed.try_send(());
        }
    }

    pub(super) fn is_paged(&self, id: MessageId) -> bool {
        lock(&self.contents).calls.get(&id.to_string()).is_some_and(Entry::is_paged)
    }

    /// Returns whether a call still needs its page, or `None` if it is older than the record.
    pub(super) fn is_due(&self, call: &Message) -> Option<bool> {
        let (contents, sent_at) = (lock(&self.contents), call.sent_at.as_millis());
        match contents.calls.get(&call.id.to_string()) {
            Some(entry) => Some(!entry.is_settled),
            None => (sent_at >= contents.since).then(|| is_recent(sent_at)),
        }
    }

    pub(super) fn unsettled(&self) -> Vec<MessageId> {
        let contents = lock(&self.contents);
        contents.calls.iter().filter(|(_, entry)| !entry.is_settled).filter_map(|(id, _)| id.parse().ok()).collect()
    }
}

impl Entry {
    fn is_paged(&self) -> bool {
        self.is_settled && !self.is_cancelled
    }
}

impl Contents {
    fn prune(&mut self) {
        let earliest = earliest();
        self.calls.retain(|_, entry| entry.sent_at >= earliest);
        while self.calls.len() > MAX_RECORDED
            && let Some(oldest) = self.calls.iter().min_by_key(|(_, entry)| entry.sent_at).map(|(id, _)| id.clone())
        {
            self.calls.remove(&oldest);
        }
    }
}

/// Returns true if a call from this time, in milliseconds since 1970, is still worth a page.
pub(super) fn is_recent(sent_at: u64) -> bool {
    sent_at >= earliest()
}

fn earliest() -> u64 {
    now().wall.as_millis().saturating_sub(MAX_MISSED_AGE.as_secs() * 1000)
}

fn read(path: &Path) -> Option<Contents> {
    let contents = fs::read(path).ok().and_then(|bytes| serde_json::from_slice::<Contents>(&bytes).ok());
    if contents.is_none() && path.exists() {
        warn!(
            target: LOG_TARGET,
            "cannot read {}: check the chat for calls that the last run did not page",
            path.display()
        );
    }
    contents
}

fn write(path: &Path, contents: &Mutex<Contents>) {
    let text = serde_json::to_string(&*lock(contents)).expect("its keys are strings");
    let written = if path.exists() { private_file::replace(path, &text) } else { private_file::create(path, &text) };
    if let Err(error) = written {
        warn!(target: LOG_TARGET, "a restart may repeat or miss pages: {error}");
    }
}

fn lock(contents: &Mutex<Contents>) -> MutexGuard<'_, Contents> {
    contents.lock().unwrap_or_else(PoisonError::into_inner)
}
