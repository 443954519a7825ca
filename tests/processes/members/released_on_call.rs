//! The alerts, missed runs, private messages and restored groups that 0.1.4 stored under `scripts/record_on_call.py`.

#![cfg(test)]

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, history};
use serde_json::{Value, json};

use super::released_recording::Recorded;
use super::released_stores::assert_has;

#[test]
fn the_alerts_of_0_1_4_keep_their_takers_and_are_resolved_by_their_senders() {
    for start in [Recorded::open, Recorded::restore_by_command] {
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
fn the_missed_runs_of_0_1_4_stay_listed_until_they_have_run() {
    let recorded = Recorded::open("0.1.4/on-call", Some(3));
    let missed = || recorded.alice().ask(json!({"do": "runs"}))["missed"].clone();
    assert_has(&missed(), &recorded.expected["missed"]);
    assert_eq!(recorded.run_once("backup-1").stdout, ["ran"]);
    assert_has(&missed(), &json!([{"key": "report-1"}]));
}

#[test]
fn the_private_messages_that_0_1_4_kept_reach_their_readers_while_the_sender_is_away() {
    let mut recorded = Recorded::copy("0.1.4/on-call");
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

fn alerts(recorded: &Recorded) -> Value {
    recorded.alice().ask(json!({"do": "alerts"}))["alerts"].clone()
}

fn post(recorded: &Recorded, query: &str, body: &str) {
    let route = format!("POST /hooks/{}{query}", recorded.expected["hook_token"].as_str().unwrap());
    eventually("the hook answers", || Visitor::owner(recorded.alice()).request(&route, &[], body).status == 200);
}
