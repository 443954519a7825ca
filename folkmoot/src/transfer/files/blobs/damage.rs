//! Tells whether a copy of a file on the disk is still intact.
//!
//! Beside each copy lies its manifest, which has its size and the hash of each chunk, and from which its id follows. So
//! the check reads the copy, builds the manifest again, and compares the id. If one byte of the content has flipped,
//! the id differs, and the copy is damaged. If only the stored manifest has rotted, the id still fits.

use std::fs::{self, File};
use std::io::{self, Read as _, Write as _};
use std::path::Path;

use chat::FileId;
use chat::file::{MAX_FILE_BYTES, Manifest};

use super::{open_private, read_chunk};

/// Returns true if a copy is wrong, gone or on a bad sector. A manifest follows from the content, so a damaged one is
/// simply written again.
pub(super) fn is_damaged(path: &Path, id: FileId) -> bool {
    let file = match File::open(path) {
        Ok(file) => file,
        // A lack of descriptors or permissions says nothing about the content.
        Err(error) => return error.kind() == io::ErrorKind::NotFound,
    };
    let Some(manifest) = manifest_of(file).ok().filter(|manifest| manifest.id() == id) else { return true };
    let _ = mend(&path.with_extension("manifest"), &manifest.encode());
    false
}

/// Builds the manifest of a file's content. It stops reading just beyond the greatest size that a file may have.
fn manifest_of(file: File) -> io::Result<Manifest> {
    let mut content = file.take(MAX_FILE_BYTES + 1);
    let mut manifest = Manifest::default();
    loop {
        let chunk = read_chunk(&mut content)?;
        if chunk.is_empty() {
            return Ok(manifest);
        }
        manifest.push(&chunk);
    }
}

/// Writes a manifest, unless the disk has it already.
fn mend(path: &Path, manifest: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|stored| stored == manifest) {
        return Ok(());
    }
    let mut file = open_private(path)?;
    file.write_all(manifest)?;
    file.set_len(manifest.len() as u64)?;
    store::platform::sync_file(&file)
}
