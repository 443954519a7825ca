//! The alerts, missed runs, private messages and restored groups that releases stored under
//! `scripts/recording/on_call.py`.

#![cfg(test)]

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, history};
use mesh_tests::side_by_side;
use serde_json::{Value, json};

use super::recording::Recorded;
use super::stores::assert_has;

const ON_CALL: [&str; 2] = ["0.1.4/on-call", "0.1.5/on-call"];

#[test]
fn the_alerts_of_0_1_4_keep_their_takers_and_are_resolved_by_their_senders() {
    for start in [Recorded::open, Recorded::restore] {
        let recorded = start("0.1.4/on-call", Some(3));
        assert_has(&json!(history(recorded.alice())), &recorded.expected["history"]);
        assert_has(&alerts(&recorded), &recorded.expected["alerts"]);

        post(&recorded, "?key=backup&state=resolved", "");
        let only_mail = json!({"labels": {"alertname": "Mail"}, "annotations": {"summary": "@ana look"}});
        let group = json!({"version": "4", "status": "firing", "groupKey": "prod", "alerts": [only_mail]});
        post(&recorded, "", &group.to_string());
        assert_has(&alerts(&recorded), &json!([{"headline": "Mail"}]));
    }
}

#[test]
fn the_alerts_of_0_1_5_keep_their_parts_and_starts_and_are_resolved_by_their_senders() {
    for start in [Recorded::open, Recorded::restore] {
        let recorded = start("0.1.5/on-call", Some(3));
        assert_has(&json!(history(recorded.alice())), &recorded.expected["history"]);
        assert_has(&alerts(&recorded), &recorded.expected["alerts"]);

        post(&recorded, "", &volumes("resolved", "2020-01-01T00:00:00Z"));
        post(&recorded, "?key=backup&state=resolved", "");
        let mut left: Vec<_> = alerts(&recorded).as_array().unwrap().iter().map(|it| it["name"].to_string()).collect();
        left.sort();
        assert_eq!(left, [r#""Disk""#, r#""Mail""#]);
    }
}

#[test]
fn the_alerts_of_0_1_6_keep_their_takers_and_end_when_they_are_resolved() {
    for start in [Recorded::open, Recorded::restore] {
        let recorded = start("0.1.6/senders", Some(3));
        assert_has(&json!(history(recorded.alice())), &recorded.expected["history"]);
        assert_has(&alerts(&recorded), &recorded.expected["alerts"]);
        let resolve_host = |name: &str, sender: &str| {
            let alert = json!({"labels": {"alertname": name}, "startsAt": "2020-01-01T00:00:00Z"});
            let group = json!({"status": "resolved", "groupKey": "hosts", "externalURL": sender, "alerts": [alert]});
            post(&recorded, "", &group.to_string());
        };
        let recover_monitor = |group: &str| {
            post(&recorded, "", &json!({"text": format!("_{group}_\nAPI\n[API] [✅ Up] 200")}).to_string());
        };

        resolve_host("Other", "http://us.example:9093");
        recover_monitor("Staging");
        assert_has(&alerts(&recorded), &recorded.expected["alerts"]);

        resolve_host("HostDown", "http://eu.example:9093");
        recover_monitor("Production");
        post(&recorded, "?key=backup&state=resolved", "");
        let mut left: Vec<_> = alerts(&recorded).as_array().unwrap().iter().map(|it| it["name"].to_string()).collect();
        left.sort();
        assert_eq!(left, [r#""Disk""#, r#""Mail""#]);
    }
}

#[test]
fn a_start_that_0_1_5_stored_tells_the_next_outage_from_the_taken_one() {
    let recorded = Recorded::open("0.1.5/on-call", Some(3));
    let since = || {
        let listed = alerts(&recorded);
        let is_cache = |alert: &&Value| alert["labels"] == json!(["claim=cache"]);
        listed.as_array().unwrap().iter().find(is_cache).unwrap()["since"].clone()
    };
    let stored_since = since();
    post(&recorded, "", &volumes("firing", "2020-01-01T03:00:00Z"));
    assert_ne!(since(), stored_since);
}

#[test]
fn missed_runs_stay_listed_until_they_have_run() {
    side_by_side(ON_CALL, check_missed_runs);
}

fn check_missed_runs(recording: &str) {
    let recorded = Recorded::open(recording, Some(3));
    let missed = || recorded.alice().ask(json!({"do": "runs"}))["missed"].clone();
    assert_has(&missed(), &recorded.expected["missed"]);
    assert_eq!(recorded.run_once("backup-1").stdout, ["ran"]);
    assert_has(&missed(), &json!([{"key": "report-1"}]));
}

#[test]
fn kept_private_messages_reach_their_readers_while_the_sender_is_away() {
    side_by_side(ON_CALL, check_private_messages);
}

fn check_private_messages(recording: &str) {
    let mut recorded = Recorded::copy(recording);
    let alice = recorded.mesh.start(recorded.launch_alice("alice"));
    assert_eq!(alice.wait("her message", |event| event.is("private"))["text"], "unread by alice");
    let is_private = |event: &Value| event["event"] == "private" && event["from"] == "bob";
    let ana = recorded.visitor(&recorded.expected["account_token"]);
    assert_eq!(ana.follow_as_device().until("ana's message", is_private).1["text"], "kept for ana");
}

#[test]
fn a_group_that_0_1_4_restored_goes_on_and_keeps_its_old_member_out() {
    let recorded = Recorded::open("0.1.4/restored", Some(3));
    let alice = recorded.alice();
    assert_has(&alerts(&recorded), &recorded.expected["alerts"]);

    let old = recorded.launch("old").with("--voters", 1).leader(alice.address()).run();
    assert_eq!(old.code, 4, "{old:?}");
    assert_has(&json!(history(alice)), &recorded.expected["history"]);

    // The restore is still known, so the acknowledgement from the backup covers no further firing.
    post(&recorded, "?key=backup&state=firing", "Backup");
    eventually("every alert is open", || alerts(&recorded).as_array().unwrap().iter().all(|it| it["state"] == "open"));
}

/// Returns Alertmanager's post about the two alerts with labels in the recording of 0.1.5.
fn volumes(status: &str, start: &str) -> String {
    let alerts = ["orders", "cache"].map(|claim| {
        let labels = json!({"alertname": "VolumeFull", "claim": claim, "instance": "db1", "severity": "critical"});
        json!({"labels": labels, "startsAt": start})
    });
    json!({"version": "4", "status": status, "groupKey": "volumes", "alerts": alerts}).to_string()
}

fn alerts(recorded: &Recorded) -> Value {
    recorded.alice().ask(json!({"do": "alerts"}))["alerts"].clone()
}

fn post(recorded: &Recorded, query: &str, body: &str) {
    let route = format!("POST /hooks/{}{query}", recorded.expected["hook_token"].as_str().unwrap());
    eventually("the hook answers", || Visitor::owner(recorded.alice()).request(&route, &[], body).status == 200);
}
