//! Removing a voter or a spare needs a quorum.

use mesh_tests::Process;
use mesh_tests::places::eventually;
use rustix::process::Signal;
use serde_json::json;

use crate::observers::newcomer;
use crate::trio::{Trio, event, fails};

#[test]
fn a_leader_that_was_just_cut_off_removes_neither_a_voter_nor_a_spare() {
    let trio = Trio::new();
    let [_alice, bob, carol] = trio.found(&[]);
    let dave = Process::spawn("dave", &mut newcomer(&trio, "dave"));
    event(&dave, "ready");
    let others = [bob, carol, dave];
    assert!(others.iter().all(Process::stop));

    let in_shell = Process::spawn("remove", &mut trio.shell(0, &["remove", "bob"]));
    let in_json = trio.home.ask("alice", &json!({"do": "remove", "name": "dave"}));
    assert_eq!(in_json["code"], "no_quorum", "{in_json}");
    fails(&in_shell, 1, "this host may be the one that is cut off");
    assert!(!in_shell.stderr().concat().contains("takeover"));

    assert!(others.iter().all(|member| member.signal(Signal::CONT)));
    eventually("all four are together", || trio.status(0)["members"] == 4 && trio.status(0)["quorum"] == true);
    assert_eq!(trio.status(0)["barred"], json!([]));
    assert!(others.iter().all(Process::is_running));
}

#[test]
fn the_leader_can_be_removed_while_the_other_voters_are_a_quorum() {
    let trio = Trio::new();
    let [alice, _bob, _carol] = trio.found(&[]);
    for at in 0..3 {
        eventually("all three have met", || trio.status(at)["members"] == 3 && trio.status(at)["missing"] == json!([]));
    }
    trio.ask(2, &["remove", "alice"]).expect_success("the removal");
    fails(&alice, 7, "removed");
    trio.until_leads(1);
    assert_eq!(trio.status(1)["barred"][0]["name"], "alice");
}
