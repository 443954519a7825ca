//! A retraction erases an alert's text everywhere, and leaves its state alone.

use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::traces::{long_secret, until_erased, until_stored};
use serde_json::{Value, json};

use super::calls::pages;
use super::done;
use super::open_alerts::{COMMAND, alone, id_of, post, post_group, until_listed};
use crate::chat::erasure::check_newcomer_and_backup;

#[test]
fn it_stays_listed_and_can_be_taken_and_closed() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let message = post_group(alice, &hook, &[("hunter2", "@alice look"), ("Shop", "@bob look")]);
    let [own, shop] = ["hunter2", "Shop"].map(|headline| id_of(alice, headline));
    let notice = done(alice, json!({"do": "retract", "message": message})).text("notice");
    assert!(notice.contains("alerts close"), "{notice}");
    until_listed(alice, &["open (retracted)"; 2]);

    assert_eq!(done(alice, json!({"do": "ack"}))["taken"], json!([own]));
    done(alice, json!({"do": "alerts", "close": shop}));
    until_listed(alice, &["taken (retracted)"]);
    let listed = &done(alice, json!({"do": "alerts"}))["alerts"][0];
    assert_eq!((&listed["calls"], &listed["retracted"]), (&json!(["alice"]), &json!(true)));
    assert!(!listed.to_string().contains("hunter2"), "{listed}");
}

#[test]
fn a_newcomer_works_out_the_same_states_from_what_remains() {
    let (mut mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let messages = [
        post(alice, &hook, &format!("[FIRING] Login hunter2\n@alice {}", long_secret())),
        post(alice, &hook, "[FIRING] Mail hunter2"),
        post(alice, &hook, "[FIRING] Backup hunter2"),
        post(alice, &hook, "[RESOLVED] Backup hunter2"),
    ];
    until_listed(alice, &["open Mail hunter2", "open Login hunter2"]);
    done(alice, json!({"do": "alerts", "take": id_of(alice, "Mail hunter2")}));
    place_of(alice, &alice.say("all are confirmed"));
    until_stored(&mesh.path("alice"));
    for message in messages {
        done(alice, json!({"do": "retract", "message": message}));
    }
    until_erased(&mesh.path("alice"));

    check_newcomer_and_backup(&mut mesh);
    let [alice, zoe] = ["alice", "zoe"].map(|name| mesh.peer(name));
    for peer in [alice, zoe] {
        until_listed(peer, &["open (retracted)", "taken (retracted)"]);
        assert_eq!(done(peer, json!({"do": "alerts"}))["alerts"][0]["calls"], json!(["alice"]));
    }
    post(alice, &hook, "[RESOLVED] Login hunter2");
    for peer in [alice, zoe] {
        until_listed(peer, &["taken (retracted)"]);
    }
}

#[test]
fn it_pages_without_its_text() {
    check_pages(&[], 1);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn it_is_repeated_without_its_text() {
    check_pages(&[("--notify-repeat", "1s")], 2);
}

#[test]
fn the_replies_about_it_name_it_only_until_it_is_retracted() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let message = post_group(alice, &hook, &[("Disk", "is full"), ("hunter2", "has leaked")]);
    let id = id_of(alice, "hunter2");
    for action in ["take", "close"] {
        done(alice, json!({"do": "alerts", action: id}));
    }
    let replies = || {
        let entries = done(alice, json!({"do": "history", "last": 2}));
        Vec::from_iter(entries["entries"].as_array().unwrap().iter().map(|entry| entry["alert_reply"].clone()))
    };
    let with_name = |name: Value| ["take", "close"].map(|action| json!({"action": action, "id": id, "name": name}));
    eventually("both replies name the alert", || replies() == with_name(json!("hunter2: has leaked")));

    assert!(mesh.output("alice", &["export"]).contains("closed the alert: hunter2: has leaked"));

    done(alice, json!({"do": "retract", "message": message}));
    assert_eq!(replies(), with_name(Value::Null));
    assert!(!json!(history(alice)).to_string().contains("hunter2"));
    assert!(!mesh.output("alice", &["export"]).contains("hunter2"));
}

fn check_pages(options: &[(&str, &str)], count: usize) {
    // The command fails until the retraction, so that the first page is still to come then.
    let command = format!(r#"[ -e "$FOLDER/works" ] && {COMMAND}"#);
    let (mesh, hook) = alone(&[&[("--notify", command.as_str())], options].concat());
    let alice = mesh.peer("alice");
    let message = post(alice, &hook, "[FIRING] mysqldump -phunter2\n@alice");
    alice.process().complaint("about the failure", |line| line.contains("--notify"));
    done(alice, json!({"do": "retract", "message": message}));
    std::fs::write(mesh.path("works"), "").unwrap();

    eventually("alice is paged", || pages(&mesh, "alice").len() >= count);
    for page in pages(&mesh, "alice") {
        assert_eq!(page["summary"], "[FIRING] (retracted)");
        assert!(!page.to_string().contains("hunter2"), "{page}");
    }
    until_erased(&mesh.path("alice"));
}
