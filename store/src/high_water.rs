//! The mark: the number of commits that are certainly on disk, in a file beside the database.
//!
//! SQLite discards a write-ahead log from its first damaged frame on. It cannot distinguish a torn end, which promised
//! nothing, from damage to earlier commits. The database would then silently return to a state before promises that
//! other members rely on.
//!
//! After each sync, the writer therefore stores the number of synced commits in a file of its own. It does not sync
//! this file, so the mark costs one short system call. The mark is never ahead of the database. After a loss of power
//! it may be behind, which is harmless. A database that is behind its mark has lost commits.

use std::fs::{File, OpenOptions};
use std::hash::Hasher as _;
use std::io;
use std::path::Path;

use fnv::FnvHasher;
use overlay::PeerId;

/// The content of the mark.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct HighWater {
    /// The peer whose database this is.
    pub(super) id: PeerId,
    /// The number of synced commits. The database may have more.
    pub(super) commits: u64,
}

/// The open file of the mark.
#[derive(Debug)]
pub(super) struct HighWaterFile(File);

impl HighWater {
    /// Reads the mark. Returns `None` if the file is missing or torn.
    pub(super) fn read(path: &Path) -> io::Result<Option<Self>> {
        match std::fs::read_to_string(path) {
            Ok(text) => Ok(Self::parse(&text)),
            Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::InvalidData) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Formats the mark as one line of constant length: the id, the number, and a checksum of both.
    fn line(self) -> String {
        let said = format!("{} {:020}", self.id, self.commits);
        let sum = sum(&said);
        format!("{said} {sum:016x}\n")
    }

    fn parse(text: &str) -> Option<Self> {
        let (said, check) = text.strip_suffix('\n')?.rsplit_once(' ')?;
        let (id, commits) = said.split_once(' ')?;
        let mark = Self { id: PeerId::new(id.parse().ok()?), commits: commits.parse().ok()? };
        (u64::from_str_radix(check, 16).ok()? == sum(said)).then_some(mark)
    }
}

impl HighWaterFile {
    /// Opens the file, and creates it if it is missing.
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        OpenOptions::new().write(true).create(true).truncate(false).open(path).map(Self)
    }

    /// Replaces the content of the file.
    pub(super) fn write(&self, mark: HighWater) -> io::Result<()> {
        crate::platform::write_at_start(&self.0, mark.line().as_bytes())
    }
}

fn sum(said: &str) -> u64 {
    let mut hasher = FnvHasher::default();
    hasher.write(said.as_bytes());
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_is_read_as_it_was_written_last() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("mark");
        assert_eq!(HighWater::read(&path).unwrap(), None);
        let (file, id) = (HighWaterFile::open(&path).unwrap(), PeerId::random());
        for commits in [u64::MAX, 7] {
            file.write(HighWater { id, commits }).unwrap();
            assert_eq!(HighWater::read(&path).unwrap(), Some(HighWater { id, commits }));
        }
    }

    #[test]
    fn a_torn_mark_says_nothing() {
        let line = HighWater { id: PeerId::random(), commits: 12 }.line();
        assert!(HighWater::parse(&line).is_some());
        assert_eq!(HighWater::parse(&line[..line.len() - 1]), None);
        assert_eq!(HighWater::parse(&line.replace("12 ", "13 ")), None);
        assert_eq!(HighWater::parse(""), None);
    }
}
