//! A laptop that opens the group of the latest release.

use mesh_tests::places::eventually;
use mesh_tests::{Process, program};
use rustix::process::Signal;
use serde_json::json;

use crate::release::Release;
use crate::trio::{Trio, stop};

#[test]
fn a_released_leader_gives_a_laptop_no_seat_and_does_not_miss_its_locks() {
    let release = Release::latest();
    for locks in ["", "--locks"] {
        let trio = Trio::found_with([&*release.node(); 3], |_| locks.into());
        eventually("the group has its level", || trio.ask("alice", "status")["level"] == 3);
        let options = "open --headless --data-dir ana --secret-file secret --bind 127.0.0.1 --discover=false";
        let _ana =
            Process::spawn("ana", trio.member("ana", program::node(), options).args(["--leader", &trio.address(0)]));
        eventually("the laptop has the log", || {
            trio.ask("alice", "status")["confirmed"].as_u64() <= trio.ask("ana", "status")["confirmed"].as_u64()
        });

        let refusal = trio.ask("alice", "voters 5");
        assert!(refusal["message"].as_str().unwrap().contains("start 2 more"), "{refusal}");
        let diagnosis = trio.ask("alice", "doctor");
        let mut kinds = diagnosis["findings"].as_array().unwrap().iter().map(|finding| &finding["kind"]);
        // A busy machine has slow disks and links, whoever joins.
        let is_of_load = |kind: &str| ["slow_disk", "lossy_link"].contains(&kind);
        assert!(kinds.all(|kind| kind == "mixed_versions" || kind.as_str().is_some_and(is_of_load)), "{diagnosis}");
        // A voter that leaves would pass its seat to a spare.
        stop(trio.voter(2), Signal::TERM);
        eventually("the seat stays empty", || trio.ask("alice", "status")["missing"] == json!(["carol"]));
    }
}
