//! Admission and removal: secret files, invitations, the change of a secret, and removed members.

mod allowed;
mod files;
mod invitations;
mod leaks;
mod removing;
mod rotation;
mod service;

use std::path::{Path, PathBuf};
use std::process::Command;

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::{Outcome, program};
use tempfile::TempDir;

/// A folder with secret files, which is deleted at the end.
struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        Self(tempfile::tempdir().expect("a folder can be made"))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Makes a file with a new secret.
    fn secret(&self, name: &str) -> SecretFile {
        SecretFile::create(self.path(name), Secrets::new(Secret::random())).expect("a file can be made")
    }
}

/// Runs the program with these arguments until it ends.
fn node(arguments: &[&str]) -> Outcome {
    Outcome::of("node", Command::new(program::node()).args(arguments))
}

/// Returns a path as an argument.
fn text(path: &Path) -> &str {
    path.to_str().expect("the path is UTF-8")
}

/// Returns the part of a secret's line that nobody else may see.
fn code(secret: &Secret) -> String {
    secret.to_text().trim_start_matches("folksecret1 ").to_owned()
}
