//! The list of open alerts: taking them, closing them, and paging until somebody does.

use std::fs;

use mesh_tests::http::{Hook, Visitor, exchange};
use mesh_tests::places::{eventually, place_of, until_confirmed};
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use super::calls::{account, pages};
use super::{column, done, entries, react, start_with_rooms};
use crate::chat::hosting::{admit_guest, host_launch, start_host};

/// Appends the call to a file for its recipient. It fails for the account `broken`.
pub(super) const COMMAND: &str =
    r#"[ "$FOLKMOOT_PERSON" != broken ] && cat >>"$FOLDER/${FOLKMOOT_PERSON:-$FOLKMOOT_NAME}.pages""#;

#[test]
fn every_member_lists_open_alerts_before_taken_ones_and_the_newest_first() {
    let mesh = start_with_rooms(&["alice", "bob"], &["db"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let [prom, cron] = ["prom", "cron"].map(|name| Hook::create(alice, name));
    done(alice, json!({"do": "hook", "move": "prom", "room": "db"}));
    post(alice, &cron, "[FIRING] Backup");
    post(alice, &cron, "this has no state, and calls nobody");
    post(alice, &cron, "[FIRING] Mail");
    let disk = post(alice, &prom, "[FIRING] Disk\n@bob look");
    until_confirmed(&mesh, &disk);
    react(bob, &disk, "ack");
    for peer in [alice, bob] {
        until_listed(peer, &["open Mail", "open Backup", "taken Disk"]);
    }
    assert_eq!(alerts(alice), alerts(bob));

    let message = &entries(alice, "db")[0];
    let wanted = json!({
        "id": message["firing"][0], "hook": "prom", "room": "db", "state": "taken", "headline": "Disk",
        "detail": "@bob look", "message": disk, "since": message["sent_at"], "calls": ["bob"], "taken_by": ["bob"],
    });
    assert_eq!(done(alice, json!({"do": "alerts", "room": "db"}))["alerts"], json!([wanted]));
    let printed = mesh.output("bob", &["alerts", "--room", "main"]);
    assert!(printed.contains("Backup") && !printed.contains("Disk"), "{printed}");
    assert_eq!(alice.ask(json!({"do": "alerts", "room": "nowhere"}))["code"], "unknown_room");
}

#[test]
fn the_alerts_of_a_group_are_taken_and_ended_singly() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let disk = ("Disk", "@alice look");
    let mail = ("Mail", "@ana look");
    react(alice, &post_group(alice, &hook, &[disk, mail]), "ack");
    until_listed(alice, &["open Mail", "taken Disk"]);
    let id = id_of(alice, "Disk");
    post_group(alice, &hook, &[disk, mail, ("Power", "@alice look")]);
    until_listed(alice, &["open Power", "open Mail", "taken Disk"]);

    react(alice, &post_group(alice, &hook, &[mail]), "ack");
    until_listed(alice, &["taken Mail"]);
    post_group(alice, &hook, &[disk, mail]);
    until_listed(alice, &["open Disk", "taken Mail"]);
    assert_eq!(id_of(alice, "Disk"), id);
}

#[test]
fn a_colleagues_alert_in_a_shared_message_is_taken_by_its_id() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let message = post_group(alice, &hook, &[("Disk", "@alice look"), ("Mail", "@ana look")]);
    assert!(mesh.output("alice", &["alerts", "take", &id_of(alice, "Mail")]).contains("you have taken: Mail"));
    until_listed(alice, &["open Disk", "taken Mail"]);
    done(alice, json!({"do": "unreact", "message": message, "with": "ack"}));
    eventually("it is given back", || column(&alerts(alice), "state") == ["open", "open"]);
}

#[test]
fn an_ack_of_an_earlier_outage_says_what_is_still_open() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let first = post_group(alice, &hook, &[("Disk", "full")]);
    post_group(alice, &hook, &[("Mail", "slow")]);
    post_group(alice, &hook, &[("Disk", "full again")]);
    let said = mesh.output("alice", &["ack", &first]);
    assert!(said.contains("taken nothing") && said.contains(&id_of(alice, "Disk")), "{said}");
    until_listed(alice, &["open Disk"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_ack_of_any_message_of_a_long_outage_takes_its_alert() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let posts = Vec::from_iter((0..70).map(|used| post_group(alice, &hook, &[("Disk", &format!("{used} GB"))])));
    assert_eq!(done(alice, json!({"do": "ack", "message": posts[2]}))["taken"], json!([id_of(alice, "Disk")]));
    until_listed(alice, &["taken Disk"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_member_that_missed_deleted_messages_says_that_its_list_may_be_wrong() {
    let (mut mesh, hook) = alone(&[("--voters", "1"), ("--keep", "1s")]);
    let alice = mesh.peer("alice");
    let place = place_of(alice, &post(alice, &hook, "[FIRING] Disk"));
    alice.say("filler");
    eventually("the message is deleted", || {
        alice.ask(json!({"do": "history", "from": 1}))["first"].as_u64() > Some(place)
    });
    assert_eq!(done(alice, json!({"do": "alerts"}))["complete"], true);
    let launch = host_launch(&mesh, "bob").with("--voters", "1");
    let bob = mesh.start(launch);
    bob.ready();
    eventually("bob knows of the gap", || bob.ask(json!({"do": "alerts"}))["complete"] == false);
    assert!(mesh.output("bob", &["alerts"]).contains("this may be wrong"));
}

#[test]
fn members_and_accounts_close_an_alert_but_guests_do_not() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let ana = account(alice, "ana");
    let gus = admit_guest(&mesh, "alice", "gus");
    let message = post_group(alice, &hook, &[("Disk", ""), ("Mail", ""), ("Power", "")]);
    let [disk, mail] = ["Disk", "Mail"].map(|headline| id_of(alice, headline));
    let close = |id: &str| json!({"do": "alerts", "close": id});
    let resolve = json!({"do": "reply", "message": message, "text": "[RESOLVED] by hand"});

    assert_eq!(alice.ask(close("0123456789abcdef"))["code"], "unknown_alert");
    for mistake in ["", "Disk", disk.get(..3).unwrap()] {
        assert!(alice.ask(close(mistake)).is("error"), "{mistake:?}");
    }
    assert_eq!(gus.act(&close(&disk).to_string())["event"], "error");
    place_of(alice, gus.act(&resolve.to_string())["message"].as_str().unwrap());
    assert_eq!(gus.act(r#"{"do":"alerts"}"#)["alerts"].as_array().unwrap().len(), 3);

    assert!(mesh.output("alice", &["alerts", "close", disk.get(..8).unwrap()]).contains("Disk"));
    assert_eq!(alice.hears(&format!("[RESOLVED] alert {disk}"))["reply_to"], message);
    assert_eq!(ana.act(&close(&mail).to_string())["closed"], mail);
    until_listed(alice, &["open Power"]);
    assert_eq!(alice.ask(close(&disk))["code"], "unknown_alert");
    done(alice, resolve);
    until_listed(alice, &[]);
}

#[test]
fn a_restart_changes_neither_a_taken_alert_nor_a_retracted_one() {
    let (mut mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let [disk, mail, _] = ["Disk", "Mail", "Power"].map(|name| post(alice, &hook, &format!("[FIRING] {name}")));
    done(alice, json!({"do": "retract", "message": mail}));
    until_confirmed(&mesh, &react(alice, &disk, "ack"));
    until_listed(alice, &["open Power", "open (retracted)", "taken Disk"]);
    let before = alerts(alice);
    alice.kill();

    let alice = start_host(&mut mesh, "alice", &[]);
    until_listed(alice, &["open Power", "open (retracted)", "taken Disk"]);
    assert_eq!(alerts(alice), before);
    post(alice, &hook, "[RESOLVED] Disk");
    until_listed(alice, &["open Power", "open (retracted)"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_alert_is_taken_and_closed_after_keep_has_deleted_its_message() {
    let (mut mesh, hook) = alone(&[("--voters", "1"), ("--keep", "1s")]);
    let alice = mesh.peer("alice");
    let message = post(alice, &hook, "[FIRING] Disk");
    let place = place_of(alice, &message);
    alice.say("filler");
    eventually("the message is deleted", || {
        alice.ask(json!({"do": "history", "from": 1}))["first"].as_u64() > Some(place)
    });
    let launch = alice.launch().clone();
    alice.kill();

    let alice = mesh.start(launch);
    alice.ready();
    until_listed(alice, &["open Disk"]);
    assert_eq!(done(alice, json!({"do": "ack"}))["target"], message);
    until_listed(alice, &["taken Disk"]);
    done(alice, json!({"do": "alerts", "close": id_of(alice, "Disk")}));
    until_listed(alice, &[]);
}

#[test]
fn a_key_identifies_an_alert_whatever_its_text() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    for (query, text, open) in [
        ("key=db1&state=firing", "the disk is full", 1),
        ("key=db2&state=firing", "the disk is full", 2),
        ("key=db1&state=firing", "[RESOLVED] is what we hoped for", 2),
        ("key=db1&state=resolved", "", 1),
        ("key=db2", "[RESOLVED] there is room again", 0),
    ] {
        assert_eq!(post_with(alice, &hook, query, text), "ok");
        assert_eq!(alerts(alice).len(), open, "{query}: {text}");
    }
}

#[test]
fn an_ok_resolves_beside_harmless_marks_but_not_beside_a_failure() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    for query in ["", "key=db1"] {
        for (mark, log, open) in [
            ("[FIRING]", "[INFO] copied 1.5 GB\n[DEBUG 09:15] done", 1),
            ("[OK]", "[INFO] copied 2.5 GB\n[FAILED] upload", 1),
            ("[OK]", "[INFO] copied 3.5 GB\n[DEBUG 09:15] done", 0),
        ] {
            assert_eq!(post_with(alice, &hook, query, &format!("{mark} Backup\n{log}")), "ok");
            assert_eq!(alerts(alice).len(), open, "{query}: {mark} {log}");
        }
    }
}

#[test]
fn an_unknown_state_and_a_long_key_are_explained_and_drop_no_alert() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let long = "k".repeat(300);
    for (query, mistake, open) in [
        ("key=db1&state=fixed".to_owned(), "state", 1),
        (format!("key={long}1&state=firing"), "key", 2),
        (format!("key={long}2&state=firing"), "key", 3),
        (format!("key={long}1&state=resolved"), "key", 2),
    ] {
        let answer = post_with(alice, &hook, &query, "the disk is full");
        let note = answer.strip_prefix("ok, but ").unwrap_or_else(|| panic!("{query}: {answer}"));
        let text = latest(alice, "text");
        assert!(note.contains(mistake) && text.contains("the disk is full") && text.contains(note), "{note}: {text}");
        assert_eq!(alerts(alice).len(), open, "{query}");
    }
}

#[test]
fn a_test_page_runs_the_command_at_once_and_reports_its_failure() {
    let (mesh, _) = alone(&[("--notify", COMMAND), ("--notify-person", COMMAND)]);
    let alice = mesh.peer("alice");
    let [ana, _] = ["ana", "broken"].map(|name| account(alice, name));
    let test = |name: &str| json!({"do": "person", "test": name});
    assert_eq!(ana.act(&test("ana").to_string())["event"], "error");
    assert_eq!(alice.ask(test("nobody"))["code"], "unknown_member");
    assert_eq!(alice.ask(test("broken"))["code"], "paging_failed");
    assert_ne!(mesh.run("alice", &["person", "test", "broken"]).code, 0);

    assert_eq!(done(alice, test("alice"))["paged"], "alice");
    assert!(mesh.output("alice", &["person", "test", "ana"]).contains("ana"));
    for name in ["alice", "ana"] {
        let pages = pages(&mesh, name);
        assert!(pages.len() == 1 && pages[0]["test"] == true, "{name}: {pages:?}");
    }
}

#[test]
fn a_test_page_fails_at_a_member_without_a_command() {
    let (mesh, _) = alone(&[]);
    let alice = mesh.peer("alice");
    account(alice, "ana");
    for name in ["alice", "ana"] {
        assert_eq!(alice.ask(json!({"do": "person", "test": name}))["code"], "paging_failed", "{name}");
    }
}

#[test]
fn a_mistaken_paging_option_is_refused_by_name() {
    let mesh = Cluster::durable(&[]);
    let with = |option: &str| host_launch(&mesh, "alice").with(option, "true");
    for (launch, option, value) in [
        (host_launch(&mesh, "alice"), "--notify-repeat", "5m"),
        (with("--notify"), "--notify-repeat", "0s"),
        (with("--notify"), "--notify-repeat", "5h"),
        (with("--notify"), "--notify-repeat", "often"),
        (with("--notify"), "--notify-fallback", "ana"),
        (with("--notify-person"), "--notify-fallback", "ana and ben"),
        (with("--notify-person"), "--notify-fallback", "ana,ben"),
    ] {
        let outcome = launch.with(option, value).run();
        assert!(outcome.code == 2 && outcome.stderr.concat().contains(option), "{option} {value}: {outcome:?}");
    }
}

#[test]
fn doctor_reports_an_alert_that_calls_nobody_until_it_is_taken() {
    let (mesh, hook) = alone(&[("--notify-person", COMMAND)]);
    let alice = mesh.peer("alice");
    post(alice, &hook, "[FIRING] Mail\n@alice or @leaver");
    let message = post(alice, &hook, "[FIRING] Disk\n@leaver look");
    eventually("doctor names the callee", || reports_unknown(alice, "leaver"));
    alice.process().complaint("about the callee", |line| line.contains("leaver"));
    react(alice, &message, "ack");
    eventually("the advice has ended", || !reports_unknown(alice, "leaver"));
}

#[test]
fn doctor_fails_once_the_last_pager_is_gone_even_at_a_member_that_never_met_it() {
    let (mut mesh, hook) = alone(&[("--notify-person", COMMAND)]);
    start_host(&mut mesh, "bob", &[]);
    let alice = mesh.peer("alice");
    account(alice, "ana");
    post(alice, &hook, "[FIRING] Disk\n@ana");
    eventually("ana is paged", || !pages(&mesh, "ana").is_empty());
    // No event says when the command has ended, but it has by the time that a later one has.
    done(alice, json!({"do": "person", "test": "ana"}));
    assert!(!mesh.run("bob", &["doctor", "--cluster"]).stdout.concat().contains("no host pages"));

    mesh.leave("alice");
    start_host(&mut mesh, "carol", &[]);
    eventually("doctor reports it", || {
        let outcome = mesh.run("carol", &["doctor", "--cluster"]);
        outcome.code == 1 && outcome.stdout.concat().contains("no host pages them now")
    });
}

#[test]
fn doctor_says_whose_former_name_an_alert_calls() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    done(alice, json!({"do": "nick", "name": "carol"}));
    post(alice, &hook, "[FIRING] Disk\n@alice look");
    eventually("doctor names the member", || reports_unknown(alice, "alice is now carol"));
}

#[test]
fn doctor_reports_an_unknown_fallback_until_it_has_an_account() {
    let (mesh, _) = alone(&[("--notify-person", COMMAND), ("--notify-fallback", "boss")]);
    let alice = mesh.peer("alice");
    eventually("doctor names the fallback", || reports_unknown(alice, "boss"));
    account(alice, "boss");
    eventually("the advice has ended", || !reports_unknown(alice, "boss"));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_alert_is_paged_again_until_it_is_taken() {
    let (mesh, hook) = alone(&[("--notify", COMMAND), ("--notify-repeat", "1s")]);
    let alice = mesh.peer("alice");
    let [disk, _] = ["Disk", "Mail"].map(|name| post(alice, &hook, &format!("[FIRING] {name}\n@alice look")));
    let repeats = |name: &str| {
        let is_repeat = |page: &&Value| page["repeat"].is_u64() && page["summary"].as_str().unwrap().contains(name);
        pages(&mesh, "alice").iter().filter(is_repeat).count()
    };
    eventually("the alert is repeated twice", || repeats("Disk") >= 2);
    assert!(pages(&mesh, "alice")[0]["repeat"].is_null());
    react(alice, &disk, "ack");
    until_listed(alice, &["open Mail", "taken Disk"]);

    // The other alert marks the time. One page may already be under way.
    let [taken, open] = ["Disk", "Mail"].map(repeats);
    eventually("four more rounds pass", || repeats("Mail") >= open + 4);
    assert!(repeats("Disk") <= taken + 1, "{:?}", pages(&mesh, "alice"));
}

#[test]
fn the_name_of_a_file_calls_nobody() {
    let (mut mesh, _) = alone(&[("--notify", COMMAND)]);
    let path = mesh.path("@all hands.pdf");
    fs::write(&path, "agenda").unwrap();
    mesh.join("bob");
    mesh.all_linked();
    let bob = mesh.peer("bob");
    done(bob, json!({"do": "send", "path": path}));
    // Pages keep their order, so one for the file would come before this one.
    bob.say("@alice the end");
    eventually("alice is paged", || !pages(&mesh, "alice").is_empty());
    assert_eq!(column(&pages(&mesh, "alice"), "text"), ["@alice the end"]);
}

/// Starts alice with these options, and creates a hook.
pub(super) fn alone(options: &[(&str, &str)]) -> (Cluster, Hook) {
    let mut mesh = Cluster::durable(&[]);
    let launch = host_launch(&mesh, "alice").env("FOLDER", mesh.home().dir().display());
    let alice = mesh.start(options.iter().fold(launch, |launch, (option, value)| launch.with(option, value)));
    alice.ready();
    place_of(alice, &alice.say("I am on call"));
    let hook = Hook::create(alice, "monitor");
    (mesh, hook)
}

/// Posts a text, and returns the id of its message.
pub(super) fn post(peer: &Peer, hook: &Hook, text: &str) -> String {
    assert_eq!(hook.post(peer, text).status, 200);
    peer.wait(text, |event| event.is("message") && event.text("text").ends_with(text)).text("id")
}

/// Posts the names and summaries of all firing alerts of one group, and returns the id of the message.
pub(super) fn post_group(peer: &Peer, hook: &Hook, firing: &[(&str, &str)]) -> String {
    let alerts: Vec<_> = firing
        .iter()
        .map(|(name, summary)| json!({"labels": {"alertname": name}, "annotations": {"summary": summary}}))
        .collect();
    let body = json!({"version": "4", "status": "firing", "groupKey": "prod", "alerts": alerts});
    assert_eq!(hook.post_as(peer, "application/json", &body.to_string()).status, 200);
    latest(peer, "id")
}

/// Posts a text with a query in the URL, and returns the answer.
pub(super) fn post_with(peer: &Peer, hook: &Hook, query: &str, text: &str) -> String {
    let head = format!("POST /hooks/{}?{query} HTTP/1.0\r\nHost: localhost\r\n", hook.token());
    let request = format!("{head}Content-Type: text/plain\r\nContent-Length: {}\r\n\r\n{text}", text.len());
    let answer = exchange(Visitor::owner(peer).port(), request.as_bytes());
    assert_eq!(answer.status, 200, "{query}: {answer:?}");
    answer.body.trim().to_owned()
}

/// Returns a field of the main room's latest message.
fn latest(peer: &Peer, field: &str) -> String {
    column(&entries(peer, "main"), field).pop().unwrap()
}

fn alerts(peer: &Peer) -> Vec<Value> {
    done(peer, json!({"do": "alerts"}))["alerts"].as_array().unwrap().clone()
}

pub(super) fn id_of(peer: &Peer, headline: &str) -> String {
    alerts(peer).iter().find(|alert| alert["headline"] == headline).unwrap()["id"].as_str().unwrap().to_owned()
}

/// Waits until the list has exactly these states and headlines, in this order.
#[track_caller]
pub(super) fn until_listed(peer: &Peer, wanted: &[&str]) {
    let describe = |alert: &Value| ["state", "headline"].map(|field| alert[field].as_str().unwrap()).join(" ");
    let listed = || alerts(peer).iter().map(describe).collect::<Vec<_>>();
    eventually(&format!("{} lists {wanted:?} instead of {:?}", peer.name(), listed()), || listed() == wanted);
}

fn reports_unknown(peer: &Peer, name: &str) -> bool {
    let report = done(peer, json!({"do": "doctor"})).fields().to_string();
    report.contains("unknown_callee") && report.contains(name)
}
