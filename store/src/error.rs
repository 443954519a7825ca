//! Tells a person why a data directory cannot be used, and what to do about it.
//!
//! The system's own errors rarely say that. SQLite reports "unable to open database file" both for a lack of permission
//! and for a process that has run out of files, and the remedies differ. So errors are sorted into the cases of
//! [`Unusable`], and each becomes one line, such as:
//!
//! ```text
//! the data directory /srv/chat is in use by process 412: end that one first, or choose another --data-dir
//! ```

use std::fmt;
use std::io;
use std::path::PathBuf;

use group::HistoryError;
use overlay::wording::DATA_DIR;
use thiserror::Error;

use crate::columns::Unread;
use crate::schema::LATEST;
use crate::shortage::Shortage;

/// A data directory that cannot be used. The program then ends with exit code 6.
#[derive(Debug, Error)]
#[error("the data directory {} {why}", path.display())]
pub struct OpenError {
    /// The directory.
    pub path: PathBuf,
    /// The reason.
    pub why: Unusable,
}

/// The reasons why a data directory cannot be used.
#[derive(Debug, Error)]
pub enum Unusable {
    /// The path leads to something other than a directory.
    #[error("is not a directory: choose another {DATA_DIR}")]
    NotADirectory,
    /// The parent directory is missing. The store creates only the last directory of the path, because the rest may be
    /// a typing error.
    #[error("cannot be made, for there is no {}: make that first, or choose another {DATA_DIR}", .0.display())]
    NoParent(PathBuf),
    /// The directory is not writable. The field is the message of the system.
    #[error("cannot be written to: {0}: make it writable, with room on its disk, or choose another {DATA_DIR}")]
    NotWritable(String),
    /// Another process uses the directory. The field is its id, if it is known.
    #[error("is in use by {}: end that one first, or choose another {DATA_DIR}", holder(*.0))]
    Locked(Option<u32>),
    /// The content differs from what was written. The store is not used again.
    #[error("is damaged ({what}): {aside}")]
    Damaged {
        /// The damage.
        what: String,
        /// The present location of the damaged store.
        aside: Aside,
    },
    /// A newer version of the program wrote the directory. The field is the version of its tables. The store is
    /// unchanged.
    #[error("was written by a newer version of this program (tables {0}, known {known}): use that version, or choose another {DATA_DIR}; if no newer version has run here, history.db is damaged, so move the directory away", known = LATEST)]
    Newer(i64),
    /// The `history.db` belongs to another program. It is unchanged.
    #[error(
        "has a history.db of another program: choose another {DATA_DIR}; if a member has run here, that file is damaged, so move the directory away"
    )]
    Foreign,
    /// The file system does not support a write-ahead log.
    #[error("is on a file system that cannot hold a database in use: choose a {DATA_DIR} on a local disk")]
    Unsuitable,
    /// The system gives this process too few threads or files.
    #[error("cannot be used: {0}")]
    Short(Shortage),
    /// The disk failed. The field is the message of the system.
    #[error("cannot be read: {0}: check the disk and its free space")]
    Disk(String),
}

impl From<io::Error> for Unusable {
    /// Explains an error of the system for a directory that the store wants to write.
    fn from(error: io::Error) -> Self {
        Shortage::behind(&error).map_or_else(|| Self::NotWritable(error.to_string()), Self::Short)
    }
}

impl From<rusqlite::Error> for Unusable {
    fn from(error: rusqlite::Error) -> Self {
        use rusqlite::ErrorCode::{CannotOpen, DatabaseBusy, DatabaseLocked, DiskFull, PermissionDenied, ReadOnly};
        // SQLite does not say why it cannot open a file, so this tests whether the process can open any.
        match (error.sqlite_error_code(), Shortage::of_database_files()) {
            (Some(CannotOpen), Some(shortage)) => Self::Short(shortage),
            (Some(CannotOpen | DiskFull | PermissionDenied | ReadOnly), _) => Self::NotWritable(error.to_string()),
            (Some(DatabaseBusy | DatabaseLocked), _) => Self::Locked(None),
            _ => Self::Disk(error.to_string()),
        }
    }
}

/// The fate of a damaged store.
#[derive(Debug)]
pub enum Aside {
    /// The store is now in this directory.
    Moved(PathBuf),
    /// The move failed, or the store is a backup, which stays in place.
    Stuck(io::Error),
}

/// The reason why a damaged backup is not moved aside: an automatic restart would then find an empty directory, and
/// found an empty group.
#[derive(Debug, Error)]
#[error("move all its files away, then restore a sound backup, or join a member that has the history")]
pub(super) struct NeverUsed;

impl fmt::Display for Aside {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Moved(to) => write!(
                f,
                "it was moved to {}; start again as a new member, which gets the history from the others, or restore a backup if there are none",
                to.display()
            ),
            Self::Stuck(error) if error.get_ref().is_some_and(|why| why.is::<NeverUsed>()) => write!(f, "{error}"),
            Self::Stuck(error) => write!(f, "move it away, for that failed ({error}), or choose another {DATA_DIR}"),
        }
    }
}

fn holder(process: Option<u32>) -> String {
    process.map_or_else(|| "another process".into(), |number| format!("process {number}"))
}

impl From<Unread> for HistoryError {
    fn from(error: Unread) -> Self {
        Self::Disk(match error {
            Unread::Damaged(what) => {
                format!(
                    "the data directory is damaged ({what}): ask another member, and see `folkmoot doctor` before you start again"
                )
            }
            Unread::Sql(error) => format!("{error}: check the disk"),
        })
    }
}

/// Returns the answer of a store that is closing.
pub(super) fn closed() -> HistoryError {
    HistoryError::Disk("the store is closed: open it again".into())
}
