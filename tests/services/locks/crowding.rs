//! One user of a shared limit does not starve the others.

use mesh_tests::Process;
use mesh_tests::places::eventually;
use serde_json::json;

use super::http::{HOST, receive};
use super::{locked, solo};
use crate::trio::Trio;

#[test]
fn a_burst_of_waiters_behind_a_hung_lock_blocks_no_other_work() {
    let trio = Trio::new();
    let _alice = solo(&trio, &[]);
    let request = json!({ "do": "lock", "name": "dump", "ttl_ms": 600_000 });
    let mut callers = Vec::new();
    for _ in 0..4 {
        let mut burst: Vec<_> = (0..64).map(|_| trio.connect(0)).collect();
        burst.iter_mut().for_each(|caller| caller.send(&request).unwrap());
        callers.extend(burst);
    }
    eventually("all are in the queue", || trio.status(0)["locks"]["waiting"] == 255);
    assert_eq!(trio.connect(0).ask(&request).unwrap()["code"], "busy");
    assert_eq!(Process::spawn("lock", &mut locked(&trio, 0, &[], "exit 5")).exit_code(), 5);
    assert_eq!(
        Process::spawn("once", trio.shell(0, &["run", "--once", "k"]).args(["--", "sh", "-c", "exit 6"])).exit_code(),
        6
    );
    let findings = trio.json(0, "doctor").to_string();
    assert!(findings.contains("256 for the lock `dump`") && findings.contains("which alice holds"), "{findings}");
}

#[test]
fn the_holder_of_a_key_can_watch_it_however_many_other_reads_are_blocked() {
    let trio = Trio::new();
    let (_alice, api) = solo(&trio, &[]);
    let session = api.session(r#"{"TTL":"1h"}"#);
    assert_eq!(api.json(&format!("PUT kv/lock?acquire={session}"), ""), true);
    let index = api.call("GET kv/lock", "").index;
    let others: Vec<_> = (0..385).map(|key| api.begin(&format!("GET kv/{key}?index={index}"), HOST, "")).collect();
    others.iter().for_each(|watch| watch.set_nonblocking(true).unwrap());
    eventually("the reserve is used up", || others.iter().any(|watch| watch.peek(&mut [0]).is_ok()));
    let watch = |key| receive(api.begin(&format!("GET kv/{key}?index={index}&wait=100ms"), HOST, "")).unwrap().status;
    assert_eq!(["lock", "other"].map(watch), [200, 503]);
}
