//! Recognises when the system gives this process too few threads or open files, and says which limit to raise.
//!
//! Under `ulimit -n 20`, for example, SQLite only reports that it cannot open a file, which looks like a fault of the
//! data directory. And the runtime panics if it gets no thread. A program therefore [checks](Shortage::check) the
//! limits before it starts a member. After an error, this module tests for a shortage before the program blames
//! anything else.

use std::fs::File;
use std::io;
use std::sync::Mutex;
use std::thread;

use thiserror::Error;

use crate::platform;

/// The most threads that a member starts: with a data directory, a gateway and logs, and with host names to look up.
const THREADS: usize = 13;

/// The files that a member needs before its first link: 26 with a data directory, logs and a gateway, and a few more.
const FILES: u64 = 32;

/// The files of one open database.
const DATABASE_FILES: usize = 3;

/// A resource of which the system gives too little.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum Shortage {
    /// The system cannot start another thread.
    #[error("this user can start no more threads: raise the limit (ulimit -u), or end other programs")]
    Threads,
    /// The system cannot start as many threads as a member needs.
    #[error("this user cannot start the {THREADS} threads of a member: raise the limit (ulimit -u)")]
    ThreadsOfMember,
    /// This process can open no more files and connections.
    #[error("this process can open no more files: raise the limit (ulimit -n)")]
    Files,
    /// The limit of open files is lower than a member needs.
    #[error("this process may open {0} files, and a member needs {FILES}: raise the limit (ulimit -n)")]
    FilesOfMember(u64),
}

impl Shortage {
    /// Checks that a member can start. Raises the limit of open files as far as possible, because each link needs one.
    ///
    /// # Errors
    ///
    /// The system gives too few threads or files for a member.
    pub fn check() -> Result<(), Self> {
        if let Some(most) = platform::raise_file_limit().filter(|most| *most < FILES) {
            return Err(Self::FilesOfMember(most));
        }
        // The limit of threads includes those of all programs of this user, so only an attempt shows the truth.
        let gate = Mutex::new(());
        thread::scope(|scope| {
            // Each thread waits for this lock, so that all of them exist at the same time.
            let _all_wait = gate.lock();
            let wait = || drop(gate.lock());
            (0..THREADS).try_for_each(|_| thread::Builder::new().spawn_scoped(scope, wait).map(drop))
        })
        .map_err(|_| Self::ThreadsOfMember)
    }

    /// Returns the shortage that caused an error of opening a file or a connection, or of starting a thread.
    pub fn behind(error: &io::Error) -> Option<Self> {
        if platform::lacks_files(error) {
            Some(Self::Files)
        } else if platform::lacks_threads(error) {
            Some(Self::Threads)
        } else {
            None
        }
    }

    /// Returns the shortage that currently prevents opening a database, if there is one.
    pub fn of_database_files() -> Option<Self> {
        let opened: io::Result<Vec<File>> = (0..DATABASE_FILES).map(|_| File::open(platform::NULL_DEVICE)).collect();
        Self::behind(&opened.err()?)
    }
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn too_many_open_files_are_told_from_other_errors() {
        assert_eq!(Shortage::behind(&Errno::MFILE.into()), Some(Shortage::Files));
        assert_eq!(Shortage::behind(&Errno::AGAIN.into()), Some(Shortage::Threads));
        assert_eq!(Shortage::behind(&Errno::ACCESS.into()), None);
        assert_eq!(Shortage::behind(&io::ErrorKind::NotFound.into()), None);
        assert_eq!((Shortage::check(), Shortage::of_database_files()), (Ok(()), None));
    }
}
