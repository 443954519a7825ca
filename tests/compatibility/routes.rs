//! The HTTP routes of `--web`, and the metrics.

use mesh_tests::http::{Answer, Hook, Visitor, exchange};
use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, Process, ports};
use serde_json::{Value, json};

use crate::recording::{Recording, assert_compatible};

const PATHS: [&str; 8] = ["/", "/page.js", "/health", "/ready", "/leader", "/follower", "/metrics", "/do"];

#[test]
fn routes_keep_their_statuses_and_content() {
    assert_compatible(|version, recording| {
        let directory = tempfile::tempdir().unwrap();
        let mut mesh = Cluster::empty();
        for name in ["alice", "bob"] {
            let launch = mesh.through_first(name).with("--data-dir", directory.path().join(name).display());
            mesh.start(launch.using(version).with("--web", 0)).ready();
        }
        until_voters(&mesh, 2);
        let said = mesh.peer("alice").say("hi");
        for (name, role) in [("alice", "/leader"), ("bob", "/follower")] {
            place_of(mesh.peer(name), &said);
            let owner = Visitor::owner(mesh.peer(name));
            eventually("the member has its role", || owner.get(role).status == 200);
            anonymous(recording, name, owner.port());
        }
        let owner = Visitor::owner(mesh.peer("alice"));
        let has_round_trip = |line: &str| !line.starts_with('#') && line.contains("link_rtt_seconds");
        eventually("the link is measured", || owner.get("/metrics").body.lines().any(has_round_trip));
        metrics(recording, &owner.get("/metrics").body);
        let mut stream = owner.follow("");
        recording.shape("first event", &stream.next_event().unwrap().1);
        for reply in ["history", "proposals", "leaders", "status"] {
            recording.shape(reply, &stream.until(reply, |event| event["ref"] == reply).1);
        }
        let commands =
            [r#"{"do":"say","text":"hello"}"#, r#"{"do":"type","line":"@members"}"#, r#"{"do":"remove","name":"x"}"#];
        for (who, visitor) in [("owner", &owner), ("guest", &owner.user("dora"))] {
            commands.iter().for_each(|command| recording.shape(&format!("{who} {command}"), &visitor.act(command)));
        }
        recording.shape("streamed", &stream.hears("hello").1);
    });
}

#[test]
fn the_routes_of_files_and_guests_keep_their_statuses_and_content() {
    assert_compatible(|version, recording| {
        let mut mesh = Cluster::empty();
        let alice = mesh.start(mesh.launch("alice").using(version).with("--web", 0));
        let owner = Visitor::owner(alice);
        let (dora, port) = (owner.user("dora"), owner.port());
        let mut stream = dora.follow("");
        for kind in ["you", "pages"] {
            recording.shape(kind, &stream.until(kind, |event| event["event"] == kind).1);
        }
        let upload = |token: &str, query: &str, rest: &str| {
            let head = format!("PUT /files{query} HTTP/1.1\r\nHost: localhost:{port}\r\nConnection: close\r\n");
            exchange(port, format!("{head}Authorization: Bearer {token}\r\n{rest}").as_bytes())
        };
        let content = "Content-Length: 5\r\n\r\nnotes";
        let sent = note_answer(recording, "upload", &upload(dora.token(), "?name=notes.txt", content));
        let file = format!("/files/{}", sent["file"]["id"].as_str().unwrap());
        assert_eq!(dora.get(&file).body, "notes");
        let oversized = upload(dora.token(), "?name=a", "Content-Length: 1000000000\r\n\r\n");
        for (case, answer) in [
            ("nameless upload", upload(dora.token(), "", content)),
            ("upload without a length", upload(dora.token(), "?name=a", "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n")),
            ("oversized upload", oversized),
            ("upload by a stranger", upload("nonsense", "?name=a", content)),
            ("download", dora.get(&file)),
            ("unknown file", dora.get(&format!("/files/{}", "0".repeat(64)))),
            ("alive", dora.get(&format!("/alive/{}", alice.id()))),
            ("not alive", dora.get("/alive/00000000-0000-8000-8000-000000000001")),
            (
                "options",
                exchange(port, format!("OPTIONS /health HTTP/1.0\r\nHost: localhost:{port}\r\n\r\n").as_bytes()),
            ),
        ] {
            note_answer(recording, case, &answer);
        }
        for (case, command) in [
            ("send", json!({"do": "send", "path": "/dev/null"})),
            ("seen", json!({"do": "seen", "message": sent["message"]})),
            ("type", json!({"do": "type", "line": "hi", "key": "ab".repeat(16), "reply_to": sent["message"]})),
            ("retract", json!({"do": "retract", "message": sent["message"]})),
        ] {
            recording.shape(case, &dora.act(&command.to_string()));
        }
        note_answer(recording, "retracted file", &dora.get(&file));
        let bob = mesh.start(mesh.through_first("bob").using(version).with("--web", 0));
        eventually("bob knows dora", || dora.at(bob).get(&file).status != 401);
        eventually("dora moves to bob", || dora.at(bob).try_follow("").is_ok());
        recording.shape("moved", &stream.until("moved", |event| event["event"] == "moved").1);
        owner.act(r#"{"do":"web","new":true}"#);
        note_answer(recording, "revoked guest", &dora.get("/events"));
    });
}

#[test]
fn a_member_that_waits_for_its_founders_keeps_its_statuses() {
    assert_compatible(|version, recording| {
        let (directory, mesh, web) = (tempfile::tempdir().unwrap(), Cluster::empty(), ports::free());
        let founders = [(); 3].map(|()| ports::free());
        let launch = mesh.launch("alice").using(version).port(founders[0]).with("--voters", 3).with("--web", web);
        let launch = founders.iter().fold(launch, |launch, port| launch.leader(format!("127.0.0.1:{port}")));
        let alice = Process::start_unread("alice", &mut launch.with("--data-dir", directory.path().display()).json());
        alice.complaint("that it waits", |line| line.contains("waiting for"));
        anonymous(recording, "alice", web);
    });
}

#[test]
fn hooks_keep_their_statuses_and_post_the_same_messages() {
    const JSON: &str = "Content-Type: application/json";
    const ALERTMANAGER: &str = r#"{"version":"4","groupKey":"g","status":"firing","alerts":[
        {"status":"firing","labels":{"alertname":"DiskFull","host":"db1"},"annotations":{"summary":"call @bob"}}]}"#;
    const SLACK: &str = r#"{"text":"<!here> deployed","attachments":[{"fields":[{"title":"host","value":"db1"}]}]}"#;
    const KUMA: &str = r#"{"msg":"down","heartbeat":{"status":0},"monitor":{"name":"shop","basic_auth_pass":"x"}}"#;
    assert_compatible(|version, recording| {
        let mut mesh = Cluster::empty();
        let alice = mesh.start(mesh.launch("alice").using(version).with("--web", 0));
        place_of(alice, &alice.say("hi"));
        let port = Visitor::owner(alice).port();
        let hook = Hook::create(alice, "prom");
        for (case, route, header, body) in [
            ("text", "POST /hooks/TOKEN", "Host: chat.example", "the backup failed"),
            ("copy", "POST /hooks/TOKEN", "Host: chat.example", "the backup failed"),
            ("title", "PUT /hooks/TOKEN", "Title: Backup", "it failed"),
            ("title in the query", "POST /hooks/TOKEN?title=Disk", "Accept: */*", "it is full"),
            ("form", "POST /hooks/TOKEN", "Content-Type: application/x-www-form-urlencoded", "message=a+form"),
            ("Alertmanager", "POST /hooks/TOKEN", JSON, ALERTMANAGER),
            ("Slack", "POST /hooks/TOKEN", JSON, SLACK),
            ("Uptime Kuma", "POST /hooks/TOKEN", JSON, KUMA),
            ("other JSON", "POST /hooks/TOKEN", JSON, r#"{"title":"CI","message":"red","run":7,"token":"x"}"#),
            ("invalid JSON", "POST /hooks/TOKEN", JSON, "{"),
            ("empty", "POST /hooks/TOKEN", "Accept: */*", ""),
            ("compressed", "POST /hooks/TOKEN", "Content-Encoding: gzip", "refused"),
            ("other origin", "POST /hooks/TOKEN", "Origin: http://other.example", "refused"),
            ("other method", "GET /hooks/TOKEN", "Accept: */*", ""),
            ("unknown", "POST /hooks/nonsense", "Accept: */*", "refused"),
        ] {
            let route = route.replace("TOKEN", hook.token());
            let request = format!("{route} HTTP/1.0\r\n{header}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
            let answer = exchange(port, request.as_bytes());
            note_answer(recording, case, &answer);
            recording.note(format!("{case}: says ok: {}", answer.body == "ok"));
        }
        let oversized = format!("POST /hooks/{} HTTP/1.0\r\nContent-Length: 1000000000\r\n\r\n", hook.token());
        note_answer(recording, "oversized", &exchange(port, oversized.as_bytes()));
        alice.ask(json!({"do": "hook", "revoke": "prom"}));
        note_answer(recording, "revoked", &hook.post(alice, "refused"));
        place_of(alice, &alice.say("bye"));
        for (position, message) in history(alice).iter().enumerate() {
            recording.shape(&format!("message {position}"), message);
        }
    });
}

#[test]
fn downloads_keep_their_names_and_ranges() {
    const HEADERS: [&str; 3] = ["accept-ranges", "content-disposition", "content-range"];
    assert_compatible(|version, recording| {
        let mut mesh = Cluster::empty();
        let alice = mesh.start(mesh.launch("alice").using(version).with("--web", 0));
        let owner = Visitor::owner(alice);
        let sent = note_answer(recording, "upload", &owner.request("PUT /files?name=notes.txt", &[], "notes"));
        place_of(alice, sent["message"].as_str().unwrap());
        for (method, header) in [
            ("HEAD", "Accept: */*"),
            ("GET", "Range: bytes=1-2"),
            ("GET", "Range: bytes=-2"),
            ("GET", "Range: bytes=9-"),
        ] {
            let case = format!("{method} {header}");
            let route = format!("{method} /files/{}", sent["file"]["id"].as_str().unwrap());
            let answer = owner.request(&route, &[header], "");
            note_answer(recording, &case, &answer);
            for line in answer.head.lines().filter(|line| HEADERS.iter().any(|name| line.starts_with(name))) {
                recording.note(format!("{case}: {line}"));
            }
            if answer.status < 300 {
                recording.note(format!("{case}: content {:?}", answer.body));
            }
        }
    });
}

/// Notes the status and content type of an answer, and the shape of its JSON, which it returns.
fn note_answer(recording: &mut Recording, label: &str, answer: &Answer) -> Value {
    let kind = answer.head.lines().find(|line| line.starts_with("content-type"));
    recording.note(format!("{label}: {} {kind:?}", answer.status));
    serde_json::from_str(&answer.body).inspect(|body| recording.shape(label, body)).unwrap_or_default()
}

fn anonymous(recording: &mut Recording, member: &str, port: u16) {
    let requests = PATHS.iter().flat_map(|path| ["GET", "HEAD", "POST"].map(|method| format!("{method} {path}")));
    for request in requests.chain(["GET /events".into(), "GET /nonsense".into()]) {
        let answer = exchange(port, format!("{request} HTTP/1.0\r\nHost: localhost:{port}\r\n\r\n").as_bytes());
        note_answer(recording, &format!("{member} {request}"), &answer);
    }
}

/// Notes the type of each metric and the names of its labels.
pub(crate) fn metrics(recording: &mut Recording, text: &str) {
    for line in text.lines().filter(|line| !line.starts_with("# HELP")) {
        if line.starts_with('#') {
            recording.note(line.into());
        } else if let Some((series, _)) = line.rsplit_once(' ') {
            recording.note(series.split('"').step_by(2).collect());
        }
    }
}
