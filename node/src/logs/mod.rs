//! The logs of `--log-dir`: `chat.log` and `connections.log`, each with one file per day.
//!
//! `chat.log` has the public conversation, as a client outside of the group would see it. `connections.log` has the
//! outcome of every connection. A thread of its own writes the lines, so a disk that hangs stops nobody. The queue to
//! each log is bounded, and drops further lines.

mod chat;
mod connections;
pub(crate) mod diagnostics;
mod file;
mod log;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use folkmoot::Event;
use folkmoot::lock::{DirectoryLock, LockError};
use thiserror::Error;

pub(crate) use self::connections::layer;
use self::log::Log;
use crate::display::announcement::Reporter;

/// The lock file. A data directory has another one, since both may be the same directory.
const LOCK: &str = "logs.lock";

/// The open logs of this process.
static LOGS: OnceLock<Logs> = OnceLock::new();

#[derive(Debug)]
struct Logs {
    chat: Arc<Log>,
    connections: Arc<Log>,
    /// The member itself. The first event is its own arrival.
    me: Mutex<Option<Reporter>>,
}

/// The guard of the open logs. When dropped, it writes the remaining lines.
#[derive(Debug)]
pub(crate) struct Guard {
    _lock: DirectoryLock,
}

impl Drop for Guard {
    fn drop(&mut self) {
        if let Some(logs) = LOGS.get() {
            logs.chat.finish();
            logs.connections.finish();
        }
    }
}

/// The reasons why there are no logs.
#[derive(Debug, Error)]
pub(crate) enum LogError {
    /// A directory in which another process keeps its logs. Nobody could tell the two members' lines apart.
    #[error("cannot keep logs in {}: {source}: give another --log-dir", directory.display())]
    Locked { directory: PathBuf, source: LockError },
    #[error("cannot keep logs in {}: {source}: give a --log-dir that may be written to", directory.display())]
    Unwritable { directory: PathBuf, source: io::Error },
}

/// Opens the logs in a directory, and creates it if necessary.
///
/// # Errors
///
/// The directory is not writable, or another process keeps its logs there.
pub(crate) fn open(directory: &Path, mode: Option<u32>) -> Result<Guard, LogError> {
    let failed = |source| LogError::Unwritable { directory: directory.to_owned(), source };
    file::create_directory(directory, mode).map_err(failed)?;
    if mode.is_none() {
        folkmoot::lock::warn_if_open(directory);
    }
    let lock = DirectoryLock::take(&directory.join(LOCK)).map_err(|error| match error {
        LockError::Io(source) => failed(source),
        held => LogError::Locked { directory: directory.to_owned(), source: held },
    })?;
    let chat = Log::open(directory, "chat", mode).map_err(failed)?;
    let connections = Log::open(directory, "connections", mode).map_err(failed)?;
    let _ = LOGS.set(Logs { chat, connections, me: Mutex::default() });
    Ok(Guard { _lock: lock })
}

/// Writes an event to the log, if there is one.
pub(crate) fn note(event: &Event) {
    if let Some(logs) = LOGS.get() {
        let mut me = logs.me.lock().unwrap_or_else(PoisonError::into_inner);
        match &mut *me {
            Some(me) => me.follow(event),
            None => *me = chat::who_joined(event),
        }
        logs.chat.write(|now| chat::line(event, me.as_ref(), now));
    }
}
