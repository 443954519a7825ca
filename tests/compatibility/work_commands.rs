//! Listing and resuming runs, and limiting, resuming and revoking locks.

use std::fs;

use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use serde_json::{Value, json};

use crate::recording::assert_compatible;
use crate::routes::metrics;
use crate::solo::Solo;

#[test]
fn runs_handles_and_revocations_keep_their_fields_codes_and_metrics() {
    const REVOCATIONS: &str = r#"
        {"do":"locks"} {"do":"unlock","name":"mail"} {"do":"unlock","name":"free"} {"do":"locks"}
    "#;
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        let alice = solo.alice();
        let ask = |command: Value| solo.connect().ask(&command).unwrap();
        let mut runner = solo.connect();
        let won = runner.ask(&json!({"do": "once", "key": "backup"})).unwrap();
        recording.ask(alice, "running", json!({"do": "runs"}));
        runner.ask(&json!({"do": "finish", "code": 3})).unwrap();
        recording.ask(alice, "failed", json!({"do": "runs"}));
        recording.shape("resume an ended run", &ask(json!({"do": "resume", "key": "backup", "claim": won["claim"]})));

        let mut holder = solo.connect();
        let granted = holder.ask(&json!({"do": "lock", "name": "mail", "ttl_ms": 600_000})).unwrap();
        eventually("its age is known", || ask(json!({"do": "locks"}))["since"]["mail"].is_string());
        let resume = json!({"do": "resume", "handle": granted["handle"]});
        recording.shape("handle in use", &ask(resume.clone()));
        drop(holder);
        eventually("the lock is resumed", || ask(resume.clone())["fence"] == granted["fence"]);
        recording.ask_each(alice, "revocations", REVOCATIONS);
        eventually("the handle is stale", || ask(resume.clone())["code"] == "stale_handle");
        recording.shape("release", &ask(json!({"do": "release", "handle": granted["handle"]})));
        metrics(recording, &Visitor::owner(alice).get("/metrics").body);
    });
}

#[test]
fn shell_commands_for_runs_and_limited_locks_keep_their_exit_codes() {
    const COMMANDS: &str = "run --once a -- true,run --once b -- false,runs,runs --json,lock a --wait 1m -- true,\
                            lock taken --wait 0 -- true,lock taken --wait 100ms -- true,lock a --wait soon -- true,\
                            lock a --max-time 100ms -- sleep 600,lock a --stop-after 0.1 -- sh daemon,\
                            lock a --stop-after 0.1 --leave-running -- sh daemon,unlock taken,unlock free,unlock";
    /// Leaves a process behind, which ends when the test deletes this script.
    const DAEMON: &str = "while test -e daemon; do sleep 0.1; done >/dev/null 2>&1 &";
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        fs::write(solo.path("daemon"), DAEMON).unwrap();
        let mut holder = solo.connect();
        assert_eq!(holder.ask(&json!({"do": "lock", "name": "taken", "ttl_ms": 600_000})).unwrap()["held"], true);
        COMMANDS.split(',').for_each(|words| recording.outcome(words, &solo.run(words)));
    });
}
