//! `folkmoot backup`. It reads the database itself, so the member does no work for it and need not be running.

use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::json;

use super::find::find;
use super::progress::show;
use crate::backup;
use crate::cli::process::exit::Failure;
use crate::cli::settings::place::Target;
use crate::cli::stdio::{stderr, stdout};

/// The longest wait for a member's disk to mark all that the member has confirmed.
const MARK_TIMEOUT: Duration = Duration::from_secs(5);

/// The pause between two looks at that mark.
const POLL: Duration = Duration::from_millis(20);

/// Backs up the directory `from`, or else that of a running member.
pub(super) fn run(target: &Target, from: Option<&Path>, path: &Path, json: bool) -> Result<(), Failure> {
    let directory = from.map_or_else(|| directory_of(target), |from| Ok(from.into()))?;
    let written = backup::write(&directory, path, |done, all| show(&format!("{done} of {all} entries copied")));
    show("");
    let (index, path) = (written?, path.to_string_lossy());
    let text = if json {
        json!({ "path": path, "confirmed": index }).to_string()
    } else {
        format!("{path} holds the history up to #{index}")
    };
    stdout::print(&text).map_err(Failure::Output)
}

/// Returns a member's data directory, once it has everything that was confirmed before the call.
fn directory_of(target: &Target) -> Result<PathBuf, Failure> {
    let status = find(target)?.ask(&json!({ "do": "status" }))?.reply()?;
    let none = || Failure::Arguments("this member reports no --data-dir: name a data directory with --from".into());
    let directory = PathBuf::from(status["disk"]["path"].as_str().ok_or_else(none)?);
    let deadline = Instant::now() + MARK_TIMEOUT;
    while Some(backup::decided(&directory)?) < status["confirmed"].as_u64() {
        if deadline <= Instant::now() {
            stderr::write("the member's disk is behind, so the backup lacks the latest messages");
            break;
        }
        thread::sleep(POLL);
    }
    Ok(directory)
}
