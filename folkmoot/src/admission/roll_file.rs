//! Reads and writes the file `roll` in the data directory, which says whom the group's secret still admits.
//!
//! When Ana removes Cy from a group of laptops, he still has the secret, and could come back under a new id. So the
//! members keep a list of the ids that may go on using it, the *roll*, together with a new secret for invitations. The
//! file keeps that in force over a restart.
//!
//! It has a comment, and then the roll as one line of base32. Decision 48 in `docs/decisions` has the design.

use std::fs;
use std::path::{Path, PathBuf};

use secure::{Roll, Zeroizing, base32};
use thiserror::Error;
use transport::KeptRoll;

use crate::admission::private_file::{self, PrivateFile, PrivateFileError};

const COMMENT: &str = "# The members that the group's secret still admits, and the secret of new invitations.\n";

/// The longest such file in bytes.
const MAX_BYTES: usize = 2 * Roll::MAX_BYTES;

/// The reasons why the file `roll` is not usable. Without it, the member would let removed people back in.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum RollFileError {
    /// It cannot be read.
    #[error(transparent)]
    File(#[from] PrivateFileError),
    /// Its content makes no sense.
    #[error("{} is damaged: delete it while another member runs, from which this one gets it again", .0.display())]
    Damaged(PathBuf),
}

pub(crate) fn path(directory: &Path) -> PathBuf {
    directory.join("roll")
}

/// Reads the file, if there is one.
pub(crate) fn read(path: &Path) -> Result<Option<KeptRoll>, RollFileError> {
    if !path.exists() {
        return Ok(None);
    }
    private_file::reclaim(path);
    let text = PrivateFile::open(path)?.read(MAX_BYTES)?;
    let bytes = text.lines().last().and_then(base32::decode).map(Zeroizing::new);
    let kept = bytes.and_then(|bytes| overlay::decode::<KeptRoll>(&bytes).ok()).filter(|kept| kept.roll.is_valid());
    kept.map(Some).ok_or_else(|| RollFileError::Damaged(path.to_owned()))
}

/// Stores a roll, unless the file has it already. Without a roll the file stays, because the roll may have ended by a
/// mistake in the secret file, which may be undone.
pub(crate) fn write(path: &Path, kept: Option<&KeptRoll>) -> Result<(), PrivateFileError> {
    let Some(kept) = kept else { return Ok(()) };
    let is_stored = read(path).is_ok_and(|stored| stored.as_ref() == Some(kept));
    if is_stored {
        return Ok(());
    }
    let bytes = Zeroizing::new(overlay::encode(kept).expect("a roll is far shorter than a message may be"));
    let text = Zeroizing::new(format!("{COMMENT}{}\n", base32::encode(&bytes)));
    if fs::exists(path).unwrap_or(false) {
        private_file::replace(path, &text)
    } else {
        private_file::create(path, &text)
    }
}
