//! Alerts that outlast their group, their taker, their hook or the fallback.

use mesh_tests::http::Hook;
use mesh_tests::places::{eventually, eventually_within, until_confirmed, until_voters};
use mesh_tests::{Cluster, PATIENCE};
use serde_json::json;

use super::calls::{account, pages};
use super::open_alerts::{COMMAND, alone, id_of, post, post_with, until_listed};
use super::{column, done, react, start_with_rooms};
use crate::chat::hosting::{host_launch, start_host};

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_newcomer_to_a_restored_group_repeats_all_alerts_but_those_of_the_backup() {
    let (mut mesh, hook) = alone(&[]);
    until_confirmed(&mesh, &post(mesh.peer("alice"), &hook, "[FIRING] Mail\n@bob look"));
    restore(&mut mesh);
    post(mesh.peer("restored"), &hook, "[FIRING] Disk\n@bob look");

    let launch = host_launch(&mesh, "bob").env("FOLDER", mesh.home().dir().display());
    let bob = mesh.start(launch.with("--notify", COMMAND).with("--notify-repeat", "1s"));
    bob.ready();
    until_listed(bob, &["open Disk", "open Mail"]);
    eventually("bob is paged three times", || pages(&mesh, "bob").len() >= 3);
    for summary in column(&pages(&mesh, "bob"), "summary") {
        assert!(summary.contains("Disk") && !summary.contains("Mail"), "{summary}");
    }
}

#[test]
fn a_taken_alert_from_a_backup_is_open_when_it_fires_again() {
    let (mut mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    assert_eq!(post_with(alice, &hook, "key=db1&state=firing", "Disk"), "ok");
    until_confirmed(&mesh, &done(alice, json!({"do": "ack"})).text("message"));
    restore(&mut mesh);

    let restored = mesh.peer("restored");
    until_listed(restored, &["taken Disk"]);
    assert_eq!(post_with(restored, &hook, "key=db1&state=firing", "Disk again"), "ok");
    until_listed(restored, &["open Disk again"]);
    done(restored, json!({"do": "ack"}));
    until_listed(restored, &["taken Disk again"]);
}

#[test]
fn a_taken_alert_is_open_if_it_fires_again_before_or_after_a_takeover() {
    for takeover in [json!({"do": "takeover", "lost": ["bob"]}), json!({"do": "remove", "name": "bob", "lost": true})] {
        // Bob comes first, because the elder of two voters would soon go on without any takeover.
        let mesh = start_with_rooms(&["bob", "alice"], &[]);
        let alice = mesh.peer("alice");
        let hook = Hook::create(alice, "monitor");
        let fire = |key, text| assert_eq!(post_with(alice, &hook, &format!("key={key}&state=firing"), text), "ok");
        let take = |headline| {
            let listed = done(alice, json!({"do": "alerts"}));
            let alert = listed["alerts"].as_array().unwrap().iter().find(|alert| alert["headline"] == headline);
            let ack = done(alice, json!({"do": "ack", "message": alert.unwrap()["message"]}));
            until_confirmed(&mesh, &ack.text("message"));
        };
        for (key, text) in [("mx", "Mail"), ("db", "Disk")] {
            fire(key, text);
            take(text);
        }
        mesh.peer("bob").kill();
        eventually("the quorum is lost", || alice.ask(json!({"do": "status"}))["quorum"] == false);
        fire("mx", "Mail again");
        eventually("alice takes over", || alice.ask(takeover.clone()).is("reply"));
        until_confirmed(&mesh, &alice.say("we go on"));

        until_listed(alice, &["open Mail again", "taken Disk"]);
        take("Mail again");
        fire("db", "Disk again");
        until_listed(alice, &["open Disk again", "taken Mail again"]);
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_firing_after_a_takeover_is_paged_before_its_next_repeat() {
    let (mut mesh, hook) = alone(&[("--notify", COMMAND), ("--notify-repeat", "1h")]);
    start_host(&mut mesh, "bob", &[]);
    until_voters(&mesh, 2);
    let alice = mesh.peer("alice");
    let fire_and_await_page = |text: &str| {
        assert_eq!(post_with(alice, &hook, "key=db&state=firing", &format!("{text} @alice")), "ok");
        eventually_within(2 * PATIENCE, text, || column(&pages(&mesh, "alice"), "summary").concat().contains(text));
    };
    fire_and_await_page("first outage");
    mesh.peer("bob").kill();
    eventually("alice takes over", || alice.ask(json!({"do": "takeover", "lost": ["bob"]})).is("reply"));
    fire_and_await_page("second outage");
}

#[test]
fn the_alert_of_a_removed_member_is_open_again() {
    let mesh = start_with_rooms(&["alice", "bob", "carol"], &[]);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
    let message = post(alice, &Hook::create(alice, "monitor"), "[FIRING] Disk\n@carol look");
    until_confirmed(&mesh, &message);
    until_confirmed(&mesh, &react(carol, &message, "ack"));
    until_listed(alice, &["taken Disk"]);
    eventually("carol is removed", || alice.ask(json!({"do": "remove", "name": "carol"})).is("reply"));
    for peer in [alice, bob] {
        until_listed(peer, &["open Disk"]);
    }
}

#[test]
fn revoking_a_hook_names_its_open_alerts_and_closes_none() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    post(alice, &hook, "[FIRING] Disk");
    post(alice, &Hook::create(alice, "cron"), "[FIRING] Mail");
    let [disk, mail] = ["Disk", "Mail"].map(|headline| id_of(alice, headline));
    let said = mesh.output("alice", &["hook", "revoke", "Monitor"]);
    assert!(said.contains(disk.get(..8).unwrap()) && said.contains("alerts close") && !said.contains("Mail"), "{said}");
    assert_eq!(done(alice, json!({"do": "hook", "revoke": "cron"}))["alerts"][0]["id"], mail);
    until_listed(alice, &["open Mail", "open Disk"]);
}

#[test]
fn removing_the_fallback_warns_and_fails_doctor_until_the_name_has_an_account() {
    let (mesh, _) = alone(&[("--notify-person", COMMAND), ("--notify-fallback", "boss")]);
    let alice = mesh.peer("alice");
    let has_fault = || done(alice, json!({"do": "doctor"}))["findings"].to_string().contains("paging_failed");
    account(alice, "eli");
    assert!(!mesh.output("alice", &["person", "remove", "eli"]).contains("--notify-fallback"));
    assert!(!has_fault());
    for removal in [&["person", "remove", "boss"][..], &["remove", "boss"]] {
        account(alice, "boss");
        done(alice, json!({"do": "person", "renew": "boss"}));
        eventually("the fallback is in order", || !has_fault());
        assert!(mesh.output("alice", removal).contains("--notify-fallback"), "{removal:?}");
        eventually("doctor finds the fault", has_fault);
        assert_eq!(mesh.run("alice", &["doctor", "--cluster"]).code, 1);
    }
}

/// Replaces alice by the member `restored`, which starts from her backup.
fn restore(mesh: &mut Cluster) {
    mesh.output("alice", &["backup", "backup.db"]);
    mesh.peer("alice").kill();
    mesh.home().output("restore backup.db --data-dir restored");
    start_host(mesh, "restored", &[]);
}
