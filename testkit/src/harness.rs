//! What the standard test harness lacks: visible skips, timings for the benchmark, and isolation.

use std::fmt::Display;
use std::io::{self, Write as _};
use std::process::Command;
use std::time::Duration;
use std::{env, thread};

/// Reports that the running test cannot run on this machine. The caller then returns.
///
/// # Panics
///
/// If `MESH_REQUIRE_TOOLS=1` forbids skipping, as it does in CI.
pub fn skip(reason: impl Display) {
    assert!(!is_on("MESH_REQUIRE_TOOLS"), "{reason}");
    report(&format!("SKIPPED: {}: {reason}", test_name()));
}

/// Reports a timing beside its goal under `scripts/bench --scenarios`, which runs optimised tests one at a time.
///
/// An ordinary test run may share the machine with anything, so it ignores timings.
///
/// # Panics
///
/// If the benchmark is running and the goal is missed.
pub fn timing(what: &str, took: Duration, goal: Duration) {
    if is_on("MESH_TIMINGS") {
        report(&format!("{what}: {took:.1?} (goal: under {goal:?})"));
        assert!(took < goal, "{what} took {took:?}");
    }
}

/// Runs the body of a test in a process of its own, for tests that observe the whole process.
///
/// # Panics
///
/// If the test fails there.
pub fn isolated(test: impl FnOnce()) {
    const INSIDE: &str = "MESH_ISOLATED";
    if is_on(INSIDE) {
        return test();
    }
    let mut command = Command::new(env::current_exe().expect("the test binary has a path"));
    let output = command.args(["--exact", &test_name()]).env(INSIDE, "1").output().expect("the test binary starts");
    let printed = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && printed.contains(" 1 passed"), "{printed}");
}

pub(crate) fn is_on(variable: &str) -> bool {
    env::var_os(variable).is_some_and(|value| value == "1")
}

fn test_name() -> String {
    thread::current().name().unwrap_or("a test").to_owned()
}

/// Writes to the real stderr, because the harness hides what a passing test prints with `eprintln!`.
fn report(line: &str) {
    let _ = io::stderr().write_all(format!("{line}\n").as_bytes());
}
