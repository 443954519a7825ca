//! Who is called by a message, and the command that pages them.

use std::fs;
use std::path::Path;

use mesh_tests::http::Hook;
use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, Launch, Process, program};
use rustix::process::Signal;
use serde_json::{Value, json};

#[test]
fn all_and_here_mention_everyone_else_but_code_and_replies_mention_nobody() {
    let mesh = Cluster::of(["alice", "bob"]);
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    for (text, calls) in
        [("@all lunch", true), ("anybody @here?", true), ("try `@all` or `@bob`", false), ("```\n@bob\n```", false)]
    {
        alice.say(text);
        assert_eq!([alice, bob].map(|peer| peer.hears(text)["mention"] == true), [false, calls], "{text}");
    }
    let question = bob.say("who is on call?");
    place_of(alice, &question);
    alice.ask(json!({"do": "say", "text": "I am", "reply_to": question}));
    let reply = bob.hears("I am");
    assert!(reply["reply_to"] == question && reply["mention"] != true, "{reply:?}");
}

#[test]
fn the_notify_command_gets_live_mentions_replies_and_private_messages_and_nothing_else() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice"]));
    let paged = home.path().join("paged");
    place_of(mesh.peer("alice"), &mesh.peer("alice").say("@bob earlier"));
    mesh.start(mesh.through_first("bob").with("--notify", r#"cat >>"$PAGED""#).env("PAGED", paged.display()));
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    bob.hears("@bob earlier");
    let own = bob.say("@all this is @bob");
    place_of(bob, &own);
    place_of(alice, &own);
    mesh.say_to_all("alice", "chatter about `@bob`");
    mesh.say_to_all("alice", "@bob look");
    alice.ask(json!({"do": "say", "text": "a reply", "reply_to": own}));
    bob.hears("a reply");
    alice.ask(json!({"do": "msg", "to": "bob", "text": "psst"}));
    let read = || fs::read_to_string(&paged).unwrap_or_default();
    eventually("three calls are paged", || read().matches('\n').count() >= 3);
    let calls = read().lines().map(|line| serde_json::from_str(line).unwrap()).collect::<Vec<Value>>();
    for (kind, text) in [("message", "@bob look"), ("message", "a reply"), ("private", "psst")] {
        let is_it = |call: &Value| call["event"] == kind && call["from"] == "alice" && call["text"] == text;
        assert!(calls.len() == 3 && calls.iter().any(is_it), "{text}: {calls:?}");
    }
}

#[test]
fn doctor_reports_a_notify_command_that_fails() {
    let mut mesh = Cluster::of(["alice"]);
    mesh.start(mesh.through_first("bob").with("--notify", "exit 3")).ready();
    let bob = mesh.peer("bob");
    place_of(mesh.peer("alice"), &bob.say("I am on call"));
    let has_failed = || bob.ask(json!({"do": "doctor"}))["findings"].to_string().contains("notify_failed");
    assert!(!has_failed());
    mesh.peer("alice").say("@bob look");
    eventually("doctor reports the failure", has_failed);
}

#[test]
fn a_failed_page_is_repeated_and_its_success_hides_no_other_failure() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice"]));
    let pager =
        r#"cd "$PAGER_HOME" && grep -q flaky && if test -e tried; then echo >>paged; else touch tried; false; fi"#;
    mesh.start(mesh.through_first("bob").with("--notify", pager).env("PAGER_HOME", home.path().display())).ready();
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    place_of(alice, &bob.say("I am on call"));
    let has_failed = || bob.ask(json!({"do": "doctor"}))["findings"].to_string().contains("notify_failed");
    let pages = || fs::read(home.path().join("paged")).unwrap_or_default().len();
    alice.say("@bob flaky");
    eventually("the second attempt pages", || pages() == 1 && !has_failed());

    alice.say("@bob hopeless");
    eventually("doctor reports the failure", has_failed);
    alice.say("@bob flaky again");
    alice.say("@bob still flaky");
    eventually("later calls are paged", || pages() == 3);
    assert!(has_failed());
}

#[test]
fn a_refused_text_holds_up_no_call_and_is_marked_late_when_it_gets_through() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice"]));
    let pager = r#"cd "$PAGER_HOME" && if test -s paged; then cat; else grep -v refused; fi >>paged"#;
    mesh.start(mesh.through_first("bob").with("--notify", pager).env("PAGER_HOME", home.path().display())).ready();
    let alice = mesh.peer("alice");
    place_of(alice, &mesh.peer("bob").say("I am on call"));
    alice.say("@bob refused");
    alice.say("@bob next");
    let read = || fs::read_to_string(home.path().join("paged")).unwrap_or_default();
    eventually("both are paged", || read().matches('\n').count() == 2);
    let pages: Vec<Value> = read().lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let marks: Value = pages.iter().map(|page| json!([page["text"], page["late"]])).collect();
    assert_eq!(marks, json!([["@bob next", null], ["@bob refused", true]]));
}

#[test]
fn a_restarted_member_pages_only_the_calls_that_it_missed() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice", "carol"]));
    let paged = home.path().join("paged");
    let read = || fs::read_to_string(&paged).unwrap_or_default();
    let launch = mesh.through_first("bob").with("--data-dir", home.path().join("bob").display());
    let launch = launch.with("--notify", r#"cat >>"$PAGED""#).env("PAGED", paged.display());
    for (while_away, live) in [("@bob too early", "@bob first"), ("@bob missed", "@bob last")] {
        place_of(mesh.peer("alice"), &mesh.peer("alice").say(while_away));
        mesh.start(launch.clone()).hears(while_away);
        let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
        let call = alice.say(live);
        place_of(bob, &call);
        eventually("the live call is paged", || read().contains(live));
        await_record(&home.path().join("bob"), &call, true);
        bob.tell(json!({"do": "leave"}));
        eventually("bob has ended", || !bob.is_live());
    }
    eventually("the missed call is paged", || read().contains("@bob missed"));
    assert_eq!(read().lines().count(), 3, "{}", read());
}

#[test]
fn a_restart_pages_the_calls_that_a_stop_or_a_kill_left_unfinished() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice", "carol"]));
    let paged = home.path().join("paged");
    let read = || fs::read_to_string(&paged).unwrap_or_default();
    let launch = mesh.through_first("bob").with("--data-dir", home.path().join("bob").display());
    for (call, is_killed) in [("@bob stopped", false), ("@bob killed", true)] {
        mesh.start(launch.clone().with("--notify", "exit 3")).ready();
        let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
        place_of(alice, &bob.say("I am on call"));
        place_of(bob, &alice.say(call));
        if is_killed {
            bob.kill();
        } else {
            bob.tell(json!({"do": "leave"}));
            assert_eq!(bob.process().exit_code(), 0);
        }
    }
    mesh.start(launch.with("--notify", r#"cat >>"$PAGED""#).env("PAGED", paged.display()));
    eventually("both calls are paged", || read().contains("@bob stopped") && read().contains("@bob killed"));
}

#[test]
fn a_damaged_record_of_calls_repeats_no_page() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice", "carol"]));
    let bob = mesh.start(mesh.through_first("bob").with("--data-dir", home.path().display()));
    place_of(bob, &bob.say("I am on call"));
    place_of(mesh.peer("bob"), &mesh.peer("alice").say("@bob old"));
    fs::write(home.path().join("calls"), r#"{"since":0,"calls":{"#).unwrap();
    assert_restart_pages_nothing(mesh);
}

#[test]
fn a_restart_repeats_no_page_for_a_call_behind_long_messages() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice", "carol"]));
    let launch = mesh.through_first("bob").with("--data-dir", home.path().display());
    let bob = mesh.start(launch);
    place_of(bob, &bob.say("I am on call"));
    for text in vec!["x".repeat(60_000); 10].into_iter().chain(["@bob old".to_owned()]) {
        place_of(mesh.peer("bob"), &mesh.peer("alice").say(&text));
    }
    assert_restart_pages_nothing(mesh);
}

#[test]
fn a_restart_repeats_no_page_for_a_call_that_keep_has_deleted() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    for (name, keep) in [("alice", "1h"), ("bob", "1s")] {
        let launch = mesh.through_first(name).with("--data-dir", home.path().join(name).display());
        let peer = mesh.start(launch.with("--voters", 1).with("--keep", keep));
        place_of(peer, &peer.say("I am on call"));
    }
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    let call = place_of(bob, &alice.say("@bob old"));
    alice.say("filler");
    eventually("bob has deleted the call", || {
        bob.ask(json!({"do": "history", "from": 1}))["first"].as_u64() > Some(call)
    });
    assert_restart_pages_nothing(mesh);
}

/// Waits until the state of a call is on the disk.
fn await_record(data_dir: &Path, call: &str, is_settled: bool) {
    eventually("the call is recorded", || {
        let record = serde_json::from_slice::<Value>(&fs::read(data_dir.join("calls")).unwrap_or_default());
        record.is_ok_and(|record| record["calls"][call]["is_settled"] == is_settled)
    });
}

/// Restarts bob, who has already heard `@bob old`, with a pager.
fn assert_restart_pages_nothing(mut mesh: Cluster) {
    let paged = tempfile::NamedTempFile::new().expect("a file can be made");
    let read = || fs::read_to_string(paged.path()).unwrap_or_default();
    let bob = mesh.peer("bob");
    bob.tell(json!({"do": "leave"}));
    assert_eq!(bob.process().exit_code(), 0);
    let launch = bob.launch().clone().with("--notify", r#"cat >>"$PAGED""#).env("PAGED", paged.path().display());
    mesh.start(launch).hears("@bob old");
    mesh.peer("alice").say("@bob new");
    eventually("the live call is paged", || read().contains("@bob new"));
    assert!(!read().contains("@bob old"), "{}", read());
}

#[test]
fn a_member_that_stops_warns_of_the_calls_that_it_has_not_paged() {
    let mut mesh = Cluster::of(["alice"]);
    mesh.start(mesh.through_first("bob").with("--notify", "exit 3")).ready();
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    place_of(alice, &bob.say("I am on call"));
    alice.say("@bob look");
    bob.process().complaint("the first failure", |line| line.contains("--notify command has failed"));
    bob.tell(json!({"do": "leave"}));
    bob.process().complaint("the loss", |line| line.contains("may miss 1 of its calls"));
}

#[test]
fn a_persons_call_does_not_wait_behind_a_storm_of_alerts() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice"]));
    let paged = home.path().join("paged");
    let read = || fs::read_to_string(&paged).unwrap_or_default();
    let launch = mesh.through_first("bob").with("--web", 0).with("--notify", r#"cat >>"$PAGED"; sleep 1"#);
    mesh.start(launch.env("PAGED", paged.display())).ready();
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    place_of(alice, &bob.say("I am on call"));
    let hook = Hook::create(bob, "kuma");
    for number in 1..=60 {
        assert_eq!(hook.post(bob, &format!("@all monitor {number} is down")).status, 200);
    }
    alice.say("@bob it is the switch");
    eventually("alice's call is paged", || read().contains("the switch"));
    assert!(!read().contains("monitor 60"));
}

#[test]
fn a_restarted_member_pages_a_missed_call_that_later_messages_have_buried() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice", "carol"]));
    let launch = mesh.through_first("bob").with("--data-dir", home.path().display());
    let bob = mesh.start(launch.clone().with("--notify", "true"));
    place_of(bob, &bob.say("I am on call"));
    bob.tell(json!({"do": "leave"}));
    assert_eq!(bob.process().exit_code(), 0);
    let alice = mesh.peer("alice");
    alice.say("@bob buried");
    for number in 0..110 {
        alice.say(&format!("filler {number}"));
    }
    place_of(alice, &alice.say("the last"));
    assert_restart_pages_buried_call(mesh, launch);
}

#[test]
fn a_restarted_member_pages_an_unfinished_call_that_later_messages_have_buried() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice", "carol"]));
    let launch = mesh.through_first("bob").with("--data-dir", home.path().display());
    mesh.start(launch.clone().with("--notify", "exit 3")).ready();
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    place_of(alice, &bob.say("I am on call"));
    let call = alice.say("@bob buried");
    for number in 0..110 {
        alice.say(&format!("filler {number}"));
    }
    await_record(home.path(), &call, false);
    place_of(bob, &alice.say("the last"));
    bob.tell(json!({"do": "leave"}));
    assert_eq!(bob.process().exit_code(), 0);
    assert_restart_pages_buried_call(mesh, launch);
}

#[test]
fn a_lone_member_pages_an_unfinished_call_behind_long_retracted_messages() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let launch = mesh.launch("bob").with("--data-dir", home.path().display()).with("--web", 0);
    mesh.start(launch.clone().with("--notify", "exit 3")).ready();
    let bob = mesh.peer("bob");
    assert_eq!(Hook::create(bob, "kuma").post(bob, "@bob buried").status, 200);
    await_record(home.path(), &bob.hears("@bob buried").text("id"), false);
    for _ in 0..6 {
        let dump = bob.say(&"x".repeat(60_000));
        place_of(bob, &dump);
        bob.ask(json!({"do": "retract", "message": dump}));
    }
    bob.tell(json!({"do": "leave"}));
    assert_eq!(bob.process().exit_code(), 0);
    assert_restart_pages_buried_call(mesh, launch);
}

fn assert_restart_pages_buried_call(mut mesh: Cluster, launch: Launch) {
    let paged = tempfile::NamedTempFile::new().expect("a file can be made");
    let launch = launch.with("--notify", r#"cat >>"$PAGED""#);
    mesh.start(launch.env("PAGED", paged.path().display()));
    eventually("the call is paged", || fs::read_to_string(paged.path()).is_ok_and(|text| text.contains("@bob buried")));
}

#[test]
fn a_retracted_call_is_not_tried_again() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice"]));
    let read = || fs::read_to_string(home.path().join("paged")).unwrap_or_default();
    let pager = r#"cd "$PAGER_HOME"; cat >>paged; while test -e paged -a ! -e go; do sleep 0.1; done; false"#;
    mesh.start(mesh.through_first("bob").with("--notify", pager).env("PAGER_HOME", home.path().display())).ready();
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    place_of(alice, &bob.say("I am on call"));
    let call = alice.say("@bob hunter2");
    eventually("the first run has begun", || read().contains("hunter2"));
    alice.ask(json!({"do": "retract", "message": call}));
    bob.wait("the retraction", |event| event.is("retracted"));
    fs::write(home.path().join("go"), "").unwrap();
    bob.process().complaint("the first failure", |line| line.contains("--notify command has failed"));
    alice.say("@bob later");
    eventually("a later call is tried again", || read().matches("@bob later").count() >= 2);
    assert_eq!(read().matches("hunter2").count(), 1);
}

#[test]
fn the_status_lists_the_members_at_which_nobody_sits() {
    let mesh = Cluster::of(["alice", "bob"]);
    let mut command = mesh.through_first("host").switch("--headless").command();
    let _host = Process::spawn("host", &mut command);
    for peer in mesh.peers() {
        let id = peer.wait("the host", |event| event.is("joined") && event["name"] == "host").text("id");
        eventually("only the host is headless", || peer.ask(json!({"do": "status"}))["headless"] == json!([id]));
    }
}

#[test]
fn a_headless_member_without_a_page_pages_private_messages() {
    let home = tempfile::tempdir().unwrap();
    let mesh = Cluster::of(["alice"]);
    let alice = mesh.peer("alice");
    let with_disk = mesh.through_first("carol").with("--data-dir", home.path().join("data").display());
    let mut members = Vec::new();
    for (name, launch) in [("bob", mesh.through_first("bob")), ("carol", with_disk)] {
        let paged = home.path().join(name);
        let launch = launch.switch("--headless").with("--notify", r#"cat >>"$PAGED""#).env("PAGED", paged.display());
        members.push(Process::spawn(name, &mut launch.command()));
        alice.meets(name);
        assert_eq!(alice.ask(json!({"do": "msg", "to": name, "text": "psst"}))["delivered"], true);
        eventually("the message is paged", || fs::read_to_string(&paged).is_ok_and(|calls| calls.contains("psst")));
    }
}

#[test]
fn a_private_message_that_only_a_failing_pager_has_seen_outlasts_a_restart() {
    let home = tempfile::tempdir().unwrap();
    let mesh = Cluster::of(["alice"]);
    let alice = mesh.peer("alice");
    let launch = mesh.through_first("bob").switch("--headless").with("--data-dir", home.path().join("data").display());
    let start = |pager: &str| {
        let launch = launch.clone().with("--notify", pager).env("PAGER_HOME", home.path().display());
        Process::spawn("bob", &mut launch.command())
    };
    let has_message = |file: &str| fs::read_to_string(home.path().join(file)).is_ok_and(|calls| calls.contains("psst"));
    let bob = start(r#"cat >>"$PAGER_HOME/failed"; exit 3"#);
    alice.meets("bob");
    assert_eq!(alice.ask(json!({"do": "msg", "to": "bob", "text": "psst"}))["delivered"], true);
    eventually("the command has run", || has_message("failed"));
    bob.signal(Signal::TERM);
    bob.exit_code();
    let _bob = start(r#"cat >>"$PAGER_HOME/paged""#);
    eventually("the message is paged", || has_message("paged"));
}

#[test]
fn a_renamed_member_is_paged_under_its_original_name_too() {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::of(["alice"]));
    let paged = home.path().join("paged");
    let read = || fs::read_to_string(&paged).unwrap_or_default();
    mesh.start(mesh.through_first("bob").with("--notify", r#"cat >>"$PAGED""#).env("PAGED", paged.display())).ready();
    let (alice, bob) = (mesh.peer("alice"), mesh.peer("bob"));
    place_of(alice, &bob.say("I am on call"));
    assert_eq!(bob.ask(json!({"do": "nick", "name": "bob-2"}))["name"], "bob-2");
    alice.say("@bob the disk");
    alice.say("@bob-2 the switch");
    eventually("both calls are paged", || read().contains("the disk") && read().contains("the switch"));
}

#[test]
fn a_member_that_runs_a_job_pages_private_messages() {
    let home = tempfile::tempdir().unwrap();
    let paged = home.path().join("paged");
    let mut mesh = Cluster::empty();
    let host = |mesh: &Cluster, name: &str| {
        mesh.through_first(name).with("--voters", 1).with("--data-dir", home.path().join(name).display())
    };
    mesh.start(host(&mesh, "alice")).ready();
    let member = host(&mesh, "bob").with("--notify", r#"cat >>"$PAGED""#).command();
    let mut command = program::command(["run", "--on-leader"]);
    command.args(member.get_args()).args(["--", "sleep", "60"]).env("PAGED", &paged);
    let _bob = Process::spawn("bob", &mut command);
    let alice = mesh.peer("alice");
    alice.meets("bob");
    assert_eq!(alice.ask(json!({"do": "msg", "to": "bob", "text": "psst"}))["delivered"], true);
    eventually("the message is paged", || fs::read_to_string(&paged).is_ok_and(|calls| calls.contains("psst")));
}
