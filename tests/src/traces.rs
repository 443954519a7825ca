//! The traces of a text in files, as somebody would find them who has a member's disk.

use std::fs;
use std::path::{Path, PathBuf};

use crate::polling::eventually;

/// The word that tests retract. The recorded stores of the releases have it too.
pub const SECRET: &str = "hunter2";

/// Returns a text of 20 KB with the secret throughout. The database keeps such a text in pages of its own.
pub fn long_secret() -> String {
    vec![format!("the password is {SECRET}"); 850].join(" ")
}

/// Returns the files at or below a path that have the secret.
pub fn with_secret(path: &Path) -> Vec<PathBuf> {
    with_text(path, SECRET)
}

/// Returns the files at or below a path that have a text.
pub fn with_text(path: &Path, text: &str) -> Vec<PathBuf> {
    if let Ok(entries) = fs::read_dir(path) {
        return entries.flatten().flat_map(|entry| with_text(&entry.path(), text)).collect();
    }
    // A running member may remove a file meanwhile.
    let bytes = if path.is_file() { fs::read(path).unwrap_or_default() } else { Vec::new() };
    if String::from_utf8_lossy(&bytes).contains(text) { vec![path.to_owned()] } else { Vec::new() }
}

/// Waits until a file below a path has the secret.
pub fn until_stored(path: &Path) {
    eventually(&format!("{} has the secret", path.display()), || !with_secret(path).is_empty());
}

/// Waits until no file below a path has the secret.
pub fn until_erased(path: &Path) {
    let what = format!("the secret has left {:?}", with_secret(path));
    eventually(&what, || with_secret(path).is_empty());
}
