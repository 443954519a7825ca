//! The HTTP routes of `--web`, and the metrics.

use mesh_tests::Cluster;
use mesh_tests::http::{Visitor, exchange};
use mesh_tests::places::{eventually, place_of, until_voters};

use crate::recording::{Recording, assert_compatible};

const PATHS: [&str; 9] = ["/", "/page.js", "/page.css", "/health", "/ready", "/leader", "/follower", "/metrics", "/do"];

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

fn anonymous(recording: &mut Recording, member: &str, port: u16) {
    let requests = PATHS.iter().flat_map(|path| ["GET", "HEAD", "POST"].map(|method| format!("{method} {path}")));
    for request in requests.chain(["GET /events".into(), "GET /nonsense".into()]) {
        let answer = exchange(port, format!("{request} HTTP/1.0\r\nHost: localhost:{port}\r\n\r\n").as_bytes());
        let kind = answer.head.lines().find(|line| line.starts_with("content-type"));
        recording.note(format!("{member} {request}: {} {kind:?}", answer.status));
        if let Ok(body) = serde_json::from_str(&answer.body) {
            recording.shape(&format!("{member} {request}"), &body);
        }
    }
}

/// Notes the type of each metric and the names of its labels.
fn metrics(recording: &mut Recording, text: &str) {
    for line in text.lines().filter(|line| !line.starts_with("# HELP")) {
        if line.starts_with('#') {
            recording.note(line.into());
        } else if let Some((series, _)) = line.rsplit_once(' ') {
            recording.note(series.split('"').step_by(2).collect());
        }
    }
}
