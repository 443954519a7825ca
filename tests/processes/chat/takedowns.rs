//! Who may take down a message, and what the removal of a guest takes along.

#![cfg(test)]

use std::fs;

use mesh_tests::client::{Client, MESSAGE};
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::{Cluster, side_by_side};
use serde_json::json;

use super::hosting::{admit_guest, host_launch, start_hosts, until_files};
use super::visiting::{file_of, say, upload};

#[test]
fn a_member_takes_down_the_messages_of_guests_gateway_clients_and_removed_members_only() {
    let mesh = start_hosts(&["alice", "bob", "carol"]);
    let [alice, bob, carol] = ["alice", "bob", "carol"].map(|name| mesh.peer(name));
    let (dora, emil, mut client) =
        (admit_guest(&mesh, "bob", "dora"), admit_guest(&mesh, "bob", "emil"), Client::join(bob, "fay"));
    client.send(MESSAGE, "from a client");
    let ids = [say(&dora, "from a guest"), alice.hears("from a client").text("id"), carol.say("from a member")];
    let retract = |id: &str| json!({"do": "retract", "message": id});
    for id in &ids {
        [alice, bob].iter().for_each(|peer| _ = place_of(peer, id));
        assert_eq!(emil.act(&retract(id).to_string())["code"], "not_author");
    }
    assert_eq!(alice.ask(retract(&ids[2]))["code"], "not_author");
    mesh.leave("carol");
    assert_eq!(alice.ask(retract(&ids[2]))["code"], "not_author", "a member that has only left");
    assert!(alice.ask(json!({"do": "remove", "name": "carol"})).is("reply"));
    assert_eq!(emil.act(&retract(&ids[2]).to_string())["code"], "not_author");
    for id in &ids {
        assert!(alice.ask(retract(id)).is("reply"));
        for peer in [alice, bob] {
            assert_eq!(peer.wait("the takedown", |event| event.is("retracted") && event["id"] == *id)["by"], "alice");
        }
    }
    assert!(history(bob).is_empty());
}

#[test]
fn removing_a_guest_frees_their_files_everywhere_unless_another_message_brings_them() {
    let mesh = start_hosts(&["alice", "bob", "carol"]);
    let dora = admit_guest(&mesh, "bob", "dora");
    let [own, shared] = ["own", "shared"].map(|name| upload(&dora, &format!("name={name}"), name));
    let again = upload(&Visitor::owner(mesh.peer("carol")), "name=again", "shared");
    place_of(mesh.peer("alice"), again["message"].as_str().unwrap());
    until_files(&mesh, "alice", &[file_of(&own), file_of(&shared)]);
    let removed = mesh.peer("alice").ask(json!({"do": "remove", "name": "dora"}));
    assert!(removed["files"] == 2 && removed.text("notice").contains("files and waiting messages"), "{removed:?}");
    for peer in mesh.live() {
        until_files(&mesh, peer.name(), &[file_of(&shared)]);
        eventually("only carol's message is left", || history(peer).iter().map(|entry| &entry["from"]).eq(["carol"]));
    }
}

#[test]
fn a_sender_is_told_when_the_account_that_a_message_waits_for_has_ended() {
    side_by_side([("eli", false), ("zoe", true)], |(name, lapses_first)| {
        let mut mesh = Cluster::durable(&[]);
        mesh.start(host_launch(&mesh, "alice")).ready();
        mesh.output("alice", &["person", "add", name]);
        assert!(mesh.output("alice", &["msg", "--keep", name, "call me"]).contains("waiting"));
        if lapses_first {
            mesh.output("alice", &["web", "new"]);
        }
        mesh.output("alice", &["person", "remove", name]);
        mesh.peer("alice").wait(name, |event| event.is("kept") && event["to"] == name && event["state"] == "expired");
    });
}

#[test]
fn the_waiting_messages_of_a_removed_guest_are_never_delivered() {
    let mut mesh = start_hosts(&["alice", "bob", "carol"]);
    mesh.leave("carol");
    for name in ["dora", "emil"] {
        let kept = admit_guest(&mesh, "bob", name).act(r#"{"do":"msg","to":"carol","text":"psst","keep":true}"#);
        assert_eq!(kept["state"], "waiting");
    }
    assert_eq!(mesh.peer("alice").ask(json!({"do": "remove", "name": "dora"}))["unreached"], json!(["carol"]));
    // Waiting messages arrive in order.
    assert_eq!(mesh.join("carol").wait("a message", |event| event.is("private"))["from"], "emil");
}

#[test]
fn leaving_and_a_new_url_delete_nothing() {
    let mesh = start_hosts(&["alice", "bob"]);
    let (dora, emil) = (admit_guest(&mesh, "bob", "dora"), admit_guest(&mesh, "bob", "emil"));
    let sent = [upload(&dora, "name=first", "first"), upload(&emil, "name=second", "second")];
    dora.act(r#"{"do":"leave"}"#);
    assert_eq!(mesh.peer("alice").ask(json!({"do": "web", "new": true}))["unreached"], json!([]));
    mesh.all("both guests are gone", |peer| peer.view().users.is_empty());
    let last = mesh.peer("alice").say("over");
    for peer in mesh.live() {
        place_of(peer, &last);
        assert_eq!(history(peer).len(), 3);
        until_files(&mesh, peer.name(), &sent.each_ref().map(file_of));
    }
}

#[test]
fn a_takedown_survives_backup_and_restore() {
    let mut mesh = start_hosts(&["alice"]);
    let (alice, dora) = (mesh.peer("alice"), admit_guest(&mesh, "alice", "dora"));
    let insult = say(&dora, "an insult");
    place_of(alice, &say(&dora, "sorry"));
    assert!(alice.ask(json!({"do": "retract", "message": insult})).is("reply"));
    fs::create_dir(mesh.path("restored")).unwrap();
    mesh.output("alice", &["backup", "restored/history.db"]);
    alice.kill();
    let restored = mesh.join("restored");
    assert!(history(restored).iter().map(|entry| &entry["text"]).eq(["sorry"]));
    assert_eq!(restored.times_heard("an insult"), 0);
}
