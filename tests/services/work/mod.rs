//! Work runs on one healthy member, or every member says why it does not.

mod checks;
mod clients;
mod endings;
mod guards;
mod missed;
mod once;
mod outcomes;
mod record;
mod reports;
mod slow;
mod steering;
mod supervisor;
mod unstoppable;

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;

use mesh_tests::places::eventually;
use serde_json::Value;

use crate::trio::{NAMES, Trio};

/// A job that prints the ids of its supervisor and of itself, and stays.
const STAYS: [&str; 3] = ["sh", "-c", r#"echo "pids $PPID $$"; exec sleep 600"#];

impl Trio {
    /// Returns what the member `at` knows about the work of the member `of`.
    fn candidate(&self, at: usize, of: usize) -> Value {
        let status = self.status(at);
        let mut members = status["work"]["members"].as_array().into_iter().flatten();
        members.find(|member| member["name"] == NAMES[of]).cloned().unwrap_or_default()
    }

    /// Waits until the member `at` sees the member `of` in a state, for a reason that contains `why`.
    fn until_state(&self, at: usize, of: usize, state: &str, why: &str) {
        eventually(&format!("{} is {state}: {why}", NAMES[of]), || {
            let candidate = self.candidate(at, of);
            candidate["state"] == state && candidate["reason"].as_str().unwrap_or_default().contains(why)
        });
    }

    /// Waits until all three say that this member's work runs, and has passed its check if it has one.
    fn until_works(&self, worker: usize) {
        let agrees = |status: Value| status["work"]["at"] == NAMES[worker] && status["work"]["why"].is_null();
        eventually(&format!("{} works", NAMES[worker]), || (0..3).all(|at| agrees(self.status(at))));
    }

    /// Waits until carol's `leaders` has a line with this text.
    fn until_recorded(&self, text: &str) {
        eventually(text, || self.ask(2, &["leaders"]).stdout.concat().contains(text));
    }

    /// Returns the finding of a kind in a member's diagnosis, or null.
    fn finding(&self, at: usize, kind: &str) -> Value {
        let diagnosis = self.json(at, "doctor");
        let mut findings = diagnosis["findings"].as_array().into_iter().flatten();
        findings.find(|finding| finding["kind"] == kind).cloned().unwrap_or_default()
    }

    fn write_program(&self, name: &str, text: &str) {
        fs::write(self.path(name), text).unwrap();
        fs::set_permissions(self.path(name), Permissions::from_mode(0o755)).unwrap();
    }
}
