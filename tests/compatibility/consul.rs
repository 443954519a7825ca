//! The Consul API.

use mesh_tests::http::{Answer, exchange};
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, ports, program, write_private};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::consul_client::Api;
use crate::each_level::until_level;
use crate::recording::{Recording, assert_compatible};
use crate::release::Release;
use crate::trio::{NAMES, Trio};

/// Requests in order, some with a body. `OURS` and `THEIRS` stand for two sessions, and `INDEX` for that of the latest
/// read.
const REQUESTS: &str = r#"
    GET agent/self
    GET kv/?keys
    GET kv/app/colour
    PUT kv/app/colour?cas=0&flags=42 green
    PUT kv/app/colour?cas=0 red
    GET kv/app/colour?stale&dc=elsewhere
    GET kv/app/colour?index=INDEX&wait=10ms
    PUT kv/app/colour?cas=INDEX blue
    PUT kv/app/colour?cas=INDEX red
    GET kv/app/colour?raw&consistent
    PUT kv/app/deep/gr%C3%BCn
    GET kv/app?recurse
    GET kv/app/?keys
    GET kv/app/?keys&separator=/
    DELETE kv/app/colour?cas=1
    DELETE kv/app/colour
    DELETE kv/app?recurse=false
    DELETE kv/app?recurse
    GET kv/app?recurse
    PUT kv/leader?acquire=OURS alice
    PUT kv/leader?acquire=THEIRS bob
    PUT kv/leader?release=THEIRS
    GET kv/leader
    PUT kv/leader?release=OURS
    PUT kv/leader?acquire=THEIRS bob
    PUT kv/member?acquire=OURS alice
    GET session/info/OURS
    PUT session/renew/THEIRS
    PUT session/destroy/THEIRS
    PUT kv/leader?acquire=OURS alice
    GET session/list
    PUT session/destroy/OURS
    GET kv/?recurse
    GET session/info/OURS
    PUT session/renew/OURS
    PUT kv/leader?acquire=OURS
    PUT session/create {"Name":"without a TTL"}
    PUT session/create {"TTL":"10s","Checks":["web"]}
    PUT kv/a?flags=many
    POST kv/a
    GET nonsense"#;

/// The fields whose values differ from run to run.
const VARYING: [&str; 4] = ["CreateIndex", "ID", "ModifyIndex", "Session"];

#[test]
fn keys_and_sessions_keep_their_statuses_headers_and_values() {
    assert_compatible(|version, recording| {
        let home = tempfile::tempdir().unwrap();
        let port = ports::free();
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").using(version).with("--voters", 1).with("--consul", port);
        let alice = mesh.start(launch.with("--data-dir", home.path().display()));
        eventually("locks have begun", || alice.ask(json!({"do": "status"}))["locks"]["begun"] == true);
        let api = Api(port);
        recording.shape("leader", &api.json("GET status/leader", ""));
        let ours = api.session(r#"{"Name":"ours","TTL":"1h","Behavior":"delete","LockDelay":"0s"}"#);
        let theirs = api.session(r#"{"ttl":"600s","checks":["serfHealth"]}"#);
        let mut index = String::new();
        for (number, line) in REQUESTS.trim().lines().map(str::trim).enumerate() {
            let filled = line.replace("OURS", &ours).replace("THEIRS", &theirs).replace("INDEX", &index);
            let words: Vec<_> = filled.split(' ').collect();
            let answer = call(port, &words[..2].join(" "), &words[2..].join(" "));
            if let Some(latest) =
                answer.head.to_lowercase().lines().find_map(|line| line.strip_prefix("x-consul-index: "))
            {
                index = latest.into();
            }
            note_answer(recording, &format!("{number} {line}"), &answer);
        }
        note_answer(recording, "largest value", &call(port, "PUT kv/a", &"x".repeat(60 * 1024)));
    });
}

#[test]
fn the_same_requests_get_access() {
    const TOKEN: &str = "0123456789abcdef";
    assert_compatible(|version, recording| {
        let home = tempfile::tempdir().unwrap();
        let token_file = home.path().join("token");
        write_private(&token_file, TOKEN);
        let port = ports::free();
        let mut mesh = Cluster::empty();
        let launch = mesh.launch("alice").using(version).with("--data-dir", home.path().join("data").display());
        let launch = launch.with("--voters", 1).with("--consul", port);
        mesh.start(launch.with("--consul-token-file", token_file.display())).ready();
        for headers in [
            "Host: localhost".into(),
            "Host: localhost\r\nX-Consul-Token: wrong".into(),
            format!("Host: localhost\r\nX-Consul-Token: {TOKEN}"),
            format!("Host: 127.0.0.1\r\nAuthorization: Bearer {TOKEN}"),
            format!("Host: other.example\r\nX-Consul-Token: {TOKEN}"),
            format!("Host: localhost\r\nOrigin: http://other.example\r\nX-Consul-Token: {TOKEN}"),
        ] {
            let request = format!("GET /v1/agent/self HTTP/1.0\r\n{headers}\r\n\r\n");
            note_answer(recording, &headers, &exchange(port, request.as_bytes()));
        }
    });
}

#[test]
fn a_key_with_a_doubled_slash_stays_one_lock_through_the_upgrade_to_level_4() {
    let released = Release::latest().node();
    let apis = NAMES.map(|_| Api(ports::free()));
    let mut trio = Trio::found_with([released.as_path(); 3], |at| format!("--consul {}", apis[at].0));
    eventually("locks have begun", || NAMES.iter().all(|name| trio.ask(name, "status")["locks"]["begun"] == true));
    let [holder, rival] = [(); 2].map(|()| apis[0].session(r#"{"TTL":"1h"}"#));
    let acquire = |at: usize, key: &str, session: &str| apis[at].json(&format!("PUT kv/{key}?acquire={session}"), "");
    assert_eq!(acquire(0, "old//leader", &holder), true);

    trio.restart(1, program::node(), Signal::TERM);
    assert_eq!(acquire(1, "mixed//leader", &holder), true);
    assert_eq!(acquire(0, "mixed//leader", &rival), false);

    for at in [0, 2] {
        trio.restart(at, program::node(), Signal::TERM);
    }
    eventually("the level is raised", || trio.run("alice", "upgrade --to 4").code == 0);
    until_level(&trio, 4);
    // A member that starts again must come to the same keys.
    trio.restart(2, program::node(), Signal::KILL);
    for (at, api) in apis.iter().enumerate() {
        for key in ["old//leader", "mixed//leader"] {
            assert_eq!(acquire(at, key, &rival), false);
            assert_eq!(api.json(&format!("GET kv/{key}"), "")[0]["Session"], holder);
        }
        assert_eq!(api.json("GET kv/old//?keys", ""), json!(["old//leader"]));
        assert_eq!(api.call("PUT kv/new//leader", "").location.as_deref(), Some("/v1/kv/new/leader"));
    }
    assert_eq!(apis[0].json("DELETE kv/old//leader", ""), true);
    assert_eq!(apis[0].call("GET kv/old//leader", "").status, 301);
}

/// Like [`Api::call`], but keeps the headers of the answer.
fn call(port: u16, request: &str, body: &str) -> Answer {
    let head = format!("{} HTTP/1.0\r\nHost: localhost", request.replacen(' ', " /v1/", 1));
    exchange(port, format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).as_bytes())
}

/// Notes the status, the headers that clients read, and the body of a success. A refusal may be reworded.
fn note_answer(recording: &mut Recording, label: &str, answer: &Answer) {
    recording.note(format!("{label}: {}", answer.status));
    // In HTTP the case of a header's name has no meaning, and it is Consul's own since 0.1.5.
    let head = answer.head.to_lowercase();
    for header in head.lines().filter(|line| line.starts_with("x-consul-") || line.starts_with("content-type")) {
        recording.note(format!("{label}: {}", header.trim_end_matches(char::is_numeric)));
    }
    if answer.status == 200 {
        let body = serde_json::from_str(&answer.body).unwrap_or_else(|_| json!({"raw": answer.body}));
        note_value(recording, &format!("{label} body"), &body);
    }
}

fn note_value(recording: &mut Recording, path: &str, value: &Value) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                let note = if VARYING.contains(&name.as_str()) { Recording::shape } else { note_value };
                note(recording, &format!("{path}.{name}"), value);
            }
        }
        Value::Array(items) => {
            recording.note(format!("{path}: {} items", items.len()));
            for (position, item) in items.iter().enumerate() {
                note_value(recording, &format!("{path}[{position}]"), item);
            }
        }
        literal => recording.note(format!("{path}: {literal}")),
    }
}
