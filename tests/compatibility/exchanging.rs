//! Files, retractions and guests travel between a release and the current version, in both directions.

use std::fs;
use std::path::Path;

use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, program};
use serde_json::json;

use crate::release::Release;

#[test]
fn the_current_version_gets_a_file_from_a_release() {
    let release = Release::latest();
    pass_a_file(&release.node(), program::node());
}

#[test]
fn a_release_gets_a_file_from_the_current_version() {
    let release = Release::latest();
    pass_a_file(program::node(), &release.node());
}

#[test]
fn retractions_and_guests_hold_across_versions() {
    let release = Release::latest();
    pass_facts(&release.node(), program::node());
    pass_facts(program::node(), &release.node());
}

#[test]
fn a_file_that_has_expired_at_a_release_is_not_reported_as_lost() {
    let mut mesh = Cluster::durable(&[]);
    mesh.start(mesh.on_disk("alice").using(&Release::latest().node()).with("--file-expiry", "1s")).ready();
    fs::write(mesh.path("report"), "report").unwrap();
    let sent = mesh.peer("alice").ask(json!({"do": "send", "path": mesh.path("report")}));
    let marker = mesh.path(&format!("alice/files/{}.expired", sent["file"]["id"].as_str().unwrap()));
    eventually("it expires", || marker.exists());
    mesh.join("bob");
    let assert_not_lost = |mesh: &Cluster| {
        mesh.all_linked();
        place_of(mesh.peer("bob"), &mesh.peer("bob").say("bob has the history"));
        let findings = mesh.peer("bob").ask(json!({"do": "doctor"}))["findings"].to_string();
        assert!(!findings.contains("lost_files"), "{findings}");
    };
    assert_not_lost(&mesh);
    mesh.restart("alice", program::node()).ready();
    assert_not_lost(&mesh);
}

/// A `receiver` gets a file that only a `sender` holds: as a download without room to store it, and as a copy.
fn pass_a_file(sender: &Path, receiver: &Path) {
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let path = |name: &str| home.path().join(name);
    // Over 2 MiB take several requests. No two chunks are alike, and the last is short.
    let content: String = (0..200_000).map(|number| format!("line {number}\n")).collect();
    fs::write(path("report"), &content).unwrap();
    mesh.start(mesh.launch("alice").using(sender).with("--data-dir", path("alice").display())).ready();
    mesh.start(mesh.through_first("bob").using(receiver).with("--file-quota", 0).with("--web", 0)).ready();
    mesh.all_linked();
    let send = |mesh: &Cluster| mesh.peer("alice").ask(json!({"do": "send", "path": path("report")}));
    let sent = send(&mesh);
    assert_eq!(sent["copies"], 1);
    let fetch = |mesh: &Cluster, name: &str| {
        place_of(mesh.peer(name), &mesh.peer(name).say("fetching"));
        let output = path(&format!("copy of {name}"));
        let answer = mesh.peer(name).ask(json!({"do": "fetch", "file": sent["file"]["id"], "output": output}));
        assert!(answer.is("reply") && fs::read_to_string(output).unwrap() == content, "{answer:?}");
    };
    fetch(&mesh, "bob");
    let route = format!("/files/{}", sent["file"]["id"].as_str().unwrap());
    assert!(Visitor::owner(mesh.peer("bob")).get(&route).body == content);

    mesh.start(mesh.through_first("carol").using(receiver).with("--data-dir", path("carol").display())).ready();
    until_voters(&mesh, 3);
    mesh.all_linked();
    assert_eq!(send(&mesh)["copies"], 2);
    mesh.peer("alice").kill();
    fetch(&mesh, "carol");
}

/// What an `author` retracts, admits and revokes holds at a `reader` that was there, and at one that joins later.
fn pass_facts(author: &Path, reader: &Path) {
    let mut mesh = Cluster::empty();
    mesh.start(mesh.launch("alice").using(author).with("--web", 0)).ready();
    // With his disk, a bob of the release keeps the group below level 4 after he has left, so that carol can join.
    mesh.start(mesh.on_disk("bob").using(reader).with("--web", 0)).ready();
    until_voters(&mesh, 2);
    let alice = mesh.peer("alice");
    let owner = Visitor::owner(alice);
    let (dora, eve, password) = (owner.user("dora"), owner.user("eve"), alice.say("hunter2"));
    place_of(mesh.peer("bob"), &password);
    alice.ask(json!({"do": "retract", "message": password}));
    alice.ask(json!({"do": "remove", "name": "eve"}));
    let _stream = dora.follow("");

    // Without bob, the latecomer can learn the facts only from the other version.
    for name in ["bob", "carol"] {
        if name == "carol" {
            mesh.peer("bob").tell(json!({"do": "leave"}));
            mesh.peer("bob").process().exit_code();
            mesh.start(mesh.through_first(name).using(reader).with("--web", 0)).ready();
        }
        let (peer, text) = (mesh.peer(name), format!("through {name}"));
        eventually("dora is known", || dora.at(peer).get("/files/none").status != 401);
        // Her stream is at alice, to whom the command is forwarded.
        dora.at(peer).act(&json!({"do": "say", "text": text}).to_string());
        place_of(peer, &peer.hears(&text).text("id"));
        eventually("the password is hidden", || history(peer).iter().all(|entry| entry["from"] == "dora"));
        eventually("eve is refused", || eve.at(peer).get("/files/none").status == 401);
    }
}
