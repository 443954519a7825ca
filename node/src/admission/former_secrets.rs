//! The secrets that a file had before, which stay beside it as `secret.old`, `secret.old-2`, and so on.
//!
//! When Ana rejoins her group with a new secret, the file that is overwritten may hold the only copy of the old one, so
//! a copy is kept. The copies also let `folkmoot open --rejoin` refuse an invitation with an outdated secret, which a
//! removed person still has.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use folkmoot::{Secret, SecretFile, SecretFileError, Secrets};
use secure::SecretId;

/// Replaces the secrets of a file, and keeps a copy of the old ones. After a crash the file has either the old or the
/// new ones.
pub(crate) fn replace(file: &mut SecretFile, new: Secrets) -> Result<(), SecretFileError> {
    if file.secrets().iter().any(|secret| find(file.path(), secret).is_none()) {
        SecretFile::create(free_name(file.path()), file.secrets().clone())?;
    }
    file.write(new)
}

/// Returns the former version of a secret file that has this secret.
pub(crate) fn find(path: &Path, secret: &Secret) -> Option<PathBuf> {
    old_names(path).take_while(|old| old.exists()).find(|old| holds(old, secret))
}

/// Returns the secret that was in use with the latest former version of a file.
pub(crate) fn last_used(path: &Path) -> Option<SecretId> {
    let latest = old_names(path).take_while(|old| old.exists()).last()?;
    Some(SecretFile::open(latest).ok()?.secrets().first().id())
}

/// Returns true if a file is readable and has this secret.
pub(crate) fn holds(path: &Path, secret: &Secret) -> bool {
    SecretFile::open(path).is_ok_and(|file| file.secrets().iter().any(|held| held.id() == secret.id()))
}

/// Returns the name under which a file or directory can be set aside.
pub(crate) fn free_name(path: &Path) -> PathBuf {
    old_names(path).find(|old| !old.exists()).expect("a directory has fewer entries than there are numbers")
}

fn old_names(path: &Path) -> impl Iterator<Item = PathBuf> {
    (1..u64::MAX).map(move |number| {
        let mut old = OsString::from(path);
        old.push(if number == 1 { ".old".into() } else { format!(".old-{number}") });
        old.into()
    })
}
