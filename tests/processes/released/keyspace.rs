//! Checks of the keys, sessions and locks that a release stored under `scripts/recording/keyspace.py`.

#![cfg(test)]

#[expect(dead_code, reason = "these tests need only part of the client")]
#[path = "../../services/locks/http.rs"]
mod consul_client;

use std::path::Path;

use mesh_tests::Control;
use mesh_tests::places::eventually;
use serde_json::{Value, json};

use self::consul_client::Api;
use super::stores::assert_has;

/// Checks that all keys and sessions are as recorded, and that each session still governs the key of its name.
pub(super) fn check_keys_and_sessions(port: u16, expected: &Value) {
    let api = Api(port);
    eventually("the keys can be read", || api.call("GET kv/?keys", "").status == 200);
    assert_has(&api.json("GET kv/?recurse", ""), &expected["keys"]);
    assert_has(&api.json("GET session/list", ""), &expected["sessions"]);
    let rival = api.session(r#"{"TTL":"1h"}"#);
    for session in expected["sessions"].as_array().unwrap() {
        let id = session["ID"].as_str().unwrap();
        let key = session["Name"].as_str().unwrap();
        assert_eq!(api.json(&format!("PUT kv/{key}?acquire={rival}"), ""), false);
        assert_eq!(api.json(&format!("PUT session/renew/{id}"), "")[0]["ID"], id);
        assert_eq!(api.json(&format!("PUT session/destroy/{id}"), ""), true);
        let status = if session["Behavior"] == "delete" { 404 } else { 200 };
        assert_eq!(api.call(&format!("GET kv/{key}"), "").status, status, "{key}");
    }
}

/// Checks that the recorded locks are still held, with their fencing tokens, and that another can be taken.
pub(super) fn check_locks(socket: &Path, expected: &Value) {
    let mut control = Control::connect(socket).unwrap();
    let held = control.ask(&json!({"do": "locks"})).unwrap();
    assert_has(&held["locks"], &expected["locks"]);
    if let Some(since) = expected.get("locked_since") {
        assert_eq!(held["since"], *since);
    }
    let mut attempt = |name: &Value| control.ask(&json!({"do": "lock", "name": name, "no_wait": true})).unwrap();
    for lock in expected["locks"].as_array().unwrap() {
        assert_eq!(attempt(&lock["name"])["code"], "held");
    }
    assert_eq!(attempt(&json!("free"))["held"], true);
}
