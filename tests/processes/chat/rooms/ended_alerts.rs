//! What becomes of an alert after its end: it can come back, and its retracted text cannot.

use mesh_tests::places::eventually;
use serde_json::json;

use super::calls::{account, pages};
use super::done;
use super::open_alerts::{COMMAND, alone, post, post_with, until_listed};

const PAGES_ONCE: &[(&str, &str)] = &[("--notify", COMMAND)];
const REPEATS: &[(&str, &str)] = &[("--notify", COMMAND), ("--notify-repeat", "2s")];

#[test]
fn an_alert_that_returns_with_the_same_start_is_open_and_pages_again() {
    for options in [PAGES_ONCE, REPEATS] {
        let (mesh, hook) = alone(options);
        let alice = mesh.peer("alice");
        for (step, status) in ["firing", "resolved", "firing"].into_iter().enumerate() {
            let alert = json!({
                "status": status, "labels": {"alertname": "HostDown"}, "annotations": {"summary": "@alice look"},
                "startsAt": "2026-01-01T09:00:00Z",
            });
            let body = json!({"version": "4", "groupKey": "hosts", "status": status, "alerts": [alert]});
            assert_eq!(hook.post_as(alice, "application/json", &body.to_string()).status, 200);
            eventually(&format!("post {step} pages alice with {options:?}"), || {
                let first_pages = pages(&mesh, "alice").into_iter().filter(|page| page["repeat"].is_null());
                first_pages.count() == step + 1
            });
        }
        until_listed(alice, &["open HostDown"]);
    }
}

#[test]
fn a_late_ack_does_not_show_a_retracted_alert() {
    let (mesh, hook) = alone(&[]);
    let alice = mesh.peer("alice");
    let cy = account(alice, "cy");
    let message = post(alice, &hook, "[FIRING] mysqldump -phunter2\n@cy");
    post(alice, &hook, "[RESOLVED] mysqldump -phunter2");
    let notice = done(alice, json!({"do": "retract", "message": message})).text("notice");
    assert!(notice.contains("phones") && notice.contains("earlier backups"), "{notice}");

    for command in [r#"{"do":"ack"}"#, r#"{"do":"type","line":"/ack"}"#] {
        let refusal = cy.act(command);
        assert_eq!(refusal["code"], "unknown_message");
        assert_eq!(refusal["message"], "nothing was taken, because your alert has ended; there is no open alert");
    }
}

#[test]
fn whoever_is_being_paged_when_an_alert_ends_hears_of_its_recovery() {
    let command = format!(r#"{COMMAND}; while [ ! -e "$FOLDER/answers" ]; do sleep 0.05; done"#);
    for repeat in [&[][..], &[("--notify-repeat", "1s")]] {
        let (mesh, hook) = alone(&[&[("--notify", command.as_str())], repeat].concat());
        let alice = mesh.peer("alice");
        post_with(alice, &hook, "key=db1&state=firing", "db1 is down @alice");
        eventually("her phone rings", || !pages(&mesh, "alice").is_empty());
        post_with(alice, &hook, "key=db1&state=resolved", "");
        std::fs::write(mesh.path("answers"), "").unwrap();
        eventually("she hears of the end", || pages(&mesh, "alice").iter().any(|page| page["resolved"] == true));
    }
}

#[test]
fn the_page_about_a_recovery_has_its_own_text_or_its_key_and_never_the_text_of_the_failure() {
    for (recovery, summary) in [("The backup works", "[RESOLVED] The backup works"), ("", "[RESOLVED] backup")] {
        let (mesh, hook) = alone(REPEATS);
        let alice = mesh.peer("alice");
        post_with(alice, &hook, "key=backup&state=firing", "mysqldump -phunter2 @alice");
        eventually("alice is paged", || !pages(&mesh, "alice").is_empty());

        post_with(alice, &hook, "key=backup&state=resolved", recovery);
        let resolution = || pages(&mesh, "alice").into_iter().find(|page| page["resolved"] == true);
        eventually("alice hears of the end", || resolution().is_some());
        let page = resolution().unwrap();
        assert_eq!(page["summary"], summary);
        // The failure may have been retracted, because it has a password.
        assert!(!page.to_string().contains("hunter2"), "{page}");
    }
}
