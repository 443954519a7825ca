//! Checks of the accounts, private messages and calls that a release stored under `scripts/recording/people.py`.

#![cfg(test)]

use mesh_tests::places::eventually;
use mesh_tests::side_by_side;
use serde_json::{Value, json};

use super::recording::Recorded;
use super::stores::assert_has;

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_calls_that_a_release_left_open_are_paged() {
    side_by_side(["0.1.3/chat", "0.1.4/chat"], check_open_calls);
}

fn check_open_calls(name: &str) {
    let mut recorded = Recorded::copy(name);
    let pager = format!("touch '{}'/paged-$FOLKMOOT_PERSON", recorded.mesh.home().dir().display());
    recorded.mesh.start(recorded.launch_alice("alice").with("--notify-person", pager)).ready();
    eventually("ana and cy are paged", || recorded.path("paged-ana").exists() && recorded.path("paged-cy").exists());
}

/// Everybody keeps their id and role, the reopened guest URL is open, and a removed account stays out.
pub(super) fn check_accounts(recorded: &Recorded) {
    let list = recorded.alice().ask(json!({"do": "person"}));
    assert_has(&list["people"], &recorded.expected["people"]);
    assert_eq!(list["closed"], false);
    assert!(recorded.refuses(&recorded.expected["account_tokens"]["dan"]));
}

/// After a restore, the accounts are listed with their roles, but none can sign in.
pub(super) fn check_lapsed_accounts(restored: &Recorded) {
    let people = restored.expected["people"].as_array().unwrap();
    let accounts = people.iter().filter(|person| person["role"] != "guest");
    let lapsed: Value =
        accounts.map(|account| json!({"name": account["name"], "role": account["role"], "lapsed": true})).collect();
    assert_has(&restored.alice().ask(json!({"do": "person"}))["people"], &lapsed);
    for (name, token) in restored.expected["account_tokens"].as_object().unwrap() {
        assert!(restored.refuses(token), "{name} is not refused");
    }
}

/// A device gets the sent, read and unread messages and the read marks, and a waiting message is delivered.
pub(super) fn check_private_messages(recorded: &Recorded) {
    let device = |name: &str| recorded.visitor(&recorded.expected["account_tokens"][name]).follow_as_device();
    let browser =
        |name: &str| recorded.visitor(&recorded.expected["account_tokens"][name]).sign_in().follow_as_device();
    for (name, mut stream) in [("ana", browser("ana")), ("ben", device("ben"))] {
        let mut opening = stream.through("the status", |event| event["ref"] == "status");
        opening.retain(|event| matches!(event["event"].as_str(), Some("private" | "private_sent" | "reading")));
        assert_has(&json!(opening), &recorded.expected["records"][name]);
    }
    let mut ana = device("ana");
    let mut cy = browser("cy");
    let (_, private) = cy.until("the waiting message", |event| event["event"] == "private");
    assert_eq!(private["from"], "ana");
    assert_eq!(private["text"], "welcome, cy");
    ana.until("the receipt", |event| event["event"] == "private_state" && event["state"] == "delivered");
}
