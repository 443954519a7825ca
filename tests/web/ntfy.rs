//! `examples/ntfy/page.sh` as the command of `--notify-person`, with a real ntfy server on loopback.

#![cfg(test)]

use std::io::{self, Read as _, Write as _};
use std::net::TcpListener;
use std::path::Path;
use std::process::Command;
use std::{env, fs, thread};

use mesh_tests::http::{Hook, attempt, exchange};
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Outcome, Process, ports, program};
use serde_json::{Value, json};

use crate::crew::{account, durable_mesh_with};
use crate::has;

#[test]
fn each_call_reaches_its_persons_topic_as_text() {
    let Some((mesh, ntfy)) = start("") else { return };
    let alice = mesh.peer("alice");
    let topics = format!("\u{feff}ana {}\r\nJosé {}\nquiet -", ntfy.url("first"), ntfy.url("second"));
    fs::write(mesh.path("topics"), topics).unwrap();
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

    let shortened = format!("alice: @ana {}…", "🔥".repeat(988));
    let expected = [format!("alice: {awkward}"), shortened, "prom[hook]: @ana db1 is out of disk".into()];
    assert_eq!(ntfy.until_pushed("first", 3), expected);
    assert_eq!(ntfy.until_pushed("second", 1), ["alice: (a private message)"]);
    alice.process().complaint("about the missing topic", |line| line.contains("has no topic for unlisted"));
    assert!(!alice.process().stderr().concat().contains("for quiet"));
}

#[test]
fn a_page_that_ntfy_refuses_is_reported_and_sent_again() {
    let limits = "visitor-request-limit-burst: 1\nvisitor-request-limit-replenish: 1h\n";
    let Some((mesh, strict)) = start(limits) else { return };
    let alice = mesh.peer("alice");
    fs::write(mesh.path("topics"), format!("ana {}\n", strict.url("hunter2"))).unwrap();
    assert_eq!(exchange(strict.port, b"POST /other HTTP/1.0\r\nContent-Length: 0\r\n\r\n").status, 200);
    let lenient = Ntfy::start(&mesh.path("lenient.yml"), "");
    account(alice, "ana");
    alice.say("@ana wake up");
    let has_failed = || alice.ask(json!({"do": "doctor"}))["findings"].to_string().contains("paging_failed");
    eventually("doctor reports the failure", has_failed);
    alice.process().complaint("about the status", |line| line.contains("command said") && line.contains("error: 429"));

    fs::write(mesh.path("topics"), format!("ana {}\n", lenient.url("hunter2"))).unwrap();
    assert_eq!(lenient.until_pushed("hunter2", 1), ["alice: @ana wake up"]);
    eventually("the finding has ended", || !has_failed());
    assert!(!alice.process().stderr().concat().contains("hunter2"));
}

#[test]
fn a_test_page_counts_only_if_it_reaches_a_topic() {
    let Some((mesh, ntfy)) = start("") else { return };
    let alice = mesh.peer("alice");
    fs::write(mesh.path("topics"), format!("ana {}\nquiet -\n", ntfy.url("first"))).unwrap();
    let test = |name: &str| {
        account(alice, name);
        alice.ask(json!({"do": "person", "test": name}))
    };
    assert_eq!(test("ana")["paged"], "ana");
    assert!(ntfy.until_pushed("first", 1)[0].starts_with("(test) alice: "));
    for name in ["quiet", "unlisted"] {
        assert_eq!(test(name)["code"], "paging_failed", "{name}");
    }
}

#[test]
fn a_page_prefers_the_summary_and_says_if_it_is_late_or_a_repeat() {
    let Some((_mesh, ntfy)) = start("") else { return };
    let event = json!({"from": "prom[hook]", "text": "details", "summary": "[FIRING] Disk", "late": true, "repeat": 2});
    assert_eq!(page(&format!("ana {}", ntfy.url("first")), "ana", &event).code, 0);
    assert_eq!(ntfy.until_pushed("first", 1), ["(late) (repeat 2) prom[hook]: [FIRING] Disk"]);
}

#[test]
fn a_page_opens_its_link_and_a_recovery_is_quiet() {
    let Some((_mesh, ntfy)) = start("") else { return };
    let url = "https://chat.example/?message=a:1";
    let event =
        json!({"from": "prom[hook]", "summary": "long", "brief": "[RESOLVED] Disk", "resolved": true, "url": url});
    assert_eq!(page(&format!("ana {}", ntfy.url("first")), "ana", &event).code, 0);
    eventually("the page arrives", || !ntfy.pushed("first").is_empty());
    let pushed = ntfy.pushed("first").remove(0);
    assert_eq!(pushed["message"], "prom[hook]: [RESOLVED] Disk");
    assert_eq!((&pushed["click"], &pushed["priority"]), (&json!(url), &json!(2)));
}

#[test]
fn a_malformed_line_is_refused_by_its_number_and_stops_nobody_else() {
    let Some((_mesh, ntfy)) = start("") else { return };
    let (secret, event) = (ntfy.url("hunter2"), json!({"from": "alice", "text": "hello"}));
    for lines in [
        "\nana".to_owned(),
        format!("\nana {}", secret.trim_start_matches("http://")),
        format!("\nana {} hunter2", ntfy.url("")),
        format!("\nana \"{secret}\""),
        format!("\nana - {secret}"),
        format!("ana -\nana {secret}"),
    ] {
        let topics = format!("{lines}\n ben\u{a0}{} # his new phone\n", ntfy.url("second"));
        let refused = page(&topics, "ana", &event);
        assert!(refused.code == 1 && refused.stderr.concat().contains("line 2"), "{lines}: {refused:?}");
        assert!(!format!("{refused:?}").contains("hunter2"), "{refused:?}");
        assert_eq!(page(&topics, "ben", &event).code, 0, "{lines}");
    }
    assert_eq!(ntfy.until_pushed("second", 6), ["alice: hello"; 6]);
}

#[test]
fn an_answer_without_a_receipt_is_no_delivery() {
    if !has_programs() {
        return;
    }
    for (status, body) in [("308 Permanent Redirect", ""), ("200 OK", "<p>Sign in for hunter2"), ("200 OK", "{}")] {
        let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
        let topics = format!("ana http://{}/hunter2", proxy.local_addr().unwrap());
        thread::spawn(move || {
            let (mut client, _) = proxy.accept()?;
            client.read_exact(&mut [0])?;
            write!(client, "HTTP/1.0 {status}\r\nContent-Length: {}\r\n\r\n{body}", body.len())?;
            io::copy(&mut client, &mut io::sink())
        });
        let outcome = page(&topics, "ana", &json!({"from": "alice", "text": "hello"}));
        assert!(outcome.code == 1 && outcome.stderr.concat().contains("no receipt"), "{status} {body}: {outcome:?}");
        assert!(!format!("{outcome:?}").contains("hunter2"), "{outcome:?}");
    }
}

/// Runs the script once, as a pager would.
fn page(topics: &str, person: &str, event: &Value) -> Outcome {
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("topics"), topics).unwrap();
    fs::write(home.path().join("event"), event.to_string()).unwrap();
    let mut command = Command::new("sh");
    command.args(["-c", r#""$0" topics <event"#]).arg(program::root().join("examples/ntfy/page.sh"));
    Outcome::of("page.sh", command.current_dir(&home).env("FOLKMOOT_PERSON", person).env("no_proxy", "*"))
}

pub(crate) fn has_programs() -> bool {
    if Command::new("ntfy").arg("--help").output().is_err() {
        testkit::skip("ntfy is missing (.ci/run installs it from conda-forge)");
        return false;
    }
    has("curl", "curl") && has("jq", "jq")
}

/// Starts a pager, and a server with further lines of configuration.
fn start(settings: &str) -> Option<(Cluster, Ntfy)> {
    has_programs().then(|| {
        let script = program::root().join("examples/ntfy/page.sh");
        let mesh = durable_mesh_with(&["alice"], |launch, home| {
            let command = format!("'{}' '{}/topics'", script.display(), home.display());
            launch.with("--notify-person", command).env("no_proxy", "*")
        });
        let ntfy = Ntfy::start(&mesh.path("ntfy.yml"), settings);
        (mesh, ntfy)
    })
}

pub(crate) struct Ntfy {
    port: u16,
    _process: Process,
}

impl Ntfy {
    pub(crate) fn start(config: &Path, settings: &str) -> Self {
        let port = ports::free();
        fs::write(config, format!("listen-http: 127.0.0.1:{port}\n{settings}")).unwrap();
        // The machine's own settings might name an upstream server.
        let mut command = Command::new("ntfy");
        command.env_clear().env("PATH", env::var_os("PATH").unwrap()).args(["serve", "--config"]).arg(config);
        if settings.is_empty() {
            command.args(["--visitor-request-limit-exempt-hosts", "127.0.0.1"]);
        }
        let process = Process::spawn("ntfy", &mut command);
        eventually("ntfy listens", || attempt(port, b"GET /v1/health HTTP/1.0\r\n\r\n").is_ok());
        Self { port, _process: process }
    }

    pub(crate) fn url(&self, topic: &str) -> String {
        format!("http://127.0.0.1:{}/{topic}", self.port)
    }

    fn pushed(&self, topic: &str) -> Vec<Value> {
        let answer = exchange(self.port, format!("GET /{topic}/json?poll=1 HTTP/1.0\r\n\r\n").as_bytes());
        answer.body.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    /// Waits until a topic has so many messages, and returns their texts, sorted.
    pub(crate) fn until_pushed(&self, topic: &str, count: usize) -> Vec<String> {
        eventually("the pages arrive", || self.pushed(topic).len() >= count);
        let mut texts = Vec::new();
        for pushed in self.pushed(topic) {
            assert!(pushed["priority"] == 4 && pushed["attachment"].is_null(), "{pushed}");
            texts.push(pushed["message"].as_str().unwrap().to_owned());
        }
        texts.sort();
        texts
    }
}
