//! Tells the member how a run has ended, even if it is away just then.
//!
//! Only the caller knows the exit code, and it may have no place to store that for the member. Nor should it hold up its
//! script for hours. So after a while it leaves the report to a process in the background.

use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::super::find::{RESTART_TIMEOUT, RETRY};
use super::super::member::Member;
use crate::command::wire::Concluded;
use crate::platform::job;

/// How long that process waits with the end of a run.
const END_TIMEOUT: Duration = Duration::from_secs(24 * 60 * 60);

/// The same for a miss. A member that hangs gets one such process for each caller, so they must not pile up.
const MISS_TIMEOUT: Duration = Duration::from_secs(60 * 60);

/// Sends `finish`, and again to the member's next process if need be. Returns true if the group has confirmed it.
pub(super) fn end(mut member: Member, mut finish: Value, key: &str, claim: Option<String>, wait: Duration) -> bool {
    if let Some(is_confirmed) = deliver(&mut member, &finish) {
        return is_confirmed;
    }
    // Older members name no claim.
    let Some(claim) = claim else { return false };
    finish["key"] = key.into();
    finish["claim"] = claim.into();
    deliver_within(wait.max(RESTART_TIMEOUT), member.path(), &finish).unwrap_or_else(|| {
        deliver_later(END_TIMEOUT, member.path(), &finish);
        false
    })
}

/// Puts a run on record that has failed before its claim.
pub(super) fn miss(socket: &Path, key: &str, reason: &str) {
    if deliver_within(Duration::ZERO, socket, &withdrawal(key, reason)).is_none() {
        miss_later(socket, key, reason);
    }
}

/// Does the same once the member is back.
pub(super) fn miss_later(socket: &Path, key: &str, reason: &str) {
    deliver_later(MISS_TIMEOUT, socket, &withdrawal(key, reason));
}

/// Does the work of the process in the background. Returns true if a member has taken the report.
pub(crate) fn report_late(socket: &Path, report: &str) -> bool {
    serde_json::from_str(report)
        .is_ok_and(|(longest_wait, finish)| deliver_within(longest_wait, socket, &finish).is_some())
}

fn withdrawal(key: &str, reason: &str) -> Value {
    json!({ "do": "finish", "withdraw": true, "key": key, "failed": reason })
}

fn deliver_later(longest_wait: Duration, socket: &Path, finish: &Value) {
    let report = json!([longest_wait, finish]).to_string();
    // The caller says on stderr what has happened, whether or not this works.
    let _ = std::path::absolute(socket).and_then(|socket| job::start_reporter(&socket, &report));
}

fn deliver_within(longest_wait: Duration, socket: &Path, finish: &Value) -> Option<bool> {
    let began = Instant::now();
    loop {
        let delivered = Member::connect(socket).ok().and_then(|mut member| deliver(&mut member, finish));
        if delivered.is_some() || longest_wait <= began.elapsed() {
            return delivered;
        }
        thread::sleep(RETRY);
    }
}

/// Returns whether the group has confirmed a report, or `None` if it has to be sent again.
fn deliver(member: &mut Member, finish: &Value) -> Option<bool> {
    match member.ask_patiently(finish).and_then(|answer| answer.reply::<Concluded>()) {
        Ok(end) if end.is_confirmed() => Some(true),
        // A member that is leaving answers, but may not live to log the end.
        Ok(Concluded { confirmed }) => {
            let confirmed = confirmed?;
            if has_left(member) { None } else { Some(confirmed) }
        }
        // This may be the late answer to `resume`, and then the connection has no run.
        Err(error) if error.is_absence() || finish["key"].is_null() => None,
        Err(_) => Some(false),
    }
}

fn has_left(member: &mut Member) -> bool {
    member.ask(&json!({ "do": "leader" })).and_then(|answer| answer.check()).is_err()
}
