//! A terminal names an alert by its short form, while scripts keep getting its headline.

#![cfg(test)]

use mesh_tests::http::Hook;
use mesh_tests::{Cluster, Peer, Process};
use serde_json::{Value, json};

use super::attending::{expect, open};

const HEADLINE: &str = "Full (claim=a, instance=db1, job=kubelet, severity=critical)";
const SHORT_FORM: &str = "critical Full (instance=db1): 2 % left";

#[test]
fn every_line_about_an_alert_has_its_short_form() {
    let (mesh, hook) = with_hook();
    let alice = mesh.peer("Alice");
    let mut bob = open(&mesh.through_first("Bob"));
    post(alice, &hook, "firing", &["a"]);
    expect(&mut bob, &[&format!("▲ FIRING {SHORT_FORM} [+2")]);
    bob.send_line("/ack").unwrap();
    expect(&mut bob, &[&format!("**Bob took am[hook]: {SHORT_FORM}**")]);

    // The second alert is told from the first by its claim, and is named because nobody has taken it.
    let group = post(alice, &hook, "firing", &["a", "b"]);
    expect(&mut bob, &["▲ FIRING 2 firing, 0 resolved: critical Full (instance=db1):", "claim=b"]);
    let id = alice.ask(json!({"do": "alerts"}))["alerts"][0]["id"].as_str().unwrap().to_owned();
    for (line, answer) in [
        (format!("/alerts take {id}"), format!("you have taken: {SHORT_FORM} · claim=b")),
        (format!("/alerts close {id}"), format!("you have closed: {SHORT_FORM} · claim=b")),
        (format!("/reply {group} on it"), "Bob replies to am[hook]: 2 firing, 0 resolved: critical Full".into()),
        ("/history".into(), "  **Bob took am[hook]: critical Full (instance=db1)".into()),
    ] {
        bob.send_line(&line).unwrap();
        expect(&mut bob, &[&answer]);
    }
    expect(&mut bob, &["**Bob closed the alert: critical Full", "claim=b**"]);

    post(alice, &hook, "resolved", &["a"]);
    expect(&mut bob, &["✓ RESOLVED"]);
    bob.send_line("/ack").unwrap();
    expect(&mut bob, &["nothing was taken, because your alert has ended: critical Full", "there is no open alert"]);
}

#[test]
fn scripts_get_the_headline_and_no_notice_about_the_word_ack() {
    let (mesh, hook) = with_hook();
    let alice = mesh.peer("Alice");
    let pipe = Process::spawn("Bob", &mut mesh.through_first("Bob").command());
    pipe.line("about the leader", |line| line == "**Alice is now the leader**");
    post(alice, &hook, "firing", &["a"]);
    pipe.line("with the alert", |line| line.starts_with("[am[hook]]"));
    pipe.write(b"ack\n/ack\n");
    pipe.line("with the answer", |line| line == format!("you have taken: {HEADLINE}"));
    assert!(!pipe.stdout().concat().contains("took nothing"));

    let reply = alice.ask(json!({"do": "ack", "shown": true}));
    assert_eq!(reply["headline"], HEADLINE);
    assert_eq!(reply["shown"], format!("you have taken: {HEADLINE}"));
}

#[test]
fn the_word_ack_is_sent_and_gets_a_notice_only_while_an_alert_is_untaken() {
    let (mesh, hook) = with_hook();
    let alice = mesh.peer("Alice");
    let mut bob = open(&mesh.through_first("Bob"));
    post(alice, &hook, "firing", &["a"]);
    expect(&mut bob, &["▲ FIRING"]);
    for word in ["ack", "Ack."] {
        bob.send_line(word).unwrap();
        alice.hears(word);
        expect(&mut bob, &["took nothing: to take an alert, type /ack"]);
    }

    bob.send_line("ack from me\n/ack").unwrap();
    let before = bob.exp_string("Bob took am[hook]").unwrap();
    assert!(!before.contains("took nothing"), "{before}");
    bob.send_line("ack\n/calc 6*7*1000").unwrap();
    let before = bob.exp_string("42000").unwrap();
    assert!(!before.contains("took nothing"), "{before}");
}

fn with_hook() -> (Cluster, Hook) {
    let mut mesh = Cluster::empty();
    let alice = mesh.start(mesh.launch("Alice").with("--web", 0));
    let hook = Hook::create(alice, "am");
    (mesh, hook)
}

/// Posts an alert for each claim, as Alertmanager would. Returns the id of the message.
fn post(peer: &Peer, hook: &Hook, status: &str, claims: &[&str]) -> String {
    let alert = |claim: &&str| {
        let labels =
            json!({"alertname": "Full", "claim": claim, "instance": "db1", "job": "kubelet", "severity": "critical"});
        json!({"status": status, "labels": labels, "annotations": {"summary": "2 % left", "description": "@Bob"}})
    };
    let body = json!({"groupKey": "g", "alerts": claims.iter().map(alert).collect::<Value>()});
    assert_eq!(hook.post_as(peer, "application/json", &body.to_string()).status, 200);
    let latest = peer.ask(json!({"do": "history", "last": 1}));
    latest["entries"][0]["id"].as_str().unwrap().to_owned()
}
