//! Holders whose member restarts, and `folkmoot unlock`.

use std::fs::File;

use mesh_tests::Process;
use mesh_tests::places::eventually;
use rustix::process::Signal;
use serde_json::json;

use super::{locked, solo};
use crate::preload::SLOW_DISK;
use crate::trio::{Trio, fails};

#[test]
fn a_command_outlasts_its_ttl_after_each_restart_of_its_member() {
    let trio = Trio::new();
    let mut members = trio.found(&["--locks"]);
    let script = "echo $FOLKMOOT_FENCE; read line; sleep 9; exit 3";
    let holder = Process::spawn("holder", &mut locked(&trio, 0, &["--ttl", "8"], script));
    let token = holder.line("its token", |line| line.len() == 96);
    for signal in [Signal::TERM, Signal::KILL] {
        members[0].signal(signal);
        members[0].exit_code();
        members[0] = trio.start(0, &["--locks"]);
        eventually("it is held as before", || trio.json(0, "locks")["locks"][0]["fence"] == token);
    }
    holder.write(b"\n");
    assert_eq!((holder.exit_code(), holder.stderr()), (3, vec![]));
    assert_eq!(trio.json(1, "locks")["locks"], json!([]));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_holder_outlasts_a_restart_on_a_disk_that_makes_ten_syncs_in_its_ttl() {
    let trio = Trio::new();
    let [_alice, _bob, carol] = trio.found(&["--locks"]);
    let holder =
        Process::spawn("holder", &mut locked(&trio, 2, &["--ttl", "12"], "echo running; read line; sleep 13; exit 3"));
    holder.line("its start", |line| line == "running");
    carol.signal(Signal::TERM);
    carol.exit_code();
    holder.write(b"\n");
    File::create(trio.path("sync")).unwrap().set_len(1_200).unwrap();
    let mut command = trio.command(2, &["--json", "--locks"]);
    let _carol = Process::spawn("carol", command.env("LD_PRELOAD", &*SLOW_DISK).env("SYNC_TIME", "sync"));
    assert_eq!(holder.exit_code(), 3);
}

#[test]
fn a_command_that_ends_while_its_member_is_away_frees_the_lock() {
    let trio = Trio::new();
    let (alice, _) = solo(&trio, &[]);
    let holder = Process::spawn("holder", &mut locked(&trio, 0, &["--ttl", "1h"], "echo running; cat; echo ends"));
    holder.line("its start", |line| line == "running");
    alice.signal(Signal::TERM);
    alice.exit_code();
    holder.close_stdin();
    holder.line("its end", |line| line == "ends");
    let _alice = solo(&trio, &[]);
    assert_eq!((holder.exit_code(), &trio.json(0, "locks")["locks"]), (0, &json!([])));
}

#[test]
fn a_wait_covers_a_member_that_has_yet_to_start() {
    let trio = Trio::new();
    let waiter = Process::spawn("waiter", &mut locked(&trio, 0, &["--wait", "10m"], "exit 9"));
    fails(&Process::spawn("impatient", &mut locked(&trio, 0, &["--wait", "1"], "exit 9")), 4, "no member listens");
    let _alice = solo(&trio, &[]);
    assert_eq!(waiter.exit_code(), 9);
}

#[test]
fn a_handle_serves_one_connection_at_its_own_member_until_the_release() {
    let trio = Trio::new();
    let _members = trio.found(&["--locks"]);
    let mut first = trio.connect(1);
    let grant = first.ask(&json!({ "do": "lock", "name": "a", "ttl_ms": 600_000 })).unwrap();
    let [resume, release] = ["resume", "release"].map(|verb| json!({ "do": verb, "handle": grant["handle"] }));
    assert!(!trio.json(1, "locks").to_string().contains(grant["handle"].as_str().unwrap()));
    assert_eq!(trio.connect(1).ask(&resume).unwrap()["code"], "busy");
    assert_eq!(trio.connect(2).ask(&resume).unwrap()["code"], "stale_handle");
    assert_eq!(trio.connect(1).ask(&release).unwrap()["confirmed"], false);
    assert_eq!(trio.connect(2).ask(&release).unwrap()["confirmed"], false);
    drop(first);
    eventually("it is resumed", || trio.connect(1).ask(&resume).unwrap()["fence"] == grant["fence"]);
    eventually("it is released", || trio.connect(1).ask(&release).unwrap()["confirmed"] == true);

    let mut next = trio.connect(1);
    let token = next.ask(&json!({ "do": "lock", "name": "a", "ttl_ms": 600_000 })).unwrap()["fence"].take();
    assert_eq!(trio.connect(1).ask(&resume).unwrap()["code"], "stale_handle");
    assert_eq!(trio.connect(1).ask(&json!({ "do": "resume", "handle": "x" })).unwrap()["code"], "bad_command");
    trio.connect(1).ask(&release).unwrap();
    assert_eq!(trio.json(2, "locks")["locks"][0]["fence"], token);
}

#[test]
fn unlock_stops_a_hung_command_and_the_next_one_runs() {
    let trio = Trio::new();
    let _members = trio.found(&["--locks"]);
    let script = "trap 'sleep 0.3; touch stopped; exit' TERM; echo running; sleep 600 & wait";
    let holder = Process::spawn("holder", &mut locked(&trio, 1, &["--ttl", "10m"], script));
    holder.line("its start", |line| line == "running");
    let next = Process::spawn("next", &mut locked(&trio, 0, &[], "test -e stopped"));
    fails(&Process::spawn("unlock", &mut trio.shell(2, &["unlock", "b"])), 1, "nobody holds a lock of that name");
    let told = trio.ask(2, &["unlock", "a"]).stdout.concat();
    assert!(told.contains("bob's hold") && told.contains("at most 10 min 15 s"), "{told}");
    fails(&holder, 76, "was revoked");
    assert_eq!(next.exit_code(), 0);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_holder_whose_observer_is_replaced_is_not_told_of_a_revocation() {
    let trio = Trio::new();
    let port = trio.ports[0];
    let start = |name: &str, options: &str| {
        let options = format!("--headless --locks --group {} --name {name} --data-dir {name} {options}", trio.group);
        Process::spawn(name, &mut trio.home.node(options.split(' ')))
    };
    let observer = |name| start(name, &format!("--observer --control bob.sock --port 0 --leader 127.0.0.1:{port}"));
    let _alice = start("alice", &format!("--voters 1 --control alice.sock --port {port}"));
    trio.until_leads(0);
    let bob = observer("bob");
    eventually("bob has locks", || trio.json(1, "locks")["locks"] == json!([]));
    let holder = Process::spawn("holder", &mut locked(&trio, 1, &["--ttl", "1h"], "echo running; cat"));
    holder.line("its start", |line| line == "running");
    assert!(bob.signal(Signal::TERM) && bob.exit_code() == 0);
    let _blank = observer("blank");
    // It tries for 15 s to release the lock, which only bob could do.
    assert_eq!(holder.exit_code(), 76);
    fails(&holder, 76, "its member could not resume it");
}

#[test]
fn the_default_ttl_covers_the_pauses_that_a_group_sits_out() {
    let trio = Trio::new();
    let _alice = solo(&trio, &["--timeout", "20s"]);
    let holder = Process::spawn("holder", &mut locked(&trio, 0, &["--stop-after", "0"], "echo running; cat"));
    holder.line("its start", |line| line == "running");
    assert_eq!(trio.connect(0).ask(&json!({ "do": "unlock", "name": "a" })).unwrap()["wait_ms"], 61_200);
}
