//! What 0.1.5 introduced: the parts of an alert, `mention` and `status` at a hook, and further fields of commands.

use std::fs;

use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Peer};
use serde_json::{Value, json};

use crate::recording::assert_compatible;
use crate::solo::Solo;

#[test]
fn the_parts_of_alerts_and_the_shells_texts_about_them_stay() {
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        let alice = solo.alice();
        let hook = Hook::create(alice, "prom");
        recording.note(post(alice, &hook, "mention=alice", &group("firing", &["orders", "cache"])));
        recording.shape("event", alice.wait("the alerts", |event| event["hook"] == true).fields());
        recording.ask_each(alice, "parts", r#"{"do":"alerts"} {"do":"history","mention":true}"#);

        // The shell's sentences are compared as they are, because scripts look for headlines in them. Which of the two
        // alerts comes first depends on the hook's token.
        recording.note(solo.run("ack").stdout.concat().replace("cache", "orders"));
        post(alice, &hook, "mention=alice", &group("resolved", &["orders", "cache"]));
        let late = solo.run("ack");
        let names_headline = late.stderr.concat().contains("has ended (VolumeFull (claim=");
        recording.note(format!("a late ack: exit {}, with the headline: {names_headline}", late.code));
    });
}

#[test]
fn a_status_resolves_and_an_unknown_name_gets_a_complaint() {
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        let alice = solo.alice();
        let hook = Hook::create(alice, "cron");
        for (query, body) in [
            ("key=a&mention=nobody", "Mail"),
            ("key=a&status=resolved", "Mail"),
            ("key=b&mention=alice", "Disk"),
            ("key=b", r#"{"text":"Disk","state":"resolved"}"#),
        ] {
            let has_complaint = post(alice, &hook, query, body).starts_with("ok, but");
            let listed = recording.ask(alice, query, json!({"do": "alerts"}));
            let count = listed["alerts"].as_array().unwrap().len();
            recording.note(format!("{query}: complaint: {has_complaint}, open alerts: {count}"));
        }
    });
}

#[test]
fn a_pager_keeps_getting_the_brief_the_link_and_the_mark_of_a_resolution() {
    assert_compatible(|version, recording| {
        let mut mesh = Cluster::empty();
        let pages = mesh.path("pages");
        let launch = mesh.launch("alice").using(version).with("--web", 0).with("--web-name", "localhost");
        let alice = mesh.start(launch.with("--notify", format!("cat >>'{}'", pages.display())));
        let hook = Hook::create(alice, "prom");
        for (position, status) in ["firing", "resolved"].into_iter().enumerate() {
            post(alice, &hook, "mention=alice", &group(status, &["orders"]));
            let page = || {
                let written = fs::read_to_string(&pages).ok()?;
                serde_json::from_str::<Value>(written.lines().nth(position)?).ok()
            };
            eventually("alice is paged", || page().is_some());
            let page = page().unwrap();
            recording.shape(status, &page);
            recording.note(format!("{} {}", page["brief"], page["summary"]));
        }
    });
}

/// Returns Alertmanager's post about one alert for each claim.
fn group(status: &str, claims: &[&str]) -> String {
    let alert = |claim: &&str| {
        json!({
            "status": status,
            "labels": {"alertname": "VolumeFull", "claim": claim, "instance": "db1", "severity": "critical"},
            "annotations": {"summary": "It is almost full."},
            "startsAt": "2020-01-01T00:00:00Z",
        })
    };
    json!({"groupKey": "volumes", "status": status, "alerts": claims.iter().map(alert).collect::<Value>()}).to_string()
}

/// Returns the hook's answer.
fn post(peer: &Peer, hook: &Hook, query: &str, body: &str) -> String {
    let answer = Visitor::owner(peer).request(&format!("POST /hooks/{}?{query}", hook.token()), &[], body);
    assert_eq!(answer.status, 200, "{answer:?}");
    answer.body
}
