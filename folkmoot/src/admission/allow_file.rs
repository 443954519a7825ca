//! The file with the ids of the only peers that a member links, for groups in which a secret alone is not enough.
//!
//! Anybody who learns the secret can join under a new id. With this file, they also need the key behind one of the
//! listed ids. A running member reads it again and again, so deleting Bob's line here ends its link to him:
//!
//! ```text
//! # the office
//! ID-OF-ANA  # Ana
//! ID-OF-BOB  # Bob
//! ```

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use overlay::PeerId;
use thiserror::Error;

use crate::admission::followed::{Content, Followed};
use crate::admission::private_file::{PrivateFile, PrivateFileError};

/// The longest such file in bytes: an id for each of 4,096 members, with comments.
const MAX_BYTES: usize = 512 * 1024;

/// A file with one id on each line, and comments behind `#`. Others may read it, and not change it.
///
/// A member follows it as it follows a [`SecretFile`](crate::SecretFile), and passes the ids to
/// [`Access::set_allowed`](crate::Access::set_allowed).
#[derive(Clone, Debug)]
pub struct AllowFile(Followed<BTreeSet<PeerId>>);

/// The reasons why a list of allowed ids is not usable.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum AllowFileError {
    /// The file cannot be read, or others can change it.
    #[error(transparent)]
    File(#[from] PrivateFileError),
    /// A line is no id.
    #[error("{}, line {number}: this is not the id of a member: write one id a line, and # before comments", path.display())]
    Line {
        /// The path of the file.
        path: PathBuf,
        /// The number of the line, from 1.
        number: usize,
    },
    /// The file has no id, so nobody could join.
    #[error("{} has no id: add those of all members, one a line", .0.display())]
    Empty(PathBuf),
}

impl AllowFile {
    /// Reads a file.
    ///
    /// # Errors
    ///
    /// The file cannot be read, others can change it, or it is no list of ids.
    pub fn open(path: impl Into<PathBuf>) -> Result<Self, AllowFileError> {
        Followed::open(path.into()).map(Self)
    }

    /// Returns the ids that the file had when it was last usable.
    pub fn ids(&self) -> &BTreeSet<PeerId> {
        &self.0.content
    }

    /// Reads the file again. Returns true if it has other ids now. A file that is not usable changes nothing, and leads
    /// to one warning.
    pub async fn read_again(&mut self) -> bool {
        self.0.read_again().await
    }

    /// Resolves to the ids when the file has other ones. You may drop the future at any time.
    pub async fn changed(&mut self) -> &BTreeSet<PeerId> {
        self.0.changed().await
    }
}

impl Content for BTreeSet<PeerId> {
    type Error = AllowFileError;

    const NAME: &'static str = "allowed ids";

    fn open(path: &Path) -> Result<PrivateFile, PrivateFileError> {
        PrivateFile::open_readable(path)
    }

    fn read(path: &Path, file: PrivateFile) -> Result<Self, AllowFileError> {
        let text = file.read(MAX_BYTES)?;
        let mut ids = Self::new();
        for (number, line) in (1..).zip(text.lines()) {
            let id = line.split('#').next().unwrap_or_default().trim();
            if !id.is_empty() {
                ids.insert(id.parse().map_err(|_| AllowFileError::Line { path: path.to_owned(), number })?);
            }
        }
        if ids.is_empty() { Err(AllowFileError::Empty(path.to_owned())) } else { Ok(ids) }
    }

    fn is_same(&self, other: &Self) -> bool {
        self == other
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use transport::runtime;

    use super::*;

    #[test]
    fn a_list_has_an_id_on_each_line_and_stays_as_it_was_while_the_file_is_not_usable() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("allowed");
        let [bob, carol] = [(); 2].map(|()| PeerId::random());
        fs::write(&path, format!("# the office\n\n{bob} # Bob\n{carol}\n")).unwrap();
        let mut file = AllowFile::open(&path).unwrap();
        assert_eq!(*file.ids(), BTreeSet::from([bob, carol]));
        assert!(!runtime::block_on(file.read_again()));

        fs::write(&path, format!("{bob}\nBob\n")).unwrap();
        assert!(AllowFile::open(&path).unwrap_err().to_string().contains("line 2: this is not the id"));
        assert!(!runtime::block_on(file.read_again()));
        fs::remove_file(&path).unwrap();
        assert!(!runtime::block_on(file.read_again()) && file.ids().len() == 2);
        fs::write(&path, "# nobody\n").unwrap();
        assert!(AllowFile::open(&path).unwrap_err().to_string().contains("has no id"));
        fs::write(&path, format!("{bob}\n")).unwrap();
        assert!(runtime::block_on(file.read_again()) && *file.ids() == BTreeSet::from([bob]));
    }
}
