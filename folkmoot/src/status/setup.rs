//! Advice about a set-up that works for the moment but will fail, for `folkmoot doctor` (pure).
//!
//! Suppose that only host a of three was started with the job. The group is healthy until a dies, and then nobody takes
//! over. Likewise, a wrong clock goes unnoticed until a once-key with a date in it runs twice, and a failed run until
//! somebody needs its result.

use std::time::Duration;

use group::service::RunState;
use group::{Now, Timestamp};
use member::Member;
use member::reports::ClockOffsets;
use services::work::WorkState;

use super::finding::{Finding, FindingKind};

/// The least difference between clocks that is reported. Below that, hosts rarely build different keys for one run.
const MAX_CLOCK_OFFSET_MS: u128 = 60_000;

/// How long a run that went wrong is mentioned.
const RECENT: Duration = Duration::from_secs(24 * 3600);

/// Reports that the job could not move to another host, although the group has several.
pub(crate) fn sole_worker(member: &Member, now: Now) -> Option<Finding> {
    let group = member.group();
    let hosts = group.voters() + group.history().log().spares().len();
    if group.initial_config().is_none() || hosts < 2 {
        return None;
    }
    // Without a quorum, most hosts are out of reach. One that has only just arrived has not told of its job.
    if !group.has_quorum() || group.reachable().any(|peer| !group.has_hello_of(peer)) {
        return None;
    }
    let mut workers = member.work(now.instant).members;
    workers.retain(|worker| worker.program.is_some());
    // A member with a job is idle only once that has ended with 0, and it does not step in then.
    let has_any_finished = workers.iter().any(|worker| worker.state == WorkState::Idle);
    workers.retain(|worker| worker.state != WorkState::Idle);
    let [worker] = &workers[..] else { return None };
    let problem = format!("of the hosts in reach, only {} has the job, so it cannot fail over", worker.name);
    let mut found = Finding::new(FindingKind::SoleWorker, vec![worker.name.clone()], problem);
    if has_any_finished {
        found.remedy = "restart the members whose job has ended with 0, and give a service --restart always";
    }
    Some(found)
}

/// Reports each host whose clock differs from that of the median host. Comparing with this host's would blame all
/// others if it is the wrong one.
pub(crate) fn clocks(offsets: &ClockOffsets) -> Vec<Finding> {
    let mut by_time: Vec<_> = offsets.iter().collect();
    by_time.sort_by_key(|(_, offset)| **offset);
    let Some(&(median_host, median)) = by_time.get(by_time.len() / 2) else { return Vec::new() };
    let mut findings = Vec::new();
    for (host, offset) in by_time {
        let difference = offset.abs_diff(*median);
        if difference >= MAX_CLOCK_OFFSET_MS {
            let direction = if offset > median { "ahead of" } else { "behind" };
            let problem =
                format!("the clock of {host} is about {} {direction} that of {median_host}", rounded(difference));
            findings.push(Finding::new(FindingKind::ClockSkew, vec![host.clone(), median_host.clone()], problem));
        }
    }
    findings
}

/// Reports the runs of the last day that have failed, were lost or were missed.
pub(crate) fn failed_runs(member: &Member, now: Now) -> Option<Finding> {
    let mut runs: Vec<(Timestamp, String)> = Vec::new();
    for recorded in member.group().runs(|state| !matches!(state, RunState::Running | RunState::Finished(0))) {
        let fate = if recorded.run.state == RunState::Lost { "was lost" } else { "has failed" };
        runs.push((recorded.run.since, format!("`{}` {fate} at {}", recorded.title(), recorded.run.runner)));
    }
    for missed in member.missed_runs(now) {
        runs.push((missed.since, format!("`{}` may have been missed", missed.title())));
    }
    runs.retain(|(since, _)| now.wall.saturating_since(*since) < RECENT);

    let (_, latest) = runs.iter().max()?;
    let problem = match runs.len() - 1 {
        0 => format!("the run {latest}"),
        earlier => format!("the run {latest}, and {earlier} more went wrong in the last 24 hours"),
    };
    Some(Finding::new(FindingKind::FailedRuns, Vec::new(), problem))
}

fn rounded(milliseconds: u128) -> String {
    let minutes = (milliseconds + 30_000) / 60_000;
    let hours = (minutes + 30) / 60;
    if minutes < 120 {
        format!("{minutes} min")
    } else if hours < 48 {
        format!("{hours} h")
    } else {
        format!("{} days", (hours + 12) / 24)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_clock_that_disagrees_with_the_others_is_named_even_if_it_is_this_hosts() {
        assert_eq!(problems([0, 86_400_000, 86_400_020]), ["the clock of a is about 24 h behind that of b"]);
        assert_eq!(problems([0, 5, 179_990]), ["the clock of c is about 3 min ahead of that of b"]);
        assert!(problems([0, -20_000, 30_000]).is_empty());
    }

    fn problems(offsets: [i128; 3]) -> Vec<String> {
        let names = ["a", "b", "c"].map(|name| name.parse().unwrap());
        clocks(&names.into_iter().zip(offsets).collect()).into_iter().map(|found| found.problem).collect()
    }
}
