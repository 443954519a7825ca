//! `examples/ntfy/page.sh` as the command of `--notify-person`, with a real ntfy server on loopback.

#![cfg(test)]

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::{env, fs};

use mesh_tests::http::{Hook, attempt, exchange};
use mesh_tests::places::{eventually, eventually_within};
use mesh_tests::{PATIENCE, Process, ports, program};
use serde_json::{Value, json};

use crate::crew::{Crew, account};
use crate::has;

#[test]
fn each_call_reaches_its_persons_topic_as_text() {
    let Some((crew, ntfy)) = start("") else { return };
    let alice = crew.peer("alice");
    let topics = format!("\u{feff}ana {}\r\nJosé {}\nquiet -", ntfy.url("first"), ntfy.url("second"));
    fs::write(crew.path("topics"), topics).unwrap();
    for name in ["ana", "José", "quiet", "unlisted"] {
        account(alice, name);
    }
    let awkward = "@ana \"café\" 🔥 $(echo no) `echo no` %s \\n 'a&b=c'\nsecond line";
    let long = format!("@ana {}", "🔥".repeat(16_000));
    for text in ["@quiet hello", awkward, &long, "@unlisted hello"] {
        alice.say(text);
    }
    assert_eq!(Hook::create(alice, "prom").post(alice, "@ana db1 is out of disk").status, 200);
    alice.ask(json!({"do": "msg", "to": "José", "text": "hunter2", "keep": true}));

    let shortened = format!("alice: {long}").chars().take(1000).collect();
    let expected = [format!("alice: {awkward}"), shortened, "prom[hook]: @ana db1 is out of disk".into()];
    assert_eq!(ntfy.until_pushed("first", 3), expected);
    assert_eq!(ntfy.until_pushed("second", 1), ["alice: (a private message)"]);
    alice.process().complaint("about the missing topic", |line| line.contains("has no topic for unlisted"));
    assert!(!alice.process().stderr().concat().contains("for quiet"));
}

#[test]
fn a_page_that_ntfy_refuses_is_reported_and_sent_again() {
    let limits = "visitor-request-limit-burst: 1\nvisitor-request-limit-replenish: 1h\n";
    let Some((crew, strict)) = start(limits) else { return };
    let alice = crew.peer("alice");
    fs::write(crew.path("topics"), format!("ana {}\n", strict.url("hunter2"))).unwrap();
    assert_eq!(exchange(strict.port, b"POST /other HTTP/1.0\r\nContent-Length: 0\r\n\r\n").status, 200);
    let lenient = Ntfy::start(&crew.path("lenient.yml"), "");
    account(alice, "ana");
    alice.say("@ana wake up");
    let has_failed = || alice.ask(json!({"do": "doctor"}))["findings"].to_string().contains("paging_failed");
    eventually_within(3 * PATIENCE, "doctor reports the failure", has_failed);
    alice.process().complaint("about the status", |line| line.contains("command said") && line.contains("error: 429"));

    fs::write(crew.path("topics"), format!("ana {}\n", lenient.url("hunter2"))).unwrap();
    assert_eq!(lenient.until_pushed("hunter2", 1), ["alice: @ana wake up"]);
    eventually("the finding has ended", || !has_failed());
    assert!(!alice.process().stderr().concat().contains("hunter2"));
}

/// Starts a pager, and a server with further lines of configuration.
fn start(settings: &str) -> Option<(Crew, Ntfy)> {
    if Command::new("ntfy").arg("--help").output().is_err() {
        testkit::skip("ntfy is missing (.ci/run installs it from conda-forge)");
        return None;
    }
    (has("curl", "curl") && has("jq", "jq")).then(|| {
        let script = program::root().join("examples/ntfy/page.sh");
        let crew = Crew::with(&["alice"], |launch, home| {
            let command = format!("'{}' '{}/topics'", script.display(), home.display());
            launch.with("--notify-person", command).env("no_proxy", "*")
        });
        let ntfy = Ntfy::start(&crew.path("ntfy.yml"), settings);
        (crew, ntfy)
    })
}

struct Ntfy {
    port: u16,
    _process: Process,
}

impl Ntfy {
    fn start(config: &Path, settings: &str) -> Self {
        let port = ports::free();
        fs::write(config, format!("listen-http: 127.0.0.1:{port}\n{settings}")).unwrap();
        // The machine's own settings might name an upstream server.
        let mut command = Command::new("ntfy");
        command.env_clear().env("PATH", env::var_os("PATH").unwrap()).args(["serve", "--config"]).arg(config);
        if settings.is_empty() {
            command.args(["--visitor-request-limit-exempt-hosts", "127.0.0.1"]);
        }
        let process = Process::start("ntfy", &mut command, Arc::default(), |_| ());
        eventually("ntfy listens", || attempt(port, b"GET /v1/health HTTP/1.0\r\n\r\n").is_ok());
        Self { port, _process: process }
    }

    fn url(&self, topic: &str) -> String {
        format!("http://127.0.0.1:{}/{topic}", self.port)
    }

    /// Waits until a topic has so many messages, and returns their texts, sorted.
    fn until_pushed(&self, topic: &str, count: usize) -> Vec<String> {
        let poll = || exchange(self.port, format!("GET /{topic}/json?poll=1 HTTP/1.0\r\n\r\n").as_bytes()).body;
        eventually_within(3 * PATIENCE, "the pages arrive", || poll().lines().count() >= count);
        let mut texts = Vec::new();
        for line in poll().lines() {
            let pushed: Value = serde_json::from_str(line).unwrap();
            assert!(pushed["priority"] == 4 && pushed["attachment"].is_null(), "{pushed}");
            texts.push(pushed["message"].as_str().unwrap().to_owned());
        }
        texts.sort();
        texts
    }
}
