//! Keeps the member's private key in the file `identity`, so that it is the same member after a restart.
//!
//! A member's id follows from its key, and the file is enough to act as that member. So only the owner may read it. The
//! database names the id too, and the two must match. With another member's key beside it, for example after a careless
//! copy, one member would vote with the other's promises.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::Path;

use overlay::PeerId;
use secure::{Identity, Zeroizing};

use crate::platform;

/// The most bytes of the file that are read: more than an identity takes.
const MAX_BYTES: usize = 256;

/// Creates a new identity, in place of any other one. It is on disk when the function returns.
pub(super) fn create(path: &Path) -> io::Result<Identity> {
    let identity = Identity::random();
    write(path, &identity).map(|()| identity)
}

/// Replaces the file. It is on disk when the function returns.
pub(super) fn write(path: &Path, identity: &Identity) -> io::Result<()> {
    // The key is written under another name first, so that a crash never leaves half of one. An earlier crash may have
    // left that file behind.
    let new = path.with_extension("new");
    if let Err(error) = fs::remove_file(&new)
        && error.kind() != io::ErrorKind::NotFound
    {
        return Err(error);
    }
    let mut file = platform::private_file().write(true).create_new(true).open(&new)?;
    file.write_all(identity.to_text().as_bytes()).and_then(|()| file.write_all(b"\n"))?;
    platform::sync_file(&file)?;
    fs::rename(&new, path)?;
    path.parent().map_or(Ok(()), platform::sync_directory)
}

/// Reads the identity of the peer `id`. The inner error is damage: the reason why the file does not prove that id.
///
/// # Errors
///
/// The system does not read the file, which may be whole.
pub(super) fn read(path: &Path, id: PeerId) -> io::Result<Result<Identity, String>> {
    // A string that grew would leave copies of the key behind.
    let mut text = Zeroizing::new(String::with_capacity(MAX_BYTES));
    let read = File::open(path).and_then(|file| file.take(MAX_BYTES as u64).read_to_string(&mut text));
    Ok(match read {
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::InvalidData) => {
            Err(format!("its file `identity` cannot be read: {error}"))
        }
        // Any other error may pass, and must not cost the member its identity as damage would.
        Err(error) => return Err(error),
        Ok(_) => match text.parse::<Identity>() {
            Ok(identity) if identity.id() == id => Ok(identity),
            Ok(other) => Err(format!("its history.db is of peer {id}, and its file `identity` of {}", other.id())),
            Err(error) => Err(format!("its file `identity` has no key: {error}")),
        },
    })
}
