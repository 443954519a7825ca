//! Hooks that post into rooms, and taking their alerts.

use mesh_tests::PATIENCE;
use mesh_tests::http::Hook;
use mesh_tests::places::until_confirmed;
use serde_json::json;

use super::{done, entries, heard, react, start_with_rooms, texts};
use crate::chat::hosting::start_hosts;

#[test]
fn a_ticket_number_that_looks_like_a_label_stays_in_the_text_and_the_headline() {
    let mesh = start_with_rooms(&["alice"], &["db"]);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "tickets");
    for text in ["[#INC-12] opened", "[#INC-13] opened"] {
        assert_eq!(hook.post(alice, text).status, 200);
        assert_eq!(alice.hears(text)["alert"]["headline"], text);
    }
}

#[test]
fn a_hook_posts_once_into_its_room_and_into_main_while_that_is_archived() {
    let mesh = start_with_rooms(&["alice", "bob"], &["db", "web"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let hook = Hook::create(alice, "prom");
    let post = |text| {
        for receiver in [alice, bob] {
            assert_eq!(hook.post(receiver, text).status, 200);
        }
    };
    post("[#web] unbound");
    mesh.output("alice", &["hook", "move", "prom", "--room", "db"]);
    assert_eq!(done(bob, json!({"do": "hook"}))["hooks"][0]["room"], "db");
    post("bound");
    mesh.output("bob", &["room", "archive", "db"]);
    post("archived");
    mesh.output("bob", &["room", "reopen", "db"]);
    post("[#web] reopened");
    mesh.output("bob", &["hook", "move", "prom", "--room", "main"]);
    post("moved back");
    until_confirmed(&mesh, &bob.hears("moved back").text("id"));
    assert_eq!(texts(bob, "main"), ["(#web) unbound", "archived", "moved back"]);
    let db = texts(bob, "db");
    assert!(db.len() == 2 && db[0] == "[#db] bound" && db[1].ends_with("reopened"), "{db:?}");
    assert_eq!(texts(bob, "web"), [""; 0]);
    assert_eq!(bob.ask(json!({"do": "hook", "move": "nobody", "room": "db"}))["code"], "unknown_hook");
}

#[test]
fn ack_takes_the_latest_firing_alert_and_an_export_says_who_did() {
    let mesh = start_with_rooms(&["alice", "bob"], &["db"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    assert_eq!(bob.ask(json!({"do": "ack"}))["code"], "unknown_message");
    let [prom, cron] = ["prom", "cron"].map(|name| Hook::create(alice, name));
    done(alice, json!({"do": "hook", "move": "prom", "room": "db"}));
    let [firing, _] = [("firing", "Disk<b>Full"), ("resolved", "SlowQueries")].map(|(state, name)| {
        let alert = json!({"status": state, "labels": {"alertname": name}, "annotations": {}});
        let body = json!({"version": "4", "status": state, "groupKey": name, "alerts": [alert]});
        assert_eq!(prom.post_as(alice, "application/json", &body.to_string()).status, 200);
        bob.wait(state, |event| event["alert"]["state"] == state).text("id")
    });
    assert_eq!(cron.post(alice, "backup failed").status, 200);
    let latest = bob.hears("backup failed").text("id");
    until_confirmed(&mesh, &latest);
    assert_eq!(done(alice, json!({"do": "ack", "room": "main"}))["target"], latest);
    assert_eq!(done(alice, json!({"do": "ack"}))["target"], firing);

    assert!(mesh.output("bob", &["ack", "--room", "db"]).contains("Disk<b>Full"));
    let ack = alice.wait("bob's ack", |event| event["from"] == "bob" && event["text"] == "[#db] [+] ack");
    assert_eq!(ack["reply_to"], firing);
    mesh.output("bob", &["unreact", &firing, "ack"]);
    heard(alice, &react(bob, &firing, "👀"));
    // The alert itself lies before the export.
    for format in ["markdown", "html"] {
        let export =
            mesh.output("alice", &["export", "--format", format, "--room", "db", "--since", &ack.text("sent_at")]);
        for part in ["bob", "took the alert: Disk&lt;b&gt;Full", "gave back the alert: Disk", "reacted with 👀"] {
            assert!(export.contains(part), "{part}: {export}");
        }
    }
    done(alice, json!({"do": "retract", "message": firing}));
    assert!(mesh.output("alice", &["export"]).contains("\ntook that message\n"));
}

#[test]
fn an_alert_is_open_until_its_own_hook_resolves_it() {
    let mesh = start_hosts(&["alice"]);
    let alice = mesh.peer("alice");
    let [prod, staging] = ["prod", "staging"].map(|name| Hook::create(alice, name));
    let post = |hook: &Hook, text| {
        assert_eq!(hook.post(alice, text).status, 200);
        alice.hears(text)
    };
    let firing = post(&prod, "[FIRING] DiskFull\n98% used");
    assert_ne!(post(&staging, "[RESOLVED] DiskFull\n10% used")["alert"]["series"], firing["alert"]["series"]);
    assert_eq!(done(alice, json!({"do": "ack"}))["target"], firing["id"]);
    assert_eq!(post(&prod, "[RESOLVED] DiskFull")["alert"]["series"], firing["alert"]["series"]);
    assert_eq!(alice.ask(json!({"do": "ack"}))["code"], "unknown_message");
}

#[test]
fn a_scripts_alert_stays_open_when_another_host_recovers() {
    let mesh = start_hosts(&["alice"]);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "cron");
    let posted =
        ["[FIRING] Disk\ndb1 at 98%", "[FIRING] Disk\ndb2 at 97%", "[RESOLVED] Disk\ndb2 at 10%"].map(|text| {
            assert_eq!(hook.post(alice, text).status, 200);
            alice.hears(text)
        });
    assert_eq!(done(alice, json!({"do": "ack"}))["target"], posted[0]["id"]);
}

#[test]
fn a_group_of_alerts_is_open_until_its_last_one_resolves() {
    let mesh = start_hosts(&["alice"]);
    let alice = mesh.peer("alice");
    let hook = Hook::create(alice, "prom");
    // Alertmanager reports each resolution once, so every message has another headline.
    for resolved in 0..=3_usize {
        let status = |host| if host < resolved { "resolved" } else { "firing" };
        let alert =
            |host| json!({"status": status(host), "labels": {"alertname": "Disk", "instance": format!("db{host}")}});
        let alerts: Vec<_> = (resolved.saturating_sub(1)..3).map(alert).collect();
        let body = json!({"version": "4", "status": status(2), "groupKey": "Disk", "alerts": alerts});
        assert_eq!(hook.post_as(alice, "application/json", &body.to_string()).status, 200);
        let latest = entries(alice, "main").pop().unwrap();
        let ack = alice.ask(json!({"do": "ack"}));
        if resolved < 3 {
            assert_eq!(ack["target"], latest["id"]);
        } else {
            assert_eq!(ack["code"], "unknown_message");
        }
    }
}

#[test]
fn the_shells_history_folds_an_alert_only_in_a_terminal() {
    let mesh = start_hosts(&["alice"]);
    let alice = mesh.peer("alice");
    assert_eq!(Hook::create(alice, "cron").post(alice, "**[FIRING] Backup**\nno space").status, 200);
    let in_terminal = |arguments: &[&str]| {
        let mut command = mesh.shell("alice", arguments);
        command.env("TERM", "xterm").env_remove("NO_COLOR");
        rexpect::session::spawn_command(command, PATIENCE.as_millis().try_into().ok()).unwrap().exp_eof().unwrap()
    };
    let folded = in_terminal(&["history"]);
    assert!(folded.contains("Backup") && folded.contains("--full") && !folded.contains("no space"), "{folded}");
    for whole in [in_terminal(&["history", "--full"]), in_terminal(&["search", "space"])] {
        assert!(whole.contains("no space") && !whole.contains("**"), "{whole}");
    }
    assert!(mesh.output("alice", &["history"]).ends_with(r"**[FIRING] Backup**\nno space"));
}
