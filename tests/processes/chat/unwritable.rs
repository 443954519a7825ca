//! Nothing passes for stored while the disks take no writes.

#![cfg(test)]

use std::fs;
use std::process::Command;

use mesh_tests::http::{Hook, Visitor, exchange};
use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, Outcome, Process, doctor, ports, program};
use serde_json::{Value, json};

use super::hosting::host_launch;

#[test]
fn a_change_that_no_disk_takes_fails_but_holds_and_is_stored_after_the_repair() {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(host_launch(&mesh, "alice")).ready();
    mesh.output("alice", &["person", "add", "eli"]);
    mesh.output("alice", &["person", "add", "gus"]);
    mesh.output("alice", &["hook", "new", "monitor"]);
    let alice = mesh.peer("alice");
    let typo = alice.say("tpyo");
    let dora = Visitor::owner(alice).user("dora");
    mesh.output("alice", &["backup", "whole.db"]);

    let lock = mesh.path("alice").join("lock");
    fs::rename(&lock, mesh.path("moved")).unwrap();
    for change in [&["person", "remove", "eli"][..], &["hook", "revoke", "monitor"], &["retract", &typo]] {
        assert_fails(&mesh.run("alice", change), "a restart would undo it");
    }
    assert_fails(&mesh.run("alice", &["person", "add", "fay"]), "nothing was done");
    assert_fails(&mesh.run("alice", &["backup", "stale.db"]), "lacks the latest changes");
    assert_fails(&mesh.run("alice", &["msg", "--keep", "gus", "call me"]), "a restart can lose it");
    assert_eq!(dora.act(r#"{"do":"leave"}"#)["code"], "disk_failed");
    assert_eq!(alice.ask(json!({"do": "hook"}))["hooks"], json!([]));

    fs::rename(mesh.path("moved"), &lock).unwrap();
    eventually("the disk works", || mesh.run("alice", &["topic", "repaired"]).code == 0);
    mesh.peer("alice").kill();
    assert_eq!(mesh.join("alice").ask(json!({"do": "hook"}))["hooks"], json!([]));
}

#[test]
fn say_fails_on_a_failed_disk_but_its_message_is_shown_and_stored_after_the_repair() {
    let mut mesh = Cluster::durable(&["alice"]);
    mesh.output("alice", &["say", "stored"]);
    let lock = mesh.path("alice").join("lock");
    fs::rename(&lock, mesh.path("moved")).unwrap();
    assert_fails(&mesh.run("alice", &["say", "unstored"]), "shown, but not stored, because no disk");
    assert!(mesh.run("alice", &["say", "--json", "too"]).stdout.concat().contains(r#""code":"not_stored""#));
    mesh.peer("alice").hears("unstored");
    // A program's stream and its connection keep their pace.
    mesh.peer("alice").say("streamed");
    assert_eq!(mesh.home().ask("alice", &json!({"do": "say", "text": "asked"}))["event"], "reply");

    fs::rename(mesh.path("moved"), &lock).unwrap();
    mesh.peer("alice").wait("the repair", |event| event.is("disk") && event["fit"] == true);
    mesh.output("alice", &["say", "last"]);
    mesh.peer("alice").kill();
    let alice = mesh.join("alice");
    place_of(alice, &alice.say("back"));
    let texts: Vec<_> = history(alice).iter().map(|entry| entry["text"].clone()).collect();
    assert_eq!(texts, ["stored", "unstored", "too", "streamed", "asked", "last", "back"]);
}

#[test]
fn say_and_hooks_rely_on_the_disk_of_a_peer_but_not_on_its_memory() {
    let mut mesh = Cluster::durable(&[]);
    for name in ["alice", "bob"] {
        mesh.start(host_launch(&mesh, name)).ready();
    }
    until_voters(&mesh, 2);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "prom");

    fs::remove_file(mesh.path("alice").join("lock")).unwrap();
    mesh.output("alice", &["say", "on the disk of bob"]);
    assert_eq!(hook.post(alice, "one disk has failed").status, 200);

    fs::remove_file(mesh.path("bob").join("lock")).unwrap();
    for member in ["alice", "bob"] {
        assert_fails(&mesh.run(member, &["say", "nowhere"]), "shown, but not stored, because no disk");
        let answer = hook.post(mesh.peer(member), "both disks have failed");
        assert!(answer.status == 503 && answer.body.contains("shown, but not stored"), "{}", answer.body);
    }
    mesh.say_to_all("alice", "end");
    mesh.say_to_all("bob", "over");
    assert_eq!(alice.times_heard("both disks have failed"), 1);
}

#[test]
fn a_member_without_a_disk_does_not_succeed_while_the_only_disk_has_failed() {
    let mut mesh = Cluster::durable(&["alice"]);
    mesh.start(mesh.diskless("bob")).ready();
    mesh.output("bob", &["say", "stored"]);
    fs::remove_file(mesh.path("alice").join("lock")).unwrap();
    eventually("bob knows of the failure", || mesh.run("bob", &["topic", "probe"]).code == 1);
    assert_fails(&mesh.run("bob", &["say", "unstored"]), "shown, but not stored, because no disk");
}

#[test]
fn a_member_with_a_failed_disk_relies_on_the_others_for_a_change_but_fails_its_backup() {
    let mesh = Cluster::durable(&["alice", "bob", "carol"]);
    let carol = mesh.peer("carol");
    place_of(carol, &carol.say("stored"));
    mesh.output("carol", &["backup", "whole.db"]);

    fs::remove_file(mesh.path("carol").join("lock")).unwrap();
    mesh.output("carol", &["topic", "one disk has failed"]);
    place_of(carol, &carol.say("not on this disk"));
    let backup = mesh.run("carol", &["backup", "stale.db", "--json"]);
    assert_fails(&backup, "lacks the latest changes");
    assert!(backup.stdout.concat().contains(r#""stale":true"#), "{backup:?}");
    assert!(mesh.path("stale.db").exists());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_doctor_reports_a_nearly_full_disk_before_a_write_fails() {
    if !can_mount() {
        return testkit::skip("a mount namespace needs root");
    }
    let mesh = Cluster::durable(&[]);
    let (_alice, filler) = start_on_a_small_disk(&mesh, "");

    fs::write(&filler, vec![0; 16 << 20]).unwrap();
    let report = mesh.run("alice", &["doctor"]);
    assert!(report.code == 1 && report.stdout.concat().contains("free on the disk"), "{report:?}");
    fs::remove_file(&filler).unwrap();
    assert!(doctor::passes(&mesh.run("alice", &["doctor"])));

    let status: Value = serde_json::from_str(&mesh.output("alice", &["status", "--json"])).unwrap();
    let mut command = mesh.home().node("--name bob --port 0 --json --control bob.sock --leader".split(' '));
    let _bob = Process::spawn("bob", command.arg(status["address"].as_str().unwrap()));
    (0..100).for_each(|number| fs::write(format!("{filler}{number}"), "").unwrap());
    fs::write(&filler, vec![0; 16 << 20]).unwrap();
    eventually("another host knows of the bytes and the inodes", || {
        let report = mesh.run("bob", &["doctor"]).stdout.concat();
        report.matches("on alice: alice has only").count() == 2 && report.contains("inodes")
    });
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_metrics_show_a_full_disk_before_a_write_fails() {
    if !can_mount() {
        return testkit::skip("a mount namespace needs root");
    }
    let mesh = Cluster::durable(&[]);
    let page = ports::free();
    let (_alice, filler) = start_on_a_small_disk(&mesh, &format!("--web {page}"));
    let used_ratio = || {
        let metrics = exchange(page, b"GET /metrics HTTP/1.0\r\n\r\n").body;
        let is_of_disk =
            |line: &&str| line.starts_with("folkmoot_limit_used_ratio") && line.contains(r#"limit="disk""#);
        let (_, value) = metrics.lines().find(is_of_disk).expect("the metric is there").rsplit_once(' ').unwrap();
        value.parse::<f64>().unwrap()
    };
    assert!(used_ratio() < 0.1);
    fs::write(&filler, vec![0; 34 << 20]).unwrap();
    assert!((0.85..0.95).contains(&used_ratio()));
}

fn can_mount() -> bool {
    Command::new("unshare").args(["--mount", "true"]).output().is_ok_and(|output| output.status.success())
}

/// Starts alice on a disk of 40 MiB. Also returns the path of a file by which a test can fill that disk.
fn start_on_a_small_disk(mesh: &Cluster, options: &str) -> (Process, String) {
    let script = format!(
        "mkdir disk; mount -t tmpfs -o size=40m,nr_inodes=200 none disk; echo $$
        exec $0 --name alice --port 0 --json --data-dir disk/data --control alice.sock {options}"
    );
    let mut unshare = mesh.home().command("unshare");
    unshare.args(["--mount", "sh", "-ec", &script]).arg(program::node());
    let alice = Process::spawn("alice", &mut unshare);
    let filler = format!("/proc/{}/cwd/disk/filler", alice.line("with its process id", |_| true));
    eventually("it is healthy", || doctor::passes(&mesh.run("alice", &["doctor"])));
    (alice, filler)
}

fn assert_fails(outcome: &Outcome, reason: &str) {
    assert!(outcome.code == 1 && outcome.stderr.concat().contains(reason), "{outcome:?}");
}
