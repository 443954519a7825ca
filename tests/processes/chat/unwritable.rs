//! Nothing passes for stored while the disks take no writes.

#![cfg(test)]

use std::fs;
use std::process::Command;
use std::sync::Arc;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Outcome, Process, program};
use serde_json::{Value, json};

use super::Crew;

#[test]
fn a_change_that_no_disk_takes_fails_but_holds_and_is_stored_after_the_repair() {
    let mut crew = Crew::of(&[]);
    crew.mesh.start(crew.host("alice")).ready();
    crew.output("alice", &["person", "add", "eli"]);
    crew.output("alice", &["person", "add", "gus"]);
    crew.output("alice", &["hook", "new", "monitor"]);
    let alice = crew.mesh.peer("alice");
    let typo = alice.say("tpyo");
    let dora = Visitor::owner(alice).user("dora");
    crew.output("alice", &["backup", "whole.db"]);

    let lock = crew.path("alice").join("lock");
    fs::rename(&lock, crew.path("moved")).unwrap();
    for change in [&["person", "remove", "eli"][..], &["hook", "revoke", "monitor"], &["retract", &typo]] {
        assert_fails(&crew.run("alice", change), "a restart would undo it");
    }
    assert_fails(&crew.run("alice", &["person", "add", "fay"]), "nothing was done");
    assert_fails(&crew.run("alice", &["backup", "stale.db"]), "lacks the latest changes");
    assert_fails(&crew.run("alice", &["msg", "--keep", "gus", "call me"]), "a restart can lose it");
    assert_eq!(dora.act(r#"{"do":"leave"}"#)["code"], "disk_failed");
    assert_eq!(alice.ask(json!({"do": "hook"}))["hooks"], json!([]));

    fs::rename(crew.path("moved"), &lock).unwrap();
    eventually("the disk works", || crew.run("alice", &["topic", "repaired"]).code == 0);
    crew.mesh.peer("alice").kill();
    assert_eq!(crew.start("alice").ask(json!({"do": "hook"}))["hooks"], json!([]));
}

#[test]
fn a_member_with_a_failed_disk_relies_on_the_others_for_a_change_but_fails_its_backup() {
    let crew = Crew::of(&["alice", "bob", "carol"]);
    let carol = crew.mesh.peer("carol");
    place_of(carol, &carol.say("stored"));
    crew.output("carol", &["backup", "whole.db"]);

    fs::remove_file(crew.path("carol").join("lock")).unwrap();
    crew.output("carol", &["topic", "one disk has failed"]);
    place_of(carol, &carol.say("not on this disk"));
    let backup = crew.run("carol", &["backup", "stale.db", "--json"]);
    assert_fails(&backup, "lacks the latest changes");
    assert!(backup.stdout.concat().contains(r#""stale":true"#), "{backup:?}");
    assert!(crew.path("stale.db").exists());
}

#[test]
fn the_doctor_reports_a_nearly_full_disk_before_a_write_fails() {
    if !Command::new("unshare").args(["--mount", "true"]).output().is_ok_and(|output| output.status.success()) {
        return testkit::skip("a mount namespace needs root");
    }
    let crew = Crew::of(&[]);
    let script = "mkdir disk; mount -t tmpfs -o size=40m,nr_inodes=200 none disk; echo $$
        exec $0 --name alice --port 0 --json --data-dir disk/data --control alice.sock";
    let mut unshare = program::clean("unshare");
    unshare.args(["--mount", "sh", "-ec", script]).arg(program::node()).current_dir(&crew.home);
    let alice = Process::start("alice", &mut unshare, Arc::default(), |_| ());
    let filler = format!("/proc/{}/cwd/disk/filler", alice.line("with its process id", |_| true));
    eventually("it is healthy", || crew.run("alice", &["doctor"]).code == 0);

    fs::write(&filler, vec![0; 16 << 20]).unwrap();
    let report = crew.run("alice", &["doctor"]);
    assert!(report.code == 1 && report.stdout.concat().contains("free on the disk"), "{report:?}");
    fs::remove_file(&filler).unwrap();
    assert_eq!(crew.run("alice", &["doctor"]).code, 0);

    let status: Value = serde_json::from_str(&crew.output("alice", &["status", "--json"])).unwrap();
    let mut command = program::clean(program::node());
    command.args("--name bob --port 0 --json --control bob.sock --leader".split(' ')).current_dir(&crew.home);
    let _bob = Process::start("bob", command.arg(status["address"].as_str().unwrap()), Arc::default(), |_| ());
    (0..100).for_each(|number| fs::write(format!("{filler}{number}"), "").unwrap());
    fs::write(&filler, vec![0; 16 << 20]).unwrap();
    eventually("another host knows of the bytes and the inodes", || {
        let report = crew.run("bob", &["doctor"]).stdout.concat();
        report.matches("on alice: alice has only").count() == 2 && report.contains("inodes")
    });
}

fn assert_fails(outcome: &Outcome, reason: &str) {
    assert!(outcome.code == 1 && outcome.stderr.concat().contains(reason), "{outcome:?}");
}
