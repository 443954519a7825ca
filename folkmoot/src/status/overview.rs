//! Says what a healthy group consists of (pure).
//!
//! A group whose hosts were all started without their job has no fault that `doctor` could find. So its verdict names
//! what it saw, such as "3 voters, no spare, no job", and the operator notices what is not as intended.

use std::time::Instant;

use member::Member;

/// Lists the voters, the spares and the job.
pub(crate) fn describe(member: &Member, now: Instant) -> String {
    let group = member.group();
    let log = group.history().log();
    let mut parts = vec![count(group.voters(), "voter")];
    // Only fixed voters have seats for which a spare could wait.
    if log.fixed_voters().is_some() {
        parts.push(count(log.spares().len(), "spare"));
    }
    let work = member.work(now);
    parts.push(match work.at {
        Some(host) => format!("a job on {host}"),
        None if work.expected => "a job that is not running yet".into(),
        None => "no job".into(),
    });
    parts.join(", ")
}

fn count(number: usize, noun: &str) -> String {
    match number {
        0 => format!("no {noun}"),
        1 => format!("1 {noun}"),
        _ => format!("{number} {noun}s"),
    }
}
