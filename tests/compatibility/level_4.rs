//! A group of the release is upgraded, and then raised to level 4.

use mesh_tests::places::eventually;
use mesh_tests::{Control, Process, ports, program};
use rustix::process::Signal;
use serde_json::json;

use crate::consul_client::Api;
use crate::each_level::until_level;
use crate::release::Release;
use crate::trio::{NAMES, Trio, stop};

#[test]
fn a_group_of_the_release_keeps_its_keys_and_locks_and_then_keeps_the_release_out() {
    let released = Release::latest().node();
    let apis = NAMES.map(|_| Api(ports::free()));
    let mut trio = Trio::found_with([released.as_path(); 3], |at| format!("--consul {}", apis[at].0));
    eventually("locks have begun", || NAMES.iter().all(|name| trio.ask(name, "status")["locks"]["begun"] == true));
    let session = apis[0].session(r#"{"TTL":"1h"}"#);
    assert_eq!(apis[0].json(&format!("PUT kv/leader?acquire={session}"), "held"), true);
    let is_advised = |trio: &Trio| trio.run("alice", "doctor").stdout.concat().contains("upgrade --to 4");

    trio.restart(0, program::node(), Signal::TERM);
    let mut holder = Control::connect(&trio.path("alice.sock")).unwrap();
    let held = holder.ask(&json!({"do": "lock", "name": "mail", "ttl_ms": 600_000})).unwrap();
    trio.restart(1, program::node(), Signal::TERM);
    let refused = trio.run("alice", "upgrade --to 4");
    assert!(refused.code == 1 && refused.stderr.concat().contains("upgrade or stop carol"), "{refused:?}");
    assert!(!is_advised(&trio));
    let password = trio.ask("alice", "say hunter2")["message"].take();
    let hidden = trio.run("alice", &format!("retract {}", password.as_str().unwrap())).stdout.concat();
    let remedy = "only hidden for now, because erasing needs level 4: upgrade carol from version 0.1.6; then run";
    assert!(hidden.contains(remedy), "{hidden}");
    trio.restart(2, program::node(), Signal::TERM);

    eventually("doctor advises the level, and finds no fault", || {
        is_advised(&trio) && trio.run("alice", "doctor").code == 0
    });
    assert_eq!(trio.run("alice", "upgrade").stdout, ["the group is at level 3"]);
    assert_eq!(trio.run("alice", "upgrade --to 4").stdout, ["the group is at level 4"]);
    until_level(&trio, 4);
    assert!(!is_advised(&trio));

    // A restart makes this member read its keys and locks from its disk.
    trio.restart(2, program::node(), Signal::KILL);
    NAMES.into_iter().for_each(|name| trio.claim_the_used_keys(name));
    assert_eq!(apis[2].json("GET kv/leader", "")[0]["Session"], session);
    assert_eq!(trio.ask("carol", "locks")["locks"][0]["fence"], held["fence"]);
    assert_eq!(holder.ask(&json!({"do": "release"})).unwrap()["confirmed"], true);

    stop(trio.voter(2), Signal::TERM);
    let going_back = Process::spawn("carol", &mut trio.worker("carol", &released, "--port 0 --data-dir carol"));
    assert_eq!(going_back.exit_code(), 6, "{:?}", going_back.stderr());
    let _newcomer = Process::spawn("dave", &mut trio.worker("dave", &released, "--port 0 --data-dir dave"));
    eventually("the group says why it keeps the newcomer out", || {
        trio.voter(0).stderr().concat().contains("this group's level needs 0.2.0")
    });
}

#[test]
fn a_founder_of_the_release_keeps_a_new_group_at_level_3() {
    let released = Release::latest().node();
    let trio = Trio::found([program::node(), program::node(), &released]);
    until_level(&trio, 3);
}
