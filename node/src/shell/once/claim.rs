//! Gets a verdict on a key, through restarts of the member and outages of its group.
//!
//! `folkmoot run --once KEY` may run its command only if its claim is the group's first for that key. It is often
//! started by cron, with nobody there to try again. So [`claim()`] repeats the question while the local member is
//! restarting, and with `--wait` also while the group has no quorum.
//!
//! If it gives up, the run is recorded as missed, so that it does not vanish unnoticed. A claim whose answer has not
//! arrived is withdrawn, because it might still win, and use up the key with nobody to run the command.

use std::thread;
use std::time::Duration;

use group::service::MAX_CLAIM_WAIT;
use serde_json::json;
use transport::clock::uptime;

use super::super::find::{RESTART_TIMEOUT, RETRY, find};
use super::super::member::Member;
use super::report;
use crate::command::wire::Claimed;
use crate::process::exit::AskError;
use crate::settings::place::Target;

/// The refusals that may pass during `--wait`.
const PASSING: [&str; 3] = ["no_quorum", "barred", "backlog_full"];

/// Returns the verdict, and the connection to which a winning claim belongs.
///
/// # Errors
///
/// There is no verdict in time. If a member was reached at all, the run is then on record as missed.
pub(super) fn claim(key: &str, target: &Target, wait: Duration) -> Result<(Member, Claimed), AskError> {
    let deadline = uptime() + wait;
    // A caller that was suspended for longer could find its key forgotten.
    let limit = uptime() + MAX_CLAIM_WAIT;
    let member = reach(target, wait)?;
    // Another search could find the member of another group while this one restarts.
    let socket = member.path().to_owned();
    let mut attempt = ask(member, key, deadline);
    let mut absent_since = None;
    while let Err(error) = &attempt {
        absent_since = error.is_absence().then(|| absent_since.unwrap_or_else(uptime));
        let give_up_at = match (absent_since, error) {
            (Some(since), _) => deadline.max(since + RESTART_TIMEOUT),
            (None, AskError::Refused { code, .. }) if PASSING.contains(&code.as_str()) => deadline,
            (None, _) => break,
        };
        thread::sleep(RETRY.min(give_up_at.saturating_sub(uptime())));
        if give_up_at.min(limit) <= uptime() {
            if absent_since.is_some() {
                report::miss_later(&socket, key, "its member was not available");
            }
            break;
        }
        let member = Member::connect(&socket).map_err(|source| AskError::at(socket.clone(), source));
        attempt = member.and_then(|member| ask(member, key, deadline));
    }
    attempt
}

/// Connects to the member, which may start at any time during the `wait`.
pub(super) fn reach(target: &Target, wait: Duration) -> Result<Member, AskError> {
    let deadline = uptime() + wait;
    loop {
        let found = find(target);
        if wait.is_zero() || !found.as_ref().is_err_and(AskError::is_absence) {
            return found;
        }
        thread::sleep(RETRY);
        if deadline <= uptime() {
            return found;
        }
    }
}

/// The `deadline` is an uptime.
fn ask(mut member: Member, key: &str, deadline: Duration) -> Result<(Member, Claimed), AskError> {
    let wait = deadline.saturating_sub(uptime());
    let once = json!({ "do": "once", "key": key, "wait_ms": wait.as_millis() as u64, "handshake": true });
    match member.ask_patiently(&once) {
        Ok(answer) => Ok((member, answer.reply()?)),
        Err(error) => {
            // A starved member may write `won` just as this process gives up. It reads this line next.
            let _ = member.write(format!("{}\n", json!({ "do": "finish", "withdraw": true })).as_bytes());
            Err(error)
        }
    }
}
