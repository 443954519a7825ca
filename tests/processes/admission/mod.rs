//! Admission and removal: secret files, invitations, the change of a secret, and removed members.

mod allowed;
mod files;
mod invitations;
mod leaks;
mod removing;
mod rotation;
mod service;
mod versions;

use std::path::Path;
use std::process::Command;

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::{Home, Outcome, program};

/// Makes a file with a random secret.
fn secret_file(home: &Home, name: &str) -> SecretFile {
    SecretFile::create(home.path(name), Secrets::new(Secret::random())).expect("a file can be made")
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
