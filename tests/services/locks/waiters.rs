//! Waiters whose members die or restart.

use mesh_tests::Process;
use mesh_tests::places::eventually;
use rustix::process::Signal;
use serde_json::json;

use super::locked;
use crate::trio::Trio;

/// No session expires during a test, so a lock that went to a dead waiter would stay there.
const LONG_TTL: [&str; 2] = ["--ttl", "1h"];

#[test]
fn a_lock_passes_over_a_waiter_whose_host_has_died() {
    let trio = Trio::new();
    let [alice, _bob, carol] = trio.found(&["--locks"]);
    let holder = Process::spawn("holder", &mut locked(&trio, 0, &LONG_TTL, "echo running; cat"));
    holder.line("its start", |line| line == "running");
    let doomed = Process::spawn("doomed", &mut locked(&trio, 2, &LONG_TTL, "true"));
    until_waiting(&trio, &["carol"]);
    let next = Process::spawn("next", &mut locked(&trio, 1, &LONG_TTL, "exit 8"));
    until_waiting(&trio, &["carol", "bob"]);

    // The member goes first, or it would take the dead caller out of the queue.
    assert!(carol.signal(Signal::KILL));
    alice.line("carol's end", |line| line.starts_with(r#"{"event":"left""#) && line.contains("carol"));
    assert!(doomed.signal(Signal::KILL));
    holder.close_stdin();
    assert_eq!((holder.exit_code(), next.exit_code()), (0, 8));
}

#[test]
fn a_waiter_keeps_its_place_through_each_restart_of_its_member() {
    let trio = Trio::new();
    let mut members = trio.found(&["--locks"]);
    let holder = Process::spawn("holder", &mut locked(&trio, 0, &LONG_TTL, "echo running; cat"));
    holder.line("its start", |line| line == "running");
    let first = Process::spawn("first", &mut locked(&trio, 2, &["--ttl", "1h", "--wait", "1h"], "touch first"));
    until_waiting(&trio, &["carol"]);
    let second = Process::spawn("second", &mut locked(&trio, 1, &LONG_TTL, "test -e first"));
    until_waiting(&trio, &["carol", "bob"]);

    for signal in [Signal::TERM, Signal::KILL] {
        assert!(members[2].signal(signal));
        eventually("carol has ended", || members[2].ended().is_some());
        // While the caller is suspended, the queue shows when its former session has gone.
        assert!(first.stop());
        members[2] = trio.start(2, &["--locks"]);
        until_waiting(&trio, &["bob"]);
        assert!(first.signal(Signal::CONT));
        until_waiting(&trio, &["carol", "bob"]);
    }
    holder.close_stdin();
    assert_eq!((first.exit_code(), second.exit_code()), (0, 0));
}

fn until_waiting(trio: &Trio, names: &[&str]) {
    eventually(&format!("{names:?} wait"), || trio.json(0, "locks")["locks"][0]["waiting"] == json!(names));
}
