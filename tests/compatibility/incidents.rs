//! Data of the kinds that 0.1.3 introduced, for one version to write and another to find.

use std::path::Path;

use mesh_tests::Control;
use mesh_tests::http::Visitor;
use mesh_tests::places::eventually;
use serde_json::{Value, json};

/// Each incident has a room with an edit and a reaction, a moderator with an unread private message, a removed account
/// and, in a group with `--voters`, a failed run.
#[derive(Default)]
pub(crate) struct Incidents(Vec<Incident>);

struct Incident {
    /// The name of its room and its moderator, the text of its private message, and the key of its run.
    name: String,
    moderator_token: Value,
    removed_token: Value,
}

impl Incidents {
    /// Adds an incident through the member at this control socket, which must serve a page.
    pub(crate) fn add(&mut self, socket: &Path) {
        let name = format!("incident-{}", self.0.len());
        let moderator_token = done(socket, json!({"do": "person", "add": name, "moderator": true}))["token"].take();
        let former = format!("former-{name}");
        let removed_token = done(socket, json!({"do": "person", "add": former}))["token"].take();
        done(socket, json!({"do": "person", "remove": former}));
        let _stream = visitor(socket, &moderator_token).follow_as_device();
        assert_eq!(done(socket, json!({"do": "msg", "to": name, "text": name}))["delivered"], true);

        done(socket, json!({"do": "room", "new": name, "topic": "db1 is down"}));
        let typo = done(socket, json!({"do": "say", "room": name, "text": "disk ful"}));
        let correction = done(socket, json!({"do": "edit", "message": typo["message"], "text": "disk full"}));
        done(socket, json!({"do": "react", "message": correction["message"], "with": "ack"}));
        check_room(socket, &name);

        if has_fixed_voters(socket) {
            let mut runner = Control::connect(socket).unwrap();
            assert_eq!(runner.ask(&json!({"do": "once", "key": name})).unwrap()["won"], true);
            assert_eq!(runner.ask(&json!({"do": "finish", "code": 3})).unwrap()["confirmed"], true);
        }
        self.0.push(Incident { name, moderator_token, removed_token });
    }

    /// Checks that the member at this control socket has all of every incident.
    pub(crate) fn check(&self, socket: &Path) {
        assert!(!self.0.is_empty(), "there is nothing to check");
        for incident in &self.0 {
            check_room(socket, &incident.name);
            check_accounts(socket, incident);
            if has_fixed_voters(socket) {
                check_run(socket, &incident.name);
            }
        }
    }
}

fn check_room(socket: &Path, name: &str) {
    eventually(&format!("#{name} has only the correction and the reaction"), || {
        let page = ask(socket, &json!({"do": "history", "room": name}));
        let Some([correction, reaction]) = page["entries"].as_array().map(Vec::as_slice) else { return false };
        correction["text"] == format!("[#{name}] disk full")
            && correction["replaces"].is_array()
            && reaction["reaction"]["with"] == "ack"
            && reaction["index"].is_u64()
    });
    assert_eq!(done(socket, json!({"do": "room", "name": name}))["room"]["topic"], "db1 is down");
}

fn check_accounts(socket: &Path, incident: &Incident) {
    let moderator = visitor(socket, &incident.moderator_token);
    let removed = visitor(socket, &incident.removed_token);
    eventually("only the moderator is admitted", || {
        moderator.get("/files/none").status != 401 && removed.get("/files/none").status == 401
    });
    let identity = moderator.act(r#"{"do":"whoami"}"#);
    assert!(identity["account"] == incident.name && identity["moderator"] == true, "{identity}");
    moderator.follow_as_device().until("the unread private message", |event| {
        event["event"] == "private" && event["text"] == incident.name && event["read"] == false
    });
}

fn check_run(socket: &Path, key: &str) {
    eventually(&format!("the run {key} is on record"), || {
        let reply = ask(socket, &json!({"do": "runs"}));
        reply["runs"].as_array().into_iter().flatten().any(|run| run["key"] == key && run["code"] == 3)
    });
}

fn has_fixed_voters(socket: &Path) -> bool {
    done(socket, json!({"do": "status"}))["fixed_voters"].is_u64()
}

fn visitor(socket: &Path, token: &Value) -> Visitor {
    let reply = done(socket, json!({"do": "web"}));
    let page = reply["link"].as_str().and_then(|link| link.split('#').next()).unwrap();
    Visitor::with_link(&format!("{page}#{}", token.as_str().unwrap()))
}

fn ask(socket: &Path, command: &Value) -> Value {
    Control::connect(socket).unwrap().ask(command).unwrap()
}

#[track_caller]
fn done(socket: &Path, command: Value) -> Value {
    let reply = ask(socket, &command);
    assert_eq!(reply["event"], "reply", "{command}: {reply}");
    reply
}
