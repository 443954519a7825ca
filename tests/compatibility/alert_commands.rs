//! What 0.1.4 introduced: the list of alerts, missed runs, renewed accounts, and reading without a quorum.

use std::path::Path;

use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, Peer, program};
use serde_json::{Value, json};

use crate::recording::assert_compatible;
use crate::release::Release;
use crate::solo::Solo;

#[test]
fn alerts_keep_their_fields_and_codes() {
    /// `DISK`, `MAIL` and `POWER` stand for the ids of those alerts.
    const ALERTS: &str = r#"
        {"do":"alerts"} {"do":"alerts","room":"main"} {"do":"alerts","room":"nowhere"} {"do":"ack"}
        {"do":"alerts","take":"MAIL"} {"do":"alerts"} {"do":"alerts","close":"MAIL"} {"do":"alerts","close":"MAIL"}
        {"do":"alerts","take":"0"} {"do":"person","test":"alice"}
    "#;
    const COMMANDS: &str = "alerts,alerts --json,alerts --room nowhere,alerts take POWER,alerts close POWER --json,\
                            alerts take POWER,alerts take,ack --json,alerts close DISK,ack";
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        let alice = solo.alice();
        let hook = Hook::create(alice, "prom");
        for (query, text) in [("key=a", "Mail"), ("key=b&state=firing", "Power"), ("key=c&state=odd", "Disk\n@alice")] {
            let answer = Visitor::owner(alice).request(&format!("POST /hooks/{}?{query}", hook.token()), &[], text);
            recording.note(format!("{query}: {} {}", answer.status, answer.body.starts_with("ok, but")));
        }
        recording.shape("event", alice.wait("an alert", |event| event["hook"] == true).fields());
        let listed = alerts(alice);
        let with_ids = |text: &str| {
            let mut text = text.to_owned();
            for alert in &listed {
                let name = alert["headline"].as_str().unwrap().to_uppercase();
                text = text.replace(&name, alert["id"].as_str().unwrap());
            }
            text
        };
        recording.ask_each(alice, "alerts", &with_ids(ALERTS));
        for words in COMMANDS.split(',') {
            recording.outcome(words, &solo.run(&with_ids(words)));
        }
    });
}

#[test]
fn missed_runs_renewals_and_further_options_keep_their_fields_and_exit_codes() {
    const JSON: &str = r#"
        {"do":"runs"} {"do":"person","add":"ana"} {"do":"person","renew":"ana","moderator":true}
        {"do":"person","renew":"nobody"} {"do":"person","confirm":"ana"} {"do":"upgrade","to":2}
        {"do":"upgrade","to":9} {"do":"status","current":true} {"do":"remove","name":"nobody","lost":true}
    "#;
    const COMMANDS: &str = "runs,run --once a --wait 1m --signal first -- true,run --once b --signal odd -- true,\
                            lock a --interactive -- true,backup copy.db --require-current --json,\
                            restore copy.db --check --json,person renew ana,upgrade --to 3,remove nobody --lost";
    assert_compatible(|version, recording| {
        let solo = Solo::found(version);
        let mut runner = solo.connect();
        recording.shape("claim", &runner.ask(&json!({"do": "once", "key": "backup", "wait_ms": 1000})).unwrap());
        recording.shape("withdraw", &runner.ask(&json!({"do": "finish", "withdraw": true, "failed": "why"})).unwrap());
        eventually("the run is missed", || solo.alice().ask(json!({"do": "runs"}))["missed"][0].is_object());
        recording.ask_each(solo.alice(), "further", JSON);
        COMMANDS.split(',').for_each(|words| recording.outcome(words, &solo.run(words)));
    });
}

#[test]
fn paging_by_id_finds_the_same_unconfirmed_messages() {
    assert_compatible(|version, recording| {
        let mut mesh = Cluster::empty();
        for name in ["ana", "ben", "cy"] {
            let launch = if name == "ana" { mesh.launch(name) } else { mesh.through_first(name) };
            mesh.start(launch.using(version)).ready();
        }
        until_voters(&mesh, 3);
        let ana = mesh.peer("ana");
        place_of(ana, &ana.say("door 0"));
        mesh.peer("ben").kill();
        mesh.peer("cy").kill();
        eventually("the quorum is lost", || ana.ask(json!({"do": "status"}))["quorum"] == false);
        (1..=12).for_each(|number| _ = ana.say(&format!("door {number}")));

        let mut command = json!({"do": "search", "query": "door", "last": 5});
        let mut found = Vec::new();
        loop {
            let page = ana.ask(command.clone());
            found.splice(..0, page["entries"].as_array().unwrap().clone());
            if page["more"] == false && page["truncated"] != true {
                break;
            }
            command["before_id"] = page["entries"][0]["id"].clone();
        }
        for (position, entry) in found.iter().enumerate() {
            recording.shape(&format!("result {position}"), entry);
        }
    });
}

#[test]
fn an_alert_that_fires_at_one_version_is_taken_and_ended_at_the_other() {
    let release = Release::latest();
    let mut mesh = Cluster::empty();
    start(&mut mesh, "old", &release.node());
    start(&mut mesh, "new", program::node());
    until_voters(&mesh, 2);
    let [old, new] = ["old", "new"].map(|name| mesh.peer(name));
    let hook = Hook::create(old, "cron");
    let until_listed = |states: &[&str]| {
        for peer in [old, new] {
            eventually(&format!("{} lists {states:?}", peer.name()), || {
                alerts(peer).iter().map(|alert| &alert["state"]).eq(states)
            });
        }
    };
    for (first, second, resolution) in [(old, new, "[OK]"), (new, old, "[RESOLVED]")] {
        assert_eq!(hook.post(first, &format!("[FIRING] Backup of {}\n[INFO] 1.5 GB", first.name())).status, 200);
        until_listed(&["open"]);
        assert!(second.ask(json!({"do": "ack"})).is("reply"));
        until_listed(&["taken"]);
        let text = format!("{resolution} Backup of {}\n[INFO] 2.5 GB", first.name());
        assert_eq!(hook.post(second, &text).status, 200);
        until_listed(&[]);
    }
}

#[test]
fn a_group_with_starts_and_mentions_fires_at_one_version_and_ends_at_the_other() {
    let release = Release::latest();
    let mut mesh = Cluster::empty();
    start(&mut mesh, "old", &release.node());
    start(&mut mesh, "new", program::node());
    until_voters(&mesh, 2);
    let [old, new] = ["old", "new"].map(|name| mesh.peer(name));
    let hook = Hook::create(old, "prom");
    let post = |peer: &Peer, status: &str, start: &str, hosts: &[&str]| {
        let alert = |host: &&str| {
            let labels = json!({"alertname": "DiskFull", "instance": host, "severity": "critical"});
            json!({"status": status, "labels": labels, "startsAt": start})
        };
        let body = json!({"groupKey": "g", "status": status, "alerts": hosts.iter().map(alert).collect::<Value>()});
        let route = format!("POST /hooks/{}?mention=old", hook.token());
        assert_eq!(Visitor::owner(peer).request(&route, &[], &body.to_string()).status, 200);
    };
    let until_listed = |count: usize| {
        eventually(&format!("both list {count} alerts"), || [old, new].iter().all(|it| alerts(it).len() == count));
    };
    for hosts in [&["db1"][..], &["db2", "db3"]] {
        for (first, second, start) in [(old, new, "2020-01-01T00:00:00Z"), (new, old, "2020-01-02T00:00:00Z")] {
            post(first, "firing", start, hosts);
            until_listed(hosts.len());
            for (at_old, at_new) in alerts(old).iter().zip(&alerts(new)) {
                assert_eq!((&at_old["id"], &at_old["calls"]), (&at_new["id"], &json!(["old"])));
                assert!(!at_old["detail"].to_string().contains("2020"), "{at_old}");
            }
            post(second, "resolved", start, hosts);
            until_listed(0);
        }
    }
}

fn start(mesh: &mut Cluster, name: &str, version: &Path) {
    let launch = if mesh.live().is_empty() { mesh.launch(name) } else { mesh.through_first(name) };
    mesh.start(launch.using(version).with("--web", 0)).ready();
}

fn alerts(peer: &Peer) -> Vec<Value> {
    peer.ask(json!({"do": "alerts"}))["alerts"].as_array().unwrap().clone()
}
