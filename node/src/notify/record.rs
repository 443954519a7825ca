//! The file in which versions up to 0.1.3 keep the owner's recent public calls. It mirrors the member's own rows, so that
//! neither an upgrade nor a rollback repeats or loses a page.
//!
//! A thread writes it in the background, so a slow disk delays no page. A write that comes too late repeats one.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, SyncSender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fs, io};

use chat::call::{OwnCall, OwnerRecord};
use folkmoot::Timestamp;
use folkmoot::internal::{now, private_file};
use serde::{Deserialize, Serialize};
use tracing::warn;
use transport::runtime::spawn_thread;

const LOG_TARGET: &str = "node::cli::notify::record";

/// The record's name in the data directory.
const FILE: &str = "calls";

/// The most calls in the record: as many as can wait.
const MAX_RECORDED: usize = 4096;

/// The age up to which a call is paged after a restart. A member that returns after days must not page for old incidents.
const MAX_MISSED_AGE: Duration = Duration::from_secs(3600);

/// The record before the member has locked its data directory.
pub(super) struct Unopened {
    path: Option<PathBuf>,
    contents: Contents,
}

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

impl Unopened {
    /// Reads the record, or begins one if it is missing or damaged. Without a data directory it stays in memory.
    pub(super) fn read(data_dir: Option<&Path>) -> Self {
        let path = data_dir.map(|directory| directory.join(FILE));
        let mut contents =
            path.as_deref().and_then(read).unwrap_or(Contents { since: u64::MAX, calls: BTreeMap::new() });
        contents.since = contents.since.min(now().wall.as_millis());
        contents.prune();
        Self { path, contents }
    }

    pub(super) fn for_member(&self) -> OwnerRecord {
        let ids = |is_wanted: fn(&Entry) -> bool| {
            self.contents
                .calls
                .iter()
                .filter(|(_, entry)| is_wanted(entry))
                .filter_map(|(id, _)| id.parse().ok())
                .collect()
        };
        let since = Timestamp::from_millis(self.contents.since);
        OwnerRecord { since, paged: ids(Entry::is_paged), unfinished: ids(|entry| !entry.is_settled) }
    }

    /// Begins to write the record.
    ///
    /// # Errors
    ///
    /// The system gives no thread.
    pub(super) fn open(self) -> io::Result<Record> {
        let contents = Arc::new(Mutex::new(self.contents));
        let (changed, changes) = mpsc::sync_channel::<()>(1);
        if let Some(path) = self.path {
            write(&path, &contents);
            let contents = contents.clone();
            let keep = move || changes.iter().for_each(|()| write(&path, &contents));
            spawn_thread("notify", keep)?;
        }
        Ok(Record { contents, changed })
    }
}

impl Record {
    pub(super) fn note(&self, news: OwnCall) {
        let mut contents = lock(&self.contents);
        match news {
            OwnCall::Opened(id, Some(sent_at)) => {
                let entry = Entry { sent_at: sent_at.as_millis(), is_settled: false, is_cancelled: false };
                contents.calls.insert(id.to_string(), entry);
                contents.prune();
            }
            OwnCall::Closed(id) | OwnCall::Cancelled(id) => {
                let Some(entry) = contents.calls.get_mut(&id.to_string()) else { return };
                entry.is_cancelled = news == OwnCall::Cancelled(id) && !entry.is_paged();
                entry.is_settled = true;
            }
            OwnCall::Opened(_, None) | OwnCall::Missed => return,
        }
        let _ = self.changed.try_send(());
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
