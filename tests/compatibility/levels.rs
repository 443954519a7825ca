//! A group stays at level 1, where 0.1.1 can take part, until `folkmoot upgrade` raises it for good.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::time::{Duration, Instant};

use mesh_tests::places::{eventually, eventually_within};
use mesh_tests::{Cluster, Launch, Outcome, PATIENCE, Process, program};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::release::V0_1_1;
use crate::trio::{NAMES, Trio, stop};

/// The options of a member that has a data directory but no seat.
const SPARE: &str = "--data-dir dave --port 0";

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_rolled_group_is_raised_while_its_job_runs_and_then_refuses_the_release() {
    let released = V0_1_1.node();
    let mut trio = Trio::found([&released; 3]);
    roll(&mut trio);
    refuse_the_upgrade_while_a_voter_is_absent(&mut trio);

    let spare = Process::spawn("dave", &mut trio.worker("dave", &released, SPARE));
    until_it_follows_alice(&trio, "dave");
    trio.claim_the_used_keys("dave");
    assert_not_upgradable(&trio, "alice", "upgrade or stop dave");
    stop(&spare, Signal::TERM);

    let starts = trio.starts();
    raise(&mut trio);
    refuse_a_released_newcomer(&trio);
    refuse_the_spare_until_it_is_upgraded(&mut trio);
    admit_current_newcomers(&mut trio);
    trio.until_the_job_runs_at("alice");
    assert_eq!(trio.starts(), starts, "the job was interrupted");
    keep_the_level_on_disk(&trio);
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_group_that_both_versions_found_stays_at_level_1_and_can_go_back() {
    let (current, released) = (program::node(), V0_1_1.node());
    let mut trio = Trio::found([current, &released, current]);
    trio.restart(1, current, Signal::TERM);
    NAMES.iter().for_each(|name| assert_eq!(trio.ask(name, "status")["level"], 1, "at {name}"));
    (0..3).rev().for_each(|at| stop(trio.voter(at), Signal::TERM));
    trio.start_all([&released; 3]);
    trio.claim_the_used_keys("alice");
}

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_current_member_displaces_the_job_of_the_release_only_if_it_has_the_job_too() {
    /// Far longer than a member with a higher priority waits before it asks for the lead.
    const WATCH: Duration = Duration::from_secs(4);
    let mut trio = Trio::found([&V0_1_1.node(); 3]);
    let (starts, options) = (trio.starts(), format!("{SPARE} --priority 9"));
    let joining = format!("{options} --voters 3 --secret-file secret --leader {}", trio.address(0));
    let idle = Process::spawn("dave", &mut trio.member("dave", program::node(), &joining));
    until_it_follows_alice(&trio, "dave");
    trio.claim_a_key(&["dave", "alice"]);
    let began = Instant::now();
    eventually("the watch ends", || {
        assert_eq!(trio.ask("dave", "leader")["name"], "alice");
        began.elapsed() > WATCH
    });
    assert_work_is_unknown(&trio, "dave");
    trio.until_the_job_runs_at("alice");
    assert_eq!(trio.starts(), starts, "the job was interrupted");

    stop(&idle, Signal::TERM);
    let _worker = Process::spawn("dave", &mut trio.worker("dave", program::node(), &options));
    trio.until_the_job_runs_at("dave");
    trio.claim_the_used_keys("dave");
}

/// While the release looks for founders it reports no failed dial, so only the current member can say what is wrong.
#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn a_blank_voter_of_the_release_waits_in_vain_and_a_new_group_says_why() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let voter = |launch: Launch, folder: &str| {
        launch.with("--voters", 1).with("--data-dir", home.path().join(folder).display())
    };
    mesh.start(voter(mesh.launch("alice"), "alice")).ready();
    eventually("the group is at level 3", || mesh.peer("alice").ask(json!({"do": "status"}))["level"] == 3);
    let bob = mesh.start(voter(mesh.through_first("bob"), "bob").using(&V0_1_1.node()));
    bob.process().complaint("that it waits", |line| line.contains("to found the group"));
    until_it_warns_of_the_release(mesh.peer("alice").process());
    assert_eq!(mesh.peer("bob").count(|event| event.is("ready")), 0);
}

/// Gives each voter the current program, the leader last.
fn roll(trio: &mut Trio) {
    for (at, older) in [(2, ["alice", "bob"].as_slice()), (1, &["alice"])] {
        trio.restart(at, program::node(), Signal::TERM);
        assert_work_is_unknown(trio, NAMES[at]);
        let message = assert_not_upgradable(trio, NAMES[at], "upgrade or stop");
        assert_eq!(NAMES.into_iter().filter(|name| message.contains(name)).collect::<Vec<_>>(), older, "{message}");
    }
    trio.restart(0, program::node(), Signal::TERM);
    for name in NAMES {
        eventually("the work is known", || trio.ask(name, "status")["work"]["at"] == "alice");
    }
    eventually("the upgrade is recommended", || recommends_the_upgrade(trio, "bob"));
}

fn refuse_the_upgrade_while_a_voter_is_absent(trio: &mut Trio) {
    stop(trio.voter(2), Signal::TERM);
    for name in ["alice", "bob"] {
        eventually("carol is missed", || trio.ask(name, "status")["missing"] == json!(["carol"]));
        assert_not_upgradable(trio, name, "bring back or replace carol");
    }
    trio.start(2, program::node());
}

/// Raises the level at a follower.
fn raise(trio: &mut Trio) {
    eventually("the upgrade is recommended", || recommends_the_upgrade(trio, "bob"));
    NAMES.iter().for_each(|name| assert_eq!(trio.ask(name, "status")["level"], 1, "at {name}"));
    let raised = trio.run("bob", "upgrade");
    assert!(raised.code == 0 && raised.stdout.concat().contains("no way back"), "{raised:?}");
    for name in NAMES {
        until_level_3(trio, name);
        eventually("the recommendation ends", || !recommends_the_upgrade(trio, name));
    }
    trio.claim_the_used_keys("carol");
    trio.claim_a_key(&NAMES);
    assert_eq!(reply(&trio.run("alice", "upgrade --json"))["level"], 3, "a second upgrade does no harm");
}

/// The newcomer dials only alice, because a member warns once a minute and the others have yet to.
fn refuse_a_released_newcomer(trio: &Trio) {
    let options = format!("--data-dir erin --port 0 --secret-file secret --leader {}", trio.address(0));
    let newcomer = Process::spawn("erin", &mut trio.member("erin", &V0_1_1.node(), &options));
    assert_eq!(newcomer.exit_code(), 4);
    assert_both_report_the_refusal(&newcomer, trio.voter(0));
}

fn refuse_the_spare_until_it_is_upgraded(trio: &mut Trio) {
    let spare = Process::spawn("dave", &mut trio.worker("dave", &V0_1_1.node(), SPARE));
    assert_both_report_the_refusal(&spare, trio.voter(1));
    assert_eq!(trio.ask("dave", "status")["quorum"], false);
    assert!(!trio.ask("alice", "members").to_string().contains("dave"));
    stop(&spare, Signal::TERM);

    let spare = Process::spawn("dave", &mut trio.worker("dave", program::node(), SPARE));
    until_it_takes_part(trio, "dave");
    trio.claim_the_used_keys("dave");
    assert!(!spare.stderr().concat().contains("of the protocol"), "it was turned away first");
    stop(&spare, Signal::TERM);
}

fn admit_current_newcomers(trio: &mut Trio) {
    fs::write(trio.path("invitation"), trio.run("bob", "invite --once").stdout.concat()).unwrap();
    fs::set_permissions(trio.path("invitation"), fs::Permissions::from_mode(0o600)).unwrap();
    let joining = format!("--secret-file secret --leader {}", trio.address(0));
    for (name, options) in [
        ("frank", format!("--voters 3 --data-dir frank {joining}")),
        ("grace", joining),
        ("heidi", "--data-dir heidi --invite-file invitation".into()),
    ] {
        let newcomer = Process::spawn(name, &mut trio.member(name, program::node(), &format!("--port 0 {options}")));
        until_it_takes_part(trio, name);
        stop(&newcomer, Signal::TERM);
    }
}

/// Stops the group, and checks its data directories and a backup.
fn keep_the_level_on_disk(trio: &Trio) {
    fs::create_dir(trio.path("restored")).unwrap();
    let backup = trio.run("bob", "backup restored/history.db");
    assert_eq!(backup.code, 0, "{backup:?}");
    // A killed member may have the new schema only in its write-ahead log.
    [(2, Signal::KILL), (1, Signal::TERM), (0, Signal::TERM)].iter().for_each(|(at, how)| stop(trio.voter(*at), *how));
    for name in NAMES.into_iter().chain(["dave", "frank", "heidi", "restored"]) {
        let before = stored(&trio.path(name));
        let options = format!("--port 0 --data-dir {name}");
        let refused = Outcome::of(name, &mut trio.member(name, &V0_1_1.node(), &options));
        assert!(refused.code == 6 && refused.stderr.concat().contains("(tables 7, known 5)"), "{refused:?}");
        assert!(stored(&trio.path(name)) == before, "the release has changed {name}'s store");
    }
    for name in ["carol", "restored"] {
        let options = format!("--port 0 --secret-file secret --data-dir {name}");
        let _alone = Process::spawn(name, &mut trio.member(name, program::node(), &options));
        until_level_3(trio, name);
    }
}

/// Returns the content of the files that make up a store. SQLite may create an empty log merely to read.
fn stored(directory: &Path) -> [Vec<u8>; 4] {
    ["history.db", "history.db-wal", "identity", "mark"].map(|file| fs::read(directory.join(file)).unwrap_or_default())
}

/// Checks that a member neither recommends nor begins the upgrade, and returns its message.
fn assert_not_upgradable(trio: &Trio, name: &str, remedy: &str) -> String {
    eventually("the upgrade is not recommended", || !recommends_the_upgrade(trio, name));
    let refused = trio.run(name, "upgrade --json");
    let error = reply(&refused);
    let message = error["message"].as_str().unwrap_or_default();
    assert!(refused.code == 1 && error["code"] == "not_upgradable" && message.contains(remedy), "{refused:?}");
    assert_eq!(trio.ask(name, "status")["level"], 1);
    message.into()
}

/// The release leads, and does not report its job.
fn assert_work_is_unknown(trio: &Trio, name: &str) {
    let status = trio.ask(name, "status");
    assert_eq!(status["work"].get("at"), Some(&Value::Null), "{status}");
}

fn assert_both_report_the_refusal(released: &Process, current: &Process) {
    released.complaint("with the version", |line| line.contains("it speaks version 903 of the protocol"));
    until_it_warns_of_the_release(current);
}

fn until_it_warns_of_the_release(current: &Process) {
    let has_remedy = |line: &String| line.contains("version 0.1.2 or older") && line.contains("level 3: upgrade it");
    // The member first waits 7 s for the release to dial again.
    eventually_within(2 * PATIENCE, "it warns of the release", || current.stderr().iter().any(has_remedy));
}

fn recommends_the_upgrade(trio: &Trio, name: &str) -> bool {
    let doctor = trio.ask(name, "doctor");
    doctor["findings"].as_array().expect("the doctor answers").iter().any(|finding| finding["kind"] == "old_level")
}

fn until_it_takes_part(trio: &mut Trio, name: &str) {
    until_it_follows_alice(trio, name);
    until_level_3(trio, name);
    trio.claim_a_key(&[name, "alice"]);
}

fn until_it_follows_alice(trio: &Trio, name: &str) {
    eventually(&format!("{name} follows alice"), || {
        trio.ask(name, "leader")["name"] == "alice" && trio.ask(name, "status")["quorum"] == true
    });
}

fn until_level_3(trio: &Trio, name: &str) {
    eventually(&format!("{name} is at level 3"), || trio.ask(name, "status")["level"] == 3);
}

fn reply(outcome: &Outcome) -> Value {
    serde_json::from_str(&outcome.stdout.concat()).unwrap_or_else(|_| panic!("{outcome:?}"))
}
