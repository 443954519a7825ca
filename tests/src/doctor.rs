//! Reading the text of `folkmoot doctor` on a machine that may be overloaded.
//!
//! Members that often wait for a processor answer their pings late. `doctor` then rightly reports that their links
//! delay packets, and fails. No test has caused that finding, so a test that expects no fault must overlook it, and
//! only it.

use crate::launch::Outcome;

/// Returns true if `doctor` has found nothing, or only delayed links.
pub fn finds_nothing(report: &Outcome) -> bool {
    // The harness shows this only if the test fails.
    println!("{report:?}");
    let is_remedy = |line: &&String| line.starts_with("  remedy: ");
    let mut problems = report.stdout.iter().filter(|line| !is_remedy(line));
    let is_healthy = report.code == 0 && report.stdout.concat().starts_with("no findings: the group looks healthy");
    is_healthy || (finds_delays(report) && problems.all(|line| is_delay(line)))
}

/// Returns true if `doctor` has succeeded, or has found only delayed links.
pub fn passes(report: &Outcome) -> bool {
    report.code == 0 || finds_nothing(report)
}

/// Returns true if `doctor` has printed this text, and has succeeded unless a delayed link made it fail.
pub fn advises(report: &Outcome, text: &str) -> bool {
    report.stdout.concat().contains(text) && (report.code == 0 || finds_delays(report))
}

fn finds_delays(report: &Outcome) -> bool {
    report.stdout.iter().any(|line| is_delay(line))
}

fn is_delay(problem: &str) -> bool {
    problem.ends_with(" loses or delays packets")
}
