//! `folkmoot voters N`, as an operator uses it.

use mesh_tests::places::{eventually, eventually_within};
use mesh_tests::{Launch, Process, program};
use rustix::process::Signal;
use serde_json::json;

use crate::faults::RECOVERY;
use crate::trio::{Trio, event, fails};

fn start(trio: &Trio, at: usize, voters: &str) -> Process {
    let member = trio.start(at, &["--voters", voters]);
    event(&member, "ready");
    member
}

fn stop(member: Process) {
    member.close_stdin();
    assert_eq!(member.exit_code(), 0);
}

fn change(trio: &Trio, at: usize, count: usize) {
    let outcome = trio.ask(at, &["voters", &count.to_string()]);
    assert_eq!((outcome.code, &trio.status(at)["fixed_voters"]), (0, &json!(count)), "{:?}", outcome.stderr);
}

fn refuses(trio: &Trio, count: &str, why: &str) {
    let before = trio.status(0)["voter_names"].clone();
    let (outcome, after) = (trio.ask(0, &["voters", count]), trio.status(0));
    assert!(outcome.code != 0 && outcome.stderr.concat().contains(why), "{:?}, not {why}", outcome.stderr);
    assert!(after["voter_names"] == before && after["voter_goal"].is_null(), "{after}");
}

/// Returns alice's launch without any `--leader`.
fn alone(trio: &Trio) -> Launch {
    let launch = Launch::new("alice", &trio.group).port(trio.ports[0]).with("--priority", 3);
    launch.with("--data-dir", trio.path("alice").display()).with("--control", trio.path("alice.sock").display())
}

#[test]
fn one_voter_grows_to_three_that_outlive_it() {
    let trio = Trio::new();
    let alice = Process::spawn("alice", &mut alone(&trio).with("--voters", 1).json());
    trio.until_leads(0);
    refuses(&trio, "2", "1, 3, 5 or 7");
    refuses(&trio, "3", "start 2 more");
    let _spares = [1, 2].map(|at| start(&trio, at, "1"));
    refuses(&trio, "3", "alice would found a second group");

    stop(alice);
    let alice = start(&trio, 0, "1");
    trio.until_leads(0);
    change(&trio, 2, 3);
    change(&trio, 1, 3);
    drop(alice);
    trio.until_leads(1);
    eventually("alice is reported", || trio.ask(1, &["voters", "3"]).stdout.concat().contains("no vote from alice"));
    eventually("bob is told to update", || trio.json(1, "doctor").to_string().contains("outdated_voters"));

    std::fs::remove_dir_all(trio.path("alice")).unwrap();
    let _alice = start(&trio, 0, "3");
    trio.until_leads(0);
}

#[test]
fn a_voter_whose_disk_fails_is_never_taken_for_a_new_member() {
    let trio = Trio::new();
    let _members = trio.found(&[]);
    eventually("all can vote", || trio.status(0)["missing"] == json!([]));
    std::fs::rename(trio.path("bob"), trio.path("moved")).unwrap();
    eventually("bob's disk is reported", || {
        trio.ask(0, &["say", "tick"]);
        let status = trio.ask(0, &["status"]).stdout.concat();
        assert!(!status.contains("new data directory"), "{status}");
        status.contains("bob cannot write to disk")
    });
}

#[test]
fn the_log_reports_a_disk_that_fails_again_and_a_stop_that_loses_changes() {
    let trio = Trio::new();
    let alice = Process::spawn("alice", &mut trio.solo(&["--headless"]));
    trio.until_leads(0);
    let move_until = |from, to, text, count| {
        std::fs::rename(trio.path(from), trio.path(to)).unwrap();
        trio.ask(0, &["say", "tick"]);
        eventually(text, || alice.stderr().concat().matches(text).count() == count);
    };
    move_until("alice", "moved", "the disk takes nothing", 1);
    move_until("moved", "alice", "the disk works again", 1);
    move_until("alice", "moved", "the disk takes nothing", 2);
    assert!(alice.signal(Signal::TERM));
    fails(&alice, 0, "the latest changes are not on this disk");
}

#[test]
fn a_backup_without_a_quorum_is_written_but_fails() {
    let trio = Trio::new();
    let [_alice, others @ ..] = trio.found(&[]);
    eventually("a current member does not warn", || {
        let _ = std::fs::remove_file(trio.path("current.db"));
        trio.ask(0, &["backup", "current.db"]).stderr.is_empty()
    });
    assert!(others.iter().all(|member| member.signal(Signal::KILL)));
    eventually("the quorum is lost", || trio.status(0)["quorum"] == false);
    let backup = trio.ask(0, &["backup", "alone.db"]);
    assert!(backup.code == 1 && backup.stderr.concat().contains("may lack the latest"), "{backup:?}");
    assert!(trio.path("alone.db").exists());
}

#[test]
fn growth_waits_until_an_absent_founder_is_removed() {
    let trio = Trio::new();
    let alice = Process::spawn("alice", &mut alone(&trio).with("--voters", 1).json());
    trio.until_leads(0);
    let _spares = [1, 2].map(|at| start(&trio, at, "1"));
    let dave = Launch::new("dave", &trio.group).leader(format!("127.0.0.1:{}", trio.ports[1]));
    let dave =
        Process::spawn("dave", &mut dave.with("--data-dir", trio.path("dave").display()).with("--voters", 1).json());
    event(&dave, "ready");
    refuses(&trio, "3", "alice would found a second group");
    fails(&Process::spawn("remove", &mut trio.shell(1, &["remove", "alice"])), 1, "if it is the only voter, stop it");
    stop(alice);
    trio.until_leads(1);

    let refused = trio.ask(1, &["voters", "3"]);
    assert!(refused.code == 1 && refused.stderr.concat().contains("the founder alice is away"), "{refused:?}");
    eventually("alice is removed", || trio.ask(1, &["remove", "alice"]).code == 0);
    change(&trio, 1, 3);
}

#[test]
fn a_member_that_missed_a_change_returns_under_the_new_number() {
    let trio = Trio::new();
    let [alice, bob, carol] = trio.found(&[]);
    eventually("carol is at level 4", || trio.status(2)["level"] == 4);
    stop(carol);
    change(&trio, 1, 1);
    stop(start(&trio, 2, "1"));
    stop(bob);
    drop(alice);
    fails(&trio.start(0, &["--voters", "5"]), 6, "--voters 1, which");
    let _alice = start(&trio, 0, "1");
    trio.until_leads(0);
}

#[test]
fn a_group_without_fixed_voters_is_refused() {
    let trio = Trio::new();
    let _alice = Process::spawn("alice", &mut alone(&trio).json());
    trio.until_leads(0);
    refuses(&trio, "3", "only a group with --voters");
}

#[test]
fn doctor_names_an_outdated_secret_instead_of_offering_a_takeover() {
    let trio = Trio::new();
    for file in ["current", "outdated"] {
        let mut command = program::command(["secret", "new"]);
        assert_eq!(Process::spawn("secret", command.arg(trio.path(file))).exit_code(), 0);
    }
    let [alice, bob, carol] = trio.found(&["--secret-file", "current"]);
    // A confirmed claim shows that carol has the history.
    assert_eq!(Process::spawn("once", trio.shell(2, &["run", "--once", "key"]).args(["--", "true"])).exit_code(), 0);
    stop(carol);
    let _carol = trio.start(2, &["--voters", "3", "--secret-file", "outdated"]);
    let advice = || {
        let said = trio.ask(2, &["doctor"]).stdout.join(" ");
        ["no quorum", "another secret", "folkmoot takeover"].map(|words| said.contains(words))
    };
    eventually("doctor names the secret", || advice() == [true, true, false]);
    stop(alice);
    stop(bob);
    eventually("doctor offers a takeover once the others are gone", || advice() == [true, false, true]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_member_that_lacks_the_promoted_secret_is_not_told_to_open_its_port() {
    let trio = Trio::new();
    let secret = |verb: &str| {
        let mut command = program::command(["secret", verb]);
        assert_eq!(Process::spawn("secret", command.arg(trio.path("current"))).exit_code(), 0);
    };
    secret("new");
    std::fs::copy(trio.path("current"), trio.path("outdated")).unwrap();
    secret("add");
    secret("promote");
    let files = ["current", "current", "outdated"];
    let _members = [0, 1, 2].map(|at| trio.start(at, &["--voters", "3", "--secret-file", files[at]]));
    for at in [2, 0] {
        eventually_within(RECOVERY, "doctor names the secret", || {
            let said = trio.ask(at, &["doctor"]).stdout.concat();
            said.contains("dial carol") && said.contains("secret file") && !said.contains("TCP port")
        });
    }
}
