//! A group remembers its once-keys, however many the other jobs have.

use std::thread;

use mesh_tests::{Outcome, Process};
use serde_json::{Value, json};

use crate::trio::Trio;

#[test]
fn minutely_keys_neither_starve_a_nightly_job_nor_make_the_group_forget_a_key() {
    let trio = Trio::new();
    let _alice = Process::spawn("alice", &mut trio.solo(&["--headless"]));
    let run =
        |key| Outcome::of(key, trio.shell(0, &["run", "--wait", "30s", "--once", key]).args(["--", "echo", "ran"]));
    for key in ["poll-0-0", "poll-0-1", "backup-2027-01-03", "backup-2027-01-04"] {
        assert_eq!(run(key).stdout, ["ran"]);
    }

    // These are more keys than the group has room for with all their details.
    thread::scope(|scope| {
        for customer in 1..=17 {
            let mut cron = trio.connect(0);
            scope.spawn(move || {
                for minute in 0..90 {
                    let key = format!("poll-{customer}-{minute}");
                    let reply = cron.ask(&json!({"do": "once", "key": key, "wait_ms": 30_000})).unwrap();
                    assert_eq!(reply["won"], true, "{key}: {reply}");
                    cron.ask(&json!({"do": "finish", "code": 0})).unwrap();
                }
            });
        }
    });

    assert_eq!(run("backup-2027-01-05").stdout, ["ran"]);
    for (key, runner) in [("backup-2027-01-04", "alice"), ("poll-0-1", "somebody")] {
        let again = run(key);
        assert!(again.code == 0 && again.stdout.is_empty(), "{again:?}");
        let why = again.stderr.concat();
        assert!(why.contains(&format!("{runner} began it at")) && why.contains("ended with 0"), "{why}");
        let listed: Value = serde_json::from_str(&trio.ask(0, &["runs", key, "--json"]).stdout[0]).unwrap();
        let run = &listed["runs"][0];
        assert!(run["key"] == key && run["code"] == 0 && run["duration_ms"].is_u64(), "{listed}");
    }
}
