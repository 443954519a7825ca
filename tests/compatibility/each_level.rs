//! Three fixed voters roll from the release and back, with all that their level offers.
//!
//! [`Trio`] checks the job and the once-keys at every step.

use std::path::Path;

use mesh_tests::http::exchange;
use mesh_tests::places::eventually;
use mesh_tests::{Control, ports, program};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::consul_client::Api;
use crate::release::Release;
use crate::trio::{NAMES, Trio};

#[test]
fn a_group_at_level_3_rolls_forward_and_back_with_its_hooks_keys_sessions_and_locks() {
    let release = Release::latest();
    let released = release.node();
    let mut hooks = Hooks::new();
    let apis = NAMES.map(|_| Api(ports::free()));
    let mut trio =
        Trio::found_with([released.as_path(); 3], |at| format!("{} --consul {}", hooks.option(at), apis[at].0));
    eventually("locks have begun", || NAMES.iter().all(|name| trio.ask(name, "status")["locks"]["begun"] == true));
    hooks.add(&trio, 0);
    let session = apis[0].session(r#"{"TTL":"1h"}"#);
    for (step, (at, version, signal)) in steps(&released).enumerate() {
        // The lock is held at a member that stays.
        let other = (at + 1) % 3;
        let mut holder = connect(&trio, other);
        let first = holder.ask(&json!({"do": "lock", "name": "mail", "ttl_ms": 600_000})).unwrap();
        assert_eq!(apis[at].json(&format!("PUT kv/{step}?acquire={session}"), "held"), true);
        let keys = apis[other].json("GET kv/?recurse", "");
        assert_eq!(keys.as_array().unwrap().len(), step + 1);

        trio.restart(at, version, signal);

        assert_same_keys(&apis[at].json("GET kv/?recurse", ""), &keys);
        assert_eq!(apis[at].json(&format!("PUT session/renew/{session}"), "")[0]["ID"], session);
        let second = pass_the_lock(holder, connect(&trio, at));
        assert!(first["fence"].as_str().unwrap() < second["fence"].as_str().unwrap(), "{first} {second}");
        hooks.check(&trio, at);
        hooks.add(&trio, at);
        until_level(&trio, 3);
    }
}

/// Upgrades voters that leave, and downgrades killed ones. The leader is second, so each version leads the other.
pub(crate) fn steps(released: &Path) -> impl Iterator<Item = (usize, &Path, Signal)> {
    let directions = [(program::node(), Signal::TERM), (released, Signal::KILL)];
    directions.into_iter().flat_map(|(version, signal)| [1, 0, 2].map(|at| (at, version, signal)))
}

pub(crate) fn until_level(trio: &Trio, level: u8) {
    for name in NAMES {
        eventually(&format!("{name} is at level {level}"), || trio.ask(name, "status")["level"] == level);
    }
}

fn connect(trio: &Trio, at: usize) -> Control {
    Control::connect(&trio.path(&format!("{}.sock", NAMES[at]))).unwrap()
}

/// Compares only these fields, because either list may come from a version that has more.
fn assert_same_keys(actual: &Value, expected: &Value) {
    const FIELDS: [&str; 7] = ["Key", "Value", "Flags", "Session", "CreateIndex", "ModifyIndex", "LockIndex"];
    let fields = |keys: &Value| -> Vec<_> {
        keys.as_array().unwrap().iter().map(|key| FIELDS.map(|field| key[field].clone())).collect()
    };
    assert_eq!(fields(actual), fields(expected));
}

/// Checks that the rival gets the lock only once the holder releases it. Returns the rival's reply.
fn pass_the_lock(mut holder: Control, mut rival: Control) -> Value {
    let attempt = json!({"do": "lock", "name": "mail", "no_wait": true});
    let release = json!({"do": "release"});
    assert_eq!(rival.ask(&attempt).unwrap()["code"], "held");
    assert_eq!(holder.ask(&release).unwrap()["confirmed"], true);
    let reply = rival.ask(&attempt).unwrap();
    assert_eq!(rival.ask(&release).unwrap()["confirmed"], true, "{reply}");
    reply
}

/// The voters' pages, and the hooks that either version has created so far.
struct Hooks {
    ports: [u16; 3],
    valid: Vec<String>,
    revoked: Vec<String>,
}

impl Hooks {
    fn new() -> Self {
        Self { ports: NAMES.map(|_| ports::free()), valid: Vec::new(), revoked: Vec::new() }
    }

    fn option(&self, at: usize) -> String {
        format!("--web {}", self.ports[at])
    }

    /// Has a voter create two hooks, revoke one of them, and set the topic.
    fn add(&mut self, trio: &Trio, at: usize) {
        let number = self.valid.len() + 1;
        let ask = |words: String| trio.ask(NAMES[at], &words);
        for (name, tokens) in [("valid", &mut self.valid), ("revoked", &mut self.revoked)] {
            tokens.push(ask(format!("hook new {name}-{number}"))["token"].as_str().unwrap().into());
        }
        assert_eq!(ask(format!("hook revoke revoked-{number}"))["event"], "reply");
        assert_eq!(connect(trio, at).ask(&json!({"do": "topic", "text": self.topic()})).unwrap()["event"], "reply");
    }

    /// Checks that a voter knows the topic and every hook, and that an alert sent to all voters appears once.
    fn check(&self, trio: &Trio, at: usize) {
        eventually("the topic is known", || trio.ask(NAMES[at], "topic")["text"] == self.topic());
        let alert = format!("an alert about {}", self.topic());
        for token in &self.revoked {
            eventually("a revoked hook is refused", || post(self.ports[at], token, &alert) == 404);
        }
        for token in &self.valid {
            for port in self.ports {
                eventually("the alert is accepted", || post(port, token, &alert) == 200);
            }
        }
        eventually("each hook has posted the alert once", || {
            let history = trio.ask(NAMES[at], "history 100");
            let alerts = history["entries"].as_array().into_iter().flatten().filter(|entry| entry["text"] == alert);
            alerts.count() == self.valid.len()
        });
    }

    fn topic(&self) -> String {
        format!("incident {}", self.valid.len())
    }
}

fn post(port: u16, token: &str, text: &str) -> u16 {
    let request = format!("POST /hooks/{token} HTTP/1.0\r\nContent-Length: {}\r\n\r\n{text}", text.len());
    exchange(port, request.as_bytes()).status
}
